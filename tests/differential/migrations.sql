-- Schema changes and idioms of frameworks. What is left at the end is dumped and restored.
SET client_min_messages = error;
CREATE DOMAIN word AS text DEFAULT 'x';
CREATE DOMAIN amount AS numeric DEFAULT 1.5;
CREATE DOMAIN token AS uuid DEFAULT gen_random_uuid();
SELECT typname, pg_get_expr(typdefaultbin, 0), typstorage FROM pg_type WHERE typname IN ('word', 'amount', 'token') ORDER BY 1;
CREATE FUNCTION sealed() RETURNS text LANGUAGE sql SET search_path = '' AS $$SELECT current_setting('search_path')$$;
CREATE FUNCTION zoned() RETURNS text LANGUAGE sql SET "TimeZone" TO 'Asia/Tokyo' SET search_path = 'A b', PUBLIC AS $$SELECT current_setting('timezone')$$;
SELECT sealed(), zoned(), proconfig FROM pg_proc WHERE proname IN ('sealed', 'zoned') ORDER BY proname;
CREATE UNLOGGED TABLE cache (id serial, n int GENERATED ALWAYS AS IDENTITY, w word, a amount);
ALTER TABLE cache REPLICA IDENTITY FULL;
SELECT relname, relpersistence, relreplident FROM pg_class WHERE relname LIKE 'cache%' ORDER BY 1;

-- Fixtures are loaded in any order.
CREATE TABLE parent (id int PRIMARY KEY);
CREATE TABLE child (parent int REFERENCES parent);
ALTER TABLE child DISABLE TRIGGER USER;
INSERT INTO child VALUES (1);
ALTER TABLE child DISABLE TRIGGER ALL;
INSERT INTO child VALUES (1);
ALTER TABLE child ENABLE TRIGGER ALL;
INSERT INTO child VALUES (2);
INSERT INTO parent VALUES (1);

-- Bodies in SQL's own form keep their meaning.
CREATE TYPE state AS ENUM ('new', 'done');
CREATE FUNCTION parents() RETURNS bigint BEGIN ATOMIC SELECT count(*) FROM parent WHERE 'new'::state < 'done'; END;
CREATE FUNCTION all_parents() RETURNS bigint RETURN parents() + 1;
CREATE FUNCTION plus(a int, b bigint) RETURNS bigint RETURN a + $2 * 2;
CREATE FUNCTION above(lowest int) RETURNS SETOF int BEGIN ATOMIC SELECT id FROM parent WHERE id > lowest; END;
SELECT pg_get_function_sqlbody('plus'::regproc), pg_get_function_sqlbody('above'::regproc);
CREATE SCHEMA other;
CREATE TABLE other.parent (id int);
SET search_path = other;
SELECT public.all_parents();
CREATE FUNCTION fill(n int) RETURNS void BEGIN ATOMIC INSERT INTO parent (id) VALUES (n); END;
RESET search_path;
SELECT other.fill(5);
TABLE other.parent;
DROP FUNCTION parents;
ALTER TABLE other.parent DROP id;
DROP TABLE other.parent;
DROP TABLE other.parent CASCADE;
SELECT other.fill(5);
CREATE FUNCTION product_to(n int) RETURNS int LANGUAGE sql AS 'SELECT CASE WHEN n < 2 THEN 1 ELSE n * product_to(n - 1) END';
SELECT product_to(6);

-- New names, and what goes along with a function or an extension.
CREATE FUNCTION other.twice(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT $1 * 2';
CREATE TABLE other.job (id serial, n int DEFAULT other.twice(2) CHECK (other.twice(n) > 0), s state, at timestamptz, day date);
CREATE INDEX ON other.job (other.twice(n));
CREATE INDEX ON other.job (id) INCLUDE (n) WHERE s = 'new' AND at > '2020-01-01';
CREATE INDEX by_times ON other.job (coalesce(at, 'infinity'), extract(year FROM day), (day + interval '1 day'));
CREATE VIEW doubled AS SELECT other.twice(n) FROM other.job;
ALTER FUNCTION other.twice RENAME TO double_of;
ALTER TYPE state RENAME VALUE 'new' TO 'fresh';
ALTER TYPE state RENAME VALUE 'fresh' TO 'new';
ALTER SCHEMA other RENAME TO public;
ALTER SCHEMA other RENAME TO moved;
INSERT INTO moved.job (s, at) VALUES ('new', '2021-01-01');
TABLE doubled;
DROP FUNCTION moved.double_of;
DROP FUNCTION moved.double_of CASCADE;
INSERT INTO moved.job DEFAULT VALUES RETURNING id, n;
SELECT indexname FROM pg_indexes WHERE schemaname = 'moved' ORDER BY 1;
CREATE EXTENSION citext;
CREATE EXTENSION pg_trgm;
CREATE EXTENSION "uuid-ossp";
CREATE TABLE account (id uuid DEFAULT uuid_nil(), mail citext, name text);
CREATE INDEX ON account USING gin (name gin_trgm_ops);
ALTER EXTENSION citext UPDATE;
ALTER EXTENSION pg_trgm SET SCHEMA moved;
DROP EXTENSION citext;
DROP EXTENSION pg_trgm;
DROP EXTENSION "uuid-ossp";
DROP EXTENSION citext, pg_trgm, "uuid-ossp" CASCADE;
INSERT INTO account DEFAULT VALUES RETURNING *;

-- Triggers that keep a log or a search column.
CREATE TABLE post (id int, title text, body text, search tsvector);
CREATE TABLE audit (row jsonb, copy text, transaction bigint DEFAULT txid_current());
CREATE FUNCTION audited() RETURNS trigger LANGUAGE plpgsql AS
    'BEGIN INSERT INTO audit VALUES (to_jsonb(NEW.*), concat(ROW(NEW.*), current_query() LIKE ''INSERT%'')); RETURN NULL; END';
CREATE TRIGGER a BEFORE INSERT OR UPDATE ON post FOR EACH ROW EXECUTE FUNCTION tsvector_update_trigger(search, 'pg_catalog.english', title, body);
CREATE TRIGGER b BEFORE UPDATE ON post FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
CREATE TRIGGER c AFTER INSERT OR UPDATE ON post FOR EACH ROW EXECUTE FUNCTION audited();
INSERT INTO post VALUES (1, 'The cats', 'are running'), (2, NULL, 'cats');
UPDATE post SET body = 'cats';
SELECT row, copy, count(*) OVER (PARTITION BY transaction) FROM audit ORDER BY copy;
SELECT * FROM ts_stat('SELECT search FROM post');

CREATE TYPE pair AS (x int, y int);
CREATE PROCEDURE both_of(INOUT a int, INOUT b int) LANGUAGE plpgsql AS 'BEGIN a := 1; b := 2; END';
CREATE FUNCTION pg_temp.pairs() RETURNS pair[] LANGUAGE plpgsql AS
    'DECLARE p pair[]; x int; y int; BEGIN LOCK post; CALL both_of(b => y, a => x); p[1].x := x; p[1].y := y; RETURN p; END';
SELECT pg_temp.pairs();
SELECT pairs();
SELECT parameter_name, parameter_mode, data_type FROM information_schema.parameters WHERE specific_name LIKE 'both%' ORDER BY 1;
SELECT pg_size_bytes('1.5 GB'), pg_sequence_last_value('moved.job_id_seq'), pg_blocking_pids(pg_backend_pid()),
    pg_describe_object('pg_class'::regclass, 'post'::regclass, 2), pg_get_function_result('lower(text)'::regprocedure);
SELECT hashtext(s), hashtextextended(s, n - 3) FROM generate_series(0, 26) n, left('abcdefghijklmnopqrstuvwxyé', n) s;
CREATE EXTENSION pgcrypto;
SELECT crypt('secret', '$2a$04$abcdefghijklmnopqrstuu'), crypt('a', h) = h, crypt('b', h) = h FROM crypt('a', gen_salt('bf')) h;

-- A queue takes one advisory lock, and a pool gets its connection back without any.
CREATE TABLE queue AS SELECT n AS id, -n AS priority FROM generate_series(1, 50) n;
SELECT id, pg_try_advisory_lock(id) FROM queue ORDER BY priority LIMIT 1;
BEGIN;
LOCK queue IN SHARE MODE;
SELECT pg_advisory_xact_lock_shared(1, 2);
SELECT classid, objid, objsubid, mode FROM pg_locks WHERE locktype = 'advisory' OR relation = 'queue'::regclass ORDER BY 1;
COMMIT;
SELECT id, nextval('cache_id_seq') FROM queue ORDER BY priority LIMIT 3;
CREATE TEMP TABLE scratch (n int) ON COMMIT DELETE ROWS;
CREATE TABLE public.scratch (n int);
INSERT INTO scratch VALUES (1);
TABLE scratch;
DISCARD ALL;
SELECT count(*) FROM pg_locks WHERE locktype = 'advisory';
SELECT castcontext FROM pg_cast WHERE castsource = 'int4'::regtype AND casttarget IN (16, 20, 21) ORDER BY casttarget;
SELECT oprresult::regtype FROM pg_operator WHERE oprname = '-' AND oprleft = 'date'::regtype AND oprright = oprleft;
ALTER ROLE CURRENT_USER IN DATABASE :DBNAME SET work_mem = '5MB';
\set QUIET on
\connect
SHOW work_mem;
