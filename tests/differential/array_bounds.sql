-- Arrays that do not begin at 1.

-- Input and output.
SELECT '[2:4]={a,b,c}'::text[], ' [-1:0] [3] = {{1,2,3},{4,5,6}}'::int[], '[1:2]={7,8}'::int[], '{a\ , b }'::text[];
SELECT '[2:4]={1,2}'::int[];
SELECT '[2:1]={}'::int[];
SELECT '[2:3]{1,2}'::int[];
SELECT '[2147483647:2147483647]={1}'::int[];
SELECT '[0:1]={1.55,2}'::numeric[]::numeric(2,1)[]::text[], to_json('[0:1]={1,2}'::int[]), ROW('[0:0]={1}'::int[]);

-- Subscripts count from the bound; a slice begins at 1.
SELECT a[-1], a[0], a[2], a[3], a[0:1], a[:0], a[2:], a[5:9], a[1:0] FROM (SELECT '[0:2]={7,8,9}'::int[]) t (a);
SELECT a[2][-1], a[1][1], a[3:3], a[:][0:], a[2][0:0] FROM (SELECT '[2:3][-1:0]={{1,2},{3,4}}'::int[]) t (a);
SELECT array_lower(a, 1), array_upper(a, 1), array_lower(a, 2), array_upper(a, 2), array_length(a, 2), array_dims(a)
  FROM (SELECT '[2:3][-1:0]={{1,2},{3,4}}'::int[]) t (a);
SELECT generate_subscripts(a, 1), generate_subscripts(a, 1, true) FROM (SELECT '[-1:1]={a,b,c}'::text[]) t (a);

-- What is made of an array keeps its bound.
SELECT a || 3, 0 || a, a || a, '{5}' || a, '{}' || a, array_remove(a, 1), array_replace(a, 1, 9), trim_array(a, 1),
       ARRAY[a, a], ARRAY[a, a] || a, array_position(a, 2), array_position(a, 1, 6), array_positions(a || 1, 1)
  FROM (SELECT '[5:6]={1,2}'::int[]) t (a);
SELECT ARRAY['[0:0]={1}'::int[], '{1}'];
SELECT '{{1,2}}'::int[] || '[0:1]={3,4}'::int[];
SELECT array_fill('x'::text, '{2,1}', '{-1,7}'), array_fill(1, '{0}', '{3}');
SELECT array_fill(1, '{2}', '{1,1}');
SELECT percentile_disc('[0:0][1:2]={{0,1}}'::float8[]) WITHIN GROUP (ORDER BY n) FROM generate_series(1, 3) n;

-- Assignment: an empty array begins where it is told, and one of one dimension grows at both ends.
CREATE TABLE shelves (id int PRIMARY KEY, slots int[], grid text[] DEFAULT '[0:1][0:0]={{a},{b}}');
INSERT INTO shelves (id, slots[3]) VALUES (1, 30);
INSERT INTO shelves (id, slots[-2:-1]) VALUES (2, '{1,2}');
UPDATE shelves SET slots[0] = 0, grid[1][0] = 'z' RETURNING *;
UPDATE shelves SET slots[-4:-3] = '{8,9}', grid[:0] = '{y}' WHERE id = 2 RETURNING *;
UPDATE shelves SET grid[2][0] = 'outside';
UPDATE shelves SET slots[2147483647] = 1;
UPDATE shelves SET slots[1:3] = '{1}';
ALTER TABLE shelves ADD marks int[] DEFAULT '[4:4]={1}';
SELECT * FROM shelves ORDER BY id;
DO $$
DECLARE a int[]; b int[]; part int[];
BEGIN
    a[3] := 1; a[1] := 2; b[0][5] := 1;
    RAISE NOTICE '% %', a, b;
    FOREACH part SLICE 1 IN ARRAY '[0:1][3:4]={{1,2},{3,4}}'::int[] LOOP RAISE NOTICE '%', part; END LOOP;
END $$;

-- The arguments of a trigger begin at 0.
CREATE FUNCTION tell_arguments() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.grid := TG_ARGV || TG_ARGV[array_lower(TG_ARGV, 1)];
    RETURN NEW;
END $$;
CREATE TRIGGER tell BEFORE INSERT ON shelves FOR EACH ROW EXECUTE FUNCTION tell_arguments('a', 'b');
INSERT INTO shelves (id) VALUES (3) RETURNING grid;

-- Bounds tell equal items apart, last of all: in comparisons, in groups and in keys.
CREATE TABLE shapes (a int[] PRIMARY KEY);
CREATE INDEX ON shapes (a DESC);
INSERT INTO shapes VALUES ('{}'), ('{1,2}'), ('[0:1]={1,2}'), ('[-5:-4]={1,2}'), ('[2:3]={1,2}'), ('{1,2,0}'), ('{{1,2}}'), ('{{1},{2}}'),
    ('[0:0][1:2]={{1,2}}'), ('[1:1][0:1]={{1,2}}'), ('[1:1][2:3]={{1,2}}'), ('[2:2][0:1]={{1,2}}'), ('[0:1][1:1]={{1},{2}}');
INSERT INTO shapes VALUES ('[0:1]={1,2}');
SELECT a FROM shapes ORDER BY a;
SELECT a FROM shapes WHERE a > '{1,2}' ORDER BY a DESC;
SELECT a FROM shapes ORDER BY a || '{}'::int[];
SELECT count(DISTINCT a), count(*) FILTER (WHERE a = '{1,2}'), count(*) FILTER (WHERE a <@ '{1,2}') FROM shapes;

-- The vectors of the catalog begin at 0.
SELECT indkey, indkey[0], indkey[0:0], indkey::int2[], array_dims(indkey), array_position(indkey, 1::int2)
  FROM pg_index WHERE indrelid = 'shelves'::regclass;

-- PL/pgSQL assigns to slices.
CREATE FUNCTION spliced(low int) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    line int[] := '{1,2,3}';
    grid int[] := '{{1,2},{3,4}}';
BEGIN
    line[low:low + 1] := '{8,9}';
    line[:1] := ARRAY[0];
    line[4:] := ARRAY[7];
    grid[2][2:2] := '{{5},{6}}';
    RETURN line::text || grid::text;
END $$;
SELECT spliced(3);
