//! The newest version in each part of a range, and among the keys of each hash. Where that is older than what a transaction has read,
//! its writes and its refreshes need not look at the versions to see that nothing has changed.
//!
//! The answer is an upper bound. Versions from before this leadership are not above its low-water mark, and every later one passes
//! [`Written::note`] before it is proposed.

use std::collections::BTreeMap;

use base::{Span, Timestamp};
use storage::{ColumnFamily, WriteBatch, WriteOp};

use super::{cache::hash, recent::Recent};
use crate::{command::Key, mvcc::parse_data_key};

/// Keys that begin with the same bytes are one part. Any length is right; this one tells the indexes of `sql` apart.
pub(super) type Part = [u8; 9];
const PARTS_MAX: usize = 256;
/// Many more than the keys that a range writes while one short transaction runs.
const BUCKETS: usize = 1024;

#[derive(Clone, Debug, Default)]
pub(super) struct Written {
    /// Of all keys.
    floor: Timestamp,
    parts: BTreeMap<Part, Timestamp>,
    /// Of the keys that were written one by one, by their [`bucket`]; empty before the first.
    buckets: Vec<Timestamp>,
    /// Of all other versions: those of runs, and those from before this leadership.
    unlisted: Timestamp,
    recent: Recent,
}

impl Written {
    pub(super) fn new(low_water: Timestamp) -> Written {
        Written { floor: low_water, unlisted: low_water, ..Written::default() }
    }

    /// Notes the versions of a batch.
    pub(super) fn note(&mut self, batch: &WriteBatch) {
        let parsed = |raw| parse_data_key(raw).unwrap_or((raw, Timestamp::MAX));
        for op in &batch.ops {
            let (first, last, ts) = match op {
                WriteOp::Put { cf: ColumnFamily::Data, key, .. } => {
                    let (key, ts) = parsed(key);
                    self.recent.note_key(key, ts);
                    self.buckets.resize(BUCKETS, Timestamp::ZERO);
                    let newest = &mut self.buckets[bucket(key)];
                    *newest = ts.max(*newest);
                    (part(key), part(key), ts)
                }
                WriteOp::PutRun(put) if put.cf == ColumnFamily::Data => {
                    let (first, last) = (part(put.run.first_key()), part(put.run.last_key()));
                    let ts = parsed(&put.key_suffix).1;
                    self.recent.note_run(first, last, ts);
                    self.unlisted = self.unlisted.max(ts);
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

    /// Returns a timestamp that no version of the key is above.
    pub(super) fn newest_of(&self, key: &[u8]) -> Timestamp {
        self.buckets.get(bucket(key)).map_or(self.unlisted, |newest| self.unlisted.max(*newest))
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

fn bucket(key: &[u8]) -> usize {
    (hash(key) % BUCKETS as u64) as usize
}

#[cfg(test)]
mod tests {
    use storage::{PutRun, RunBuilder};

    use super::*;
    use crate::mvcc::data_key;

    #[test]
    fn no_version_of_a_key_is_above_its_bound() {
        let (mut written, mut batch) = (Written::new(Timestamp(10)), WriteBatch::default());
        assert_eq!(written.newest_of(b"a"), Timestamp(10));
        for ts in [30, 20] {
            batch.put(ColumnFamily::Data, data_key(b"a", Timestamp(ts)), "v");
        }
        written.note(&batch);
        assert_eq!([b"a", b"b"].map(|key| written.newest_of(key)), [30, 10].map(Timestamp));

        let mut run = RunBuilder::default();
        run.push(b"b", b"v");
        let (run, key_suffix) = (run.finish().unwrap(), data_key(&[], Timestamp(25)).into());
        let put = PutRun { cf: ColumnFamily::Data, run, key_suffix, value_prefix: Key::new() };
        written.note(&WriteBatch { ops: vec![WriteOp::PutRun(put)] });
        assert_eq!([b"a", b"b"].map(|key| written.newest_of(key)), [30, 25].map(Timestamp));
    }
}
