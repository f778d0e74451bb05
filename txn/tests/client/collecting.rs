//! What is cleared away is missed by nobody: neither by who recovers a transaction, nor by who reads the past.

use std::{sync::Arc, time::Duration};

use base::{Span, Timestamp};
use bytes::Bytes;
use parking_lot::Mutex;
use txn::{Error, Faults, Isolation, Options, ScanRequest, Txn, TxnClient, server, testing::World};

/// Two tables, each in a range of its own.
const KEPT: &str = "kept/1";
const DROPPED: &str = "dropped/1";

fn key(key: &str) -> Bytes {
    Bytes::copy_from_slice(key.as_bytes())
}

fn user_keys() -> Span {
    Span::new(key("a"), Bytes::new())
}

fn world(options: server::Options) -> World {
    let world = World::with_server(1, options);
    world.cell.split(b"e");
    world
}

/// A gateway commits into both tables and dies after so many steps of 20 µs; one table is dropped and cleared; somebody reads the
/// other. Whether its client had been told of the commit, and whether the row is there.
fn clear_after_death(steps: u32, primary_first: bool, unsettled: bool) -> (Option<bool>, bool) {
    let mut world = world(server::Options {
        faults: server::Faults { clear_over_intents: unsettled, ..server::Faults::default() },
        ..server::Options::default()
    });
    let (group, victim) = world.gateway(Options::default());
    let faults = Faults { clear_unsettled: unsettled, ..Faults::default() };
    let (_, collector) = world.gateway(Options { faults, ..Options::default() });
    let mut txn = victim.begin();
    // Which of them is written blindly decides which one keeps the transaction's fate.
    for (name, blind) in [(KEPT, primary_first), (DROPPED, !primary_first)] {
        if blind { txn.put_blind(key(name), key("v")).unwrap() } else { txn.put(key(name), key("v")).unwrap() }
    }
    let told = Arc::new(Mutex::new(None));
    let answer = told.clone();
    victim.runtime.spawn(Box::pin(async move {
        let result = txn.commit().await;
        *answer.lock() = Some(result.is_ok());
    }));
    for _ in 0..steps {
        world.run_for(Duration::from_micros(20));
    }
    world.kill(group);
    let below = world.timestamp();
    let reader = collector.clone();
    world.block_on(async move {
        let settled = collector.settle_below(user_keys(), below).await.unwrap();
        collector.clear_span(&settled, Span::prefix(b"dropped/")).await.unwrap();
    });
    let value = world.block_on(async move { reader.begin().get(&[key(KEPT)]).await.unwrap() });
    let told = *told.lock();
    (told, value[0].is_some())
}

#[test]
fn clearing_a_table_loses_no_commit_that_spans_it() {
    for primary_first in [true, false] {
        let mut after = 0;
        for steps in 0.. {
            let (told, is_there) = clear_after_death(steps, primary_first, false);
            assert!(told != Some(true) || is_there, "step {steps}: told and lost");
            after += u32::from(told.is_some());
            if after == 30 {
                break;
            }
        }
    }
}

/// The test above has teeth.
#[test]
fn clearing_without_settling_would_lose_it() {
    let lost = |steps| clear_after_death(steps, true, true) == (Some(true), false);
    assert!((0..200).any(lost));
}

/// Row `a` = 1, seen by a snapshot; then it is 2, and the old version is collected.
fn collected(options: server::Options) -> (World, TxnClient, Txn) {
    let mut world = world(options);
    let (_, client) = world.gateway(Options::default());
    let put = |world: &mut World, value: &str| {
        let mut txn = client.begin();
        txn.put(key("a"), key(value)).unwrap();
        txn.put(key("x"), key(value)).unwrap();
        world.block_on(txn.commit()).unwrap();
    };
    put(&mut world, "1");
    let mut snapshot = client.begin_with(Isolation::RepeatableRead);
    let snapshot = world.block_on(async move {
        assert_eq!(snapshot.get(&[key("a")]).await.unwrap(), [Some(key("1"))]);
        snapshot
    });
    put(&mut world, "2");
    let (below, collector) = (world.timestamp(), client.clone());
    let dropped = world.block_on(async move {
        let settled = collector.settle_below(user_keys(), below).await.unwrap();
        collector.drop_versions(&settled).await.unwrap()
    });
    assert_eq!(dropped, 2);
    (world, client, snapshot)
}

async fn look(mut txn: Txn) -> [Result<Vec<Option<Bytes>>, Error>; 2] {
    let scan = ScanRequest { span: Span::new("a", "z"), ..ScanRequest::default() };
    let get = txn.get(&[key("a"), key("x")]).await;
    let scan = txn.scan(&scan).await.map(|page| page.rows.into_iter().map(|(_, value)| Some(value)).collect());
    [get, scan]
}

#[test]
fn a_snapshot_below_what_was_collected_is_refused_by_every_leader() {
    let changes: [fn(&World); 4] = [
        |_| {},
        |world| world.cell.change_leader(b"a"),
        |world| world.cell.hand_over(b"x"),
        |world| {
            // The new range knows it, too.
            world.cell.split(b"f");
            world.cell.change_leader(b"x");
        },
    ];
    for change in changes {
        let (mut world, _, snapshot) = collected(server::Options::default());
        change(&world);
        for answer in world.block_on(look(snapshot)) {
            assert!(matches!(answer, Err(Error::TooOld)), "{answer:?}");
        }
    }
}

/// The test above has teeth.
#[test]
fn a_leader_that_forgot_would_show_nothing() {
    let faults = server::Faults { forget_horizon: true, ..server::Faults::default() };
    let (mut world, _, snapshot) = collected(server::Options { faults, ..server::Options::default() });
    world.cell.change_leader(b"a");
    world.cell.change_leader(b"x");
    let [get, scan] = world.block_on(look(snapshot));
    assert_eq!((get.unwrap(), scan.unwrap()), (vec![None, None], Vec::new()));
}

/// Rows in bulk may stand below what their range has closed, and a follower may have answered from there. Whoever learns of them
/// learns of a commit above that.
#[test]
fn rows_in_bulk_become_known_above_what_is_closed() {
    let mut world = world(server::Options::default());
    let (_, client) = world.gateway(Options::default());
    let mut txn = client.begin();
    let begun = world.block_on(async move {
        txn::testing::load(&mut txn, vec![(key("x1"), key("v"))], true).await.unwrap();
        txn
    });
    // A new leader closes everything, as time does.
    world.cell.change_leader(b"x");
    let closed = world.timestamp();
    let mut txn = begun;
    let commit_ts: Timestamp = world.block_on(async move {
        txn::testing::load(&mut txn, vec![(key("x2"), key("v"))], true).await.unwrap();
        txn.put_blind(key("a"), key("x has rows")).unwrap();
        txn.commit().await.unwrap().commit_ts
    });
    assert!(commit_ts > closed);
}
