//! Idle ranges sleep: they are not ticked and send nothing. The idea is CockroachDB's quiescence.
//!
//! | a replica | falls asleep when | wakes when |
//! |---|---|---|
//! | leader | no request has come for `Options::sleep_after`, and every follower has the whole log | a request or a Raft message comes, a follower has woken, a node has restarted |
//! | follower | its leader says so, and both have applied the same log | the same, or the leader's node has gone silent |
//!
//! **Safety rests on none of this.** To Raft a replica that is not ticked has a slow clock. A sleeping follower refuses votes for
//! longer than the lease needs; the lease of a sleeping leader runs out as any other does. The first request therefore waits for
//! one round of heartbeats, which renews the lease or shows that the leader was deposed.
//!
//! **Lost messages cost time only.** A follower that was not told to sleep campaigns after its timeout, which wakes the others. A
//! router that gets no answer from a leader asks the followers, which wakes them.

use std::collections::{BTreeMap, BTreeSet};

use base::{Monotonic, NodeId, RangeId};

use crate::{
    error::Result,
    message::{ClientId, Request},
    peer::PeerMessage,
    range::{SYSTEM_RANGE, admin, replica::Replica},
    store::Store,
};

/// Ticks for which requests wait for the lease of a leader that has woken.
const RENEWAL_TICKS: u32 = 4;

/// The replicas of a node, divided into those that are awake and those that sleep.
#[derive(Default)]
pub(super) struct Quiescence {
    /// Awake replicas, with the time of their last request or their waking.
    awake: BTreeMap<RangeId, Monotonic>,
    /// Sleeping replicas, by the node that leads them.
    asleep: BTreeMap<NodeId, BTreeSet<RangeId>>,
    renewals: BTreeMap<RangeId, Renewal>,
}

/// Requests that wait for the lease of a leader that has woken.
struct Renewal {
    until: Monotonic,
    requests: Vec<(ClientId, Request)>,
}

impl Quiescence {
    pub(super) fn awake(&self) -> impl Iterator<Item = RangeId> {
        self.awake.keys().copied()
    }

    pub(super) fn is_asleep(&self, range: RangeId) -> bool {
        !self.awake.contains_key(&range)
    }

    /// Counts the sleeping ranges that `leader` leads.
    pub(super) fn asleep_under(&self, leader: NodeId) -> usize {
        self.asleep.get(&leader).map_or(0, BTreeSet::len)
    }

    /// Marks a replica as active. Returns true if it was asleep.
    pub(super) fn touch(&mut self, range: RangeId, now: Monotonic) -> bool {
        self.awake.insert(range, now).is_none() && self.asleep.values_mut().any(|ranges| ranges.remove(&range))
    }

    fn sleep(&mut self, range: RangeId, leader: NodeId) {
        if self.awake.remove(&range).is_some() {
            self.asleep.entry(leader).or_default().insert(range);
        }
    }
}

impl Store {
    /// Keeps a replica awake. One that was asleep wakes the rest of its range.
    pub(super) fn wake(&mut self, range: RangeId) {
        let Some(replica) = self.replicas.get_mut(&range) else { return };
        if !self.quiescence.touch(range, self.clock.now) {
            return;
        }
        self.out.count("ranges_woken");
        if replica.is_leader() {
            replica.renew_lease();
            self.dirty.insert(range);
            let until = self.clock.now + self.options.tick * RENEWAL_TICKS;
            self.quiescence.renewals.insert(range, Renewal { until, requests: Vec::new() });
        } else if let Some(leader) = replica.leader_hint() {
            self.out.messages.push((leader, PeerMessage::Wake { range }));
        }
    }

    /// Wakes the ranges whose leader's node is `chosen`.
    pub(super) fn wake_led_by(&mut self, chosen: impl Fn(&Store, NodeId) -> bool) {
        let groups = self.quiescence.asleep.iter().filter(|(leader, _)| chosen(self, **leader));
        let ranges: Vec<RangeId> = groups.flat_map(|(_, ranges)| ranges).copied().collect();
        ranges.into_iter().for_each(|range| self.wake(range));
    }

    /// Wakes the range of a request. Returns the request unless it has to wait for the lease.
    pub(super) fn admit(&mut self, client: ClientId, request: Request) -> Option<Request> {
        let Some(range) = request.body.range() else { return Some(request) };
        self.wake(range);
        match self.quiescence.renewals.get_mut(&range) {
            Some(renewal) if renewal.requests.len() < self.options.parked_max => {
                renewal.requests.push((client, request));
                None
            }
            _ => Some(request),
        }
    }

    /// Serves the requests that have waited for a lease, once it is there or will not come.
    pub(super) fn end_renewal(&mut self, range: RangeId) -> Result<()> {
        let Some(renewal) = self.quiescence.renewals.get(&range) else { return Ok(()) };
        let now = self.clock.now;
        let lacks_lease = |replica: &Replica| replica.is_leader() && replica.serves_until(now, &self.options).is_none();
        if now < renewal.until && self.replicas.get(&range).is_some_and(lacks_lease) {
            return Ok(());
        }
        let mut waiting = self.quiescence.renewals.remove(&range).into_iter().flat_map(|renewal| renewal.requests);
        waiting.try_for_each(|(client, request)| self.request(client, request))
    }

    /// Wakes the followers of nodes that have gone silent, and puts idle ranges to sleep.
    pub(super) fn tick_quiescence(&mut self) {
        let (me, now, timeout) = (self.options.node, self.clock.now, self.options.election_timeout());
        self.wake_led_by(|store, leader| leader != me && !store.liveness.is_live(leader, now, timeout));
        let Some(sleep_after) = self.options.sleep_after else { return };
        let idle = self.quiescence.awake.iter().filter(|(_, active_at)| now.since(**active_at) >= sleep_after);
        let idle = idle.filter_map(|(range, _)| self.replicas.get(range));
        let tired: Vec<&Replica> = idle.filter(|replica| self.may_sleep(replica)).collect();
        for replica in tired {
            let (range, term, index) = (replica.id(), replica.term(), replica.applied_index());
            let replicas = replica.descriptor().into_iter().flat_map(|descriptor| &descriptor.replicas);
            for follower in replicas.filter(|node| **node != me) {
                self.out.messages.push((*follower, PeerMessage::Sleep { range, term, index }));
            }
            self.quiescence.sleep(range, me);
        }
    }

    /// Returns true for a leader for which housekeeping has nothing left to do.
    fn may_sleep(&self, replica: &Replica) -> bool {
        let (me, range) = (self.options.node, replica.id());
        let Some(descriptor) = replica.descriptor() else { return false };
        let is_to_move = |heir| self.options.spread_leaders && heir != me && self.is_live(heir);
        range != SYSTEM_RANGE
            && replica.serves_until(self.clock.now, &self.options).is_some()
            && replica.is_at_rest()
            && !self.quiescence.renewals.contains_key(&range)
            && descriptor.replicas.iter().all(|node| self.introductions.votes(*node))
            && !admin::preferred_leader(descriptor).is_some_and(is_to_move)
            && self.cluster_map().is_some_and(|map| map.is_known(descriptor, me))
    }

    /// Handles [`PeerMessage::Sleep`]. A follower that lags asks its leader to stay awake.
    pub(super) fn leader_sleeps(&mut self, leader: NodeId, range: RangeId, (term, index): (u64, u64)) {
        let agrees = |replica: &Replica| {
            (replica.leader_hint(), replica.term(), replica.applied_index()) == (Some(leader), term, index)
                && replica.is_at_rest()
        };
        if self.replicas.get(&range).is_some_and(agrees) {
            self.quiescence.sleep(range, leader);
        } else {
            self.out.messages.push((leader, PeerMessage::Wake { range }));
        }
    }
}
