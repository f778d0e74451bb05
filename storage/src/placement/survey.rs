//! What the leader of the system range remembers between two rounds of placement, so that no round has to walk the whole map.
//!
//! A round looks at the next [`WINDOW`] ranges of a sweep through the map, and at those that it is *watching*: the ones that had an order
//! or a learner in the round before. Whatever it looks at is counted anew. So the sums per node follow placement's own moves at once,
//! and splits and elections within a sweep. All of it is volatile: a new leader begins with nothing.

use std::{
    collections::BTreeMap,
    ops::Bound::{Excluded, Included, Unbounded},
    time::Duration,
};

use base::{Monotonic, NodeId, Span};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{Intent, Known, NodeView, Order, RangeView, Shares, View, Weight, placement};
use crate::{locality::Locality, map::ClusterMap, policy::Policies, range::Descriptor};

/// How often leaders send a [`Sample`] of each range that is awake.
pub const SAMPLE_EVERY: Duration = Duration::from_secs(5);
/// A range without a sample for so long sleeps; and a survey of this age has heard from all leaders.
const SILENCE: Duration = Duration::from_secs(20);
/// A survey of this age has a sample of each range that is at work: a new leader sends its first after one whole period.
const FIRST_SAMPLES: Duration = Duration::from_secs(12);
/// Ranges of one round.
const WINDOW: usize = 8192;
/// A round may end its searches before its ranges. Each sweep begins them so much further on, a prime.
const STRIDE: usize = 1009;
/// Localities that are kept of a range, the busiest.
const ORIGINS_MAX: usize = 8;
/// Keeps the sums over a million ranges from overflowing, whatever a peer says.
const FIGURE_MAX: u64 = 1 << 40;

/// What a leader tells of a range.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sample {
    /// The range's first key.
    pub start: Bytes,
    pub bytes: u64,
    /// Requests a minute since the last sample, by the locality of the gateways that sent them.
    pub origins: Vec<(Locality, u64)>,
}

#[derive(Default)]
pub struct Survey {
    /// By the first key of the range.
    entries: BTreeMap<Bytes, Entry>,
    shares: Shares,
    known: Known,
    watched: BTreeMap<Bytes, Option<Intent>>,
    /// Where the sweep goes on; empty between two.
    next: Bytes,
    sweeps: usize,
    /// When the first sweep began, and the current one.
    began_at: Option<(Monotonic, Monotonic)>,
}

#[derive(Default)]
struct Entry {
    /// As counted in `Survey::shares`.
    holders: Vec<NodeId>,
    leader: Option<NodeId>,
    weight: Weight,
    /// As sampled; the requests are smoothed.
    bytes: u64,
    origins: Vec<(Locality, u64)>,
    sampled_at: Monotonic,
}

type Mapped = (Descriptor, Option<NodeId>);

impl Survey {
    /// Runs one round of [`placement`].
    pub fn round<'m>(
        &mut self,
        map: &'m ClusterMap,
        nodes: &BTreeMap<NodeId, NodeView>,
        policies: &Policies,
        now: Monotonic,
    ) -> Vec<(&'m Descriptor, Order)> {
        let mut watched = std::mem::take(&mut self.watched);
        // The system range is always looked at, and first.
        watched.entry(Bytes::new()).or_default();
        let find =
            |start: &Bytes| map.overlapping(&Span::point(start.clone())).find(|(range, _)| range.span.start == start);
        let mut ranges: Vec<&Mapped> = watched.keys().filter_map(find).collect();
        ranges
            .extend(self.sweep_on(map, now).into_iter().filter(|(range, _)| !watched.contains_key(&range.span.start)));
        ranges.iter().for_each(|range| self.count(range, now));

        let intent_of = |range: &Descriptor| watched.get(&range.span.start).copied().flatten();
        let views = ranges.iter().map(|(descriptor, leader)| {
            let entry = &self.entries[&descriptor.span.start];
            let intent = intent_of(descriptor);
            RangeView { descriptor, leader: *leader, weight: entry.weight, origins: &entry.origins, intent }
        });
        let view = View { nodes, policies, shares: &self.shares, known: self.known, ranges: views.collect() };
        let orders = placement(&view).into_iter().map(|(at, order)| (&ranges[at].0, order));
        let orders: Vec<(&Descriptor, Order)> =
            orders.filter(|(range, order)| !self.is_hasty(range, order, now)).collect();

        let moving = ranges.iter().filter(|(range, _)| range.learner.is_some());
        self.watched.extend(moving.map(|(range, _)| (range.span.start.clone(), intent_of(range))));
        for (range, order) in &orders {
            let intent = match order {
                Order::Add(intent) => Some(*intent),
                Order::Remove(_) => intent_of(range),
                Order::Split(_) | Order::Lead(_) => None,
            };
            self.watched.insert(range.span.start.clone(), intent);
        }
        orders
    }

    /// Takes up a sample. A new one counts for a quarter, so a burst of a few seconds moves nothing.
    pub fn sampled(&mut self, sample: Sample, now: Monotonic) {
        let entry = self.entries.entry(sample.start).or_default();
        let mut origins: BTreeMap<Locality, u64> = BTreeMap::new();
        let old = entry.origins.drain(..).map(|(origin, requests)| (origin, requests * 3 / 4));
        for (origin, requests) in old.chain(sample.origins.into_iter().map(|(origin, new)| (origin, new / 4))) {
            let sum = origins.entry(origin).or_default();
            *sum = FIGURE_MAX.min(*sum + requests);
        }
        entry.origins.extend(origins.into_iter().filter(|(_, requests)| *requests > 0));
        entry.origins.sort_by_key(|(_, requests)| std::cmp::Reverse(*requests));
        if entry.origins.len() > ORIGINS_MAX {
            // The rest is load from nowhere in particular.
            let rest = entry.origins.drain(ORIGINS_MAX..).map(|(_, requests)| requests).sum();
            entry.origins.push((Locality::ANYWHERE, FIGURE_MAX.min(rest)));
        }
        (entry.bytes, entry.sampled_at) = (sample.bytes.min(FIGURE_MAX), now);
    }

    /// Returns true if the next round should come soon: ranges are moving, or a sweep has not ended.
    pub fn is_busy(&self) -> bool {
        !self.watched.is_empty() || !self.next.is_empty()
    }

    /// What each node holds and leads, once a sweep has ended.
    pub fn shares(&self) -> Option<&Shares> {
        (self.known >= Known::Counts).then_some(&self.shares)
    }

    /// The number of ranges, as far as they have been seen.
    pub fn ranges(&self) -> usize {
        self.entries.len()
    }

    /// Returns true for a change of leader before a new survey can have heard where the range's work comes from.
    fn is_hasty(&self, range: &Descriptor, order: &Order, now: Monotonic) -> bool {
        matches!(order, Order::Lead(_))
            && self.began_at.is_some_and(|(first_at, _)| now.since(first_at) < FIRST_SAMPLES)
            && self.entries[&range.span.start].sampled_at == Monotonic::default()
    }

    /// Returns the next ranges of the sweep, and forgets those between them that the map has no more.
    fn sweep_on<'m>(&mut self, map: &'m ClusterMap, now: Monotonic) -> Vec<&'m Mapped> {
        let (first_at, sweep_at) = self.began_at.get_or_insert((now, now));
        if self.next.is_empty() {
            *sweep_at = now;
        }
        let rest = Span::new(std::mem::take(&mut self.next), Bytes::new());
        let mut window: Vec<&Mapped> = map.overlapping(&rest).take(WINDOW + 1).collect();
        let end = window.drain(WINDOW.min(window.len())..).next().map(|(range, _)| range.span.start.clone());
        let passed = self.entries.range::<Bytes, _>((Included(&rest.start), end.as_ref().map_or(Unbounded, Excluded)));
        let is_gone = |start: &&Bytes| window.binary_search_by_key(start, |(range, _)| &range.span.start).is_err();
        let gone: Vec<Bytes> = passed.map(|(start, _)| start).filter(is_gone).cloned().collect();
        for entry in gone.iter().filter_map(|start| self.entries.remove(start)) {
            self.shares.remove(&entry.holders, entry.leader, entry.weight);
        }
        let turn = (self.sweeps * STRIDE).checked_rem(window.len()).unwrap_or(0);
        window.rotate_left(turn);
        match end {
            Some(end) => self.next = end,
            None => {
                self.known = if sweep_at.since(*first_at) >= SILENCE { Known::Weights } else { Known::Counts };
                self.sweeps += 1;
            }
        }
        window
    }

    /// Brings the sums up to date with one range.
    fn count(&mut self, (range, leader): &Mapped, now: Monotonic) {
        let entry = self.entries.entry(range.span.start.clone()).or_default();
        if now.since(entry.sampled_at) >= SILENCE {
            entry.origins = Vec::new();
        }
        let weight = Weight::of_range(entry.origins.iter().map(|(_, requests)| requests).sum(), entry.bytes);
        if (entry.leader, entry.weight) != (*leader, weight) || !range.holders().eq(entry.holders.iter().copied()) {
            self.shares.remove(&entry.holders, entry.leader, entry.weight);
            (entry.holders, entry.leader, entry.weight) = (range.holders().collect(), *leader, weight);
            self.shares.add(&entry.holders, entry.leader, entry.weight);
        }
    }
}
