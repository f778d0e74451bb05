//! Programs that run where the rows lie: they add up over pages and ranges, they are cut short, and they fail alone.

use std::{cell::Cell, sync::Arc, time::Duration};

use base::{Monotonic, Span};
use bytes::Bytes;
use txn::{
    Error, LockMode, Options, Pushdown, RowSink, ScanRequest, TxnClient, Verdict, WaitPolicy, mvcc::meter::Limits,
    server, testing::World,
};

fn key(key: &'static str) -> Bytes {
    Bytes::from_static(key.as_bytes())
}

/// `count` swallows and counts; `odd` keeps the rows whose key ends in an odd digit; `slow` counts and takes a millisecond for
/// each row; `panic` does so at the key that ends in 7.
struct Programs;

struct Program {
    name: String,
    count: u64,
}

thread_local! {
    /// The time that passes within evaluations.
    static TIME: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

fn clock() -> Monotonic {
    Monotonic::default() + TIME.get()
}

impl Pushdown for Programs {
    fn compile(&self, program: &[u8]) -> Result<Box<dyn RowSink>, String> {
        Ok(Box::new(Program { name: String::from_utf8_lossy(program).into(), count: 0 }))
    }
}

impl RowSink for Program {
    fn row(&mut self, key: &[u8], _value: &[u8]) -> Result<Verdict, String> {
        self.count += 1;
        match self.name.as_str() {
            "slow" => TIME.set(TIME.get() + Duration::from_millis(1)),
            "panic" => assert!(!key.ends_with(b"7"), "planted"),
            _ => {}
        }
        let odd = key.last().is_some_and(|digit| digit % 2 == 1);
        Ok(if self.name == "odd" && odd { Verdict::Keep } else { Verdict::Drop })
    }

    fn finish(&mut self) -> Result<Option<Bytes>, String> {
        Ok((self.name != "odd").then(|| Bytes::copy_from_slice(&self.count.to_be_bytes())))
    }
}

/// One range with so many rows of so many bytes.
fn world(limits: Limits, rows: usize, bytes: usize) -> (World, TxnClient) {
    let options = server::Options { limits, outside_limits: limits, ..server::Options::default() };
    let mut world = World::new(1, server::evaluate_factory(Arc::new(Programs), options));
    let (_, client) = world.gateway(Options::default());
    let mut txn = client.begin();
    for row in 0..rows {
        txn.put_blind(Bytes::from(format!("k{row:03}")), Bytes::from(vec![b'v'; bytes])).unwrap();
    }
    world.block_on(txn.commit()).unwrap();
    (world, client)
}

fn request(program: &'static str) -> ScanRequest {
    ScanRequest { span: Span::new("k", "l"), reverse: false, limit_rows: 0, pushdown: Some(key(program)) }
}

/// The rows that each page has counted.
fn counts(pushed: &[Bytes]) -> Vec<u64> {
    pushed.iter().map(|part| u64::from_be_bytes(part[..].try_into().unwrap())).collect()
}

/// Nothing comes back from rows that are swallowed; it is what was read that ends a page.
#[test]
fn a_page_is_bounded_by_what_it_reads() {
    let (mut world, client) = world(Limits { bytes_max: 40_000, ..Limits::default() }, 95, 4000);
    let mut txn = client.begin();
    let page = world.block_on(async move { txn.scan(&request("count")).await }).unwrap();
    assert_eq!(page.resume, None);
    assert_eq!(counts(&page.pushed), [10, 10, 10, 10, 10, 10, 10, 10, 10, 5]);
}

/// The same where few bytes make much work.
#[test]
fn a_page_is_bounded_by_its_time() {
    let (mut world, client) =
        world(Limits { time_max: Duration::from_millis(5), clock, ..Limits::default() }, 23, 4096);
    let mut txn = client.begin();
    let page = world.block_on(async move { txn.scan(&request("slow")).await }).unwrap();
    // The clock is asked after 1, 2, 4 and 8 rows of a millisecond.
    assert_eq!(counts(&page.pushed), [8, 8, 7]);
}

/// The answer to the one request is an error; its range goes on with the locks and reads that it knew.
#[test]
fn a_panic_fails_its_request_alone() {
    let (mut world, client) = world(Limits::default(), 100, 10);
    let mut holder = client.begin();
    let holder = world.block_on(async move {
        holder.lock(&[key("k001")], LockMode::Update, WaitPolicy::Wait).await.unwrap();
        holder
    });
    let mut txn = client.begin();
    let result = world.block_on(async move { txn.scan(&request("panic")).await });
    assert!(matches!(&result, Err(Error::Internal(reason)) if reason.contains("panicked")), "{result:?}");
    let mut other = client.begin();
    let refused = world.block_on(async move { other.lock(&[key("k001")], LockMode::Update, WaitPolicy::NoWait).await });
    assert!(matches!(refused, Err(Error::LockNotAvailable { .. })), "the lock was lost: {refused:?}");
    world.block_on(holder.commit()).unwrap();
    let mut txn = client.begin();
    let page = world.block_on(async move { txn.scan(&request("count")).await }).unwrap();
    assert_eq!(counts(&page.pushed), [100]);
}

/// Ranges work side by side, and each of them in several pages; the parts still add up and come in order.
#[test]
fn work_is_pushed_down_to_all_ranges() {
    let (mut world, client) = world(Limits { versions_max: 7, ..Limits::default() }, 200, 1);
    for border in (0..200).step_by(15) {
        world.cell.split(format!("k{border:03}").as_bytes());
    }
    for reverse in [false, true] {
        let mut txn = client.begin();
        let (counted, odd) = world.block_on(async move {
            let request = |program: &'static str| ScanRequest {
                span: Span::new("k010", "k190"),
                reverse,
                limit_rows: 0,
                pushdown: Some(key(program)),
            };
            let counted = txn.scan(&request("count")).await.unwrap();
            (counted, txn.scan(&request("odd")).await.unwrap())
        });
        assert_eq!((counted.rows.len(), counted.resume), (0, None));
        assert_eq!(counts(&counted.pushed).iter().sum::<u64>(), 180);
        let mut expected: Vec<Bytes> =
            (10..190).filter(|row| row % 2 == 1).map(|row| format!("k{row:03}").into()).collect();
        if reverse {
            expected.reverse();
        }
        assert_eq!(odd.rows.into_iter().map(|(key, _)| key).collect::<Vec<_>>(), expected);
        assert_eq!(odd.resume, None);
    }
}

/// Where many rows come back, later ranges are read ahead. Their pages must neither be lost nor come twice, also when a range splits
/// meanwhile, and must not hide what the transaction writes early.
#[test]
fn ranges_that_are_read_ahead_give_the_same_rows() {
    let (mut world, _) = world(Limits { versions_max: 7, ..Limits::default() }, 200, 30_000);
    for border in (0..200).step_by(40) {
        world.cell.split(format!("k{border:03}").as_bytes());
    }
    let (_, client) = world.gateway(Options { early_write_bytes: 1, ..Options::default() });
    for (reverse, split) in [(false, "k105"), (true, "k055")] {
        let (mut txn, mut rest, mut found) = (client.begin(), Some(Span::new("k", "l")), Vec::new());
        let doomed = key(if reverse { "k125" } else { "k075" });
        for number in 0.. {
            let Some(span) = rest else { break };
            let doomed = doomed.clone();
            let page;
            (txn, page) = world.block_on(async move {
                if number == 2 {
                    txn.delete(doomed, true).unwrap();
                }
                let page = txn.scan(&ScanRequest { span, reverse, ..request("odd") }).await.unwrap();
                (txn, page)
            });
            world.run_for(Duration::from_millis(50));
            if number == 2 {
                world.cell.split(split.as_bytes());
            }
            found.extend(page.rows.into_iter().map(|(key, _)| key));
            rest = page.resume;
        }
        world.block_on(txn.rollback());
        let expected = (1..200).step_by(2).map(|row| Bytes::from(format!("k{row:03}"))).filter(|key| *key != doomed);
        assert_eq!(found, if reverse { Vec::from_iter(expected.rev()) } else { Vec::from_iter(expected) });
    }
}

/// The first range fits into a page and the others do not: what they have answered in the first wave comes before its turn.
#[test]
fn a_wide_scan_looks_at_each_row_once() {
    let (mut world, client) = world(Limits { versions_max: 20, ..Limits::default() }, 200, 1);
    // Until the intents are resolved.
    world.run_for(Duration::from_secs(2));
    for border in ["k005", "k050", "k060", "k130"] {
        world.cell.split(border.as_bytes());
    }
    let mut txn = client.begin();
    let (rows, scanned) = world.block_on(async move {
        txn.scan(&request("count")).await.unwrap();
        txn.begin_trace(|_| 0);
        let page = txn.scan_widely(&request("odd")).await.unwrap();
        assert_eq!(page.resume, None);
        (page.rows, txn.take_trace().values().map(|work| work.scanned).sum::<u64>())
    });
    assert!(rows.into_iter().map(|(key, _)| key).eq((1..200).step_by(2).map(|row| format!("k{row:03}"))));
    assert_eq!(scanned, 200);
}
