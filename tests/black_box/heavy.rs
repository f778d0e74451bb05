//! A heavy statement is nobody else's burden, and it ends when it is told to. The bounds are generous, as these machines are busy;
//! what was measured is printed.

use std::time::{Duration, Instant};

use tokio_postgres::{Client, NoTls};

use crate::common::{Raw, Server, connect, eventually, one, query, signal, state};

/// What others may have to wait. A statement that does not give way takes minutes.
const BOUND: Duration = Duration::from_secs(3);

/// Each keeps the executor busy in another way, for longer than any test lasts.
const HEAVY: &[(&str, &str)] = &[
    ("cross join", "SELECT sum(a.a + b.b) FROM k a, k b, k c"),
    ("join that puts out much", "SELECT count(*) FROM k a JOIN k b ON a.b % 2 = b.b % 2 JOIN k c ON c.a % 2 = b.a % 2"),
    ("lateral", "SELECT count(*) FROM k a, k b JOIN LATERAL (SELECT a.a + b.a OFFSET 0) s (x) ON b.b = s.x"),
    ("correlated subquery", "SELECT max((SELECT i.b FROM k i WHERE i.b = o.b)) FROM k o, k p"),
    ("recursion", "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT 1 FROM n) SELECT count(*) FROM n"),
    ("series", "SELECT count(*) FROM generate_series(1, 1000000000000) i WHERE i % 2 = 3"),
    ("window", "SELECT sum(a::float8) OVER (ORDER BY a ROWS BETWEEN 9000 PRECEDING AND 9000 FOLLOWING) FROM k"),
];

/// One call that is as long as a statement.
const ONE_CALL: (&str, &str) =
    ("one call", r"SELECT length(regexp_replace(repeat('a,', 20000000 + a), '(a)', '\1\1', 'g')) FROM k WHERE a = 1");

/// A batch of rows, each with a long call.
const MANY_CALLS: &[(&str, &str)] = &[
    ("long numbers", "SELECT sum(length(factorial(9000 + a % 2)::text)) FROM k"),
    ("numbers from long texts", "SELECT count((repeat('9', 20000 + a % 2))::numeric / 7) FROM k"),
    ("calls that nobody takes for long", "SELECT count(upper(lower(upper(repeat('é', 100000 + a))))) FROM k"),
    ("long texts", "SELECT sum(length(md5(repeat('x', 3000000 + a)))) FROM k"),
];

async fn prepared(server: &Server) -> Client {
    let client = connect(&server.url).await;
    client.batch_execute("CREATE TABLE k (a int PRIMARY KEY, b int)").await.expect("a table");
    client.batch_execute("INSERT INTO k SELECT i, i FROM generate_series(1, 10000) i").await.expect("rows");
    client
}

#[allow(clippy::disallowed_methods)]
fn now() -> Instant {
    Instant::now()
}

/// Sends a statement from a session of its own and does not wait for its answer.
#[allow(clippy::disallowed_methods)]
fn in_background(client: Client, text: &'static str) -> tokio::task::JoinHandle<Option<String>> {
    tokio::spawn(async move { client.simple_query(text).await.err().map(|error| state(&error)) })
}

async fn is_running(observer: &Client, text: &str) -> bool {
    let text = text.replace('\'', "''");
    let count = format!("SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query = '{text}'");
    one(observer, &count).await != "0"
}

async fn begun(observer: &Client, text: &str) {
    eventually("the statement runs", async || is_running(observer, text).await.then_some(())).await;
}

async fn over(observer: &Client, text: &str) -> Duration {
    let start = now();
    eventually("the statement is over", async || (!is_running(observer, text).await).then_some(())).await;
    start.elapsed()
}

#[tokio::test]
async fn others_go_on_and_a_cancel_request_is_heard() {
    let server = Server::start(&[]);
    let observer = prepared(&server).await;
    for (name, text) in HEAVY.iter().chain([&ONE_CALL]).chain(MANY_CALLS) {
        let client = connect(&server.url).await;
        let canceller = client.cancel_token();
        // Both cores have something to do.
        let companion = connect(&server.url).await;
        let companion_canceller = companion.cancel_token();
        let answers = [in_background(client, text), in_background(companion, text)];
        begun(&observer, text).await;
        let (mut slowest, mut slowest_connection) = (Duration::ZERO, Duration::ZERO);
        for _ in 0..20 {
            let start = now();
            assert_eq!(one(&observer, "SELECT 1").await, "1");
            slowest = slowest.max(start.elapsed());
            let start = now();
            connect(&server.url).await;
            slowest_connection = slowest_connection.max(start.elapsed());
        }
        assert!(is_running(&observer, text).await, "{name} was not heavy enough");
        let start = now();
        canceller.cancel_query(NoTls).await.expect("a cancel request");
        companion_canceller.cancel_query(NoTls).await.expect("a cancel request");
        for answer in answers {
            assert_eq!(answer.await.expect("an answer").as_deref(), Some("57014"), "{name}");
        }
        let cancelled = start.elapsed();
        println!("{name}: SELECT 1 in {slowest:?}, connected in {slowest_connection:?}, cancelled in {cancelled:?}");
        assert!(slowest < BOUND && slowest_connection < BOUND && cancelled < BOUND, "{name}");
    }
}

#[tokio::test]
async fn statement_timeout_is_kept() {
    let server = Server::start(&[]);
    let client = prepared(&server).await;
    client.batch_execute("SET statement_timeout = 300").await.expect("a setting");
    for (name, text) in HEAVY.iter().chain([&ONE_CALL]).chain(MANY_CALLS) {
        let start = now();
        let error = client.simple_query(text).await.expect_err(name);
        println!("{name}: over after {:?} of 300 ms", start.elapsed());
        assert_eq!(state(&error), "57014", "{name}");
        assert!(start.elapsed() < BOUND, "{name}");
    }
}

#[tokio::test]
async fn statement_timeout_is_kept_while_names_are_bound() {
    let server = Server::start(&[]);
    let client = connect(&server.url).await;
    let columns: Vec<String> = (0..1000).map(|column| format!("c{column} int")).collect();
    let setup = format!("CREATE TABLE w ({}); SET statement_timeout = 300", columns.join(", "));
    client.batch_execute(&setup).await.expect("a table");
    for join in ["NATURAL JOIN w x#", "JOIN w x# USING (c0)"] {
        let joins: Vec<String> = (0..400).map(|number| join.replace('#', &number.to_string())).collect();
        let start = now();
        let error = client.simple_query(&format!("SELECT count(*) FROM w {}", joins.join(" "))).await.expect_err(join);
        assert_eq!(state(&error), "57014", "{join}");
        assert!(start.elapsed() < BOUND, "{join}");
    }
}

/// In one process each page is answered without a wait, and none has a row.
#[tokio::test]
async fn statement_timeout_ends_a_scan_that_finds_nothing_for_its_limit() {
    let server = Server::start(&[]);
    let client = prepared(&server).await;
    client.batch_execute("CREATE TABLE long (a int PRIMARY KEY, t text)").await.expect("a table");
    client
        .batch_execute("INSERT INTO long SELECT i, repeat('ab', 200) FROM generate_series(1, 60000) i")
        .await
        .expect("rows");
    let text = "SELECT a FROM long WHERE lower(upper(t)) LIKE '%c%' ORDER BY a DESC LIMIT 1";
    let start = now();
    client.simple_query(text).await.expect("no row");
    let whole = start.elapsed();
    client.batch_execute(&format!("SET statement_timeout = {}", whole.as_millis() / 10 + 1)).await.expect("a setting");
    let start = now();
    assert_eq!(state(&client.simple_query(text).await.expect_err("a timeout")), "57014");
    println!("over after {:?}, where all of it takes {whole:?}", start.elapsed());
}

#[tokio::test]
async fn a_client_that_vanishes_ends_its_statement() {
    let server = Server::start(&[]);
    let observer = prepared(&server).await;
    for (name, text) in HEAVY.iter().chain([&ONE_CALL]) {
        let mut raw = Raw::session(server.addr);
        raw.send(&query(text));
        begun(&observer, text).await;
        drop(raw);
        let took = over(&observer, text).await;
        println!("{name}: over {took:?} after its client");
        assert!(took < BOUND, "{name}");
    }
}

/// More than sockets hold, and the client reads none of it.
const LARGE: &str = "SELECT repeat('x', 1000) FROM generate_series(1, 100000000)";

#[tokio::test]
async fn a_client_that_does_not_read_holds_nothing_for_long() {
    let server = Server::start(&[]);
    let observer = connect(&server.url).await;
    let mut slow = Raw::session(server.addr);
    slow.send(&query("SET statement_timeout = 1000"));
    slow.until(b'Z');
    slow.send(&query(LARGE));
    begun(&observer, LARGE).await;
    println!("statement_timeout: over after {:?} of 1 s", over(&observer, LARGE).await);
    // What had been sent is whole, and the error comes after it.
    let messages = slow.until(b'Z');
    assert_eq!(messages[messages.len() - 2].0, b'E');
    // One that vanishes instead.
    slow.send(&query("SET statement_timeout = 0"));
    slow.until(b'Z');
    slow.send(&query(LARGE));
    begun(&observer, LARGE).await;
    drop(slow);
    let took = over(&observer, LARGE).await;
    println!("over {took:?} after its client");
    assert!(took < BOUND);
}

#[tokio::test]
async fn a_server_that_is_told_to_stop_stops() {
    for (name, text) in [HEAVY[0], HEAVY[3], ONE_CALL, ("rows that nobody reads", LARGE)] {
        let mut server = Server::start(&[]);
        let observer = prepared(&server).await;
        let mut raw = Raw::session(server.addr);
        raw.send(&query(text));
        begun(&observer, text).await;
        let start = now();
        signal(server.pid(), "TERM");
        server.wait();
        println!("{name}: the server ended after {:?}", start.elapsed());
        assert!(start.elapsed() < 2 * BOUND, "{name}");
    }
}

/// What the server's process has in memory, in MiB.
fn resident(server: &Server) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", server.pid())).expect("a process");
    let line = status.lines().find(|line| line.starts_with("VmRSS:")).expect("a size");
    line.split_whitespace().nth(1).and_then(|kib| kib.parse::<u64>().ok()).expect("a number") / 1024
}

#[tokio::test]
async fn memory_has_a_limit_for_all_statements_together() {
    let server = Server::start(&["--memory-bytes-max", "200000000"]);
    let client = connect(&server.url).await;
    let before = resident(&server);
    // What a recursion has seen cannot be on disk.
    let greedy = "WITH RECURSIVE n (i) AS (SELECT generate_series(1, 100000) UNION SELECT i + 100000 FROM n)
        SELECT count(*) FROM n";
    let others = [connect(&server.url).await, connect(&server.url).await].map(|client| in_background(client, greedy));
    let error = client.simple_query(greedy).await.expect_err("too much");
    assert_eq!(state(&error), "53200");
    for other in others {
        assert_eq!(other.await.expect("an answer").as_deref(), Some("53200"));
    }
    let after = resident(&server);
    println!("{before} MiB before, {after} MiB after three statements that met a limit of 200 MB together");
    assert!(after < before + 600);
}

#[tokio::test]
async fn what_memory_does_not_hold_goes_to_temporary_files() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("temp");
    let path = path.to_str().expect("a plain name");
    let server = Server::start(&["--statement-memory-bytes-max", "20000000", "--temp-dir", path]);
    let client = connect(&server.url).await;
    let sort = "SELECT max(i) FROM (SELECT i, repeat('x', 100) FROM generate_series(1, 300000) i ORDER BY -i) x";
    assert_eq!(one(&client, sort).await, "300000");
    let groups = "SELECT count(*) FROM (SELECT i, count(*) FROM generate_series(1, 300000) i GROUP BY i) x";
    assert_eq!(one(&client, groups).await, "300000");
    client.batch_execute("SET temp_file_limit = '1MB'").await.expect("a superuser");
    assert_eq!(state(&client.simple_query(sort).await.expect_err("too much")), "53400");
    assert_eq!(one(&client, "SELECT 1").await, "1");
    assert_eq!(std::fs::read_dir(path).expect("the directory").count(), 0);
}
