-- Rows that are there get a value for a new or converted column, also where that takes a sequence.
CREATE TABLE item (k int PRIMARY KEY, label text);
INSERT INTO item SELECT n, 'item ' || n FROM generate_series(1, 3) n;
CREATE SEQUENCE ticket START 100;
ALTER TABLE item ADD COLUMN own serial, ADD COLUMN wide bigserial UNIQUE;
ALTER TABLE item ADD COLUMN made int GENERATED ALWAYS AS IDENTITY (START 10 INCREMENT 5);
ALTER TABLE item ADD COLUMN drawn bigint NOT NULL DEFAULT nextval('ticket') UNIQUE;
ALTER TABLE item ADD COLUMN code text DEFAULT 'T-' || lpad(nextval('ticket')::text, 5, '0');
ALTER TABLE item ADD COLUMN pair text DEFAULT nextval('ticket') || '/' || currval('ticket');
CREATE DOMAIN numbered AS int DEFAULT nextval('ticket') CHECK (VALUE > 0);
ALTER TABLE item ADD COLUMN of_domain numbered;
INSERT INTO item (k) VALUES (4);
SELECT * FROM item ORDER BY k;

-- What CASE leaves out draws nothing.
ALTER TABLE item ALTER label TYPE bigint USING CASE WHEN k % 2 = 0 THEN nextval('ticket') ELSE -k END;
SELECT k, label, currval('ticket') FROM item ORDER BY k;

-- A sequence of the same transaction, more rows than a page has, and no primary key.
CREATE TABLE many AS SELECT n FROM generate_series(1, 5000) n;
BEGIN;
CREATE SEQUENCE many_ids;
ALTER TABLE many ADD COLUMN id int PRIMARY KEY DEFAULT nextval('many_ids');
COMMIT;
SELECT count(DISTINCT id), min(id), max(id), nextval('many_ids') FROM many;
DROP TABLE many;

-- Failures leave the table as it was.
CREATE SEQUENCE short MAXVALUE 2;
ALTER TABLE item ADD COLUMN lost int DEFAULT nextval('short');
ALTER TABLE item ADD COLUMN lost int DEFAULT nextval('nowhere');
CREATE SEQUENCE high START 40000;
ALTER TABLE item ADD COLUMN lost smallint DEFAULT nextval('high');
SELECT count(*) FROM pg_attribute WHERE attrelid = 'item'::regclass AND attname = 'lost';
DROP SEQUENCE short, high;
