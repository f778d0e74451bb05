//! `ORDER BY a, b LIMIT n` where an index has the order of `a` alone: only the first `n` rows by `a`, and those that tie with the last, are
//! read and sorted. PostgreSQL does this by its incremental sort. Statistics must show that few rows tie.
//! A LIMIT that is written `WITH TIES`, or that stands below a window, takes an index on the same terms.

use super::{
    Methods, cost,
    first_rows::{self, CAUTION, FIRST_ROWS_MIN},
    limits,
};
use crate::{
    error::Result,
    plan::{Plan, SortKey, Tree},
};

/// No longer beginning of the keys is tried.
const KEYS_MAX: usize = 4;
/// A greater share of the rows is not worth the risk of a wrong estimate.
const SHARE_MAX: f64 = 0.25;

pub(super) fn apply(plan: Plan, methods: Methods) -> Result<Plan> {
    plan.bottom_up(&mut |mut plan| {
        let ties = if let Plan::Limit { ties, .. } = &plan { ties.clone() } else { Vec::new() };
        match first_rows::wanted(&mut plan).filter(|_| methods.index_scan) {
            Some((input, wanted)) if ties.is_empty() => shorten(input, wanted),
            Some((input, wanted)) => {
                let unsorted = match &*input {
                    Plan::Sort { input, keys, limit: None } if *keys == ties => input,
                    ordered => ordered,
                };
                if let Some(ordered) = cheaper(unsorted, &ties, wanted) {
                    *input = ordered;
                }
            }
            None => {}
        }
        Ok(plan)
    })
}

/// Limits the input of the top-N sort that `plan` ends with.
fn shorten(plan: &mut Plan, wanted: usize) {
    match plan {
        Plan::Project { input, .. } | Plan::Apply { input, .. } => shorten(input, wanted),
        Plan::Sort { input, keys, limit: limit @ Some(_) } => {
            let mut leading = (1..keys.len().min(KEYS_MAX + 1)).rev().map(|count| &keys[..count]);
            if let Some((ordered, ties)) = leading.find_map(|keys| Some((cheaper(input, keys, wanted)?, keys.to_vec())))
            {
                **input = Plan::Limit { input: Box::new(ordered), limit: limit.clone(), offset: None, ties };
            }
        }
        _ => {}
    }
}

/// Returns `plan` in the order of `keys`, if its first rows and their ties then cost less than all rows do now.
pub(super) fn cheaper(plan: &Plan, keys: &[SortKey], wanted: usize) -> Option<Plan> {
    let mut ordered = with_first_page(plan, (wanted + 1).max(FIRST_ROWS_MIN)).filter(|plan| !plan.is_volatile())?;
    if !limits::in_order(&mut ordered, keys, limits::order_by_index) {
        return None;
    }
    let (usual, estimate) = cost::of(plan);
    let tied = keys.iter().map(|key| Some(estimate.column(&key.expr)?.most_common_share())).product::<Option<f64>>()?;
    let share = CAUTION * wanted as f64 / estimate.rows.max(1.0) + tied;
    (share < SHARE_MAX && cost::of(&ordered).0.of_first(share) < usual.total).then_some(ordered)
}

/// Returns `plan` with so many `rows` in the first page of the scan that drives it; `None` if there is no such scan.
fn with_first_page(plan: &Plan, rows: usize) -> Option<Plan> {
    match plan {
        Plan::Scan(scan) => {
            let mut scan = scan.clone();
            scan.first_rows = Some(rows);
            Some(Plan::Scan(scan))
        }
        Plan::Project { input, expressions } => {
            Some(Plan::Project { input: Box::new(with_first_page(input, rows)?), expressions: expressions.clone() })
        }
        _ => None,
    }
}
