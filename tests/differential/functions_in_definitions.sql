-- Functions in PL/pgSQL where definitions have expressions: indexes, domains, and the rewriting of rows.
\set VERBOSITY terse
CREATE FUNCTION slug(title text) RETURNS text IMMUTABLE STRICT LANGUAGE plpgsql AS $$ BEGIN RETURN replace(lower(title), ' ', '-'); END $$;
CREATE FUNCTION is_live(state int) RETURNS boolean IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN state > 0; END $$;
CREATE FUNCTION words(text) RETURNS text[] IMMUTABLE LANGUAGE sql AS $$ SELECT array_agg(word) FROM string_to_table($1, ' ') word $$;
CREATE TABLE posts (id int NOT NULL, title text, state int);
INSERT INTO posts SELECT n, 'Post No ' || n, n % 2 FROM generate_series(1, 1200) n;
CREATE UNIQUE INDEX ON posts (slug(title));
-- Jobs go on beside such indexes, or are not used.
CREATE INDEX ON posts (state);
ALTER TABLE posts ADD PRIMARY KEY (id);
DELETE FROM posts WHERE id BETWEEN 30 AND 990;
CREATE INDEX CONCURRENTLY ON posts (id) WHERE is_live(state);
CREATE INDEX ON posts USING gin (words(title));
CREATE UNIQUE INDEX ON posts (is_live(state));
INSERT INTO posts VALUES (2000, 'post no 7', 1);
INSERT INTO posts VALUES (2000, 'post no 7', 1) ON CONFLICT (slug(title)) DO UPDATE SET state = 5 RETURNING *;
UPDATE posts SET title = 'Renamed', state = 1 WHERE slug(title) = 'post-no-8';
DELETE FROM posts WHERE id = 9;
SELECT * FROM posts WHERE slug(title) IN ('renamed', 'post-no-8', 'post-no-9', 'post-no-10') ORDER BY id;
SELECT * FROM posts WHERE slug(title) = slug('POST no 11');
SELECT id FROM posts WHERE is_live(state) AND id < 12 ORDER BY id;
SELECT a.id, b.id FROM posts a JOIN posts b ON b.id = a.id + 1 WHERE words(a.title) @> '{12}';
WITH changed AS (UPDATE posts SET title = 'Other' WHERE id = 20 RETURNING id) SELECT id FROM posts WHERE slug(title) > 'post-no-997' ORDER BY id;
\d posts
DELETE FROM posts WHERE id > 3;

-- Domains.
CREATE DOMAIN slugged AS text CHECK (VALUE = slug(VALUE));
CREATE TABLE pages (path slugged, others slugged[]);
INSERT INTO pages VALUES ('a-b', '{c}');
INSERT INTO pages VALUES ('A b');
INSERT INTO pages VALUES ('a', ARRAY['c', 'D']);
COPY pages (path) FROM stdin;
No
\.
SELECT 'fine'::slugged, NULL::slugged;
SELECT 'Not fine'::slugged;
DO $$ DECLARE path slugged := 'old'; BEGIN
    BEGIN path := 'New'; EXCEPTION WHEN check_violation THEN RAISE NOTICE 'still %', path; END;
END $$;
CREATE FUNCTION unchecked(text) RETURNS slugged LANGUAGE plpgsql AS $$ BEGIN RETURN $1; END $$;
SELECT unchecked('B');
ALTER DOMAIN slugged ADD CONSTRAINT short CHECK (is_live(2 - length(VALUE)));
ALTER TABLE posts ALTER title TYPE slugged;
CREATE FUNCTION passing(text) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN RETURN true; END $$;
ALTER DOMAIN slugged ADD CONSTRAINT passing CHECK (passing(VALUE));
DROP FUNCTION passing;
DROP FUNCTION passing CASCADE;

-- Rows that are written anew.
CREATE TABLE counter (n int);
INSERT INTO counter VALUES (0);
CREATE FUNCTION next_number() RETURNS int LANGUAGE sql AS 'UPDATE counter SET n = n + 1 RETURNING n';
CREATE FUNCTION last_number() RETURNS int STABLE LANGUAGE sql AS 'SELECT n FROM counter';
CREATE DOMAIN numbered AS int DEFAULT next_number();
ALTER TABLE posts ADD number int DEFAULT next_number();
ALTER TABLE posts ADD last int DEFAULT last_number();
ALTER TABLE posts ADD again numbered;
ALTER TABLE posts ADD path text GENERATED ALWAYS AS (slug(title)) STORED;
ALTER TABLE pages ALTER path TYPE text[] USING words(path);
ALTER TABLE posts ADD CHECK (is_live(state));
SELECT * FROM posts WHERE id = last_number() - 4;
SELECT * FROM posts ORDER BY id;
TABLE pages;

-- The name of a cursor has a type of its own.
CREATE FUNCTION opened(name refcursor DEFAULT NULL) RETURNS refcursor LANGUAGE plpgsql AS $$
BEGIN OPEN name FOR SELECT id FROM posts ORDER BY id; RETURN name; END $$;
CREATE FUNCTION several() RETURNS SETOF refcursor LANGUAGE plpgsql AS $$
DECLARE c refcursor := opened('first'); n int; BEGIN FETCH c INTO n; RETURN NEXT c; RETURN NEXT opened('second'); END $$;
BEGIN;
SELECT c, pg_typeof(c), c::text || '!', ARRAY[c] FROM several() c;
FETCH ALL first;
COMMIT;
DO $$ DECLARE c CURSOR FOR SELECT * FROM counter FOR UPDATE; BEGIN
    FOR found_row IN c LOOP UPDATE counter SET n = 0 WHERE CURRENT OF c; RAISE NOTICE '% %', c, pg_typeof(c); END LOOP;
END $$;
\df opened
