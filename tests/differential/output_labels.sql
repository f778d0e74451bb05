-- Which words name an output column without AS, and which go on with the statement.
CREATE TABLE tags (name text PRIMARY KEY);

-- A query without FROM ends before the next clause.
INSERT INTO tags SELECT 'a' ON CONFLICT DO NOTHING;
INSERT INTO tags SELECT 'a' UNION SELECT 'b' ON CONFLICT DO NOTHING;
WITH added AS (INSERT INTO tags SELECT 'b' ON CONFLICT (name) DO UPDATE SET name = 'c' RETURNING name) TABLE added;
INSERT INTO tags SELECT 'd' RETURNING name cluster;
SELECT 1 FOR UPDATE;
SELECT 1 WINDOW w AS ();
CREATE TABLE unfilled AS SELECT 1 WITH NO DATA;
TABLE unfilled;
CREATE VIEW unwritable AS SELECT 1 WITH CHECK OPTION;

-- Most keywords are labels, reserved ones and operators too.
SELECT 1 cluster, 2 view, 3 values, 4 explain, 5 analyze, 6 lateral, 7 end, 8 exclude, 9 "year";
SELECT 1 at, 2 match, 3 operator, true and, 5 like, (SELECT 6 in), 7 is FROM tags ORDER BY name LIMIT 1;
SELECT 1 year;
SELECT 1 filter FROM tags;
SELECT name FROM tags WHERE true AND ORDER BY 1;
SELECT word, barelabel, baredesc FROM pg_get_keywords() WHERE word IN ('on', 'table') ORDER BY 1;
