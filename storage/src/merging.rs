//! Which neighbours should become one range. Pure; **safety rests on none of this**.
//!
//! The limits lie well below those for splits, so that neither undoes the other:
//!
//! | | a range is split above | two are merged below, together |
//! |---|---|---|
//! | bytes | `Options::split_bytes` | three quarters of it |
//! | requests per second | `Options::split_load`, for ten seconds | a tenth of it, for `Options::merge_after` |

use serde::{Deserialize, Serialize};

use crate::{range::Descriptor, store::Options};

/// The right range travels in one entry of the left one's log.
const RIGHT_BYTES_MAX: u64 = 16 << 20;

/// One side of a merge, as its leader sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Side {
    pub descriptor: Descriptor,
    /// An estimate; 0 only if it has no data.
    pub size_bytes: u64,
    /// Requests per second in the busiest ten seconds of `Options::merge_after`. `None` for a range that has just been unsplit:
    /// that asks for the merge whatever the load.
    pub load: Option<u64>,
}

/// Returns true if `left` should absorb its neighbour `right`. Where their replicas lie does not matter.
pub fn may_merge(left: &Side, right: &Side, options: &Options) -> bool {
    let is_small = left.size_bytes.saturating_add(right.size_bytes) <= options.split_bytes / 4 * 3;
    let is_cold = left.load.zip(right.load).is_none_or(|(left, right)| is_cold(left.saturating_add(right), options));
    // An empty range brings no neighbour nearer to a split.
    may_leave(right, options) && (right.size_bytes == 0 || is_small && is_cold)
}

/// Returns true if a range is small and cold enough to ask its left neighbour.
pub fn may_leave(right: &Side, options: &Options) -> bool {
    right.size_bytes <= right_bytes_max(options) && right.load.is_none_or(|load| is_cold(load, options))
}

/// The most that a range which is absorbed may hold, uncompressed.
pub fn right_bytes_max(options: &Options) -> u64 {
    RIGHT_BYTES_MAX.min(options.split_bytes / 4)
}

fn is_cold(load: u64, options: &Options) -> bool {
    options.split_load.is_none_or(|hot| load <= hot / 10)
}

#[cfg(test)]
mod tests {
    use base::NodeId;

    use super::*;
    use crate::range::admin::bootstrap;

    #[test]
    fn nothing_is_merged_that_is_near_a_split() {
        let options = Options { split_bytes: 100, split_load: Some(1000), ..Options::new(NodeId(1), Vec::new()) };
        let side = |(size_bytes, load)| Side { descriptor: bootstrap(&[])[1].clone(), size_bytes, load };
        let may = |left, right| may_merge(&side(left), &side(right), &options);
        assert!(may((50, Some(50)), (25, Some(50))));
        assert!(!may((51, Some(0)), (25, Some(0))), "too large together");
        assert!(!may((1, Some(0)), (26, Some(0))), "too large for an entry");
        assert!(!may((1, Some(51)), (1, Some(50))), "too busy together");
        assert!(may((1, Some(900)), (1, None)), "unsplit");
        assert!(may((99, Some(900)), (0, Some(0))), "empty");
        assert!(!may((1, Some(0)), (0, Some(101))), "empty and busy");
    }
}
