//! The replicas of a node, and the indexes over them that spare a step the walk through all.
//!
//! A replica is lent out for change only after it is marked as dirty. `look_after` then moves what it has ready and brings the
//! indexes up to date.

mod overlap;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use base::{Monotonic, NodeId, RangeId, Span};
use bytes::Bytes;

use crate::{
    error::{Error, Result},
    evaluate::{Evaluate, EvaluateFactory},
    log::{LogRecord, LogState},
    map::{self, ClusterMap},
    message::{ClientId, Request, ResponseBody},
    oracle::{SystemCommand, SystemState},
    peer::{PeerMessage, SnapshotHeader},
    range::{
        Descriptor, SYSTEM_RANGE,
        amnesia::UNKNOWN,
        apply::ReplicaState,
        replica::{Origin, Replica},
        shed::{self, ShedSpans},
        tombstone::{MERGED, Tombstone},
    },
    store::{
        events::EventKind,
        graveyard::Graveyard,
        host::Host,
        output::{Context, SplitApplied, Target},
        quiescence::Quiescence,
    },
};

pub(super) struct Replicas {
    factory: EvaluateFactory,
    by_id: BTreeMap<RangeId, Replica>,
    /// Initialised replicas by their first key, which never changes.
    by_start: BTreeMap<Bytes, RangeId>,
    /// Replicas that may have something ready.
    dirty: BTreeSet<RangeId>,
    /// Replicas with log records or a snapshot on the way to the disk.
    unsynced: BTreeSet<RangeId>,
    /// Replicas with entries that are not applied yet.
    behind: BTreeSet<RangeId>,
    /// Replicas whose next entry is a merge that waits for room.
    absorbing: BTreeSet<RangeId>,
    quiescence: Quiescence,
    logs: LogSizes,
    graveyard: Graveyard,
    shed: ShedSpans,
    /// The latest term in which a node has said that it leads the system range.
    oracle: Option<(u64, NodeId)>,
}

/// Creation and destruction.
impl Replicas {
    pub(super) fn new(factory: EvaluateFactory, graveyard: Graveyard, shed: ShedSpans) -> Replicas {
        Replicas {
            factory,
            by_id: BTreeMap::new(),
            by_start: BTreeMap::new(),
            dirty: BTreeSet::new(),
            unsynced: BTreeSet::new(),
            behind: BTreeSet::new(),
            absorbing: BTreeSet::new(),
            quiescence: Quiescence::default(),
            logs: LogSizes::default(),
            graveyard,
            shed,
            oracle: None,
        }
    }

    pub(super) fn new_evaluator(&self) -> Box<dyn Evaluate> {
        (self.factory)()
    }

    /// Opens what the disk holds of a range. A log without a replica beside a tombstone is left from an interrupted destruction.
    pub(super) fn open(
        &mut self,
        range: RangeId,
        state: Option<ReplicaState>,
        log: LogState,
        amnesia: Option<u64>,
        host: &mut Host,
    ) -> Result<()> {
        if state.is_none() && self.graveyard.epoch(range).is_some() {
            host.out.log.push(LogRecord::Remove { range });
            return Ok(());
        }
        self.create(range, state, log, amnesia, host)
    }

    fn create(
        &mut self,
        range: RangeId,
        state: Option<ReplicaState>,
        mut log: LogState,
        amnesia: Option<u64>,
        host: &mut Host,
    ) -> Result<()> {
        self.graveyard.bequeath(range, &mut log);
        let system = if range == SYSTEM_RANGE { Some(SystemState::load(&*host.engine)?) } else { None };
        let (evaluator, has_tombstone) = (self.new_evaluator(), self.removed_in(range, host).is_some());
        let origin = Origin { id: range, state, log, evaluator, system, rng: host.rng.split(), amnesia, has_tombstone };
        let (mut replica, record) = Replica::open(origin, host.out.sequence, &host.options, host.now)?;
        if let Some(floor) = amnesia.filter(|floor| *floor != UNKNOWN) {
            replica.set_floor(floor, &host.options);
        }
        host.out.log.extend(record);
        self.by_id.insert(range, replica);
        self.enlist(range, host);
        Ok(())
    }

    /// Creates a replica after the start. It has promised nothing since; before, perhaps, if the node has `amnesia`.
    /// Does nothing while the last replica of the range is being destroyed, or if the range is no more.
    pub(super) fn create_late(
        &mut self,
        range: RangeId,
        state: Option<ReplicaState>,
        amnesia: Option<u64>,
        host: &mut Host,
    ) -> Result<()> {
        if self.graveyard.is_burying(range) || self.graveyard.epoch(range) == Some(MERGED) {
            return Ok(());
        }
        self.create(range, state, LogState::default(), amnesia, host)?;
        let until = if amnesia.is_some() { host.opened_at + host.options.election_timeout() } else { host.opened_at };
        if let Some(replica) = self.by_id.get_mut(&range) {
            replica.quiet_until(until);
        }
        Ok(())
    }

    pub(super) fn split_applied(&mut self, split: SplitApplied, amnesia: Option<u64>, host: &mut Host) -> Result<()> {
        let (range, state) = (split.child.descriptor.id, split.child);
        host.out.count("splits");
        host.note(EventKind::Split, Some(range), None);
        host.out.reply(split.target, ResponseBody::Done, None);
        match self.by_id.get_mut(&range) {
            // The split has dropped the child's keys.
            _ if self.graveyard.epoch(range).is_some() => return Ok(()),
            Some(child) if child.descriptor().is_some() => {
                return Err(Error::Corrupt(format!("{range} was created by a split and exists already")));
            }
            Some(child) => child.initialize(state, &mut host.context())?,
            None => self.create_late(range, Some(state), amnesia, host)?,
        }
        if split.campaign
            && let Some(child) = self.by_id.get_mut(&range)
        {
            child.inherit(child.term(), split.heritage);
        }
        if split.campaign {
            self.with(range, host, |child, cx| child.campaign(cx))?;
        }
        self.enlist(range, host);
        Ok(())
    }

    /// Destroys a replica that is removed from its range.
    fn destroy(&mut self, tombstone: Tombstone, host: &mut Host) -> Result<()> {
        let range = tombstone.range;
        let span = self.by_id.remove(&range).and_then(|replica| Some(replica.descriptor()?.span.clone()));
        if let Some(span) = &span {
            self.by_start.remove(&span.start);
            host.out.count("replicas_destroyed");
        }
        self.unsynced.remove(&range);
        self.behind.remove(&range);
        self.quiescence.forget(range);
        self.logs.note(range, 0);
        self.graveyard.bury(tombstone, span.as_ref(), host)?;
        // The bad bytes are gone: a mark would condemn the next replica of these keys.
        span.map_or(Ok(()), |span| self.shed.remove(&span, &*host.engine).map(drop))
    }

    /// Registers a replica that is new, or has learned its span.
    fn enlist(&mut self, range: RangeId, host: &Host) {
        if let Some(descriptor) = self.by_id.get(&range).and_then(Replica::descriptor) {
            self.by_start.insert(descriptor.span.start.clone(), range);
        }
        self.quiescence.touch(range, host.now);
        self.dirty.insert(range);
    }
}

/// Lookups.
impl Replicas {
    pub(super) fn get(&self, range: RangeId) -> Option<&Replica> {
        self.by_id.get(&range)
    }

    pub(super) fn contains(&self, range: RangeId) -> bool {
        self.by_id.contains_key(&range)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Replica> {
        self.by_id.values()
    }

    /// The ranges here from `first` on, in the order of their ids.
    pub(super) fn ids_from(&self, first: RangeId) -> impl Iterator<Item = RangeId> {
        self.by_id.range(first..).map(|(range, _)| *range)
    }

    /// The ranges here that hold keys of `span`, or the one before it.
    pub(super) fn around(&self, span: &Span) -> impl Iterator<Item = RangeId> {
        map::around(&self.by_start, span).copied()
    }

    pub(super) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(super) fn leaders_len(&self, host: &Host) -> u64 {
        let awake = self.awake().filter(|replica| replica.is_leader()).count();
        (awake + self.quiescence.asleep_under(host.options.node)) as u64
    }

    /// The size of all logs in memory.
    pub(super) fn log_bytes(&self) -> u64 {
        self.logs.total_bytes
    }

    /// The replicas whose log is not empty.
    pub(super) fn logged(&self) -> impl Iterator<Item = &Replica> {
        self.logs.bytes.keys().filter_map(|range| self.by_id.get(range))
    }

    pub(super) fn system(&self) -> Option<&SystemState> {
        self.get(SYSTEM_RANGE).filter(|replica| replica.descriptor().is_some()).and_then(Replica::system)
    }

    pub(super) fn cluster_map(&self) -> Option<&ClusterMap> {
        self.system().map(|state| &state.map)
    }

    /// Who leads the system range: as its voter here knows, or else by the heartbeats of other nodes.
    pub(super) fn oracle_hint(&self, host: &Host) -> Option<NodeId> {
        let voter = self.get(SYSTEM_RANGE).filter(|replica| replica.is_voter(host.options.node));
        let heard = self.oracle.filter(|(term, _)| voter.is_none_or(|voter| voter.term() < *term));
        heard.map(|(_, node)| node).or_else(|| voter?.leader_hint())
    }

    /// The latest term of the system range that this node knows of.
    pub(super) fn oracle_term(&self) -> u64 {
        self.oracle.map_or(0, |(term, _)| term).max(self.get(SYSTEM_RANGE).map_or(0, Replica::term))
    }

    /// Returns true if this is news.
    pub(super) fn heard_oracle(&mut self, term: u64, node: NodeId) -> bool {
        let is_news = self.oracle < Some((term, node));
        self.oracle = self.oracle.max(Some((term, node)));
        is_news
    }

    /// The epoch of the range's tombstone.
    fn removed_in(&self, range: RangeId, host: &Host) -> Option<u64> {
        self.graveyard.epoch(range).filter(|_| !host.options.faults.removed_votes)
    }

    /// Returns true if the range has no replica here, and a durable tombstone of `epoch` or a later one.
    pub(super) fn is_buried_since(&self, range: RangeId, epoch: u64) -> bool {
        !self.contains(range) && !self.graveyard.is_burying(range) && self.graveyard.epoch(range) >= Some(epoch)
    }

    /// The first `limit` ranges that overlap `span`, with their leaders: the cluster's map, overruled by this node's replicas.
    pub(super) fn known_ranges(&self, span: &Span, limit: usize) -> Vec<(Descriptor, Option<NodeId>)> {
        let mut known = ClusterMap::default();
        // One more of each source: the first may turn out to end before the span.
        for (descriptor, leader) in self.cluster_map().into_iter().flat_map(|map| map.overlapping(span)).take(limit + 1)
        {
            known.put(descriptor.clone(), *leader);
        }
        for replica in map::around(&self.by_start, span).take(limit + 1).filter_map(|range| self.by_id.get(range)) {
            if let Some(descriptor) = replica.descriptor() {
                known.put(descriptor.clone(), replica.leader_hint());
            }
        }
        known.overlapping(span).take(limit).cloned().collect()
    }

    /// Whether the snapshot brings its replica forward and takes no keys from another. A neighbour that has not applied
    /// the split which created this range yet still covers its keys: it must come first.
    pub(super) fn may_install(&self, header: &SnapshotHeader, host: &Host) -> bool {
        let wanted_here = &header.descriptor;
        let wanted = self
            .by_id
            .get(&wanted_here.id)
            .is_none_or(|replica| replica.wants_snapshot(header.index, header.leader_term));
        let member = wanted_here.is_held_by(host.options.node)
            && !self.graveyard.is_burying(wanted_here.id)
            && self.removed_in(wanted_here.id, host) < Some(wanted_here.epoch);
        let is_free = self.occupants(&wanted_here.span).all(|occupant| occupant.id == wanted_here.id);
        member && wanted && is_free && !self.is_claimed(wanted_here, host)
    }
}

/// Changes.
impl Replicas {
    /// Lends a replica out, and has it looked after.
    pub(super) fn change(&mut self, range: RangeId) -> Option<&mut Replica> {
        let replica = self.by_id.get_mut(&range)?;
        self.dirty.insert(range);
        Some(replica)
    }

    pub(super) fn change_all(&mut self) -> impl Iterator<Item = &mut Replica> {
        self.dirty.extend(self.by_id.keys());
        self.by_id.values_mut()
    }

    /// Calls one replica, if it exists, and has it looked after.
    pub(super) fn with(
        &mut self,
        range: RangeId,
        host: &mut Host,
        call: impl FnOnce(&mut Replica, &mut Context<'_>) -> Result<()>,
    ) -> Result<()> {
        self.change(range).map_or(Ok(()), |replica| call(replica, &mut host.context()))
    }

    pub(super) fn propose_system(&mut self, target: Target, command: SystemCommand, host: &mut Host) {
        if let Some(replica) = self.change(SYSTEM_RANGE) {
            replica.propose_system(target, command, &mut host.context());
        }
    }

    /// Proposes a command that nobody waits for. If it is dropped, returns false and leaves nothing to look after.
    pub(super) fn try_propose_system(&mut self, command: SystemCommand, host: &mut Host) -> bool {
        let Some(replica) = self.by_id.get_mut(&SYSTEM_RANGE) else { return false };
        let is_proposed = replica.propose_system(Target::Nobody, command, &mut host.context());
        if is_proposed {
            self.dirty.insert(SYSTEM_RANGE);
        }
        is_proposed
    }

    /// Has the replicas that hold keys of `span` replaced by snapshots: see [`crate::range::shed`].
    pub(super) fn shed(&mut self, span: Span, host: &mut Host) -> Result<()> {
        self.dirty.extend(map::around(&self.by_start, &span));
        host.out.flush_wanted = true;
        self.shed.add(span, &*host.engine)
    }

    /// The only voter of a range need not wait for an election.
    pub(super) fn campaign_alone(&mut self, host: &mut Host) -> Result<()> {
        let dirty = self.dirty.iter().filter_map(|range| self.by_id.get(range));
        let is_idle = |replica: &&Replica| !replica.is_leader() && replica.is_sole_voter(host.options.node);
        let idle: Vec<RangeId> = dirty.filter(is_idle).map(Replica::id).collect();
        idle.into_iter().try_for_each(|range| self.with(range, host, |replica, cx| replica.campaign(cx)))
    }

    pub(super) fn remember_promises(&mut self) {
        self.by_id.values_mut().for_each(Replica::remember_promises);
    }

    pub(super) fn sample_heat(&mut self, wall_ms: u64) {
        for range in self.quiescence.awake() {
            if let Some(replica) = self.by_id.get_mut(&range) {
                replica.sample_heat(wall_ms);
            }
        }
    }

    /// Has lingering entries leave, if it is their time.
    pub(super) fn end_lingering(&mut self, host: &mut Host) {
        for range in host.out.lingering.take_leaving(host.now, !host.out.log.is_empty()) {
            self.change(range).into_iter().for_each(Replica::end_lingering);
        }
    }

    pub(super) fn is_settled(&self) -> bool {
        self.dirty.is_empty()
    }

    /// Carries out what the first dirty replica has ready, and notes what it waits for then. Returns its range.
    pub(super) fn look_after(&mut self, host: &mut Host) -> Result<Option<RangeId>> {
        let Some(range) = self.dirty.pop_first() else { return Ok(None) };
        let Some(replica) = self.by_id.get_mut(&range) else { return Ok(Some(range)) };
        if replica.descriptor().is_some_and(|range| self.shed.overlaps(&range.span)) {
            shed::enforce(replica, &mut host.context());
        }
        while replica.process_ready(&mut host.context())? {}
        if let Some(tombstone) = replica.tombstone(host.options.node) {
            return self.destroy(tombstone, host).map(|()| Some(range));
        }
        self.logs.note(range, replica.log().bytes());
        if replica.waits_for_disk() {
            self.unsynced.insert(range);
        } else {
            self.unsynced.remove(&range);
        }
        if replica.applied_index() < replica.log().last() {
            self.behind.insert(range);
        } else {
            self.behind.remove(&range);
        }
        if replica.awaited().is_some() {
            self.absorbing.insert(range);
        }
        if self.quiescence.is_asleep(range) && !replica.is_at_rest() {
            self.wake(range, host);
        }
        Ok(Some(range))
    }

    /// Log records up to `sequence` are durable.
    pub(super) fn persisted(&mut self, sequence: u64, host: &mut Host) {
        for range in &self.unsynced {
            if self.by_id.get_mut(range).is_some_and(|replica| replica.persisted(sequence, &mut host.context())) {
                self.dirty.insert(*range);
            }
        }
    }

    /// The flush with this number will cover the snapshots and tombstones that are in the engine now.
    pub(super) fn flush_asked(&mut self, sequence: u64) {
        self.graveyard.flush_asked(sequence);
        for range in &self.unsynced {
            if let Some(replica) = self.by_id.get_mut(range) {
                replica.restore_flush_asked(sequence);
            }
        }
    }

    /// Replicas whose snapshot has become durable go on; those whose tombstone has, lose their log.
    pub(super) fn flushed(&mut self, flushed: u64, host: &mut Host) -> Result<()> {
        self.graveyard.flushed(flushed, host);
        let ranges: Vec<RangeId> = self.unsynced.iter().copied().collect();
        for range in ranges {
            let Some(replica) = self.by_id.get_mut(&range) else { continue };
            if replica.finish_restore(flushed, &mut host.context())? {
                if let Some(descriptor) = replica.descriptor()
                    && self.shed.remove(&descriptor.span, &*host.engine)?
                {
                    host.note(EventKind::CopyReplaced, Some(range), None);
                    host.out.flush_wanted = true;
                }
                self.enlist(range, host);
            }
        }
        Ok(())
    }
}

/// Sleep, by the rules of `store::quiescence`.
impl Replicas {
    /// The replicas that do not sleep.
    pub(super) fn awake(&self) -> impl Iterator<Item = &Replica> {
        self.quiescence.awake().filter_map(|range| self.by_id.get(&range))
    }

    pub(super) fn awake_ids(&self) -> Vec<RangeId> {
        self.quiescence.awake().collect()
    }

    pub(super) fn is_asleep(&self, range: RangeId) -> bool {
        self.quiescence.is_asleep(range)
    }

    /// The awake replicas that have had no request for `duration` and renew no lease.
    pub(super) fn idle(&self, now: Monotonic, duration: Duration) -> impl Iterator<Item = &Replica> {
        self.quiescence.idle(now, duration).filter_map(|range| self.get(range))
    }

    /// Keeps a replica awake. One that was asleep wakes the rest of its range.
    pub(super) fn wake(&mut self, range: RangeId, host: &mut Host) {
        let Some(replica) = self.by_id.get_mut(&range) else { return };
        if !self.quiescence.touch(range, host.now) {
            return;
        }
        host.out.count("ranges_woken");
        if replica.is_leader() {
            replica.renew_lease();
            self.dirty.insert(range);
            self.quiescence.begin_renewal(range, host.now, &host.options);
        } else if let Some(leader) = replica.leader_hint() {
            host.out.messages.push((leader, PeerMessage::Wake { range }));
        }
    }

    /// The nodes that may lead sleeping ranges.
    pub(super) fn sleeping_leaders(&self) -> impl Iterator<Item = NodeId> {
        self.quiescence.leaders()
    }

    /// Wakes the ranges whose leader's node is `chosen`.
    pub(super) fn wake_led_by(&mut self, chosen: impl Fn(NodeId) -> bool, host: &mut Host) {
        for range in self.quiescence.asleep_led_by(chosen) {
            self.wake(range, host);
        }
    }

    /// Wakes the range of a request. Returns the request unless it has to wait for the lease.
    pub(super) fn admit(&mut self, client: ClientId, request: Request, host: &mut Host) -> Option<Request> {
        let Some(range) = request.body.range() else { return Some(request) };
        self.wake(range, host);
        self.quiescence.hold(range, client, request, &host.options)
    }

    /// Returns the requests that have waited for a lease, once it is there or will not come.
    pub(super) fn end_renewal(&mut self, range: RangeId, host: &Host) -> Vec<(ClientId, Request)> {
        let lacks_lease =
            |replica: &Replica| replica.is_leader() && replica.serves_until(host.now, &host.options).is_none();
        self.quiescence.end_renewal(range, host.now, || self.by_id.get(&range).is_some_and(lacks_lease))
    }

    /// Puts a range that is led here to sleep, and tells its followers.
    pub(super) fn put_to_sleep(&mut self, range: RangeId, host: &mut Host) {
        let Some(replica) = self.by_id.get(&range) else { return };
        let (me, term, index) = (host.options.node, replica.term(), replica.applied_index());
        let nodes = replica.descriptor().into_iter().flat_map(|descriptor| &descriptor.replicas);
        for follower in nodes.filter(|node| **node != me) {
            host.out.messages.push((*follower, PeerMessage::Sleep { range, term, index }));
        }
        self.quiescence.sleep(range, me);
    }

    /// Handles [`PeerMessage::Sleep`]. A follower that lags asks its leader to stay awake.
    pub(super) fn leader_sleeps(&mut self, leader: NodeId, range: RangeId, (term, index): (u64, u64), host: &mut Host) {
        let agrees = |replica: &Replica| {
            (replica.leader_hint(), replica.term(), replica.applied_index()) == (Some(leader), term, index)
                && replica.is_at_rest()
        };
        if self.by_id.get(&range).is_some_and(agrees) {
            self.quiescence.sleep(range, leader);
        } else {
            host.out.messages.push((leader, PeerMessage::Wake { range }));
        }
    }
}

/// The sizes of the logs in memory, noted as they change, so that nobody has to walk all replicas.
#[derive(Default)]
struct LogSizes {
    /// Logs that are not empty.
    bytes: BTreeMap<RangeId, u64>,
    total_bytes: u64,
}

impl LogSizes {
    fn note(&mut self, range: RangeId, bytes: u64) {
        let before = if bytes == 0 { self.bytes.remove(&range) } else { self.bytes.insert(range, bytes) };
        self.total_bytes = self.total_bytes + bytes - before.unwrap_or(0);
    }
}
