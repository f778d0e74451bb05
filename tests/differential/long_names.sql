-- Identifiers count up to 63 bytes. Frameworks make longer ones, and use either form afterwards.
CREATE TABLE aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_one ("aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggé" int, b int CONSTRAINT aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_two CHECK (b > 0));
CREATE TABLE aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_other (a int);
INSERT INTO aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg VALUES (1, 2);
INSERT INTO AAAAAAAAAABBBBBBBBBBCCCCCCCCCCDDDDDDDDDDEEEEEEEEEEFFFFFFFFFFGGG_THREE VALUES (1, 0);
SELECT *, b AS aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_alias FROM aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_four;
SELECT 'aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_five'::regclass, to_regclass('public.aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_six');
SELECT count(*) FROM pg_class WHERE relname = 'aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_one';
SELECT count(*) FROM pg_class WHERE relname = 'aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_one'::text;
SELECT count(*) FROM information_schema.tables WHERE 'aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_one' = table_name;
SELECT count(*) FROM pg_constraint WHERE conname IN ('aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_two', 'none');
PREPARE named AS SELECT count(*) FROM pg_class WHERE relname = $1;
EXECUTE named('aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_one');
ALTER TABLE aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg DROP CONSTRAINT aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffggg_two;

-- The name of a new key avoids those of checks.
CREATE TABLE keyed (c int CONSTRAINT keyed_c_key CHECK (c > 0));
ALTER TABLE keyed ADD UNIQUE (c);
SELECT conname FROM pg_constraint WHERE conrelid = 'keyed'::regclass ORDER BY 1;
