-- Pages of a list that everybody looks at and changes: the row cache, and commits that are pushed or run again.
\set first random(1, 1500)
\set order random(1, 1000)
\set changed random(1, 1500)
BEGIN;
SELECT name FROM customers WHERE id BETWEEN :first AND :first + 80;
SELECT name, balance FROM customers WHERE id BETWEEN :first AND :first + 80 ORDER BY name;
SELECT DISTINCT note FROM orders WHERE id BETWEEN :order AND :order + 80 ORDER BY note;
SELECT sum(customer) FROM orders WHERE id BETWEEN :order AND :order + 80;
UPDATE customers SET balance = balance + 1 WHERE id = :changed;
COMMIT;
