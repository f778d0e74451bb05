//! The search for the number of concurrent blocks at which most of them commit.
//!
//! The share of conflicts alone cannot tell: where clients are far away and processors idle, more blocks commit more in spite of it. So the
//! limit moves a step after each sample, and turns round when the rate of commits has fallen. This is the method of incremental steps of
//! Heiss and Wagner, "Adaptive Load Control in Transaction Processing Systems" (VLDB 1991).

use std::{mem, time::Duration};

use base::Monotonic;

/// So many blocks may always run.
pub(super) const LIMIT_MIN: usize = 4;
/// A sample has at least so many blocks, and so many for each that runs at once.
const SAMPLE_BLOCKS_MIN: usize = 64;
const SAMPLE_TURNOVER: usize = 4;
/// With less than one conflict in so many blocks a limit has nothing to gain.
const RARE: usize = 20;
/// The most samples between two trials of a limit.
const REST_SAMPLES_MAX: u32 = 32;
/// After so long without the end of a block, a limit is that of other work.
pub(super) const EXPIRY: Duration = Duration::from_secs(1);

/// The end of one block.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Outcome {
    pub had_conflict: bool,
    pub is_committed: bool,
}

pub(super) struct Search {
    phase: Phase,
    sample: Sample,
    /// Of the sample before.
    last: Rates,
    last_end: Monotonic,
    /// The samples to rest for if the next trial fails. Doubles each time.
    next_rest: u32,
}

#[derive(Clone, Copy)]
enum Phase {
    /// No limit, and no trial of one for `rest` samples.
    Free {
        rest: u32,
    },
    /// The first step down from no limit.
    Trial(usize),
    Falling(usize),
    Rising(usize),
}

#[derive(Default)]
struct Sample {
    began: Monotonic,
    blocks: usize,
    conflicts: usize,
    commits: usize,
    /// The most blocks that ran or waited at once.
    demand: usize,
}

/// Counts of a sample, per second.
#[derive(Clone, Copy, Default)]
struct Rates {
    blocks: f64,
    commits: f64,
}

impl Sample {
    fn new(began: Monotonic) -> Sample {
        Sample { began, ..Sample::default() }
    }

    fn rates(&self, ended: Monotonic) -> Rates {
        let seconds = ended.since(self.began).as_secs_f64();
        Rates { blocks: self.blocks as f64 / seconds, commits: self.commits as f64 / seconds }
    }

    /// Returns the limit one step below: by a quarter, or by half where most blocks have met a conflict.
    fn below(&self, limit: usize) -> usize {
        let step = if 2 * self.conflicts > self.blocks { limit / 2 } else { limit / 4 };
        LIMIT_MIN.max(limit - step)
    }
}

impl Search {
    pub(super) fn new(now: Monotonic) -> Search {
        Search {
            phase: Phase::Free { rest: 0 },
            sample: Sample::new(now),
            last: Rates::default(),
            last_end: now,
            next_rest: 1,
        }
    }

    pub(super) fn limit(&self) -> Option<usize> {
        match self.phase {
            Phase::Free { .. } => None,
            Phase::Trial(limit) | Phase::Falling(limit) | Phase::Rising(limit) => Some(limit),
        }
    }

    /// Counts a block that has ended while `demand` blocks ran or waited.
    pub(super) fn record(&mut self, outcome: Outcome, demand: usize, now: Monotonic) {
        self.last_end = now;
        self.sample.blocks += 1;
        self.sample.conflicts += usize::from(outcome.had_conflict);
        self.sample.commits += usize::from(outcome.is_committed);
        self.sample.demand = self.sample.demand.max(demand);
        let at_once = self.limit().unwrap_or(self.sample.demand);
        if self.sample.blocks >= SAMPLE_BLOCKS_MIN.max(SAMPLE_TURNOVER * at_once) && now > self.sample.began {
            self.step(now);
        }
    }

    /// Begins anew after a pause.
    pub(super) fn expire(&mut self, now: Monotonic) {
        if now.since(self.last_end) >= EXPIRY {
            *self = Search::new(now);
        }
    }

    /// Lifts a limit that has done harm.
    pub(super) fn give_up(&mut self, now: Monotonic) {
        self.phase = Phase::Free { rest: self.next_rest };
        self.next_rest = REST_SAMPLES_MAX.min(2 * self.next_rest);
        self.sample = Sample::new(now);
    }

    fn step(&mut self, now: Monotonic) {
        let sample = mem::replace(&mut self.sample, Sample::new(now));
        let rates = sample.rates(now);
        let last = mem::replace(&mut self.last, rates);
        let has_gained = rates.commits > last.commits;
        let is_contended = RARE * sample.conflicts >= sample.blocks;
        if has_gained && matches!(self.phase, Phase::Trial(_) | Phase::Falling(_)) {
            self.next_rest = self.next_rest.div_ceil(2);
        }
        self.phase = match (self.phase, has_gained) {
            (Phase::Free { rest: 0 }, _) if is_contended => Phase::Trial(sample.below(sample.demand)),
            (Phase::Free { rest }, _) => Phase::Free { rest: rest.saturating_sub(1) },
            (Phase::Trial(_), false) => return self.give_up(now),
            // No step explains that: the work has changed.
            _ if 2.0 * rates.blocks < last.blocks => Phase::Free { rest: 0 },
            (Phase::Trial(limit) | Phase::Falling(limit), true) | (Phase::Rising(limit), false) if is_contended => {
                Phase::Falling(sample.below(limit))
            }
            (Phase::Trial(limit) | Phase::Falling(limit) | Phase::Rising(limit), _) => Phase::Rising(limit + limit / 4),
        };
        if self.limit().is_some_and(|limit| limit >= sample.demand) {
            self.phase = Phase::Free { rest: 0 };
        }
    }
}
