-- What psql's \d and its family show of a database with every kind of object, byte for byte. All belongs to one role, since the
-- servers call their superusers differently. Sizes, and what is built in, are not the same, and are not asked for.
CREATE ROLE describer SUPERUSER;
CREATE ROLE reader;
CREATE ROLE readers;
GRANT readers TO reader;
SET ROLE describer;
CREATE SCHEMA shop;
CREATE SCHEMA "Odd Name" AUTHORIZATION reader;
CREATE SCHEMA extensions;
CREATE EXTENSION citext WITH SCHEMA extensions;
CREATE EXTENSION pg_trgm WITH SCHEMA extensions;
CREATE TYPE mood AS ENUM ('sad', 'ok', 'glad');
CREATE TYPE shop.address AS (street text, zip varchar(8));
CREATE DOMAIN shop.price AS numeric(8,2) NOT NULL DEFAULT 0 CONSTRAINT positive CHECK (VALUE >= 0);
CREATE DOMAIN mail AS text COLLATE "C" CHECK (VALUE ~ '@');
CREATE SEQUENCE tickets AS int INCREMENT 5 MINVALUE 10 MAXVALUE 1000 START 20 CYCLE;
CREATE TABLE customers (id int8 GENERATED ALWAYS AS IDENTITY (START 5 INCREMENT 2) PRIMARY KEY,
    name varchar(40) COLLATE "C" NOT NULL, mail mail UNIQUE, nick extensions.citext, feels mood DEFAULT 'ok',
    home shop.address, tags text[], doc jsonb, born date CHECK (born > '1900-01-01'),
    at timestamp(3) with time zone DEFAULT now(), span interval day to second(2)) WITH (fillfactor = 70,
    autovacuum_enabled = false);
CREATE TABLE shop.orders (id serial, customer int8 NOT NULL REFERENCES customers ON UPDATE CASCADE ON DELETE SET NULL
    DEFERRABLE, price shop.price, n int2 DEFAULT 1, total numeric GENERATED ALWAYS AS (n * 1.5) STORED,
    ticket int DEFAULT nextval('tickets'), CONSTRAINT orders_pk PRIMARY KEY (id) INCLUDE (n),
    UNIQUE (customer, ticket) DEFERRABLE INITIALLY DEFERRED);
CREATE UNLOGGED TABLE "Odd Name"."select" ("A b" int, "user" text, gone int, "x""y" bytea);
ALTER TABLE "Odd Name"."select" DROP gone;
CREATE TABLE nothing ();
INSERT INTO nothing DEFAULT VALUES;
ALTER TABLE shop.orders ADD CONSTRAINT few CHECK (n < 100) NOT VALID;
ALTER TABLE customers ALTER name SET STATISTICS 500;
ALTER TABLE customers ALTER doc SET STORAGE EXTERNAL;
ALTER TABLE customers ALTER tags SET COMPRESSION pglz;
ALTER TABLE customers ALTER name SET (n_distinct = 5);
CREATE INDEX by_name ON customers (name text_pattern_ops DESC NULLS LAST,
    lower(nick::text)) INCLUDE (born) WITH (fillfactor = 80) WHERE feels <> 'sad';
CREATE INDEX by_doc ON customers USING gin (doc jsonb_path_ops);
CREATE INDEX by_trgm ON customers USING gin (name extensions.gin_trgm_ops);
CREATE INDEX by_hash ON customers USING hash (born);
CREATE INDEX by_brin ON customers USING brin (at);
CREATE INDEX by_coll ON customers ((doc->>'a') COLLATE "C");
CREATE UNIQUE INDEX one_name ON customers (name);
ALTER TABLE customers CLUSTER ON one_name;
ALTER TABLE customers REPLICA IDENTITY USING INDEX one_name;
ALTER TABLE shop.orders REPLICA IDENTITY FULL;
CREATE VIEW glad WITH (security_barrier) AS SELECT id, name FROM customers WHERE feels = 'glad' WITH CASCADED CHECK OPTION;
ALTER VIEW glad ALTER name SET DEFAULT 'x';
CREATE VIEW shop.sums AS SELECT c.name, sum(o.total) FROM customers c JOIN shop.orders o ON o.customer = c.id GROUP BY
    c.name;
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$;
CREATE FUNCTION add(a int, b int DEFAULT 1) RETURNS int IMMUTABLE STRICT PARALLEL SAFE LEAKPROOF COST 5 LANGUAGE sql AS $$
    SELECT a + b $$;
CREATE FUNCTION shop.many(VARIADIC xs int[], OUT x int, OUT y text) RETURNS SETOF record ROWS 7 SECURITY DEFINER SET
    search_path = shop, public LANGUAGE sql AS 'SELECT 1, ''a''';
CREATE FUNCTION tab(anyelement) RETURNS TABLE (a int, b anyelement) LANGUAGE sql AS 'SELECT 1, $1';
CREATE PROCEDURE pay(IN who int8, INOUT sum numeric) LANGUAGE sql AS $$ SELECT sum + 1 $$;
CREATE TRIGGER t1 BEFORE INSERT OR UPDATE OF name ON customers FOR EACH ROW WHEN (NEW.id > 0) EXECUTE FUNCTION touch('a',
    'b');
CREATE TRIGGER t2 AFTER UPDATE ON customers REFERENCING OLD TABLE o NEW TABLE n FOR EACH STATEMENT EXECUTE FUNCTION touch();
CREATE TRIGGER t3 AFTER TRUNCATE ON customers EXECUTE FUNCTION touch();
CREATE CONSTRAINT TRIGGER t4 AFTER INSERT ON shop.orders DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION touch();
CREATE TRIGGER t5 INSTEAD OF INSERT ON shop.sums FOR EACH ROW EXECUTE FUNCTION touch();
CREATE TRIGGER t6 AFTER DELETE ON customers FOR EACH ROW EXECUTE FUNCTION touch();
ALTER TABLE customers DISABLE TRIGGER t2;
ALTER TABLE customers ENABLE ALWAYS TRIGGER t3;
ALTER TABLE customers ENABLE REPLICA TRIGGER t6;
COMMENT ON SCHEMA shop IS 'the shop';
COMMENT ON EXTENSION citext IS 'no case';
COMMENT ON TYPE mood IS 'how';
COMMENT ON TYPE shop.address IS 'where';
COMMENT ON COLUMN shop.address.zip IS 'code';
COMMENT ON DOMAIN shop.price IS 'money';
COMMENT ON CONSTRAINT positive ON DOMAIN shop.price IS 'no debts';
COMMENT ON SEQUENCE tickets IS 'numbers';
COMMENT ON TABLE customers IS E'who\npays';
COMMENT ON COLUMN customers.name IS 'it''s a name';
COMMENT ON CONSTRAINT few ON shop.orders IS 'few';
COMMENT ON CONSTRAINT orders_pk ON shop.orders IS 'pk';
COMMENT ON CONSTRAINT orders_customer_fkey ON shop.orders IS 'fk';
COMMENT ON INDEX by_name IS 'index';
COMMENT ON INDEX shop.orders_pk IS 'pk index';
COMMENT ON VIEW glad IS 'view';
COMMENT ON COLUMN glad.name IS 'view column';
COMMENT ON FUNCTION add(int, int) IS 'adds';
COMMENT ON PROCEDURE pay IS 'pays';
COMMENT ON ROUTINE touch IS 'touches';
COMMENT ON TRIGGER t1 ON customers IS 'trigger';
COMMENT ON ROLE readers IS 'group';
GRANT SELECT, UPDATE (name) ON customers TO reader;
GRANT ALL ON shop.orders TO readers WITH GRANT OPTION;
GRANT SELECT ON glad TO PUBLIC;
GRANT USAGE ON SEQUENCE tickets TO reader;
GRANT USAGE ON SCHEMA shop TO reader;
REVOKE EXECUTE ON FUNCTION add FROM PUBLIC;
GRANT EXECUTE ON FUNCTION add TO reader;
REVOKE USAGE ON TYPE mood FROM PUBLIC;
GRANT USAGE ON DOMAIN mail TO reader;
ALTER TABLE nothing OWNER TO reader;
CREATE MATERIALIZED VIEW names AS SELECT id, name FROM customers;
CREATE UNIQUE INDEX ON names (id);
ALTER DEFAULT PRIVILEGES IN SCHEMA shop GRANT SELECT ON TABLES TO reader;
ALTER ROLE reader SET work_mem = '2MB';

\pset format aligned
\pset null ''

-- Lists.
\d
\dt *.orders
\di
\di shop.*
\ds
\dv+
\dm
\dE
\dn (shop|Odd*)
\dn+ shop
\dT+
\dT+ shop.*
\dD+
\dD+ shop.*
\df
\df+ add
\df+ shop.*
\dfp
\dft
\da
\do
\dO
\dx (citext|pg_trgm|plpgsql)
\dd
\dd shop.*
\dp
\dp shop.*
\ddp
\du+ reader*
\drds reader
\dconfig work_mem

-- Single objects.
\d customers
\d+ customers
\d shop.*
\d+ shop.orders
\d+ shop.address
\d+ shop.sums
\d+ "Odd Name".*
\d nothing
\d+ glad
\d+ names
\d tickets
\d customers_id_seq
\d+ by_name
\d by_coll
\d one_name
\d missing
\sf add
\sf+ shop.many
\sf tab
\sf pay
\sv glad
\sv+ shop.sums

-- Kinds of which Locus has none.
\dc
\des
\det
\deu
\dew
\dl
\dP
\dRp
\dRs
\dX
\dy

-- With all names in quotes, as `pg_dump --quote-all-identifiers` asks for them.
SET quote_all_identifiers = on;
\d customers
\d shop.orders
\sv shop.sums
SELECT  format('%I', 'b'), pg_get_function_arguments('shop.many'::regproc);
