//! A node's core: all of its replicas, the oracle when it leads the system range, and what they share. Events in, effects
//! out; no clock, disk or socket of its own.
//!
//! One step takes many events: their proposals, log records and messages are gathered, so that one fsync and one message
//! per node serve them all.
//!
//! The store hands events to its parts. A part keeps its state to itself, and its methods take the other parts that they need.

mod asks;
pub mod audit;
mod checks;
mod demand;
mod digests;
pub mod events;
mod failover;
mod floors;
mod flushes;
mod graveyard;
mod health;
mod host;
mod housekeeping;
mod introductions;
mod leaders;
mod lingering;
mod merger;
mod mover;
pub mod options;
mod oracle_service;
pub(crate) mod output;
mod peers;
mod post;
mod quiescence;
mod recall;
mod replicas;
mod requests;
mod schedule;
mod snapshots;
pub(crate) mod thrift;
mod upgrades;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use base::{Monotonic, NodeId, RangeId, Rng};

pub use merger::MergeMessage;
pub use options::{Faults, Joined, Options};
pub(crate) use recall::has_joined;

use crate::{
    engine::{ColumnFamily, Engine},
    error::{Error, Result},
    evaluate::EvaluateFactory,
    job::Finished,
    keys,
    log::Loaded,
    members::Members,
    message::{Effects, Event, ResponseBody},
    peer::{self, Envelope, Heartbeat, PeerMessage},
    placement::Survey,
    range::{Change, SYSTEM_RANGE, Swap, apply::ReplicaState, inbound, replica::Replica, shed::ShedSpans},
    store::{
        asks::Asks,
        checks::{Checker, Checks},
        demand::Demand,
        events::EventKind,
        flushes::Flushes,
        graveyard::Graveyard,
        health::Health,
        host::Host,
        introductions::Introductions,
        leaders::Leaders,
        merger::{Merger, Merges},
        mover::Mover,
        oracle_service::OracleService,
        output::{Target, Upcall},
        peers::Peers,
        post::Post,
        recall::{bootstrap, warn_of_lost_log},
        replicas::Replicas,
        schedule::Schedule,
        snapshots::Snapshots,
        upgrades::Upgrades,
    },
};

pub struct Store {
    host: Host,
    replicas: Replicas,
    peers: Peers,
    health: Health,
    introductions: Introductions,
    upgrades: Upgrades,
    oracle: OracleService,
    asks: Asks,
    snapshots: Snapshots,
    flushes: Flushes,
    leaders: Leaders,
    merges: Merges,
    checks: Checks,
    /// Empty unless the system range is led here.
    survey: Survey,
    demand: Demand,
    schedule: Schedule,
    post: Post,
    failed: Option<Error>,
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
    pub is_frozen: bool,
}

impl Store {
    /// Opens what the engine and the log hold; on empty storage, the first ranges if this node is a founder.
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
        let graveyard = Graveyard::load(&*engine)?;
        // As a last resort a bad copy is better than none.
        let shed = if options.accept_lost_writes { ShedSpans::default() } else { ShedSpans::load(&*engine)? };
        let introductions = Introductions::open(&options, &mut loaded, &states, rng.next_u64())?;
        let members = introductions.members(&options);
        // Nobody fills a node that is alone. If it has lost its engine, the log either has everything or says what is missing.
        let is_filled_by_others = introductions.remembers_members() && members.nodes.len() > 1;
        if states.is_empty() && graveyard.is_empty() && !is_filled_by_others {
            states = bootstrap(&members.founders, &*engine)?;
        }
        let mut store = Store {
            replicas: Replicas::new(factory, graveyard, shed),
            peers: Peers::default(),
            health: Health::default(),
            introductions,
            upgrades: Upgrades::default(),
            oracle: OracleService::default(),
            asks: Asks::new(rng.next_u64()),
            snapshots: Snapshots::new(rng.next_u64()),
            flushes: Flushes::new(now),
            leaders: Leaders::default(),
            merges: Merges::default(),
            checks: Checks::default(),
            survey: Survey::default(),
            demand: Demand::new(now),
            schedule: Schedule::new(now),
            post: Post::default(),
            host: Host::new(options, members, engine, rng, now),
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
            store.replicas.open(range, states.remove(&range), log, amnesia, &mut store.host)?;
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
                self.failed = Some(error);
            }
        }
        if let Some(error) = &self.failed {
            let damage = matches!(error, Error::Damaged(_)).then(|| error.to_string());
            return Effects { fatal: Some(error.to_string()), damage, ..Effects::default() };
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

    /// The members of the cluster, as far as this node knows.
    pub fn members(&self) -> &Members {
        &self.host.members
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
            Event::Alarm => Ok(()),
            Event::Request { client, request } => self
                .replicas
                .admit(client, request, &mut self.host)
                .map_or(Ok(()), |request| self.request(client, request)),
            Event::OldClient { client, newest } => {
                self.upgrades.old_client(client, newest);
                Ok(())
            }
            Event::ClientGone { client } => {
                self.demand.forget(client);
                self.upgrades.client_gone(client);
                let ranges = self.replicas.awake_ids();
                ranges.into_iter().try_for_each(|range| {
                    self.replicas.with(range, &mut self.host, |replica, cx| replica.client_gone(client, cx))
                })
            }
            Event::Peer { from, message } => self.peer(from, &message),
            Event::Persisted { sequence } => {
                self.health.persisted(sequence);
                self.introductions.persisted(sequence, &mut self.replicas, &mut self.host);
                self.replicas.persisted(sequence, &mut self.host);
                self.replicas.flushed(self.flushes.completed(), &mut self.host)
            }
            Event::Flushed { sequence } => {
                self.flushes.flushed(sequence, &self.snapshots, &self.peers, &mut self.replicas, &mut self.host)?;
                self.merger().flushed();
                Ok(())
            }
            Event::DiskSpace { total_bytes, available_bytes } => {
                self.health.note_space(total_bytes, available_bytes);
                Ok(())
            }
            Event::Finished(finished) => self.finished(*finished),
            Event::Stopping => {
                self.host.is_stopping = true;
                self.peers.send_heartbeats(&self.introductions, &self.replicas, &mut self.host);
                Ok(())
            }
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
            Finished::Staged { range, arrival } => {
                self.snapshots.staged(range, arrival, &mut self.replicas, &mut self.host)
            }
            Finished::Measured { range, term, token, fits } => self.merger().measured(range, (term, token), fits),
            Finished::Offered { to, offer } => {
                self.merger().send(to, MergeMessage::Offer(offer));
                Ok(())
            }
            Finished::Hashed { id, hashed } => {
                self.checker().hashed(id, hashed);
                Ok(())
            }
            Finished::Restored { range } => self.replicas.with(range, &mut self.host, |replica, cx| {
                replica.restore_written(cx);
                Ok(())
            }),
        }
    }

    fn peer(&mut self, from: NodeId, message: &[u8]) -> Result<()> {
        let Some(message) = peer::decode(message) else {
            self.host.out.count("peer_messages_malformed");
            return Ok(());
        };
        // All the members that a node knows may have left while it was away: it takes a newer list from their successors.
        let is_successor = matches!(&message, PeerMessage::Members(members) if self.host.members.may_lead_to(members));
        if from != self.host.options.node && self.host.members.contains(from) {
            self.peers.heard(from, &self.host);
        } else if !is_successor {
            self.host.out.count("peer_messages_foreign");
            return Ok(());
        }
        self.receive(from, message)
    }

    /// Takes up a message of a member, which may be this node.
    fn receive(&mut self, from: NodeId, message: PeerMessage) -> Result<()> {
        let Store { replicas, introductions, oracle, snapshots, host, .. } = self;
        match message {
            PeerMessage::Raft { sender, receiver, envelopes } => {
                self.raft_messages(from, (sender, receiver), envelopes)?;
            }
            PeerMessage::Heartbeat(heartbeat) => self.heartbeat(from, &heartbeat),
            PeerMessage::Ask { id, body } => oracle.serve_ask(Target::Peer { node: from, id }, body, replicas, host),
            PeerMessage::Answer { id, body } => self.asks.answered(id, body, replicas, host)?,
            PeerMessage::MapReport { descriptor, leader } => oracle.map_reported(descriptor, leader, replicas, host),
            PeerMessage::MapKnows { range, epoch } => oracle.map_knows(range, epoch, replicas),
            PeerMessage::SnapshotChunk(chunk) => {
                let amnesia = introductions.amnesia(chunk.header.descriptor.id);
                snapshots.receive(from, chunk, amnesia, replicas, host)?;
            }
            PeerMessage::SnapshotAck(ack) => snapshots.acknowledged(from, ack, host),
            PeerMessage::HandOver { range, term, state } => {
                if let Some(replica) = replicas.change(range) {
                    replica.inherit(term, state);
                }
            }
            PeerMessage::WhoAreYou { nonce, incarnation } => {
                introductions.asked_who(from, nonce, incarnation, replicas, host)
            }
            PeerMessage::Introduction { nonce, introduction } => {
                introductions.introduced(from, nonce, introduction, replicas, host)?;
            }
            PeerMessage::Recognition { incarnation, recognition } => {
                introductions.recognised(from, incarnation, recognition, replicas, host)?;
            }
            PeerMessage::Sleep { range, term, index } => replicas.leader_sleeps(from, range, (term, index), host),
            PeerMessage::Wake { range } => replicas.wake(range, host),
            PeerMessage::Resigned { range, term, stands_again } => {
                failover::resigned(from, (range, term), stands_again, &self.peers, replicas, host)
            }
            PeerMessage::Busy => {}
            PeerMessage::Members(members) => introductions.adopt(members, replicas, host)?,
            PeerMessage::Readiness(readiness) => self.upgrades.heard(from, readiness, host.now),
            PeerMessage::Move(order) => _ = self.mover().begin(order),
            PeerMessage::Split { range, key } => self.split_as_ordered(range, key)?,
            PeerMessage::Lead { range, heir } => {
                self.leaders.hand_to(range, heir, introductions, &self.peers, replicas, host)?;
            }
            PeerMessage::Samples(samples) if oracle.is_leading() => {
                samples.into_iter().for_each(|sample| self.survey.sampled(sample, host.now));
            }
            PeerMessage::Samples(_) => {}
            PeerMessage::WhatDoYouHold => {
                // A new learner may be ahead of the map.
                let held = replicas.iter().map(Replica::id).filter(|range| !snapshots.is_arriving(*range));
                host.out.messages.push((from, PeerMessage::Holding(held.collect())));
            }
            PeerMessage::Holding(held) => self.mover().judge_holding(from, &held),
            PeerMessage::Removed { range, epoch } => self.mover().removed(range, epoch)?,
            PeerMessage::Merge(message) => self.merger().receive(from, message)?,
            PeerMessage::SnapshotWanted { range } => snapshots.wanted(range, from, replicas, host),
            PeerMessage::Check(id, message) => self.checker().receive(from, id, message)?,
        }
        Ok(())
    }

    fn heartbeat(&mut self, from: NodeId, heartbeat: &Heartbeat) {
        self.introductions.heard_mark(from, heartbeat.mark, heartbeat.votes, &mut self.host);
        self.peers.heartbeat(from, heartbeat, self.host.now);
        if heartbeat.oracle_term.is_some_and(|term| self.replicas.heard_oracle(term, from)) {
            self.asks.repeat(&mut self.oracle, &mut self.replicas, &mut self.host);
        }
        if heartbeat.members_version < self.host.members.version {
            self.host.out.messages.push((from, PeerMessage::Members(self.host.members.clone())));
        }
    }

    fn mover(&mut self) -> Mover<'_> {
        let Store { replicas, peers, introductions, survey, host, .. } = self;
        Mover { replicas, peers, introductions, survey, host }
    }

    fn merger(&mut self) -> Merger<'_> {
        let Store { merges, replicas, oracle, peers, flushes, checks, host, .. } = self;
        Merger { merges, replicas, oracle, peers, flushes, checks, host }
    }

    fn checker(&mut self) -> Checker<'_> {
        let Store { checks, replicas, peers, introductions, host, .. } = self;
        Checker { checks, replicas, peers, introductions, host }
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
        if self.replicas.is_overtaken(&envelope) {
            self.host.out.count("merges_overtaken");
            self.host.out.messages.push((from, PeerMessage::SnapshotWanted { range }));
            return Ok(());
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
            self.replicas.end_lingering(&mut self.host);
            self.replicas.make_room(&mut self.host)?;
            self.serve_stamps();
            let system = self.replicas.system().map(|system| &system.members);
            if let Some(members) = system.filter(|members| members.version > self.host.members.version).cloned() {
                self.introductions.adopt(members, &mut self.replicas, &mut self.host)?;
            }
            let me = self.host.options.node;
            let own: Vec<_> = self.host.out.messages.extract_if(.., |(to, _)| *to == me).collect();
            if own.is_empty() && self.replicas.is_settled() && self.host.out.upcalls.is_empty() {
                return Ok(());
            }
            own.into_iter().try_for_each(|(_, message)| self.receive(me, message))?;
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
                if range == SYSTEM_RANGE {
                    // Other new leaders wait for a timestamp, here and elsewhere.
                    self.peers.send_heartbeats(&self.introductions, &self.replicas, &mut self.host);
                    self.asks.repeat(&mut self.oracle, &mut self.replicas, &mut self.host);
                }
            }
            Upcall::Unled(range) => {
                self.host.note(EventKind::LeaderLost, Some(range), None);
                if range == SYSTEM_RANGE {
                    self.oracle.unlead(&self.replicas, &mut self.host);
                    self.survey = Survey::default();
                }
            }
            Upcall::Split(split) => {
                let amnesia = self.introductions.amnesia(split.child.descriptor.id);
                self.replicas.split_applied(*split, amnesia, &mut self.host)?;
            }
            Upcall::BorderChanged(range) => self.merger().advance(range)?,
            Upcall::Absorbed { range, right } => self.merger().absorbed(range, &right),
            Upcall::SystemApplied { target, range_id } => self.system_applied(target, range_id)?,
            Upcall::SnapshotWanted { range, to } => {
                self.snapshots.wanted(range, to, &mut self.replicas, &mut self.host)
            }
            Upcall::CheckWanted(range) => self.checker().request(Target::Nobody, range),
            Upcall::Captured(capture) => self.checker().captured(capture),
            Upcall::Changed { range, change, epoch } => self.changed(range, change, epoch),
            Upcall::MembersApplied { target, is_next } => {
                // A change that came second is asked for again, and then judged by the list that came first.
                let members = self.replicas.system().filter(|_| is_next).map(|system| system.members.clone());
                let body = members.map_or(ResponseBody::Timeout { maybe_applied: false }, ResponseBody::Members);
                self.host.out.reply(target, body, None);
            }
        }
        Ok(())
    }

    /// Makes known a change of the replicas of a range that is led here.
    fn changed(&mut self, range: RangeId, change: Change, epoch: u64) {
        if let Change::Promote(node) | Change::EnterJoint(Swap { incoming: node, .. }) = change {
            self.host.note(EventKind::ReplicaAdded, Some(range), Some(node));
        } else if let Change::Remove(node) = change {
            self.host.note(EventKind::ReplicaRemoved, Some(range), Some(node));
            self.host.out.messages.push((node, PeerMessage::Removed { range, epoch }));
        }
        if let Some(replica) = self.replicas.get(range) {
            self.oracle.report(replica, &self.replicas, &mut self.host);
        }
    }

    fn effects(&mut self) -> Effects {
        self.answer_range_changed();
        failover::withhold_hints(&self.peers, &mut self.host);
        let flush = self.flushes.begin(&mut self.replicas, &mut self.host);
        let mut effects =
            Effects { flush, may_stop: std::mem::take(&mut self.host.out.may_stop), ..Effects::default() };
        if !self.host.out.log.is_empty() {
            effects.log = std::mem::take(&mut self.host.out.log);
            effects.log_sequence = self.host.out.sequence;
            self.host.out.sequence += 1;
            self.host.out.count("log_batches");
        }
        (effects.messages, effects.alarm) = self.post.dispatch(&self.introductions, &mut self.host);
        effects.alarm = effects.alarm.into_iter().chain(self.host.out.lingering.due()).min();
        effects.members = std::mem::take(&mut self.host.out.members_changed).then(|| self.host.members.clone());
        effects.replies = std::mem::take(&mut self.host.out.replies);
        effects.jobs = std::mem::take(&mut self.host.out.jobs);
        effects.damage = self.host.out.damage.take();
        effects.said = std::mem::take(&mut self.host.out.said);
        effects
    }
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
        is_frozen: replica.is_frozen(),
    }
}
