-- The projections of views and subqueries are pulled up above joins, and their tables are planned with the others.
CREATE TABLE customer (id int PRIMARY KEY, name varchar(20), country int);
INSERT INTO customer SELECT n, 'c' || n, nullif(n % 9, 4) FROM generate_series(1, 600) n;
CREATE TABLE sale (id bigint PRIMARY KEY, customer int, total numeric(8, 2));
CREATE INDEX ON sale (customer);
INSERT INTO sale SELECT n, nullif(n % 650, 7), n % 40 * 1.5 FROM generate_series(1, 2000) n;
CREATE TABLE few (id int PRIMARY KEY, customer int);
INSERT INTO few VALUES (1, 5), (2, 5), (3, 7), (4, NULL), (5, 640);
CREATE VIEW named AS SELECT upper(name) AS shouted, name AS label, id, id AS again, 1 AS one, coalesce(country, -1) AS country FROM customer;
CREATE VIEW sold AS SELECT s.id, s.total, s.total * 2 AS doubled, c.id AS customer, c.shouted FROM sale s JOIN named c ON c.again = s.customer;
ANALYZE customer, sale, few;

SELECT * FROM few f JOIN named n ON n.id = f.customer ORDER BY f.id;
SELECT f.id, s.id, s.doubled, s.shouted FROM sold s JOIN few f ON f.customer = s.customer ORDER BY 1, 2;
SELECT count(*), sum(s.doubled) FROM sold s JOIN few f ON f.id * 3 = s.doubled;
WITH s AS (SELECT customer AS who, total FROM sold) SELECT f.id, sum(total) FROM s, few f WHERE who = f.customer GROUP BY 1 ORDER BY 1;
SELECT a.id, b.id FROM sold a JOIN sold b ON a.customer = b.customer AND a.id < b.id JOIN few f ON f.customer = a.customer WHERE f.id = 1 ORDER BY 1, 2;

-- What an outer join pads is NULL, constants and whole rows included.
SELECT f.id, n.label, n.one, n.country, n, n IS NULL FROM few f LEFT JOIN named n ON n.id = f.customer ORDER BY 1;
SELECT f.id, n.label, n.again FROM named n RIGHT JOIN few f ON n.id = f.customer ORDER BY 1;
SELECT f.id, n.again, n.one FROM (SELECT * FROM named WHERE id < 7) n FULL JOIN few f ON n.id = f.customer ORDER BY 1, 2;
SELECT f.id, (SELECT count(v.own) FROM few g LEFT JOIN (SELECT f.id AS own, id FROM customer) v ON v.id = g.customer) FROM few f ORDER BY 1;
SELECT f.id, (SELECT sum(v.own) FROM few g JOIN (SELECT f.id AS own, id FROM customer) v ON v.id = g.customer) FROM few f ORDER BY 1;

-- Semi and anti joins, on either side.
SELECT id FROM few f WHERE EXISTS (SELECT FROM sold s WHERE s.customer = f.customer) ORDER BY 1;
SELECT id FROM few f WHERE NOT EXISTS (SELECT FROM named n WHERE n.again = f.customer) ORDER BY 1;
SELECT shouted, label FROM named WHERE again IN (SELECT customer FROM few) ORDER BY 1;

-- What would fail is not computed for rows that the join removes, nor where nobody reads it.
SELECT f.id, v.share FROM few f JOIN (SELECT id, 100 / (id - 6) AS share FROM customer) v ON v.id = f.customer ORDER BY 1;
SELECT f.id, v.share FROM few f LEFT JOIN (SELECT id, 100 / (id - 6) AS share FROM customer) v ON v.id = f.customer ORDER BY 1;
SELECT f.id, v.share FROM few f LEFT JOIN (SELECT id, id + 100 / coalesce(id, 0) AS share FROM customer) v ON v.id = f.customer ORDER BY 1;
SELECT id FROM (SELECT id, 1 / (id - id) FROM few UNION ALL SELECT id, 1 / (id - id) FROM few) u ORDER BY 1;
SELECT count(*) FROM (SELECT id FROM few UNION ALL SELECT id FROM customer) u;
SELECT f.id FROM few f, LATERAL (SELECT total, 1 / (id - id) FROM sale WHERE customer = f.customer ORDER BY id LIMIT 2) s ORDER BY 1;

-- What is volatile is computed once for each row of the subquery.
CREATE SEQUENCE drawn;
SELECT count(*), count(DISTINCT v.number) FROM (SELECT nextval('drawn') AS number FROM few) v, few f;
SELECT count(*), count(DISTINCT v.number) FROM (SELECT random() AS number FROM few) v, few f;

-- Changes and locks through them.
SELECT f.id, n.shouted FROM few f JOIN named n ON n.id = f.customer ORDER BY 1 FOR UPDATE;
WITH changed AS (UPDATE few f SET customer = n.country FROM named n WHERE n.again = f.customer RETURNING f.*, n.shouted) SELECT * FROM changed ORDER BY 1;
WITH gone AS (DELETE FROM sale USING (SELECT customer AS who, id + 1 AS next FROM few WHERE id > 1) v WHERE customer = who RETURNING id, next) SELECT * FROM gone ORDER BY 1, 2;
SELECT count(*), sum(total) FROM sold;
