-- Statements that change whole tables.
CREATE TABLE copied (id int PRIMARY KEY, n int, note text);
\copy copied FROM PROGRAM 'seq 300000 | awk ''{ print $1 "\t" ($1 * 7919) % 100003 "\tthe row with key " $1 }'''
\copy copied TO '/dev/null' (FORMAT csv)
UPDATE copied SET n = n + 1;
CREATE INDEX ON copied (n);
DELETE FROM copied WHERE id % 2 = 0;
DROP INDEX copied_n_idx;
DELETE FROM copied;
