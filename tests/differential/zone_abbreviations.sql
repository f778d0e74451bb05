-- Some abbreviations have meant different offsets over time.
SET TimeZone = 'UTC';
SELECT '2010-07-01 12:00 MSK'::timestamptz, '2012-07-01 12:00 MSK'::timestamptz, '2015-07-01 12:00 msk'::timestamptz, '1900-01-01 MSK'::timestamptz;
SELECT '2014-10-26 00:30 MSK'::timestamptz, '2014-10-26 01:30 MSK'::timestamptz, '2011-03-27 03:00 MSK'::timestamptz;
SELECT timestamp '2012-01-01' AT TIME ZONE 'MSK', make_timestamptz(2010, 1, 1, 0, 0, 0, 'VET'), '2012-01-01 10:00 MSK'::timetz, '10:00 MSK'::timetz;
-- All of them, in winter and summer of some years.
SELECT abbrev, string_agg(to_char(at AT TIME ZONE abbrev, 'HH24:MI'), ' ' ORDER BY at)
  FROM pg_timezone_abbrevs, generate_series(timestamptz '1975-01-15', '2020-01-01', '54 months') at
 GROUP BY abbrev ORDER BY abbrev COLLATE "C";
