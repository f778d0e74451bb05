//! A join whose sides both come in the order of its keys merges them, where that costs less than hashing. No side is sorted for that,
//! unless `enable_hashjoin` is off.

use super::{
    Methods,
    access::{column, comparable},
    cost,
    estimate::Estimate,
    for_each_join,
    order::{self, Ordered},
};
use crate::{
    error::Result,
    expr::Expr,
    plan::{Join, JoinKind, Plan, SortKey},
};

pub(super) fn apply(plan: Plan, methods: Methods) -> Result<Plan> {
    for_each_join(plan, &mut |join, sides, _| {
        let is_possible = matches!(join.kind, JoinKind::Inner | JoinKind::Left | JoinKind::Semi | JoinKind::Anti)
            && !join.keys.is_empty()
            && !join.on.as_ref().is_some_and(Expr::is_volatile);
        if methods.merge_join && is_possible && (!methods.hash_join || is_cheaper(join, sides)) {
            merge_in_order(join, methods);
            if !join.is_merge() && !methods.hash_join {
                merge_sorted(join);
            }
        }
    })
}

/// A hash join wins by its filter of keys, which keeps most rows of the greater side at their leaders where few find a partner.
fn is_cheaper(join: &Join, [left, right]: [&Estimate; 2]) -> bool {
    if !left.is_informed || !right.is_informed {
        return false;
    }
    let holds_left = left.rows < right.rows;
    let (held, streaming) = if holds_left { (left, right) } else { (right, left) };
    let is_filtered = holds_left || matches!(join.kind, JoinKind::Inner | JoinKind::Semi);
    let passing = join.keys.iter().filter(|_| is_filtered).filter_map(|(a, b)| {
        let (own, other) = if holds_left { (a, b) } else { (b, a) };
        let keys = held.column(own).map_or(held.rows, |own| own.distinct().min(held.rows));
        Some(keys / streaming.column(other)?.distinct())
    });
    let passed = streaming.rows * passing.fold(1.0, f64::min);
    let hashing = cost::hash_join(held.rows, passed, 0.0) + passed * cost::SHIP;
    cost::merge_join(left.rows, right.rows) + streaming.rows * cost::SHIP < hashing
}

/// Makes it a merge join if its sides have a common order, perhaps through other indexes.
fn merge_in_order(join: &mut Join, methods: Methods) {
    let (lefts, rights) = (orders(&join.left, methods), orders(&join.right, methods));
    let mut pairs = lefts.iter().flat_map(|left| rights.iter().map(move |right| (left, right)));
    let found = pairs.find_map(|(left, right)| Some((keys_in_order(&join.keys, &left.1, &right.1)?, left, right)));
    let Some((keys, (left_index, order), (right_index, _))) = found else { return };
    join.merged = order.iter().take(keys.len()).map(|key| key.descending).collect();
    join.keys = keys;
    for (side, index) in [(&mut join.left, left_index), (&mut join.right, right_index)] {
        if let (Plan::Scan(scan), Some(index)) = (side, index) {
            scan.index = *index;
        }
    }
}

/// Returns the order that a side has, and for a whole table those of the indexes that have all its columns.
fn orders(side: &Plan, methods: Methods) -> Vec<(Option<usize>, Vec<Ordered>)> {
    let mut orders = vec![(None, order::of(side))];
    if let Plan::Scan(scan) = side
        && scan.index == 0
        && scan.access.is_whole()
        && methods.index_scan
    {
        let covering =
            (1..scan.layouts.len()).filter(|index| scan.lists_all_rows(*index) && scan.is_covered_by(*index));
        orders.extend(covering.map(|index| (Some(index), order::of_index(scan, index))));
    }
    orders
}

/// Returns all keys, in the order that both sides have. With only some of them a group might hold a large part of a table.
fn keys_in_order(keys: &[(Expr, Expr)], left: &[Ordered], right: &[Ordered]) -> Option<Vec<(Expr, Expr)>> {
    let mut rest: Vec<&(Expr, Expr)> = keys.iter().collect();
    let next = |position: usize| {
        let (left, right) = left.get(position).zip(right.get(position))?;
        let fits = |(a, b): &&(Expr, Expr)| {
            column(a).zip(column(b)).is_some_and(|((a, a_type), (b, b_type))| {
                left.slots.contains(&a) && right.slots.contains(&b) && comparable(a_type, b_type)
            })
        };
        let found = rest.iter().position(fits).filter(|_| left.descending == right.descending)?;
        Some(rest.swap_remove(found).clone())
    };
    (0..keys.len()).map(next).collect()
}

/// Sorts both sides. `limits` removes a sort that is not needed.
fn merge_sorted(join: &mut Join) {
    let (lefts, rights): (Vec<Expr>, Vec<Expr>) = join.keys.iter().cloned().unzip();
    for (side, keys) in [(&mut join.left, lefts), (&mut join.right, rights)] {
        let keys = keys.into_iter().map(|expr| SortKey { expr, descending: false, nulls_first: false }).collect();
        *side = Plan::Sort { input: Box::new(std::mem::take(side)), keys, limit: None };
    }
    join.merged = vec![false; join.keys.len()];
}
