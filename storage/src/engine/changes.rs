//! Which write was the last to touch a span of [`ColumnFamily::Data`]. Whoever keeps something that was computed from a span learns here
//! whether another view has the same entries there.
//!
//! Writes are numbered, and the keys are cut into intervals at the borders of the spans that somebody has asked about. A write puts its
//! number on its intervals *before* it changes anything, and a view knows up to which number all writes were complete when it was taken.
//! So if two views have both seen the last write of a span, and name the same one, no write of the span lies between them.

use std::{
    collections::BTreeMap,
    ops::Bound::{Excluded, Included, Unbounded},
    sync::{Arc, Weak},
};

use base::Span;
use bytes::Bytes;
use parking_lot::Mutex;

use super::{ColumnFamily, WriteOp};

/// With more borders all intervals become one again, which makes every span look changed.
const BORDERS_MAX: usize = 64 << 10;

/// The last write to a span, or a later one beside it. Those of different engines are never equal.
#[derive(Clone, Debug)]
pub struct LastWrite {
    engine: Weak<Changes>,
    number: u64,
    /// Whether the view that was asked shows all of it. Equality ignores this.
    pub is_seen: bool,
}

impl PartialEq for LastWrite {
    fn eq(&self, other: &LastWrite) -> bool {
        self.number == other.number && self.engine.ptr_eq(&other.engine)
    }
}

/// The writes of one engine.
#[derive(Debug, Default)]
pub(super) struct Changes(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The last write before the first border, and from each border to the next.
    first: u64,
    borders: BTreeMap<Bytes, u64>,
    newest: u64,
    /// Ascending.
    under_way: Vec<u64>,
}

/// A write that is under way until this is dropped.
pub(super) struct Writing<'a> {
    changes: &'a Changes,
    number: u64,
}

/// The writes that a view shows.
#[derive(Clone)]
pub(super) struct Seen {
    changes: Arc<Changes>,
    through: u64,
}

impl Changes {
    /// Announces a batch. Returns `None` if it has nothing for the data family.
    pub fn begin(&self, ops: &[WriteOp]) -> Option<Writing<'_>> {
        let mut ops = ops.iter().filter(|op| op.family() == ColumnFamily::Data).peekable();
        ops.peek()?;
        Some(self.begin_with(|state| {
            for op in ops {
                match op {
                    WriteOp::Put { key, .. } | WriteOp::Delete { key, .. } => *state.number_at(key) = state.newest,
                    WriteOp::DeleteRange { .. } | WriteOp::PutRun(_) => state.mark(&op.extent().1),
                }
            }
        }))
    }

    /// Announces a write of any keys in a span.
    pub fn begin_span(&self, span: &Span) -> Writing<'_> {
        self.begin_with(|state| state.mark(span))
    }

    fn begin_with(&self, mark: impl FnOnce(&mut State)) -> Writing<'_> {
        let mut state = self.0.lock();
        state.newest += 1;
        let number = state.newest;
        state.under_way.push(number);
        mark(&mut state);
        Writing { changes: self, number }
    }

    /// Returns what a view shows at least that is taken after this call.
    pub fn seen(self: &Arc<Changes>) -> Seen {
        let state = self.0.lock();
        Seen { changes: self.clone(), through: state.under_way.first().map_or(state.newest, |oldest| oldest - 1) }
    }
}

impl Drop for Writing<'_> {
    fn drop(&mut self) {
        self.changes.0.lock().under_way.retain(|number| *number != self.number);
    }
}

impl Seen {
    /// See [`Reader::last_write`](super::Reader::last_write).
    pub fn last_write(&self, span: &Span) -> LastWrite {
        let mut state = self.changes.0.lock();
        if state.borders.len() >= BORDERS_MAX {
            state.first = state.newest;
            state.borders.clear();
        }
        for border in [&span.start, &span.end] {
            if !border.is_empty() && !state.borders.contains_key(border) {
                let number = *state.number_at(border);
                // A copy: the key may be a slice of a large message.
                state.borders.insert(Bytes::copy_from_slice(border), number);
            }
        }
        let first = *state.number_at(&span.start);
        let number = state.numbers_within(span).fold(first, |last, number| last.max(*number));
        LastWrite { engine: Arc::downgrade(&self.changes), number, is_seen: number <= self.through }
    }
}

impl State {
    fn number_at(&mut self, key: &[u8]) -> &mut u64 {
        let border = self.borders.range_mut::<[u8], _>((Unbounded, Included(key))).next_back();
        border.map_or(&mut self.first, |(_, number)| number)
    }

    /// Those of the intervals that begin behind the start of a span and before its end.
    fn numbers_within(&mut self, span: &Span) -> impl Iterator<Item = &mut u64> {
        let behind = self.borders.range_mut::<[u8], _>((Excluded(&span.start[..]), Unbounded));
        behind.take_while(|(border, _)| span.contains(border)).map(|(_, number)| number)
    }

    fn mark(&mut self, span: &Span) {
        let newest = self.newest;
        *self.number_at(&span.start) = newest;
        self.numbers_within(span).for_each(|number| *number = newest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::{
        Engine, PutRun, WriteBatch,
        memory::MemoryEngine,
        rocks::{RocksEngine, RocksOptions},
        run::RunBuilder,
    };

    const DATA: ColumnFamily = ColumnFamily::Data;

    #[test]
    fn every_kind_of_write_changes_its_span_and_no_other() {
        let directory = tempfile::tempdir().unwrap();
        let rocks = RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap();
        let engines: [Arc<dyn Engine>; 2] = [Arc::new(rocks), Arc::new(MemoryEngine::new())];
        for engine in engines {
            let spans = [Span::new("", "c"), Span::new("c", "e"), Span::new("e", "g"), Span::new("g", "")];
            let changed_by = |write: &dyn Fn()| {
                let ask = || spans.each_ref().map(|span| engine.snapshot().last_write(span).unwrap());
                let (before, old_view) = (ask(), engine.snapshot());
                write();
                let after = ask();
                let changed: Vec<usize> = (0..4).filter(|at| before[*at] != after[*at]).collect();
                let unseen = (0..4).filter(|at| !old_view.last_write(&spans[*at]).unwrap().is_seen);
                assert_eq!(unseen.collect::<Vec<_>>(), changed);
                changed
            };
            let of = |op: WriteOp| changed_by(&|| engine.write(&WriteBatch { ops: vec![op.clone()] }).unwrap());
            assert_eq!(of(WriteOp::Put { cf: DATA, key: "c".into(), value: "1".into() }), [1]);
            assert_eq!(of(WriteOp::Put { cf: ColumnFamily::Intent, key: "c".into(), value: "1".into() }), [0; 0]);
            assert_eq!(of(WriteOp::Delete { cf: DATA, key: "b".into() }), [0]);
            assert_eq!(of(WriteOp::DeleteRange { cf: DATA, start: "d".into(), end: "g".into() }), [1, 2]);
            assert_eq!(of(WriteOp::DeleteRange { cf: DATA, start: "f".into(), end: "".into() }), [2, 3]);
            let mut run = RunBuilder::default();
            [b"a", b"d"].iter().for_each(|key| run.push(*key, b"1"));
            let put = PutRun { cf: DATA, run: run.finish().unwrap(), key_suffix: "!".into(), value_prefix: "".into() };
            assert_eq!(of(WriteOp::PutRun(put)), [0, 1]);
            let install = || {
                let mut stage = engine.clone().stage();
                stage.append(&[(DATA, "d".into(), "1".into())]).unwrap();
                stage.append(&[(DATA, "e".into(), "1".into())]).unwrap();
                stage.install(&WriteBatch::default()).unwrap();
            };
            assert_eq!(changed_by(&install), [1, 2]);
        }
    }

    #[test]
    fn a_view_has_not_seen_a_write_that_was_under_way() {
        let (changes, span) = (Arc::<Changes>::default(), Span::new("a", "b"));
        let slow = changes.begin_span(&span);
        let during = changes.seen();
        drop(slow);
        assert!(!during.last_write(&span).is_seen);
        assert!(changes.seen().last_write(&span).is_seen);
    }

    #[test]
    fn engines_differ_and_a_crash_changes_everything() {
        let ask = |engine: &MemoryEngine| engine.snapshot().last_write(&Span::new("a", "b")).unwrap();
        let engine = MemoryEngine::new();
        let before = ask(&engine);
        assert_ne!(before, ask(&engine.copy()));
        engine.crash();
        assert_ne!(before, ask(&engine));
    }
}
