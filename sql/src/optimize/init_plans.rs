//! An uncorrelated subquery whose value leads into an index is evaluated first, as PostgreSQL's init plans are: `WHERE id = (SELECT …)`
//! reads one row, and at SERIALIZABLE depends on no other. The query below the condition becomes a lateral one of that value.

use super::{Methods, bottom_up, lookup_join, push_filters};
use crate::{
    error::Result,
    expr::{Expr, predicates::split},
    plan::{ApplyKind, Plan, visit::rewrite_outer},
};

/// The parameter that stands for the value in a trial. No statement has so many.
const TRIAL: usize = usize::MAX;

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    bottom_up(plan, &mut |plan| match plan {
        Plan::Filter { input, predicate } if is_worthwhile(&input, &predicate)? => hoisted(*input, predicate),
        other => Ok(other),
    })
}

/// Tries whether an index would be searched for the value that `plan` appends, if that were a parameter.
fn is_worthwhile(plan: &Plan, predicate: &Expr) -> Result<bool> {
    let Plan::Apply { input, subplan, kind: ApplyKind::Scalar { .. } | ApplyKind::Array { .. } } = plan else {
        return Ok(false);
    };
    if subplan.refers_to_outer(1) {
        return Ok(false);
    }
    let width = input.width();
    let predicate = predicate.clone().transform(&mut |part| match part {
        Expr::Column { slot, ty } if slot == width => Expr::Parameter { index: TRIAL, ty },
        other => other,
    });
    let trial = push_filters::apply(Plan::Filter { input: input.clone(), predicate })?;
    let trial = lookup_join::apply(trial, Methods::ALL)?;
    let is_value = |key: &Expr| key.any(&mut |part| matches!(part, Expr::Parameter { index: TRIAL, .. }));
    Ok(trial.any(&|node| matches!(node, Plan::Scan(scan) if scan.access.any_expr(&is_value))))
}

/// Returns a plan with the rows of `plan` that pass `predicate`.
fn hoisted(plan: Plan, mut predicate: Expr) -> Result<Plan> {
    let Plan::Apply { mut input, subplan, kind } = plan else {
        return Ok(push_filters::filtered(plan, vec![predicate]));
    };
    let (width, mut deeper) = (input.width(), |depth: usize, slot: usize| (depth + 1, slot));
    input.rewrite_outer(&mut deeper);
    rewrite_outer(&mut predicate, 0, &mut deeper);
    let predicate = predicate.transform(&mut |part| match part {
        Expr::Column { slot, ty } if slot == width => Expr::Outer { depth: 1, slot: 0, ty },
        other => other,
    });
    let rows = Box::new(push_filters::apply(push_filters::filtered(*input, split(predicate)))?);
    let value = Box::new(Plan::Apply { input: Box::new(Plan::one_row()), subplan, kind });
    let joined = Plan::Apply { input: value, subplan: rows, kind: ApplyKind::Join { left: false, on: None } };
    let mut expressions = joined.columns();
    expressions.rotate_left(1);
    Ok(Plan::Project { input: Box::new(joined), expressions })
}
