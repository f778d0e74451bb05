//! Advisory locks: numbers that applications lock by agreement, across all gateways. They are locks on keys that never have a
//! value. Those of a transaction are its own; those of a session belong to a second transaction, which lasts as long as there are
//! any.
//!
//! They outlast the crash of a leader (`Txn::reclaim_after_crashes`). A session whose gateway cannot reach the cluster for longer than the
//! leaders' patience loses its locks and is ended, as it would be with its connection to PostgreSQL.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use bytes::Bytes;
use futures::lock::Mutex;
use txn::{Isolation, LockMode, Txn, TxnClient, WaitPolicy};

use super::activity::{Activity, Locked};
use crate::{
    catalog::store::{self, Lock},
    error::{Result, SqlError, SqlState},
    expr::advisory::{Act, Advisory},
    types::{DataType, Value},
};

/// The advisory locks of one session.
pub struct AdvisoryLocks {
    client: TxnClient,
    session: Arc<Activity>,
    held: Mutex<Held>,
    changes: AtomicU64,
}

#[derive(Default)]
struct Held {
    /// Holds the locks.
    txn: Option<Txn>,
    /// How often each was asked for: alone, and shared.
    counts: BTreeMap<Lock, [u32; 2]>,
}

impl AdvisoryLocks {
    pub fn new(client: TxnClient, session: Arc<Activity>) -> AdvisoryLocks {
        AdvisoryLocks { client, session, held: Mutex::default(), changes: AtomicU64::new(0) }
    }

    /// Counts the locks that the session has taken or released. No rollback undoes that, so a request that did it cannot be repeated.
    pub fn changes(&self) -> u64 {
        self.changes.load(Ordering::Relaxed)
    }

    /// Runs one of the functions; `txn` is that of the statement.
    pub async fn call(&self, function: Advisory, args: &[Value], txn: &mut Txn) -> Result<Value> {
        let lock = match args {
            [Value::Int8(number)] => Lock::Number(*number),
            [Value::Int4(class), Value::Int4(object)] => Lock::Pair(*class, *object),
            _ => {
                self.release_all().await;
                return Ok(Value::text(""));
            }
        };
        let done = match function.act {
            Act::Lock { wait } => self.lock(lock, function.shared, wait, txn).await?,
            Act::LockInTransaction { wait } => self.lock_in_transaction(lock, function.shared, wait, txn).await?,
            Act::Unlock => self.unlock(lock, function.shared).await,
            Act::UnlockAll => true,
        };
        Ok(if function.returns() == DataType::VOID { Value::text("") } else { Value::Bool(done) })
    }

    /// Other databases have other locks.
    fn key(&self, lock: Lock) -> Bytes {
        store::advisory_key(self.session.database.oid, lock)
    }

    async fn lock(&self, lock: Lock, shared: bool, wait: bool, txn: &Txn) -> Result<bool> {
        let mut held = self.held.lock().await;
        let Held { txn: own, counts } = &mut *held;
        let (key, counted) = (self.key(lock), counts.get(&lock).copied().unwrap_or_default());
        // The stronger of the two is enough for both.
        if counted[0] == 0 && (!shared || counted[1] == 0) {
            if txn.holds(&key) {
                let message = "a session's advisory lock on what its transaction has locked already";
                return Err(SqlError::unsupported(message));
            }
            let own = own.get_or_insert_with(|| self.client.begin_with(Isolation::ReadCommitted));
            own.set_lock_timeout(txn.lock_timeout());
            if !grant(own, &key, shared, wait, &self.session).await? {
                return Ok(false);
            }
        }
        counts.entry(lock).or_default()[usize::from(shared)] += 1;
        self.changes.fetch_add(1, Ordering::Relaxed);
        self.session.locks.lock().of_session.insert(listed(lock, shared));
        Ok(true)
    }

    async fn lock_in_transaction(&self, lock: Lock, shared: bool, wait: bool, txn: &mut Txn) -> Result<bool> {
        let of_session = self.held.lock().await.counts.get(&lock).copied();
        match of_session {
            Some([0, _]) if !shared => {
                Err(SqlError::unsupported("an exclusive advisory lock of a transaction whose session shares it"))
            }
            // The session's own lock does not stand in its way.
            Some(_) => Ok(true),
            None => {
                let granted = grant(txn, &self.key(lock), shared, wait, &self.session).await?;
                self.session.locks.lock().of_transaction.extend(granted.then(|| listed(lock, shared)));
                Ok(granted)
            }
        }
    }

    /// False, with a warning in PostgreSQL, where it is not held so.
    async fn unlock(&self, lock: Lock, shared: bool) -> bool {
        let mut held = self.held.lock().await;
        let Held { txn, counts } = &mut *held;
        let Some(counted) = counts.get_mut(&lock).filter(|counted| counted[usize::from(shared)] > 0) else {
            return false;
        };
        counted[usize::from(shared)] -= 1;
        self.changes.fetch_add(1, Ordering::Relaxed);
        if counted[usize::from(shared)] == 0 {
            self.session.locks.lock().of_session.remove(&listed(lock, shared));
        }
        if *counted == [0, 0]
            && let Some(txn) = txn
        {
            counts.remove(&lock);
            txn.let_go(vec![self.key(lock)]);
            txn.released().await;
        }
        true
    }

    /// Gives everything back: the session ends, or goes to somebody else.
    pub async fn release_all(&self) {
        let Held { txn, .. } = std::mem::take(&mut *self.held.lock().await);
        if let Some(txn) = txn {
            self.changes.fetch_add(1, Ordering::Relaxed);
            self.session.locks.lock().of_session.clear();
            txn.rollback().await;
        }
    }
}

fn listed(lock: Lock, shared: bool) -> (Locked, String) {
    (Locked::Advisory(lock), if shared { "ShareLock" } else { "ExclusiveLock" }.to_owned())
}

async fn grant(txn: &mut Txn, key: &Bytes, shared: bool, wait: bool, session: &Arc<Activity>) -> Result<bool> {
    // Whoever is told that the lock is free may try it at once.
    txn.release_before_end();
    let mode = if shared { LockMode::Share } else { LockMode::Update };
    let wait = WaitPolicy::AfterGrace { skip_locked: !wait };
    let locked = txn.lock_latest(std::slice::from_ref(key), mode, wait).await.map_err(|error| match error {
        txn::Error::LockTimeout { .. } => SqlError::new(SqlState("55P03"), "canceling statement due to lock timeout"),
        error => error.into(),
    })?;
    let is_granted = locked.iter().all(|locked| locked.granted);
    if is_granted {
        let session = Arc::clone(session);
        let end_session = move || {
            tracing::warn!(pid = session.pid, "a session is ended: its advisory locks have expired");
            session.canceller.terminate();
        };
        txn.reclaim_after_crashes(key.clone(), Arc::new(end_session));
    }
    Ok(is_granted)
}
