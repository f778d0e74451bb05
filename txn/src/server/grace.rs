//! Locks that outlast the crash of a leader: advisory locks, and those that keep temporary schemas. No commit checks them, so they
//! must exclude by themselves. The scheme is the grace period of NFS (RFC 7530, section 9.6.2):
//!
//! - Holders name their locks with each heartbeat ([`Command::Reclaim`](crate::command::Command)).
//! - A leader that has not inherited its predecessor's locks grants no new ones of this kind for [`Options::grace`](super::Options).
//!
//! So a holder loses a lock only by being silent for that long, under one leader or across several, and is told when it speaks again.

use std::time::Duration;

use base::Monotonic;

/// The time in which a leader may not know of all locks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Grace {
    length: Duration,
    /// `None` until the leadership begins.
    end: Option<Monotonic>,
}

impl Grace {
    pub fn new(length: Duration) -> Grace {
        Grace { length, end: None }
    }

    pub fn left(&self, now: Monotonic) -> Duration {
        self.end.map_or(self.length, |end| end.since(now))
    }

    pub fn end_after(&mut self, left: Duration, now: Monotonic) {
        self.end = Some(now + left.min(self.length));
    }
}
