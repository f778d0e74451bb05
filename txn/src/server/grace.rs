//! Locks that outlast the crash of a leader: advisory locks, and those that keep temporary schemas. No commit checks them, so they
//! must exclude by themselves. The scheme is the grace period of NFS (RFC 7530, section 9.6.2):
//!
//! - Holders name their locks with each heartbeat ([`Command::Reclaim`](crate::command::Command)).
//! - A leader that has not inherited its predecessor's locks grants no new ones of this kind for [`Options::grace`](super::Options).
//!
//! So a holder loses a lock only by being silent for that long, under one leader or across several, and is told when it speaks again.

use std::time::Duration;

use base::{Monotonic, Timestamp, TxnId};

use super::lock::{LockTable, Owner};
use crate::command::{Key, LockMode, Reclaim};

/// The time in which a leader may not know of all locks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Grace {
    length: Duration,
    /// `None` until the leadership begins.
    end: Option<Monotonic>,
}

impl Grace {
    pub fn new(length: Duration) -> Grace {
        Grace { length, end: None }
    }

    pub fn left(&self, now: Monotonic) -> Duration {
        self.end.map_or(self.length, |end| end.since(now))
    }

    pub fn end_after(&mut self, left: Duration, now: Monotonic) {
        self.end = Some(now + left.min(self.length));
    }
}

impl LockTable {
    /// Gives a transaction the locks that it names, where nobody else has them. Returns false if another may have had one in between.
    pub(super) fn reclaim(&mut self, reclaim: &Reclaim, is_grace: bool, now: Monotonic) -> bool {
        let Reclaim { txn, begin_ts, locks, releases } = reclaim;
        if self.is_outdated(*txn, *releases) {
            return true;
        }
        let mut are_unbroken = true;
        for (key, mode) in locks {
            if !self.queues.get(key).is_some_and(|queue| queue.holds(*txn, *mode)) {
                are_unbroken &= self.restore((*txn, *begin_ts), key, *mode, now) && is_grace;
            }
        }
        self.hear(*txn, now);
        are_unbroken
    }

    /// Takes a lock past its queue. Returns false if a holder is in the way.
    fn restore(&mut self, (txn, begin_ts): (TxnId, Timestamp), key: &Key, mode: LockMode, now: Monotonic) -> bool {
        let queue = self.queues.entry(key.clone()).or_default();
        if !queue.suits(txn, mode) {
            return false;
        }
        queue.hold(txn, mode);
        self.owners.entry(txn).or_insert_with(|| Owner::new(begin_ts, now)).held.insert(key.clone(), mode);
        true
    }
}
