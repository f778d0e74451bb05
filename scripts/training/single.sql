-- Writes of one row, each a transaction.
\set id random(1, 300000)
\set key random(1, 1000000000)
UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = :id;
INSERT INTO blobs VALUES (:key, :id) ON CONFLICT (key) DO UPDATE SET value = excluded.value;
