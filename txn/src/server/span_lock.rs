//! Locks on whole spans (`LOCK TABLE`). There are hardly ever any: then all that they cost the others is a look at an empty
//! list.
//!
//! Places are kept in the order in which they were asked for. A span is granted when nobody before has it, or waits for it, in a
//! mode that conflicts, and nobody holds a key in it in such a way. Whoever comes for a key waits for all who conflict and have the
//! span, and stands behind those who wait for it; unless he has a part of the span already: then they wait for him.

use std::collections::BTreeSet;

use base::{Monotonic, Span, TxnId};
use serde::{Deserialize, Serialize};
use storage::{Outcome, Reader, Result, Token};

use super::{Evaluator, answer, lock::blocker};
use crate::{
    command::{Blocker, Key, LockSpans, SpanMode, SpanPurpose, SpanReply},
    mvcc::{Intent, read::intents_in},
};

/// Writers named at once.
const WRITERS_MAX: usize = 16;

#[derive(Clone, Debug, Default)]
pub(super) struct SpanLocks {
    places: Vec<Place>,
    /// Requests for keys that wait for one of them.
    tokens: BTreeSet<Token>,
    /// Requests for spans that wait, for one of them or for the holder of a key.
    takers: BTreeSet<Token>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Place {
    txn: TxnId,
    span: Span,
    mode: SpanMode,
    granted: bool,
    /// Counts anew at every leader.
    #[serde(skip)]
    last_seen: Monotonic,
}

impl SpanLocks {
    /// Where the transaction stands for a span; a newcomer stands last.
    fn place(&mut self, txn: TxnId, (span, mode): &(Span, SpanMode), now: Monotonic) -> usize {
        let at = self.find(txn, span, *mode).unwrap_or_else(|| {
            self.places.push(Place { txn, span: span.clone(), mode: *mode, granted: false, last_seen: now });
            self.places.len() - 1
        });
        self.places[at].last_seen = now;
        at
    }

    fn find(&self, txn: TxnId, span: &Span, mode: SpanMode) -> Option<usize> {
        self.places.iter().position(|place| place.txn == txn && place.span == *span && place.mode == mode)
    }

    /// Others whose hold on a part of the span conflicts; of those who wait, the first `waiting` places count.
    fn opponents(&self, txn: TxnId, span: &Span, mode: SpanMode, waiting: usize) -> impl Iterator<Item = &Place> {
        self.places.iter().enumerate().filter_map(move |(at, place)| {
            let counts = place.txn != txn && (place.granted || at < waiting);
            let overlaps = place.span.intersect(span).is_some_and(|common| !common.is_empty());
            (counts && place.mode.conflicts_with(mode) && overlaps).then_some(place)
        })
    }

    /// Whether the transaction has a part of a span that another one waits for.
    fn holds_part_of(&self, txn: TxnId, wanted: &Place) -> bool {
        self.places.iter().any(|place| {
            let overlaps = || place.span.intersect(&wanted.span).is_some_and(|common| !common.is_empty());
            place.txn == txn && place.granted && place.mode.conflicts_with(wanted.mode) && overlaps()
        })
    }

    /// Forgets those who were not heard of; whether there were any.
    fn expire(&mut self, now: Monotonic, ttl: std::time::Duration) -> bool {
        let before = self.places.len();
        self.places.retain(|place| now.since(place.last_seen) < ttl);
        self.places.len() < before
    }

    /// Both halves of a range know all of them.
    pub(super) fn split(&self) -> SpanLocks {
        SpanLocks { places: self.places.clone(), ..SpanLocks::default() }
    }

    pub(super) fn export(&self) -> Vec<u8> {
        if self.places.is_empty() { Vec::new() } else { postcard::to_stdvec(&self.places).unwrap_or_default() }
    }

    pub(super) fn adopt(&mut self, exported: &[u8], now: Monotonic) {
        // Whatever cannot be read is as good as lost.
        let mut places: Vec<Place> = postcard::from_bytes(exported).unwrap_or_default();
        places.iter_mut().for_each(|place| place.last_seen = now);
        // Who has come to this leader first stands behind.
        places.append(&mut self.places);
        self.places = places;
    }
}

/// Joins what two neighbours have exported. A place stays only if each side that it reaches into has it: else one side would hide that
/// the other has lost the lock.
pub(super) fn merge((left, of_left): (&Span, &[u8]), (right, of_right): (&Span, &[u8])) -> Vec<u8> {
    let [mut places, others] =
        [of_left, of_right].map(|side| postcard::from_bytes::<Vec<Place>>(side).unwrap_or_default());
    places.retain(|place| place.span.overlaps(left) && (!place.span.overlaps(right) || others.contains(place)));
    places.extend(others.into_iter().filter(|place| place.span.overlaps(right) && !place.span.overlaps(left)));
    SpanLocks { places, ..SpanLocks::default() }.export()
}

impl Evaluator {
    pub(super) fn lock_spans(
        &mut self,
        token: Token,
        lock: &LockSpans,
        range: &Span,
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        self.hear(lock.txn);
        Ok(match lock.purpose {
            SpanPurpose::Take => {
                let writers = early_writers(lock, range, reader)?;
                self.take_spans(token, lock, writers, reader)?
            }
            SpanPurpose::Keep => {
                let mut held = true;
                for (span, mode) in &lock.spans {
                    let place = self.spans.find(lock.txn, span, *mode).filter(|at| self.spans.places[*at].granted);
                    held &= place.is_some();
                    if let Some(at) = place {
                        self.spans.places[at].last_seen = self.now;
                    }
                }
                answer(&if held { SpanReply::Held } else { SpanReply::Lost })
            }
            SpanPurpose::Release => {
                let gone = |place: &Place| {
                    let named = |(span, mode): &(Span, SpanMode)| place.span == *span && place.mode == *mode;
                    place.txn == lock.txn && lock.spans.iter().any(named)
                };
                self.spans.places.retain(|place| !gone(place));
                for (span, mode) in &lock.spans {
                    if *mode == SpanMode::Redefinition {
                        self.cache.record(span, lock.committed, lock.txn);
                    }
                }
                self.waits.withdraw(lock.txn);
                self.wake_from_spans();
                answer(&SpanReply::Held)
            }
        })
    }

    fn take_spans(
        &mut self,
        token: Token,
        lock: &LockSpans,
        mut blockers: Vec<Blocker>,
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        if self.waits.is_withdrawn(token) {
            return Ok(answer(&SpanReply::Waiting(Vec::new())));
        }
        let mut places = Vec::new();
        for wanted in &lock.spans {
            let at = self.spans.place(lock.txn, wanted, self.now);
            let (span, mode) = wanted;
            for place in self.spans.opponents(lock.txn, span, *mode, at) {
                if place.granted || !self.goes_first(lock.txn, place, reader)? {
                    blockers.push(blocker(&place.span.start, place.txn));
                }
            }
            let holders = self.locks.holders_in(span);
            let opposed =
                holders.filter(|(_, txn, held)| *txn != lock.txn && SpanMode::of_key(*held).conflicts_with(*mode));
            blockers.extend(opposed.map(|(key, txn, _)| blocker(key, txn)));
            places.push(at);
        }
        if blockers.is_empty() {
            places.into_iter().for_each(|at| self.spans.places[at].granted = true);
            return Ok(answer(&SpanReply::Held));
        }
        self.spans.takers.insert(token);
        Ok(match self.wait_for_intents(token, lock.txn, &[], self.options.lock_patience) {
            true => Outcome::Blocked,
            false => answer(&SpanReply::Waiting(blockers)),
        })
    }

    /// Whether whoever waits for this place waits for the transaction anyway, as it has a part of the span already.
    fn goes_first(&self, txn: TxnId, place: &Place, reader: &dyn Reader) -> Result<bool> {
        let has_written = || -> Result<bool> {
            let own = intents_in(reader, &place.span, 1, |intent| intent.txn == txn && intent.early.is_some())?;
            Ok(!own.is_empty())
        };
        Ok(self.locks.holds_within(txn, &place.span) || self.spans.holds_part_of(txn, place) || has_written()?)
    }

    /// Who keeps a transaction from using these keys in this mode, because he has locked a span around them or is about to.
    /// Of those who wait for the span, the first `waiting` count.
    pub(super) fn span_opponents(
        &self,
        txn: TxnId,
        parts: impl Iterator<Item = Span>,
        (mode, waiting): (SpanMode, usize),
        reader: &dyn Reader,
    ) -> Result<Vec<Blocker>> {
        if self.spans.places.is_empty() {
            return Ok(Vec::new());
        }
        let mut found: Vec<Blocker> = Vec::new();
        for part in parts {
            for place in self.spans.opponents(txn, &part, mode, waiting) {
                let known = found.iter().any(|blocker| blocker.txn == place.txn);
                if known {
                    continue;
                }
                if place.granted || !self.goes_first(txn, place, reader)? {
                    found.push(blocker(&part.start, place.txn));
                }
            }
        }
        Ok(found)
    }

    /// Parks a request until one of the spans is released; false when it has waited long enough.
    pub(super) fn wait_for_spans(&mut self, token: Token, txn: TxnId) -> bool {
        self.spans.tokens.insert(token);
        self.wait_for_intents(token, txn, &[], self.options.lock_patience)
    }

    pub(super) fn tick_spans(&mut self) {
        if self.spans.expire(self.now, self.options.owner_ttl) {
            self.wake_from_spans();
        }
    }

    fn wake_from_spans(&mut self) {
        for token in std::mem::take(&mut self.spans.tokens) {
            self.waits.wake(token);
        }
        self.wake_span_takers();
    }

    /// Releases locks on keys, which somebody who wants a span may wait for.
    pub(super) fn release_keys(&mut self, txn: TxnId, keys: &[Key]) {
        self.locks.unlock(txn, keys);
        self.wake_span_takers();
    }

    fn wake_span_takers(&mut self) {
        for token in std::mem::take(&mut self.spans.takers) {
            self.waits.wake(token);
        }
    }
}

/// Those who have written keys of the spans early, and hold no locks on them any more.
fn early_writers(lock: &LockSpans, range: &Span, reader: &dyn Reader) -> Result<Vec<Blocker>> {
    let mut writers = Vec::new();
    for (span, mode) in &lock.spans {
        if let Some(part) = span.intersect(range).filter(|_| mode.conflicts_with(SpanMode::RowExclusive)) {
            let is_early = |intent: &Intent| intent.txn != lock.txn && intent.early.is_some();
            writers.extend(intents_in(reader, &part, WRITERS_MAX, is_early)?);
        }
    }
    Ok(writers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_merge_hides_no_lost_lock() {
        let export = |spans: &[(&'static str, &'static str)]| {
            let mut locks = SpanLocks::default();
            for (start, end) in spans {
                locks.place(TxnId::default(), &(Span::new(*start, *end), SpanMode::Redefinition), Monotonic(0));
            }
            locks.export()
        };
        let left = export(&[("b", "c"), ("d", "x"), ("e", "x"), ("s", "t")]);
        let right = export(&[("d", "x"), ("f", "x"), ("p", "q")]);
        let merged = merge((&Span::new("a", "m"), &left), (&Span::new("m", "z"), &right));
        assert_eq!(merged, export(&[("b", "c"), ("d", "x"), ("p", "q")]));
    }
}
