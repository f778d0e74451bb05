//! A statement does not see what it writes, however much that is: rows leave the buffer while it is still reading, and its source is read
//! while it writes, or from a temporary file.

use std::collections::BTreeSet;

use sql::{Row, Value};
use txn::Isolation;

use crate::world::{Limits, World};

/// More than are written at a time.
const ROWS: i64 = 1200;

/// Statements, and what must come of the tables `t (a, b, c, d)` with rows (i, i, i, 0) and `heap (x)`: a query and its one row.
const CASES: &[(&str, &str, [i64; 3])] = &[
    // Along the index that the rows move in, ahead of the scan and back.
    ("update t set a = a + 1", "select count(*), min(a), max(a) from t", [ROWS, 2, ROWS + 1]),
    ("update t set a = a - 10000 where a > 0", "select count(*), min(a), max(a) from t", [ROWS, -9999, ROWS - 10000]),
    ("update t set b = b + 100 where b > 0", "select count(*), min(b), max(b) from t", [ROWS, 101, ROWS + 100]),
    ("update t set b = b - 100 where b < 50", "select count(*), min(b), max(b) from t", [ROWS, -99, ROWS]),
    ("update t set c = c + 5000 where c > 0", "select count(*), min(c), max(c) from t", [ROWS, 5001, ROWS + 5000]),
    // Behind the scan.
    ("update t set d = d + 1", "select count(*), min(d), max(d) from t", [ROWS, 1, 1]),
    ("update t set d = d + 1 where b > 1000", "select count(*), min(d), sum(d) from t", [ROWS, 0, ROWS - 1000]),
    (
        "update t set d = (select count(*) from t x where x.d = 0)",
        "select count(*), min(d), max(d) from t",
        [ROWS, ROWS, ROWS],
    ),
    (
        "update t set d = t.d + x.d + 1 from t x where x.a % 1200 + 1 = t.a",
        "select count(*), min(d), max(d) from t",
        [ROWS, 1, 1],
    ),
    // Several partners: one change.
    (
        "update t set d = t.d + 1 from t x where x.a % 10 = t.a % 10 and x.a < 50",
        "select count(*), min(d), max(d) from t",
        [ROWS, 1, 1],
    ),
    ("delete from t where a % 2 = 0", "select count(*), min(a), max(a) from t", [ROWS / 2, 1, ROWS - 1]),
    ("delete from t where c > 10 and c < 1190", "select count(*), min(a), max(a) from t", [21, 1, ROWS]),
    (
        "delete from t where exists (select 1 from t x where x.a = t.a - 1)",
        "select count(*), min(a), max(a) from t",
        [1, 1, 1],
    ),
    (
        "insert into t select a + 1200, b + 1200, c, d from t",
        "select count(*), min(a), max(a) from t",
        [2 * ROWS, 1, 2 * ROWS],
    ),
    (
        "insert into t select a - 1200, b - 1200, c, d from t",
        "select count(*), min(a), max(a) from t",
        [2 * ROWS, 1 - ROWS, ROWS],
    ),
    ("insert into heap select x from heap", "select count(*), min(x), max(x) from heap", [2 * ROWS, 1, ROWS]),
    (
        "insert into t select a + 600, b + 600, c, 0 from t on conflict (a) do update set d = t.d + 1",
        "select count(*), max(a), sum(d) from t",
        [ROWS + 600, ROWS + 600, 600],
    ),
];

fn world(isolation: Isolation) -> World {
    // Little is buffered.
    let mut world = World::with_options(txn::Options { early_write_bytes: 20_000, ..txn::Options::default() });
    world.isolation = isolation;
    for text in [
        "create table t (a int primary key, b int unique, c int, d int)",
        "create index t_c on t (c)",
        "create table heap (x int)",
    ] {
        world.run(text, &BTreeSet::new(), &mut String::new()).expect(text);
    }
    world
}

#[test]
fn statements_do_not_see_their_own_writes() {
    for (isolation, work_mem) in
        [(Isolation::Serializable, 1 << 30), (Isolation::RepeatableRead, 10_000), (Isolation::ReadCommitted, 10_000)]
    {
        let mut world = world(isolation);
        let limits = Limits::new(0, work_mem);
        for rows in ["t select i, i, i, 0", "heap select i"] {
            let text = format!("insert into {rows} from generate_series(1, {ROWS}) i");
            world.rows(&text, &limits).expect(&text);
        }
        for (text, check, expected) in CASES {
            let found = world.undone(&[text, check], &limits).expect(text);
            let found: Vec<i64> = found.iter().flatten().map(number).collect();
            assert_eq!(found, expected, "{text} at {isolation:?}");
        }
    }
}

fn number(value: &Value) -> i64 {
    match value {
        Value::Int4(number) => i64::from(*number),
        Value::Int8(number) => *number,
        other => panic!("{other:?} is no integer"),
    }
}

#[test]
fn returning_gives_all_rows_of_any_number() {
    let mut world = world(Isolation::Serializable);
    let limits = Limits::new(0, 10_000);
    let insert = format!("insert into t select i, i, i, 0 from generate_series(1, {ROWS}) i returning a, b");
    let update = "update t set b = b + 1 returning a, b";
    for (text, shift) in [(insert.as_str(), 0), (update, 1), ("delete from t returning a, b", 1)] {
        let expected: Vec<Row> = (1..=ROWS as i32).map(|a| vec![Value::Int4(a), Value::Int4(a + shift)]).collect();
        assert!(world.rows(text, &limits).expect(text) == expected, "{text}");
    }
}

#[test]
fn uniqueness_and_foreign_keys_hold_over_all_rows() {
    let mut world = world(Isolation::Serializable);
    let limits = Limits::new(0, 10_000);
    for text in ["create table tree (id int primary key, up int references tree)", "create index tree_up on tree (up)"]
    {
        world.run(text, &BTreeSet::new(), &mut String::new()).expect(text);
    }
    let mut state = |text: &str| world.rows(text, &limits).err().map(|error| error.state().0);
    // Parents may come after their children, in another portion.
    assert_eq!(state("insert into tree select i, i % 1200 + 1 from generate_series(1, 1200) i"), None);
    assert_eq!(state("insert into tree select i, i + 1 from generate_series(4001, 5200) i"), Some("23503"));
    assert_eq!(state("delete from tree where id > 1"), Some("23503"));
    assert_eq!(state("update tree set id = id + 1, up = up + 1"), None);
    assert_eq!(state("delete from tree"), None);
    assert_eq!(state("insert into t select i, i % 1199, i, 0 from generate_series(1, 1200) i"), Some("23505"));
    assert_eq!(state("insert into t select i, i, i, 0 from generate_series(1, 1200) i"), None);
    assert_eq!(state("update t set b = b + 1"), None);
    assert_eq!(state("update t set b = (b + 1) % 1200"), None);
    assert_eq!(state("update t set b = (b + 1) % 1199"), Some("23505"));
}
