//! The keys of the intent family, in memory. Every read and write asks for intents, and few are there at a time. But they come and go
//! all the time, and RocksDB would step over all that have gone.
//!
//! The list may have too many keys, never too few, except within one span that is *unlisted*: there only RocksDB knows. That span takes
//! in whatever is too much to list, and is read again in the background once it has become sparse.

use std::{
    collections::BTreeSet,
    ops::Bound::{self, Excluded, Included, Unbounded},
};

use base::Span;
use bytes::Bytes;
use parking_lot::Mutex;

use crate::engine::{ColumnFamily, WriteOp};

const SIZE_BYTES_MAX: usize = 8 << 20;
/// What a key takes besides its bytes.
const ENTRY_BYTES: usize = 48;
/// More keys of one batch are the work of a large transaction.
const PUTS_MAX: usize = 2048;
/// Calls of [`IntentKeys::due`] between two attempts to list the same span.
const REST_MAX: u32 = 64;

pub(super) struct IntentKeys(Mutex<State>);

#[derive(Default)]
struct State {
    keys: BTreeSet<Box<[u8]>>,
    size_bytes: usize,
    unlisted: Option<Span>,
    /// Counts the writes that were left unlisted.
    generation: u64,
    /// Calls of [`IntentKeys::due`] that are still to find nothing, and their number after the last attempt.
    rest: u32,
    last_rest: u32,
}

/// The unlisted span at one time.
pub(super) struct Unlisted {
    pub span: Span,
    generation: u64,
}

/// The keys that are absent before a batch and after it. Their puts and deletions need not be written.
#[derive(Default)]
pub(super) struct Transient<'a>(BTreeSet<&'a [u8]>);

impl Transient<'_> {
    pub(super) fn has(&self, op: &WriteOp) -> bool {
        match op {
            WriteOp::Put { cf, key, .. } | WriteOp::Delete { cf, key } => {
                *cf == ColumnFamily::Intent && self.0.contains(&key[..])
            }
            WriteOp::DeleteRange { .. } | WriteOp::PutRun(_) => false,
        }
    }
}

impl IntentKeys {
    /// Returns a list that knows nothing yet.
    pub(super) fn new() -> IntentKeys {
        IntentKeys(Mutex::new(State { unlisted: Some(Span::all()), ..State::default() }))
    }

    pub(super) fn may_have(&self, key: &[u8]) -> bool {
        self.0.lock().may_have(key)
    }

    /// Returns a part of a span that has all of its keys; `None` if it has none.
    pub(super) fn narrow(&self, start: &[u8], end: &[u8]) -> Option<Span> {
        let (bounds, state) = (bounds(start, end)?, self.0.lock());
        if state.unlisted.as_ref().is_some_and(|unlisted| unlisted.overlaps_bounds(start, end)) {
            return Some(Span::new(start.to_vec(), end.to_vec()));
        }
        hull_of(state.keys.range::<[u8], _>(bounds).map(|key| &**key))
    }

    pub(super) fn transient<'a>(&self, ops: &'a [WriteOp]) -> Transient<'a> {
        let mut deleted = BTreeSet::new();
        if !ops.iter().any(|op| matches!(op, WriteOp::Delete { cf: ColumnFamily::Intent, .. })) {
            return Transient::default();
        }
        let state = self.0.lock();
        for op in of_intents(ops) {
            match op {
                WriteOp::Delete { key, .. } if !state.may_have(key) => _ = deleted.insert(&key[..]),
                WriteOp::Put { key, .. } => _ = deleted.remove(&key[..]),
                WriteOp::PutRun(_) => return Transient::default(),
                WriteOp::Delete { .. } | WriteOp::DeleteRange { .. } => {}
            }
        }
        Transient(deleted)
    }

    /// Notes a batch that has been written.
    pub(super) fn note(&self, ops: &[WriteOp], transient: &Transient<'_>) {
        let mut lasting = of_intents(ops).filter(|op| !transient.has(op)).peekable();
        if lasting.peek().is_none() {
            return;
        }
        let crowd = if ops.len() > PUTS_MAX { crowd_of(lasting.clone()) } else { None };
        let mut state = self.0.lock();
        if let Some(span) = &crowd {
            state.unlist(span.clone());
        }
        for op in lasting {
            match op {
                WriteOp::Put { key, .. } if crowd.is_none() => state.insert(key),
                WriteOp::Put { .. } => {}
                WriteOp::Delete { key, .. } => state.remove(key),
                WriteOp::DeleteRange { start, end, .. } => state.remove_all(start, end),
                WriteOp::PutRun(put) => state.unlist(put.span()),
            }
        }
    }

    /// Notes that any keys have been written.
    pub(super) fn forget(&self) {
        self.0.lock().unlist(Span::all());
    }

    /// Returns the unlisted span when it is time to read it: not right after it was written, and ever more seldom while that is in vain.
    pub(super) fn due(&self) -> Option<Unlisted> {
        let mut state = self.0.lock();
        let span = state.unlisted.clone()?;
        if state.rest > 0 {
            state.rest -= 1;
            return None;
        }
        state.last_rest = (2 * state.last_rest).clamp(1, REST_MAX);
        state.rest = state.last_rest;
        Some(Unlisted { span, generation: state.generation })
    }

    /// Lists the keys of the span, which were read after it was [due](IntentKeys::due). Does nothing if more was left unlisted since.
    pub(super) fn list<'k>(&self, unlisted: &Unlisted, keys: impl Iterator<Item = &'k Bytes>) {
        let mut state = self.0.lock();
        if state.generation == unlisted.generation {
            (state.unlisted, state.rest, state.last_rest) = (None, 0, 0);
            keys.for_each(|key| state.insert(key));
        }
    }
}

impl State {
    fn may_have(&self, key: &[u8]) -> bool {
        self.keys.contains(key) || self.unlisted.as_ref().is_some_and(|unlisted| unlisted.contains(key))
    }

    fn insert(&mut self, key: &[u8]) {
        if self.keys.insert(key.into()) {
            self.size_bytes += ENTRY_BYTES + key.len();
        }
        if self.size_bytes > SIZE_BYTES_MAX
            && let Some(all) = hull_of(self.keys.iter().map(|key| &**key))
        {
            self.unlist(all);
            self.keys.clear();
            self.size_bytes = 0;
        }
    }

    fn remove(&mut self, key: &[u8]) {
        if self.keys.remove(key) {
            self.size_bytes -= ENTRY_BYTES + key.len();
        }
    }

    fn remove_all(&mut self, start: &[u8], end: &[u8]) {
        let Some(bounds) = bounds(start, end) else { return };
        let within: Vec<Box<[u8]>> = self.keys.range::<[u8], _>(bounds).cloned().collect();
        within.iter().for_each(|key| self.remove(key));
    }

    fn unlist(&mut self, span: Span) {
        self.unlisted = Some(self.unlisted.as_ref().map_or_else(|| span.clone(), |unlisted| unlisted.hull(&span)));
        self.generation += 1;
        self.rest = self.rest.max(1);
    }
}

/// Returns the span of the keys that are put, if they are too many to be listed.
fn crowd_of<'o>(ops: impl Iterator<Item = &'o WriteOp> + Clone) -> Option<Span> {
    let puts = || ops.clone().filter_map(|op| if let WriteOp::Put { key, .. } = op { Some(&key[..]) } else { None });
    puts().nth(PUTS_MAX)?;
    Some(Span::inclusive(puts().min()?, puts().max()?))
}

fn of_intents(ops: &[WriteOp]) -> impl Iterator<Item = &WriteOp> + Clone {
    ops.iter().filter(|op| op.family() == ColumnFamily::Intent)
}

/// Returns `None` for an empty span, whose bounds a set would refuse.
fn bounds<'k>(start: &'k [u8], end: &'k [u8]) -> Option<(Bound<&'k [u8]>, Bound<&'k [u8]>)> {
    if end.is_empty() {
        Some((Included(start), Unbounded))
    } else {
        (start < end).then_some((Included(start), Excluded(end)))
    }
}

/// Returns the least span that holds ascending keys.
fn hull_of<'k>(mut keys: impl DoubleEndedIterator<Item = &'k [u8]>) -> Option<Span> {
    let first = keys.next()?;
    Some(Span::inclusive(first, keys.next_back().unwrap_or(first)))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use base::Rng;

    use super::*;
    use crate::engine::{
        Engine, PutRun, Reader, WriteBatch,
        memory::MemoryEngine,
        rocks::{RocksEngine, RocksOptions},
        run::RunBuilder,
    };

    const INTENT: ColumnFamily = ColumnFamily::Intent;
    const KEYS: u64 = 24;

    fn key(number: u64) -> Bytes {
        format!("k{number:02}").into()
    }

    fn random_batch(rng: &mut Rng) -> WriteBatch {
        let mut batch = WriteBatch::default();
        for _ in 0..=rng.below(8) {
            let (at, value) = (key(rng.below(KEYS)), rng.next_u64().to_string());
            match rng.below(100) {
                0 => {
                    let mut run = RunBuilder::default();
                    run.push(&at, value.as_bytes());
                    let (run, (key_suffix, value_prefix)) = (run.finish().unwrap(), Default::default());
                    batch.ops.push(WriteOp::PutRun(PutRun { cf: INTENT, run, key_suffix, value_prefix }));
                }
                1 => (0..=PUTS_MAX).for_each(|_| batch.put(INTENT, at.clone(), value.clone())),
                2..6 => batch.delete_range(INTENT, at, key(rng.below(KEYS))),
                6 => batch.delete_range(INTENT, at, ""),
                7..50 => batch.put(INTENT, at, value),
                _ => batch.delete(INTENT, at),
            }
        }
        batch
    }

    #[test]
    fn no_key_is_missed_and_none_that_was_deleted_stays() {
        let (directory, mut rng) = (tempfile::tempdir().unwrap(), Rng::new(1));
        let rocks = Arc::new(RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap());
        let engines: [Arc<dyn Engine>; 2] = [rocks.clone(), Arc::new(MemoryEngine::new())];
        let mut all_listed = 0;
        for step in 0..2000 {
            let (batch, staged) = (random_batch(&mut rng), [(INTENT, key(rng.below(KEYS)), "staged".into())]);
            let span = Span::new(key(rng.below(KEYS)), key(rng.below(KEYS + 4)));
            let [found, expected] = engines.each_ref().map(|engine| {
                if step % 400 == 399 {
                    let mut stage = engine.clone().stage();
                    stage.append(&staged).and_then(|()| stage.install(&batch)).unwrap();
                } else {
                    engine.write(&batch).unwrap();
                }
                let values: Vec<_> = (0..KEYS).map(|number| engine.get(INTENT, &key(number)).unwrap()).collect();
                let first = engine.first_entry(INTENT, &span.start, &span.end).unwrap();
                let entries = |reader: &dyn Reader, span| reader.few_entries(INTENT, span, 1 << 30).unwrap();
                (values, first, entries(&**engine, &span), entries(&*engine.snapshot(), &Span::all()))
            });
            assert_eq!(found, expected, "after {step} steps");
            rocks.list_intents();
            all_listed += u32::from(rocks.intent_keys.0.lock().unlisted.is_none());
        }
        assert!((1000..1950).contains(&all_listed), "all keys were listed after {all_listed} steps");
    }

    #[test]
    fn what_is_left_unlisted_while_the_span_is_read_stays_unlisted() {
        let keys = IntentKeys::new();
        let unlisted = keys.due().unwrap();
        keys.forget();
        keys.list(&unlisted, [].into_iter());
        assert!(keys.may_have(b"a"));
        assert!(keys.due().is_none());
        keys.list(&keys.due().unwrap(), [key(1)].iter());
        assert_eq!((keys.may_have(b"a"), keys.narrow(b"", b"")), (false, Some(Span::point(key(1)))));
    }

    #[test]
    fn too_many_keys_become_unlisted() {
        let keys = IntentKeys::new();
        keys.list(&keys.due().unwrap(), [].into_iter());
        let long = |number: u64| Bytes::from([&key(number)[..], &[0; SIZE_BYTES_MAX / 10]].concat());
        for number in 0..KEYS {
            keys.note(&[WriteOp::Put { cf: INTENT, key: long(number), value: Bytes::new() }], &Transient::default());
            assert!(keys.0.lock().size_bytes <= SIZE_BYTES_MAX);
        }
        assert!((0..KEYS).all(|number| keys.may_have(&long(number))));
        assert!(!keys.may_have(b"a"));
    }
}
