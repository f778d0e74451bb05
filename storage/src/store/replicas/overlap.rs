//! No two replicas of a node share a key, though a merge makes a range grow into keys where others may lie.
//!
//! | in the keys that an entry absorbs lies | then |
//! |---|---|
//! | an older replica, which is dead | it is destroyed before the entry is applied |
//! | a newer one, of a range that was split off again later | the entry is not appended: its replica gets a snapshot instead |
//! | nothing | nothing may come while the entry is in the log unapplied |
//!
//! So a replica that has such an entry can always apply it.

use base::{RangeId, Span};

use super::Replicas;
use crate::{
    error::{Error, Result},
    map,
    peer::Envelope,
    range::{Descriptor, replica::Replica, tombstone::MERGED},
    store::{host::Host, output::Upcall},
};

impl Replicas {
    /// The replica with the least id above `range`.
    pub(in crate::store) fn next_after(&self, range: RangeId) -> Option<&Replica> {
        self.by_id.range(RangeId(range.0 + 1)..).next().map(|(_, replica)| replica)
    }

    /// The last replica that begins before `key`.
    pub(in crate::store) fn before(&self, key: &bytes::Bytes) -> Option<&Replica> {
        self.get(*self.by_start.range::<bytes::Bytes, _>(..key).next_back()?.1)
    }

    /// The descriptors that overlap `span`, of replicas and of snapshots that are being installed.
    pub(super) fn occupants(&self, span: &Span) -> impl Iterator<Item = &Descriptor> {
        let present = map::around(&self.by_start, span).filter_map(|range| self.get(*range)?.descriptor());
        let arriving = self.unsynced.union(&self.dirty).filter_map(|range| self.get(*range)?.restoring());
        present.chain(arriving).filter(|occupant| occupant.span.overlaps(span))
    }

    /// Returns true if another replica is about to have keys of `range`: by a merge in its log, or as the new half of a split.
    pub(super) fn is_claimed(&self, range: &Descriptor, host: &Host) -> bool {
        let others = self.behind.union(&self.dirty).filter(|other| **other != range.id);
        let is_split_off = |upcall: &Upcall| matches!(upcall, Upcall::Split(split) if split.child.descriptor.span.overlaps(&range.span));
        others
            .filter_map(|other| self.get(*other))
            .flat_map(Replica::claims)
            .any(|claim| claim.span.overlaps(&range.span))
            || host.out.upcalls.iter().any(is_split_off)
    }

    /// Returns true if a message brings an entry that would absorb keys of a newer replica.
    pub(in crate::store) fn is_overtaken(&self, envelope: &Envelope) -> bool {
        let is_news = |index: u64| self.get(envelope.range).is_some_and(|replica| replica.applied_index() < index);
        let mut absorbed = envelope.absorbs.iter().filter(|(index, _)| is_news(*index));
        absorbed.any(|(_, right)| self.occupants(&right.span).any(|occupant| occupant.epoch > right.epoch))
    }

    /// Destroys the replicas of ranges that `newer` shows to be merged away.
    pub(in crate::store) fn evict_superseded(&mut self, newer: &Descriptor, host: &mut Host) -> Result<()> {
        let dead = self.occupants(&newer.span).filter(|occupant| newer.supersedes(occupant));
        self.evict(dead.map(|occupant| occupant.id).collect(), host)
    }

    /// Clears the way for the merges that wait, and applies those whose way is clear. No split may be half announced.
    pub(in crate::store) fn make_room(&mut self, host: &mut Host) -> Result<()> {
        for range in std::mem::take(&mut self.absorbing) {
            let Some(right) = self.get(range).and_then(Replica::awaited) else { continue };
            if let Some(newer) = self.occupants(&right.span).find(|occupant| occupant.epoch > right.epoch) {
                return Err(Error::Corrupt(format!("{range} absorbs {}, whose keys belong to {}", right.id, newer.id)));
            }
            let dead: Vec<RangeId> = self.occupants(&right.span).map(|occupant| occupant.id).collect();
            if !dead.is_empty() {
                self.absorbing.insert(range);
                self.evict(dead, host)?;
            } else if let Some(replica) = self.change(range) {
                replica.absorb(&mut host.context());
            }
        }
        Ok(())
    }

    /// Each is destroyed as soon as no job writes for it.
    fn evict(&mut self, dead: Vec<RangeId>, host: &mut Host) -> Result<()> {
        for range in dead {
            if self.get(range).is_some_and(|replica| !replica.is_merged()) {
                self.with(range, host, |replica, cx| replica.note_removal(MERGED, cx))?;
            }
        }
        Ok(())
    }
}
