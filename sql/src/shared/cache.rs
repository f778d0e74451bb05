//! The catalog in memory, shared by all sessions of a gateway, and how a transaction knows that it is still true.
//!
//! A snapshot is cached under the fence number of the stamp it was read at. It is true for every transaction whose stamp has
//! the same number and no fence open: a schema change commits only while its own fence is open, and its commit timestamp is
//! later than the opening (`storage::Stamp`).
//!
//! Fences are open while somebody commits, which takes a moment. A transaction that has only begun waits for that; any other reads for
//! itself what has changed by its own time. When the number is another one, the cached catalog is brought up to date in the same way
//! (`store::load_changes`): nobody reads the whole of it again.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use base::{Monotonic, Span, Timestamp};
use futures::lock::Mutex as AsyncMutex;
use parking_lot::Mutex;
use txn::{FenceOp, Stamp, Txn, TxnClient, WaitPolicy};

use crate::{
    catalog::{DatabaseInfo, Snapshot, databases::no_database, store},
    error::{Result, SqlState},
};

/// A fence that stays open for so long makes us look whether its owner is alive.
const SUSPICION: Duration = Duration::from_secs(20);
/// Fences opened less than this before are never closed for their owners. Above the deadline of a transaction's operation:
/// so whoever opened one earlier has drawn its timestamp before the epoch is written.
const FENCE_AGE_MIN_MILLIS: u64 = 60_000;
/// Who has died holding the epoch has lost it after this time.
const EPOCH_PATIENCE: Duration = Duration::from_secs(10);

/// How long a transaction that has only begun waits for somebody's commit, looking this often.
const COMMIT_PATIENCE: Duration = Duration::from_millis(20);
const LOOK_EVERY: Duration = Duration::from_millis(1);
/// A fence that stays open for so long is not waited for.
const STUCK: Duration = Duration::from_millis(200);

/// A catalog that is older than this is read as a whole: lists of changes are kept for a multiple of it.
const CHANGES_READ_MILLIS: u64 = 1_800_000;
pub const CHANGES_KEPT_MILLIS: u64 = 2 * CHANGES_READ_MILLIS;

pub struct CatalogCache {
    client: TxnClient,
    current: Mutex<Option<Cached>>,
    /// A catalog as databases see it, by their OIDs; with the catalog, as the first sees it.
    views: Mutex<BTreeMap<u32, (Arc<Snapshot>, Arc<Snapshot>)>>,
    /// One loads at a time; the others find the result.
    loading: AsyncMutex<()>,
    /// Since when this fence number has been seen open.
    open_since: Mutex<Option<(u64, Monotonic)>>,
}

#[derive(Clone)]
struct Cached {
    /// The newest one for which it is known to be true. No fence was open.
    stamp: Stamp,
    snapshot: Arc<Snapshot>,
}

impl CatalogCache {
    pub fn new(client: TxnClient) -> CatalogCache {
        CatalogCache {
            client,
            current: Mutex::new(None),
            views: Mutex::default(),
            loading: AsyncMutex::new(()),
            open_since: Mutex::new(None),
        }
    }

    /// The catalog as the transaction sees it, and the first database, without its own changes. The caller declares what it relies on ([`depend_on`]).
    pub async fn snapshot(&self, txn: &mut Txn) -> Result<Arc<Snapshot>> {
        let mut stamp = txn.stamp().await?;
        let until = self.client.runtime.now() + COMMIT_PATIENCE;
        while self.is_worth_waiting(stamp, until) {
            self.client.runtime.sleep(LOOK_EVERY).await;
            if !txn.begin_later().await? {
                break;
            }
            stamp = txn.stamp().await?;
        }
        if stamp.fence_open {
            return self.load(stamp).await;
        }
        if let Some(snapshot) = self.cached(stamp) {
            return Ok(snapshot);
        }
        let _turn = self.loading.lock().await;
        if let Some(snapshot) = self.cached(stamp) {
            return Ok(snapshot);
        }
        let snapshot = self.load(stamp).await?;
        let mut current = self.current.lock();
        // Fence numbers grow: never replace a newer catalog by an older one.
        if current.as_ref().is_none_or(|cached| cached.stamp.fence < stamp.fence) {
            *current = Some(Cached { stamp, snapshot: Arc::clone(&snapshot) });
        }
        Ok(snapshot)
    }

    /// The same catalog as another database sees it: the same one each time, because plans go by that.
    pub fn seen_from(&self, catalog: &Arc<Snapshot>, database: &DatabaseInfo) -> Result<Arc<Snapshot>> {
        if catalog.database().oid == database.oid {
            return Ok(Arc::clone(catalog));
        }
        let mut views = self.views.lock();
        if let Some((_, view)) = views.get(&database.oid).filter(|(seen, _)| Arc::ptr_eq(seen, catalog)) {
            return Ok(Arc::clone(view));
        }
        let view = catalog.seen_from(database.oid).ok_or_else(|| no_database(&database.name))?;
        // What belongs to older ones is not asked for again.
        views.retain(|_, (seen, _)| Arc::ptr_eq(seen, catalog));
        views.insert(database.oid, (Arc::clone(catalog), Arc::clone(&view)));
        Ok(view)
    }

    /// Takes a transaction that is about to change the catalog to the present, and if possible past the commits of others.
    pub async fn catch_up(&self, txn: &mut Txn) -> Result<()> {
        let until = self.client.runtime.now() + COMMIT_PATIENCE;
        let mut stamp = txn.catch_up().await?;
        while self.is_worth_waiting(stamp, until) {
            self.client.runtime.sleep(LOOK_EVERY).await;
            stamp = txn.catch_up().await?;
        }
        Ok(())
    }

    /// Reads the catalog by a transaction of its own at the same timestamp: who needs it depends on what he uses of it, and not on
    /// all the rest.
    async fn load(&self, stamp: Stamp) -> Result<Arc<Snapshot>> {
        let base = self.current.lock().clone().filter(|cached| cached.leads_to(stamp));
        let mut reader = self.client.begin_at(stamp.timestamp);
        let snapshot = match base {
            Some(Cached { stamp, snapshot }) => store::load_changes(&mut reader, stamp.timestamp, &snapshot).await?,
            None => Arc::new(store::load(&mut reader).await?),
        };
        reader.rollback().await;
        Ok(snapshot)
    }

    /// The newest catalog known, true or not.
    pub fn latest(&self) -> Option<Arc<Snapshot>> {
        self.current.lock().as_ref().map(|cached| Arc::clone(&cached.snapshot))
    }

    /// The catalog of a transaction with this stamp, if it is known without reading anything.
    pub fn cached(&self, stamp: Stamp) -> Option<Arc<Snapshot>> {
        let mut current = self.current.lock();
        let cached = current.as_mut().filter(|cached| !may_differ(cached.stamp, stamp))?;
        cached.stamp.timestamp = cached.stamp.timestamp.max(stamp.timestamp);
        Some(Arc::clone(&cached.snapshot))
    }

    /// Whether somebody is committing a change of the catalog, and will soon have done so. If that takes long, looks in the background
    /// whether anybody is behind it.
    fn is_worth_waiting(&self, stamp: Stamp, until: Monotonic) -> bool {
        // Stamps of the past say nothing about fences.
        if !stamp.fence_open || stamp.fence == 0 {
            return false;
        }
        let now = self.client.runtime.now();
        let mut open_since = self.open_since.lock();
        let since = match *open_since {
            Some((fence, since)) if fence == stamp.fence => since,
            _ => now,
        };
        *open_since = Some((stamp.fence, since));
        if now.since(since) >= SUSPICION {
            *open_since = Some((stamp.fence, now));
            self.close_dead_fences();
        }
        now < until && now.since(since) < STUCK
    }

    fn close_dead_fences(&self) {
        let client = self.client.clone();
        let task = async move {
            if let Err(error) = close_dead_fences(&client).await {
                tracing::warn!(%error, "could not close the fences of dead schema changes; trying again later");
            }
        };
        self.client.runtime.spawn(Box::pin(task));
    }
}

impl Cached {
    /// Whether the changes from this catalog to that of a stamp are written down.
    fn leads_to(&self, stamp: Stamp) -> bool {
        let (from, to) = (self.stamp.timestamp, stamp.timestamp);
        from <= to && to.millis().saturating_sub(from.millis()) < CHANGES_READ_MILLIS
    }
}

/// Whether the catalog may be another one at a later stamp.
pub fn may_differ(from: Stamp, to: Stamp) -> bool {
    from.fence != to.fence || from.fence_open || to.fence_open
}

/// Declares that the transaction relies on the definitions of the relations with these OIDs.
pub fn depend_on(txn: &mut Txn, oids: impl IntoIterator<Item = u32>) {
    for oid in oids {
        txn.depend_on(Span::point(store::definition_key(oid)));
    }
}

/// Closes fences that were left open by gateways that died, after making sure that what was behind them can never commit.
pub async fn close_dead_fences(client: &TxnClient) -> Result<()> {
    let mut txn = client.begin();
    let now = txn.stamp().await?.timestamp;
    txn.set_lock_timeout(Some(EPOCH_PATIENCE));
    let epoch = match store::locked_number(&mut txn, store::epoch_key(), WaitPolicy::Wait).await {
        Ok(epoch) => epoch,
        // Somebody is committing all this time, and alive.
        Err(error) if error.state() == SqlState::LOCK_NOT_AVAILABLE => {
            txn.rollback().await;
            return Ok(());
        }
        Err(error) => return Err(error),
    };
    txn.put(store::epoch_key(), store::encode(&(epoch + 1))?)?;
    txn.commit().await?;
    let before = Timestamp::from_millis(now.millis().saturating_sub(FENCE_AGE_MIN_MILLIS));
    let deadline = client.runtime.now() + client.options.operation_timeout;
    client.cluster.fence(FenceOp::CloseOlderThan(before), deadline).await.map_err(txn::Error::from)?;
    Ok(())
}
