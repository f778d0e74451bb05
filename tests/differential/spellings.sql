-- Less common ways to write queries and changes.
CREATE TABLE t (id, word) AS VALUES (1, ' one '), (2, NULL);
SELECT id, id * 2 AS twice INTO u FROM t WHERE word NOTNULL;
SELECT * INTO TEMP TABLE kept FROM t WHERE word ISNULL;
TABLE kept;
SELECT trim(BOTH FROM word), trim(LEADING FROM word), substr(word, 2), id::int8::text, '1'::int2::int8 FROM t ORDER BY t.id;
SELECT t.id, u, to_jsonb(u.*), (u).twice FROM t LEFT JOIN u USING (id) ORDER BY 1;
SELECT count(s.*), jsonb_agg(s ORDER BY t.id) FROM t LEFT JOIN (TABLE u) s USING (id);
UPDATE t SET (id, word) = (SELECT twice + 10, 'found' FROM u WHERE u.id = t.id);
UPDATE t SET (id, word) = ROW(0, 'lost') WHERE id IS NULL;
UPDATE t SET (id, word) = (SELECT 1);
UPDATE t SET (id, word) = (SELECT * FROM t);
SELECT * FROM t ORDER BY id;
SELECT make_interval(days => 3), make_interval(1, secs := 1.5), make_date(day => 2, year => 2020, month => 1);
SELECT jsonb_path_query_first('{}', 'strict $.a', silent => true);
SELECT make_interval(eons => 1);
WITH d (d) AS (VALUES (date '2020-01-01'), ('2020-01-02'), ('2020-01-03'), (NULL))
SELECT array_agg((a.d, b.d) OVERLAPS (c.d, d.d) ORDER BY a.d, b.d, c.d, d.d) FROM d a, d b, d c, d;
SELECT (time '00:00', interval '1 hour') OVERLAPS (time '00:30', time '02:00');
SET bytea_output = escape;
SELECT '\x41005c'::bytea;
RESET TIME ZONE;
CREATE TABLE lists AS SELECT ARRAY[1, 2] AS a, NULL::text[] AS b;
UPDATE lists SET a[2] = 5, a[4] = 7, b[1] = 'x' RETURNING *;
SELECT * FROM ROWS FROM (generate_series(1, 3), unnest('{a,b}'::text[])) WITH ORDINALITY AS r (n, t, i);
CREATE FUNCTION how_many(text, VARIADIC int[]) RETURNS int LANGUAGE sql AS 'SELECT cardinality($2)';
SELECT how_many('', 1, 2), how_many('', VARIADIC ARRAY[1, 2, 3]), how_many('', VARIADIC '{}');

-- What a table keeps means the same on every search path.
CREATE TYPE shade AS ENUM ('dark', 'light');
CREATE FUNCTION itself(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1';
CREATE TABLE kept (a int, gone int, s shade, v varchar, g int GENERATED ALWAYS AS (itself(a)) STORED);
INSERT INTO kept SELECT n, 0, 'dark', n FROM generate_series(1, 1500) n;
CREATE UNIQUE INDEX kept_a ON kept (itself(a)) WHERE s = 'dark'::shade;
CREATE UNIQUE INDEX CONCURRENTLY kept_v ON kept (lower(v));
ALTER TABLE kept DROP gone;
SELECT attnum, attname, attisdropped FROM pg_attribute WHERE attrelid = 'kept'::regclass AND attnum > 0 ORDER BY 1;
SELECT pg_get_indexdef('kept_a'::regclass) LIKE '%::shade%';
DROP FUNCTION itself;
CREATE SCHEMA "Other";
SET search_path = "Other", PUBLIC;
SHOW search_path;
CREATE FUNCTION itself(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT -$1';
CREATE FUNCTION lower(varchar) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT md5($1)';
INSERT INTO kept VALUES (1, 'dark', 'new');
INSERT INTO kept VALUES (0, 'dark', '1');
SET search_path = '';
INSERT INTO public.kept VALUES (1, 'light', 'new') RETURNING g;
RESET search_path;
-- Schema changes call functions only for those who may.
CREATE ROLE curious;
REVOKE ALL ON FUNCTION "Other".itself FROM PUBLIC;
GRANT ALL ON SCHEMA "Other" TO curious;
SET ROLE curious;
CREATE TABLE "Other".probe AS SELECT 1 AS a;
CREATE INDEX ON "Other".probe ("Other".itself(a));
ALTER TABLE "Other".probe ADD CHECK ("Other".itself(a) < 0);
ALTER TABLE "Other".probe ADD b int DEFAULT "Other".itself(1);
ALTER TABLE "Other".probe ALTER a TYPE int8 USING "Other".itself(a);
PREPARE echo(int) AS SELECT $1;
EXECUTE echo("Other".itself(1));
RESET ROLE;
-- A bracket in the first column is not the column list of CREATE TABLE AS.
CREATE TABLE bracketed (code varchar(10) DEFAULT lower('X'), id int GENERATED ALWAYS AS IDENTITY);
CREATE UNIQUE INDEX ON bracketed ((id % 1));
INSERT INTO bracketed VALUES (DEFAULT), (DEFAULT);

-- A literal behind a type with its schema, and a whole row before a cast.
SELECT pg_catalog.interval '1 day' * 2 AS span, pg_catalog.date '2020-01-02', pg_catalog.int4 '7' + 1 AS sum;
SELECT v.*::text AS whole FROM (VALUES (1, 'a')) v;
