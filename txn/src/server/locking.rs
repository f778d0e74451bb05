//! `Lock` and `Unlock`: the queues are in [`super::lock`]; here is what a request makes of them. A lock is granted only
//! where no other transaction's intent is left on the key: what comes back is the newest committed value, and nothing newer
//! is about to appear under the lock.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use base::{Span, TxnId};
use bytes::Bytes;
use storage::{Outcome, Reader, Result, Token};

use super::{
    Evaluator, answer,
    lock::{Acquired, blocker},
};
use crate::{
    command::{Blocker, Key, Lock, LockMode, LockReply, Locked, SpanMode, Unlock, WaitPolicy},
    mvcc::{
        get_intent,
        read::{self, Found, Head},
    },
};

/// The newest versions are remembered for a lock of at most so many keys.
const HEADS_PER_LOCK_MAX: usize = 256;

impl Evaluator {
    pub(super) fn lock(&mut self, token: Token, lock: &Lock, reader: &dyn Reader) -> Result<Outcome> {
        self.locks.hear(lock.txn, self.now);
        if self.options.faults.lose_locks {
            let own = intents_on(reader, (lock.txn, lock.mode), lock.keys.iter())?.own;
            return self.granted(lock, reader, &own, &Skipped::new());
        }
        if self.waits.is_withdrawn(token) || self.is_late(lock.txn, lock.releases) {
            return Ok(answer(&LockReply::Waiting(Vec::new())));
        }
        if let Some(cycle) = self.locks.take_doom(lock.txn) {
            return Ok(answer(&LockReply::Deadlock(cycle)));
        }
        let keys = lock.keys.iter().map(|key| Span::point(key.clone()));
        let opponents = self.span_opponents(lock.txn, keys, (SpanMode::of_key(lock.mode), usize::MAX), reader)?;
        if !opponents.is_empty() {
            // As in PostgreSQL, NOWAIT and SKIP LOCKED are about rows.
            if self.wait_for_spans(token, lock.txn) {
                return Ok(Outcome::Blocked);
            }
            // It may stand in a queue since before the span was locked.
            self.locks.detach(token, lock.txn, self.now);
            return Ok(answer(&LockReply::Waiting(opponents)));
        }
        let outcome = match lock.wait {
            WaitPolicy::AfterGrace { .. } if !self.grace.left(self.now).is_zero() => Ok(self.await_grace(token, lock)),
            WaitPolicy::Wait | WaitPolicy::AfterGrace { skip_locked: false } => self.lock_waiting(token, lock, reader),
            WaitPolicy::NoWait => self.lock_at_once(token, lock, reader),
            WaitPolicy::SkipLocked | WaitPolicy::AfterGrace { skip_locked: true } => {
                self.lock_skipping(token, lock, reader)
            }
            WaitPolicy::Claim | WaitPolicy::ClaimOrLock | WaitPolicy::Look => self.claim(token, lock, reader),
        };
        self.locks.outdate(lock.txn, lock.releases);
        outcome
    }

    pub(super) fn unlock(&mut self, unlock: &Unlock) -> Outcome {
        let Unlock { txn, keys, weaken, releases } = unlock;
        if !self.is_late(*txn, *releases) {
            self.release_keys(*txn, keys);
            for (key, mode) in weaken {
                self.locks.weaken(*txn, key, *mode);
            }
            self.locks.outdate(*txn, releases.saturating_add(1));
            self.waits.withdraw(*txn);
            self.reservations.end(*txn, &mut self.waits, self.now);
        }
        Outcome::Reply(Bytes::new())
    }

    fn is_late(&self, txn: TxnId, releases: u32) -> bool {
        !self.options.faults.obey_late_unlocks && self.locks.is_outdated(txn, releases)
    }

    fn lock_waiting(&mut self, token: Token, lock: &Lock, reader: &dyn Reader) -> Result<Outcome> {
        let keys: BTreeSet<&Key> = lock.keys.iter().collect();
        let Intents { own, blockers } = intents_on(reader, (lock.txn, lock.mode), keys.iter().copied())?;
        for key in keys.iter().filter(|key| !own.contains_key(**key)) {
            match self.locks.acquire(token, (lock.txn, lock.begin_ts), key, lock.mode, self.now) {
                Acquired::Yes => {}
                Acquired::Deadlock(cycle) => return Ok(answer(&LockReply::Deadlock(cycle))),
                Acquired::Queued => return Ok(self.lock_queued(token, lock)),
            }
        }
        if !blockers.is_empty() {
            return Ok(self.lock_blocked(token, lock, blockers));
        }
        self.locks.confirm(lock.txn, keys.into_iter());
        self.granted(lock, reader, &own, &Skipped::new())
    }

    /// Waits for intents to go, or keeps the claims and lets the gateway look into what is in the way.
    pub(super) fn lock_blocked(&mut self, token: Token, lock: &Lock, blockers: Vec<Blocker>) -> Outcome {
        let patience = self.options.lock_patience.min(lock.patience.unwrap_or(Duration::MAX));
        if self.wait_for_intents(token, lock.txn, &blockers, patience) {
            return Outcome::Blocked;
        }
        self.locks.detach(token, lock.txn, self.now);
        answer(&LockReply::Waiting(blockers))
    }

    /// Parks a request while holders may still come back. Who they are is not known.
    fn await_grace(&mut self, token: Token, lock: &Lock) -> Outcome {
        self.lock_blocked(token, lock, lock.keys.iter().map(|key| blocker(key, TxnId(0))).collect())
    }

    pub(super) fn lock_queued(&mut self, token: Token, lock: &Lock) -> Outcome {
        match self.await_turn(token, lock.txn, lock.patience) {
            Ok(()) => Outcome::Blocked,
            Err(blockers) => answer(&LockReply::Waiting(blockers)),
        }
    }

    /// Parks the request of a transaction that stands in a queue; or tells who is in the way, and keeps the place. The gateway
    /// has little to do then but to ask again, so it is bothered ever more rarely.
    pub(super) fn await_turn(
        &mut self,
        token: Token,
        txn: TxnId,
        patience_max: Option<Duration>,
    ) -> std::result::Result<(), Vec<Blocker>> {
        let asked = self.waits.since(token).unwrap_or(self.now);
        let waited = self.locks.waits_since(txn).map_or(Duration::ZERO, |since| asked.since(since));
        let patience = (waited / 2).min(self.options.queue_patience_max).max(self.options.lock_patience);
        if self.wait_for_intents(token, txn, &[], patience.min(patience_max.unwrap_or(Duration::MAX))) {
            return Ok(());
        }
        self.locks.detach(token, txn, self.now);
        Err(self.locks.blockers(txn))
    }

    fn lock_at_once(&mut self, token: Token, lock: &Lock, reader: &dyn Reader) -> Result<Outcome> {
        let Intents { own, mut blockers } = intents_on(reader, (lock.txn, lock.mode), lock.keys.iter())?;
        let keys: Vec<&Key> = lock.keys.iter().filter(|key| !own.contains_key(*key)).collect();
        for key in &keys {
            if let Some(blocker) = self.locks.obstacle((lock.txn, lock.begin_ts), key, lock.mode) {
                return Ok(answer(&LockReply::Locked(blocker)));
            }
        }
        // Most often the intent of a transaction that is committed already and about to be resolved.
        if !blockers.is_empty() {
            return Ok(match self.wait_for_intents(token, lock.txn, &blockers, self.options.lock_patience) {
                true => Outcome::Blocked,
                false => answer(&LockReply::Locked(blockers.swap_remove(0))),
            });
        }
        for key in keys {
            self.locks.acquire(token, (lock.txn, lock.begin_ts), key, lock.mode, self.now);
        }
        self.locks.confirm(lock.txn, lock.keys.iter());
        self.granted(lock, reader, &own, &Skipped::new())
    }

    fn lock_skipping(&mut self, token: Token, lock: &Lock, reader: &dyn Reader) -> Result<Outcome> {
        let Intents { own, blockers } = intents_on(reader, (lock.txn, lock.mode), lock.keys.iter())?;
        let mut skipped: Skipped<'_> =
            blockers.iter().map(|by| (&by.key, self.is_orphan(by).then_some(by.txn))).collect();
        for key in lock.keys.iter().filter(|key| !own.contains_key(*key)) {
            if self.locks.obstacle((lock.txn, lock.begin_ts), key, lock.mode).is_some() {
                skipped.entry(key).or_default();
            } else if !skipped.contains_key(key) {
                self.locks.acquire(token, (lock.txn, lock.begin_ts), key, lock.mode, self.now);
            }
        }
        self.locks.confirm(lock.txn, lock.keys.iter());
        self.granted(lock, reader, &own, &skipped)
    }

    fn granted(&mut self, lock: &Lock, reader: &dyn Reader, own: &OwnWrites, skipped: &Skipped<'_>) -> Result<Outcome> {
        let mut found = self.newest(reader, &lock.keys, own)?;
        for (key, found) in lock.keys.iter().zip(&mut found) {
            match skipped.get(key) {
                Some(silent) => *found = Locked { writer: *silent, ..Locked::default() },
                None => found.granted = true,
            }
        }
        self.tell_found(lock, found)
    }

    /// What is there now: the newest committed versions, or what the transaction has written itself. Nothing is granted yet.
    pub(super) fn newest(&mut self, reader: &dyn Reader, keys: &[Key], own: &OwnWrites) -> Result<Vec<Locked>> {
        let heads = self.rows.heads(keys)?.map_or_else(|| read::heads(reader, keys), Ok)?;
        let mut found = Vec::with_capacity(keys.len());
        for (key, Head { found: newest, value }) in keys.iter().zip(heads) {
            // A large statement would push out all that small ones have brought, and its own keys.
            if keys.len() <= HEADS_PER_LOCK_MAX {
                self.remembered.learn_head(key, newest);
            }
            let mut locked = match newest {
                Some(Found { ts, writer, .. }) => {
                    Locked { value, version_ts: ts, writer: Some(writer), ..Locked::default() }
                }
                None => Locked::default(),
            };
            if let Some(value) = own.get(key) {
                (locked.value, locked.own) = (value.clone(), true);
            }
            found.push(locked);
        }
        Ok(found)
    }

    /// Answers with what is under the keys. See [`Lock::snapshot`].
    pub(super) fn tell_found(&mut self, lock: &Lock, found: Vec<Locked>) -> Result<Outcome> {
        if let Some(snapshot) = lock.snapshot {
            self.learn(snapshot)?;
            lock.keys.iter().for_each(|key| self.cache.record_key(key, snapshot, lock.txn));
        }
        Ok(answer(&LockReply::Granted(found)))
    }
}

/// What stands on keys besides versions.
#[derive(Debug, Default)]
pub(super) struct Intents {
    /// What the transaction itself has written early. That is all the lock it needs: others wait for the intent, perhaps with a
    /// lock on the key.
    pub own: OwnWrites,
    /// The intents of others, at whatever timestamp.
    pub blockers: Vec<Blocker>,
}

/// The keys that are left out, each with the owner of its intent if that has fallen silent.
type Skipped<'k> = BTreeMap<&'k Key, Option<TxnId>>;

pub(super) type OwnWrites = BTreeMap<Key, Option<Bytes>>;

pub(super) fn intents_on<'k>(
    reader: &dyn Reader,
    (txn, mode): (TxnId, LockMode),
    keys: impl Iterator<Item = &'k Key>,
) -> Result<Intents> {
    let mut found = Intents::default();
    for key in keys {
        match get_intent(reader, key)? {
            // As the lock was that it was written under.
            Some(intent) if intent.txn != txn && intent.keeps_key && mode == LockMode::KeyShare => {}
            Some(intent) if intent.txn != txn => found.blockers.push(intent.blocker(key)),
            Some(intent) if intent.early.is_some() => drop(found.own.insert(key.clone(), intent.value)),
            _ => {}
        }
    }
    Ok(found)
}
