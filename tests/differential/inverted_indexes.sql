-- Searches through indexes find what PostgreSQL finds: after a build, within a transaction that writes, and after it.
CREATE EXTENSION pg_trgm;
CREATE EXTENSION hstore;
CREATE EXTENSION btree_gin;
CREATE TABLE notes (id int PRIMARY KEY, owner int, tags int[], doc jsonb, body varchar(80), pairs hstore);
INSERT INTO notes SELECT g, g % 40, ARRAY[g % 7, g % 11],
  jsonb_build_object('n', g % 9, 'k' || g % 5, true, 'deep', jsonb_build_object('list', ARRAY['w' || g % 4])),
  'Running dogs w' || g % 23, hstore('colour', 'c' || g % 3) || hstore('k' || g % 6, NULL) FROM generate_series(1, 1200) g;
INSERT INTO notes (id, tags, doc) VALUES (-1, '{}', '"top"'), (-2, '{NULL,3}', '["top", 1]'), (-3, NULL, '{"gone": null}');
CREATE INDEX by_owner ON notes USING hash (owner);
CREATE INDEX by_tags ON notes USING gin (owner, tags);
CREATE INDEX by_doc ON notes USING gin (doc jsonb_path_ops);
CREATE INDEX words ON notes USING gin (to_tsvector('english', body));
CREATE INDEX by_body ON notes USING gin (body gin_trgm_ops);
CREATE INDEX by_pairs ON notes USING gist (pairs);
SELECT indexdef FROM pg_indexes WHERE indexname LIKE 'by%' ORDER BY 1;
CREATE TABLE conditions (text text);
COPY conditions FROM STDIN;
tags @> '{3}'
tags @> '{3,4}'
tags @> '{}'
tags && '{1,99}'
tags && '{}'
'{2}' <@ tags
tags @> '{NULL}'
tags = '{1,1}'
doc @> '{"n": 3.0}'
doc @> '{"deep": {"list": ["w2"]}}'
doc @> '{}'
doc @> '"top"'
doc @> '{"gone": null}'
doc ? 'top'
doc ? 'list'
doc ?& '{n,k3}'
doc @> NULL
to_tsvector('english', body) @@ to_tsquery('english', 'running & !w3')
to_tsvector('english', body) @@ to_tsquery('english', 'w1:* & dogs')
to_tsvector('english', body) @@ to_tsquery('english', '!w3')
to_tsvector('english', body) @@ phraseto_tsquery('english', 'dogs w4')
body LIKE '%ogs w1_'
body ILIKE '%RUNN%W12'
body LIKE '%s%'
pairs @> 'colour=>c1'
pairs ? 'k2'
owner IN (1, 2, NULL, 2)
owner = ANY ('{3,400}'::int8[])
doc ?| '{k1,k2}'
\.
CREATE VIEW searches AS SELECT 'SELECT count(*), sum(id) FROM notes WHERE ' || text AS query FROM conditions ORDER BY 1;
TABLE searches \gexec
BEGIN;
UPDATE notes SET id = id + 5000, tags = tags || 99 WHERE tags @> '{5}';
UPDATE notes SET doc = doc - 'n', body = 'Cats', pairs = pairs - 'colour'::text WHERE owner IN (3, 4);
DELETE FROM notes WHERE doc ? 'k2' AND id % 2 = 0;
TABLE searches \gexec
COMMIT;
TABLE searches \gexec

-- A term that is too common to help.
CREATE TABLE common AS SELECT ARRAY[0, g] AS tags FROM generate_series(1, 70000) g;
CREATE INDEX ON common USING gin (tags);
SELECT count(*) FROM common WHERE tags @> '{0}';
SELECT tags FROM common WHERE tags @> '{0,77}';
DROP TABLE common;

CREATE UNIQUE INDEX ON notes USING gin (tags);
CREATE INDEX ON notes USING gin (owner gin_trgm_ops);
CREATE INDEX ON notes (body no_such_ops);
CREATE TABLE once (a int, b int, UNIQUE NULLS NOT DISTINCT (a, b));
INSERT INTO once VALUES (1, NULL), (NULL, NULL);
INSERT INTO once VALUES (1, NULL);
INSERT INTO once VALUES (NULL, NULL) ON CONFLICT (a, b) DO UPDATE SET b = 2 RETURNING *;
\d once
