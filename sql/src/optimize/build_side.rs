//! Which side of a join is held in memory: the smaller one.

use super::{access::Reading, for_each_join};
use crate::{
    error::Result,
    plan::{JoinKind, Plan},
};

/// The left side of a semi or anti join is held only where it is known to be so many times smaller: then no row comes out before the
/// right side has ended.
const SEMI_FACTOR: f64 = 2.0;

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    for_each_join(plan, &mut |join, [left, right], reading| {
        let may_wait = reading == Reading::All && left.is_informed && right.is_informed;
        join.holds_left = match join.kind {
            _ if join.is_merge() => false,
            JoinKind::Semi | JoinKind::Anti => {
                may_wait && !join.keys.is_empty() && SEMI_FACTOR * left.rows < right.rows
            }
            _ => left.rows < right.rows,
        };
    })
}
