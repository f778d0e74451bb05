//! The newest version in each part of a range and among the keys of each hash, and the keys that were written last. Where these are
//! older than what a transaction has read, its writes and its refreshes need not look at the versions to see that nothing has changed.
//!
//! The answer is an upper bound. Versions from before this leadership are not above its low-water mark, and every later one passes
//! [`Written::note`] before it is proposed.

use std::collections::{BTreeMap, VecDeque};

use base::{Span, Timestamp};
use storage::{ColumnFamily, WriteBatch, WriteOp};

use super::{cache::hash, recent::Recent};
use crate::{command::Key, mvcc::parse_data_key};

/// Keys that begin with the same bytes are one part. Any length is right; this one tells the indexes of `sql` apart.
pub(super) type Part = [u8; 9];
const PARTS_MAX: usize = 256;
/// Many more than the keys that a range writes while one short transaction runs.
const BUCKETS: usize = 1024;
/// More than the keys that a range writes while one short transaction runs.
const LATEST_MAX: usize = 256;
/// The beginning of a key. Any length is right; this one holds most keys of rows.
type Head = [u8; 32];

#[derive(Clone, Debug, Default)]
pub(super) struct Written {
    /// Of all keys.
    floor: Timestamp,
    parts: BTreeMap<Part, Timestamp>,
    /// Of the keys that were written one by one, by their [`bucket`]; empty before the first.
    buckets: Vec<Timestamp>,
    /// Of all other versions: those of runs, and those from before this leadership.
    unlisted: Timestamp,
    /// The last of the keys that were written one by one, and the newest version among those before them.
    latest: VecDeque<(Timestamp, Head)>,
    earlier: Timestamp,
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
                    self.note_key(key, ts);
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

    fn note_key(&mut self, key: &[u8], ts: Timestamp) {
        self.recent.note_key(key, ts);
        self.buckets.resize(BUCKETS, Timestamp::ZERO);
        let newest = &mut self.buckets[bucket(key)];
        *newest = ts.max(*newest);
        if self.latest.len() == LATEST_MAX
            && let Some((oldest, _)) = self.latest.pop_front()
        {
            self.earlier = self.earlier.max(oldest);
        }
        self.latest.push_back((ts, beginning(key)));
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

    /// Returns false if no version in the span is above `ts`.
    pub(super) fn may_be_newer(&self, span: &Span, ts: Timestamp) -> bool {
        if self.newest_in(span) <= ts || span.is_point() && self.newest_of(&span.start) <= ts {
            return false;
        }
        let heads = beginning(&span.start)..=if span.end.is_empty() { [u8::MAX; _] } else { beginning(&span.end) };
        self.unlisted.max(self.earlier) > ts || self.latest.iter().any(|(at, head)| *at > ts && heads.contains(head))
    }

    /// Returns a timestamp that no version in the span is above.
    pub(super) fn newest_in(&self, span: &Span) -> Timestamp {
        let parts = self.parts.range(part(&span.start)..);
        let within = parts.take_while(|(other, _)| span.end.is_empty() || **other <= part(&span.end));
        within.map(|(_, ts)| *ts).fold(self.floor, Timestamp::max)
    }
}

pub(super) fn part(key: &[u8]) -> Part {
    beginning(key)
}

/// Cuts or pads a key, which keeps the order of keys but for making some equal.
fn beginning<const BYTES: usize>(key: &[u8]) -> [u8; BYTES] {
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

    #[test]
    fn no_newer_version_in_a_span_is_missed() {
        let (mut written, mut versions, mut rng) = (Written::new(Timestamp::ZERO), Vec::new(), base::Rng::new(1));
        // Some keys differ only behind their heads.
        let key = |number: u64| Key::from(format!("one part {:03}{:>30}", number / 4, number % 4));
        let mut spared = 0;
        for now in 1000..5000 {
            let (at, ts) = (key(rng.below(2000)), Timestamp(now - rng.below(20)));
            let mut batch = WriteBatch::default();
            batch.put(ColumnFamily::Data, data_key(&at, ts), "v");
            written.note(&batch);
            versions.push((at, ts));

            let (first, since) = (rng.below(2000), Timestamp(now - rng.below(400)));
            for span in [Span::point(key(first)), Span::new(key(first), key(first + 9)), Span::new(key(first), "")] {
                let is_newer = versions.iter().rev().take(450).any(|(key, ts)| *ts > since && span.contains(key));
                assert!(written.may_be_newer(&span, since) || !is_newer, "{span:?} since {since}");
                spared += u32::from(!span.is_point() && !written.may_be_newer(&span, since));
            }
        }
        assert!(spared > 1000, "only {spared} spans were known to be unchanged");
    }
}
