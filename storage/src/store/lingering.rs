//! The ranges with entries that linger (`range::rounds`). They leave with the first step that writes to the log anyway, whichever range
//! that is for, and share its fsync and its messages; or else when the first of them is due.

use std::{collections::BTreeSet, mem};

use base::{Monotonic, RangeId};

#[derive(Debug, Default)]
pub struct Lingering {
    ranges: BTreeSet<RangeId>,
    due: Option<Monotonic>,
}

impl Lingering {
    pub fn note(&mut self, range: RangeId, due: Monotonic) {
        self.ranges.insert(range);
        self.due.get_or_insert(due);
    }

    pub(super) fn due(&self) -> Option<Monotonic> {
        self.due
    }

    /// Removes and returns the ranges whose entries leave in this step.
    pub(super) fn take_leaving(&mut self, now: Monotonic, step_logs: bool) -> BTreeSet<RangeId> {
        let is_time = self.due.take_if(|due| step_logs || *due <= now).is_some();
        if is_time { mem::take(&mut self.ranges) } else { BTreeSet::new() }
    }
}
