-- What drivers and generators of interfaces rely on in the catalogs.
CREATE EXTENSION citext;
CREATE EXTENSION hstore;

-- asyncpg asks `pg_type` only about OIDs in the range of users.
SELECT typname, oid >= 16384, typarray >= 16384, typelem::regtype FROM pg_type WHERE typname ~ '^_?(citext|hstore)$' ORDER BY 1;
CREATE TYPE labelled AS (name citext, labels hstore, aliases citext[]);
CREATE TABLE things (id int PRIMARY KEY, thing labelled);
INSERT INTO things VALUES (1, ROW('Ab', 'k=>v', '{X}'));
ALTER TABLE things ADD names citext[] DEFAULT '{Y}';
SELECT thing, (thing).name = 'aB', 'x' = ANY ((thing).aliases), 'y' = ANY (names) FROM things;

-- PostGraphile follows each relation to its type, and back.
SELECT relname FROM pg_class c WHERE relkind IN ('r', 'v', 'm', 'c')
    AND NOT EXISTS (SELECT FROM pg_type t WHERE t.oid = reltype AND typrelid = c.oid AND typnamespace = relnamespace);
SELECT typname FROM pg_type t WHERE typarray <> 0 AND NOT EXISTS (SELECT FROM pg_type a WHERE a.oid = t.typarray AND a.typelem = t.oid);
SELECT reltype::regtype, pg_type_is_visible(reltype) FROM pg_class WHERE relname IN ('pg_am', 'schemata') ORDER BY relname;
SELECT pg_typeof(n), (n).nspname, (NULL::pg_namespace).nspname FROM pg_namespace n WHERE nspname = 'public';
CREATE FUNCTION is_public(space pg_namespace) RETURNS boolean LANGUAGE sql AS $$SELECT space.nspname = 'public'$$;
SELECT nspname FROM pg_namespace n WHERE is_public(n);
DROP TYPE pg_namespace;
-- The views of the schema `locus` hide no types.
CREATE TYPE events AS ENUM ('one');
SELECT 'one'::events;

-- Both ends of the connection.
SELECT inet_server_port() = current_setting('port')::int, inet_server_addr(), inet_client_port() = client_port
FROM pg_stat_activity WHERE pid = pg_backend_pid();

-- A transaction has a number once it has written or was asked for one.
BEGIN;
SELECT txid_current_if_assigned() IS NULL, pg_current_xact_id_if_assigned() IS NULL;
UPDATE things SET id = 2;
SELECT txid_current_if_assigned() = txid_current();
COMMIT;
BEGIN;
SELECT txid_current() > 0;
SELECT txid_current_if_assigned() = txid_current();
COMMIT;
SELECT txid_current_if_assigned();

-- JavaScript's `Date.toString()` at Greenwich.
SELECT 'Sun Jan 05 2020 03:04:05 GMT+0000'::timestamptz = '2020-01-05 03:04:05Z';
