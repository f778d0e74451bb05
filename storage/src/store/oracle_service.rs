//! The services of the system range's leader: timestamps, fences, range ids, members and the cluster's map. All need its lease.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, NodeId, RangeId, Timestamp};

use crate::{
    cluster::{FenceOp, Stamp},
    members::MemberChange,
    message::ResponseBody,
    oracle::{Oracle, SystemCommand, SystemState, Waiting},
    peer::{Ask, PeerMessage},
    policy::Policies,
    range::{Descriptor, SYSTEM_RANGE, replica::Replica},
    store::{host::Host, output::Target, replicas::Replicas},
};

/// Requests for timestamps that wait for the ceiling to be raised.
const STAMPS_WAITING_MAX: usize = 100_000;
/// How long the oracle keeps a question of another node.
const PATIENCE: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct OracleService {
    oracle: Oracle,
    /// Epoch and term in which the map is known to have a range that is led here.
    reported: BTreeMap<RangeId, (u64, u64)>,
}

impl OracleService {
    pub(super) fn is_leading(&self) -> bool {
        self.oracle.is_leading()
    }

    pub(super) fn lead(&mut self, state: &SystemState, host: &Host) {
        self.oracle.lead(state, host.options.faults.reuse_timestamps_after_failover);
    }

    pub(super) fn unlead(&mut self, replicas: &Replicas, host: &mut Host) {
        dismiss(self.oracle.unlead(), replicas, host);
    }

    pub(super) fn expire(&mut self, replicas: &Replicas, host: &mut Host) {
        dismiss(self.oracle.expire(host.now), replicas, host);
    }

    /// The system range's leader here, if it holds its lease; until when.
    pub(super) fn leads_until(&self, replicas: &Replicas, host: &Host) -> Option<Monotonic> {
        if !self.oracle.is_leading() {
            return None;
        }
        replicas.get(SYSTEM_RANGE)?.leads_until(host.now, &host.options)
    }

    pub(super) fn want_stamp(&mut self, waiting: Waiting, replicas: &Replicas, host: &mut Host) {
        if self.leads_until(replicas, host).is_none() {
            dismiss([waiting], replicas, host);
        } else if self.oracle.waiting_len() >= STAMPS_WAITING_MAX {
            host.out.reply(waiting.target, ResponseBody::Overloaded("the oracle has too many requests".into()), None);
        } else {
            self.oracle.wait(waiting);
        }
    }

    /// Returns the end of the lease, if anybody waits for a timestamp. Without a lease all are dismissed.
    pub(super) fn begin_round(&mut self, replicas: &Replicas, host: &mut Host) -> Option<Monotonic> {
        if self.oracle.waiting_len() == 0 {
            return None;
        }
        let valid_until = self.leads_until(replicas, host);
        if valid_until.is_none() {
            dismiss(std::iter::from_fn(|| self.oracle.pop_waiting()), replicas, host);
        }
        valid_until
    }

    /// Allocates for the first who waits, if the ceiling allows it. `begin_round` must have found the lease in this step.
    pub(super) fn next_stamp(&mut self, replicas: &Replicas, host: &mut Host) -> Option<(Target, Stamp)> {
        let waiting = *self.oracle.next_waiting()?;
        let stamp = self.oracle.allocate(replicas.system()?, waiting.count, host.wall_ms)?;
        self.oracle.pop_waiting();
        host.out.count("stamps");
        Some((waiting.target, stamp))
    }

    /// Allocates one timestamp, if that needs no waiting.
    pub(super) fn stamp_at_once(&mut self, replicas: &mut Replicas, host: &mut Host) -> Option<Stamp> {
        self.leads_until(replicas, host)?;
        let mut stamp = self.oracle.allocate(replicas.system()?, 1, host.wall_ms)?;
        self.raise_ceiling(replicas, host);
        host.out.count("stamped_reads");
        if host.options.faults.stale_stamped_reads {
            stamp.timestamp = Timestamp::from_millis(stamp.timestamp.millis().saturating_sub(50));
        }
        Some(stamp)
    }

    pub(super) fn raise_ceiling(&mut self, replicas: &mut Replicas, host: &mut Host) {
        let Some(command) = replicas.system().and_then(|state| self.oracle.raise(state, host.wall_ms)) else { return };
        // A proposal that was dropped is made again with the next event, not at once: nothing would have changed.
        if !replicas.try_propose_system(command, host) {
            self.oracle.raise_failed();
        }
    }

    pub(super) fn fence(&mut self, target: Target, op: FenceOp, replicas: &mut Replicas, host: &mut Host) {
        let wall_ms = host.wall_ms;
        let leads = self.leads_until(replicas, host).is_some();
        let hint = replicas.oracle_hint(host);
        if leads {
            // The age of the fence, for `CloseOlderThan`: a timestamp that is handed out to nobody.
            let at = replicas.system().and_then(|state| self.oracle.allocate(state, 1, wall_ms));
            if let Some(at) = at {
                let command = SystemCommand::Fence { op, at: at.timestamp };
                replicas.propose_system(target, command, host);
                return;
            }
            // The ceiling is too low for a moment: have it raised.
            self.raise_for_fence(host);
        }
        host.out.reply(target, ResponseBody::NotLeader { hint, maybe_applied: false }, None);
    }

    fn raise_for_fence(&mut self, host: &Host) {
        let deadline = host.now;
        self.oracle.wait(Waiting { target: Target::Nobody, count: 1, deadline, maybe_applied: false });
    }

    /// Takes a question of a node. Only the leader of the system range answers.
    pub(super) fn serve_ask(&mut self, target: Target, body: Ask, replicas: &mut Replicas, host: &mut Host) {
        if self.leads_until(replicas, host).is_none() {
            return;
        }
        match body {
            Ask::Stamp => {
                let deadline = host.now + PATIENCE;
                self.want_stamp(Waiting { target, count: 1, deadline, maybe_applied: false }, replicas, host);
            }
            Ask::RangeId => replicas.propose_system(target, SystemCommand::AllocateRange, host),
        }
    }

    /// Answers with the members, once `change` is applied.
    pub(super) fn members(
        &self,
        target: Target,
        change: Option<MemberChange>,
        replicas: &mut Replicas,
        host: &mut Host,
    ) {
        if self.leads_until(replicas, host).is_none() {
            let hint = replicas.oracle_hint(host);
            return host.out.reply(target, ResponseBody::NotLeader { hint, maybe_applied: false }, None);
        }
        match change.map_or_else(|| Ok(host.members.clone()), |change| host.members.changed(&change)) {
            Err(reason) => host.out.reply(target, ResponseBody::Refused(reason), None),
            Ok(members) if members == host.members => host.out.reply(target, ResponseBody::Members(members), None),
            Ok(members) => replicas.propose_system(target, SystemCommand::Members(members), host),
        }
    }

    /// Has `wanted` replace the policies; without any, answers with them.
    pub(super) fn policies(&self, target: Target, wanted: Option<Policies>, replicas: &mut Replicas, host: &mut Host) {
        match (self.leads_until(replicas, host).and(replicas.system()), wanted) {
            (Some(_), Some(wanted)) => replicas.propose_system(target, SystemCommand::Policies(wanted), host),
            (Some(system), None) => host.out.reply(target, ResponseBody::Policies(system.policies.clone()), None),
            (None, _) => {
                let hint = replicas.oracle_hint(host);
                host.out.reply(target, ResponseBody::NotLeader { hint, maybe_applied: false }, None);
            }
        }
    }

    /// Returns true if the map has the range of this leader as it is.
    pub(super) fn is_reported(&self, replica: &Replica, replicas: &Replicas, host: &Host) -> bool {
        replica.descriptor().is_some_and(|descriptor| {
            replicas.cluster_map().is_some_and(|map| map.is_known(descriptor, host.options.node))
                || self.reported.get(&descriptor.id) == Some(&(descriptor.epoch, replica.term()))
        })
    }

    /// Tells the system range about the ranges that are led here and are not in the map as they are.
    pub(super) fn report_map(&self, replicas: &Replicas, host: &mut Host) {
        for replica in replicas.awake().filter(|replica| replica.is_leader()) {
            self.report(replica, replicas, host);
        }
    }

    pub(super) fn report(&self, replica: &Replica, replicas: &Replicas, host: &mut Host) {
        if !self.is_reported(replica, replicas, host)
            && let Some((oracle, descriptor)) = replicas.oracle_hint(host).zip(replica.descriptor().cloned())
        {
            host.out.messages.push((oracle, PeerMessage::MapReport { descriptor, leader: host.options.node }));
        }
    }

    /// A leader has reported its range.
    pub(super) fn map_reported(
        &self,
        descriptor: Descriptor,
        leader: NodeId,
        replicas: &mut Replicas,
        host: &mut Host,
    ) {
        let Some(map) = self.leads_until(replicas, host).and(replicas.cluster_map()) else { return };
        if map.is_known(&descriptor, leader) {
            host.out.messages.push((leader, PeerMessage::MapKnows { range: descriptor.id, epoch: descriptor.epoch }));
        } else {
            replicas.propose_system(Target::Nobody, SystemCommand::Map { descriptor, leader }, host);
        }
    }

    pub(super) fn map_knows(&mut self, range: RangeId, epoch: u64, replicas: &Replicas) {
        if let Some(replica) = replicas.get(range) {
            self.reported.insert(range, (epoch, replica.term()));
        }
    }
}

/// Tells those who wait for a timestamp that this node is not the oracle.
fn dismiss(waiting: impl IntoIterator<Item = Waiting>, replicas: &Replicas, host: &mut Host) {
    let hint = replicas.oracle_hint(host);
    for waiting in waiting {
        let body = ResponseBody::NotLeader { hint, maybe_applied: waiting.maybe_applied };
        host.out.reply(waiting.target, body, None);
    }
}
