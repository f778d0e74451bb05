-- Plans that read only a part of their rows: windows below a LIMIT, first groups, OFFSET, and indexes of local times.
CREATE TABLE tick (id int PRIMARY KEY, at timestamp, day date, kind int, price numeric(8, 2), took interval, tag text);
CREATE INDEX ON tick (at);
CREATE INDEX ON tick (day);
CREATE INDEX ON tick (kind);
INSERT INTO tick
SELECT n, at, at::date + n % 3 - 1, nullif(n * 7 % 400, 5), nullif(n % 50, 7) * 1.25, n % 9 * interval '1 min', 't' || n % 4
FROM generate_series(1, 3000) n,
     LATERAL (SELECT (ARRAY[timestamp '2024-03-30', '2024-10-26', '2011-12-29'])[1 + n % 3] + n / 3 * interval '5 min' AS at) t;
INSERT INTO tick (id, at, day) VALUES (-1, 'infinity', 'infinity'), (-2, '-infinity', '-infinity'), (-3, NULL, NULL), (-4, NULL, '300000-01-01');
ANALYZE tick;

-- Local times that do not exist, or exist twice.
CREATE VIEW around AS
SELECT moment,
       (SELECT sum(id) FROM tick WHERE at > moment AND id % 2 = 0) AS later, (SELECT sum(id) FROM tick WHERE at <= moment) AS earlier,
       (SELECT array_agg(id ORDER BY id) FROM tick WHERE at = moment) AS same,
       (SELECT sum(id) FROM tick WHERE day >= moment) AS later_days, (SELECT sum(id) FROM tick WHERE moment > day) AS earlier_days
FROM unnest(ARRAY[timestamptz '2024-03-31 00:30Z', '2024-03-31 01:00Z', '2024-03-31 01:30Z', '2024-10-27 00:30Z', '2024-10-27 01:00Z',
                  '2024-10-27 01:30Z', '2011-12-30 09:30Z', '2011-12-30 10:00Z', '2011-12-30 20:00Z', 'infinity', '-infinity', NULL]) moment;
-- PostgreSQL's own index scans lose rows where clocks are put forward, so it must read the table.
SELECT count(set_config(name, (current_setting('locus.retry_transactions', true) IS NOT NULL)::text, false))
FROM unnest(ARRAY['enable_indexscan', 'enable_bitmapscan']) name;
SET TIME ZONE 'Europe/Berlin';
SELECT * FROM around;
SET TIME ZONE 'Pacific/Apia';
SELECT * FROM around;
RESET TIME ZONE;
RESET enable_indexscan;
RESET enable_bitmapscan;
SELECT count(*) FROM tick WHERE day > timestamp '2024-10-28 00:00:01';
SELECT count(*) FROM tick WHERE day = timestamp '2024-10-28 12:00';
SELECT count(*) FROM tick WHERE day < date '2011-12-31' - interval '1 day';

-- Windows.
SELECT day, sum(price) OVER (ORDER BY day), rank() OVER (ORDER BY day) FROM tick ORDER BY day LIMIT 3;
SELECT id, lead(tag, 2) OVER w, avg(price) OVER (w ROWS BETWEEN 1 PRECEDING AND 3 FOLLOWING) FROM tick WINDOW w AS (ORDER BY id DESC) ORDER BY id DESC LIMIT 3 OFFSET 2;
SELECT id, count(*) OVER (), percent_rank() OVER (ORDER BY id) FROM tick ORDER BY id LIMIT 2 OFFSET 5;
SELECT id, n FROM (SELECT id, row_number() OVER (ORDER BY at, id) AS n, count(*) OVER () AS total FROM tick) t WHERE n < 4 AND total > 3000 ORDER BY n;
SELECT kind FROM tick ORDER BY kind FETCH FIRST 2 ROWS WITH TIES;

-- Groups and offsets.
SELECT kind, count(*), max(tag) FROM tick GROUP BY kind ORDER BY kind LIMIT 3 OFFSET 1;
SELECT DISTINCT kind FROM tick ORDER BY kind DESC LIMIT 3;
SELECT id, tag FROM tick ORDER BY at LIMIT 2 OFFSET 2990;
SELECT 10 / (id - 1) FROM tick ORDER BY id LIMIT 1 OFFSET 20;

-- Sets that are made of the finest groups, also of none.
SELECT tag, kind % 2, count(*), count(price), sum(id), sum(id::bigint), avg(id), avg(price) FILTER (WHERE id < 9), sum(took), min(tag), max(at),
       bool_and(id > 0), bit_xor(id), grouping(tag, kind % 2)
FROM tick GROUP BY CUBE (tag, kind % 2) ORDER BY 1, 2, 14;
SELECT tag, count(*), sum(id), avg(id), pg_typeof(sum(id)), pg_typeof(count(*)) FROM tick WHERE id > 9000 GROUP BY ROLLUP (tag);
SELECT tag, count(DISTINCT kind), sum(id) FROM tick GROUP BY ROLLUP (tag) ORDER BY 1, 2;
