//! Where replicas and leaders should lie: a pure function from a view of the cluster to the orders that come next. It runs on the
//! leader of the system range and needs no memory: a move that is under way shows in the descriptor of its range.
//!
//! | a range | order | in this order |
//! |---|---|---|
//! | has more voters than it should | the least wanted one leaves | 1 |
//! | has too few voters that stay and are not dead | the best node gets a replica | 2 |
//! | reaches across a border of the policies | it is split there | 3 |
//! | could lie better | that node gets a replica, in the place of the least wanted one | 4 |
//! | could be led from a better node | that voter takes over | 5 |
//!
//! *Better* is, for a replica: in the locality of its policy; else farther from the other copies; else relieving a node by bytes,
//! by load or by count (`weight`). Each move gains in one of these and loses in none before it, so the moves end. For leaders see
//! `leaders`.
//!
//! The cost of a call does not grow with the cluster: a view holds some of the ranges ([`Survey`] chooses them) and the sums over
//! all, and searches and orders have a budget (`plan`).
//!
//! **Safety rests on none of this.** The view may be stale; the leader of the range checks each move against its own descriptor and
//! against who follows it (`range::membership`).

mod leaders;
mod plan;
mod replicas;
mod survey;
mod weight;

use std::collections::BTreeMap;

use base::{NodeId, RangeId};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use self::plan::{Case, Plan};
pub use self::{
    plan::MOVES_PER_NODE,
    survey::{SAMPLE_EVERY, Sample, Survey},
    weight::{Shares, Weight},
};
use crate::{
    locality::Locality,
    members::{COPIES, MemberState},
    policy::Policies,
    range::{Descriptor, SYSTEM_RANGE, Swap},
    version::Version,
};

/// Copies of the system range, where there are so many nodes: every transaction needs it.
const SYSTEM_COPIES: usize = 5;

pub struct View<'a> {
    pub nodes: &'a BTreeMap<NodeId, NodeView>,
    pub policies: &'a Policies,
    /// What each node holds and leads of all ranges.
    pub shares: &'a Shares,
    pub known: Known,
    /// The ranges to decide on, all that are moving among them. Where a limit is reached, the earlier ones go first.
    pub ranges: Vec<RangeView<'a>>,
}

/// How much of [`View::shares`] can be believed. Nothing is balanced by what is known in part.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Known {
    #[default]
    Nothing,
    Counts,
    Weights,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeView {
    pub state: MemberState,
    pub health: Health,
    pub locality: Locality,
    /// It may be handed leaderships.
    pub may_lead: bool,
}

pub struct RangeView<'a> {
    pub descriptor: &'a Descriptor,
    pub leader: Option<NodeId>,
    pub weight: Weight,
    /// Requests a minute, by the locality of the gateways that send them.
    pub origins: &'a [(Locality, u64)],
    /// What its last [`Order::Add`] was for, until that move has ended.
    pub intent: Option<Intent>,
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

/// What the leader of a range is to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Order {
    Add(Intent),
    Remove(NodeId),
    /// The key begins a new range.
    Split(Bytes),
    /// The voter takes over as the leader.
    Lead(NodeId),
}

/// A new replica, and the one that it is to replace. If the two are not swapped and this is forgotten, the move ends all the same,
/// perhaps without gain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Intent {
    pub onto: NodeId,
    pub off: Option<NodeId>,
}

/// An order to move, valid in one epoch.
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
    /// The incoming node gets a replica, which takes the place of the outgoing voter once it has caught up.
    Replace(Swap),
}

impl Intent {
    pub fn step(self) -> Step {
        self.off.map_or(Step::Onto(self.onto), |outgoing| Step::Replace(Swap { incoming: self.onto, outgoing }))
    }
}

impl Step {
    /// The step as a cluster of this version takes it. Without joint consensus the outgoing voter leaves by a later order.
    pub fn at(self, version: Version) -> Step {
        match self {
            Step::Replace(swap) if version < Version::JOINT_CONSENSUS => Step::Onto(swap.incoming),
            step => step,
        }
    }
}

/// The orders to give now, at most one for each range, with the position of that in [`View::ranges`].
pub fn placement(view: &View<'_>) -> Vec<(usize, Order)> {
    let mut plan = Plan::new(view);
    let cases = view.ranges.iter().map(|range| Case::new(range, view, &plan)).enumerate();
    // A range without a quorum can change nothing, and must not hold up the others.
    let able = cases.filter(|(_, case)| case.descriptor.has_quorum(|node| plan.node(node).is_live()));
    let (moving, mut resting): (Vec<_>, Vec<_>) = able.partition(|(_, case)| case.descriptor.learner.is_some());
    for (_, case) in &moving {
        replicas::foresee(&mut plan, case);
    }
    let rules: [fn(&mut Plan<'_>, &Case<'_>) -> Option<Order>; 6] =
        [replicas::trim, replicas::repair, split, replicas::relocate, replicas::balance, leaders::lead];
    let mut orders = Vec::new();
    for rule in rules {
        plan.draw_bands();
        resting.retain(|(at, case)| {
            let Some(order) = plan.may_order(case).then(|| rule(&mut plan, case)).flatten() else { return true };
            plan.count_order(case);
            orders.push((*at, order));
            false
        });
    }
    orders
}

/// The number of voters that a range has at least, among `nodes` that stay. Never two: the loss of either would stop both.
pub fn copies(range: RangeId, nodes: usize) -> usize {
    match nodes {
        SYSTEM_COPIES.. if range == SYSTEM_RANGE => SYSTEM_COPIES,
        COPIES.. => COPIES,
        _ => 1,
    }
}

/// Splits at the middle one of the borders, so that many take few rounds.
fn split(_: &mut Plan<'_>, case: &Case<'_>) -> Option<Order> {
    case.borders.get(case.borders.len() / 2).map(|key| Order::Split((*key).clone()))
}
