//! A node's core: all of its replicas, the oracle when it leads the system range, and what they share. Events in, effects
//! out; no clock, disk or socket of its own.
//!
//! One step takes many events: their proposals, log records and messages are gathered, so that one fsync and one message
//! per node serve them all.
//!
//! The store hands events to its parts. A part keeps its state to itself, and its methods take the other parts that they need.

mod asks;
pub mod events;
mod flushes;
mod host;
mod housekeeping;
mod introductions;
pub mod options;
mod oracle_service;
pub(crate) mod output;
mod peers;
mod placement;
mod quiescence;
mod replicas;
mod requests;
mod schedule;
mod snapshots;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use base::{Monotonic, NodeId, RangeId, Rng};

pub use options::{Faults, Options};

use crate::{
    engine::{ColumnFamily, Engine, WriteBatch},
    error::Result,
    evaluate::EvaluateFactory,
    job::Finished,
    keys,
    log::Loaded,
    message::{Effects, Event},
    peer::{self, Envelope, PeerMessage},
    range::{SYSTEM_RANGE, admin, apply::ReplicaState, inbound, replica::Replica},
    store::{
        asks::Asks,
        events::EventKind,
        flushes::Flushes,
        host::Host,
        introductions::{Introductions, warn_of_lost_log},
        oracle_service::OracleService,
        output::{Target, Upcall},
        peers::Peers,
        placement::Placement,
        replicas::Replicas,
        schedule::Schedule,
        snapshots::Snapshots,
    },
};

/// Raft messages of one step to one node are cut into messages of about this size.
const PEER_MESSAGE_BYTES: usize = 4 << 20;

pub struct Store {
    host: Host,
    replicas: Replicas,
    peers: Peers,
    introductions: Introductions,
    oracle: OracleService,
    asks: Asks,
    snapshots: Snapshots,
    flushes: Flushes,
    placement: Placement,
    schedule: Schedule,
    failed: Option<String>,
}

/// The core from outside, for tests and logs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaStatus {
    pub range: RangeId,
    pub descriptor: Option<crate::range::Descriptor>,
    pub leader: Option<NodeId>,
    pub is_leader: bool,
    pub term: u64,
    pub committed: u64,
    pub applied: u64,
    pub log_first: u64,
    pub log_last: u64,
    pub requests: usize,
    pub is_asleep: bool,
}

impl Store {
    /// Opens what the engine and the log hold; on empty storage, the first ranges with the members of `options`.
    pub fn open(
        options: Options,
        engine: Arc<dyn Engine>,
        mut loaded: Loaded,
        factory: EvaluateFactory,
        mut rng: Rng,
        now: Monotonic,
    ) -> Result<Store> {
        options.validate()?;
        let mut states = load_states(&*engine)?;
        let introductions = Introductions::open(&options, &mut loaded, &states, rng.next_u64())?;
        bootstrap(&options, &*engine, &mut states)?;
        let mut store = Store {
            replicas: Replicas::new(factory),
            peers: Peers::default(),
            introductions,
            oracle: OracleService::default(),
            asks: Asks::new(rng.next_u64()),
            snapshots: Snapshots::new(rng.next_u64()),
            flushes: Flushes::new(now),
            placement: Placement::default(),
            schedule: Schedule::new(now),
            host: Host::new(options, engine, rng, now),
            failed: None,
        };
        store.introductions.begin_incarnation(&mut store.host);
        if let Some(lost) = loaded.lost {
            warn_of_lost_log(&lost, &mut store.host);
        }
        let ranges: BTreeSet<RangeId> = states.keys().chain(loaded.ranges.keys()).copied().collect();
        for range in ranges {
            let log = loaded.ranges.remove(&range).unwrap_or_default();
            let amnesia = store.introductions.amnesia(range);
            store.replicas.create(range, states.remove(&range), log, amnesia, &mut store.host)?;
        }
        Ok(store)
    }

    /// One event; see [`Store::step_all`].
    pub fn step(&mut self, event: Event, now: Monotonic, wall_ms: u64) -> Effects {
        self.step_all([event], now, wall_ms)
    }

    /// Takes events in order. `now` must have been read after the last of them arrived: leases rest on it. After an effect
    /// that is fatal the store does nothing any more.
    pub fn step_all(&mut self, events: impl IntoIterator<Item = Event>, now: Monotonic, wall_ms: u64) -> Effects {
        self.host.now = now.max(self.host.now);
        self.host.wall_ms = wall_ms;
        if self.failed.is_none() {
            let result = events.into_iter().try_for_each(|event| self.handle(event)).and_then(|()| self.settle());
            if let Err(error) = result {
                self.failed = Some(error.to_string());
            }
        }
        if self.failed.is_some() {
            return Effects { fatal: self.failed.clone(), ..Effects::default() };
        }
        self.effects()
    }

    pub fn status(&self) -> Vec<ReplicaStatus> {
        self.replicas.iter().map(|replica| replica_status(replica, self.replicas.is_asleep(replica.id()))).collect()
    }

    /// What has happened since the start, by name.
    pub fn counters(&self) -> &BTreeMap<&'static str, u64> {
        &self.host.out.counters
    }

    /// Whether the node was heard of lately; a hint.
    pub fn is_live(&self, node: NodeId) -> bool {
        self.peers.is_live(node, &self.host)
    }

    /// Whether this node votes and all others know it as it is now.
    pub fn is_trusted(&self) -> bool {
        self.introductions.is_trusted()
    }

    fn handle(&mut self, event: Event) -> Result<()> {
        match event {
            Event::Tick => self.tick(),
            Event::Request { client, request } => self
                .replicas
                .admit(client, request, &mut self.host)
                .map_or(Ok(()), |request| self.request(client, request)),
            Event::ClientGone { client } => {
                let ranges = self.replicas.awake_ids();
                ranges.into_iter().try_for_each(|range| {
                    self.replicas.with(range, &mut self.host, |replica, cx| replica.client_gone(client, cx))
                })
            }
            Event::Peer { from, message } => self.peer(from, &message),
            Event::Persisted { sequence } => {
                self.introductions.persisted(sequence, &mut self.replicas, &mut self.host);
                self.replicas.persisted(sequence, &mut self.host);
                self.replicas.finish_restores(self.flushes.completed(), &mut self.host)
            }
            Event::Flushed { sequence } => {
                self.flushes.flushed(sequence, &self.snapshots, &self.peers, &mut self.replicas, &mut self.host)
            }
            Event::Finished(finished) => self.finished(*finished),
        }
    }

    fn finished(&mut self, finished: Finished) -> Result<()> {
        match finished {
            Finished::Computed { range, term, token, result } => {
                self.replicas.with(range, &mut self.host, |replica, cx| replica.computed((term, token), result, cx))
            }
            Finished::Applied { range } => self.replicas.with(range, &mut self.host, Replica::applied_by_job),
            Finished::ChunkRead { chunk, next } => {
                self.snapshots.chunk_read(chunk, next, &mut self.host);
                Ok(())
            }
            Finished::Restored { range } => self.replicas.with(range, &mut self.host, |replica, cx| {
                replica.restore_written(cx);
                Ok(())
            }),
        }
    }

    fn peer(&mut self, from: NodeId, message: &[u8]) -> Result<()> {
        if from == self.host.options.node || !self.host.options.nodes.contains(&from) {
            self.host.out.count("peer_messages_foreign");
            return Ok(());
        }
        let Some(message) = peer::decode(message) else {
            self.host.out.count("peer_messages_malformed");
            return Ok(());
        };
        self.peers.heard(from, &self.host);
        match message {
            PeerMessage::Raft { sender, receiver, envelopes } => {
                self.raft_messages(from, (sender, receiver), envelopes)
            }
            PeerMessage::Heartbeat(heartbeat) => {
                self.introductions.heard_mark(from, heartbeat.mark, heartbeat.votes, &mut self.host);
                self.peers.heartbeat(from, &heartbeat, self.host.now);
                Ok(())
            }
            PeerMessage::Ask { id, body } => {
                self.oracle.serve_ask(Target::Peer { node: from, id }, body, &mut self.replicas, &mut self.host);
                Ok(())
            }
            PeerMessage::Answer { id, body } => self.asks.answered(id, body, &mut self.replicas, &mut self.host),
            PeerMessage::MapReport { descriptor, leader } => {
                self.oracle.map_reported(descriptor, leader, &mut self.replicas, &mut self.host);
                Ok(())
            }
            PeerMessage::SnapshotChunk(chunk) => {
                let amnesia = self.introductions.amnesia(chunk.header.descriptor.id);
                self.snapshots.receive(from, chunk, amnesia, &mut self.replicas, &mut self.host)
            }
            PeerMessage::SnapshotAck(ack) => {
                self.snapshots.acknowledged(from, ack, &mut self.host);
                Ok(())
            }
            PeerMessage::HandOver { range, term, state } => self.replicas.with(range, &mut self.host, |replica, _| {
                replica.inherit(term, state);
                Ok(())
            }),
            PeerMessage::WhoAreYou { nonce, incarnation } => {
                self.introductions.asked_who(from, nonce, incarnation, &self.replicas, &mut self.host);
                Ok(())
            }
            PeerMessage::Introduction { nonce, introduction } => {
                self.introductions.introduced(from, nonce, introduction, &mut self.replicas, &mut self.host)
            }
            PeerMessage::Recognition { incarnation, recognition } => {
                self.introductions.recognised(from, incarnation, recognition, &mut self.replicas, &mut self.host)
            }
            PeerMessage::Sleep { range, term, index } => {
                self.replicas.leader_sleeps(from, range, (term, index), &mut self.host);
                Ok(())
            }
            PeerMessage::Wake { range } => {
                self.replicas.wake(range, &mut self.host);
                Ok(())
            }
        }
    }

    fn raft_messages(&mut self, from: NodeId, incarnations: (u64, u64), envelopes: Vec<Envelope>) -> Result<()> {
        if !self.introductions.admits(from, incarnations, &mut self.host) {
            self.host.out.count("raft_messages_of_strangers");
            return Ok(());
        }
        envelopes.into_iter().try_for_each(|envelope| self.raft_message(from, envelope))
    }

    fn raft_message(&mut self, from: NodeId, envelope: Envelope) -> Result<()> {
        let range = envelope.range;
        if !self.replicas.contains(range) {
            if !inbound::is_contact(&envelope, from, self.host.options.node) {
                return Ok(());
            }
            self.replicas.create_late(range, None, self.introductions.amnesia(range), &mut self.host)?;
        }
        // An echo answers one of the leader's last heartbeats, and is no news.
        if envelope.echo.is_none() && self.replicas.is_asleep(range) {
            self.replicas.wake(range, &mut self.host);
        }
        self.replicas.with(range, &mut self.host, |replica, cx| replica.step(from, envelope, cx))
    }

    /// Lets everything that follows from the events happen, until nothing more does.
    fn settle(&mut self) -> Result<()> {
        self.replicas.campaign_alone(&mut self.host)?;
        loop {
            while let Some(range) = self.replicas.look_after(&mut self.host)? {
                for (client, request) in self.replicas.end_renewal(range, &self.host) {
                    self.request(client, request)?;
                }
            }
            while let Some(upcall) = self.host.out.upcalls.pop_front() {
                self.upcall(upcall)?;
            }
            self.serve_stamps();
            if self.replicas.is_settled() && self.host.out.upcalls.is_empty() {
                return Ok(());
            }
        }
    }

    fn upcall(&mut self, upcall: Upcall) -> Result<()> {
        match upcall {
            Upcall::NeedLowWater(range) => {
                self.asks.ask_low_water(range, &mut self.oracle, &mut self.replicas, &mut self.host)
            }
            Upcall::Serving(range) => {
                self.host.out.count("leaderships_serving");
                self.host.note(EventKind::LeaderGained, Some(range), None);
            }
            Upcall::Unled(range) => {
                self.host.note(EventKind::LeaderLost, Some(range), None);
                if range == SYSTEM_RANGE {
                    self.oracle.unlead(&self.replicas, &mut self.host);
                }
            }
            Upcall::Split(split) => {
                let amnesia = self.introductions.amnesia(split.child.id);
                self.replicas.split_applied(*split, amnesia, &mut self.host)?;
            }
            Upcall::SystemApplied { target, range_id } => self.system_applied(target, range_id)?,
            Upcall::SnapshotWanted { range, to } => self.snapshots.wanted(range, to, &self.replicas, &mut self.host),
        }
        Ok(())
    }

    fn effects(&mut self) -> Effects {
        self.answer_range_changed();
        let flush = self.flushes.begin(&mut self.replicas, &mut self.host);
        let mut effects = Effects { flush, ..Effects::default() };
        if !self.host.out.log.is_empty() {
            effects.log = std::mem::take(&mut self.host.out.log);
            effects.log_sequence = self.host.out.sequence;
            self.host.out.sequence += 1;
            self.host.out.count("log_batches");
        }
        for (node, envelopes) in std::mem::take(&mut self.host.out.envelopes) {
            let Some((sender, receiver)) = self.introductions.addressed(node) else { continue };
            for envelopes in batches(envelopes) {
                let message = PeerMessage::Raft { sender, receiver, envelopes };
                effects.messages.push((node, peer::encode(&message)));
            }
        }
        for (node, message) in std::mem::take(&mut self.host.out.messages) {
            effects.messages.push((node, peer::encode(&message)));
        }
        effects.replies = std::mem::take(&mut self.host.out.replies);
        effects.jobs = std::mem::take(&mut self.host.out.jobs);
        effects.said = std::mem::take(&mut self.host.out.said);
        effects
    }
}

/// Cuts envelopes into messages of bounded size, in order.
fn batches(envelopes: Vec<Envelope>) -> Vec<Vec<Envelope>> {
    let mut messages = Vec::new();
    let (mut batch, mut bytes) = (Vec::new(), 0);
    for envelope in envelopes {
        if bytes > 0 && bytes + envelope.message.len() > PEER_MESSAGE_BYTES {
            messages.push(std::mem::take(&mut batch));
            bytes = 0;
        }
        bytes += envelope.message.len();
        batch.push(envelope);
    }
    messages.push(batch);
    messages
}

fn load_states(engine: &dyn Engine) -> Result<BTreeMap<RangeId, ReplicaState>> {
    let span = keys::replica_states();
    let mut states = BTreeMap::new();
    let mut cursor = engine.cursor(ColumnFamily::Meta, &span.start, &span.end)?;
    cursor.seek(&span.start)?;
    while cursor.key().is_some() {
        let state = ReplicaState::decode(cursor.value())?;
        states.insert(state.descriptor.id, state);
        cursor.next()?;
    }
    Ok(states)
}

/// The first ranges of a new cluster. Also after a crash before the first flush: the log, replayed, brings back the rest.
fn bootstrap(options: &Options, engine: &dyn Engine, states: &mut BTreeMap<RangeId, ReplicaState>) -> Result<()> {
    if !states.is_empty() {
        return Ok(());
    }
    let mut batch = WriteBatch::default();
    for descriptor in admin::bootstrap(&options.nodes) {
        let state = ReplicaState::initial(descriptor);
        state.put(&mut batch)?;
        states.insert(state.descriptor.id, state);
    }
    engine.write(&batch)
}

fn replica_status(replica: &Replica, is_asleep: bool) -> ReplicaStatus {
    ReplicaStatus {
        range: replica.id(),
        descriptor: replica.descriptor().cloned(),
        leader: replica.leader_hint(),
        is_leader: replica.is_leader(),
        term: replica.term(),
        committed: replica.committed_index(),
        applied: replica.applied_index(),
        log_first: replica.log().truncated().0 + 1,
        log_last: replica.log().last(),
        requests: replica.requests_len(),
        is_asleep,
    }
}
