-- Queries behind WITH, and calls with effects, go only as far as their rows are asked for.
CREATE TABLE jobs (id int PRIMARY KEY);
INSERT INTO jobs SELECT generate_series(1, 50);
CREATE VIEW held AS SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid();

-- A queue takes the first job that it can lock, and locks no other.
WITH RECURSIVE walk AS (
  SELECT id, pg_try_advisory_lock(7100 + id) AS locked FROM (SELECT id FROM jobs ORDER BY id LIMIT 1) head
  UNION ALL
  SELECT id, pg_try_advisory_lock(7100 + id)
  FROM (SELECT (SELECT id FROM jobs WHERE id > walk.id ORDER BY id LIMIT 1) AS id FROM walk WHERE walk.id IS NOT NULL LIMIT 1) later
) SELECT id FROM walk WHERE locked AND id > 2 LIMIT 1;
TABLE held;
SELECT pg_advisory_unlock_all();
WITH tried AS (SELECT id, pg_try_advisory_lock(7100 + id) AS locked FROM jobs) SELECT id FROM tried WHERE locked LIMIT 1;
TABLE held;
SELECT pg_advisory_unlock_all();
SELECT id FROM jobs, LATERAL (SELECT pg_try_advisory_lock(7100 + id) AS locked) tried WHERE locked LIMIT 1;
TABLE held;
SELECT pg_advisory_unlock_all();
SELECT id, n FROM jobs, LATERAL (SELECT n, pg_try_advisory_lock(7100 + id + n) AS locked FROM generate_series(1, 9) n) tried WHERE locked LIMIT 2;
TABLE held;
SELECT pg_advisory_unlock_all();
WITH tried AS (SELECT id, pg_try_advisory_lock(7100 + id) AS locked FROM jobs)
DELETE FROM jobs WHERE id = (SELECT id FROM tried WHERE locked LIMIT 1) RETURNING id;
TABLE held;
SELECT pg_advisory_unlock_all();

-- Numbers are drawn for the rows that are skipped or given. A query that nobody reads draws none; two readers share theirs.
CREATE SEQUENCE numbers;
SELECT nextval('numbers') FROM generate_series(1, 100) LIMIT 2 OFFSET 1;
WITH unread AS (SELECT nextval('numbers')) SELECT 1;
WITH drawn AS (SELECT nextval('numbers') AS n FROM generate_series(1, 100))
(SELECT n FROM drawn LIMIT 2) UNION ALL (SELECT n FROM drawn LIMIT 3);
SELECT nextval('numbers');

-- A recursion without an end is as good as any other for who stops reading.
WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) SELECT EXISTS (SELECT FROM r WHERE n = 5);
WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r)
SELECT n, (SELECT later.n FROM r later WHERE later.n > 2 * r.n LIMIT 1) FROM r LIMIT 3;
-- A definition sees its own outer row, from whatever depth it is read.
SELECT id, (WITH own AS (SELECT id * 10 + n AS v FROM generate_series(1, 3) n)
            SELECT sum((SELECT max(v) FROM own WHERE v < mine.v)) FROM own mine)
FROM jobs ORDER BY id LIMIT 3;

-- One reader is far behind the other, and the rows between them are on disk.
SET work_mem = '64kB';
WITH wide AS (SELECT n, repeat('x', 100) || n AS pad FROM generate_series(1, 5000) n)
SELECT count(*), sum(n), count(DISTINCT pad) FROM ((SELECT * FROM wide LIMIT 1500) UNION ALL TABLE wide UNION ALL TABLE wide) both_of_them;
WITH RECURSIVE r(n, round) AS (SELECT generate_series(1, 3000), 1 UNION ALL SELECT n, round + 1 FROM r WHERE round < 3)
SELECT count(*), sum(n * round) FROM r;
RESET work_mem;

-- What is read late is still what was there when the statement began.
WITH old AS (SELECT id FROM jobs), gone AS (DELETE FROM jobs WHERE id > 40 RETURNING id)
SELECT (SELECT count(*) FROM gone), (SELECT count(*) FROM old), (SELECT max(id) FROM old);
WITH old AS (SELECT id FROM jobs) INSERT INTO jobs VALUES (100), (101) RETURNING (SELECT count(*) FROM old);
INSERT INTO jobs SELECT generate_series(1001, 4000);
WITH old AS (SELECT id, random() FROM jobs) INSERT INTO jobs SELECT id + 10000 FROM old;
SELECT count(*) FROM jobs;
CREATE TABLE calls (n int);
CREATE FUNCTION noted(n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN INSERT INTO calls VALUES (n); RETURN n; END';
WITH called AS (SELECT noted(id) FROM jobs WHERE id < 9) SELECT * FROM called LIMIT 2;
WITH old AS (SELECT n FROM calls) SELECT (SELECT count(*) FROM old WHERE n < x) FROM (SELECT noted(0) + 99 AS x) first;
SELECT count(*) FROM calls;
