CREATE EXTENSION citext;
CREATE TABLE people (mail public.citext PRIMARY KEY, aliases citext[]);
INSERT INTO people VALUES ('Ann@Example.org', '{Annie}'), ('bob@example.org', NULL), ('ÉVA'::text, '{}');
INSERT INTO people VALUES ('ANN@example.org');
TABLE people ORDER BY mail;
SELECT mail FROM people WHERE mail = 'éva' OR mail LIKE 'ann%' OR mail ~ '^BOB' ORDER BY 1;
SELECT mail, mail = 'ann@example.org'::text, length(mail), 'ANNIE' = ANY (aliases) FROM people WHERE mail IN ('ann@example.ORG');
SELECT min(mail), count(DISTINCT mail), to_json(max(mail)) FROM people;

CREATE EXTENSION hstore;
CREATE TABLE things (h hstore UNIQUE);
INSERT INTO things VALUES ('bb => 1, a=>NULL, "c d"=>"NULL", q=>"say \"x\\"'), ('');
SELECT h, h -> 'bb', h -> ARRAY['q', 'z'], h ? 'a', defined(h, 'a'), akeys(h), avals(h) FROM things ORDER BY h::text;
SELECT h || 'bb=>2', h - 'a'::text, h - ARRAY['a', 'q'], h - 'bb=>1'::hstore, slice(h, '{a}') FROM things WHERE h @> 'bb=>1';
SELECT h::json, h::jsonb, to_jsonb(h), h ?& '{a,bb}', h ?| '{z}', h <@ '' FROM things ORDER BY things.h::text;
SELECT key, value FROM things, each(h) ORDER BY 1;
SELECT skeys(h), svals(h) FROM things ORDER BY 1;
SELECT h FROM things WHERE h = '';
SELECT hstore(ARRAY['a', 'b'], ARRAY['1', NULL]), hstore(ARRAY['a', '1']);
SELECT hstore(ARRAY['a']);
SELECT hstore(ARRAY[NULL], ARRAY['1']);

CREATE EXTENSION pg_trgm;
SELECT show_trgm('Two  cats, a-b'), show_trgm('');
SELECT a, b, similarity(a, b), a % b, a <-> b, word_similarity(a, b), a <% b, strict_word_similarity(a, b), a <<-> b
  FROM (VALUES ('apple'), ('green aple'), ('')) x (a), (VALUES ('Apples'), ('a pie of green apples'), ('pear')) y (b) ORDER BY 1, 2;
SET pg_trgm.similarity_threshold = 0.9;
SELECT 'apple'::text % 'apples', show_limit();

CREATE EXTENSION unaccent;
SELECT unaccent('Crème brûlée, Łódź, Straße, Ærø, Tiếng Việt, йёλά 한'), public.unaccent('public.unaccent', 'ñ');

CREATE TABLE spelled (e citext PRIMARY KEY, n int);
CREATE TABLE spelled_again (e citext REFERENCES spelled ON UPDATE CASCADE);
INSERT INTO spelled VALUES ('Ab.aB');
INSERT INTO spelled_again VALUES ('ab.ab');
SELECT replace(e, 'B.', 'x'), strpos(e, 'B'), split_part(e, 'b', 2), regexp_replace(e, 'a', 'z'), regexp_replace(e, 'a', 'z', 'gc'),
  regexp_split_to_array(e, 'B'), hstore(spelled) FROM spelled;
UPDATE spelled SET e = upper(e);
TABLE spelled_again;
SELECT 'ΟΔΟΣΑ' ILIKE '%ΔΟΣ%', 'İstanbul' ILIKE '%ist%', lower('ΟΔΟΣ');
