//! What this node tells placement about the ranges that it leads: their sizes, and how many requests come from where.
//!
//! Ranges that are awake are sampled every [`SAMPLE_EVERY`]. Sleeping ones do not change: they are told to each new leader of the
//! system range, a slice at a time and without being woken.
//!
//! Where nodes serve SQL themselves, a range may have a *home*: the node whose SQL sends most of its requests.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use base::{Monotonic, NodeId, RangeId};

use crate::{
    error::Result,
    locality::Locality,
    message::ClientId,
    peer::PeerMessage,
    placement::{SAMPLE_EVERY, Sample},
    range::{SYSTEM_RANGE, admin, replica::Replica},
    store::{host::Host, replicas::Replicas},
};

/// Replicas of one slice, and samples of one message.
const SLICE: usize = 1024;
/// After so long all ranges are told again: a message may have been lost.
const RETELL_AFTER: Duration = Duration::from_secs(600);
/// Requests of one period with which a node can be a range's home, and the share of all that it takes, in per cent.
const HOME_REQUESTS_MIN: u64 = 100;
const HOME_PERCENT: u64 = 70;

pub(super) struct Demand {
    /// Where the gateways stand that have said so.
    origins: BTreeMap<ClientId, Locality>,
    requests: BTreeMap<(RangeId, ClientId), u64>,
    counted_since: Monotonic,
    telling: Option<Telling>,
    /// As of the last period, with whether it was the same in the one before.
    homes: BTreeMap<RangeId, (NodeId, bool)>,
}

/// A pass over all replicas for one leader of the system range.
struct Telling {
    oracle: (u64, NodeId),
    began_at: Monotonic,
    /// `None`: it has ended.
    next: Option<RangeId>,
}

impl Demand {
    pub(super) fn new(now: Monotonic) -> Demand {
        let (origins, requests, homes) = Default::default();
        Demand { origins, requests, counted_since: now, telling: None, homes }
    }

    pub(super) fn locate(&mut self, client: ClientId, locality: Locality) {
        self.origins.insert(client, locality);
    }

    pub(super) fn forget(&mut self, client: ClientId) {
        self.origins.remove(&client);
    }

    pub(super) fn count(&mut self, range: RangeId, client: ClientId, requests: u32) {
        *self.requests.entry((range, client)).or_default() += u64::from(requests);
    }

    /// Returns true if the SQL of any node is a client of this one.
    pub(super) fn serves_nodes(&self) -> bool {
        self.origins.values().any(|origin| origin.node().is_some())
    }

    /// The home of a range in the last period.
    pub(super) fn home(&self, range: RangeId) -> Option<NodeId> {
        self.homes.get(&range).map(|(node, _)| *node)
    }

    /// The home of a range in the last two periods.
    pub(super) fn lasting_home(&self, range: RangeId) -> Option<NodeId> {
        self.homes.get(&range).and_then(|(node, has_lasted)| has_lasted.then_some(*node))
    }

    /// Sends samples, if it is time.
    pub(super) fn report(&mut self, replicas: &Replicas, host: &mut Host) -> Result<()> {
        if host.now.since(self.counted_since) < SAMPLE_EVERY {
            return Ok(());
        }
        let mut ranges: BTreeSet<RangeId> = self.requests.keys().map(|(range, _)| *range).collect();
        let homes = ranges.iter().filter_map(|range| Some((*range, self.find_home(*range)?)));
        self.homes = homes.map(|(range, node)| (range, (node, self.home(range) == Some(node)))).collect();
        if let Some(oracle) = replicas.oracle_hint(host) {
            ranges.extend(replicas.awake_ids());
            ranges.extend(self.next_slice((replicas.oracle_term(), oracle), replicas, host.now));
            let led = ranges.into_iter().filter(|range| *range != SYSTEM_RANGE).filter_map(|range| replicas.get(range));
            let samples: Vec<Sample> =
                led.filter_map(|replica| self.sample(replica, host).transpose()).collect::<Result<_>>()?;
            host.out.messages.extend(samples.chunks(SLICE).map(|chunk| (oracle, PeerMessage::Samples(chunk.to_vec()))));
        }
        self.requests.clear();
        self.counted_since = host.now;
        Ok(())
    }

    /// The requests of this period by their origin.
    fn by_origin(&self, range: RangeId) -> BTreeMap<Locality, u64> {
        let mut origins: BTreeMap<Locality, u64> = BTreeMap::new();
        for ((_, client), requests) in self.requests.range((range, ClientId(0))..=(range, ClientId(u64::MAX))) {
            *origins.entry(self.origins.get(client).cloned().unwrap_or_default()).or_default() += requests;
        }
        origins
    }

    fn find_home(&self, range: RangeId) -> Option<NodeId> {
        let origins = self.by_origin(range);
        let least = HOME_REQUESTS_MIN.max(origins.values().sum::<u64>() * HOME_PERCENT / 100);
        origins.iter().find(|(_, requests)| **requests >= least)?.0.node()
    }

    fn next_slice(&mut self, oracle: (u64, NodeId), replicas: &Replicas, now: Monotonic) -> Vec<RangeId> {
        self.telling.take_if(|telling| telling.oracle != oracle || now.since(telling.began_at) >= RETELL_AFTER);
        let telling = self.telling.get_or_insert(Telling { oracle, began_at: now, next: Some(SYSTEM_RANGE) });
        let mut rest = telling.next.into_iter().flat_map(|next| replicas.ids_from(next));
        let slice = rest.by_ref().take(SLICE).collect();
        telling.next = rest.next();
        slice
    }

    /// A leader that has not seen all requests of the period says nothing: its range would look lighter for having moved.
    fn sample(&self, replica: &Replica, host: &Host) -> Result<Option<Sample>> {
        let has_led = replica.leading_since().is_some_and(|since| since <= self.counted_since);
        let Some(range) = replica.descriptor().filter(|_| has_led) else { return Ok(None) };
        let period_ms = host.now.since(self.counted_since).as_millis() as u64;
        let per_minute = |(origin, requests): (Locality, u64)| (origin, requests * 60_000 / period_ms);
        let origins = self.by_origin(range.id).into_iter().map(per_minute).collect();
        let bytes = admin::size_bytes(&*host.engine, &range.span)?;
        Ok(Some(Sample { start: range.span.start.clone(), bytes, origins }))
    }
}
