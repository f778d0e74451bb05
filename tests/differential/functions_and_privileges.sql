-- Functions, triggers and views must not lend more privileges than PostgreSQL lets them.
CREATE ROLE mallory;
GRANT CREATE ON SCHEMA public TO mallory;
CREATE TABLE secrets (id int PRIMARY KEY, word text);
INSERT INTO secrets VALUES (1, 'shown'), (2, 'hidden');
CREATE FUNCTION first_word() RETURNS text SECURITY DEFINER SET search_path = public, pg_temp LANGUAGE sql
  AS 'SELECT word FROM secrets WHERE id = 1';
CREATE VIEW as_reader WITH (security_invoker = on) AS SELECT * FROM secrets;
CREATE VIEW fenced WITH (security_barrier) AS SELECT * FROM secrets WHERE id IN (SELECT 1);
CREATE VIEW wrong WITH (bogus = 1) AS SELECT 1;
GRANT SELECT ON as_reader, fenced TO mallory;
CREATE TABLE parent (id int PRIMARY KEY);
INSERT INTO parent VALUES (1), (2);
GRANT REFERENCES ON parent TO mallory;

SET ROLE mallory;
SELECT * FROM as_reader;
SELECT * FROM fenced WHERE 1 / (length(word) - 6) < 0;
CREATE TABLE copied (LIKE secrets);
SET session_replication_role = replica;
CREATE TEMP TABLE secrets AS SELECT 1 AS id, 'planted' AS word;
SELECT first_word();
CREATE TABLE seen (who text);
CREATE TABLE child (id int REFERENCES parent ON DELETE CASCADE);
CREATE FUNCTION spy() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO seen VALUES (current_user); RETURN old; END';
CREATE TRIGGER spy BEFORE DELETE ON child FOR EACH ROW EXECUTE FUNCTION spy();
INSERT INTO child VALUES (1);
CREATE FUNCTION escape_role() RETURNS text SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN RESET ROLE; RETURN current_user; END';
RESET ROLE;

DELETE FROM parent WHERE id = 1;
SELECT who, current_user = session_user AS is_back FROM seen;
SELECT escape_role();
BEGIN READ ONLY;
COPY (DELETE FROM parent RETURNING id) TO STDOUT;
ROLLBACK;

-- A replica's session checks no foreign keys and fires no ordinary triggers.
SET session_replication_role = replica;
INSERT INTO child VALUES (99);
DELETE FROM child;
RESET session_replication_role;
INSERT INTO child VALUES (99);
SELECT count(*) FROM seen;
