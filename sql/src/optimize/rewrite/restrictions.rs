//! An OR over both sides of a join tells something about each of them, if all its alternatives do. Of
//! `(a.x = 1 AND b.y = 2) OR (a.x = 3 AND b.y = 4)` follows `a.x = 1 OR a.x = 3`, which thins `a` out before the join. The OR stays.

use super::push_filters;
use crate::{
    error::Result,
    expr::{
        Expr, Ids,
        predicates::{combine, parts},
    },
    interrupt,
    optimize::access::cannot_fail,
    plan::{JoinKind, Tree, logical::Logical},
};

pub(super) fn apply(mut plan: Logical) -> Result<Logical> {
    interrupt::check()?;
    if let Logical::Join(join) = &mut plan
        && let (JoinKind::Inner, Some(on)) = (join.kind, &join.on)
        && parts(on).iter().any(|condition| matches!(condition, Expr::Or(_)))
    {
        let (lefts, rights) = (join.left.ids(), join.right.ids());
        for (side, own, other) in [(&mut join.left, &lefts, &rights), (&mut join.right, &rights, &lefts)] {
            let found: Vec<Expr> =
                parts(on).iter().filter_map(|condition| restriction(condition, own, other)).collect();
            if !found.is_empty() {
                push_filters::restrict(side, found)?;
            }
        }
    }
    plan.rewrite_children(&mut apply)?;
    Ok(plan)
}

/// Returns what a condition says about the `own` columns, without the `other` ones.
fn restriction(condition: &Expr, own: &Ids, other: &Ids) -> Option<Expr> {
    let Expr::Or(alternatives) = condition else { return None };
    let is_own = |part: &&Expr| part.reads(own) && !part.reads(other) && cannot_fail(part);
    let own = |alternative| combine(parts(alternative).iter().filter(is_own).cloned().collect());
    alternatives.iter().map(own).collect::<Option<_>>().map(Expr::Or)
}
