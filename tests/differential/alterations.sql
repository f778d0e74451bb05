-- A column with another type must still keep to its keys.
CREATE TABLE parents (id int PRIMARY KEY, up int REFERENCES parents, rank int UNIQUE DEFERRABLE);
CREATE TABLE children (parent int REFERENCES parents, twice int GENERATED ALWAYS AS (size * 2) STORED, size int);
INSERT INTO parents VALUES (1, NULL, 1), (2, 1, 2);
INSERT INTO children (parent) VALUES (2);
ALTER TABLE children ALTER parent TYPE text;
ALTER TABLE children ALTER parent TYPE int8 USING parent + 10;
ALTER TABLE parents ALTER id TYPE int8 USING -id;
ALTER TABLE parents ALTER rank TYPE int8 USING 0;
ALTER TABLE parents ALTER id TYPE int8;
ALTER TABLE children DROP parent;
ALTER TABLE parents ALTER id TYPE text, ALTER up TYPE text;
ALTER TABLE children ALTER size TYPE int8;
ALTER TABLE children ALTER twice SET DEFAULT 1;
ALTER TABLE parents ALTER rank TYPE int COLLATE "C";
ALTER TABLE parents ALTER id TYPE text COLLATE "none such";

-- Owning a sequence is one thing, and drawing from it another.
CREATE TABLE tickets (id serial, code text, other serial);
ALTER TABLE tickets ALTER id DROP DEFAULT;
DROP SEQUENCE tickets_id_seq;
CREATE SEQUENCE first OWNED BY tickets.code;
CREATE SEQUENCE second OWNED BY tickets.code;
ALTER TABLE tickets ALTER code SET DEFAULT 'T' || nextval('second');
ALTER SEQUENCE second RENAME TO latest;
INSERT INTO tickets (id) VALUES (1) RETURNING code;
CREATE TABLE old_tickets (LIKE tickets INCLUDING DEFAULTS);
DROP TABLE tickets;
ALTER TABLE tickets DROP other;
DROP TABLE tickets CASCADE;
SELECT count(*) FROM pg_sequences;
\d old_tickets
CREATE SCHEMA elsewhere;
CREATE SEQUENCE free;
ALTER SEQUENCE free SET SCHEMA elsewhere;
ALTER SEQUENCE elsewhere.free OWNER TO CURRENT_USER;
ALTER SEQUENCE parents RENAME TO others;

-- A field with a new name is found under it.
CREATE TYPE place AS (x int, y int, z int);
CREATE TYPE span AS (x int);
CREATE TABLE things (at place CHECK ((at).x > 0), wide span, x int);
CREATE INDEX ON things (((at).x));
CREATE VIEW sides AS SELECT (at).x, (wide).x AS width, things.x AS plain FROM things;
CREATE VIEW whole AS SELECT (rows.things).x FROM (SELECT things FROM things) rows;
ALTER TYPE place RENAME ATTRIBUTE x TO east;
ALTER TABLE things RENAME x TO own;
INSERT INTO things VALUES ((1, 2, 3), ROW(4), 5);
INSERT INTO things VALUES ((0, 2, 3), ROW(4), 5);
SELECT * FROM sides, whole;
DROP VIEW whole;
\d things
CREATE TYPE pair AS (a int, b int, c int);
CREATE VIEW half AS SELECT (NULL::pair).c;
COMMENT ON COLUMN pair.a IS 'goes';
COMMENT ON COLUMN pair.b IS 'stays';
ALTER TYPE pair DROP ATTRIBUTE c;
ALTER TYPE pair DROP ATTRIBUTE a;
\d+ pair
CREATE TABLE pairs (LIKE pair);
CREATE TABLE wrong (LIKE elsewhere.free);

-- Clauses on storage, as generated scripts have them.
CREATE TABLE stored (
    id int, name text, note text CONSTRAINT short CHECK (length(note) < 9) NO INHERIT,
    PRIMARY KEY (id) INCLUDE (name) WITH (fillfactor = 90) USING INDEX TABLESPACE pg_default,
    UNIQUE (name) INCLUDE (note)
) USING heap WITH (OIDS = FALSE, fillfactor = 70, autovacuum_enabled) TABLESPACE pg_default;
CREATE UNIQUE INDEX by_note ON stored USING btree (note COLLATE pg_catalog."default") WITH (deduplicate_items = off) TABLESPACE pg_default;
INSERT INTO stored VALUES (1, 'a', 'b'), (2, 'c', 'b') ON CONFLICT (note) DO NOTHING;
SELECT * FROM stored WHERE name = 'a';
ALTER TABLE stored SET (fillfactor = 60), SET WITHOUT OIDS, SET TABLESPACE pg_default;
ALTER TABLE stored DISABLE ROW LEVEL SECURITY;
ALTER TABLE stored SET (fillfactor = 1);
ALTER INDEX by_note SET (fillfactor = 50);
ALTER INDEX by_note RESET (deduplicate_items);
ALTER INDEX IF EXISTS missing RENAME TO other;
CREATE TABLE wrong (n int) WITH (colour = red);
CREATE TABLE wrong (n int) TABLESPACE fast;
CREATE TABLE tablespace (tablespace int UNIQUE NULLS NOT DISTINCT, other int UNIQUE NULLS DISTINCT);
INSERT INTO tablespace VALUES (1, NULL), (NULL, NULL);
INSERT INTO tablespace VALUES (NULL, 1);
CREATE INDEX tablespace_key ON tablespace (tablespace);
COMMENT ON CONSTRAINT short ON stored IS 'check';
COMMENT ON INDEX by_note IS 'index';
CREATE TABLE twin (LIKE stored INCLUDING ALL);
SELECT obj_description('twin_note_idx'::regclass), obj_description(oid) FROM pg_constraint WHERE conrelid = 'twin'::regclass AND contype = 'c';

-- What vacuumdb, reindexdb and clusterdb send.
VACUUM (SKIP_LOCKED, ANALYZE) pg_catalog.pg_am, stored (name);
ANALYZE stored (missing);
REINDEX (VERBOSE false) INDEX CONCURRENTLY by_note;
REINDEX INDEX stored;
REINDEX SCHEMA elsewhere;
REINDEX DATABASE other;
CLUSTER stored USING by_note;
\d+ stored
