//! The nodes as they will be when the orders so far have been carried out, and what is left of the budgets of one round.

use std::collections::BTreeMap;

use base::NodeId;
use bytes::Bytes;

use super::{
    Health, Known, NodeView, RangeView, View,
    weight::{Band, Share},
};
use crate::{
    locality::{Locality, TIERS_MAX},
    members::MemberState,
    range::{Descriptor, SYSTEM_RANGE},
};

/// New replicas that a node receives at a time, and that it sends as their ranges' leader.
pub const MOVES_PER_NODE: usize = 4;
/// Orders of one round to one leader, and to all. Each comes back as entries in the log of the system range.
const ORDERS_PER_NODE: usize = 16;
const ORDERS_MAX: usize = 1024;
/// Nodes that the searches of one round look at. Timestamps wait meanwhile.
const LOOKS_MAX: usize = 200_000;

/// Stands for a voter that is no member any more.
static STRANGER: NodeView = NodeView {
    state: MemberState::Decommissioned,
    health: Health::Dead,
    locality: Locality::ANYWHERE,
    may_lead: false,
};

pub(super) struct Plan<'a> {
    /// In the order of their ids.
    nodes: Vec<Node<'a>>,
    stranger: Node<'a>,
    staying: usize,
    pub(super) known: Known,
    pub(super) held: Band,
    pub(super) led: Band,
    orders_left: usize,
    looks_left: usize,
}

pub(super) struct Node<'a> {
    pub(super) id: NodeId,
    pub(super) view: &'a NodeView,
    pub(super) place: Place,
    pub(super) share: Share,
    pub(super) receiving: usize,
    pub(super) sending: usize,
    orders: usize,
}

/// A locality as numbers: two nodes have the same one at `k` if they agree in their tiers up to that.
pub(super) type Place = [u32; TIERS_MAX];

/// A range, with what the policies want of it.
pub(super) struct Case<'a> {
    pub(super) descriptor: &'a Descriptor,
    pub(super) range: &'a RangeView<'a>,
    pub(super) copies: usize,
    pub(super) locality: &'a Locality,
    /// Where it is to be split.
    pub(super) borders: Vec<&'a Bytes>,
}

impl<'a> Plan<'a> {
    pub(super) fn new(view: &View<'a>) -> Plan<'a> {
        let mut numbers = BTreeMap::new();
        let mut node = |id, node: &'a NodeView| {
            let (place, share) = (place_of(&node.locality, &mut numbers), view.shares.of(id));
            Node { id, view: node, place, share, receiving: 0, sending: 0, orders: 0 }
        };
        let nodes: Vec<Node<'a>> = view.nodes.iter().map(|(id, view)| node(*id, view)).collect();
        let mut plan = Plan {
            stranger: node(NodeId(0), &STRANGER),
            staying: nodes.iter().filter(|node| node.view.state.stays()).count(),
            known: view.known,
            held: Band::default(),
            led: Band::default(),
            orders_left: ORDERS_MAX,
            looks_left: LOOKS_MAX,
            nodes,
        };
        plan.draw_bands();
        plan
    }

    /// Takes the means anew: replicas that are about to leave must not raise them.
    pub(super) fn draw_bands(&mut self) {
        let (nodes, weighs) = (self.nodes.iter(), self.known == Known::Weights);
        self.held = Band::around(nodes.clone().filter(|node| node.keeps()).map(|node| node.share.held), weighs);
        self.led = Band::around(nodes.filter(|node| node.may_lead()).map(|node| node.share.led), weighs);
    }

    pub(super) fn node(&self, id: NodeId) -> &Node<'a> {
        self.nodes.binary_search_by_key(&id, |node| node.id).map_or(&self.stranger, |at| &self.nodes[at])
    }

    pub(super) fn change(&mut self, id: Option<NodeId>, change: impl FnOnce(&mut Node<'a>)) {
        if let Some(at) = id.and_then(|id| self.nodes.binary_search_by_key(&id, |node| node.id).ok()) {
            change(&mut self.nodes[at]);
        }
    }

    pub(super) fn may_order(&self, case: &Case<'_>) -> bool {
        self.orders_left > 0 && case.range.leader.is_none_or(|leader| self.node(leader).orders < ORDERS_PER_NODE)
    }

    pub(super) fn count_order(&mut self, case: &Case<'_>) {
        self.orders_left -= 1;
        self.change(case.range.leader, |leader| leader.orders += 1);
    }

    /// Returns true if the range can be sent now, and a search that costs `looks` for each node fits into the round.
    pub(super) fn begin_search(&mut self, case: &Case<'_>, looks: usize) -> bool {
        if case.range.leader.is_some_and(|leader| self.node(leader).sending >= MOVES_PER_NODE) {
            return false;
        }
        if case.ordered().is_some() {
            return true;
        }
        let has_budget = self.looks_left > 0;
        self.looks_left = self.looks_left.saturating_sub(looks * self.nodes.len());
        has_budget
    }

    /// The nodes that could take a replica of the range.
    pub(super) fn takers(&self, range: &Descriptor) -> impl Iterator<Item = &Node<'a>> {
        self.nodes.iter().filter(|node| node.could_take(range))
    }

    /// Those of them that a search looks at.
    pub(super) fn targets(&self, case: &Case<'_>) -> impl Iterator<Item = &Node<'a>> {
        let among = case.ordered().map_or(&self.nodes[..], |node| std::slice::from_ref(self.node(node)));
        among.iter().filter(|node| node.could_take(case.descriptor))
    }
}

impl Node<'_> {
    pub(super) fn is_live(&self) -> bool {
        self.view.health == Health::Live
    }

    /// Returns true if a replica on this node needs no replacement.
    pub(super) fn keeps(&self) -> bool {
        self.view.state.stays() && self.view.health != Health::Dead
    }

    pub(super) fn may_lead(&self) -> bool {
        self.view.may_lead && self.is_fit()
    }

    pub(super) fn is_outside(&self, case: &Case<'_>) -> bool {
        !self.view.locality.lies_in(case.locality)
    }

    fn could_take(&self, range: &Descriptor) -> bool {
        self.is_fit() && !range.is_held_by(self.id)
    }

    fn is_fit(&self) -> bool {
        self.view.state == MemberState::Active && self.is_live()
    }
}

impl<'a> Case<'a> {
    pub(super) fn new(range: &'a RangeView<'a>, view: &View<'a>, plan: &Plan<'_>) -> Case<'a> {
        let (descriptor, policies) = (range.descriptor, view.policies);
        let borders = policies.borders_in(&descriptor.span).filter(|_| descriptor.id != SYSTEM_RANGE).collect();
        let (copies, locality) =
            (policies.copies(descriptor, plan.staying), &policies.at(&descriptor.span.start).locality);
        Case { descriptor, range, copies, locality, borders }
    }

    /// The target of an order that has had no effect yet. It is repeated while it is good, which takes no search.
    fn ordered(&self) -> Option<NodeId> {
        self.range.intent.map(|intent| intent.onto).filter(|node| !self.descriptor.is_held_by(*node))
    }
}

/// `numbers` names each tier within the wider ones. Beyond its last tier a locality goes on with empty ones, so equal localities
/// share all.
fn place_of<'a>(locality: &'a Locality, numbers: &mut BTreeMap<(u32, &'a str), u32>) -> Place {
    let (mut tiers, mut wider) = (locality.tiers(), 0);
    std::array::from_fn(|_| {
        let fresh = numbers.len() as u32 + 1;
        wider = *numbers.entry((wider, tiers.next().unwrap_or_default())).or_insert(fresh);
        wider
    })
}
