//! Statements that once ended a process, silenced a gateway, stopped a node's writes or took all memory. Each is the smallest
//! of its kind; the grammar draws the neighbours.

pub fn statements() -> Vec<String> {
    let chain = |head: &str, link: &str| format!("{head}{}", link.repeat(10_000));
    let chains = [
        chain("SELECT 1 FROM hostile WHERE id = 0", " OR id = 1"),
        chain("SELECT 1", " + 1"),
        chain("SELECT 1", " UNION ALL SELECT 1"),
    ];
    chains.into_iter().chain(SHORT.iter().map(|text| (*text).to_owned())).collect()
}

pub const SHORT: &[&str] = &[
    // Panics of functions, at the gateway and pushed down to the nodes.
    "SELECT to_char(amount, '990D00€'), count(*) FROM hostile GROUP BY 1",
    "SELECT to_char(1.5, '9.' || repeat('9', 70000) || 'EEEE')",
    "SELECT count(*) FROM hostile WHERE to_char(amount, '9.' || repeat('9', 70000) || 'EEEE') = 'x'",
    "SELECT now() AT TIME ZONE '+999999999:00'",
    "SELECT '2000-01-01 00:00:00+999999999:00'::timestamptz",
    "SELECT count(*) FROM hostile WHERE made AT TIME ZONE '+999999999:00' IS NOT NULL",
    "SELECT format('%*0$s', 'x')",
    // Panics of plans and changes.
    "UPDATE hostile_keyless SET amount = -1",
    "UPDATE hostile_keyless SET id = NULL",
    "SELECT generate_series(1, 2), count(*) FROM hostile GROUP BY 1",
    "SELECT (SELECT max(q.id) FROM hostile_keyless q WHERE q.amount = p.amount), count(*) FROM hostile_keyless p GROUP BY 1",
    "SELECT FROM generate_series(1, 2)",
    "SELECT max(id) FROM hostile WHERE id < 256",
    // Joins, subqueries and recursion without an end in sight.
    "SELECT count(*) FROM hostile a, hostile b JOIN LATERAL (VALUES (a.big)) s(x) ON b.big = s.x",
    "SELECT max((SELECT i.ratio FROM hostile i WHERE i.ratio = o.ratio)) FROM hostile o",
    "SELECT sum(a.big + b.big) FROM hostile a, hostile b",
    "SELECT count(*) FROM hostile a JOIN hostile b ON a.ratio < b.ratio",
    "SELECT count(*) FROM generate_series(1, 20000) a, generate_series(1, 20000) b WHERE a + b < 0",
    "WITH RECURSIVE x(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM x WHERE i < 5), \
     y(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM x WHERE i < 10) SELECT count(*) FROM y",
    "WITH RECURSIVE x(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM x) SELECT count(*) FROM x",
    "SELECT string_agg(a.body, ',') FROM hostile a, hostile b",
    "SELECT array_agg(a.big) FROM hostile a, hostile b",
    "SELECT rank() OVER (PARTITION BY a.id % 3 ORDER BY a.body, b.body) FROM hostile a, hostile b LIMIT 1",
    "SELECT DISTINCT a.body || b.id FROM hostile a, hostile b LIMIT 1",
    "SELECT length(array_fill(repeat('x', 1000000), ARRAY[4000])::text)",
    // Reads that cost much more than they send.
    "SELECT count(*) FROM hostile_documents WHERE body ILIKE '%lazy dog%'",
    "SELECT count(*) FROM hostile_documents WHERE length(repeat(body, 300)) < 0",
    "SELECT count(*) FROM hostile_documents WHERE body ~ '(x+x+)+y'",
];
