//! A table is swapped for a new one of its name while somebody writes it: the row belongs in the new one.

use std::time::Duration;

use futures::future::join;
use sql::Value;

use crate::{
    guessing::execute as run,
    point::{execute, gateways, prepare, session},
};

#[test]
fn a_writer_waits_for_a_rename_and_writes_the_table_that_has_the_name_then() {
    const NEW: &str = "CREATE TABLE t (k int PRIMARY KEY)";
    for swap in [
        format!("ALTER TABLE t RENAME TO old; {NEW}"),
        format!("ALTER TABLE t RENAME TO old; {NEW}; INSERT INTO t SELECT * FROM old"),
        format!("LOCK t; ALTER TABLE t RENAME TO old; {NEW}; INSERT INTO t SELECT * FROM old"),
        format!("ALTER TABLE t SET SCHEMA attic; {NEW}"),
    ] {
        for level in ["serializable", "read committed"] {
            let (mut world, [here, there]) = gateways(1);
            let (runtime, swap) = (world.gateway(txn::Options::default()).1.runtime, swap.clone());
            world.block_on(async move {
                let (mut writer, mut swapper) = (session(&here), session(&there));
                let setup = format!("CREATE SCHEMA attic; {NEW}; SET default_transaction_isolation = '{level}'");
                run(&mut writer, &setup).await.expect("setup");
                let insert = prepare(&mut writer, "INSERT INTO t VALUES (1)").await;
                run(&mut swapper, &format!("BEGIN; {swap}")).await.expect(&swap);
                let commit = async {
                    runtime.sleep(Duration::from_millis(500)).await;
                    run(&mut swapper, "COMMIT").await.expect(&swap);
                };
                join(execute(&mut writer, &insert, Vec::new()), commit).await.0.expect(&swap);
                let all = prepare(&mut writer, "SELECT k FROM t").await;
                let (rows, _) = execute(&mut writer, &all, Vec::new()).await.expect("select");
                assert_eq!(rows, [[Value::Int4(1)]], "{swap}, at {level}");
            });
        }
    }
}
