//! The holder's half of locks that outlast the crash of a leader (`server/grace.rs`).

use std::{collections::BTreeSet, fmt, sync::Arc};

use base::Timestamp;

use crate::{
    client::{
        TxnClient, TxnStats,
        open::{Held, Open},
    },
    command::{Command, Key, LockMode, Reclaim},
};

/// Called when somebody else may have had a lock that a transaction believes to be its own.
pub type OnLoss = Arc<dyn Fn() + Send + Sync>;

/// The locks that a transaction reclaims with each heartbeat.
pub(crate) struct Reclaimed {
    pub begin_ts: Timestamp,
    /// Some may have been released since.
    pub keys: BTreeSet<Key>,
    pub on_loss: OnLoss,
}

impl fmt::Debug for Reclaimed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.keys.fmt(f)
    }
}

/// Makes sure that no reclaim is under way or follows: it would take again what a commit releases.
pub(super) async fn stop(open: &Open) {
    if open.state.lock().reclaimed.take().is_some() {
        drop(open.reclaiming.lock().await);
    }
}

/// Names the locks to their leaders, in a task of its own, unless the last one is still at it.
pub(super) fn start(client: &TxnClient, open: &Arc<Open>) {
    if open.state.lock().reclaimed.is_none() {
        return;
    }
    let (own_client, open) = (client.clone(), Arc::clone(open));
    client.runtime.spawn(Box::pin(async move {
        if let Some(_reclaiming) = open.reclaiming.try_lock() {
            reclaim(&own_client, &open).await;
        }
    }));
}

async fn reclaim(client: &TxnClient, open: &Open) {
    // Read first: a lock that is listed below is released under this number or a later one.
    let releases = open.releases();
    let Some((begin_ts, locks, on_loss)) = still_held(open) else { return };
    let keys: Vec<Key> = locks.iter().map(|(key, _)| key.clone()).collect();
    let make = |items: &[usize]| {
        let locks = items.iter().map(|item| locks[*item].clone()).collect();
        Command::Reclaim(Reclaim { txn: open.id, begin_ts, locks, releases })
    };
    match client.each_range::<bool>(&keys, make, client.deadline(), &mut TxnStats::default()).await {
        Ok(replies) if replies.iter().all(|(_, are_unbroken)| *are_unbroken) => {}
        Ok(_) => on_loss(),
        Err(error) => tracing::debug!(txn = %open.id, %error, "locks are reclaimed with the next heartbeat"),
    }
}

fn still_held(open: &Open) -> Option<(Timestamp, Vec<(Key, LockMode)>, OnLoss)> {
    let state = &mut *open.state.lock();
    let (reclaimed, mut locks) = (state.reclaimed.as_mut()?, Vec::new());
    reclaimed.keys.retain(|key| {
        let Some(Held::Granted(grant)) = state.locks.get(key) else { return false };
        locks.push((key.clone(), grant.mode));
        true
    });
    Some((reclaimed.begin_ts, locks, Arc::clone(&reclaimed.on_loss)))
}
