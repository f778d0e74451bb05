//! Group commit: while a leader waits for a quorum, its new entries wait too, and then share one message to each follower and one
//! fsync on each node.
//!
//! That saves work and costs up to one round of latency. So it is done only while rounds queue somewhere, for a disk or a processor,
//! which shows as TCP Vegas sees it: they take much longer than the fastest one did. Otherwise rounds overlap.
//!
//! There is no timer: entries behind a round that is stuck leave with the first event after the limit, a tick at the latest.

use std::time::Duration;

use base::Monotonic;

/// Rounds queue when they take so many times as long as the fastest.
const QUEUEING: u32 = 2;
/// The weight of the past in the smoothed duration, against one new round.
const SMOOTHING: u32 = 7;

/// The rounds of replication of one leadership. One of them is timed at a time.
#[derive(Debug, Default)]
pub(super) struct Rounds {
    /// The last entry of the round that is under way, and when it left.
    current: Option<(u64, Monotonic)>,
    fastest: Option<Duration>,
    smoothed: Duration,
    /// The commit index at the last two ticks, the older first; `None` for a tick at which rounds did not queue.
    ticks: [Option<u64>; 2],
}

impl Rounds {
    /// Notes that the entries up to `last_index` have left.
    pub(super) fn begin(&mut self, last_index: u64, now: Monotonic) {
        self.current.get_or_insert((last_index, now));
    }

    /// Notes that the entries up to `index` can be applied, which may end the round.
    pub(super) fn reach(&mut self, index: u64, now: Monotonic) {
        if let Some((_, began)) = self.current.take_if(|(last_index, _)| *last_index <= index) {
            let took = now.since(began);
            self.fastest = Some(self.fastest.map_or(took, |fastest| fastest.min(took)));
            self.smoothed = (self.smoothed * SMOOTHING + took) / (SMOOTHING + 1);
        }
    }

    pub(super) fn tick(&mut self, committed: u64, limit: Duration) {
        self.ticks = [self.ticks[1], self.are_queueing(limit).then_some(committed)];
    }

    /// While rounds queue: the index that was committed at least a tick ago. A spare follower (`store::thrift`) never has the newest one.
    pub(super) fn overdue(&self) -> Option<u64> {
        self.ticks[0]
    }

    /// Returns true if new entries should wait for the round that is under way. Never where rounds take longer than `limit`.
    pub(super) fn is_gathering(&self, now: Monotonic, limit: Duration) -> bool {
        self.current.is_some_and(|(_, began)| now.since(began) < limit) && self.are_queueing(limit)
    }

    /// Returns true if rounds wait for a disk or a processor, and are still shorter than `limit`.
    pub(super) fn are_queueing(&self, limit: Duration) -> bool {
        self.fastest.is_some_and(|fastest| fastest * QUEUEING < self.smoothed && self.smoothed < limit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether entries wait `age` microseconds into a round that follows one of `first` and many of `later` microseconds.
    fn gathers(first: u64, later: u64, age: u64) -> bool {
        let (mut rounds, mut now, limit) = (Rounds::default(), Monotonic(0), Duration::from_millis(10));
        for index in 0..50 {
            rounds.begin(index, now);
            now = now + Duration::from_micros(if index == 0 { first } else { later });
            rounds.reach(index, now);
            assert!(!rounds.is_gathering(now, limit), "there is no round to wait for");
        }
        rounds.begin(50, now);
        rounds.is_gathering(now + Duration::from_micros(age), limit)
    }

    #[test]
    fn entries_wait_only_for_short_rounds_that_queue() {
        assert!(gathers(500, 2_000, 100));
        assert!(!gathers(1_500, 2_000, 100), "the network's delay is no queue");
        assert!(!gathers(5_000, 20_000, 100), "the wait would be long");
        assert!(!gathers(500, 2_000, 10_000), "this round is stuck");
    }
}
