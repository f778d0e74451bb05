//! Raises the version of the cluster in the two steps of [`crate::version`].
//!
//! A node whose binary speaks more than the cluster says so to the leader of the system range, again and again; all others say
//! nothing. The leader takes a step only on the fresh word of every member, so one that is old, dead or cut off holds it up.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, NodeId};

use crate::{
    message::ClientId,
    oracle::SystemCommand,
    peer::{PeerMessage, Readiness},
    store::{
        host::Host, introductions::Introductions, oracle_service::OracleService, output::Target, replicas::Replicas,
    },
    version::{ClusterVersion, NodeVersions, Version},
};

/// How long the word of a node counts.
const FRESH_FOR: Duration = Duration::from_secs(2);
/// How long all must have been ready. Old gateways take a moment to come back to a node that was restarted; and what a node said
/// before it went back to an old binary must have expired.
const READY_FOR: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct Upgrades {
    /// The newest version of each connected client that speaks less than this node.
    old_clients: BTreeMap<ClientId, Version>,
    /// On the leader of the system range: the last word of each node, and when it came.
    heard: BTreeMap<NodeId, (Readiness, Monotonic)>,
    /// The version that all have been ready for, and since when.
    ready: Option<(Version, Monotonic)>,
}

impl Upgrades {
    pub(super) fn old_client(&mut self, client: ClientId, newest: Version) {
        self.old_clients.insert(client, newest);
    }

    pub(super) fn client_gone(&mut self, client: ClientId) {
        self.old_clients.remove(&client);
    }

    pub(super) fn versions(&self, host: &Host) -> NodeVersions {
        let binary = host.options.versions;
        let ready_for = self.old_clients.values().copied().fold(binary.newest, Version::min);
        NodeVersions { binary, ready_for, cluster: host.members.cluster_version }
    }

    /// Tells the leader of the system range how far this node could go.
    pub(super) fn report(&self, introductions: &Introductions, replicas: &Replicas, host: &mut Host) {
        let cluster = host.members.cluster_version;
        if host.options.versions.newest > cluster.active
            && introductions.are_members_durable()
            && let Some(leader) = replicas.oracle_hint(host)
        {
            let readiness = Readiness { ready_for: self.versions(host).ready_for, required: cluster.required };
            host.out.messages.push((leader, PeerMessage::Readiness(readiness)));
        }
    }

    pub(super) fn heard(&mut self, from: NodeId, readiness: Readiness, now: Monotonic) {
        self.heard.insert(from, (readiness, now));
    }

    /// Proposes the next step, if this node leads the system range and it is time for one.
    pub(super) fn raise(&mut self, oracle: &OracleService, replicas: &mut Replicas, host: &mut Host) {
        self.heard.retain(|_, (_, at)| host.now.since(*at) < FRESH_FOR);
        let common = oracle.leads_until(replicas, host).and_then(|_| self.common(host));
        let since = |version| self.ready.filter(|(ready, _)| *ready == version).map_or(host.now, |(_, since)| since);
        self.ready = common.map(|common| (common.ready_for, since(common.ready_for)));
        let Some((common, (_, since))) = common.zip(self.ready) else { return };
        let Some(mut next) = next_step(host.members.cluster_version, common, host.now.since(since)) else { return };
        if host.options.faults.raise_at_once {
            next.active = next.required;
        }
        // Without effect if the list has changed meanwhile: a node that has just joined must be heard too.
        let members = host.members.with_cluster_version(next);
        replicas.propose_system(Target::Nobody, SystemCommand::Members(members), host);
    }

    /// The least of what the members say; `None` if one of them says nothing.
    fn common(&self, host: &Host) -> Option<Readiness> {
        let said = host.members.current().map(|(node, _)| Some(self.heard.get(&node)?.0));
        said.collect::<Option<Vec<Readiness>>>()?
            .into_iter()
            .reduce(|a, b| Readiness { ready_for: a.ready_for.min(b.ready_for), required: a.required.min(b.required) })
    }
}

/// What follows `cluster`, when all members have said at least `common` for so long.
fn next_step(cluster: ClusterVersion, common: Readiness, lasted: Duration) -> Option<ClusterVersion> {
    if cluster.is_being_raised() {
        let is_known = common.required.min(common.ready_for) >= cluster.required;
        return is_known.then_some(ClusterVersion { active: cluster.required, ..cluster });
    }
    let is_due = !cluster.is_held && common.ready_for > cluster.required && lasted >= READY_FOR;
    is_due.then_some(ClusterVersion { required: common.ready_for, ..cluster })
}
