-- What tools read in the catalogs: extensions and their members, dependencies, keys, operator classes, text search, settings.
CREATE ROLE keeper SUPERUSER;
CREATE ROLE visitor;
CREATE ROLE auditor IN ROLE pg_read_all_data;
SET ROLE keeper;
CREATE SCHEMA addons;
CREATE EXTENSION hstore;
CREATE EXTENSION citext WITH SCHEMA addons;
CREATE EXTENSION "uuid-ossp" WITH SCHEMA addons;
CREATE DOMAIN code AS varchar(6);
CREATE TYPE place AS (town text, zip int);
CREATE TABLE makers (id int PRIMARY KEY, name addons.citext, code code UNIQUE DEFERRABLE, facts hstore, doc jsonb, tags text[], since date);
CREATE TABLE parts (id int8 GENERATED ALWAYS AS IDENTITY, maker int REFERENCES makers ON DELETE CASCADE DEFERRABLE,
    weight int CHECK (weight > 0), twice int GENERATED ALWAYS AS (weight * 2) STORED, note text UNIQUE);
CREATE INDEX by_facts ON makers USING gin (facts gin_hstore_ops, doc, tags);
CREATE INDEX by_path ON makers USING gin (doc jsonb_path_ops);
CREATE INDEX by_day ON makers USING hash (since);
CREATE INDEX by_block ON makers USING brin (since date_minmax_ops);
CREATE INDEX by_note ON parts (lower(note)) WHERE weight > 5;
GRANT SELECT (id), UPDATE (since) ON makers TO visitor;
GRANT USAGE ON SEQUENCE parts_id_seq TO visitor WITH GRANT OPTION;

-- The members of an extension are in its schema.
SELECT typname, typnamespace::regnamespace, typowner::regrole FROM pg_type WHERE typname ~ '^_?(hstore|citext)$' ORDER BY 1;
SELECT pg_describe_object(classid, objid, 0) AS member FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
 WHERE deptype = 'e' AND pg_describe_object(classid, objid, 0) ~ 'type hstore$|akeys|generate_v4|operator \?\(|class gin_hstore|language'
 ORDER BY 1;
\df akeys
\df uuid_generate_v4
\df addons.uuid_generate_v4
\dT hstore
\dT citext
SELECT column_name, data_type, udt_schema, udt_name FROM information_schema.columns WHERE table_name = 'makers' ORDER BY ordinal_position;

-- Drivers choose decoders by the functions of a type.
SELECT typname, typinput, typoutput, typreceive, typsend, typalign FROM pg_type
 WHERE typname IN ('int2', 'int8', '_int8', 'bool', 'interval', 'money', 'uuid', 'tsrange', 'citext', 'hstore', 'code', 'place', 'jsonb') ORDER BY 1;
SELECT 'lower(text)'::regprocedure, 'now'::regproc::regprocedure, '-(none,int8)'::regoperator, 'place'::regclass;
SELECT proname, prokind FROM pg_proc WHERE proname IN ('row_number', 'ntile') ORDER BY 1;

-- Indexes have the classes of their methods, and show the types that these keep.
\d by_facts
\d by_path
\d by_day
\d by_block
\d makers_code_key
SELECT indexrelid::regclass::text, opcname, opcmethod FROM pg_index, unnest(indclass) WITH ORDINALITY k (class, place)
  JOIN pg_opclass c ON c.oid = class WHERE indrelid = 'makers'::regclass ORDER BY 1, place;
\dAc gin jsonb
\dAf btree uuid
\dAo btree uuid_ops
\dAo+ hash uuid_ops
\dP+

-- What depends on what, and on whom.
SELECT pg_describe_object(classid, objid, objsubid), pg_describe_object(refclassid, refobjid, refobjsubid), deptype FROM pg_depend
 WHERE refobjid = 'parts'::regclass AND pg_describe_object(classid, objid, objsubid) !~ 'toast' ORDER BY 1, 2, 3;
SELECT pg_describe_object(classid, objid, objsubid), refobjid::regrole, deptype FROM pg_shdepend
 WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database()) AND classid IN (1259, 2615, 3079) ORDER BY 1, 3;
SELECT conname, tgrelid::regclass, tgtype, regexp_replace(pg_get_triggerdef(t.oid), '\d+', '')
  FROM pg_trigger t JOIN pg_constraint c ON c.oid = tgconstraint WHERE tgisinternal ORDER BY 1, tgfoid::regproc::text;
SELECT * FROM information_schema.attributes WHERE udt_name = 'place' ORDER BY ordinal_position;
SELECT * FROM information_schema.column_column_usage;
SELECT * FROM information_schema.column_domain_usage WHERE table_schema = 'public';
SELECT * FROM information_schema.usage_privileges WHERE object_schema = 'public' ORDER BY object_name, grantee;

-- Text search, step by step.
\dF+ english
\dF+ simple
SELECT alias, token, dictionaries, dictionary, lexemes FROM ts_debug('english', 'The 3 well-oiled gears');
SELECT ts_lexize('english_stem', 'Gears'), ts_lexize('simple', 'Gears'), ts_lexize('english_stem', 'the');
SELECT * FROM ts_parse('other', 'a');

-- A view names a table as it is called now, unless that name means something else in it.
CREATE TABLE drafts (id int, body text);
CREATE VIEW recent AS SELECT id, body FROM drafts WHERE id IN (SELECT maker FROM parts WHERE note = drafts.body);
CREATE VIEW whole AS SELECT d.id FROM drafts d;
ALTER TABLE drafts RENAME TO letters;
\sv recent
\sv whole
SELECT pg_relation_is_updatable('whole', false), pg_column_is_updatable('whole', 1::int2, false), pg_relation_is_updatable('parts_id_seq', true);

-- Bodies in SQL's own form that change rows.
CREATE FUNCTION restock(who int) RETURNS int8 LANGUAGE sql BEGIN ATOMIC
    INSERT INTO letters VALUES (who, 'a'), (2, DEFAULT);
    INSERT INTO letters (body) SELECT note FROM parts WHERE maker > who;
    INSERT INTO letters DEFAULT VALUES;
    UPDATE parts SET weight = weight + 1, note = 'n' FROM makers m, letters WHERE m.id = maker;
    DELETE FROM letters l USING parts WHERE parts.maker = l.id RETURNING l.*;
    INSERT INTO parts (id, note) OVERRIDING SYSTEM VALUE VALUES (7, 'x') ON CONFLICT DO NOTHING;
    INSERT INTO parts (maker, note) VALUES (who, 'y') ON CONFLICT (note) DO UPDATE SET maker = excluded.maker WHERE parts.weight < 5
        RETURNING id + 1;
END;
\sf restock
-- A dump makes the function before the key, and Locus looks for the arbiter at once.
CREATE OR REPLACE FUNCTION restock(who int) RETURNS int8 LANGUAGE sql BEGIN ATOMIC
    UPDATE parts SET weight = weight + who WHERE note = 'n';
    INSERT INTO parts (id, note) OVERRIDING SYSTEM VALUE VALUES (7, 'x') ON CONFLICT DO NOTHING RETURNING id;
END;

-- Privileges: who may pass them on, and what the standard's views show to whom.
SELECT has_column_privilege('visitor', 'makers', 'id', 'SELECT'), has_column_privilege('visitor', 'makers', 'id', 'SELECT WITH GRANT OPTION'),
    has_sequence_privilege('visitor', 'parts_id_seq', 'USAGE WITH GRANT OPTION'), has_function_privilege('visitor', 'restock(int)', 'EXECUTE WITH GRANT OPTION'),
    pg_has_role('auditor', 'pg_read_all_data', 'MEMBER'), pg_has_role('auditor', 'pg_read_all_data', 'MEMBER WITH ADMIN OPTION');
SET ROLE visitor;
SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = 'public' ORDER BY 1, 2;
SELECT schema_name FROM information_schema.schemata WHERE schema_name IN ('public', 'addons');
SELECT count(*) FROM parts;
SET ROLE auditor;
SELECT count(*) FROM parts;
DELETE FROM parts;
SET ROLE keeper;

-- The schema `public` belongs to whoever owns the database.
\dn+ public
SELECT current_database() AS here, current_user AS me \gset
SET ROLE visitor;
CREATE TABLE of_visitor ();
RESET ROLE;
ALTER DATABASE :here OWNER TO visitor;
SET ROLE visitor;
CREATE TABLE of_visitor ();
SET ROLE keeper;
ALTER DATABASE :here OWNER TO keeper;
ALTER DEFAULT PRIVILEGES IN SCHEMA addons GRANT USAGE ON TYPES TO visitor;
\ddp
SELECT has_schema_privilege('visitor', 'public', 'CREATE');
DO $$ BEGIN GRANT pg_database_owner TO visitor; EXCEPTION WHEN OTHERS THEN NULL; END $$;
SELECT pg_has_role('visitor', 'pg_database_owner', 'MEMBER');
ALTER ROLE pg_monitor LOGIN;
DROP ROLE pg_monitor;

-- set_config answers as SHOW does, at once, and can change the role.
SELECT set_config('work_mem', '8192', false), set_config('app.tenant', '7', false), current_setting('app.tenant');
SELECT set_config('work_mem', 'much', false);
SELECT count(*) FROM pg_settings WHERE name IN ('app.tenant', 'role', 'is_superuser');
BEGIN;
SELECT set_config('role', 'visitor', true), set_config('transaction_read_only', 'on', true);
SELECT current_user, current_setting('transaction_read_only');
SET log_statement = 'none';
ROLLBACK;
SELECT current_user;
CREATE FUNCTION become() RETURNS text LANGUAGE sql SECURITY DEFINER AS $$ SELECT set_config('role', 'visitor', false) $$;
SELECT become();
SET SESSION AUTHORIZATION visitor;
SELECT set_config('role', 'keeper', false);
SELECT current_user;
RESET SESSION AUTHORIZATION;
SET synchronous_commit = false;
SHOW synchronous_commit;
SET TIME ZONE INTERVAL '+02:00' HOUR TO MINUTE;
SELECT current_setting('TimeZone'), '2020-01-01 00:00Z'::timestamptz, pg_sleep_for('1 ms');
SET TIME ZONE INTERVAL '-3' HOUR;
SHOW TimeZone;
SET lc_monetary = 'xx_XX';
SET quote_all_identifiers = on;
SELECT quote_ident('a'), quote_ident(table_name) FROM information_schema.tables WHERE table_name = 'parts';
RESET quote_all_identifiers;

-- A return to a savepoint releases the locks that were taken since.
BEGIN;
SELECT pg_advisory_xact_lock(1);
SAVEPOINT s;
SELECT pg_advisory_xact_lock(1), pg_advisory_xact_lock(2);
LOCK TABLE parts IN EXCLUSIVE MODE;
ROLLBACK TO s;
SELECT locktype, objid FROM pg_locks WHERE mode = 'ExclusiveLock' AND locktype <> 'virtualxid' AND pid = pg_backend_pid();
COMMIT;
