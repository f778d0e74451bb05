//! The commit protocol's server side: prewrites, one-range commits, and deciding and resolving transactions. The rules are
//! in [`crate::mvcc::write`] and [`crate::mvcc::resolve`]; here they meet locks and the timestamp cache.

use std::{borrow::Cow, collections::BTreeSet};

use base::{Span, Timestamp, TxnId};
use bytes::Bytes;
use storage::{Error, Outcome, Reader, Result, Token};

use super::{Evaluator, Proposed, answer, lock::Acquired};
use crate::{
    command::{Blocker, Check, Key, LockMode, PreventReply, Prewrite, PrewriteReply, SpanMode, TxnStatus},
    mvcc::{
        resolve::{self, Fate},
        write::{self, Clear, Finding},
    },
};

/// What a prewrite leaves behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// Committed versions.
    OneRange,
    /// Intents.
    Prewrite,
}

impl Evaluator {
    pub(super) fn commit(
        &mut self,
        token: Token,
        prewrite: &Prewrite,
        mode: Mode,
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        let txn = prewrite.txn;
        // Nobody asks whether a transaction is alive that leaves no intent.
        if mode == Mode::Prewrite {
            self.liveness.hear(txn, self.now);
        }
        if let Some(outcome) = self.begin_writing(token, prewrite)? {
            return Ok(outcome);
        }
        self.reservations.release(prewrite, &mut self.waits);
        // A check pushes writers as a read does.
        let checked = prewrite.checks.iter().map(|check| Span::point(check.key.clone()));
        if let Some(key) = self.reservations.find(checked, (txn, prewrite.write_ts), self.now) {
            let is_parked = self.wait_for_reserved(token, txn, key);
            return Ok(self.commit_blocked(token, txn, is_parked, Vec::new()));
        }
        let known = (self.remembered.heads(), |key: &[u8]| self.written.newest_of(key));
        let finding = match write::examine(reader, known, &self.as_seen(prewrite), self.horizon())? {
            Finding::Present if mode == Mode::OneRange => Finding::Clear(Clear::all_present(prewrite)),
            finding => finding,
        };
        let clear = match self.admit(token, prewrite, finding, reader)? {
            Ok(clear) => clear,
            Err(outcome) => return Ok(outcome),
        };
        if let Some(at_least) = self.pushed(prewrite, &clear) {
            self.reservations.pushed(prewrite, at_least, self.options.first_turn, self.now);
            return Ok(self.commit_refused(txn, &PrewriteReply::Pushed { at_least }));
        }
        // From here on nothing is written under what was looked at.
        for Check { key, .. } in &prewrite.checks {
            self.cache.record_key(key, prewrite.write_ts, txn);
        }
        if prewrite.writes.is_empty() {
            return Ok(self.commit_over(prewrite, &PrewriteReply::Done));
        }
        let batch = match mode {
            Mode::OneRange => {
                self.reservations.end(txn, &mut self.waits, self.now);
                write::put_versions(prewrite, &clear.own_intents)
            }
            Mode::Prewrite => write::put_intents(prewrite),
        };
        let effects = Proposed {
            unlock: Some((txn, prewrite.unlock.clone())),
            // A replaced intent is later: readers that waited for it may go on.
            removed: clear.own_intents,
            ..Proposed::default()
        };
        Ok(self.propose(token, batch, &PrewriteReply::Done, effects))
    }

    /// Looks at the request itself; an answer is the end of it.
    pub(super) fn begin_writing(&mut self, token: Token, prewrite: &Prewrite) -> Result<Option<Outcome>> {
        self.locks.hear(prewrite.txn, self.now);
        self.learn(prewrite.write_ts)?;
        if prewrite.begin_ts > prewrite.write_ts {
            return Err(Error::Refused("a transaction cannot write before it began".into()));
        }
        if self.waits.is_withdrawn(token) {
            return Ok(Some(answer(&PrewriteReply::Blocked(Vec::new()))));
        }
        Ok(self.locks.take_doom(prewrite.txn).map(|cycle| answer(&PrewriteReply::Deadlock(cycle))))
    }

    /// What of the request counts: all of it, unless a fault is planted.
    pub(super) fn as_seen<'p>(&self, prewrite: &'p Prewrite) -> Cow<'p, Prewrite> {
        if !self.options.faults.ignore_conflicts {
            return Cow::Borrowed(prewrite);
        }
        let mut blind = prewrite.clone();
        blind.writes.iter_mut().for_each(|write| write.seen = Timestamp::MAX);
        blind.checks.iter_mut().for_each(|check| check.seen = Timestamp::MAX);
        Cow::Owned(blind)
    }

    /// Whether nothing stands against a write but, perhaps, its timestamp; otherwise the answer.
    pub(super) fn admit(
        &mut self,
        token: Token,
        prewrite: &Prewrite,
        finding: Finding,
        reader: &dyn Reader,
    ) -> Result<std::result::Result<Clear, Outcome>> {
        let txn = prewrite.txn;
        let clear = match finding {
            Finding::Clear(clear) => clear,
            Finding::Intents(blockers) => {
                let is_parked = self.wait_for_intents(token, txn, &blockers, self.options.lock_patience);
                return Ok(Err(self.commit_blocked(token, txn, is_parked, blockers)));
            }
            Finding::Present => return Ok(Err(self.commit_over(prewrite, &PrewriteReply::Done))),
            Finding::Committed(ts) => return Ok(Err(self.commit_over(prewrite, &PrewriteReply::Committed(ts)))),
            Finding::Aborted => return Ok(Err(self.commit_refused(txn, &PrewriteReply::Aborted))),
            Finding::Stale(at_least) => return Ok(Err(self.commit_refused(txn, &PrewriteReply::Pushed { at_least }))),
            Finding::Conflict { key, other, version_ts } => {
                return Ok(Err(self.commit_refused(txn, &PrewriteReply::Conflict { key, other, version_ts })));
            }
        };
        // Most writers have had to pass when they locked their keys.
        let written = prewrite.writes.iter().map(|write| Span::point(write.key.clone()));
        let opponents = self.span_opponents(txn, written, (SpanMode::RowExclusive, 0), reader)?;
        if !opponents.is_empty() {
            let is_parked = self.wait_for_spans(token, txn);
            return Ok(Err(self.commit_blocked(token, txn, is_parked, opponents)));
        }
        Ok(match self.lock_writes(token, prewrite, &clear) {
            Acquired::Yes => Ok(clear),
            Acquired::Queued => {
                let blockers = self.await_turn(token, txn, None).err();
                Err(blockers.map_or(Outcome::Blocked, |blockers| answer(&PrewriteReply::Blocked(blockers))))
            }
            Acquired::Deadlock(cycle) => Err(answer(&PrewriteReply::Deadlock(cycle))),
        })
    }

    /// Where others hold or await the lock of a written key, the writer queues with them. Not where its intent is: they wait for that.
    fn lock_writes(&mut self, token: Token, prewrite: &Prewrite, clear: &Clear) -> Acquired {
        if self.options.faults.lose_locks {
            return Acquired::Yes;
        }
        let mut own = clear.own_intents.iter().peekable();
        let written = prewrite.writes.iter().filter(|write| own.next_if_eq(&&write.key).is_none());
        let contested = written.filter(|write| self.locks.is_contested(prewrite.txn, &write.key));
        let keys: BTreeSet<(&Key, bool)> = contested.map(|write| (&write.key, write.keeps_key)).collect();
        for (key, keeps_key) in keys {
            let mode = if keeps_key { LockMode::NoKeyUpdate } else { LockMode::Update };
            let who = (prewrite.txn, prewrite.begin_ts);
            match self.locks.acquire(token, who, key, mode, self.now) {
                Acquired::Yes => {}
                otherwise => return otherwise,
            }
        }
        Acquired::Yes
    }

    /// The greatest timestamp at which something stands in the way of the write timestamp.
    fn pushed(&self, prewrite: &Prewrite, clear: &Clear) -> Option<Timestamp> {
        let mut at_least = Some(clear.newest).filter(|newest| *newest >= prewrite.write_ts);
        if self.options.faults.ignore_timestamp_cache {
            return at_least;
        }
        for (write, _) in prewrite.writes.iter().zip(&clear.present).filter(|(_, present)| !**present) {
            let last = self.cache.last_read(&write.key);
            if last.forbids(prewrite.txn, prewrite.write_ts) {
                at_least = at_least.max(Some(last.ts));
            }
        }
        at_least
    }

    fn commit_blocked(&mut self, token: Token, txn: TxnId, is_parked: bool, blockers: Vec<Blocker>) -> Outcome {
        if is_parked {
            return Outcome::Blocked;
        }
        self.locks.detach(token, txn, self.now);
        answer(&PrewriteReply::Blocked(blockers))
    }

    /// Nothing was written; the locks that were held before stay.
    pub(super) fn commit_refused(&mut self, txn: TxnId, reply: &PrewriteReply) -> Outcome {
        self.locks.give_up(txn);
        answer(reply)
    }

    /// All is done already.
    fn commit_over(&mut self, prewrite: &Prewrite, reply: &PrewriteReply) -> Outcome {
        self.release_keys(prewrite.txn, &prewrite.unlock);
        answer(reply)
    }

    pub(super) fn resolve(
        &mut self,
        token: Token,
        txn: TxnId,
        keys: &[Key],
        commit_ts: Option<Timestamp>,
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        self.reservations.end(txn, &mut self.waits, self.now);
        let resolved = resolve::resolve(reader, txn, keys, commit_ts)?;
        if resolved.batch.is_empty() {
            return Ok(Outcome::Reply(Bytes::new()));
        }
        // Of a living transaction it is nearly always the owner who resolves, in the background. For the dead others do it, and wait.
        let may_linger = self.liveness.is_alive(txn, false, self.now);
        let effects = Proposed { removed: resolved.removed, may_linger, ..Proposed::default() };
        Ok(self.propose(token, resolved.batch, &(), effects))
    }

    pub(super) fn abort(
        &mut self,
        token: Token,
        txn: TxnId,
        primary: &Key,
        at: Timestamp,
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        self.learn(at)?;
        let (fate, resolved) = resolve::abort(reader, txn, primary, at)?;
        let status = self.status(txn, fate);
        if resolved.batch.is_empty() {
            return Ok(answer(&status));
        }
        let effects = Proposed { removed: resolved.removed, ..Proposed::default() };
        Ok(self.propose(token, resolved.batch, &status, effects))
    }

    pub(super) fn status(&self, txn: TxnId, fate: Fate) -> TxnStatus {
        let alive = |early| self.liveness.is_alive(txn, early, self.now);
        match fate {
            Fate::Committed(ts) => TxnStatus::Committed(ts),
            Fate::Aborted => TxnStatus::Aborted,
            Fate::Unknown => TxnStatus::Unknown,
            Fate::Open(intent) => match intent.staged {
                Some(others) => TxnStatus::Staged { write_ts: intent.write_ts, others, alive: alive(false) },
                // Who began below the horizon cannot commit, however alive.
                None => {
                    let alive = alive(intent.early.is_some()) && intent.begin_ts >= self.horizon();
                    TxnStatus::Pending { write_ts: intent.write_ts, alive, later: false }
                }
            },
        }
    }

    pub(super) fn prevent(
        &mut self,
        token: Token,
        txn: TxnId,
        write_ts: Timestamp,
        keys: &[Key],
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        self.learn(write_ts)?;
        if self.options.faults.resolve_orphan_as_committed {
            return Ok(answer(&PreventReply::AllPresent));
        }
        let (reply, resolved) = resolve::prevent(reader, txn, write_ts, keys)?;
        if resolved.batch.is_empty() {
            return Ok(answer(&reply));
        }
        let effects = Proposed { removed: resolved.removed, ..Proposed::default() };
        Ok(self.propose(token, resolved.batch, &reply, effects))
    }
}
