'1.50'::jsonb
'-0.0'::jsonb
'1e5'::jsonb
'1.5e-3'::jsonb
' {"b" : 1 , "aa":[true,null , "x\u00e9\n\u0001\/"], "b":2}'::jsonb
'{"a":1'::jsonb
'{"a":1,}'::jsonb
'[1,]'::jsonb
''::jsonb
'"\u0000"'::jsonb
'"\u0000"'::json
'"\ud83d\ude04"'::jsonb
'"\ud83d"'::jsonb
'"\ude04"'::json
'01'::json
'1.'::json
'-'::json
'1e'::json
'nul'::json
'"\x"'::json
' { "a" : 1 } '::json
'{"a" : 1}'::json::jsonb
'{"a" : 1}'::jsonb::json
'{"a" : [1]}'::jsonb::text
'1'::jsonb::int
'1.5'::jsonb::int
'1.50'::jsonb::numeric
'2.5'::jsonb::float8
'true'::jsonb::bool
'"1"'::jsonb::int
'null'::jsonb::int
'[1]'::jsonb::numeric
'{}'::jsonb::float4
'1'::jsonb::bool
'99999999999'::jsonb::int
array['{"a" : 1}', '2']::jsonb[]
'{"{\"a\": 1}",2}'::jsonb[]
array_agg(x order by x) from (values ('1'::jsonb),('null'),('"a"'),('[]'),('{}'),('true'),('false'),('[1]'),('[1,2]'),('{"a":1}'),('[[]]'),('[null]'),('"b"'),('{"b":0}'),('{"aa":0}'),('[{}]'),('["a"]'),('-1'),('{"a":1,"b":2}')) v(x)
count(distinct x) from (values ('1'::jsonb),('1.0'),('{"a":1}'),('{"a":1.00}'),('[1,"1"]')) v(x)
'1.0'::jsonb = '1'
'{"a": 1, "b": 2}'::jsonb = '{"b": 2, "a": 1.0}'
'[1]'::jsonb < '[1, 2]'
'[]'::jsonb < 'null'
'[[]]'::jsonb > '["a"]'
'{"a":1}'::json = '{"a":1}'::json
greatest('1'::jsonb, '"a"', 'true')
'[1,2]'::jsonb @> '1'
'1'::jsonb @> '[1]'
'[1,[2,3]]'::jsonb @> '[[3]]'
'[1]'::jsonb @> '[1,1]'
'{"a":{"b":1,"c":2}}'::jsonb @> '{"a":{"b":1.0}}'
'{"a":[]}'::jsonb @> '{"a":{}}'
'{"a":[1]}'::jsonb @> '{"a":1}'
'[]'::jsonb @> '{}'
'[[1]]'::jsonb @> '1'
'[1]'::jsonb <@ '[1,2]'
'{"a":1}'::jsonb ? 'a'
'["a"]'::jsonb ? 'a'
'"a"'::jsonb ? 'a'
'1'::jsonb ? 'a'
'["a"]'::jsonb ?| '{b,a,null}'
'["a"]'::jsonb ?& '{a,null}'
'["a"]'::jsonb ?& array['a','b']
'["a"]'::jsonb ?| '{}'
'{"a":1}'::jsonb || '{"b":2,"a":3}'
'{"a":1}'::jsonb || '3'
'[1]'::jsonb || '{"a":1}'
'[]'::jsonb || '{}'
'[1]'::jsonb || '[2]'
'3'::jsonb || '4'
'[1,"a","b","a"]'::jsonb - 'a'
'{"a":1,"b":2}'::jsonb - 'a'
'{"a":1,"b":2}'::jsonb - '{a,c}'::text[]
'{"a":1,"b":2}'::jsonb - '{{a,c}}'::text[]
'[1,2,3]'::jsonb - 1
'[1,2,3]'::jsonb - -1
'[1,2,3]'::jsonb - 5
'{"a":1}'::jsonb - 1
'1'::jsonb - 'a'
'{"a":[1,2,{"b":3}]}'::jsonb #- '{a,2,b}'
'{"a":[1,2,{"b":3}]}'::jsonb #- '{a,-1}'
'{"a":[1,2,{"b":3}]}'::jsonb #- '{x}'
'{"a":[1,2,{"b":3}]}'::jsonb #- '{a,x}'
'{"a":[1,2,{"b":3}]}'::jsonb #- '{a,null}'
'1'::jsonb #- '{a}'
jsonb_set('{}','{a}','2')
jsonb_set('{}','{a}','2',false)
jsonb_set('{"a":{}}','{a,b,c}','2')
jsonb_set('{"a":{"c":1}}','{a,b}','2')
jsonb_set('[1,2]','{5}','9')
jsonb_set('[1,2]','{-5}','9')
jsonb_set('[1,2]','{5}','9',false)
jsonb_set('[1,2]','{1}','9')
jsonb_set('{"a":1}','{a,b}','2')
jsonb_set('{"a":[1]}','{a,b}','2')
jsonb_set('{"a":[1]}','{{a,b}}','2')
jsonb_set('1','{a}','2')
jsonb_set(null,'{a}','2')
jsonb_insert('{"a":[0,1,2]}','{a,1}','"n"')
jsonb_insert('{"a":[0,1,2]}','{a,1}','"n"',true)
jsonb_insert('{"a":[0,1,2]}','{a,-9}','"n"')
jsonb_insert('{"a":[0,1,2]}','{b}','"n"')
jsonb_insert('{"a":[0,1,2]}','{a}','"n"')
jsonb_set_lax('{"a":1}','{a}',null)
jsonb_set_lax('{"a":1}','{a}',null,true,'delete_key')
jsonb_set_lax('{"a":1}','{a}',null,true,'return_target')
jsonb_set_lax('{"a":1}','{a}',null,true,'raise_exception')
jsonb_set_lax('{"a":1}','{a}',null,true,'x')
jsonb_pretty('{"a":[1,{"b":2}],"c":{},"d":[]}')
('{"a":[1,{"b":2}]}'::jsonb)['a'][1]['b']
('{"a":[1,{"b":2}]}'::jsonb)['a'][-2]
('{"a":[1,{"b":2}]}'::jsonb)[null]
('{"a":[1,{"b":2}]}'::jsonb)[1:2]
('{"a":[1,{"b":2}]}'::jsonb)[1.5]
('{"a":[1,{"b":2}]}'::json)['a']
jsonb_strip_nulls('{"a": null, "b" : [1, null, {"c":null, "d" : "\u0041"}], "e":1.0e2}')
'[]'::jsonb #- '{a}'
jsonb_set('[]','{a}','1',false)
jsonb_insert('[]','{a}','1')
