//! Which transactions have got into each other's way, and where: for `locus.conflicts`. Bounded: where there are too many, those that
//! met longest ago are forgotten.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use auth::privilege::RoleId;
use bytes::Bytes;
use parking_lot::Mutex;
use txn::{Error, RetryReason};

use super::{Database, activity::Activity};
use crate::error::SqlError;

/// Kinds of conflicts that one gateway keeps.
const KINDS_MAX: usize = 1000;
/// So many are forgotten at once when there are too many.
const FORGOTTEN_AT_ONCE: usize = KINDS_MAX / 20;
/// A key is cut here.
const KEY_BYTES_MAX: usize = 256;

#[derive(Default)]
pub struct ConflictStatistics {
    known: Mutex<BTreeMap<Kind, Conflicts>>,
    avoided: AtomicU64,
    shown: AtomicU64,
}

/// What conflicts have in common that count as one kind.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Kind {
    /// Whose transaction has met it.
    pub role: RoleId,
    /// Whose transaction was in the way, if it was one of this gateway.
    pub other: Option<RoleId>,
    pub key: Option<Bytes>,
    pub reason: &'static str,
}

/// All of one kind.
#[derive(Clone, Debug, Default)]
pub struct Conflicts {
    /// The client has not noticed.
    pub avoided: u64,
    pub shown: u64,
    /// The last one: who met it, who was in the way, by which statement, and when (microseconds since 1970).
    pub last: Last,
}

#[derive(Clone, Debug, Default)]
pub struct Last {
    pub pid: i32,
    pub other_pid: Option<i32>,
    pub query: Arc<str>,
    pub at: i64,
}

/// One conflict.
pub struct Conflict {
    kind: Kind,
    last: Last,
}

impl Conflict {
    /// `error` is one that calls for a repetition.
    pub(crate) fn new(error: &SqlError, activity: &Activity, database: &Database) -> Conflict {
        let (key, other, reason) = match &error.fields().cause {
            Some(Error::Retry { reason, key, other }) => (key.as_ref(), *other, in_short(*reason)),
            Some(Error::Deadlock(cycle)) => {
                let edge = cycle.first();
                (edge.map(|edge| &edge.key), edge.map(|edge| edge.holder), "deadlock")
            }
            _ => (None, None, "other"),
        };
        let other = other.and_then(|txn| database.session_of(txn));
        let kind = Kind {
            role: activity.role,
            other: other.as_ref().map(|other| other.role),
            // Not a part of what it came in, which may be large.
            key: key.map(|key| Bytes::copy_from_slice(&key[..key.len().min(KEY_BYTES_MAX)])),
            reason,
        };
        let query = Arc::clone(&activity.now.lock().query);
        let at = database.client.runtime.wall_micros();
        let last = Last { pid: activity.pid, other_pid: other.map(|other| other.pid), query, at };
        Conflict { kind, last }
    }
}

fn in_short(reason: RetryReason) -> &'static str {
    match reason {
        RetryReason::ConcurrentUpdate => "concurrent update",
        RetryReason::ConcurrentDelete => "concurrent delete",
        RetryReason::ReadChanged => "read changed",
        RetryReason::LockLost => "lock lost",
        RetryReason::TakenForDead => "taken for dead",
    }
}

impl ConflictStatistics {
    pub(crate) fn add(&self, conflict: Conflict, avoided: bool) {
        let total = if avoided { &self.avoided } else { &self.shown };
        total.fetch_add(1, Ordering::Relaxed);
        let mut known = self.known.lock();
        if known.len() >= KINDS_MAX && !known.contains_key(&conflict.kind) {
            forget_oldest(&mut known);
        }
        let conflicts = known.entry(conflict.kind).or_default();
        conflicts.avoided += u64::from(avoided);
        conflicts.shown += u64::from(!avoided);
        conflicts.last = conflict.last;
    }

    /// All kinds, the one with most conflicts first.
    pub fn list(&self) -> Vec<(Kind, Conflicts)> {
        let mut all: Vec<_> = self.known.lock().iter().map(|(kind, known)| (kind.clone(), known.clone())).collect();
        all.sort_by(|(kind, a), (other, b)| {
            (b.avoided + b.shown).cmp(&(a.avoided + a.shown)).then_with(|| kind.cmp(other))
        });
        all
    }

    /// How many clients did not notice, and how many were told.
    pub fn totals(&self) -> (u64, u64) {
        (self.avoided.load(Ordering::Relaxed), self.shown.load(Ordering::Relaxed))
    }
}

fn forget_oldest(known: &mut BTreeMap<Kind, Conflicts>) {
    let mut ages: Vec<(i64, Kind)> = known.iter().map(|(kind, conflicts)| (conflicts.last.at, kind.clone())).collect();
    ages.sort_unstable();
    for (_, kind) in ages.into_iter().take(FORGOTTEN_AT_ONCE) {
        known.remove(&kind);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn conflict(number: u32) -> Conflict {
        let kind = Kind { role: number, other: None, key: None, reason: "read changed" };
        Conflict { kind, last: Last { at: i64::from(number), ..Last::default() } }
    }

    #[test]
    fn the_oldest_are_forgotten() {
        let statistics = ConflictStatistics::default();
        (0..KINDS_MAX as u32).for_each(|number| statistics.add(conflict(number), false));
        statistics.add(conflict(7), true);
        assert_eq!(statistics.list().len(), KINDS_MAX);
        assert_eq!((statistics.list()[0].0.role, statistics.list()[0].1.avoided), (7, 1));
        statistics.add(conflict(KINDS_MAX as u32), false);
        let left = statistics.list();
        assert_eq!(left.len(), KINDS_MAX - FORGOTTEN_AT_ONCE + 1);
        assert!(left.iter().all(|(kind, _)| kind.role >= FORGOTTEN_AT_ONCE as u32), "the oldest ones are gone");
        assert_eq!(statistics.totals(), (1, KINDS_MAX as u64 + 1));
    }
}
