//! What ranges weigh, what nodes carry, and when it is worth moving a range between two of them.
//!
//! ```text
//! bytes        mean              +7 %              +12 %
//! load         mean              +5 %              +15 %
//! of a node ────┼─────────────────┼──────────────────┼─────────────►
//!                 takes any range    is left alone     is relieved
//! ```
//!
//! Only the *excess* above the first mark counts: a cluster is limited by its fullest nodes. A move must lower the excess by more
//! than the gap between the marks, so noise below that gap moves nothing back.
//!
//! Bytes go before load, and load before count: a full disk stops a node, and load only slows it. The first mark of bytes is the
//! room that moves for load have.

use std::collections::BTreeMap;

use base::NodeId;

/// A range with less has no load (requests a minute), or no bytes: it moves by count alone.
const LOAD_MIN: u64 = 20 * 60;
const BYTES_MIN: u64 = 256 << 10;
/// Nodes that differ by so many of the lightest ranges are equal, however small the mean.
const SLACK_RANGES: u64 = 4;

/// Of one range, or the sum over several.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Weight {
    /// Requests a minute.
    pub load: u64,
    pub bytes: u64,
    pub count: u64,
}

/// What each node holds, learners included, and leads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shares(BTreeMap<NodeId, Share>);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Share {
    pub(super) held: Weight,
    pub(super) led: Weight,
}

/// The marks of the drawing above, for bytes, load and count. Counts are exact, so all of them are excess.
#[derive(Default)]
pub(super) struct Band {
    ceilings: [u64; 3],
    margins: [u64; 3],
}

/// The excess of a node with a range on it, in the respects in which that range weighs anything. Ordered by urgency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pressure([u64; 3]);

impl Weight {
    /// The weight of one range with `load` requests a minute.
    pub fn of_range(load: u64, bytes: u64) -> Weight {
        let unless_below = |value, least| if value < least { 0 } else { value };
        Weight { load: unless_below(load, LOAD_MIN), bytes: unless_below(bytes, BYTES_MIN), count: 1 }
    }

    /// What the leader carries beyond the other replicas.
    pub(super) fn of_leading(self) -> Weight {
        Weight { bytes: 0, ..self }
    }

    pub(super) fn plus(self, other: Weight) -> Weight {
        Weight { load: self.load + other.load, bytes: self.bytes + other.bytes, count: self.count + other.count }
    }

    pub(super) fn minus(self, other: Weight) -> Weight {
        let [bytes, load, count] = [0, 1, 2].map(|at| self.parts()[at].saturating_sub(other.parts()[at]));
        Weight { load, bytes, count }
    }

    fn parts(self) -> [u64; 3] {
        [self.bytes, self.load, self.count]
    }
}

impl Shares {
    /// Counts a range.
    pub fn add(&mut self, holders: &[NodeId], leader: Option<NodeId>, weight: Weight) {
        self.change(holders, leader, weight, Weight::plus);
    }

    /// Takes back what [`Shares::add`] has counted.
    pub(super) fn remove(&mut self, holders: &[NodeId], leader: Option<NodeId>, weight: Weight) {
        self.change(holders, leader, weight, Weight::minus);
    }

    pub fn held(&self, node: NodeId) -> Weight {
        self.of(node).held
    }

    pub fn led(&self, node: NodeId) -> Weight {
        self.of(node).led
    }

    pub(super) fn of(&self, node: NodeId) -> Share {
        self.0.get(&node).copied().unwrap_or_default()
    }

    fn change(&mut self, holders: &[NodeId], leader: Option<NodeId>, weight: Weight, by: fn(Weight, Weight) -> Weight) {
        for node in holders {
            let share = self.0.entry(*node).or_default();
            share.held = by(share.held, weight);
            if leader == Some(*node) {
                share.led = by(share.led, weight.of_leading());
            }
        }
    }
}

impl Band {
    /// The band around the mean of these nodes' sums. Unless `weighs`, only counts matter.
    pub(super) fn around(sums: impl Iterator<Item = Weight>, weighs: bool) -> Band {
        let (total, nodes) = sums.fold((Weight::default(), 0), |(total, nodes), sum| (total.plus(sum), nodes + 1));
        let [bytes, load, count] = total.parts().map(|total| total / u64::max(nodes, 1));
        let ceiling = |mark: u64, least: u64| if weighs { mark + least * SLACK_RANGES } else { u64::MAX };
        Band {
            ceilings: [ceiling(bytes + bytes / 100 * 7, BYTES_MIN), ceiling(load + load / 20, LOAD_MIN), 0],
            // Among thousands of replicas on a node, not every split calls for a move.
            margins: [bytes / 20, load / 10, count / 50],
        }
    }

    /// The pressure on a node that carries `sum`, of which `range` is a part.
    pub(super) fn pressure(&self, sum: Weight, range: Weight) -> Pressure {
        let (sum, range) = (sum.parts(), range.parts());
        Pressure([0, 1, 2].map(|at| if range[at] == 0 { 0 } else { sum[at].saturating_sub(self.ceilings[at]) }))
    }

    /// Returns true if a range had better be under the pressure `new` than under `old`: clearly so in one respect, and no worse in
    /// those before it.
    pub(super) fn relieves(&self, Pressure(old): Pressure, Pressure(new): Pressure) -> bool {
        let decisive = (0..3).find(|at| new[*at] > old[*at] || old[*at] > new[*at] + self.margins[*at]);
        decisive.is_some_and(|at| new[at] < old[at])
    }
}

impl Pressure {
    pub(super) fn is_nowhere_above(self, other: Pressure) -> bool {
        self.0.iter().zip(other.0).all(|(ours, theirs)| *ours <= theirs)
    }
}
