-- Tables with statistics get other plans: orders of joins, filters of keys, held left sides, groups in the order of an index.
CREATE TABLE kind (id smallint PRIMARY KEY, name char(8), tag uuid);
INSERT INTO kind SELECT n, 'k' || n % 9, md5((n % 20)::text)::uuid FROM generate_series(0, 29) n;
CREATE TABLE owner (id bigint PRIMARY KEY, kind int, name varchar(9), since date);
INSERT INTO owner SELECT n, nullif(n % 31, 5), 'o' || n % 250, date '2020-01-01' + n FROM generate_series(1, 400) n;
CREATE TABLE item (owner int, line int, kind int, name text, tag uuid, price numeric(12, 2), at timestamp, PRIMARY KEY (owner, line));
CREATE INDEX ON item (kind, price);
INSERT INTO item SELECT n / 3, n % 3, nullif(n % 37, 3), 'o' || n % 700, md5((n % 90)::text)::uuid, n % 100 * 1.25, timestamp '2020-01-01' + n * interval '6 h'
FROM generate_series(1, 4000) n;
ANALYZE kind, owner, item;

-- Keys of several types, and of two types at once.
SELECT count(*), sum(price) FROM item i, owner o, kind k WHERE i.owner = o.id AND o.kind = k.id AND k.name = 'k3';
SELECT count(*), sum(price) FROM item i, owner o, kind k WHERE i.kind = o.kind AND o.kind = k.id AND k.id < 3 AND o.id < 100;
SELECT count(*), min(at) FROM item i JOIN owner o ON i.name = o.name WHERE o.id % 50 = 1;
SELECT count(*), max(at) FROM item i JOIN kind k USING (tag) WHERE k.id < 4;
SELECT count(*) FROM item i JOIN owner o ON i.at = o.since WHERE o.kind = 7;

-- The small side stays, whether it finds a partner or not.
SELECT o.id, count(i.line) FROM owner o LEFT JOIN item i ON i.name = o.name AND i.price > 100 WHERE o.kind = 2 GROUP BY 1 ORDER BY 1;
SELECT id FROM owner o WHERE id < 40 AND NOT EXISTS (SELECT FROM item i WHERE i.kind = o.kind AND i.price > o.id * 4) ORDER BY 1;
SELECT id FROM owner o WHERE id < 40 AND EXISTS (SELECT FROM item i WHERE i.kind = o.kind AND i.price > o.id * 4) ORDER BY 1;

-- Several indexes for one table.
CREATE INDEX ON item (name);
CREATE INDEX ON item (at DESC);
SELECT owner, line FROM item WHERE name = 'o7' OR kind = 7 AND price < 10 OR owner = 2 OR name = NULL ORDER BY 1, 2;
SELECT owner, line, price FROM item WHERE kind = 5 AND at < '2020-03-01' ORDER BY 1, 2;
BEGIN;
UPDATE item SET name = 'o9', price = price + 1 WHERE name = 'o8' OR name = 'o9' OR owner = 3;
DELETE FROM item WHERE name = 'o10' OR at > '2022-09-25';
SELECT count(*), sum(price) FROM item WHERE name = 'o9' OR name = 'o10' OR owner = 1333;
ROLLBACK;

-- Merge joins, by cost and by force, and the order that they leave.
SELECT count(*), sum(a.price * b.line) FROM item a JOIN item b ON a.owner = b.owner AND a.line <> b.line;
SELECT count(*) FROM item a JOIN item b ON a.at = b.at;
SET enable_hashjoin = off;
SELECT o.id, count(i.line) FROM owner o LEFT JOIN item i ON i.kind = o.kind AND i.price > 120 WHERE o.id < 9 GROUP BY 1 ORDER BY 1;
SELECT count(*) FROM item i JOIN owner o ON i.at = o.since;
SELECT count(*) FROM owner o WHERE NOT EXISTS (SELECT FROM item i WHERE i.kind = o.kind);
SELECT count(*) FROM kind a JOIN kind b ON a.name = b.name;
RESET enable_hashjoin;
SELECT owner, sum(price) FROM item GROUP BY owner ORDER BY owner LIMIT 4 OFFSET 1022;

-- The first rows of a join.
SELECT i.at, o.name FROM item i JOIN owner o ON o.id = i.kind ORDER BY i.at DESC LIMIT 5;

-- Subqueries with aggregates, also of no rows and of NULL keys.
SELECT count(*) FROM owner o WHERE (SELECT count(*) FROM item i WHERE i.name = o.name AND i.price > 100) = 0;
SELECT sum((SELECT count(*) + o.id FROM item i WHERE i.kind = o.kind)), count((SELECT max(at) FROM item i WHERE i.kind = o.kind)) FROM owner o;
SELECT count(*) FROM item a WHERE price < (SELECT 0.5 * avg(price) FROM item b WHERE b.owner = a.owner);

-- More groups than a batch, in the order of the key, also with the transaction's own rows among them.
BEGIN;
SELECT count(*), sum(n * n), max(total) FROM (SELECT count(*) n, sum(price) total FROM item GROUP BY owner) g;
INSERT INTO item VALUES (1023, 7, 1, 'o1', NULL, 1, NULL), (1024, 7, 1, 'o1', NULL, 1, NULL);
SELECT count(*), sum(n * n) FROM (SELECT count(DISTINCT price) n FROM item GROUP BY owner) g;
SELECT count(*) FROM item i JOIN owner o ON i.name = o.name WHERE o.id = 1;
UPDATE item i SET price = 0 FROM owner o, kind k WHERE i.name = o.name AND o.kind = k.id AND k.name = 'k1';
DELETE FROM item i USING kind k WHERE i.tag = k.tag AND k.id = 4;
SELECT count(*), sum(price) FROM item;
ROLLBACK;

-- Numbers on either side of what fits into a word.
SELECT a + b, a - b, a * b, -a, a < b FROM (VALUES (9223372036854775807::numeric, 1::numeric), (-9223372036854775808, 0.5), (922337203685477580.7, 0.01),
    (3037000500, 3037000500), (1e-19, 1)) v (a, b);
SELECT count(DISTINCT a) FROM (VALUES (1::numeric), (1.0), (1.000000000000000000000000), (10), (0), (0.00000000000000000000)) v (a);

-- A date beyond all timestamps is not infinite.
SELECT date '5000000-01-01' = timestamp 'infinity', date '5000000-01-01' < timestamp 'infinity';
