-- The standard's names of types, and which types meet in calls and lists.

-- The precision of float chooses the type.
SELECT 0.1::float(24), pg_typeof(1::float(1)), pg_typeof(1::float(25)), pg_typeof('{1}'::float(3)[]), 'float(2)'::regtype;
SELECT 1::float(0);
SELECT 1::float(54);
CREATE TABLE spelled (a float(10), b float(53), c national character varying(3), d nchar(2), e nchar varying(4),
    f national char, g nchar, national char(2));
\d spelled
SELECT 'abcd'::national char varying(3), CAST('abcd' AS national character(2));

-- The domains of information_schema.
SELECT 'a'::information_schema.sql_identifier, 1::information_schema.cardinal_number, 'b'::information_schema.character_data,
    'YES'::information_schema.yes_or_no, '2020-01-01 00:00:00.126+00'::information_schema.time_stamp AT TIME ZONE 'UTC';
SELECT pg_typeof('a'::information_schema.sql_identifier), '{a}'::information_schema.sql_identifier[];
SELECT (-1)::information_schema.cardinal_number;
SELECT 'no'::information_schema.yes_or_no;
SELECT 'a'::sql_identifier;
CREATE TABLE described (name information_schema.sql_identifier, place information_schema.cardinal_number);
CREATE VIEW named AS SELECT 'a'::text::information_schema.sql_identifier AS name;
INSERT INTO described VALUES ('a', 1), ('b', -1);
\d described
SELECT typname, typbasetype::regtype FROM pg_type WHERE typtype = 'd' ORDER BY 1;

-- The left side of IN keeps its type. Several items without columns get a common one; others are compared one by one.
SELECT 0.1::numeric IN (0.1::float4, 2::float4), 0.1::float4 IN (0.1), 0.1::float4 IN (0.1, 0.2), 0.1::float4 NOT IN (0.1);
SELECT 0.1::float4 IN (n, 2, 3), 16777217 IN (r, 0), '1' IN (i, t), 2 NOT IN (n, i, NULL)
FROM (VALUES (0.1, 16777216::float4, 2, '1'::text)) AS v (n, r, i, t);
SELECT date '2020-01-01' IN (timestamptz '2020-01-01', timestamptz '2020-01-02'), 1::int2 IN (1, 5000000000),
    'a '::char(2) IN ('a '::text), ARRAY[1] IN ('{1}', '{2}'), NULL IN (NULL);
SELECT 2 IN ((SELECT 1), 2), 2 NOT IN ((SELECT 1) + 1), 2 IN ((SELECT 1) UNION (SELECT 2)), 2 IN ((VALUES (1), (2)));
SELECT 1 IN ('a'::text, 'b'::text);

-- JDBC passes a parameter of type void for the result of a call.
PREPARE called (void, text) AS SELECT * FROM upper($1, $2) AS result;
EXECUTE called (NULL, 'a');
CREATE FUNCTION halves(whole int, OUT low int, OUT high int) LANGUAGE sql AS 'SELECT whole / 2, whole - whole / 2';
PREPARE divided (int, void, void) AS SELECT * FROM halves($1, $2, $3) AS result;
EXECUTE divided (5, NULL, NULL);
