//! The fault that asks a voter twice in one term. Chance does not: a restarted replica keeps quiet for an election timeout, and by
//! then the others have long heard of the term.

use std::time::Duration;

use base::{NodeId, RangeId, Rng};
use storage::members::COPIES;

use super::{
    cluster::Cluster,
    membership::{let_pass, ranges},
    nemesis::settle,
    network::Endpoint::{self, Node},
    world::World,
};

/// Shorter than a vote's way to the disk and to the candidate.
const GLANCE: Duration = Duration::from_micros(500);
/// For an election by Raft's timeouts.
const PATIENCE: Duration = Duration::from_secs(3);

/// The leader is cut off. The voter that elects its successor gets no entry from that, restarts, and can then reach only the old
/// leader, whose log is as good as its own and whose next term is the one that it has voted in.
pub(super) fn hold_twice(cluster: &mut Cluster, rng: &mut Rng) {
    if settle(cluster) {
        strike(cluster, rng);
        cluster.world.network.heal();
    }
}

fn strike(cluster: &mut Cluster, rng: &mut Rng) -> Option<()> {
    let range = rng.pick(&ranges(cluster)).filter(|range| range.replicas.len() == COPIES)?.clone();
    let standing = |node: &NodeId| Some((standing_of(&cluster.world, *node, range.id)?, *node));
    let ((_, term), old) = range.replicas.iter().filter_map(standing).max()?;
    isolate(cluster, old);
    let mut others: Vec<NodeId> = range.voters().filter(|node| *node != old).collect();
    let winner = await_later_term(cluster, &others, range.id, term)?;
    others.retain(|node| *node != winner);
    let voter = await_later_term(cluster, &others, range.id, term)?;
    cluster.world.network.cut(Node(winner), Node(voter));
    let_pass(cluster, Duration::from_millis(200));
    isolate(cluster, winner);
    cluster.world.crash_node(voter);
    cluster.world.start_node(voter);
    cluster.world.network.mend(Node(old), Node(voter));
    let_pass(cluster, PATIENCE);
    Some(())
}

fn isolate(cluster: &mut Cluster, node: NodeId) {
    let others: Vec<Endpoint> = cluster.world.members.others(node).map(Node).collect();
    cluster.world.network.partition(&[Node(node)], &others);
}

/// Returns the first of `nodes` whose replica goes beyond `term`.
fn await_later_term(cluster: &mut Cluster, nodes: &[NodeId], range: RangeId, term: u64) -> Option<NodeId> {
    (0..PATIENCE.as_micros() / GLANCE.as_micros()).find_map(|_| {
        let_pass(cluster, GLANCE);
        nodes.iter().copied().find(|node| standing_of(&cluster.world, *node, range).is_some_and(|(_, own)| own > term))
    })
}

/// Whether the node's replica leads, and its term.
fn standing_of(world: &World, node: NodeId, range: RangeId) -> Option<(bool, u64)> {
    let replicas = world.nodes.get(&node)?.status();
    replicas.iter().find(|replica| replica.range == range).map(|replica| (replica.is_leader, replica.term))
}
