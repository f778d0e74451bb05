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

-- The blanks at the end of a char(n) count nowhere but in its text and in patterns.
CREATE TABLE padded (id int PRIMARY KEY, loose bpchar, fixed char(4));
INSERT INTO padded VALUES (1, 'a', 'a'), (2, 'a  ', 'a '), (3, 'a ', E'a\t'), (4, E'a\t', '');
SELECT count(*) FROM padded GROUP BY loose ORDER BY 1;
SELECT count(DISTINCT loose), count(DISTINCT ARRAY[loose]), count(DISTINCT ROW(loose)), max(fixed) FROM padded;
SELECT id, rank() OVER (ORDER BY loose), count(*) OVER (PARTITION BY loose) FROM padded ORDER BY fixed, id;
SELECT ARRAY[loose] @> ARRAY[fixed], fixed ~ 'a$', fixed ILIKE 'A', fixed || '|', to_json(fixed) FROM padded ORDER BY id;
SELECT 12::char(3) = '12', true::char(5) = 'true', '10.0.0.1'::inet::char(12), ' 7'::char(4)::int;
CREATE INDEX ON padded (loose);
SELECT id, loose FROM padded WHERE loose = 'a' ORDER BY id;
-- Whatever a citext was made of, it is one.
CREATE EXTENSION citext;
SELECT 12::citext = '12', true::citext = 'TRUE', 'A'::char(2)::citext = 'a', '12'::citext::int;

-- Composite values as keys, before and after their type has got another attribute.
CREATE TYPE pair AS (n numeric, t text);
CREATE TABLE paired (p pair PRIMARY KEY, list pair[] UNIQUE, n int);
CREATE INDEX ON paired (n);
INSERT INTO paired VALUES ('(1.0,a)', '{"(1,a)"}', 1), ('(1,)', '{"(1,)"}', 2), ('(,a)', '{}', 3), ('(,)', NULL, 4), ('(0,z)', NULL, 5);
INSERT INTO paired VALUES ('(1,a)');
ALTER TYPE pair ADD ATTRIBUTE more int;
INSERT INTO paired VALUES ('(1,,)');
INSERT INTO paired VALUES ('(1,,7)', '{"(1,a,)"}');
INSERT INTO paired VALUES ('(1,,7)');
SELECT p FROM paired WHERE p >= '(1,a,)'::pair ORDER BY p LIMIT 9;
SELECT p FROM paired WHERE n = 1 OR p = ROW(1, NULL, NULL)::pair ORDER BY p;
UPDATE paired SET p.more = 2 WHERE n = 3 RETURNING p;
SELECT count(*) FROM (SELECT p FROM paired UNION SELECT '(1,a,)') both_ages;

-- Arrays of several dimensions as keys.
CREATE TABLE grid (cells int[] PRIMARY KEY, id int UNIQUE);
INSERT INTO grid VALUES ('{1,2,3,4}', 1), ('{{1,2},{3,4}}', 2), ('{{1,2,3,4}}', 3), ('{1,2,3,4,0}', 4), ('{{{1},{2}},{{3},{NULL}}}', 5), ('{}', 6);
INSERT INTO grid VALUES ('{{1,2},{3,4}}', 7);
SELECT * FROM grid WHERE cells > '{1}' ORDER BY cells LIMIT 9;
SELECT cells FROM grid WHERE id = ANY ('{{2,3},{5,9}}') ORDER BY id;

-- Against an empty array NULL has an answer, so the rows that an outer join has not found stay.
SELECT count(*) FROM padded LEFT JOIN grid ON false WHERE grid.id <> ALL ('{}');
SELECT count(*) FROM padded LEFT JOIN grid ON false WHERE NOT grid.id = ANY ('{}');

-- A cast that rounds or cuts is not looked through to the index.
CREATE TABLE fine (ratio float8 PRIMARY KEY, long text UNIQUE);
INSERT INTO fine VALUES (0.1, repeat('a', 70)), (0.10000000001, NULL);
SELECT count(*) FROM fine WHERE ratio::float4 = 0.1::float4;
SELECT count(*) FROM fine WHERE long::name = repeat('a', 70)::name;

-- Columns that the primary key determines need no equality; keys do.
CREATE TABLE documents (id int PRIMARY KEY, body json, drafts json[], path jsonpath);
INSERT INTO documents VALUES (1, '{"a": 1}', '{"[]"}', '$.a'), (2, NULL, NULL, NULL);
SELECT documents.*, count(*) FROM documents GROUP BY id ORDER BY id;
SELECT d.*, count(n) FROM documents d LEFT JOIN generate_series(1, 3) n ON n > d.id GROUP BY d.id ORDER BY d.id;
SELECT count(*) FROM documents GROUP BY id, body;
SELECT count(*) FROM documents GROUP BY ROLLUP (body);
