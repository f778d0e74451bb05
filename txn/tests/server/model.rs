//! Reads against a model: versions and intents in a plain list, read in the most naive way.

use std::{collections::BTreeMap, sync::Arc};

use base::{Span, Timestamp, TxnId};
use bytes::Bytes;
use proptest::prelude::*;
use storage::{ColumnFamily, Engine, PutRun, RunBuilder, WriteBatch, WriteOp, engine::memory::MemoryEngine};
use txn::command::Known;
use txn::mvcc::{
    Intent, Record, Version, data_key, gc,
    meter::{Limits, Meter},
    read::{Comparison, Versions, compare, heads},
    row_cache::{CachedRows, Prefix, RowCache, RowCacheOptions},
    scan::{Cache, Request, Scanned, scan},
    write::put_version,
};

type Rows = Vec<(Bytes, Bytes)>;

/// Half of the keys end as the bound behind a point does, and their neighbours as a timestamp begins.
fn key(n: u8) -> Bytes {
    Bytes::copy_from_slice(&[b'k', n / 2, n % 2 * 0xff])
}

/// What is stored: of each key, its versions by timestamp (`None`: tombstone) and perhaps an intent of somebody else.
#[derive(Clone, Debug, Default)]
struct World {
    versions: BTreeMap<(u8, u64), Option<u8>>,
    intents: BTreeMap<u8, u64>,
}

fn world() -> impl Strategy<Value = World> {
    let versions = prop::collection::btree_map((0u8..8, 1u64..40), proptest::option::weighted(0.8, any::<u8>()), 0..60);
    let intents = prop::collection::btree_map(0u8..8, 1u64..60, 0..3);
    (versions, intents).prop_map(|(versions, intents)| World { versions, intents })
}

const WRITER: TxnId = TxnId(7);
const READER: TxnId = TxnId(8);

impl World {
    fn store(&self) -> MemoryEngine {
        let (engine, mut batch) = (MemoryEngine::new(), WriteBatch::default());
        for ((n, ts), value) in &self.versions {
            let value = value.map(|value| vec![value; 3]);
            put_version(&mut batch, &key(*n), Timestamp(*ts), WRITER, value.as_deref());
        }
        for (n, ts) in &self.intents {
            let intent = Intent {
                txn: WRITER,
                begin_ts: Timestamp(1),
                write_ts: Timestamp(*ts),
                primary: key(*n),
                value: None,
                staged: None,
                early: None,
                keeps_key: false,
            };
            batch.put(ColumnFamily::Intent, key(*n), Record::Intent(intent).encode());
            // A marker beside it must not confuse anybody.
            let marker = txn::mvcc::marker_key(&key(*n), TxnId(3));
            batch.put(ColumnFamily::Intent, marker, Record::Marker { at: Timestamp(1) }.encode());
        }
        engine.write(&batch).unwrap();
        engine
    }

    fn get(&self, n: u8, ts: u64) -> Option<Bytes> {
        let newest = self.versions.range((n, 0)..=(n, ts)).next_back()?;
        newest.1.map(|value| Bytes::from(vec![value; 3]))
    }

    /// The rows of a span at a timestamp up to the first intent in the way.
    fn scan(&self, span: &Span, ts: u64, reverse: bool) -> (Rows, Option<Bytes>) {
        let mut keys: Vec<u8> = (0..8).filter(|n| span.contains(&key(*n))).collect();
        if reverse {
            keys.reverse();
        }
        let mut rows = Vec::new();
        for n in keys {
            if self.intents.get(&n).is_some_and(|intent| *intent <= ts) {
                return (rows, Some(key(n)));
            }
            rows.extend(self.get(n, ts).map(|value| (key(n), value)));
        }
        (rows, None)
    }
}

/// All kinds of bounds, among them those that `Span::point` and the resume spans of pages make.
fn span() -> impl Strategy<Value = Span> {
    let bound = || prop_oneof![(0u8..9).prop_map(key), (0u8..9).prop_map(|n| Span::point(key(n)).end)];
    prop_oneof![
        (bound(), bound()).prop_map(|(a, b)| Span::new(a.clone().min(b.clone()), a.max(b))),
        bound().prop_map(|start| Span::new(start, Bytes::new())),
        Just(Span::all()),
        (0u8..9).prop_map(|n| Span::point(key(n))),
    ]
}

/// Blocks have about three rows, and every miss fills one while there is room.
fn row_cache(bytes_max: usize) -> Arc<RowCache> {
    Arc::new(RowCache::new(RowCacheOptions { bytes_max, block_bytes: 450, misses_per_fill: 1, ignores_writes: false }))
}

/// Returns cached rows in which these spans have been missed.
fn warmed(engine: &MemoryEngine, spans: &[Span]) -> CachedRows {
    let mut rows = CachedRows::new(row_cache(1 << 20));
    spans.iter().for_each(|span| miss(&mut rows, engine, span));
    rows
}

fn miss(rows: &mut CachedRows, engine: &MemoryEngine, span: &Span) {
    if let Prefix { gap: Some(gap), .. } = rows.prefix(span) {
        rows.missed(&gap, engine, Limits::default()).unwrap();
    }
}

fn scan_with(rows: &CachedRows, engine: &MemoryEngine, request: &Request) -> Scanned {
    scan(engine, request, None, Cache::Rows(&rows.prefix(&request.span).blocks)).unwrap()
}

/// What happens to a leader that has a row cache.
#[derive(Clone, Debug)]
enum Event {
    Miss(Span),
    Put(u8, u64, Option<Vec<u8>>),
    Run(u8, u64),
    Collect(u64),
    Clear(u8),
}

fn event() -> impl Strategy<Value = Event> {
    let value = proptest::option::of(prop::collection::vec(any::<u8>(), 0..60));
    prop_oneof![
        8 => span().prop_map(Event::Miss),
        8 => (0u8..8, 1u64..80, value).prop_map(|(n, ts, value)| Event::Put(n, ts, value)),
        1 => (0u8..6, 1u64..80).prop_map(|(n, ts)| Event::Run(n, ts)),
        2 => (1u64..80).prop_map(Event::Collect),
        1 => (0u8..8).prop_map(Event::Clear),
    ]
}

impl Event {
    fn happen(self, rows: &mut CachedRows, engine: &MemoryEngine) {
        let mut batch = WriteBatch::default();
        match self {
            Event::Miss(span) => miss(rows, engine, &span),
            Event::Put(n, ts, value) => put_version(&mut batch, &key(n), Timestamp(ts), WRITER, value.as_deref()),
            Event::Run(n, ts) => {
                let mut run = RunBuilder::default();
                [n, n + 2].into_iter().for_each(|n| run.push(&key(n), b"run"));
                let (run, key_suffix) = (run.finish().unwrap(), data_key(&[], Timestamp(ts)).into());
                let value_prefix = Version { writer: WRITER, batch: Some(1), value: Some(&[]) }.encode();
                batch.ops.push(WriteOp::PutRun(PutRun { cf: ColumnFamily::Data, run, key_suffix, value_prefix }));
            }
            Event::Collect(below) => {
                (_, batch) = gc::collect(engine, &Span::all(), Timestamp(below), 100, Limits::default()).unwrap();
            }
            Event::Clear(n) => batch.delete_range(ColumnFamily::Data, key(n), key(n + 2)),
        }
        rows.note(&batch);
        engine.write(&batch).unwrap();
    }
}

#[test]
fn the_number_of_small_blocks_is_bounded() {
    let options = RowCacheOptions { bytes_max: 128 << 10, misses_per_fill: 1, ..RowCacheOptions::default() };
    let (engine, mut rows) = (MemoryEngine::new(), CachedRows::new(Arc::new(RowCache::new(options))));
    (0..=u8::MAX).for_each(|n| miss(&mut rows, &engine, &Span::point(key(n))));
    assert_eq!((0..=u8::MAX).filter(|n| rows.heads(&[key(*n)]).unwrap().is_some()).count(), 16);
}

#[test]
fn a_block_that_is_read_outlasts_those_that_are_not() {
    let (engine, cache) = (MemoryEngine::new(), row_cache(2000));
    let mut rows = CachedRows::new(cache.clone());
    for n in 0..=u8::MAX {
        miss(&mut rows, &engine, &Span::point(key(n)));
        assert!(rows.heads(&[key(0)]).unwrap().is_some(), "it has gone after {n} misses");
    }
    assert!(cache.stats().blocks_filled > 20, "nothing had to go: {cache:?}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1000))]

    #[test]
    fn gets_see_what_the_model_sees(world in world(), ts in 0u64..50) {
        let engine = world.store();
        let mut versions = Versions::new(&engine, &key(0), &key(7)).unwrap();
        for n in 0..8 {
            prop_assert_eq!(versions.read(&key(n), Timestamp(ts)).unwrap().0, world.get(n, ts));
        }
    }

    /// Two leaders share the cache, and have the same keys in engines of their own.
    #[test]
    fn the_row_cache_has_what_the_engine_has(
        worlds in [world(), world()], events in prop::collection::vec((0usize..2, event()), 1..40),
        bytes_max in 1500usize..6000, block_bytes in 350usize..750,
    ) {
        let options = RowCacheOptions { bytes_max, block_bytes, misses_per_fill: 1, ignores_writes: false };
        let cache = Arc::new(RowCache::new(options));
        let mut leaders = worlds.map(|world| (CachedRows::new(cache.clone()), world.store()));
        for (leader, event) in events {
            let (rows, engine) = &mut leaders[leader];
            event.happen(rows, engine);
            for keys in (0..8).map(|n| [key(n)]) {
                if let Some(cached) = rows.heads(&keys).unwrap() {
                    prop_assert_eq!(cached, heads(engine, &keys).unwrap());
                }
            }
            prop_assert!(cache.stats().bytes <= bytes_max as u64);
        }
        drop(leaders);
        prop_assert_eq!(cache.stats().bytes, 0);
    }

    /// Page after page, in either direction, however small: together they are the model's rows, and they cover the span.
    #[test]
    fn pages_add_up_to_what_the_model_sees(
        world in world(), ts in 0u64..50, span in span(), reverse: bool,
        rows_max in 1u64..5, bytes_max in 1u64..30, versions_max in 1u64..20, cached in prop::collection::vec(span(), 0..6),
    ) {
        let engine = world.store();
        let cached = warmed(&engine, &cached);
        let (expected, intent) = world.scan(&span, ts, reverse);
        let (mut rows, mut rest) = (Vec::new(), Some(span.clone()));
        let mut blocked = None;
        while let Some(span) = rest.take() {
            let request = Request {
                txn: READER, read_ts: Timestamp(ts), known: Vec::new(), span: span.clone(), reverse, rows_max, bytes_max,
                limits: Limits { versions_max, ..Limits::default() }, is_trial: false,
            };
            let scanned = scan_with(&cached, &engine, &request);
            let Some(covered) = scanned.covered else {
                prop_assert!(scanned.page.rows.is_empty());
                let keys = scanned.blockers.iter().map(|blocker| blocker.key.clone());
                blocked = if reverse { keys.max() } else { keys.min() };
                prop_assert!(blocked.is_some());
                break;
            };
            prop_assert!(scanned.page.rows.len() as u64 <= rows_max);
            prop_assert!(scanned.page.rows.iter().all(|(key, _)| covered.contains(key)));
            let resume = scanned.page.resume.clone();
            if let Some(resume) = &resume {
                prop_assert!(!covered.overlaps(resume));
                prop_assert!(resume != &span, "no progress");
            } else {
                prop_assert!(covered.covers(&span) || span.is_empty());
            }
            rows.extend(scanned.page.rows);
            rest = resume;
        }
        prop_assert_eq!(blocked, intent);
        prop_assert_eq!(rows, expected);
    }

    /// The early writes of a transaction are part of what it sees itself, and of what others see who know that it has committed.
    #[test]
    fn early_writes_are_seen_by_whom_they_concern(
        world in world(), early in prop::collection::btree_map(0u8..8, proptest::option::weighted(0.8, any::<u8>()), 0..6),
        ts in 0u64..80, own: bool, commit_ts in proptest::option::of(60u64..80), span in span(), reverse: bool,
        rows_max in 1u64..5, versions_max in 1u64..20, cached in prop::collection::vec(span(), 0..6),
    ) {
        let mut world = World { intents: BTreeMap::new(), ..world };
        let engine = world.store();
        let mut batch = WriteBatch::default();
        for (n, value) in &early {
            let intent = Intent {
                txn: WRITER, begin_ts: Timestamp(1), write_ts: Timestamp(55), primary: key(0),
                value: value.map(|value| vec![value; 3].into()), staged: None, early: Some(1), keeps_key: false,
            };
            batch.put(ColumnFamily::Intent, key(*n), Record::Intent(intent).encode());
        }
        engine.write(&batch).unwrap();
        let cached = warmed(&engine, &cached);
        let known = if own { Vec::new() } else { vec![Known { txn: WRITER, commit_ts: commit_ts.map(Timestamp) }] };
        if own || commit_ts.is_some_and(|commit_ts| commit_ts <= ts) {
            world.versions.retain(|(n, _), _| !early.contains_key(n));
            world.versions.extend(early.iter().map(|(n, value)| ((*n, 0), *value)));
        }
        let (mut rows, mut rest) = (Vec::new(), Some(span.clone()));
        while let Some(span) = rest.take() {
            let request = Request {
                txn: if own { WRITER } else { READER }, read_ts: Timestamp(ts), known: known.clone(), span: span.clone(), reverse,
                rows_max, bytes_max: 1000, limits: Limits { versions_max, ..Limits::default() }, is_trial: false,
            };
            let scanned = scan_with(&cached, &engine, &request);
            prop_assert!(scanned.covered.is_some());
            prop_assert!(scanned.page.rows.len() as u64 <= rows_max);
            prop_assert!(scanned.page.resume.as_ref() != Some(&span), "no progress");
            rows.extend(scanned.page.rows);
            rest = scanned.page.resume;
        }
        prop_assert_eq!(rows, world.scan(&span, ts, reverse).0);
    }

    #[test]
    fn changes_are_found(
        world in world(), span in span(), from in 0u64..40, to in 0u64..50, versions_max in 1u64..20,
    ) {
        let engine = world.store();
        let has_changed = |txn| {
            let mut rest = span.clone();
            loop {
                let mut meter = Meter::start(Limits { versions_max, ..Limits::default() });
                match compare(&engine, &rest, txn, (Timestamp(from), Timestamp(to)), &mut meter).unwrap() {
                    Comparison::Same => return false,
                    Comparison::Changed(key, _) => return rest.contains(&key),
                    Comparison::SameBefore(key) => {
                        assert!(key > rest.start, "no progress");
                        rest.start = key;
                    }
                }
            }
        };
        let changed = |((n, ts), _): (&(u8, u64), _)| span.contains(&key(*n)) && *ts > from && *ts <= to;
        prop_assert_eq!(has_changed(READER), world.versions.iter().any(changed));
        prop_assert!(!has_changed(WRITER));
    }

    /// Whatever the steps, garbage collection changes nothing for reads at or above the mark, and leaves no garbage.
    #[test]
    fn garbage_is_what_nobody_sees(world in world(), below in 1u64..40, limit in 1u32..8) {
        let engine = world.store();
        let mut rest = Some(Span::all());
        let mut dropped = 0;
        while let Some(span) = rest {
            let (reply, batch) = gc::collect(&engine, &span, Timestamp(below), limit, Limits::default()).unwrap();
            engine.write(&batch).unwrap();
            dropped += reply.dropped;
            prop_assert!(reply.resume.as_ref() != Some(&span) || reply.dropped > 0, "no progress");
            rest = reply.resume;
        }
        let mut versions = Versions::new(&engine, &key(0), &key(7)).unwrap();
        let mut left = 0;
        for n in 0..8 {
            for ts in below..50 {
                prop_assert_eq!(versions.read(&key(n), Timestamp(ts)).unwrap().0, world.get(n, ts));
            }
            let mut next = versions.seek(&key(n), Timestamp(below)).unwrap();
            prop_assert!(next.is_none() || versions.value().unwrap().is_some(), "a tombstone is left");
            while next.is_some() {
                left += 1;
                next = versions.older(&key(n)).unwrap();
            }
            prop_assert!(left <= u64::from(n) + 1, "garbage is left");
        }
        let markers = world.intents.len() as u64;
        prop_assert!(dropped <= world.versions.len() as u64 + markers);
    }
}
