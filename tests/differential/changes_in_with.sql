-- All parts of a statement read what was there when it began. Constraints and triggers AFTER wait for its end.
\set VERBOSITY terse
CREATE TABLE parts (id int PRIMARY KEY, parent int, name text UNIQUE, stock int, tags int[]);
CREATE INDEX ON parts (parent);
CREATE INDEX ON parts (stock, lower(name)) WHERE stock > 0;
CREATE INDEX ON parts USING gin (tags);
INSERT INTO parts SELECT g, g / 3, 'p' || g, g * 10, ARRAY[g % 2] FROM generate_series(1, 8) g;

-- Get or create gives one row, either way.
WITH made AS (INSERT INTO parts (id, name) VALUES (9, 'p9') ON CONFLICT DO NOTHING RETURNING id)
SELECT id FROM made UNION ALL SELECT id FROM parts WHERE name = 'p9';
WITH made AS (INSERT INTO parts (id, name) VALUES (9, 'p9') ON CONFLICT DO NOTHING RETURNING id)
SELECT id FROM made UNION ALL SELECT id FROM parts WHERE name = 'p9';

-- The old values, by every way to a row.
WITH new AS (UPDATE parts SET stock = stock + 1 WHERE id = 1 RETURNING *) SELECT old.stock, new.stock FROM new JOIN parts old USING (id);
WITH new AS (UPDATE parts SET parent = 7 WHERE id = 4 RETURNING id)
SELECT id, (SELECT array_agg(p.id ORDER BY p.id) FROM parts p WHERE p.parent = new.id - 3) FROM new;
WITH new AS (UPDATE parts SET parent = 1 WHERE id = 4 RETURNING 7 AS was) SELECT p.id FROM new JOIN parts p ON p.parent = was;
WITH new AS (UPDATE parts SET name = 'q' WHERE id = 2) SELECT id, name FROM parts WHERE name IN ('p2', 'q');
WITH new AS (UPDATE parts SET tags = '{5}' WHERE id IN (1, 2)) SELECT id FROM parts WHERE tags && '{1,5}' ORDER BY id;
WITH new AS (UPDATE parts SET stock = 100 - stock WHERE id IN (2, 7)) SELECT id, stock FROM parts WHERE stock > 0 ORDER BY stock LIMIT 7;
WITH new AS (UPDATE parts SET id = id + 20 WHERE id IN (3, 9)) SELECT id FROM parts ORDER BY id DESC LIMIT 8;
WITH gone AS (DELETE FROM parts WHERE id > 20) SELECT count(*), sum(stock), max(name) FROM parts;
CREATE TABLE heap (n int);
INSERT INTO heap SELECT generate_series(1, 3000);
WITH gone AS (DELETE FROM heap WHERE n % 2 = 0), more AS (INSERT INTO heap VALUES (-1)) SELECT count(*), min(n) FROM heap;
SELECT count(*), min(n) FROM heap;

-- No row is changed twice, and new rows are not changed at all.
WITH a AS (UPDATE parts SET stock = 0 WHERE id = 1 RETURNING id), b AS (DELETE FROM parts WHERE id = 1 RETURNING id)
SELECT (SELECT count(*) FROM a), (SELECT count(*) FROM b);
WITH made AS (INSERT INTO parts (id, stock) VALUES (10, 1) RETURNING id) UPDATE parts SET stock = stock + 1 FROM made;
WITH made AS (INSERT INTO parts (id, stock) VALUES (11, 1)) DELETE FROM parts WHERE id >= 10;
SELECT id, stock FROM parts ORDER BY id;

CREATE TABLE orders (id int PRIMARY KEY);
CREATE TABLE lines (id int REFERENCES orders, kept int REFERENCES orders ON DELETE CASCADE);
CREATE FUNCTION count_lines() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE '% lines', (SELECT count(*) FROM lines); RETURN NULL; END $$;
CREATE TRIGGER count_lines AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION count_lines();
WITH line AS (INSERT INTO lines VALUES (1) RETURNING id) INSERT INTO orders SELECT id FROM line;
WITH made AS (INSERT INTO orders VALUES (2) RETURNING id) INSERT INTO lines SELECT NULL, id FROM made;
WITH gone AS (DELETE FROM orders WHERE id = 1 RETURNING id) DELETE FROM lines WHERE id IN (SELECT id FROM gone);
WITH gone AS (DELETE FROM orders RETURNING id) SELECT kept FROM lines JOIN gone ON kept = gone.id;
SELECT count(*) FROM lines;
-- Also where nobody asks for the last row.
CREATE FUNCTION orphan() RETURNS int LANGUAGE sql AS $$ WITH made AS (INSERT INTO lines VALUES (5), (6) RETURNING id) SELECT id FROM made $$;
SELECT orphan();
WITH made AS (INSERT INTO lines VALUES (5)) SELECT 1 LIMIT 0;

\set VERBOSITY sqlstate
SELECT * FROM (WITH gone AS (DELETE FROM parts RETURNING id) SELECT * FROM gone) inner_query;
CREATE TABLE archive AS WITH gone AS (DELETE FROM parts WHERE id = 11 RETURNING id) SELECT * FROM gone;
