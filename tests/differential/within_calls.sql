-- What a statement and the functions that it calls see of each other.

-- A VOLATILE function sees the rows before its own, also behind a default or a trigger of another table.
CREATE TABLE source (a int PRIMARY KEY);
CREATE FUNCTION sources() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM source';
CREATE TABLE by_default (n bigint DEFAULT sources());
CREATE TABLE by_trigger (n bigint);
CREATE FUNCTION count_sources() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.n := (SELECT count(*) FROM source);
    RETURN NEW;
END $$;
CREATE TRIGGER counting BEFORE INSERT ON by_trigger FOR EACH ROW EXECUTE FUNCTION count_sources();
CREATE FUNCTION noted(a int) RETURNS int LANGUAGE plpgsql AS $$
BEGIN
    IF a = 3 THEN INSERT INTO by_default DEFAULT VALUES; END IF;
    RETURN a;
END $$;
CREATE FUNCTION triggering(a int) RETURNS int LANGUAGE plpgsql AS $$
BEGIN
    IF a = 6 THEN INSERT INTO by_trigger DEFAULT VALUES; END IF;
    RETURN a;
END $$;
INSERT INTO source VALUES (noted(1)), (noted(2)), (noted(3));
INSERT INTO source SELECT triggering(a) FROM generate_series(4, 6) a;
SELECT * FROM by_default, by_trigger;

-- The statement sees what a function has set, but not the function's SET clause.
CREATE FUNCTION assign(value text) RETURNS text LANGUAGE sql AS $$SELECT set_config('my.value', value, false)$$;
CREATE FUNCTION by_command() RETURNS void LANGUAGE sql AS $$SET my.value = 'command'$$;
CREATE FUNCTION by_clause() RETURNS text LANGUAGE sql SET my.value = 'clause' AS $$SELECT current_setting('my.value')$$;
CREATE FUNCTION by_both() RETURNS text LANGUAGE sql SET my.value = 'clause' AS $$SELECT assign('body')$$;
SET my.value = 'first';
SELECT current_setting('my.value'), by_command(), current_setting('my.value'), by_clause(), current_setting('my.value');
SELECT assign(n::text), current_setting('my.value') FROM generate_series(1, 3) n;
SELECT by_both(), current_setting('my.value');
BEGIN;
SELECT assign('undone');
ROLLBACK;
SELECT current_setting('my.value');

-- READ ONLY ends with the savepoint behind which it was set.
BEGIN;
SAVEPOINT before_it;
SET TRANSACTION READ ONLY;
RELEASE before_it;
SHOW transaction_read_only;
INSERT INTO source VALUES (7);
COMMIT;

-- A field of a table's row keeps to its domain.
CREATE DOMAIN positive AS int NOT NULL CHECK (VALUE > 0);
CREATE TABLE amounts (a positive, b int);
DO $$ DECLARE v amounts%ROWTYPE; BEGIN v.b := 1; v.a := 1; END $$;
DO $$ DECLARE v amounts%ROWTYPE; BEGIN v.a := NULL; END $$;
DO $$ DECLARE v amounts%ROWTYPE; BEGIN v.a := -1; END $$;

-- An array is not copied for each look at it, and is still there after an error.
CREATE FUNCTION total(count int) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
    items int[] := ARRAY(SELECT generate_series(1, count));
    sum bigint := 0;
BEGIN
    BEGIN
        sum := items[1] / 0;
    EXCEPTION WHEN division_by_zero THEN
    END;
    FOR i IN 1..count LOOP
        sum := sum + items[i];
    END LOOP;
    RETURN sum;
END $$;
SET statement_timeout = '20s';
SELECT total(50000);
