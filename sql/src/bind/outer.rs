//! Aggregates of an outer query within a subquery: `SELECT (SELECT max(t.a)) FROM t`. An aggregate belongs to the nearest query whose
//! columns it looks at. The subquery leaves the call with the binder and refers to its value as to a column of that query, which
//! takes the call over when the subquery is bound.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    collect::{Marker, is_beyond_rows},
    expr::ExprBinder,
    grouping::exprs_of,
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, aggregate::AggregateCall},
    plan::Plan,
};

/// Returns how many levels up the query is that the call belongs to; `None`: it is this one.
pub(super) fn level(expressions: &ExprBinder<'_>, call: &mut AggregateCall) -> Result<Option<usize>> {
    let (mut depths, mut has_columns) = (BTreeSet::new(), false);
    for expr in exprs_of(call) {
        expressions.collected.note_levels(expr, &mut depths);
        has_columns |= !expr.columns().is_empty();
    }
    match depths.first() {
        None | Some(0) => Ok(None),
        Some(_) if has_columns => {
            Err(SqlError::unsupported("a subquery, or a call such as nextval, within an aggregate of an outer query"))
        }
        Some(depth) => Ok(Some(*depth)),
    }
}

/// Leaves the call for the query `levels` up, and returns what stands for its value.
pub(super) fn hand_up(expressions: &ExprBinder<'_>, mut call: AggregateCall, levels: usize) -> Result<Expr> {
    let mut is_nested = false;
    for expr in exprs_of(&mut call) {
        *expr = expr.clone().transform(&mut |part| match part {
            Expr::Outer { depth, slot, ty } if depth == levels => {
                is_nested |= is_beyond_rows(slot);
                Expr::Column { slot, ty }
            }
            Expr::Outer { depth, slot, ty } => Expr::Outer { depth: depth - levels, slot, ty },
            other => other,
        });
    }
    if is_nested {
        return Err(SqlError::new(SqlState::GROUPING_ERROR, "aggregate function calls cannot be nested"));
    }
    let mut calls = expressions.binder.outer_aggregates.borrow_mut();
    let value = Expr::Outer { depth: levels, slot: Marker::Outer(calls.len()).slot(), ty: call.ty };
    calls.push(call);
    Ok(value)
}

/// Takes over the calls that the plan of a subquery has left for the query at hand.
pub(super) fn take_over(expressions: &mut ExprBinder<'_>, plan: &mut Plan) -> Result<()> {
    if expressions.binder.outer_aggregates.borrow().is_empty() {
        return Ok(());
    }
    let mut slots = BTreeMap::new();
    for slot in plan.outer_columns() {
        if let Some(Marker::Outer(index)) = Marker::of(slot) {
            let call = expressions.binder.outer_aggregates.borrow()[index].clone();
            slots.extend(expressions.aggregated(call)?.columns().first().map(|marker| (slot, *marker)));
        }
    }
    plan.rewrite_outer(&mut |depth, slot| (depth, slots.get(&slot).filter(|_| depth == 1).map_or(slot, |new| *new)));
    Ok(())
}
