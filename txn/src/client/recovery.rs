//! Whoever meets an orphan decides it: what became of a transaction whose intent is in the way, and how its traces are
//! removed. Everything here is idempotent and may run at the same time as itself and as the owner; why all of them come to the
//! same end is argued in `docs/transactions.md`.
//!
//! | the primary says | owner alive | owner gone (or it is the owner who asks) |
//! |---|---|---|
//! | committed, aborted | so it is | so it is |
//! | pending (early intents) | wait; who only reads goes on (`Txn::look_past`) | [`abort_primary`] |
//! | staged | wait | [`prevent_all`]: all there → committed; one missing → aborted; superseded → ask the primary again |
//! | no trace | wait a grace | [`abort_primary`]: the marker keeps a late prewrite out |

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, Timestamp, TxnId};
use parking_lot::Mutex;

use crate::{
    client::{TxnClient, TxnStats},
    command::{Command, Key, PreventReply, TxnStatus},
    error::{Error, Result},
};

/// Keys in one `Resolve` or `Prevent`.
const KEYS_PER_REQUEST: usize = 2048;
/// How often a decision may start anew because the transaction moved on under it.
const ROUNDS_MAX: u32 = 32;
/// Transactions whose grace a gateway keeps track of.
const TRACELESS_MAX: usize = 4096;

/// Who asks for a decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Asker {
    /// The owner itself, which has stopped working on the commit: nobody else needs to be waited for.
    Owner,
    /// Somebody in whose way the transaction is. A transaction without a trace is aborted, at once or after its grace.
    Other { gives_grace: bool },
}

/// Since when the primaries of transactions have been found without a trace of them. Kept by the gateway: each of its operations may
/// have less time than [`Options::orphan_grace`](crate::Options).
#[derive(Debug, Default)]
pub(crate) struct Traceless(Mutex<BTreeMap<TxnId, Monotonic>>);

impl Traceless {
    /// Returns true while `txn` is left alone. With too many of them, further ones get no grace: that costs a retry at worst.
    fn has_grace(&self, txn: TxnId, now: Monotonic, grace: Duration) -> bool {
        let mut since = self.0.lock();
        if since.len() >= TRACELESS_MAX && !since.contains_key(&txn) {
            since.retain(|_, first| now.since(*first) < grace);
            if since.len() >= TRACELESS_MAX {
                return false;
            }
        }
        now.since(*since.entry(txn).or_insert(now)) < grace
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// `others`: the keys that its primary lists, not resolved yet.
    Committed {
        commit_ts: Timestamp,
        others: Vec<Key>,
    },
    Aborted {
        others: Vec<Key>,
    },
    /// Undecided, and its owner is at work.
    Alive,
}

impl Fate {
    pub(crate) fn commit_ts(&self) -> Option<Timestamp> {
        match self {
            Fate::Committed { commit_ts, .. } => Some(*commit_ts),
            Fate::Aborted { .. } | Fate::Alive => None,
        }
    }
}

/// A transaction that is in the way.
#[derive(Clone, Debug)]
pub(crate) struct Orphan {
    pub txn: TxnId,
    pub primary: Key,
    /// Its intents that were met.
    pub keys: Vec<Key>,
    /// The timestamp of an intent that was met; any that is not before the transaction's begin will do.
    pub write_ts: Timestamp,
}

/// Finds out or decides the fate of a transaction and clears its intents away. False: it is alive, wait for it.
pub(crate) async fn settle(
    client: &TxnClient,
    orphan: Orphan,
    asker: Asker,
    deadline: Monotonic,
    stats: &mut TxnStats,
) -> Result<bool> {
    let Orphan { txn, primary, mut keys, write_ts } = orphan;
    let mut fate = decide(client, txn, &primary, write_ts, asker, deadline, stats).await?;
    if client.options.faults.resolve_orphan_as_committed && matches!(fate, Fate::Aborted { .. }) {
        fate = Fate::Committed { commit_ts: write_ts, others: Vec::new() };
    }
    let (commit_ts, others) = match fate {
        Fate::Alive => return Ok(false),
        Fate::Committed { commit_ts, others } => (Some(commit_ts), others),
        Fate::Aborted { others } => (None, others),
    };
    keys.extend(others);
    keys.push(primary);
    keys.sort_unstable();
    keys.dedup();
    resolve(client, txn, &keys, commit_ts, deadline, stats).await?;
    Ok(true)
}

/// The fate of a transaction, decided here if need be and allowed. Nothing is resolved yet. `at` is a timestamp not before its
/// begin.
pub(crate) async fn decide(
    client: &TxnClient,
    txn: TxnId,
    primary: &Key,
    at: Timestamp,
    asker: Asker,
    deadline: Monotonic,
    stats: &mut TxnStats,
) -> Result<Fate> {
    let has_grace = || client.shared.traceless.has_grace(txn, client.runtime.now(), client.options.orphan_grace);
    let mut status = query(client, txn, primary, None, deadline, stats).await?;
    for _ in 0..ROUNDS_MAX {
        status = match status {
            TxnStatus::Committed(commit_ts) => return Ok(Fate::Committed { commit_ts, others: Vec::new() }),
            TxnStatus::Aborted => return Ok(Fate::Aborted { others: Vec::new() }),
            TxnStatus::Unknown if asker == (Asker::Other { gives_grace: true }) && has_grace() => {
                return Ok(Fate::Alive);
            }
            TxnStatus::Pending { alive: true, .. } | TxnStatus::Staged { alive: true, .. } if asker != Asker::Owner => {
                return Ok(Fate::Alive);
            }
            TxnStatus::Unknown | TxnStatus::Pending { .. } => {
                abort_primary(client, txn, primary, at, deadline, stats).await?
            }
            TxnStatus::Staged { write_ts, others, .. } => {
                match prevent_all(client, txn, write_ts, &others, deadline, stats).await? {
                    PreventReply::AllPresent => return Ok(Fate::Committed { commit_ts: write_ts, others }),
                    PreventReply::Missing => return Ok(Fate::Aborted { others }),
                    // The owner had moved on to a later timestamp before we looked.
                    PreventReply::Superseded => query(client, txn, primary, None, deadline, stats).await?,
                }
            }
        };
    }
    Err(Error::Unavailable(format!("transaction {txn} keeps moving")))
}

/// What the primary knows. `read`: for whom, and as of when, if that is a read that would like to go on.
pub(crate) async fn query(
    client: &TxnClient,
    txn: TxnId,
    primary: &Key,
    read: Option<(TxnId, Timestamp)>,
    deadline: Monotonic,
    stats: &mut TxnStats,
) -> Result<TxnStatus> {
    let command = Command::Query { txn, primary: primary.clone(), read };
    client.at_key(primary, command, deadline, stats).await
}

/// Puts the marker in place of the primary, unless the transaction is staged or committed there. Answers what is true now.
pub(crate) async fn abort_primary(
    client: &TxnClient,
    txn: TxnId,
    primary: &Key,
    at: Timestamp,
    deadline: Monotonic,
    stats: &mut TxnStats,
) -> Result<TxnStatus> {
    let command = Command::Abort { txn, primary: primary.clone(), at };
    client.at_key(primary, command, deadline, stats).await
}

/// Whether every listed key has its intent at `write_ts` (or is committed already). One that is missing can never appear any
/// more, so one `Missing` anywhere outweighs everything else.
pub(crate) async fn prevent_all(
    client: &TxnClient,
    txn: TxnId,
    write_ts: Timestamp,
    keys: &[Key],
    deadline: Monotonic,
    stats: &mut TxnStats,
) -> Result<PreventReply> {
    let mut verdict = PreventReply::AllPresent;
    for chunk in keys.chunks(KEYS_PER_REQUEST) {
        let make = |items: &[usize]| Command::Prevent {
            txn,
            write_ts,
            keys: items.iter().map(|item| chunk[*item].clone()).collect(),
        };
        for (_, reply) in client.each_range::<PreventReply>(chunk, make, deadline, stats).await? {
            verdict = match (verdict, reply) {
                (PreventReply::Missing, _) | (_, PreventReply::Missing) => PreventReply::Missing,
                (PreventReply::Superseded, _) | (_, PreventReply::Superseded) => PreventReply::Superseded,
                (PreventReply::AllPresent, PreventReply::AllPresent) => PreventReply::AllPresent,
            };
        }
    }
    Ok(verdict)
}

/// Turns intents of a decided transaction into versions, or removes them, in all ranges at once. The primary need not wait for the
/// others: its version or marker tells their fate as well as its list did.
pub(crate) async fn resolve(
    client: &TxnClient,
    txn: TxnId,
    keys: &[Key],
    commit_ts: Option<Timestamp>,
    deadline: Monotonic,
    stats: &mut TxnStats,
) -> Result<()> {
    for chunk in keys.chunks(KEYS_PER_REQUEST) {
        let make = |items: &[usize]| Command::Resolve {
            txn,
            keys: items.iter().map(|item| chunk[*item].clone()).collect(),
            commit_ts,
        };
        client.each_range::<()>(chunk, make, deadline, stats).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grace_begins_once_and_only_so_many_are_kept() {
        let (traceless, start, grace) = (Traceless::default(), Monotonic(0), Duration::from_secs(1));
        let has_grace = |txn: usize, now| traceless.has_grace(TxnId(txn as u128), now, grace);
        assert!((0..TRACELESS_MAX).all(|txn| has_grace(txn, start)));
        assert!(has_grace(0, start + grace / 2) && !has_grace(TRACELESS_MAX, start + grace / 2));
        assert!(!has_grace(0, start + grace) && has_grace(TRACELESS_MAX, start + grace));
        assert_eq!(traceless.0.lock().len(), 1);
    }
}
