//! The quick election after a leader is lost. Raft's own timeouts are long and random, because they must suit a leader that is
//! only late. When the leader's whole node is gone (`store::failover`), the others wait for the end of their promise and no longer.
//!
//! They then campaign at almost the same moment. So that the vote is not split, each backs the best [`Bid`] that it knows of, and
//! ignores pre-votes for worse ones. If that comes to nothing within a few ticks, Raft's timeouts take over.
//!
//! Only the promise matters for safety: `docs/decisions/2026-12-26-failover.md`.

use std::cmp::Reverse;

use base::{Monotonic, NodeId};
use raft::eraftpb::Message;

use crate::range::raft_node::RaftNode;

/// Ticks for which a quick election is tried.
const VACANCY_TICKS: usize = 8;

/// A follower's promise to its leader, and the election that follows it.
#[derive(Default)]
pub(super) struct Succession {
    /// Until then a lease may rest on this replica.
    promised_until: Monotonic,
    vacancy: Option<Vacancy>,
}

struct Vacancy {
    /// The term of the leader that was given up.
    term: u64,
    /// The voters that are present, the best suited first.
    heirs: Vec<NodeId>,
    ticks: usize,
    /// The best bid of another replica so far.
    rival: Option<Bid>,
}

/// A claim to lead; the greater wins. The log comes first, as nobody votes for a shorter one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Bid {
    last_term: u64,
    last_index: u64,
    rank: Reverse<usize>,
}

impl Succession {
    /// Notes a message of the leader, whose stamp will be echoed.
    pub(super) fn promise(&mut self, until: Monotonic) {
        *self = Succession { promised_until: until, vacancy: None };
    }

    pub(super) fn is_vacant(&self) -> bool {
        self.vacancy.is_some()
    }

    /// Ends the promise: its leader has stepped down.
    pub(super) fn release(&mut self) {
        self.promised_until = Monotonic::default();
    }

    /// Forgets the leader and begins a quick election among `heirs`. Returns false, and does nothing, while the promise holds.
    pub(super) fn vacate(&mut self, heirs: Vec<NodeId>, raft: &mut RaftNode, now: Monotonic) -> bool {
        if now < self.promised_until {
            return false;
        }
        raft.forget_leader();
        self.vacancy = Some(Vacancy { term: raft.term(), heirs, ticks: 0, rival: None });
        true
    }

    /// Returns true if the replica is to ask for pre-votes. It does in every tick while it has the best bid, since the others'
    /// promises may end a little later.
    pub(super) fn tick(&mut self, me: NodeId, raft: &RaftNode) -> bool {
        self.vacancy.take_if(|vacancy| vacancy.ticks >= VACANCY_TICKS || raft.knows_leader());
        let Some(vacancy) = &mut self.vacancy else { return false };
        let own = vacancy.bid(me, raft.last_entry());
        // Each rank waits a tick longer, so that it hears of the better ones first.
        let is_due = own.is_some_and(|own| vacancy.ticks >= own.rank.0) && own > vacancy.rival;
        vacancy.ticks += 1;
        // In a later term somebody has won the pre-vote, and must not be disturbed.
        is_due && vacancy.term == raft.term()
    }

    /// Notes the bid in a request for a pre-vote. Returns false if a better one is known.
    pub(super) fn weigh_bid(&mut self, request: &Message, raft: &RaftNode) -> bool {
        let Some(vacancy) = &mut self.vacancy else { return true };
        let Some(bid) = vacancy.bid(NodeId(request.from), (request.log_term, request.index)) else { return true };
        vacancy.rival = vacancy.rival.max(Some(bid));
        Some(bid) == vacancy.rival.max(vacancy.bid(NodeId(request.to), raft.last_entry()))
    }
}

impl Vacancy {
    fn bid(&self, node: NodeId, (last_term, last_index): (u64, u64)) -> Option<Bid> {
        let rank = self.heirs.iter().position(|heir| *heir == node)?;
        Some(Bid { last_term, last_index, rank: Reverse(rank) })
    }
}
