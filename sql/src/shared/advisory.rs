//! Advisory locks: numbers that applications lock by agreement, across all gateways. They are locks on keys that never have a
//! value. Those of a transaction are its own; those of a session belong to a second transaction, which lasts as long as there are
//! any. A lock that the session wants when its transaction has it already is passed on to a transaction of its own.
//!
//! They outlast the crash of a leader (`Txn::reclaim_after_crashes`). A session whose gateway cannot reach the cluster for longer than the
//! leaders' patience loses its locks and is ended, as it would be with its connection to PostgreSQL.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use bytes::Bytes;
use futures::{future::OptionFuture, lock::Mutex};
use txn::{Isolation, LockMode, Txn, TxnClient, WaitPolicy};

use super::activity::{Activity, Locked};
use crate::{
    catalog::store::{self, Lock},
    error::{Result, SqlError, SqlState},
    expr::advisory::{Act, Advisory},
    types::{DataType, Value},
};

/// Warnings that are kept for one step of a statement.
const WARNINGS_MAX: usize = 1000;

/// The advisory locks of one session.
pub struct AdvisoryLocks {
    client: TxnClient,
    session: Arc<Activity>,
    held: Mutex<Held>,
    changes: AtomicU64,
    /// Of each unlock that has found nothing, whether it was of a shared lock; until the session tells its client.
    missed: parking_lot::Mutex<Vec<bool>>,
}

#[derive(Default)]
struct Held {
    /// Holds the locks.
    txn: Option<Txn>,
    /// Each holds one lock instead, which it has from a transaction of the session.
    heirs: BTreeMap<Lock, Txn>,
    /// How often the session has asked for each: alone, and shared.
    counts: BTreeMap<Lock, [u32; 2]>,
    /// The modes in which the open transaction has asked for locks that the session had. It would wait for the session, so they stay here.
    lent: BTreeMap<Lock, LockMode>,
}

impl Held {
    /// The mode in which a lock must be held.
    fn mode(&self, lock: Lock) -> Option<LockMode> {
        let of_session = self.counts.get(&lock).map(|[alone, _]| mode_of(*alone == 0));
        of_session.max(self.lent.get(&lock).copied())
    }

    /// Older transactions come first in a queue, so one that holds nothing ends.
    async fn end_if_empty(&mut self) {
        if self.counts.is_empty() && self.lent.is_empty() {
            OptionFuture::from(self.txn.take().map(Txn::rollback)).await;
        }
    }

    /// Waits until what was given back in the background is released: the session would stand in its own way.
    async fn await_releases(&mut self) {
        for own in self.heirs.values().chain(&self.txn) {
            own.released().await;
        }
        self.heirs.retain(|lock, _| self.counts.contains_key(lock) || self.lent.contains_key(lock));
    }
}

impl AdvisoryLocks {
    pub fn new(client: TxnClient, session: Arc<Activity>) -> AdvisoryLocks {
        AdvisoryLocks {
            client,
            session,
            held: Mutex::default(),
            changes: AtomicU64::new(0),
            missed: Default::default(),
        }
    }

    /// Counts the locks that the session has taken or released. No rollback undoes that, so a request that did it cannot be repeated.
    pub fn changes(&self) -> u64 {
        self.changes.load(Ordering::Relaxed)
    }

    /// Returns the warnings since the last call.
    pub fn take_warnings(&self) -> Vec<String> {
        let warning = |shared| format!("you don't own a lock of type {}", mode_name(shared));
        self.missed.lock().drain(..).map(warning).collect()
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
        self.settle(Some(&mut *txn)).await;
        self.held.lock().await.await_releases().await;
        let done = match function.act {
            Act::Lock { wait } => self.lock(lock, function.shared, wait, txn).await?,
            Act::LockInTransaction { wait } => self.lock_in_transaction(lock, function.shared, wait, txn).await?,
            Act::Unlock => self.unlock(lock, function.shared).await,
            Act::UnlockAll => true,
        };
        if done && matches!(function.act, Act::Lock { .. } | Act::LockInTransaction { .. }) {
            txn.catch_up_for_next_statement();
        }
        Ok(if function.returns() == DataType::VOID { Value::text("") } else { Value::Bool(done) })
    }

    async fn lock(&self, lock: Lock, shared: bool, wait: bool, txn: &mut Txn) -> Result<bool> {
        let (mut held, key) = (self.held.lock().await, key_of(lock, &self.session));
        if txn.holds(&key) {
            let lent = mode_of(!txn.holds_in(&key, LockMode::Update));
            let mut heir = txn.pass_on(key.clone()).await?;
            keep(&mut heir, &key, &self.session);
            held.heirs.insert(lock, heir);
            held.lent.insert(lock, lent);
        }
        if !self.raise(&mut held, lock, (shared, wait), txn).await? {
            return Ok(false);
        }
        held.counts.entry(lock).or_default()[usize::from(shared)] += 1;
        self.changes.fetch_add(1, Ordering::Relaxed);
        self.session.locks.lock().of_session.insert(listed(lock, shared));
        Ok(true)
    }

    async fn lock_in_transaction(&self, lock: Lock, shared: bool, wait: bool, txn: &mut Txn) -> Result<bool> {
        let mut held = self.held.lock().await;
        let is_granted = if held.mode(lock).is_none() {
            grant(txn, lock, shared, wait, &self.session).await?
        } else if self.raise(&mut held, lock, (shared, wait), txn).await? {
            let lent = held.lent.entry(lock).or_insert(LockMode::Share);
            *lent = mode_of(shared).max(*lent);
            true
        } else {
            false
        };
        if is_granted {
            self.session.locks.lock().add_to_transaction(listed(lock, shared));
        }
        Ok(is_granted)
    }

    /// Takes a lock for the session, unless it has it in this mode or a stronger one. The timeout is that of `statement`.
    async fn raise(&self, held: &mut Held, lock: Lock, (shared, wait): (bool, bool), statement: &Txn) -> Result<bool> {
        if held.mode(lock) >= Some(mode_of(shared)) {
            return Ok(true);
        }
        let own = match held.heirs.get_mut(&lock) {
            Some(heir) => heir,
            None => held.txn.get_or_insert_with(|| self.client.begin_with(Isolation::ReadCommitted)),
        };
        own.set_lock_timeout(statement.lock_timeout());
        grant(own, lock, shared, wait, &self.session).await
    }

    /// Weakens or releases a lock as far as it is not needed any more, in the background.
    fn lower(&self, held: &mut Held, lock: Lock) {
        match (held.mode(lock), held.heirs.get_mut(&lock).or(held.txn.as_mut())) {
            (Some(mode), Some(own)) => own.weaken(key_of(lock, &self.session), mode),
            (None, Some(own)) => own.let_go(vec![key_of(lock, &self.session)]),
            (_, None) => {}
        }
    }

    /// False, with a warning, where it is not held so.
    async fn unlock(&self, lock: Lock, shared: bool) -> bool {
        let mut held = self.held.lock().await;
        let Some(counted) = held.counts.get_mut(&lock).filter(|counted| counted[usize::from(shared)] > 0) else {
            let mut missed = self.missed.lock();
            if missed.len() < WARNINGS_MAX {
                missed.push(shared);
            }
            return false;
        };
        counted[usize::from(shared)] -= 1;
        self.changes.fetch_add(1, Ordering::Relaxed);
        if counted[usize::from(shared)] == 0 {
            self.session.locks.lock().of_session.remove(&listed(lock, shared));
        }
        if *counted == [0, 0] {
            held.counts.remove(&lock);
        }
        self.lower(&mut held, lock);
        held.end_if_empty().await;
        held.await_releases().await;
        true
    }

    /// Gives back all locks of the session: it ends, or goes to somebody else. Those of its transaction stay.
    pub async fn release_all(&self) {
        let mut held = self.held.lock().await;
        let released = std::mem::take(&mut held.counts);
        self.changes.fetch_add(released.len() as u64, Ordering::Relaxed);
        self.session.locks.lock().of_session.clear();
        held.end_if_empty().await;
        released.into_keys().for_each(|lock| self.lower(&mut held, lock));
        held.await_releases().await;
    }

    /// Notes that the session's transaction is over; [`AdvisoryLocks::settle`] releases what was kept for it.
    pub fn end_transaction(&self) {
        self.session.locks.lock().return_to(0);
    }

    /// Releases what the transaction has given up, by its end or by a return to a savepoint, and waits for that: whoever is told of
    /// either may try the locks at once. `txn` is the transaction, if it goes on.
    pub async fn settle(&self, txn: Option<&mut Txn>) {
        let given_up = std::mem::take(&mut self.session.locks.lock().given_up);
        if !given_up.is_empty() {
            Box::pin(self.give_up(given_up, txn)).await;
        }
    }

    async fn give_up(&self, locks: BTreeSet<Lock>, txn: Option<&mut Txn>) {
        let mut held = self.held.lock().await;
        for lock in locks {
            if held.lent.remove(&lock).is_some() {
                let stays = |shared: &bool| self.session.locks.lock().is_of_transaction(&listed(lock, *shared));
                held.lent.extend([false, true].into_iter().find(stays).map(|shared| (lock, mode_of(shared))));
                self.lower(&mut held, lock);
            }
        }
        held.end_if_empty().await;
        held.await_releases().await;
        if let Some(txn) = txn {
            txn.released().await;
        }
    }
}

/// Other databases have other locks.
fn key_of(lock: Lock, session: &Activity) -> Bytes {
    store::advisory_key(session.database.oid, lock)
}

fn mode_of(shared: bool) -> LockMode {
    if shared { LockMode::Share } else { LockMode::Update }
}

fn listed(lock: Lock, shared: bool) -> (Locked, String) {
    (Locked::Advisory(lock), mode_name(shared).to_owned())
}

fn mode_name(shared: bool) -> &'static str {
    if shared { "ShareLock" } else { "ExclusiveLock" }
}

async fn grant(txn: &mut Txn, lock: Lock, shared: bool, wait: bool, session: &Arc<Activity>) -> Result<bool> {
    let _listed = wait.then(|| session.awaiting(vec![listed(lock, shared)]));
    let key = &key_of(lock, session);
    let (mode, wait) = (mode_of(shared), WaitPolicy::AfterGrace { skip_locked: !wait });
    let locked = txn.lock_latest(std::slice::from_ref(key), mode, wait).await.map_err(|error| match error {
        txn::Error::LockTimeout { .. } => SqlError::new(SqlState("55P03"), "canceling statement due to lock timeout"),
        error => error.into(),
    })?;
    let is_granted = locked.iter().all(|locked| locked.granted);
    if is_granted {
        keep(txn, key, session);
    }
    Ok(is_granted)
}

/// Makes a lock that was granted outlast the crash of a leader.
fn keep(txn: &mut Txn, key: &Bytes, session: &Arc<Activity>) {
    // Whoever is told that the lock is free may try it at once.
    txn.release_before_end();
    let session = Arc::clone(session);
    let end_session = move || {
        tracing::warn!(pid = session.pid, "a session is ended: its advisory locks have expired");
        session.canceller.terminate();
    };
    txn.reclaim_after_crashes(key.clone(), Arc::new(end_session));
}
