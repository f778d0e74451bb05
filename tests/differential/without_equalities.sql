-- Joins that no plain equality leads, and parts of queries that nobody reads. sql/tests/scripts/planner has the plans.
CREATE TABLE a (id int PRIMARY KEY, x int, y int, ids int[], t text);
CREATE TABLE b (id int PRIMARY KEY, x int, y int, ids int[]);
CREATE INDEX ON b USING gin (ids);
CREATE INDEX ON b (y, x);
INSERT INTO a SELECT i, nullif(i * 3, 9), nullif(i % 4, 3), CASE WHEN i <> 5 THEN ARRAY[i, i + 1, i, NULL] END, CASE WHEN i % 2 = 0 THEN i::text ELSE 'odd' END
    FROM generate_series(1, 40) i;
INSERT INTO b SELECT i, nullif(i * 3, 12), nullif(i % 100, 2), ARRAY[i, i / 2] FROM generate_series(1, 4000) i;
ANALYZE a, b;

SELECT count(*), sum(a.id * b.id) FROM a JOIN b ON b.id = ANY (a.ids);
SELECT count(*), sum(a.id * b.id) FROM b JOIN a ON b.id IN (a.x, a.y);
SELECT count(*), sum(a.id * b.id) FROM a LEFT JOIN b ON b.id = a.x OR b.y = a.y;
SELECT count(*), sum(a.id * b.id) FROM b RIGHT JOIN a ON b.id BETWEEN a.x AND a.x + a.y;
SELECT count(*), sum(a.id * b.id) FROM a JOIN b ON b.ids @> ARRAY[a.id];
SELECT count(*), sum(id) FROM a WHERE EXISTS (SELECT FROM b WHERE b.id > a.x + 3950);
SELECT count(*), sum(id) FROM a WHERE NOT EXISTS (SELECT FROM b WHERE b.id = ANY (a.ids) AND b.y > 20);
SELECT count(*), sum(a.id * b.id) FROM a, b WHERE b.id = (SELECT max(id) FROM b latest WHERE latest.y = a.y);
WITH copied AS (INSERT INTO b SELECT -b.id, a.x FROM a JOIN b ON b.id BETWEEN a.id * 5 AND a.id * 5 + 1 RETURNING id) SELECT count(*) FROM copied;

-- IN over several columns, with NULLs on either side.
SELECT id, (x, y) IN (SELECT x, y FROM b WHERE id > 0), (x, y) NOT IN (SELECT x, y FROM b WHERE id BETWEEN 1 AND 2) FROM a ORDER BY id;
SELECT count(*) FROM a WHERE (x, y) NOT IN (SELECT x, y FROM b WHERE false);
SELECT count(*) FROM a WHERE (id, t) NOT IN (SELECT id::int8, id::text FROM b WHERE id < 30);

-- What nobody reads does not fail.
SELECT count(*) FROM (SELECT id, (SELECT id FROM b WHERE b.id >= a.id) FROM a) v;
SELECT count(*) FROM a LEFT JOIN b ON t <> 'odd' AND b.id = t::int;
SELECT count(*) FROM a LEFT JOIN b ON b.y = a.y;

-- Conditions below DISTINCT ON and windows.
SELECT * FROM (SELECT DISTINCT ON (y) y, id FROM b ORDER BY y, id DESC) v WHERE y < 4 AND id > 3901 ORDER BY y;
SELECT * FROM (SELECT y, id, row_number() OVER (PARTITION BY y ORDER BY id) n FROM b) v WHERE y = 7 AND id BETWEEN 200 AND 400 ORDER BY id;

-- Guards.
SELECT count(*) FROM a WHERE 10 / y > 5 AND y <> 0;
CREATE FUNCTION is_number(t text) RETURNS bool LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN RETURN t ~ '^\d+$'; END $$;
SELECT count(*) FROM a JOIN b ON is_number(t) AND b.id = t::int;
SELECT count(*) FROM a, b WHERE is_number(t) AND b.id = t::int;
SELECT count(*) FROM a JOIN b ON b.id = t::int WHERE is_number(t);
SELECT count(*) FROM a WHERE is_number(t) AND t::int IN (SELECT y FROM b);
SELECT count(*) FROM a WHERE is_number(t) AND EXISTS (SELECT FROM b WHERE b.y = t::int);

-- A date beyond all timestamps is not infinite.
SET TIME ZONE 'America/New_York';
SELECT day, day = 'infinity'::timestamptz, day < 'infinity'::timestamptz, day > now() FROM unnest('{294277-01-09, 300000-01-01, infinity}'::date[]) day;
