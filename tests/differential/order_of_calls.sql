-- Calls with effects are made once each, row after row and from left to right, also where they stand in subqueries.
CREATE TABLE counter (n int);
CREATE TABLE item (id int PRIMARY KEY, v int, w int);
CREATE SEQUENCE numbers;
INSERT INTO counter VALUES (0);
INSERT INTO item SELECT i, -i, 0 FROM generate_series(1, 3) i;
CREATE FUNCTION tick(int) RETURNS int LANGUAGE sql AS 'UPDATE counter SET n = n + 1 RETURNING n';
CREATE FUNCTION peek(int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT n FROM counter); END';
CREATE FUNCTION draw() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN nextval(''numbers''); END';
CREATE FUNCTION is_late(int) RETURNS bool STABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1 > 1; END';

SELECT id, tick(id), (SELECT peek(id)), tick(id) FROM item;
SELECT id, tick(id), (SELECT n + id FROM counter), (SELECT peek(id) FROM counter) FROM item;
SELECT id, ARRAY[tick(id), (SELECT tick(id)), tick(id)] FROM item;
SELECT id, CASE WHEN id > 1 THEN tick(id) - (SELECT tick(id)) END, peek(id) FROM item;
SELECT id, tick(id), CASE WHEN tick(id) < (SELECT tick(id)) THEN (SELECT id) END FROM item;
SELECT id, tick(id) FROM item WHERE tick(id) > 0;
SELECT id, t, tick(id) FROM item, LATERAL tick(id) t;
SELECT id, tick(id), (SELECT peek(id)) FROM item ORDER BY v LIMIT 1;
SELECT draw(), currval('numbers');
SELECT id, draw(), nextval('numbers'), draw() FROM item;
SELECT (SELECT draw()) - nextval('numbers');
VALUES (tick(0), (SELECT peek(0))), (tick(0), (SELECT tick(0)));
DO $$ BEGIN EXECUTE 'SELECT ' || repeat('random(), ', 800) || 'nextval(''numbers'')'; END $$;
SELECT b - a >= '10 ms' FROM (SELECT clock_timestamp() a, pg_sleep(0.02), clock_timestamp() b) timed;

-- What is sorted by comes first; the rest only for the rows that are taken. No key is computed for a row that WHERE leaves out.
SELECT tick(id) FROM item ORDER BY random() LIMIT 1;
SELECT id, tick(id) FROM item ORDER BY (SELECT tick(id)) DESC LIMIT 1;
SELECT id, tick(id), nextval('numbers') FROM item ORDER BY (SELECT -id) LIMIT 1;
SELECT id FROM item WHERE (SELECT peek(id) * 0 + id) < 3 ORDER BY 6 / (3 - id);
SELECT tick(id), nextval('numbers') FROM item ORDER BY random() LIMIT 1;
SELECT DISTINCT ON (id > 1) id, tick(id), nextval('numbers') FROM item ORDER BY id > 1, v;
SELECT tick(0) FROM item ORDER BY id = 3 FETCH FIRST ROW WITH TIES;
SELECT id, (SELECT v) FROM (SELECT *, is_late(id) FROM item) judged WHERE is_late ORDER BY 6 / (id - 1);
SELECT id, is_late FROM (SELECT *, is_late(id) FROM item) judged WHERE is_late ORDER BY 6 / (id - 1);
SELECT * FROM (SELECT id, nextval('numbers') FROM item ORDER BY id) numbered ORDER BY id DESC;
(SELECT id, nextval('numbers') FROM item) ORDER BY v LIMIT 2;
SELECT id, nextval('numbers') FROM item ORDER BY v, nextval('numbers');
SELECT bool_and(a = b) FROM (
    SELECT row_number() OVER shuffled a, count(nextval('numbers')) OVER shuffled b FROM generate_series(1, 50) WINDOW shuffled AS (ORDER BY random())
) places;

-- The operand of CASE, of NULLIF and of IN is evaluated once.
SELECT count(CASE floor(random() * 2) WHEN 0 THEN 'a' WHEN 1 THEN 'b' END) FROM generate_series(1, 500);
SELECT count(*) FROM generate_series(1, 500) WHERE floor(1 + random() * 3)::int IN (SELECT id FROM item);
SELECT count(*) FROM generate_series(1, 500) WHERE floor(1 + random() * 3)::int NOT IN (SELECT id FROM item);
SELECT id, CASE WHEN id > 1 THEN tick(id) IN (SELECT id FROM item) END, peek(id) FROM item;
SELECT id FROM item WHERE peek(6 / (id - 1)) > ALL (SELECT v FROM item other WHERE other.id < item.id);
SELECT min(nullif(floor(random() * 2), 0)) FROM generate_series(1, 500);
SELECT id, CASE tick(id) % 3 WHEN 0 THEN id WHEN nullif(tick(id), 0) THEN 0 WHEN 1 THEN nullif(tick(id), 0) END FROM item;
SELECT id, CASE WHEN id > 1 THEN CASE tick(id) % 2 WHEN 0 THEN (SELECT tick(id)) WHEN 1 THEN nextval('numbers') END END FROM item;
SELECT CASE tick(id) * 0 WHEN 1 THEN 'a' WHEN 0 THEN 'b' END, count(*) FROM item GROUP BY CASE tick(id) * 0 WHEN 1 THEN 'a' WHEN 0 THEN 'b' END;

-- FILTER is evaluated once, before the arguments. So is an argument that is sorted by.
SELECT sum((SELECT 6 / (id - 1))) FILTER (WHERE is_late(id)) FROM item;
SELECT sum((SELECT 6 / (id - 1))) FILTER (WHERE (SELECT id > 1)) FROM item;
SELECT array_agg(DISTINCT (SELECT 6 / (id - 1))) FILTER (WHERE id > 1) FROM item;
SELECT array_agg(tick(id)) FILTER (WHERE tick(id) * (id - 1) > 0) FROM item;
SELECT array_agg(id ORDER BY tick(id)) FILTER (WHERE id > 1) FROM item;
SELECT id, sum((SELECT 6 / (id - 1))) FILTER (WHERE (SELECT is_late(id))) OVER (ORDER BY id) FROM item;
SELECT array_agg(DISTINCT tick(id)) FROM item;
SELECT string_agg(tick(id)::varchar, ',' ORDER BY tick(id)::varchar) FROM item;
SELECT mode() WITHIN GROUP (ORDER BY nextval('numbers')) FILTER (WHERE id > 1) FROM item;
SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY tick(id)) FROM item;
SELECT p[1] < 0.1 AND p[2] > 0.9 FROM (SELECT percentile_disc(ARRAY[0, 1]) WITHIN GROUP (ORDER BY random()) p FROM generate_series(1, 500)) ends;
SELECT peek(0), nextval('numbers');

-- Changes. The subqueries of one row see what functions and triggers have written for the rows before.
UPDATE item SET v = tick(id), w = (SELECT peek(id)) RETURNING *;
UPDATE item SET v = (SELECT peek(id)), w = tick(id) RETURNING *;
UPDATE item SET v = (SELECT tick(0)) RETURNING *;
UPDATE item SET v = (SELECT peek(id)) RETURNING *, tick(id), (SELECT peek(id));
UPDATE item SET w = (SELECT peek(id)), v = tick(id) RETURNING *;
INSERT INTO item VALUES (1), (3) ON CONFLICT (id) DO UPDATE SET v = tick(0), w = nextval('numbers') WHERE item.id = 3 RETURNING *;
CREATE TABLE node (id serial, root int, kind text NOT NULL DEFAULT CASE floor(random() * 2) WHEN 0 THEN 'a' WHEN 1 THEN 'b' END);
INSERT INTO node (root) VALUES (currval('node_id_seq')) RETURNING id, root;
INSERT INTO node (root, id) VALUES (draw(), nextval('numbers')) RETURNING id, root;
INSERT INTO node (root) SELECT generate_series(1, 100);
CREATE FUNCTION ticking() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM tick(0); RETURN new; END';
CREATE TRIGGER ticking BEFORE INSERT OR UPDATE ON item FOR EACH ROW EXECUTE FUNCTION ticking();
UPDATE item SET v = (SELECT peek(id)) RETURNING *;
INSERT INTO item SELECT id + 3, peek(id), (SELECT peek(id)) FROM item RETURNING *;
DELETE FROM item RETURNING id, tick(id), (SELECT peek(id));

-- A scan of many pages does not meet the rows that a subquery adds.
CREATE TABLE growing (id int PRIMARY KEY);
INSERT INTO growing SELECT generate_series(1, 3000);
CREATE FUNCTION grow(int) RETURNS int LANGUAGE sql AS 'INSERT INTO growing SELECT 5000 WHERE $1 = 1 RETURNING id';
SELECT count(*), count(CASE WHEN id < 3 THEN (SELECT grow(id)) END) FROM growing;

-- A queue in the order of an indexed expression takes one lock.
CREATE INDEX ON growing ((id * -2));
ANALYZE growing;
SELECT id FROM growing WHERE pg_try_advisory_lock(id) ORDER BY id * -2 LIMIT 1;
SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid();
