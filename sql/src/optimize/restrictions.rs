//! An OR over both sides of a join tells something about each of them, if all its alternatives do. Of
//! `(a.x = 1 AND b.y = 2) OR (a.x = 3 AND b.y = 4)` follows `a.x = 1 OR a.x = 3`, which thins `a` out before the join. The OR stays.

use std::ops::Range;

use super::{
    disjunctions::cannot_fail,
    push_filters::{self, filtered, renumbered},
    rewrite_children,
};
use crate::{
    error::Result,
    expr::{
        Expr,
        predicates::{combine, parts},
    },
    interrupt,
    plan::{JoinKind, Plan},
};

pub(super) fn apply(mut plan: Plan) -> Result<Plan> {
    interrupt::check()?;
    if let Plan::Join(join) = &mut plan
        && let (JoinKind::Inner, Some(on)) = (join.kind, &join.on)
        && parts(on).iter().any(|condition| matches!(condition, Expr::Or(_)))
    {
        let width = join.left.width();
        for (side, slots) in [(&mut join.left, 0..width), (&mut join.right, width..usize::MAX)] {
            let found: Vec<Expr> = parts(on).iter().filter_map(|condition| restriction(condition, &slots)).collect();
            if !found.is_empty() {
                *side = push_filters::apply(filtered(std::mem::replace(side, Plan::one_row()), found))?;
            }
        }
    }
    rewrite_children(&mut plan, &mut apply)?;
    Ok(plan)
}

/// Returns what a condition says about the columns in `slots` alone, which count from 0 in it.
fn restriction(condition: &Expr, slots: &Range<usize>) -> Option<Expr> {
    let Expr::Or(alternatives) = condition else { return None };
    let is_own = |part: &&Expr| {
        let columns = part.columns();
        !columns.is_empty() && columns.iter().all(|slot| slots.contains(slot)) && cannot_fail(part)
    };
    let own = |alternative| combine(parts(alternative).iter().filter(is_own).cloned().collect());
    let own: Vec<Expr> = alternatives.iter().map(own).collect::<Option<_>>()?;
    Some(renumbered(Expr::Or(own), &|slot| slot - slots.start))
}
