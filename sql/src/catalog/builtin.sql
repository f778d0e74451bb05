-- Functions of pg_catalog that are written in SQL or PL/pgSQL (builtin.rs). Their OIDs follow from their places: append only.

CREATE FUNCTION suppress_redundant_updates_trigger() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP <> 'UPDATE' OR TG_WHEN <> 'BEFORE' OR TG_LEVEL <> 'ROW' THEN
        RAISE SQLSTATE '39P01' USING MESSAGE = 'suppress_redundant_updates_trigger: must be called before update, for each row';
    END IF;
    IF NEW::text = OLD::text THEN
        RETURN NULL;
    END IF;
    RETURN NEW;
END $$;

CREATE FUNCTION tsvector_update_trigger() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    fields jsonb := to_jsonb(NEW);
    document text := '';
BEGIN
    FOR i IN 0 .. TG_NARGS - 1 LOOP
        IF i <> 1 AND NOT fields ? TG_ARGV[i] THEN
            RAISE undefined_column USING MESSAGE = format('column "%s" does not exist', TG_ARGV[i]);
        ELSIF i > 1 THEN
            document := concat_ws(' ', document, fields ->> TG_ARGV[i]);
        END IF;
    END LOOP;
    RETURN jsonb_populate_record(NEW, jsonb_build_object(TG_ARGV[0], to_tsvector(TG_ARGV[1]::regconfig, document)::text));
END $$;

CREATE FUNCTION current_query() RETURNS text LANGUAGE sql AS $$
    SELECT query FROM pg_catalog.pg_stat_activity WHERE pid = pg_backend_pid()
$$;

CREATE FUNCTION pg_blocking_pids(int4) RETURNS int4[] LANGUAGE sql STRICT AS $$
    SELECT ARRAY(
        SELECT holder_pid FROM locus.lock_waits WHERE waiter_pid = $1 AND holder_pid IS NOT NULL
        UNION
        SELECT held.pid
        FROM pg_catalog.pg_locks AS wanted JOIN pg_catalog.pg_locks AS held USING (locktype, database, classid, objid, objsubid)
        WHERE locktype = 'advisory' AND wanted.pid = $1 AND NOT wanted.granted AND held.pid <> $1 AND held.granted
            AND 'ExclusiveLock' IN (wanted.mode, held.mode)
    )
$$;

CREATE FUNCTION pg_sequence_last_value(regclass) RETURNS int8 LANGUAGE plpgsql STRICT AS $$
DECLARE
    found_value int8;
BEGIN
    EXECUTE format('SELECT last_value FROM %s WHERE is_called', $1) INTO found_value;
    RETURN found_value;
END $$;

CREATE FUNCTION pg_size_bytes(text) RETURNS int8 LANGUAGE plpgsql STRICT AS $$
DECLARE
    parts text[] := regexp_match(lower($1), '^\s*([-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?)\s*(?:bytes|([kmgtp])b)?\s*$');
BEGIN
    IF parts IS NULL THEN
        RAISE invalid_parameter_value USING MESSAGE = format('invalid size: "%s"', $1);
    END IF;
    RETURN parts[1]::numeric * (1::int8 << 10 * coalesce(strpos('kmgtp', parts[2]), 0));
END $$;

CREATE FUNCTION ts_stat(query text, OUT word text, OUT ndoc int4, OUT nentry int4) RETURNS SETOF record LANGUAGE plpgsql STRICT AS $$
BEGIN
    RETURN QUERY EXECUTE format(
        'SELECT lexeme, count(*)::int4, sum(coalesce(cardinality(positions), 1))::int4 FROM (%s) q (v), unnest(v) GROUP BY 1', query);
END $$;

CREATE FUNCTION pg_describe_object(oid, oid, int4) RETURNS text LANGUAGE plpgsql STRICT AS $$
BEGIN
    CASE $1::regclass::text
    WHEN 'pg_class' THEN
        RETURN (SELECT concat((SELECT format('column %s of ', attname) FROM pg_catalog.pg_attribute WHERE attrelid = $2 AND attnum = $3),
            CASE relkind WHEN 'v' THEN 'view ' WHEN 'm' THEN 'materialized view ' WHEN 'i' THEN 'index ' WHEN 'S' THEN 'sequence '
                WHEN 'c' THEN 'composite type ' ELSE 'table ' END, oid::regclass)
            FROM pg_catalog.pg_class WHERE oid = $2);
    WHEN 'pg_type' THEN RETURN 'type ' || $2::regtype;
    WHEN 'pg_proc' THEN RETURN 'function ' || $2::regprocedure;
    WHEN 'pg_namespace' THEN RETURN (SELECT 'schema ' || nspname FROM pg_catalog.pg_namespace WHERE oid = $2);
    WHEN 'pg_operator' THEN RETURN 'operator ' || $2::regoperator;
    WHEN 'pg_authid' THEN RETURN (SELECT 'role ' || rolname FROM pg_catalog.pg_roles WHERE oid = $2);
    WHEN 'pg_database' THEN RETURN (SELECT 'database ' || datname FROM pg_catalog.pg_database WHERE oid = $2);
    WHEN 'pg_language' THEN RETURN (SELECT 'language ' || lanname FROM pg_catalog.pg_language WHERE oid = $2);
    WHEN 'pg_am' THEN RETURN (SELECT 'access method ' || amname FROM pg_catalog.pg_am WHERE oid = $2);
    WHEN 'pg_ts_config' THEN RETURN 'text search configuration ' || $2::regconfig;
    WHEN 'pg_ts_dict' THEN RETURN 'text search dictionary ' || $2::regdictionary;
    WHEN 'pg_cast' THEN
        RETURN (SELECT format('cast from %s to %s', castsource::regtype, casttarget::regtype) FROM pg_catalog.pg_cast WHERE oid = $2);
    WHEN 'pg_opclass', 'pg_opfamily' THEN
        RETURN (SELECT format('operator %s %s%I for access method %s', CASE $1::regclass::text WHEN 'pg_opclass' THEN 'class' ELSE 'family' END,
                CASE WHEN NOT pg_opclass_is_visible(c.oid) THEN opcnamespace::regnamespace || '.' END, opcname, amname)
            FROM pg_catalog.pg_opclass c JOIN pg_catalog.pg_am m ON m.oid = opcmethod WHERE c.oid = $2);
    WHEN 'pg_default_acl' THEN
        RETURN (SELECT concat('default privileges on new ',
                CASE defaclobjtype WHEN 'r' THEN 'relations' WHEN 'S' THEN 'sequences' WHEN 'f' THEN 'functions' WHEN 'T' THEN 'types' ELSE 'schemas' END,
                ' belonging to role ', pg_get_userbyid(defaclrole), ' in ' || pg_describe_object(2615, defaclnamespace, 0))
            FROM pg_catalog.pg_default_acl WHERE oid = $2);
    WHEN 'pg_extension' THEN RETURN (SELECT 'extension ' || extname FROM pg_catalog.pg_extension WHERE oid = $2);
    WHEN 'pg_constraint' THEN
        RETURN (SELECT concat('constraint ', conname, ' on ' || pg_describe_object(1259, conrelid, 0)) FROM pg_catalog.pg_constraint WHERE oid = $2);
    WHEN 'pg_trigger' THEN
        RETURN (SELECT format('trigger %s on %s', tgname, pg_describe_object(1259, tgrelid, 0)) FROM pg_catalog.pg_trigger WHERE oid = $2);
    WHEN 'pg_rewrite' THEN
        RETURN (SELECT 'rule _RETURN on ' || pg_describe_object(1259, ev_class, 0) FROM pg_catalog.pg_rewrite WHERE oid = $2);
    WHEN 'pg_attrdef' THEN
        RETURN (SELECT 'default value for ' || pg_describe_object(1259, adrelid, adnum) FROM pg_catalog.pg_attrdef WHERE oid = $2);
    ELSE
        RAISE feature_not_supported USING MESSAGE = format('a description of objects of %s is not supported', $1::regclass);
    END CASE;
END $$;

-- The driver for JDBC finds the columns of keys and indexes by this one.
CREATE FUNCTION information_schema._pg_expandarray(anyarray, OUT x anyelement, OUT n int4) RETURNS SETOF record LANGUAGE sql STRICT AS $$
    SELECT item, place::int4 FROM unnest($1) WITH ORDINALITY items (item, place)
$$;

CREATE FUNCTION information_schema._pg_char_max_length(oid, int4) RETURNS int4 LANGUAGE sql STRICT AS $$
    SELECT CASE WHEN $2 >= 0 THEN CASE WHEN $1 IN (1042, 1043) THEN $2 - 4 WHEN $1 IN (1560, 1562) THEN $2 END END
$$;

CREATE FUNCTION information_schema._pg_numeric_precision(oid, int4) RETURNS int4 LANGUAGE sql STRICT AS $$
    SELECT CASE $1::int8 WHEN 20 THEN 64 WHEN 21 THEN 16 WHEN 23 THEN 32 WHEN 700 THEN 24 WHEN 701 THEN 53
        WHEN 1700 THEN (nullif($2, -1) - 4) / 65536 END
$$;

CREATE FUNCTION information_schema._pg_numeric_scale(oid, int4) RETURNS int4 LANGUAGE sql STRICT AS $$
    SELECT CASE WHEN $1 IN (20, 21, 23) THEN 0 WHEN $1 = 1700 THEN (nullif($2, -1) - 4) % 65536 END
$$;

-- Only the words that need quotes: drivers ask in order to know these.
CREATE FUNCTION pg_get_keywords(OUT word text, OUT catcode "char", OUT barelabel bool, OUT catdesc text, OUT baredesc text)
RETURNS SETOF record LANGUAGE sql AS $$
    SELECT reserved, 'R'::"char", is_bare, 'reserved', CASE WHEN is_bare THEN 'can be bare label' ELSE 'requires AS' END
    FROM unnest(ARRAY[false, true]) is_bare, pg_catalog.pg_reserved_words(is_bare) reserved ORDER BY 1
$$;

CREATE FUNCTION aclexplode(text[], OUT grantor oid, OUT grantee oid, OUT privilege_type text, OUT is_grantable bool)
RETURNS SETOF record LANGUAGE sql STRICT AS $$
    SELECT parts[3]::regrole::oid, coalesce(nullif(parts[1], '')::regrole::oid, 0::oid), known.name, strpos(parts[2], known.sign || '*') > 0
    FROM unnest($1) WITH ORDINALITY items (item, place), regexp_match(item, '^(.*)=([a-zA-Z*]*)/(.*)$') parts,
        unnest('{a,r,w,d,D,x,t,X,U,C,T,c}'::text[],
            '{INSERT,SELECT,UPDATE,DELETE,TRUNCATE,REFERENCES,TRIGGER,EXECUTE,USAGE,CREATE,TEMPORARY,CONNECT}'::text[])
            WITH ORDINALITY known (sign, name, bit_number)
    WHERE strpos(parts[2], known.sign) > 0 ORDER BY place, bit_number
$$;

CREATE FUNCTION pg_index_column_has_property(regclass, int4, text) RETURNS bool LANGUAGE sql STRICT AS $$
    SELECT CASE lower($3) WHEN 'orderable' THEN is_ordered WHEN 'returnable' THEN is_ordered
        WHEN 'asc' THEN is_ordered AND flags & 1 = 0 WHEN 'desc' THEN is_ordered AND flags & 1 = 1
        WHEN 'nulls_last' THEN is_ordered AND flags & 2 = 0 WHEN 'nulls_first' THEN is_ordered AND flags & 2 = 2 END
    FROM (SELECT relam = 403, indoption[$2 - 1]::int4 FROM pg_catalog.pg_index JOIN pg_catalog.pg_class c ON c.oid = indexrelid
        WHERE indexrelid = $1) key_part (is_ordered, flags)
    WHERE flags IS NOT NULL
$$;

CREATE FUNCTION pg_tablespace_size(name) RETURNS int8 LANGUAGE sql STRICT AS $$
    SELECT CASE $1 WHEN 'pg_default' THEN sum(pg_database_size(oid))::int8 WHEN 'pg_global' THEN 0 END FROM pg_catalog.pg_database
$$;

CREATE FUNCTION pg_relation_filenode(regclass) RETURNS oid LANGUAGE sql STRICT AS $$
    SELECT relfilenode FROM pg_catalog.pg_class WHERE oid = $1 AND relkind NOT IN ('v', 'c')
$$;

-- Relations have no files of their own.
CREATE FUNCTION pg_relation_filepath(regclass) RETURNS text LANGUAGE sql AS $$ SELECT NULL::text $$;

CREATE FUNCTION pg_options_to_table(text[], OUT option_name text, OUT option_value text) RETURNS SETOF record LANGUAGE sql STRICT AS $$
    SELECT split_part(item, '=', 1), substr(item, nullif(strpos(item, '='), 0) + 1) FROM unnest($1) item
$$;

-- pgAdmin calls these two when it connects.
CREATE FUNCTION pg_is_wal_replay_paused() RETURNS bool LANGUAGE sql AS $$ SELECT false $$;

CREATE FUNCTION pg_show_all_settings(OUT name text, OUT setting text, OUT unit text, OUT category text, OUT short_desc text,
    OUT context text, OUT vartype text, OUT source text) RETURNS SETOF record LANGUAGE sql AS $$
    SELECT s.name, s.setting, s.unit, s.category, s.short_desc, s.context, s.vartype, s.source FROM pg_catalog.pg_settings s
$$;

CREATE FUNCTION pg_tablespace_size(oid) RETURNS int8 LANGUAGE sql STRICT AS $$
    SELECT pg_tablespace_size(spcname) FROM pg_catalog.pg_tablespace WHERE oid = $1
$$;

-- No table is partitioned, or a partition.
CREATE FUNCTION pg_partition_tree(regclass, OUT relid regclass, OUT parentrelid regclass, OUT isleaf bool, OUT level int4)
RETURNS SETOF record LANGUAGE sql STRICT AS $$ SELECT $1, $1, true, 0 WHERE false $$;

CREATE FUNCTION pg_partition_root(regclass) RETURNS regclass LANGUAGE sql AS $$ SELECT NULL::regclass $$;

CREATE FUNCTION ts_debug(config regconfig, document text, OUT alias text, OUT description text, OUT token text,
    OUT dictionaries regdictionary[], OUT dictionary regdictionary, OUT lexemes text[]) RETURNS SETOF record LANGUAGE sql STRICT AS $$
    SELECT kind.alias, kind.description, found.token, array_remove(ARRAY[mapdict::regdictionary], NULL), mapdict::regdictionary,
        ts_lexize(mapdict::regdictionary, found.token)
    FROM ts_parse('default', $2) WITH ORDINALITY found (tokid, token, place) JOIN ts_token_type('default') kind USING (tokid)
        LEFT JOIN pg_catalog.pg_ts_config_map ON mapcfg = $1 AND maptokentype = tokid
    ORDER BY place
$$;

CREATE FUNCTION ts_debug(document text, OUT alias text, OUT description text, OUT token text,
    OUT dictionaries regdictionary[], OUT dictionary regdictionary, OUT lexemes text[]) RETURNS SETOF record LANGUAGE sql STRICT AS $$
    SELECT * FROM ts_debug(get_current_ts_config(), $1)
$$;

CREATE FUNCTION pg_indexam_has_property(oid, text) RETURNS bool LANGUAGE sql STRICT AS $$
    SELECT CASE WHEN lower($2) IN ('can_order', 'can_unique', 'can_include') THEN amname = 'btree'
        WHEN lower($2) = 'can_multi_col' THEN amname <> 'hash' WHEN lower($2) = 'can_exclude' THEN amname IN ('btree', 'hash', 'gist') END
    FROM pg_catalog.pg_am WHERE oid = $1 AND amtype = 'i'
$$;

-- Tools that copy the text of information_schema's views, such as PostgREST, call these.
CREATE FUNCTION information_schema._pg_truetypid(record, record) RETURNS oid LANGUAGE sql STRICT AS $$
    SELECT coalesce(nullif(to_jsonb($2) ->> 'typbasetype', '0'), to_jsonb($1) ->> 'atttypid')::oid
$$;

CREATE FUNCTION information_schema._pg_truetypmod(record, record) RETURNS int4 LANGUAGE sql STRICT AS $$
    SELECT CASE to_jsonb($2) ->> 'typtype' WHEN 'd' THEN to_jsonb($2) ->> 'typtypmod' ELSE to_jsonb($1) ->> 'atttypmod' END::int4
$$;

CREATE FUNCTION information_schema._pg_datetime_precision(oid, int4) RETURNS int4 LANGUAGE sql STRICT AS $$
    SELECT CASE WHEN $1 = 1082 THEN 0 WHEN $1 IN (1083, 1114, 1184, 1186, 1266) THEN coalesce(nullif($2 & 65535, 65535), 6) END
$$;

CREATE FUNCTION pg_sleep_for(interval) RETURNS void LANGUAGE plpgsql STRICT AS $$
BEGIN
    PERFORM pg_sleep(extract(epoch FROM now() + $1 - now())::float8);
END $$;

CREATE FUNCTION pg_sleep_until(timestamptz) RETURNS void LANGUAGE plpgsql STRICT AS $$
BEGIN
    PERFORM pg_sleep_for($1 - clock_timestamp());
END $$;

-- The views of statistics are computed anew for each statement.
CREATE FUNCTION pg_stat_clear_snapshot() RETURNS void LANGUAGE plpgsql AS $$ BEGIN END $$;

-- Logical replication. Subscribers ask the first one what to copy.
CREATE FUNCTION pg_get_publication_tables(pubname text, OUT relid oid, OUT attrs int2vector, OUT qual text)
RETURNS SETOF record LANGUAGE sql STRICT AS $$
    SELECT c.oid, NULL::int2vector, NULL::text
    FROM pg_catalog.pg_publication_tables t JOIN pg_catalog.pg_namespace n ON n.nspname = t.schemaname
        JOIN pg_catalog.pg_class c ON c.relnamespace = n.oid AND c.relname = t.tablename
    WHERE t.pubname = $1
$$;

CREATE FUNCTION pg_create_logical_replication_slot(name, name, bool, bool, OUT slot_name name, OUT lsn pg_lsn)
RETURNS record LANGUAGE sql STRICT AS $$ SELECT $1, pg_catalog.locus_create_slot($1, $2, $3, $4) $$;

CREATE FUNCTION pg_create_logical_replication_slot(name, name, bool, OUT slot_name name, OUT lsn pg_lsn)
RETURNS record LANGUAGE sql STRICT AS $$ SELECT $1, pg_catalog.locus_create_slot($1, $2, $3, false) $$;

CREATE FUNCTION pg_create_logical_replication_slot(name, name, OUT slot_name name, OUT lsn pg_lsn)
RETURNS record LANGUAGE sql STRICT AS $$ SELECT $1, pg_catalog.locus_create_slot($1, $2, false, false) $$;

CREATE FUNCTION pg_replication_slot_advance(name, pg_lsn, OUT slot_name name, OUT end_lsn pg_lsn)
RETURNS record LANGUAGE sql STRICT AS $$ SELECT $1, pg_catalog.locus_advance_slot($1, $2) $$;

-- A commit is on disk before anybody sees it, and no gateway is a standby.
CREATE FUNCTION pg_current_wal_flush_lsn() RETURNS pg_lsn LANGUAGE sql AS $$ SELECT pg_catalog.pg_current_wal_lsn() $$;

CREATE FUNCTION pg_current_wal_insert_lsn() RETURNS pg_lsn LANGUAGE sql AS $$ SELECT pg_catalog.pg_current_wal_lsn() $$;

CREATE FUNCTION pg_last_wal_receive_lsn() RETURNS pg_lsn LANGUAGE sql AS $$ SELECT NULL::pg_lsn $$;

CREATE FUNCTION pg_last_wal_replay_lsn() RETURNS pg_lsn LANGUAGE sql AS $$ SELECT NULL::pg_lsn $$;
