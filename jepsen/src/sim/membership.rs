//! The faults that change who belongs to the cluster and where its replicas lie. They act as an operator does, by requests that may
//! fail: the cluster may be in pieces.

use std::time::Duration;

use base::{NodeId, Rng, Runtime};
use storage::{
    Descriptor, MemberChange, MemberState,
    members::COPIES,
    placement::{Move, Step},
    store::audit,
};

use super::{cluster::Cluster, nemesis::settle, network::Endpoint};
use crate::nemesis::Fault;

/// Members, the decommissioned included, above which no more join but for need.
const NODES_MAX: usize = 7;
const PATIENCE: Duration = Duration::from_secs(2);
/// Between two rounds of orders.
const ROUND: Duration = Duration::from_millis(100);

pub(super) fn strike(cluster: &mut Cluster, fault: Fault, node: NodeId, rng: &mut Rng) {
    match fault {
        Fault::Join if cluster.world.members.nodes.len() < NODES_MAX => join(cluster),
        Fault::Decommission => {
            grow_to(cluster, COPIES + 1);
            let changes = [MemberChange::Drain, MemberChange::Recommission, MemberChange::Decommission];
            ask(cluster, changes[rng.below(5).min(2) as usize](node));
        }
        Fault::ReplaceDead => replace(cluster, node),
        Fault::MoveStorm => storm(cluster, rng),
        Fault::Strand => strand(cluster, rng),
        _ => {}
    }
}

/// What is left to an operator when the faults have ended: to end draining, and to decommission a machine that is gone.
pub(super) fn make_whole(cluster: &mut Cluster) {
    for _ in 0..50 {
        cluster.welcome();
        let members = &cluster.world.members;
        let draining = members.current().find(|(_, member)| member.state == MemberState::Draining);
        let gone = gone(cluster).filter(|node| members.state(*node).is_some_and(MemberState::stays));
        match (gone, draining) {
            (Some(_), _) if members.staying() == COPIES => join(cluster),
            (Some(node), _) => ask(cluster, MemberChange::Decommission(node)),
            (None, Some((node, _))) => ask(cluster, MemberChange::Recommission(node)),
            (None, None) => return,
        }
    }
}

/// The member whose machine is gone.
fn gone(cluster: &Cluster) -> Option<NodeId> {
    let world = &cluster.world;
    world.nodes.values().find(|node| node.is_gone && world.members.contains(node.id)).map(|node| node.id)
}

fn ask(cluster: &mut Cluster, change: MemberChange) {
    let (operator, deadline) = (cluster.operator.clone(), cluster.clock.now() + PATIENCE);
    cluster.drive(PATIENCE, async move { operator.members(Some(change), deadline).await });
    cluster.welcome();
}

fn join(cluster: &mut Cluster) {
    let node = NodeId(cluster.world.members.nodes.len() as u64 + 1);
    ask(cluster, MemberChange::Join { node, address: node.to_string(), nonce: 0 });
}

fn grow_to(cluster: &mut Cluster, nodes: usize) {
    for _ in cluster.world.members.staying()..nodes {
        join(cluster);
    }
}

/// A machine is lost only while every range has all of its copies. If one is lost already, it is decommissioned instead.
fn replace(cluster: &mut Cluster, node: NodeId) {
    if gone(cluster).is_some() {
        return make_whole(cluster);
    }
    let has_copies = |range: &Descriptor| range.replicas.len() >= COPIES;
    if settle(cluster) && ranges(cluster).iter().all(has_copies) {
        cluster.world.crash_node(node);
        cluster.world.nodes.entry(node).and_modify(|node| node.is_gone = true);
        join(cluster);
    }
}

/// Orders go out in the background, so that other faults meet the moves. Placement undoes many: replicas return to their nodes.
fn storm(cluster: &mut Cluster, rng: &mut Rng) {
    grow_to(cluster, COPIES + 1);
    let (operator, clock, mut rng) = (cluster.operator.clone(), cluster.clock.clone(), rng.split());
    let nodes = cluster.world.members.nodes.len() as u64;
    cluster.world.executor.spawn(Box::pin(async move {
        let end = clock.now() + PATIENCE;
        while clock.now() < end {
            for status in storage::Cluster::ranges(&operator, clock.now() + ROUND).await.unwrap_or_default() {
                let order = audit::stir(&status.descriptor, NodeId(rng.between(1, nodes)));
                let _ = operator.begin_move(order, end.min(clock.now() + ROUND)).await;
            }
            clock.sleep(ROUND).await;
        }
    }));
}

fn strand(cluster: &mut Cluster, rng: &mut Rng) {
    cluster.heal();
    grow_to(cluster, COPIES + 2);
    let before = ranges(cluster).into_iter().rfind(|range| range.replicas.len() == COPIES);
    let Some(before) = before else { return };
    let (stranded, second) = (before.replicas[0], before.replicas[1]);
    let others: Vec<Endpoint> = cluster.world.members.others(stranded).map(Endpoint::Node).collect();
    cluster.world.network.partition(&[Endpoint::Node(stranded)], &others);
    for _ in 0..60 {
        let_pass(cluster, ROUND);
        let Some(range) = ranges(cluster).into_iter().find(|range| range.id == before.id) else { continue };
        let Some(leaving) = [stranded, second].into_iter().find(|node| range.is_held_by(*node)) else {
            cluster.world.network.mend(Endpoint::Node(stranded), Endpoint::Node(second));
            let_pass(cluster, Duration::from_secs(2));
            break;
        };
        let free: Vec<NodeId> = cluster.world.members.others(second).filter(|node| !range.is_held_by(*node)).collect();
        let target = rng.pick(&free).filter(|_| range.replicas.len() == COPIES);
        let step = target.map_or(Step::Off(leaving), |node| Step::Onto(*node));
        let (operator, deadline) = (cluster.operator.clone(), cluster.clock.now() + ROUND);
        cluster.drive(ROUND, async move {
            operator.begin_move(Move { range: range.id, epoch: range.epoch, step }, deadline).await
        });
    }
    cluster.world.network.heal();
}

pub(super) fn let_pass(cluster: &mut Cluster, duration: Duration) {
    let until = cluster.world.now() + duration;
    cluster.world.run_until(until, || false);
}

/// The newest descriptors of the ranges that have a leader.
pub(super) fn ranges(cluster: &Cluster) -> Vec<Descriptor> {
    let replicas = cluster.world.holders().into_values().flat_map(|holder| holder.replicas);
    let mut ranges: Vec<Descriptor> =
        replicas.filter(|replica| replica.is_leader).filter_map(|replica| replica.descriptor).collect();
    ranges.sort_by_key(|range| (range.id, std::cmp::Reverse(range.epoch)));
    ranges.dedup_by_key(|range| range.id);
    ranges
}
