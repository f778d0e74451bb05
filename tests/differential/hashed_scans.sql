-- A correlated subquery without an index hashes the rows of its table after a few scans. The answers must not depend on that.
CREATE TABLE parent AS SELECT n AS id, n % 7 AS kind, 'p' || n AS name, n / 2.0 AS half FROM generate_series(1, 40) n;
INSERT INTO parent VALUES (NULL, NULL, NULL, NULL);
CREATE TABLE child (id int PRIMARY KEY, parent bigint, kind smallint, name varchar(9), half numeric(6, 3), note text);
INSERT INTO child SELECT n, nullif(n % 31, 5), n % 7, 'p' || n % 50, n % 40 / 2.0, CASE WHEN n % 31 = 0 THEN 'none' ELSE n::text END FROM generate_series(1, 200) n;

-- Keys of other types, of several parts, computed, and NULL on either side.
SELECT id, (SELECT count(*) FROM child c WHERE c.parent = p.id), (SELECT sum(c.id) FROM child c WHERE p.name = c.name AND c.kind = p.kind),
    (SELECT max(note) FROM child c WHERE c.half = p.half), (SELECT min(c.id) FROM child c WHERE c.parent + 1 = p.id * 2 AND c.id > p.id)
FROM parent p ORDER BY id;

-- The order of an index and a limit, in both directions; an outer row two levels up.
SELECT id, ARRAY(SELECT c.id FROM child c WHERE c.parent = p.id ORDER BY c.id DESC LIMIT 2),
    ARRAY(SELECT c.id FROM child c WHERE c.parent = p.id AND c.id > 100 ORDER BY c.id LIMIT p.kind),
    (SELECT sum((SELECT count(*) FROM child c WHERE c.parent = p.id AND c.kind = k)) FROM generate_series(0, 3) k)
FROM parent p ORDER BY id;

-- A key that cannot be computed for a row which another condition leaves out.
SELECT id, (SELECT count(*) FROM child c WHERE c.parent = p.id AND CASE WHEN c.parent > 0 THEN c.note::int END = p.id) FROM parent p ORDER BY id;

-- A change does not see itself, and the next statement sees it.
BEGIN;
UPDATE child c SET parent = (SELECT count(*) FROM child o WHERE o.parent = c.id);
SELECT sum((SELECT sum(c.id * p.id) FROM child c WHERE c.parent = p.id)) FROM parent p;
WITH gone AS (DELETE FROM child WHERE id % 2 = 0 RETURNING id) SELECT sum((SELECT count(*) FROM child c WHERE c.parent = g.id % 11 AND c.id <> g.id)) FROM gone g;
ROLLBACK;

-- Rows that do not fit into memory are scanned.
CREATE TABLE many AS SELECT n, -n AS negative FROM generate_series(1, 3000) n;
SET work_mem = '64kB';
SELECT sum((SELECT n FROM many WHERE negative = -p.id)) FROM parent p;
RESET work_mem;

-- The catalogs, as drivers read them.
SELECT count(*) = count((SELECT e.typname FROM pg_type e WHERE e.oid = t.typelem)) AS all_found FROM pg_type t WHERE t.typelem <> 0;
SELECT id, (SELECT attname FROM pg_attribute WHERE attrelid = 'child'::regclass AND attnum = p.kind AND attnum <> p.id) FROM parent p ORDER BY id;
