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
