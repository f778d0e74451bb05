//! A scan in a subquery that compares its rows with an outer row gets keys by which its rows can be hashed (`exec::hashed`).

use std::sync::Arc;

use super::cost;
use crate::{
    error::Result,
    expr::{
        Expr, function,
        predicates::{hashable_sides, is_fixed, split},
    },
    plan::{Access, HashKeys, Plan, Scan, Tree},
};

/// [`HashKeys::after_runs`] of a scan that passes the same rows each time.
const SCANS_BEFORE_HASHING: u32 = 8;

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    plan.bottom_up(&mut |mut plan| {
        match &mut plan {
            Plan::Scan(scan) if scan.mark.is_some() || scan.lock.is_some() || scan.with_key => {}
            Plan::Scan(scan) if reads_the_same(scan) => scan.hash_keys = scan.filter.as_ref().and_then(keys),
            Plan::Scan(scan) => scan.hash_keys = keys_of_access(scan),
            Plan::Filter { input, predicate } => {
                if let Plan::System { hash_keys, .. } = &mut **input {
                    *hash_keys = keys(predicate);
                }
            }
            _ => {}
        }
        Ok(plan)
    })
}

/// Whether a scan looks at the same rows each time.
fn reads_the_same(scan: &Scan) -> bool {
    (matches!(scan.access, Access::Range { .. }) || scan.access.is_combined())
        && !scan.access.any_expr(&|bound| is_correlated(bound) || !is_fixed(bound))
}

fn keys(filter: &Expr) -> Option<Arc<HashKeys>> {
    if !is_correlated(filter) || filter.is_volatile() {
        return None;
    }
    let is_key =
        |(own, outer): &(Expr, Expr)| !is_fixed(own) && !is_correlated(own) && is_fixed(outer) && is_correlated(outer);
    let sides = split(filter.clone()).into_iter().filter_map(|condition| hashable_sides(&condition));
    let (own, outer): (Vec<Expr>, Vec<Expr>) =
        sides.filter_map(|(a, b)| [(a.clone(), b.clone()), (b, a)].into_iter().find(is_key)).unzip();
    (!own.is_empty()).then(|| Arc::new(HashKeys { own, outer, whole_index: None, after_runs: SCANS_BEFORE_HASHING }))
}

/// Returns the keys of a scan that searches an index for values of the outer row. Each search is a request, so the table is hashed once
/// they have cost as much as that will (the rule of ski rental).
fn keys_of_access(scan: &Scan) -> Option<Arc<HashKeys>> {
    let values = match &scan.access {
        Access::Range { prefix, lower: None, upper: None } => prefix,
        Access::Points(keys) if keys.len() == 1 => &keys[0],
        _ => return None,
    };
    let is_plain = scan.lists_all_rows(scan.index) && !scan.filter.as_ref().is_some_and(Expr::is_volatile);
    if scan.statistics.is_none() || !is_plain || !values.iter().any(is_correlated) {
        return None;
    }
    let parts = scan.layouts[scan.index].columns();
    let sides = parts.iter().zip(values).map(|(part, value)| {
        let column = Expr::Column { slot: part.slot, ty: part.ty };
        hashable_sides(&function::operator("=", Some(column), value.clone()).ok()?)
    });
    let (own, outer) = sides.collect::<Option<_>>()?;
    // The order of further columns of the index may have taken the place of a sort.
    let index = if values.len() < parts.len() { scan.index } else { 0 };
    let after_runs = (cost::hashed(scan, index) / cost::REQUEST) as u32;
    Some(Arc::new(HashKeys { own, outer, whole_index: Some(index), after_runs }))
}

fn is_correlated(expr: &Expr) -> bool {
    expr.any(&mut |part| matches!(part, Expr::Outer { .. }))
}
