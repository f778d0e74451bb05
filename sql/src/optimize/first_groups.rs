//! The first groups, or distinct values, of columns that an index has in order: only their rows are read. Statistics must show that these
//! are few.

use super::{
    Methods, estimate,
    first_rows::{self, CAUTION},
    limits::keys_below,
    presorted,
};
use crate::{
    error::Result,
    expr::Expr,
    plan::{Plan, SortKey, Tree},
};

pub(super) fn apply(plan: Plan, methods: Methods) -> Result<Plan> {
    plan.bottom_up(&mut |mut plan| {
        if let Some((input, wanted)) = first_rows::wanted(&mut plan).filter(|_| methods.index_scan) {
            order_groups(input, &[], wanted);
        }
        Ok(plan)
    })
}

/// Makes the groups of `plan` come one after the other, if that is also the order of `keys`. The sort above is for `limits` to remove.
fn order_groups(plan: &mut Plan, keys: &[SortKey], wanted: usize) -> Option<()> {
    match plan {
        Plan::Sort { input, keys: own, limit: None } if keys.is_empty() => order_groups(input, own, wanted),
        Plan::Project { input, expressions } => order_groups(input, &keys_below(keys, expressions)?, wanted),
        Plan::Aggregate { input, groups, .. } if !groups.is_empty() && matches!(**input, Plan::Scan(_)) => {
            let ascending: Vec<SortKey> = groups.iter().cloned().map(SortKey::ascending).collect();
            ascending.starts_with(&keys_below(keys, groups)?).then_some(())?;
            let ordered = ordered(input, &ascending, wanted)?;
            matches!(&ordered, Plan::Scan(scan) if scan.is_ordered_by(groups)).then(|| **input = ordered)
        }
        Plan::Distinct { input, on: on @ None, is_sorted } if !keys.is_empty() => {
            let columns = input.columns();
            let is_key = |column: &Expr| keys.iter().any(|key| key.expr == *column);
            columns.iter().all(is_key).then_some(())?;
            **input = ordered(input, keys, wanted)?;
            (*on, *is_sorted) = (Some(columns), true);
            Some(())
        }
        _ => None,
    }
}

/// Returns `plan` in the order of `keys`, if the rows of their first values then cost less than all rows do now.
fn ordered(plan: &Plan, keys: &[SortKey], wanted: usize) -> Option<Plan> {
    let values: Vec<Expr> = keys.iter().map(|key| key.expr.clone()).collect();
    let estimate = estimate::of(plan);
    let rows_each = estimate.rows / estimate.combinations(&values).max(1.0);
    // One group more shows that the last has ended.
    let rows = ((wanted + 1) as f64 * rows_each).ceil();
    (CAUTION * rows < estimate.rows).then(|| presorted::cheaper(plan, keys, rows as usize))?
}
