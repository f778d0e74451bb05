-- Ranges of users, with their multiranges and constructors.
CREATE TYPE floatrange AS RANGE (subtype = float8, subtype_diff = float8mi);
CREATE TYPE span AS RANGE (subtype = int, subtype_opclass = int4_ops);
CREATE TYPE words AS RANGE (SUBTYPE = text, COLLATION = "C");
CREATE FUNCTION seconds_between(a time, b time) RETURNS float8 LANGUAGE sql IMMUTABLE AS 'SELECT extract(epoch FROM a - b)';
CREATE TYPE hours AS RANGE (subtype = time, subtype_diff = seconds_between, multirange_type_name = timetable);
SELECT rngtypid::regtype::text, rngsubtype::regtype, rngmultitypid::regtype, rngcollation, opcname, rngcanonical, rngsubdiff
  FROM pg_range JOIN pg_opclass ON pg_opclass.oid = rngsubopc ORDER BY 1;
SELECT typname, typtype, typcategory, typlen, typalign, typstorage, typinput, typcollation FROM pg_type
 WHERE typname ~ '^_?(floatrange|words|timetable|span_multirange)$' ORDER BY 1;
SELECT proname, pg_get_function_arguments(oid), prosrc, proisstrict FROM pg_proc WHERE proname IN ('hours', 'timetable') ORDER BY 1, 3;

-- Values. Whole numbers have no canonical form here.
SELECT floatrange(1.5, 2), floatrange(NULL, 2, '(]'), '[1,5]'::span, span(1, 2, '()'), span('(3,4]'), words('a b', 'z'), 'empty'::hours;
SELECT timetable(), timetable(hours('8:00', '12:00')), timetable(hours('8:00', '12:00'), '[11:00,13:00)', hours('15:00', NULL));
SELECT floatmultirange(VARIADIC ARRAY[floatrange(1, 2), floatrange(2, 3)]), span(1, 2)::span_multirange, multirange(span(1, 2));
SELECT span(1, 5) @> 3, span(1, 5) && '[4,9)', span(1, 2, '[]') -|- span(3, 4), span(1, 5) * span(3, 9), upper(words('a', 'b'));
SELECT pg_typeof(range_merge('{[1,2),[5,6)}'::span_multirange)), pg_typeof(lower(floatrange(1, 2))), unnest('{[1,2),[5,6)}'::span_multirange);
SELECT span(2, 1);
SELECT span(1, 2) && int4range(1, 2);
SELECT span(1, 2)::int4range;
SELECT span(1, 2)::int4multirange;
SELECT timetable(NULL, hours('8:00', '9:00'));
CREATE FUNCTION widened(r anyrange) RETURNS anymultirange LANGUAGE sql AS 'SELECT multirange(r)';
SELECT pg_typeof(widened(span(1, 2))), pg_typeof(widened(int4range(1, 2)));

-- In tables, keys, constraints, views and composite types.
CREATE TYPE shift AS (who text, during hours);
CREATE TABLE room (open hours PRIMARY KEY, free timetable DEFAULT timetable(), loads floatrange[], staff shift, EXCLUDE USING gist (open WITH &&));
INSERT INTO room VALUES ('[8:00,12:00)', '{[8:00,9:00),[10:00,11:00)}', '{"[1,2)"}', ('Ann', '[8:00,9:00]')), ('[6:00,7:00)', DEFAULT, NULL, NULL);
INSERT INTO room (open) VALUES (hours('11:00', '13:00'));
CREATE INDEX ON room (free);
SELECT *, to_json(open) FROM room ORDER BY open;
SELECT open FROM room WHERE open @> time '9:30' AND free = '{[8:00,9:00),[10:00,11:00)}';
SELECT range_agg(open), pg_typeof(range_agg(open)), range_intersect_agg(open) FROM room;
CREATE TABLE visit (since time, until time, CHECK (NOT isempty(hours(since, until))), EXCLUDE USING gist (hours(since, until) WITH &&));
INSERT INTO visit VALUES ('8:00', '9:00'), ('9:00', '10:00');
INSERT INTO visit VALUES ('8:30', '8:45');
CREATE VIEW visited AS SELECT hours(since, until, '[]') AS during FROM visit;
SELECT * FROM visited ORDER BY 1;
\d visit
\dT
\df

-- Keys of other subtypes.
CREATE TYPE codes AS RANGE (subtype = char(3));
CREATE TYPE networks AS RANGE (subtype = inet);
CREATE TYPE pauses AS RANGE (subtype = interval);
CREATE TYPE names AS RANGE (subtype = varchar);
CREATE TABLE keyed (a codes, b networks, c pauses, d names, e words, PRIMARY KEY (a, b, c, d, e));
INSERT INTO keyed VALUES ('["a ",b)', '[10.0.0.1,10.0.0.9]', '[1 day,)', '(,x]', '["",a]'), ('(,a)', 'empty', '[1 min,2 min)', '[a,b)', '(,)');
SELECT *, lower(a), upper(d) FROM keyed ORDER BY a;
SELECT b FROM keyed WHERE a = '[a,b)';

-- What is refused.
CREATE TYPE bad AS RANGE (subtype_diff = float8mi);
CREATE TYPE bad AS RANGE (subtype = json);
CREATE TYPE bad AS RANGE (subtype = anyelement);
CREATE TYPE bad AS RANGE (subtype = int, subtype_diff = float8mi);
CREATE TYPE bad AS RANGE (subtype = int, subtype_diff = mod);
CREATE TYPE bad AS RANGE (subtype = int, collation = "C");
CREATE TYPE bad AS RANGE (subtype = int, colour = red);
CREATE TYPE bad AS RANGE (subtype = int, multirange_type_name = timetable);
DROP TYPE timetable;
DROP FUNCTION span(int, int);
DROP FUNCTION seconds_between;

-- The parts go with the range.
CREATE SCHEMA side;
CREATE TYPE side.gone AS RANGE (subtype = date, subtype_diff = daterange_subdiff);
CREATE TABLE holder (k int, many side.gone_multirange);
CREATE VIEW caller AS SELECT isempty(side.gone('2020-01-01', '2021-01-01'));
ALTER TYPE side.gone RENAME TO going;
SELECT *, pg_typeof(side.gone(NULL, NULL)) FROM caller;
DROP TYPE side.going;
DROP TYPE side.going CASCADE;
CREATE TYPE side.gone AS RANGE (subtype = date);
DROP SCHEMA side;
DROP SCHEMA side CASCADE;
SELECT (SELECT count(*) FROM pg_type WHERE typname ~ 'gone|going'), (SELECT count(*) FROM pg_proc WHERE proname ~ '^gone');
