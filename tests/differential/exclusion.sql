-- EXCLUDE constraints.
CREATE EXTENSION btree_gist;
CREATE TABLE booking (
    id int PRIMARY KEY, room int, during int4range, cancelled bool NOT NULL DEFAULT false,
    EXCLUDE USING gist (during WITH &&, room WITH =) WHERE (NOT cancelled)
);
INSERT INTO booking VALUES (1, 1, '[1,5)'), (2, 1, '[5,9)'), (3, 2, '[1,9)');
INSERT INTO booking VALUES (4, 1, '[3,4)');
INSERT INTO booking VALUES (4, 3, '[1,4)'), (5, 3, '[3,6)');
-- NULLs, empty ranges and rows outside of the predicate conflict with nothing.
INSERT INTO booking VALUES (4, NULL, '[1,9)'), (5, NULL, '[1,9)'), (6, 1, 'empty'), (7, 1, 'empty'), (8, 1, NULL);
INSERT INTO booking VALUES (9, 1, '[2,3)', true);
UPDATE booking SET cancelled = false WHERE id = 9;
UPDATE booking SET room = 2 WHERE id = 1;
UPDATE booking SET during = '[0,5)' WHERE id = 1;
UPDATE booking SET id = 10 WHERE id = 1;
-- More rows than one filter is made of; the conflict is between two that are no neighbours.
INSERT INTO booking SELECT i, 7, int4range(i, i + 1) FROM generate_series(100, 3100) i;
INSERT INTO booking SELECT i, 7, CASE i WHEN 4000 THEN '[3100,3500)' ELSE int4range(i, i + 1) END FROM generate_series(4000, 4050) i;
DELETE FROM booking WHERE room = 7;
SELECT id FROM booking WHERE room = 1 AND NOT cancelled ORDER BY id;

-- ON CONFLICT leaves rows out, also for the sake of an earlier row of the statement.
INSERT INTO booking VALUES (11, 1, '[4,6)'), (12, 1, '[20,30)'), (13, 1, '[25,35)') ON CONFLICT DO NOTHING RETURNING id;
INSERT INTO booking VALUES (12, 1, '[4,6)') ON CONFLICT ON CONSTRAINT booking_during_room_excl DO NOTHING;
INSERT INTO booking VALUES (14, 1, '[4,6)') ON CONFLICT (id) DO NOTHING;
INSERT INTO booking VALUES (12, 1, '[6,7)') ON CONFLICT (id) DO UPDATE SET during = excluded.during;
INSERT INTO booking VALUES (14, 1, '[4,6)') ON CONFLICT ON CONSTRAINT booking_during_room_excl DO UPDATE SET room = 9;

-- On an expression, added to rows that are there, and deferred.
CREATE TABLE stay (guest text, arrives date, leaves date);
INSERT INTO stay VALUES ('a', '2020-01-01', '2020-01-05'), ('b', '2020-01-01', '2020-01-05'), ('a', '2020-01-04', '2020-01-08');
ALTER TABLE stay ADD CONSTRAINT once EXCLUDE USING gist (guest WITH =, daterange(arrives, leaves, '[)') WITH &&) DEFERRABLE INITIALLY DEFERRED;
UPDATE stay SET arrives = '2020-01-05' WHERE leaves = '2020-01-08';
ALTER TABLE stay ADD CONSTRAINT once EXCLUDE USING gist (guest WITH =, daterange(arrives, leaves, '[)') WITH &&) DEFERRABLE INITIALLY DEFERRED;
BEGIN;
UPDATE stay SET leaves = '2020-01-06' WHERE guest = 'a' AND leaves = '2020-01-05';
UPDATE stay SET arrives = '2020-01-06' WHERE leaves = '2020-01-08';
COMMIT;
BEGIN;
INSERT INTO stay VALUES ('b', '2020-01-02', '2020-01-03');
COMMIT;
INSERT INTO stay VALUES ('c', '2020-01-02', '2020-01-03') ON CONFLICT DO NOTHING;
-- It holds through rewrites of the table.
ALTER TABLE stay ALTER guest TYPE varchar(9) USING 'all';
ALTER TABLE stay ADD id serial PRIMARY KEY;
ALTER TABLE stay RENAME arrives TO comes;
INSERT INTO stay VALUES ('b', '2020-01-02', '2020-01-03');
CREATE TABLE twice (n int UNIQUE DEFERRABLE);
INSERT INTO twice VALUES (1), (2);
ALTER TABLE twice ALTER n TYPE bigint USING 0;

-- Other operators and methods.
CREATE TABLE cage (number int, animal text, EXCLUDE USING gist (number WITH =, animal WITH <>));
INSERT INTO cage VALUES (1, 'zebra'), (1, 'zebra'), (2, 'lion');
INSERT INTO cage VALUES (1, 'lion');
CREATE TABLE network (addresses cidr, EXCLUDE USING gist (addresses inet_ops WITH &&));
INSERT INTO network VALUES ('10.0.0.0/8'), ('192.168.0.0/16');
INSERT INTO network VALUES ('10.1.0.0/16');
CREATE TABLE single (n int, EXCLUDE (n WITH =));
INSERT INTO single VALUES (1), (1);
CREATE TABLE wrong (r int4range, EXCLUDE USING gist (r WITH @>));
CREATE TABLE wrong (n int, FOREIGN KEY (n) REFERENCES single (n));

CREATE TABLE copy (LIKE booking INCLUDING ALL);
INSERT INTO copy VALUES (1, 1, '[1,5)'), (2, 1, '[4,9)');
SELECT conname, condeferred, pg_get_constraintdef(oid), pg_get_constraintdef(oid, true) FROM pg_constraint WHERE contype = 'x' ORDER BY 1;
SELECT pg_get_indexdef(indexrelid), indisunique, indimmediate FROM pg_index WHERE indisexclusion ORDER BY 1;
SELECT count(*) FROM information_schema.table_constraints WHERE table_name = 'cage';
DROP INDEX once;
ALTER TABLE copy DROP CONSTRAINT copy_during_room_excl;
INSERT INTO copy VALUES (1, 1, '[1,5)'), (2, 1, '[4,9)');
