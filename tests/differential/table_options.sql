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

-- ON COMMIT goes with the table, not with its name.
CREATE TEMP TABLE emptied (id int PRIMARY KEY) ON COMMIT DELETE ROWS;
ALTER TABLE emptied RENAME TO renamed;
INSERT INTO renamed VALUES (1);
CREATE TEMP TABLE IF NOT EXISTS report (n int) ON COMMIT DROP;
SELECT (SELECT count(*) FROM renamed), (SELECT count(*) FROM report);
CREATE TEMP TABLE kept (id int REFERENCES renamed);

-- A temporary copy may have the name of its original.
CREATE TEMP TABLE seats AS SELECT * FROM seats;
TABLE seats ORDER BY 1;

-- The operations of one ALTER TABLE have an order of their own, and USING sees the old row.
CREATE TABLE sizes (width int, height int DEFAULT 1, unit text);
INSERT INTO sizes VALUES (2, 3, 'cm');
ALTER TABLE sizes DROP unit, ALTER width TYPE text USING width || unit, ALTER height TYPE boolean USING height > width, ALTER height DROP DEFAULT;
ALTER TABLE sizes ADD CONSTRAINT deep CHECK (depth > 0), ADD depth int DEFAULT 1, DROP CONSTRAINT IF EXISTS deep;
ALTER TABLE sizes ADD CONSTRAINT deep UNIQUE (depth);
TABLE sizes;

-- `currval` is the number of the same row.
CREATE TABLE tickets (id serial, copy bigint DEFAULT currval('tickets_id_seq'), note text);
INSERT INTO tickets (note) SELECT 'selected' FROM generate_series(1, 2);
COPY tickets (note) FROM stdin;
copied
copied
\.
TABLE tickets ORDER BY id;

-- Generated columns are computed between the triggers BEFORE and AFTER.
CREATE TABLE squares (side int, area int GENERATED ALWAYS AS (side * side) STORED);
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE '% %', TG_WHEN, NEW; RETURN NEW; END $$;
CREATE TRIGGER early BEFORE UPDATE ON squares FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER late AFTER UPDATE OF area ON squares FOR EACH ROW EXECUTE FUNCTION tell();
INSERT INTO squares VALUES (2);
UPDATE squares SET side = 3;
ALTER TABLE squares ADD FOREIGN KEY (area) REFERENCES large ON UPDATE CASCADE;

-- An action may set only some columns of its key.
CREATE TABLE users (tenant int, id int, PRIMARY KEY (tenant, id));
CREATE TABLE notes (tenant int NOT NULL, author int, FOREIGN KEY (tenant, author) REFERENCES users ON DELETE SET NULL (author) DEFERRABLE);
INSERT INTO users VALUES (1, 1);
INSERT INTO notes VALUES (1, 1);
DELETE FROM users;
TABLE notes;
ALTER TABLE notes ADD FOREIGN KEY (author) REFERENCES large ON DELETE SET DEFAULT (tenant);

SET search_path = pg_temp, public;
CREATE TABLE by_path (n int);
RESET search_path;
SELECT relpersistence FROM pg_class WHERE relname = 'by_path';
