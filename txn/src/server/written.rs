//! The newest version in each part of a range. Where that is older than what a transaction has read, its bulk writes and its
//! refreshes need not walk the versions to see that nothing has changed.
//!
//! The answer is an upper bound. Versions from before this leadership are not above its low-water mark, and every later one passes
//! [`Written::note`] before it is proposed.

use std::collections::BTreeMap;

use base::{Span, Timestamp};
use storage::{ColumnFamily, WriteBatch, WriteOp};

use super::recent::Recent;
use crate::{command::Key, mvcc::parse_data_key};

/// Keys that begin with the same bytes are one part. Any length is right; this one tells the indexes of `sql` apart.
pub(super) type Part = [u8; 9];
const PARTS_MAX: usize = 256;

#[derive(Clone, Debug, Default)]
pub(super) struct Written {
    /// Of all keys.
    floor: Timestamp,
    parts: BTreeMap<Part, Timestamp>,
    recent: Recent,
}

impl Written {
    pub(super) fn new(low_water: Timestamp) -> Written {
        Written { floor: low_water, ..Written::default() }
    }

    /// Notes the versions of a batch.
    pub(super) fn note(&mut self, batch: &WriteBatch) {
        let parsed = |raw| parse_data_key(raw).unwrap_or((raw, Timestamp::MAX));
        for op in &batch.ops {
            let (first, last, ts) = match op {
                WriteOp::Put { cf: ColumnFamily::Data, key, .. } => {
                    let (key, ts) = parsed(key);
                    self.recent.note_key(key, ts);
                    (part(key), part(key), ts)
                }
                WriteOp::PutRun(put) if put.cf == ColumnFamily::Data => {
                    let (first, last) = (part(put.run.first_key()), part(put.run.last_key()));
                    let ts = parsed(&put.key_suffix).1;
                    self.recent.note_run(first, last, ts);
                    (first, last, ts)
                }
                _ => continue,
            };
            let newest = if first == last { self.parts.entry(first).or_default() } else { &mut self.floor };
            *newest = ts.max(*newest);
        }
        if self.parts.len() > PARTS_MAX {
            self.floor = self.newest_in(&Span::all());
            self.parts.clear();
        }
    }

    /// See [`Recent::follow`].
    pub(super) fn follow(&mut self, span: &Span, period: (Timestamp, Timestamp)) -> Option<Vec<Key>> {
        let newest = self.parts.get(&part(&span.start)).map_or(self.floor, |ts| self.floor.max(*ts));
        self.recent.follow(span, newest, period)
    }

    /// Returns a timestamp that no version in the span is above.
    pub(super) fn newest_in(&self, span: &Span) -> Timestamp {
        let parts = self.parts.range(part(&span.start)..);
        let within = parts.take_while(|(other, _)| span.end.is_empty() || **other <= part(&span.end));
        within.map(|(_, ts)| *ts).fold(self.floor, Timestamp::max)
    }
}

pub(super) fn part(key: &[u8]) -> Part {
    std::array::from_fn(|at| key.get(at).copied().unwrap_or(0))
}
