-- Values of types of users go out and come back in the binary format.
CREATE TYPE mood AS ENUM ('sad', 'calm');
CREATE TYPE span AS RANGE (subtype = float8);
CREATE TYPE spell AS (felt mood, during span);
CREATE TABLE diary (felt mood, all_felt mood[], longest spell, spells spell[], days span_multirange);
INSERT INTO diary VALUES ('calm', '{sad,NULL}', ('sad', span(1, 2)), ARRAY[('calm', NULL)::spell], '{[1,2),[3,4]}'), (NULL, NULL, NULL, NULL, NULL);
\copy diary TO PROGRAM 'cat > "${TMPDIR:-/tmp}/locus-diary-$PPID"' (FORMAT binary)
\copy diary FROM PROGRAM 'cat "${TMPDIR:-/tmp}/locus-diary-$PPID"; rm "${TMPDIR:-/tmp}/locus-diary-$PPID"' (FORMAT binary)
SELECT *, felt > 'sad' FROM diary ORDER BY felt;
