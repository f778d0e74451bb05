//! What a leader has looked up in the engine, and need not look up again: the newest versions of rows that were locked, for their commit;
//! and the spans that hold nothing but one transaction's intents, for its refresh.
//!
//! A fact is learned under a latch, so no write of its keys is under way. Every later write passes [`Remembered::note`] before it is
//! proposed, and takes the fact away. Anything may be forgotten at any time. Locks play no part in this.
//!
//! Garbage collection takes no such latches. The only newest version that it drops is a deletion below the horizon, which stands in no
//! commit's way, remembered or not.

use std::{
    collections::BTreeMap,
    ops::Bound::{Included, Unbounded},
    time::Duration,
};

use base::{Monotonic, Span, TxnId};
use storage::{ColumnFamily, WriteBatch, WriteOp};

use crate::{
    command::Key,
    mvcc::{parse_data_key, read::Found, write::Heads},
};

/// Facts of each kind. With more, all are forgotten.
const FACTS_MAX: usize = 4096;
/// The newest versions are forgotten this often: many rows are locked and never written.
const HEADS_FOR: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct Remembered {
    heads: Heads,
    heads_until: Monotonic,
    /// Spans by their first key, each with the owner of all its intents. They do not overlap.
    runs: BTreeMap<Key, (Span, TxnId)>,
}

impl Remembered {
    /// Forgets what a batch may make untrue. Runs of intents are left to [`Remembered::learn_run`].
    pub(super) fn note(&mut self, batch: &WriteBatch) {
        for op in &batch.ops {
            match op {
                WriteOp::Put { cf: ColumnFamily::Data, key, .. } | WriteOp::Delete { cf: ColumnFamily::Data, key } => {
                    match parse_data_key(key) {
                        Ok((key, _)) => drop(self.heads.remove(key)),
                        Err(_) => self.heads.clear(),
                    }
                }
                WriteOp::Put { cf: ColumnFamily::Intent, key, .. } => {
                    if let Some(start) = self.run_at(key).map(|(span, _)| span.start.clone()) {
                        self.runs.remove(&start);
                    }
                }
                WriteOp::PutRun(_) | WriteOp::DeleteRange { .. } => self.heads.clear(),
                WriteOp::Put { .. } | WriteOp::Delete { .. } => {}
            }
        }
    }

    pub(super) fn heads(&self) -> &Heads {
        &self.heads
    }

    /// Learns the newest version of a key, or that it has none.
    pub(super) fn learn_head(&mut self, key: &Key, newest: Option<Found>) {
        if self.heads.len() >= FACTS_MAX {
            self.heads.clear();
        }
        self.heads.insert(key.clone(), newest);
    }

    /// Learns that a transaction is about to put a run of intents into a span, which `is_vacant` if it has no intent yet.
    pub(super) fn learn_run(&mut self, span: &Span, txn: TxnId, is_vacant: bool) {
        if self.runs.len() >= FACTS_MAX {
            self.runs.clear();
        }
        self.runs.retain(|_, (other, _)| !other.overlaps(span));
        if is_vacant {
            // Copies: the keys may be slices of a large message.
            let span = Span::new(Key::copy_from_slice(&span.start), Key::copy_from_slice(&span.end));
            self.runs.insert(span.start.clone(), (span, txn));
        }
    }

    /// Returns the key before which all intents from `key` on are those of `txn`, if that is known.
    pub(super) fn end_of_run(&self, key: &[u8], txn: TxnId) -> Option<&Key> {
        self.run_at(key).filter(|(_, owner)| *owner == txn).map(|(span, _)| &span.end)
    }

    fn run_at(&self, key: &[u8]) -> Option<&(Span, TxnId)> {
        let (_, run) = self.runs.range::<[u8], _>((Unbounded, Included(key))).next_back()?;
        run.0.contains(key).then_some(run)
    }

    pub(super) fn tick(&mut self, now: Monotonic) {
        if now >= self.heads_until {
            self.heads.clear();
            self.heads_until = now + HEADS_FOR;
        }
    }
}
