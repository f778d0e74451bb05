//! Which side of a join is held in memory: the smaller one.

use super::{bottom_up, estimate};
use crate::{
    error::Result,
    plan::{JoinKind, Plan},
};

/// The left side of a semi or anti join is held only where it is known to be so many times smaller: then no row comes out before the
/// right side has ended.
const SEMI_FACTOR: f64 = 2.0;

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    bottom_up(plan, &mut |mut plan| {
        if let Plan::Join(join) = &mut plan {
            let (left, right) = (estimate::of(&join.left), estimate::of(&join.right));
            join.holds_left = match join.kind {
                JoinKind::Semi | JoinKind::Anti => {
                    right.is_informed && !join.keys.is_empty() && SEMI_FACTOR * left.rows < right.rows
                }
                _ => left.rows < right.rows,
            };
        }
        Ok(plan)
    })
}
