//! Group commit: while a leader waits for a quorum, its new entries wait too, and then share one message to each follower and one
//! fsync on each node.
//!
//! That saves work and costs up to one round of latency. So it is done only while rounds queue somewhere, for a disk or a processor,
//! which shows as TCP Vegas sees it: they take much longer than the fastest one did. Otherwise rounds overlap.
//!
//! There is no timer: entries behind a round that is stuck leave with the first event after the limit, a tick at the latest.
//!
//! Entries for which nobody is in a hurry *linger*: they wait also when no round is under way, for the node's next one or for the
//! limit (`store::lingering`).

use std::{ops::Range, time::Duration};

use base::Monotonic;

/// Rounds queue when they take so many times as long as the fastest.
const QUEUEING: u32 = 2;
/// The weight of the past in the smoothed duration, against one new round.
const SMOOTHING: u32 = 7;

/// After somebody had to wait for lingering entries, so many do not linger: he is likely to come again.
const PROMPT_ENTRIES: u32 = 16;

/// Why entries stop lingering.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Haste {
    /// The node has a round anyway, or their time is over.
    Due,
    /// A request may be waiting for them.
    Awaited,
}

/// The rounds of replication of one leadership. One of them is timed at a time.
#[derive(Debug, Default)]
pub(super) struct Rounds {
    /// The last entry of the round that is under way, and when it left.
    current: Option<(u64, Monotonic)>,
    fastest: Option<Duration>,
    smoothed: Duration,
    /// The commit index at the last two ticks, the older first; `None` for a tick at which rounds did not queue.
    ticks: [Option<u64>; 2],
    /// The indexes of the last entries that may linger.
    lingering: Range<u64>,
    /// Entries that are still to leave without lingering.
    prompt: u32,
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

    /// Lets a new entry linger, and returns true if it may. Never where rounds take longer than `limit`: whoever then comes to need the
    /// entry would wait for a whole one.
    pub(super) fn linger(&mut self, index: u64, limit: Duration) -> bool {
        let may = self.prompt == 0 && self.fastest.is_some() && self.smoothed < limit;
        self.prompt = self.prompt.saturating_sub(1);
        if may {
            self.lingering = if self.lingering.end == index { self.lingering.start } else { index }..index + 1;
        }
        may
    }

    /// Returns true if there are `new` entries, and all of them linger.
    pub(super) fn are_lingering(&self, new: &Range<u64>) -> bool {
        self.lingering.contains(&new.start) && new.end == self.lingering.end
    }

    pub(super) fn hurry(&mut self, new: &Range<u64>, haste: Haste) {
        if haste == Haste::Awaited && self.are_lingering(new) {
            self.prompt = PROMPT_ENTRIES;
        }
        self.lingering = 0..0;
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

    #[test]
    fn entries_linger_alone_in_short_rounds_and_not_for_a_while_after_one_was_awaited() {
        let (mut rounds, limit) = (Rounds::default(), Duration::from_millis(10));
        assert!(!rounds.linger(1, limit), "no round has been timed");
        rounds.begin(1, Monotonic(0));
        rounds.reach(1, Monotonic(0) + Duration::from_millis(8));
        assert!(!rounds.linger(2, Duration::from_micros(1)), "rounds are long");
        assert!(rounds.linger(3, limit) && rounds.linger(4, limit));
        assert_eq!([3..5, 2..5, 3..6, 5..5].map(|new| rounds.are_lingering(&new)), [true, false, false, false]);

        rounds.hurry(&(3..5), Haste::Due);
        assert!(!rounds.are_lingering(&(3..5)) && rounds.linger(5, limit));
        rounds.hurry(&(5..6), Haste::Awaited);
        assert_eq!((6..).find(|index| rounds.linger(*index, limit)), Some(6 + u64::from(PROMPT_ENTRIES)));
    }
}
