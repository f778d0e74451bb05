SELECT regexp_replace('1234567', '(\d)(?=(\d{3})+$)', '\1,', 'g');
SELECT regexp_split_to_array('camelCaseÄpfel', '(?<=[a-z])(?![a-z]|$)'), substring('a$12 34' FROM '(?<![$\d])\d+');
SELECT p, p ~ '^(?=.*\d)(?=.*[A-Z])(?!.*\s).{6,}$' FROM unnest('{Abcde1,abcde1,"Abc de1",Ab1}'::text[]) p;
SELECT regexp_replace('it is is a a a test', '\y(\w+)( \1\y)+', '\1', 'g'), regexp_match('xabcabcy', '(.+)\1');
SELECT 'bbbbb' ~ '^([bc])\1*$', 'bbc' ~ '^([bc])\1*$', 'aA' ~* '(a)\1', 'b' ~ '(a)?b\1', 'A' ~ '\101';
SELECT regexp_matches('<b>x</i></b><i>y</i>', '<(\w)>(.*?)</\1>', 'g');
SELECT 'a' ~ '(a)\2';
SELECT 'a' ~ '(a)(?=\1)';
-- One attempt at one place heeds the timeout, too.
SET statement_timeout = '20ms';
SELECT repeat('a', 200000) ~ '^(a*)(a*)(a*)\1\2\3\1b|^(a*)(a*)\4\5\4a\5$';
RESET statement_timeout;
