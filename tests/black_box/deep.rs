//! Statements that are long or nested: each works or is refused with 54001, in whatever phase it is noticed. An overflow of the
//! stack would end the server and with it every test that shares it.

use crate::common::{connect, one, shared, state};

/// A kind of statement by its number of members or levels, and the least number that must work.
struct Kind {
    name: &'static str,
    least: usize,
    text: fn(usize) -> String,
}

const fn kind(name: &'static str, least: usize, text: fn(usize) -> String) -> Kind {
    Kind { name, least, text }
}

fn list(count: usize, separator: &str, item: impl Fn(usize) -> String) -> String {
    (0..count).map(item).collect::<Vec<String>>().join(separator)
}

fn nested(levels: usize, before: &str, core: &str, after: &str) -> String {
    format!("{}{core}{}", before.repeat(levels), after.repeat(levels))
}

const KINDS: &[Kind] = &[
    // Flat, however long.
    kind("or", 10_000, |n| format!("SELECT count(*) FROM deep WHERE {}", list(n, " OR ", |i| format!("id = {i}")))),
    kind("and", 10_000, |n| format!("SELECT count(*) FROM deep WHERE {}", list(n, " AND ", |i| format!("n <> {i}")))),
    kind("in", 10_000, |n| format!("SELECT count(*) FROM deep WHERE id IN ({})", list(n, ",", |i| i.to_string()))),
    kind("when", 10_000, |n| {
        format!("SELECT CASE id {} END FROM deep", list(n, " ", |i| format!("WHEN {i} THEN {i}")))
    }),
    kind("values", 10_000, |n| format!("SELECT count(*) FROM (VALUES {}) AS v", list(n, ",", |i| format!("({i})")))),
    kind("values of subqueries", 3_000, |n| {
        format!("SELECT count(*) FROM (VALUES {}) AS v", list(n, ",", |_| "((SELECT 1))".into()))
    }),
    // Each operator is a level.
    kind("plus", 1_000, |n| format!("SELECT max({}) FROM deep", list(n, "+", |_| "id".into()))),
    kind("concatenation", 1_000, |n| format!("SELECT length({})", list(n, "||", |_| "'x'".into()))),
    kind("cast", 1_000, |n| format!("SELECT id{} FROM deep", "::int".repeat(n))),
    kind("is null", 1_000, |n| format!("SELECT id{} FROM deep", " IS NULL".repeat(n))),
    kind("union all", 1_000, |n| list(n, " UNION ALL ", |i| format!("SELECT {i}"))),
    kind("union", 1_000, |n| list(n, " UNION ", |i| format!("SELECT {i}"))),
    kind("except", 400, |n| list(n, " EXCEPT ", |i| format!("SELECT {i}"))),
    kind("subqueries", 200, |n| format!("SELECT 1 WHERE {}", list(n, " AND ", |_| "(SELECT true)".into()))),
    kind("items of from", 50, |n| format!("SELECT count(*) FROM {}", list(n, ",", |i| format!("(SELECT 1) AS t{i}")))),
    kind("joins", 50, |n| {
        let join = |i| format!("JOIN deep AS t{} ON t{}.id = t{i}.id", i + 1, i + 1);
        format!("SELECT count(*) FROM deep AS t0 {}", list(n, " ", join))
    }),
    kind("with", 300, |n| format!("WITH {} SELECT 1", list(n, ",", |i| format!("c{i} AS (SELECT 1)")))),
    kind("dimensions", 5, |n| format!("SELECT NULL::int{}", "[]".repeat(n))),
    // Nested as it is written.
    kind("parentheses", 400, |n| format!("SELECT {}", nested(n, "(", "1", ")"))),
    kind("or in parentheses", 400, |n| format!("SELECT 1 WHERE {}", nested(n, "(", "false", " OR false)"))),
    kind("calls", 400, |n| format!("SELECT {}", nested(n, "abs(", "1", ")"))),
    kind("case", 300, |n| format!("SELECT {}", nested(n, "CASE WHEN true THEN ", "1", " END"))),
    kind("not", 300, |n| format!("SELECT {}", nested(n, "NOT ", "true", ""))),
    kind("minus", 400, |n| format!("SELECT {}id FROM deep", "- ".repeat(n))),
    kind("scalar subqueries", 100, |n| format!("SELECT {}", nested(n, "(SELECT ", "1", ")"))),
    kind("derived tables", 100, |n| format!("SELECT * FROM {}", nested(n, "(SELECT * FROM ", "deep", ") AS t"))),
    kind("joins in parentheses", 10, |n| {
        format!("SELECT count(*) FROM {}deep{}", "(".repeat(n), list(n, "", |i| format!(" JOIN deep AS t{i} ON true)")))
    }),
    kind("exists", 100, |n| format!("SELECT 1 WHERE {}", nested(n, "EXISTS (SELECT 1 WHERE ", "true", ")"))),
    kind("json", 1_000, |n| format!("SELECT length('{}'::json::text)", nested(n, "[", "", "]"))),
    // Its operand stands in two places.
    kind("nullif", 15, |n| format!("SELECT {}", nested(n, "nullif(", "1", ", 2)"))),
    kind("between", 15, |n| format!("SELECT {}", nested(n, "(", "true", " BETWEEN false AND true)"))),
    // Each level doubles the quotes of its text.
    kind("row", 15, |n| format!("SELECT {}", nested(n, "ROW(", "1", ")"))),
    kind("coalesce", 300, |n| format!("SELECT {}", nested(n, "coalesce(", "1", ")"))),
];

#[tokio::test]
async fn a_deep_statement_works_or_is_refused() {
    let client = connect(&shared().url).await;
    client
        .batch_execute("CREATE TABLE deep (id int PRIMARY KEY, n int); INSERT INTO deep VALUES (1, 1)")
        .await
        .unwrap();
    for Kind { name, least, text } in KINDS {
        for (count, prefix) in [(*least, ""), (*least, "EXPLAIN "), (2_400, ""), (5_000, "")] {
            match client.simple_query(&format!("{prefix}{}", text(count))).await {
                Ok(_) => {}
                Err(error) if count > *least => {
                    assert_eq!(state(&error), "54001", "{prefix}{name}, {count}: {error:?}");
                }
                Err(error) => panic!("{prefix}{name}, {count}: {error:?}"),
            }
        }
    }
    assert_eq!(one(&client, "SELECT count(*) FROM deep").await, "1");
}
