-- So many rows that they are streamed.
CREATE TABLE t (id int PRIMARY KEY, part int, tags int[], note text);
CREATE INDEX ON t (part) INCLUDE (note);
CREATE INDEX ON t USING gin (tags);
CREATE INDEX ON t ((part % 7)) WHERE id % 2 = 0;
INSERT INTO t SELECT g * 7919 % 20011, g % 1000, ARRAY[g % 3, g % 5], 'n' || g FROM generate_series(1, 20000) g;
CREATE VIEW sums AS SELECT (SELECT sum(part) FROM t) AS rows, (SELECT sum(length(note)) FROM t WHERE part BETWEEN 0 AND 5000) AS by_part,
    (SELECT count(*) FROM t WHERE tags @> '{4}') AS by_tags, (SELECT count(*) FROM t WHERE part % 7 = 3 AND id % 2 = 0) AS by_expression;
TABLE sums;
BEGIN;
UPDATE t SET part = part + id % 2, note = note || 'x', tags = ARRAY[id % 5];
TABLE sums;
UPDATE t SET part = part + 1;
DELETE FROM t WHERE id % 3 = 0;
INSERT INTO t SELECT g * 3, 1, '{4}', '' FROM generate_series(1, 6000) g;
TABLE sums;
COMMIT;
TABLE sums;
BEGIN;
DELETE FROM t;
TABLE sums;
ROLLBACK;
TABLE sums;
-- A duplicate of an old row, of one before the stream, and of one within it.
INSERT INTO t (id) SELECT generate_series(30000, 45000) UNION ALL SELECT 3;
INSERT INTO t (id) SELECT generate_series(30000, 45000) UNION ALL SELECT 30001;
INSERT INTO t (id) SELECT generate_series(30000, 45000) UNION ALL SELECT 44000;
WITH gone AS (DELETE FROM t WHERE id > 100 RETURNING note) SELECT sum(length(note)) FROM gone;
TABLE sums;
-- Foreign keys are checked when all rows are there.
CREATE TABLE chain (id int PRIMARY KEY, next int REFERENCES chain);
INSERT INTO chain SELECT g, g + 1 FROM generate_series(1, 12000) g;
INSERT INTO chain SELECT g, least(g + 1, 12000) FROM generate_series(1, 12000) g;
-- A load into a new table meets the rows that were inserted before it.
BEGIN;
CREATE TABLE fresh (id int PRIMARY KEY);
INSERT INTO fresh VALUES (2);
\copy fresh FROM PROGRAM 'seq 3'
ROLLBACK;
CREATE TABLE copied AS SELECT id, next FROM chain;
CREATE INDEX ON copied (next);
DELETE FROM copied WHERE id > 2;
SELECT * FROM copied WHERE next > 0 ORDER BY 1;
