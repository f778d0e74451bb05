-- The consistency conditions of TPC-C (clause 3.3.2). Each is a query that counts violations, and then a change that it
-- must notice. Condition 11 is left out: it holds only until the first delivery.

-- == 1: a warehouse has received what its districts have
SELECT count(*)
FROM warehouse LEFT JOIN (SELECT d_w_id, sum(d_ytd) AS paid FROM district GROUP BY 1) AS d ON d_w_id = w_id
WHERE w_ytd IS DISTINCT FROM paid;
UPDATE district SET d_ytd = d_ytd + 1 WHERE d_w_id = 1 AND d_id = 1;

-- == 2: a district's next number follows its last order, and its last new order if it has any
SELECT count(*)
FROM district
LEFT JOIN (SELECT o_w_id, o_d_id, max(o_id) AS last FROM orders GROUP BY 1, 2) AS o ON o_w_id = d_w_id AND o_d_id = d_id
LEFT JOIN (SELECT no_w_id, no_d_id, max(no_o_id) AS last FROM new_order GROUP BY 1, 2) AS n
       ON no_w_id = d_w_id AND no_d_id = d_id
WHERE d_next_o_id - 1 IS DISTINCT FROM o.last OR d_next_o_id - 1 <> n.last;
UPDATE district SET d_next_o_id = d_next_o_id + 1 WHERE d_w_id = 1 AND d_id = 1;

-- == 3: the new orders of a district have no gap
SELECT count(*)
FROM (SELECT 1 FROM new_order GROUP BY no_w_id, no_d_id HAVING max(no_o_id) - min(no_o_id) + 1 <> count(*)) AS gaps;
INSERT INTO new_order VALUES (1, 1, -1), (1, 1, -3);

-- == 4: a district has as many lines as its orders say
SELECT count(*)
FROM (SELECT o_w_id, o_d_id, sum(o_ol_cnt) AS lines FROM orders GROUP BY 1, 2) AS o
FULL JOIN (SELECT ol_w_id, ol_d_id, count(*) AS lines FROM order_line GROUP BY 1, 2) AS l
       ON ol_w_id = o_w_id AND ol_d_id = o_d_id
WHERE o.lines IS DISTINCT FROM l.lines;
DELETE FROM order_line WHERE ol_w_id = 1 AND ol_d_id = 1 AND ol_o_id = 1 AND ol_number = 1;

-- == 5: an order is new exactly as long as it has no carrier
SELECT count(*)
FROM orders FULL JOIN new_order ON no_w_id = o_w_id AND no_d_id = o_d_id AND no_o_id = o_id
WHERE o_id IS NULL OR (o_carrier_id IS NULL) <> (no_o_id IS NOT NULL);
INSERT INTO new_order VALUES (1, 1, 1);

-- == 6: an order has as many lines as it says
SELECT count(*)
FROM orders
FULL JOIN (SELECT ol_w_id, ol_d_id, ol_o_id, count(*) AS lines FROM order_line GROUP BY 1, 2, 3) AS l
       ON ol_w_id = o_w_id AND ol_d_id = o_d_id AND ol_o_id = o_id
WHERE o_ol_cnt IS DISTINCT FROM lines;
UPDATE orders SET o_ol_cnt = o_ol_cnt + 1 WHERE o_w_id = 1 AND o_d_id = 1 AND o_id = 1;

-- == 7: a line has a date of delivery exactly when its order has a carrier
SELECT count(*)
FROM order_line JOIN orders ON o_w_id = ol_w_id AND o_d_id = ol_d_id AND o_id = ol_o_id
WHERE (ol_delivery_d IS NULL) <> (o_carrier_id IS NULL);
UPDATE orders SET o_carrier_id = NULL WHERE o_w_id = 1 AND o_d_id = 1 AND o_id = 1;

-- == 8: a warehouse has received what the history says
SELECT count(*)
FROM warehouse LEFT JOIN (SELECT h_w_id, sum(h_amount) AS paid FROM history GROUP BY 1) AS h ON h_w_id = w_id
WHERE w_ytd IS DISTINCT FROM paid;
UPDATE warehouse SET w_ytd = w_ytd + 1 WHERE w_id = 1;

-- == 9: a district has received what the history says
SELECT count(*)
FROM district
LEFT JOIN (SELECT h_w_id, h_d_id, sum(h_amount) AS paid FROM history GROUP BY 1, 2) AS h ON h_w_id = d_w_id AND h_d_id = d_id
WHERE d_ytd IS DISTINCT FROM paid;
INSERT INTO history VALUES (1, 1, 1, 1, 1, localtimestamp, 1, 'planted');

-- == 10: a customer's balance is what was delivered less the payments in the history
SELECT count(*)
FROM (SELECT 1
      FROM (SELECT c_w_id, c_d_id, c_id, c_balance FROM customer
            UNION ALL
            SELECT h_c_w_id, h_c_d_id, h_c_id, h_amount FROM history
            UNION ALL
            SELECT o_w_id, o_d_id, o_c_id, -ol_amount
            FROM order_line JOIN orders ON o_w_id = ol_w_id AND o_d_id = ol_d_id AND o_id = ol_o_id
            WHERE ol_delivery_d IS NOT NULL) AS entries (w, d, c, amount)
      GROUP BY w, d, c
      HAVING sum(amount) <> 0) AS unbalanced;
UPDATE customer SET c_balance = c_balance + 1 WHERE c_w_id = 1 AND c_d_id = 1 AND c_id = 1;

-- == 12: a customer's balance and payments add up to what was delivered
SELECT count(*)
FROM customer
LEFT JOIN (SELECT o_w_id, o_d_id, o_c_id, sum(ol_amount) AS delivered
           FROM order_line JOIN orders ON o_w_id = ol_w_id AND o_d_id = ol_d_id AND o_id = ol_o_id
           WHERE ol_delivery_d IS NOT NULL
           GROUP BY 1, 2, 3) AS l ON o_w_id = c_w_id AND o_d_id = c_d_id AND o_c_id = c_id
WHERE c_balance + c_ytd_payment IS DISTINCT FROM coalesce(delivered, 0);
UPDATE customer SET c_ytd_payment = c_ytd_payment + 1 WHERE c_w_id = 1 AND c_d_id = 1 AND c_id = 1;
