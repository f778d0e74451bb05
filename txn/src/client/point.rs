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
    /// Fetches its timestamp and reads the first key: in one request, where one node leads that key and the oracle.
    pub async fn begin(client: &TxnClient, key: &Key) -> Result<(PointReader, Glance)> {
        let (txn, deadline) = (TxnId(client.runtime.random_u128()), client.deadline());
        let is_stale = client.options.faults.stale_point_reads;
        let route = client.cluster.locate(key, deadline).await?;
        let stamped = match is_stale {
            true => Ok(None),
            false => client.send_now(&route, &read(txn, Timestamp::ZERO, key), deadline).await,
        };
        match stamped {
            Ok(Some((stamp, reply))) => return Ok((PointReader { txn, stamp, deadline }, Glance::of(reply))),
            Ok(None) | Err(storage::Error::RangeChanged(_)) => {}
            Err(error) => return Err(error.into()),
        }
        let mut stamp = client.fresh_stamp(deadline).await?;
        if is_stale {
            stamp.timestamp = Timestamp::from_millis(stamp.timestamp.millis().saturating_sub(50));
        }
        let reader = PointReader { txn, stamp, deadline };
        let first = reader.get(client, key).await?;
        Ok((reader, first))
    }

    pub(super) fn id(&self) -> TxnId {
        self.txn
    }

    /// See [`Txn::stamp`](super::Txn::stamp).
    pub fn stamp(&self) -> Stamp {
        self.stamp
    }

    /// Reads another key through the `client` that began this reader.
    pub async fn get(&self, client: &TxnClient, key: &Key) -> Result<Glance> {
        let route = client.cluster.locate(key, self.deadline).await?;
        match client.send(&route, &read(self.txn, self.stamp.timestamp, key), self.deadline).await {
            Ok((reply, _)) => Ok(Glance::of(reply)),
            Err(storage::Error::RangeChanged(_)) => Ok(Glance::Unclear),
            Err(error) => Err(error.into()),
        }
    }
}

impl Glance {
    fn of(reply: ReadReply) -> Glance {
        match reply {
            ReadReply::Values(mut values) if values.len() == 1 => {
                values.pop().flatten().map_or(Glance::Absent, Glance::Value)
            }
            _ => Glance::Unclear,
        }
    }
}

fn read(txn: TxnId, read_ts: Timestamp, key: &Key) -> Command {
    let body = ReadBody::Get { keys: vec![key.clone()] };
    Command::Read(Read { txn, read_ts, protect: true, anywhere: false, known: Vec::new(), body })
}
