-- What is said of tables and sequences besides their columns, and what read-only transactions may do to temporary ones.
\set VERBOSITY terse
CREATE TABLE large (id int NOT NULL, note text) WITH (fillfactor = 80, toast.autovacuum_enabled = false);
INSERT INTO large SELECT n, 'note' FROM generate_series(1, 1500) n;
ALTER TABLE large ADD PRIMARY KEY (id) INCLUDE (note);
ALTER TABLE large ADD position serial, SET (toast.vacuum_truncate = off);
SELECT min(position), max(position), count(DISTINCT position), nextval('large_position_seq') FROM large;
\d+ large
CREATE ROLE table_options_other;
ALTER INDEX large_pkey OWNER TO table_options_other;
ALTER INDEX large_pkey OWNER TO CURRENT_USER;
DROP ROLE table_options_other;
DELETE FROM large WHERE id > 1;

CREATE UNLOGGED SEQUENCE fleeting;
CREATE SEQUENCE lasting;
CREATE UNLOGGED TABLE scratch (a serial, b serial);
ALTER SEQUENCE fleeting INCREMENT 2;
ALTER SEQUENCE scratch_a_seq SET LOGGED;
SELECT relname, relpersistence FROM pg_class WHERE relkind = 'S' ORDER BY 1;
ALTER SEQUENCE lasting SET UNLOGGED;
ALTER TABLE scratch SET LOGGED;
SELECT relname, relpersistence FROM pg_class WHERE relkind = 'S' ORDER BY 1;

-- As `pg_restore --data-only --disable-triggers --single-transaction` does it.
CREATE TABLE seats (number int UNIQUE DEFERRABLE INITIALLY DEFERRED);
BEGIN;
ALTER TABLE seats DISABLE TRIGGER ALL;
INSERT INTO seats VALUES (1), (2);
ALTER TABLE seats ENABLE TRIGGER ALL;
COMMIT;

CREATE TEMP TABLE report (id serial PRIMARY KEY, n int);
BEGIN READ ONLY;
INSERT INTO report (n) SELECT id FROM large;
UPDATE report SET n = n + 1;
COPY report (n) FROM stdin;
5
\.
SELECT * FROM report ORDER BY id FOR UPDATE;
COMMIT;
SET default_transaction_read_only = on;
DELETE FROM report WHERE id = 1 RETURNING *;
INSERT INTO report (n) VALUES (nextval('lasting'));
WITH gone AS (DELETE FROM large RETURNING id) SELECT * FROM gone;
SELECT * FROM report, large FOR UPDATE;
TRUNCATE report;
RESET default_transaction_read_only;
