//! Flushes of the engine, one at a time. A log is truncated only up to what was applied before a completed flush began.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, RangeId};

use crate::{
    error::Result,
    range::Descriptor,
    store::{host::Host, peers::Peers, replicas::Replicas, snapshots::Snapshots},
};

/// Between flushes for the sake of truncation.
const FLUSH_INTERVAL: Duration = Duration::from_secs(2);
/// The newest entries of a range are kept in any case, for followers that are a little behind a later leader.
const LOG_BYTES_KEPT: u64 = 1 << 20;

pub(super) struct Flushes {
    /// The earliest moment for a flush for the sake of truncation.
    next_flush: Monotonic,
    /// The number of the last flush that was begun.
    flush_sequence: u64,
    flushing: Option<Flushing>,
}

/// A flush under way, and what had been applied before it began.
struct Flushing {
    sequence: u64,
    applied: BTreeMap<RangeId, u64>,
}

impl Flushes {
    pub(super) fn new(now: Monotonic) -> Flushes {
        Flushes { next_flush: now, flush_sequence: 0, flushing: None }
    }

    /// The number of the last flush that has ended.
    pub(super) fn completed(&self) -> u64 {
        self.flushing.as_ref().map_or(self.flush_sequence, |flushing| flushing.sequence - 1)
    }

    /// Asks for a flush of all that is in the engine now. Returns the number that it will have.
    pub(super) fn want(&self, host: &mut Host) -> u64 {
        host.out.flush_wanted = true;
        self.flush_sequence + 1
    }

    pub(super) fn want_truncation(&self, replicas: &Replicas, host: &mut Host) {
        let (bytes, bytes_max) = (replicas.log_bytes(), host.options.log_bytes_max);
        if bytes > bytes_max && host.now >= self.next_flush {
            host.out.flush_wanted = true;
        }
    }

    /// The flush to ask for, if one is wanted and none is under way.
    pub(super) fn begin(&mut self, replicas: &mut Replicas, host: &mut Host) -> Option<u64> {
        if !host.out.flush_wanted || self.flushing.is_some() {
            return None;
        }
        host.out.flush_wanted = false;
        self.flush_sequence += 1;
        self.next_flush = host.now + FLUSH_INTERVAL;
        let sequence = self.flush_sequence;
        let applied = replicas.logged().map(|replica| (replica.id(), replica.applied_index())).collect();
        self.flushing = Some(Flushing { sequence, applied });
        replicas.flush_asked(sequence);
        host.out.count("flushes");
        Some(sequence)
    }

    pub(super) fn flushed(
        &mut self,
        sequence: u64,
        snapshots: &Snapshots,
        peers: &Peers,
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        let Some(flushing) = self.flushing.take_if(|flushing| flushing.sequence <= sequence) else {
            return Ok(());
        };
        for (range, applied) in flushing.applied {
            let needed = needed_from(range, snapshots, peers, replicas, host);
            // Nobody lags behind in a range that sleeps.
            let is_awake = !replicas.is_asleep(range);
            let kept = if is_awake { LOG_BYTES_KEPT.min(host.options.log_bytes_max / 8) } else { 0 };
            replicas.with(range, host, |replica, cx| {
                let index = applied.min(needed).min(replica.log().index_leaving(kept));
                replica.truncate(index, cx);
                Ok(())
            })?;
        }
        replicas.flushed(self.completed(), host)
    }
}

/// The log after this index is still of use to somebody. A follower that is dead or too far behind gets a snapshot.
fn needed_from(range: RangeId, snapshots: &Snapshots, peers: &Peers, replicas: &Replicas, host: &Host) -> u64 {
    let Some(replica) = replicas.get(range) else { return 0 };
    let by_snapshots = snapshots.needed_from(range).unwrap_or(u64::MAX);
    // Bulk work fills the log between two flushes: what counts is how much of it a follower still needs.
    let too_far = replica.log().index_leaving(host.options.log_bytes_max);
    let followers = replica.descriptor().into_iter().flat_map(Descriptor::holders);
    let matched = followers
        .filter(|node| *node != host.options.node && peers.is_live(*node, host))
        .filter_map(|node| replica.matched(node))
        .filter(|matched| *matched >= too_far)
        .min()
        .unwrap_or(u64::MAX);
    by_snapshots.min(matched)
}
