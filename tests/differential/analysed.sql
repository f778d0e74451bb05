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
