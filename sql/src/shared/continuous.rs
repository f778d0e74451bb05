//! What the cluster knows of its continuous backups: one record for each location. The work is in `backup::continuous`.

use std::time::Duration;

use base::Timestamp;
use serde::{Deserialize, Serialize};
use txn::Txn;

use crate::{catalog::store, error::Result};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContinuousBackup {
    /// Random: it tells this one from an earlier or later one at the same location.
    pub id: u64,
    /// The OID of the database.
    pub database: u32,
    /// From the begin of one increment to that of the next.
    pub every: Duration,
    /// The passphrase and the options of the location, sealed with the cluster's key; `None`: there are none.
    pub sealed_access: Option<Vec<u8>>,
    pub coverage: Coverage,
    pub state: State,
    /// Why the last attempt has failed.
    pub error: Option<String>,
}

/// What is known to be at a location. It is noted after the manifest is durable, so there may be more, and never less.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    /// Of the database, at `until`.
    pub name: String,
    /// The first and the last moment that can be restored.
    pub from: Timestamp,
    pub until: Timestamp,
    /// What a restore of the last moment reads.
    pub size_bytes: u64,
    pub is_encrypted: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum State {
    /// For the next gateway that looks.
    Free,
    /// `token` is random, and names one lease. It runs out at `until` unless it is renewed, which always changes that.
    Leased { token: u64, gateway: String, until: Timestamp },
    /// The database was dropped, and the location has all before that.
    Ended,
    /// It cannot go on without a gap.
    Failed,
}

impl ContinuousBackup {
    /// Returns the gateway that is at work.
    pub fn gateway(&self, now: Timestamp) -> Option<&str> {
        match &self.state {
            State::Leased { gateway, until, .. } if *until > now => Some(gateway),
            _ => None,
        }
    }

    /// Returns true if it waits for a gateway.
    pub fn is_free(&self, now: Timestamp) -> bool {
        !self.is_over() && self.gateway(now).is_none()
    }

    pub fn is_over(&self) -> bool {
        matches!(self.state, State::Ended | State::Failed)
    }

    pub fn is_leased_by(&self, own: u64) -> bool {
        matches!(self.state, State::Leased { token, .. } if token == own)
    }
}

/// Returns all continuous backups with their locations.
pub async fn list(txn: &mut Txn) -> Result<Vec<(String, ContinuousBackup)>> {
    let rows = store::scan(txn, store::continuous_backups_span()).await?;
    let located = rows.iter().filter_map(|(key, value)| Some((store::continuous_backup_location(key)?, value)));
    located.map(|(location, value)| Ok((location, store::decode(value)?))).collect()
}
