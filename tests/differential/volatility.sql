-- What a function sees of the statement that calls it: a VOLATILE one all that was written so far, any other one nothing of it.
\set VERBOSITY terse
CREATE TABLE stock (id int PRIMARY KEY, amount int);
CREATE FUNCTION total_stable() RETURNS bigint STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT coalesce(sum(amount), 0) FROM stock); END $$;
CREATE FUNCTION total(ignored int DEFAULT 0) RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT coalesce(sum(amount), 0) FROM stock); END $$;
CREATE FUNCTION amount_of(int) RETURNS int STABLE LANGUAGE sql AS 'SELECT amount FROM stock WHERE id = $1';
CREATE FUNCTION put(n int) RETURNS int LANGUAGE sql AS 'INSERT INTO stock VALUES (n, n) RETURNING id';

INSERT INTO stock VALUES (1, 1), (2, 2) RETURNING total_stable(), total(), amount_of(id);
BEGIN;
INSERT INTO stock VALUES (3, 3);
UPDATE stock SET amount = amount * 10 RETURNING total_stable(), total(), amount_of(id);
DELETE FROM stock WHERE id > 1 RETURNING total_stable(), total(), amount_of(id);
SELECT put(n), total_stable(), total() FROM generate_series(4, 5) n;
WITH gone AS (DELETE FROM stock RETURNING id) SELECT id, total_stable() FROM gone ORDER BY id;
ROLLBACK;

-- A STABLE function keeps to its view around a VOLATILE one, whose own statements have views of their own.
CREATE FUNCTION put_and_sum(n int) RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN PERFORM put(n); RETURN total_stable(); END $$;
CREATE FUNCTION around() RETURNS text STABLE LANGUAGE plpgsql AS $$
DECLARE within bigint := put_and_sum(100); BEGIN RETURN within || ' ' || total_stable(); END $$;
SELECT around();
DELETE FROM stock WHERE id = 100;

-- The function of a cursor sees what was there when it was opened.
BEGIN;
DECLARE later CURSOR FOR SELECT total_stable();
INSERT INTO stock VALUES (7, 7);
FETCH later;
ROLLBACK;

-- So it is with triggers.
CREATE FUNCTION tell() RETURNS trigger STABLE LANGUAGE plpgsql AS $$
BEGIN RAISE NOTICE '% %', TG_WHEN, (SELECT count(*) FROM stock); RETURN NEW; END $$;
CREATE TRIGGER early BEFORE INSERT ON stock FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER late AFTER INSERT ON stock EXECUTE FUNCTION tell();
INSERT INTO stock VALUES (3, 3), (4, 4);
DROP FUNCTION tell CASCADE;

-- VOLATILE functions in defaults of COPY, in WHERE and FROM, in MERGE and in checks.
ALTER TABLE stock ALTER amount SET DEFAULT total();
COPY stock (id) FROM stdin;
5
6
\.
TABLE stock ORDER BY id;
UPDATE stock SET amount = 0 WHERE total(id) > 35;
TABLE stock ORDER BY id;
UPDATE stock SET amount = seen FROM (VALUES (1), (2), (3)) wanted (n), LATERAL total(n) seen WHERE id = n RETURNING id, amount;
MERGE INTO stock USING (VALUES (4), (8), (9)) given (n) ON id = n
    WHEN MATCHED THEN UPDATE SET amount = total() WHEN NOT MATCHED THEN INSERT VALUES (n, total() + (SELECT count(*) FROM stock WHERE id < n));
TABLE stock ORDER BY id;
DELETE FROM stock WHERE total(id) > 1000;
TRUNCATE stock;
ALTER TABLE stock ADD CHECK (total() + amount <= 10) NOT VALID;
INSERT INTO stock VALUES (1, 6), (2, 6);
ALTER TABLE stock DROP CONSTRAINT stock_amount_check;

-- A STABLE function neither changes nor locks rows, wherever that stands.
CREATE FUNCTION sneaking() RETURNS bigint STABLE LANGUAGE sql AS 'WITH gone AS (DELETE FROM stock RETURNING 1) SELECT count(*) FROM gone';
CREATE FUNCTION locking() RETURNS int STABLE LANGUAGE sql AS 'SELECT id FROM stock FOR UPDATE';
SELECT sneaking();
SELECT locking();

-- A VOLATILE function sees the rows before its own at its first look too, however late that comes and however it gets there.
CREATE TABLE tally (id int PRIMARY KEY, seen bigint);
CREATE VIEW "Tallied" AS SELECT id, seen FROM tally;
CREATE FUNCTION tallied() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM public."Tallied" WHERE seen >= 0); END';
CREATE FUNCTION late(n int) RETURNS bigint LANGUAGE plpgsql AS 'BEGIN IF n < 3 THEN RETURN 0; END IF; RETURN tallied(); END';
CREATE FUNCTION by_text(name text) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE n bigint; BEGIN EXECUTE 'SELECT count(*) FROM ' || name INTO n; RETURN n; END $$;
INSERT INTO tally SELECT n, late(n) FROM generate_series(1, 4) n RETURNING *;
INSERT INTO tally VALUES (5, 0), (6, tallied()) RETURNING *;
INSERT INTO tally SELECT n, CASE WHEN n = 9 THEN by_text('tally') ELSE 0 END FROM generate_series(7, 9) n RETURNING *;
UPDATE tally SET seen = -1 WHERE late(id) NOT BETWEEN 1 AND 5 RETURNING id;
TRUNCATE tally;
INSERT INTO tally SELECT n, 0 FROM generate_series(1, 6) n;
DELETE FROM tally WHERE late(id) <> 4 RETURNING id;
CREATE SEQUENCE turn;
ALTER TABLE tally ALTER seen SET DEFAULT late(nextval('turn')::int);
COPY tally (id) FROM stdin;
11
12
13
\.
TABLE tally ORDER BY id;

-- Writes that are too many for the buffer stay hidden.
CREATE TABLE pages (id int PRIMARY KEY, body text, seen boolean);
CREATE FUNCTION has_page(int) RETURNS boolean STABLE LANGUAGE sql AS 'SELECT EXISTS (SELECT FROM pages WHERE id = $1)';
WITH added AS (INSERT INTO pages SELECT n, repeat('x', 50000), has_page(1) FROM generate_series(1, 120) n RETURNING seen OR has_page(id) AS seen)
SELECT count(*), bool_or(seen) FROM added;
TRUNCATE pages;
-- Also from a function that first looks when they are written.
WITH added AS (INSERT INTO pages SELECT n, repeat('x', 5000), CASE WHEN n > 2400 THEN has_page(n - 2400) END FROM generate_series(1, 2500) n RETURNING seen)
SELECT count(seen), bool_or(seen) FROM added;
TRUNCATE pages;
