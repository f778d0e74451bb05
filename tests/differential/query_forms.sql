-- Rarer forms of FROM, GROUP BY, frames and cursors.
CREATE TABLE readings (n int PRIMARY KEY, kind int, level float8, at timetz);
INSERT INTO readings SELECT n, n % 2, n * 1.5, timetz '20:00-03' + n * interval '30 min' FROM generate_series(1, 5) n;

-- Each function of ROWS FROM may have its own list of columns.
CREATE TYPE mood AS ENUM ('good');
CREATE FUNCTION pairs() RETURNS SETOF record LANGUAGE sql AS $$ VALUES (1.234, 'good'::mood), (2, NULL) $$;
CREATE VIEW zipped AS SELECT * FROM ROWS FROM (pairs() AS (value numeric(4, 1), "How" mood), generate_series(1, 3),
    json_to_record('{"name": "x"}') AS (name text)) WITH ORDINALITY AS t (a);
SELECT * FROM zipped;
SELECT * FROM ROWS FROM (pairs(), pairs()) AS t (a numeric, b mood);
SELECT * FROM ROWS FROM (pairs() AS (a numeric, b mood)) AS t (a numeric, b mood);
-- The one result of a function goes by the name of its parameter.
CREATE FUNCTION doubled(int, OUT twice int) LANGUAGE sql AS 'SELECT $1 * 2';
SELECT * FROM doubled(2) AS d;

CREATE VIEW totals AS SELECT kind, n > 2 AS late, count(*) FROM readings GROUP BY DISTINCT ROLLUP (kind, n > 2), ROLLUP (kind);
SELECT * FROM totals ORDER BY 1, 2;
SELECT kind FROM readings GROUP BY ALL kind ORDER BY 1;
SELECT kind, rank(kind + 2) WITHIN GROUP (ORDER BY n) FROM readings GROUP BY kind ORDER BY 1;
SELECT rank(kind) WITHIN GROUP (ORDER BY n) FROM readings;

SELECT n, sum(n) OVER (ORDER BY at RANGE BETWEEN '40 min' PRECEDING AND '1 hour' FOLLOWING),
       sum(n) OVER (ORDER BY level RANGE BETWEEN 'inf' PRECEDING AND '2' FOLLOWING),
       sum(n) OVER (ORDER BY n ROWS (SELECT min(n) FROM readings) PRECEDING)
  FROM readings ORDER BY n;
SELECT 1 FROM readings WINDOW w AS (), w AS ();
WITH gone AS (DELETE FROM readings) SELECT * FROM gone;

-- A cursor that says nothing of scrolling goes backward too.
BEGIN;
DECLARE plain CURSOR FOR SELECT n FROM readings ORDER BY n;
FETCH 3 plain;
FETCH BACKWARD 1 plain;
FETCH LAST plain;
DECLARE spent CURSOR FOR SELECT n FROM readings ORDER BY n;
MOVE ALL spent;
MOVE NEXT spent;
FETCH PRIOR spent;
DECLARE forward_only NO SCROLL CURSOR FOR SELECT n FROM readings ORDER BY n;
FETCH 2 forward_only;
FETCH PRIOR forward_only;
ROLLBACK;

-- Views of these forms are dumped as they were written, which is not PostgreSQL's text for them.
SELECT pg_get_viewdef('zipped') ~* 'pairs"?\(\) AS \(value numeric\(4,1\), "How" mood\)', pg_get_viewdef('totals') ~ 'GROUP BY DISTINCT ROLLUP';
DROP VIEW zipped, totals;
