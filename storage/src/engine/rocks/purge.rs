//! The intents of a large transaction are deleted as ranges, which only hides them. RocksDB would drop them when the next
//! transaction writes there, at that one's expense, and every scan until then would have to pass them. So they are compacted away
//! as soon as the deleting has ended.

use std::mem;

use base::Span;

/// Deletions that are remembered; RocksDB sees to further ones in its own time.
const SPANS_MAX: usize = 4096;

/// The spans that were deleted since the last purge.
#[derive(Default)]
pub(super) struct Deleted {
    spans: Vec<Span>,
    /// A deletion has come since the last look.
    is_growing: bool,
}

impl Deleted {
    pub(super) fn note(&mut self, span: Span) {
        if self.spans.len() < SPANS_MAX {
            self.spans.push(span);
            self.is_growing = true;
        }
    }

    /// Removes and returns the spans, unless one was added since the last call.
    pub(super) fn take_if_calm(&mut self) -> Vec<Span> {
        if mem::take(&mut self.is_growing) { Vec::new() } else { mem::take(&mut self.spans) }
    }
}

/// Returns the least span that holds all of `deleted`, which have ends, if at least half of its bytes and `bytes_min` lie in them.
/// So the work of purging is proportional to the garbage.
pub(super) fn worth_purging(deleted: &[Span], bytes_min: u64, bytes_in: impl Fn(&Span) -> u64) -> Option<Span> {
    let hull = deleted.iter().cloned().reduce(|hull, span| hull.hull(&span))?;
    let garbage: u64 = deleted.iter().map(&bytes_in).sum();
    (garbage >= bytes_min.max(bytes_in(&hull) / 2)).then_some(hull)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_purge_is_worth_it_where_most_is_garbage() {
        let span = |start: u8, end: u8| Span::new(vec![start], vec![end]);
        let worth = |deleted: &[Span]| worth_purging(deleted, 5, |span| u64::from(span.end[0] - span.start[0]));
        assert_eq!(worth(&[span(30, 40), span(10, 20)]), Some(span(10, 40)));
        assert_eq!(worth(&[span(10, 20), span(90, 100)]), None);
        assert_eq!(worth(&[span(10, 12)]), None);
        assert_eq!(worth(&[]), None);
    }
}
