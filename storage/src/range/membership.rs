//! Decisions about the replicas of one range, pure: what its leader does about a move, and when a replica may be destroyed.
//!
//! Placement only begins moves. Whoever leads the range ends them, from what the descriptor says, so a move survives any crash.

use base::NodeId;

use crate::{
    placement::Step,
    range::{Change, Descriptor, Learner, Swap},
};

/// What a leader knows of another replica of its range, or of a node that may get one.
#[derive(Clone, Copy, Debug)]
pub struct Standing {
    /// The node is alive and has kept its promises.
    pub is_sound: bool,
    /// The node is an active member: it may get replicas and leaderships.
    pub is_active: bool,
    /// The replica takes entries as they come.
    pub follows: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Propose(Change),
    /// A leader does not demote itself: it hands over. Its heir gets the order again, or finds the joint configuration.
    HandOver(NodeId),
}

/// The first action of a move; `None` if the move does not fit the range, or would leave it with fewer voters than `copies` or
/// without a working quorum.
pub fn begin(
    range: &Descriptor,
    me: NodeId,
    step: Step,
    copies: usize,
    standing: impl Fn(NodeId) -> Standing,
) -> Option<Action> {
    let add = |change: Change| {
        let is_fit = change.added().is_some_and(|node| standing(node).is_fit());
        range.changed(change).filter(|_| is_fit).map(|_| Action::Propose(change))
    };
    match step {
        Step::Onto(node) => add(Change::Add(node)),
        Step::Replace(swap) => add(Change::AddFor(swap)),
        Step::Off(node) => {
            let works = |node| node == me || standing(node).works();
            let rest = range
                .changed(Change::Demote(node))
                .filter(|rest| rest.replicas.len() >= copies && rest.has_quorum(works))?;
            if node == me { hand_over(&rest, standing) } else { Some(Action::Propose(Change::Demote(node))) }
        }
    }
}

/// The next action of the move under way, when it is time for it.
pub fn end(
    range: &Descriptor,
    me: NodeId,
    has_caught_up: bool,
    standing: impl Fn(NodeId) -> Standing,
) -> Option<Action> {
    // A voter that has failed since the move began should go instead of one that works. Placement sees to that after a promotion.
    let may_swap = |swap: Swap| {
        let works = |node| node == me || standing(node).works();
        !works(swap.outgoing) || range.voters().all(works)
    };
    let learner = range.learner?;
    let node = learner.node();
    Some(Action::Propose(match learner {
        Learner::Joint(_) if node == me => return hand_over(range, standing),
        // Whoever has failed: each quorum of the joint configuration is one of the new voters too.
        Learner::Joint(swap) => Change::LeaveJoint(swap),
        Learner::Leaving(_) => Change::Remove(node),
        _ if !standing(node).is_fit() => Change::Remove(node),
        _ if !has_caught_up || !standing(node).follows => return None,
        Learner::Replacing(swap) if may_swap(swap) => Change::EnterJoint(swap),
        Learner::Replacing(_) | Learner::Joining(_) => Change::Promote(node),
    }))
}

/// Chooses an heir among the voters that stay. The incoming one comes last: its caches are cold.
fn hand_over(rest: &Descriptor, standing: impl Fn(NodeId) -> Standing) -> Option<Action> {
    let heirs = rest.replicas.iter().copied().filter(|heir| standing(*heir).works());
    let incoming = rest.joint().map(|swap| swap.incoming);
    heirs.max_by_key(|heir| (Some(*heir) != incoming, standing(*heir).is_active)).map(Action::HandOver)
}

/// The epoch in which the range is known to have no replica on `me`, if that is the newest that this replica knows of it.
///
/// `told` is such an epoch as others have reported it. `added` is the epoch from which the log, applied or not, gives this node a
/// replica again: such a replica may have been promoted already, and its acknowledgements counted.
pub fn removal(
    own: Option<&Descriptor>,
    me: NodeId,
    told: Option<u64>,
    added: impl FnOnce() -> Option<u64>,
) -> Option<u64> {
    let applied = own.filter(|own| !own.is_held_by(me)).map(|own| own.epoch);
    let told = told.filter(|told| own.is_none_or(|own| own.epoch < *told));
    applied.max(told).filter(|epoch| added().is_none_or(|added| added <= *epoch))
}

impl Standing {
    fn works(self) -> bool {
        self.is_sound && self.follows
    }

    fn is_fit(self) -> bool {
        self.is_sound && self.is_active
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::range::admin::bootstrap;

    fn on(nodes: &[u64]) -> Descriptor {
        bootstrap(&nodes.iter().copied().map(NodeId).collect::<Vec<_>>())[1].clone()
    }

    fn without(down: &'static [u64]) -> impl Fn(NodeId) -> Standing {
        move |node| Standing { is_sound: !down.contains(&node.0), is_active: true, follows: true }
    }

    #[test]
    fn a_swap_costs_no_working_voter_and_always_ends() {
        let swap = Swap { incoming: NodeId(4), outgoing: NodeId(3) };
        let replacing = on(&[1, 2, 3]).changed(Change::AddFor(swap)).unwrap();
        let joint = replacing.changed(Change::EnterJoint(swap)).unwrap();
        let next = |range, me, down| end(range, NodeId(me), true, without(down)).unwrap();
        assert_eq!(end(&replacing, NodeId(1), false, without(&[])), None, "it has not caught up");
        assert_eq!(next(&replacing, 1, &[]), Action::Propose(Change::EnterJoint(swap)));
        assert_eq!(next(&replacing, 1, &[3]), Action::Propose(Change::EnterJoint(swap)));
        assert_eq!(next(&replacing, 1, &[2]), Action::Propose(Change::Promote(swap.incoming)));
        assert_eq!(next(&replacing, 1, &[4]), Action::Propose(Change::Remove(swap.incoming)));
        assert_eq!(next(&joint, 1, &[3, 4]), Action::Propose(Change::LeaveJoint(swap)));
        assert_eq!(next(&joint, 3, &[]), Action::HandOver(NodeId(2)));
        assert_eq!(next(&joint, 3, &[1, 2]), Action::HandOver(swap.incoming));
    }

    #[test]
    fn no_voter_leaves_that_the_quorum_needs() {
        let off = |nodes, node, down| begin(&on(nodes), NodeId(1), Step::Off(NodeId(node)), 3, without(down));
        assert_eq!(off(&[1, 2, 3, 4], 3, &[3]), Some(Action::Propose(Change::Demote(NodeId(3)))));
        assert_eq!(off(&[1, 2, 3, 4], 2, &[3, 4]), None);
        assert_eq!(off(&[1, 2, 3, 4], 1, &[4]), Some(Action::HandOver(NodeId(3))));
        assert_eq!(off(&[1, 2, 3], 3, &[]), None, "too few copies");
    }

    #[test]
    fn only_the_newest_word_removes_a_replica() {
        let (own, me) = (Descriptor { epoch: 5, ..on(&[1, 2, 3]) }, NodeId(3));
        assert_eq!(removal(Some(&own), me, Some(4), || None), None, "from before it was added");
        assert_eq!(removal(Some(&own), me, Some(7), || None), Some(7));
        assert_eq!(removal(Some(&own), me, Some(7), || Some(8)), None, "added again, not applied yet");
        assert_eq!(removal(Some(&own), me, Some(9), || Some(8)), Some(9));
        assert_eq!(removal(Some(&own), NodeId(4), None, || None), Some(5), "it has applied its own removal");
    }
}
