CREATE TABLE customers (id int PRIMARY KEY, name varchar(40) NOT NULL, country char(12), balance numeric(12, 2));
CREATE TABLE orders (id bigint PRIMARY KEY, customer int NOT NULL, day date, state char(1), note text);
CREATE TABLE lines (order_id bigint, line int, item int, amount numeric(12, 2), rebate numeric(4, 2), sent date, PRIMARY KEY (order_id, line));
CREATE TABLE blobs (key bytea PRIMARY KEY, value bytea NOT NULL);
INSERT INTO customers SELECT i, 'customer ' || i, 'country ' || i % 25, i % 9973 / 7.0 FROM generate_series(1, 10000) i;
INSERT INTO orders
    SELECT i, 1 + i::bigint * 7919 % 9000, date '2020-01-01' + i % 2000, chr(65 + i % 3), md5(i::text) FROM generate_series(1, 60000) i;
INSERT INTO lines
    SELECT i / 4, i % 4, i::bigint * 31 % 5000, i % 1000 / 3.0, i % 10 / 100.0, date '2020-01-01' + i % 2100 FROM generate_series(4, 240003) i;
CREATE INDEX ON orders (customer);
CREATE INDEX ON lines (item);
ALTER TABLE lines SPLIT AT VALUES (1), (30000);
ANALYZE;
