-- Defaults of parameters keep their meaning, and are shown with schemas where the search path does not find a name.
CREATE EXTENSION citext;
CREATE TABLE target (k int);
CREATE TYPE mood AS ENUM ('calm');
CREATE FUNCTION seed() RETURNS int LANGUAGE sql AS 'SELECT 7';
CREATE FUNCTION about(t regclass DEFAULT 'target', c citext DEFAULT 'x', m text DEFAULT 'calm'::mood, n int DEFAULT seed() + 1, l citext DEFAULT NULL)
  RETURNS text LANGUAGE sql AS 'SELECT concat(t, c, m, n)';
SELECT about(), pg_get_function_arguments('about'::regproc);
ALTER TABLE target RENAME TO renamed;
SET search_path = '';
SELECT public.about(), pg_get_function_arguments('public.about'::regproc);
RESET search_path;
DROP TABLE renamed;
DROP FUNCTION seed;
DROP TYPE mood;

-- A schema that stands before pg_catalog hides the built-in functions that have the same parameters.
CREATE FUNCTION public.pi() RETURNS float8 LANGUAGE sql IMMUTABLE AS 'SELECT 3::float8';
CREATE FUNCTION public.abs(int) RETURNS int LANGUAGE sql AS 'SELECT 42';
CREATE TABLE circle (before float8 DEFAULT pi());
CREATE VIEW built_in AS SELECT pi();
CREATE FUNCTION settled() RETURNS float8 RETURN pi();
SELECT pi(), abs(-1);
SET search_path = public, pg_catalog;
SELECT pi(), pg_catalog.pi(), abs(-1), abs(-1.5), settled();
ALTER TABLE circle ADD COLUMN after float8 DEFAULT pi();
ALTER TABLE circle ADD CHECK (after = pi());
CREATE VIEW own AS SELECT pi();
INSERT INTO circle DEFAULT VALUES;
SELECT * FROM circle, built_in, own;
RESET search_path;
INSERT INTO circle DEFAULT VALUES;
SELECT * FROM circle, built_in, own;
