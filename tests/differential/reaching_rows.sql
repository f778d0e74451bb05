-- Conditions that the planner moves, or turns into searches of an index. sql/tests/scripts/optimize/searches has the plans.
CREATE TABLE item (id int PRIMARY KEY, kind int, rank int, code text UNIQUE, share int);
CREATE INDEX ON item (kind, rank DESC);
INSERT INTO item SELECT n, nullif(n % 5, 4), nullif(n % 7, 0), CASE WHEN n > 2 THEN 'c' || n END, n % 3 FROM generate_series(1, 60) n;

-- The condition of a view or subquery comes before that of its reader.
CREATE VIEW ratio AS SELECT id, rank, id / share AS quotient FROM item WHERE share <> 0;
SELECT id FROM ratio WHERE quotient > 50 ORDER BY id;
WITH parts AS (SELECT id / share AS quotient FROM item WHERE share <> 0) SELECT count(*) FROM parts JOIN item ON item.id = quotient WHERE quotient > 9;
UPDATE ratio SET rank = rank WHERE quotient = 1;

-- A partial index computes nothing for the rows that it leaves out: when it is built, and when rows are written.
CREATE UNIQUE INDEX ON item ((id / share), id) WHERE share <> 0;
INSERT INTO item VALUES (61, 1, 1, 'c61', 0);
UPDATE item SET share = (share + 1) % 3;
WITH moved AS (UPDATE item SET share = 0 WHERE id = 3 RETURNING id) SELECT item.id FROM moved, item WHERE share <> 0 AND item.id / share = 3 ORDER BY 1;
DELETE FROM item WHERE id = 61;

-- Uncorrelated subqueries as keys.
SELECT * FROM item WHERE id = (SELECT max(id) - 1 FROM item);
SELECT id FROM item WHERE id = (SELECT id FROM item WHERE false);
SELECT id FROM item WHERE id = (SELECT id FROM item);
SELECT id FROM item WHERE kind = (SELECT 2) AND rank > (SELECT 4) ORDER BY id;
SELECT id FROM item WHERE id = ANY (ARRAY(SELECT rank FROM item WHERE kind = 1)) ORDER BY id;
SELECT o.id, (SELECT i.code FROM item i WHERE i.id = (SELECT o.id + 1) AND i.share <> o.share) FROM item o WHERE o.id < 5 ORDER BY 1;
SELECT o.id, (SELECT count(*) FROM item i WHERE i.kind = (SELECT 1) AND EXISTS (SELECT FROM item j WHERE j.id = i.id + o.id OFFSET 0)) FROM item o WHERE o.id > 50 ORDER BY 1;
SELECT id FROM item WHERE id IN (SELECT rank::bigint FROM item WHERE kind = 2) ORDER BY id;
SELECT id FROM item WHERE (kind, rank) IN (SELECT id, id FROM item WHERE id IN (1, 2, 3)) ORDER BY id;
UPDATE item SET rank = 9 WHERE id = (SELECT id FROM item WHERE rank = 3 ORDER BY id FOR UPDATE SKIP LOCKED LIMIT 1) RETURNING id;
WITH gone AS (DELETE FROM item WHERE id IN (SELECT id FROM item WHERE rank = 2 ORDER BY id FOR UPDATE SKIP LOCKED LIMIT 2) RETURNING id) SELECT * FROM gone ORDER BY id;

-- Alternatives.
SELECT id FROM item WHERE id = 1 OR id = 7 OR id = 1 OR id = NULL ORDER BY id;
SELECT id FROM item WHERE id = 1 OR kind = 3 AND id < 20 ORDER BY id;
SELECT id FROM item WHERE id = 1 OR id = 5000000000 OR id > 58 ORDER BY id;
SELECT id FROM item WHERE (kind, rank) IN ((1, 1), (2, 5), (1, 4)) ORDER BY id;
SELECT id FROM item WHERE (kind, id) < (1, 12) ORDER BY id;
SELECT id FROM item WHERE (kind, rank, id) >= (3, 5, 20) ORDER BY id;

-- The first rows in the order of an index.
SELECT (SELECT min(code) FROM item), (SELECT max(code) FROM item), (SELECT max(kind) FROM item), (SELECT min(id) FROM item WHERE share = 2),
    (SELECT min(rank) FROM item WHERE kind = 1), (SELECT max(rank) FROM item WHERE kind = 1), (SELECT max(id) FROM item WHERE id < 0);
SELECT code FROM item ORDER BY code DESC LIMIT 3 OFFSET 1;
SELECT code, share FROM item WHERE share = 1 ORDER BY code LIMIT 3;
SELECT kind, rank FROM item ORDER BY kind DESC, rank LIMIT 4;
BEGIN;
DELETE FROM item WHERE id > 55;
INSERT INTO item VALUES (0, NULL, NULL, 'a', 1), (-1, NULL, NULL, NULL, 1);
SELECT (SELECT max(id) FROM item), (SELECT min(code) FROM item), (SELECT max(kind) FROM item);
WITH gone AS (DELETE FROM item WHERE id = 55) SELECT max(id) FROM item;
ROLLBACK;

-- Dates as bounds of timestamps, in the session's zone.
SET TimeZone = 'Asia/Tokyo';
CREATE TABLE event (at timestamptz PRIMARY KEY, local timestamp UNIQUE);
INSERT INTO event SELECT at, at FROM generate_series('2024-03-01'::timestamptz, '2024-03-04', '12 hours') at;
SELECT at FROM event WHERE at >= date '2024-03-02' AND at < timestamp '2024-03-03 12:00' ORDER BY at;
SELECT at FROM event WHERE at = date '2024-03-02' OR local = date '2024-03-03' ORDER BY at;
SELECT count(*) FROM event WHERE local > date '2024-03-03' AND local < date 'infinity';

-- Backwards, from bounds whose last byte is zero.
CREATE TABLE counted AS SELECT g AS id FROM generate_series(1, 600) g;
ALTER TABLE counted ADD PRIMARY KEY (id);
SELECT (SELECT max(id) FROM counted WHERE id < 256), (SELECT max(id) FROM counted WHERE id <= 256), (SELECT max(id) FROM counted WHERE false);
SELECT id FROM counted WHERE id < 512 ORDER BY id DESC LIMIT 2;
