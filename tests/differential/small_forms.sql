-- A field in functional notation, where no function takes the row.
CREATE TABLE replace (id int PRIMARY KEY, name text, length int, to_json int);
INSERT INTO replace VALUES (1, 'a', 3, 4);
UPDATE replace SET name = replace(name, 'a', 'b');
CREATE FUNCTION id(int) RETURNS int RETURN 0;
SELECT name(r), id(r), length(r.*), to_json(r) FROM replace r;
SELECT text(r) FROM replace r;

-- Rare forms of TRIM and SUBSTRING.
SELECT trim(FROM ' a '), trim(FROM 'xax', 'x'), trim(LEADING 'xax', 'x'), trim(TRAILING FROM trim(LEADING FROM ' xax'), 'x');
SELECT substring('abc' FOR 1 FROM 2), substring('abcd' FOR substring('12' FOR 1 FROM 2)::int FROM 1 + 1);
CREATE VIEW trimmed AS SELECT trim(LEADING FROM name), substring(name FOR 1 FROM 2) FROM replace;
SELECT pg_get_viewdef('trimmed');

-- RETURNS NULL is an option, not a type.
CREATE FUNCTION doubled(int, OUT b int) RETURNS NULL ON NULL INPUT LANGUAGE sql AS 'SELECT coalesce($1, 1) * 2';
SELECT doubled(2), doubled(NULL);

-- The columns that ON DELETE sets, in the definition of a column.
CREATE TABLE parts (
    a int REFERENCES replace ON DELETE SET NULL (a), b int REFERENCES public.replace (id) MATCH FULL ON DELETE SET DEFAULT (b),
    c int, FOREIGN KEY (c) REFERENCES replace ON UPDATE CASCADE ON DELETE SET NULL (c));
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'parts'::regclass ORDER BY conname;
INSERT INTO parts VALUES (1, 1, 1);
DELETE FROM replace;
SELECT * FROM parts;
-- A default that is the key which goes is no way out.
INSERT INTO replace VALUES (1);
ALTER TABLE parts ALTER b SET DEFAULT 1;
UPDATE parts SET b = 1;
DELETE FROM replace;
ALTER TABLE parts ADD d int REFERENCES replace ON DELETE SET NULL (a);

-- A trigger BEFORE UPDATE may change any column, so every generated one counts as assigned.
CREATE TABLE sums (a int, b int GENERATED ALWAYS AS (a * 2) STORED, other int);
CREATE TABLE fired (name text);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN INSERT INTO fired VALUES (tg_name); RETURN new; END$$;
CREATE TRIGGER of_b AFTER UPDATE OF b ON sums FOR EACH ROW EXECUTE FUNCTION note();
INSERT INTO sums (a) VALUES (1);
UPDATE sums SET other = 1;
CREATE TRIGGER earlier BEFORE UPDATE ON sums FOR EACH ROW EXECUTE FUNCTION note();
UPDATE sums SET other = 2;
SELECT * FROM fired ORDER BY 1;

-- The length of signatures is kept for PostgreSQL.
CREATE EXTENSION pg_trgm;
CREATE EXTENSION hstore;
CREATE TABLE texts (plain text, words tsvector, pairs hstore);
CREATE INDEX ON texts USING gist (plain gist_trgm_ops (siglen = 32));
CREATE INDEX ON texts USING gist (words tsvector_ops (siglen = '100'), pairs gist_hstore_ops (siglen = 8));
CREATE INDEX ON texts USING gist (plain gist_trgm_ops (siglen = 0));
CREATE TABLE same_texts (LIKE texts INCLUDING INDEXES);
SELECT indexdef FROM pg_indexes WHERE tablename LIKE '%texts' ORDER BY indexname;

CREATE EXTENSION unaccent;
SELECT unaccent('½ Ⅻ № ǅ ﬃ Ａ１ 3×4 „a‟ … ĳ ɓ x² ™ ①');
CREATE FUNCTION plain(regdictionary, text) RETURNS text LANGUAGE sql AS 'SELECT unaccent($1, $2)';
SELECT plain('unaccent', 'é');
SELECT hstore_to_matrix('a=>1, b=>NULL'), hstore_to_matrix('');
SELECT querytree(query::tsquery) FROM unnest(ARRAY['!a', 'a & !b', 'a | !b', '!b <-> a', '(a | !b) & c:*A', '!(a & b) & c & (d | e)']) query;
SELECT cash_words(amount::money) FROM unnest(ARRAY[0, 1.01, -21.5, 100, 110, 120, 1000, 1000123.19, -92233720368547758.08]) amount;
