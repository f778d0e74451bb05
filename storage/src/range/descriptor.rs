//! The descriptor of a range, and the four changes of its replicas.
//!
//! ```text
//!            Add                  Promote           Demote                 Remove
//! nothing ────────► Joining ───────────────► voter ────────► Leaving ───────────────► nothing
//!                      └──────────────────── Remove ────────────────────────────────────┘
//! ```
//!
//! A change adds or takes away at most one voter, so the quorums before and after it intersect. A range has at most one learner,
//! which makes it one move at a time. `docs/decisions/2026-12-25-moving-replicas.md` has the argument.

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
    /// The nodes that hold a voting replica, in order.
    pub replicas: Vec<NodeId>,
    pub learner: Option<Learner>,
}

/// A replica that takes the log and counts for no quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Learner {
    /// It becomes a voter once it has caught up.
    Joining(NodeId),
    /// A former voter. It still answers candidates that have not heard of its demotion: they may need its vote.
    Leaving(NodeId),
}

/// One entry of the log that changes who holds a range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    Add(NodeId),
    Promote(NodeId),
    Demote(NodeId),
    Remove(NodeId),
}

impl Descriptor {
    /// The voters, then the learner.
    pub fn holders(&self) -> impl Iterator<Item = NodeId> {
        self.replicas.iter().copied().chain(self.learner.map(Learner::node))
    }

    pub fn is_held_by(&self, node: NodeId) -> bool {
        self.holders().any(|holder| holder == node)
    }

    /// Returns true if the voters that are `chosen` form a quorum.
    pub fn has_quorum(&self, chosen: impl Fn(NodeId) -> bool) -> bool {
        self.replicas.iter().filter(|node| chosen(**node)).count() > self.replicas.len() / 2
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
            (Change::Promote(node), Some(Learner::Joining(learner))) if node == learner => {
                next.replicas.push(node);
                next.replicas.sort_unstable();
            }
            (Change::Demote(node), None) if self.replicas.contains(&node) && self.replicas.len() > 1 => {
                next.replicas.retain(|voter| *voter != node);
                next.learner = Some(Learner::Leaving(node));
            }
            (Change::Remove(node), Some(learner)) if node == learner.node() => {}
            _ => return None,
        }
        Some(next)
    }
}

impl Learner {
    pub fn node(self) -> NodeId {
        match self {
            Learner::Joining(node) | Learner::Leaving(node) => node,
        }
    }
}

/// No node has this id.
const SEPARATOR: NodeId = NodeId(0);

/// A descriptor on disk and on the wire. The learner follows the voters, after one separator (joining) or two (leaving): so
/// descriptors that were written before there were learners read as they are.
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

    #[test]
    fn a_move_takes_four_changes_and_nothing_comes_between() {
        let (old, new) = (NodeId(4), NodeId(1));
        let mut descriptor = on(&[2, 3, 4]);
        for change in [Change::Add(new), Change::Promote(new), Change::Demote(old), Change::Remove(old)] {
            descriptor = descriptor.changed(change).unwrap();
            assert_eq!(descriptor.changed(change), None, "{change:?} twice");
            assert_eq!(descriptor.changed(Change::Add(NodeId(9))).is_none(), descriptor.learner.is_some());
            assert_eq!(descriptor.changed(Change::Promote(old)), None);
            let bytes = postcard::to_stdvec(&descriptor).unwrap();
            assert_eq!(postcard::from_bytes::<Descriptor>(&bytes).unwrap(), descriptor);
        }
        assert_eq!(descriptor, Descriptor { epoch: 5, ..on(&[1, 2, 3]) });
        assert_eq!(on(&[1]).changed(Change::Demote(NodeId(1))), None, "the last voter stays");
    }

    #[test]
    fn descriptors_from_before_learners_are_read() {
        let old = (RangeId(2), 1u64, Span::new("a", "m"), vec![NodeId(1), NodeId(2), NodeId(3)]);
        assert_eq!(postcard::from_bytes::<Descriptor>(&postcard::to_stdvec(&old).unwrap()).unwrap(), on(&[1, 2, 3]));
    }
}
