//! A history has every committed version between its timestamps, once and in order, however it is cut into pages.

use std::collections::BTreeMap;

use base::{Span, Timestamp};
use bytes::Bytes;
use txn::{Change, Error, History, HistoryScan, Options, Txn, TxnClient, mvcc::meter::Limits, server, testing::World};

fn key(number: u64) -> Bytes {
    format!("k{number:02}").into()
}

fn keys() -> Span {
    Span::prefix(b"k")
}

fn world(versions_max: u64) -> World {
    let outside_limits = Limits { versions_max, ..Limits::default() };
    let world = World::with_server(1, server::Options { outside_limits, ..server::Options::default() });
    world.cell.split(&key(5));
    world
}

async fn read(client: TxnClient, scan: HistoryScan, until: Timestamp) -> Result<Vec<Change>, Error> {
    let (mut history, mut all) = (History::new(&client, scan, until), Vec::new());
    while let Some(changes) = history.next().await? {
        all.extend(changes);
    }
    Ok(all)
}

/// Writes, and deletes, keys all over both ranges; some of them early.
async fn write(txn: &mut Txn, round: u64) -> Vec<(Bytes, Option<Bytes>)> {
    let mut writes = Vec::new();
    for number in (0..10).filter(|number| (number + round).is_multiple_of(round % 3 + 1)) {
        let value = (!(number + round).is_multiple_of(4)).then(|| Bytes::from(format!("v{round}")));
        match &value {
            Some(value) => txn.put_blind(key(number), value.clone()).unwrap(),
            None => txn.delete(key(number), true).unwrap(),
        }
        txn.make_room().await.unwrap();
        writes.push((key(number), value));
    }
    writes
}

#[test]
fn every_version_comes_once() {
    for (versions_max, early_write_bytes) in [(1, 1), (2, 1), (3, 1 << 20), (1000, 1), (1000, 1 << 20)] {
        let mut world = world(versions_max);
        let (_, reader) = world.gateway(Options::default());
        let (mut committed, mut moments) = (Vec::new(), vec![world.timestamp()]);
        for round in 0..8 {
            let (group, writer) = world.gateway(Options { early_write_bytes, ..Options::default() });
            committed.extend(world.block_on(async move {
                let mut txn = writer.begin();
                let writes = write(&mut txn, round).await;
                let ts = txn.commit().await.unwrap().commit_ts;
                writes.into_iter().map(move |(key, value)| Change { key, ts, value })
            }));
            // Its intents stay as they are.
            world.kill(group);
            moments.push(world.timestamp());
            committed.sort_by(|one, other| one.position().cmp(&other.position()));
            for (since, until) in [(0, round + 1), (round, round + 1), (round / 2, round), (round + 1, round + 1)] {
                let (since, until) = (moments[since as usize], moments[until as usize]);
                for with_older in [false, true] {
                    let scan = HistoryScan { with_older, ..HistoryScan::new(keys(), since) };
                    let found = world.block_on(read(reader.clone(), scan, until)).unwrap();
                    let expected =
                        committed.iter().filter(|change| (with_older || change.ts > since) && change.ts <= until);
                    assert_eq!(found, Vec::from_iter(expected.cloned()), "{versions_max} {early_write_bytes} {round}");
                }
            }
        }
    }
}

#[test]
fn who_was_not_in_it_commits_behind_it() {
    for early_write_bytes in [1, 1 << 20] {
        let mut world = world(2);
        let ((_, reader), (_, writer)) =
            (world.gateway(Options::default()), world.gateway(Options { early_write_bytes, ..Options::default() }));
        let txn = world.block_on(async move {
            let mut txn = writer.begin();
            txn.stamp().await.unwrap();
            write(&mut txn, 0).await;
            txn
        });
        let until = world.timestamp();
        assert_eq!(world.block_on(read(reader, HistoryScan::new(keys(), Timestamp::ZERO), until)).unwrap(), []);
        assert!(world.block_on(txn.commit()).unwrap().commit_ts > until);
    }
}

#[test]
fn a_history_that_was_collected_is_refused() {
    let mut world = world(1000);
    let (_, client) = world.gateway(Options::default());
    let (since, below, until) = (world.timestamp(), world.timestamp(), world.timestamp());
    let collector = client.clone();
    world.block_on(async move { collector.settle_below(keys(), below).await.map(drop) }).unwrap();
    let from = |since| read(client.clone(), HistoryScan::new(keys(), since), until);
    assert!(matches!(world.block_on(from(since)), Err(Error::TooOld)));
    assert!(world.block_on(from(below)).is_ok());
}

/// Polls with and without the leaders' lists of keys, and over intents that nobody resolves.
#[test]
fn a_follower_gets_each_change_with_what_it_has_replaced() {
    let long = |key: &[u8]| Bytes::from([b"one part:", key].concat());
    for (versions_max, early_write_bytes) in [(1, 1), (2, 1 << 20), (1000, 1), (1000, 1 << 20)] {
        let mut world = world(versions_max);
        world.cell.split(&long(&key(5)));
        let (_, reader) = world.gateway(Options::default());
        let (mut rows, mut expected, mut since) = (BTreeMap::new(), Vec::new(), world.timestamp());
        for round in 0..12_u64 {
            let (group, writer) = world.gateway(Options { early_write_bytes, ..Options::default() });
            let numbers = (0..10).filter(|number| (number + round).is_multiple_of(round % 3 + 1));
            let value = |number: u64| (!(number + round).is_multiple_of(4)).then(|| Bytes::from(format!("v{round}")));
            let writes: Vec<_> = numbers.map(|number| (long(&key(number)), value(number))).collect();
            let own = writes.clone();
            let ts = world.block_on(async move {
                let mut txn = writer.begin();
                for (key, value) in own {
                    match value {
                        Some(value) => txn.put_blind(key, value).unwrap(),
                        None => txn.delete(key, true).unwrap(),
                    }
                    txn.make_room().await.unwrap();
                }
                txn.commit().await.unwrap().commit_ts
            });
            world.kill(group);
            for (key, value) in writes {
                let replaced = rows.insert(key.clone(), value.clone()).flatten();
                expected.push((Change { key, ts, value }, replaced));
            }
            if round % 2 == 1 {
                let scan = HistoryScan { follows: true, ..HistoryScan::new(Span::prefix(&long(b"")), since) };
                since = world.timestamp();
                let mut history = History::new(&reader, scan, since);
                let found = world.block_on(async move {
                    let mut all = Vec::new();
                    while let Some(page) = history.next_with_replaced().await.unwrap() {
                        all.extend(page);
                    }
                    all
                });
                expected.sort_by(|one, other| one.0.position().cmp(&other.0.position()));
                assert_eq!(found, std::mem::take(&mut expected), "{versions_max} {early_write_bytes} {round}");
            }
        }
    }
}
