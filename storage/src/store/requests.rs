//! Requests of gateways.

use std::time::Duration;

use base::{Monotonic, NodeId, RangeId, Span};
use bytes::Bytes;

use crate::{
    cluster::{Follower, NodeStatus, REPLICA_VIEWS_MAX, RangeStatus, ReplicaView, Stamp},
    error::Result,
    message::{ClientId, Request, RequestBody, ResponseBody},
    oracle::Waiting,
    peer::{Answer, PeerMessage},
    placement::Move,
    range::{Descriptor, SYSTEM_RANGE, admin, border::Border, merge, panics, propose, replica::Replica},
    store::{Store, asks::Purpose, output::Target},
};

/// Timestamps in one request.
const STAMPS_MAX: u32 = 1 << 16;
const LOOKUP_MAX: u32 = 1000;

impl Store {
    pub(super) fn request(&mut self, client: ClientId, request: Request) -> Result<()> {
        let target = Target::Client { client, id: request.id };
        let deadline = self.host.now + Duration::from_millis(u64::from(request.timeout_ms));
        match request.body {
            RequestBody::Evaluate { range, epoch, command } => {
                if self.has_replica(range, target, &command) {
                    self.demand.count(range, client, 1);
                    self.replicas.with(range, &mut self.host, |replica, cx| {
                        replica.evaluate(target, deadline, epoch, command, cx)
                    })?;
                }
            }
            RequestBody::EvaluateNow { range, epoch, command } => {
                if self.has_replica(range, target, &command) {
                    self.evaluate_now((client, request.id), deadline, (range, epoch), &command)?;
                }
            }
            RequestBody::ReadClosed { range, epoch, command } => {
                if self.has_replica(range, target, &command) {
                    self.replicas.with(range, &mut self.host, |replica, cx| {
                        replica.read_closed(target, deadline, epoch, command, cx)
                    })?;
                }
            }
            RequestBody::Stamp { count } => {
                // The last of several is the gateway's spare.
                self.demand.count(SYSTEM_RANGE, client, count.clamp(2, STAMPS_MAX) - 1);
                self.oracle.want_stamp(
                    Waiting { target, count: count.min(STAMPS_MAX), deadline, maybe_applied: false },
                    &self.replicas,
                    &mut self.host,
                );
            }
            RequestBody::Fence { op } => self.oracle.fence(target, op, &mut self.replicas, &mut self.host),
            RequestBody::Members { change } => self.oracle.members(target, change, &mut self.replicas, &mut self.host),
            RequestBody::Move(order) => self.begin_move(target, order),
            RequestBody::Policies => self.oracle.policies(target, None, &mut self.replicas, &mut self.host),
            RequestBody::SetPolicies(new) => {
                self.oracle.policies(target, Some(new), &mut self.replicas, &mut self.host)
            }
            RequestBody::Origin(locality) => {
                self.demand.locate(client, locality);
                self.host.out.reply(target, ResponseBody::Done, None);
            }
            RequestBody::Check { range } => self.checker().request(target, range),
            RequestBody::Checks { range } => self.checker().list(target, range),
            RequestBody::Lookup { .. } if self.replicas.cluster_map().is_none() => {
                let hint = self.replicas.oracle_hint(&self.host);
                self.host.out.reply(target, ResponseBody::NotLeader { hint, maybe_applied: false }, None);
            }
            RequestBody::Lookup { key, limit } => {
                let found =
                    self.replicas.known_ranges(&Span::new(key, Bytes::new()), limit.clamp(1, LOOKUP_MAX) as usize);
                self.host.out.reply(target, ResponseBody::Descriptors(found), None);
            }
            RequestBody::Split { range, key } => self.split(target, range, key, deadline)?,
            RequestBody::Unsplit { range, epoch, span } => self.merger().unsplit(target, range, epoch, span),
            RequestBody::TransferLeader { range, to } => self.transfer_leader(target, range, to),
            RequestBody::LocalRanges => {
                let ranges = self.local_ranges()?;
                self.host.out.reply(target, ResponseBody::Ranges(ranges), None);
            }
            RequestBody::NodeStatus => {
                let status = self.node_status();
                self.host.out.reply(target, ResponseBody::Node(status), None);
            }
        }
        Ok(())
    }

    /// Evaluates a read at a timestamp of this step. The request has arrived before the clock was read, and the oracle's lease holds by
    /// that clock: so the timestamp is above all that were handed out before the request was sent, however late the answer leaves.
    fn evaluate_now(
        &mut self,
        (client, id): (ClientId, u64),
        deadline: Monotonic,
        (range, epoch): (RangeId, u64),
        command: &Bytes,
    ) -> Result<()> {
        let Some(stamp) = self.oracle.stamp_at_once(&mut self.replicas, &mut self.host) else {
            self.host.out.reply(Target::Client { client, id }, ResponseBody::NoStamp, None);
            return Ok(());
        };
        self.demand.count(SYSTEM_RANGE, client, 1);
        self.demand.count(range, client, 1);
        let target = Target::Stamped { client, id, stamp };
        self.replicas.with(range, &mut self.host, |replica, cx| match replica.read_at(command, stamp.timestamp) {
            Ok(command) => replica.evaluate(target, deadline, epoch, command, cx),
            Err(error) => propose::refuse(target, error, cx),
        })
    }

    fn transfer_leader(&mut self, target: Target, range: RangeId, to: NodeId) {
        let refusal = if !self.peers.is_live(to, &self.host) {
            ResponseBody::Refused(format!("{to} has not been heard of lately"))
        } else if !self.introductions.votes(to) {
            ResponseBody::Refused(format!("{to} is being brought up to date and cannot lead yet"))
        } else if let Some(replica) = self.replicas.change(range) {
            return replica.transfer_leader(to, target, &mut self.host.context());
        } else if self.replicas.cluster_map().is_some_and(|map| map.descriptors().all(|known| known.id != range)) {
            return self.host.out.range_changed(target, Span::all());
        } else {
            ResponseBody::NotLeader { hint: None, maybe_applied: false }
        };
        self.host.out.reply(target, refusal, None);
    }

    fn begin_move(&mut self, target: Target, order: Move) {
        let replica = self.replicas.get(order.range);
        let body = if replica.is_none_or(|replica| replica.serves_until(self.host.now, &self.host.options).is_none()) {
            ResponseBody::NotLeader { hint: replica.and_then(Replica::leader_hint), maybe_applied: false }
        } else if self.mover().begin(order) {
            ResponseBody::Done
        } else {
            ResponseBody::Refused(format!("{} cannot make this move now", order.range))
        };
        self.host.out.reply(target, body, None);
    }

    /// Whether the range is here; otherwise answers what is.
    fn has_replica(&mut self, range: RangeId, target: Target, command: &Bytes) -> bool {
        let here = self.replicas.contains(range);
        if !here {
            let accesses = panics::refusing(|| self.replicas.new_evaluator().access(command)).unwrap_or_default();
            self.host.out.range_changed(target, propose::union(&accesses));
        }
        here
    }

    /// Hands out timestamps to those who wait, and raises the ceiling when it comes near.
    pub(super) fn serve_stamps(&mut self) {
        let Some(valid_until) = self.oracle.begin_round(&self.replicas, &mut self.host) else { return };
        while let Some((target, stamp)) = self.oracle.next_stamp(&self.replicas, &mut self.host) {
            self.deliver_stamp(target, stamp, valid_until);
        }
        self.oracle.raise_ceiling(&mut self.replicas, &mut self.host);
    }

    /// A command of the system range that this node proposed has been applied.
    pub(super) fn system_applied(&mut self, target: Target, range_id: Option<RangeId>) -> Result<()> {
        match (target, range_id) {
            (Target::Client { .. }, None) => {
                // The stamp that ends a fence must be younger than its change.
                let deadline = self.host.now + Duration::from_secs(5);
                self.oracle.want_stamp(
                    Waiting { target, count: 1, deadline, maybe_applied: true },
                    &self.replicas,
                    &mut self.host,
                );
                Ok(())
            }
            (_, Some(range_id)) => self.deliver_range_id(target, range_id),
            _ => Ok(()),
        }
    }

    fn deliver_stamp(&mut self, target: Target, stamp: Stamp, valid_until: Monotonic) {
        match target {
            Target::Client { .. } => self.host.out.reply(target, ResponseBody::Stamp(stamp), Some(valid_until)),
            Target::Peer { node, id } => {
                self.host.out.messages.push((node, PeerMessage::Answer { id, body: Answer::Stamp(stamp) }));
            }
            Target::Myself { id } => self.asks_answered_here(id, Answer::Stamp(stamp)),
            Target::Stamped { .. } | Target::Nobody => {}
        }
    }

    fn deliver_range_id(&mut self, target: Target, range_id: RangeId) -> Result<()> {
        match target {
            Target::Peer { node, id } => {
                self.host.out.messages.push((node, PeerMessage::Answer { id, body: Answer::RangeId(range_id) }));
                Ok(())
            }
            Target::Myself { id } => {
                self.asks.answered(id, Answer::RangeId(range_id), &mut self.replicas, &mut self.host)
            }
            Target::Client { .. } | Target::Stamped { .. } | Target::Nobody => Ok(()),
        }
    }

    /// A timestamp for this node itself. An evaluator that fails over it reports the error with its next event.
    fn asks_answered_here(&mut self, id: u64, answer: Answer) {
        if let Err(error) = self.asks.answered(id, answer, &mut self.replicas, &mut self.host) {
            self.failed = Some(error);
        }
    }

    pub(super) fn split(&mut self, target: Target, range: RangeId, key: Bytes, deadline: Monotonic) -> Result<()> {
        let Some(replica) = self.replicas.get(range) else {
            self.host.out.range_changed(target, Span::point(key));
            return Ok(());
        };
        let hint = replica.leader_hint();
        let serves = replica.serves_until(self.host.now, &self.host.options).is_some();
        match self.replicas.get(range).and_then(Replica::descriptor) {
            Some(_) if !serves => {
                self.host.out.reply(target, ResponseBody::NotLeader { hint, maybe_applied: false }, None);
            }
            // By the log, even if it is pinned: it may be about to be loosened.
            Some(descriptor) if descriptor.span.start == key => {
                if let Some(replica) = self.replicas.change(range) {
                    merge::queue_border(replica, target, Border::Pinned);
                }
            }
            Some(_) if key.len() > admin::BORDER_BYTES_MAX => {
                self.host.out.reply(target, ResponseBody::TooLarge("the key is too long for a border".into()), None);
            }
            Some(descriptor) if !descriptor.span.contains(&key) => {
                self.host.out.range_changed(target, Span::point(key));
            }
            Some(descriptor) if admin::split(descriptor, &key, RangeId(u64::MAX)).is_none() => {
                self.host.out.reply(target, ResponseBody::Refused(format!("{range} cannot be split")), None);
            }
            Some(_) => self.asks.ask(
                Purpose::Split { range, key, target, deadline },
                &mut self.oracle,
                &mut self.replicas,
                &mut self.host,
            ),
            None => self.host.out.reply(target, ResponseBody::NotLeader { hint, maybe_applied: false }, None),
        }
        Ok(())
    }

    /// Answers the requests of this step whose route was wrong.
    pub(super) fn answer_range_changed(&mut self) {
        for (client, id, span) in std::mem::take(&mut self.host.out.range_changed) {
            let known = self.replicas.known_ranges(&span, LOOKUP_MAX as usize);
            let body = if known.is_empty() {
                // Nothing around these keys lies here: the router must ask the other replicas, or the map.
                ResponseBody::NotLeader { hint: None, maybe_applied: false }
            } else {
                ResponseBody::RangeChanged(known.into_iter().map(|(descriptor, _)| descriptor).collect())
            };
            self.host.out.reply(Target::Client { client, id }, body, None);
        }
    }

    fn local_ranges(&mut self) -> Result<Vec<RangeStatus>> {
        let mut ranges = Vec::new();
        for replica in self.replicas.iter().filter(|replica| replica.is_leader()) {
            let Some(descriptor) = replica.descriptor() else { continue };
            ranges.push(RangeStatus {
                descriptor: descriptor.clone(),
                leader: Some(self.host.options.node),
                term: replica.term(),
                size_bytes: admin::size_bytes(&*self.host.engine, &descriptor.span)?,
                applied_index: replica.applied_index(),
                followers: self.followers(replica, descriptor),
                heat: replica.heat(self.host.wall_ms),
                is_pinned: replica.border() == Border::Pinned,
                hot: replica.hot().cloned(),
            });
        }
        Ok(ranges)
    }

    fn node_status(&self) -> NodeStatus {
        let counters = self.host.out.counters.iter().map(|(name, value)| ((*name).to_owned(), *value));
        let asleep = ("ranges_asleep".to_owned(), (self.replicas.len() - self.replicas.awake().count()) as u64);
        NodeStatus {
            id: self.host.options.node,
            // The core does not know where it runs; the shell fills this in.
            address: String::new(),
            locality: self.host.options.locality.clone(),
            live: true,
            versions: Some(self.upgrades.versions(&self.host)),
            ranges: self.replicas.len() as u64,
            leaders: self.replicas.leaders_len(&self.host),
            counters: counters.chain(self.introductions.counters(&self.replicas)).chain([asleep]).collect(),
            gauges: Vec::new(),
            replicas: self.replicas.iter().take(REPLICA_VIEWS_MAX).map(replica_view).collect(),
            peers: self.peers.views(&self.host),
            events: self.host.events.list(),
        }
    }

    fn followers(&self, replica: &Replica, descriptor: &Descriptor) -> Vec<Follower> {
        let others = descriptor.holders().filter(|node| *node != self.host.options.node);
        let follower = |node| Some(Follower { node, matched_index: replica.matched(node)? });
        others.filter_map(follower).collect()
    }
}

fn replica_view(replica: &Replica) -> ReplicaView {
    let log = replica.log();
    ReplicaView {
        range: replica.id(),
        leads: replica.is_leader(),
        term: replica.term(),
        committed_index: replica.committed_index(),
        applied_index: replica.applied_index(),
        log_entries: log.last().saturating_sub(log.truncated().0),
        log_bytes: log.bytes(),
    }
}
