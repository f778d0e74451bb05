//! Limits, deadlines and the end of the server.

use crate::common::{Raw, Server, connect, error_field, eventually, message, one, query, signal, state, sync};

#[test]
fn a_message_above_the_limit_is_refused_and_the_connection_goes_on() {
    let server = Server::start(&["--message-bytes-max", "10000"]);
    let mut raw = Raw::session(server.addr);
    raw.send(&query(&format!("SELECT '{}'", "x".repeat(1 << 20))));
    let messages = raw.until(b'Z');
    assert_eq!(error_field(&messages[0].1, b'C').as_deref(), Some("54000"));
    raw.send(&[message(b'P', &vec![b'x'; 100_000]), sync()].concat());
    assert_eq!(raw.tags_until(b'Z'), "EZ");
    raw.send(&query("SELECT 1"));
    assert_eq!(raw.tags_until(b'Z'), "TDCZ");
}

#[tokio::test]
async fn a_value_that_is_too_large_is_called_so() {
    let server = Server::start(&[]);
    let client = connect(&server.url).await;
    client.batch_execute("CREATE TABLE large (t text)").await.unwrap();
    let error = client.batch_execute("INSERT INTO large VALUES (repeat('x', 100000000))").await.unwrap_err();
    assert_eq!(state(&error), "54000", "{error:?}");
    assert_eq!(one(&client, "SELECT count(*) FROM large").await, "0");
}

#[tokio::test]
async fn short_statements_cannot_ask_for_all_memory_or_time() {
    let server = Server::start(&[]);
    let client = connect(&server.url).await;
    for text in [
        "SELECT length(array_fill(repeat('x', 1000000), ARRAY[4000])::text)",
        "SELECT length(array_replace(array_fill('a'::text, ARRAY[4000]), 'a', repeat('x', 1000000))::text)",
        "DO $$DECLARE q tsquery := repeat('a', 1000); BEGIN LOOP q := q && q; END LOOP; END$$",
        "SELECT count(set_config('my.n' || g, repeat('x', 1000000), false)) FROM generate_series(1, 4000) g",
        "DO $$BEGIN FOR i IN 1..4000 LOOP PERFORM set_config('my.n' || i, repeat('x', 1000000), true); END LOOP; END$$",
    ] {
        assert_eq!(state(&client.batch_execute(text).await.expect_err(text)), "54000", "{text}");
    }
    let doubled = (0..40)
        .fold("generate_series(1, 2::int8) x".to_owned(), |inner, _| format!("(SELECT x + x AS x FROM {inner}) s"));
    assert_eq!(one(&client, &format!("SELECT count(*) FROM {doubled} WHERE x > 0")).await, "2");
    assert_eq!(one(&client, "SELECT btrim(repeat('a', 3000000), repeat('b', 3000000) || 'a')").await, "");
}

#[tokio::test]
async fn a_text_that_would_take_too_much_is_refused_before_it_is_parsed() {
    let server = Server::start(&[]);
    let client = connect(&server.url).await;
    let list = format!("SELECT 1 IN ({}1)", "1,".repeat(4_000_000));
    for text in [list, "SELECT 1;".repeat(100_000)] {
        assert_eq!(state(&client.batch_execute(&text).await.unwrap_err()), "53200");
    }
    // What is long because of its values is not hard to parse.
    let text = format!("SELECT length('{}')", "it is; ".repeat(1_000_000));
    assert_eq!(one(&client, &text).await, "7000000");
}

#[tokio::test]
async fn too_many_connections() {
    let server = Server::start(&["--connections-max", "2"]);
    let first = connect(&server.url).await;
    let _second = connect(&server.url).await;
    let refused = tokio_postgres::connect(&server.url, tokio_postgres::NoTls).await.err().expect("no third");
    assert_eq!(state(&refused), "53300");
    drop(first);
    eventually("a place is free again", async || {
        tokio_postgres::connect(&server.url, tokio_postgres::NoTls).await.ok().map(|_| ())
    })
    .await;
}

#[test]
fn half_open_connections_are_closed_after_a_while() {
    let server = Server::start(&[]);
    let mut silent = Raw::connect(server.addr);
    let mut half = Raw::connect(server.addr);
    half.send(b"\0\0\0\x20\0\x03");
    assert_eq!(silent.next(), None);
    assert_eq!(half.next(), None);
    let mut raw = Raw::session(server.addr);
    raw.send(&query("SELECT 1"));
    assert_eq!(raw.tags_until(b'Z'), "TDCZ");
}

#[tokio::test]
async fn at_shutdown_clients_are_told() {
    let server = Server::start(&[]);
    let (mut idle, mut busy) = (Raw::session(server.addr), Raw::session(server.addr));
    busy.send(&query("SELECT pg_sleep(60)"));
    let observer = connect(&server.url).await;
    let sleeping = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query = 'SELECT pg_sleep(60)'";
    eventually("it sleeps", async || (one(&observer, sleeping).await == "1").then_some(())).await;
    signal(server.pid(), "TERM");
    assert_eq!(idle.fatal(), "57P01");
    assert_eq!(busy.fatal(), "57P01");
}
