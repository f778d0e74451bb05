-- Functions that write, within statements that read or write the same tables.
CREATE TABLE calls (n int);
CREATE FUNCTION noted(n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN INSERT INTO calls VALUES (n); RETURN n; END';
SELECT count(*) FROM (SELECT noted(g) FROM generate_series(1, 5) g) s;
SELECT noted(g) FROM generate_series(11, 99) g LIMIT 2;
SELECT g FROM generate_series(21, 99) g WHERE noted(g) > 21 LIMIT 1;
SELECT array_agg(n ORDER BY n) FROM calls;
SELECT g FROM generate_series(1, 9) g WHERE g > 2 AND pg_try_advisory_lock(g) LIMIT 1;
SET client_min_messages = error;
SELECT pg_advisory_unlock(2), pg_advisory_unlock(3), pg_advisory_unlock(4);

-- A function changes the row, or takes the key, that the statement is about to write.
CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, v int);
INSERT INTO t VALUES (1, 1, 1);
CREATE FUNCTION run(command text) RETURNS int LANGUAGE plpgsql AS 'BEGIN EXECUTE command; RETURN 7; END';
INSERT INTO t VALUES (1, 2, 2) ON CONFLICT (id) DO UPDATE SET v = run('UPDATE t SET u = 50');
INSERT INTO t VALUES (2, 2, 2), (3, 3, 3) RETURNING run('INSERT INTO t VALUES (3, 30, 30) ON CONFLICT DO NOTHING');
DELETE FROM t WHERE run('UPDATE t SET u = 50') > 0;
UPDATE t SET u = 5 WHERE run('UPDATE t SET u = 50') > 0;
-- It changes the table itself.
INSERT INTO t VALUES (4, 4, run('TRUNCATE t'));
UPDATE t SET v = run('CREATE INDEX ON t (v)');
SELECT run('DROP TABLE t') FROM t;
SELECT run('ALTER TABLE calls ADD m int'), run('NOTIFY nobody') FROM t;
SELECT * FROM t;

-- A cursor does not see later writes of its transaction.
INSERT INTO t SELECT g, g, g FROM generate_series(2, 3000) g;
BEGIN;
DECLARE fresh NO SCROLL CURSOR FOR SELECT * FROM t ORDER BY id;
DECLARE begun NO SCROLL CURSOR FOR SELECT * FROM t ORDER BY id;
FETCH 2 FROM begun;
SAVEPOINT s;
TRUNCATE t;
ROLLBACK TO s;
UPDATE t SET v = -1;
FETCH 2 FROM fresh;
MOVE 2996 IN begun;
FETCH ALL FROM begun;
FETCH ALL FROM begun;
COMMIT;

-- COMMIT within a block checks deferred constraints.
CREATE TABLE child (id int REFERENCES t DEFERRABLE INITIALLY DEFERRED);
DO 'BEGIN INSERT INTO child VALUES (1); COMMIT; INSERT INTO child VALUES (-1); COMMIT; END';
SELECT * FROM child;

-- Definitions that use themselves.
BEGIN;
CREATE DOMAIN endless AS int;
ALTER DOMAIN endless ADD CHECK (value::endless > 0);
SELECT 1::endless;
ROLLBACK;
BEGIN;
CREATE FUNCTION again(a int DEFAULT 1) RETURNS int LANGUAGE sql AS 'SELECT a';
CREATE OR REPLACE FUNCTION again(a int DEFAULT again()) RETURNS int LANGUAGE sql AS 'SELECT a';
SELECT again();
ROLLBACK;
WITH RECURSIVE x (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM x WHERE n IN (SELECT * FROM x)) SELECT * FROM x;

-- A time in a definition is read once, in the session that makes it.
SET TIME ZONE 'Asia/Tokyo';
SET DateStyle = 'ISO, DMY';
CREATE TABLE events (at timestamptz DEFAULT '2020-01-01 12:00' CHECK (at >= '2020-01-01'), on_day date DEFAULT '01/02/2020');
CREATE VIEW noon AS SELECT timestamptz '2020-01-01 12:00' AS at;
SET TIME ZONE 'UTC';
SET DateStyle = 'ISO, MDY';
INSERT INTO events VALUES (DEFAULT), ('2019-12-31 16:00') RETURNING *;
SELECT * FROM noon;
