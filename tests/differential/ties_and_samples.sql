-- Clauses that choose some of the rows: WITH TIES and TABLESAMPLE.
CREATE TABLE scores (id int PRIMARY KEY, points int, team text);
INSERT INTO scores SELECT n, nullif(n / 3, 2), chr(97 + n % 2) FROM generate_series(1, 10) n;

-- Rows that equal the last one in all keys come out too, whether the keys are shown or not. NULLs tie.
SELECT points FROM scores ORDER BY points FETCH FIRST 3 ROWS WITH TIES;
SELECT points FROM scores ORDER BY points DESC FETCH FIRST ROW WITH TIES;
SELECT array_agg(id ORDER BY id) FROM (SELECT id FROM scores ORDER BY points, team FETCH FIRST 3 ROWS WITH TIES) best;
SELECT points FROM scores ORDER BY points OFFSET 3 FETCH NEXT (1) ROW WITH TIES;
SELECT points FROM scores ORDER BY points OFFSET 1 FETCH FIRST 0 ROWS WITH TIES;
SELECT team FROM scores UNION ALL SELECT 'a' ORDER BY 1 FETCH FIRST ROW WITH TIES;
-- Ties reach over several batches, and begin where one ends.
SELECT count(*) FROM (SELECT FROM generate_series(1, 9000) n ORDER BY n / 5000 FETCH FIRST 1024 ROWS WITH TIES) many;
SELECT id, (SELECT count(*) FROM (SELECT FROM scores s WHERE s.id >= o.id ORDER BY points FETCH FIRST ROW WITH TIES) t) FROM scores o ORDER BY id;
SELECT id FROM scores FETCH FIRST ROW WITH TIES;
SELECT id FROM scores ORDER BY id FETCH FIRST NULL ROWS WITH TIES;
SELECT id FROM scores ORDER BY id FETCH FIRST (1 + 1) ROWS ONLY;
CREATE VIEW podium AS SELECT points FROM scores ORDER BY points OFFSET 1 FETCH FIRST 2 ROWS WITH TIES;
SELECT pg_get_viewdef('podium');

-- Which rows a sample has is each server's own affair; how many, and that a seed repeats them, is not.
CREATE TABLE crowd AS SELECT n FROM generate_series(1, 2000) n;
SELECT count(*) FROM crowd TABLESAMPLE SYSTEM (100);
SELECT count(*) FROM crowd TABLESAMPLE BERNOULLI (0);
SELECT count(*) BETWEEN 350 AND 650 FROM crowd c TABLESAMPLE BERNOULLI (25);
SELECT (SELECT array_agg(n ORDER BY n) FROM crowd TABLESAMPLE BERNOULLI (10) REPEATABLE (7))
     = (SELECT array_agg(n ORDER BY n) FROM crowd TABLESAMPLE BERNOULLI (10) REPEATABLE (7)),
       (SELECT array_agg(n ORDER BY n) FROM crowd TABLESAMPLE BERNOULLI (10) REPEATABLE (7))
     = (SELECT array_agg(n ORDER BY n) FROM crowd TABLESAMPLE BERNOULLI (10) REPEATABLE (8));
SELECT * FROM scores s TABLESAMPLE SYSTEM (50 + 50) JOIN crowd TABLESAMPLE BERNOULLI (100) ON n = id WHERE id < 3 ORDER BY id FOR UPDATE;
SELECT * FROM crowd LEFT JOIN scores TABLESAMPLE BERNOULLI (0) REPEATABLE (1) ON id = n WHERE n = 1;
SELECT share, seen FROM (VALUES (0), (100)) v (share), LATERAL (SELECT count(*) FROM crowd TABLESAMPLE BERNOULLI (share)) c (seen);
SELECT * FROM crowd TABLESAMPLE SYSTEM (101);
SELECT * FROM crowd TABLESAMPLE SYSTEM (NULL);
SELECT * FROM podium TABLESAMPLE SYSTEM (1);
CREATE VIEW poll AS SELECT n FROM crowd c TABLESAMPLE BERNOULLI (100) REPEATABLE (3);
SELECT pg_get_viewdef('poll');
DELETE FROM poll;
