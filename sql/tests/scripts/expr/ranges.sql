'[1,5)'::int4range
'[1,5)'::numrange
'[1,5]'::int4range
'[1,5]'::numrange
'(1,5)'::int4range
'(1,5)'::numrange
'(1,5]'::int4range
'(1,5]'::numrange
'[1,1]'::int4range
'[1,1]'::numrange
'[1,1)'::int4range
'[1,1)'::numrange
'(1,2)'::int4range
'(1,2)'::numrange
'empty'::int4range
'empty'::numrange
' EMPTY '::int4range
' EMPTY '::numrange
'empty x'::int4range
'empty x'::numrange
'[5,1]'::int4range
'[5,1]'::numrange
'[,5]'::int4range
'[,5]'::numrange
'(,)'::int4range
'(,)'::numrange
'[1,'::int4range
'[1,'::numrange
'1,5)'::int4range
'1,5)'::numrange
'[1 5)'::int4range
'[1 5)'::numrange
'[1,5,6)'::int4range
'[1,5,6)'::numrange
'[1,5) x'::int4range
'[1,5) x'::numrange
'["1","5")'::int4range
'["1","5")'::numrange
'[ 1 , 5 )'::int4range
'[ 1 , 5 )'::numrange
'[a,5)'::int4range
'[a,5)'::numrange
''::int4range
''::numrange
'[1,2147483647]'::int4range
'[1,2147483647]'::numrange
'(2147483647,)'::int4range
'(2147483647,)'::numrange
'[1,"5)'::int4range
'[1,"5)'::numrange
'[,]'::int4range
'[,]'::numrange
'(5,5)'::int4range
'(5,5)'::numrange
'[\1,5)'::int4range
'[\1,5)'::numrange
'["1""",5)'::int4range
'["1""",5)'::numrange
'[2020-01-01,2020-01-05]'::daterange
'(2020-01-01,infinity]'::daterange
'[-infinity,2020-01-01)'::daterange
'[today,today)'::daterange
'(,2020-01-01]'::daterange
'[5874897-12-31,5874897-12-31]'::daterange
'[2020-01-01 10:00,2020-01-02)'::tsrange
'["2020-01-01 10:00",infinity]'::tsrange
'[2020-01-01 10:00+00,2020-01-02)'::tstzrange
'[1,9223372036854775807]'::int8range
int4range(1,5)
int4range(1,5,'[]')
int4range(1,5,'(]')
int4range(1,5,'()')
int4range(1,5,'x')
int4range(1,5,null)
int4range(null,5)
int4range(1,null,'[]')
int4range(null,null)
int4range(5,1)
int8range(1,5)
numrange(1.0,5.50,'[]')
numrange(1,1)
numrange(1,1,'[]')
numrange('NaN','NaN','[]')
numrange(1,'Infinity')
daterange('2020-01-01','2020-02-01','[]')
tsrange('2020-01-01','2020-02-01')
tstzrange('2020-01-01','2020-02-01','[]')
int4range('[1,3]')
int4multirange('{[1,3],[5,6]}')
int4multirange()
int4multirange(int4range(1,3),int4range(3,5),int4range(7,8))
int4multirange(int4range(1,3),null)
nummultirange(numrange(1,2,'[]'),numrange(2,3,'(]'),numrange(5,6))
int4range(1,5)::int4multirange
int4range(1,5)::text
'[1,5)'::text::int4range
int4range(1,5)::int8range
pg_typeof(int4range(1,2))
multirange(int4range(1,5))
'[1,5)'::int4range::varchar
int4range(1,5) @> int4range(1,5)
int4range(1,5) <@ int4range(1,5)
int4range(1,5) && int4range(1,5)
int4range(1,5) << int4range(1,5)
int4range(1,5) >> int4range(1,5)
int4range(1,5) &< int4range(1,5)
int4range(1,5) &> int4range(1,5)
int4range(1,5) -|- int4range(1,5)
int4range(1,5) < int4range(1,5)
int4range(1,5) = int4range(1,5)
int4range(1,5) + int4range(1,5)
int4range(1,5) * int4range(1,5)
int4range(1,5) - int4range(1,5)
int4range(1,5) @> int4range(5,9)
int4range(1,5) <@ int4range(5,9)
int4range(1,5) && int4range(5,9)
int4range(1,5) << int4range(5,9)
int4range(1,5) >> int4range(5,9)
int4range(1,5) &< int4range(5,9)
int4range(1,5) &> int4range(5,9)
int4range(1,5) -|- int4range(5,9)
int4range(1,5) < int4range(5,9)
int4range(1,5) = int4range(5,9)
int4range(1,5) + int4range(5,9)
int4range(1,5) * int4range(5,9)
int4range(1,5) - int4range(5,9)
int4range(1,5) @> int4range(3,7)
int4range(1,5) <@ int4range(3,7)
int4range(1,5) && int4range(3,7)
int4range(1,5) << int4range(3,7)
int4range(1,5) >> int4range(3,7)
int4range(1,5) &< int4range(3,7)
int4range(1,5) &> int4range(3,7)
int4range(1,5) -|- int4range(3,7)
int4range(1,5) < int4range(3,7)
int4range(1,5) = int4range(3,7)
int4range(1,5) + int4range(3,7)
int4range(1,5) * int4range(3,7)
int4range(1,5) - int4range(3,7)
int4range(1,5) @> int4range(null,4)
int4range(1,5) <@ int4range(null,4)
int4range(1,5) && int4range(null,4)
int4range(1,5) << int4range(null,4)
int4range(1,5) >> int4range(null,4)
int4range(1,5) &< int4range(null,4)
int4range(1,5) &> int4range(null,4)
int4range(1,5) -|- int4range(null,4)
int4range(1,5) < int4range(null,4)
int4range(1,5) = int4range(null,4)
int4range(1,5) + int4range(null,4)
int4range(1,5) * int4range(null,4)
int4range(1,5) - int4range(null,4)
int4range(1,5) @> int4range(8,null)
int4range(1,5) <@ int4range(8,null)
int4range(1,5) && int4range(8,null)
int4range(1,5) << int4range(8,null)
int4range(1,5) >> int4range(8,null)
int4range(1,5) &< int4range(8,null)
int4range(1,5) &> int4range(8,null)
int4range(1,5) -|- int4range(8,null)
int4range(1,5) < int4range(8,null)
int4range(1,5) = int4range(8,null)
int4range(1,5) + int4range(8,null)
int4range(1,5) * int4range(8,null)
int4range(1,5) - int4range(8,null)
int4range(1,5) @> 'empty'::int4range
int4range(1,5) <@ 'empty'::int4range
int4range(1,5) && 'empty'::int4range
int4range(1,5) << 'empty'::int4range
int4range(1,5) >> 'empty'::int4range
int4range(1,5) &< 'empty'::int4range
int4range(1,5) &> 'empty'::int4range
int4range(1,5) -|- 'empty'::int4range
int4range(1,5) < 'empty'::int4range
int4range(1,5) = 'empty'::int4range
int4range(1,5) + 'empty'::int4range
int4range(1,5) * 'empty'::int4range
int4range(1,5) - 'empty'::int4range
int4range(1,5) @> int4range(1,9)
int4range(1,5) <@ int4range(1,9)
int4range(1,5) && int4range(1,9)
int4range(1,5) << int4range(1,9)
int4range(1,5) >> int4range(1,9)
int4range(1,5) &< int4range(1,9)
int4range(1,5) &> int4range(1,9)
int4range(1,5) -|- int4range(1,9)
int4range(1,5) < int4range(1,9)
int4range(1,5) = int4range(1,9)
int4range(1,5) + int4range(1,9)
int4range(1,5) * int4range(1,9)
int4range(1,5) - int4range(1,9)
int4range(1,5) @> int4range(null,null)
int4range(1,5) <@ int4range(null,null)
int4range(1,5) && int4range(null,null)
int4range(1,5) << int4range(null,null)
int4range(1,5) >> int4range(null,null)
int4range(1,5) &< int4range(null,null)
int4range(1,5) &> int4range(null,null)
int4range(1,5) -|- int4range(null,null)
int4range(1,5) < int4range(null,null)
int4range(1,5) = int4range(null,null)
int4range(1,5) + int4range(null,null)
int4range(1,5) * int4range(null,null)
int4range(1,5) - int4range(null,null)
int4range(5,9) @> int4range(1,5)
int4range(5,9) <@ int4range(1,5)
int4range(5,9) && int4range(1,5)
int4range(5,9) << int4range(1,5)
int4range(5,9) >> int4range(1,5)
int4range(5,9) &< int4range(1,5)
int4range(5,9) &> int4range(1,5)
int4range(5,9) -|- int4range(1,5)
int4range(5,9) < int4range(1,5)
int4range(5,9) = int4range(1,5)
int4range(5,9) + int4range(1,5)
int4range(5,9) * int4range(1,5)
int4range(5,9) - int4range(1,5)
int4range(5,9) @> int4range(5,9)
int4range(5,9) <@ int4range(5,9)
int4range(5,9) && int4range(5,9)
int4range(5,9) << int4range(5,9)
int4range(5,9) >> int4range(5,9)
int4range(5,9) &< int4range(5,9)
int4range(5,9) &> int4range(5,9)
int4range(5,9) -|- int4range(5,9)
int4range(5,9) < int4range(5,9)
int4range(5,9) = int4range(5,9)
int4range(5,9) + int4range(5,9)
int4range(5,9) * int4range(5,9)
int4range(5,9) - int4range(5,9)
int4range(5,9) @> int4range(3,7)
int4range(5,9) <@ int4range(3,7)
int4range(5,9) && int4range(3,7)
int4range(5,9) << int4range(3,7)
int4range(5,9) >> int4range(3,7)
int4range(5,9) &< int4range(3,7)
int4range(5,9) &> int4range(3,7)
int4range(5,9) -|- int4range(3,7)
int4range(5,9) < int4range(3,7)
int4range(5,9) = int4range(3,7)
int4range(5,9) + int4range(3,7)
int4range(5,9) * int4range(3,7)
int4range(5,9) - int4range(3,7)
int4range(5,9) @> int4range(null,4)
int4range(5,9) <@ int4range(null,4)
int4range(5,9) && int4range(null,4)
int4range(5,9) << int4range(null,4)
int4range(5,9) >> int4range(null,4)
int4range(5,9) &< int4range(null,4)
int4range(5,9) &> int4range(null,4)
int4range(5,9) -|- int4range(null,4)
int4range(5,9) < int4range(null,4)
int4range(5,9) = int4range(null,4)
int4range(5,9) + int4range(null,4)
int4range(5,9) * int4range(null,4)
int4range(5,9) - int4range(null,4)
int4range(5,9) @> int4range(8,null)
int4range(5,9) <@ int4range(8,null)
int4range(5,9) && int4range(8,null)
int4range(5,9) << int4range(8,null)
int4range(5,9) >> int4range(8,null)
int4range(5,9) &< int4range(8,null)
int4range(5,9) &> int4range(8,null)
int4range(5,9) -|- int4range(8,null)
int4range(5,9) < int4range(8,null)
int4range(5,9) = int4range(8,null)
int4range(5,9) + int4range(8,null)
int4range(5,9) * int4range(8,null)
int4range(5,9) - int4range(8,null)
int4range(5,9) @> 'empty'::int4range
int4range(5,9) <@ 'empty'::int4range
int4range(5,9) && 'empty'::int4range
int4range(5,9) << 'empty'::int4range
int4range(5,9) >> 'empty'::int4range
int4range(5,9) &< 'empty'::int4range
int4range(5,9) &> 'empty'::int4range
int4range(5,9) -|- 'empty'::int4range
int4range(5,9) < 'empty'::int4range
int4range(5,9) = 'empty'::int4range
int4range(5,9) + 'empty'::int4range
int4range(5,9) * 'empty'::int4range
int4range(5,9) - 'empty'::int4range
int4range(5,9) @> int4range(1,9)
int4range(5,9) <@ int4range(1,9)
int4range(5,9) && int4range(1,9)
int4range(5,9) << int4range(1,9)
int4range(5,9) >> int4range(1,9)
int4range(5,9) &< int4range(1,9)
int4range(5,9) &> int4range(1,9)
int4range(5,9) -|- int4range(1,9)
int4range(5,9) < int4range(1,9)
int4range(5,9) = int4range(1,9)
int4range(5,9) + int4range(1,9)
int4range(5,9) * int4range(1,9)
int4range(5,9) - int4range(1,9)
int4range(5,9) @> int4range(null,null)
int4range(5,9) <@ int4range(null,null)
int4range(5,9) && int4range(null,null)
int4range(5,9) << int4range(null,null)
int4range(5,9) >> int4range(null,null)
int4range(5,9) &< int4range(null,null)
int4range(5,9) &> int4range(null,null)
int4range(5,9) -|- int4range(null,null)
int4range(5,9) < int4range(null,null)
int4range(5,9) = int4range(null,null)
int4range(5,9) + int4range(null,null)
int4range(5,9) * int4range(null,null)
int4range(5,9) - int4range(null,null)
int4range(3,7) @> int4range(1,5)
int4range(3,7) <@ int4range(1,5)
int4range(3,7) && int4range(1,5)
int4range(3,7) << int4range(1,5)
int4range(3,7) >> int4range(1,5)
int4range(3,7) &< int4range(1,5)
int4range(3,7) &> int4range(1,5)
int4range(3,7) -|- int4range(1,5)
int4range(3,7) < int4range(1,5)
int4range(3,7) = int4range(1,5)
int4range(3,7) + int4range(1,5)
int4range(3,7) * int4range(1,5)
int4range(3,7) - int4range(1,5)
int4range(3,7) @> int4range(5,9)
int4range(3,7) <@ int4range(5,9)
int4range(3,7) && int4range(5,9)
int4range(3,7) << int4range(5,9)
int4range(3,7) >> int4range(5,9)
int4range(3,7) &< int4range(5,9)
int4range(3,7) &> int4range(5,9)
int4range(3,7) -|- int4range(5,9)
int4range(3,7) < int4range(5,9)
int4range(3,7) = int4range(5,9)
int4range(3,7) + int4range(5,9)
int4range(3,7) * int4range(5,9)
int4range(3,7) - int4range(5,9)
int4range(3,7) @> int4range(3,7)
int4range(3,7) <@ int4range(3,7)
int4range(3,7) && int4range(3,7)
int4range(3,7) << int4range(3,7)
int4range(3,7) >> int4range(3,7)
int4range(3,7) &< int4range(3,7)
int4range(3,7) &> int4range(3,7)
int4range(3,7) -|- int4range(3,7)
int4range(3,7) < int4range(3,7)
int4range(3,7) = int4range(3,7)
int4range(3,7) + int4range(3,7)
int4range(3,7) * int4range(3,7)
int4range(3,7) - int4range(3,7)
int4range(3,7) @> int4range(null,4)
int4range(3,7) <@ int4range(null,4)
int4range(3,7) && int4range(null,4)
int4range(3,7) << int4range(null,4)
int4range(3,7) >> int4range(null,4)
int4range(3,7) &< int4range(null,4)
int4range(3,7) &> int4range(null,4)
int4range(3,7) -|- int4range(null,4)
int4range(3,7) < int4range(null,4)
int4range(3,7) = int4range(null,4)
int4range(3,7) + int4range(null,4)
int4range(3,7) * int4range(null,4)
int4range(3,7) - int4range(null,4)
int4range(3,7) @> int4range(8,null)
int4range(3,7) <@ int4range(8,null)
int4range(3,7) && int4range(8,null)
int4range(3,7) << int4range(8,null)
int4range(3,7) >> int4range(8,null)
int4range(3,7) &< int4range(8,null)
int4range(3,7) &> int4range(8,null)
int4range(3,7) -|- int4range(8,null)
int4range(3,7) < int4range(8,null)
int4range(3,7) = int4range(8,null)
int4range(3,7) + int4range(8,null)
int4range(3,7) * int4range(8,null)
int4range(3,7) - int4range(8,null)
int4range(3,7) @> 'empty'::int4range
int4range(3,7) <@ 'empty'::int4range
int4range(3,7) && 'empty'::int4range
int4range(3,7) << 'empty'::int4range
int4range(3,7) >> 'empty'::int4range
int4range(3,7) &< 'empty'::int4range
int4range(3,7) &> 'empty'::int4range
int4range(3,7) -|- 'empty'::int4range
int4range(3,7) < 'empty'::int4range
int4range(3,7) = 'empty'::int4range
int4range(3,7) + 'empty'::int4range
int4range(3,7) * 'empty'::int4range
int4range(3,7) - 'empty'::int4range
int4range(3,7) @> int4range(1,9)
int4range(3,7) <@ int4range(1,9)
int4range(3,7) && int4range(1,9)
int4range(3,7) << int4range(1,9)
int4range(3,7) >> int4range(1,9)
int4range(3,7) &< int4range(1,9)
int4range(3,7) &> int4range(1,9)
int4range(3,7) -|- int4range(1,9)
int4range(3,7) < int4range(1,9)
int4range(3,7) = int4range(1,9)
int4range(3,7) + int4range(1,9)
int4range(3,7) * int4range(1,9)
int4range(3,7) - int4range(1,9)
int4range(3,7) @> int4range(null,null)
int4range(3,7) <@ int4range(null,null)
int4range(3,7) && int4range(null,null)
int4range(3,7) << int4range(null,null)
int4range(3,7) >> int4range(null,null)
int4range(3,7) &< int4range(null,null)
int4range(3,7) &> int4range(null,null)
int4range(3,7) -|- int4range(null,null)
int4range(3,7) < int4range(null,null)
int4range(3,7) = int4range(null,null)
int4range(3,7) + int4range(null,null)
int4range(3,7) * int4range(null,null)
int4range(3,7) - int4range(null,null)
int4range(null,4) @> int4range(1,5)
int4range(null,4) <@ int4range(1,5)
int4range(null,4) && int4range(1,5)
int4range(null,4) << int4range(1,5)
int4range(null,4) >> int4range(1,5)
int4range(null,4) &< int4range(1,5)
int4range(null,4) &> int4range(1,5)
int4range(null,4) -|- int4range(1,5)
int4range(null,4) < int4range(1,5)
int4range(null,4) = int4range(1,5)
int4range(null,4) + int4range(1,5)
int4range(null,4) * int4range(1,5)
int4range(null,4) - int4range(1,5)
int4range(null,4) @> int4range(5,9)
int4range(null,4) <@ int4range(5,9)
int4range(null,4) && int4range(5,9)
int4range(null,4) << int4range(5,9)
int4range(null,4) >> int4range(5,9)
int4range(null,4) &< int4range(5,9)
int4range(null,4) &> int4range(5,9)
int4range(null,4) -|- int4range(5,9)
int4range(null,4) < int4range(5,9)
int4range(null,4) = int4range(5,9)
int4range(null,4) + int4range(5,9)
int4range(null,4) * int4range(5,9)
int4range(null,4) - int4range(5,9)
int4range(null,4) @> int4range(3,7)
int4range(null,4) <@ int4range(3,7)
int4range(null,4) && int4range(3,7)
int4range(null,4) << int4range(3,7)
int4range(null,4) >> int4range(3,7)
int4range(null,4) &< int4range(3,7)
int4range(null,4) &> int4range(3,7)
int4range(null,4) -|- int4range(3,7)
int4range(null,4) < int4range(3,7)
int4range(null,4) = int4range(3,7)
int4range(null,4) + int4range(3,7)
int4range(null,4) * int4range(3,7)
int4range(null,4) - int4range(3,7)
int4range(null,4) @> int4range(null,4)
int4range(null,4) <@ int4range(null,4)
int4range(null,4) && int4range(null,4)
int4range(null,4) << int4range(null,4)
int4range(null,4) >> int4range(null,4)
int4range(null,4) &< int4range(null,4)
int4range(null,4) &> int4range(null,4)
int4range(null,4) -|- int4range(null,4)
int4range(null,4) < int4range(null,4)
int4range(null,4) = int4range(null,4)
int4range(null,4) + int4range(null,4)
int4range(null,4) * int4range(null,4)
int4range(null,4) - int4range(null,4)
int4range(null,4) @> int4range(8,null)
int4range(null,4) <@ int4range(8,null)
int4range(null,4) && int4range(8,null)
int4range(null,4) << int4range(8,null)
int4range(null,4) >> int4range(8,null)
int4range(null,4) &< int4range(8,null)
int4range(null,4) &> int4range(8,null)
int4range(null,4) -|- int4range(8,null)
int4range(null,4) < int4range(8,null)
int4range(null,4) = int4range(8,null)
int4range(null,4) + int4range(8,null)
int4range(null,4) * int4range(8,null)
int4range(null,4) - int4range(8,null)
int4range(null,4) @> 'empty'::int4range
int4range(null,4) <@ 'empty'::int4range
int4range(null,4) && 'empty'::int4range
int4range(null,4) << 'empty'::int4range
int4range(null,4) >> 'empty'::int4range
int4range(null,4) &< 'empty'::int4range
int4range(null,4) &> 'empty'::int4range
int4range(null,4) -|- 'empty'::int4range
int4range(null,4) < 'empty'::int4range
int4range(null,4) = 'empty'::int4range
int4range(null,4) + 'empty'::int4range
int4range(null,4) * 'empty'::int4range
int4range(null,4) - 'empty'::int4range
int4range(null,4) @> int4range(1,9)
int4range(null,4) <@ int4range(1,9)
int4range(null,4) && int4range(1,9)
int4range(null,4) << int4range(1,9)
int4range(null,4) >> int4range(1,9)
int4range(null,4) &< int4range(1,9)
int4range(null,4) &> int4range(1,9)
int4range(null,4) -|- int4range(1,9)
int4range(null,4) < int4range(1,9)
int4range(null,4) = int4range(1,9)
int4range(null,4) + int4range(1,9)
int4range(null,4) * int4range(1,9)
int4range(null,4) - int4range(1,9)
int4range(null,4) @> int4range(null,null)
int4range(null,4) <@ int4range(null,null)
int4range(null,4) && int4range(null,null)
int4range(null,4) << int4range(null,null)
int4range(null,4) >> int4range(null,null)
int4range(null,4) &< int4range(null,null)
int4range(null,4) &> int4range(null,null)
int4range(null,4) -|- int4range(null,null)
int4range(null,4) < int4range(null,null)
int4range(null,4) = int4range(null,null)
int4range(null,4) + int4range(null,null)
int4range(null,4) * int4range(null,null)
int4range(null,4) - int4range(null,null)
int4range(8,null) @> int4range(1,5)
int4range(8,null) <@ int4range(1,5)
int4range(8,null) && int4range(1,5)
int4range(8,null) << int4range(1,5)
int4range(8,null) >> int4range(1,5)
int4range(8,null) &< int4range(1,5)
int4range(8,null) &> int4range(1,5)
int4range(8,null) -|- int4range(1,5)
int4range(8,null) < int4range(1,5)
int4range(8,null) = int4range(1,5)
int4range(8,null) + int4range(1,5)
int4range(8,null) * int4range(1,5)
int4range(8,null) - int4range(1,5)
int4range(8,null) @> int4range(5,9)
int4range(8,null) <@ int4range(5,9)
int4range(8,null) && int4range(5,9)
int4range(8,null) << int4range(5,9)
int4range(8,null) >> int4range(5,9)
int4range(8,null) &< int4range(5,9)
int4range(8,null) &> int4range(5,9)
int4range(8,null) -|- int4range(5,9)
int4range(8,null) < int4range(5,9)
int4range(8,null) = int4range(5,9)
int4range(8,null) + int4range(5,9)
int4range(8,null) * int4range(5,9)
int4range(8,null) - int4range(5,9)
int4range(8,null) @> int4range(3,7)
int4range(8,null) <@ int4range(3,7)
int4range(8,null) && int4range(3,7)
int4range(8,null) << int4range(3,7)
int4range(8,null) >> int4range(3,7)
int4range(8,null) &< int4range(3,7)
int4range(8,null) &> int4range(3,7)
int4range(8,null) -|- int4range(3,7)
int4range(8,null) < int4range(3,7)
int4range(8,null) = int4range(3,7)
int4range(8,null) + int4range(3,7)
int4range(8,null) * int4range(3,7)
int4range(8,null) - int4range(3,7)
int4range(8,null) @> int4range(null,4)
int4range(8,null) <@ int4range(null,4)
int4range(8,null) && int4range(null,4)
int4range(8,null) << int4range(null,4)
int4range(8,null) >> int4range(null,4)
int4range(8,null) &< int4range(null,4)
int4range(8,null) &> int4range(null,4)
int4range(8,null) -|- int4range(null,4)
int4range(8,null) < int4range(null,4)
int4range(8,null) = int4range(null,4)
int4range(8,null) + int4range(null,4)
int4range(8,null) * int4range(null,4)
int4range(8,null) - int4range(null,4)
int4range(8,null) @> int4range(8,null)
int4range(8,null) <@ int4range(8,null)
int4range(8,null) && int4range(8,null)
int4range(8,null) << int4range(8,null)
int4range(8,null) >> int4range(8,null)
int4range(8,null) &< int4range(8,null)
int4range(8,null) &> int4range(8,null)
int4range(8,null) -|- int4range(8,null)
int4range(8,null) < int4range(8,null)
int4range(8,null) = int4range(8,null)
int4range(8,null) + int4range(8,null)
int4range(8,null) * int4range(8,null)
int4range(8,null) - int4range(8,null)
int4range(8,null) @> 'empty'::int4range
int4range(8,null) <@ 'empty'::int4range
int4range(8,null) && 'empty'::int4range
int4range(8,null) << 'empty'::int4range
int4range(8,null) >> 'empty'::int4range
int4range(8,null) &< 'empty'::int4range
int4range(8,null) &> 'empty'::int4range
int4range(8,null) -|- 'empty'::int4range
int4range(8,null) < 'empty'::int4range
int4range(8,null) = 'empty'::int4range
int4range(8,null) + 'empty'::int4range
int4range(8,null) * 'empty'::int4range
int4range(8,null) - 'empty'::int4range
int4range(8,null) @> int4range(1,9)
int4range(8,null) <@ int4range(1,9)
int4range(8,null) && int4range(1,9)
int4range(8,null) << int4range(1,9)
int4range(8,null) >> int4range(1,9)
int4range(8,null) &< int4range(1,9)
int4range(8,null) &> int4range(1,9)
int4range(8,null) -|- int4range(1,9)
int4range(8,null) < int4range(1,9)
int4range(8,null) = int4range(1,9)
int4range(8,null) + int4range(1,9)
int4range(8,null) * int4range(1,9)
int4range(8,null) - int4range(1,9)
int4range(8,null) @> int4range(null,null)
int4range(8,null) <@ int4range(null,null)
int4range(8,null) && int4range(null,null)
int4range(8,null) << int4range(null,null)
int4range(8,null) >> int4range(null,null)
int4range(8,null) &< int4range(null,null)
int4range(8,null) &> int4range(null,null)
int4range(8,null) -|- int4range(null,null)
int4range(8,null) < int4range(null,null)
int4range(8,null) = int4range(null,null)
int4range(8,null) + int4range(null,null)
int4range(8,null) * int4range(null,null)
int4range(8,null) - int4range(null,null)
'empty'::int4range @> int4range(1,5)
'empty'::int4range <@ int4range(1,5)
'empty'::int4range && int4range(1,5)
'empty'::int4range << int4range(1,5)
'empty'::int4range >> int4range(1,5)
'empty'::int4range &< int4range(1,5)
'empty'::int4range &> int4range(1,5)
'empty'::int4range -|- int4range(1,5)
'empty'::int4range < int4range(1,5)
'empty'::int4range = int4range(1,5)
'empty'::int4range + int4range(1,5)
'empty'::int4range * int4range(1,5)
'empty'::int4range - int4range(1,5)
'empty'::int4range @> int4range(5,9)
'empty'::int4range <@ int4range(5,9)
'empty'::int4range && int4range(5,9)
'empty'::int4range << int4range(5,9)
'empty'::int4range >> int4range(5,9)
'empty'::int4range &< int4range(5,9)
'empty'::int4range &> int4range(5,9)
'empty'::int4range -|- int4range(5,9)
'empty'::int4range < int4range(5,9)
'empty'::int4range = int4range(5,9)
'empty'::int4range + int4range(5,9)
'empty'::int4range * int4range(5,9)
'empty'::int4range - int4range(5,9)
'empty'::int4range @> int4range(3,7)
'empty'::int4range <@ int4range(3,7)
'empty'::int4range && int4range(3,7)
'empty'::int4range << int4range(3,7)
'empty'::int4range >> int4range(3,7)
'empty'::int4range &< int4range(3,7)
'empty'::int4range &> int4range(3,7)
'empty'::int4range -|- int4range(3,7)
'empty'::int4range < int4range(3,7)
'empty'::int4range = int4range(3,7)
'empty'::int4range + int4range(3,7)
'empty'::int4range * int4range(3,7)
'empty'::int4range - int4range(3,7)
'empty'::int4range @> int4range(null,4)
'empty'::int4range <@ int4range(null,4)
'empty'::int4range && int4range(null,4)
'empty'::int4range << int4range(null,4)
'empty'::int4range >> int4range(null,4)
'empty'::int4range &< int4range(null,4)
'empty'::int4range &> int4range(null,4)
'empty'::int4range -|- int4range(null,4)
'empty'::int4range < int4range(null,4)
'empty'::int4range = int4range(null,4)
'empty'::int4range + int4range(null,4)
'empty'::int4range * int4range(null,4)
'empty'::int4range - int4range(null,4)
'empty'::int4range @> int4range(8,null)
'empty'::int4range <@ int4range(8,null)
'empty'::int4range && int4range(8,null)
'empty'::int4range << int4range(8,null)
'empty'::int4range >> int4range(8,null)
'empty'::int4range &< int4range(8,null)
'empty'::int4range &> int4range(8,null)
'empty'::int4range -|- int4range(8,null)
'empty'::int4range < int4range(8,null)
'empty'::int4range = int4range(8,null)
'empty'::int4range + int4range(8,null)
'empty'::int4range * int4range(8,null)
'empty'::int4range - int4range(8,null)
'empty'::int4range @> 'empty'::int4range
'empty'::int4range <@ 'empty'::int4range
'empty'::int4range && 'empty'::int4range
'empty'::int4range << 'empty'::int4range
'empty'::int4range >> 'empty'::int4range
'empty'::int4range &< 'empty'::int4range
'empty'::int4range &> 'empty'::int4range
'empty'::int4range -|- 'empty'::int4range
'empty'::int4range < 'empty'::int4range
'empty'::int4range = 'empty'::int4range
'empty'::int4range + 'empty'::int4range
'empty'::int4range * 'empty'::int4range
'empty'::int4range - 'empty'::int4range
'empty'::int4range @> int4range(1,9)
'empty'::int4range <@ int4range(1,9)
'empty'::int4range && int4range(1,9)
'empty'::int4range << int4range(1,9)
'empty'::int4range >> int4range(1,9)
'empty'::int4range &< int4range(1,9)
'empty'::int4range &> int4range(1,9)
'empty'::int4range -|- int4range(1,9)
'empty'::int4range < int4range(1,9)
'empty'::int4range = int4range(1,9)
'empty'::int4range + int4range(1,9)
'empty'::int4range * int4range(1,9)
'empty'::int4range - int4range(1,9)
'empty'::int4range @> int4range(null,null)
'empty'::int4range <@ int4range(null,null)
'empty'::int4range && int4range(null,null)
'empty'::int4range << int4range(null,null)
'empty'::int4range >> int4range(null,null)
'empty'::int4range &< int4range(null,null)
'empty'::int4range &> int4range(null,null)
'empty'::int4range -|- int4range(null,null)
'empty'::int4range < int4range(null,null)
'empty'::int4range = int4range(null,null)
'empty'::int4range + int4range(null,null)
'empty'::int4range * int4range(null,null)
'empty'::int4range - int4range(null,null)
int4range(1,9) @> int4range(1,5)
int4range(1,9) <@ int4range(1,5)
int4range(1,9) && int4range(1,5)
int4range(1,9) << int4range(1,5)
int4range(1,9) >> int4range(1,5)
int4range(1,9) &< int4range(1,5)
int4range(1,9) &> int4range(1,5)
int4range(1,9) -|- int4range(1,5)
int4range(1,9) < int4range(1,5)
int4range(1,9) = int4range(1,5)
int4range(1,9) + int4range(1,5)
int4range(1,9) * int4range(1,5)
int4range(1,9) - int4range(1,5)
int4range(1,9) @> int4range(5,9)
int4range(1,9) <@ int4range(5,9)
int4range(1,9) && int4range(5,9)
int4range(1,9) << int4range(5,9)
int4range(1,9) >> int4range(5,9)
int4range(1,9) &< int4range(5,9)
int4range(1,9) &> int4range(5,9)
int4range(1,9) -|- int4range(5,9)
int4range(1,9) < int4range(5,9)
int4range(1,9) = int4range(5,9)
int4range(1,9) + int4range(5,9)
int4range(1,9) * int4range(5,9)
int4range(1,9) - int4range(5,9)
int4range(1,9) @> int4range(3,7)
int4range(1,9) <@ int4range(3,7)
int4range(1,9) && int4range(3,7)
int4range(1,9) << int4range(3,7)
int4range(1,9) >> int4range(3,7)
int4range(1,9) &< int4range(3,7)
int4range(1,9) &> int4range(3,7)
int4range(1,9) -|- int4range(3,7)
int4range(1,9) < int4range(3,7)
int4range(1,9) = int4range(3,7)
int4range(1,9) + int4range(3,7)
int4range(1,9) * int4range(3,7)
int4range(1,9) - int4range(3,7)
int4range(1,9) @> int4range(null,4)
int4range(1,9) <@ int4range(null,4)
int4range(1,9) && int4range(null,4)
int4range(1,9) << int4range(null,4)
int4range(1,9) >> int4range(null,4)
int4range(1,9) &< int4range(null,4)
int4range(1,9) &> int4range(null,4)
int4range(1,9) -|- int4range(null,4)
int4range(1,9) < int4range(null,4)
int4range(1,9) = int4range(null,4)
int4range(1,9) + int4range(null,4)
int4range(1,9) * int4range(null,4)
int4range(1,9) - int4range(null,4)
int4range(1,9) @> int4range(8,null)
int4range(1,9) <@ int4range(8,null)
int4range(1,9) && int4range(8,null)
int4range(1,9) << int4range(8,null)
int4range(1,9) >> int4range(8,null)
int4range(1,9) &< int4range(8,null)
int4range(1,9) &> int4range(8,null)
int4range(1,9) -|- int4range(8,null)
int4range(1,9) < int4range(8,null)
int4range(1,9) = int4range(8,null)
int4range(1,9) + int4range(8,null)
int4range(1,9) * int4range(8,null)
int4range(1,9) - int4range(8,null)
int4range(1,9) @> 'empty'::int4range
int4range(1,9) <@ 'empty'::int4range
int4range(1,9) && 'empty'::int4range
int4range(1,9) << 'empty'::int4range
int4range(1,9) >> 'empty'::int4range
int4range(1,9) &< 'empty'::int4range
int4range(1,9) &> 'empty'::int4range
int4range(1,9) -|- 'empty'::int4range
int4range(1,9) < 'empty'::int4range
int4range(1,9) = 'empty'::int4range
int4range(1,9) + 'empty'::int4range
int4range(1,9) * 'empty'::int4range
int4range(1,9) - 'empty'::int4range
int4range(1,9) @> int4range(1,9)
int4range(1,9) <@ int4range(1,9)
int4range(1,9) && int4range(1,9)
int4range(1,9) << int4range(1,9)
int4range(1,9) >> int4range(1,9)
int4range(1,9) &< int4range(1,9)
int4range(1,9) &> int4range(1,9)
int4range(1,9) -|- int4range(1,9)
int4range(1,9) < int4range(1,9)
int4range(1,9) = int4range(1,9)
int4range(1,9) + int4range(1,9)
int4range(1,9) * int4range(1,9)
int4range(1,9) - int4range(1,9)
int4range(1,9) @> int4range(null,null)
int4range(1,9) <@ int4range(null,null)
int4range(1,9) && int4range(null,null)
int4range(1,9) << int4range(null,null)
int4range(1,9) >> int4range(null,null)
int4range(1,9) &< int4range(null,null)
int4range(1,9) &> int4range(null,null)
int4range(1,9) -|- int4range(null,null)
int4range(1,9) < int4range(null,null)
int4range(1,9) = int4range(null,null)
int4range(1,9) + int4range(null,null)
int4range(1,9) * int4range(null,null)
int4range(1,9) - int4range(null,null)
int4range(null,null) @> int4range(1,5)
int4range(null,null) <@ int4range(1,5)
int4range(null,null) && int4range(1,5)
int4range(null,null) << int4range(1,5)
int4range(null,null) >> int4range(1,5)
int4range(null,null) &< int4range(1,5)
int4range(null,null) &> int4range(1,5)
int4range(null,null) -|- int4range(1,5)
int4range(null,null) < int4range(1,5)
int4range(null,null) = int4range(1,5)
int4range(null,null) + int4range(1,5)
int4range(null,null) * int4range(1,5)
int4range(null,null) - int4range(1,5)
int4range(null,null) @> int4range(5,9)
int4range(null,null) <@ int4range(5,9)
int4range(null,null) && int4range(5,9)
int4range(null,null) << int4range(5,9)
int4range(null,null) >> int4range(5,9)
int4range(null,null) &< int4range(5,9)
int4range(null,null) &> int4range(5,9)
int4range(null,null) -|- int4range(5,9)
int4range(null,null) < int4range(5,9)
int4range(null,null) = int4range(5,9)
int4range(null,null) + int4range(5,9)
int4range(null,null) * int4range(5,9)
int4range(null,null) - int4range(5,9)
int4range(null,null) @> int4range(3,7)
int4range(null,null) <@ int4range(3,7)
int4range(null,null) && int4range(3,7)
int4range(null,null) << int4range(3,7)
int4range(null,null) >> int4range(3,7)
int4range(null,null) &< int4range(3,7)
int4range(null,null) &> int4range(3,7)
int4range(null,null) -|- int4range(3,7)
int4range(null,null) < int4range(3,7)
int4range(null,null) = int4range(3,7)
int4range(null,null) + int4range(3,7)
int4range(null,null) * int4range(3,7)
int4range(null,null) - int4range(3,7)
int4range(null,null) @> int4range(null,4)
int4range(null,null) <@ int4range(null,4)
int4range(null,null) && int4range(null,4)
int4range(null,null) << int4range(null,4)
int4range(null,null) >> int4range(null,4)
int4range(null,null) &< int4range(null,4)
int4range(null,null) &> int4range(null,4)
int4range(null,null) -|- int4range(null,4)
int4range(null,null) < int4range(null,4)
int4range(null,null) = int4range(null,4)
int4range(null,null) + int4range(null,4)
int4range(null,null) * int4range(null,4)
int4range(null,null) - int4range(null,4)
int4range(null,null) @> int4range(8,null)
int4range(null,null) <@ int4range(8,null)
int4range(null,null) && int4range(8,null)
int4range(null,null) << int4range(8,null)
int4range(null,null) >> int4range(8,null)
int4range(null,null) &< int4range(8,null)
int4range(null,null) &> int4range(8,null)
int4range(null,null) -|- int4range(8,null)
int4range(null,null) < int4range(8,null)
int4range(null,null) = int4range(8,null)
int4range(null,null) + int4range(8,null)
int4range(null,null) * int4range(8,null)
int4range(null,null) - int4range(8,null)
int4range(null,null) @> 'empty'::int4range
int4range(null,null) <@ 'empty'::int4range
int4range(null,null) && 'empty'::int4range
int4range(null,null) << 'empty'::int4range
int4range(null,null) >> 'empty'::int4range
int4range(null,null) &< 'empty'::int4range
int4range(null,null) &> 'empty'::int4range
int4range(null,null) -|- 'empty'::int4range
int4range(null,null) < 'empty'::int4range
int4range(null,null) = 'empty'::int4range
int4range(null,null) + 'empty'::int4range
int4range(null,null) * 'empty'::int4range
int4range(null,null) - 'empty'::int4range
int4range(null,null) @> int4range(1,9)
int4range(null,null) <@ int4range(1,9)
int4range(null,null) && int4range(1,9)
int4range(null,null) << int4range(1,9)
int4range(null,null) >> int4range(1,9)
int4range(null,null) &< int4range(1,9)
int4range(null,null) &> int4range(1,9)
int4range(null,null) -|- int4range(1,9)
int4range(null,null) < int4range(1,9)
int4range(null,null) = int4range(1,9)
int4range(null,null) + int4range(1,9)
int4range(null,null) * int4range(1,9)
int4range(null,null) - int4range(1,9)
int4range(null,null) @> int4range(null,null)
int4range(null,null) <@ int4range(null,null)
int4range(null,null) && int4range(null,null)
int4range(null,null) << int4range(null,null)
int4range(null,null) >> int4range(null,null)
int4range(null,null) &< int4range(null,null)
int4range(null,null) &> int4range(null,null)
int4range(null,null) -|- int4range(null,null)
int4range(null,null) < int4range(null,null)
int4range(null,null) = int4range(null,null)
int4range(null,null) + int4range(null,null)
int4range(null,null) * int4range(null,null)
int4range(null,null) - int4range(null,null)
numrange(1,5,'[]') @> numrange(1,5,'[]')
numrange(1,5,'[]') <@ numrange(1,5,'[]')
numrange(1,5,'[]') && numrange(1,5,'[]')
numrange(1,5,'[]') << numrange(1,5,'[]')
numrange(1,5,'[]') >> numrange(1,5,'[]')
numrange(1,5,'[]') &< numrange(1,5,'[]')
numrange(1,5,'[]') &> numrange(1,5,'[]')
numrange(1,5,'[]') -|- numrange(1,5,'[]')
numrange(1,5,'[]') < numrange(1,5,'[]')
numrange(1,5,'[]') = numrange(1,5,'[]')
numrange(1,5,'[]') + numrange(1,5,'[]')
numrange(1,5,'[]') * numrange(1,5,'[]')
numrange(1,5,'[]') - numrange(1,5,'[]')
numrange(1,5,'[]') @> numrange(5,9,'(]')
numrange(1,5,'[]') <@ numrange(5,9,'(]')
numrange(1,5,'[]') && numrange(5,9,'(]')
numrange(1,5,'[]') << numrange(5,9,'(]')
numrange(1,5,'[]') >> numrange(5,9,'(]')
numrange(1,5,'[]') &< numrange(5,9,'(]')
numrange(1,5,'[]') &> numrange(5,9,'(]')
numrange(1,5,'[]') -|- numrange(5,9,'(]')
numrange(1,5,'[]') < numrange(5,9,'(]')
numrange(1,5,'[]') = numrange(5,9,'(]')
numrange(1,5,'[]') + numrange(5,9,'(]')
numrange(1,5,'[]') * numrange(5,9,'(]')
numrange(1,5,'[]') - numrange(5,9,'(]')
numrange(1,5,'[]') @> numrange(5,9)
numrange(1,5,'[]') <@ numrange(5,9)
numrange(1,5,'[]') && numrange(5,9)
numrange(1,5,'[]') << numrange(5,9)
numrange(1,5,'[]') >> numrange(5,9)
numrange(1,5,'[]') &< numrange(5,9)
numrange(1,5,'[]') &> numrange(5,9)
numrange(1,5,'[]') -|- numrange(5,9)
numrange(1,5,'[]') < numrange(5,9)
numrange(1,5,'[]') = numrange(5,9)
numrange(1,5,'[]') + numrange(5,9)
numrange(1,5,'[]') * numrange(5,9)
numrange(1,5,'[]') - numrange(5,9)
numrange(1,5,'[]') @> 'empty'::numrange
numrange(1,5,'[]') <@ 'empty'::numrange
numrange(1,5,'[]') && 'empty'::numrange
numrange(1,5,'[]') << 'empty'::numrange
numrange(1,5,'[]') >> 'empty'::numrange
numrange(1,5,'[]') &< 'empty'::numrange
numrange(1,5,'[]') &> 'empty'::numrange
numrange(1,5,'[]') -|- 'empty'::numrange
numrange(1,5,'[]') < 'empty'::numrange
numrange(1,5,'[]') = 'empty'::numrange
numrange(1,5,'[]') + 'empty'::numrange
numrange(1,5,'[]') * 'empty'::numrange
numrange(1,5,'[]') - 'empty'::numrange
numrange(1,5,'[]') @> numrange(2,3,'()')
numrange(1,5,'[]') <@ numrange(2,3,'()')
numrange(1,5,'[]') && numrange(2,3,'()')
numrange(1,5,'[]') << numrange(2,3,'()')
numrange(1,5,'[]') >> numrange(2,3,'()')
numrange(1,5,'[]') &< numrange(2,3,'()')
numrange(1,5,'[]') &> numrange(2,3,'()')
numrange(1,5,'[]') -|- numrange(2,3,'()')
numrange(1,5,'[]') < numrange(2,3,'()')
numrange(1,5,'[]') = numrange(2,3,'()')
numrange(1,5,'[]') + numrange(2,3,'()')
numrange(1,5,'[]') * numrange(2,3,'()')
numrange(1,5,'[]') - numrange(2,3,'()')
numrange(1,5,'[]') @> numrange(null,2,'[]')
numrange(1,5,'[]') <@ numrange(null,2,'[]')
numrange(1,5,'[]') && numrange(null,2,'[]')
numrange(1,5,'[]') << numrange(null,2,'[]')
numrange(1,5,'[]') >> numrange(null,2,'[]')
numrange(1,5,'[]') &< numrange(null,2,'[]')
numrange(1,5,'[]') &> numrange(null,2,'[]')
numrange(1,5,'[]') -|- numrange(null,2,'[]')
numrange(1,5,'[]') < numrange(null,2,'[]')
numrange(1,5,'[]') = numrange(null,2,'[]')
numrange(1,5,'[]') + numrange(null,2,'[]')
numrange(1,5,'[]') * numrange(null,2,'[]')
numrange(1,5,'[]') - numrange(null,2,'[]')
numrange(5,9,'(]') @> numrange(1,5,'[]')
numrange(5,9,'(]') <@ numrange(1,5,'[]')
numrange(5,9,'(]') && numrange(1,5,'[]')
numrange(5,9,'(]') << numrange(1,5,'[]')
numrange(5,9,'(]') >> numrange(1,5,'[]')
numrange(5,9,'(]') &< numrange(1,5,'[]')
numrange(5,9,'(]') &> numrange(1,5,'[]')
numrange(5,9,'(]') -|- numrange(1,5,'[]')
numrange(5,9,'(]') < numrange(1,5,'[]')
numrange(5,9,'(]') = numrange(1,5,'[]')
numrange(5,9,'(]') + numrange(1,5,'[]')
numrange(5,9,'(]') * numrange(1,5,'[]')
numrange(5,9,'(]') - numrange(1,5,'[]')
numrange(5,9,'(]') @> numrange(5,9,'(]')
numrange(5,9,'(]') <@ numrange(5,9,'(]')
numrange(5,9,'(]') && numrange(5,9,'(]')
numrange(5,9,'(]') << numrange(5,9,'(]')
numrange(5,9,'(]') >> numrange(5,9,'(]')
numrange(5,9,'(]') &< numrange(5,9,'(]')
numrange(5,9,'(]') &> numrange(5,9,'(]')
numrange(5,9,'(]') -|- numrange(5,9,'(]')
numrange(5,9,'(]') < numrange(5,9,'(]')
numrange(5,9,'(]') = numrange(5,9,'(]')
numrange(5,9,'(]') + numrange(5,9,'(]')
numrange(5,9,'(]') * numrange(5,9,'(]')
numrange(5,9,'(]') - numrange(5,9,'(]')
numrange(5,9,'(]') @> numrange(5,9)
numrange(5,9,'(]') <@ numrange(5,9)
numrange(5,9,'(]') && numrange(5,9)
numrange(5,9,'(]') << numrange(5,9)
numrange(5,9,'(]') >> numrange(5,9)
numrange(5,9,'(]') &< numrange(5,9)
numrange(5,9,'(]') &> numrange(5,9)
numrange(5,9,'(]') -|- numrange(5,9)
numrange(5,9,'(]') < numrange(5,9)
numrange(5,9,'(]') = numrange(5,9)
numrange(5,9,'(]') + numrange(5,9)
numrange(5,9,'(]') * numrange(5,9)
numrange(5,9,'(]') - numrange(5,9)
numrange(5,9,'(]') @> 'empty'::numrange
numrange(5,9,'(]') <@ 'empty'::numrange
numrange(5,9,'(]') && 'empty'::numrange
numrange(5,9,'(]') << 'empty'::numrange
numrange(5,9,'(]') >> 'empty'::numrange
numrange(5,9,'(]') &< 'empty'::numrange
numrange(5,9,'(]') &> 'empty'::numrange
numrange(5,9,'(]') -|- 'empty'::numrange
numrange(5,9,'(]') < 'empty'::numrange
numrange(5,9,'(]') = 'empty'::numrange
numrange(5,9,'(]') + 'empty'::numrange
numrange(5,9,'(]') * 'empty'::numrange
numrange(5,9,'(]') - 'empty'::numrange
numrange(5,9,'(]') @> numrange(2,3,'()')
numrange(5,9,'(]') <@ numrange(2,3,'()')
numrange(5,9,'(]') && numrange(2,3,'()')
numrange(5,9,'(]') << numrange(2,3,'()')
numrange(5,9,'(]') >> numrange(2,3,'()')
numrange(5,9,'(]') &< numrange(2,3,'()')
numrange(5,9,'(]') &> numrange(2,3,'()')
numrange(5,9,'(]') -|- numrange(2,3,'()')
numrange(5,9,'(]') < numrange(2,3,'()')
numrange(5,9,'(]') = numrange(2,3,'()')
numrange(5,9,'(]') + numrange(2,3,'()')
numrange(5,9,'(]') * numrange(2,3,'()')
numrange(5,9,'(]') - numrange(2,3,'()')
numrange(5,9,'(]') @> numrange(null,2,'[]')
numrange(5,9,'(]') <@ numrange(null,2,'[]')
numrange(5,9,'(]') && numrange(null,2,'[]')
numrange(5,9,'(]') << numrange(null,2,'[]')
numrange(5,9,'(]') >> numrange(null,2,'[]')
numrange(5,9,'(]') &< numrange(null,2,'[]')
numrange(5,9,'(]') &> numrange(null,2,'[]')
numrange(5,9,'(]') -|- numrange(null,2,'[]')
numrange(5,9,'(]') < numrange(null,2,'[]')
numrange(5,9,'(]') = numrange(null,2,'[]')
numrange(5,9,'(]') + numrange(null,2,'[]')
numrange(5,9,'(]') * numrange(null,2,'[]')
numrange(5,9,'(]') - numrange(null,2,'[]')
numrange(5,9) @> numrange(1,5,'[]')
numrange(5,9) <@ numrange(1,5,'[]')
numrange(5,9) && numrange(1,5,'[]')
numrange(5,9) << numrange(1,5,'[]')
numrange(5,9) >> numrange(1,5,'[]')
numrange(5,9) &< numrange(1,5,'[]')
numrange(5,9) &> numrange(1,5,'[]')
numrange(5,9) -|- numrange(1,5,'[]')
numrange(5,9) < numrange(1,5,'[]')
numrange(5,9) = numrange(1,5,'[]')
numrange(5,9) + numrange(1,5,'[]')
numrange(5,9) * numrange(1,5,'[]')
numrange(5,9) - numrange(1,5,'[]')
numrange(5,9) @> numrange(5,9,'(]')
numrange(5,9) <@ numrange(5,9,'(]')
numrange(5,9) && numrange(5,9,'(]')
numrange(5,9) << numrange(5,9,'(]')
numrange(5,9) >> numrange(5,9,'(]')
numrange(5,9) &< numrange(5,9,'(]')
numrange(5,9) &> numrange(5,9,'(]')
numrange(5,9) -|- numrange(5,9,'(]')
numrange(5,9) < numrange(5,9,'(]')
numrange(5,9) = numrange(5,9,'(]')
numrange(5,9) + numrange(5,9,'(]')
numrange(5,9) * numrange(5,9,'(]')
numrange(5,9) - numrange(5,9,'(]')
numrange(5,9) @> numrange(5,9)
numrange(5,9) <@ numrange(5,9)
numrange(5,9) && numrange(5,9)
numrange(5,9) << numrange(5,9)
numrange(5,9) >> numrange(5,9)
numrange(5,9) &< numrange(5,9)
numrange(5,9) &> numrange(5,9)
numrange(5,9) -|- numrange(5,9)
numrange(5,9) < numrange(5,9)
numrange(5,9) = numrange(5,9)
numrange(5,9) + numrange(5,9)
numrange(5,9) * numrange(5,9)
numrange(5,9) - numrange(5,9)
numrange(5,9) @> 'empty'::numrange
numrange(5,9) <@ 'empty'::numrange
numrange(5,9) && 'empty'::numrange
numrange(5,9) << 'empty'::numrange
numrange(5,9) >> 'empty'::numrange
numrange(5,9) &< 'empty'::numrange
numrange(5,9) &> 'empty'::numrange
numrange(5,9) -|- 'empty'::numrange
numrange(5,9) < 'empty'::numrange
numrange(5,9) = 'empty'::numrange
numrange(5,9) + 'empty'::numrange
numrange(5,9) * 'empty'::numrange
numrange(5,9) - 'empty'::numrange
numrange(5,9) @> numrange(2,3,'()')
numrange(5,9) <@ numrange(2,3,'()')
numrange(5,9) && numrange(2,3,'()')
numrange(5,9) << numrange(2,3,'()')
numrange(5,9) >> numrange(2,3,'()')
numrange(5,9) &< numrange(2,3,'()')
numrange(5,9) &> numrange(2,3,'()')
numrange(5,9) -|- numrange(2,3,'()')
numrange(5,9) < numrange(2,3,'()')
numrange(5,9) = numrange(2,3,'()')
numrange(5,9) + numrange(2,3,'()')
numrange(5,9) * numrange(2,3,'()')
numrange(5,9) - numrange(2,3,'()')
numrange(5,9) @> numrange(null,2,'[]')
numrange(5,9) <@ numrange(null,2,'[]')
numrange(5,9) && numrange(null,2,'[]')
numrange(5,9) << numrange(null,2,'[]')
numrange(5,9) >> numrange(null,2,'[]')
numrange(5,9) &< numrange(null,2,'[]')
numrange(5,9) &> numrange(null,2,'[]')
numrange(5,9) -|- numrange(null,2,'[]')
numrange(5,9) < numrange(null,2,'[]')
numrange(5,9) = numrange(null,2,'[]')
numrange(5,9) + numrange(null,2,'[]')
numrange(5,9) * numrange(null,2,'[]')
numrange(5,9) - numrange(null,2,'[]')
'empty'::numrange @> numrange(1,5,'[]')
'empty'::numrange <@ numrange(1,5,'[]')
'empty'::numrange && numrange(1,5,'[]')
'empty'::numrange << numrange(1,5,'[]')
'empty'::numrange >> numrange(1,5,'[]')
'empty'::numrange &< numrange(1,5,'[]')
'empty'::numrange &> numrange(1,5,'[]')
'empty'::numrange -|- numrange(1,5,'[]')
'empty'::numrange < numrange(1,5,'[]')
'empty'::numrange = numrange(1,5,'[]')
'empty'::numrange + numrange(1,5,'[]')
'empty'::numrange * numrange(1,5,'[]')
'empty'::numrange - numrange(1,5,'[]')
'empty'::numrange @> numrange(5,9,'(]')
'empty'::numrange <@ numrange(5,9,'(]')
'empty'::numrange && numrange(5,9,'(]')
'empty'::numrange << numrange(5,9,'(]')
'empty'::numrange >> numrange(5,9,'(]')
'empty'::numrange &< numrange(5,9,'(]')
'empty'::numrange &> numrange(5,9,'(]')
'empty'::numrange -|- numrange(5,9,'(]')
'empty'::numrange < numrange(5,9,'(]')
'empty'::numrange = numrange(5,9,'(]')
'empty'::numrange + numrange(5,9,'(]')
'empty'::numrange * numrange(5,9,'(]')
'empty'::numrange - numrange(5,9,'(]')
'empty'::numrange @> numrange(5,9)
'empty'::numrange <@ numrange(5,9)
'empty'::numrange && numrange(5,9)
'empty'::numrange << numrange(5,9)
'empty'::numrange >> numrange(5,9)
'empty'::numrange &< numrange(5,9)
'empty'::numrange &> numrange(5,9)
'empty'::numrange -|- numrange(5,9)
'empty'::numrange < numrange(5,9)
'empty'::numrange = numrange(5,9)
'empty'::numrange + numrange(5,9)
'empty'::numrange * numrange(5,9)
'empty'::numrange - numrange(5,9)
'empty'::numrange @> 'empty'::numrange
'empty'::numrange <@ 'empty'::numrange
'empty'::numrange && 'empty'::numrange
'empty'::numrange << 'empty'::numrange
'empty'::numrange >> 'empty'::numrange
'empty'::numrange &< 'empty'::numrange
'empty'::numrange &> 'empty'::numrange
'empty'::numrange -|- 'empty'::numrange
'empty'::numrange < 'empty'::numrange
'empty'::numrange = 'empty'::numrange
'empty'::numrange + 'empty'::numrange
'empty'::numrange * 'empty'::numrange
'empty'::numrange - 'empty'::numrange
'empty'::numrange @> numrange(2,3,'()')
'empty'::numrange <@ numrange(2,3,'()')
'empty'::numrange && numrange(2,3,'()')
'empty'::numrange << numrange(2,3,'()')
'empty'::numrange >> numrange(2,3,'()')
'empty'::numrange &< numrange(2,3,'()')
'empty'::numrange &> numrange(2,3,'()')
'empty'::numrange -|- numrange(2,3,'()')
'empty'::numrange < numrange(2,3,'()')
'empty'::numrange = numrange(2,3,'()')
'empty'::numrange + numrange(2,3,'()')
'empty'::numrange * numrange(2,3,'()')
'empty'::numrange - numrange(2,3,'()')
'empty'::numrange @> numrange(null,2,'[]')
'empty'::numrange <@ numrange(null,2,'[]')
'empty'::numrange && numrange(null,2,'[]')
'empty'::numrange << numrange(null,2,'[]')
'empty'::numrange >> numrange(null,2,'[]')
'empty'::numrange &< numrange(null,2,'[]')
'empty'::numrange &> numrange(null,2,'[]')
'empty'::numrange -|- numrange(null,2,'[]')
'empty'::numrange < numrange(null,2,'[]')
'empty'::numrange = numrange(null,2,'[]')
'empty'::numrange + numrange(null,2,'[]')
'empty'::numrange * numrange(null,2,'[]')
'empty'::numrange - numrange(null,2,'[]')
numrange(2,3,'()') @> numrange(1,5,'[]')
numrange(2,3,'()') <@ numrange(1,5,'[]')
numrange(2,3,'()') && numrange(1,5,'[]')
numrange(2,3,'()') << numrange(1,5,'[]')
numrange(2,3,'()') >> numrange(1,5,'[]')
numrange(2,3,'()') &< numrange(1,5,'[]')
numrange(2,3,'()') &> numrange(1,5,'[]')
numrange(2,3,'()') -|- numrange(1,5,'[]')
numrange(2,3,'()') < numrange(1,5,'[]')
numrange(2,3,'()') = numrange(1,5,'[]')
numrange(2,3,'()') + numrange(1,5,'[]')
numrange(2,3,'()') * numrange(1,5,'[]')
numrange(2,3,'()') - numrange(1,5,'[]')
numrange(2,3,'()') @> numrange(5,9,'(]')
numrange(2,3,'()') <@ numrange(5,9,'(]')
numrange(2,3,'()') && numrange(5,9,'(]')
numrange(2,3,'()') << numrange(5,9,'(]')
numrange(2,3,'()') >> numrange(5,9,'(]')
numrange(2,3,'()') &< numrange(5,9,'(]')
numrange(2,3,'()') &> numrange(5,9,'(]')
numrange(2,3,'()') -|- numrange(5,9,'(]')
numrange(2,3,'()') < numrange(5,9,'(]')
numrange(2,3,'()') = numrange(5,9,'(]')
numrange(2,3,'()') + numrange(5,9,'(]')
numrange(2,3,'()') * numrange(5,9,'(]')
numrange(2,3,'()') - numrange(5,9,'(]')
numrange(2,3,'()') @> numrange(5,9)
numrange(2,3,'()') <@ numrange(5,9)
numrange(2,3,'()') && numrange(5,9)
numrange(2,3,'()') << numrange(5,9)
numrange(2,3,'()') >> numrange(5,9)
numrange(2,3,'()') &< numrange(5,9)
numrange(2,3,'()') &> numrange(5,9)
numrange(2,3,'()') -|- numrange(5,9)
numrange(2,3,'()') < numrange(5,9)
numrange(2,3,'()') = numrange(5,9)
numrange(2,3,'()') + numrange(5,9)
numrange(2,3,'()') * numrange(5,9)
numrange(2,3,'()') - numrange(5,9)
numrange(2,3,'()') @> 'empty'::numrange
numrange(2,3,'()') <@ 'empty'::numrange
numrange(2,3,'()') && 'empty'::numrange
numrange(2,3,'()') << 'empty'::numrange
numrange(2,3,'()') >> 'empty'::numrange
numrange(2,3,'()') &< 'empty'::numrange
numrange(2,3,'()') &> 'empty'::numrange
numrange(2,3,'()') -|- 'empty'::numrange
numrange(2,3,'()') < 'empty'::numrange
numrange(2,3,'()') = 'empty'::numrange
numrange(2,3,'()') + 'empty'::numrange
numrange(2,3,'()') * 'empty'::numrange
numrange(2,3,'()') - 'empty'::numrange
numrange(2,3,'()') @> numrange(2,3,'()')
numrange(2,3,'()') <@ numrange(2,3,'()')
numrange(2,3,'()') && numrange(2,3,'()')
numrange(2,3,'()') << numrange(2,3,'()')
numrange(2,3,'()') >> numrange(2,3,'()')
numrange(2,3,'()') &< numrange(2,3,'()')
numrange(2,3,'()') &> numrange(2,3,'()')
numrange(2,3,'()') -|- numrange(2,3,'()')
numrange(2,3,'()') < numrange(2,3,'()')
numrange(2,3,'()') = numrange(2,3,'()')
numrange(2,3,'()') + numrange(2,3,'()')
numrange(2,3,'()') * numrange(2,3,'()')
numrange(2,3,'()') - numrange(2,3,'()')
numrange(2,3,'()') @> numrange(null,2,'[]')
numrange(2,3,'()') <@ numrange(null,2,'[]')
numrange(2,3,'()') && numrange(null,2,'[]')
numrange(2,3,'()') << numrange(null,2,'[]')
numrange(2,3,'()') >> numrange(null,2,'[]')
numrange(2,3,'()') &< numrange(null,2,'[]')
numrange(2,3,'()') &> numrange(null,2,'[]')
numrange(2,3,'()') -|- numrange(null,2,'[]')
numrange(2,3,'()') < numrange(null,2,'[]')
numrange(2,3,'()') = numrange(null,2,'[]')
numrange(2,3,'()') + numrange(null,2,'[]')
numrange(2,3,'()') * numrange(null,2,'[]')
numrange(2,3,'()') - numrange(null,2,'[]')
numrange(null,2,'[]') @> numrange(1,5,'[]')
numrange(null,2,'[]') <@ numrange(1,5,'[]')
numrange(null,2,'[]') && numrange(1,5,'[]')
numrange(null,2,'[]') << numrange(1,5,'[]')
numrange(null,2,'[]') >> numrange(1,5,'[]')
numrange(null,2,'[]') &< numrange(1,5,'[]')
numrange(null,2,'[]') &> numrange(1,5,'[]')
numrange(null,2,'[]') -|- numrange(1,5,'[]')
numrange(null,2,'[]') < numrange(1,5,'[]')
numrange(null,2,'[]') = numrange(1,5,'[]')
numrange(null,2,'[]') + numrange(1,5,'[]')
numrange(null,2,'[]') * numrange(1,5,'[]')
numrange(null,2,'[]') - numrange(1,5,'[]')
numrange(null,2,'[]') @> numrange(5,9,'(]')
numrange(null,2,'[]') <@ numrange(5,9,'(]')
numrange(null,2,'[]') && numrange(5,9,'(]')
numrange(null,2,'[]') << numrange(5,9,'(]')
numrange(null,2,'[]') >> numrange(5,9,'(]')
numrange(null,2,'[]') &< numrange(5,9,'(]')
numrange(null,2,'[]') &> numrange(5,9,'(]')
numrange(null,2,'[]') -|- numrange(5,9,'(]')
numrange(null,2,'[]') < numrange(5,9,'(]')
numrange(null,2,'[]') = numrange(5,9,'(]')
numrange(null,2,'[]') + numrange(5,9,'(]')
numrange(null,2,'[]') * numrange(5,9,'(]')
numrange(null,2,'[]') - numrange(5,9,'(]')
numrange(null,2,'[]') @> numrange(5,9)
numrange(null,2,'[]') <@ numrange(5,9)
numrange(null,2,'[]') && numrange(5,9)
numrange(null,2,'[]') << numrange(5,9)
numrange(null,2,'[]') >> numrange(5,9)
numrange(null,2,'[]') &< numrange(5,9)
numrange(null,2,'[]') &> numrange(5,9)
numrange(null,2,'[]') -|- numrange(5,9)
numrange(null,2,'[]') < numrange(5,9)
numrange(null,2,'[]') = numrange(5,9)
numrange(null,2,'[]') + numrange(5,9)
numrange(null,2,'[]') * numrange(5,9)
numrange(null,2,'[]') - numrange(5,9)
numrange(null,2,'[]') @> 'empty'::numrange
numrange(null,2,'[]') <@ 'empty'::numrange
numrange(null,2,'[]') && 'empty'::numrange
numrange(null,2,'[]') << 'empty'::numrange
numrange(null,2,'[]') >> 'empty'::numrange
numrange(null,2,'[]') &< 'empty'::numrange
numrange(null,2,'[]') &> 'empty'::numrange
numrange(null,2,'[]') -|- 'empty'::numrange
numrange(null,2,'[]') < 'empty'::numrange
numrange(null,2,'[]') = 'empty'::numrange
numrange(null,2,'[]') + 'empty'::numrange
numrange(null,2,'[]') * 'empty'::numrange
numrange(null,2,'[]') - 'empty'::numrange
numrange(null,2,'[]') @> numrange(2,3,'()')
numrange(null,2,'[]') <@ numrange(2,3,'()')
numrange(null,2,'[]') && numrange(2,3,'()')
numrange(null,2,'[]') << numrange(2,3,'()')
numrange(null,2,'[]') >> numrange(2,3,'()')
numrange(null,2,'[]') &< numrange(2,3,'()')
numrange(null,2,'[]') &> numrange(2,3,'()')
numrange(null,2,'[]') -|- numrange(2,3,'()')
numrange(null,2,'[]') < numrange(2,3,'()')
numrange(null,2,'[]') = numrange(2,3,'()')
numrange(null,2,'[]') + numrange(2,3,'()')
numrange(null,2,'[]') * numrange(2,3,'()')
numrange(null,2,'[]') - numrange(2,3,'()')
numrange(null,2,'[]') @> numrange(null,2,'[]')
numrange(null,2,'[]') <@ numrange(null,2,'[]')
numrange(null,2,'[]') && numrange(null,2,'[]')
numrange(null,2,'[]') << numrange(null,2,'[]')
numrange(null,2,'[]') >> numrange(null,2,'[]')
numrange(null,2,'[]') &< numrange(null,2,'[]')
numrange(null,2,'[]') &> numrange(null,2,'[]')
numrange(null,2,'[]') -|- numrange(null,2,'[]')
numrange(null,2,'[]') < numrange(null,2,'[]')
numrange(null,2,'[]') = numrange(null,2,'[]')
numrange(null,2,'[]') + numrange(null,2,'[]')
numrange(null,2,'[]') * numrange(null,2,'[]')
numrange(null,2,'[]') - numrange(null,2,'[]')
'{}'::int4multirange @> '{}'::int4multirange
'{}'::int4multirange <@ '{}'::int4multirange
'{}'::int4multirange && '{}'::int4multirange
'{}'::int4multirange << '{}'::int4multirange
'{}'::int4multirange >> '{}'::int4multirange
'{}'::int4multirange &< '{}'::int4multirange
'{}'::int4multirange &> '{}'::int4multirange
'{}'::int4multirange -|- '{}'::int4multirange
'{}'::int4multirange < '{}'::int4multirange
'{}'::int4multirange = '{}'::int4multirange
'{}'::int4multirange + '{}'::int4multirange
'{}'::int4multirange * '{}'::int4multirange
'{}'::int4multirange - '{}'::int4multirange
'{}'::int4multirange @> '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange <@ '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange && '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange << '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange >> '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange &< '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange &> '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange -|- '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange < '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange = '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange + '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange * '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange - '{[1,3),[5,9)}'::int4multirange
'{}'::int4multirange @> '{[3,5)}'::int4multirange
'{}'::int4multirange <@ '{[3,5)}'::int4multirange
'{}'::int4multirange && '{[3,5)}'::int4multirange
'{}'::int4multirange << '{[3,5)}'::int4multirange
'{}'::int4multirange >> '{[3,5)}'::int4multirange
'{}'::int4multirange &< '{[3,5)}'::int4multirange
'{}'::int4multirange &> '{[3,5)}'::int4multirange
'{}'::int4multirange -|- '{[3,5)}'::int4multirange
'{}'::int4multirange < '{[3,5)}'::int4multirange
'{}'::int4multirange = '{[3,5)}'::int4multirange
'{}'::int4multirange + '{[3,5)}'::int4multirange
'{}'::int4multirange * '{[3,5)}'::int4multirange
'{}'::int4multirange - '{[3,5)}'::int4multirange
'{}'::int4multirange @> '{(,2),[8,)}'::int4multirange
'{}'::int4multirange <@ '{(,2),[8,)}'::int4multirange
'{}'::int4multirange && '{(,2),[8,)}'::int4multirange
'{}'::int4multirange << '{(,2),[8,)}'::int4multirange
'{}'::int4multirange >> '{(,2),[8,)}'::int4multirange
'{}'::int4multirange &< '{(,2),[8,)}'::int4multirange
'{}'::int4multirange &> '{(,2),[8,)}'::int4multirange
'{}'::int4multirange -|- '{(,2),[8,)}'::int4multirange
'{}'::int4multirange < '{(,2),[8,)}'::int4multirange
'{}'::int4multirange = '{(,2),[8,)}'::int4multirange
'{}'::int4multirange + '{(,2),[8,)}'::int4multirange
'{}'::int4multirange * '{(,2),[8,)}'::int4multirange
'{}'::int4multirange - '{(,2),[8,)}'::int4multirange
'{}'::int4multirange @> int4range(1,5)
int4range(1,5) @> '{}'::int4multirange
'{}'::int4multirange <@ int4range(1,5)
int4range(1,5) <@ '{}'::int4multirange
'{}'::int4multirange && int4range(1,5)
int4range(1,5) && '{}'::int4multirange
'{}'::int4multirange << int4range(1,5)
int4range(1,5) << '{}'::int4multirange
'{}'::int4multirange >> int4range(1,5)
int4range(1,5) >> '{}'::int4multirange
'{}'::int4multirange &< int4range(1,5)
int4range(1,5) &< '{}'::int4multirange
'{}'::int4multirange &> int4range(1,5)
int4range(1,5) &> '{}'::int4multirange
'{}'::int4multirange -|- int4range(1,5)
int4range(1,5) -|- '{}'::int4multirange
'{}'::int4multirange @> int4range(5,9)
int4range(5,9) @> '{}'::int4multirange
'{}'::int4multirange <@ int4range(5,9)
int4range(5,9) <@ '{}'::int4multirange
'{}'::int4multirange && int4range(5,9)
int4range(5,9) && '{}'::int4multirange
'{}'::int4multirange << int4range(5,9)
int4range(5,9) << '{}'::int4multirange
'{}'::int4multirange >> int4range(5,9)
int4range(5,9) >> '{}'::int4multirange
'{}'::int4multirange &< int4range(5,9)
int4range(5,9) &< '{}'::int4multirange
'{}'::int4multirange &> int4range(5,9)
int4range(5,9) &> '{}'::int4multirange
'{}'::int4multirange -|- int4range(5,9)
int4range(5,9) -|- '{}'::int4multirange
'{}'::int4multirange @> int4range(3,7)
int4range(3,7) @> '{}'::int4multirange
'{}'::int4multirange <@ int4range(3,7)
int4range(3,7) <@ '{}'::int4multirange
'{}'::int4multirange && int4range(3,7)
int4range(3,7) && '{}'::int4multirange
'{}'::int4multirange << int4range(3,7)
int4range(3,7) << '{}'::int4multirange
'{}'::int4multirange >> int4range(3,7)
int4range(3,7) >> '{}'::int4multirange
'{}'::int4multirange &< int4range(3,7)
int4range(3,7) &< '{}'::int4multirange
'{}'::int4multirange &> int4range(3,7)
int4range(3,7) &> '{}'::int4multirange
'{}'::int4multirange -|- int4range(3,7)
int4range(3,7) -|- '{}'::int4multirange
'{}'::int4multirange @> int4range(null,4)
int4range(null,4) @> '{}'::int4multirange
'{}'::int4multirange <@ int4range(null,4)
int4range(null,4) <@ '{}'::int4multirange
'{}'::int4multirange && int4range(null,4)
int4range(null,4) && '{}'::int4multirange
'{}'::int4multirange << int4range(null,4)
int4range(null,4) << '{}'::int4multirange
'{}'::int4multirange >> int4range(null,4)
int4range(null,4) >> '{}'::int4multirange
'{}'::int4multirange &< int4range(null,4)
int4range(null,4) &< '{}'::int4multirange
'{}'::int4multirange &> int4range(null,4)
int4range(null,4) &> '{}'::int4multirange
'{}'::int4multirange -|- int4range(null,4)
int4range(null,4) -|- '{}'::int4multirange
'{}'::int4multirange @> int4range(8,null)
int4range(8,null) @> '{}'::int4multirange
'{}'::int4multirange <@ int4range(8,null)
int4range(8,null) <@ '{}'::int4multirange
'{}'::int4multirange && int4range(8,null)
int4range(8,null) && '{}'::int4multirange
'{}'::int4multirange << int4range(8,null)
int4range(8,null) << '{}'::int4multirange
'{}'::int4multirange >> int4range(8,null)
int4range(8,null) >> '{}'::int4multirange
'{}'::int4multirange &< int4range(8,null)
int4range(8,null) &< '{}'::int4multirange
'{}'::int4multirange &> int4range(8,null)
int4range(8,null) &> '{}'::int4multirange
'{}'::int4multirange -|- int4range(8,null)
int4range(8,null) -|- '{}'::int4multirange
'{}'::int4multirange @> 'empty'::int4range
'empty'::int4range @> '{}'::int4multirange
'{}'::int4multirange <@ 'empty'::int4range
'empty'::int4range <@ '{}'::int4multirange
'{}'::int4multirange && 'empty'::int4range
'empty'::int4range && '{}'::int4multirange
'{}'::int4multirange << 'empty'::int4range
'empty'::int4range << '{}'::int4multirange
'{}'::int4multirange >> 'empty'::int4range
'empty'::int4range >> '{}'::int4multirange
'{}'::int4multirange &< 'empty'::int4range
'empty'::int4range &< '{}'::int4multirange
'{}'::int4multirange &> 'empty'::int4range
'empty'::int4range &> '{}'::int4multirange
'{}'::int4multirange -|- 'empty'::int4range
'empty'::int4range -|- '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange <@ '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange && '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange << '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange >> '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &< '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &> '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange -|- '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange < '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange = '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange + '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange * '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange - '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange <@ '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange && '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange << '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange >> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &< '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange -|- '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange < '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange = '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange + '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange * '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange - '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange <@ '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange && '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange << '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange >> '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &< '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &> '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange -|- '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange < '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange = '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange + '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange * '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange - '{[3,5)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange <@ '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange && '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange << '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange >> '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &< '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &> '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange -|- '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange < '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange = '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange + '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange * '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange - '{(,2),[8,)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> int4range(1,5)
int4range(1,5) @> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange <@ int4range(1,5)
int4range(1,5) <@ '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange && int4range(1,5)
int4range(1,5) && '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange << int4range(1,5)
int4range(1,5) << '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange >> int4range(1,5)
int4range(1,5) >> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &< int4range(1,5)
int4range(1,5) &< '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &> int4range(1,5)
int4range(1,5) &> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange -|- int4range(1,5)
int4range(1,5) -|- '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> int4range(5,9)
int4range(5,9) @> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange <@ int4range(5,9)
int4range(5,9) <@ '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange && int4range(5,9)
int4range(5,9) && '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange << int4range(5,9)
int4range(5,9) << '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange >> int4range(5,9)
int4range(5,9) >> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &< int4range(5,9)
int4range(5,9) &< '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &> int4range(5,9)
int4range(5,9) &> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange -|- int4range(5,9)
int4range(5,9) -|- '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> int4range(3,7)
int4range(3,7) @> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange <@ int4range(3,7)
int4range(3,7) <@ '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange && int4range(3,7)
int4range(3,7) && '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange << int4range(3,7)
int4range(3,7) << '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange >> int4range(3,7)
int4range(3,7) >> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &< int4range(3,7)
int4range(3,7) &< '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &> int4range(3,7)
int4range(3,7) &> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange -|- int4range(3,7)
int4range(3,7) -|- '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> int4range(null,4)
int4range(null,4) @> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange <@ int4range(null,4)
int4range(null,4) <@ '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange && int4range(null,4)
int4range(null,4) && '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange << int4range(null,4)
int4range(null,4) << '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange >> int4range(null,4)
int4range(null,4) >> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &< int4range(null,4)
int4range(null,4) &< '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &> int4range(null,4)
int4range(null,4) &> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange -|- int4range(null,4)
int4range(null,4) -|- '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> int4range(8,null)
int4range(8,null) @> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange <@ int4range(8,null)
int4range(8,null) <@ '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange && int4range(8,null)
int4range(8,null) && '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange << int4range(8,null)
int4range(8,null) << '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange >> int4range(8,null)
int4range(8,null) >> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &< int4range(8,null)
int4range(8,null) &< '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &> int4range(8,null)
int4range(8,null) &> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange -|- int4range(8,null)
int4range(8,null) -|- '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> 'empty'::int4range
'empty'::int4range @> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange <@ 'empty'::int4range
'empty'::int4range <@ '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange && 'empty'::int4range
'empty'::int4range && '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange << 'empty'::int4range
'empty'::int4range << '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange >> 'empty'::int4range
'empty'::int4range >> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &< 'empty'::int4range
'empty'::int4range &< '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange &> 'empty'::int4range
'empty'::int4range &> '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange -|- 'empty'::int4range
'empty'::int4range -|- '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange @> '{}'::int4multirange
'{[3,5)}'::int4multirange <@ '{}'::int4multirange
'{[3,5)}'::int4multirange && '{}'::int4multirange
'{[3,5)}'::int4multirange << '{}'::int4multirange
'{[3,5)}'::int4multirange >> '{}'::int4multirange
'{[3,5)}'::int4multirange &< '{}'::int4multirange
'{[3,5)}'::int4multirange &> '{}'::int4multirange
'{[3,5)}'::int4multirange -|- '{}'::int4multirange
'{[3,5)}'::int4multirange < '{}'::int4multirange
'{[3,5)}'::int4multirange = '{}'::int4multirange
'{[3,5)}'::int4multirange + '{}'::int4multirange
'{[3,5)}'::int4multirange * '{}'::int4multirange
'{[3,5)}'::int4multirange - '{}'::int4multirange
'{[3,5)}'::int4multirange @> '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange <@ '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange && '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange << '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange >> '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange &< '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange &> '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange -|- '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange < '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange = '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange + '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange * '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange - '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange @> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange <@ '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange && '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange << '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange >> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &< '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange -|- '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange < '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange = '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange + '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange * '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange - '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange @> '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange <@ '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange && '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange << '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange >> '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange &< '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange &> '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange -|- '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange < '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange = '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange + '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange * '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange - '{(,2),[8,)}'::int4multirange
'{[3,5)}'::int4multirange @> int4range(1,5)
int4range(1,5) @> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange <@ int4range(1,5)
int4range(1,5) <@ '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange && int4range(1,5)
int4range(1,5) && '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange << int4range(1,5)
int4range(1,5) << '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange >> int4range(1,5)
int4range(1,5) >> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &< int4range(1,5)
int4range(1,5) &< '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &> int4range(1,5)
int4range(1,5) &> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange -|- int4range(1,5)
int4range(1,5) -|- '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange @> int4range(5,9)
int4range(5,9) @> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange <@ int4range(5,9)
int4range(5,9) <@ '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange && int4range(5,9)
int4range(5,9) && '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange << int4range(5,9)
int4range(5,9) << '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange >> int4range(5,9)
int4range(5,9) >> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &< int4range(5,9)
int4range(5,9) &< '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &> int4range(5,9)
int4range(5,9) &> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange -|- int4range(5,9)
int4range(5,9) -|- '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange @> int4range(3,7)
int4range(3,7) @> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange <@ int4range(3,7)
int4range(3,7) <@ '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange && int4range(3,7)
int4range(3,7) && '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange << int4range(3,7)
int4range(3,7) << '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange >> int4range(3,7)
int4range(3,7) >> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &< int4range(3,7)
int4range(3,7) &< '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &> int4range(3,7)
int4range(3,7) &> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange -|- int4range(3,7)
int4range(3,7) -|- '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange @> int4range(null,4)
int4range(null,4) @> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange <@ int4range(null,4)
int4range(null,4) <@ '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange && int4range(null,4)
int4range(null,4) && '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange << int4range(null,4)
int4range(null,4) << '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange >> int4range(null,4)
int4range(null,4) >> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &< int4range(null,4)
int4range(null,4) &< '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &> int4range(null,4)
int4range(null,4) &> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange -|- int4range(null,4)
int4range(null,4) -|- '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange @> int4range(8,null)
int4range(8,null) @> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange <@ int4range(8,null)
int4range(8,null) <@ '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange && int4range(8,null)
int4range(8,null) && '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange << int4range(8,null)
int4range(8,null) << '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange >> int4range(8,null)
int4range(8,null) >> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &< int4range(8,null)
int4range(8,null) &< '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &> int4range(8,null)
int4range(8,null) &> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange -|- int4range(8,null)
int4range(8,null) -|- '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange @> 'empty'::int4range
'empty'::int4range @> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange <@ 'empty'::int4range
'empty'::int4range <@ '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange && 'empty'::int4range
'empty'::int4range && '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange << 'empty'::int4range
'empty'::int4range << '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange >> 'empty'::int4range
'empty'::int4range >> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &< 'empty'::int4range
'empty'::int4range &< '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange &> 'empty'::int4range
'empty'::int4range &> '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange -|- 'empty'::int4range
'empty'::int4range -|- '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> '{}'::int4multirange
'{(,2),[8,)}'::int4multirange <@ '{}'::int4multirange
'{(,2),[8,)}'::int4multirange && '{}'::int4multirange
'{(,2),[8,)}'::int4multirange << '{}'::int4multirange
'{(,2),[8,)}'::int4multirange >> '{}'::int4multirange
'{(,2),[8,)}'::int4multirange &< '{}'::int4multirange
'{(,2),[8,)}'::int4multirange &> '{}'::int4multirange
'{(,2),[8,)}'::int4multirange -|- '{}'::int4multirange
'{(,2),[8,)}'::int4multirange < '{}'::int4multirange
'{(,2),[8,)}'::int4multirange = '{}'::int4multirange
'{(,2),[8,)}'::int4multirange + '{}'::int4multirange
'{(,2),[8,)}'::int4multirange * '{}'::int4multirange
'{(,2),[8,)}'::int4multirange - '{}'::int4multirange
'{(,2),[8,)}'::int4multirange @> '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange <@ '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange && '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange << '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange >> '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange &< '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange &> '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange -|- '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange < '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange = '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange + '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange * '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange - '{[1,3),[5,9)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange <@ '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange && '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange << '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange >> '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange &< '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange &> '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange -|- '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange < '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange = '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange + '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange * '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange - '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange <@ '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange && '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange << '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange >> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &< '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange -|- '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange < '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange = '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange + '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange * '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange - '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> int4range(1,5)
int4range(1,5) @> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange <@ int4range(1,5)
int4range(1,5) <@ '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange && int4range(1,5)
int4range(1,5) && '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange << int4range(1,5)
int4range(1,5) << '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange >> int4range(1,5)
int4range(1,5) >> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &< int4range(1,5)
int4range(1,5) &< '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &> int4range(1,5)
int4range(1,5) &> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange -|- int4range(1,5)
int4range(1,5) -|- '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> int4range(5,9)
int4range(5,9) @> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange <@ int4range(5,9)
int4range(5,9) <@ '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange && int4range(5,9)
int4range(5,9) && '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange << int4range(5,9)
int4range(5,9) << '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange >> int4range(5,9)
int4range(5,9) >> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &< int4range(5,9)
int4range(5,9) &< '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &> int4range(5,9)
int4range(5,9) &> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange -|- int4range(5,9)
int4range(5,9) -|- '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> int4range(3,7)
int4range(3,7) @> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange <@ int4range(3,7)
int4range(3,7) <@ '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange && int4range(3,7)
int4range(3,7) && '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange << int4range(3,7)
int4range(3,7) << '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange >> int4range(3,7)
int4range(3,7) >> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &< int4range(3,7)
int4range(3,7) &< '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &> int4range(3,7)
int4range(3,7) &> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange -|- int4range(3,7)
int4range(3,7) -|- '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> int4range(null,4)
int4range(null,4) @> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange <@ int4range(null,4)
int4range(null,4) <@ '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange && int4range(null,4)
int4range(null,4) && '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange << int4range(null,4)
int4range(null,4) << '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange >> int4range(null,4)
int4range(null,4) >> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &< int4range(null,4)
int4range(null,4) &< '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &> int4range(null,4)
int4range(null,4) &> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange -|- int4range(null,4)
int4range(null,4) -|- '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> int4range(8,null)
int4range(8,null) @> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange <@ int4range(8,null)
int4range(8,null) <@ '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange && int4range(8,null)
int4range(8,null) && '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange << int4range(8,null)
int4range(8,null) << '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange >> int4range(8,null)
int4range(8,null) >> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &< int4range(8,null)
int4range(8,null) &< '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &> int4range(8,null)
int4range(8,null) &> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange -|- int4range(8,null)
int4range(8,null) -|- '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> 'empty'::int4range
'empty'::int4range @> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange <@ 'empty'::int4range
'empty'::int4range <@ '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange && 'empty'::int4range
'empty'::int4range && '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange << 'empty'::int4range
'empty'::int4range << '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange >> 'empty'::int4range
'empty'::int4range >> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &< 'empty'::int4range
'empty'::int4range &< '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange &> 'empty'::int4range
'empty'::int4range &> '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange -|- 'empty'::int4range
'empty'::int4range -|- '{(,2),[8,)}'::int4multirange
lower(int4range(1,5))
upper(int4range(1,5))
isempty(int4range(1,5))
lower_inc(int4range(1,5))
upper_inc(int4range(1,5))
lower_inf(int4range(1,5))
upper_inf(int4range(1,5))
lower(int4range(5,9))
upper(int4range(5,9))
isempty(int4range(5,9))
lower_inc(int4range(5,9))
upper_inc(int4range(5,9))
lower_inf(int4range(5,9))
upper_inf(int4range(5,9))
lower(int4range(3,7))
upper(int4range(3,7))
isempty(int4range(3,7))
lower_inc(int4range(3,7))
upper_inc(int4range(3,7))
lower_inf(int4range(3,7))
upper_inf(int4range(3,7))
lower(int4range(null,4))
upper(int4range(null,4))
isempty(int4range(null,4))
lower_inc(int4range(null,4))
upper_inc(int4range(null,4))
lower_inf(int4range(null,4))
upper_inf(int4range(null,4))
lower(int4range(8,null))
upper(int4range(8,null))
isempty(int4range(8,null))
lower_inc(int4range(8,null))
upper_inc(int4range(8,null))
lower_inf(int4range(8,null))
upper_inf(int4range(8,null))
lower('empty'::int4range)
upper('empty'::int4range)
isempty('empty'::int4range)
lower_inc('empty'::int4range)
upper_inc('empty'::int4range)
lower_inf('empty'::int4range)
upper_inf('empty'::int4range)
lower(int4range(1,9))
upper(int4range(1,9))
isempty(int4range(1,9))
lower_inc(int4range(1,9))
upper_inc(int4range(1,9))
lower_inf(int4range(1,9))
upper_inf(int4range(1,9))
lower(int4range(null,null))
upper(int4range(null,null))
isempty(int4range(null,null))
lower_inc(int4range(null,null))
upper_inc(int4range(null,null))
lower_inf(int4range(null,null))
upper_inf(int4range(null,null))
lower(numrange(1,5,'[]'))
upper(numrange(1,5,'[]'))
isempty(numrange(1,5,'[]'))
lower_inc(numrange(1,5,'[]'))
upper_inc(numrange(1,5,'[]'))
lower_inf(numrange(1,5,'[]'))
upper_inf(numrange(1,5,'[]'))
lower(numrange(5,9,'(]'))
upper(numrange(5,9,'(]'))
isempty(numrange(5,9,'(]'))
lower_inc(numrange(5,9,'(]'))
upper_inc(numrange(5,9,'(]'))
lower_inf(numrange(5,9,'(]'))
upper_inf(numrange(5,9,'(]'))
lower(numrange(5,9))
upper(numrange(5,9))
isempty(numrange(5,9))
lower_inc(numrange(5,9))
upper_inc(numrange(5,9))
lower_inf(numrange(5,9))
upper_inf(numrange(5,9))
lower('empty'::numrange)
upper('empty'::numrange)
isempty('empty'::numrange)
lower_inc('empty'::numrange)
upper_inc('empty'::numrange)
lower_inf('empty'::numrange)
upper_inf('empty'::numrange)
lower(numrange(2,3,'()'))
upper(numrange(2,3,'()'))
isempty(numrange(2,3,'()'))
lower_inc(numrange(2,3,'()'))
upper_inc(numrange(2,3,'()'))
lower_inf(numrange(2,3,'()'))
upper_inf(numrange(2,3,'()'))
lower(numrange(null,2,'[]'))
upper(numrange(null,2,'[]'))
isempty(numrange(null,2,'[]'))
lower_inc(numrange(null,2,'[]'))
upper_inc(numrange(null,2,'[]'))
lower_inf(numrange(null,2,'[]'))
upper_inf(numrange(null,2,'[]'))
lower('{}'::int4multirange)
upper('{}'::int4multirange)
isempty('{}'::int4multirange)
lower_inc('{}'::int4multirange)
upper_inc('{}'::int4multirange)
lower_inf('{}'::int4multirange)
upper_inf('{}'::int4multirange)
lower('{[1,3),[5,9)}'::int4multirange)
upper('{[1,3),[5,9)}'::int4multirange)
isempty('{[1,3),[5,9)}'::int4multirange)
lower_inc('{[1,3),[5,9)}'::int4multirange)
upper_inc('{[1,3),[5,9)}'::int4multirange)
lower_inf('{[1,3),[5,9)}'::int4multirange)
upper_inf('{[1,3),[5,9)}'::int4multirange)
lower('{[3,5)}'::int4multirange)
upper('{[3,5)}'::int4multirange)
isempty('{[3,5)}'::int4multirange)
lower_inc('{[3,5)}'::int4multirange)
upper_inc('{[3,5)}'::int4multirange)
lower_inf('{[3,5)}'::int4multirange)
upper_inf('{[3,5)}'::int4multirange)
lower('{(,2),[8,)}'::int4multirange)
upper('{(,2),[8,)}'::int4multirange)
isempty('{(,2),[8,)}'::int4multirange)
lower_inc('{(,2),[8,)}'::int4multirange)
upper_inc('{(,2),[8,)}'::int4multirange)
lower_inf('{(,2),[8,)}'::int4multirange)
upper_inf('{(,2),[8,)}'::int4multirange)
int4range(1,5) @> 1
1 <@ int4range(1,5)
int4range(1,5) @> 4
4 <@ int4range(1,5)
int4range(1,5) @> 5
5 <@ int4range(1,5)
int4range(1,5) @> 9
9 <@ int4range(1,5)
int4range(5,9) @> 1
1 <@ int4range(5,9)
int4range(5,9) @> 4
4 <@ int4range(5,9)
int4range(5,9) @> 5
5 <@ int4range(5,9)
int4range(5,9) @> 9
9 <@ int4range(5,9)
int4range(3,7) @> 1
1 <@ int4range(3,7)
int4range(3,7) @> 4
4 <@ int4range(3,7)
int4range(3,7) @> 5
5 <@ int4range(3,7)
int4range(3,7) @> 9
9 <@ int4range(3,7)
int4range(null,4) @> 1
1 <@ int4range(null,4)
int4range(null,4) @> 4
4 <@ int4range(null,4)
int4range(null,4) @> 5
5 <@ int4range(null,4)
int4range(null,4) @> 9
9 <@ int4range(null,4)
int4range(8,null) @> 1
1 <@ int4range(8,null)
int4range(8,null) @> 4
4 <@ int4range(8,null)
int4range(8,null) @> 5
5 <@ int4range(8,null)
int4range(8,null) @> 9
9 <@ int4range(8,null)
'empty'::int4range @> 1
1 <@ 'empty'::int4range
'empty'::int4range @> 4
4 <@ 'empty'::int4range
'empty'::int4range @> 5
5 <@ 'empty'::int4range
'empty'::int4range @> 9
9 <@ 'empty'::int4range
int4range(1,9) @> 1
1 <@ int4range(1,9)
int4range(1,9) @> 4
4 <@ int4range(1,9)
int4range(1,9) @> 5
5 <@ int4range(1,9)
int4range(1,9) @> 9
9 <@ int4range(1,9)
int4range(null,null) @> 1
1 <@ int4range(null,null)
int4range(null,null) @> 4
4 <@ int4range(null,null)
int4range(null,null) @> 5
5 <@ int4range(null,null)
int4range(null,null) @> 9
9 <@ int4range(null,null)
'{}'::int4multirange @> 1
1 <@ '{}'::int4multirange
'{}'::int4multirange @> 4
4 <@ '{}'::int4multirange
'{}'::int4multirange @> 5
5 <@ '{}'::int4multirange
'{}'::int4multirange @> 9
9 <@ '{}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> 1
1 <@ '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> 4
4 <@ '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> 5
5 <@ '{[1,3),[5,9)}'::int4multirange
'{[1,3),[5,9)}'::int4multirange @> 9
9 <@ '{[1,3),[5,9)}'::int4multirange
'{[3,5)}'::int4multirange @> 1
1 <@ '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange @> 4
4 <@ '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange @> 5
5 <@ '{[3,5)}'::int4multirange
'{[3,5)}'::int4multirange @> 9
9 <@ '{[3,5)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> 1
1 <@ '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> 4
4 <@ '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> 5
5 <@ '{(,2),[8,)}'::int4multirange
'{(,2),[8,)}'::int4multirange @> 9
9 <@ '{(,2),[8,)}'::int4multirange
range_merge(int4range(1,5), int4range(1,5))
range_merge(int4range(1,5), int4range(5,9))
range_merge(int4range(1,5), int4range(3,7))
range_merge(int4range(1,5), int4range(null,4))
range_merge(int4range(1,5), int4range(8,null))
range_merge(int4range(1,5), 'empty'::int4range)
range_merge(int4range(5,9), int4range(1,5))
range_merge(int4range(5,9), int4range(5,9))
range_merge(int4range(5,9), int4range(3,7))
range_merge(int4range(5,9), int4range(null,4))
range_merge(int4range(5,9), int4range(8,null))
range_merge(int4range(5,9), 'empty'::int4range)
range_merge(int4range(3,7), int4range(1,5))
range_merge(int4range(3,7), int4range(5,9))
range_merge(int4range(3,7), int4range(3,7))
range_merge(int4range(3,7), int4range(null,4))
range_merge(int4range(3,7), int4range(8,null))
range_merge(int4range(3,7), 'empty'::int4range)
range_merge(int4range(null,4), int4range(1,5))
range_merge(int4range(null,4), int4range(5,9))
range_merge(int4range(null,4), int4range(3,7))
range_merge(int4range(null,4), int4range(null,4))
range_merge(int4range(null,4), int4range(8,null))
range_merge(int4range(null,4), 'empty'::int4range)
range_merge(int4range(8,null), int4range(1,5))
range_merge(int4range(8,null), int4range(5,9))
range_merge(int4range(8,null), int4range(3,7))
range_merge(int4range(8,null), int4range(null,4))
range_merge(int4range(8,null), int4range(8,null))
range_merge(int4range(8,null), 'empty'::int4range)
range_merge('empty'::int4range, int4range(1,5))
range_merge('empty'::int4range, int4range(5,9))
range_merge('empty'::int4range, int4range(3,7))
range_merge('empty'::int4range, int4range(null,4))
range_merge('empty'::int4range, int4range(8,null))
range_merge('empty'::int4range, 'empty'::int4range)
range_merge('{}'::int4multirange)
range_merge('{[1,3),[5,9)}'::int4multirange)
range_merge('{[3,5)}'::int4multirange)
range_merge('{(,2),[8,)}'::int4multirange)
int4range(1,5) @> '3'
int4range(1,5) @> '[2,3)'
int4range(1,5) @> 3::int8
'[1,3)' && int4range(2,4)
int4range(1,5) = numrange(1,5)
tsrange('2020-01-01','2020-02-01') @> '2020-01-15'::timestamp
daterange('2020-01-01','2020-02-01') @> date '2020-01-15'
array[int4range(1,2), null]
'{"[1,2)","[3,4)"}'::int4range[]
array_agg(x::int4range order by x::int4range) from (values ('[1,3)'),('empty'),('[1,2)'),('(,5)'),('[2,)'),('[1,)')) v(x)
array_agg(x::numrange order by x::numrange) from (values ('[1,3)'),('(1,3)'),('[1,3]'),('(,5)'),('(,5]'),('[1,)')) v(x)
array_agg(x::int4multirange order by x::int4multirange) from (values ('{[1,3)}'),('{}'),('{[1,3),[5,6)}'),('{[1,2),[5,6)}')) v(x)
range_agg(x::int4range) from (values ('[1,3)'),('[3,5)'),('[7,8)'),(null)) v(x)
range_agg(x::int4range) from (values ('empty')) v(x)
range_agg(x::int4multirange) from (values ('{[1,3)}'),('{[2,5),[7,9)}')) v(x)
range_intersect_agg(x::int4range) from (values ('[1,5)'),('[3,9)')) v(x)
range_intersect_agg(x::int4multirange) from (values ('{[1,5),[7,9)}'),('{[3,8)}')) v(x)
range_agg(x::int4range) from (values (null)) v(x)
min(x::int4range) from (values ('[1,5)')) v(x)
to_json(int4range(1,5))
lower('[1,5)')
isempty('empty')
greatest(int4range(1,5), int4range(1,6))
coalesce(null, int4range(1,5))
numrange(1.10,2.200)
lower(numrange(1.10,2.200))
int4range(1,5) <> '[1,5)'
int4range(1,5) in ('[1,5)', 'empty')
'{}'::int4multirange
'{[1,3)}'::int4multirange
'{[1,3),[2,5)}'::int4multirange
'{[5,6),[1,2)}'::int4multirange
'{empty}'::int4multirange
'{empty,[1,2)}'::int4multirange
'{'::int4multirange
'[1,2)'::int4multirange
'{[1,2)'::int4multirange
'{[1,2),}'::int4multirange
'{,[1,2)}'::int4multirange
'{[1,2)} x'::int4multirange
'{[1,2) [3,4)}'::int4multirange
'{x}'::int4multirange
' { [1,2) , [3,4) } '::int4multirange
'{[5,1)}'::int4multirange
'{[1,2]}'::int4multirange
'{"[1,2)"}'::int4multirange
