//! What simulations check of the replicas of a whole cluster, from outside, and what they have in common to provoke it.

use std::collections::BTreeMap;

use base::{NodeId, RangeId};
use bytes::Bytes;

use crate::{
    engine::{ColumnFamily, Reader},
    error::Result,
    keys,
    members::{MemberState, Members},
    placement::{Intent, Move, Step},
    policy::Policies,
    range::{Descriptor, Learner, SYSTEM_RANGE},
    store::ReplicaStatus,
    version::{Version, Versions},
};

/// What the founders of a simulated cluster speak: it begins at the newest version, is raised to it meanwhile, or stays at the oldest.
pub const RELEASES: [Versions; 3] = {
    let Versions { oldest, newest } = Versions::BINARY;
    [Versions { oldest: newest, newest }, Versions::BINARY, Versions { oldest, newest: oldest }]
};

/// Raft's two promises about elections: one leader per term, and it has all that was committed in earlier terms.
#[derive(Default)]
pub struct Elections {
    leaders: BTreeMap<(RangeId, u64), NodeId>,
    /// The greatest commit index that a replica has had in a term.
    committed: BTreeMap<(RangeId, u64), u64>,
}

impl Elections {
    /// Notes what a replica says now. Returns the promise that is broken, if any.
    pub fn observe(&mut self, node: NodeId, replica: &ReplicaStatus) -> Option<String> {
        let (range, term) = (replica.range, replica.term);
        let committed = self.committed.entry((range, term)).or_default();
        *committed = replica.committed.max(*committed);
        if !replica.is_leader {
            return None;
        }
        let first = *self.leaders.entry((range, term)).or_insert(node);
        let earlier = self.committed.range((range, 0)..(range, term)).map(|(_, index)| *index).max().unwrap_or(0);
        if first != node {
            Some(format!("{first} and {node} both lead {range} in term {term}"))
        } else {
            (replica.log_last < earlier).then(|| format!("{node} leads {range} in term {term} without entry {earlier}"))
        }
    }
}

/// Returns the broken promise if a member runs with a binary that does not speak the version in use.
pub fn outrun(members: &Members, node: NodeId, binary: Versions) -> Option<String> {
    let active = members.cluster_version.active;
    (members.contains(node) && binary.newest < active)
        .then(|| format!("{node} speaks {binary} while {active} is in use"))
}

/// Returns the broken promise if a replica holds a descriptor that a binary of the version in use could not read.
pub fn premature(members: &Members, replica: &ReplicaStatus) -> Option<String> {
    let (active, learner) = (members.cluster_version.active, replica.descriptor.as_ref()?.learner?);
    (matches!(learner, Learner::Replacing(_) | Learner::Joint(_)) && active < Version::JOINT_CONSENSUS)
        .then(|| format!("{} has {learner:?} while {active} is in use", replica.range))
}

/// The order of a storm of moves: a node that holds the range is to leave, and any other to join, often in the place of a voter.
pub fn stir(range: &Descriptor, node: NodeId) -> Move {
    let outgoing = range.replicas.get((range.epoch + node.0) as usize % (range.replicas.len() + 1)).copied();
    let step = if range.is_held_by(node) { Step::Off(node) } else { Intent { onto: node, off: outgoing }.step() };
    Move { range: range.id, epoch: range.epoch, step }
}

/// A node that runs and is not decommissioned.
pub struct Holder<'a> {
    pub replicas: Vec<ReplicaStatus>,
    pub reader: &'a dyn Reader,
}

/// Returns what keeps the cluster from being whole: every range has a leader, one policy and its wanted voters among `nodes`, all
/// replicas have applied the same, no other replica is left, and nobody waits to be decommissioned.
pub fn unhealed(members: &Members, nodes: &BTreeMap<NodeId, Holder<'_>>) -> Option<String> {
    if let Some((node, _)) = members.current().find(|(_, member)| member.state == MemberState::Decommissioning) {
        return Some(format!("{node} is still being decommissioned"));
    }
    let mut ranges: BTreeMap<RangeId, Vec<(NodeId, &ReplicaStatus)>> = BTreeMap::new();
    for (node, holder) in nodes {
        holder.replicas.iter().for_each(|replica| ranges.entry(replica.range).or_default().push((*node, replica)));
    }
    // If the copies of the system range differ, that is found below.
    let system = ranges.get(&SYSTEM_RANGE).map(|replicas| Policies::load(nodes[&replicas[0].0].reader));
    let policies = match system.transpose() {
        Ok(policies) => policies.unwrap_or_default(),
        Err(error) => return Some(error.to_string()),
    };
    ranges.into_iter().find_map(|(range, replicas)| {
        let leader = replicas.iter().map(|(_, replica)| replica).find(|replica| replica.is_leader);
        let is_whole = leader.is_some_and(|leader| {
            let is_placed = |descriptor: &Descriptor| {
                descriptor.holders().eq(replicas.iter().map(|(node, _)| *node))
                    && (descriptor.learner, replicas.len()) == (None, policies.copies(descriptor, members.staying()))
                    && policies.is_uniform(&descriptor.span)
            };
            let agrees = |replica: &ReplicaStatus| {
                (&replica.descriptor, replica.applied, replica.log_last)
                    == (&leader.descriptor, leader.log_last, leader.log_last)
            };
            !leader.is_frozen
                && leader.descriptor.as_ref().is_some_and(is_placed)
                && replicas.iter().all(|(_, replica)| agrees(replica))
        });
        (!is_whole).then(|| format!("{range} is not whole: {replicas:?}"))
    })
}

/// Returns a key at which two copies of a range differ, or that lies on a node outside all of its ranges.
pub fn divergence(nodes: &BTreeMap<NodeId, Holder<'_>>) -> Result<Option<String>> {
    for cf in [ColumnFamily::Data, ColumnFamily::Intent] {
        let mut first: BTreeMap<RangeId, (NodeId, BTreeMap<Bytes, Bytes>)> = BTreeMap::new();
        for (node, holder) in nodes {
            let mut rest = contents(holder.reader, cf)?;
            for range in holder.replicas.iter().filter_map(|replica| replica.descriptor.as_ref()) {
                let own: BTreeMap<Bytes, Bytes> = rest.extract_if(.., |key, _| range.span.contains(key)).collect();
                let (other, theirs) = first.entry(range.id).or_insert_with(|| (*node, own.clone()));
                if let Some(key) = own.keys().chain(theirs.keys()).find(|key| own.get(*key) != theirs.get(*key)) {
                    return Ok(Some(format!(
                        "{other} and {node} differ in {} at key {}",
                        cf.name(),
                        key.escape_ascii()
                    )));
                }
            }
            if let Some(key) = rest.keys().next() {
                return Ok(Some(format!("{node} holds key {} of {} in no range", key.escape_ascii(), cf.name())));
            }
        }
    }
    Ok(None)
}

fn contents(reader: &dyn Reader, cf: ColumnFamily) -> Result<BTreeMap<Bytes, Bytes>> {
    let mut contents = BTreeMap::new();
    let mut cursor = reader.cursor(cf, keys::LOCAL_END, &[])?;
    cursor.seek(keys::LOCAL_END)?;
    while let Some(key) = cursor.key() {
        contents.insert(Bytes::copy_from_slice(key), Bytes::copy_from_slice(cursor.value()));
        cursor.next()?;
    }
    Ok(contents)
}
