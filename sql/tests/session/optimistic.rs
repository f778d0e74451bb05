//! A prepared change of one row that is a transaction by itself commits without a lock where nobody is in its way, and otherwise behaves
//! as if it had asked for one (`sql/src/session/optimistic.rs`).

use std::{sync::Arc, time::Duration};

use futures::future::{join, join_all};
use sql::{Database, Session, Value};

use crate::{
    guessing::execute as run,
    point::{Answer, counter, execute, gateways, prepare, session},
};

const SETUP: &str =
    "CREATE TABLE t (k int PRIMARY KEY, v int NOT NULL, name text UNIQUE); INSERT INTO t VALUES (1, 0, 'one')";
const INCREMENT: &str = "UPDATE t SET v = v + 1 WHERE k = 1 RETURNING v";
const INSERT: &str = "INSERT INTO t VALUES (2, 7, 'two') RETURNING v";
const UPSERT: &str = "INSERT INTO t VALUES (2, 7) ON CONFLICT (k) DO UPDATE SET v = t.v + 1 RETURNING v";

#[test]
fn changes_that_meet_nobody_take_no_lock() {
    let (mut world, [database, _]) = gateways(1);
    world.block_on(async move {
        let mut session = session(&database);
        run(&mut session, SETUP).await.expect("setup");
        for (text, outcome, is_optimistic) in [
            (INCREMENT, Ok(Some(1)), true),
            (INSERT, Ok(Some(7)), true),
            ("INSERT INTO t VALUES (2, 0)", Err("23505"), false),
            ("INSERT INTO t VALUES (3, 0, 'two')", Err("23505"), false),
            ("UPDATE t SET v = NULL WHERE k = 1", Err("23502"), false),
            ("UPDATE t SET v = 9 WHERE k = 1 AND v = 0 RETURNING v", Ok(None), false),
            ("DELETE FROM t WHERE k = 2 RETURNING v", Ok(Some(7)), true),
            ("DELETE FROM t WHERE k = 2 RETURNING v", Ok(None), false),
            // The key has a tombstone.
            (INSERT, Ok(Some(7)), false),
        ] {
            let before = counter(&database, "optimistic_changes");
            assert_eq!(prepared(&mut session, text).await, outcome, "{text}");
            assert_eq!(counter(&database, "optimistic_changes") - before, u64::from(is_optimistic), "{text}");
        }
        assert_eq!(counter(&database, "conflicts_avoided"), 0);
    });
}

/// The holder ends its block within a leader's patience, or long after it.
#[test]
fn a_change_waits_for_whoever_is_in_its_way_and_sees_what_that_one_has_done() {
    let cases = [
        ("SELECT FROM t FOR UPDATE", "UPDATE t SET v = 10; COMMIT", INCREMENT, Ok(Some(11))),
        ("SELECT FROM t FOR SHARE", "COMMIT", INCREMENT, Ok(Some(1))),
        ("UPDATE t SET v = 10", "ROLLBACK", INCREMENT, Ok(Some(1))),
        ("DELETE FROM t", "COMMIT", INCREMENT, Ok(None)),
        ("INSERT INTO t VALUES (2, 20)", "COMMIT", INSERT, Err("23505")),
        ("INSERT INTO t VALUES (3, 20, 'two')", "COMMIT", INSERT, Err("23505")),
        ("INSERT INTO t VALUES (2, 20)", "ROLLBACK", INSERT, Ok(Some(7))),
        ("INSERT INTO t VALUES (2, 20)", "COMMIT", UPSERT, Ok(Some(21))),
        ("LOCK t IN SHARE MODE", "COMMIT", INSERT, Ok(Some(7))),
        ("LOCK t IN SHARE MODE", "COMMIT", "DELETE FROM t WHERE k = 9", Ok(None)),
        ("LOCK t", "ALTER TABLE t ADD CHECK (v < 1); COMMIT", INCREMENT, Err("23514")),
        ("LOCK t", "ALTER TABLE t ADD CHECK (v < 1); COMMIT", INSERT, Err("23514")),
    ];
    for held in [Duration::from_millis(20), Duration::from_secs(40)] {
        for (hold, end, text, outcome) in cases {
            let (mut world, [here, there]) = gateways(1);
            let runtime = world.gateway(txn::Options::default()).1.runtime;
            world.block_on(async move {
                let (mut changer, mut holder) = (session(&here), session(&there));
                run(&mut changer, &SETUP.replace(" UNIQUE", if text == UPSERT { "" } else { " UNIQUE" }))
                    .await
                    .expect("setup");
                let statement = prepare(&mut changer, text).await;
                run(&mut holder, &format!("BEGIN; {hold}")).await.expect(hold);
                let began = runtime.now();
                let change = async { (first(execute(&mut changer, &statement, Vec::new()).await), runtime.now()) };
                let release = async {
                    runtime.sleep(held).await;
                    run(&mut holder, end).await.expect(end);
                };
                let ((found, ended), ()) = join(change, release).await;
                let waited = ended.since(began);
                assert_eq!(found, outcome, "{text} behind {hold}, held for {held:?}");
                // A place that was left behind in a queue would be kept for seconds.
                assert!((held..held + Duration::from_secs(1)).contains(&waited), "{text} behind {hold}: {waited:?}");
            });
        }
    }
}

#[test]
fn a_hot_row_loses_no_update_and_is_soon_locked_again() {
    const SESSIONS: usize = 6;
    const UPDATES: usize = 100;
    let (mut world, databases) = gateways(1);
    world.block_on(async move {
        run(&mut session(&databases[0]), SETUP).await.expect("setup");
        let count = async |database: &Arc<Database>| {
            let (mut session, mut seen) = (session(database), Vec::new());
            let statement = prepare(&mut session, INCREMENT).await;
            for _ in 0..UPDATES {
                seen.extend(first(execute(&mut session, &statement, Vec::new()).await).expect("an update"));
            }
            seen
        };
        let mut seen = join_all(databases.iter().cycle().take(SESSIONS).map(count)).await.concat();
        seen.sort_unstable();
        assert!(seen.into_iter().eq(1..=(SESSIONS * UPDATES) as i32));
        let locked: u64 = databases.iter().map(|database| counter(database, "point_statements")).sum();
        assert!(locked > (SESSIONS * UPDATES / 2) as u64, "only {locked} have locked the row");
    });
}

#[test]
fn the_settings_of_the_session_count() {
    let (mut world, [database, _]) = gateways(1);
    world.block_on(async move {
        let (mut changer, mut holder) = (session(&database), session(&database));
        run(&mut changer, &format!("{SETUP}; SET default_transaction_read_only = on")).await.expect("setup");
        assert_eq!(prepared(&mut changer, INCREMENT).await, Err("25006"));
        run(&mut holder, "BEGIN; SELECT FROM t FOR UPDATE").await.expect("lock");
        for (setting, state) in [("lock_timeout", "55P03"), ("statement_timeout", "57014")] {
            run(&mut changer, &format!("RESET ALL; SET {setting} = 100")).await.expect(setting);
            assert_eq!(prepared(&mut changer, INCREMENT).await, Err(state));
        }
    });
}

async fn prepared(session: &mut Session, text: &str) -> Result<Option<i32>, &'static str> {
    let statement = prepare(session, text).await;
    first(execute(session, &statement, Vec::new()).await)
}

/// The first value of an answer, or the SQLSTATE of its error.
fn first(answer: Answer) -> Result<Option<i32>, &'static str> {
    match answer.map_err(|(state, _)| state)?.0.concat().first() {
        Some(Value::Int4(value)) => Ok(Some(*value)),
        None => Ok(None),
        Some(other) => panic!("{other:?}"),
    }
}
