//! Clients whose `client_encoding` is not UTF8. The answers are those of PostgreSQL 15.

use crate::common::{Raw, execute, message, query, shared, sync};

fn session(encoding: &str) -> Raw {
    let mut raw = Raw::session(shared().addr);
    let setup = format!("SET client_encoding = {encoding}; CREATE TEMP TABLE t (s text)");
    assert_eq!(raw.ask(&query(&setup)), "SET CREATE TABLE");
    raw
}

#[test]
fn texts_are_translated_both_ways() {
    let mut raw = session("latin1");
    let text = message(b'Q', b"SELECT '\xe4' || octet_length('\xe4') AS \"\xf6\"\0");
    assert_eq!(raw.ask(&text), r"\xf6: \xe42 SELECT 1");
    raw.send(&message(b'Q', b"SELECT '\xe4'::int\0"));
    assert!(raw.until(b'Z')[0].1.windows(3).any(|bytes| bytes == b"\"\xe4\""), "in the message of an error");
    // A parameter and an array, both binary.
    let parse = message(b'P', b"\0SELECT ARRAY[$1::text || octet_length($1)]\0\0\0");
    let bind = message(b'B', b"\0\0\0\x01\0\x01\0\x01\0\0\0\x01\xe4\0\x01\0\x01");
    assert!(raw.ask(&[parse, bind, execute(0), sync()].concat()).ends_with(r"\x00\x02\xe42 SELECT 1"));
}

#[test]
fn what_cannot_be_told_is_not_committed() {
    let mut raw = session("latin1");
    assert!(raw.ask(&query("INSERT INTO t VALUES (chr(8364)) RETURNING s")).ends_with("22P05"));
    assert_eq!(raw.ask(&query("TABLE t")), "s: SELECT 0");
}

#[test]
fn copy_has_the_encoding_of_the_client_or_its_own() {
    let mut raw = session("win1252");
    let copy = |options: &str, data: &[u8]| {
        [query(&format!("COPY t FROM STDIN {options}")), message(b'd', data), message(b'c', b"")].concat()
    };
    assert_eq!(raw.ask(&copy("", b"\x81\n")), "22P05");
    assert_eq!(raw.ask(&copy("(ENCODING 'utf8')", "€\n".as_bytes())), "COPY 1");
    assert_eq!(raw.ask(&query("COPY t TO STDOUT")), r"\x80\n COPY 1");
    assert_eq!(raw.ask(&query("COPY t TO STDOUT (ENCODING 'latin1')")), "22P05");
}
