//! Optimistic transactions (Kung and Robinson, 1981): one change of one row, without a lock. The leader checks at the commit that the
//! written keys have no version above the one that was relied on, as it does for every write: locks only make that check pass.
//!
//! They save the request for the lock, and their commit fails with [`Error::Retry`] at the first obstacle: a newer version, somebody to
//! wait for, a second range. So they leave no intent and are in no deadlock. The caller then runs an ordinary transaction.

use base::Timestamp;

use crate::{
    client::{Glance, Isolation, PointReader, Txn, TxnClient},
    command::Key,
    error::{Error, Result, RetryReason},
};

/// Begins a transaction that reads `key` and will write it. The read is not repeated if the transaction has to move forward, so what it
/// shows counts only once that write is committed.
pub async fn begin_change(client: &TxnClient, key: &Key) -> Result<(Txn, Glance)> {
    let (reader, found) = PointReader::begin(client, key).await?;
    let mut txn = client.begin_as(reader.id(), Isolation::Serializable);
    txn.times.begin_at(reader.stamp(), true);
    txn.stats.round_trips += 1;
    txn.stats.range_requests += 1;
    Ok((relying_on(txn, reader.stamp().timestamp), found))
}

/// Begins a transaction that takes all keys which it writes for new, unless it writes them blindly.
pub fn begin_insert(client: &TxnClient) -> Txn {
    relying_on(client.begin(), Timestamp::ZERO)
}

fn relying_on(mut txn: Txn, ts: Timestamp) -> Txn {
    txn.unchanged_since = Some(if txn.client.options.faults.trust_optimism { Timestamp::MAX } else { ts });
    txn
}

/// The error with which an optimistic transaction gives up where another would go on.
pub(super) fn obstacle() -> Error {
    Error::Retry { reason: RetryReason::ConcurrentUpdate, key: None, other: None }
}
