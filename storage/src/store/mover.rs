//! Moving replicas. The leader of the system range orders moves; the leader of each range carries them out.
//!
//! ```text
//! system range's leader                       leader of a range              any node
//! placement(view) ────────── Move ──────────► proposes, and ends the move
//!                 ─────── Split, Lead ───────► splits; hands over (`store::leaders`)
//!                 ◄──────── Samples ───────── sizes and requests (`store::demand`)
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
    members::{ClusterId, Member, MemberState},
    oracle::SystemCommand,
    peer::PeerMessage,
    placement::{Health, Move, NodeView, Order, Step, Survey, copies},
    range::{
        SYSTEM_RANGE,
        membership::{self, Action, Standing},
        replica::Replica,
        tombstone::MERGED,
    },
    store::{
        host::Host, introductions::Introductions, leaders::is_heir, output::Target, peers::Peers, replicas::Replicas,
    },
};

/// Each answer to `WhatDoYouHold` costs a walk through the map: so many ranges a second, or one walk.
const JUDGED_MAX: usize = 100_000;

/// The parts of a store that moves need, lent for one call.
pub(super) struct Mover<'a> {
    pub(super) replicas: &'a mut Replicas,
    pub(super) peers: &'a Peers,
    pub(super) introductions: &'a Introductions,
    pub(super) survey: &'a mut Survey,
    pub(super) host: &'a mut Host,
}

/// On the leader of the system range.
impl Mover<'_> {
    /// Gives the cluster its id, if it has none. That also records who has founded it.
    pub(super) fn identify_cluster(&mut self) {
        if self.host.members.cluster_id.is_none() && self.replicas.get(SYSTEM_RANGE).is_some_and(Replica::is_leader) {
            let members = self.host.members.with_cluster_id(ClusterId(self.introductions.incarnation()));
            self.replicas.propose_system(Target::Nobody, SystemCommand::Members(members), self.host);
        }
    }

    /// Runs a round of placement.
    pub(super) fn give_orders(&mut self) {
        let Some(system) = self.replicas.system() else { return };
        let node = |(node, member): (NodeId, &Member)| {
            let locality = self.peers.locality_of(node, self.host).cloned().unwrap_or_default();
            let may_lead = self.host.options.spread_leaders && is_heir(node, self.introductions, self.peers, self.host);
            (node, NodeView { state: member.state, health: self.health(node), locality, may_lead })
        };
        let nodes = self.host.members.current().map(node).collect();
        for (range, order) in self.survey.round(&system.map, &nodes, &system.policies, self.host.now) {
            let moving = |step| PeerMessage::Move(Move { range: range.id, epoch: range.epoch, step });
            let message = match order {
                Order::Add(intent) => moving(intent.step().at(self.host.members.cluster_version.active)),
                Order::Remove(node) => moving(Step::Off(node)),
                Order::Split(key) => PeerMessage::Split { range: range.id, key },
                Order::Lead(heir) => PeerMessage::Lead { range: range.id, heir },
            };
            // To all voters: the map may be wrong about who leads.
            self.host.out.messages.extend(range.replicas.iter().map(|voter| (*voter, message.clone())));
        }
    }

    /// Asks nodes about replicas that the map does not give them, and ends the decommissioning of one that has none left.
    pub(super) fn review_nodes(&mut self) {
        let Some((map, shares)) = self.replicas.cluster_map().zip(self.survey.shares()) else { return };
        let (mut suspects, mut emptied) = (Vec::new(), None);
        for (node, member) in self.host.members.current() {
            let wanted = shares.held(node).count;
            let is_me = node == self.host.options.node;
            let held = if is_me { Some(self.replicas.len() as u64) } else { self.peers.replicas_of(node, self.host) };
            if held.is_some_and(|held| held > wanted) {
                suspects.push(node);
            } else if member.state == MemberState::Decommissioning && wanted == 0 && !is_me {
                emptied = Some(node);
            }
        }
        while suspects.len() > 1 && suspects.len() * self.survey.ranges() > JUDGED_MAX {
            suspects.swap_remove(self.host.rng.below(suspects.len() as u64) as usize);
        }
        self.host.out.messages.extend(suspects.into_iter().map(|node| (node, PeerMessage::WhatDoYouHold)));
        // The survey may be a sweep behind, and this is for ever.
        if let Some(node) = emptied.filter(|node| map.is_complete() && !map.replica_counts().contains_key(node)) {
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
        for range in held.iter().filter(|range| self.replicas.cluster_map().is_some_and(|map| map.is_merged(**range))) {
            self.host.out.messages.push((node, PeerMessage::Removed { range: *range, epoch: MERGED }));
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
        let step = order.step.at(self.host.members.cluster_version.active);
        let action = membership::begin(range, me, step, copies, |node| self.standing(replica, node));
        // A leader that has slept has no lease yet: it follows the next copy of the order.
        self.replicas.wake(order.range, self.host);
        action.is_some_and(|action| self.act(order.range, action))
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
            let action = self.replicas.get(range).and_then(|replica| {
                let standing = |node| self.standing(replica, node);
                membership::end(replica.descriptor()?, self.host.options.node, has_caught_up, standing)
            });
            if let Some(action) = action {
                self.act(range, action);
            }
        }
    }

    /// Returns false if the range takes no change now.
    fn act(&mut self, range: RangeId, action: Action) -> bool {
        let cx = &mut self.host.context();
        let Some(replica) = self.replicas.change(range).filter(|replica| replica.may_change(cx.now, cx.options)) else {
            return false;
        };
        match action {
            Action::Propose(change) => replica.queue_change(change),
            Action::HandOver(heir) => replica.transfer_leader(heir, Target::Nobody, cx),
        }
        true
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
