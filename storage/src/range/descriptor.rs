//! The descriptor of a range, and the changes of its replicas.
//!
//! ```text
//!            Add                Promote               Demote               Remove
//! nothing ────────► Joining ──────────────► voter ─────────────► Leaving ─────────► nothing
//!                                             ▲                     ▲
//!            AddFor               Promote     │                     │ LeaveJoint (the outgoing voter)
//! nothing ────────► Replacing ────────────────┘                     │
//!                       └──────── EnterJoint ───────► Joint ────────┘
//! ```
//!
//! `Remove` also takes away a learner that has not voted yet. The upper row changes one voter at a time; the lower one swaps two by
//! way of a joint configuration. Either way the quorums before and after a change intersect. A range has at most one learner,
//! which makes it one move at a time. The argument: `docs/decisions/2026-12-25-moving-replicas.md` and `2026-12-26-joint-consensus.md`.

use std::borrow::Cow;

use base::{NodeId, RangeId, Span};
use serde::{Deserialize, Serialize};

/// Where a range lies and who holds it. `epoch` grows with every change of span or membership; a request that carries
/// another epoch is answered with the current descriptors.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Encoded", into = "Encoded")]
pub struct Descriptor {
    pub id: RangeId,
    pub epoch: u64,
    pub span: Span,
    /// The nodes that hold a voting replica, in order; in a joint configuration the new ones. See [`Descriptor::voters`].
    pub replicas: Vec<NodeId>,
    pub learner: Option<Learner>,
}

/// The replica that a move adds or takes away. It takes the log, and counts for no quorum unless the configuration is joint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Learner {
    /// It becomes a voter once it has caught up.
    Joining(NodeId),
    /// A former voter. It still answers candidates that have not heard of its demotion: they may need its vote.
    Leaving(NodeId),
    /// The incoming node, which takes the place of a voter once it has caught up.
    Replacing(Swap),
    /// The outgoing node of a joint configuration. It votes in the old half, and the incoming one in the new half.
    Joint(Swap),
}

/// A replacement of one voter. Whatever holds one needs [`Version::JOINT_CONSENSUS`](crate::Version::JOINT_CONSENSUS).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Swap {
    pub incoming: NodeId,
    pub outgoing: NodeId,
}

/// One entry of the log that changes who holds a range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    Add(NodeId),
    Promote(NodeId),
    Demote(NodeId),
    Remove(NodeId),
    /// Adds the incoming node as a learner, and notes whom it is to replace.
    AddFor(Swap),
    EnterJoint(Swap),
    LeaveJoint(Swap),
}

impl Descriptor {
    /// The voters, then the learner.
    pub fn holders(&self) -> impl Iterator<Item = NodeId> {
        self.replicas.iter().copied().chain(self.learner.map(Learner::node))
    }

    pub fn is_held_by(&self, node: NodeId) -> bool {
        self.holders().any(|holder| holder == node)
    }

    /// All nodes that vote and may lead. The outgoing one of a joint configuration comes last.
    pub fn voters(&self) -> impl Iterator<Item = NodeId> {
        self.replicas.iter().copied().chain(self.joint().map(|swap| swap.outgoing))
    }

    pub fn is_voter(&self, node: NodeId) -> bool {
        self.voters().any(|voter| voter == node)
    }

    /// The swap under way, if the configuration is joint.
    pub fn joint(&self) -> Option<Swap> {
        if let Some(Learner::Joint(swap)) = self.learner { Some(swap) } else { None }
    }

    /// The voters from before the swap, if the configuration is joint.
    pub fn old_half(&self) -> Option<Vec<NodeId>> {
        self.joint().map(|swap| self.voters().filter(|voter| *voter != swap.incoming).collect())
    }

    /// The sets of voters of which a quorum needs a majority each: two in a joint configuration, else one.
    pub fn electorates(&self) -> impl Iterator<Item = Cow<'_, [NodeId]>> {
        std::iter::once(Cow::from(&self.replicas)).chain(self.old_half().map(Cow::from))
    }

    /// Returns true if the voters that are `chosen` form a quorum.
    pub fn has_quorum(&self, chosen: impl Fn(NodeId) -> bool) -> bool {
        self.electorates().all(|voters| voters.iter().filter(|node| chosen(**node)).count() > voters.len() / 2)
    }

    /// Returns true if this descriptor shows that `other` was merged away: a range keeps its first key as long as it lives, and that
    /// key belongs to this one in a later epoch.
    pub fn supersedes(&self, other: &Descriptor) -> bool {
        self.id != other.id && self.epoch > other.epoch && self.span.contains(&other.span.start)
    }

    /// The descriptor after a change; `None` if the change is no arrow of the diagram above, or leaves no voter.
    pub fn changed(&self, change: Change) -> Option<Descriptor> {
        let mut next = Descriptor { epoch: self.epoch + 1, learner: None, ..self.clone() };
        match (change, self.learner) {
            (Change::Add(node), None) if !self.replicas.contains(&node) => next.learner = Some(Learner::Joining(node)),
            (Change::Promote(node), Some(learner)) if learner.joining() == Some(node) => next.replicas.push(node),
            (Change::Demote(node), None) if self.replicas.contains(&node) && self.replicas.len() > 1 => {
                next.replicas.retain(|voter| *voter != node);
                next.learner = Some(Learner::Leaving(node));
            }
            (Change::Remove(node), Some(learner)) if node == learner.node() && self.joint().is_none() => {}
            (Change::AddFor(swap), None) if !self.is_voter(swap.incoming) && self.is_voter(swap.outgoing) => {
                next.learner = Some(Learner::Replacing(swap));
            }
            (Change::EnterJoint(swap), Some(Learner::Replacing(noted))) if swap == noted => {
                next.replicas.retain(|voter| *voter != swap.outgoing);
                next.replicas.push(swap.incoming);
                next.learner = Some(Learner::Joint(swap));
            }
            (Change::LeaveJoint(swap), Some(Learner::Joint(noted))) if swap == noted => {
                next.learner = Some(Learner::Leaving(swap.outgoing));
            }
            _ => return None,
        }
        next.replicas.sort_unstable();
        Some(next)
    }
}

impl Learner {
    pub fn node(self) -> NodeId {
        match self {
            Learner::Joining(node) | Learner::Leaving(node) => node,
            Learner::Replacing(swap) => swap.incoming,
            Learner::Joint(swap) => swap.outgoing,
        }
    }

    /// The node, if it is on its way in.
    pub fn joining(self) -> Option<NodeId> {
        matches!(self, Learner::Joining(_) | Learner::Replacing(_)).then(|| self.node())
    }
}

impl Change {
    /// The node that gets a replica.
    pub fn added(self) -> Option<NodeId> {
        match self {
            Change::Add(node) | Change::AddFor(Swap { incoming: node, .. }) => Some(node),
            _ => None,
        }
    }

    /// The node that ceases to vote.
    pub fn demoted(self) -> Option<NodeId> {
        match self {
            Change::Demote(node) | Change::LeaveJoint(Swap { outgoing: node, .. }) => Some(node),
            _ => None,
        }
    }
}

/// No node has this id.
const SEPARATOR: NodeId = NodeId(0);

/// A descriptor on disk and on the wire. The learner follows the voters, after one separator (joining) or two (leaving): so
/// descriptors that were written before there were learners read as they are. A swap stands there as two nodes.
#[derive(Serialize, Deserialize)]
struct Encoded {
    id: RangeId,
    epoch: u64,
    span: Span,
    nodes: Vec<NodeId>,
}

impl From<Descriptor> for Encoded {
    fn from(Descriptor { id, epoch, span, replicas: mut nodes, learner }: Descriptor) -> Encoded {
        match learner {
            Some(Learner::Joining(node)) => nodes.extend([SEPARATOR, node]),
            Some(Learner::Leaving(node)) => nodes.extend([SEPARATOR, SEPARATOR, node]),
            Some(Learner::Replacing(swap)) => nodes.extend([SEPARATOR, swap.incoming, swap.outgoing]),
            Some(Learner::Joint(swap)) => nodes.extend([SEPARATOR, SEPARATOR, swap.incoming, swap.outgoing]),
            None => {}
        }
        Encoded { id, epoch, span, nodes }
    }
}

impl From<Encoded> for Descriptor {
    fn from(Encoded { id, epoch, span, mut nodes }: Encoded) -> Descriptor {
        let voters = nodes.iter().take_while(|node| **node != SEPARATOR).count();
        let learner = match nodes[voters..] {
            [SEPARATOR, node] => Some(Learner::Joining(node)),
            [SEPARATOR, SEPARATOR, node] => Some(Learner::Leaving(node)),
            [SEPARATOR, incoming, outgoing] => Some(Learner::Replacing(Swap { incoming, outgoing })),
            [SEPARATOR, SEPARATOR, incoming, outgoing] => Some(Learner::Joint(Swap { incoming, outgoing })),
            _ => None,
        };
        nodes.truncate(voters);
        Descriptor { id, epoch, span, replicas: nodes, learner }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on(nodes: &[u64]) -> Descriptor {
        let replicas = nodes.iter().copied().map(NodeId).collect();
        Descriptor { id: RangeId(2), epoch: 1, span: Span::new("a", "m"), replicas, learner: None }
    }

    const SWAP: Swap = Swap { incoming: NodeId(1), outgoing: NodeId(4) };

    #[test]
    fn a_move_takes_four_changes_and_nothing_comes_between() {
        let (old, new) = (SWAP.outgoing, SWAP.incoming);
        for changes in [
            [Change::Add(new), Change::Promote(new), Change::Demote(old), Change::Remove(old)],
            [Change::AddFor(SWAP), Change::Promote(new), Change::Demote(old), Change::Remove(old)],
            [Change::AddFor(SWAP), Change::EnterJoint(SWAP), Change::LeaveJoint(SWAP), Change::Remove(old)],
        ] {
            let mut descriptor = on(&[2, 3, 4]);
            for change in changes {
                descriptor = descriptor.changed(change).unwrap();
                assert_eq!(descriptor.changed(change), None, "{change:?} twice");
                assert_eq!(descriptor.changed(Change::Add(NodeId(9))).is_none(), descriptor.learner.is_some());
                assert_eq!(descriptor.changed(Change::Promote(old)), None);
                let bytes = postcard::to_stdvec(&descriptor).unwrap();
                assert_eq!(postcard::from_bytes::<Descriptor>(&bytes).unwrap(), descriptor);
            }
            assert_eq!(descriptor, Descriptor { epoch: 5, ..on(&[1, 2, 3]) });
        }
        assert_eq!(on(&[1]).changed(Change::Demote(NodeId(1))), None, "the last voter stays");
    }

    #[test]
    fn a_joint_configuration_needs_a_majority_of_both_halves() {
        let joint = Descriptor { learner: Some(Learner::Joint(SWAP)), ..on(&[1, 2, 3]) };
        let is_quorum = |nodes: &[u64]| joint.has_quorum(|node| nodes.contains(&node.0));
        assert!(is_quorum(&[2, 3]) && is_quorum(&[1, 2, 4]));
        assert!(!is_quorum(&[1, 2]) && !is_quorum(&[2, 4]) && !is_quorum(&[1, 4]));
        assert_eq!(joint.changed(Change::Remove(SWAP.outgoing)), None, "it still votes");
    }

    #[test]
    fn descriptors_from_before_learners_are_read() {
        let old = (RangeId(2), 1u64, Span::new("a", "m"), vec![NodeId(1), NodeId(2), NodeId(3)]);
        assert_eq!(postcard::from_bytes::<Descriptor>(&postcard::to_stdvec(&old).unwrap()).unwrap(), on(&[1, 2, 3]));
    }
}
