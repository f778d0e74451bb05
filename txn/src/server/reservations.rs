//! Reservations keep readers from starving a commit.
//!
//! A pushed commit comes back with a later timestamp. If its key is read all the time, a still later reader has been there meanwhile, and
//! so on without end. So the second push reserves the written keys for a [`Turn`]: whoever would push the commit again waits for it, as
//! for the intent that it is about to write. A reservation is only a reason to wait, and no answer depends on it.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, Span, Timestamp, TxnId};

use super::wait::Waits;
use crate::command::{Key, Prewrite};

/// Limits for one range. Beyond them commits take their chances.
const COMMITS_MAX: usize = 4 << 10;
const KEYS_MAX: usize = 16 << 10;
/// A push is remembered for as long as a gateway keeps trying.
const REMEMBERED_FOR: Duration = Duration::from_secs(30);
const DOUBLINGS_MAX: u32 = 6;

/// The time for which readers give way to a commit. Each turn is twice as long as the one that did not suffice.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Turn {
    doublings: u32,
    pub(super) until: Monotonic,
}

impl Turn {
    pub(super) fn renew(&mut self, first: Duration, now: Monotonic) {
        self.until = now + first * (1 << self.doublings);
        self.doublings = DOUBLINGS_MAX.min(self.doublings + 1);
    }
}

#[derive(Debug, Default)]
pub(super) struct Reservations {
    commits: BTreeMap<TxnId, PushedCommit>,
    keys: BTreeMap<Key, Reservation>,
}

#[derive(Debug)]
struct PushedCommit {
    /// The greatest write timestamp that was refused.
    refused: Timestamp,
    turn: Turn,
}

#[derive(Clone, Copy, Debug)]
struct Reservation {
    txn: TxnId,
    /// The commit moves above this timestamp anyway, so reads up to it pass.
    above: Timestamp,
    until: Monotonic,
}

impl Reservations {
    /// Notes that a request was pushed `above` a timestamp. Reserves its keys, unless that is the transaction's first push here.
    pub(super) fn pushed(&mut self, prewrite: &Prewrite, above: Timestamp, first_turn: Duration, now: Monotonic) {
        let Prewrite { txn, write_ts, .. } = *prewrite;
        let Some(commit) = self.commits.get_mut(&txn) else {
            if self.commits.len() < COMMITS_MAX {
                self.commits.insert(txn, PushedCommit { refused: write_ts, turn: Turn { doublings: 0, until: now } });
            }
            return;
        };
        // One attempt may have several requests, and copies of them.
        if write_ts > commit.refused {
            commit.refused = write_ts;
            commit.turn.renew(first_turn, now);
        }
        if commit.turn.until <= now {
            return;
        }
        let reservation = Reservation { txn, above, until: commit.turn.until };
        let writes = prewrite.writes.iter().take(KEYS_MAX - self.keys.len());
        self.keys.extend(writes.map(|write| (write.key.clone(), reservation)));
    }

    /// Returns a key in the spans for whose writer `txn` has to wait before it reads at `ts`.
    pub(super) fn find(
        &self,
        mut spans: impl Iterator<Item = Span>,
        (txn, ts): (TxnId, Timestamp),
        now: Monotonic,
    ) -> Option<Key> {
        if self.keys.is_empty() {
            return None;
        }
        spans.find_map(|span| {
            let mut within = self.keys.range(span.start.clone()..).take_while(|(key, _)| span.contains(key));
            within.find(|(_, by)| by.txn != txn && by.above < ts && now < by.until).map(|(key, _)| key.clone())
        })
    }

    pub(super) fn tick(&mut self, now: Monotonic) {
        self.keys.retain(|_, reservation| now < reservation.until);
        self.commits.retain(|_, commit| now < commit.turn.until + REMEMBERED_FOR);
    }

    /// Releases the keys of a request that has come back. If it writes them, its latches hold the readers. If it has to wait, that may be
    /// for one of them.
    pub(super) fn release(&mut self, prewrite: &Prewrite, waits: &mut Waits) {
        for write in &prewrite.writes {
            if self.keys.get(&write.key).is_some_and(|by| by.txn == prewrite.txn) {
                self.keys.remove(&write.key);
                waits.wake_for(&write.key);
            }
        }
    }

    /// Forgets a commit that has ended.
    pub(super) fn end(&mut self, txn: TxnId, waits: &mut Waits, now: Monotonic) {
        if self.commits.remove(&txn).is_some_and(|commit| now < commit.turn.until) {
            for (key, _) in self.keys.extract_if(.., |_, by| by.txn == txn) {
                waits.wake_for(&key);
            }
        }
    }
}
