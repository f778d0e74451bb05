//! LIMIT reaches sorts and scans, also through windows that do not look far ahead. A sort goes whose rows come in its order, or can be made
//! to by an index.

use super::{
    GROWTH_MAX, Methods,
    access::{cannot_fail, column},
    order,
};
use crate::{
    error::Result,
    expr::{Expr, function},
    plan::{Access, ApplyKind, Lookahead, Plan, Scan, SequenceFunction, SortKey, Tree, WindowCall},
    types::{DataType, Value},
};

/// Tells whether a scan gives its rows in an order, and may change it so that it does.
type Arrange = fn(&mut Scan, &[SortKey]) -> bool;

pub(super) fn apply(plan: Plan, methods: Methods) -> Result<Plan> {
    let for_first: Arrange = if methods.index_scan { order_by_index } else { scan_in_order };
    let for_all: Arrange = if methods.seq_scan { scan_in_order } else { for_first };
    plan.bottom_up(&mut |plan| match plan {
        Plan::Sort { input, keys, limit: None } => Ok(sorted(*input, keys, for_all)),
        Plan::Limit { mut input, limit, offset, ties } if ties.is_empty() => {
            if let Some(most) = needed(limit.as_ref(), offset.as_ref()).filter(|most| !most.calls_routine()) {
                reach(&mut input, &most, for_first);
            }
            Ok(Plan::Limit { input, limit, offset, ties })
        }
        other => Ok(other),
    })
}

/// Rows that are needed at most: limit + offset.
pub(super) fn needed(limit: Option<&Expr>, offset: Option<&Expr>) -> Option<Expr> {
    match (limit?, offset) {
        (limit, None) => Some(limit.clone()),
        (limit, Some(offset)) => sum(limit, offset).ok(),
    }
}

/// Adds two counts; NULL, which is no limit, where that could overflow. Clients write the greatest `bigint` for "all".
fn sum(limit: &Expr, offset: &Expr) -> Result<Expr> {
    const HALF: i64 = i64::MAX / 2;
    let sum = function::operator("+", Some(limit.clone()), offset.clone())?;
    let may_be_large = |count: &&Expr| !matches!(count, Expr::Const { value: Value::Int8(..HALF), .. });
    let is_small =
        |count: &Expr| function::operator("<", Some(count.clone()), Expr::constant(Value::Int8(HALF), DataType::INT8));
    [limit, offset].into_iter().filter(may_be_large).try_fold(sum, |sum, count| {
        Ok(Expr::Case { branches: vec![(is_small(count)?, sum)], otherwise: None, ty: DataType::INT8 })
    })
}

/// Tells the nodes below, as far as each row of theirs is a row of the limit's.
fn reach(plan: &mut Plan, most: &Expr, arrange: Arrange) {
    if let Plan::Sort { input, keys, .. } = plan
        && (in_order(input, keys, arrange) || sort_before_subqueries(input, keys))
    {
        *plan = std::mem::take(input);
    }
    match plan {
        Plan::Apply { kind: ApplyKind::Join { .. }, .. } => {}
        Plan::Project { input, .. } | Plan::Sequence { input, .. } | Plan::Apply { input, .. } => {
            reach(input, most, arrange)
        }
        Plan::Sort { limit, .. } => *limit = Some(most.clone()),
        Plan::Window { input, calls } => {
            reach_through_window(input, calls, most, arrange);
        }
        Plan::Lock { input, limit, .. } => {
            *limit = Some(most.clone());
            // A lock may drop rows, so its sort keeps them all. But subqueries need run only for those that it asks for.
            if let Plan::Sort { input: unsorted, keys, limit: None } = &mut **input
                && sort_before_subqueries(unsorted, keys)
            {
                **input = std::mem::take(unsorted);
            }
        }
        Plan::Scan(scan) if matches!(scan.access, Access::Range { .. }) && scan.limit.is_none() => {
            scan.limit = Some(most.clone())
        }
        _ => {}
    }
}

/// Limits the input of a window to the rows on which its first `most` values depend.
fn reach_through_window(input: &mut Plan, calls: &[WindowCall], most: &Expr, arrange: Arrange) -> Option<()> {
    let ahead: Vec<Lookahead> = calls.iter().map(WindowCall::lookahead).collect::<Option<_>>()?;
    let most = match ahead.iter().map(|ahead| ahead.rows).max()? {
        0 => most.clone(),
        rows => sum(most, &Expr::constant(Value::Int8(rows.into()), DataType::INT8)).ok()?,
    };
    if most.is_volatile() {
        return None;
    }
    let ties = if ahead.iter().any(|ahead| ahead.peers) { calls[0].sort_keys() } else { Vec::new() };
    let mut rows = Box::new(std::mem::take(input));
    if ties.is_empty() {
        reach(&mut rows, &most, arrange);
    }
    *input = Plan::Limit { input: rows, limit: Some(most.fold()), offset: None, ties };
    Some(())
}

/// Puts a sort below the correlated subqueries of a select list, if there are any that its keys do not depend on.
fn sort_before_subqueries(plan: &mut Plan, keys: &[SortKey]) -> bool {
    let (columns, is_correlated, input) = match plan {
        Plan::Project { input, expressions } => (expressions.clone(), false, input),
        Plan::Apply { kind: ApplyKind::Join { .. }, .. } => return false,
        Plan::Apply { input, subplan, .. } => (input.columns(), subplan.refers_to_outer(1), input),
        _ => return false,
    };
    let Some(keys) = keys_below(keys, &columns) else { return false };
    if sort_before_subqueries(input, &keys) {
        return true;
    }
    if is_correlated {
        **input = Plan::Sort { input: Box::new(std::mem::take(input)), keys, limit: None };
    }
    is_correlated
}

fn sorted(mut input: Plan, keys: Vec<SortKey>, arrange: Arrange) -> Plan {
    if in_order(&mut input, &keys, arrange) {
        return input;
    }
    match (keys_before_calls(&input, &keys), &mut input) {
        (
            Some(keys),
            Plan::Project { input: below, .. }
            | Plan::Filter { input: below, .. }
            | Plan::Sequence { input: below, .. },
        ) => {
            **below = sorted(std::mem::take(below), keys, arrange);
            input
        }
        _ => Plan::Sort { input: Box::new(input), keys, limit: None },
    }
}

/// The keys in terms of the input of `plan`, if it makes calls with effects that the keys do not depend on. Sorting first makes
/// `WHERE pg_try_advisory_lock … ORDER BY … LIMIT 1` take one lock.
fn keys_before_calls(plan: &Plan, keys: &[SortKey]) -> Option<Vec<SortKey>> {
    let may_fail = || !keys.iter().all(|key| cannot_fail(&key.expr));
    let columns = match plan {
        _ if !has_effects(plan) => return None,
        Plan::Project { expressions, .. } => expressions.clone(),
        // A filter may keep away rows for which a key fails. That is risked only to spare it locks.
        Plan::Filter { input, .. } if may_fail() && !input.any(&|node| matches!(node, Plan::Sequence { .. })) => {
            return None;
        }
        Plan::Filter { input, .. } | Plan::Sequence { input, .. } => input.columns(),
        _ => return None,
    };
    keys_below(keys, &columns)
}

/// Returns the keys in terms of what `columns` are computed from, unless they need another column or a volatile one, or grow too much.
pub(super) fn keys_below(keys: &[SortKey], columns: &[Expr]) -> Option<Vec<SortKey>> {
    let below = |key: &SortKey| {
        let is_known = |slot: usize| columns.get(slot).is_some_and(|column| !column.is_volatile());
        let (mut key, mut size) = (key.expr.columns().into_iter().all(is_known).then(|| key.clone())?, 0);
        key.expr.walk_mut(&mut |part| {
            if let Expr::Column { slot, .. } = *part {
                *part = columns[slot].clone();
                part.walk(&mut |_| size += 1);
            }
        });
        (size <= GROWTH_MAX).then_some(key)
    };
    keys.iter().map(below).collect()
}

fn has_effects(plan: &Plan) -> bool {
    match plan {
        // Numbers that are drawn below a sort belong to another order.
        Plan::Sequence { calls, .. } => calls.iter().all(|call| call.function != SequenceFunction::NextValue),
        Plan::Project { input, expressions } => expressions.iter().any(Expr::calls_routine) || has_effects(input),
        Plan::Filter { input, .. } => has_effects(input),
        _ => false,
    }
}

/// Whether the rows come in this order, or do after `arrange` has changed the scan.
pub(super) fn in_order(input: &mut Plan, keys: &[SortKey], arrange: Arrange) -> bool {
    match input {
        Plan::Project { input, expressions } => {
            keys_below(keys, expressions).is_some_and(|below| in_order(input, &below, arrange))
        }
        Plan::Scan(scan) => arrange(scan, keys),
        // Another index for the outer side is a matter of cost (`first_rows`).
        Plan::LookupJoin(join) => are_of(&join.input, keys) && in_order(&mut join.input, keys, scan_in_order),
        Plan::Apply { input, .. } => are_of(input, keys) && in_order(input, keys, arrange),
        Plan::Filter { input, .. } if matches!(**input, Plan::Apply { .. }) => in_order(input, keys, arrange),
        // What is below these is not turned round: they rely on its order.
        other => order::is_sorted_by(other, keys),
    }
}

/// Whether the keys look only at the first columns of a row, which are those of `input`.
fn are_of(input: &Plan, keys: &[SortKey]) -> bool {
    let width = input.width();
    keys.iter().all(|key| key.expr.columns().iter().all(|slot| *slot < width))
}

/// As [`scan_in_order`], but a scan of the whole table may take another index. That pays where only the first rows are wanted.
pub(super) fn order_by_index(scan: &mut Scan, keys: &[SortKey]) -> bool {
    if scan.index != 0 || !scan.access.is_whole() {
        return scan_in_order(scan, keys);
    }
    for index in 0..scan.layouts.len() {
        if scan.lists_all_rows(index) {
            scan.index = index;
            if scan_in_order(scan, keys) {
                return true;
            }
        }
    }
    scan.index = 0;
    false
}

/// Whether the rows come in this order, or do after turning the scan round.
fn scan_in_order(scan: &mut Scan, keys: &[SortKey]) -> bool {
    let Access::Range { prefix, .. } = &scan.access else { return false };
    if scan.table().indexes[scan.index].hidden_row_id {
        return false;
    }
    let columns = &scan.layouts[scan.index].columns()[prefix.len()..];
    if keys.len() > columns.len() {
        return false;
    }
    let mut reverse = None;
    for (key, ordered) in keys.iter().zip(columns) {
        let slot = match column(&key.expr) {
            Some((slot, _)) if slot < scan.columns.len() => scan.columns[slot],
            _ => return false,
        };
        let backward = key.descending != ordered.descending;
        let nullable = !scan.relation.columns()[slot].not_null;
        // Turned round, NULLs stand at the other end.
        let nulls_fit = (key.nulls_first != ordered.nulls_first) == backward;
        if slot != ordered.slot || *reverse.get_or_insert(backward) != backward || (nullable && !nulls_fit) {
            return false;
        }
    }
    scan.reverse = reverse.unwrap_or(scan.reverse);
    true
}
