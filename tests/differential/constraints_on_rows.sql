-- So many rows that jobs look at them.
CREATE TABLE parents AS SELECT g AS id FROM generate_series(0, 98) g;
CREATE UNIQUE INDEX parents_id ON parents (id);
ALTER TABLE parents ADD CONSTRAINT parents_key PRIMARY KEY USING INDEX parents_id;
CREATE TABLE t AS SELECT g * 1.0 AS id, g % 100 AS parent, nullif(g % 2000, 1500) AS twice, CASE WHEN g % 9 > 0 THEN 'N' || g END AS name
    FROM generate_series(1, 2001) g;
CREATE INDEX t_parent ON t (parent);
CREATE UNIQUE INDEX t_name ON t (lower(name));
ALTER TABLE t ADD CONSTRAINT small CHECK (parent < 99);
ALTER TABLE t ADD CONSTRAINT small CHECK (parent < 99) NOT VALID;
ALTER TABLE t ADD FOREIGN KEY (parent) REFERENCES parents;
ALTER TABLE t ADD CONSTRAINT child FOREIGN KEY (parent) REFERENCES parents NOT VALID;
ALTER TABLE t ADD UNIQUE (twice);
ALTER TABLE t ADD UNIQUE (twice) NOT VALID;
ALTER TABLE t ALTER twice SET NOT NULL;
ALTER TABLE t ADD PRIMARY KEY (name);
ALTER TABLE t VALIDATE CONSTRAINT small;
ALTER TABLE t VALIDATE CONSTRAINT nothing;
INSERT INTO t VALUES (0, 99);
INSERT INTO t VALUES (0, -1);
SELECT conname, convalidated, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 't'::regclass ORDER BY 1;
DELETE FROM t WHERE parent = 99 OR twice IS NULL;
ALTER TABLE t ADD PRIMARY KEY (twice);
DELETE FROM t WHERE id = 1;
ALTER TABLE t VALIDATE CONSTRAINT small;
ALTER TABLE t VALIDATE CONSTRAINT child;
ALTER TABLE t ADD UNIQUE (twice);
ALTER TABLE t ALTER twice SET NOT NULL;
ALTER TABLE t ADD PRIMARY KEY (id);
\d t
SELECT * FROM t WHERE id = 77;
SELECT * FROM t WHERE lower(name) = 'n77';
SELECT * FROM t WHERE twice = 77;
SELECT sum(id), count(name) FROM t WHERE parent = 7;
INSERT INTO t VALUES (77, 1, -1);
INSERT INTO t VALUES (-1, 1, -1, 'n77') ON CONFLICT (lower(name)) DO UPDATE SET id = -77 RETURNING *;
DELETE FROM t WHERE name IS NULL;
SELECT count(*) FROM t WHERE lower(name) IS NULL;
-- Functions of users in schema changes.
CREATE FUNCTION half(int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN $1 / 2; END';
ALTER TABLE t ADD CONSTRAINT halved CHECK (half(parent) < 40);
ALTER TABLE t ADD CONSTRAINT halved CHECK (half(parent) < 50);
CREATE TABLE halves AS SELECT DISTINCT half(parent) FROM t;
SELECT sum(half) FROM halves;
