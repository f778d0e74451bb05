//! What the router believes about ranges.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound::{Excluded, Included, Unbounded},
    sync::Arc,
};

use base::{NodeId, RangeId};
use bytes::Bytes;

use crate::{cluster::Route, map, range::Descriptor};

/// Descriptors by their first key, never overlapping, and the presumed leaders of ranges.
pub struct RangeCache {
    ranges: BTreeMap<Bytes, Arc<Descriptor>>,
    leaders: BTreeMap<RangeId, NodeId>,
    /// Nodes that left a request unanswered which another then served, and have said nothing since.
    silent: BTreeSet<NodeId>,
    ranges_max: usize,
    /// Where eviction goes on: it circles over the keys.
    hand: Bytes,
}

impl RangeCache {
    pub fn new(ranges_max: usize) -> RangeCache {
        RangeCache {
            ranges: BTreeMap::new(),
            leaders: BTreeMap::new(),
            silent: BTreeSet::new(),
            ranges_max,
            hand: Bytes::new(),
        }
    }

    pub fn route(&self, key: &[u8]) -> Option<Route> {
        let (_, descriptor) = self.ranges.range::<[u8], _>((Unbounded, Included(key))).next_back()?;
        descriptor.span.contains(key).then(|| self.route_to(descriptor.clone()))
    }

    pub fn route_to(&self, descriptor: Arc<Descriptor>) -> Route {
        let leader = self.leader(descriptor.id);
        Route { descriptor, leader }
    }

    pub fn leader(&self, range: RangeId) -> Option<NodeId> {
        self.leaders.get(&range).copied()
    }

    pub fn set_leader(&mut self, range: RangeId, leader: Option<NodeId>) {
        match leader {
            Some(leader) => {
                self.leaders.insert(range, leader);
            }
            None => {
                self.leaders.remove(&range);
            }
        }
    }

    pub fn is_silent(&self, node: NodeId) -> bool {
        self.silent.contains(&node)
    }

    pub fn set_silent(&mut self, node: NodeId, is_silent: bool) {
        if is_silent {
            self.silent.insert(node);
        } else {
            self.silent.remove(&node);
        }
    }

    /// Takes up a descriptor and drops all that overlap it; unless one of those is newer. (A range that comes out of others
    /// has a greater epoch than they had, so epochs can be compared wherever ranges overlap.)
    pub fn insert(&mut self, descriptor: Descriptor) {
        let overlapping: Vec<Bytes> = self.overlapping(&descriptor).map(|known| known.span.start.clone()).collect();
        if self.overlapping(&descriptor).any(|known| known.epoch > descriptor.epoch) {
            return;
        }
        for start in overlapping {
            self.ranges.remove(&start);
        }
        self.ranges.insert(descriptor.span.start.clone(), Arc::new(descriptor));
        if self.ranges.len() > self.ranges_max {
            self.evict();
        }
    }

    fn overlapping(&self, descriptor: &Descriptor) -> impl Iterator<Item = &Arc<Descriptor>> {
        map::around(&self.ranges, &descriptor.span).filter(|known| known.span.overlaps(&descriptor.span))
    }

    pub fn remove(&mut self, range: RangeId) {
        self.ranges.retain(|_, descriptor| descriptor.id != range);
    }

    fn evict(&mut self) {
        let next = self.ranges.range::<[u8], _>((Excluded(&self.hand[..]), Unbounded)).next();
        let victim = next.or_else(|| self.ranges.first_key_value()).map(|(start, _)| start.clone());
        if let Some(descriptor) = victim.and_then(|start| self.ranges.remove(&start)) {
            self.leaders.remove(&descriptor.id);
            self.hand = descriptor.span.start.clone();
        }
    }
}
