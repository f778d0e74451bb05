-- PL/pgSQL as migrations and audit triggers use it.
\set VERBOSITY terse
CREATE TABLE people (id int PRIMARY KEY, name text, born date);
INSERT INTO people VALUES (1, 'Ada', '1815-12-10'), (2, 'Alan', NULL);

-- Expressions see what their own body has defined, and the transaction that it has begun.
DO $$ DECLARE began timestamptz := now(); BEGIN
    RAISE NOTICE '%', to_regclass('later');
    CREATE TABLE later (n int);
    CREATE TYPE mood AS ENUM ('calm');
    RAISE NOTICE '% %', to_regclass('later'), 'calm'::mood;
    BEGIN
        DROP TABLE later;
        RAISE NOTICE '%', to_regclass('later');
        RAISE 'undo';
    EXCEPTION WHEN OTHERS THEN RAISE NOTICE '%', to_regclass('later');
    END;
    PERFORM pg_sleep(0.01);
    COMMIT;
    RAISE NOTICE '%', now() > began;
    CREATE FUNCTION one() RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; END;
END $$;
SELECT one();
CREATE OR REPLACE FUNCTION one() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN 1; END $$;

-- Rows that were returned stay returned.
CREATE FUNCTION partly() RETURNS SETOF int LANGUAGE plpgsql AS $$
BEGIN RETURN NEXT 1; RAISE 'stop'; EXCEPTION WHEN OTHERS THEN RETURN NEXT 2; END $$;
SELECT * FROM partly();

-- Records.
DO $$ DECLARE r record; p people; setting text; BEGIN
    SELECT people AS person INTO r FROM people ORDER BY id;
    RAISE NOTICE '% %', to_json(r), (r.person).name;
    SELECT id, name INTO r FROM people ORDER BY id;
    p := '(3,Grace,)';
    RAISE NOTICE '% %', r.id, p.name;
    SHOW DateStyle INTO setting;
    FOR r IN SHOW DateStyle LOOP RAISE NOTICE '% %', setting, r; END LOOP;
END $$;
CREATE FUNCTION anything() RETURNS record LANGUAGE sql AS $$ SELECT 1, 'a'::text $$;
SELECT * FROM anything() AS (n numeric, t text);
DO $$ BEGIN PERFORM * FROM anything() AS (t text, n int); EXCEPTION WHEN syntax_error_or_access_rule_violation THEN RAISE NOTICE 'refused'; END $$;

-- Parameters by number, and cursors that keep their names.
CREATE FUNCTION doubled(anyelement) RETURNS anyarray LANGUAGE plpgsql AS $$
DECLARE both_of $0%TYPE; BEGIN $1 := $1 + $1; both_of := ARRAY[$1, $1]; RETURN both_of; END $$;
SELECT doubled(2), doubled(0.5);
DO $$ DECLARE c refcursor := 'mine'; BEGIN OPEN c FOR SELECT 1; CLOSE c; OPEN c FOR SELECT 2; RAISE NOTICE '%', c; END $$;

-- Arguments of CALL.
CREATE SEQUENCE tickets;
CREATE PROCEDURE shift(day date, INOUT days int) LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE '%', day + days; days := days + 1; END $$;
CALL shift('2020-01-01', nextval('tickets')::int);
CREATE PROCEDURE tell(n int) LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'told %', n; END $$;
CREATE PROCEDURE relay(n int) LANGUAGE sql AS $$ CALL tell(n + 1) $$;
DO $$ DECLARE n int := 1; BEGIN
    CALL shift('2020-01-01', n);
    CALL shift(days => n, day => NULL);
    EXECUTE 'CALL relay($1)' USING n;
END $$;

-- NEW and OLD are rows of their table. A function of such a row can be named like a column.
CREATE FUNCTION label(people) RETURNS text LANGUAGE sql STABLE AS $$ SELECT $1.id || ' ' || $1.name $$;
SELECT p.label FROM people p WHERE p.label LIKE '1%';
CREATE TABLE history (LIKE people, label text);
CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    EXECUTE format('INSERT INTO %I SELECT ($1).*, $2', TG_ARGV[0]) USING OLD, label(NEW);
    RAISE NOTICE '% %', TG_NAME, pg_typeof(NEW);
    RETURN NEW;
END $$;
CREATE TRIGGER keep AFTER UPDATE ON people FOR EACH ROW WHEN (OLD.name <> NEW.name) EXECUTE FUNCTION keep('history');
UPDATE people SET name = 'Ada L.' WHERE id = 1;
SELECT * FROM history;

-- Triggers follow their columns, or go with them.
CREATE FUNCTION say() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE '%', TG_NAME; RETURN NULL; END $$;
CREATE TABLE cells (a int, b int, c int);
CREATE TRIGGER by_condition AFTER INSERT ON cells FOR EACH ROW WHEN (NEW.a > 0) EXECUTE FUNCTION say();
CREATE TRIGGER by_list AFTER UPDATE OF b ON cells EXECUTE FUNCTION say();
ALTER TABLE cells RENAME a TO first;
INSERT INTO cells VALUES (1);
ALTER TABLE cells DROP first;
ALTER TABLE cells DROP b CASCADE;
CREATE TRIGGER never BEFORE TRUNCATE ON cells WHEN (1 = 2) EXECUTE FUNCTION say();
CREATE TRIGGER always AFTER TRUNCATE ON cells WHEN (one() = 1) EXECUTE FUNCTION say();
TRUNCATE cells;
CREATE CONSTRAINT TRIGGER with_later AFTER INSERT ON cells FROM later FOR EACH ROW EXECUTE FUNCTION say();
CREATE CONSTRAINT TRIGGER with_people AFTER DELETE ON cells FROM people INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION say();
SELECT conname, contype, condeferred, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'cells'::regclass ORDER BY 1;
DROP TABLE later;
SELECT tgconstrrelid::regclass, pg_get_triggerdef(oid) FROM pg_trigger WHERE tgrelid = 'cells'::regclass ORDER BY tgname;

-- A generated column may call any function that says it is immutable.
CREATE FUNCTION slug(title text) RETURNS text LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN RETURN lower(replace(title, ' ', '-')); END $$;
CREATE TABLE posts (title text, slug text GENERATED ALWAYS AS (slug(title)) STORED UNIQUE);
INSERT INTO posts SELECT 'Post ' || n FROM generate_series(1, 2) n RETURNING slug;
INSERT INTO posts VALUES ('POST 1') ON CONFLICT (slug) DO UPDATE SET title = 'First Post' RETURNING slug;
UPDATE posts SET title = 'first post' WHERE slug = 'post-2';

-- A VOLATILE function sees the rows that its statement has written before.
CREATE TABLE invoices (number int UNIQUE, note text);
CREATE FUNCTION next_number() RETURNS int LANGUAGE sql AS $$ SELECT coalesce(max(number), 0) + 1 FROM invoices $$;
ALTER TABLE invoices ALTER number SET DEFAULT next_number();
INSERT INTO invoices (note) VALUES ('a'), ('b') RETURNING number;
CREATE TRIGGER said AFTER INSERT ON invoices EXECUTE FUNCTION say();
INSERT INTO invoices (note) SELECT note FROM invoices RETURNING number;
UPDATE invoices SET number = next_number() RETURNING number;

-- DEFAULT in an UPDATE of a view is the view's own, or NULL.
CREATE TABLE notes (a text DEFAULT 'table', b text DEFAULT 'table');
CREATE VIEW shown AS SELECT * FROM notes;
ALTER VIEW shown ALTER a SET DEFAULT 'view';
INSERT INTO shown DEFAULT VALUES RETURNING *;
UPDATE shown SET a = DEFAULT, b = DEFAULT RETURNING *;

ALTER FUNCTION partly SET work_mem = '1MB';
ALTER FUNCTION partly RESET ALL;
SELECT proconfig FROM pg_proc WHERE proname = 'partly';
DROP FUNCTION tell;
LISTEN news;
SELECT * FROM pg_listening_channels(), pg_notification_queue_usage();
UNLISTEN *;
SELECT pg_listening_channels();

-- CREATE TABLE AS takes variables, parameters and transition tables.
CREATE FUNCTION gathered(least_id int) RETURNS bigint LANGUAGE plpgsql AS $$ DECLARE person people; BEGIN
    person.name := 'Grace';
    CREATE TEMP TABLE some_people ON COMMIT DROP AS SELECT id, person.name AS other FROM people WHERE id >= least_id;
    EXECUTE 'CREATE TEMP TABLE more_people ON COMMIT DROP AS SELECT id + $1 AS id FROM some_people' USING 10;
    RETURN (SELECT sum(id) FROM more_people);
END $$;
SELECT gathered(2);
SELECT gathered(1);

-- A result has the name of its parameter, and the columns that its table has now.
CREATE FUNCTION doubled(n int, OUT twice int) LANGUAGE sql AS 'SELECT n * 2';
SELECT * FROM doubled(2);
CREATE FUNCTION everybody() RETURNS SETOF people LANGUAGE sql AS 'SELECT * FROM people ORDER BY id';
SELECT * FROM everybody();
ALTER TABLE people ADD age int DEFAULT 36;
SELECT * FROM everybody();

-- The stack of calls, and the settings of the language.
CREATE FUNCTION stack() RETURNS text LANGUAGE plpgsql AS $$ DECLARE s text; BEGIN GET DIAGNOSTICS s = PG_CONTEXT; RETURN s; END $$;
DO $$ BEGIN RAISE NOTICE '%', stack(); END $$;
SET plpgsql.check_asserts = off;
SET plpgsql.variable_conflict = use_column;
SET plpgsql.extra_warnings = 'too_many_rows';
SET plpgsql.extra_errors = 'strict_multi_assignment';
DO $$ DECLARE id int := 9; BEGIN ASSERT false; SELECT id INTO id FROM people ORDER BY 1; RAISE NOTICE '%', id; SELECT 1, 2 INTO id; END $$;
RESET ALL;

-- A procedure may say what its next transaction is like.
DO $$ BEGIN COMMIT; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; RAISE NOTICE '%', current_setting('transaction_isolation'); END $$;

-- What RETURN takes is checked when the function is made.
\set VERBOSITY sqlstate
CREATE FUNCTION wrong() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN; END';
CREATE FUNCTION wrong() RETURNS void LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
CREATE FUNCTION wrong() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN QUERY SELECT 1; END';
DO $$ DECLARE c CURSOR (a int, b int) FOR SELECT a, b; BEGIN OPEN c(b := 1, b := 2); END $$;
SELECT pg_advisory_unlock(1);
