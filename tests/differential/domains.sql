-- A domain stays with its column through queries, and is checked wherever a value of it is made.
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE DOMAIN given AS varchar(5) NOT NULL;
CREATE TABLE item (amount positive, label given, amounts positive[]);
INSERT INTO item VALUES (1, 'a', '{1}');
SELECT pg_typeof(amount), pg_typeof(item.label), pg_typeof(amounts), pg_typeof(amount + 1), pg_typeof(2::positive) FROM item;
SELECT pg_typeof(a), pg_typeof(b) FROM (SELECT amount, amount FROM item UNION SELECT amount, -1 FROM item) both_kinds (a, b);

CREATE TABLE copied AS WITH some_items AS (SELECT * FROM item) SELECT *, 2::positive AS two FROM some_items;
INSERT INTO copied (amount, label) VALUES (-1, 'b');
CREATE TABLE bare AS SELECT amount FROM item WITH NO DATA;
CREATE VIEW shown AS SELECT amount, label, amount + 1 AS next FROM item;
CREATE TABLE again AS SELECT * FROM shown;
SELECT attrelid::regclass::text, attname, format_type(atttypid, atttypmod) FROM pg_attribute
 WHERE attrelid IN ('copied'::regclass, 'bare'::regclass, 'shown'::regclass, 'again'::regclass) AND attnum > 0 ORDER BY 1, attnum;
-- An outer join gives NULLs whatever the domain says.
CREATE TABLE unmatched AS SELECT label FROM generate_series(1, 2) LEFT JOIN item ON false;
DROP TABLE unmatched;

-- Rows of the table.
SELECT ROW(0, 'a', NULL)::item;
SELECT '(1,a,{0})'::item;
SELECT * FROM json_populate_record(NULL::item, '{"amount": 0, "label": "a"}');
DO $$ DECLARE r item%ROWTYPE; BEGIN r.amount := -1; END $$;
DO $$ DECLARE r item; BEGIN SELECT -1, 'a', NULL INTO r; END $$;
CREATE FUNCTION none_found() RETURNS item LANGUAGE plpgsql AS $$
DECLARE r item;
BEGIN SELECT * INTO r FROM item WHERE false; r.amount := 3; RETURN r; END $$;
SELECT * FROM none_found();

-- A polymorphic result is of the domain of its argument.
CREATE FUNCTION negated(anyelement) RETURNS anyelement LANGUAGE plpgsql AS $$ BEGIN RETURN -$1; END $$;
SELECT negated(amount) FROM item;
SELECT * FROM negated(1::positive);
SELECT negated(amount + 0) FROM item;
