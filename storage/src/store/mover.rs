//! Moving replicas. The leader of the system range orders moves; the leader of each range carries them out.
//!
//! ```text
//! system range's leader                       leader of a range              any node
//! placement(view) ────────── Move ──────────► proposes, and ends the move
//!                 ◄──────── MapReport ─────── when a change is applied ── Removed ──► destroys its replica
//! a node has more replicas than the map says ────────── WhatDoYouHold ──────────────►
//!                 ◄──────────────────────────────────── Holding ─────────────────────
//!                 ───────────────────────────────────── Removed ────────────────────► destroys what missed its removal
//! ```
//!
//! Every message may be lost: orders are repeated until the map shows their effect.

use std::collections::BTreeSet;

use base::{NodeId, RangeId};

use crate::{
    error::Result,
    map::ClusterMap,
    members::{Member, MemberState},
    oracle::SystemCommand,
    peer::PeerMessage,
    placement::{Health, Move, NodeView, View, copies, placement},
    range::{
        membership::{self, Action, Standing},
        replica::Replica,
    },
    store::{host::Host, introductions::Introductions, output::Target, peers::Peers, replicas::Replicas},
};

/// The parts of a store that moves need, lent for one call.
pub(super) struct Mover<'a> {
    pub(super) replicas: &'a mut Replicas,
    pub(super) peers: &'a Peers,
    pub(super) introductions: &'a Introductions,
    pub(super) host: &'a mut Host,
}

/// On the leader of the system range.
impl Mover<'_> {
    /// Orders the next moves. Returns true if there are any, or some are under way.
    pub(super) fn order_moves(&mut self) -> bool {
        let Some(map) = self.replicas.cluster_map() else { return false };
        let node = |(node, member): (NodeId, &Member)| {
            let locality = self.peers.locality_of(node, self.host).cloned().unwrap_or_default();
            (node, NodeView { state: member.state, health: self.health(node), locality })
        };
        let view = View { nodes: self.host.members.current().map(node).collect(), ranges: map.descriptors().collect() };
        let moves = placement(&view);
        for order in &moves {
            // To all voters: the map may be wrong about who leads.
            let voters = view.ranges.iter().filter(|range| range.id == order.range).flat_map(|range| &range.replicas);
            self.host.out.messages.extend(voters.map(|voter| (*voter, PeerMessage::Move(*order))));
        }
        !moves.is_empty() || view.ranges.iter().any(|range| range.learner.is_some())
    }

    /// Asks nodes about replicas that the map does not give them, and ends the decommissioning of one that has none left.
    pub(super) fn review_nodes(&mut self) {
        let Some(map) = self.replicas.cluster_map() else { return };
        let (counts, mut emptied) = (map.replica_counts(), None);
        for (node, member) in self.host.members.current() {
            let wanted = counts.get(&node).copied().unwrap_or(0);
            let is_me = node == self.host.options.node;
            let held = if is_me { Some(self.replicas.len() as u64) } else { self.peers.replicas_of(node, self.host) };
            if held.is_some_and(|held| held > wanted) {
                self.host.out.messages.push((node, PeerMessage::WhatDoYouHold));
            } else if member.state == MemberState::Decommissioning && wanted == 0 && !is_me && map.is_complete() {
                emptied = Some(node);
            }
        }
        if let Some(node) = emptied {
            let members = self.host.members.with_state(node, MemberState::Decommissioned);
            self.replicas.propose_system(Target::Nobody, SystemCommand::Members(members), self.host);
        }
    }

    /// Tells a node which of its replicas belong to ranges that have gone on without them.
    pub(super) fn judge_holding(&mut self, node: NodeId, held: &BTreeSet<RangeId>) {
        let ranges = self.replicas.cluster_map().into_iter().flat_map(ClusterMap::descriptors);
        for range in ranges.filter(|range| held.contains(&range.id) && !range.is_held_by(node)) {
            self.host.out.messages.push((node, PeerMessage::Removed { range: range.id, epoch: range.epoch }));
        }
    }

    fn health(&self, node: NodeId) -> Health {
        if self.is_sound(node) && self.peers.locality_of(node, self.host).is_some() {
            Health::Live
        } else if !self.peers.is_live(node, self.host) && self.peers.is_dead(node, self.host) {
            Health::Dead
        } else {
            Health::Suspect
        }
    }
}

/// On the leader of any range.
impl Mover<'_> {
    /// Begins a move, if its range is led here. Returns false if nothing was done.
    pub(super) fn begin(&mut self, order: Move) -> bool {
        let Some(replica) = self.replicas.get(order.range).filter(|replica| replica.is_leader()) else { return false };
        let Some(range) = replica.descriptor().filter(|range| range.epoch == order.epoch) else { return false };
        let (me, copies) = (self.host.options.node, copies(range.id, self.host.members.staying()));
        let action = membership::begin(range, me, order.step, copies, |node| self.standing(replica, node));
        // A leader that has slept has no lease yet: it follows the next copy of the order.
        self.replicas.wake(order.range, self.host);
        let Some(replica) = self.replicas.change(order.range) else { return false };
        let cx = &mut self.host.context();
        match action.filter(|_| replica.may_change(cx.now, cx.options)) {
            Some(Action::Propose(change)) => replica.queue_change(change),
            Some(Action::HandOver(heir)) => replica.transfer_leader(heir, Target::Nobody, cx),
            None => return false,
        }
        true
    }

    /// Ends the moves of the ranges that are led here, as far as it is time.
    pub(super) fn end_moves(&mut self) {
        let is_moving = |replica: &&Replica| {
            replica.descriptor().is_some_and(|range| range.learner.is_some())
                && replica.may_change(self.host.now, &self.host.options)
        };
        let moving: Vec<RangeId> = self.replicas.awake().filter(is_moving).map(Replica::id).collect();
        for range in moving {
            let has_caught_up = self.replicas.change(range).is_some_and(Replica::time_learner);
            let change = self.replicas.get(range).and_then(|replica| {
                membership::end(replica.descriptor()?, has_caught_up, |node| self.standing(replica, node))
            });
            if let Some((change, replica)) = change.zip(self.replicas.change(range)) {
                replica.queue_change(change);
            }
        }
    }

    fn standing(&self, replica: &Replica, node: NodeId) -> Standing {
        let (is_active, follows) = (self.host.members.is_active(node), replica.is_followed_by(node));
        Standing { is_sound: self.is_sound(node), is_active, follows }
    }

    fn is_sound(&self, node: NodeId) -> bool {
        self.peers.is_live(node, self.host) && self.introductions.votes(node)
    }
}

/// On any node.
impl Mover<'_> {
    /// The range had no replica here in `epoch`.
    pub(super) fn removed(&mut self, range: RangeId, epoch: u64) -> Result<()> {
        if !self.introductions.is_news(range, epoch) {
            return Ok(());
        }
        self.replicas.with(range, self.host, |replica, cx| replica.note_removal(epoch, cx))
    }
}
