//! The timetable of housekeeping: which chores are due in a tick.

use std::time::Duration;

use base::Monotonic;

use crate::store::Options;

/// How often maps are compared and leaders spread.
const SECOND: Duration = Duration::from_secs(1);
/// How often sizes are looked at.
const SPLIT_CHECK: Duration = Duration::from_secs(3);
/// Ticks between early campaigns after the start.
const HURRY_TICKS: u64 = 3;

pub(super) struct Schedule {
    next_tick: Monotonic,
    ticks: u64,
    next_second: Monotonic,
    /// The moment of the last tick that was the first of a new second.
    second_at: Monotonic,
    next_split_check: Monotonic,
}

/// The chores of one tick, beside those of every tick.
pub(super) struct Due {
    pub(super) early_campaigns: bool,
    pub(super) heartbeats: bool,
    pub(super) second: bool,
    pub(super) split_check: bool,
}

impl Schedule {
    pub(super) fn new(now: Monotonic) -> Schedule {
        Schedule { next_tick: now, ticks: 0, next_second: now, second_at: now, next_split_check: now + SPLIT_CHECK }
    }

    /// Counts at most one tick per `Options::tick`, whatever arrives after a pause: leases rest on it.
    pub(super) fn tick(&mut self, now: Monotonic, options: &Options) -> Option<Due> {
        if now + options.tick / 4 < self.next_tick {
            return None;
        }
        self.next_tick = self.next_tick + options.tick;
        if self.next_tick <= now {
            self.next_tick = now + options.tick;
        }
        self.ticks += 1;
        let due = Due {
            early_campaigns: self.ticks.is_multiple_of(HURRY_TICKS),
            heartbeats: self.ticks.is_multiple_of(options.heartbeat_ticks as u64),
            second: now >= self.next_second,
            split_check: now >= self.next_split_check,
        };
        if due.second {
            (self.second_at, self.next_second) = (now, now + SECOND);
        }
        if due.split_check {
            self.next_split_check = now + SPLIT_CHECK;
        }
        Some(due)
    }

    /// Whether this is the first tick of a second.
    pub(super) fn is_second(&self, now: Monotonic) -> bool {
        self.second_at == now
    }
}
