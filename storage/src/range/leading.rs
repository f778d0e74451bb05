//! The state of a leader: its lease, and the requests that it has admitted and not answered yet.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base::{Monotonic, NodeId, RangeId, Span};
use bytes::Bytes;

use crate::{
    evaluate::{Access, Token},
    oracle::SystemCommand,
    range::{Change, border::Border, latch::Latches, lease::Lease, load::Load, merge::Offer},
    store::output::Target,
};

/// What a replica has only while it leads.
pub struct Leading {
    pub term: u64,
    /// Nobody has served in a term between this one and `term`: a leader commits an entry before it serves.
    pub(super) previous_term: u64,
    pub since: Monotonic,
    pub phase: Phase,
    pub lease: Lease,
    next_token: Token,
    pub(super) latches: Latches,
    pub(super) requests: BTreeMap<Token, Pending>,
    pub(super) deadlines: BTreeSet<(Monotonic, Token)>,
    /// Hold their latches and are to be evaluated.
    pub(super) runnable: VecDeque<Token>,
    pub(super) proposed: usize,
    /// The request of the last change of the replicas, or step of a merge.
    change: Option<Token>,
    /// The epoch and the commit index at the last look at the learner.
    pub(super) learner_goal: Option<(u64, u64)>,
    /// The followers that were sent a snapshot in this term: their copies are only as good as this one.
    pub(super) filled: BTreeSet<NodeId>,
    pub(super) load: Load,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Nothing of this term has been applied yet: committed writes of earlier terms may be missing.
    Electing,
    /// The timestamp cache has no lower bound yet.
    AwaitingLowWater,
    Serving,
}

pub(super) struct Pending {
    pub(super) target: Target,
    pub(super) deadline: Monotonic,
    pub(super) work: Work,
    pub(super) accesses: Vec<Access>,
    pub(super) stage: Stage,
}

pub(super) enum Work {
    Command(Bytes),
    Split {
        key: Bytes,
        child: RangeId,
        is_pinned: bool,
    },
    System(SystemCommand),
    /// Decided on in `epoch`.
    Change {
        change: Change,
        epoch: u64,
    },
    Border {
        border: Border,
        epoch: u64,
    },
    Absorb(Box<Offer>),
}

pub(super) enum Stage {
    Latching,
    Parked,
    /// A job works on it, under its latches.
    Computing,
    Proposed {
        reply: Bytes,
    },
}

impl Leading {
    pub fn new(term: u64, previous_term: u64, now: Monotonic) -> Leading {
        Leading {
            term,
            previous_term,
            since: now,
            phase: Phase::Electing,
            lease: Lease::default(),
            next_token: 1,
            latches: Latches::default(),
            requests: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            runnable: VecDeque::new(),
            proposed: 0,
            change: None,
            learner_goal: None,
            filled: BTreeSet::new(),
            load: Load::new(now),
        }
    }

    /// Returns the number of requests that are not proposed yet.
    pub(super) fn waiting(&self) -> usize {
        self.requests.len() - self.proposed
    }

    pub(super) fn token(&mut self) -> Token {
        self.next_token += 1;
        self.next_token - 1
    }

    pub(super) fn insert(&mut self, token: Token, pending: Pending) {
        if pending.deadline < Monotonic(u64::MAX) {
            self.deadlines.insert((pending.deadline, token));
        }
        self.proposed += usize::from(matches!(pending.stage, Stage::Proposed { .. }));
        self.requests.insert(token, pending);
    }

    /// Queues work on the range itself behind a latch on all of `span`: nothing may be in flight that was evaluated in the epoch
    /// which it ends.
    pub(super) fn queue_exclusive(&mut self, target: Target, work: Work, span: Span) {
        let (token, accesses) = (self.token(), vec![Access { span, exclusive: true }]);
        if matches!(work, Work::Change { .. } | Work::Border { border: Border::Frozen, .. } | Work::Absorb(_)) {
            self.change = Some(token);
        }
        let deadline = Monotonic(u64::MAX);
        self.insert(token, Pending { target, deadline, work, accesses: accesses.clone(), stage: Stage::Latching });
        if self.latches.acquire(token, accesses) {
            self.runnable.push_back(token);
        }
    }

    pub(super) fn is_changing(&self) -> bool {
        self.change.is_some_and(|token| self.requests.contains_key(&token))
    }

    pub(super) fn remove(&mut self, token: Token) -> Option<Pending> {
        let pending = self.requests.remove(&token)?;
        self.deadlines.remove(&(pending.deadline, token));
        self.proposed -= usize::from(matches!(pending.stage, Stage::Proposed { .. }));
        Some(pending)
    }

    pub(super) fn release(&mut self, token: Token) {
        let granted = self.latches.release(token);
        self.runnable.extend(granted);
    }

    /// Removes the parked requests; who waits for them.
    pub(super) fn take_parked(&mut self) -> Vec<Target> {
        let parked = self.requests.iter().filter(|(_, pending)| matches!(pending.stage, Stage::Parked));
        let tokens: Vec<Token> = parked.map(|(token, _)| *token).collect();
        tokens.into_iter().filter_map(|token| self.remove(token)).map(|pending| pending.target).collect()
    }

    /// The evaluator wants a parked request to be evaluated again.
    pub(super) fn wake(&mut self, token: Token) {
        if let Some(pending) = self.requests.get_mut(&token)
            && matches!(pending.stage, Stage::Parked)
        {
            pending.stage = Stage::Latching;
            if self.latches.acquire(token, pending.accesses.clone()) {
                self.runnable.push_back(token);
            }
        }
    }
}
