//! What a node makes of its own record in the log when it starts: its standing, and the members of its cluster.

use std::collections::BTreeMap;

use base::{NodeId, RangeId};

use crate::{
    engine::{Engine, WriteBatch},
    error::{Error, Result},
    incarnation::{Memory, NODE_RECORD, Standing},
    log::Loaded,
    members::{self, MemberState, Members},
    message::Level,
    range::{admin, apply::ReplicaState, log::INITIAL_INDEX},
    store::{Options, Store, host::Host},
    version::ClusterVersion,
};

/// Returns true if the log says who the members are, false if it is empty. A node that has founded a cluster cannot join another:
/// its ranges have the same ids.
pub fn has_joined(loaded: &Loaded) -> Result<bool> {
    let record = loaded.ranges.get(&NODE_RECORD).map(Memory::load).transpose()?;
    match record.and_then(|(memory, _)| memory) {
        None => Ok(false),
        Some(Memory { members: Some(members), .. }) if members.nodes.len() > 1 => Ok(true),
        Some(_) => Err(Error::Environment(
            "this directory is that of a cluster's founder: start it without --join, or join with an empty one".into(),
        )),
    }
}

/// What the shell looks at before the first step.
impl Store {
    /// What the log says of this node and of the others.
    pub(crate) fn memory(&self) -> &Memory {
        self.introductions.memory()
    }

    /// Returns true if the engine holds the system range of another cluster than the one that the log names.
    pub(crate) fn has_foreign_engine(&self) -> bool {
        self.replicas.system().is_some_and(|system| system.members.is_foreign_to(&self.host.members))
    }
}

/// Takes the node's memory, and its index, out of what the log holds. `states` are those of the engine before anything is made.
pub(super) fn recall(
    options: &Options,
    loaded: &mut Loaded,
    states: &BTreeMap<RangeId, ReplicaState>,
) -> Result<(Memory, u64)> {
    let record = loaded.ranges.remove(&NODE_RECORD).unwrap_or_default();
    let (remembered, index) = Memory::load(&record)?;
    let is_begun = states.values().any(|state| state.applied_index > INITIAL_INDEX);
    let log_gone = (remembered.is_none() && loaded.ranges.is_empty() && is_begun).then(|| "it is empty".to_owned());
    let lost = loaded.lost.take().or(log_gone);
    let is_empty = !is_begun && loaded.ranges.is_empty();
    let mut memory = remembered.unwrap_or_else(|| Memory::new(first_standing(options, is_empty)));
    memory.members = memory.members.or_else(|| Some(options.joined.as_ref()?.members.clone()));
    let members = members_of(&memory, options);
    check_version(&members, options)?;
    match members.state(options.node) {
        None => return Err(Error::Environment("this node knows no cluster: it must join one".into())),
        Some(MemberState::Decommissioned) => return Err(Error::Environment(members::decommissioned(options.node))),
        Some(_) if members.founders.len().is_multiple_of(2) => {
            let reason =
                "at its founding a cluster has an odd number of nodes: with two, the loss of either would stop both";
            return Err(Error::Refused(reason.into()));
        }
        Some(_) => {}
    }
    // Else it would take itself for the whole cluster, and vouch for a disk that only the others can judge.
    if let Some(other) = memory.known.keys().find(|node| members.state(**node).is_none()) {
        return Err(Error::Environment(format!(
            "this directory belongs to a cluster with {other}, which is not among the nodes given: start it with the same --peers as before"
        )));
    }
    let alone = members.others(options.node).next().is_none();
    if let Some(lost) = lost.as_ref().filter(|_| alone && !options.accept_lost_writes) {
        return Err(Error::Environment(format!(
            "the log on this node's disk has lost its end ({lost}), and with it writes that were reported as done. There is no \
             other copy of them: this node does not start, lest it answers as if they had never been. Put the missing files \
             back, or restore a backup; --accept-lost-writes goes on without them"
        )));
    }
    if options.accept_lost_writes && !is_empty {
        (memory.standing, memory.known) = (Standing::Member, BTreeMap::new());
    } else if lost.is_some() && !alone {
        memory.standing = Standing::Newcomer;
        loaded.lost = lost;
    }
    if alone || options.faults.trust_own_memory {
        memory.standing = Standing::Member;
    }
    Ok((memory, index))
}

/// The first ranges of a new cluster. They are flushed at once: later starts may know nothing of the founders.
pub(super) fn bootstrap(founders: &[NodeId], engine: &dyn Engine) -> Result<BTreeMap<RangeId, ReplicaState>> {
    let states = admin::bootstrap(founders).map(ReplicaState::initial);
    let mut batch = WriteBatch::default();
    states.iter().try_for_each(|state| state.put(&mut batch))?;
    engine.write(&batch)?;
    engine.flush()?;
    Ok(states.into_iter().map(|state| (state.descriptor.id, state)).collect())
}

/// The standing of a node that has no record of itself.
fn first_standing(options: &Options, is_empty: bool) -> Standing {
    match &options.joined {
        Some(joined) if joined.is_new => Standing::Member,
        Some(_) => Standing::Newcomer,
        None if is_empty => Standing::Founder,
        None => Standing::Member,
    }
}

pub(super) fn members_of(memory: &Memory, options: &Options) -> Members {
    let founding = Members::founding(&options.nodes, &options.addresses);
    let Some(mut members) = memory.members.clone() else {
        return Members { cluster_version: ClusterVersion::at(options.versions.oldest), ..founding };
    };
    // A sole founder may still get another address, though a change of the version has made it record its list.
    if members.nodes.keys().eq([&options.node]) && founding.nodes.len() == 1 {
        let address = &founding.nodes[&options.node].address;
        members.nodes.entry(options.node).and_modify(|member| member.address.clone_from(address));
    }
    members
}

/// A node stops rather than take part in a cluster whose version it does not speak.
pub(super) fn check_version(members: &Members, options: &Options) -> Result<()> {
    let objection = members.cluster_version.objection_to(options.versions);
    objection.map_or(Ok(()), |objection| Err(Error::Environment(objection)))
}

/// A node that believes in other founders has made its first ranges with the wrong voters.
pub(super) fn check_founders(own: &Members, heard: &Members) -> Result<()> {
    if own.founders == heard.founders {
        return Ok(());
    }
    Err(Error::Environment(format!(
        "the cluster was founded by {:?}, and this node was started as one of {:?}. Start it on an empty directory, with --join",
        heard.founders, own.founders
    )))
}

/// The log says itself that something is missing.
pub(super) fn warn_of_lost_log(lost: &str, host: &mut Host) {
    host.out.say(
        Level::Warn,
        format!(
            "the log on this node's disk has lost its end ({lost}), and with it writes that were reported as done. This node \
             does not vote until the others have brought it up to date. Leave the other nodes and their data as they are \
             until then"
        ),
    );
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::LogState;

    #[test]
    fn a_founder_that_has_no_list_yet_does_not_start_without_the_others() {
        let mut memory = Memory::new(Standing::Member);
        memory.known.insert(NodeId(2), memory.mark());
        let entries = vec![postcard::to_stdvec(&memory).unwrap().into()];
        let ranges = BTreeMap::from([(NODE_RECORD, LogState { entries, ..LogState::default() })]);
        let alone = Options::new(NodeId(1), vec![NodeId(1)]);
        let refusal = recall(&alone, &mut Loaded { ranges, lost: None }, &BTreeMap::new()).unwrap_err();
        assert!(refusal.to_string().contains("--peers"), "{refusal}");
    }
}
