CREATE TABLE customers (id int PRIMARY KEY, name text NOT NULL, country int NOT NULL);
INSERT INTO customers SELECT n, 'customer ' || n, n % 40 FROM generate_series(1, 20000) n;
CREATE TABLE orders (
    id bigint PRIMARY KEY, customer int NOT NULL, state int NOT NULL, channel int NOT NULL,
    total numeric(10, 2) NOT NULL, placed timestamp NOT NULL, note text
);
INSERT INTO orders
SELECT n, 1 + n::bigint * 7919 % 20000, n % 5, n % 7, n * 37 % 50000 / 100.0, timestamp '2024-01-01' + n * interval '5 min',
       'https://shop.example.com/orders/' || md5(n::text)
FROM generate_series(1, 200000) n;
CREATE INDEX ON orders (placed);
CREATE INDEX ON orders (customer, placed);
CREATE VIEW sales AS SELECT o.id, o.total, o.placed, c.id AS customer, c.name FROM orders o JOIN customers c ON c.id = o.customer;
CREATE VIEW invoices AS SELECT round(total * 1.2, 2) AS gross, id FROM orders;
CREATE TABLE favourites (id int PRIMARY KEY, customer int NOT NULL, last_order bigint NOT NULL);
INSERT INTO favourites SELECT n, n * 997, n * 9973 FROM generate_series(1, 20) n;
