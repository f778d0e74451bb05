//! In which databases a gateway has sessions. The others must know before they drop or rename one: so each gateway holds a shared lock on a
//! database as long as anybody is there. It is lost with a leader, as any lock is; whoever is in a database that was dropped finds that
//! out with his next statement (`Database::review_sessions`).

use std::{collections::BTreeMap, slice, sync::Arc};

use parking_lot::Mutex;
use txn::{Isolation, LockMode, Txn, TxnClient, WaitPolicy};

use crate::catalog::{databases::FIRST, store::presence_key};

pub(crate) struct Presence {
    client: TxnClient,
    places: Arc<Mutex<BTreeMap<u32, Place>>>,
}

#[derive(Default)]
struct Place {
    sessions: usize,
    /// Holds the lock, once it has it.
    txn: Option<Txn>,
}

impl Presence {
    pub fn new(client: TxnClient) -> Presence {
        Presence { client, places: Arc::default() }
    }

    /// A session begins.
    pub fn enter(&self, database: u32) {
        // Nobody drops or renames that one.
        if database == FIRST {
            return;
        }
        let sessions = {
            let mut places = self.places.lock();
            let place = places.entry(database).or_default();
            place.sessions += 1;
            place.sessions
        };
        if sessions == 1 {
            self.client.runtime.spawn(Box::pin(hold(self.client.clone(), Arc::clone(&self.places), database)));
        }
    }

    /// A session ends.
    pub fn leave(&self, database: u32) {
        let mut places = self.places.lock();
        let Some(place) = places.get_mut(&database) else { return };
        place.sessions -= 1;
        if place.sessions == 0
            && let Some(txn) = places.remove(&database).and_then(|place| place.txn)
        {
            self.client.runtime.spawn(Box::pin(txn.rollback()));
        }
    }
}

async fn hold(client: TxnClient, places: Arc<Mutex<BTreeMap<u32, Place>>>, database: u32) {
    let mut txn = client.begin_with(Isolation::ReadCommitted);
    let key = presence_key(database);
    if let Err(error) = txn.lock_latest(slice::from_ref(&key), LockMode::Share, WaitPolicy::Wait).await {
        tracing::debug!(%error, database, "other gateways do not know of sessions in a database");
    }
    let mut txn = Some(txn);
    if let Some(place) = places.lock().get_mut(&database).filter(|place| place.txn.is_none()) {
        place.txn = txn.take();
    }
    // They have left meanwhile, or come back and got the lock in another way.
    if let Some(txn) = txn {
        txn.rollback().await;
    }
}
