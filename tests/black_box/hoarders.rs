//! What idle sessions can hold (file descriptors, writes, prepared statements), and what is left for the others then.

use tokio_postgres::{Client, NoTls};

use crate::{
    common::{Server, connect, drive, eventually, one, state},
    sign_in::run,
};

/// A query whose rows go to a temporary file.
const WIDE: &str = "SELECT repeat('x', 20000) || n FROM generate_series(1, 8) n";

/// Declares cursors that keep a file each until one is refused. Returns their number.
async fn hoard_files(client: &Client) -> usize {
    run(client, "SET work_mem = '64kB'").await;
    for number in 0..100 {
        if let Err(error) = client.batch_execute(&format!("DECLARE c{number} CURSOR WITH HOLD FOR {WIDE}")).await {
            assert_eq!(state(&error), "53000", "{error:?}");
            return number;
        }
    }
    panic!("no cursor was refused");
}

#[tokio::test]
async fn temporary_files_do_not_use_up_the_files() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Server::start_with_file_limit(directory.path(), 256);
    let (first, second, third) = (connect(&server.url).await, connect(&server.url).await, connect(&server.url).await);
    assert_eq!(hoard_files(&first).await, 8);
    assert_eq!(hoard_files(&second).await, 8);
    assert_eq!(hoard_files(&third).await, 0);
    run(&third, &format!("CREATE TABLE t (x text); INSERT INTO t {WIDE}")).await;
    run(&first, "CLOSE c0; CLOSE c1").await;
    assert_eq!(hoard_files(&third).await, 2);
}

#[tokio::test]
async fn sessions_do_not_use_up_the_files() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Server::start_with_file_limit(directory.path(), 256);
    let mut clients = Vec::new();
    let refused = loop {
        match tokio_postgres::connect(&server.url, NoTls).await {
            Ok((client, connection)) => {
                drive(connection);
                clients.push(client);
            }
            Err(error) => break error,
        }
        assert!(clients.len() <= 64, "more than a quarter of the files");
    };
    assert_eq!((state(&refused).as_str(), clients.len()), ("53300", 64));
    run(&clients[0], &format!("SET work_mem = '64kB'; CREATE TABLE t AS {WIDE} ORDER BY 1")).await;
    clients.pop();
    eventually("a place", async || tokio_postgres::connect(&server.url, NoTls).await.ok().map(drop)).await;
}

#[tokio::test]
async fn a_failed_block_keeps_only_the_writes_that_it_can_return_to() {
    let server = Server::start(&["--memory-bytes-max", "30000000"]);
    let (idle, other) = (connect(&server.url).await, connect(&server.url).await);
    run(&idle, "CREATE TABLE t (id serial PRIMARY KEY, x text)").await;
    // Of these 20 MB the pool holds one lot.
    let insert = "; INSERT INTO t (x) SELECT repeat('x', 10000) FROM generate_series(1, 200)";
    let fill = &format!("SAVEPOINT s{}", insert.repeat(10));
    let has_room = async || {
        let outcome = other.batch_execute(&format!("BEGIN; {fill}")).await;
        run(&other, "ROLLBACK").await;
        outcome.inspect_err(|error| assert_eq!(state(error), "53200")).is_ok()
    };
    run(&idle, &format!("BEGIN; INSERT INTO t (x) VALUES ('kept'); {fill}; SAVEPOINT later")).await;
    idle.batch_execute("SELECT 1 / 0").await.expect_err("a division by zero");
    assert!(!has_room().await, "what came before the savepoint stays, and counts");
    run(&idle, "ROLLBACK TO s").await;
    assert!(has_room().await);
    run(&idle, fill).await;
    idle.batch_execute("SELECT 1 / 0").await.expect_err("a division by zero");
    assert!(has_room().await);
    run(&idle, "ROLLBACK TO s; COMMIT").await;
    assert_eq!(one(&other, "SELECT string_agg(x, ',') FROM t").await, "kept");
}

#[tokio::test]
async fn prepared_statements_take_half_of_the_memory_at_most() {
    let server = Server::start(&["--memory-bytes-max", "20000000"]);
    let (client, other) = (connect(&server.url).await, connect(&server.url).await);
    let long = format!("SELECT length('{}')", "x".repeat(500_000));
    let short = format!("SELECT 1 IN ({}1)", "1,".repeat(1000));
    for text in [&long, &short] {
        let mut kept = Vec::new();
        let refused = loop {
            match client.prepare(text).await {
                Ok(statement) => kept.push(statement),
                Err(error) => break error,
            }
            assert!(kept.len() < 20);
        };
        assert_eq!(state(&refused), "53200");
        assert_eq!(state(&client.batch_execute("PREPARE p AS SELECT 1").await.expect_err("no room")), "53200");
        assert_eq!(one(&other, &long).await, "500000");
        kept.clear();
        run(&client, "PREPARE p AS SELECT 1; DEALLOCATE p").await;
    }
    for statement in (0..20).map(|number| format!("PREPARE p{number} AS {short}")) {
        if let Err(error) = client.batch_execute(&statement).await {
            assert_eq!(state(&error), "53200");
            return run(&client, &format!("DEALLOCATE ALL; {statement}")).await;
        }
    }
    panic!("no PREPARE was refused");
}
