//! Plans that compare values of types which have no order: `json` first of all.

use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, aggregate::SortKey, function::resolve_operator},
    plan::{Plan, Statement, Tree},
    types::DataType,
};

/// 42883 where rows are made distinct or sorted by what has no operator for it. The keys of GROUP BY are checked where they are
/// bound: a plan does not tell them from the columns that they determine, which need no operator.
pub(super) fn check(statement: &Statement) -> Result<()> {
    match statement {
        Statement::Query(plan) => check_plan(plan),
        Statement::Change(change) => check_plan(change.source()),
        Statement::Explain { statement, .. } => check(statement),
    }
}

fn check_plan(plan: &Plan) -> Result<()> {
    match plan {
        Plan::Aggregate { aggregates, .. } => {
            for call in aggregates {
                if call.distinct {
                    call.args.iter().try_for_each(|arg| equality(arg.ty()))?;
                }
                order(&call.order_by)?;
            }
        }
        Plan::Distinct { input, on: None, .. } => input.types().into_iter().try_for_each(equality)?,
        Plan::Distinct { on: Some(on), .. } => on.iter().map(Expr::ty).try_for_each(equality)?,
        Plan::SetOperation { all: false, left, .. } => left.types().into_iter().try_for_each(equality)?,
        Plan::Sort { keys, .. } => order(keys)?,
        _ => {}
    }
    let mut result = Ok(());
    plan.for_each_child(&mut |child, _| {
        if result.is_ok() {
            result = check_plan(child);
        }
    });
    result
}

fn order(keys: &[SortKey]) -> Result<()> {
    keys.iter().try_for_each(|key| {
        has_operator("<", key.expr.ty(), "an ordering")
            .map_err(|error| error.hint("Use an explicit ordering operator or modify the query."))
    })
}

/// 42883 unless values of the type can be told apart.
pub(super) fn equality(ty: DataType) -> Result<()> {
    has_operator("=", ty, "an equality")
}

fn has_operator(name: &str, ty: DataType, what: &str) -> Result<()> {
    let lacks = matches!(ty.element().unwrap_or(ty), DataType::JSON | DataType::JSONPATH | DataType::REFCURSOR);
    if lacks && (ty.is_array() || resolve_operator(name, Some(ty), ty).is_err()) {
        let message = format!("could not identify {what} operator for type {ty}");
        return Err(SqlError::new(SqlState::UNDEFINED_FUNCTION, message));
    }
    Ok(())
}
