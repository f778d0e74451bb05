-- An index's function runs as the table's owner, and leaves nothing to the session that builds the index.
CREATE TABLE parcels (weight int);
INSERT INTO parcels VALUES (1), (2), (3), (4);
CREATE FUNCTION sets_path(int) RETURNS int IMMUTABLE LANGUAGE plpgsql
    AS $$ BEGIN PERFORM set_config('search_path', 'elsewhere', false); RETURN $1; END $$;
CREATE INDEX by_path ON parcels (sets_path(weight));
SHOW search_path;
DROP INDEX by_path;

CREATE TABLE notes (body text);
CREATE FUNCTION later() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
CREATE CONSTRAINT TRIGGER later AFTER INSERT ON notes INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION later();
CREATE FUNCTION takes_note() RETURNS int LANGUAGE sql AS $$ INSERT INTO public.notes VALUES ('seen') RETURNING 1 $$;
CREATE FUNCTION defers(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN public.takes_note(); END $$;
CREATE INDEX ON parcels (defers(weight));
SELECT count(*) FROM notes;

-- A cursor whose query has failed gives no further rows.
BEGIN;
DECLARE shares CURSOR FOR SELECT 12 / (3 - weight) FROM parcels;
SAVEPOINT before;
FETCH ALL shares;
ROLLBACK TO before;
FETCH shares;
ROLLBACK;

-- A loop over a cursor goes on behind COMMIT and ROLLBACK.
DO $$
DECLARE
    each CURSOR FOR SELECT weight FROM parcels ORDER BY weight;
BEGIN
    FOR parcel IN each LOOP
        INSERT INTO notes VALUES (parcel.weight);
        IF parcel.weight % 2 = 0 THEN COMMIT; ELSE ROLLBACK; END IF;
    END LOOP;
END $$;
SELECT * FROM notes ORDER BY 1;

-- Defaults of parameters name their types, and the name of an argument is no column.
CREATE TYPE speed AS ENUM ('slow', 'fast');
CREATE FUNCTION fee(weight int, how speed DEFAULT 'slow') RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN weight * 2; END $$;
SELECT pg_get_function_arguments('fee'::regproc);
CREATE VIEW fees AS SELECT fee(weight => weight) FROM parcels;
ALTER TABLE parcels RENAME weight TO grams;
SELECT * FROM fees ORDER BY 1;
ALTER TYPE speed RENAME VALUE 'slow' TO 'steady';
SELECT fee(1);

-- A cursor's plan has hidden columns, and is not that of the same query by itself.
BEGIN;
DECLARE plain CURSOR FOR SELECT grams FROM parcels;
COMMIT;
PREPARE again AS SELECT grams FROM parcels;
EXECUTE again;
