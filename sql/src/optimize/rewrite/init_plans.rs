//! An uncorrelated subquery whose value leads into an index is evaluated first, as PostgreSQL's init plans are: `WHERE id = (SELECT …)`
//! reads one row, and at SERIALIZABLE depends on no other. The query below the condition becomes a lateral one of that value.

use std::mem;

use super::{chosen, push_filters};
use crate::{
    error::Result,
    expr::{Expr, Variable},
    optimize::Methods,
    plan::{
        ApplyKind, Plan, Tree,
        logical::{Apply, Logical, Query},
    },
};

/// The parameter that stands for the value in a trial. No statement has so many.
const TRIAL: usize = usize::MAX;

pub(super) fn apply(plan: Logical) -> Result<Logical> {
    plan.bottom_up(&mut |mut plan| {
        if let Logical::Filter { input, predicate } = &mut plan
            && let Logical::Apply(apply) = &mut **input
            && is_worthwhile(apply, predicate)?
        {
            let mut subquery = Query::of(mem::take(&mut apply.input));
            push_filters::restrict(&mut subquery.plan, vec![predicate.clone()])?;
            let kind = ApplyKind::Join { left: false, on: None };
            return Ok(Logical::Apply(Box::new(Apply { input: mem::take(input), subquery, kind, value: None })));
        }
        Ok(plan)
    })
}

/// Tries whether an index would be searched for the value of the subquery, if that were a parameter.
fn is_worthwhile(apply: &Apply, predicate: &Expr) -> Result<bool> {
    let (ApplyKind::Scalar { .. } | ApplyKind::Array { .. }, Some(value)) = (&apply.kind, apply.value) else {
        return Ok(false);
    };
    if apply.is_correlated() {
        return Ok(false);
    }
    let (mut trial, mut predicate) = (apply.input.clone(), predicate.clone());
    predicate.substitute(&|Variable { id, ty }| (id == value.id).then_some(Expr::Parameter { index: TRIAL, ty }));
    push_filters::restrict(&mut trial, vec![predicate])?;
    let is_value = |key: &Expr| key.any(&mut |part| matches!(part, Expr::Parameter { index: TRIAL, .. }));
    Ok(chosen(trial, Methods::ALL)?.any(&|node| matches!(node, Plan::Scan(scan) if scan.access.any_expr(&is_value))))
}
