//! What each gateway does in the background: key spaces that nobody names any more are cleared, versions that nobody can read
//! any more are dropped. All of it may be done by several gateways at once, and be broken off anywhere.
//!
//! One order for all of it: first every transaction is settled that began before the retention, in all ranges; then key spaces are
//! cleared that were dropped before it; then versions are dropped. A transaction that is decided by its key in a table that was
//! dropped since is thus decided before that key is gone.

use std::slice;

use base::{IndexId, Span, TableId, Timestamp};
use bytes::Bytes;
use txn::{LockMode, Settled, Txn, TxnClient, WaitPolicy};

use super::{Database, analysis::stored::remove_orphans, cache::CHANGES_KEPT_MILLIS, holds, notification};
use crate::{
    catalog::store::{self, Garbage},
    error::{Result, SqlError},
};

/// A build that has not ended after so long, and whose lock nobody holds, is one of a dead gateway.
const BUILD_MILLIS_MAX: u64 = 600_000;

/// Clears what was dropped, and drops what was replaced, before the retention and before all that is held (`holds`).
pub async fn collect(database: &Database) -> Result<()> {
    let client = &database.client;
    let mut txn = client.begin();
    let now = txn.stamp().await?.timestamp;
    txn.rollback().await;
    let below = holds::collectable_below(database, now).await?;
    if below == Timestamp::ZERO {
        return Ok(());
    }
    let start = crate::catalog::records::index_prefix(TableId(0), IndexId(0));
    let settled = client.settle_below(Span::new(start, Bytes::new()), below).await?;
    clear_spaces(client, &settled, now).await?;
    client.drop_versions(&settled).await?;
    forget_changes(client, now).await?;
    notification::forget(client, now.millis()).await?;
    remove_orphans(database).await
}

/// Removes lists of changes that no gateway reads any more.
async fn forget_changes(client: &TxnClient, now: Timestamp) -> Result<()> {
    let below = Timestamp::from_millis(now.millis().saturating_sub(CHANGES_KEPT_MILLIS));
    let mut txn = client.begin();
    for (key, _) in store::scan(&mut txn, store::old_changes_span(below)).await? {
        txn.delete(key, true)?;
    }
    if txn.is_read_only() {
        txn.rollback().await;
        return Ok(());
    }
    Ok(txn.commit().await.map(|_| ())?)
}

/// Clears the key spaces whose garbage records are due.
async fn clear_spaces(client: &TxnClient, settled: &Settled, now: Timestamp) -> Result<()> {
    let mut txn = client.begin();
    let records = store::scan(&mut txn, store::garbage_span()).await?;
    txn.rollback().await;
    for (key, value) in records {
        let Some((table, index)) = store::garbage_subject(&key) else {
            return Err(SqlError::internal("a damaged garbage record"));
        };
        let may_be_due = match store::decode::<Garbage>(&value)? {
            Garbage::Dropped { since_millis } => since_millis <= settled.below().millis(),
            Garbage::Building { since_millis } => since_millis + BUILD_MILLIS_MAX <= now.millis(),
        };
        if may_be_due {
            clear_space(client, settled, key, Span::prefix(&crate::catalog::records::index_prefix(table, index)))
                .await?;
        }
    }
    Ok(())
}

/// Clears a key space if it is due, and removes its record in the end.
async fn clear_space(client: &TxnClient, settled: &Settled, key: Bytes, space: Span) -> Result<()> {
    let Some((mut txn, garbage, version)) = take(client, &key).await? else { return Ok(()) };
    // Whoever wrote there has committed before the record was: all of them are settled then.
    let mut is_due = version <= settled.below();
    if let Garbage::Building { since_millis } = garbage {
        // The schema change can no longer commit: it would find the record changed. Nobody else has written there.
        txn.put(key.clone(), store::encode(&Garbage::Dropped { since_millis })?)?;
        txn.commit().await?;
        let Some((next, ..)) = take(client, &key).await? else { return Ok(()) };
        (txn, is_due) = (next, true);
    }
    if is_due {
        client.clear_span(settled, space.clone()).await?;
        client.unsplit(space).await?;
        txn.delete(key, false)?;
        txn.commit().await?;
    } else {
        txn.rollback().await;
    }
    Ok(())
}

/// Locks a record; `None` where somebody is at work, a schema change or another gateway that clears, or where it is gone.
async fn take(client: &TxnClient, key: &Bytes) -> Result<Option<(Txn, Garbage, Timestamp)>> {
    let mut txn = client.begin();
    let locked = txn.lock(slice::from_ref(key), LockMode::Update, WaitPolicy::NoWait).await;
    let row = locked.ok().and_then(|rows| rows.into_iter().next());
    match row.and_then(|row| Some((row.value?, row.version))) {
        Some((value, version)) => Ok(Some((txn, store::decode(&value)?, version))),
        None => {
            txn.rollback().await;
            Ok(None)
        }
    }
}
