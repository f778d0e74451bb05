-- Subqueries over more rows than it takes for them to be hashed or remembered.
CREATE TABLE item (id int PRIMARY KEY, kind int, price numeric, code char(3), parts int[]);
INSERT INTO item SELECT n, nullif(n % 4, 3), round(1, n % 3), chr(97 + n % 3), ARRAY[n % 5, n + 1] FROM generate_series(1, 14) n;
SELECT id, kind IN (SELECT id FROM item), kind NOT IN (SELECT id::bigint FROM item), id IN (SELECT kind + 8 FROM item) FROM item ORDER BY 1;
SELECT id, kind IN (SELECT id FROM item WHERE false), kind = ALL (SELECT 1), kind <> ALL (SELECT 1), kind < ANY (SELECT 1) FROM item ORDER BY 1;
SELECT id, price IN (SELECT 1.0), code IN (SELECT 'a'::char(5)), parts IN (SELECT ARRAY[4, 10]), id IN (SELECT 9.0::float8) FROM item ORDER BY 1;
SELECT id, (kind, 1) IN (SELECT kind, 1 FROM item WHERE id > 12), (kind, 1) IN (SELECT NULL::int, 1), i IN (SELECT j FROM item j) FROM item i ORDER BY 1;
SELECT id, (SELECT count(*) FROM item j WHERE j.kind = i.kind), ARRAY(SELECT id FROM item j WHERE j.code = i.code ORDER BY 1) FROM item i ORDER BY 1;
SELECT id, id IN (SELECT min(id) + 8 FROM item j WHERE j.kind = i.kind) FROM item i ORDER BY 1;
SELECT id, (SELECT sum((SELECT i.kind * j.kind + i.id)) FROM item j), (SELECT id FROM item ORDER BY 1 OFFSET i.kind LIMIT 1) FROM item i ORDER BY 1;
SELECT id, (WITH w AS MATERIALIZED (SELECT i.id AS n) SELECT sum((SELECT n + j.kind FROM w)) FROM item j) FROM item i ORDER BY 1;
-- Equal values that print differently, and volatile subqueries, are not remembered.
SELECT id, (SELECT i.price::text) FROM item i ORDER BY 1;
CREATE SEQUENCE calls;
SELECT count(DISTINCT (SELECT nextval('calls') + 0 * i.kind)), count(DISTINCT (SELECT random() + i.kind)) FROM item i;
UPDATE item i SET kind = (SELECT count(*) FROM item j WHERE j.kind = i.kind);
SELECT id, kind FROM item ORDER BY 1;
-- LATERAL items over cross products.
SELECT a.id, b.code, part FROM item a, item b, unnest(a.parts) part WHERE b.id = part ORDER BY 1, 3;
SELECT a.code, b.id, x.* FROM item a, item b JOIN LATERAL (VALUES (b.kind, 'k'), (1, 'one')) x (n, t) ON x.n < b.id WHERE a.id = x.n ORDER BY 2, 3;
SELECT sum(n) FROM item a, item b, LATERAL (SELECT a.id * b.id AS n) x;
SELECT id, (SELECT sum(n * a.id) FROM item a, item b, generate_series(i.id, b.id) n) FROM item i ORDER BY 1;
SELECT a.id, b.id FROM item a, item b, unnest(a.parts) part WHERE b.id = part AND a.id = 2 ORDER BY 2 FOR UPDATE OF a, b;
-- Each of these would compare 400 million pairs.
SET statement_timeout = '30s';
CREATE TABLE many AS SELECT n, n % 5 AS kind FROM generate_series(1, 20000) n;
ANALYZE many;
SELECT count(*) FROM many WHERE n NOT IN (SELECT -n FROM many);
SELECT count(*) FROM many a, many b, LATERAL (VALUES (a.n), (-1)) x (n) WHERE b.n = x.n;
SELECT count(*) FROM many a WHERE n < 9 OR EXISTS (SELECT FROM many b WHERE b.n % 7 + 5 = a.kind);

-- In the conditions of RIGHT and FULL joins, in LIMIT, and as a row.
CREATE TABLE lefts (id int, kind int);
CREATE TABLE rights (id int, kind int);
INSERT INTO lefts VALUES (1, 1), (2, 2), (NULL, NULL);
INSERT INTO rights VALUES (1, 1), (2, 1), (3, 2);
SELECT * FROM lefts l RIGHT JOIN rights r ON l.id = r.id AND r.kind IN (SELECT o.kind FROM rights o WHERE o.id <> l.id AND o.id > r.id) ORDER BY 3;
SELECT * FROM lefts l FULL JOIN rights r ON l.id = r.id AND r.kind = (SELECT max(o.kind) FROM lefts o WHERE o.id <= l.id) ORDER BY 1, 3;
SELECT id FROM rights ORDER BY id LIMIT (SELECT max(id) FROM lefts) OFFSET (SELECT 1);
SELECT id, ARRAY(SELECT r.id FROM rights r WHERE r.id >= l.id ORDER BY 1 LIMIT (SELECT l.kind)) FROM lefts l ORDER BY id;
SELECT id, (id, kind) = (SELECT * FROM rights r WHERE r.id = l.id) FROM lefts l ORDER BY id;

-- A row of NULLs that an outer join has found is a row.
SELECT r.id, l, to_json(l), (SELECT l::text) FROM rights r LEFT JOIN lefts l ON l.id IS NULL AND r.id = 1 ORDER BY 1;
SELECT count(l.*), count(r.*) FROM (SELECT * FROM lefts) l FULL JOIN rights r USING (id);

-- Functions that run statements, in LIMIT and in the filter of a window.
CREATE FUNCTION next_of(n int) RETURNS int LANGUAGE plpgsql STABLE AS $$ BEGIN RETURN n + 1; END $$;
SELECT id, count(*) FILTER (WHERE next_of(kind) = 2) OVER (), lag(id, 1, 0.5) OVER (ORDER BY id) FROM rights ORDER BY id LIMIT next_of(1);
PREPARE median AS SELECT percentile_cont($1) WITHIN GROUP (ORDER BY id) FROM rights;
EXECUTE median(0.5);
