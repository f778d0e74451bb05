to_tsvector('english', 'The quick brown foxes jumped over the lazy dogs'' tails')
to_tsvector('simple', 'The quick brown foxes jumped over the lazy dogs'' tails')
plainto_tsquery('english', 'The quick brown foxes jumped over the lazy dogs'' tails')
phraseto_tsquery('english', 'The quick brown foxes jumped over the lazy dogs'' tails')
websearch_to_tsquery('english', 'The quick brown foxes jumped over the lazy dogs'' tails')
to_tsvector('english', 'a fat cat sat on a mat and ate a fat rat')
to_tsvector('simple', 'a fat cat sat on a mat and ate a fat rat')
plainto_tsquery('english', 'a fat cat sat on a mat and ate a fat rat')
phraseto_tsquery('english', 'a fat cat sat on a mat and ate a fat rat')
websearch_to_tsquery('english', 'a fat cat sat on a mat and ate a fat rat')
to_tsvector('english', 'Visit http://www.example.com/page.html?x=1 or mail joe.blow@example.com now')
to_tsvector('simple', 'Visit http://www.example.com/page.html?x=1 or mail joe.blow@example.com now')
plainto_tsquery('english', 'Visit http://www.example.com/page.html?x=1 or mail joe.blow@example.com now')
phraseto_tsquery('english', 'Visit http://www.example.com/page.html?x=1 or mail joe.blow@example.com now')
websearch_to_tsquery('english', 'Visit http://www.example.com/page.html?x=1 or mail joe.blow@example.com now')
to_tsvector('english', 'well-known state-of-the-art e-mail')
to_tsvector('simple', 'well-known state-of-the-art e-mail')
plainto_tsquery('english', 'well-known state-of-the-art e-mail')
phraseto_tsquery('english', 'well-known state-of-the-art e-mail')
websearch_to_tsquery('english', 'well-known state-of-the-art e-mail')
to_tsvector('english', 'Numbers 12 -3.5 1e10 v2.0.1')
to_tsvector('simple', 'Numbers 12 -3.5 1e10 v2.0.1')
plainto_tsquery('english', 'Numbers 12 -3.5 1e10 v2.0.1')
phraseto_tsquery('english', 'Numbers 12 -3.5 1e10 v2.0.1')
websearch_to_tsquery('english', 'Numbers 12 -3.5 1e10 v2.0.1')
to_tsvector('english', '')
to_tsvector('simple', '')
plainto_tsquery('english', '')
phraseto_tsquery('english', '')
websearch_to_tsquery('english', '')
to_tsvector('english', 'the of and')
to_tsvector('simple', 'the of and')
plainto_tsquery('english', 'the of and')
phraseto_tsquery('english', 'the of and')
websearch_to_tsquery('english', 'the of and')
to_tsvector('english', 'Ünïcode Straße ÉTÉ')
to_tsvector('simple', 'Ünïcode Straße ÉTÉ')
plainto_tsquery('english', 'Ünïcode Straße ÉTÉ')
phraseto_tsquery('english', 'Ünïcode Straße ÉTÉ')
websearch_to_tsquery('english', 'Ünïcode Straße ÉTÉ')
to_tsvector('english', '<p class="x">Hello &amp; welcome</p>')
to_tsvector('simple', '<p class="x">Hello &amp; welcome</p>')
plainto_tsquery('english', '<p class="x">Hello &amp; welcome</p>')
phraseto_tsquery('english', '<p class="x">Hello &amp; welcome</p>')
websearch_to_tsquery('english', '<p class="x">Hello &amp; welcome</p>')
to_tsvector('english', 'running ran runs runner')
to_tsvector('simple', 'running ran runs runner')
plainto_tsquery('english', 'running ran runs runner')
phraseto_tsquery('english', 'running ran runs runner')
websearch_to_tsquery('english', 'running ran runs runner')
to_tsvector('english', 'cat:dog/file.txt')
to_tsvector('simple', 'cat:dog/file.txt')
plainto_tsquery('english', 'cat:dog/file.txt')
phraseto_tsquery('english', 'cat:dog/file.txt')
websearch_to_tsquery('english', 'cat:dog/file.txt')
'fat & rat'::tsquery
to_tsquery('english', 'fat & rat')
to_tsquery('simple', 'fat & rat')
'fat | rat & !cat'::tsquery
to_tsquery('english', 'fat | rat & !cat')
to_tsquery('simple', 'fat | rat & !cat')
'!(fat | rat)'::tsquery
to_tsquery('english', '!(fat | rat)')
to_tsquery('simple', '!(fat | rat)')
'fat <-> rat'::tsquery
to_tsquery('english', 'fat <-> rat')
to_tsquery('simple', 'fat <-> rat')
'fat <3> rat'::tsquery
to_tsquery('english', 'fat <3> rat')
to_tsquery('simple', 'fat <3> rat')
'fat:ab & rat:*'::tsquery
to_tsquery('english', 'fat:ab & rat:*')
to_tsquery('simple', 'fat:ab & rat:*')
'fat rat'::tsquery
to_tsquery('english', 'fat rat')
to_tsquery('simple', 'fat rat')
'fat &'::tsquery
to_tsquery('english', 'fat &')
to_tsquery('simple', 'fat &')
'& fat'::tsquery
to_tsquery('english', '& fat')
to_tsquery('simple', '& fat')
'()'::tsquery
to_tsquery('english', '()')
to_tsquery('simple', '()')
'(fat'::tsquery
to_tsquery('english', '(fat')
to_tsquery('simple', '(fat')
'fat)'::tsquery
to_tsquery('english', 'fat)')
to_tsquery('simple', 'fat)')
'''fat rat'' & cat'::tsquery
to_tsquery('english', '''fat rat'' & cat')
to_tsquery('simple', '''fat rat'' & cat')
'the & fat'::tsquery
to_tsquery('english', 'the & fat')
to_tsquery('simple', 'the & fat')
'the'::tsquery
to_tsquery('english', 'the')
to_tsquery('simple', 'the')
'fat <-> the <-> rat'::tsquery
to_tsquery('english', 'fat <-> the <-> rat')
to_tsquery('simple', 'fat <-> the <-> rat')
'!the'::tsquery
to_tsquery('english', '!the')
to_tsquery('simple', '!the')
'the | fat'::tsquery
to_tsquery('english', 'the | fat')
to_tsquery('simple', 'the | fat')
'fat-rats:*A'::tsquery
to_tsquery('english', 'fat-rats:*A')
to_tsquery('simple', 'fat-rats:*A')
'a <-> (b | c) <-> !d'::tsquery
to_tsquery('english', 'a <-> (b | c) <-> !d')
to_tsquery('simple', 'a <-> (b | c) <-> !d')
'''it''''s'''::tsquery
to_tsquery('english', '''it''''s''')
to_tsquery('simple', '''it''''s''')
'fat & (rat & (cat | dog))'::tsquery
to_tsquery('english', 'fat & (rat & (cat | dog))')
to_tsquery('simple', 'fat & (rat & (cat | dog))')
'fat <-> (rat <-> cat)'::tsquery
to_tsquery('english', 'fat <-> (rat <-> cat)')
to_tsquery('simple', 'fat <-> (rat <-> cat)')
'!!fat'::tsquery
to_tsquery('english', '!!fat')
to_tsquery('simple', '!!fat')
'! fat & rat'::tsquery
to_tsquery('english', '! fat & rat')
to_tsquery('simple', '! fat & rat')
'fat:x'::tsquery
to_tsquery('english', 'fat:x')
to_tsquery('simple', 'fat:x')
'fat <x> rat'::tsquery
to_tsquery('english', 'fat <x> rat')
to_tsquery('simple', 'fat <x> rat')
'fat <16385> rat'::tsquery
to_tsquery('english', 'fat <16385> rat')
to_tsquery('simple', 'fat <16385> rat')
'fat <0> rat'::tsquery
to_tsquery('english', 'fat <0> rat')
to_tsquery('simple', 'fat <0> rat')
':a'::tsquery
to_tsquery('english', ':a')
to_tsquery('simple', ':a')
'fat|rat'::tsquery
to_tsquery('english', 'fat|rat')
to_tsquery('simple', 'fat|rat')
'a\&b'::tsquery
to_tsquery('english', 'a\&b')
to_tsquery('simple', 'a\&b')
'foo.bar:B'::tsquery
to_tsquery('english', 'foo.bar:B')
to_tsquery('simple', 'foo.bar:B')
'the <-> fat'::tsquery
to_tsquery('english', 'the <-> fat')
to_tsquery('simple', 'the <-> fat')
'fat <-> the'::tsquery
to_tsquery('english', 'fat <-> the')
to_tsquery('simple', 'fat <-> the')
'(the <-> of) <-> rat'::tsquery
to_tsquery('english', '(the <-> of) <-> rat')
to_tsquery('simple', '(the <-> of) <-> rat')
'1 & 2.5'::tsquery
to_tsquery('english', '1 & 2.5')
to_tsquery('simple', '1 & 2.5')
websearch_to_tsquery('english', 'fat rat')
websearch_to_tsquery('simple', 'fat rat')
websearch_to_tsquery('english', '"fat rat"')
websearch_to_tsquery('simple', '"fat rat"')
websearch_to_tsquery('english', '"fat rat" or cat')
websearch_to_tsquery('simple', '"fat rat" or cat')
websearch_to_tsquery('english', 'fat -rat')
websearch_to_tsquery('simple', 'fat -rat')
websearch_to_tsquery('english', '-"fat rat"')
websearch_to_tsquery('simple', '-"fat rat"')
websearch_to_tsquery('english', 'fat or')
websearch_to_tsquery('simple', 'fat or')
websearch_to_tsquery('english', 'or fat')
websearch_to_tsquery('simple', 'or fat')
websearch_to_tsquery('english', 'fat OR rat')
websearch_to_tsquery('simple', 'fat OR rat')
websearch_to_tsquery('english', '"the fat" rat')
websearch_to_tsquery('simple', '"the fat" rat')
websearch_to_tsquery('english', 'fat "rat')
websearch_to_tsquery('simple', 'fat "rat')
websearch_to_tsquery('english', '--fat')
websearch_to_tsquery('simple', '--fat')
websearch_to_tsquery('english', 'fat & rat | (cat)')
websearch_to_tsquery('simple', 'fat & rat | (cat)')
websearch_to_tsquery('english', 'orange or-ange')
websearch_to_tsquery('simple', 'orange or-ange')
websearch_to_tsquery('english', 'fat:rat')
websearch_to_tsquery('simple', 'fat:rat')
websearch_to_tsquery('english', '!fat')
websearch_to_tsquery('simple', '!fat')
websearch_to_tsquery('english', 'a-b-c')
websearch_to_tsquery('simple', 'a-b-c')
websearch_to_tsquery('english', '""')
websearch_to_tsquery('simple', '""')
websearch_to_tsquery('english', '-')
websearch_to_tsquery('simple', '-')
websearch_to_tsquery('english', 'fat -')
websearch_to_tsquery('simple', 'fat -')
websearch_to_tsquery('english', 'or')
websearch_to_tsquery('simple', 'or')
websearch_to_tsquery('english', '"" or fat')
websearch_to_tsquery('simple', '"" or fat')
websearch_to_tsquery('english', 'fat or or rat')
websearch_to_tsquery('simple', 'fat or or rat')
websearch_to_tsquery('english', '"a" "b"')
websearch_to_tsquery('simple', '"a" "b"')
websearch_to_tsquery('english', 'it''s')
websearch_to_tsquery('simple', 'it''s')
'a fat cat'::tsvector
'''a b'':1A,2 c'::tsvector
'a:1,1A,1B b:99999'::tsvector
'a:0'::tsvector
'a:x'::tsvector
'a:1x'::tsvector
'''a'::tsvector
''''''::tsvector
'a''b'::tsvector
'\a'::tsvector
'a\'::tsvector
'a:1 a:2B a'::tsvector
'b:3 a:1,2C'::tsvector
'a:'::tsvector
'a:1,'::tsvector
'  '::tsvector
'''it''''s'' ''x\\y'''::tsvector
'é:1 z'::tsvector
'a::1'::tsvector
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fat & rat'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fat & dog'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fat | dog'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ '!dog'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ '!fat'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fat <-> cat'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'cat <-> fat'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fat <10> rat'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fat:A'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fat:B'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'cat:BC'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fa:*'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fa:*A & ca:*'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fat <-> !dog'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ '!fat <-> cat'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fat <-> (cat | rat)'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ '(fat | dog) <-> (cat & !x)'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fat <-> cat <-> sat'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fat & !(cat <-> rat)'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ '!(fat <-> cat)'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ 'fat <0> fat'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ '(fat & x) <-> cat'::tsquery
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') @@ '(!a | fat) <-> cat'::tsquery
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat & rat')
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat | rat')
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat')
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'dog')
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat <-> cat')
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fa:* & ra:*')
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat & dog')
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), '!fat')
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'cat & cat')
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat & cat', 1)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat | cat', 1)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat & cat', 2)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat | cat', 2)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat & cat', 4)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat | cat', 4)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat & cat', 8)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat | cat', 8)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat & cat', 16)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat | cat', 16)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat & cat', 32)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat | cat', 32)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat & cat', 63)
ts_rank(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat | cat', 63)
length(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'))
strip(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'))
tsvector_to_array(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'))
setweight(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'B')
to_tsvector('english','a fat cat sat on a mat and ate a fat rat') || 'fat:1 dog:2A'::tsvector
ts_delete(to_tsvector('english','a fat cat sat on a mat and ate a fat rat'), 'fat')
'fat:2A cat:3B rat:12'::tsvector @@ 'fat & rat'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fat & dog'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fat | dog'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ '!dog'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ '!fat'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fat <-> cat'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'cat <-> fat'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fat <10> rat'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fat:A'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fat:B'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'cat:BC'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fa:*'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fa:*A & ca:*'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fat <-> !dog'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ '!fat <-> cat'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fat <-> (cat | rat)'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ '(fat | dog) <-> (cat & !x)'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fat <-> cat <-> sat'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fat & !(cat <-> rat)'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ '!(fat <-> cat)'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ 'fat <0> fat'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ '(fat & x) <-> cat'::tsquery
'fat:2A cat:3B rat:12'::tsvector @@ '(!a | fat) <-> cat'::tsquery
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat & rat')
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat | rat')
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat')
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'dog')
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat <-> cat')
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fa:* & ra:*')
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat & dog')
ts_rank('fat:2A cat:3B rat:12'::tsvector, '!fat')
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'cat & cat')
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat & cat', 1)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat | cat', 1)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat & cat', 2)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat | cat', 2)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat & cat', 4)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat | cat', 4)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat & cat', 8)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat | cat', 8)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat & cat', 16)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat | cat', 16)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat & cat', 32)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat | cat', 32)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat & cat', 63)
ts_rank('fat:2A cat:3B rat:12'::tsvector, 'fat | cat', 63)
length('fat:2A cat:3B rat:12'::tsvector)
strip('fat:2A cat:3B rat:12'::tsvector)
tsvector_to_array('fat:2A cat:3B rat:12'::tsvector)
setweight('fat:2A cat:3B rat:12'::tsvector, 'B')
'fat:2A cat:3B rat:12'::tsvector || 'fat:1 dog:2A'::tsvector
ts_delete('fat:2A cat:3B rat:12'::tsvector, 'fat')
'fat cat rat'::tsvector @@ 'fat & rat'::tsquery
'fat cat rat'::tsvector @@ 'fat & dog'::tsquery
'fat cat rat'::tsvector @@ 'fat | dog'::tsquery
'fat cat rat'::tsvector @@ '!dog'::tsquery
'fat cat rat'::tsvector @@ '!fat'::tsquery
'fat cat rat'::tsvector @@ 'fat <-> cat'::tsquery
'fat cat rat'::tsvector @@ 'cat <-> fat'::tsquery
'fat cat rat'::tsvector @@ 'fat <10> rat'::tsquery
'fat cat rat'::tsvector @@ 'fat:A'::tsquery
'fat cat rat'::tsvector @@ 'fat:B'::tsquery
'fat cat rat'::tsvector @@ 'cat:BC'::tsquery
'fat cat rat'::tsvector @@ 'fa:*'::tsquery
'fat cat rat'::tsvector @@ 'fa:*A & ca:*'::tsquery
'fat cat rat'::tsvector @@ 'fat <-> !dog'::tsquery
'fat cat rat'::tsvector @@ '!fat <-> cat'::tsquery
'fat cat rat'::tsvector @@ 'fat <-> (cat | rat)'::tsquery
'fat cat rat'::tsvector @@ '(fat | dog) <-> (cat & !x)'::tsquery
'fat cat rat'::tsvector @@ 'fat <-> cat <-> sat'::tsquery
'fat cat rat'::tsvector @@ 'fat & !(cat <-> rat)'::tsquery
'fat cat rat'::tsvector @@ '!(fat <-> cat)'::tsquery
'fat cat rat'::tsvector @@ 'fat <0> fat'::tsquery
'fat cat rat'::tsvector @@ '(fat & x) <-> cat'::tsquery
'fat cat rat'::tsvector @@ '(!a | fat) <-> cat'::tsquery
ts_rank('fat cat rat'::tsvector, 'fat & rat')
ts_rank('fat cat rat'::tsvector, 'fat | rat')
ts_rank('fat cat rat'::tsvector, 'fat')
ts_rank('fat cat rat'::tsvector, 'dog')
ts_rank('fat cat rat'::tsvector, 'fat <-> cat')
ts_rank('fat cat rat'::tsvector, 'fa:* & ra:*')
ts_rank('fat cat rat'::tsvector, 'fat & dog')
ts_rank('fat cat rat'::tsvector, '!fat')
ts_rank('fat cat rat'::tsvector, 'cat & cat')
ts_rank('fat cat rat'::tsvector, 'fat & cat', 1)
ts_rank('fat cat rat'::tsvector, 'fat | cat', 1)
ts_rank('fat cat rat'::tsvector, 'fat & cat', 2)
ts_rank('fat cat rat'::tsvector, 'fat | cat', 2)
ts_rank('fat cat rat'::tsvector, 'fat & cat', 4)
ts_rank('fat cat rat'::tsvector, 'fat | cat', 4)
ts_rank('fat cat rat'::tsvector, 'fat & cat', 8)
ts_rank('fat cat rat'::tsvector, 'fat | cat', 8)
ts_rank('fat cat rat'::tsvector, 'fat & cat', 16)
ts_rank('fat cat rat'::tsvector, 'fat | cat', 16)
ts_rank('fat cat rat'::tsvector, 'fat & cat', 32)
ts_rank('fat cat rat'::tsvector, 'fat | cat', 32)
ts_rank('fat cat rat'::tsvector, 'fat & cat', 63)
ts_rank('fat cat rat'::tsvector, 'fat | cat', 63)
length('fat cat rat'::tsvector)
strip('fat cat rat'::tsvector)
tsvector_to_array('fat cat rat'::tsvector)
setweight('fat cat rat'::tsvector, 'B')
'fat cat rat'::tsvector || 'fat:1 dog:2A'::tsvector
ts_delete('fat cat rat'::tsvector, 'fat')
''::tsvector @@ 'fat & rat'::tsquery
''::tsvector @@ 'fat & dog'::tsquery
''::tsvector @@ 'fat | dog'::tsquery
''::tsvector @@ '!dog'::tsquery
''::tsvector @@ '!fat'::tsquery
''::tsvector @@ 'fat <-> cat'::tsquery
''::tsvector @@ 'cat <-> fat'::tsquery
''::tsvector @@ 'fat <10> rat'::tsquery
''::tsvector @@ 'fat:A'::tsquery
''::tsvector @@ 'fat:B'::tsquery
''::tsvector @@ 'cat:BC'::tsquery
''::tsvector @@ 'fa:*'::tsquery
''::tsvector @@ 'fa:*A & ca:*'::tsquery
''::tsvector @@ 'fat <-> !dog'::tsquery
''::tsvector @@ '!fat <-> cat'::tsquery
''::tsvector @@ 'fat <-> (cat | rat)'::tsquery
''::tsvector @@ '(fat | dog) <-> (cat & !x)'::tsquery
''::tsvector @@ 'fat <-> cat <-> sat'::tsquery
''::tsvector @@ 'fat & !(cat <-> rat)'::tsquery
''::tsvector @@ '!(fat <-> cat)'::tsquery
''::tsvector @@ 'fat <0> fat'::tsquery
''::tsvector @@ '(fat & x) <-> cat'::tsquery
''::tsvector @@ '(!a | fat) <-> cat'::tsquery
ts_rank(''::tsvector, 'fat & rat')
ts_rank(''::tsvector, 'fat | rat')
ts_rank(''::tsvector, 'fat')
ts_rank(''::tsvector, 'dog')
ts_rank(''::tsvector, 'fat <-> cat')
ts_rank(''::tsvector, 'fa:* & ra:*')
ts_rank(''::tsvector, 'fat & dog')
ts_rank(''::tsvector, '!fat')
ts_rank(''::tsvector, 'cat & cat')
ts_rank(''::tsvector, 'fat & cat', 1)
ts_rank(''::tsvector, 'fat | cat', 1)
ts_rank(''::tsvector, 'fat & cat', 2)
ts_rank(''::tsvector, 'fat | cat', 2)
ts_rank(''::tsvector, 'fat & cat', 4)
ts_rank(''::tsvector, 'fat | cat', 4)
ts_rank(''::tsvector, 'fat & cat', 8)
ts_rank(''::tsvector, 'fat | cat', 8)
ts_rank(''::tsvector, 'fat & cat', 16)
ts_rank(''::tsvector, 'fat | cat', 16)
ts_rank(''::tsvector, 'fat & cat', 32)
ts_rank(''::tsvector, 'fat | cat', 32)
ts_rank(''::tsvector, 'fat & cat', 63)
ts_rank(''::tsvector, 'fat | cat', 63)
length(''::tsvector)
strip(''::tsvector)
tsvector_to_array(''::tsvector)
setweight(''::tsvector, 'B')
''::tsvector || 'fat:1 dog:2A'::tsvector
ts_delete(''::tsvector, 'fat')
ts_rank('{0.1,0.2,0.3,0.4}', 'fat:2A cat:3B'::tsvector, 'fat & cat')
ts_rank('{0.1,0.2}', 'fat:2A cat:3B'::tsvector, 'fat & cat')
ts_rank('{0.1,0.2,0.3,2}', 'fat:2A cat:3B'::tsvector, 'fat & cat')
'fat cats' @@ 'cat'
'fat cats'::text @@ 'cat & fat'::tsquery
'fat'::tsquery && 'rat'
'fat'::tsquery || 'rat | cat'::tsquery
!! 'fat | rat'::tsquery
'fat'::tsquery <-> 'rat'::tsquery
tsquery_phrase('fat','rat',5)
tsquery_phrase('fat','rat',-5)
''::tsquery && 'rat'::tsquery
!! ''::tsquery
numnode('fat & rat | cat'::tsquery)
numnode(''::tsquery)
array_to_tsvector(array['b','a','b'])
array_to_tsvector(array['b',''])
array_to_tsvector(array['b',null])
setweight('a:1'::tsvector, 'x')
get_current_ts_config()
to_tsvector('The fat cats')
to_tsvector('nope', 'x')
'english'::regconfig
'pg_catalog.simple'::regconfig
3748::regconfig
'a'::tsvector = 'a:1'::tsvector
'a:A'::tsquery = 'a:B'::tsquery
pg_typeof(to_tsvector('x'))
array['a b'::tsvector]
to_json('a:1'::tsvector)
coalesce(null, 'a'::tsvector)
array_agg(x::tsvector order by x::tsvector) from (values ('a'),('b'),('a:1'),('a:2'),('a b'),('a:1A'),('a:1,2'),(''),('ccccc'),('a:1 b'),('b:1')) v(x)
array_agg(x::tsquery order by x::tsquery) from (values ('a'),('b'),('a & b'),('a | b'),('!a'),(''),('ccccc'),('a <-> b'),('a <2> b'),('b & a'),('c'),('d'),('e')) v(x)
ts_headline('english', 'The fat cats sat on the mat and ate a fat rat', 'cat & rat')
ts_headline('The fat cats sat', 'cat')
ts_headline('english', '<p>Fat cats</p> &amp; rats', 'cat | rat', 'StartSel=[, StopSel=], HighlightAll=TRUE')
ts_headline('english', 'a b c d e f g h fat i j k', 'fat', 'MaxWords=4, MinWords=2')
ts_headline('english', 'fat', 'fat', 'MaxWords=4, MinWords=5')
ts_headline('english', 'fat', 'fat', 'Foo=1')
ts_headline('english', 'fat', 'fat', 'MaxWords=x')
ts_headline('english', 'well-known state-of-the-art cats at http://www.example.com/fat-cats', 'state & cat & www.example.com')
ts_rank_cd('fat:1 cat:2 rat:9', 'fat & rat')
ts_rank_cd('fat:1 cat:2 rat:9', 'fat & rat', 32)
ts_rank_cd('{0.1,0.2,0.4,1}', 'fat:1A cat:2B rat:9', 'cat | rat')
ts_rank_cd('fat cat', 'fat & cat')
