-- The five transactions of TPC-C (clauses 2.4 to 2.8) as scripts for pgbench, and the pieces that they share.
-- pgbench has neither loops nor includes, so `scripts.rs` expands these:
--   `-- repeat N` … `-- end`   the lines between them N times, with 1 to N for `#`
--   `-- include NAME`          the section of that name
--   NURAND(A, N, C)            NURand(A, 0, N - 1) of clause 2.1.6, with the constant C
--   SYLLABLES                  the array of the ten syllables of last names
-- The variables :warehouses, :items, :customers and :names are sizes. A client stays with one warehouse.
-- \gset insists on one row; \aset leaves the variables as they are when there is none.

-- == terminal
\set w :client_id % :warehouses + 1
\set d random(1, 10)

-- == other warehouse
\set other (:w - 1 + random(1, greatest(:warehouses - 1, 1))) % :warehouses + 1

-- == customer
-- 60 % are found by their last name: the middle one of those who have it. Its constant differs from the loader's (clause 2.1.6.1).
\if random(1, 100) <= 60
\set name NURAND(255, :names, 223)
SELECT (array_agg(c_id ORDER BY c_first))[(count(*)::int + 1) / 2] AS c
FROM customer
WHERE c_w_id = :c_w AND c_d_id = :c_d
  AND c_last = (SYLLABLES)[:name / 100 + 1] || (SYLLABLES)[:name / 10 % 10 + 1] || (SYLLABLES)[:name % 10 + 1] \gset
\else
\set c NURAND(1023, :customers, 259) + 1
\endif

-- == new-order
-- include terminal
\set c NURAND(1023, :customers, 259) + 1
\set lines random(5, 15)
\set is_doomed random(1, 100) = 1
\set all_local 1
-- A line is one number: its item, then its place in the input, then its warehouse. The lines are worked on in the
-- order of these numbers, so that two orders lock their stock in the same order. The last item of 1 % does not exist.
\set none 1 << 62
-- repeat 15
\set line# :none
\if # <= :lines
\set item case when :is_doomed and # = :lines then :items + 1 else NURAND(8191, :items, 7911) + 1 end
\set other :w
\if random(1, 100) = 1
-- include other warehouse
\set all_local case when :other = :w then :all_local else 0 end
\endif
\set line# (:item << 32) + (# << 24) + :other
\endif
-- end
BEGIN;
SELECT w_tax, c_discount, c_last, c_credit
FROM warehouse, customer
WHERE w_id = :w AND c_w_id = :w AND c_d_id = :d AND c_id = :c \gset
UPDATE district SET d_next_o_id = d_next_o_id + 1 WHERE d_w_id = :w AND d_id = :d
RETURNING d_next_o_id - 1 AS o, d_tax \gset
INSERT INTO orders VALUES (:w, :d, :o, :c, localtimestamp, NULL, :lines, :all_local);
INSERT INTO new_order VALUES (:w, :d, :o);
\set line 0
-- repeat 15
\if # <= :lines
\set line least( \
-- repeat 15
    case when :line# > :line then :line# else :none end, \
-- end
    :none)
\set item :line >> 32
\set supplier :line & ((1 << 24) - 1)
\set remote case when :supplier = :w then 0 else 1 end
\set quantity random(1, 10)
\set found 0
SELECT i_id AS found, i_price, i_name, i_data FROM item WHERE i_id = :item \aset
\if :found > 0
UPDATE stock
SET s_quantity = s_quantity - :quantity + CASE WHEN s_quantity - :quantity >= 10 THEN 0 ELSE 91 END,
    s_ytd = s_ytd + :quantity, s_order_cnt = s_order_cnt + 1, s_remote_cnt = s_remote_cnt + :remote
WHERE s_w_id = :supplier AND s_i_id = :item
RETURNING s_quantity, s_data,
          (ARRAY[s_dist_01, s_dist_02, s_dist_03, s_dist_04, s_dist_05,
                 s_dist_06, s_dist_07, s_dist_08, s_dist_09, s_dist_10])[:d] AS s_dist \gset
INSERT INTO order_line
VALUES (:w, :d, :o, #, :item, :supplier, NULL, :quantity, :quantity::int * :i_price::numeric, :s_dist);
\endif
\endif
-- end
\if :found > 0
COMMIT;
\else
ROLLBACK;
\endif

-- == payment
-- include terminal
\set c_w :w
\set c_d :d
\if random(1, 100) > 85
-- include other warehouse
\set c_w :other
\set c_d random(1, 10)
\endif
\set cents random(100, 500000)
BEGIN;
UPDATE warehouse SET w_ytd = w_ytd + :cents * 0.01 WHERE w_id = :w
RETURNING w_name, w_street_1, w_street_2, w_city, w_state, w_zip \gset
UPDATE district SET d_ytd = d_ytd + :cents * 0.01 WHERE d_w_id = :w AND d_id = :d
RETURNING d_name, d_street_1, d_street_2, d_city, d_state, d_zip \gset
-- include customer
UPDATE customer
SET c_balance = c_balance - :cents * 0.01, c_ytd_payment = c_ytd_payment + :cents * 0.01, c_payment_cnt = c_payment_cnt + 1,
    c_data = CASE WHEN c_credit = 'BC'
                  THEN left(concat_ws(' ', c_id, c_d_id, c_w_id, :d::int, :w::int, :cents * 0.01, c_data), 500)
                  ELSE c_data END
WHERE c_w_id = :c_w AND c_d_id = :c_d AND c_id = :c
RETURNING c_first, c_middle, c_last, c_street_1, c_street_2, c_city, c_state, c_zip, c_phone, c_since, c_credit,
          c_credit_lim, c_discount, c_balance, CASE WHEN c_credit = 'BC' THEN left(c_data, 200) ELSE '' END AS c_data \gset
INSERT INTO history VALUES (:c_w, :c_d, :c, :w, :d, localtimestamp, :cents * 0.01, :w_name::text || '    ' || :d_name::text);
COMMIT;

-- == order-status
-- include terminal
\set c_w :w
\set c_d :d
BEGIN READ ONLY;
-- include customer
SELECT c_balance, c_first, c_middle, c_last FROM customer WHERE c_w_id = :w AND c_d_id = :d AND c_id = :c \gset
SELECT o_id AS o, o_entry_d, o_carrier_id
FROM orders
WHERE o_w_id = :w AND o_d_id = :d AND o_c_id = :c
ORDER BY o_id DESC
LIMIT 1 \gset
SELECT ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d
FROM order_line
WHERE ol_w_id = :w AND ol_d_id = :d AND ol_o_id = :o;
COMMIT;

-- == delivery
-- include terminal
\set carrier random(1, 10)
BEGIN;
-- repeat 10
\set o 0
SELECT no_o_id AS o FROM new_order WHERE no_w_id = :w AND no_d_id = # ORDER BY no_o_id LIMIT 1 FOR UPDATE \aset
\if :o > 0
DELETE FROM new_order WHERE no_w_id = :w AND no_d_id = # AND no_o_id = :o;
UPDATE orders SET o_carrier_id = :carrier WHERE o_w_id = :w AND o_d_id = # AND o_id = :o RETURNING o_c_id AS c \gset
UPDATE order_line SET ol_delivery_d = localtimestamp WHERE ol_w_id = :w AND ol_d_id = # AND ol_o_id = :o;
SELECT sum(ol_amount) AS amount FROM order_line WHERE ol_w_id = :w AND ol_d_id = # AND ol_o_id = :o \gset
UPDATE customer SET c_balance = c_balance + :amount, c_delivery_cnt = c_delivery_cnt + 1
WHERE c_w_id = :w AND c_d_id = # AND c_id = :c;
\endif
-- end
COMMIT;

-- == stock-level
-- include terminal
\set d :client_id / :warehouses % 10 + 1
\set threshold random(10, 20)
BEGIN READ ONLY;
SELECT d_next_o_id AS o FROM district WHERE d_w_id = :w AND d_id = :d \gset
SELECT count(DISTINCT s_i_id)
FROM order_line, stock
WHERE ol_w_id = :w AND ol_d_id = :d AND ol_o_id >= :o - 20 AND ol_o_id < :o
  AND s_w_id = :w AND s_i_id = ol_i_id AND s_quantity < :threshold;
COMMIT;
