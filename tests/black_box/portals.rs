//! Portals of the protocol and cursors of SQL are one thing under one set of names. The answers are those of PostgreSQL 15.

use crate::common::{Raw, message, query, shared, sync};

const NINE: &str = "SELECT generate_series(1, 9) n";

/// Parse, Bind to a portal of this name, Sync.
fn bind(portal: &str, text: &str) -> Vec<u8> {
    let parse = message(b'P', &[b"\0", text.as_bytes(), b"\0\0\0"].concat());
    [parse, message(b'B', &[portal.as_bytes(), &[0; 8]].concat()), sync()].concat()
}

/// Execute and Sync.
fn execute(portal: &str, max_rows: i32) -> Vec<u8> {
    [message(b'E', &[portal.as_bytes(), b"\0", &max_rows.to_be_bytes()].concat()), sync()].concat()
}

fn converse(steps: &[(Vec<u8>, &str)]) {
    let mut raw = Raw::session(shared().addr);
    for (messages, answer) in steps {
        assert_eq!(raw.ask(messages), *answer, "{}", messages.escape_ascii());
    }
}

#[test]
fn a_portal_ends_with_its_savepoint() {
    converse(&[
        (query("BEGIN; SAVEPOINT released"), "BEGIN SAVEPOINT"),
        (bind("old", NINE), ""),
        (query("RELEASE released; SAVEPOINT s"), "RELEASE SAVEPOINT"),
        (bind("new", NINE), ""),
        (execute("new", 1), "1 …"),
        (query("ROLLBACK TO s; SELECT name FROM pg_cursors"), "ROLLBACK name: old SELECT 1"),
        (execute("new", 1), "34000"),
        (query("ROLLBACK TO s"), "ROLLBACK"),
        (execute("old", 1), "1 …"),
        (query("COMMIT AND CHAIN"), "COMMIT"),
        (execute("old", 1), "34000"),
    ]);
}

#[test]
fn sql_moves_a_portal() {
    converse(&[
        (query("BEGIN; CREATE TEMP TABLE t AS SELECT generate_series(1, 9) n"), "BEGIN SELECT 9"),
        (bind("fresh", NINE), ""),
        (query("FETCH 2 fresh"), "n: 1 2 FETCH 2"),
        (execute("fresh", 1), "3 …"),
        (bind("begun", "SELECT n FROM t ORDER BY n"), ""),
        (execute("begun", 2), "1 2 …"),
        (query("DELETE FROM t"), "DELETE 9"),
        (execute("begun", 1), "3 …"),
        (query("MOVE 2 begun; FETCH ABSOLUTE 8 begun"), "MOVE 2 n: 8 FETCH 1"),
        (execute("begun", 0), "9 SELECT 1"),
        (bind("closed", NINE), ""),
        (query("CLOSE closed"), "CLOSE CURSOR"),
        (bind("closed", NINE), ""),
        (query("DECLARE closed CURSOR FOR SELECT 1"), "42P03"),
    ]);
}

#[test]
fn the_protocol_executes_and_closes_a_cursor() {
    converse(&[
        (query(&format!("DECLARE c BINARY CURSOR WITH HOLD FOR {NINE}")), "DECLARE CURSOR"),
        (query("SELECT is_binary FROM pg_cursors"), "is_binary: t SELECT 1"),
        (execute("c", 2), "1 2 …"),
        (query("FETCH c"), r"n: \x00\x00\x00\x03 FETCH 1"),
        (bind("c", NINE), "42P03"),
        ([message(b'C', b"Pc\0"), sync()].concat(), ""),
        (query("FETCH c"), "34000"),
    ]);
}
