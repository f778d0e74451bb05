-- Long lists of constants are searched, not walked. The answers are those of the walk, NULL included.
CREATE EXTENSION citext;
CREATE TABLE items (id int PRIMARY KEY, small int2, big int8, amount numeric, word text, padded char(4), folded citext, day date, at timestamp);
INSERT INTO items SELECT n, n, n * 1000000000::int8, n / 2.0, chr(96 + n), chr(96 + n), chr(64 + n), date '2020-01-01' + n,
    timestamp '2020-01-01' + n * interval '12 hours' FROM generate_series(1, 24) n;
INSERT INTO items (id) VALUES (0);

SELECT id FROM items WHERE small IN (40, 13, 39, 38, 37, 36, 35, 34, 33, 32, 31, 30, 29, 3, 28, 27, 24, 1, 100000) ORDER BY id;
SELECT id, small IN (40, 13, 39, 38, 37, 36, 35, 34, 33, 32, 31, 30, 29, 28, 27, NULL, 1),
    small NOT IN (40, 13, 39, 38, 37, 36, 35, 34, 33, 32, 31, 30, 29, 28, 27, 26, 1) FROM items ORDER BY id;
SELECT count(*) FROM items WHERE small NOT IN (40, 13, 39, 38, 37, 36, 35, 34, 33, 32, 31, 30, 29, 28, 27, NULL, 1);
SELECT id FROM items WHERE big IN (1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 1000000000, 24000000000) ORDER BY id;
SELECT id FROM items WHERE amount IN (0.50, 7, 8.000, 'NaN', 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 11.5) ORDER BY id;
SELECT id FROM items WHERE word IN ('z', 'K', 'l ', 'm', 'aa', 'ab', 'ac', 'ad', 'ae', 'af', 'ag', 'ah', 'ai', 'aj', 'ak', 'x') ORDER BY id;
SELECT id FROM items WHERE padded IN ('z', 'K', 'l ', 'm', 'aa', 'ab', 'ac', 'ad', 'ae', 'af', 'ag', 'ah', 'ai', 'aj', 'ak', 'x') ORDER BY id;
SELECT id FROM items WHERE folded IN ('z', 'K', 'l ', 'm', 'aa', 'ab', 'ac', 'ad', 'ae', 'af', 'ag', 'ah', 'ai', 'aj', 'ak', 'x') ORDER BY id;

SELECT id, small = ANY ('{40,13,39,38,37,36,35,34,33,32,31,30,29,28,27,26,1}'::int8[]),
    small <> ALL ('{40,13,39,38,37,36,35,34,33,32,31,30,29,28,27,NULL,1}'::int[]),
    small <> ANY ('{1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1}'::int[]), small = ALL ('{1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1}'::int[]),
    small = ANY ('{{9,8,7,6,5,4,12,11,10},{19,18,17,16,15,14,13,20,21}}'::int[])
FROM items ORDER BY id;
SELECT id FROM items WHERE day = ANY ('{2020-01-02,2020-01-09,2021-01-01,2021-01-02,2021-01-03,2021-01-04,2021-01-05,2021-01-06,2021-01-07,
    2021-01-08,2021-01-09,2021-01-10,2021-01-11,2021-01-12,2021-01-13,infinity}'::date[]) ORDER BY id;
SELECT id FROM items WHERE at = ANY ('{2020-01-02,2020-01-09,2021-01-01,2021-01-02,2021-01-03,2021-01-04,2021-01-05,2021-01-06,2021-01-07,
    2021-01-08,2021-01-09,2021-01-10,2021-01-11,2021-01-12,2021-01-13,infinity}'::date[]) ORDER BY id;

-- A plan keeps nothing of one execution's parameters for the next.
PREPARE among (int) AS SELECT id FROM items WHERE small IN ($1, 39, 38, 37, 36, 35, 34, 33, 32, 31, 30, 29, 28, 27, 26, 1) ORDER BY id;
EXECUTE among (12);
EXECUTE among (13);
