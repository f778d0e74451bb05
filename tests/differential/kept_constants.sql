-- Constants whose meaning comes from the cast or the column around them mean the same in texts that are kept.

-- A cast tells the type of the elements of an array.
SELECT (ARRAY[])::int[], (ARRAY['a', 1])::text[], ARRAY[(ARRAY[])]::int[];
CREATE DOMAIN labels AS text[] DEFAULT ARRAY[]::text[];
CREATE TABLE lists (
    own text[] DEFAULT ARRAY[]::text[] CHECK (own <> ARRAY[]::text[] OR mixed IS NOT NULL),
    mixed text[] DEFAULT ARRAY['a', 1]::text[],
    deep text[] DEFAULT ARRAY[ARRAY[1], ARRAY[2]]::text[],
    inherited labels,
    filled text[] GENERATED ALWAYS AS (coalesce(own, CAST(ARRAY[] AS text[]))) STORED
);
CREATE INDEX ON lists (coalesce(own, ARRAY[]::text[])) WHERE mixed <> ARRAY[]::text[];
INSERT INTO lists DEFAULT VALUES RETURNING *;
\d lists

-- The fields of an interval tell how its text is read.
CREATE DOMAIN days AS interval day DEFAULT '2';
CREATE TABLE spans (
    a interval(3) DEFAULT '1 day',
    b interval day DEFAULT '1',
    c interval(3) DEFAULT interval '1 day',
    d interval DEFAULT '1.55 s'::interval(1),
    e interval DEFAULT interval '1' hour,
    f interval minute DEFAULT '1:30:20',
    g days
);
INSERT INTO spans DEFAULT VALUES RETURNING *;
\d spans

-- Defaults of domains are shown as those of columns.
CREATE DOMAIN one AS int DEFAULT '1';
SELECT typname, typdefault FROM pg_type WHERE typname IN ('one', 'days', 'labels') ORDER BY 1;
SELECT domain_default FROM information_schema.domains WHERE domain_name = 'one';
