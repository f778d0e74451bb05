-- Which operator holds tighter, also in texts that are kept.

-- Signs hold tighter than all other operators, and looser than casts and subscripts.
SELECT - -2^2, -2^2, 2 ^ -2^2, 2 * -3^2, -(2)^2, -(2^2), + -2^2, -'2'::int^2, -(ARRAY[2])[1] ^ 2;
SET timezone = 'UTC';
SELECT timestamp '2020-01-01' AT TIME ZONE -interval '1 h', timestamp '2020-01-01' AT TIME ZONE 'Europe/Berlin' + interval '1 h';

-- Other prefix operators hold looser than a sum.
SELECT ~1 + 2, ~1 * 2, ~1 & 3, @ -5 + 2, @ -5 - 8, |/ 16 + 9, ||/ 8 * 8, 1 + ~1 + 2, - ~1 + 2, @ 2 - 5 < 4;

-- Those of patterns, and OPERATOR(…), are like ||.
SELECT true = 'a' ~ 'a', 'a' ~ 'b' || 'c', 'a' || 'b' ~ 'ab', false = 'a' ~~ 'b', 'a' ~ 'a' IN (true);
SELECT 2 OPERATOR(pg_catalog.*) 3 + 4, 1 OPERATOR(pg_catalog.+) 2 || 'a', 3 BETWEEN 1 OPERATOR(pg_catalog.+) 1 AND 4;
SELECT 'a' ~ ANY (ARRAY['b'] || ARRAY['a']);
SELECT 1 = 1 IS TRUE, NOT 1 IS NULL, 1 IS DISTINCT FROM 1 + 1, 1 IS NULL = false, 1 << 2 + 1, 1 | 2 & 4, 2 ^ 3 ^ 2;

-- Parentheses are kept where they matter.
CREATE TABLE computed (
    a int,
    b bool,
    inverted int GENERATED ALWAYS AS ((~a) + 2) STORED,
    inverted_sum int GENERATED ALWAYS AS (~a + 2) STORED,
    negated_square float GENERATED ALWAYS AS (-(a ^ 2)) STORED,
    square float GENERATED ALWAYS AS (-a ^ 2) STORED,
    same bool GENERATED ALWAYS AS (b = (b IS NOT TRUE)) STORED);
INSERT INTO computed VALUES (3, false);
SELECT * FROM computed;
\d computed

-- COLLATE behind a cast with a length, and behind a subscript.
SELECT 'b'::varchar(3) COLLATE "C" < 'a', (ARRAY['b'])[1] COLLATE "C" || 'c';

-- Kept expressions mean what they meant when they were written.
CREATE TABLE signed (x int, loose int GENERATED ALWAYS AS (@x + 1) STORED, tight int GENERATED ALWAYS AS ((@x) + 1) STORED,
    power float8 GENERATED ALWAYS AS (-x ^ 2) STORED, inverse int DEFAULT ~1 + 2, CHECK (@x - 1 = 4));
INSERT INTO signed (x) VALUES (-3) RETURNING *;
