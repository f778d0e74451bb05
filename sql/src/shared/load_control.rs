//! Load control: where transaction blocks keep failing each other, fewer of them run at once, and the others wait at `BEGIN`.
//!
//! Conflicts grow with the number of open transactions. Once the processors are busy, more clients only add work that is thrown away.
//! This is the queue; [`search`] chooses its limit. A block that waits has no timestamp and no lock yet, so no answer depends on either.
//! See `docs/decisions/2026-12-30-load-control.md`.

mod search;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use base::{Monotonic, Runtime, runtime::timeout_at};
use futures::channel::oneshot;
use parking_lot::Mutex;

use self::search::{Outcome, Search};

/// After so long in the queue a block begins in spite of the limit.
const WAIT_MAX: Duration = Duration::from_secs(1);
/// If no block ends for so long, the limit is lifted: the open ones may be idle, or their clients may wait for one in the queue.
const STALL: Duration = Duration::from_millis(100);

/// The queue of one gateway. It has at most one entry for each session.
pub(crate) struct LoadControl {
    runtime: Arc<dyn Runtime>,
    state: Mutex<State>,
}

struct State {
    search: Search,
    running: usize,
    /// By the numbers of their tickets.
    waiting: BTreeMap<u64, oneshot::Sender<()>>,
    /// Counts of blocks since the start.
    arrived: u64,
    queued: u64,
    ended: u64,
}

/// A block's place in the queue, and then among those that run. Dropping it frees that place.
pub(crate) struct Ticket {
    control: Arc<LoadControl>,
    number: u64,
    outcome: Outcome,
}

impl LoadControl {
    pub(crate) fn new(runtime: Arc<dyn Runtime>) -> Arc<LoadControl> {
        let search = Search::new(runtime.now());
        let state = State { search, running: 0, waiting: BTreeMap::new(), arrived: 0, queued: 0, ended: 0 };
        Arc::new(LoadControl { runtime, state: Mutex::new(state) })
    }

    /// Waits until a block may begin, in the order of arrival: for [`WAIT_MAX`] at most, or for a shorter `patience`.
    pub(crate) async fn admit(self: &Arc<Self>, patience: Option<Duration>) -> Ticket {
        let (number, turn) = self.state.lock().arrive(self.runtime.now());
        let ticket = Ticket { control: Arc::clone(self), number, outcome: Outcome::default() };
        let Some(mut turn) = turn else { return ticket };
        let deadline = self.runtime.now() + WAIT_MAX.min(patience.unwrap_or(WAIT_MAX));
        loop {
            let (ended, until) = (self.state.lock().ended, deadline.min(self.runtime.now() + STALL));
            if timeout_at(&*self.runtime, until, &mut turn).await.is_some() {
                return ticket;
            }
            let mut state = self.state.lock();
            if until == deadline {
                state.start(number);
            } else if state.ended == ended && state.waiting.contains_key(&number) {
                state.search.give_up(self.runtime.now());
                state.start_next();
            }
        }
    }

    /// Returns the number of blocks that may run at once, if there is a limit.
    pub(crate) fn limit(&self) -> Option<usize> {
        self.state.lock().search.limit()
    }

    /// Returns the number of blocks that have had to wait.
    pub(crate) fn queued(&self) -> u64 {
        self.state.lock().queued
    }
}

impl State {
    /// Returns the number of a new ticket, and the signal of its turn if it has to wait.
    fn arrive(&mut self, now: Monotonic) -> (u64, Option<oneshot::Receiver<()>>) {
        self.search.expire(now);
        self.start_next();
        self.arrived += 1;
        if self.has_room() {
            self.running += 1;
            return (self.arrived, None);
        }
        let (signal, turn) = oneshot::channel();
        self.queued += 1;
        self.waiting.insert(self.arrived, signal);
        (self.arrived, Some(turn))
    }

    fn has_room(&self) -> bool {
        self.search.limit().is_none_or(|limit| self.running < limit)
    }

    /// Lets a block run, if it still waits.
    fn start(&mut self, number: u64) {
        if let Some(signal) = self.waiting.remove(&number) {
            self.running += 1;
            // The ticket of a cancelled wait frees the place again.
            let _unless_cancelled = signal.send(());
        }
    }

    /// Lets the first blocks of the queue run, as many as there is room for.
    fn start_next(&mut self) {
        while let Some(first) = self.waiting.keys().next().copied().filter(|_| self.has_room()) {
            self.start(first);
        }
    }
}

impl Ticket {
    /// Notes that the block has met a conflict, whether or not its client will see it.
    pub(crate) fn note_conflict(&mut self) {
        self.outcome.had_conflict = true;
    }

    /// Frees the place of a block that has committed.
    pub(crate) fn commit(mut self) {
        self.outcome.is_committed = true;
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut state = self.control.state.lock();
        if state.waiting.remove(&self.number).is_some() {
            return;
        }
        let demand = state.running + state.waiting.len();
        state.search.record(self.outcome, demand, self.control.runtime.now());
        state.running -= 1;
        state.ended += 1;
        state.start_next();
    }
}

#[cfg(test)]
mod tests;
