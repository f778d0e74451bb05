-- Plans that a session keeps follow the catalog.

-- A view that is folded into an expression of a function.
CREATE VIEW setting AS SELECT 1 AS n;
CREATE FUNCTION current_n() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT n FROM setting); END $$;
CREATE FUNCTION bare_n() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN n FROM setting; END $$;
SELECT current_n(), bare_n();
CREATE OR REPLACE VIEW setting AS SELECT 2 AS n;
SELECT current_n(), bare_n();

-- The labels of an enum.
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE FUNCTION moods() RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN enum_range(NULL::mood)::text; END $$;
SELECT moods();
ALTER TYPE mood ADD VALUE 'mad';
SELECT moods();

-- The checks of a domain.
CREATE DOMAIN small AS int;
CREATE FUNCTION checked(n int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN n::small; END $$;
SELECT checked(10);
ALTER DOMAIN small ADD CHECK (VALUE < 10);
\set VERBOSITY terse
SELECT checked(10);

-- A function that suits a call better than the one before.
CREATE FUNCTION kind(anyelement) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN 'any'; END $$;
SELECT kind('sad'::mood);
CREATE FUNCTION kind(mood) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN 'mood'; END $$;
SELECT kind('sad'::mood);

-- A view keeps the primary key that its GROUP BY relies on.
CREATE TABLE articles (id int PRIMARY KEY, title text);
CREATE VIEW titles AS SELECT id, title FROM articles GROUP BY id;
ALTER TABLE articles DROP CONSTRAINT articles_pkey;
SELECT * FROM titles;
ALTER TABLE articles DROP CONSTRAINT articles_pkey CASCADE;
SELECT to_regclass('titles');

-- A view keeps the columns that `*` meant, also those of a function's rows and of a composite value.
CREATE TABLE users (id int, name text, spare int);
INSERT INTO users VALUES (1, 'ann');
CREATE TYPE point2 AS (x int, y int);
CREATE FUNCTION all_users() RETURNS SETOF users LANGUAGE sql AS 'SELECT * FROM users';
CREATE FUNCTION origin() RETURNS point2 LANGUAGE sql AS 'SELECT NULL::point2';
CREATE VIEW joined AS SELECT * FROM all_users() u JOIN (SELECT 1 AS k, 'z'::text AS z) o ON o.k = u.id;
CREATE VIEW numbered AS SELECT * FROM all_users() WITH ORDINALITY;
CREATE VIEW whole AS SELECT (u).*, 5 AS five FROM users u;
CREATE VIEW placed AS SELECT (origin()).*, 5 AS five;
ALTER TABLE users ADD COLUMN junk int DEFAULT 9;
ALTER TYPE point2 ADD ATTRIBUTE z int;
TABLE joined;
TABLE numbered;
TABLE whole;
TABLE placed;
DROP VIEW whole, numbered;
ALTER TABLE users DROP COLUMN name;
DROP VIEW joined, placed;
CREATE VIEW counted AS SELECT count(*), max(id) FROM all_users();
ALTER TABLE users DROP COLUMN spare;
TABLE counted;
