-- Forms of expressions that views, checks and triggers keep: each must mean the same after a dump, and hold on to what it names.
CREATE EXTENSION citext;
CREATE EXTENSION hstore;
CREATE EXTENSION unaccent;
CREATE TYPE mood AS ENUM ('calm', 'cross');
CREATE TABLE people (
    id int PRIMARY KEY, nick varchar(20) CHECK (nick NOT LIKE ALL (ARRAY['x%'])), mail citext, facts jsonb,
    CHECK (nick ILIKE ANY (ARRAY['a%', 'b%']) AND - -id > 0));
INSERT INTO people VALUES (1, 'ab', 'ab', '{"n": 1, "m": "calm"}'), (2, 'bé', 'AB', '{}');
INSERT INTO people VALUES (3, 'c', 'c', '{}');
CREATE FUNCTION first_of(VARIADIC items int[]) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT items[1]';
CREATE FUNCTION minus(a int, b int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT a - b';

CREATE VIEW patterns AS SELECT nick ILIKE ANY (ARRAY['A%']) AS a, nick NOT LIKE ALL (ARRAY['a%']) AS b, mail LIKE ANY (ARRAY['A%']) AS c FROM people;
CREATE VIEW nicks AS SELECT string_agg(DISTINCT nick, ',' ORDER BY nick) FROM people;
CREATE VIEW calls AS SELECT format('%s', VARIADIC ARRAY[nick]), first_of(VARIADIC ARRAY[id]), minus(b => 1, a => id), - -id AS same, @ -id AS size,
    hstore('a=>1') AS pairs, unaccent('unaccent', nick) AS plain FROM people;
CREATE VIEW records AS SELECT r.n, r.m FROM people, jsonb_to_record(facts) r(n int, m mood) WHERE mail = 'AB';
CREATE VIEW equal_rows AS SELECT (mail, id) = ('AB', 1) AS a, (mail, id) <> ('AB', 1) AS b, (id, nick) > (1, 'ab') AS c,
    (mail, id) IN (('AB', 1), ('x', 2)) AS d, mail IN (SELECT 'aB'::citext) AS e FROM people;
SELECT * FROM patterns ORDER BY 1;
SELECT * FROM nicks;
SELECT * FROM calls ORDER BY 2;
SELECT * FROM records ORDER BY 1;
SELECT * FROM equal_rows ORDER BY 1;
-- As pg_dump sees them.
SET search_path = '';
SELECT pg_get_viewdef(oid) FROM pg_class WHERE relname IN ('nicks', 'calls', 'records', 'equal_rows') ORDER BY relname;
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'public.people'::regclass ORDER BY 1;
RESET search_path;

-- The condition of a trigger depends on its functions and types, and follows their names.
CREATE TABLE notes (body text);
CREATE TYPE colour AS ENUM ('red', 'blue');
CREATE FUNCTION is_long(text) RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT length($1) > 3';
CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
CREATE TRIGGER by_function BEFORE INSERT ON notes FOR EACH ROW WHEN (is_long(new.body)) EXECUTE FUNCTION skip();
ALTER TABLE notes ALTER body TYPE varchar(9);
DROP FUNCTION is_long;
DROP FUNCTION is_long CASCADE;
CREATE TRIGGER by_type BEFORE INSERT ON notes FOR EACH ROW WHEN (new.body::colour = 'red') EXECUTE FUNCTION skip();
ALTER TYPE colour RENAME TO shade;
ALTER TYPE shade RENAME VALUE 'red' TO 'pink';
INSERT INTO notes VALUES ('pink'), ('blue');
SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE tgname = 'by_type';
DROP TYPE shade;
DROP TYPE shade CASCADE;
CREATE EXTENSION pgcrypto;
CREATE TRIGGER by_extension BEFORE INSERT ON notes FOR EACH ROW WHEN (digest(new.body, 'md5') <> '') EXECUTE FUNCTION skip();
DROP EXTENSION pgcrypto CASCADE;
INSERT INTO notes VALUES ('anything');
SELECT * FROM notes ORDER BY 1;

-- A function depends on the table whose rows it takes or gives.
CREATE TABLE drafts (body text);
CREATE FUNCTION size_of(drafts) RETURNS int LANGUAGE sql AS 'SELECT 1';
DROP TABLE drafts;
DROP TABLE drafts CASCADE;
SELECT count(*) FROM pg_proc WHERE proname = 'size_of';

-- What audit triggers and generators of identifiers are written with.
CREATE TABLE copies (body text);
CREATE FUNCTION copy_note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    EXECUTE 'INSERT INTO public.copies SELECT $1.*' USING new;
    EXECUTE 'INSERT INTO public.copies VALUES ($1.*)' USING new;
    RETURN new;
END $$;
CREATE TRIGGER copy_note BEFORE INSERT ON notes FOR EACH ROW EXECUTE FUNCTION copy_note();
INSERT INTO notes VALUES ('twice');
SELECT * FROM copies;
SELECT hstore(''), uuid_send('0cc175b9-c0f1-b6a8-31c3-99e269772661'), public.unaccent('public.unaccent'::regdictionary, 'é');
SELECT E'\xc2\xa0' = chr(160) AS a, E'é\303\251\n' AS b, '\xc2' AS c, E'\\xc2' AS d, $$\303$$ AS e;
SELECT E'\xc2';
SELECT substring('abc' SIMILAR '#"a#"%'::text ESCAPE '#'::text);
