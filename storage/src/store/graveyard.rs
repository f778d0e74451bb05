//! The tombstones of a node, and the destruction of replicas in the order that [`crate::range::tombstone`] describes.

use std::collections::BTreeMap;

use base::{RangeId, Span};

use crate::{
    engine::{Reader, WriteBatch},
    error::Result,
    keys,
    log::{HardState, LogRecord, LogState},
    range::tombstone::Tombstone,
    store::host::Host,
};

pub(super) struct Graveyard {
    tombstones: BTreeMap<RangeId, Tombstone>,
    /// Tombstones that are not durable yet, with the flush that will make them so. Their ranges get no new replica meanwhile.
    unflushed: BTreeMap<RangeId, Option<u64>>,
}

impl Graveyard {
    pub(super) fn load(reader: &dyn Reader) -> Result<Graveyard> {
        Ok(Graveyard { tombstones: Tombstone::load_all(reader)?, unflushed: BTreeMap::new() })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.tombstones.is_empty()
    }

    /// The epoch of the last removal of the range from this node.
    pub(super) fn epoch(&self, range: RangeId) -> Option<u64> {
        self.tombstones.get(&range).map(|tombstone| tombstone.epoch)
    }

    pub(super) fn is_burying(&self, range: RangeId) -> bool {
        self.unflushed.contains_key(&range)
    }

    /// Gives the log of a new replica the term and the vote of the old one, unless it has gone beyond them.
    pub(super) fn bequeath(&self, range: RangeId, log: &mut LogState) {
        if let Some(Tombstone { term, vote, .. }) = self.tombstones.get(&range).copied()
            && log.hard_state.term < term
        {
            log.hard_state = HardState { term, vote, ..log.hard_state };
        }
    }

    /// Replaces a replica, and its data in `span`, by a tombstone.
    pub(super) fn bury(&mut self, mut tombstone: Tombstone, span: Option<&Span>, host: &mut Host) -> Result<()> {
        tombstone.epoch = tombstone.epoch.max(self.epoch(tombstone.range).unwrap_or(0));
        let mut batch = WriteBatch::default();
        if let Some(span) = span {
            keys::clear(span, &mut batch);
        }
        tombstone.put(&mut batch)?;
        host.engine.write(&batch)?;
        host.out.flush_wanted = true;
        self.tombstones.insert(tombstone.range, tombstone);
        self.unflushed.insert(tombstone.range, None);
        Ok(())
    }

    /// The flush with this number will cover the tombstones that are in the engine now.
    pub(super) fn flush_asked(&mut self, sequence: u64) {
        for flush in self.unflushed.values_mut() {
            flush.get_or_insert(sequence);
        }
    }

    /// Removes the logs whose tombstones have become durable.
    pub(super) fn flushed(&mut self, flushed: u64, host: &mut Host) {
        let durable = self.unflushed.extract_if(.., |_, flush| flush.is_some_and(|flush| flush <= flushed));
        host.out.log.extend(durable.map(|(range, _)| LogRecord::Remove { range }));
    }
}
