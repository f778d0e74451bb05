-- Values that `=` finds equal are equal wherever rows are hashed or looked up, too.
SET timezone = 'Asia/Tokyo';
CREATE FUNCTION matches(a_type text, a_value text, b_type text, b_value text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE counts text;
BEGIN
    EXECUTE format('CREATE TABLE a (id int PRIMARY KEY, v %s UNIQUE)', a_type);
    EXECUTE format('CREATE TABLE b (id int PRIMARY KEY, v %s UNIQUE)', b_type);
    EXECUTE format('INSERT INTO a VALUES (1, %L)', a_value);
    EXECUTE format('INSERT INTO b VALUES (1, %L)', b_value);
    EXECUTE 'SELECT concat_ws($1,
        (SELECT count(*) FROM a JOIN b ON a.v = b.v),
        (SELECT count(*) FROM a FULL JOIN b USING (v)),
        (SELECT count(*) FROM a JOIN b ON a.v = b.v WHERE a.id = 1),
        (SELECT count(*) FROM a JOIN b ON a.v = b.v WHERE b.id = 1),
        (SELECT count(*) FROM a WHERE v IN (SELECT v FROM b)),
        (SELECT count(*) FILTER (WHERE v IN (SELECT v FROM b)) FROM a, generate_series(1, 9)),
        (SELECT count(*) FROM a WHERE v = ANY (ARRAY(SELECT v FROM a UNION ALL SELECT v FROM b))),
        (SELECT count(*) FROM a, b WHERE a.v IS NOT DISTINCT FROM b.v),
        (SELECT count(*) FROM (SELECT v FROM a UNION SELECT v FROM b) x),
        (SELECT count(*) FROM (SELECT v FROM a INTERSECT SELECT v FROM b) x),
        (SELECT count(*) FROM (SELECT DISTINCT v FROM (SELECT v FROM a UNION ALL SELECT v FROM b) x) y))' INTO counts USING ' '::text;
    DROP TABLE a, b;
    RETURN counts;
END $$;
SELECT matches('char(2)', 'a', 'char(4)', 'a');
SELECT matches('char(2)', 'a', 'varchar', 'a');
SELECT matches('char(2)', 'a', 'text', 'a');
SELECT matches('date', '2020-01-01', 'timestamptz', '2020-01-01');
SELECT matches('timestamp', '2020-01-01', 'timestamptz', '2020-01-01');
SELECT matches('date', '2020-01-01', 'timestamp', '2020-01-01');
SELECT matches('int2', '1', 'int8', '1');
SELECT matches('int', '1', 'numeric', '1.00');
SELECT matches('float4', '-0', 'float8', '0');
SELECT matches('interval', '1 day', 'interval', '24 hours');
SELECT matches('cidr', '10.0.0.0/8', 'inet', '10.0.0.0/8');
SELECT matches('jsonb', '[1]', 'jsonb', '[1.0]');
