//! Where the load of a hot range lies, and whether a split would share it out. The idea is CockroachDB's and TiKV's: sample the
//! requests, and look for a key with about as many on either side. A range that is not hot pays one addition per request.

use std::time::Duration;

use base::{Monotonic, Span};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{evaluate::Access, range::propose::union};

/// A range must stay hot for so long after it was found to be, before it is judged.
const WATCH: Duration = Duration::from_secs(8);
const SAMPLES_MAX: usize = 256;
/// Fewer say nothing.
const SAMPLES_MIN: usize = 32;

/// Why a range is hot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Hot {
    /// Many keys: a split at this one shares the load out.
    Spread(Bytes),
    /// Most requests are for this key.
    Key(Bytes),
    /// The load moves along the keys, as ascending inserts do: it would all go to one half.
    Sequential,
    /// Too many requests would have to ask both halves.
    Wide,
}

/// The requests of one leader.
#[derive(Debug, Default)]
pub(super) struct Load {
    /// Since the last review.
    requests: u64,
    reviewed_at: Monotonic,
    samples: Option<Samples>,
    hot: Option<Hot>,
}

/// An even sample of requests in their order: each is kept with the chance `1 / 2^level`.
#[derive(Debug, Default)]
struct Samples {
    since: Monotonic,
    seen: u64,
    level: u32,
    /// With the greatest level at which it stays.
    kept: Vec<(u32, Span)>,
}

impl Load {
    pub(super) fn new(now: Monotonic) -> Load {
        Load { reviewed_at: now, ..Load::default() }
    }

    pub(super) fn note(&mut self, accesses: &[Access]) {
        self.requests += 1;
        if let Some(samples) = self.samples.as_mut().filter(|_| !accesses.is_empty()) {
            samples.offer(accesses);
        }
    }

    pub(super) fn hot(&self) -> Option<&Hot> {
        self.hot.as_ref()
    }

    /// To be called every few seconds. Returns a verdict whenever there were `per_second` requests for long enough.
    pub(super) fn review(&mut self, now: Monotonic, per_second: u64) -> Option<&Hot> {
        let elapsed_ms = now.since(std::mem::replace(&mut self.reviewed_at, now)).as_millis() as u64;
        if std::mem::take(&mut self.requests) * 1000 <= per_second.saturating_mul(elapsed_ms) {
            (self.samples, self.hot) = (None, None);
            return None;
        }
        if self.samples.as_ref().is_some_and(|samples| now.since(samples.since) < WATCH) {
            return None;
        }
        let samples = self.samples.replace(Samples { since: now, ..Samples::default() })?;
        self.hot = judge(&samples.kept.into_iter().map(|(_, span)| span).collect::<Vec<_>>());
        self.hot()
    }
}

impl Samples {
    fn offer(&mut self, accesses: &[Access]) {
        self.seen += 1;
        // Not every n-th: the requests of a transaction come in a rhythm.
        let level = self.seen.wrapping_mul(0x9e37_79b9_7f4a_7c15).leading_zeros();
        if level < self.level {
            return;
        }
        // Copies, lest a key keep its whole command alive.
        let Span { start, end } = union(accesses);
        self.kept.push((level, Span::new(start.to_vec(), end.to_vec())));
        if self.kept.len() > SAMPLES_MAX {
            self.level += 1;
            self.kept.retain(|(level, _)| *level >= self.level);
        }
    }
}

/// Judges the spans of requests, the oldest first.
fn judge(samples: &[Span]) -> Option<Hot> {
    let total = samples.len();
    if total < SAMPLES_MIN {
        return None;
    }
    let copies = |span: &Span| samples.iter().filter(|other| *other == span).count();
    if let Some(point) = samples.iter().find(|span| span.is_point() && copies(span) > total / 2) {
        return Some(Hot::Key(point.start.clone()));
    }
    // A request that crosses a border costs two, and a commit its single round.
    let crossing = |key: &Bytes| samples.iter().filter(|span| span.start < key && span.contains(key)).count();
    let keys = samples.iter().map(|span| &span.start).filter(|key| crossing(key) <= total / 10);
    let keys: Vec<&Bytes> = keys.filter(|key| lesser_side(samples, key) >= total / 4).collect();
    let (early, late) = samples.split_at(total / 2);
    let lasting = |key: &Bytes| lesser_side(early, key).min(lesser_side(late, key));
    Some(match keys.into_iter().max_by_key(|key| lasting(key)) {
        None => Hot::Wide,
        Some(key) if lasting(key) < total / 10 => Hot::Sequential,
        Some(key) => Hot::Spread(key.clone()),
    })
}

/// Counts the requests that lie wholly on one side of `key`, on the side that has fewer.
fn lesser_side(samples: &[Span], key: &Bytes) -> usize {
    let left = samples.iter().filter(|span| !span.end.is_empty() && span.end <= key).count();
    left.min(samples.iter().filter(|span| span.start >= key).count())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_border_is_drawn_through_many_requests() {
        let point = |number: u8| Span::point(vec![number.wrapping_mul(37)]);
        let with_scans = |every: u8| {
            judge(&(1..=200).map(|n| if n % every == 0 { Span::all() } else { point(n) }).collect::<Vec<_>>())
        };
        assert!(matches!(with_scans(20), Some(Hot::Spread(_))));
        assert_eq!(with_scans(5), Some(Hot::Wide));
    }
}
