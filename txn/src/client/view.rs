//! Views: a transaction's own writes as they were at one moment, for whoever must not see what its statement has written since.
//! PostgreSQL has command ids for that.
//!
//! The write buffer tells each open view what a write replaces. Early intents cannot be hidden, so writes stay in the buffer while a view
//! watches their span, and in any case until they are many by themselves.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

use base::Span;
use parking_lot::Mutex;

use crate::{client::write_buffer::Buffered, command::Key};

/// The writes of a transaction as of [`crate::Txn::open_view`]. It is closed when the last clone is dropped.
#[derive(Clone, Debug)]
pub struct View(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// What the buffer had under the keys that were written since.
    replaced: BTreeMap<Key, Option<Buffered>>,
    written_bytes: usize,
    watched: Vec<Span>,
    /// Covers the later writes that have left the buffer.
    lost: Option<Span>,
}

/// The open views of a write buffer.
#[derive(Clone, Debug, Default)]
pub(super) struct Views(Vec<Weak<Mutex<State>>>);

impl View {
    /// Keeps the view exact for a span from now on. Returns false if it is too late: later writes may have left for there.
    pub fn watch(&self, span: Span) -> bool {
        let mut state = self.0.lock();
        if state.watched.contains(&span) {
            return true;
        }
        let is_exact = state.lost.as_ref().is_none_or(|lost| !lost.overlaps(&span));
        state.watched.extend(is_exact.then_some(span));
        is_exact
    }

    /// Returns true if something was written within a watched span since the view was opened.
    pub fn hides_writes_in(&self, span: &Span) -> bool {
        self.0.lock().has_writes_in(span)
    }

    /// Returns the write that the view has under a key, given the one that the buffer has now.
    pub(super) fn own(&self, key: &Key, now: &Buffered) -> Option<Buffered> {
        self.0.lock().replaced.get(key).map_or_else(|| Some(now.clone()), Clone::clone)
    }
}

impl State {
    fn has_writes_in(&self, span: &Span) -> bool {
        self.replaced.range(span.start.clone()..).next().is_some_and(|(key, _)| span.contains(key))
    }

    fn needs_buffer(&self, few_bytes: usize) -> bool {
        let is_written = |span| self.has_writes_in(span);
        !self.replaced.is_empty() && (self.written_bytes <= few_bytes || self.watched.iter().any(is_written))
    }

    fn lose(&mut self, span: Span) {
        self.lost = Some(match self.lost.take() {
            Some(lost) if lost.end.is_empty() || span.end.is_empty() => Span::all(),
            Some(lost) => Span { start: lost.start.min(span.start), end: lost.end.max(span.end) },
            None => span,
        });
    }
}

impl Views {
    /// Opens another one.
    pub(super) fn add(&mut self) -> View {
        let view = View(Arc::default());
        self.0.retain(|view| view.strong_count() > 0);
        self.0.push(Arc::downgrade(&view.0));
        view
    }

    fn open(&self) -> impl Iterator<Item = Arc<Mutex<State>>> {
        self.0.iter().filter_map(Weak::upgrade)
    }

    /// Notes a write of so many bytes that has taken the place of `replaced`.
    pub(super) fn note(&self, key: &Key, replaced: Option<&Buffered>, bytes: usize) {
        for view in self.open() {
            let mut state = view.lock();
            state.written_bytes += bytes;
            state.replaced.entry(key.clone()).or_insert_with(|| replaced.cloned());
        }
    }

    /// Returns true if the buffered writes must stay. Up to `few_bytes` they do for a view that may watch their span yet.
    pub(super) fn need_buffer(&self, few_bytes: usize) -> bool {
        self.open().any(|view| view.lock().needs_buffer(few_bytes))
    }

    /// Returns true if writes may go past the buffer, to whatever keys.
    pub(super) fn allow_stream(&self, few_bytes: usize) -> bool {
        self.open().all(|view| {
            let state = view.lock();
            state.watched.is_empty() && state.written_bytes > few_bytes
        })
    }

    /// Notes that the buffered writes have left.
    pub(super) fn note_written_early(&self) {
        for view in self.open() {
            let mut state = view.lock();
            let replaced = std::mem::take(&mut state.replaced);
            if let Some((first, last)) = replaced.keys().next().zip(replaced.keys().next_back()) {
                state.lose(Span::inclusive(first, last));
            }
        }
    }

    /// Notes that writes go past the buffer.
    pub(super) fn note_stream(&self) {
        self.open().for_each(|view| view.lock().lose(Span::all()));
    }
}
