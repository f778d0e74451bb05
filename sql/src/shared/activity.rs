//! What others see of a session: `pg_stat_activity`, and the handle that cancels its statement.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::Future,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU8, Ordering},
    },
    task::Poll,
    time::Duration,
};

use auth::privilege::RoleId;
use base::{Runtime, TxnId};
use futures::task::AtomicWaker;
use parking_lot::Mutex;
use txn::CommitInfo;

use crate::{
    catalog::{DatabaseInfo, store::Lock},
    error::Result,
    interrupt::{Watch, Watched, cancelled},
};

/// A session that has held a thread for long is likely to do so again. So many of its next polls leave their thread to others at once.
const POLLS_ASIDE: u8 = 16;

/// Cancels the statement that runs now, if any. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Canceller {
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    flag: Arc<AtomicBool>,
    waker: AtomicWaker,
    /// The session is to end.
    terminated: AtomicBool,
    terminated_waker: AtomicWaker,
    /// What is left of [`POLLS_ASIDE`].
    polls_aside: AtomicU8,
}

impl Canceller {
    pub fn cancel(&self) {
        self.shared.flag.store(true, Ordering::Release);
        self.shared.waker.wake();
    }

    /// Cancels what runs and has the session ended, at the next moment at which its front end looks.
    pub fn terminate(&self) {
        self.shared.terminated.store(true, Ordering::Release);
        self.cancel();
        self.shared.terminated_waker.wake();
    }

    pub fn is_terminated(&self) -> bool {
        self.shared.terminated.load(Ordering::Acquire)
    }

    /// Completes when the session is to end. One task may wait for it.
    pub async fn terminated(&self) {
        std::future::poll_fn(|context| {
            self.shared.terminated_waker.register(context.waker());
            if self.is_terminated() { Poll::Ready(()) } else { Poll::Pending }
        })
        .await
    }

    /// A new statement begins: what was meant for the one before does not concern it.
    pub(crate) fn clear(&self) {
        self.shared.flag.store(self.is_terminated(), Ordering::Release);
    }

    pub(crate) fn flag(&self) -> &AtomicBool {
        &self.shared.flag
    }

    /// Runs a part of a statement until it ends, is cancelled or has taken longer than `timeout`. In the latter cases the
    /// future is dropped wherever it waits: the caller must give up the transaction, and must never wrap a commit.
    pub(crate) async fn guard<T>(
        &self,
        runtime: &Arc<dyn Runtime>,
        timeout: Option<Duration>,
        mut future: Pin<&mut impl Future<Output = Result<T>>>,
    ) -> Result<T> {
        let mut sleep = timeout.map(|timeout| runtime.sleep(timeout));
        // For what is long and does not wait.
        let deadline = timeout.map(|timeout| runtime.now() + timeout);
        let mut watch = Some(Watch::new(Arc::clone(&self.shared.flag), deadline, Arc::clone(runtime)));
        std::future::poll_fn(|context| {
            self.shared.waker.register(context.waker());
            if self.shared.flag.load(Ordering::Acquire) {
                return Poll::Ready(Err(cancelled("user request")));
            }
            if let Some(sleep) = &mut sleep
                && sleep.as_mut().poll(context).is_ready()
            {
                return Poll::Ready(Err(cancelled("statement timeout")));
            }
            let held = watch.as_mut().map(Watch::resume);
            let _watched = Watched::begin(&mut watch);
            let mut poll = || future.as_mut().poll(context);
            let polls_aside = self.shared.polls_aside.load(Ordering::Relaxed);
            let polled = if polls_aside > 0 { base::runtime::run_long(&**runtime, &mut poll) } else { poll() };
            let left =
                if held.is_some_and(|held| held.is_long()) { POLLS_ASIDE } else { polls_aside.saturating_sub(1) };
            self.shared.polls_aside.store(left, Ordering::Relaxed);
            polled
        })
        .await
    }
}

/// What a session does, for everybody to see.
#[derive(Debug)]
pub struct Activity {
    pub pid: i32,
    /// The role that has signed in, and the name that it had then.
    pub role: RoleId,
    pub user: String,
    pub client: crate::types::ClientInfo,
    pub database: Arc<DatabaseInfo>,
    /// Microseconds since 1970.
    pub backend_start: i64,
    pub canceller: Canceller,
    pub now: Mutex<Now>,
    pub locks: Mutex<ListedLocks>,
}

/// The locks that a session has asked for by name, each with its mode as `pg_locks` shows it.
#[derive(Debug, Default)]
pub struct ListedLocks {
    pub of_session: BTreeSet<(Locked, String)>,
    /// Each with the number of those that were there before it.
    of_transaction: BTreeMap<(Locked, String), usize>,
    /// Those that a statement waits for.
    pub awaited: Vec<(Locked, String)>,
    /// Advisory locks that the transaction has given up in some mode, until `AdvisoryLocks` has seen to them.
    pub given_up: BTreeSet<Lock>,
}

/// Lists locks as awaited until it is dropped.
pub struct Awaiting<'a>(&'a Activity);

impl Activity {
    /// Lists locks as not yet granted, while the result lives.
    pub fn awaiting(&self, locks: Vec<(Locked, String)>) -> Awaiting<'_> {
        self.locks.lock().awaited = locks;
        Awaiting(self)
    }

    /// Whether the wait of a transaction at a key is for one of these locks. Advisory locks of the session have transactions of their own.
    pub fn awaits_by_name(&self, waiter: TxnId, key: &[u8]) -> bool {
        let is_own = self.now.lock().transaction == Some(waiter);
        self.locks.lock().awaited.iter().any(|(locked, _)| match locked {
            Locked::Advisory(lock) => crate::catalog::store::advisory_key(self.database.oid, *lock) == key,
            Locked::Table(_) => is_own,
        })
    }
}

impl Drop for Awaiting<'_> {
    fn drop(&mut self) {
        self.0.locks.lock().awaited.clear();
    }
}

impl ListedLocks {
    pub fn all(&self) -> BTreeSet<&(Locked, String)> {
        self.of_session.iter().chain(self.of_transaction.keys()).collect()
    }

    pub fn add_to_transaction(&mut self, lock: (Locked, String)) {
        let place = self.mark();
        self.of_transaction.entry(lock).or_insert(place);
    }

    pub fn is_of_transaction(&self, lock: &(Locked, String)) -> bool {
        self.of_transaction.contains_key(lock)
    }

    /// A point in the transaction to return to; 0 is its beginning.
    pub fn mark(&self) -> usize {
        self.of_transaction.len()
    }

    pub fn return_to(&mut self, mark: usize) {
        if mark < self.mark() {
            for ((locked, _), _) in self.of_transaction.extract_if(.., |_, place| *place >= mark) {
                if let Locked::Advisory(lock) = locked {
                    self.given_up.insert(lock);
                }
            }
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Locked {
    /// By OID.
    Table(u32),
    Advisory(Lock),
}

#[derive(Clone, Debug, Default)]
pub struct Now {
    pub application_name: String,
    /// `active`, `idle`, `idle in transaction`, `idle in transaction (aborted)`.
    pub state: &'static str,
    pub query: Arc<str>,
    pub query_start: Option<i64>,
    pub state_change: Option<i64>,
    pub transaction_start: Option<i64>,
    /// Its `BEGIN` stands in the queue of load control.
    pub awaits_admission: bool,
    /// The transaction that it has begun last.
    pub transaction: Option<TxnId>,
    /// What its last transaction that wrote something has cost.
    pub last_commit: Option<CommitInfo>,
}
