//! Changes of many rows, which are streamed. A DELETE has a divided scan, and where it can makes no rows of the keys.

use std::collections::BTreeSet;

use sql::Value;
use txn::Isolation;

use crate::world::{Limits, World};

/// With a text in their keys they fill several pages.
const ROWS: i64 = 6000;

#[test]
fn a_streamed_delete_removes_and_counts_exactly_its_rows() {
    let options = txn::Options { early_write_bytes: 5_000, piece_bytes: 100_000, ..txn::Options::default() };
    let cases = [("true", 0), ("a % 10 > 0", ROWS / 10), ("a > 100 and b <= 5900", 200)];
    for columns in ["b int, primary key (a, c)", "b int", "b int unique, primary key (a, c)"] {
        let (mut world, limits) = (World::with_options(options.clone()), Limits::new(0, 1 << 30));
        world.isolation = Isolation::Serializable;
        let create = format!("create table t (a int, c text, {columns})");
        world.run(&create, &BTreeSet::new(), &mut String::new()).expect(&create);
        for (condition, left) in cases {
            let insert = format!("insert into t select i, repeat('x', 400), i from generate_series(1, {ROWS}) i");
            world.rows(&insert, &limits).expect(&insert);
            let delete = format!("delete from t where {condition}");
            let deleted = world.affected(&delete, &limits).expect(&delete);
            assert_eq!(deleted, (ROWS - left) as u64, "{delete} of ({columns})");
            for (filter, count) in [("true", left), ("b > 0", left), (condition, 0)] {
                let query = format!("select count(*) from t where {filter}");
                assert!(world.rows(&query, &limits).expect(&query) == [[Value::Int8(count)]], "{query} of ({columns})");
            }
            world.rows("delete from t", &limits).expect("the rest");
        }
    }
}

/// A table with one secondary index, `t_b`.
fn indexed_table() -> (World, Limits) {
    let mut world = World::new();
    world.isolation = Isolation::Serializable;
    for create in ["create table t (a int primary key, b int)", "create index t_b on t (b)"] {
        world.run(create, &BTreeSet::new(), &mut String::new()).expect(create);
    }
    (world, Limits::new(0, 1 << 30))
}

/// The first 4,000 rows of each change are buffered, and the stream adopts their entries, unless another statement has left some.
#[test]
fn an_index_has_the_entries_of_buffered_and_of_streamed_rows() {
    let (mut world, limits) = indexed_table();
    let by_index = "select a, b from t where b between 0 and 100000 order by b, a";
    assert!(world.plan(by_index).contains("t_b"), "{}", world.plan(by_index));
    let changes = [
        ("insert into t select i, i * 7919 % 1009 from generate_series(1, 12000) i", 12_000),
        ("update t set b = b + 1", 12_000),
        ("delete from t where a % 7 > 0", 1714),
    ];
    for (change, count) in changes {
        // The change meets the last row when it streams.
        for earlier in ["select 1", "update t set b = 2000 where a = 12000"] {
            let entries = world.undone(&[earlier, change, by_index], &limits).expect(change);
            let rows = world.undone(&[earlier, change, "select a, b from t order by b + 0, a"], &limits).expect(change);
            assert!(entries == rows && rows.len() == count, "{earlier}; {change}");
        }
        world.rows(change, &limits).expect(change);
        assert_eq!(world.rows(by_index, &limits).expect(by_index).len(), count, "{change}");
    }
}

#[test]
fn a_row_that_comes_twice_violates_the_primary_key() {
    let (mut world, limits) = indexed_table();
    for twice in [1, 11_000] {
        let keys = format!("select generate_series(1, 12000) union all select {twice}");
        let insert = format!("insert into t select i, i % 10 from ({keys}) keys (i)");
        let error = world.rows(&insert, &limits).expect_err(&insert);
        assert_eq!(error.fields().constraint.as_deref(), Some("t_pkey"), "{insert}");
        assert_eq!(error.fields().detail, Some(format!("Key (a)=({twice}) already exists.")));
    }
}
