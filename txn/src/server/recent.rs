//! The keys of the latest versions in those parts of a range that somebody follows ([`HistoryScan::follows`]): with them a poll costs
//! what has changed, and not what is there.
//!
//! A list may have too many keys, never too few. What is forgotten raises a floor, and who asks from below it gets no list.
//!
//! [`HistoryScan::follows`]: crate::command::HistoryScan

use std::collections::{BTreeMap, BTreeSet};

use base::{Span, Timestamp};
use bytes::Bytes;

use super::written::{Part, part};
use crate::command::Key;

const BYTES_MAX: usize = 2 << 20;
/// What a key takes besides its bytes.
const ENTRY_BYTES: usize = 64;
const PARTS_MAX: usize = 4096;
/// How far keys are kept behind the foremost reader, for the others.
const KEPT_MILLIS: u64 = 30_000;
/// For how long after that reader's position keys are noted: longer than it takes to scan a large table, or it would never stop scanning.
const NOTED_MILLIS: u64 = 3_600_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Recent {
    /// The parts that are followed, each with the timestamp above which all of its versions were noted.
    floors: BTreeMap<Part, Timestamp>,
    /// Nothing that was forgotten is above this.
    forgotten: Timestamp,
    keys: BTreeSet<(Timestamp, Key)>,
    size_bytes: usize,
    /// The beginning of the latest period that was asked for.
    asked: Timestamp,
}

impl Recent {
    pub(super) fn note_key(&mut self, key: &[u8], ts: Timestamp) {
        if !self.floors.contains_key(&part(key)) {
            return;
        }
        if ts.millis() > self.asked.millis() + NOTED_MILLIS {
            *self = Recent::default();
        } else if self.keys.insert((ts, Bytes::copy_from_slice(key))) {
            self.size_bytes += ENTRY_BYTES + key.len();
            self.forget_old();
        }
    }

    /// Notes that these parts have versions at `ts`, too many to be listed.
    pub(super) fn note_run(&mut self, first: Part, last: Part, ts: Timestamp) {
        self.floors.range_mut(first..=last.max(first)).for_each(|(_, floor)| *floor = ts.max(*floor));
    }

    /// Follows the part that `span` lies in, which has no version above `newest`. Returns the keys in the span that may have
    /// versions within `(since, until]`, unordered and repeated; `None`: they are not known.
    pub(super) fn follow(
        &mut self,
        span: &Span,
        newest: Timestamp,
        (since, until): (Timestamp, Timestamp),
    ) -> Option<Vec<Key>> {
        let own = part(&span.start);
        if Span::prefix(&own).intersect(span).as_ref() != Some(span) {
            return None;
        }
        if self.floors.len() >= PARTS_MAX {
            *self = Recent::default();
        }
        let floor = *self.floors.entry(own).or_insert(newest);
        self.asked = self.asked.max(since);
        self.forget_old();
        if since >= newest {
            return Some(Vec::new());
        }
        let within = self.keys.range((since, Bytes::new())..).take_while(|(ts, _)| *ts <= until);
        let keys = within.filter(|(_, key)| span.contains(key)).map(|(_, key)| key.clone());
        (since >= floor.max(self.forgotten)).then(|| keys.collect())
    }

    fn forget_old(&mut self) {
        let below = self.asked.millis().saturating_sub(KEPT_MILLIS);
        while (self.size_bytes > BYTES_MAX || self.keys.first().is_some_and(|(ts, _)| ts.millis() < below))
            && let Some((ts, key)) = self.keys.pop_first()
        {
            self.size_bytes -= ENTRY_BYTES + key.len();
            self.forgotten = self.forgotten.max(ts);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PART: &[u8] = b"123456789";

    fn key(number: u64) -> Key {
        [PART, &number.to_be_bytes()].concat().into()
    }

    fn ask(recent: &mut Recent, newest: u64, since: u64, until: u64) -> Option<Vec<Key>> {
        recent.follow(&Span::prefix(PART), Timestamp(newest), (Timestamp(since), Timestamp(until)))
    }

    #[test]
    fn keys_are_listed_from_the_first_question_on() {
        let mut recent = Recent::default();
        recent.note_key(&key(1), Timestamp(10));
        assert_eq!(ask(&mut recent, 10, 5, 12), None);
        recent.note_key(&key(2), Timestamp(20));
        recent.note_key(&key(3), Timestamp(30));
        assert_eq!(ask(&mut recent, 30, 12, 25), Some(vec![key(2)]));
        assert_eq!(ask(&mut recent, 30, 9, 25), None);
        assert_eq!(recent.follow(&Span::all(), Timestamp(30), (Timestamp(12), Timestamp(25))), None);
    }

    #[test]
    fn nothing_is_listed_where_keys_are_missing() {
        let mut recent = Recent::default();
        assert_eq!(ask(&mut recent, 0, 0, 1), Some(Vec::new()));
        recent.note_run(part(PART), part(PART), Timestamp(5));
        assert_eq!(ask(&mut recent, 5, 4, 6), None);
        (10..100_000).for_each(|number| recent.note_key(&key(number), Timestamp(number)));
        assert!(recent.size_bytes <= BYTES_MAX);
        assert_eq!(ask(&mut recent, 99_999, 20, 30), None);
        assert!(ask(&mut recent, 99_999, 99_990, 99_999).is_some_and(|keys| keys.contains(&key(99_991))));
    }
}
