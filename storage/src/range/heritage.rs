//! What a leader leaves to its successor: the volatile state of its evaluator, when the change is in order. Advisory: whoever
//! inherits nothing begins with nothing.

use std::ops::Range;

use base::{NodeId, RangeId};
use bytes::Bytes;

use crate::{evaluate::Evaluate, peer::PeerMessage, store::output::Context};

/// What this replica has been left, and by the leader of which term.
#[derive(Debug, Default)]
pub struct Heritage(Option<(u64, Bytes)>);

impl Heritage {
    /// Leaves the evaluator's state to the replica on `to`. The lease must be over: nothing may be evaluated any more.
    pub(super) fn bequeath(
        &mut self,
        range: RangeId,
        term: u64,
        to: NodeId,
        evaluator: &dyn Evaluate,
        cx: &mut Context<'_>,
    ) {
        let state = evaluator.export();
        if !state.is_empty() {
            cx.out.count("handovers_sent");
            cx.out.messages.push((to, PeerMessage::HandOver { range, term, state: state.clone() }));
            // The other may not come to lead; this one may be next itself.
            self.inherit(term, state);
        }
    }

    /// Keeps the state that the leader of `term` has left, unless a later one is here.
    pub(super) fn inherit(&mut self, term: u64, state: Bytes) {
        if !state.is_empty() && self.0.as_ref().is_none_or(|(known, _)| *known <= term) {
            self.0 = Some((term, state));
        }
    }

    /// Lets the evaluator of a new leader take over what was left in one of `terms`, those since which nobody has served. An election
    /// may take several terms.
    pub(super) fn accept(&mut self, terms: Range<u64>, evaluator: &mut dyn Evaluate, cx: &mut Context<'_>) {
        if let Some((from, state)) = self.0.take()
            && terms.contains(&from)
        {
            evaluator.adopt(&state);
            cx.out.count("handovers_adopted");
        }
    }
}
