//! The cluster's map: which ranges there are and who leads them, as their leaders reported it. Kept by the system range.
//!
//! It is a hint. The truth about a range is each replica's own descriptor; a request with a stale epoch is answered with
//! that, and whoever asked heals.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound::{Excluded, Included, Unbounded},
};

use base::{NodeId, RangeId, Span};
use bytes::Bytes;

use crate::{
    engine::{ColumnFamily, Reader},
    error::{Error, Result},
    keys,
    range::Descriptor,
};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterMap {
    /// By their first key, which never changes.
    ranges: BTreeMap<Bytes, (Descriptor, Option<NodeId>)>,
    /// Ranges that were merged away. Any other that is not listed may be too new to be.
    merged: BTreeSet<RangeId>,
}

impl ClusterMap {
    /// What the system range holds.
    pub fn load(reader: &dyn Reader) -> Result<ClusterMap> {
        let mut map = ClusterMap::default();
        let span = keys::map_entries();
        let mut cursor = reader.cursor(ColumnFamily::Meta, &span.start, &span.end)?;
        cursor.seek(&span.start)?;
        while cursor.key().is_some() {
            let (descriptor, leader): (Descriptor, NodeId) = postcard::from_bytes(cursor.value())
                .map_err(|error| Error::Corrupt(format!("entry of the cluster's map: {error}")))?;
            map.ranges.insert(descriptor.span.start.clone(), (descriptor, Some(leader)));
            cursor.next()?;
        }
        let span = keys::merged_ranges();
        let mut cursor = reader.cursor(ColumnFamily::Meta, &span.start, &span.end)?;
        cursor.seek(&span.start)?;
        while let Some(key) = cursor.key() {
            let id = key.last_chunk().ok_or_else(|| Error::Corrupt("id of a merged range".into()))?;
            map.merged.insert(RangeId(u64::from_be_bytes(*id)));
            cursor.next()?;
        }
        Ok(map)
    }

    /// Notes a range, unless something newer is known of it. Returns the ranges that it shows to be merged away.
    pub fn put(&mut self, descriptor: Descriptor, leader: Option<NodeId>) -> Vec<RangeId> {
        if self.is_superseded(&descriptor) {
            return Vec::new();
        }
        let start = descriptor.span.start.clone();
        let end = if descriptor.span.end.is_empty() { Unbounded } else { Excluded(descriptor.span.end.clone()) };
        let dead = self.ranges.extract_if((Included(start.clone()), end), |_, (known, _)| descriptor.supersedes(known));
        let dead: Vec<RangeId> = dead.map(|(_, (known, _))| known.id).collect();
        self.merged.extend(&dead);
        let leader = leader.or_else(|| self.ranges.get(&start)?.1);
        self.ranges.insert(start, (descriptor, leader));
        dead
    }

    pub fn is_merged(&self, range: RangeId) -> bool {
        self.merged.contains(&range)
    }

    /// The last range that begins before `key`.
    pub fn before(&self, key: &Bytes) -> Option<&Descriptor> {
        self.ranges.range::<Bytes, _>(..key).next_back().map(|(_, (descriptor, _))| descriptor)
    }

    /// Whether the map already says this, or something newer.
    pub fn is_known(&self, descriptor: &Descriptor, leader: NodeId) -> bool {
        self.ranges.get(&descriptor.span.start).is_some_and(|(known, known_leader)| {
            known.epoch > descriptor.epoch || (known == descriptor && *known_leader == Some(leader))
        })
    }

    /// Whether the map has a later epoch of the range, or of its first key.
    pub fn is_superseded(&self, descriptor: &Descriptor) -> bool {
        let first = Span::point(descriptor.span.start.clone());
        self.is_merged(descriptor.id) || self.overlapping(&first).any(|(known, _)| known.epoch > descriptor.epoch)
    }

    /// All ranges, in key order.
    pub fn descriptors(&self) -> impl Iterator<Item = &Descriptor> {
        self.ranges.values().map(|(descriptor, _)| descriptor)
    }

    /// Returns true if the ranges cover all keys exactly once: no half of a known split is missing.
    pub fn is_complete(&self) -> bool {
        let ends = self.descriptors().map(|descriptor| &descriptor.span.end[..]);
        let starts = self.descriptors().map(|descriptor| &descriptor.span.start[..]);
        !self.ranges.is_empty() && [&[][..]].into_iter().chain(ends).eq(starts.chain([&[][..]]))
    }

    /// The replicas of each node that has any, learners included.
    pub fn replica_counts(&self) -> BTreeMap<NodeId, u64> {
        let mut counts = BTreeMap::new();
        for node in self.descriptors().flat_map(Descriptor::holders) {
            *counts.entry(node).or_default() += 1;
        }
        counts
    }

    /// The ranges that share a key with the span, and their leaders, in key order.
    pub fn overlapping(&self, span: &Span) -> impl Iterator<Item = &(Descriptor, Option<NodeId>)> {
        around(&self.ranges, span).filter(|(descriptor, _)| descriptor.span.overlaps(span))
    }
}

/// The entries, keyed by the first key of a range, that may overlap `span`: the last that begins no later, and those that begin
/// inside.
pub fn around<'m, V>(by_start: &'m BTreeMap<Bytes, V>, span: &Span) -> impl Iterator<Item = &'m V> {
    let before = by_start.range::<[u8], _>((Unbounded, Included(&span.start[..]))).next_back();
    let after = by_start.range::<[u8], _>((Excluded(&span.start[..]), Unbounded));
    before.into_iter().chain(after.take_while(|(start, _)| span.contains(start))).map(|(_, value)| value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(id: u64, epoch: u64, start: &'static str, end: &'static str) -> Descriptor {
        Descriptor { id: RangeId(id), epoch, span: Span::new(start, end), replicas: vec![NodeId(1)], learner: None }
    }

    #[test]
    fn newer_epochs_win_and_lookups_go_on_in_key_order() {
        let mut map = ClusterMap::default();
        map.put(range(2, 1, "a", ""), Some(NodeId(1)));
        map.put(range(2, 2, "a", "m"), None);
        map.put(range(2, 1, "a", ""), Some(NodeId(3)));
        map.put(range(3, 2, "m", ""), None);
        assert!(map.is_known(&range(2, 2, "a", "m"), NodeId(1)));
        assert!(map.is_known(&range(2, 1, "a", ""), NodeId(9)), "something newer is known");
        let ids = |start, end| map.overlapping(&Span::new(start, end)).map(|(d, _)| d.id.0).collect::<Vec<_>>();
        assert_eq!(ids("b", ""), [2, 3]);
        assert_eq!(ids("m", ""), [3]);
        assert_eq!(ids("a", "m"), [2]);
        assert_eq!(ids("l", "n"), [2, 3]);
        assert!(!map.is_complete());
        map.put(range(1, 1, "", "a"), None);
        assert!(map.is_complete());
    }

    #[test]
    fn a_range_that_was_merged_away_does_not_come_back() {
        let mut map = ClusterMap::default();
        for known in [range(2, 3, "a", "f"), range(3, 3, "f", "m"), range(4, 9, "m", "")] {
            map.put(known, None);
        }
        assert_eq!(map.put(range(2, 4, "a", "t"), None), [RangeId(3)], "r4 was split off later");
        map.put(range(2, 5, "a", "c"), None);
        map.put(range(3, 3, "f", "m"), None);
        assert_eq!(map.descriptors().map(|known| known.id.0).collect::<Vec<_>>(), [2, 4]);
    }
}
