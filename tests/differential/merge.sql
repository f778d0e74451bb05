-- MERGE: the first clause that applies decides, with the constraints and triggers of the change that it stands for.
\set VERBOSITY terse
CREATE TABLE stock (id serial, item text PRIMARY KEY, count int NOT NULL DEFAULT 1 CHECK (count >= 0), twice int GENERATED ALWAYS AS (count * 2) STORED);
CREATE TABLE delivery (item text, count int);
INSERT INTO stock (item, count) VALUES ('nut', 5), ('bolt', 2), ('nail', 9);
INSERT INTO delivery VALUES ('nut', 3), ('bolt', -2), ('nail', 0), ('screw', 4), ('glue', -1);
MERGE INTO stock s USING delivery d ON s.item = d.item
WHEN MATCHED AND d.count = 0 THEN DO NOTHING
WHEN MATCHED AND s.count + d.count = 0 THEN DELETE
WHEN MATCHED THEN UPDATE SET count = s.count + d.count
WHEN NOT MATCHED AND count > 0 THEN INSERT (item, count) VALUES (item, count);
SELECT * FROM stock ORDER BY id;

-- Subqueries see the table as it was.
WITH wanted (name) AS (VALUES ('nut'), ('pin'), ('peg'))
MERGE INTO stock USING wanted ON item = name AND EXISTS (SELECT FROM delivery d WHERE d.item = name)
WHEN MATCHED THEN UPDATE SET (count, item) = (SELECT count(*), 'nuts' FROM wanted)
WHEN NOT MATCHED THEN INSERT VALUES (DEFAULT, name, (SELECT count(*) FROM stock));
SELECT item, count FROM stock ORDER BY item;
PREPARE add AS MERGE INTO stock USING (SELECT $1::text AS name) one ON item = name
WHEN MATCHED THEN UPDATE SET count = count + $2 WHEN NOT MATCHED THEN INSERT (item) VALUES (name);
EXECUTE add('rivet', 2);
EXECUTE add('rivet', 2);
SELECT count FROM stock WHERE item = 'rivet';
MERGE INTO delivery USING generate_series(1, 2500) n ON count = n WHEN NOT MATCHED THEN INSERT DEFAULT VALUES WHEN MATCHED THEN DELETE;
SELECT count(*), count(item) FROM delivery;

CREATE FUNCTION say() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE NOTICE '% % % % %', TG_WHEN, TG_LEVEL, TG_OP, OLD.item, NEW.item;
    RETURN CASE WHEN NEW.item = 'none' THEN NULL ELSE coalesce(NEW, OLD) END;
END $$;
CREATE TRIGGER a BEFORE INSERT OR UPDATE OR DELETE ON stock FOR EACH ROW EXECUTE FUNCTION say();
CREATE TRIGGER b AFTER INSERT OR UPDATE OF count OR DELETE ON stock FOR EACH ROW EXECUTE FUNCTION say();
CREATE TRIGGER c BEFORE INSERT OR UPDATE OR DELETE ON stock EXECUTE FUNCTION say();
CREATE TRIGGER d AFTER INSERT OR UPDATE OR DELETE ON stock EXECUTE FUNCTION say();
DO $$ DECLARE name text; n int; BEGIN
    FOREACH name IN ARRAY '{pin,peg,tack,none}'::text[] LOOP
        MERGE INTO stock USING (SELECT 1) one ON item = name
        WHEN MATCHED AND item = 'pin' THEN DELETE WHEN MATCHED THEN UPDATE SET count = DEFAULT WHEN NOT MATCHED THEN INSERT (item) VALUES (name);
        GET DIAGNOSTICS n = ROW_COUNT;
        RAISE NOTICE '% %', n, FOUND;
    END LOOP;
END $$;
DROP FUNCTION say CASCADE;

\set VERBOSITY sqlstate
CREATE TABLE shelves (item text REFERENCES stock);
INSERT INTO shelves VALUES ('nail');
MERGE INTO stock USING shelves s ON s.item = stock.item WHEN MATCHED THEN DELETE;
MERGE INTO shelves USING (SELECT 1) one ON false WHEN NOT MATCHED THEN INSERT VALUES ('air');
MERGE INTO stock USING (VALUES (1), (2)) v ON item = 'nail' WHEN MATCHED THEN UPDATE SET count = 0;
MERGE INTO stock USING (VALUES (1), (2)) v ON false WHEN NOT MATCHED THEN INSERT (item) VALUES ('twin');
MERGE INTO stock USING (SELECT 1) one ON true WHEN MATCHED THEN UPDATE SET count = -1;
MERGE INTO stock USING (SELECT 1) one ON false WHEN NOT MATCHED THEN INSERT (item) VALUES (stock.item);
MERGE INTO stock USING (SELECT 1) one ON true WHEN MATCHED THEN DELETE WHEN MATCHED THEN DO NOTHING;
CREATE VIEW shown AS SELECT * FROM stock;
MERGE INTO shown USING (SELECT 1) one ON true WHEN MATCHED THEN DELETE;
BEGIN READ ONLY;
MERGE INTO stock USING (SELECT 1) one ON true WHEN MATCHED THEN DELETE;
ROLLBACK;

-- Each clause takes its privilege, whether a row gets there or not.
BEGIN;
CREATE ROLE merging_clerk;
GRANT SELECT (item), UPDATE (count) ON stock TO merging_clerk;
SET ROLE merging_clerk;
\set ON_ERROR_ROLLBACK on
MERGE INTO stock USING (SELECT 1) one ON item = 'nail' WHEN MATCHED THEN UPDATE SET count = 1;
MERGE INTO stock USING (SELECT 1) one ON item = 'nail' WHEN MATCHED THEN UPDATE SET count = count + 1;
MERGE INTO stock USING (SELECT 1) one ON item = 'nail' WHEN MATCHED THEN UPDATE SET item = 'x';
MERGE INTO stock USING (SELECT 1) one ON false WHEN MATCHED THEN DELETE;
MERGE INTO stock USING (SELECT 1) one ON true WHEN NOT MATCHED THEN INSERT (item) VALUES ('x');
MERGE INTO stock USING delivery ON false WHEN MATCHED THEN UPDATE SET count = 1;
ROLLBACK;
