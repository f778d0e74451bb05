//! Tells storage where the catalog wants its tables (`catalog::placement`).
//!
//! The catalog is the truth, and storage has a copy. Gateways send all policies as of one timestamp, read from the committed catalog, and
//! storage keeps the latest: so a change that was rolled back is never told, and no order of messages matters. Whoever commits a
//! change tells it at once; in case that gateway dies first, all of them compare the two every few seconds.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use txn::Policies;

use super::Database;
use crate::{catalog::placement, error::Result};

/// How often each gateway compares.
const COMPARE_EVERY: Duration = Duration::from_secs(10);

/// Tells storage in the background. Also if it has the same policies already: an older set may still be on its way to it.
pub fn tell_soon(database: &Arc<Database>) {
    let owned = Arc::clone(database);
    database.client.runtime.spawn(Box::pin(async move {
        if let Err(error) = async { tell(&owned, wanted(&owned).await?).await }.await {
            tracing::warn!(%error, "telling the nodes where tables are to lie: trying again later");
        }
    }));
}

/// Runs until the gateway is gone.
pub async fn keep_telling(database: Weak<Database>) {
    let Some(runtime) = database.upgrade().map(|database| Arc::clone(&database.client.runtime)) else { return };
    loop {
        // Gateways that start together spread out.
        let jitter = Duration::from_millis(runtime.random_u64() % COMPARE_EVERY.as_millis() as u64);
        runtime.sleep(COMPARE_EVERY / 2 + jitter).await;
        let Some(database) = database.upgrade() else { return };
        if let Err(error) = compare(&database).await {
            tracing::debug!(%error, "comparing where tables are to lie: trying again later");
        }
    }
}

async fn compare(database: &Database) -> Result<()> {
    let (client, wanted) = (&database.client, wanted(database).await?);
    let deadline = client.runtime.now() + client.options.operation_timeout;
    let known = client.cluster.policies(deadline).await.map_err(txn::Error::from)?;
    if known.agrees_with(&wanted) { Ok(()) } else { tell(database, wanted).await }
}

async fn wanted(database: &Database) -> Result<Policies> {
    let mut txn = database.client.begin();
    let mut policies = placement::policies(&*database.catalog.snapshot(&mut txn).await?);
    policies.as_of = txn.stamp().await?.timestamp;
    txn.rollback().await;
    Ok(policies)
}

async fn tell(database: &Database, policies: Policies) -> Result<()> {
    let client = &database.client;
    let deadline = client.runtime.now() + client.options.operation_timeout;
    Ok(client.cluster.set_policies(policies, deadline).await.map_err(txn::Error::from)?)
}
