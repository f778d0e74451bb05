-- The columns that USING and NATURAL merge.
CREATE TABLE wholes (k int, a text);
CREATE TABLE fractions (k numeric, b text);
INSERT INTO wholes VALUES (1, 'a'), (2, 'only');
INSERT INTO fractions VALUES (1.0, 'b');

-- They have the type that both sides have in common.
SELECT k, k / 2, pg_typeof(k) FROM wholes JOIN fractions USING (k);
SELECT k, k / 2 FROM wholes NATURAL LEFT JOIN fractions ORDER BY k;
SELECT k, k / 2 FROM fractions RIGHT JOIN wholes USING (k) GROUP BY k ORDER BY k;
CREATE VIEW joined AS SELECT k FROM wholes JOIN fractions USING (k);
SELECT pg_get_viewdef('joined');

-- An alias names them alone, and hides nothing.
SELECT j.k, j.*, j, w.a, b FROM wholes w JOIN fractions USING (k) AS j;
SELECT * FROM wholes FULL JOIN fractions USING (k) AS j ORDER BY j.k;
SELECT j.a FROM wholes JOIN fractions USING (k) AS j;
SELECT 1 FROM wholes j JOIN fractions USING (k) AS j;
CREATE VIEW aliased AS SELECT j.k FROM wholes x JOIN wholes y USING (k, a) AS j;
SELECT pg_get_viewdef('aliased');

SELECT 1 FROM wholes LEFT JOIN fractions;

-- A comma binds less tightly than a join, also where a function behind it may look at what is before it.
SELECT * FROM wholes, generate_series(2, 3) g (n) RIGHT JOIN (VALUES (5)) v (n) USING (n) ORDER BY k;
SELECT * FROM wholes, generate_series(k, 2) g (n) FULL JOIN (VALUES (1)) v (m) ON n = m ORDER BY k, n;
SELECT * FROM wholes, unnest(ARRAY[k]) g (n) NATURAL JOIN (VALUES (2, 7)) v (n, k);
SELECT * FROM wholes w, unnest(ARRAY[w.k]) g (k) JOIN wholes x USING (k) ORDER BY w.k FOR UPDATE OF w, x;
SELECT (SELECT count(*) FROM wholes, generate_series(1, f.k) g (k) LEFT JOIN wholes x USING (k)) FROM fractions f;
CREATE VIEW spread AS SELECT w.a, x.a AS b FROM wholes w, generate_series(1, w.k) g (k) JOIN wholes x USING (k);
SELECT * FROM spread ORDER BY 1, 2;
CREATE VIEW by_names AS SELECT w.a, g.n FROM wholes w, unnest(ARRAY[w.k]) g (n) NATURAL JOIN (VALUES (2, 7)) v (n, k);
SELECT pg_get_viewdef('by_names');

-- A merged column keeps its type in a dump.
CREATE TABLE labels (a varchar, k bigint);
CREATE VIEW converted AS SELECT k / 2 AS half, k FROM wholes LEFT JOIN fractions USING (k);
CREATE VIEW all_converted AS SELECT * FROM labels LEFT JOIN wholes USING (a, k);
CREATE VIEW all_widened AS SELECT * FROM wholes LEFT JOIN labels USING (a, k);
SELECT pg_get_viewdef('converted'), pg_get_viewdef('all_converted'), pg_get_viewdef('all_widened');
