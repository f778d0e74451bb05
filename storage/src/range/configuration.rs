//! Descriptors and their changes in the terms of `raft`.

use base::NodeId;
use raft::eraftpb::{ConfChange, ConfChangeSingle, ConfChangeTransition, ConfChangeType, ConfChangeV2, ConfState};

use crate::range::{Change, Descriptor};

/// The configuration with which `raft` starts.
pub(super) fn conf_state(descriptor: &Descriptor) -> ConfState {
    let ids = |nodes: &[NodeId]| nodes.iter().map(|node| node.0).collect();
    let learners = descriptor.learner.iter().map(|learner| learner.node().0).collect();
    let mut state = ConfState::default();
    state.set_voters(ids(&descriptor.replicas));
    match descriptor.old_half() {
        Some(old_half) => {
            state.set_voters_outgoing(ids(&old_half));
            state.set_learners_next(learners);
        }
        None => state.set_learners(learners),
    }
    state
}

pub(super) fn conf_change(change: Change) -> ConfChangeV2 {
    use ConfChangeType::{AddLearnerNode, AddNode, RemoveNode};
    let mut whole = ConfChangeV2::default();
    let steps = match change {
        Change::Add(node) | Change::Demote(node) => vec![(AddLearnerNode, node)],
        Change::AddFor(swap) => vec![(AddLearnerNode, swap.incoming)],
        Change::Promote(node) => vec![(AddNode, node)],
        Change::Remove(node) => vec![(RemoveNode, node)],
        Change::EnterJoint(swap) => {
            // An entry with which `raft` left by itself would hold no proposal, and so not change the descriptor.
            whole.set_transition(ConfChangeTransition::Explicit);
            vec![(AddNode, swap.incoming), (AddLearnerNode, swap.outgoing)]
        }
        Change::LeaveJoint(_) => Vec::new(),
    };
    for (change_type, node) in steps {
        whole.mut_changes().push(ConfChangeSingle { change_type, node_id: node.0, ..ConfChangeSingle::default() });
    }
    whole
}

/// A change of one replica in the form that the log has for it. Binaries of version 6 read no other.
pub(super) fn as_single(change: &ConfChangeV2) -> Option<ConfChange> {
    let [single] = change.get_changes() else { return None };
    Some(ConfChange { change_type: single.change_type, node_id: single.node_id, ..ConfChange::default() })
}
