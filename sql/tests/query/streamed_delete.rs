//! A DELETE of many rows, which is streamed, with a divided scan, and where it can without making rows of the keys.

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
