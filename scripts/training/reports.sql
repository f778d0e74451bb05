-- Queries over whole tables; with little memory, so that some of them spill.
SET work_mem = '1MB';
SELECT line, sum(amount), sum(amount * (1 - rebate)), avg(rebate), count(*) FROM lines WHERE sent <= '2025-06-01' GROUP BY line ORDER BY line;
SELECT sum(amount * rebate) FROM lines WHERE sent >= '2021-01-01' AND sent < '2022-01-01' AND rebate BETWEEN 0.03 AND 0.05;
SELECT c.country, extract(year FROM o.day), sum(l.amount * (1 - l.rebate)) AS total
    FROM customers c JOIN orders o ON o.customer = c.id JOIN lines l ON l.order_id = o.id GROUP BY 1, 2 ORDER BY total DESC LIMIT 20;
SELECT n, count(*) FROM (
    SELECT count(o.id) AS n FROM customers c LEFT JOIN orders o ON o.customer = c.id AND o.note NOT LIKE '%ab%cd%' GROUP BY c.id) t GROUP BY n;
SELECT state, count(*) FROM orders o WHERE EXISTS (SELECT FROM lines l WHERE l.order_id = o.id AND l.sent > o.day) GROUP BY state;
SELECT substring(country, 1, 9), sum(balance) FROM customers c
    WHERE balance > (SELECT avg(balance) FROM customers) AND NOT EXISTS (SELECT FROM orders WHERE customer = c.id) GROUP BY 1;
SELECT order_id FROM lines GROUP BY order_id HAVING sum(amount) > 1300;
SELECT item % 100, count(DISTINCT order_id), sum(CASE WHEN line IN (1, 2) THEN amount ELSE 0 END) FROM lines GROUP BY 1;
SELECT c.name, l.amount FROM lines l JOIN orders o ON o.id = l.order_id JOIN customers c ON c.id = o.customer WHERE l.item < 40;
SELECT id, note, rank() OVER (PARTITION BY state ORDER BY day) FROM orders ORDER BY note;
SELECT jsonb_build_object('id', id, 'name', upper(name)) ->> 'name', to_char(balance, '9999D99') FROM customers WHERE name ~ '[0-4]$';
