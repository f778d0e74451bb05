CREATE TABLE w (id int PRIMARY KEY, n int8, day date, hour time, x numeric);
INSERT INTO w SELECT g, nullif(g * g % 7, 0), date '2026-01-01' + g * g / 5, time '00:30' + g * interval '2 hours', g / 2 * 0.5
  FROM generate_series(1, 11) g;
INSERT INTO w (id, n) VALUES (12, 9223372036854775807), (13, -9223372036854775807);

-- Every unit, with every kind of bounds and every exclusion, in both directions.
SELECT format('SELECT array_agg(v ORDER BY id) FROM (SELECT id, concat(sum(id) OVER f, ''/'', first_value(n) OVER f, ''/'', '
    'nth_value(n, 2) OVER f, ''/'', last_value(n) OVER f) v FROM w WINDOW f AS (ORDER BY n %s %s BETWEEN %s EXCLUDE %s)) s', d, u, b, e)
  FROM unnest('{ASC,DESC,DESC NULLS LAST}'::text[]) d, unnest('{", id ROWS",RANGE,GROUPS}'::text[]) u,
    unnest('{2 PRECEDING AND 2 FOLLOWING,UNBOUNDED PRECEDING AND 1 PRECEDING,1 FOLLOWING AND UNBOUNDED FOLLOWING,
      3 PRECEDING AND CURRENT ROW}'::text[]) b, unnest('{NO OTHERS,CURRENT ROW,GROUP,TIES}'::text[]) e ORDER BY 1 \gexec

SELECT id, count(*) OVER (ORDER BY day RANGE '1 week' PRECEDING), count(*) OVER (ORDER BY hour RANGE '5 hours' PRECEDING),
  count(*) OVER (ORDER BY x RANGE BETWEEN 0.5 PRECEDING AND 1 FOLLOWING) FROM w ORDER BY id;
SELECT id, sum(id) OVER (b ROWS 1 PRECEDING EXCLUDE CURRENT ROW) FROM w WINDOW a AS (PARTITION BY id % 2), b AS (a ORDER BY id) ORDER BY 1;

SELECT sum(id) OVER (ORDER BY id RANGE -1 PRECEDING) FROM w;
SELECT sum(id) OVER (ORDER BY id ROWS NULL PRECEDING) FROM w;
SELECT sum(id) OVER (ORDER BY id ROWS id PRECEDING) FROM w;
SELECT sum(id) OVER (ORDER BY id, n RANGE 1 PRECEDING) FROM w;
SELECT sum(id) OVER (ORDER BY id::text RANGE 1 PRECEDING) FROM w;
SELECT sum(id) OVER (GROUPS 1 PRECEDING) FROM w;
SELECT sum(id) OVER (ROWS 1 FOLLOWING) FROM w;
SELECT count(DISTINCT n) OVER () FROM w;
SELECT sum(id) OVER (a ORDER BY n) FROM w WINDOW a AS (ORDER BY id);

-- Frames whose start moves take a time in proportion to the rows, not to their square.
SET statement_timeout = '60s';
SELECT sum(rest), sum(least), sum(near), max(mean) FROM (
  SELECT sum(g) OVER (ORDER BY g ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING) AS rest,
         min(g * 7919 % 1009) OVER (ORDER BY g ROWS BETWEEN 20 PRECEDING AND 3 PRECEDING) AS least,
         count(*) FILTER (WHERE g % 3 = 0) OVER (ORDER BY g / 4 GROUPS BETWEEN 2 PRECEDING AND 5000 FOLLOWING) AS near,
         avg(g * 0.5) OVER (ORDER BY g ROWS 9 PRECEDING) AS mean
    FROM generate_series(1, 30000) g) s;

-- Infinite distances from infinite values.
CREATE TABLE extremes (id int, f float8, n numeric);
INSERT INTO extremes VALUES (1, '-inf', '-inf'), (2, 0, 0), (3, 'inf', 'inf'), (4, 'nan', 'nan'), (5, NULL, NULL);
SELECT id, array_agg(id) OVER (ORDER BY f RANGE BETWEEN 'inf' FOLLOWING AND 'inf' FOLLOWING),
       array_agg(id) OVER (ORDER BY n RANGE BETWEEN 'inf' PRECEDING AND 'inf' PRECEDING),
       array_agg(id) OVER (ORDER BY f DESC RANGE BETWEEN 'inf' PRECEDING AND 'inf' FOLLOWING)
  FROM extremes ORDER BY id;

-- Frames by value in a partition that lies in a file, with ties and gaps.
SET work_mem = '64kB';
SELECT sum(behind), sum(around), sum(ahead) FROM (
    SELECT sum(n) OVER (w RANGE 90 PRECEDING) AS behind, count(*) OVER (w RANGE BETWEEN 7 PRECEDING AND 300 FOLLOWING) AS around,
        first_value(k) OVER (w RANGE BETWEEN 40 FOLLOWING AND 90 FOLLOWING) AS ahead
    FROM (SELECT n, nullif(n / 3 + n / 500 * 80, 77) AS k FROM generate_series(1, 3000) n) s WINDOW w AS (ORDER BY k)
) frames;
RESET work_mem;
