//! Idle ranges sleep: they are not ticked and send nothing. The idea is CockroachDB's quiescence.
//!
//! | a replica | falls asleep when | wakes when |
//! |---|---|---|
//! | leader | no request has come for `Options::sleep_after`, and every follower has the whole log | a request or a Raft message comes, a follower has woken, a node has restarted |
//! | follower | its leader says so, and both have applied the same log | the same, or the leader's node has gone silent or deaf |
//!
//! **Safety rests on none of this.** To Raft a replica that is not ticked has a slow clock. A sleeping follower refuses votes for
//! longer than the lease needs; the lease of a sleeping leader runs out as any other does. The first request therefore waits for
//! one round of heartbeats, which renews the lease or shows that the leader was deposed.
//!
//! **Lost messages cost time only.** A follower that was not told to sleep campaigns after its timeout, which wakes the others. A
//! router that gets no answer from a leader asks the followers, which wakes them.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use base::{Monotonic, NodeId, RangeId};

use crate::{
    message::{ClientId, Request},
    store::Options,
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

    /// The nodes that lead sleeping ranges, or once did.
    pub(super) fn leaders(&self) -> impl Iterator<Item = NodeId> {
        self.asleep.keys().copied()
    }

    /// Counts the sleeping ranges that `leader` leads.
    pub(super) fn asleep_under(&self, leader: NodeId) -> usize {
        self.asleep.get(&leader).map_or(0, BTreeSet::len)
    }

    /// Marks a replica as active. Returns true if it was asleep.
    pub(super) fn touch(&mut self, range: RangeId, now: Monotonic) -> bool {
        self.awake.insert(range, now).is_none() && self.asleep.values_mut().any(|ranges| ranges.remove(&range))
    }

    /// Forgets a replica that is gone. Requests that are held for it are still returned by `end_renewal`.
    pub(super) fn forget(&mut self, range: RangeId) {
        self.awake.remove(&range);
        for ranges in self.asleep.values_mut() {
            ranges.remove(&range);
        }
    }

    pub(super) fn sleep(&mut self, range: RangeId, leader: NodeId) {
        if self.awake.remove(&range).is_some() {
            self.asleep.entry(leader).or_default().insert(range);
        }
    }

    /// The sleeping ranges whose leader's node is `chosen`.
    pub(super) fn asleep_led_by(&self, chosen: impl Fn(NodeId) -> bool) -> Vec<RangeId> {
        let groups = self.asleep.iter().filter(|(leader, _)| chosen(**leader));
        groups.flat_map(|(_, ranges)| ranges).copied().collect()
    }

    /// The awake ranges that have had no request for `duration` and renew no lease.
    pub(super) fn idle(&self, now: Monotonic, duration: Duration) -> impl Iterator<Item = RangeId> {
        let idle = self.awake.iter().filter(move |(_, active_at)| now.since(**active_at) >= duration);
        idle.map(|(range, _)| *range).filter(|range| !self.renewals.contains_key(range))
    }

    pub(super) fn begin_renewal(&mut self, range: RangeId, now: Monotonic, options: &Options) {
        let until = now + options.tick * RENEWAL_TICKS;
        self.renewals.insert(range, Renewal { until, requests: Vec::new() });
    }

    /// Keeps a request while the lease of its range is renewed and there is room. Otherwise returns it.
    pub(super) fn hold(
        &mut self,
        range: RangeId,
        client: ClientId,
        request: Request,
        options: &Options,
    ) -> Option<Request> {
        match self.renewals.get_mut(&range) {
            Some(renewal) if renewal.requests.len() < options.parked_max => {
                renewal.requests.push((client, request));
                None
            }
            _ => Some(request),
        }
    }

    /// Returns the requests that were held, unless the lease is lacking and may still come.
    pub(super) fn end_renewal(
        &mut self,
        range: RangeId,
        now: Monotonic,
        lacks_lease: impl FnOnce() -> bool,
    ) -> Vec<(ClientId, Request)> {
        if self.renewals.get(&range).is_none_or(|renewal| now < renewal.until && lacks_lease()) {
            return Vec::new();
        }
        self.renewals.remove(&range).map(|renewal| renewal.requests).unwrap_or_default()
    }
}
