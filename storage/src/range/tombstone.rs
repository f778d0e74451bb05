//! What stays of a replica that was removed from its range.
//!
//! An uninitialised replica votes, as one with an empty log. One that has destroyed its log must not: a voter that missed the move
//! could win an election among the old members with that vote. The tombstone tells the two apart, and is kept for ever.
//!
//! The order of destruction: one write clears the data and puts the tombstone; the engine is flushed; only then is the log removed.
//! A crash leaves the whole replica, or a tombstone and a log that is dropped at the next start.

use std::collections::BTreeMap;

use base::RangeId;
use serde::{Deserialize, Serialize};

use crate::{
    engine::{ColumnFamily, Reader, WriteBatch},
    error::{Error, Result},
    keys,
};

/// The epoch in the tombstone of a range that was merged away: no snapshot is later.
pub const MERGED: u64 = u64::MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tombstone {
    pub range: RangeId,
    /// An epoch in which the range had no replica here. Only a snapshot of a later one brings it back.
    pub epoch: u64,
    /// Term and vote, which a later replica of the range on this node takes over.
    pub term: u64,
    pub vote: u64,
}

impl Tombstone {
    pub fn load_all(reader: &dyn Reader) -> Result<BTreeMap<RangeId, Tombstone>> {
        let span = keys::tombstones();
        let mut tombstones = BTreeMap::new();
        let mut cursor = reader.cursor(ColumnFamily::Meta, &span.start, &span.end)?;
        cursor.seek(&span.start)?;
        while cursor.key().is_some() {
            let tombstone: Tombstone = postcard::from_bytes(cursor.value()).map_err(corrupt)?;
            tombstones.insert(tombstone.range, tombstone);
            cursor.next()?;
        }
        Ok(tombstones)
    }

    pub fn exists(range: RangeId, reader: &dyn Reader) -> Result<bool> {
        Ok(reader.get(ColumnFamily::Meta, &keys::tombstone(range))?.is_some())
    }

    /// Puts the tombstone in the place of the replica's state.
    pub fn put(&self, batch: &mut WriteBatch) -> Result<()> {
        batch.delete(ColumnFamily::Meta, keys::replica_state(self.range));
        batch.put(ColumnFamily::Meta, keys::tombstone(self.range), postcard::to_stdvec(self).map_err(corrupt)?);
        Ok(())
    }
}

fn corrupt(error: postcard::Error) -> Error {
    Error::Corrupt(format!("tombstone of a replica: {error}"))
}
