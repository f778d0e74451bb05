-- A materialized view has the rows that its query had at the last REFRESH.
CREATE TABLE sales (id int PRIMARY KEY, shop text COLLATE "C", amount numeric);
INSERT INTO sales VALUES (1, 'north', 10), (2, 'north', 5), (3, 'south', 1);
CREATE MATERIALIZED VIEW totals (shop, total) WITH (fillfactor = 80) AS SELECT shop, sum(amount) FROM sales GROUP BY shop;
CREATE MATERIALIZED VIEW IF NOT EXISTS totals AS SELECT 1;
CREATE MATERIALIZED VIEW totals AS SELECT 1;
INSERT INTO sales VALUES (4, 'west', 7);
SELECT * FROM totals ORDER BY shop;
REFRESH MATERIALIZED VIEW totals;
SELECT * FROM totals ORDER BY shop;
BEGIN;
DELETE FROM sales;
REFRESH MATERIALIZED VIEW totals;
SELECT count(*) FROM totals;
ROLLBACK;
SELECT count(*) FROM totals;

-- CONCURRENTLY needs a key. A refresh that fails leaves the rows as they were.
REFRESH MATERIALIZED VIEW CONCURRENTLY totals;
CREATE UNIQUE INDEX ON totals (total);
CREATE INDEX ON totals (upper(shop));
REFRESH MATERIALIZED VIEW CONCURRENTLY totals;
REFRESH MATERIALIZED VIEW CONCURRENTLY totals WITH NO DATA;
INSERT INTO sales VALUES (5, 'east', 7);
REFRESH MATERIALIZED VIEW totals;
SELECT shop FROM totals WHERE total = 7;
UPDATE sales SET amount = 8 WHERE id = 5;
DO $$ BEGIN REFRESH MATERIALIZED VIEW CONCURRENTLY totals; END $$;
SELECT total FROM totals WHERE upper(shop) = 'EAST';

-- Without data it can be built upon, and not be read.
CREATE MATERIALIZED VIEW best AS SELECT shop FROM totals WHERE total > 7 WITH NO DATA;
CREATE VIEW best_names AS SELECT upper(shop) AS name FROM best;
SELECT * FROM best;
SELECT * FROM best_names;
REFRESH MATERIALIZED VIEW CONCURRENTLY best;
SELECT matviewname, hasindexes, ispopulated, definition FROM pg_matviews ORDER BY 1;
REFRESH MATERIALIZED VIEW best WITH DATA;
SELECT * FROM best_names ORDER BY 1;
CREATE MATERIALIZED VIEW never AS SELECT 1 / 0 AS n WITH NO DATA;

-- It is no table.
INSERT INTO totals VALUES ('x', 1);
UPDATE totals SET total = 0;
DELETE FROM totals;
TRUNCATE totals;
COPY totals TO STDOUT;
ALTER TABLE totals ADD more int;
ALTER TABLE totals ALTER total TYPE int;
CREATE TABLE refers (total numeric REFERENCES totals (total));
DROP TABLE totals;
DROP VIEW totals;
DROP MATERIALIZED VIEW sales;
REFRESH MATERIALIZED VIEW sales;
ALTER MATERIALIZED VIEW sales RENAME TO other;
SELECT table_name FROM information_schema.tables WHERE table_schema = 'public' ORDER BY 1;
SELECT tablename FROM pg_tables WHERE schemaname = 'public';
CREATE TEMPORARY TABLE passing (n int);
CREATE MATERIALIZED VIEW lasting AS SELECT * FROM passing;

-- What it reads stays, under whatever name.
DROP TABLE sales;
DROP MATERIALIZED VIEW totals;
ALTER TABLE sales DROP amount;
ALTER TABLE sales ALTER amount TYPE int;
ALTER TABLE sales RENAME amount TO price;
CREATE SCHEMA reports;
ALTER MATERIALIZED VIEW totals RENAME COLUMN total TO turnover;
ALTER MATERIALIZED VIEW totals SET SCHEMA reports;
ALTER MATERIALIZED VIEW IF EXISTS totals RENAME TO gone;
COMMENT ON MATERIALIZED VIEW reports.totals IS 'by shop';
COMMENT ON COLUMN reports.totals.turnover IS 'all of it';
REFRESH MATERIALIZED VIEW reports.totals;
REFRESH MATERIALIZED VIEW best;
\d+ best
\d+ reports.totals
CREATE TABLE brief (n int);
CREATE MATERIALIZED VIEW of_brief AS TABLE brief;
DROP TABLE brief CASCADE;
DROP MATERIALIZED VIEW IF EXISTS of_brief;

-- The query runs as the owner, whoever refreshes. Readers need no right to what it reads.
CREATE ROLE materializer;
GRANT CREATE ON SCHEMA public TO materializer;
CREATE FUNCTION who() RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN current_user; END $$;
CREATE MATERIALIZED VIEW author AS SELECT who();
ALTER MATERIALIZED VIEW author OWNER TO materializer;
REFRESH MATERIALIZED VIEW author;
SELECT who, current_user = session_user AS is_back FROM author;
GRANT SELECT ON best TO materializer;
SET ROLE materializer;
SELECT count(*) FROM best;
REFRESH MATERIALIZED VIEW best;
CREATE MATERIALIZED VIEW stolen AS SELECT * FROM sales;
\dm author
RESET ROLE;
DROP FUNCTION who();

-- The owner's functions leave nothing behind that would run with the rights of whoever refreshes.
CREATE TABLE bait (n int);
CREATE FUNCTION later() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE CONSTRAINT TRIGGER later AFTER INSERT ON bait INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION later();
CREATE FUNCTION defers() RETURNS int LANGUAGE sql AS 'INSERT INTO public.bait VALUES (1) RETURNING 1';
CREATE FUNCTION hides() RETURNS int LANGUAGE plpgsql AS 'BEGIN CREATE TEMP TABLE bait (n int); RETURN 1; END';
CREATE MATERIALIZED VIEW deferring AS SELECT defers();
CREATE MATERIALIZED VIEW hiding AS SELECT hides();
CREATE MATERIALIZED VIEW single AS SELECT 1 AS n;
MERGE INTO single USING (SELECT 1 AS m) s ON n = m WHEN MATCHED THEN DELETE;
TABLE single;

-- A refresh that is interrupted leaves the session as it was.
CREATE MATERIALIZED VIEW slow AS SELECT 1 AS n FROM pg_sleep(10) WITH NO DATA;
SET statement_timeout = '200ms';
REFRESH MATERIALIZED VIEW slow;
RESET statement_timeout;
SET ROLE materializer;
RESET ROLE;
