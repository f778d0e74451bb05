-- COPY: its WHERE, and options in the old syntax.
CREATE TABLE loaded (id serial, amount int CHECK (amount < 100), note text);

-- The condition sees defaults. Rows that it leaves out are neither checked nor counted.
COPY loaded (amount, note) FROM STDIN WHERE amount < 100 AND id <> 3;
1	one
200	too much
3	third
\N	unknown
5	five
\.
-- Options come in any order.
BEGIN;
CREATE TABLE fresh (a text, "B" text);
COPY fresh FROM STDIN WITH DELIMITER AS ';' CSV FREEZE NULL 'none' QUOTE '|' FORCE NULL a FORCE NOT NULL "B" HEADER ENCODING 'UTF8' WHERE "B" <> 'x';
a;b
|none|;none
kept;|a;b|
lost;x
\.
COMMIT;
SELECT * FROM loaded ORDER BY id;
SELECT a IS NULL, "B" FROM fresh ORDER BY 1;
COPY (SELECT * FROM loaded ORDER BY id) TO STDOUT CSV FORCE QUOTE NOTE, id HEADER;
COPY (SELECT 1 AS a) TO STDOUT WITH CSV FORCE QUOTE *;

-- An option that could have no effect is a mistake.
COPY loaded (id) TO STDOUT (FORMAT csv, FORCE_QUOTE (note));
COPY loaded TO STDOUT (FORMAT csv, FORCE_NULL (note));
COPY loaded TO STDOUT (FORMAT csv, FORMAT text);
COPY loaded TO STDOUT CSV NULL 'a,b';
