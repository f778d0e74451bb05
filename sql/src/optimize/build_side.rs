//! Which side of a join is held in memory: the smaller one.

use super::{access::Reading, estimate, rewrite_children};
use crate::{
    error::Result,
    interrupt,
    plan::{JoinKind, Plan},
};

/// The left side of a semi or anti join is held only where it is known to be so many times smaller: then no row comes out before the
/// right side has ended.
const SEMI_FACTOR: f64 = 2.0;

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    rewrite(plan, Reading::All)
}

fn rewrite(mut plan: Plan, reading: Reading) -> Result<Plan> {
    interrupt::check()?;
    // No index spares the sort of a join.
    let below = if let Plan::Sort { .. } = plan { Reading::All } else { reading.below(&plan) };
    rewrite_children(&mut plan, &mut |child| rewrite(child, below))?;
    if let Plan::Join(join) = &mut plan {
        let (left, right) = (estimate::of(&join.left), estimate::of(&join.right));
        let may_wait = reading == Reading::All && left.is_informed && right.is_informed;
        join.holds_left = match join.kind {
            JoinKind::Semi | JoinKind::Anti => {
                may_wait && !join.keys.is_empty() && SEMI_FACTOR * left.rows < right.rows
            }
            _ => left.rows < right.rows,
        };
    }
    Ok(plan)
}
