//! What this node tells placement about the ranges that it leads: their sizes, and how many requests come from where.
//!
//! Ranges that are awake are sampled every [`SAMPLE_EVERY`]. Sleeping ones do not change: they are told to each new leader of the
//! system range, a slice at a time and without being woken.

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

pub(super) struct Demand {
    /// Where the gateways stand that have said so.
    origins: BTreeMap<ClientId, Locality>,
    requests: BTreeMap<(RangeId, ClientId), u64>,
    counted_since: Monotonic,
    telling: Option<Telling>,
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
        Demand { origins: BTreeMap::new(), requests: BTreeMap::new(), counted_since: now, telling: None }
    }

    pub(super) fn locate(&mut self, client: ClientId, locality: Locality) {
        self.origins.insert(client, locality);
    }

    pub(super) fn forget(&mut self, client: ClientId) {
        self.origins.remove(&client);
    }

    pub(super) fn count(&mut self, range: RangeId, client: ClientId) {
        *self.requests.entry((range, client)).or_default() += 1;
    }

    /// Sends samples, if it is time.
    pub(super) fn report(&mut self, replicas: &Replicas, host: &mut Host) -> Result<()> {
        if host.now.since(self.counted_since) < SAMPLE_EVERY {
            return Ok(());
        }
        if let Some(oracle) = replicas.oracle_hint(host) {
            let mut ranges: BTreeSet<RangeId> = self.requests.keys().map(|(range, _)| *range).collect();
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
        let mut origins: BTreeMap<Locality, u64> = BTreeMap::new();
        for ((_, client), requests) in self.requests.range((range.id, ClientId(0))..=(range.id, ClientId(u64::MAX))) {
            let origin = self.origins.get(client).cloned().unwrap_or_default();
            *origins.entry(origin).or_default() += requests * 60_000 / period_ms;
        }
        let bytes = admin::size_bytes(&*host.engine, &range.span)?;
        Ok(Some(Sample { start: range.span.start.clone(), bytes, origins: origins.into_iter().collect() }))
    }
}
