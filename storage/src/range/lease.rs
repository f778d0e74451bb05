//! Leader leases (DESIGN section 7, Ongaro's thesis section 6.4.1): a leader answers reads from its own state while a
//! quorum has heard of it recently enough that none of them can vote for anybody else yet.
//!
//! ```text
//! leader    ──stamp 10──►                       lease holds until 10 + lease (on the leader's clock)
//! follower             ◄─ steps it: refuses votes for `Options::promise` from here on (on its own clock)
//!           ◄──echo 10───
//! ```
//!
//! Followers echo the leader's own clock, so no two clocks are ever compared; they only must not drift apart by more than
//! the margin between `lease` and the promise within that time. So they must not stand still either while a machine is
//! suspended (`shell::runtime`). The rest of the argument: `Succession::vacate` (quick elections), `Options::validate` (those
//! by Raft's timeout), `Voter::may_vote` (restarts), `Lease::forfeit` (leader transfer, where `raft` lets followers vote at once);
//! all of it in `docs/decisions/2026-12-26-failover.md`.

use std::{collections::BTreeMap, time::Duration};

use base::{Monotonic, NodeId};
use smallvec::SmallVec;

use crate::range::Descriptor;

/// The leader's side. One per term of leadership.
#[derive(Debug, Default)]
pub struct Lease {
    acknowledged: BTreeMap<NodeId, Monotonic>,
    forfeited: bool,
}

impl Lease {
    /// A follower has stepped a message that this leader made at `stamp`.
    pub fn acknowledge(&mut self, node: NodeId, stamp: Monotonic) {
        let newest = self.acknowledged.entry(node).or_default();
        *newest = stamp.max(*newest);
    }

    /// Somebody may be told to campaign in spite of the lease (leader transfer): no reads in this term any more.
    pub fn forfeit(&mut self) {
        self.forfeited = true;
    }

    pub fn is_forfeited(&self) -> bool {
        self.forfeited
    }

    /// The moment at which the lease ends; `None` when there is none. It rests on both halves of a joint configuration.
    pub fn valid_until(&self, me: NodeId, range: &Descriptor, now: Monotonic, duration: Duration) -> Option<Monotonic> {
        let heard_by_majority = |voters: &[NodeId]| {
            let mut stamps: SmallVec<[Option<Monotonic>; 5]> = voters
                .iter()
                .map(|node| if *node == me { Some(now) } else { self.acknowledged.get(node).copied() })
                .collect();
            stamps.sort_unstable_by(|a, b| b.cmp(a));
            stamps.get(voters.len() / 2).copied().flatten()
        };
        let end = range.electorates().map(|voters| heard_by_majority(&voters)).min().flatten()? + duration;
        (now < end && !self.forfeited).then_some(end)
    }
}

/// The follower's side: what to echo.
#[derive(Debug, Default)]
pub struct Echo {
    term: u64,
    stamp: Option<u64>,
}

impl Echo {
    pub fn stepped(&mut self, term: u64, stamp: u64) {
        if term != self.term {
            *self = Echo { term, stamp: None };
        }
        self.stamp = Some(self.stamp.map_or(stamp, |newest| newest.max(stamp)));
    }

    pub fn of_term(&self, term: u64) -> Option<u64> {
        self.stamp.filter(|_| term == self.term)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::range::{Learner, Swap, admin::bootstrap};

    const LEASE: Duration = Duration::from_nanos(10);

    fn on(nodes: &[u64]) -> Descriptor {
        bootstrap(&nodes.iter().copied().map(NodeId).collect::<Vec<_>>())[1].clone()
    }

    #[test]
    fn the_quorum_decides() {
        let range = on(&[1, 2, 3]);
        let mut lease = Lease::default();
        let until = |lease: &Lease, now| lease.valid_until(NodeId(1), &range, Monotonic(now), LEASE).map(|end| end.0);
        assert_eq!(until(&lease, 5), None, "nobody has answered");
        lease.acknowledge(NodeId(2), Monotonic(4));
        assert_eq!(until(&lease, 5), Some(14));
        lease.acknowledge(NodeId(3), Monotonic(8));
        assert_eq!(until(&lease, 9), Some(18));
        lease.acknowledge(NodeId(3), Monotonic(6));
        assert_eq!(until(&lease, 17), Some(18), "an old echo does not shorten it");
        assert_eq!(until(&lease, 18), None, "over");
        lease.forfeit();
        assert_eq!(until(&lease, 9), None);
    }

    #[test]
    fn the_slower_half_of_a_joint_configuration_decides() {
        let swap = Swap { incoming: NodeId(4), outgoing: NodeId(3) };
        let range = Descriptor { learner: Some(Learner::Joint(swap)), ..on(&[1, 2, 4]) };
        let mut lease = Lease::default();
        let mut until_after = |node, stamp| {
            lease.acknowledge(NodeId(node), Monotonic(stamp));
            lease.valid_until(NodeId(1), &range, Monotonic(9), LEASE).map(|end| end.0)
        };
        assert_eq!(until_after(4, 5), None, "only the new half");
        assert_eq!(until_after(3, 3), Some(13));
        assert_eq!(until_after(3, 7), Some(15));
        assert_eq!(until_after(2, 8), Some(18));
    }

    #[test]
    fn alone_it_always_holds() {
        let lease = Lease::default();
        assert_eq!(lease.valid_until(NodeId(1), &on(&[1]), Monotonic(7), LEASE), Some(Monotonic(17)));
    }

    #[test]
    fn echoes_are_per_term() {
        let mut echo = Echo::default();
        echo.stepped(3, 100);
        echo.stepped(3, 50);
        assert_eq!(echo.of_term(3), Some(100));
        assert_eq!(echo.of_term(2), None);
        echo.stepped(4, 1);
        assert_eq!(echo.of_term(4), Some(1));
    }
}
