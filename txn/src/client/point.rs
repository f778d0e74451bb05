//! Transactions that read a key or two and do nothing else. They are plain reads at one fresh timestamp, as those of a [`Txn`](super::Txn)
//! that commits without a write; but nothing is remembered of them here, as nothing will have to be refreshed.

use base::{Monotonic, Timestamp, TxnId};
use bytes::Bytes;
use storage::Stamp;

use crate::{
    client::TxnClient,
    command::{Command, Key, Read, ReadBody, ReadReply},
    error::Result,
};

/// Such a transaction. It needs no end.
#[derive(Debug)]
pub struct PointReader {
    txn: TxnId,
    stamp: Stamp,
    deadline: Monotonic,
}

/// What one request has shown of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Glance {
    Value(Bytes),
    Absent,
    /// Somebody is in the way, or the range has changed: a whole transaction must find out.
    Unclear,
}

impl PointReader {
    /// Fetches its timestamp.
    pub async fn begin(client: &TxnClient) -> Result<PointReader> {
        let deadline = client.deadline();
        let mut stamp = client.fresh_stamp(deadline).await?;
        if client.options.faults.stale_point_reads {
            stamp.timestamp = Timestamp::from_millis(stamp.timestamp.millis().saturating_sub(50));
        }
        Ok(PointReader { txn: TxnId(client.runtime.random_u128()), stamp, deadline })
    }

    /// See [`Txn::stamp`](super::Txn::stamp).
    pub fn stamp(&self) -> Stamp {
        self.stamp
    }

    /// Reads a key through the `client` that began this reader.
    pub async fn get(&self, client: &TxnClient, key: &Key) -> Result<Glance> {
        let route = client.cluster.locate(key, self.deadline).await?;
        let (txn, read_ts, body) = (self.txn, self.stamp.timestamp, ReadBody::Get { keys: vec![key.clone()] });
        let read = Command::Read(Read { txn, read_ts, protect: true, anywhere: false, known: Vec::new(), body });
        Ok(match client.send(&route, &read, self.deadline).await {
            Ok((ReadReply::Values(mut values), _)) if values.len() == 1 => {
                values.pop().flatten().map_or(Glance::Absent, Glance::Value)
            }
            Ok(_) | Err(storage::Error::RangeChanged(_)) => Glance::Unclear,
            Err(error) => return Err(error.into()),
        })
    }
}
