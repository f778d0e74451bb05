'$'::jsonpath
'$.a b'::jsonpath
'abc'::jsonpath
''::jsonpath
'$.'::jsonpath
'$..a'::jsonpath
'$[1'::jsonpath
'1a'::jsonpath
'$.1a'::jsonpath
'01'::jsonpath
'1.'::jsonpath
'.1'::jsonpath
'1e'::jsonpath
'1e+'::jsonpath
'1.2.a'::jsonpath
'(1).a'::jsonpath
'$ab.c'::jsonpath
'$"a b".c'::jsonpath
'$.$a'::jsonpath
'$.a ? (1)'::jsonpath
'$ ? (@ == 1 == 2)'::jsonpath
'@.a'::jsonpath
'last'::jsonpath
'$.a[1 to last, 2].b.*.**.**{2}.**{1 to last}.**{last}.**{last to 3}'::jsonpath
'strict $.a'::jsonpath
'lax $.a'::jsonpath
'STRICT $.A.Size().size.type()'::jsonpath
'$.a + 1 * 2 - -3'::jsonpath
'($.a + 1) * 2'::jsonpath
'-$.a'::jsonpath
'-(1).abs()'::jsonpath
'--1'::jsonpath
'1 - (2 - 3)'::jsonpath
'(1 - 2) - 3'::jsonpath
'$ ? (@.a == 1 && @.b > 2 || !(@.c < 3) && exists(@.d) || (@.x == 1) is unknown)'::jsonpath
'$ ? (@.a starts with "x" || @.b like_regex "^a" flag "isqm")'::jsonpath
'$ ? (@.b like_regex "a" flag "x")'::jsonpath
'$ ? (@.b like_regex "a" flag "xq")'::jsonpath
'$ ? (@.b like_regex "(")'::jsonpath
'$ ? (@.b like_regex "a" flag "z")'::jsonpath
'1 + 1 like_regex "a"'::jsonpath
'1 + 1 starts with "a"'::jsonpath
'($.a == 1).type()'::jsonpath
'$.a == 1 || $.b == 2 || $.c == 3'::jsonpath
'"a\u0041\x42\v\"\n"'::jsonpath
'$.a\u0042c'::jsonpath
'"abc'::jsonpath
'"\u12"'::jsonpath
'$.datetime()'::jsonpath
'$.datetime("yyyy")'::jsonpath
'$.foo()'::jsonpath
'$/* c */.a'::jsonpath
'$.a/* c'::jsonpath
'$.null.True'::jsonpath
'True'::jsonpath
'1e3'::jsonpath
'$.a <> 1'::jsonpath
'$.a = 1'::jsonpath
'!$.a'::jsonpath
'!($.a==1)'::jsonpath
'$.a[*] [ 0 , 1 to $.x + 1]'::jsonpath
'$a'::jsonpath
'#'::jsonpath
'$.é'::jsonpath
'1 == 1 + (2 == 3)'::jsonpath
jsonb_path_query_array('[1,"2","x",3]','$[*].double()')
jsonb_path_query_array('[1,"2","x",3]','$[*].double()','{}',true)
jsonb_path_query_array('{"a":[1,2]}','strict $.a.b')
jsonb_path_query_array('{"a":[1,2]}','strict $.b')
jsonb_path_query_array('{"a":[1,2]}','strict $[0]')
jsonb_path_query_array('{"a":[1,2]}','strict $[*]')
jsonb_path_query_array('[1]','strict $[3]')
jsonb_path_query_array('[1]','$["a"]')
jsonb_path_query_array('[1]','$[99999999999]')
jsonb_path_query_array('[1]','strict $.*')
jsonb_path_query_array('1','strict $.size()')
jsonb_path_query_array('1','$.size()')
jsonb_path_query_array('"a"','$.abs()')
jsonb_path_query_array('"a"','$.keyvalue()')
jsonb_path_query_array('{"a":1,"b":[1,{"c":2}]}','$.keyvalue()')
jsonb_path_query_array('{"a":1}','$.a / 0')
jsonb_path_query_array('{"a":"x"}','$.a + 1')
jsonb_path_query_array('{"a":"x"}','-$.a')
jsonb_path_query_array('{"a":"x"}','$x')
jsonb_path_query_array('{"a":"x"}','$x','{"x":[1]}')
jsonb_path_query_array('{"a":"x"}','$x','[1]')
jsonb_path_match('{"a":"x"}','$.a')
jsonb_path_match('{"a":"x"}','$.a == "x"')
jsonb_path_match('{"a":"x"}','$.a > 1')
'{"a":1}'::jsonb @@ '$.a'
'{"a":1}'::jsonb @@ '$.a == 1'
'{"a":1}'::jsonb @? '$.b'
'{"a":1}'::jsonb @? 'strict $.b'
'{"a":1}'::jsonb @? '$.a'
'{"a":[1,2,3]}'::jsonb @? '$.a[*] ? (@ > 2)'
jsonb_path_exists('{"a":[1,2]}','$.a[*] ? (@ > $m)','{"m":1}')
jsonb_path_query_array('{"a":[1,2]}','$.a[*] ? (@ > $m)','{"m":0}')
jsonb_path_query_first('{"a":[1,2]}','$.a[*] ? (@ > $m)','{"m":5}')
jsonb_path_query_array('[[1,[2]],3]','$.**')
jsonb_path_query_array('[[1,[2]],3]','strict $.**')
jsonb_path_query_array('[[1,[2]],3]','strict $.**{2}')
jsonb_path_query_array('[[1,[2]],3]','strict $.**{last}')
jsonb_path_query_array('[[1,[2]],3]','strict $.**{1 to last}')
jsonb_path_query_array('[1,null,true,"a",{},[]]','$[*].type()')
jsonb_path_query_array('[1.5,-1.5]','$[*].floor()')
jsonb_path_query_array('[1.5,-1.50]','$[*].ceiling()')
jsonb_path_query_array('[1.5,-1.50]','$[*].abs()')
jsonb_path_query_array('"1e400"','$.double()')
jsonb_path_query_array('[1,2,3]','$[last - 1]')
jsonb_path_query_array('[1,2,3]','$[1.9]')
jsonb_path_query_array('[1,2,3]','$[0 to 1, 2]')
jsonb_path_query_array('[1,2,3]','$ ? (@ == 2)')
jsonb_path_query_array('[[1,2],3]','$[*] ? (@ == 2)')
jsonb_path_query_array('[{"a":1},{"a":[2,3]}]','$.a')
jsonb_path_query_array('[{"a":1},{"a":[2,3]}]','strict $[*].a')
jsonb_path_query_array('["abc","b\nd","xBc"]','$[*] ? (@ like_regex "^.d$" flag "s" || @ like_regex "^XB" flag "i")')
jsonb_path_query_array('["abc","b\nd"]','$[*] ? (@ starts with "a")')
jsonb_path_query_array('[1,"a",null]','$[*] ? ((@ > 0) is unknown)')
jsonb_path_query_array('[1,"a",null]','$[*] ? (!(@ == null))')
jsonb_path_query_array('{"a":{"x":1},"b":{"x":2}}','$.*.x')
jsonb_path_query_array('{"a":{"x":1},"b":{"x":2}}','$.* ? (exists(@.x ? (@ > 1)))')
jsonb_path_query_array('[2,3]','$[0] * $[1] + 1 - 10 % 4')
jsonb_path_query_array('["2023-08-15","12:34:56","2023-08-15T12:34:56+01"]','$[*].datetime()')
jsonb_path_query_array('["2023-08-15","12:34:56","2023-08-15 12:34:56","2023-08-15T12:34:56+01"]','$[*].datetime().type()')
jsonb_path_query_array('"2023-08-15x"','$.datetime()')
jsonb_path_query_array('1','$.datetime()')
jsonb_path_query_array('"15.08.2023"','$.datetime("dd.mm.yyyy")')
jsonb_path_query_array('"15.08.2023 a"','$.datetime("dd.mm.yyyy")')
jsonb_path_query_array('"15.08"','$.datetime("dd.mm.yyyy")')
jsonb_path_query_array('"15-08-2023"','$.datetime("dd.mm.yyyy")')
jsonb_path_query_array('"15-08-2023 10:20"','$.datetime("dd-mm-yyyy HH24:MI")')
jsonb_path_query_array('["2023-08-15","2023-08-16"]','$[*].datetime() ? (@ < "2023-08-16".datetime())')
jsonb_path_query_array('["2023-08-15","2023-08-16"]','$[*].datetime() ? (@ < "2023-08-16 00:00:00+01".datetime())')
jsonb_path_query_array_tz('["2023-08-15","2023-08-16"]','$[*].datetime() ? (@ < "2023-08-16 00:00:00+01".datetime())')
jsonb_path_query_array('["12:34:56.789+01","2020-01-01T12:34:56.7","2020-1-1"]','$[*].datetime()')
