//! How far sequences have come after a moment.
//!
//! Numbers are reserved by transactions of their own, and whoever uses one may commit at an *earlier* timestamp than that: the one at
//! which it began. So the rows of a moment can be ahead of the sequences of that moment, and of the counter of hidden row ids. But
//! a number was reserved before its row was read. So a backup notes what became of them until it had read all rows, and a restore
//! takes the furthest position from its moment to then.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use txn::Change;

use crate::{
    catalog::{
        Sequence,
        store::{self, Counter, SequenceState},
    },
    error::Result,
};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Reach {
    /// The least and the greatest position of each sequence that has moved, by OID.
    sequences: BTreeMap<u32, (i64, i64)>,
    pub next_row_id: u64,
}

impl Reach {
    /// Takes a change into account, if it is one of a sequence or of that counter.
    pub fn note(&mut self, change: &Change) -> Result<()> {
        let Some(value) = &change.value else { return Ok(()) };
        if let Some(oid) = store::sequence_subject(&change.key) {
            let SequenceState { last, .. } = store::decode(value)?;
            let (least, greatest) = self.sequences.entry(oid).or_insert((last, last));
            (*least, *greatest) = (last.min(*least), last.max(*greatest));
        } else if change.key == store::counter_key(Counter::Row) {
            self.next_row_id = self.next_row_id.max(store::decode(value)?);
        }
        Ok(())
    }

    /// Returns the state of a sequence from which it hands out none of the numbers that it has reached.
    pub fn behind(&self, oid: u32, sequence: &Sequence, state: SequenceState) -> SequenceState {
        let last = match self.sequences.get(&oid) {
            Some((_, greatest)) if sequence.increment > 0 && *greatest >= state.last => sequence.max.min(*greatest),
            Some((least, _)) if sequence.increment < 0 && *least <= state.last => sequence.min.max(*least),
            _ => return state,
        };
        SequenceState { last, called: true, ..state }
    }
}
