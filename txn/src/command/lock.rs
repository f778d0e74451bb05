//! Locks on single keys: their modes, and how they are asked for, given back and taken again.

use std::time::Duration;

use base::{Timestamp, TxnId};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{Blocker, Key, Reply, WaitEdge};

/// The strengths of PostgreSQL's row locks (its manual, section 13.3.2), weakest first. Whatever a mode keeps out, a stronger
/// one keeps out too: so holding a mode is as good as holding any weaker one.
///
/// | | key share | share | no key update | update, removal |
/// |---|---|---|---|---|
/// | key share | | | | conflict |
/// | share | | | conflict | conflict |
/// | no key update | | conflict | conflict | conflict |
/// | update, removal | conflict | conflict | conflict | conflict |
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum LockMode {
    /// The key stays: nobody deletes it or changes what others refer to. The transaction depends on nothing else: at its
    /// commit the row may be a newer one. (Foreign keys)
    KeyShare,
    /// The row stays as it is.
    Share,
    /// The row is about to change, but not its keys.
    NoKeyUpdate,
    /// The row may go, or change in any way.
    Update,
    /// The row is about to go, or to give up one of its unique keys: whoever wants one of them waits
    /// ([`WaitPolicy::Claim`]). To all others it is the same as `Update`.
    Removal,
}

impl LockMode {
    /// Weakest first.
    pub const ALL: [LockMode; 5] =
        [LockMode::KeyShare, LockMode::Share, LockMode::NoKeyUpdate, LockMode::Update, LockMode::Removal];

    /// Whether two transactions may not hold these modes on a key at the same time.
    pub fn conflicts_with(self, other: LockMode) -> bool {
        use LockMode::{KeyShare, NoKeyUpdate, Removal, Share, Update};
        match self {
            KeyShare => other >= Update,
            Share => other >= NoKeyUpdate,
            NoKeyUpdate => other != KeyShare,
            Update | Removal => true,
        }
    }
}

impl std::fmt::Display for LockMode {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            LockMode::KeyShare => "key share",
            LockMode::Share => "share",
            LockMode::NoKeyUpdate => "no key update",
            LockMode::Update | LockMode::Removal => "update",
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WaitPolicy {
    /// Queue until the lock is granted, a deadlock is found, or the leader's patience ends (`LockReply::Waiting`).
    Wait,
    /// Answer `LockReply::Locked` at once.
    NoWait,
    /// Leave out what is locked.
    SkipLocked,
    /// The keys are about to be created. One that has a value is taken: it is answered and not locked, whoever else holds it,
    /// unless that is for its removal: then wait, and look again. The others are locked as with `Wait`.
    Claim,
    /// As `Claim`, but one that has a value is locked in the mode asked for: it is about to be changed instead.
    ClaimOrLock,
    /// As `Claim`, but locks nothing: waits only for those who are about to remove one of the keys.
    Look,
    /// As `Wait` or `SkipLocked`, once the holders under an earlier leader have had the time to [`Reclaim`] their locks.
    AfterGrace { skip_locked: bool },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lock {
    pub txn: TxnId,
    /// When the transaction began: the younger one dies in a deadlock.
    pub begin_ts: Timestamp,
    pub mode: LockMode,
    pub wait: WaitPolicy,
    /// All or nothing with `Wait`; taken in key order.
    pub keys: Vec<Key>,
    /// The wait ends then anyway (`lock_timeout`): answer by that time at the latest.
    pub patience: Option<Duration>,
    /// How often the transaction had given locks back when it sent this ([`Unlock::releases`]).
    pub releases: u32,
    /// Of REPEATABLE READ: the answer counts as a read at this timestamp. The lock may be given back, and nothing is checked at the
    /// commit then; an older transaction could write the key below the snapshot, which would no longer be what was told.
    pub snapshot: Option<Timestamp>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unlock {
    pub txn: TxnId,
    pub keys: Vec<Key>,
    /// Locks that go back to a weaker mode, the one before a savepoint.
    pub weaken: Vec<(Key, LockMode)>,
    /// How often the transaction had given locks back before. No later request of it is sent until this one is answered; so a
    /// copy that arrives after a later one is known by its number, and nothing happens.
    pub releases: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reclaim {
    pub txn: TxnId,
    pub begin_ts: Timestamp,
    pub locks: Vec<(Key, LockMode)>,
    /// See [`Lock::releases`].
    pub releases: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LockReply {
    /// In the order asked: the newest committed value.
    Granted(Vec<Locked>),
    /// Not granted within the leader's patience (about 50 ms). The place in the queue is kept for some seconds: report the
    /// wait (`Command::Wait`), then ask again.
    Waiting(Vec<Blocker>),
    /// With `NoWait`: somebody holds it.
    Locked(Blocker),
    /// Waiting would never end; this transaction is the youngest of the cycle, which is listed.
    Deadlock(Vec<WaitEdge>),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Locked {
    /// False with `SkipLocked` when somebody else holds it: there is no value then. False with `Claim` when it is taken, and
    /// always with `Look`.
    pub granted: bool,
    pub value: Option<Bytes>,
    /// Timestamp of the newest committed version (a tombstone counts); zero when there is none.
    pub version_ts: Timestamp,
    /// Who committed it. Of a key that was skipped: the owner of its intent, if that has fallen silent.
    pub writer: Option<TxnId>,
    /// The transaction has written the key early: the value is its own, and its intent is all the lock it needs.
    pub own: bool,
}

impl Reply for LockReply {
    fn rows(&self) -> (u64, u64) {
        match self {
            LockReply::Granted(rows) => {
                (rows.len() as u64, rows.iter().filter(|row| row.value.is_some()).count() as u64)
            }
            _ => (0, 0),
        }
    }
}
