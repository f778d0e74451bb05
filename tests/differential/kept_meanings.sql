-- What a definition says stays true: its literals, its NULLs, and what it names.

-- Quotes in a literal.
CREATE VIEW quotes AS SELECT 'a''''b' AS doubled, 'a\''b' AS behind_backslash;
CREATE TABLE copied AS SELECT 'a''''b' AS doubled;
CREATE FUNCTION quoted(a text DEFAULT 'a''''b' || '') RETURNS text RETURN a || 'c''''d';
CREATE TABLE chosen (a text DEFAULT CASE WHEN true THEN 'a''''b' END CHECK (a LIKE '%''''%'));
INSERT INTO chosen DEFAULT VALUES;
PREPARE with_quotes AS SELECT 'a''''b';
EXECUTE with_quotes;
SELECT *, quoted() FROM quotes, copied, chosen;

-- DEFAULT NULL overrules the default of a domain.
CREATE DOMAIN seven AS int DEFAULT 7;
CREATE DOMAIN nothing AS seven DEFAULT NULL;
CREATE TABLE defaults (a seven DEFAULT NULL, b seven, c nothing, d seven, e seven[] DEFAULT NULL, f int DEFAULT NULL);
ALTER TABLE defaults ALTER d SET DEFAULT NULL;
INSERT INTO defaults DEFAULT VALUES;
ALTER TABLE defaults ADD g seven DEFAULT NULL, ADD h interval DEFAULT interval '1' day;
SELECT * FROM defaults;
\d defaults

-- A type is held by every text that names it.
CREATE TYPE mood AS ENUM ('calm', 'cross');
CREATE TABLE notes (body text, n int);
CREATE INDEX by_predicate ON notes (n) WHERE 'calm'::mood IS NOT NULL;
DROP TYPE mood;
DROP INDEX by_predicate;
CREATE DOMAIN mood_name AS text CHECK (VALUE::mood IS NOT NULL);
DROP TYPE mood;
ALTER TABLE notes ADD is_calm bool GENERATED ALWAYS AS ('calm'::mood IS NULL) STORED;
CREATE INDEX by_expression ON notes ((n + CASE WHEN 'calm'::mood = 'cross' THEN 1 ELSE 2 END));
SET client_min_messages = warning;
DROP TYPE mood CASCADE;
\d notes
SELECT 'sad'::mood_name;

-- So are an extension, and the type of a table's rows.
CREATE EXTENSION pgcrypto;
CREATE DOMAIN digestible AS text CHECK (digest(VALUE, 'md5') IS NOT NULL);
DROP EXTENSION pgcrypto;
CREATE EXTENSION citext;
CREATE VIEW folded AS SELECT CAST(body AS CITEXT) = 'a' AS is_a FROM notes;
DROP EXTENSION citext;
CREATE TABLE shape (a int);
CREATE TABLE shaped (b text CHECK (b::shape IS NOT NULL), c text DEFAULT (NULL::shape)::text);
CREATE INDEX ON shaped (b) WHERE NULL::shape IS NULL;
DROP TABLE shape;
DROP TABLE shape CASCADE;
\d shaped

-- Keys are told as they are shown.
CREATE FUNCTION small(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower($1)';
CREATE TABLE keyed (b varchar(5), "C" int);
CREATE UNIQUE INDEX ON keyed (small(b), "C", ("C" + 1));
DO $$
DECLARE told text;
BEGIN
    INSERT INTO keyed VALUES ('a', 1), ('A', 1);
EXCEPTION WHEN unique_violation THEN
    GET STACKED DIAGNOSTICS told = PG_EXCEPTION_DETAIL;
    INSERT INTO notes VALUES (told);
END $$;
SELECT body FROM notes;

-- A "char" is read as it is written.
SELECT '\101'::"char", '\303'::"char", '\303'::"char"::int, '\1'::"char", '\303'::text::"char"::int;

-- A literal beside a name is cut like one, a text is not.
CREATE TABLE names (n name PRIMARY KEY);
INSERT INTO names VALUES (repeat('a', 70));
SELECT count(*) FROM names WHERE n = 'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa';
SELECT count(*) FROM names WHERE n = repeat('a', 70);

-- Tools see no schema and no extension of ours.
SELECT nspname FROM pg_namespace WHERE nspname !~ '^pg_' ORDER BY 1;
SELECT extname FROM pg_extension ORDER BY 1;
SELECT DISTINCT table_schema FROM information_schema.columns ORDER BY 1;
SELECT count(*) FROM pg_class WHERE relnamespace NOT IN (SELECT oid FROM pg_namespace);
