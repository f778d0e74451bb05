-- Attributes of composite types that are in use, and what the catalog says of types.
CREATE TYPE address AS (street text COLLATE "C", floor int, town text);
CREATE TYPE contact AS (home address, others address[]);
CREATE TABLE people (id int PRIMARY KEY, main address UNIQUE, card contact);
CREATE INDEX ON people (((main).town));
INSERT INTO people VALUES (1, ('High St', 2, 'York'), (('Low St', 3, 'Bath'), '{{"(A,1,B)"},{NULL}}')), (2, NULL, (NULL, NULL));
ALTER TABLE people ADD spare address;
CREATE MATERIALIZED VIEW towns AS SELECT main FROM people;

-- Stored values gain an attribute, however deep they lie.
ALTER TYPE address ADD ATTRIBUTE zip text COLLATE "POSIX";
SELECT * FROM people ORDER BY id;
SELECT * FROM towns ORDER BY main;
SELECT id FROM people WHERE (main).town = 'York';
INSERT INTO people VALUES (3, ('High St', 4, 'York', NULL));
ALTER TYPE address ALTER ATTRIBUTE zip TYPE int;

-- Collations of attributes are kept.
ALTER TYPE address RENAME ATTRIBUTE street TO road;
SELECT attname, attcollation FROM pg_attribute WHERE attrelid = (SELECT typrelid FROM pg_type WHERE typname = 'address')
   AND NOT attisdropped ORDER BY attnum;
CREATE TYPE wrong AS (n int COLLATE "C");

-- Domains stay with the columns of a materialized view, and with a choice among their values.
CREATE DOMAIN positive AS int NOT NULL CHECK (VALUE > 0);
CREATE TABLE amounts (id int, n positive);
INSERT INTO amounts VALUES (1, 5);
CREATE MATERIALIZED VIEW joined AS SELECT p.id, a.n FROM people p LEFT JOIN amounts a USING (id);
REFRESH MATERIALIZED VIEW joined;
SELECT id, n, pg_typeof(n) FROM joined ORDER BY id;
SELECT pg_typeof(coalesce(n, n)), pg_typeof(coalesce(n, 1)), pg_typeof(CASE WHEN id = 1 THEN n ELSE n END),
       pg_typeof(CASE WHEN id = 1 THEN n END), pg_typeof(ARRAY[n]) FROM amounts;
CREATE DOMAIN located AS address CHECK ((VALUE).town <> '');
SELECT json_populate_record(NULL::located, '{"town": ""}');

-- Drivers know types by their functions.
SELECT typname, typinput, typoutput, typreceive, typsend, typmodin, typanalyze, typsubscript, typalign, typbyval FROM pg_type
 WHERE typname IN ('address', '_address', 'positive', 'int4', '_int8', 'varchar', '_bit', 'money', 'macaddr', 'jsonb', 'tsvector',
                   'tsrange', 'int4multirange', 'timetz', 'uuid', 'name', 'oidvector', 'regclass') ORDER BY 1;
SELECT proname FROM pg_type t JOIN pg_proc p ON p.oid = t.typreceive WHERE typname = '_text';
SELECT rngtypid::regtype, rngcanonical, rngsubdiff FROM pg_range ORDER BY rngtypid;
