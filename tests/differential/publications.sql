-- Publications, replica identities and pg_lsn. What is left at the end is dumped and restored.
-- PostgreSQL warns here that its wal_level is too low to publish anything.
SET client_min_messages = error;
CREATE SCHEMA shop;
CREATE TABLE shop.orders (id int PRIMARY KEY, note text);
CREATE TABLE items (code text NOT NULL, maybe int, n int);
CREATE TABLE gone (id int PRIMARY KEY);
CREATE UNLOGGED TABLE cache (id int);
CREATE TEMP TABLE scratch (id int);
CREATE VIEW shown AS SELECT 1 AS one;
CREATE PUBLICATION empty;
CREATE PUBLICATION chosen FOR TABLE shop.orders, ONLY gone, TABLE shop.orders;
CREATE PUBLICATION "All" FOR ALL TABLES WITH (publish = 'insert, TRUNCATE', publish_via_partition_root = false);
COMMENT ON PUBLICATION chosen IS 'for the warehouse';
SELECT pubname, puballtables, pubinsert, pubupdate, pubdelete, pubtruncate, pubviaroot, obj_description(oid, 'pg_publication')
FROM pg_publication ORDER BY 1;
SELECT * FROM pg_publication_tables ORDER BY 1, 2, 3;
SELECT relid::regclass::text, qual IS NULL FROM pg_get_publication_tables('chosen') ORDER BY 1;
SELECT name, pg_relation_is_publishable(name::regclass) FROM unnest('{items,cache,scratch,shown}'::text[]) name;

-- What is refused.
CREATE PUBLICATION chosen;
CREATE PUBLICATION wrong FOR TABLE missing;
CREATE PUBLICATION wrong FOR TABLE cache;
CREATE PUBLICATION wrong FOR TABLE scratch;
CREATE PUBLICATION wrong FOR TABLE shown;
CREATE PUBLICATION wrong FOR items;
CREATE PUBLICATION wrong WITH (publish = 'select');
CREATE PUBLICATION wrong WITH (publish = 'insert', publish = 'update');
CREATE PUBLICATION wrong WITH (colour = 'red');
ALTER PUBLICATION missing ADD TABLE items;
ALTER PUBLICATION chosen ADD TABLE gone;
ALTER PUBLICATION chosen DROP TABLE items;
ALTER PUBLICATION "All" ADD TABLE items;
ALTER PUBLICATION chosen RENAME TO empty;
ALTER TABLE gone SET UNLOGGED;
DROP PUBLICATION missing;
DROP PUBLICATION IF EXISTS missing;

-- Updates and deletions need a replica identity once they are published, also in a plan from before.
INSERT INTO items VALUES ('a', 1, 1);
PREPARE raise AS UPDATE items SET n = n + 1;
EXECUTE raise;
ALTER PUBLICATION chosen ADD TABLE items;
EXECUTE raise;
DELETE FROM items WHERE false;
ALTER PUBLICATION chosen SET (publish = 'insert, delete');
EXECUTE raise;
CREATE INDEX loose ON items (code);
CREATE UNIQUE INDEX nullable ON items (maybe);
CREATE UNIQUE INDEX partial ON items (code) WHERE n > 0;
CREATE UNIQUE INDEX computed ON items (lower(code));
CREATE UNIQUE INDEX by_code ON items (code);
ALTER TABLE items REPLICA IDENTITY USING INDEX loose;
ALTER TABLE items REPLICA IDENTITY USING INDEX nullable;
ALTER TABLE items REPLICA IDENTITY USING INDEX partial;
ALTER TABLE items REPLICA IDENTITY USING INDEX computed;
ALTER TABLE items REPLICA IDENTITY USING INDEX by_code;
SELECT pg_get_replica_identity_index('items'), pg_get_replica_identity_index('shop.orders'), pg_get_replica_identity_index('cache');
DELETE FROM items WHERE false;
ALTER TABLE shop.orders REPLICA IDENTITY NOTHING;
DELETE FROM shop.orders;
ALTER TABLE shop.orders REPLICA IDENTITY FULL;
DELETE FROM shop.orders;

-- Tables leave with DROP, and all is undone with its transaction.
DROP TABLE gone;
BEGIN;
ALTER PUBLICATION chosen SET TABLE items;
DROP PUBLICATION empty, "All" CASCADE;
SELECT pubname, tablename FROM pg_publication_tables ORDER BY 1, 2;
ROLLBACK;
ALTER PUBLICATION empty RENAME TO nothing;
ALTER PUBLICATION nothing SET (publish = '');
SELECT pubname, prrelid::regclass::text, prattrs FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid ORDER BY 1, 2;
\d items

-- Owners.
CREATE ROLE publisher;
SET ROLE publisher;
CREATE PUBLICATION own;
DROP PUBLICATION chosen;
SELECT pg_drop_replication_slot('missing');
RESET ROLE;
ALTER PUBLICATION nothing OWNER TO publisher;
SET ROLE publisher;
ALTER PUBLICATION nothing ADD TABLE items;
RESET ROLE;
DROP ROLE publisher;
REASSIGN OWNED BY publisher TO CURRENT_USER;
CREATE PUBLICATION passing;
ALTER PUBLICATION passing OWNER TO publisher;
DROP OWNED BY publisher;
DROP ROLE publisher;
SELECT pubname FROM pg_publication ORDER BY 1;
SELECT pg_drop_replication_slot('missing');

-- Positions.
CREATE TABLE marks (at pg_lsn PRIMARY KEY);
INSERT INTO marks VALUES ('0/a'), ('FFFFFFFF/0'), ('10/0'), ('9/ffffffff');
SELECT at, at - '9/0', pg_wal_lsn_diff(at, '0/0'), at > '9/0' FROM marks ORDER BY at;
SELECT '1/123456789'::pg_lsn;
SELECT pg_current_wal_lsn() > '0/0';
