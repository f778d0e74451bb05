-- Definitions are shown, and dumped, as PostgreSQL writes them.
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE FUNCTION is_code(text) RETURNS bool IMMUTABLE LANGUAGE sql AS $$ SELECT $1 ~ '^[A-Z]' $$;
CREATE DOMAIN code AS varchar(8) CHECK (is_code(VALUE) AND VALUE <> '');
CREATE TYPE address AS (street text, zip code);
CREATE TABLE customers (
    id int8 GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    name varchar(40) NOT NULL CHECK (length(name) > 1 OR name LIKE 'x%'),
    kind char(2) DEFAULT 'ab' CHECK (kind IN ('ab', 'cd')),
    feels mood DEFAULT 'glad' CHECK (feels <> 'sad'),
    home address, flags bit(3) DEFAULT '101', seen tstzrange, net inet, words tsvector, grid int[],
    extra jsonb DEFAULT '{"a":1}' CHECK (extra ->> 'a' IS NOT NULL),
    until timestamptz DEFAULT now() + interval '1 day'
);
CREATE TABLE orders (
    id serial PRIMARY KEY,
    customer int8 REFERENCES customers MATCH FULL ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    price numeric(8, 2) DEFAULT -1 CHECK (price BETWEEN -1 AND 10.5),
    amount int2 CHECK (NOT (amount + 1) * 2 - 3 = 4),
    total numeric GENERATED ALWAYS AS (price * amount) STORED,
    state text DEFAULT 'new',
    UNIQUE (customer, state) DEFERRABLE
);
CREATE UNIQUE INDEX ON customers (lower(name)) WHERE feels = 'glad' AND id > 0;
CREATE INDEX ON customers ((extra ->> 'a') DESC, (id + 1));
CREATE INDEX ON customers USING gin (extra);
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$;
CREATE TRIGGER touched BEFORE UPDATE OF state ON orders FOR EACH ROW WHEN (OLD.state <> 'done') EXECUTE FUNCTION touch();
CREATE FUNCTION orders_of(c customers, at_most int DEFAULT 5) RETURNS SETOF orders STABLE STRICT SECURITY DEFINER SET work_mem = '1MB'
    LANGUAGE sql AS 'SELECT * FROM public.orders WHERE customer = c.id LIMIT at_most';
CREATE PROCEDURE count_up(INOUT n int) LANGUAGE plpgsql AS $$ BEGIN n := n + 1; END $$;
CREATE VIEW revenue (who) AS
    SELECT name, sum(total) FILTER (WHERE state = 'done'), CASE WHEN count(*) > 3 THEN 'many' END AS how, coalesce(max(price), 0),
        rank() OVER (ORDER BY name DESC)
    FROM customers c LEFT JOIN orders ON customer = c.id
    WHERE EXISTS (SELECT 1 FROM orders o WHERE o.customer = c.id) GROUP BY 1 HAVING count(*) > 0 ORDER BY 2 DESC LIMIT 5;
CREATE VIEW numbers AS
    WITH low AS (SELECT n FROM generate_series(1, 3) n) SELECT * FROM low UNION ALL SELECT NULL FROM (VALUES (1, 'a')) v (a, b), orders;
CREATE VIEW fresh AS SELECT o.* FROM orders o WHERE state = 'new' WITH LOCAL CHECK OPTION;
ALTER TABLE orders ADD later int;
ALTER TABLE orders RENAME amount TO pieces;
COMMENT ON COLUMN orders.state IS 'where it is';
INSERT INTO customers (name, home, seen, net, words, grid, until)
    VALUES ('Ann', '(Elm,A1)', '[2026-01-01 00:00+00,)', '10.0.0.1/8', 'snow:1', '{{1},{2}}', '2026-01-01 00:00+00');
INSERT INTO orders (customer, pieces) VALUES (1, 2);
\d customers
\d orders
\dD
\d+ revenue
\d+ numbers
\d+ fresh
\sf count_up(int)
SELECT definition FROM pg_views WHERE schemaname = 'public' ORDER BY viewname;
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace = 'public'::regnamespace ORDER BY conname;
SELECT indexdef FROM pg_indexes WHERE schemaname = 'public' ORDER BY indexname;

-- A dump has no search path, and must make each object before those that use it.
CREATE EXTENSION citext;
CREATE EXTENSION "uuid-ossp";
CREATE SEQUENCE tickets;
CREATE TABLE bills (id uuid DEFAULT uuid_generate_v4() PRIMARY KEY, number text DEFAULT 'B' || nextval('tickets'), mail citext CHECK (mail ~ '@'));
CREATE VIEW by_key AS SELECT id, number, nextval('tickets'), mail IN ('a@b', 'c@d') AS known FROM bills GROUP BY id;
CREATE VIEW framed AS
    SELECT (home).*, grid[1:2], count(*) OVER (w ROWS 1 PRECEDING EXCLUDE CURRENT ROW) FROM customers WINDOW w AS (ORDER BY id);
CREATE VIEW rolled AS SELECT state FROM orders GROUP BY GROUPING SETS ((state, price), ROLLUP (state), ());
SET search_path = '';
\d public.bills
SELECT definition FROM pg_views WHERE viewname IN ('by_key', 'framed', 'rolled') ORDER BY viewname;
