//! Where replicas should lie: a pure function from a view of the cluster to the moves that come next. It runs on the leader of the
//! system range and remembers nothing: a move that is under way shows in the descriptor of its range.
//!
//! | a range | move | in this order |
//! |---|---|---|
//! | has more voters than it should | the least wanted one leaves | 1 |
//! | has too few voters that stay and are not dead | the emptiest node gets a replica | 2 |
//! | lies on a node with two replicas more than another | that other gets a replica; then the first row applies | 3 |
//!
//! **Safety rests on none of this.** The view may be stale; the leader of the range checks each move against its own descriptor and
//! against who follows it (`range::membership`). Leaders are placed by `store::leaders`.

use std::collections::BTreeMap;

use base::{NodeId, RangeId};
use serde::{Deserialize, Serialize};

use crate::{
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

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeView {
    pub state: MemberState,
    pub health: Health,
}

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
        self.take_least_wanted(range).map(Step::Off)
    }

    fn repair(&mut self, range: &Descriptor) -> Option<Step> {
        if range.replicas.iter().filter(|node| self.view.keeps(**node)).count() >= self.copies(range) {
            return None;
        }
        // A second voter alone would only add a way to fail.
        if range.replicas.len() == 1 && self.copies(range) > 1 && self.targets(range).count() < 2 {
            return None;
        }
        let target = self.emptiest(range)?;
        Some(self.add(range, target))
    }

    /// Only sound ranges move for the sake of balance. Single copies stay together: spread out, they would be lost with any node.
    fn balance(&mut self, range: &Descriptor) -> Option<Step> {
        let is_live = |node: &NodeId| self.view.health(*node) == Health::Live;
        let is_sound = range.replicas.len() == self.copies(range) && range.replicas.iter().all(is_live);
        let target = self.emptiest(range).filter(|_| is_sound && self.copies(range) > 1)?;
        let fullest = range.replicas.iter().map(|node| self.count(*node)).max()?;
        (fullest >= self.count(target) + 2).then(|| self.add(range, target))
    }

    /// Counts a new replica, and the old one that it will replace.
    fn add(&mut self, range: &Descriptor, node: NodeId) -> Step {
        if range.replicas.len() >= self.copies(range) {
            self.take_least_wanted(range);
        }
        *self.counts.entry(node).or_default() += 1;
        Step::Onto(node)
    }

    fn take_least_wanted(&mut self, range: &Descriptor) -> Option<NodeId> {
        let rank = |node: &NodeId| (!self.view.keeps(*node), self.view.health(*node), self.count(*node), *node);
        let node = range.replicas.iter().copied().max_by_key(rank)?;
        self.counts.entry(node).and_modify(|count| *count -= 1);
        Some(node)
    }

    /// The nodes that could take a replica of this range.
    fn targets(&self, range: &Descriptor) -> impl Iterator<Item = NodeId> {
        let fit = NodeView { state: MemberState::Active, health: Health::Live };
        let able = self.view.nodes.iter().filter(move |(node, view)| **view == fit && !range.is_held_by(**node));
        able.map(|(node, _)| *node)
    }

    fn emptiest(&self, range: &Descriptor) -> Option<NodeId> {
        self.targets(range).min_by_key(|node| self.count(*node))
    }

    fn count(&self, node: NodeId) -> usize {
        self.counts.get(&node).copied().unwrap_or(0)
    }

    fn copies(&self, range: &Descriptor) -> usize {
        copies(range.id, self.staying)
    }
}
