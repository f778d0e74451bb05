-- Each answer is in a certain order, and short: the time is that of the server.
-- == Q1: a page behind a key of two columns
SELECT * FROM orders WHERE (placed, id) < ('2025-01-01', 0) ORDER BY placed DESC, id DESC LIMIT 20
-- == Q2: a page at OFFSET 150000
SELECT * FROM orders ORDER BY placed LIMIT 20 OFFSET 150000
-- == Q3: a page by row_number()
SELECT * FROM (SELECT *, row_number() OVER (ORDER BY placed DESC) AS n FROM orders) o WHERE n BETWEEN 21 AND 40 ORDER BY n
-- == Q4: a page with a running sum
SELECT id, total, sum(total) OVER (ORDER BY placed) FROM orders ORDER BY placed LIMIT 20
-- == Q5: a page with count(*) OVER ()
SELECT id, total, count(*) OVER () FROM orders ORDER BY id LIMIT 20
-- == Q6: a sum over the last seven days, for each order
SELECT max(week) FROM (SELECT sum(total) OVER (ORDER BY placed RANGE '7 days' PRECEDING) AS week FROM orders) o
-- == Q7: the three largest orders of each customer
SELECT sum(total) FROM (SELECT total, row_number() OVER (PARTITION BY customer ORDER BY total DESC) AS n FROM orders) o WHERE n <= 3
-- == Q8: the newest order of each customer, by LATERAL
SELECT sum(o.total) FROM customers c, LATERAL (SELECT total FROM orders WHERE customer = c.id ORDER BY placed DESC LIMIT 1) o
-- == Q9: a subquery by key for each order
SELECT max((SELECT name FROM customers c WHERE c.id = o.customer)) FROM orders o
-- == Q10: OR EXISTS
SELECT count(*) FROM customers c WHERE country = 3 OR EXISTS (SELECT FROM orders WHERE customer = c.id AND total > 499)
-- == Q11: CUBE of two columns
SELECT state, channel, count(*), sum(total), avg(total) FROM orders GROUP BY CUBE (state, channel) ORDER BY 1, 2
-- == Q12: = ANY (ARRAY(SELECT …)) of 500 values
SELECT count(*), max(placed) FROM orders WHERE customer = ANY (ARRAY(SELECT id FROM customers WHERE country = 7))
-- == Q13: the first groups of an indexed column
SELECT customer, count(*) FROM orders GROUP BY customer ORDER BY customer LIMIT 20
-- == Q14: its first distinct values
SELECT DISTINCT customer FROM orders ORDER BY customer LIMIT 20
-- == Q15: a timestamp column against a timestamptz
SELECT count(*), sum(total) FROM orders WHERE placed > timestamptz '2025-11-25 12:00+00' - interval '6 hours'
-- == Q16: three extremes
SELECT min(placed), max(placed), max(id) FROM orders
-- == Q17: a sort of texts with a common prefix
SELECT note FROM orders ORDER BY note OFFSET 199990
-- == Q18: the elements of a long array
SELECT count(*), sum(e) FROM (SELECT array_agg(id) AS ids FROM customers WHERE id <= 5000) a, unnest(a.ids) e
-- == Q19: twenty rows joined with a view of two tables
SELECT count(*), sum(s.total), min(s.name) FROM favourites f JOIN sales s ON s.customer = f.customer
-- == Q20: twenty rows joined with a view that computes a column
SELECT f.id, i.gross FROM favourites f JOIN invoices i ON i.id = f.last_order ORDER BY f.id
