//! Reads and refreshes: what a transaction sees at its timestamp, and whether it is still so at a later one. What was read
//! goes into the timestamp cache before it is answered.

use std::time::Duration;

use base::{Span, Timestamp, TxnId};
use bytes::Bytes;
use storage::{Outcome, Reader, Result, Token};

use super::{Evaluator, answer, scanning::Place};
use crate::{
    command::{self, Blocker, HistoryScan, Key, Read, ReadBody, ReadReply, RefreshReply, Scan, SpanMode},
    mvcc::{
        get_intent,
        meter::Meter,
        read::{self, Comparison, Head, Sight, Standing, Versions, View},
    },
};

/// Intents waited for, or named, at once.
const BLOCKERS_MAX: usize = 16;

/// The versions of so many keys are looked up outside the core. More would hold up the thread that has brought the request.
const BRIEF_KEYS_MAX: usize = 4;

impl Evaluator {
    pub(super) fn read(&mut self, token: Token, read: &Read, reader: &dyn Reader) -> Result<Outcome> {
        self.locks.hear(read.txn, self.now);
        if read.protect {
            self.learn(read.read_ts)?;
        }
        if read.read_ts < self.horizon() {
            return Ok(answer(&ReadReply::TooOld));
        }
        let opponents = self.span_opponents(read.txn, spans_of(read), (SpanMode::Reading, usize::MAX), reader)?;
        if !opponents.is_empty() {
            return Ok(match self.wait_for_spans(token, read.txn) {
                true => Outcome::Blocked,
                false => answer(&ReadReply::Blocked(opponents)),
            });
        }
        if read.protect
            && let Some(key) = self.reservations.find(spans_of(read), (read.txn, read.read_ts), self.now)
        {
            return Ok(match self.wait_for_reserved(token, read.txn, key) {
                true => Outcome::Blocked,
                false => answer(&ReadReply::Blocked(Vec::new())),
            });
        }
        match &read.body {
            ReadBody::Get { keys } => self.get(token, read, keys, reader),
            ReadBody::Scan(scan) => self.scan(token, read, scan, reader),
            ReadBody::History(scan) => Ok(self.history(read, scan)),
        }
    }

    fn get(&mut self, token: Token, read: &Read, keys: &[Key], reader: &dyn Reader) -> Result<Outcome> {
        let shown = match intents_of(read, keys, reader)? {
            Ok(shown) => shown,
            Err(blockers) => return Ok(self.read_blocked(token, read.txn, blockers)),
        };
        if read.protect {
            for key in keys {
                self.cache.record_key(key, read.read_ts, read.txn);
            }
        }
        let is_visible = |head: &Head| head.found.is_none_or(|found| found.ts <= read.read_ts);
        if let Some(heads) = self.rows.heads(keys)?.filter(|heads| heads.iter().all(is_visible)) {
            return Ok(Outcome::Reply(overlaid(heads.into_iter().map(|head| head.value).collect(), shown)));
        }
        if keys.len() > BRIEF_KEYS_MAX {
            return values_of(keys, read.read_ts, shown, reader).map(Outcome::Reply);
        }
        let (keys, read_ts) = (keys.to_vec(), read.read_ts);
        Ok(Outcome::BriefRead(Box::new(move |reader| values_of(&keys, read_ts, shown, reader))))
    }

    /// A read at or below a closed timestamp by a follower: there is nothing to record, as nothing is written there any more. An
    /// intent may still become a version, so it is the leader's business.
    pub(super) fn read_as_follower(&self, read: &Read, reader: &dyn Reader) -> Result<Option<Bytes>> {
        match &read.body {
            ReadBody::Get { keys } => intents_of(read, keys, reader)?
                .ok()
                .map(|shown| values_of(keys, read.read_ts, shown, reader))
                .transpose(),
            ReadBody::Scan(scan) => {
                let scanned = self.scanner().run(read, scan, Place::Core, reader)?;
                Ok(scanned.covered.map(|_| command::encode(&ReadReply::Rows(scanned.page))))
            }
            ReadBody::History(_) => Ok(None),
        }
    }

    /// Of transactions that are about to commit or to resolve what they have written, the reader waits for a moment. Early
    /// intents may stand for long: the gateway asks about them at once.
    pub(super) fn read_blocked(&mut self, token: Token, txn: TxnId, blockers: Vec<Blocker>) -> Outcome {
        if blockers.iter().any(|blocker| blocker.early) {
            return answer(&ReadReply::Blocked(blockers));
        }
        match self.wait_for_intents(token, txn, &blockers, self.options.read_patience) {
            true => Outcome::Blocked,
            false => answer(&ReadReply::Blocked(blockers)),
        }
    }

    /// Parks the request until one of the intents goes; false when it has waited long enough, or for an owner who has fallen silent:
    /// a statement with a short timeout would never get to clear that intent away.
    pub(super) fn wait_for_intents(
        &mut self,
        token: Token,
        txn: TxnId,
        blockers: &[Blocker],
        patience: Duration,
    ) -> bool {
        let keys = blockers.iter().map(|blocker| blocker.key.clone());
        !blockers.iter().any(|by| self.is_orphan(by)) && self.wait_for_keys(token, txn, keys.collect(), patience)
    }

    /// Parks a request until the reservation of `key` ends. Returns false if it has waited long enough, and must be sent again.
    pub(super) fn wait_for_reserved(&mut self, token: Token, txn: TxnId, key: Key) -> bool {
        self.wait_for_keys(token, txn, vec![key], self.options.read_patience)
    }

    fn wait_for_keys(&mut self, token: Token, txn: TxnId, keys: Vec<Key>, patience: Duration) -> bool {
        let is_patient = self.is_patient(token, patience);
        if is_patient {
            self.waits.park(token, txn, keys, patience, self.now);
        }
        is_patient
    }

    /// Returns true for an intent whose owner has fallen silent.
    pub(super) fn is_orphan(&self, blocker: &Blocker) -> bool {
        blocker.primary.is_some() && !self.liveness.is_alive(blocker.txn, blocker.early, self.now)
    }

    pub(super) fn refresh(
        &mut self,
        token: Token,
        spans: &[Span],
        from: Timestamp,
        view: &View<'_>,
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        let (txn, to) = (view.txn, view.ts);
        self.locks.hear(txn, self.now);
        self.learn(to)?;
        // A tombstone that was collected since would be missed.
        if from < self.horizon() {
            return Ok(answer(&RefreshReply::TooOld));
        }
        let (mut same, mut rest) = (spans.to_vec(), Vec::new());
        if !self.options.faults.skip_refresh_check {
            match self.compare(reader, spans, from, view)? {
                Compared::Changed { key, other } => return Ok(answer(&RefreshReply::Changed { key, other })),
                Compared::Same { spans, unseen } => (same, rest) = (spans, unseen),
                Compared::Unclear(blockers) if blockers.iter().any(|blocker| blocker.early) => {
                    return Ok(answer(&RefreshReply::Blocked { blockers, rest: spans.to_vec() }));
                }
                // Some of them may be aborted, or committed later than `to`.
                Compared::Unclear(blockers) => {
                    let first = (blockers[0].key.clone(), blockers[0].txn);
                    return Ok(match self.wait_for_intents(token, txn, &blockers, self.options.read_patience) {
                        true => Outcome::Blocked,
                        false => answer(&RefreshReply::Changed { key: first.0, other: first.1 }),
                    });
                }
            }
        }
        for span in &same {
            self.cache.record(span, to, txn);
        }
        Ok(answer(&if rest.is_empty() { RefreshReply::Done } else { RefreshReply::Partly { rest } }))
    }

    /// Compares spans with what they were, as many as one step allows.
    fn compare(&self, reader: &dyn Reader, spans: &[Span], from: Timestamp, view: &View<'_>) -> Result<Compared> {
        let mut meter = Meter::start(self.options.limits);
        let (mut same, mut unseen) = (Vec::with_capacity(spans.len()), Vec::new());
        let mut unclear = Vec::new();
        for (position, span) in spans.iter().enumerate() {
            let versions = match self.written.may_be_newer(span, from) {
                true => read::compare(reader, span, view.txn, (from, view.ts), &mut meter)?,
                false => Comparison::Same,
            };
            let mut end = match versions {
                Comparison::Same => None,
                Comparison::Changed(key, other) => return Ok(Compared::Changed { key, other }),
                Comparison::SameBefore(key) => Some(key),
            };
            let covered = Span::new(span.start.clone(), end.clone().unwrap_or_else(|| span.end.clone()));
            if !covered.is_empty() {
                // Measured by itself: what the versions have left would not suffice for a step.
                let mut meter = Meter::start(self.options.limits);
                let own_until = |key: &[u8]| self.remembered.end_of_run(key, view.txn).cloned();
                match read::compare_intents(reader, &covered, (view, from), own_until, BLOCKERS_MAX, &mut meter)? {
                    Standing::Nothing => {}
                    Standing::Changed(key, other) => return Ok(Compared::Changed { key, other }),
                    Standing::Unclear(blockers) => unclear.extend(blockers),
                    Standing::NothingBefore(key) => end = Some(key),
                }
            }
            let Some(end) = end else {
                same.push(span.clone());
                continue;
            };
            same.push(Span::new(span.start.clone(), end.clone()));
            unseen.push(Span::new(end, span.end.clone()));
            unseen.extend_from_slice(&spans[position + 1..]);
            break;
        }
        if !unclear.is_empty() {
            return Ok(Compared::Unclear(unclear));
        }
        same.retain(|span| !span.is_empty());
        Ok(Compared::Same { spans: same, unseen })
    }
}

/// Returns the spans that a read looks at. They are made only if they are asked for.
fn spans_of(read: &Read) -> impl Iterator<Item = Span> + Clone {
    let (keys, span) = match &read.body {
        ReadBody::Get { keys } => (&keys[..], None),
        ReadBody::Scan(Scan { span, .. }) | ReadBody::History(HistoryScan { span, .. }) => (&[][..], Some(span)),
    };
    keys.iter().map(|key| Span::point(key.clone())).chain(span.into_iter().cloned())
}

/// What came of comparing spans.
enum Compared {
    Changed {
        key: Key,
        other: TxnId,
    },
    Same {
        spans: Vec<Span>,
        unseen: Vec<Span>,
    },
    /// Intents of which it is not known whether they change anything: at least one.
    Unclear(Vec<Blocker>),
}

/// The values of the intents that a read sees, each with the position of its key.
type Shown = Vec<(usize, Option<Bytes>)>;

/// The intents on keys that the read sees, or the foreign ones that are in the way.
fn intents_of(read: &Read, keys: &[Key], reader: &dyn Reader) -> Result<std::result::Result<Shown, Vec<Blocker>>> {
    let view = View { txn: read.txn, ts: read.read_ts, known: &read.known };
    let (mut blockers, mut shown) = (Vec::new(), Vec::new());
    for (position, key) in keys.iter().enumerate() {
        let Some(intent) = get_intent(reader, key)? else { continue };
        match view.sight(&intent) {
            Sight::Hidden => {}
            Sight::Shown => shown.push((position, intent.value)),
            Sight::Unclear => blockers.push(intent.blocker(key)),
        }
    }
    Ok(if blockers.is_empty() { Ok(shown) } else { Err(blockers) })
}

/// The encoded answer to a read of keys on which nobody is in the way.
fn values_of(keys: &[Key], read_ts: Timestamp, shown: Shown, reader: &dyn Reader) -> Result<Bytes> {
    let values = if let [key] = keys {
        vec![read::value_at(reader, key, read_ts)?]
    } else {
        let mut versions = Versions::over(reader, keys.iter())?;
        keys.iter().map(|key| Ok(versions.read(key, read_ts)?.0)).collect::<Result<_>>()?
    };
    Ok(overlaid(values, shown))
}

/// Encodes the answer that has these committed values, but where intents are shown.
fn overlaid(mut values: Vec<Option<Bytes>>, shown: Shown) -> Bytes {
    for (position, value) in shown {
        values[position] = value;
    }
    command::encode(&ReadReply::Values(values))
}
