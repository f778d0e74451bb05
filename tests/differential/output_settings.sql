-- Settings that decide what values look like as text hold for casts too, also of constants.
SET extra_float_digits = -3;
SELECT pi()::text, pi()::float4::varchar, ARRAY[pi()]::text, ARRAY[pi()]::text[], ROW(pi())::text, 'pi: ' || pi(), concat(pi());
PREPARE third AS SELECT (1 / 3::float8)::text;
EXECUTE third;
RESET extra_float_digits;
SET bytea_output = escape;
SELECT '\x00ff'::bytea::text, ARRAY['\x01'::bytea]::text;
RESET bytea_output;
CREATE TABLE samples (weight float8, digest bytea);
CREATE INDEX ON samples ((weight::text), (digest::text));

-- An interval counts to the east, the same text by itself to the west.
SET TIME ZONE INTERVAL '-03:30' HOUR TO MINUTE;
SELECT current_setting('TimeZone'), timestamptz '2020-01-01 00:00+00';
SET TIME ZONE INTERVAL '2 hours';
SELECT timestamptz '2020-01-01 00:00+00';
SET TIME ZONE INTERVAL '1 month';
SET TIME ZONE '-03:30';
SELECT timestamptz '2020-01-01 00:00+00';
-- Summer time without rules is that of the United States.
SET TIME ZONE 'AAA3BBB';
SELECT timestamptz '2020-03-07 12:00+00', timestamptz '2020-03-09 12:00+00';
SET TIME ZONE 'UTC';

-- In the standard's style a leading minus is for all fields.
SET IntervalStyle = sql_standard;
SELECT interval '-2 hours 3 min', interval '-1 year 2 months 3 days 4:05', interval '-2 hours +3 min', interval '-1.5 days 2.5 hours';
RESET IntervalStyle;

SELECT to_timestamp('2020-01-01 01:02:59.96', 'YYYY-MM-DD HH24:MI:SS.FF1'), to_timestamp('01:02:03.456', 'HH24:MI:SS.FF2')::time;
SELECT to_char(interval '-2 years', 'RM'), to_char(interval '2 years', 'RM'), to_char(interval '1 day', 'RM');
SELECT timestamptz(date '2020-01-01', timetz '11:00-5');
SELECT round(5e-3000, 3000) = 5e-3000, trunc(9.9e3000, -3000) = 9e3000;
SELECT power('-inf'::float8, 0.5);
