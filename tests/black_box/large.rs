//! Transactions that write more than a gateway buffers.

use std::{
    fmt::Write as _,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use bytes::Bytes;
use futures::SinkExt;

use crate::common::{connect, one, shared};

/// Several times what a gateway buffers.
const ROWS: u64 = 60_000;

/// Another session writes single rows, of another table and of this one, until it is told to stop; how many times it did.
async fn write_rows(stop: Arc<AtomicBool>) -> u64 {
    let client = connect(&shared().url).await;
    let mut done = 0;
    while !stop.load(Ordering::Relaxed) {
        client.batch_execute("UPDATE beside SET n = n + 1").await.expect("nobody is in the way");
        assert_eq!(one(&client, "SELECT count(*) FROM large WHERE id < 0").await, "1");
        done += 1;
    }
    done
}

#[tokio::test(flavor = "multi_thread")]
async fn transactions_of_any_size_commit_while_others_write() {
    let client = connect(&shared().url).await;
    let tables =
        "CREATE TABLE large (id int PRIMARY KEY, n int NOT NULL, note text); INSERT INTO large VALUES (-1, 0, '');
        CREATE TABLE beside (n int); INSERT INTO beside VALUES (0)";
    client.batch_execute(tables).await.unwrap();
    let stop = Arc::new(AtomicBool::new(false));
    #[allow(clippy::disallowed_methods)]
    let beside = tokio::spawn(write_rows(Arc::clone(&stop)));

    client.batch_execute("BEGIN").await.unwrap();
    let mut sink = pin!(client.copy_in("COPY large FROM STDIN").await.unwrap());
    for first in (0..ROWS).step_by(1000) {
        let mut lines = String::new();
        for id in first..first + 1000 {
            writeln!(lines, "{id}\t1\t{id:0180}").expect("memory suffices");
        }
        sink.send(Bytes::from(lines)).await.unwrap();
    }
    assert_eq!(sink.finish().await.unwrap(), ROWS);
    // Its own rows are there, those that have left the buffer too; for others they are not yet.
    let sums = "SELECT count(*) || ' ' || sum(n) FROM large WHERE id >= 0";
    assert_eq!(one(&client, sums).await, format!("{ROWS} {ROWS}"));
    let other = connect(&shared().url).await;
    assert_eq!(one(&other, "SELECT count(*) FROM large").await, "1");
    client.batch_execute("COMMIT").await.unwrap();
    assert_eq!(one(&other, sums).await, format!("{ROWS} {ROWS}"));

    assert_eq!(client.execute("UPDATE large SET n = n + 1 WHERE id >= 0", &[]).await.unwrap(), ROWS);
    assert_eq!(one(&other, sums).await, format!("{ROWS} {}", 2 * ROWS));
    client.batch_execute("BEGIN; DELETE FROM large WHERE id >= 0").await.unwrap();
    assert_eq!(one(&client, "SELECT count(*) FROM large").await, "1");
    client.batch_execute("ROLLBACK").await.unwrap();
    assert_eq!(client.execute("DELETE FROM large WHERE id >= 0", &[]).await.unwrap(), ROWS);
    assert_eq!(one(&other, "SELECT count(*) FROM large").await, "1");

    stop.store(true, Ordering::Relaxed);
    assert!(beside.await.unwrap() > 0);
}
