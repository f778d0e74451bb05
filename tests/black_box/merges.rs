//! `SPLIT AT` and `UNSPLIT` on three real nodes.

use crate::common::{Demo, connect, eventually, one};

#[tokio::test]
async fn unsplit_ranges_are_merged_and_keep_their_rows() {
    let demo = Demo::start(&["--empty"]);
    let client = connect(&demo.url()).await;
    for statement in [
        "CREATE TABLE cut (id int PRIMARY KEY)",
        "INSERT INTO cut SELECT generate_series(1, 400)",
        "ALTER TABLE cut SPLIT AT VALUES (100), (200), (300)",
    ] {
        client.batch_execute(statement).await.unwrap();
    }
    let borders = "SELECT count(*) || ' ' || count(*) FILTER (WHERE is_pinned) FROM locus.ranges WHERE range_id > 2";
    for (what, left) in [("AT VALUES (200)", "2 2"), ("ALL", "0 0")] {
        // Asked again: an attempt ends when its leader changes.
        eventually("the ranges are merged", async || {
            client.batch_execute(&format!("ALTER TABLE cut UNSPLIT {what}")).await.unwrap();
            (one(&client, borders).await == left).then_some(())
        })
        .await;
        assert_eq!(one(&client, "SELECT sum(id) FROM cut").await, "80200");
    }
}
