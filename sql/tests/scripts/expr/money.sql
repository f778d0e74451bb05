money '123'
money '$123'
money '123.45'
money '$1,234.56'
money '-123.45'
money '($123.45)'
money '$-12'
money '- $12'
money '123.456'
money '123.455'
money '123.4549'
money '.5'
money ''
money 'abc'
money '1,2,3'
money '92233720368547758.07'
money '92233720368547758.08'
money '-92233720368547758.08'
money '12.3.4'
money '1 2'
money ' $ 5 '
money '5-'
money '5$'
money '+5'
money '$'
money '-'
money '1e5'
money '0.005'
money '-0.005'
money '-$0.01'
money '567890123'
money '(1) '
money '1.2x'
'12.34'::money / '12.34'::money
'12.34'::money < '12.34'::money
'12.34'::money = '12.34'::money
'12.34'::money + '12.34'::money
'12.34'::money - '12.34'::money
'12.34'::money / '-1000000.5'::money
'12.34'::money < '-1000000.5'::money
'12.34'::money = '-1000000.5'::money
'12.34'::money + '-1000000.5'::money
'12.34'::money - '-1000000.5'::money
'12.34'::money / '0'::money
'12.34'::money < '0'::money
'12.34'::money = '0'::money
'12.34'::money + '0'::money
'12.34'::money - '0'::money
'12.34'::money / '92233720368547758.07'::money
'12.34'::money < '92233720368547758.07'::money
'12.34'::money = '92233720368547758.07'::money
'12.34'::money * 3
3 * '12.34'::money
'12.34'::money / 3
'12.34'::money * 3::int8
3::int8 * '12.34'::money
'12.34'::money / 3::int8
'12.34'::money * 3::int2
3::int2 * '12.34'::money
'12.34'::money / 3::int2
'12.34'::money * 2.5::float8
2.5::float8 * '12.34'::money
'12.34'::money / 2.5::float8
'12.34'::money * 2.5::float4
2.5::float4 * '12.34'::money
'12.34'::money / 2.5::float4
'12.34'::money * 0
0 * '12.34'::money
'12.34'::money / 0
'12.34'::money * 0::float8
0::float8 * '12.34'::money
'12.34'::money / 0::float8
'12.34'::money * -1
-1 * '12.34'::money
'12.34'::money / -1
'12.34'::money::numeric
'12.34'::money::text
'-1000000.5'::money / '12.34'::money
'-1000000.5'::money < '12.34'::money
'-1000000.5'::money = '12.34'::money
'-1000000.5'::money + '12.34'::money
'-1000000.5'::money - '12.34'::money
'-1000000.5'::money / '-1000000.5'::money
'-1000000.5'::money < '-1000000.5'::money
'-1000000.5'::money = '-1000000.5'::money
'-1000000.5'::money + '-1000000.5'::money
'-1000000.5'::money - '-1000000.5'::money
'-1000000.5'::money / '0'::money
'-1000000.5'::money < '0'::money
'-1000000.5'::money = '0'::money
'-1000000.5'::money + '0'::money
'-1000000.5'::money - '0'::money
'-1000000.5'::money / '92233720368547758.07'::money
'-1000000.5'::money < '92233720368547758.07'::money
'-1000000.5'::money = '92233720368547758.07'::money
'-1000000.5'::money * 3
3 * '-1000000.5'::money
'-1000000.5'::money / 3
'-1000000.5'::money * 3::int8
3::int8 * '-1000000.5'::money
'-1000000.5'::money / 3::int8
'-1000000.5'::money * 3::int2
3::int2 * '-1000000.5'::money
'-1000000.5'::money / 3::int2
'-1000000.5'::money * 2.5::float8
2.5::float8 * '-1000000.5'::money
'-1000000.5'::money / 2.5::float8
'-1000000.5'::money * 2.5::float4
2.5::float4 * '-1000000.5'::money
'-1000000.5'::money / 2.5::float4
'-1000000.5'::money * 0
0 * '-1000000.5'::money
'-1000000.5'::money / 0
'-1000000.5'::money * 0::float8
0::float8 * '-1000000.5'::money
'-1000000.5'::money / 0::float8
'-1000000.5'::money * -1
-1 * '-1000000.5'::money
'-1000000.5'::money / -1
'-1000000.5'::money::numeric
'-1000000.5'::money::text
'0'::money / '12.34'::money
'0'::money < '12.34'::money
'0'::money = '12.34'::money
'0'::money + '12.34'::money
'0'::money - '12.34'::money
'0'::money / '-1000000.5'::money
'0'::money < '-1000000.5'::money
'0'::money = '-1000000.5'::money
'0'::money + '-1000000.5'::money
'0'::money - '-1000000.5'::money
'0'::money / '0'::money
'0'::money < '0'::money
'0'::money = '0'::money
'0'::money + '0'::money
'0'::money - '0'::money
'0'::money / '92233720368547758.07'::money
'0'::money < '92233720368547758.07'::money
'0'::money = '92233720368547758.07'::money
'0'::money * 3
3 * '0'::money
'0'::money / 3
'0'::money * 3::int8
3::int8 * '0'::money
'0'::money / 3::int8
'0'::money * 3::int2
3::int2 * '0'::money
'0'::money / 3::int2
'0'::money * 2.5::float8
2.5::float8 * '0'::money
'0'::money / 2.5::float8
'0'::money * 2.5::float4
2.5::float4 * '0'::money
'0'::money / 2.5::float4
'0'::money * 0
0 * '0'::money
'0'::money / 0
'0'::money * 0::float8
0::float8 * '0'::money
'0'::money / 0::float8
'0'::money * -1
-1 * '0'::money
'0'::money / -1
'0'::money::numeric
'0'::money::text
'92233720368547758.07'::money / '12.34'::money
'92233720368547758.07'::money < '12.34'::money
'92233720368547758.07'::money = '12.34'::money
'92233720368547758.07'::money / '-1000000.5'::money
'92233720368547758.07'::money < '-1000000.5'::money
'92233720368547758.07'::money = '-1000000.5'::money
'92233720368547758.07'::money / '0'::money
'92233720368547758.07'::money < '0'::money
'92233720368547758.07'::money = '0'::money
'92233720368547758.07'::money / '92233720368547758.07'::money
'92233720368547758.07'::money < '92233720368547758.07'::money
'92233720368547758.07'::money = '92233720368547758.07'::money
12::money
12::int8::money
12.345::money
12.355::numeric::money
1e20::numeric::money
'NaN'::numeric::money
9223372036854775807::money
1.5::float8::money
sum(x::money) from (values ('1.5'),('2.25')) v(x)
min(x::money) from (values ('1.5'),('2.25')) v(x)
array['1'::money]
to_json('1'::money)
'1'::money::int
'1'::money + 1
'{1,2}'::money[]
