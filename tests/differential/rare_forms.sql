-- Forms that few people write, but that dumps and generated queries have.

-- Statistics targets of the expressions of an index.
CREATE TABLE t (a int, b int, c text);
INSERT INTO t VALUES (1, 1, 'x'), (2, 2, 'y'), (3, NULL, NULL);
CREATE INDEX t_mixed ON t (a, (a + 1), lower(c)) INCLUDE (b) WITH (fillfactor = 70);
ALTER INDEX t_mixed ALTER COLUMN 2 SET STATISTICS 100;
ALTER TABLE t_mixed ALTER 3 SET STATISTICS 5;
ALTER INDEX t_mixed ALTER lower SET STATISTICS 50000;
SELECT attname, attstattarget FROM pg_attribute WHERE attrelid = 't_mixed'::regclass ORDER BY attnum;
ALTER INDEX t_mixed ALTER 3 SET STATISTICS -1;
ALTER INDEX t_mixed ALTER 1 SET STATISTICS 5;
ALTER INDEX t_mixed ALTER 4 SET STATISTICS 5;
ALTER INDEX t_mixed ALTER 5 SET STATISTICS 5;
ALTER INDEX t_mixed ALTER 0 SET STATISTICS 5;
ALTER INDEX t_mixed ALTER 2 SET STATISTICS -2;
ALTER TABLE t ALTER 1 SET STATISTICS 5;
ALTER TABLE t ALTER a SET STATISTICS -2;
SELECT attname, attstattarget FROM pg_attribute WHERE attrelid = 't_mixed'::regclass ORDER BY attnum;
SELECT pg_get_indexdef(oid), reloptions FROM pg_class WHERE relname = 't_mixed';

-- An index becomes that of a deferrable key.
CREATE UNIQUE INDEX t_a ON t (a);
CREATE UNIQUE INDEX t_b ON t (b);
ALTER TABLE t ADD CONSTRAINT t_key PRIMARY KEY USING INDEX t_a DEFERRABLE;
ALTER TABLE t ADD UNIQUE USING INDEX t_b DEFERRABLE INITIALLY DEFERRED;
SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 't'::regclass ORDER BY 1;
UPDATE t SET a = a + 1;
INSERT INTO t VALUES (2, 7);
BEGIN;
UPDATE t SET b = 2 WHERE a = 2;
SELECT a FROM t WHERE b = 2 ORDER BY a;
COMMIT;
SELECT * FROM t WHERE b = 1;

-- A domain draws from a sequence, whatever that is called later, and depends on it.
CREATE SEQUENCE numbers;
CREATE DOMAIN numbered AS int DEFAULT nextval('numbers');
CREATE DOMAIN lost AS int DEFAULT nextval('nowhere');
CREATE DOMAIN lost AS int DEFAULT (SELECT 1);
CREATE TABLE tickets (id numbered, word text);
SELECT domain_default FROM information_schema.domains WHERE domain_name = 'numbered';
ALTER SEQUENCE numbers RENAME TO serials;
INSERT INTO tickets (word) VALUES ('a'), ('b') RETURNING *;
SELECT pg_get_expr(typdefaultbin, 0) FROM pg_type WHERE typname = 'numbered';
DROP SEQUENCE serials;
CREATE SEQUENCE brief;
CREATE DOMAIN passing AS bigint;
ALTER DOMAIN passing SET DEFAULT nextval('brief') * 2;
DROP SEQUENCE brief CASCADE;
SELECT to_regtype('passing');
CREATE SCHEMA doomed;
CREATE SEQUENCE doomed.s;
CREATE DOMAIN doomed.d AS int DEFAULT nextval('doomed.s');
CREATE TABLE doomed.t (a doomed.d);
SET client_min_messages = warning;
DROP SCHEMA doomed CASCADE;
RESET client_min_messages;

-- The key of ON CONFLICT is looked for when a function runs: a dump makes it after the function.
CREATE TABLE counts (word text, n int);
CREATE FUNCTION tally(w text) RETURNS int LANGUAGE sql BEGIN ATOMIC
    INSERT INTO counts VALUES (w, 1) ON CONFLICT (word) DO UPDATE SET n = counts.n + 1 RETURNING n;
END;
SELECT tally('a');
ALTER TABLE counts ADD PRIMARY KEY (word);
SELECT tally('a');
SELECT tally('a');

-- A seed gives the same numbers each time.
SELECT setseed(0.5);
SELECT random(), random();
SET seed = 0.5;
SELECT random() FROM generate_series(1, 3);
SET seed TO -1;
SELECT random();
SHOW seed;
SET seed = 2;
SELECT setseed(-2);
SELECT current_setting('port')::int = (SELECT setting::int FROM pg_settings WHERE name = 'port'), current_setting('port') <> '0';
SHOW ssl;
SET port = 1;

-- FROM CURRENT.
BEGIN;
SET work_mem = '7MB';
CREATE ROLE rare_forms_role;
ALTER ROLE rare_forms_role SET work_mem FROM CURRENT;
SELECT rolconfig FROM pg_roles WHERE rolname = 'rare_forms_role';
ALTER FUNCTION tally SET work_mem FROM CURRENT;
SELECT proconfig FROM pg_proc WHERE proname = 'tally';
ALTER ROLE rare_forms_role SET no.such FROM CURRENT;
ROLLBACK;

-- The schema of temporary objects counts where the path names it.
SET search_path = pg_temp, public;
SELECT current_schema() LIKE 'pg_temp%';
CREATE TABLE fleeting (a int);
SELECT current_schema() = pg_my_temp_schema()::regnamespace::text, cardinality(current_schemas(false));
SET search_path = public, pg_temp;
SELECT current_schema(), cardinality(current_schemas(false));
RESET search_path;
SELECT current_schemas(false), (current_schemas(true))[2:];

-- Two output columns with one expression are two keys of grouping sets.
SELECT g a, g b FROM generate_series(1, 2) g GROUP BY a, ROLLUP (b) ORDER BY 1, 2;
SELECT s::text FROM (SELECT g + 1 a, g + 1 b, g + 1 c, count(*) FROM generate_series(1, 2) g GROUP BY CUBE (1, 2)) s ORDER BY 1;
SELECT g a, g b FROM generate_series(1, 2) g GROUP BY g, ROLLUP (a) ORDER BY 1, 2;
SELECT g a, g b, count(*) FROM generate_series(1, 2) g GROUP BY b, a, g ORDER BY 1;

-- Records compare field by field, and only fields of one type.
CREATE TYPE pair AS (x int, y varchar(5));
SELECT a = b FROM (SELECT ROW(1, 2) a, ROW(1, 2::bigint) b) s;
SELECT a < b FROM (SELECT ROW(1, 2) a, ROW(2, 2::bigint) b) s;
SELECT a = b FROM (SELECT ROW(1, 2) a, ROW(1, 2, 3) b) s;
SELECT '(1,a)'::pair = ROW(1, 'a'::varchar), '(1,a)'::pair < '(1,b)'::pair;
SELECT (1, 2) = (1::bigint, 2.0), (1, 2) = (SELECT 1::bigint, 2.0), (1, 2) IN (SELECT 1::bigint, 2.0), (1, 2) IN ((1::bigint, 2.0), (3, 4));
SELECT (1, 2) < ANY (SELECT 1::bigint, 3.0), (1, 2) BETWEEN (1::bigint, 1.0) AND (1::bigint, 3.0);

-- BETWEEN SYMMETRIC.
SELECT g, g BETWEEN SYMMETRIC 3 AND 2, g NOT BETWEEN SYMMETRIC 1 + 2 AND 2 AND true, g BETWEEN ASYMMETRIC 3 AND 2,
       g BETWEEN SYMMETRIC CASE WHEN g > 0 AND g < 3 THEN 9 END AND 2
FROM generate_series(1, 4) g;
CREATE VIEW spans AS SELECT a BETWEEN SYMMETRIC b AND 3 AS x, a NOT BETWEEN SYMMETRIC b AND 3 AS y FROM t;
SELECT pg_get_viewdef('spans'), pg_get_viewdef('spans', true);
CREATE TABLE bounded (a int CHECK (a BETWEEN SYMMETRIC 9 AND 1));
INSERT INTO bounded VALUES (5);
INSERT INTO bounded VALUES (10);
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'bounded'::regclass;

-- Queries without columns, and a first operand in parentheses.
SELECT EXISTS (SELECT WHERE false), EXISTS (SELECT), (SELECT count(*) FROM (SELECT UNION ALL SELECT LIMIT 5) s), 1 AS select;
SELECT ((SELECT 2) UNION SELECT 2), 2 = ANY ((SELECT 1) UNION (SELECT 2)), ((SELECT 1 WHERE true) EXCEPT SELECT 2) + 1;
SELECT * FROM ((SELECT 2 ORDER BY 1 LIMIT 1) UNION SELECT 3) s ORDER BY 1;

-- A table from a prepared query.
PREPARE some_rows (int, text) AS SELECT g, $2 AS word FROM generate_series(1, $1) g;
PREPARE one_row AS SELECT 1 AS a;
PREPARE no_query AS DELETE FROM t;
CREATE TABLE executed AS EXECUTE some_rows (1 + 1, 'x');
-- PostgreSQL has another command tag for this one.
\set QUIET on
CREATE TEMP TABLE renamed (n, w) AS EXECUTE some_rows (2, NULL) WITH NO DATA;
\set QUIET off
CREATE TABLE single AS EXECUTE one_row;
SELECT * FROM executed, single ORDER BY g;
TABLE renamed;
CREATE TABLE never AS EXECUTE no_query;
CREATE TABLE never AS EXECUTE some_rows (1);
CREATE TABLE never AS EXECUTE unknown_one;
