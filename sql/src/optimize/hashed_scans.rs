//! A scan in a subquery that compares its rows with an outer row, and has no index for that, gets keys by which its rows can be hashed
//! (`exec::hashed`).

use std::sync::Arc;

use super::bottom_up;
use crate::{
    error::Result,
    expr::{
        Expr,
        predicates::{hashable_sides, is_fixed, split},
    },
    plan::{Access, HashKeys, Plan, Scan},
};

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    bottom_up(plan, &mut |mut plan| {
        match &mut plan {
            Plan::Scan(scan) if reads_the_same(scan) => scan.hash_keys = scan.filter.as_ref().and_then(keys),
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

/// Whether a scan looks at the same rows each time, and only reads them.
fn reads_the_same(scan: &Scan) -> bool {
    (matches!(scan.access, Access::Range { .. }) || scan.access.is_combined())
        && !scan.access.any_expr(&|bound| is_correlated(bound) || !is_fixed(bound))
        && scan.mark.is_none()
        && !scan.with_key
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
    (!own.is_empty()).then(|| Arc::new(HashKeys { own, outer }))
}

fn is_correlated(expr: &Expr) -> bool {
    expr.any(&mut |part| matches!(part, Expr::Outer { .. }))
}
