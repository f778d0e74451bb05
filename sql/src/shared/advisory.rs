//! Advisory locks: numbers that applications lock by agreement, across all gateways. They are locks on keys that never have a
//! value. Those of a transaction are its own; those of a session belong to a second transaction, which lasts as long as there are
//! any.
//!
//! A session whose gateway cannot reach the cluster for longer than the leaders' patience loses its locks, as it would with its
//! connection to PostgreSQL.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures::lock::Mutex;
use txn::{Isolation, LockMode, Txn, TxnClient, WaitPolicy};

use crate::{
    catalog::store::{self, Lock},
    error::{Result, SqlError, SqlState},
    expr::advisory::{Act, Advisory},
    types::{DataType, Value},
};

/// The advisory locks of one session.
pub struct AdvisoryLocks {
    client: TxnClient,
    /// Other databases have other locks.
    database: u32,
    held: Mutex<Held>,
}

#[derive(Default)]
struct Held {
    /// Holds the locks.
    txn: Option<Txn>,
    /// How often each was asked for: alone, and shared.
    counts: BTreeMap<Bytes, [u32; 2]>,
}

impl AdvisoryLocks {
    pub fn new(client: TxnClient, database: u32) -> AdvisoryLocks {
        AdvisoryLocks { client, database, held: Mutex::default() }
    }

    /// Runs one of the functions; `txn` is that of the statement.
    pub async fn call(&self, function: Advisory, args: &[Value], txn: &mut Txn) -> Result<Value> {
        let key = match args {
            [Value::Int8(number)] => store::advisory_key(self.database, Lock::Number(*number)),
            [Value::Int4(class), Value::Int4(object)] => {
                store::advisory_key(self.database, Lock::Pair(*class, *object))
            }
            _ => {
                self.release_all().await;
                return Ok(Value::text(""));
            }
        };
        let done = match function.act {
            Act::Lock { wait } => self.lock(key, function.shared, wait, txn).await?,
            Act::LockInTransaction { wait } => {
                // What the session holds itself does not stand in its way.
                let held = self.held.lock().await.counts.contains_key(&key);
                held || grant(txn, &key, function.shared, wait).await?
            }
            Act::Unlock => self.unlock(&key, function.shared).await,
            Act::UnlockAll => true,
        };
        Ok(if function.returns() == DataType::VOID { Value::text("") } else { Value::Bool(done) })
    }

    async fn lock(&self, key: Bytes, shared: bool, wait: bool, txn: &Txn) -> Result<bool> {
        let mut held = self.held.lock().await;
        let Held { txn: own, counts } = &mut *held;
        let counted = counts.get(&key).copied().unwrap_or_default();
        // The stronger of the two is enough for both.
        if counted[0] == 0 && (!shared || counted[1] == 0) {
            if txn.holds(&key) {
                let message = "a session's advisory lock on what its transaction has locked already";
                return Err(SqlError::unsupported(message));
            }
            let own = own.get_or_insert_with(|| self.client.begin_with(Isolation::ReadCommitted));
            if !grant(own, &key, shared, wait).await? {
                return Ok(false);
            }
        }
        counts.entry(key).or_default()[usize::from(shared)] += 1;
        Ok(true)
    }

    /// False, with a warning in PostgreSQL, where it is not held so.
    async fn unlock(&self, key: &Bytes, shared: bool) -> bool {
        let mut held = self.held.lock().await;
        let Held { txn, counts } = &mut *held;
        let Some(counted) = counts.get_mut(key).filter(|counted| counted[usize::from(shared)] > 0) else {
            return false;
        };
        counted[usize::from(shared)] -= 1;
        if *counted == [0, 0] {
            counts.remove(key);
            if let Some(txn) = txn {
                txn.let_go(vec![key.clone()]);
            }
        }
        true
    }

    /// Gives everything back: the session ends, or goes to somebody else.
    pub async fn release_all(&self) {
        let Held { txn, .. } = std::mem::take(&mut *self.held.lock().await);
        if let Some(txn) = txn {
            txn.rollback().await;
        }
    }
}

async fn grant(txn: &mut Txn, key: &Bytes, shared: bool, wait: bool) -> Result<bool> {
    let mode = if shared { LockMode::Share } else { LockMode::Update };
    let wait = if wait { WaitPolicy::Wait } else { WaitPolicy::SkipLocked };
    let locked = txn.lock_latest(std::slice::from_ref(key), mode, wait).await.map_err(|error| match error {
        txn::Error::LockTimeout { .. } => SqlError::new(SqlState("55P03"), "canceling statement due to lock timeout"),
        error => error.into(),
    })?;
    Ok(locked.iter().all(|locked| locked.granted))
}
