//! Where replicas should lie: a pure function from a view of the cluster to the moves that come next. It runs on the leader of the
//! system range and remembers nothing: a move that is under way shows in the descriptor of its range.
//!
//! | a range | move | in this order |
//! |---|---|---|
//! | has more voters than it should | the least wanted one leaves | 1 |
//! | has too few voters that stay and are not dead | the emptiest of the nodes farthest from them gets a replica | 2 |
//! | could have its copies farther apart; or as far apart, on a node with two replicas fewer | that node gets a replica; then the first row applies | 3 |
//!
//! Distance goes before balance: a zone with one node holds a copy of everything, however many nodes the other zones have. Every
//! move brings copies farther apart, or leaves them so and makes the counts more even; so the moves end.
//!
//! **Safety rests on none of this.** The view may be stale; the leader of the range checks each move against its own descriptor and
//! against who follows it (`range::membership`). Leaders are placed by `store::leaders`.

use std::{cmp::Reverse, collections::BTreeMap};

use base::{NodeId, RangeId};
use serde::{Deserialize, Serialize};

use crate::{
    locality::{Locality, TIERS_MAX},
    members::{COPIES, MemberState},
    range::{Descriptor, Learner, SYSTEM_RANGE},
};

/// Ranges that move at a time, in the whole cluster.
pub const MOVES_MAX: usize = 4;
/// Copies of the system range, where there are so many nodes: every transaction needs it.
const SYSTEM_COPIES: usize = 5;

pub struct View<'a> {
    pub nodes: BTreeMap<NodeId, NodeView>,
    pub ranges: Vec<&'a Descriptor>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeView {
    pub state: MemberState,
    pub health: Health,
    pub locality: Locality,
}

/// How many other copies share a node's first tier, its first two tiers, and so on. The less the better, in that order.
type Crowding = [u8; TIERS_MAX];

/// From better to worse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Health {
    Live,
    /// Silent, or being brought up to date. It keeps its replicas and gets no new ones.
    Suspect,
    /// Silent for `Options::dead_after`.
    Dead,
}

/// An order to the leader of a range, valid in one epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    pub range: RangeId,
    pub epoch: u64,
    pub step: Step,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// The node gets a replica, which votes once it has caught up.
    Onto(NodeId),
    /// The node gives up its replica.
    Off(NodeId),
}

/// The moves to begin now: at most [`MOVES_MAX`], those under way included.
pub fn placement(view: &View<'_>) -> Vec<Move> {
    let mut plan = Plan::new(view);
    // A range without a quorum can change nothing, and must not hold up the others.
    let able = view.ranges.iter().copied().filter(|range| range.has_quorum(|node| view.health(node) == Health::Live));
    let (moving, mut resting): (Vec<&Descriptor>, Vec<&Descriptor>) = able.partition(|range| range.learner.is_some());
    for range in &moving {
        plan.foresee(range);
    }
    let mut moves = Vec::new();
    for rule in [Plan::trim, Plan::repair, Plan::balance] {
        resting.retain(|range| {
            let has_room = moving.len() + moves.len() < MOVES_MAX;
            let step = if has_room { rule(&mut plan, range) } else { None };
            moves.extend(step.map(|step| Move { range: range.id, epoch: range.epoch, step }));
            step.is_none()
        });
    }
    moves
}

/// The number of voters that a range should have among `nodes` that stay. Never two: the loss of either would stop both.
pub fn copies(range: RangeId, nodes: usize) -> usize {
    match nodes {
        SYSTEM_COPIES.. if range == SYSTEM_RANGE => SYSTEM_COPIES,
        COPIES.. => COPIES,
        _ => 1,
    }
}

impl View<'_> {
    fn health(&self, node: NodeId) -> Health {
        self.nodes.get(&node).map_or(Health::Dead, |node| node.health)
    }

    /// Returns true if a replica on this node needs no replacement.
    fn keeps(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|node| node.state.stays() && node.health != Health::Dead)
    }

    /// Copies that are to be replaced do not count.
    fn crowding(&self, node: NodeId, copies: impl Iterator<Item = NodeId>) -> Crowding {
        let locality = |node| self.nodes.get(&node).map(|node| &node.locality);
        let mut crowding = Crowding::default();
        for other in copies.filter(|other| *other != node && self.keeps(*other)) {
            let shared = locality(node).zip(locality(other)).map_or(0, |(a, b)| a.tiers_shared_with(b));
            crowding[..shared].iter_mut().for_each(|count| *count += 1);
        }
        crowding
    }
}

/// The replicas per node as they will be when the moves so far have ended.
struct Plan<'a> {
    view: &'a View<'a>,
    staying: usize,
    counts: BTreeMap<NodeId, usize>,
}

impl<'a> Plan<'a> {
    fn new(view: &'a View<'a>) -> Plan<'a> {
        let mut counts = BTreeMap::new();
        for node in view.ranges.iter().flat_map(|range| &range.replicas) {
            *counts.entry(*node).or_default() += 1;
        }
        Plan { view, staying: view.nodes.values().filter(|node| node.state.stays()).count(), counts }
    }

    fn foresee(&mut self, range: &Descriptor) {
        if let Some(Learner::Joining(node)) = range.learner {
            self.add(range, node);
        }
    }

    fn trim(&mut self, range: &Descriptor) -> Option<Step> {
        let kept = range.replicas.iter().any(|node| self.view.keeps(*node));
        if range.replicas.len() <= self.copies(range) || !kept {
            return None;
        }
        let node = self.least_wanted(range, None)?;
        self.forget(node);
        Some(Step::Off(node))
    }

    fn repair(&mut self, range: &Descriptor) -> Option<Step> {
        if range.replicas.iter().filter(|node| self.view.keeps(**node)).count() >= self.copies(range) {
            return None;
        }
        // A second voter alone would only add a way to fail.
        if range.replicas.len() == 1 && self.copies(range) > 1 && self.targets(range).count() < 2 {
            return None;
        }
        let rank = |node: &NodeId| (self.view.crowding(*node, voters(range, None)), self.count(*node));
        let target = self.targets(range).min_by_key(rank)?;
        Some(self.add(range, target))
    }

    /// Only sound ranges move for the sake of balance. Single copies stay together: spread out, they would be lost with any node.
    fn balance(&mut self, range: &Descriptor) -> Option<Step> {
        let is_live = |node: &NodeId| self.view.health(*node) == Health::Live;
        let is_sound = range.replicas.len() == self.copies(range) && range.replicas.iter().all(is_live);
        if !is_sound || self.copies(range) == 1 {
            return None;
        }
        let gains = self.targets(range).filter_map(|target| Some((self.gain(range, target)?, Reverse(target))));
        let (_, Reverse(target)) = gains.max()?;
        Some(self.add(range, target))
    }

    /// Returns whether a move onto `target` brings the copies farther apart, and by how many replicas the node that it relieves is
    /// fuller; `None` if it is not worth making.
    fn gain(&self, range: &Descriptor, target: NodeId) -> Option<(bool, i64)> {
        let relieved = self.least_wanted(range, Some(target))?;
        let [old, new] = [relieved, target].map(|node| self.view.crowding(node, voters(range, Some(target))));
        let surplus = self.count(relieved) as i64 - self.count(target) as i64;
        (old > new || old == new && surplus >= 2).then_some((old > new, surplus))
    }

    /// Counts a new replica, and the old one that it will replace.
    fn add(&mut self, range: &Descriptor, node: NodeId) -> Step {
        if range.replicas.len() >= self.copies(range)
            && let Some(replaced) = self.least_wanted(range, Some(node))
        {
            self.forget(replaced);
        }
        *self.counts.entry(node).or_default() += 1;
        Step::Onto(node)
    }

    fn forget(&mut self, node: NodeId) {
        self.counts.entry(node).and_modify(|count| *count -= 1);
    }

    /// Returns the voter that is to leave first, once `joining` is one as well.
    fn least_wanted(&self, range: &Descriptor, joining: Option<NodeId>) -> Option<NodeId> {
        let rank = |node: &NodeId| {
            let crowding = self.view.crowding(*node, voters(range, joining));
            (!self.view.keeps(*node), self.view.health(*node), crowding, self.count(*node), *node)
        };
        range.replicas.iter().copied().max_by_key(rank)
    }

    /// The nodes that could take a replica of this range.
    fn targets(&self, range: &Descriptor) -> impl Iterator<Item = NodeId> {
        let is_fit = |view: &NodeView| view.state == MemberState::Active && view.health == Health::Live;
        let able = self.view.nodes.iter().filter(move |(node, view)| is_fit(view) && !range.is_held_by(**node));
        able.map(|(node, _)| *node)
    }

    fn count(&self, node: NodeId) -> usize {
        self.counts.get(&node).copied().unwrap_or(0)
    }

    fn copies(&self, range: &Descriptor) -> usize {
        copies(range.id, self.staying)
    }
}

fn voters(range: &Descriptor, joining: Option<NodeId>) -> impl Iterator<Item = NodeId> {
    range.replicas.iter().copied().chain(joining)
}
