//! Early intents: what transactions write that are still at work, and how these are decided at their primary. The client's half is
//! `client/early.rs`; why it is right is argued in `docs/transactions.md`.
//!
//! Nobody who reads waits for such a transaction. Who meets one of its intents asks its primary, and is told that it will commit
//! later than the read, if at all; the leader remembers that ([`Told`]) and keeps to it.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, Timestamp, TxnId};
use storage::{Duplicate, Outcome, Reader, Result, Token};

use super::{Evaluator, Proposed, answer, cache::TimestampCache, reservations::Turn};
use crate::{
    command::{Key, Prewrite, PrewriteReply, TxnStatus},
    mvcc::{
        resolve::{self, Decided, Fate},
        write,
    },
};

/// Entries kept of what was told, and for how long at least: longer than most transactions are open.
const TOLD_MAX: usize = 32 << 10;
const TOLD_FOR: Duration = Duration::from_secs(600);
/// For so long readers wait for a transaction that they have kept from committing once; twice as long after each further time.
const TURN: Duration = Duration::from_millis(500);

/// What readers were told about transactions whose primaries are in this range.
#[derive(Debug)]
pub(super) struct Told {
    /// By primary: who reads at or below this timestamp counts on a later commit. It has a cache of its own, as in the other one
    /// everything counts as read after a few seconds.
    reads: TimestampCache,
    /// Transactions that had to move because of that.
    pushed: BTreeMap<TxnId, Turn>,
}

impl Told {
    pub(super) fn new(low_water: Timestamp, now: Monotonic) -> Told {
        Told { reads: TimestampCache::new(low_water, TOLD_MAX, TOLD_FOR, now), pushed: BTreeMap::new() }
    }

    /// Whether a reader can be told that the transaction commits after its timestamp, if at all. Then it is so from now on.
    fn promise(&mut self, txn: TxnId, primary: &Key, (reader, at): (TxnId, Timestamp), now: Monotonic) -> bool {
        let known = at <= self.reads.last_read(primary).ts;
        let gives_way = self.pushed.get(&txn).is_some_and(|turn| now < turn.until);
        if !known && !gives_way {
            self.reads.record_key(primary, at, reader);
        }
        known || !gives_way
    }

    fn push(&mut self, txn: TxnId, now: Monotonic) {
        self.pushed.entry(txn).or_default().renew(TURN, now);
    }

    pub(super) fn tick(&mut self, now: Monotonic) {
        self.reads.tick(now);
        self.pushed.retain(|_, turn| now.since(turn.until) < TOLD_FOR);
    }

    pub(super) fn split(&mut self, at: &[u8]) -> Told {
        Told { reads: self.reads.split(at), pushed: self.pushed.clone() }
    }
}

impl Evaluator {
    pub(super) fn write_early(
        &mut self,
        token: Token,
        prewrite: &Prewrite,
        (chunk, are_new): (u32, bool),
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        let txn = prewrite.txn;
        self.liveness.hear(txn, self.now);
        if let Some(outcome) = self.begin_writing(token, prewrite)? {
            return Ok(outcome);
        }
        let finding = write::examine_early(reader, &self.as_seen(prewrite), (chunk, are_new), self.horizon())?;
        let clear = match self.admit(token, prewrite, finding, reader)? {
            Ok(clear) => clear,
            Err(outcome) => return Ok(outcome),
        };
        // Only now: whoever held the key may have been about to remove it.
        if let Some(write) = clear.taken.filter(|_| are_new).map(|position| &prewrite.writes[position]) {
            let duplicate = Duplicate { key: write.key.clone(), value: write.value.clone().unwrap_or_default() };
            return Ok(self.commit_refused(txn, &PrewriteReply::Duplicate(duplicate)));
        }
        // Above every read so far, as each has told its timestamp; and not above any that the oracle has yet to hand out, among them
        // the one at which this becomes a version.
        let write_ts = self.newest_ts.max(clear.newest).next();
        let batch = write::put_early_intents(prewrite, chunk, write_ts, &clear.present);
        // The intents keep others out from now on, as the locks did.
        let effects = Proposed { unlock: Some((txn, prewrite.unlock.clone())), ..Proposed::default() };
        Ok(self.propose(token, batch, &PrewriteReply::Done, effects))
    }

    pub(super) fn query(
        &mut self,
        txn: TxnId,
        primary: &Key,
        read: Option<(TxnId, Timestamp)>,
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        let fate = Fate::read(reader, txn, primary, Timestamp::ZERO)?;
        let mut status = self.status(txn, fate);
        if let (TxnStatus::Pending { later, .. }, Some(read)) = (&mut status, read) {
            self.learn(read.1)?;
            *later = self.told.promise(txn, primary, read, self.now);
        }
        Ok(answer(&status))
    }

    pub(super) fn decide(
        &mut self,
        token: Token,
        txn: TxnId,
        (primary, commit_ts): (&Key, Timestamp),
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        self.hear(txn);
        self.learn(commit_ts)?;
        let told = match self.options.faults.decide_below_reads {
            true => Timestamp::ZERO,
            false => self.told.reads.last_read(primary).ts,
        };
        match resolve::decide(reader, txn, primary, commit_ts, (told, self.horizon()))? {
            Decided::Committed(ts) => Ok(answer(&PrewriteReply::Committed(ts))),
            Decided::Aborted => Ok(answer(&PrewriteReply::Aborted)),
            Decided::Pushed(at_least) => {
                self.told.push(txn, self.now);
                Ok(answer(&PrewriteReply::Pushed { at_least }))
            }
            Decided::Now(resolved) => {
                let effects = Proposed { removed: resolved.removed, ..Proposed::default() };
                Ok(self.propose(token, resolved.batch, &PrewriteReply::Committed(commit_ts), effects))
            }
        }
    }
}
