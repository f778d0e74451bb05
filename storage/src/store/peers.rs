//! The other nodes as this one sees them: heartbeats, and who is alive. All of it is a hint.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use base::{Monotonic, NodeId};

use crate::{
    cluster::PeerView,
    liveness::Liveness,
    locality::Locality,
    peer::{Heartbeat, PeerMessage},
    range::{SYSTEM_RANGE, replica::Replica},
    store::{events::EventKind, host::Host, introductions::Introductions, replicas::Replicas},
};

#[derive(Default)]
pub(super) struct Peers {
    liveness: Liveness,
    /// Whether the start has been noted as an event.
    started: bool,
    /// The other nodes that were alive at the last look.
    live: BTreeSet<NodeId>,
    /// The last one of each node.
    heartbeats: BTreeMap<NodeId, Heartbeat>,
}

impl Peers {
    pub(super) fn heard(&mut self, from: NodeId, host: &Host) {
        self.liveness.heard(from, host.now, silence_max(host));
    }

    pub(super) fn heartbeat(&mut self, from: NodeId, heartbeat: &Heartbeat, now: Monotonic) {
        let echo = heartbeat.echo.map(|(ours, held)| (Monotonic(ours), Duration::from_nanos(held)));
        self.liveness.heartbeat(from, Monotonic(heartbeat.stamp), echo, now);
        self.heartbeats.insert(from, heartbeat.clone());
    }

    /// The number of replicas that a live node has.
    pub(super) fn replicas_of(&self, node: NodeId, host: &Host) -> Option<u64> {
        self.heartbeats.get(&node).map(|heartbeat| heartbeat.ranges).filter(|_| self.is_live(node, host))
    }

    /// Returns where a node stands, if it has said so since this one started.
    pub(super) fn locality_of<'a>(&'a self, node: NodeId, host: &'a Host) -> Option<&'a Locality> {
        let own = (node == host.options.node).then_some(&host.options.locality);
        own.or_else(|| Some(&self.heartbeats.get(&node)?.locality))
    }

    /// Returns true if the node is alive and not about to stop.
    pub(super) fn may_lead(&self, node: NodeId, host: &Host) -> bool {
        self.is_live(node, host) && !self.heartbeats.get(&node).is_some_and(|heartbeat| heartbeat.is_stopping)
    }

    /// Returns true if this node has listened for `Options::dead_after`, and heard nothing of the other.
    pub(super) fn is_dead(&self, node: NodeId, host: &Host) -> bool {
        let patience = host.options.dead_after;
        host.now.since(host.opened_at) >= patience && !self.liveness.is_live(node, host.now, patience)
    }

    /// Whether the node was heard of lately; a hint.
    pub(super) fn is_live(&self, node: NodeId, host: &Host) -> bool {
        node == host.options.node || self.liveness.is_live(node, host.now, silence_max(host))
    }

    pub(super) fn is_heard_within(&self, node: NodeId, now: Monotonic, timeout: Duration) -> bool {
        self.liveness.is_live(node, now, timeout)
    }

    /// Returns true if the node has been alive for `duration`.
    pub(super) fn is_stable(&self, node: NodeId, duration: Duration, host: &Host) -> bool {
        self.liveness.is_stable(node, host.now, silence_max(host), duration)
    }

    pub(super) fn send_heartbeats(&self, introductions: &Introductions, replicas: &Replicas, host: &mut Host) {
        let (ranges, leaders, now) = (replicas.len() as u64, replicas.leaders_len(host), host.now);
        let (mark, votes) = (introductions.mark(), introductions.is_member());
        let members_version = host.members.version;
        let oracle_term = replicas.get(SYSTEM_RANGE).filter(|system| system.is_leader()).map(Replica::term);
        for node in host.others() {
            let echo = self.liveness.echo(node, now).map(|(stamp, held)| (stamp.0, held.as_nanos() as u64));
            let (stamp, locality, is_stopping) = (now.0, host.options.locality.clone(), host.is_stopping);
            let heartbeat = Heartbeat {
                ranges,
                leaders,
                stamp,
                mark,
                votes,
                echo,
                members_version,
                oracle_term,
                locality,
                is_stopping,
            };
            host.out.messages.push((node, PeerMessage::Heartbeat(heartbeat)));
        }
    }

    /// Sends the list of members to those that are silent: they may not know this node yet.
    pub(super) fn recall_silent(&self, host: &mut Host) {
        for node in host.others() {
            if host.members.version > 0 && !self.is_live(node, host) {
                host.out.messages.push((node, PeerMessage::Members(host.members.clone())));
            }
        }
    }

    /// For people: who has come or gone.
    pub(super) fn look_around(&mut self, host: &mut Host) {
        if std::mem::replace(&mut self.started, true) {
            let live: BTreeSet<NodeId> = host.others().into_iter().filter(|node| self.is_live(*node, host)).collect();
            let before = std::mem::replace(&mut self.live, live.clone());
            for node in before.symmetric_difference(&live) {
                let kind = if live.contains(node) { EventKind::PeerUp } else { EventKind::PeerDown };
                host.note(kind, None, Some(*node));
            }
        } else {
            host.note(EventKind::NodeStarted, None, None);
        }
    }

    pub(super) fn views(&self, host: &Host) -> Vec<PeerView> {
        let others = host.others();
        let view = |node: &NodeId| PeerView {
            node: *node,
            live: self.is_live(*node, host),
            round_trip_micros: self.liveness.round_trip(*node).map(|took| took.as_micros() as u64),
        };
        others.iter().map(view).collect()
    }
}

/// A node that has not been heard of for so long is not live.
fn silence_max(host: &Host) -> Duration {
    host.options.election_timeout() * 2
}
