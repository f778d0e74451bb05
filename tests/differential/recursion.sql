-- What names mean within WITH RECURSIVE. There is a table of the same name as one of the queries, which none of them may read.
CREATE TABLE steps (n int);
INSERT INTO steps VALUES (70);

WITH RECURSIVE total AS (SELECT sum(n) FROM steps), steps (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM steps WHERE n < 3) SELECT * FROM total;
WITH RECURSIVE steps (n) AS ((SELECT 1 UNION ALL SELECT n + 1 FROM steps WHERE n < 3)) SELECT * FROM steps;
WITH RECURSIVE steps AS (SELECT * FROM steps) SELECT * FROM steps;
WITH RECURSIVE steps (n) AS (SELECT n FROM steps UNION ALL SELECT n + 1 FROM steps WHERE n < 3) SELECT * FROM steps;
WITH RECURSIVE steps AS (WITH steps AS (SELECT 5 AS n) SELECT * FROM steps) SELECT * FROM steps;
-- Without that word, or with its schema, the name is that of the table.
WITH total AS (SELECT sum(n) FROM steps), steps AS (SELECT n + 1 AS n FROM steps) SELECT * FROM total, steps;
WITH RECURSIVE steps AS (SELECT * FROM public.steps) SELECT * FROM steps;

-- The word itself is not reserved.
WITH recursive AS (SELECT 1 AS n) SELECT * FROM recursive;
WITH recursive (n) AS (SELECT 2) SELECT * FROM recursive;
WITH RECURSIVE recursive (n) AS (SELECT 1 UNION SELECT 2 FROM recursive) SELECT * FROM recursive;

CREATE RECURSIVE VIEW public.countdown (n) AS VALUES (2) UNION ALL SELECT n - 1 FROM countdown WHERE n > 0;
CREATE OR REPLACE RECURSIVE VIEW countdown (n, label) AS SELECT 3, 'go' UNION ALL SELECT c.n - 1, c.label || '!' FROM countdown c WHERE c.n > 1;
SELECT * FROM countdown;
SELECT pg_get_viewdef('countdown');

-- SEARCH gives a column to sort by. CYCLE marks a row that comes back to a node, and goes no further from it.
CREATE TABLE roads (origin text, goal text);
INSERT INTO roads VALUES ('a', 'b'), ('a', 'c'), ('b', 'd'), ('d', 'a');
WITH RECURSIVE trip (town) AS (SELECT 'a' UNION ALL SELECT goal FROM roads JOIN trip ON origin = town WHERE goal <> 'a')
    SEARCH DEPTH FIRST BY town SET turn SELECT * FROM trip ORDER BY turn;
WITH RECURSIVE trip AS (SELECT * FROM roads WHERE origin = 'a' UNION SELECT r.* FROM trip t, roads r WHERE r.origin = t.goal)
    SEARCH BREADTH FIRST BY origin, goal SET turn CYCLE origin SET is_back USING way, also AS (SELECT 1)
    SELECT * FROM trip ORDER BY turn;
WITH RECURSIVE still (n) AS (SELECT NULL::int UNION ALL (SELECT * FROM still)) CYCLE n SET back TO 'yes' DEFAULT 'no' USING way SELECT * FROM still;
WITH RECURSIVE still (n) AS (SELECT 1 UNION ALL SELECT n FROM still) CYCLE m SET back USING way SELECT * FROM still;
WITH RECURSIVE still (n) AS (SELECT 1 UNION ALL SELECT n FROM still) CYCLE n SET way USING way SELECT * FROM still;
WITH RECURSIVE still (n) AS (SELECT 1) CYCLE n SET back USING way SELECT * FROM still;
CREATE VIEW tour AS WITH RECURSIVE trip (town) AS (SELECT 'a' AS goal UNION ALL SELECT goal FROM roads, trip t WHERE origin = t.town)
    SEARCH DEPTH FIRST BY town SET turn CYCLE town SET is_back USING way SELECT town, is_back FROM trip ORDER BY turn;
SELECT * FROM tour;
SELECT pg_get_viewdef('tour');
CREATE VIEW ahead AS WITH RECURSIVE first AS (SELECT l.n FROM later l), later AS (SELECT 1 AS n) SELECT n FROM first;
SELECT pg_get_viewdef('ahead');
