//! What it takes to get at a location, and how that is kept for a job that outlives its statement.

use std::{io, sync::Arc};

use serde::{Deserialize, Serialize};

use super::Archive;
use crate::{
    catalog::store,
    error::{Result, SqlError, SqlState},
    security::random,
    shared::Database,
};

/// All of it may be secret, so it has no `Debug`.
#[derive(Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Access {
    pub passphrase: Option<String>,
    /// For [`super::Archives::open`].
    pub options: Vec<(String, String)>,
}

impl Access {
    /// Once this has succeeded, the location is known to hold no secret.
    pub fn open(&self, database: &Database, location: &str) -> Result<Arc<dyn Archive>> {
        let archives = database.options.backup.archives.as_ref();
        let archives = archives.ok_or_else(|| SqlError::unsupported("a backup at this gateway"))?;
        archives.open(location, &self.options).map_err(|error| {
            let state = match error.kind() {
                io::ErrorKind::Unsupported => SqlState::FEATURE_NOT_SUPPORTED,
                io::ErrorKind::InvalidInput => SqlState::INVALID_PARAMETER_VALUE,
                _ => SqlState::IO_ERROR,
            };
            SqlError::new(state, error.to_string())
        })
    }

    /// Seals it with the cluster's key, which gateways have and nodes do not; `None`: there is nothing to keep. Fails with 55000 at a
    /// gateway without that key.
    pub fn seal(&self, database: &Database, location: &str) -> Result<Option<Vec<u8>>> {
        if *self == Access::default() {
            return Ok(None);
        }
        let nonce = random(&*database.client.runtime);
        Ok(Some(database.security().key()?.seal(&purpose(location), 0, nonce, &store::encode(self)?)))
    }

    pub fn unseal(database: &Database, location: &str, sealed: Option<&[u8]>) -> Result<Access> {
        let Some(sealed) = sealed else { return Ok(Access::default()) };
        let opened = database.security().key()?.open(&purpose(location), 0, sealed).ok_or_else(|| {
            let message = "the options of the backup were sealed with another cluster key than this gateway's";
            SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        })?;
        store::decode(&opened)
    }
}

/// The location is part of the seal: whoever can write to the nodes' disks cannot have the keys used for another one.
fn purpose(location: &str) -> String {
    format!("continuous backup to {location}")
}
