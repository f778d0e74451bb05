//! Records of the cluster that are changed outside of the sessions' transactions: slots, holds, continuous backups.

use std::slice;

use base::Timestamp;
use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};
use txn::{Isolation, LockMode, WaitPolicy};

use super::{Database, database::retrying};
use crate::{catalog::store, error::Result};

/// Changes one record in a transaction of its own. `edit` is told the oracle's time, and may be called again, also after its change
/// was committed.
pub async fn update<R: Clone + PartialEq + Serialize + DeserializeOwned, T>(
    database: &Database,
    key: Bytes,
    edit: impl Fn(&mut Option<R>, Timestamp) -> Result<T>,
) -> Result<T> {
    let attempt = || async {
        let mut txn = database.client.begin_with(Isolation::ReadCommitted);
        txn.set_lock_timeout(Some(database.client.options.operation_timeout));
        let locked = txn.lock_latest(slice::from_ref(&key), LockMode::Update, WaitPolicy::Wait).await?;
        let found = locked.into_iter().next().and_then(|row| row.value);
        let before: Option<R> = found.map(|value| store::decode(&value)).transpose()?;
        let mut record = before.clone();
        let result = edit(&mut record, txn.stamp().await?.timestamp)?;
        match record {
            same if same == before => {}
            Some(record) => txn.put(key.clone(), store::encode(&record)?)?,
            None => txn.delete(key.clone(), false)?,
        }
        txn.commit().await?;
        Ok(result)
    };
    retrying(database, attempt).await
}
