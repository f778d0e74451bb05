-- Polymorphic functions.
CREATE FUNCTION both_of(a anycompatible, b anycompatible DEFAULT 2) RETURNS anycompatiblearray LANGUAGE sql AS 'SELECT ARRAY[a, b]';
SELECT both_of(1.5), both_of(b := 'x'::text, a := 'y'), pg_typeof(both_of(1::int8));
CREATE FUNCTION ends(VARIADIC a anyarray, OUT first anyelement, OUT rest anyarray) LANGUAGE plpgsql AS $$
    BEGIN first := a[1]; rest := a[2:]; END $$;
SELECT *, (ends('a'::text, 'b')).* FROM ends(1, 2, 3);
SELECT ends('a');
CREATE FUNCTION untold(int) RETURNS anyelement LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION padded(c char(5)) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN length(c); END $$;
SELECT padded('abc'), 'padded(char)'::regprocedure;

-- Domains are checked wherever a value becomes one.
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE TYPE sized AS (width positive, more positive[]);
CREATE TABLE boxes (s sized, a positive[]);
INSERT INTO boxes VALUES ('(1,{2})', '{3}');
INSERT INTO boxes (s) VALUES ('(1,{0})');
UPDATE boxes SET s.width = 0;
UPDATE boxes SET a[2] = -1;
SELECT jsonb_populate_record(NULL::sized, '{"width": 0}');
ALTER DOMAIN positive ADD CHECK (VALUE > 5);
CREATE FUNCTION less(n positive) RETURNS positive LANGUAGE sql AS 'SELECT n - 1';
SELECT less(2);
SELECT less(1);
SELECT less(-1);
DO $$ DECLARE n positive := 1; BEGIN n := n - 1; END $$;
DO $$ DECLARE s sized := ROW(1, '{1}'); BEGIN s.more[2] := 0; END $$;

-- Records.
CREATE FUNCTION width_of(b boxes) RETURNS int LANGUAGE sql AS 'SELECT (b.s).width';
CREATE FUNCTION square(n int) RETURNS sized LANGUAGE sql AS 'SELECT ROW(n, NULL)::sized';
SELECT width_of(b.*), (square(3)).width, ROW(0, b.*), (ROW(1, 'x'::text)).f2 FROM boxes b;
SELECT (e).key, (e).value FROM (SELECT jsonb_each('{"a": 1}') AS e) s;

-- Built-in functions.
SELECT concat_ws('-', VARIADIC ARRAY[1, 2]), jsonb_build_object(VARIADIC '{a,1}'::text[]), num_nulls(VARIADIC '{}'::int[]);
SELECT corr(y, x), regr_slope(y, x), regr_intercept(y, x), covar_samp(y, x), regr_count(y, x), stddev(100 * x),
    rank(3) WITHIN GROUP (ORDER BY y DESC), cume_dist(2, 4) WITHIN GROUP (ORDER BY x, y)
    FROM (VALUES (1, 2), (2, 4), (3, 7), (4, NULL)) v (x, y);
SELECT x, count(*) FROM (VALUES (1), (2)) v (x) GROUP BY GROUPING SETS (ROLLUP (x), GROUPING SETS (x, ())) ORDER BY 1, 2;
SELECT jsonb_to_tsvector('english', '{"a": "snow on the", "roof": [12, "falls"]}', '["string", "key"]');
SELECT parse_ident('A."b""c"'), unistr('d\0061t\+01F600'), set_bit('\x00'::bytea, 1, 1), btrim('\x010201'::bytea, '\x01'), tand(45), acosd(0.5);
SELECT extract(year FROM date '-infinity'), width_bucket(4, '{1,3,5}'::int[]), ARRAY(SELECT ARRAY[n] FROM generate_series(1, 2) n);
SELECT * FROM jsonb_to_record('{"s": {"width": 2, "more": [3]}, "j": null}') AS r (s sized, j jsonb);
SELECT * FROM json_to_record('{"n": 0}') AS r (n positive);
DO $$ DECLARE a boxes.a%TYPE := '{0}'; BEGIN END $$;
PREPARE given (positive) AS SELECT $1 + 1;
EXECUTE given (1);
EXECUTE given (0);
SELECT substring('foobar' SIMILAR '%#"o_b#"%' ESCAPE '#'), substring('foobar' FROM 'f#"o%' FOR '#'), substring('ab' FROM '(a)b' FOR '#');
