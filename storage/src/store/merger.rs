//! Merging ranges. The leader of the right range drives it; `range::merge` has the two entries.
//!
//! ```text
//! leader of the right range       system range's leader        leader of the left range
//! small, cold, loose ── Seek ───► looks into the map ─ Inquiry ─► `may_merge`?
//!                    ◄──────────────────────────────── Welcome ───
//!   ── Flush ──► all of its replicas ── Flushed ──►
//! has their copies compared
//! freezes ───────────── Seek ───►                    ─ Inquiry ─► always, now
//!                    ◄──────────────────────────────── Welcome ───
//!                    ───────────────────────────────── Offer ───► absorbs
//! all of its replicas ◄─────────────────────────────── Removed ───
//! ```
//!
//! Every message may be lost or come late. Before the freeze an attempt is given up after a while; after it, whoever leads goes on
//! from what the range says of itself.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use base::{Monotonic, NodeId, RangeId, Span};
use serde::{Deserialize, Serialize};

use crate::{
    check::CheckOutcome,
    error::Result,
    evaluate::Token,
    merging::{Side, may_leave, may_merge},
    message::ResponseBody,
    oracle::SystemState,
    peer::PeerMessage,
    range::{
        Descriptor, FIRST_USER_RANGE, SYSTEM_RANGE, admin,
        border::Border,
        heat::BUCKET_MS,
        merge::{self, Offer},
        replica::Replica,
        tombstone::MERGED,
    },
    store::{
        checks::Checks,
        events::EventKind,
        flushes::Flushes,
        host::Host,
        oracle_service::OracleService,
        output::{Target, Upcall},
        peers::Peers,
        replicas::Replicas,
    },
};

/// Attempts of one node at a time, not counting ranges that were frozen under another leader.
const ATTEMPTS_MAX: usize = 16;
/// Replicas that the search looks at in a second, and those of them whose size it reads.
const SEARCHED_MAX: usize = 1024;
const SIZED_MAX: usize = 8;
/// Searches through all replicas within `Options::merge_after`, at most.
const SEARCHES: u32 = 5;
/// How long to wait for the left range, which says nothing if it declines.
const ASKING: Duration = Duration::from_secs(1);
/// How long a range that was unsplit goes on asking, and how long flushes may take.
const PATIENCE: Duration = Duration::from_secs(15);
/// Between two offers of a range.
const OFFER_AGAIN: Duration = Duration::from_millis(500);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MergeMessage {
    Seek(Inquiry),
    Inquiry(Inquiry),
    Welcome {
        range: RangeId,
    },
    /// Asks a replica to make its state of `epoch` durable.
    Flush {
        range: RangeId,
        epoch: u64,
    },
    Flushed {
        range: RangeId,
        epoch: u64,
    },
    Offer(Box<Offer>),
}

/// A range asks whether its left neighbour would absorb it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inquiry {
    right: Side,
    is_frozen: bool,
    leader: NodeId,
}

/// What a node remembers of merges; all of it may be lost.
#[derive(Default)]
pub(super) struct Merges {
    attempts: BTreeMap<RangeId, Attempt>,
    /// Answers to `Flush`, by the flush that they wait for.
    owed: BTreeMap<(RangeId, u64, NodeId), u64>,
    /// The estimated sizes of ranges that turned out not to fit into an entry.
    too_large: BTreeMap<RangeId, u64>,
    /// The search goes on behind this range, and not before this moment.
    searched: RangeId,
    search_after: Monotonic,
}

/// Of a range that is led here.
enum Attempt {
    Asking { until: Monotonic, is_unsplit: bool },
    Flushing { until: Monotonic, epoch: u64, missing: BTreeSet<NodeId>, begun_at_index: u64 },
    Frozen { offer_after: Monotonic },
}

/// The parts of a store that merges need, lent for one call.
pub(super) struct Merger<'a> {
    pub(super) merges: &'a mut Merges,
    pub(super) replicas: &'a mut Replicas,
    pub(super) oracle: &'a OracleService,
    pub(super) peers: &'a Peers,
    pub(super) flushes: &'a Flushes,
    pub(super) checks: &'a Checks,
    pub(super) host: &'a mut Host,
}

impl Merger<'_> {
    pub(super) fn receive(&mut self, from: NodeId, message: MergeMessage) -> Result<()> {
        match message {
            MergeMessage::Seek(inquiry) => self.relay(inquiry),
            MergeMessage::Inquiry(inquiry) => return self.consider(&inquiry),
            MergeMessage::Welcome { range } => return self.welcomed(range, from),
            MergeMessage::Flush { range, epoch } => self.flush(range, epoch, from),
            MergeMessage::Flushed { range, epoch } => return self.replica_flushed(range, epoch, from),
            MergeMessage::Offer(offer) => self.take(offer),
        }
        Ok(())
    }

    pub(super) fn send(&mut self, to: NodeId, message: MergeMessage) {
        self.host.out.messages.push((to, PeerMessage::Merge(message)));
    }

    fn side(&self, descriptor: &Descriptor, load: Option<u64>) -> Result<Side> {
        let size_bytes = admin::live_bytes(&*self.host.engine, &descriptor.span)?;
        Ok(Side { descriptor: descriptor.clone(), size_bytes, load })
    }

    /// See [`Side::load`].
    fn load(&self, replica: &Replica) -> u64 {
        let period_ms = self.host.options.merge_after.unwrap_or_default().as_millis() as u64;
        let oldest = self.host.wall_ms.saturating_sub(period_ms.saturating_add(BUCKET_MS));
        let buckets = replica.heat(self.host.wall_ms).into_iter().filter(|bucket| bucket.from_ms >= oldest);
        buckets.map(|bucket| (bucket.reads + bucket.writes) * 1000 / BUCKET_MS).max().unwrap_or(0)
    }
}

/// On the leader of the right range.
impl Merger<'_> {
    /// Loosens the border of a range if it lies in `span`, and tries to merge it away at once.
    pub(super) fn unsplit(&mut self, target: Target, range: RangeId, epoch: u64, span: Span) {
        let Some(replica) = self.replicas.change(range) else { return self.host.out.range_changed(target, span) };
        let serves = replica.serves_until(self.host.now, &self.host.options).is_some();
        match replica.descriptor().filter(|_| serves) {
            None => {
                let body = ResponseBody::NotLeader { hint: replica.leader_hint(), maybe_applied: false };
                self.host.out.reply(target, body, None);
            }
            Some(own) if own.epoch != epoch => self.host.out.range_changed(target, span),
            Some(own) if !span.contains(&own.span.start) || [SYSTEM_RANGE, FIRST_USER_RANGE].contains(&range) => {
                self.host.out.reply(target, ResponseBody::Done, None);
            }
            Some(_) => {
                merge::queue_border(replica, target, Border::Loose);
                if self.merges.attempts.len() < ATTEMPTS_MAX {
                    let until = self.host.now + PATIENCE;
                    self.merges.attempts.insert(range, Attempt::Asking { until, is_unsplit: true });
                }
            }
        }
    }

    /// Looks at the next replicas for one that should go, without waking any. Called once a second.
    pub(super) fn search(&mut self) -> Result<()> {
        let (now, after) = (self.host.now, self.host.options.merge_after);
        let Some(after) = after.filter(|_| now >= self.merges.search_after) else { return Ok(()) };
        let mut sized = 0;
        for _ in 0..SEARCHED_MAX {
            if sized == SIZED_MAX || self.merges.attempts.len() >= ATTEMPTS_MAX {
                break;
            }
            let Some(replica) = self.replicas.next_after(self.merges.searched) else {
                (self.merges.searched, self.merges.search_after) = (RangeId(0), now + after / SEARCHES);
                self.merges.too_large.retain(|range, _| self.replicas.contains(*range));
                break;
            };
            let range = replica.id();
            self.merges.searched = range;
            // Only a leader that has seen the whole period knows that it was quiet.
            let is_old = replica.leading_since().is_some_and(|since| now.since(since) >= after);
            let Some(descriptor) = replica.descriptor().filter(|_| is_old && self.is_free(replica)) else { continue };
            sized += 1;
            let side = self.side(descriptor, Some(self.load(replica)))?;
            let may_fit = self.merges.too_large.get(&range).is_none_or(|bytes| side.size_bytes < bytes / 4 * 3);
            if may_fit && may_leave(&side, &self.host.options) {
                self.merges.attempts.entry(range).or_insert(Attempt::Asking { until: now + ASKING, is_unsplit: false });
            }
        }
        Ok(())
    }

    /// Returns true if the range could be frozen. The map must know it, to tell stray replicas of its end later.
    fn is_free(&self, replica: &Replica) -> bool {
        let is_there = |node: &NodeId| *node == self.host.options.node || self.peers.is_live(*node, self.host);
        replica.border() == Border::Loose
            && replica.descriptor().is_some_and(|range| range.learner.is_none() && range.replicas.iter().all(is_there))
            && self.oracle.is_reported(replica, self.replicas, self.host)
    }

    /// Repeats what was not answered. Frozen ranges do not sleep.
    pub(super) fn tick(&mut self) -> Result<()> {
        let frozen = self.replicas.awake().filter(|replica| replica.is_leader() && replica.is_frozen());
        let ranges: BTreeSet<RangeId> = frozen.map(Replica::id).chain(self.merges.attempts.keys().copied()).collect();
        ranges.into_iter().try_for_each(|range| self.advance(range))
    }

    /// Takes the next step of an attempt, or ends it.
    pub(super) fn advance(&mut self, range: RangeId) -> Result<()> {
        let (now, leader) = (self.host.now, self.host.options.node);
        let replica = self.replicas.get(range).filter(|replica| replica.is_leader());
        let Some((replica, descriptor)) = replica.and_then(|replica| Some((replica, replica.descriptor()?))) else {
            self.merges.attempts.remove(&range);
            return Ok(());
        };
        match self.merges.attempts.get(&range) {
            attempt if replica.is_frozen() => {
                let right = Side { descriptor: descriptor.clone(), size_bytes: 0, load: None };
                if !matches!(attempt, Some(Attempt::Frozen { .. })) {
                    self.merges.attempts.insert(range, Attempt::Frozen { offer_after: now });
                }
                self.seek(Inquiry { right, is_frozen: true, leader });
            }
            Some(Attempt::Asking { until, is_unsplit }) if now < *until => {
                let right = self.side(descriptor, (!is_unsplit).then(|| self.load(replica)))?;
                if !may_leave(&right, &self.host.options) {
                    self.merges.attempts.remove(&range);
                } else if self.is_free(replica) {
                    self.seek(Inquiry { right, is_frozen: false, leader });
                }
            }
            Some(Attempt::Flushing { until, epoch, missing, begun_at_index })
                if now < *until && *epoch == descriptor.epoch && self.is_free(replica) =>
            {
                let (epoch, missing) = (*epoch, missing.clone());
                // One copy is about to take the place of all, and no later check could tell that it was wrong.
                let outcome = self.checks.outcome_after(range, *begun_at_index);
                let is_equal = outcome == Some(CheckOutcome::Equal);
                let may_freeze = missing.is_empty() && is_equal && replica.may_change(now, &self.host.options);
                if outcome.is_none() {
                    self.host.out.upcalls.push_back(Upcall::CheckWanted(range));
                } else if !is_equal {
                    self.merges.attempts.remove(&range);
                    return Ok(());
                }
                self.replicas.wake(range, self.host);
                missing.into_iter().for_each(|node| self.send(node, MergeMessage::Flush { range, epoch }));
                if let Some(replica) = self.replicas.change(range).filter(|_| may_freeze) {
                    merge::queue_border(replica, Target::Nobody, Border::Frozen);
                }
            }
            _ => _ = self.merges.attempts.remove(&range),
        }
        Ok(())
    }

    fn seek(&mut self, inquiry: Inquiry) {
        if let Some(oracle) = self.replicas.oracle_hint(self.host) {
            self.send(oracle, MergeMessage::Seek(inquiry));
        }
    }

    fn welcomed(&mut self, range: RangeId, by: NodeId) -> Result<()> {
        let (now, replica) = (self.host.now, self.replicas.get(range));
        let Some((attempt, replica)) = self.merges.attempts.get_mut(&range).zip(replica) else { return Ok(()) };
        match (&*attempt, replica.descriptor()) {
            (Attempt::Asking { .. }, Some(own)) => {
                let (missing, begun_at_index) = (own.holders().collect(), replica.applied_index());
                *attempt = Attempt::Flushing { until: now + PATIENCE, epoch: own.epoch, missing, begun_at_index };
                return self.advance(range);
            }
            (Attempt::Frozen { offer_after }, _) if now >= *offer_after => {
                *attempt = Attempt::Frozen { offer_after: now + OFFER_AGAIN };
                merge::offer(replica, by, &mut self.host.context());
            }
            _ => {}
        }
        Ok(())
    }

    fn replica_flushed(&mut self, range: RangeId, flushed: u64, node: NodeId) -> Result<()> {
        if let Some(Attempt::Flushing { epoch, missing, .. }) = self.merges.attempts.get_mut(&range)
            && *epoch == flushed
            && missing.remove(&node)
            && missing.is_empty()
        {
            return self.advance(range);
        }
        Ok(())
    }

    /// Goes on with a freeze. A range that does not fit is left alone until it has shrunk.
    pub(super) fn measured(&mut self, range: RangeId, request: (u64, Token), fits: bool) -> Result<()> {
        if let Some(descriptor) = self.replicas.get(range).and_then(Replica::descriptor).filter(|_| !fits) {
            self.merges.too_large.insert(range, admin::live_bytes(&*self.host.engine, &descriptor.span)?);
            self.merges.attempts.remove(&range);
        }
        self.replicas.with(range, self.host, |replica, cx| merge::measured(replica, request, fits, cx))
    }
}

/// On every replica of the right range. Its log is about to be dropped, and may hold the only durable trace of a range that was split
/// off from it.
impl Merger<'_> {
    fn flush(&mut self, range: RangeId, epoch: u64, leader: NodeId) {
        if self.replicas.get(range).and_then(Replica::descriptor).is_some_and(|own| own.epoch == epoch) {
            self.merges.owed.entry((range, epoch, leader)).or_insert_with(|| self.flushes.want(self.host));
        }
    }

    /// Answers those whose flush has ended.
    pub(super) fn flushed(&mut self) {
        let completed = self.flushes.completed();
        let due: Vec<_> = self.merges.owed.extract_if(.., |_, flush| *flush <= completed).collect();
        for ((range, epoch, leader), _) in due {
            self.send(leader, MergeMessage::Flushed { range, epoch });
        }
    }
}

/// On the leader of the system range.
impl Merger<'_> {
    /// Passes an inquiry on to all voters of the left range: the map may be wrong about who leads.
    fn relay(&mut self, inquiry: Inquiry) {
        let Some(SystemState { map, policies, .. }) = self.replicas.system() else { return };
        let right = &inquiry.right.descriptor;
        if map.is_merged(right.id) {
            return self.dismiss(right);
        }
        // Placement would split again at a border of the policies. A frozen range has no other way out.
        let is_wanted = |left: &&Descriptor| {
            inquiry.is_frozen || policies.is_uniform(&Span::new(left.span.start.clone(), right.span.end.clone()))
        };
        for voter in
            map.before(&right.span.start).filter(is_wanted).map(|left| left.replicas.clone()).unwrap_or_default()
        {
            self.send(voter, MergeMessage::Inquiry(inquiry.clone()));
        }
    }

    /// Tells the replicas of a range that it is no more. Who misses it is found by `Mover::judge_holding`.
    fn dismiss(&mut self, range: &Descriptor) {
        let removed = PeerMessage::Removed { range: range.id, epoch: MERGED };
        self.host.out.messages.extend(range.holders().map(|node| (node, removed.clone())));
    }
}

/// On the left range.
impl Merger<'_> {
    fn leader_before(&self, right: &Descriptor) -> Option<&Replica> {
        self.replicas.before(&right.span.start).filter(|left| left.is_leader() && left.may_absorb(right))
    }

    fn consider(&mut self, inquiry: &Inquiry) -> Result<()> {
        let right = &inquiry.right;
        let Some(left) = self.leader_before(&right.descriptor) else { return Ok(()) };
        let Some(descriptor) = left.descriptor().filter(|left| left.id != SYSTEM_RANGE) else { return Ok(()) };
        if inquiry.is_frozen || may_merge(&self.side(descriptor, Some(self.load(left)))?, right, &self.host.options) {
            // A leader that has slept has no lease yet: it answers the next copy.
            let (range, is_ready) = (left.id(), left.may_change(self.host.now, &self.host.options));
            self.replicas.wake(range, self.host);
            if is_ready {
                self.send(inquiry.leader, MergeMessage::Welcome { range: right.descriptor.id });
            }
        }
        Ok(())
    }

    fn take(&mut self, offer: Box<Offer>) {
        let left = self.leader_before(&offer.right).filter(|left| left.may_change(self.host.now, &self.host.options));
        let Some(range) = left.map(Replica::id) else { return };
        self.replicas.wake(range, self.host);
        if let Some(left) = self.replicas.change(range) {
            merge::queue_absorption(left, offer);
        }
    }

    /// Notes that the replica of `range` here has absorbed `right`; its leader makes that known.
    pub(super) fn absorbed(&mut self, range: RangeId, right: &Descriptor) {
        self.host.out.count("merges");
        self.host.note(EventKind::Merged, Some(right.id), None);
        if let Some(left) = self.replicas.get(range).filter(|left| left.is_leader()) {
            self.oracle.report(left, self.replicas, self.host);
            self.dismiss(right);
        }
    }
}
