//! Takes ranges from leaders that cannot serve them, without waiting for Raft's timeouts.
//!
//! | the leader's node | is noticed by | and then |
//! |---|---|---|
//! | is dead, stopped or not heard | the followers | they elect another when their promises end (`range::succession`) |
//! | hears no quorum, or hands over to a node that is gone | itself | it resigns, which ends the promises at once |
//! | has a slow or full disk | itself (`store::health`) | it hands over, as before a planned stop |
//!
//! Nodes are watched, not ranges: while anything at all comes from a node, its ranges have Raft's longer timeouts.

use base::{NodeId, RangeId};

use crate::{
    error::Result,
    message::ResponseBody,
    range::replica::Replica,
    store::{host::Host, peers::Peers, replicas::Replicas},
};

/// Looks after the leadership of one range that is awake; once a tick.
pub(super) fn watch(range: RangeId, peers: &Peers, replicas: &mut Replicas, host: &mut Host) -> Result<()> {
    let Some(replica) = replicas.get(range) else { return Ok(()) };
    if must_resign(replica, peers, host) {
        let stands_again = hears_quorum(replica, peers, host);
        replicas.with(range, host, |replica, cx| replica.resign(stands_again, cx))?;
        replace(range, host.options.node, stands_again, peers, replicas, host);
    } else if let Some(leader) = replica.followed().filter(|leader| peers.is_absent(*leader, host)) {
        replace(range, leader, false, peers, replicas, host);
    }
    Ok(())
}

/// Handles [`PeerMessage::Resigned`](crate::peer::PeerMessage).
pub(super) fn resigned(
    leader: NodeId,
    (range, term): (RangeId, u64),
    stands_again: bool,
    peers: &Peers,
    replicas: &mut Replicas,
    host: &mut Host,
) {
    if replicas.change(range).is_some_and(|replica| replica.release_promise(leader, term)) {
        replace(range, leader, stands_again, peers, replicas, host);
    }
}

/// Removes hints at nodes that have fallen silent from the replies of this step. A router would wait for such a node; without a
/// hint it keeps asking, and finds the successor soon.
pub(super) fn withhold_hints(peers: &Peers, host: &mut Host) {
    let mut replies = std::mem::take(&mut host.out.replies);
    for reply in &mut replies {
        if let ResponseBody::NotLeader { hint, .. } = &mut reply.response.body {
            hint.take_if(|node| peers.is_suspect(*node, host));
        }
    }
    host.out.replies = replies;
}

fn must_resign(replica: &Replica, peers: &Peers, host: &Host) -> bool {
    let Some(since) = replica.leading_since() else { return false };
    let options = &host.options;
    // Its disk has stalled before the first entry of the term, so it will never serve, nor hand over.
    let is_stuck = host.is_sick && replica.is_electing() && host.now.since(since) >= options.promise();
    let has_lost_heir = replica.leader_hint().is_some_and(|heir| peers.is_absent(heir, host));
    let is_planted = options.faults.serve_after_lease || options.faults.short_promise;
    (!hears_quorum(replica, peers, host) || is_stuck || has_lost_heir) && !is_planted
}

fn hears_quorum(replica: &Replica, peers: &Peers, host: &Host) -> bool {
    replica.descriptor().is_some_and(|descriptor| descriptor.has_quorum(|voter| !peers.is_silent(voter, host)))
}

/// Begins the election of a successor to `leader`, if enough voters are present.
fn replace(
    range: RangeId,
    leader: NodeId,
    stands_again: bool,
    peers: &Peers,
    replicas: &mut Replicas,
    host: &mut Host,
) {
    let Some(replica) = replicas.change(range) else { return };
    let Some(descriptor) = replica.descriptor() else { return };
    let mut heirs: Vec<NodeId> = descriptor.voters().filter(|voter| *voter != leader).collect();
    // Equals take turns, so that the ranges of a node do not all go to one other.
    let turn = range.0.checked_rem(heirs.len() as u64).unwrap_or(0);
    heirs.rotate_left(turn as usize);
    if stands_again {
        // It comes first, as it may keep its locks.
        heirs.insert(0, leader);
    }
    heirs.retain(|heir| descriptor.is_voter(*heir) && !peers.is_absent(*heir, host));
    if !descriptor.has_quorum(|voter| heirs.contains(&voter)) {
        return;
    }
    let is_outgoing = |heir: &NodeId| !descriptor.replicas.contains(heir);
    heirs.sort_by_key(|heir| (!peers.may_lead(*heir, host), !host.members.is_active(*heir), is_outgoing(heir)));
    replica.abandon_leader(heirs, &mut host.context());
}
