//! `WHERE row_number <= n` over a window without partitions is a LIMIT, as in the pages that some ORMs and ported programs write.
//! PostgreSQL calls this a run condition. The filter stays.

use super::access::{bound_of, cannot_fail, column};
use crate::{
    error::Result,
    expr::{Expr, function, predicates::parts},
    plan::{Plan, Tree, WindowCall, WindowFunction},
    types::{DataType, Value},
};

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    plan.bottom_up(&mut |mut plan| {
        if let Plan::Filter { input, predicate } = &mut plan
            && let Some(last) = parts(predicate).iter().find_map(|condition| last_number(condition, input))
        {
            let window = Box::new(std::mem::take(&mut **input));
            **input = Plan::Limit { input: window, limit: Some(as_count(last)?), offset: None, ties: Vec::new() };
        }
        Ok(plan)
    })
}

/// Returns the number of a row of `window` behind which none meets the condition.
fn last_number<'e>(condition: &'e Expr, window: &Plan) -> Option<&'e Expr> {
    let Plan::Window { input, calls } = window else { return None };
    let ((slot, _), "<" | "<=" | "=", last) = bound_of(condition, column)? else { return None };
    let WindowCall { function, partition_by, .. } = calls.get(slot.checked_sub(input.width())?)?;
    let is_integer = matches!(last.ty(), DataType::INT2 | DataType::INT4 | DataType::INT8);
    let counts_all = matches!(function, WindowFunction::RowNumber) && partition_by.is_empty();
    (counts_all && is_integer && cannot_fail(last)).then_some(last)
}

/// LIMIT takes NULL for all rows, and refuses what is negative.
fn as_count(last: &Expr) -> Result<Expr> {
    let zero = Expr::constant(Value::Int8(0), DataType::INT8);
    let last = Expr::Cast { expr: Box::new(last.clone()), to: DataType::INT8, typmod: -1, explicit: false };
    let branches = vec![(function::operator(">", Some(last.clone()), zero.clone())?, last)];
    Ok(Expr::Case { branches, otherwise: Some(Box::new(zero)), ty: DataType::INT8 }.fold())
}
