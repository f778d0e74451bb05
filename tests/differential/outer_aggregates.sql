-- An aggregate belongs to the nearest query whose columns it looks at.
CREATE TABLE sales (shop int, amount int);
CREATE TABLE grades (least_sum int, grade text);
INSERT INTO sales VALUES (1, 10), (1, 20), (2, 5), (3, 100);
INSERT INTO grades VALUES (0, 'poor'), (25, 'fair'), (90, 'good');

SELECT (SELECT max(amount)) FROM sales;
SELECT shop, (SELECT grade FROM grades WHERE least_sum <= sum(amount) ORDER BY least_sum DESC LIMIT 1) FROM sales GROUP BY shop ORDER BY shop;
SELECT shop FROM sales GROUP BY shop HAVING EXISTS (SELECT FROM grades WHERE least_sum BETWEEN 1 AND sum(amount) - shop) ORDER BY 1;
SELECT shop FROM sales GROUP BY shop ORDER BY (SELECT -count(*) FILTER (WHERE amount < 50)), shop;
SELECT shop, sum(amount), (SELECT max(least_sum + sum(amount)) FROM grades) FROM sales GROUP BY ROLLUP (shop) ORDER BY shop;
SELECT shop, (SELECT grouping(shop)), rank() OVER (ORDER BY (SELECT min(amount))) FROM sales GROUP BY ROLLUP (shop) ORDER BY shop;
-- Two levels up, past a lateral item, and with a column of a query still further out.
SELECT (SELECT (SELECT string_agg(amount::text, ',' ORDER BY amount DESC)) FROM grades LIMIT 1) FROM sales;
SELECT (SELECT top FROM grades, LATERAL (SELECT max(amount)) m (top) LIMIT 1) FROM sales;
SELECT grade, (SELECT (SELECT sum(amount + least_sum)) FROM sales) FROM grades ORDER BY 1;
-- With a column of its own query it stays there.
SELECT shop, (SELECT sum(amount + least_sum) FROM grades) FROM sales ORDER BY 1, 2;

SELECT shop, (SELECT max(amount)) FROM sales;
SELECT 1 FROM sales WHERE 5 < (SELECT max(amount));
SELECT 1 FROM sales, LATERAL (SELECT max(amount)) m;
SELECT (SELECT max(min(amount))) FROM sales;
SELECT sum((SELECT max(amount))) FROM sales;
SELECT (SELECT max(amount)) FROM sales GROUP BY 1;
UPDATE sales SET amount = (SELECT max(amount));

CREATE VIEW graded AS SELECT shop, (SELECT max(grade) FROM grades WHERE least_sum <= sum(amount)) AS grade FROM sales GROUP BY shop;
SELECT pg_get_viewdef('graded');
SELECT * FROM graded WHERE shop > 1 ORDER BY shop;
