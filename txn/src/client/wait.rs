//! Waiting for somebody in the way: settle what is dead, tell the deadlock detector about the rest.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, Timestamp, TxnId};
use bytes::Bytes;
use storage::range::SYSTEM_END;

use crate::{
    client::{
        Txn, TxnClient, TxnStats,
        open::Open,
        recovery::{self, Asker, Orphan},
        sender::Pace,
    },
    command::{Blocker, Command, Key, LockMode, WaitFor, WaitNode, WaitReply},
    error::{Error, Result},
};

/// Wait-for edges of all gateways meet in the range that holds this key: the first range of user keys.
pub(crate) const DETECTOR_KEY: &[u8] = SYSTEM_END;

/// Rounds of waiting before the detector is told: most waits are over by then, and a cycle never is.
const QUIET_ROUNDS: u32 = 2;

/// The leader parks a blocked request for a while before it says so. A round quicker than this did not park, and pauses here.
const PARKED_AT_LEAST: Duration = Duration::from_millis(10);

/// How one operation has waited so far.
pub(crate) struct Patience {
    /// `None`: a lock wait, which ends by being granted, by a deadlock or by `lock_timeout`.
    deadline: Option<Monotonic>,
    /// The lock that is waited for; `None` for a read.
    wants: Option<LockMode>,
    pub(crate) pace: Pace,
    rounds: u32,
    since: Option<Monotonic>,
    last_round: Monotonic,
    /// Somebody may wait for this transaction while it waits for a lock.
    pub(crate) keeps_others_waiting: bool,
}

impl Patience {
    pub(crate) fn until(deadline: Monotonic, wants: Option<LockMode>) -> Patience {
        Patience { deadline: Some(deadline), wants, ..Patience::endless(LockMode::Update) }
    }

    pub(crate) fn endless(wants: LockMode) -> Patience {
        Patience {
            deadline: None,
            wants: Some(wants),
            pace: Pace::default(),
            rounds: 0,
            since: None,
            last_round: Monotonic(0),
            keeps_others_waiting: true,
        }
    }
}

impl Txn {
    /// Waits a little for transactions in the way, after clearing away those that are over or dead. The caller then tries
    /// again.
    pub(crate) async fn wait_out(&mut self, patience: &mut Patience, blockers: Vec<Blocker>) -> Result<()> {
        let now = self.client.runtime.now();
        let Some(first) = blockers.first().cloned() else { return Ok(()) };
        let since = *patience.since.get_or_insert(now);
        // LOCK TABLE keeps readers out for as long as its owner likes. Any other wait of a read is for a commit, which must end.
        let is_locked_out = patience.wants.is_none() && blockers.iter().all(|blocker| blocker.primary.is_none());
        if is_locked_out {
            self.give_up_at(self.lock_timeout.map(|timeout| since + timeout), &blockers)?;
        } else if patience.deadline.is_some_and(|deadline| now >= deadline) {
            let reason = format!("transaction {} did not get out of the way", first.txn);
            return Err(Error::Unavailable(reason));
        }
        self.stats.lock_waits += 1;
        let mut holders = Vec::new();
        let mut matters = patience.keeps_others_waiting;
        let early: BTreeMap<TxnId, Blocker> =
            blockers.iter().filter(|blocker| blocker.early).map(|blocker| (blocker.txn, blocker.clone())).collect();
        for (txn, (key, orphan)) in group_by_txn(blockers) {
            let holder = WaitFor { txn, key };
            let Some(orphan) = orphan else {
                holders.push(holder);
                continue;
            };
            // What this transaction is about to be granted may be waited for already.
            matters = true;
            let deadline = self.client.deadline();
            let asker = Asker::Other { gives_grace: true };
            if !recovery::settle(&self.client, orphan, asker, deadline, &mut self.stats).await? {
                holders.push(holder);
            } else if let Some(blocker) = early.get(&txn) {
                // There may be many more than those that were met.
                self.client.clean_up_after(blocker);
            }
        }
        if holders.is_empty() {
            self.client.waits_no_more(self.open.id);
            return Ok(());
        }
        self.client.waits_for(self.open.id, &holders, &first.key, patience.wants);
        patience.rounds += 1;
        if patience.rounds > QUIET_ROUNDS && matters {
            self.open.state.lock().reported = true;
            self.report_wait(patience.wants, holders).await?;
        }
        if now.since(patience.last_round) < PARKED_AT_LEAST
            && let Some(pause) = patience.pace.next()
        {
            self.client.runtime.sleep(pause).await;
        }
        patience.last_round = self.client.runtime.now();
        Ok(())
    }

    /// Tells the detector for whom this transaction waits. Being unable to is no error: the next round tells again.
    async fn report_wait(&mut self, mode: Option<LockMode>, holders: Vec<WaitFor>) -> Result<()> {
        let begin_ts = self.begin_ts().await?;
        let waiter = WaitNode { txn: self.open.id, begin_ts, mode };
        let command = Command::Wait { waiter, holders };
        let deadline = self.client.deadline();
        let key = Bytes::from_static(DETECTOR_KEY);
        match self.client.at_key::<WaitReply>(&key, command, deadline, &mut self.stats).await {
            Ok(WaitReply::Deadlock(cycle)) => Err(Error::Deadlock(cycle)),
            Ok(WaitReply::Wait) => Ok(()),
            Err(error) => {
                tracing::debug!(%error, "the deadlock detector could not be told");
                Ok(())
            }
        }
    }
}

impl TxnClient {
    /// Clears away the intents of those in the way that are over or dead, for an operation that does not wait. Else the next one
    /// would find them too, and so on.
    pub(crate) fn settle_in_background(&self, blockers: Vec<Blocker>) {
        for orphan in group_by_txn(blockers).into_values().filter_map(|(_, orphan)| orphan) {
            let (client, asker) = (self.clone(), Asker::Other { gives_grace: true });
            self.background(Box::pin(async move {
                let (txn, deadline) = (orphan.txn, client.deadline());
                if let Err(error) = recovery::settle(&client, orphan, asker, deadline, &mut TxnStats::default()).await {
                    tracing::debug!(%txn, %error, "intents are left to whoever meets them");
                }
            }));
        }
    }

    /// Settles the intents on keys, as whoever reads them does.
    pub(crate) async fn read_over(&self, keys: &[Key]) -> Result<()> {
        let mut reader = self.begin();
        let read = reader.get(keys).await;
        reader.rollback().await;
        read.map(drop)
    }

    /// As [`TxnClient::settle_in_background`], where only the keys are known.
    pub(crate) fn read_over_in_background(&self, keys: Vec<Key>) {
        if keys.is_empty() {
            return;
        }
        let client = self.clone();
        self.background(Box::pin(async move {
            if let Err(error) = client.read_over(&keys).await {
                tracing::debug!(%error, "intents are left to whoever meets them");
            }
        }));
    }

    /// A wait for a lock is over, one way or another. What the detector knows of it would be part of a deadlock that is none. Should
    /// this arrive after the report of a later wait, that one is reported again soon.
    pub(crate) fn wait_is_over(&self, open: &Open) {
        self.waits_no_more(open.id);
        if !std::mem::take(&mut open.state.lock().reported) {
            return;
        }
        let (client, txn) = (self.clone(), open.id);
        self.background(Box::pin(async move {
            let waiter = WaitNode { txn, begin_ts: Timestamp::ZERO, mode: None };
            let command = Command::Wait { waiter, holders: Vec::new() };
            let (key, deadline) = (Bytes::from_static(DETECTOR_KEY), client.deadline());
            let told = client.at_key::<WaitReply>(&key, command, deadline, &mut TxnStats::default()).await;
            if let Err(error) = told {
                tracing::debug!(%txn, %error, "the deadlock detector will forget the wait by itself");
            }
        }));
    }
}

/// One entry per transaction, with a key at which it was met; `None` for one that only holds locks.
fn group_by_txn(blockers: Vec<Blocker>) -> BTreeMap<TxnId, (Key, Option<Orphan>)> {
    let mut by_txn: BTreeMap<TxnId, (Key, Option<Orphan>)> = BTreeMap::new();
    for Blocker { key, txn, primary, write_ts, .. } in blockers {
        let (_, entry) = by_txn.entry(txn).or_insert_with(|| (key.clone(), None));
        let Some(primary) = primary else { continue };
        match entry {
            Some(orphan) => push_key(&mut orphan.keys, key),
            None => *entry = Some(Orphan { txn, primary, keys: vec![key], write_ts }),
        }
    }
    by_txn
}

fn push_key(keys: &mut Vec<Key>, key: Key) {
    if !keys.contains(&key) {
        keys.push(key);
    }
}
