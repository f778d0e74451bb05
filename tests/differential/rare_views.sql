-- Views with rare clauses are shown as PostgreSQL shows them, so that the operators of extensions get their schemas in a dump.
CREATE EXTENSION citext;
CREATE TABLE a (id int PRIMARY KEY, mail citext, n int, v varchar(9));
CREATE TABLE b (id int PRIMARY KEY, m int, v varchar(9));
CREATE TABLE c (k int);
INSERT INTO a VALUES (1, 'Ann', 5, 'x'), (2, 'Bob', 6, 'y');
INSERT INTO b VALUES (1, 7, 'x'), (3, 8, 'z');
INSERT INTO c VALUES (1);

-- Joins that merge columns.
CREATE VIEW j1 AS SELECT * FROM a NATURAL JOIN b WHERE mail = 'ann';
CREATE VIEW j2 AS SELECT * FROM a NATURAL LEFT JOIN c WHERE mail = 'ann';
CREATE VIEW j3 AS SELECT id, n, m FROM a FULL JOIN b USING (id) WHERE mail = 'ann' OR id > 2 ORDER BY id;
CREATE VIEW j4 AS SELECT * FROM a NATURAL FULL JOIN a AS other WHERE mail = 'ann';
CREATE VIEW j5 AS SELECT j.* FROM (a JOIN c ON k = id) j WHERE mail = 'ann';
CREATE VIEW j6 AS SELECT p, q FROM (a JOIN c ON k = id) j (p, q) WHERE q = 'ann';
CREATE VIEW j7 AS SELECT * FROM a x (p, q) WHERE q = 'ann';

-- Functions in FROM.
CREATE VIEW f1 AS SELECT * FROM ROWS FROM (unnest(ARRAY['A'::citext]), generate_series(1, 2)) WITH ORDINALITY AS r (e, i, o) WHERE e = 'a';
CREATE VIEW f2 AS SELECT * FROM unnest(ARRAY['A'::citext], ARRAY[1]) u (e, i) WHERE e = 'a';
CREATE VIEW f3 AS SELECT * FROM ROWS FROM (jsonb_to_record('{"e": "A"}') AS (e citext), generate_series(1, 2)) r WHERE e = 'a';
CREATE VIEW f4 AS SELECT r.* FROM a, ROWS FROM (generate_series(1, id)) r WHERE mail = 'ann';
CREATE VIEW f5 AS SELECT * FROM ROWS FROM (jsonb_to_record('{"e": "A"}') AS (e citext)) WITH ORDINALITY WHERE e = 'a';

-- Locks.
CREATE VIEW l1 AS SELECT id FROM a WHERE mail = 'ann' FOR UPDATE;
CREATE VIEW l2 AS SELECT a.id FROM a, b x WHERE mail = 'ann' LIMIT 1 FOR NO KEY UPDATE OF a NOWAIT FOR KEY SHARE OF x SKIP LOCKED;
CREATE VIEW l3 AS SELECT a.id FROM a, b, generate_series(1, 1) g WHERE mail = 'ann' FOR SHARE;

-- Order and groups.
CREATE VIEW o1 AS SELECT id, n FROM a WHERE mail = 'ann' UNION SELECT id, m FROM b ORDER BY n DESC, 1 LIMIT 2;
CREATE VIEW o2 AS (SELECT id FROM a WHERE mail = 'ann') ORDER BY id;
CREATE VIEW o3 AS SELECT n, id, count(*) FROM a WHERE mail = 'ann' GROUP BY (n, id);
CREATE VIEW o4 AS SELECT count(*) FROM a WHERE mail = 'ann' GROUP BY ();
CREATE VIEW o5 AS SELECT n FROM a WHERE mail = 'ann' GROUP BY DISTINCT ROLLUP (n), ROLLUP (n);
CREATE VIEW o6 AS SELECT 1 AS one, 'x' AS x, n FROM a WHERE mail = 'ann' GROUP BY 1, 2, 3 ORDER BY 1;
CREATE VIEW o7 AS SELECT id FROM a WHERE mail = 'ann' ORDER BY (n, id) LIMIT 1 + 1;
CREATE VIEW o8 (p, q) AS VALUES (1, 'a'::citext = 'A');
CREATE VIEW o9 AS VALUES (2, 'a'::citext = 'A'), (1, false) ORDER BY 1;
CREATE VIEW o10 AS SELECT rank() OVER w2 FROM a WHERE mail = 'ann' WINDOW w AS (ORDER BY n), w2 AS (w);
CREATE VIEW o11 AS SELECT id FROM a WHERE mail = 'ann' LIMIT ALL;
CREATE VIEW o12 AS SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY n) FILTER (WHERE mail = 'ann') FROM a;

-- Names that hide others.
CREATE VIEW n1 AS SELECT id FROM a WHERE EXISTS (SELECT FROM c a WHERE mail = 'ann' AND k = id);
CREATE VIEW n2 AS SELECT count(*) FROM (SELECT id, id, mail FROM a) s WHERE mail = 'ann';
CREATE VIEW n3 (x, y, z) AS SELECT * FROM (SELECT id, n AS id, mail FROM a) s WHERE mail = 'ann';
CREATE VIEW n4 AS SELECT tableoid IS NULL AS t, a.tableoid IS NULL AS u FROM a WHERE mail = 'ann';
CREATE VIEW n6 AS SELECT id FROM a WHERE EXISTS (SELECT FROM a WHERE mail = 'ann');

-- Expressions around subqueries.
CREATE VIEW e1 AS SELECT (SELECT v FROM a WHERE mail = 'ann') SIMILAR TO 'x' AS s;
CREATE VIEW e2 AS SELECT position('x' IN (SELECT v FROM a WHERE mail = 'ann')) AS s;
CREATE VIEW e3 AS SELECT (id, n) = (SELECT id, n FROM a x WHERE mail = 'ann') AS s FROM a;
CREATE VIEW e4 AS SELECT (ARRAY(SELECT n FROM a WHERE mail = 'ann'))[1] AS s;
CREATE VIEW e5 AS SELECT mail LIKE 'a!%' ESCAPE '!' AS l, mail SIMILAR TO 'a%' AS s FROM a;
CREATE VIEW e6 AS SELECT nullif(mail, 'ann'), mail IS DISTINCT FROM 'ann' AS d, CASE mail WHEN 'ann' THEN 1 END AS c FROM a;
CREATE VIEW e7 AS SELECT ROW(a.*) IS NULL AS r, count(a.*) AS c FROM a WHERE mail = 'ann' GROUP BY id;
CREATE VIEW e8 AS SELECT id, interval '1' day AS d FROM a WHERE mail = 'ann' AND v COLLATE "C" > '' AND current_user <> '';

-- A lateral item within joins sees what stands before the comma.
CREATE VIEW s1 AS SELECT n, m, g FROM a, b JOIN LATERAL generate_series(1, a.id) g ON g = b.id WHERE mail = 'ann';
CREATE VIEW s2 AS SELECT s.* FROM a, LATERAL (SELECT a.*) s WHERE s.mail = 'ann';
CREATE VIEW s3 AS SELECT n, count(*) FROM a WHERE mail = 'ann' GROUP BY ROLLUP ((n + 1) * 2, n), CUBE ((id)::text);
CREATE VIEW s4 AS SELECT n, k FROM a, c RIGHT JOIN generate_series(1, 2) g ON k = g WHERE mail <> 'x';
CREATE VIEW s5 AS SELECT n, m FROM a, b NATURAL JOIN unnest(ARRAY[3]) u (id) WHERE mail <> 'x';

-- No view changes rows.
CREATE VIEW changing AS WITH one AS (SELECT 1) INSERT INTO c TABLE one RETURNING k;

CREATE VIEW shown AS SELECT relname, pg_get_viewdef(oid) AS plain FROM pg_class WHERE relkind = 'v' AND relname ~ '^[a-z][0-9]+$';
SET search_path = '';
SELECT * FROM public.shown WHERE relname NOT IN ('e2', 'e7', 'e8', 'o11', 'o12', 's3') ORDER BY 1;
RESET search_path;
SELECT * FROM s1;
SELECT * FROM s3 ORDER BY 1, 2;
SELECT * FROM s4 ORDER BY 1, 2;
SELECT * FROM s5 ORDER BY 1, 2;

-- New names and new columns change the meaning of none of them.
CREATE VIEW r1 AS SELECT count(b.*) FROM b;
ALTER TABLE a RENAME id TO ident;
ALTER TABLE a ADD m int, ADD k int;
ALTER TABLE b RENAME TO bb;
SELECT * FROM shown WHERE relname IN ('j1', 'j3', 'j7', 'r1') ORDER BY 1;

-- These come back from PostgreSQL in other words, most of them from its own dumps too.
DROP VIEW j2, o7, o8, o12, e2, e6, e7, e8;

-- An item of IN that reads a column is compared by the operator of its own type.
CREATE TABLE mixed (r real, n numeric, v varchar, c char(3));
INSERT INTO mixed VALUES (0.1, 1.5, 'b ', 'b');
CREATE VIEW among AS SELECT r IN (0.1, n) AS one, v NOT IN ('a', c) AS two, n IN (1, 2, r) AS three FROM mixed;
SELECT * FROM among;
SELECT pg_get_viewdef('among');
