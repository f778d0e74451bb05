timetz '04:05:06+02'
timetz '04:05:06-03:30'
timetz '04:05:06.789-8'
timetz '040506-08'
timetz '04:05 PM+01'
timetz '24:00:00+00'
timetz '00:00:00+15:59'
timetz '00:00+16'
timetz '12:00 EST'
timetz '12:00 America/New_York'
timetz '2020-07-01 12:00 America/New_York'
timetz '2020-01-01 12:00 America/New_York'
timetz '12:00:00.1234567+01'
timetz 'abc'
timetz ''
timetz '25:00+01'
timetz '12:00 UTC'
timetz '12:00z'
timetz 'allballs'
timetz '12:00:60+00'
timetz '2020-01-01'
timetz '23:59:59.9999999+00'
timetz '04:05:06+02' < timetz '04:05:06+02'
timetz '04:05:06+02' = timetz '04:05:06+02'
timetz '04:05:06+02' < timetz '22:00:00-03:30'
timetz '04:05:06+02' = timetz '22:00:00-03:30'
timetz '04:05:06+02' < timetz '00:00:00+00'
timetz '04:05:06+02' = timetz '00:00:00+00'
timetz '04:05:06+02' < timetz '24:00:00+00'
timetz '04:05:06+02' = timetz '24:00:00+00'
extract(hour from timetz '04:05:06+02')
extract(minute from timetz '04:05:06+02')
extract(second from timetz '04:05:06+02')
extract(milliseconds from timetz '04:05:06+02')
extract(microseconds from timetz '04:05:06+02')
extract(epoch from timetz '04:05:06+02')
extract(timezone from timetz '04:05:06+02')
extract(timezone_hour from timetz '04:05:06+02')
extract(timezone_minute from timetz '04:05:06+02')
date_part('epoch', timetz '04:05:06+02')
extract(day from timetz '04:05:06+02')
extract(foo from timetz '04:05:06+02')
timetz '04:05:06+02' + interval '25 hours 10 minutes'
interval '1 hour' + timetz '04:05:06+02'
timetz '04:05:06+02' - interval '25 hours 10 minutes'
date '2020-02-03' + timetz '04:05:06+02'
timetz '04:05:06+02' + date '2020-02-03'
timetz '04:05:06+02' at time zone 'UTC'
timetz '04:05:06+02' at time zone '-03:00'::interval
timetz '04:05:06+02'::time
timetz '04:05:06+02'::text
(timetz '04:05:06+02')::timetz(2)
timetz '22:00:00-03:30' < timetz '04:05:06+02'
timetz '22:00:00-03:30' = timetz '04:05:06+02'
timetz '22:00:00-03:30' < timetz '22:00:00-03:30'
timetz '22:00:00-03:30' = timetz '22:00:00-03:30'
timetz '22:00:00-03:30' < timetz '00:00:00+00'
timetz '22:00:00-03:30' = timetz '00:00:00+00'
timetz '22:00:00-03:30' < timetz '24:00:00+00'
timetz '22:00:00-03:30' = timetz '24:00:00+00'
extract(hour from timetz '22:00:00-03:30')
extract(minute from timetz '22:00:00-03:30')
extract(second from timetz '22:00:00-03:30')
extract(milliseconds from timetz '22:00:00-03:30')
extract(microseconds from timetz '22:00:00-03:30')
extract(epoch from timetz '22:00:00-03:30')
extract(timezone from timetz '22:00:00-03:30')
extract(timezone_hour from timetz '22:00:00-03:30')
extract(timezone_minute from timetz '22:00:00-03:30')
date_part('epoch', timetz '22:00:00-03:30')
extract(day from timetz '22:00:00-03:30')
extract(foo from timetz '22:00:00-03:30')
timetz '22:00:00-03:30' + interval '25 hours 10 minutes'
interval '1 hour' + timetz '22:00:00-03:30'
timetz '22:00:00-03:30' - interval '25 hours 10 minutes'
date '2020-02-03' + timetz '22:00:00-03:30'
timetz '22:00:00-03:30' + date '2020-02-03'
timetz '22:00:00-03:30' at time zone 'UTC'
timetz '22:00:00-03:30' at time zone '-03:00'::interval
timetz '22:00:00-03:30'::time
timetz '22:00:00-03:30'::text
(timetz '22:00:00-03:30')::timetz(2)
timetz '00:00:00+00' < timetz '04:05:06+02'
timetz '00:00:00+00' = timetz '04:05:06+02'
timetz '00:00:00+00' < timetz '22:00:00-03:30'
timetz '00:00:00+00' = timetz '22:00:00-03:30'
timetz '00:00:00+00' < timetz '00:00:00+00'
timetz '00:00:00+00' = timetz '00:00:00+00'
timetz '00:00:00+00' < timetz '24:00:00+00'
timetz '00:00:00+00' = timetz '24:00:00+00'
extract(hour from timetz '00:00:00+00')
extract(minute from timetz '00:00:00+00')
extract(second from timetz '00:00:00+00')
extract(milliseconds from timetz '00:00:00+00')
extract(microseconds from timetz '00:00:00+00')
extract(epoch from timetz '00:00:00+00')
extract(timezone from timetz '00:00:00+00')
extract(timezone_hour from timetz '00:00:00+00')
extract(timezone_minute from timetz '00:00:00+00')
date_part('epoch', timetz '00:00:00+00')
extract(day from timetz '00:00:00+00')
extract(foo from timetz '00:00:00+00')
timetz '00:00:00+00' + interval '25 hours 10 minutes'
interval '1 hour' + timetz '00:00:00+00'
timetz '00:00:00+00' - interval '25 hours 10 minutes'
date '2020-02-03' + timetz '00:00:00+00'
timetz '00:00:00+00' + date '2020-02-03'
timetz '00:00:00+00' at time zone 'UTC'
timetz '00:00:00+00' at time zone '-03:00'::interval
timetz '00:00:00+00'::time
timetz '00:00:00+00'::text
(timetz '00:00:00+00')::timetz(2)
timetz '24:00:00+00' < timetz '04:05:06+02'
timetz '24:00:00+00' = timetz '04:05:06+02'
timetz '24:00:00+00' < timetz '22:00:00-03:30'
timetz '24:00:00+00' = timetz '22:00:00-03:30'
timetz '24:00:00+00' < timetz '00:00:00+00'
timetz '24:00:00+00' = timetz '00:00:00+00'
timetz '24:00:00+00' < timetz '24:00:00+00'
timetz '24:00:00+00' = timetz '24:00:00+00'
extract(hour from timetz '24:00:00+00')
extract(minute from timetz '24:00:00+00')
extract(second from timetz '24:00:00+00')
extract(milliseconds from timetz '24:00:00+00')
extract(microseconds from timetz '24:00:00+00')
extract(epoch from timetz '24:00:00+00')
extract(timezone from timetz '24:00:00+00')
extract(timezone_hour from timetz '24:00:00+00')
extract(timezone_minute from timetz '24:00:00+00')
date_part('epoch', timetz '24:00:00+00')
extract(day from timetz '24:00:00+00')
extract(foo from timetz '24:00:00+00')
timetz '24:00:00+00' + interval '25 hours 10 minutes'
interval '1 hour' + timetz '24:00:00+00'
timetz '24:00:00+00' - interval '25 hours 10 minutes'
date '2020-02-03' + timetz '24:00:00+00'
timetz '24:00:00+00' + date '2020-02-03'
timetz '24:00:00+00' at time zone 'UTC'
timetz '24:00:00+00' at time zone '-03:00'::interval
timetz '24:00:00+00'::time
timetz '24:00:00+00'::text
(timetz '24:00:00+00')::timetz(2)
timetz '12:34:56.789012+05:45' < timetz '04:05:06+02'
timetz '12:34:56.789012+05:45' = timetz '04:05:06+02'
timetz '12:34:56.789012+05:45' < timetz '22:00:00-03:30'
timetz '12:34:56.789012+05:45' = timetz '22:00:00-03:30'
timetz '12:34:56.789012+05:45' < timetz '00:00:00+00'
timetz '12:34:56.789012+05:45' = timetz '00:00:00+00'
timetz '12:34:56.789012+05:45' < timetz '24:00:00+00'
timetz '12:34:56.789012+05:45' = timetz '24:00:00+00'
extract(hour from timetz '12:34:56.789012+05:45')
extract(minute from timetz '12:34:56.789012+05:45')
extract(second from timetz '12:34:56.789012+05:45')
extract(milliseconds from timetz '12:34:56.789012+05:45')
extract(microseconds from timetz '12:34:56.789012+05:45')
extract(epoch from timetz '12:34:56.789012+05:45')
extract(timezone from timetz '12:34:56.789012+05:45')
extract(timezone_hour from timetz '12:34:56.789012+05:45')
extract(timezone_minute from timetz '12:34:56.789012+05:45')
date_part('epoch', timetz '12:34:56.789012+05:45')
extract(day from timetz '12:34:56.789012+05:45')
extract(foo from timetz '12:34:56.789012+05:45')
timetz '12:34:56.789012+05:45' + interval '25 hours 10 minutes'
interval '1 hour' + timetz '12:34:56.789012+05:45'
timetz '12:34:56.789012+05:45' - interval '25 hours 10 minutes'
date '2020-02-03' + timetz '12:34:56.789012+05:45'
timetz '12:34:56.789012+05:45' + date '2020-02-03'
timetz '12:34:56.789012+05:45' at time zone 'UTC'
timetz '12:34:56.789012+05:45' at time zone '-03:00'::interval
timetz '12:34:56.789012+05:45'::time
timetz '12:34:56.789012+05:45'::text
(timetz '12:34:56.789012+05:45')::timetz(2)
timetz '23:59:59.999999-15:59:59' < timetz '04:05:06+02'
timetz '23:59:59.999999-15:59:59' = timetz '04:05:06+02'
timetz '23:59:59.999999-15:59:59' < timetz '22:00:00-03:30'
timetz '23:59:59.999999-15:59:59' = timetz '22:00:00-03:30'
timetz '23:59:59.999999-15:59:59' < timetz '00:00:00+00'
timetz '23:59:59.999999-15:59:59' = timetz '00:00:00+00'
timetz '23:59:59.999999-15:59:59' < timetz '24:00:00+00'
timetz '23:59:59.999999-15:59:59' = timetz '24:00:00+00'
extract(hour from timetz '23:59:59.999999-15:59:59')
extract(minute from timetz '23:59:59.999999-15:59:59')
extract(second from timetz '23:59:59.999999-15:59:59')
extract(milliseconds from timetz '23:59:59.999999-15:59:59')
extract(microseconds from timetz '23:59:59.999999-15:59:59')
extract(epoch from timetz '23:59:59.999999-15:59:59')
extract(timezone from timetz '23:59:59.999999-15:59:59')
extract(timezone_hour from timetz '23:59:59.999999-15:59:59')
extract(timezone_minute from timetz '23:59:59.999999-15:59:59')
date_part('epoch', timetz '23:59:59.999999-15:59:59')
extract(day from timetz '23:59:59.999999-15:59:59')
extract(foo from timetz '23:59:59.999999-15:59:59')
timetz '23:59:59.999999-15:59:59' + interval '25 hours 10 minutes'
interval '1 hour' + timetz '23:59:59.999999-15:59:59'
timetz '23:59:59.999999-15:59:59' - interval '25 hours 10 minutes'
date '2020-02-03' + timetz '23:59:59.999999-15:59:59'
timetz '23:59:59.999999-15:59:59' + date '2020-02-03'
timetz '23:59:59.999999-15:59:59' at time zone 'UTC'
timetz '23:59:59.999999-15:59:59' at time zone '-03:00'::interval
timetz '23:59:59.999999-15:59:59'::time
timetz '23:59:59.999999-15:59:59'::text
(timetz '23:59:59.999999-15:59:59')::timetz(2)
timestamptz '2020-07-01 12:00:00+00'::timetz
timestamptz '2020-01-01 12:00:00+00'::timetz
timestamptz 'infinity'::timetz
timetz '10:00+01'::varchar
'10:00:00.55+01'::timetz(1)
min(x::timetz) from (values ('10:00+01'),('10:00+02'),('09:30+00')) v(x)
max(x::timetz) from (values ('10:00+01'),('10:00+02'),('09:30+00')) v(x)
array[timetz '10:00+01']
'{10:00+01,11:00-02}'::timetz[]
timetz '10:00+01' = time '10:00'
date 'infinity' + timetz '10:00+01'
pg_typeof(current_time)
pg_typeof(localtime(2))
timetz '10:00+01' at time zone 'Nowhere/X'
timetz '10:00+01' at time zone interval '1 day'
timetz '10:00+01'::interval
to_json(timetz '10:00+01')
time with time zone '10:00+01'
time(1) with time zone '10:00:00.99+01'
interval '1 hour'::timetz
