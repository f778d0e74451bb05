-- ANY, SOME and ALL stand behind every operator that yields a boolean, over arrays and over subqueries.
CREATE EXTENSION hstore;
CREATE EXTENSION pg_trgm;
CREATE TABLE hosts (
    id int PRIMARY KEY, name text CHECK (name ^@ ANY (ARRAY['db', 'web'])), address inet, facts jsonb, tags text[], ports int4range,
    labels hstore, notes tsvector);
INSERT INTO hosts VALUES
    (1, 'db-one', '10.0.0.1', '{"a": 1}', '{x,y}', '[1,10)', 'k=>v', 'big cat'),
    (2, 'web-two', '192.168.0.1', '{"b": 2}', '{z}', '[80,81)', 'l=>w', 'dog'),
    (3, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO hosts (id, name) VALUES (4, 'mail');

SELECT id, facts @> ANY (ARRAY['{"a": 1}', '{"c": 3}']::jsonb[]), facts <@ ALL (ARRAY['{"a": 1, "b": 2}']::jsonb[]), facts ? SOME ('{b,NULL}'),
    address <<= ANY ('{10.0.0.0/8}'), ports @> ANY (ARRAY[5, 6]), ports && ALL ('{}'::int4range[]), labels ? ANY (ARRAY['k']),
    name % ANY (ARRAY['db-ones']), notes @@ ANY (ARRAY['cat'::tsquery])
FROM hosts ORDER BY id;
SELECT id, tags && ANY (SELECT tags FROM hosts WHERE id = 2), ports @> ALL (SELECT id FROM hosts), name ^@ ANY (VALUES ('w'), ('x'))
FROM hosts ORDER BY id;
SELECT id FROM hosts h WHERE ports @> ANY (SELECT id FROM hosts WHERE id > h.id) ORDER BY id;
SELECT id FROM hosts WHERE NOT name ^@ ANY (SELECT 'db') ORDER BY id;

-- The operator keeps its precedence, and may be written with its schema.
SELECT true = 'a' || 'b' ^@ ANY (ARRAY['x'] || ARRAY['ab']), 'a' ^@ ANY (ARRAY[('b' ^@ ALL ('{b}'))::text]) IS FALSE;
SELECT 'ab' OPERATOR(pg_catalog.^@) ANY ('{a}'), 'ab' OPERATOR(^@) ALL ('{a,b}'), 1 OPERATOR(pg_catalog.<) SOME ('{0,2}');
SELECT 1 + ANY (ARRAY[1]);
SELECT 'a'::text ^@ ANY ('a'::text);

-- Definitions keep them.
CREATE VIEW chosen AS SELECT id FROM hosts
    WHERE facts @> ANY (ARRAY['{"a": 1}'::jsonb]) OR labels ? ALL (ARRAY['l']) OR tags && ANY (SELECT h.tags FROM hosts h WHERE h.id = 9);
SELECT * FROM chosen ORDER BY id;
SELECT pg_get_viewdef('chosen');
CREATE INDEX inside ON hosts (id) WHERE address << ANY (ARRAY['10.0.0.0/8'::inet]);
SELECT pg_get_indexdef('inside'::regclass), pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'hosts_name_check';
CREATE DOMAIN local AS inet CHECK (VALUE << ANY ('{10.0.0.0/8}'::inet[]));
SELECT '10.1.1.1'::local;
SELECT '11.1.1.1'::local;
CREATE FUNCTION is_short(word text) RETURNS boolean RETURN word ^@ ANY (ARRAY['a', 'b']);
SELECT is_short('ab'), is_short('c');
