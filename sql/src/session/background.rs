//! The work that each gateway does beside its sessions.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use super::{job::adopt_jobs, temporary::drop_orphans};
use crate::shared::{Database, analysis::automatic, garbage::collect, placement::keep_telling};

impl Database {
    /// Starts the work that each gateway does in the background: clearing dropped key spaces, dropping old versions, the indexes and
    /// continuous backups that another gateway has left, telling storage where tables are to lie, and the statistics of tables.
    pub fn start_background(self: &Arc<Database>) {
        let task = adopt_jobs(Arc::downgrade(self));
        self.client.runtime.spawn(Box::pin(task));
        self.client.runtime.spawn(Box::pin(keep_telling(Arc::downgrade(self))));
        if let Some(interval) = self.options.garbage_interval {
            let task = sweep(Arc::downgrade(self), interval);
            self.client.runtime.spawn(Box::pin(task));
        }
        if let Some(interval) = self.options.statistics_interval {
            self.client.runtime.spawn(Box::pin(automatic::keep_refreshing(Arc::downgrade(self), interval)));
        }
        if let Some(interval) = self.options.analyze_interval {
            self.client.runtime.spawn(Box::pin(automatic::keep_analyzing(Arc::downgrade(self), interval)));
        }
    }
}

/// Runs until the gateway is gone.
async fn sweep(database: Weak<Database>, interval: Duration) {
    loop {
        let Some(strong) = database.upgrade() else { return };
        let client = strong.client.clone();
        if let Err(error) = strong.sweep_security().await {
            tracing::debug!(%error, "removing tickets that have ended: trying again later");
        }
        if let Err(error) = drop_orphans(&strong).await {
            tracing::debug!(%error, "dropping temporary tables of dead gateways: trying again later");
        }
        drop(strong);
        // Gateways that start together spread out.
        let jitter = Duration::from_millis(client.runtime.random_u64() % (interval.as_millis() as u64).max(1));
        client.runtime.sleep(interval / 2 + jitter).await;
        let Some(strong) = database.upgrade() else { return };
        if let Err(error) = collect(&strong).await {
            tracing::warn!(%error, "collecting garbage: trying again later");
        }
    }
}
