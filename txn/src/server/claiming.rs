//! Keys that somebody wants to create ([`WaitPolicy::Claim`]): uniqueness is about what is there, so a key that is taken is
//! answered at once and not locked, whoever holds it. Only who holds it to remove it (`LockMode::Removal`) is waited for: it
//! will be free when he commits, and taken when he does not.

use std::collections::BTreeSet;

use storage::{Outcome, Reader, Result, Token};

use super::{
    Evaluator, answer,
    lock::Acquired,
    locking::{Intents, intents_on},
};
use crate::command::{Key, Lock, LockMode, LockReply, WaitPolicy};

impl Evaluator {
    pub(super) fn claim(&mut self, token: Token, lock: &Lock, reader: &dyn Reader) -> Result<Outcome> {
        let keys: BTreeSet<&Key> = lock.keys.iter().collect();
        // Somebody commits: whether the key is taken shows when his intent is gone.
        let Intents { own, blockers } = intents_on(reader, (lock.txn, LockMode::Update), keys.iter().copied())?;
        if !blockers.is_empty() {
            return Ok(self.lock_blocked(token, lock, blockers));
        }
        let mut found = self.newest(reader, &lock.keys, &own)?;
        let present = lock.keys.iter().zip(&found).filter(|(_, found)| found.value.is_some());
        let taken: BTreeSet<&Key> = present.map(|(key, _)| key).collect();
        let looks_only = lock.wait == WaitPolicy::Look;
        let mut claimed = BTreeSet::new();
        for key in keys {
            // Free or taken to nobody else.
            if own.contains_key(key) {
                claimed.insert(key);
                continue;
            }
            let is_taken = taken.contains(key);
            let wanted = if is_taken { lock.wait == WaitPolicy::ClaimOrLock } else { !looks_only };
            if !wanted && !self.locks.is_leaving(lock.txn, key) {
                continue;
            }
            let mode = if is_taken || looks_only { lock.mode } else { LockMode::Update };
            match self.locks.acquire(token, (lock.txn, lock.begin_ts), key, mode, self.now) {
                Acquired::Yes => {
                    claimed.insert(key);
                }
                Acquired::Deadlock(cycle) => return Ok(answer(&LockReply::Deadlock(cycle))),
                Acquired::Queued => return Ok(self.lock_queued(token, lock)),
            }
        }
        if looks_only {
            claimed.clear();
        }
        // Places that were kept for an earlier look are given up.
        self.locks.confirm(lock.txn, claimed.iter().copied());
        for (key, found) in lock.keys.iter().zip(&mut found) {
            found.granted = claimed.contains(key);
        }
        self.tell_found(lock, found)
    }
}
