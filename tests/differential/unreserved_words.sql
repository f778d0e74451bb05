-- Words that other dialects reserve are names like any other.
CREATE TABLE plans (id int PRIMARY KEY, interval text CHECK (interval IN ('month', 'year')), trim text, top int, exists boolean,
  exclude int, span interval NOT NULL DEFAULT interval '1 day');
INSERT INTO plans (id, interval, trim, top, exists) VALUES (1, 'month', ' a ', 3, true), (2, 'year', 'b', 4, false);
SELECT id, interval FROM plans WHERE interval IN ('month') AND interval IS NOT NULL ORDER BY interval DESC;
SELECT plans.interval AS every, trim, trim(trim), span + interval '1 hour', '2'::interval * top FROM plans ORDER BY id;
SELECT top FROM plans WHERE NOT exists AND EXISTS (SELECT WHERE top > 1);
UPDATE plans SET top = top + 1, trim = interval || trim WHERE exists RETURNING top, trim, interval;
CREATE VIEW monthly AS SELECT top, interval FROM plans WHERE interval LIKE 'm%';
TABLE monthly;
WITH top AS (SELECT 1 AS id) SELECT top.id FROM top;

CREATE TABLE shapes (cube int, index int);
ALTER TABLE shapes DROP index;
SELECT cube FROM shapes GROUP BY cube;
SELECT cube FROM shapes GROUP BY CUBE (cube);

-- As aliases without AS.
SELECT settings.id, format.id, output.id, open.id, global.id, partition.id, pivot.id
FROM plans settings JOIN plans format USING (id) JOIN plans output USING (id) JOIN plans open USING (id)
JOIN plans global USING (id) JOIN plans partition USING (id) JOIN plans pivot USING (id) ORDER BY 1;

-- Where they are keywords they stay so.
SELECT format('%s', id), rank() OVER (PARTITION BY interval ORDER BY top) FROM plans ORDER BY 1;
CREATE FUNCTION longer(interval, interval day, interval[] DEFAULT NULL) RETURNS interval LANGUAGE sql RETURN $1 + $2;
SELECT longer(interval '1 hour', CAST('2 days' AS interval));
CREATE TABLE IF NOT EXISTS plans (id int);
COPY (SELECT id FROM plans format ORDER BY id) TO STDOUT (FORMAT csv);
