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
    SELECT ARRAY(SELECT DISTINCT holder_pid FROM locus.lock_waits WHERE waiter_pid = $1 AND holder_pid IS NOT NULL)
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
            CASE relkind WHEN 'v' THEN 'view ' WHEN 'i' THEN 'index ' WHEN 'S' THEN 'sequence ' ELSE 'table ' END, oid::regclass)
            FROM pg_catalog.pg_class WHERE oid = $2);
    WHEN 'pg_type' THEN RETURN 'type ' || $2::regtype;
    WHEN 'pg_proc' THEN RETURN 'function ' || $2::regprocedure;
    WHEN 'pg_namespace' THEN RETURN 'schema ' || $2::regnamespace;
    WHEN 'pg_extension' THEN RETURN (SELECT 'extension ' || extname FROM pg_catalog.pg_extension WHERE oid = $2);
    WHEN 'pg_constraint' THEN
        RETURN (SELECT concat('constraint ', conname, ' on ' || pg_describe_object(1259, conrelid, 0)) FROM pg_catalog.pg_constraint WHERE oid = $2);
    WHEN 'pg_trigger' THEN
        RETURN (SELECT format('trigger %s on %s', tgname, pg_describe_object(1259, tgrelid, 0)) FROM pg_catalog.pg_trigger WHERE oid = $2);
    WHEN 'pg_rewrite' THEN
        RETURN (SELECT 'rule _RETURN on view ' || ev_class::regclass FROM pg_catalog.pg_rewrite WHERE oid = $2);
    WHEN 'pg_attrdef' THEN
        RETURN (SELECT 'default value for ' || pg_describe_object(1259, adrelid, adnum) FROM pg_catalog.pg_attrdef WHERE oid = $2);
    ELSE
        RAISE feature_not_supported USING MESSAGE = format('a description of objects of %s is not supported', $1::regclass);
    END CASE;
END $$;
