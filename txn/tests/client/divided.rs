//! Divided scans: wherever the leader cuts, they give the rows of an undivided one, and depend on all of their span.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use base::{BoxFuture, Monotonic, NodeId, RangeId, Span};
use bytes::Bytes;
use storage::{Cluster, Evaluated, FenceOp, NodeStatus, RangeStatus, Result, Route, Stamp, Version};
use txn::{
    Command, Error, Options, ScanRequest, Txn, TxnClient,
    command::{self, Cuts},
    server,
    testing::World,
};

const ROWS: usize = 200;
const ROW_BYTES: usize = 10_000;

/// A cluster that counts the requests for cuts, and may answer them itself.
struct Cutting {
    cluster: Arc<dyn Cluster>,
    version: Version,
    answer: Option<Cuts>,
    asked: AtomicUsize,
}

impl Cluster for Cutting {
    fn evaluate(&self, route: &Route, command: Bytes, deadline: Monotonic) -> BoxFuture<'_, Result<Evaluated>> {
        if matches!(Command::decode(&command), Ok(Command::Cuts { .. })) {
            self.asked.fetch_add(1, Ordering::Relaxed);
            if let Some(answer) = &self.answer {
                return Box::pin(async move { Ok(Evaluated { reply: command::encode(answer), replicated: false }) });
            }
        }
        self.cluster.evaluate(route, command, deadline)
    }

    fn version(&self) -> Version {
        self.version
    }

    fn stamp(&self, deadline: Monotonic) -> BoxFuture<'_, Result<Stamp>> {
        self.cluster.stamp(deadline)
    }

    fn fence(&self, op: FenceOp, deadline: Monotonic) -> BoxFuture<'_, Result<Stamp>> {
        self.cluster.fence(op, deadline)
    }

    fn locate(&self, key: &[u8], deadline: Monotonic) -> BoxFuture<'_, Result<Route>> {
        self.cluster.locate(key, deadline)
    }

    fn split(&self, key: &[u8], deadline: Monotonic) -> BoxFuture<'_, Result<()>> {
        self.cluster.split(key, deadline)
    }

    fn transfer_leader(&self, range: RangeId, to: NodeId, deadline: Monotonic) -> BoxFuture<'_, Result<()>> {
        self.cluster.transfer_leader(range, to, deadline)
    }

    fn ranges(&self, deadline: Monotonic) -> BoxFuture<'_, Result<Vec<RangeStatus>>> {
        self.cluster.ranges(deadline)
    }

    fn nodes(&self, deadline: Monotonic) -> BoxFuture<'_, Result<Vec<NodeStatus>>> {
        self.cluster.nodes(deadline)
    }
}

fn key(row: usize) -> Bytes {
    format!("k{row:03}").into()
}

/// Under the even keys.
fn stored() -> BTreeMap<Bytes, Bytes> {
    (0..ROWS).map(|row| (key(2 * row), vec![row as u8; ROW_BYTES].into())).collect()
}

/// One range, with three rows to a page and four to a piece: more pieces than one answer names.
fn world(version: Version, answer: Option<Cuts>) -> (World, TxnClient, Arc<Cutting>) {
    let page_bytes_max = 3 * ROW_BYTES as u64;
    let mut world = World::with_server(1, server::Options { page_bytes_max, ..server::Options::default() });
    let (_, plain) = world.gateway(Options::default());
    let mut txn = plain.begin();
    stored().into_iter().for_each(|(key, value)| txn.put_blind(key, value).unwrap());
    world.block_on(txn.commit()).unwrap();
    // Until the intents are resolved.
    world.run_for(Duration::from_secs(2));
    let cluster = Arc::new(Cutting { cluster: plain.cluster.clone(), version, answer, asked: AtomicUsize::new(0) });
    let options = Options { piece_bytes: 4 * ROW_BYTES as u64, ..Options::default() };
    (world, TxnClient::new(cluster.clone(), plain.runtime.clone(), options), cluster)
}

/// Reads all rows. The range splits at `split` behind the second page.
fn scan(world: &mut World, mut txn: Txn, split: Option<&str>) -> (Txn, Vec<(Bytes, Bytes)>) {
    let (mut rest, mut found) = (Some(Span::new("k", "l")), Vec::new());
    for number in 0.. {
        let Some(span) = rest else { break };
        let page;
        (txn, page) = world.block_on(async move {
            let page = txn.scan_divided(&ScanRequest { span, ..ScanRequest::default() }).await.unwrap();
            (txn, page)
        });
        if let Some(split) = split.filter(|_| number == 1) {
            world.cell.split(split.as_bytes());
        }
        found.extend(page.rows);
        rest = page.resume;
    }
    (txn, found)
}

#[test]
fn any_cuts_give_the_same_rows_under_own_writes() {
    let cuts = |keys: &[&'static str], has_more| {
        Some(Cuts { keys: keys.iter().map(|key| Bytes::from(*key)).collect(), has_more })
    };
    let odd = ["", "a", "z", "k", "k1", "k100", "k100", "k050", "k101", "k102", "k251", "l", "k398", "k999"];
    for answer in [None, cuts(&[], false), cuts(&[], true), cuts(&odd, false), cuts(&odd, true)] {
        for split in [None, Some("k300")] {
            let (mut world, client, cluster) = world(Version::DIVIDED_SCANS, answer.clone());
            let (mut txn, mut expected) = (client.begin(), stored());
            for row in (0..2 * ROWS + 10).step_by(5) {
                txn.put_blind(key(row), "own".into()).unwrap();
                expected.insert(key(row), "own".into());
            }
            for row in (0..2 * ROWS).step_by(17) {
                txn.delete(key(row), true).unwrap();
                expected.remove(&key(row));
            }
            let (txn, found) = scan(&mut world, txn, split);
            assert!(found == Vec::from_iter(expected), "{answer:?}, {split:?}");
            assert!(cluster.asked.load(Ordering::Relaxed) > 0);
            world.block_on(txn.rollback());
        }
    }
}

#[test]
fn a_leader_names_its_cuts_a_few_at_a_time_and_only_from_its_version_on() {
    for (version, asked) in [(Version::JOINT_CONSENSUS, 0), (Version::DIVIDED_SCANS, 2)] {
        let (mut world, client, cluster) = world(version, None);
        let (txn, found) = scan(&mut world, client.begin(), None);
        assert!(found == Vec::from_iter(stored()));
        assert_eq!(cluster.asked.load(Ordering::Relaxed), asked);
        world.block_on(txn.rollback());
    }
}

/// Write skew: each writes where the other has read.
#[test]
fn a_new_row_in_any_piece_is_a_conflict() {
    for row in [1, 101, 103, 105, 107, 399, 999] {
        let (mut world, client, _) = world(Version::DIVIDED_SCANS, None);
        let (mut txn, _) = scan(&mut world, client.begin(), None);
        let outcome = world.block_on(async move {
            let mut other = client.begin();
            other.get(&["x".into()]).await.unwrap();
            other.put_blind(key(row), "new".into()).unwrap();
            other.commit().await.unwrap();
            txn.put_blind("x".into(), "1".into()).unwrap();
            txn.commit().await
        });
        assert!(matches!(outcome, Err(Error::Retry { .. })), "{row}: {outcome:?}");
    }
}
