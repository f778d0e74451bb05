-- What CASE, COALESCE, AND and OR leave out is not evaluated, be it a subquery or a call that has an effect.
CREATE TABLE things (id int PRIMARY KEY, n int, doc jsonb);
INSERT INTO things VALUES (1, 1, '[1, 2]'), (2, 0, '{}'), (3, NULL, '"text"');
CREATE SEQUENCE numbers;
SELECT id, coalesce(n, nextval('numbers')), CASE WHEN id = 9 THEN nextval('numbers') END FROM things ORDER BY id;
SELECT last_value FROM numbers;
SELECT id, CASE WHEN n <> 0 THEN (SELECT 1 / n) WHEN (SELECT n IS NULL) THEN -1 ELSE (SELECT 1 / (id - 1)) END AS chosen FROM things ORDER BY id;
SELECT id, CASE jsonb_typeof(doc) WHEN 'array' THEN ARRAY(SELECT jsonb_array_elements_text(doc)) END FROM things ORDER BY id;
SELECT id FROM things WHERE jsonb_typeof(doc) <> 'array' OR EXISTS (SELECT FROM jsonb_array_elements(doc) e WHERE e = '3') ORDER BY id;
SELECT coalesce((SELECT max(id) FROM things), (SELECT id FROM things));
SELECT id, CASE WHEN id = 9 THEN (SELECT id FROM things) WHEN id > 1 THEN (n IN (SELECT 0))::int END FROM things ORDER BY id;
SELECT n, CASE WHEN count(*) > 1 THEN (SELECT 1 / n) END FROM things GROUP BY n ORDER BY n;
SELECT id > 2 AND pg_try_advisory_lock(id), CASE WHEN false THEN pg_notify('', '') END FROM things ORDER BY id;
SELECT objid FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid();

-- What decides may be volatile: it is evaluated once, and what it leaves out is not.
CREATE SEQUENCE tickets;
CREATE SEQUENCE tosses;
CREATE FUNCTION toss() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN RETURN nextval('tosses') % 2 = 0; END $$;
SELECT CASE WHEN random() < 2 THEN 0 ELSE nextval('tickets') END, coalesce(random() * 0, (SELECT n FROM generate_series(1, 2) n)),
       random() < 2 OR nextval('tickets') > 0;
SELECT n, CASE WHEN n = 1 THEN -1 WHEN toss() THEN nextval('tickets') END FROM generate_series(1, 5) n;
SELECT n FROM generate_series(1, 4) n WHERE n > 2 AND (toss() OR EXISTS (SELECT 1 WHERE n = 0));
SELECT count(*) FROM generate_series(1, 200) n WHERE CASE WHEN random() < 0.5 THEN (SELECT n) ELSE (SELECT -n) END IS NULL;
SELECT nextval('tickets'), nextval('tosses');
