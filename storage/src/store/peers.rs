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
    /// Ticks since the start. Silence is measured in these: a node that was held up itself must not blame the others.
    ticks: u64,
    /// The tick after which each node was last heard.
    heard_in: BTreeMap<NodeId, u64>,
}

impl Peers {
    pub(super) fn heard(&mut self, from: NodeId, host: &Host) {
        self.liveness.heard(from, host.now, silence_max(host));
        self.heard_in.insert(from, self.ticks);
    }

    pub(super) fn tick(&mut self) {
        self.ticks += 1;
    }

    /// Returns true if the node has missed a heartbeat.
    pub(super) fn is_suspect(&self, node: NodeId, host: &Host) -> bool {
        self.silence(node, host) >= overdue(host)
    }

    /// Returns true if nothing has come from the node for as long as a promise lasts.
    pub(super) fn is_silent(&self, node: NodeId, host: &Host) -> bool {
        self.silence(node, host) >= host.options.promise()
    }

    /// Returns true if the node is silent, or says that this one is.
    pub(super) fn is_absent(&self, node: NodeId, host: &Host) -> bool {
        self.is_silent(node, host) || self.heartbeats.get(&node).is_some_and(|heartbeat| heartbeat.misses_receiver)
    }

    fn silence(&self, node: NodeId, host: &Host) -> Duration {
        if node == host.options.node {
            return Duration::ZERO;
        }
        let ticks = self.ticks - self.heard_in.get(&node).copied().unwrap_or(0);
        host.options.tick * u32::try_from(ticks).unwrap_or(u32::MAX)
    }

    /// The median of the other members' disk lags. One whose heartbeat is overdue counts as the slowest: its disk may be why.
    pub(super) fn usual_disk_lag(&self, host: &Host) -> Option<u64> {
        let lag = |node| {
            let is_fresh = self.liveness.echo(node, host.now).is_some_and(|(_, age)| age < overdue(host));
            self.heartbeats.get(&node).filter(|_| is_fresh).map_or(u64::MAX, |heartbeat| heartbeat.disk_lag)
        };
        let mut lags: Vec<u64> = host.others().into_iter().map(lag).collect();
        lags.sort_unstable();
        lags.get(lags.len() / 2).copied()
    }

    pub(super) fn heartbeat(&mut self, from: NodeId, heartbeat: &Heartbeat, now: Monotonic) {
        let echo = heartbeat.echo.map(|(ours, held)| (Monotonic(ours), Duration::from_nanos(held)));
        self.liveness.heartbeat(from, Monotonic(heartbeat.stamp), echo, now);
        let before = self.heartbeats.insert(from, heartbeat.clone());
        if before.is_some_and(|before| before.mark.incarnation != heartbeat.mark.incarnation) {
            self.liveness.restarted(from, now);
        }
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

    /// Returns true if the node, which may be this one, hears and is heard, has a sound disk and is not about to stop.
    pub(super) fn may_lead(&self, node: NodeId, host: &Host) -> bool {
        if node == host.options.node {
            return !host.is_stopping && !host.is_sick;
        }
        let is_willing = |heartbeat: &Heartbeat| !heartbeat.is_stopping && !heartbeat.is_sick;
        self.is_live(node, host) && !self.is_absent(node, host) && self.heartbeats.get(&node).is_none_or(is_willing)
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

    /// Returns true if the node has been alive for `duration`.
    pub(super) fn is_stable(&self, node: NodeId, duration: Duration, host: &Host) -> bool {
        self.liveness.is_stable(node, host.now, silence_max(host), duration)
    }

    pub(super) fn send_heartbeats(&self, introductions: &Introductions, replicas: &Replicas, host: &mut Host) {
        let (ranges, leaders, now) = (replicas.len() as u64, replicas.leaders_len(host), host.now);
        let (mark, votes) = (introductions.mark(), introductions.is_member());
        let members_version = host.members.version;
        let serves = |system: &&Replica| system.serves_until(now, &host.options).is_some();
        let oracle_term = replicas.get(SYSTEM_RANGE).filter(serves).map(Replica::term);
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
                is_sick: host.is_sick,
                disk_lag: host.disk_lag,
                misses_receiver: self.is_silent(node, host),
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

/// The next heartbeat should have come after so long.
fn overdue(host: &Host) -> Duration {
    host.options.tick * (host.options.heartbeat_ticks as u32 + 2)
}

/// A node that has not been heard of for so long is not live.
fn silence_max(host: &Host) -> Duration {
    host.options.election_timeout() * 2
}
