//! LIMIT, OFFSET and FETCH.

use sqlparser::ast;

use super::{
    Binder,
    expr::{Clause, ExprBinder},
    from::Ctes,
    scope::{Names, Scope},
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, cast},
    plan::{ApplyKind, Plan, SortKey},
    types::{DataType, Value, convert::CastContext},
};

/// Puts these clauses of `query` on top of `plan`, which is sorted by `ties` if it is WITH TIES.
pub(super) fn limited(
    binder: &Binder<'_>,
    mut plan: Plan,
    ties: Vec<SortKey>,
    query: &ast::Query,
    up: Option<&Names<'_>>,
    ctes: &Ctes,
) -> Result<Plan> {
    let scope = Scope::default();
    let mut expressions = ExprBinder::new(binder, Names { scope: &scope, up }, ctes.clone(), Clause::Limit);
    let (mut limit, mut offset) = counts(&mut expressions, query)?;
    if limit.is_none() && offset.is_none() {
        return Ok(plan);
    }
    if expressions.collected.is_empty() {
        return Ok(Plan::Limit { input: Box::new(plan), limit, offset, ties });
    }
    // The counts are computed in a row of their own, for which the query runs as a lateral one.
    let mut counts: Vec<&mut Expr> = limit.iter_mut().chain(&mut offset).collect();
    let input = Box::new(expressions.collected.attach(Plan::one_row(), &mut counts)?);
    let row = counts.iter().map(|count| Expr::clone(count)).collect();
    for (slot, count) in counts.iter_mut().enumerate() {
        **count = Expr::Outer { depth: 1, slot, ty: DataType::INT8 };
    }
    let width = counts.len();
    plan.rewrite_outer(&mut |depth, slot| (depth + 1, slot));
    let joined = Plan::Apply {
        input: Box::new(Plan::Project { input, expressions: row }),
        subplan: Box::new(Plan::Limit { input: Box::new(plan), limit, offset, ties }),
        kind: ApplyKind::Join { left: false, on: None },
    };
    Ok(Plan::Project { expressions: joined.columns().split_off(width), input: Box::new(joined) })
}

/// Returns the keys in which rows tie with the last one: those of ORDER BY if the query has WITH TIES, else none.
pub(super) fn ties(query: &ast::Query, keys: &[SortKey]) -> Result<Vec<SortKey>> {
    let Some(fetch) = query.fetch.as_ref().filter(|fetch| fetch.with_ties) else { return Ok(Vec::new()) };
    if query.order_by.is_none() {
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, "WITH TIES cannot be specified without ORDER BY clause"));
    }
    if matches!(&fetch.quantity, Some(ast::Expr::Value(count)) if count.value == ast::Value::Null) {
        return Err(SqlError::new(SqlState("2201W"), "row count cannot be null in FETCH FIRST ... WITH TIES clause"));
    }
    if !query.locks.is_empty() {
        // Nobody knows beforehand how many rows are to be locked.
        return Err(SqlError::unsupported("WITH TIES together with a locking clause"));
    }
    if keys.is_empty() {
        return Err(SqlError::unsupported("WITH TIES together with DISTINCT ON and a set-returning function"));
    }
    Ok(keys.to_vec())
}

/// The limit and the offset.
fn counts(expressions: &mut ExprBinder<'_>, query: &ast::Query) -> Result<(Option<Expr>, Option<Expr>)> {
    let mut bind = |syntax: Option<&ast::Expr>, what: &str| -> Result<Option<Expr>> {
        let is_all = |syntax: &ast::Expr| matches!(syntax, ast::Expr::Identifier(ident) if ident.value.eq_ignore_ascii_case("all"));
        let Some(syntax) = syntax.filter(|syntax| !is_all(syntax)) else { return Ok(None) };
        let expr = expressions.expr(syntax)?;
        if !cast::can_cast(expr.ty(), DataType::INT8, CastContext::Assignment) && expr.ty() != DataType::UNKNOWN {
            let message = format!("argument of {what} must be type bigint, not type {}", expr.ty());
            return Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message));
        }
        Ok(Some(cast::coerce(expr, DataType::INT8, -1, CastContext::Assignment)?))
    };
    let (limit, offset) = match &query.limit_clause {
        None => (None, None),
        Some(ast::LimitClause::LimitOffset { limit, offset, limit_by }) if limit_by.is_empty() => {
            (bind(limit.as_ref(), "LIMIT")?, bind(offset.as_ref().map(|offset| &offset.value), "OFFSET")?)
        }
        Some(_) => {
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, "LIMIT #,# syntax is not supported")
                .hint("Use separate LIMIT and OFFSET clauses."));
        }
    };
    match &query.fetch {
        None => Ok((limit, offset)),
        Some(fetch) if fetch.percent => {
            Err(SqlError::new(SqlState::SYNTAX_ERROR, "syntax error at or near \"PERCENT\""))
        }
        Some(_) if limit.is_some() => Err(SqlError::new(SqlState::SYNTAX_ERROR, "multiple LIMIT clauses not allowed")),
        Some(ast::Fetch { quantity: None, .. }) => Ok((Some(Expr::constant(Value::Int8(1), DataType::INT8)), offset)),
        Some(fetch) => Ok((bind(fetch.quantity.as_ref(), "LIMIT")?, offset)),
    }
}
