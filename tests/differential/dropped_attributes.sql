-- A composite type loses an attribute while tables store it: by itself, in arrays, in other types and under a domain.
CREATE TYPE place AS (street text, floor int, town text);
CREATE TYPE route AS (stops place[], goal place, km int);
CREATE DOMAIN known AS place CHECK ((VALUE).town IS NOT NULL);
CREATE TABLE trip (k int PRIMARY KEY, start place, way route, home known);
CREATE INDEX ON trip (((start).town));
INSERT INTO trip VALUES (1, '(Main,2,Ayr)', ROW('{{"(High,3,Ely)"},{NULL}}', '(Low,,Rye)', 7), '(Side,1,Looe)'), (2, NULL, NULL, NULL);
CREATE TABLE child (k int REFERENCES trip, at place);
INSERT INTO child VALUES (1, '(Main,2,Ayr)');
CREATE MATERIALIZED VIEW starts AS SELECT start FROM trip WHERE k = 1;
ALTER TYPE place ADD ATTRIBUTE code text;
ALTER TYPE place ALTER ATTRIBUTE floor TYPE bigint;

BEGIN;
ALTER TYPE place DROP ATTRIBUTE street;
SELECT * FROM trip ORDER BY k;
ROLLBACK;
SELECT * FROM trip ORDER BY k;

ALTER TYPE place DROP ATTRIBUTE floor, ADD ATTRIBUTE floor text, DROP ATTRIBUTE code, DROP ATTRIBUTE IF EXISTS never;
INSERT INTO trip (k, start) VALUES (3, '(New,Ayr,top)');
SELECT * FROM trip ORDER BY k;
SELECT k, (start).floor FROM trip WHERE (start).town = 'Ayr' ORDER BY k;
SELECT * FROM child, starts;
INSERT INTO child VALUES (9, NULL);

-- With its type goes the attribute, and nothing else of the composite type or of the tables that hold it.
CREATE TYPE hue AS ENUM ('red', 'blue');
CREATE TYPE paint AS (litres int, hue hue, brand text, hues hue[]);
CREATE TABLE shelf (id int PRIMARY KEY, can paint);
INSERT INTO shelf VALUES (1, (5, 'red', 'Acme', '{blue}'));
\set VERBOSITY terse
DROP TYPE hue;
DROP TYPE hue CASCADE;
SELECT id, can, (can).brand FROM shelf;
CREATE SCHEMA gone;
CREATE TYPE gone.kind AS ENUM ('a');
CREATE TYPE gone.pair AS (kind gone.kind, n int);
CREATE TYPE stays AS (pair gone.pair, n int);
DROP SCHEMA gone CASCADE;
SELECT ROW(1)::stays;
