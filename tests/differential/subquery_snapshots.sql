-- A subquery reads what was there when its statement began, whatever triggers and functions write meanwhile.
CREATE TABLE counter (id int PRIMARY KEY, n int);
CREATE INDEX ON counter (n);
CREATE TABLE item (id int PRIMARY KEY, v int);
INSERT INTO counter SELECT i, 0 FROM generate_series(1, 3) i;
INSERT INTO item SELECT i, i - 1 FROM generate_series(1, 3) i;

-- It does not run for the rows that FILTER leaves out.
SELECT sum((SELECT id FROM counter WHERE id = 2 / v)) FILTER (WHERE v <> 0) FROM item;
SELECT array_agg(DISTINCT (SELECT id FROM counter WHERE id = 2 / (v + 1))) FILTER (WHERE v <> 0) FROM item;
SELECT id, sum((SELECT id FROM counter WHERE id = 2 / v)) FILTER (WHERE v <> 0) OVER (ORDER BY id) FROM item ORDER BY id;

CREATE FUNCTION bump() RETURNS int LANGUAGE sql AS 'UPDATE counter SET n = n + 1; SELECT max(n) FROM counter';
SELECT id, bump(), (SELECT n FROM counter WHERE id = item.id) FROM item ORDER BY id;
UPDATE item SET v = bump() RETURNING v, (SELECT n FROM counter WHERE id = item.id);
CREATE FUNCTION bumping() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM bump(); RETURN new; END';
CREATE TRIGGER bumping BEFORE INSERT OR UPDATE ON item FOR EACH ROW EXECUTE FUNCTION bumping();
BEGIN;
UPDATE counter SET n = 100;
UPDATE item SET v = 100 RETURNING (SELECT sum(n) FROM counter), (SELECT count(*) FROM counter WHERE n = v);
INSERT INTO item VALUES (4, 1) RETURNING (SELECT n FROM counter WHERE id = v);
INSERT INTO item VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET v = (SELECT n FROM counter WHERE id = item.id) RETURNING v;

-- One that fails leaves no view behind.
SAVEPOINT before;
UPDATE item SET v = 0 RETURNING (SELECT n / v FROM counter WHERE id = item.id);
ROLLBACK TO before;
SELECT bump();
SELECT * FROM counter ORDER BY id;
COMMIT;
