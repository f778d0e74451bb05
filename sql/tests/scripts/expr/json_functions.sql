'{"a":{"b":1}}'::json -> 'a'
'{"a":{"b":1}}'::jsonb -> 'a'
' {"a" :  { "b" : 1 } } '::json -> 'a'
'{"a":1,"a":2}'::json -> 'a'
'{"a":"x\ty"}'::json ->> 'a'
'{"a":"x\ty"}'::jsonb ->> 'a'
'{"a":null}'::jsonb ->> 'a'
'{"a":null}'::jsonb -> 'a'
'{"a":null}'::json ->> 'a'
'{"a":1}'::jsonb -> 'b'
'[1,"b",[3]]'::jsonb -> 1
'[1,"b",[3]]'::json ->> 1
'[1,"b",[3]]'::jsonb -> -1
'[1,"b",[3]]'::json -> -1
'[1,"b",[3]]'::json -> -4
'[1,"b",[3]]'::json -> 'a'
'{"a":1}'::json -> 0
'"foo"'::jsonb -> 0
'"foo"'::json -> 0
'{"a":"\u0000"}'::json ->> 'a'
'{"a":"\ud83d"}'::json -> 'a'
'{"a":[1,{"b":"c"}]}'::json #> '{a,1,b}'
'{"a":[1,{"b":"c"}]}'::json #>> '{a,1,b}'
'{"a":[1,{"b":"c"}]}'::jsonb #> '{a,-1}'
'{"a":[1,{"b":"c"}]}'::jsonb #>> '{a,-1}'
'{"a":[1,{"b":"c"}]}'::jsonb #> '{a,x}'
'{"a":[1,{"b":"c"}]}'::jsonb #>> array['a',null]
'{"a":1}'::jsonb #> '{}'
'"x"'::jsonb #>> '{}'
json_extract_path('{"a":{"b":[1,2]}}', 'a', 'b', '1')
json_extract_path_text('{"a":{"b":"x"}}', 'a', 'b')
jsonb_extract_path('{"a":{"b":[1,2]}}', 'a', 'b')
jsonb_extract_path_text('{"a":{"b":"x"}}', 'a', 'b')
json_typeof('{}')
json_typeof(' null')
jsonb_typeof('1')
jsonb_typeof('"a"')
jsonb_typeof('true')
jsonb_typeof('[]')
json_array_length('[1,[2,3],{}]')
jsonb_array_length('[]')
json_array_length('{}')
jsonb_array_length('1')
json_strip_nulls('{"a": null, "b" : [1, null, {"c":null, "d" : "\u0041"}], "e":1.0e2}')
json_build_object()
json_build_object('a', 1, 2, true, 'n', null, 'd', '2020-01-01'::date, 'f', 1.5::float8, 's', array[1,2], 'j', '{"a" : 1}'::json, 'jb', '{"a" : 1}'::jsonb)
jsonb_build_object('a', 1, 2, true, 'n', null, 'd', '2020-01-01'::date, 'f', 1.5::float8, 's', array[1,2], 'j', '{"a" : 1}'::json, 'jb', '{"a" : 1}'::jsonb)
json_build_object('a')
json_build_object(null, 1)
jsonb_build_object(null, 1)
jsonb_build_object('{}'::jsonb, 1)
json_build_array(1, 'a', null, array[[1,2],[3,4]], row(1,null))
jsonb_build_array(1, 'a', null, array[[1,2],[3,4]], row(1,null))
json_build_array()
json_object('{a,1,b,2}')
json_object('{{a,1},{b,null}}')
json_object('{a,b}', '{1,null}')
jsonb_object('{a,1,b,2}')
jsonb_object('{a,b}', '{1,null}')
json_object('{a,b,c}')
json_object('{{a,b,c}}')
json_object('{a,null}', '{1,2}')
json_object('{a,b}', '{1}')
json_object('{}')
to_json('a"b'::text)
to_json(1.50)
to_json('NaN'::numeric)
to_json(1e20::float8)
to_json('inf'::float4)
to_jsonb('inf'::float4)
to_jsonb(1e20::float8)
to_json(1::oid)
to_json('\x12'::bytea)
to_json('1 day'::interval)
to_json(timestamp '2020-01-01 10:00')
to_json(timestamptz '2020-01-01 10:00')
to_json(timestamptz '2020-07-01 10:00:00.5+00')
to_json(date '2020-01-01 BC')
to_json(date 'infinity')
to_json(null::int)
to_jsonb('{"a" : [1]}'::json)
to_json(array[]::int[])
to_json(array['a',null,'b c'])
to_json('{"a" : 1}'::jsonb)
row_to_json(row(1,'a',array[1,2],row(2,3)))
row_to_json(row(1,'a',array[1,2],row(2,3)), true)
to_jsonb(row(1,'{"a" : 1}'::json,'{}'::jsonb))
array_to_json('{{1,2},{3,4}}'::int[])
array_to_json('{{1,2},{3,4}}'::int[], true)
json_agg(x) from (values (1),(2),(null)) v(x)
jsonb_agg(x) from (values (1),(2),(null)) v(x)
json_agg(x order by x desc) from (values (1),(3),(2)) v(x)
json_agg(distinct x) from (values (1),(3),(2),(1)) v(x)
json_agg(x) filter (where x > 1) from (values (1),(3),(2)) v(x)
json_agg(x) filter (where x > 5) from (values (1),(3),(2)) v(x)
json_agg(array[x]) from (values (1),(2)) v(x)
json_agg(v) from (values (1,'a'),(2,'b')) v(x,y)
jsonb_agg(v) from (values (1,'a'),(2,'b')) v(x,y)
json_agg(timestamp '2020-01-01') from (values (1)) v(x)
json_object_agg(x, y) from (values ('a',1),('b',2)) v(x,y)
jsonb_object_agg(x, y) from (values ('b',1),('a',2),('b',3)) v(x,y)
json_object_agg(x, x) from (values (date '2020-01-01')) v(x)
json_object_agg(x, 1) from (values (null::text)) v(x)
jsonb_object_agg(x, 1) from (values (null::text)) v(x)
json_agg(x) from (values (1)) v(x) where false
json_populate_record(row(1,2), '{"f1":5}')
jsonb_populate_record(row(1,'a'::text,null::int[]), '{"f1":"7","f2":{"a":1},"f3":[1,2]}')
json_populate_record(row(1,null::int[]), '{"f2":1}')
json_populate_record(row(1,null::int[]), '{"f2":[[1,2],[3]]}')
json_populate_record(row(1,2), '[1]')
json_populate_record(1, '{"f1":5}')
