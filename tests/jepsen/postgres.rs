//! The checkers have teeth: against a live PostgreSQL they find what its manual says, and nothing else.

use serde_json::Value;

use super::{list, live_postgres::Postgres, run};

impl Postgres {
    /// list-append at a level, with clients in a hurry.
    fn list_append(&self, isolation: &str) -> (Value, i32) {
        let arguments = ["--against", &self.url, "--workload", "list-append", "--isolation", isolation];
        let hurry = ["--time", "20", "--think", "0", "--clients", "20", "--seed", "1"];
        let name = format!("postgres-{isolation}");
        run(&name, &[&arguments[..], &hurry[..]].concat()).expect("no nemesis, nothing to skip")
    }
}

/// Kinds of anomalies, most of all those that the level permits.
fn kinds(outcome: &Value) -> Vec<String> {
    let all = [list(outcome, "anomalies"), list(outcome, "permitted")].concat();
    let mut kinds: Vec<String> = all.iter().filter_map(|text| Some(text.split_once(':')?.0.to_owned())).collect();
    kinds.sort();
    kinds.dedup();
    kinds
}

#[test]
fn each_level_shows_what_the_manual_says() {
    let postgres = Postgres::start();
    let (serializable, code) = postgres.list_append("serializable");
    println!("serializable: {} committed, {:?}", serializable["verdict"]["committed"], kinds(&serializable));
    assert_eq!((kinds(&serializable), code), (vec![], 0));

    let (snapshot, code) = postgres.list_append("repeatable-read");
    println!("repeatable read: {} committed, {:?}", snapshot["verdict"]["committed"], kinds(&snapshot));
    let kinds_found = kinds(&snapshot);
    assert!(kinds_found.contains(&"G2-item".to_owned()), "write skew: {kinds_found:?}");
    // Some cycles lean on the order of a process or of time besides, or go through a range that was scanned (G2 without "item");
    // nothing is there that is no write skew.
    assert!(kinds_found.iter().all(|kind| kind.starts_with("G2")), "and nothing else: {kinds_found:?}");
    assert_eq!(code, 0, "which the level permits");

    let (committed, code) = postgres.list_append("read-committed");
    println!("read committed: {} committed, {:?}", committed["verdict"]["committed"], kinds(&committed));
    assert!(kinds(&committed).contains(&"G-single".to_owned()), "read skew: {:?}", kinds(&committed));
    assert_eq!(code, 0, "which the level permits");
}
