-- A transaction of an application: keys, short ranges, secondary indexes, writes to several ranges.
\set customer random(1, 9000)
\set id random(1, 59000)
BEGIN;
SELECT name, balance FROM customers WHERE id = :customer;
SELECT id, day, state FROM orders WHERE customer = :customer ORDER BY day DESC LIMIT 5;
SELECT DISTINCT country FROM customers WHERE id BETWEEN :customer AND :customer + 50 ORDER BY country;
SELECT sum(amount) FROM lines WHERE order_id BETWEEN :id AND :id + 20;
SELECT o.note, l.amount FROM orders o JOIN lines l ON l.order_id = o.id WHERE o.id = :id;
SELECT state FROM orders WHERE id = :id FOR UPDATE;
UPDATE orders SET customer = :customer WHERE id = :id;
UPDATE lines SET amount = amount + 1 WHERE order_id = :id AND line IN (0, 1, 2);
DELETE FROM lines WHERE order_id = :id AND line = 3;
INSERT INTO lines VALUES (:id, 3, :customer, 9.5, 0.05, '2024-02-29');
COMMIT;
