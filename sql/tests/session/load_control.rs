//! Blocks that keep failing each other queue at `BEGIN` (`sql/src/shared/load_control.rs`); no other session does.

use std::{sync::Arc, time::Duration};

use base::runtime::Runtime;
use futures::future::{join, join_all};
use sql::{Database, Value};

use crate::{
    guessing::execute as run,
    point::{counter, execute, gateways, prepare, session},
};

const SESSIONS: usize = 16;
const BLOCKS: usize = 40;
const PAUSE: Duration = Duration::from_millis(5);

/// Reads a row and then changes it, again and again. Returns the number of commits.
async fn contend(database: &Arc<Database>, runtime: &dyn Runtime, setup: &str) -> usize {
    let (mut session, mut commits) = (session(database), 0);
    run(&mut session, setup).await.expect(setup);
    for _ in 0..BLOCKS {
        run(&mut session, "BEGIN; SELECT v FROM t WHERE k = 1").await.expect("a read");
        runtime.sleep(PAUSE).await;
        match run(&mut session, "UPDATE t SET v = v + 1 WHERE k = 1; COMMIT").await {
            Ok(()) => commits += 1,
            Err(error) => assert_eq!(error.state().0, "40001"),
        }
        run(&mut session, "ROLLBACK").await.expect("the end");
    }
    commits
}

/// Begins blocks that meet nobody. Returns true if it has seen another session in the queue.
async fn stand_by(database: &Arc<Database>, runtime: &dyn Runtime) -> bool {
    let (mut session, mut has_seen) = (session(database), false);
    let waiting = prepare(&mut session, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'LoadControl'").await;
    for _ in 0..4 * BLOCKS {
        let began = runtime.now();
        run(&mut session, "BEGIN; COMMIT").await.expect("an empty block");
        assert_eq!(runtime.now(), began);
        has_seen |= !execute(&mut session, &waiting, Vec::new()).await.expect("a view").0.is_empty();
        runtime.sleep(PAUSE).await;
    }
    has_seen
}

#[test]
fn only_sessions_with_conflicts_queue_and_no_update_is_lost() {
    for (setup, queues) in
        [("SELECT 1", true), ("SET locus.load_control = off", false), ("SELECT pg_advisory_lock_shared(1)", false)]
    {
        let (mut world, [database, _]) = gateways(1);
        let runtime = world.gateway(txn::Options::default()).1.runtime;
        world.block_on(async move {
            let mut owner = session(&database);
            run(&mut owner, "CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0)").await.unwrap();
            let contenders = join_all((0..SESSIONS).map(|_| contend(&database, &*runtime, setup)));
            let (commits, has_seen) = join(contenders, stand_by(&database, &*runtime)).await;
            assert_eq!((counter(&database, "blocks_queued") > 0, has_seen), (queues, queues), "{setup}");
            let all = prepare(&mut owner, &format!("SELECT v = {} FROM t", commits.iter().sum::<usize>())).await;
            assert_eq!(execute(&mut owner, &all, Vec::new()).await.expect("the sum").0, [[Value::Bool(true)]]);
        });
    }
}
