-- Encodings, normal forms, binary strings, hashes and time zones.
SELECT convert_from('\xe480', 'WIN1252'), convert_to('ä', 'latin1'), convert('\xe4', 'ISO-8859-1', 'UTF8'), convert_to('€', 'utf-8');
SELECT convert_to('€', 'LATIN1');
SELECT convert_from('\x81', 'WIN1252');
SELECT length(normalize('é', NFD)), normalize('ﬁ', NFKC), length(normalize(U&'e\0301'));
SELECT position('\xff01'::bytea IN '\x80ff00ff01'), '\xff0041'::bytea LIKE '\xff5f25'::bytea;
SELECT hashint4(7), hashint8(7), hashint8(-7), hashint8(-123456789012345);
SELECT ts_delete('a b c'::tsvector, '{a,c}'::text[]), setweight('a:1 b:2', 'A', '{b}'), ts_filter('a:1A,2 b:3', '{a}');
SELECT * FROM pg_timezone_names WHERE name IN ('Asia/Tokyo', 'UTC') ORDER BY name;
SELECT abbrev, utc_offset FROM pg_timezone_abbrevs WHERE abbrev = 'CET';
SELECT timestamptz '2020-07-01 00:00Z' AT TIME ZONE 'CET-1CEST,M3.5.0,M10.5.0/3';

-- Text joined with a number is the same in every session; joined with a date it is not.
CREATE TABLE invoice (id int, issued date, number text GENERATED ALWAYS AS ('no. ' || id) STORED);
INSERT INTO invoice VALUES (7) RETURNING number;
CREATE INDEX ON invoice ((number || issued));

-- hstore: subscripts, and rows from pairs.
CREATE EXTENSION hstore SCHEMA public;
CREATE TABLE tagged (id int, tags hstore);
INSERT INTO tagged VALUES (1, 'a=>1'), (2, NULL);
UPDATE tagged SET tags['a'] = 'x', tags['b'] = NULL RETURNING tags, tags['a'];
SELECT tagged #= 'id=>9', populate_record(NULL::tagged, 'id=>5,other=>6') FROM tagged ORDER BY id;
CREATE VIEW tag AS SELECT normalize(tags -> 'a', NFD) AS a FROM tagged;
SELECT hstore_to_json_loose('a=>1.5,b=>t,c=>01,d=>NULL,e=>[1]');

-- Indexes that serve patterns, similarity, and a query that stands in FROM.
CREATE EXTENSION pg_trgm CASCADE;
CREATE TABLE word (spelled varchar PRIMARY KEY);
INSERT INTO word VALUES ('hell'), ('hello'), ('helm'), ('hel%o'), ('hem'), ('héllo'), ('othello'), ('hello world');
CREATE INDEX word_trigrams ON word USING gist (spelled gist_trgm_ops (siglen = 32));
SELECT * FROM word WHERE spelled LIKE 'hel_o%' ORDER BY 1;
SELECT * FROM word WHERE spelled LIKE 'hel\%%' OR starts_with(spelled, 'hé') ORDER BY 1;
SELECT * FROM word WHERE spelled % 'hello' ORDER BY 1;
SELECT * FROM word WHERE 'world' <% spelled ORDER BY 1;
SELECT set_limit(0);
SELECT count(*), show_limit() FROM word WHERE spelled % 'xyz';
DROP INDEX word_trigrams;
SELECT spelled, q FROM word, to_tsquery('world') q WHERE to_tsvector(spelled) @@ q;
SELECT count(*) FROM upper('hem') q LEFT JOIN word ON spelled = q;

-- A sign right behind an operator.
SELECT 1>-1, 1<>-1, 1>=+1, 1>-+1, 2-+1, 8>>+1, '[1,2]'::jsonb->-1, '[1,2]'::jsonb->>-2;

-- SHA-224, around the lengths at which the padding takes another block.
SELECT n, sha224(repeat('x', n)::bytea) FROM unnest(ARRAY[0, 3, 55, 56, 64, 200]) n;
-- DISTINCT brings the items of an aggregate in order.
SELECT string_agg(DISTINCT word, ','), string_agg(DISTINCT word::bytea, ',') FROM unnest(ARRAY['pear', 'apple', 'pear', 'fig']) word;
