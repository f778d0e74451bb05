//! Snapshots on their way, out and in. One goes out at a time, few come in at a time; the window of chunks in flight
//! limits the rate to what the receiver takes.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, NodeId, RangeId};

use crate::{
    error::Result,
    peer::{PeerMessage, SnapshotAck, SnapshotChunk},
    range::{
        snapshot::{Outgoing, Position, WINDOW},
        staging::Staging,
    },
    store::{host::Host, replicas::Replicas},
};

/// Snapshots that arrive at a time.
const STAGED_MAX: usize = 2;
/// Unacknowledged chunks are sent again after this time.
const RESEND: Duration = Duration::from_secs(1);
/// A snapshot without progress is given up.
const GIVE_UP: Duration = Duration::from_secs(10);
/// How long the receiver may take to make a complete snapshot durable, before another is sent.
const INSTALL: Duration = Duration::from_secs(10);
/// How long to leave a receiver alone that refused.
const REFUSED: Duration = Duration::from_secs(1);

pub(super) struct Snapshots {
    next_id: u64,
    outgoing: Option<Outgoing>,
    /// Not to be sent again before; and the log that the receiver will need from there on.
    waiting: BTreeMap<(RangeId, NodeId), Waiting>,
    staged: BTreeMap<RangeId, Staging>,
    arrivals: u64,
}

struct Waiting {
    until: Monotonic,
    index: u64,
}

impl Snapshots {
    /// `first_id` must be random, so that snapshots of different starts are told apart.
    pub(super) fn new(first_id: u64) -> Snapshots {
        Snapshots { next_id: first_id, outgoing: None, waiting: BTreeMap::new(), staged: BTreeMap::new(), arrivals: 0 }
    }

    /// The log from here on must be kept for those who are getting a snapshot.
    pub(super) fn needed_from(&self, range: RangeId) -> Option<u64> {
        let outgoing = self.outgoing.iter().filter(|outgoing| outgoing.range() == range).map(Outgoing::index);
        let waiting = self.waiting.iter().filter(|((other, _), _)| *other == range).map(|(_, waiting)| waiting.index);
        outgoing.chain(waiting).min()
    }

    pub(super) fn is_arriving(&self, range: RangeId) -> bool {
        self.staged.contains_key(&range)
    }

    /// A follower needs entries that are gone.
    pub(super) fn wanted(&mut self, range: RangeId, to: NodeId, replicas: &mut Replicas, host: &mut Host) {
        let now = host.now;
        if self.outgoing.is_some() || self.waiting.get(&(range, to)).is_some_and(|waiting| now < waiting.until) {
            return;
        }
        self.next_id = self.next_id.wrapping_add(1);
        let id = self.next_id;
        let replica = replicas.change(range);
        self.outgoing = replica.and_then(|replica| replica.snapshot(id, to, &host.context()));
        if let Some(outgoing) = &mut self.outgoing {
            host.out.count("snapshots_sent");
            outgoing.read_on(host.options.snapshot_chunk_bytes, &mut host.out);
        }
    }

    /// Sends a chunk that a job has read, unless its snapshot was given up.
    pub(super) fn chunk_read(&mut self, chunk: SnapshotChunk, next: Option<Position>, host: &mut Host) {
        let Some(outgoing) = self.outgoing.as_mut().filter(|outgoing| outgoing.id == chunk.id) else {
            return;
        };
        host.out.messages.push((outgoing.to, PeerMessage::SnapshotChunk(chunk.clone())));
        outgoing.sent(chunk, next);
        outgoing.read_on(host.options.snapshot_chunk_bytes, &mut host.out);
    }

    pub(super) fn acknowledged(&mut self, from: NodeId, ack: SnapshotAck, host: &mut Host) {
        let now = host.now;
        let Some(outgoing) = &mut self.outgoing else { return };
        if outgoing.id != ack.id || outgoing.to != from || outgoing.range() != ack.range {
            return;
        }
        let index = outgoing.index();
        let pause = match ack.refused {
            true => Some(REFUSED),
            false => outgoing.acknowledge(ack.next, now).then_some(INSTALL),
        };
        match pause {
            Some(pause) => {
                self.outgoing = None;
                self.waiting.insert((ack.range, from), Waiting { until: now + pause, index });
            }
            None => outgoing.read_on(host.options.snapshot_chunk_bytes, &mut host.out),
        }
    }

    /// Sends again what may have been lost, in the first tick of a second; gives up what leads nowhere.
    pub(super) fn tick(&mut self, is_second: bool, replicas: &Replicas, host: &mut Host) {
        let now = host.now;
        self.waiting.retain(|(range, node), waiting| {
            let matched = replicas.get(*range).and_then(|replica| replica.matched(*node));
            now < waiting.until && matched.is_none_or(|matched| matched < waiting.index)
        });
        self.staged.retain(|_, staging| now.since(staging.heard_at) < GIVE_UP);
        let Some(outgoing) = &self.outgoing else { return };
        let leads = replicas
            .get(outgoing.range())
            .is_some_and(|replica| replica.is_leader() && replica.term() == outgoing.leader_term());
        let silent = now.since(outgoing.progress_at);
        if !leads || silent >= GIVE_UP {
            self.outgoing = None;
        } else if silent >= RESEND && is_second {
            for chunk in outgoing.unacknowledged() {
                host.out.messages.push((outgoing.to, PeerMessage::SnapshotChunk(chunk.clone())));
            }
        }
    }

    /// Takes a chunk. `amnesia` is for its replica, should that have to be created.
    pub(super) fn receive(
        &mut self,
        from: NodeId,
        chunk: SnapshotChunk,
        amnesia: Option<u64>,
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        let (range, id, number) = (chunk.header.descriptor.id, chunk.id, chunk.number);
        let known = self.staged.get(&range).is_some_and(|staging| staging.id == id && staging.from == from);
        if !known && number == 0 {
            self.begin_staging(from, &chunk, amnesia, replicas, host)?;
        }
        let Some(staging) = self.staged.get_mut(&range).filter(|staging| staging.id == id && staging.from == from)
        else {
            // A chunk that may have overtaken the first one is left to be sent again.
            if number == 0 || number >= WINDOW as u64 {
                acknowledge_chunk(from, range, id, 0, true, host);
            }
            return Ok(());
        };
        staging.receive(chunk, host.now);
        self.advance(range, replicas, host)
    }

    /// A job has staged a part of a snapshot, which may have been given up since.
    pub(super) fn staged(
        &mut self,
        range: RangeId,
        arrival: u64,
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        let Some(staging) = self.staged.get_mut(&range).filter(|staging| staging.arrival == arrival) else {
            return Ok(());
        };
        staging.part_is_staged();
        self.advance(range, replicas, host)
    }

    /// Takes the chunks for which there is room and tells the sender; begins to install a snapshot that is complete.
    fn advance(&mut self, range: RangeId, replicas: &mut Replicas, host: &mut Host) -> Result<()> {
        let Some(staging) = self.staged.get_mut(&range) else { return Ok(()) };
        let is_complete = staging.advance(&mut host.context());
        acknowledge_chunk(staging.from, range, staging.id, staging.next(), false, host);
        if is_complete
            && let Some(staging) = self.staged.remove(&range)
            && replicas.may_install(&staging.header, host)
        {
            replicas.with(range, host, |replica, cx| replica.begin_restore(staging, cx))?;
        }
        Ok(())
    }

    fn begin_staging(
        &mut self,
        from: NodeId,
        chunk: &SnapshotChunk,
        amnesia: Option<u64>,
        replicas: &mut Replicas,
        host: &mut Host,
    ) -> Result<()> {
        let range = chunk.header.descriptor.id;
        let (index, term) = (chunk.header.index, chunk.header.leader_term);
        replicas.with(range, host, |replica, cx| {
            replica.decline_snapshot(from, index, term, cx);
            Ok(())
        })?;
        replicas.evict_superseded(&chunk.header.descriptor, host)?;
        let room = self.staged.len() < STAGED_MAX || self.staged.contains_key(&range);
        if !room || !replicas.may_install(&chunk.header, host) {
            return Ok(());
        }
        if !replicas.contains(range) {
            replicas.create_late(range, None, amnesia, host)?;
        }
        self.arrivals += 1;
        self.staged.insert(range, Staging::new(chunk, self.arrivals, from, host.now));
        Ok(())
    }
}

fn acknowledge_chunk(to: NodeId, range: RangeId, id: u64, next: u64, refused: bool, host: &mut Host) {
    host.out.messages.push((to, PeerMessage::SnapshotAck(SnapshotAck { range, id, next, refused })));
}
