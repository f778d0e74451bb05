-- Changes through views.
CREATE TABLE stock (id int PRIMARY KEY, amount int DEFAULT 5, note text DEFAULT 'none');
CREATE TABLE allowed (id int);
INSERT INTO stock VALUES (1, 0), (2, 7), (3, 70);
INSERT INTO allowed SELECT generate_series(1, 6);
CREATE VIEW present AS SELECT amount AS n, id, amount * 2 AS twice FROM stock s WHERE s.amount > 0;
CREATE VIEW few AS SELECT id, n FROM present WHERE n < 10 AND id IN (SELECT id FROM allowed) WITH CHECK OPTION;
UPDATE present SET n = twice + 1 WHERE id < 3 RETURNING *;
UPDATE present SET twice = 1;
INSERT INTO few VALUES (4) RETURNING *;
INSERT INTO few VALUES (5, 0);
INSERT INTO few VALUES (7, 1);
UPDATE few SET n = 11;
ALTER VIEW few SET (check_option = local);
INSERT INTO few VALUES (5, 0);
ALTER VIEW few ALTER n SET DEFAULT 2;
INSERT INTO few (id) VALUES (4), (6) ON CONFLICT (id) DO UPDATE SET n = few.n + excluded.n RETURNING *;
DELETE FROM few USING allowed a WHERE a.id = few.id AND n = 2 RETURNING few;
TABLE stock ORDER BY id;
CREATE VIEW total AS SELECT sum(amount) FROM stock;
DELETE FROM total;
SELECT table_name, is_updatable, check_option FROM information_schema.views WHERE table_schema = 'public' ORDER BY 1;

-- The owner of a view writes the table, unless the view says that its user does.
CREATE ROLE changes_clerk;
GRANT SELECT, UPDATE (n) ON present TO changes_clerk;
SET ROLE changes_clerk;
UPDATE present SET n = n + 1 WHERE id = 3;
UPDATE present SET id = 9;
DELETE FROM present;
RESET ROLE;
ALTER VIEW present SET (security_invoker);
BEGIN;
SET LOCAL SESSION AUTHORIZATION changes_clerk;
UPDATE present SET n = 1;
ROLLBACK;
CREATE SCHEMA office AUTHORIZATION changes_clerk CREATE VIEW seen AS SELECT a FROM kept CREATE TABLE kept (a serial);
SELECT tableowner FROM pg_tables WHERE schemaname = 'office';
DROP OWNED BY changes_clerk;
DROP ROLE changes_clerk;

-- Subqueries in RETURNING and ON CONFLICT do not see what their statement writes.
INSERT INTO stock VALUES (10), (11) RETURNING id, (SELECT count(*) FROM stock), id - 5 IN (SELECT id FROM allowed);
UPDATE stock s SET amount = 99 WHERE id > 9 RETURNING amount, (SELECT amount FROM stock WHERE id = s.id);
INSERT INTO stock VALUES (10), (11) ON CONFLICT (id) DO UPDATE SET amount = (SELECT max(amount) + 1 FROM stock)
    WHERE EXISTS (SELECT FROM allowed WHERE id < excluded.id) RETURNING *;
WITH chosen AS (SELECT 10 AS id) DELETE FROM stock USING chosen WHERE stock.id = chosen.id RETURNING (SELECT id FROM chosen);

-- WHERE CURRENT OF, with and without a primary key.
BEGIN;
DECLARE c CURSOR FOR SELECT note FROM stock ORDER BY id FOR UPDATE;
SAVEPOINT s;
DELETE FROM stock WHERE CURRENT OF c;
ROLLBACK TO s;
MOVE 2 IN c;
UPDATE stock SET note = 'second' WHERE CURRENT OF c RETURNING id;
FETCH c;
DELETE FROM stock WHERE CURRENT OF c RETURNING id;
DELETE FROM allowed WHERE CURRENT OF c;
ROLLBACK;
DO $$ DECLARE c CURSOR FOR SELECT id FROM allowed; BEGIN
    FOR r IN c LOOP UPDATE allowed SET id = r.id + 1 WHERE CURRENT OF c; END LOOP;
END $$;
TABLE allowed ORDER BY id;

-- Parts of columns.
CREATE TYPE pair AS (x int, tags text[]);
CREATE TABLE parts (a int[], b int[], p pair, q pair[]);
INSERT INTO parts (a[1], a[2], b[1:2][1:2], p.tags[1], q[1].x) VALUES (1, 2, '{1,2,3,4}', 'one', 5) RETURNING *;
UPDATE parts SET a[4:5] = '{4,5}', b[2:][:1] = '{9}', (p.x, q[1].tags[1]) = (7, 'it''s') RETURNING *;
UPDATE parts SET a[1:3] = '{1}';
UPDATE parts SET b[3][1] = 0;
UPDATE parts SET a[1] = 1, a = NULL;
SELECT a[2::int8], a[NULL:2], 'ab' NOT LIKE ANY ('{a%,c%}'), 'ab' LIKE ALL ('{a%,c%}') FROM parts;

-- SET DEFAULT must not leave a row with the key that has gone.
CREATE TABLE child (id int DEFAULT 1 REFERENCES stock ON DELETE SET DEFAULT);
INSERT INTO child DEFAULT VALUES;
DELETE FROM stock WHERE id = 1;
