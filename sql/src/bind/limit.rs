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
    plan::{ApplyKind, Plan},
    types::{DataType, Value, convert::CastContext},
};

/// Puts these clauses of `query` on top of `plan`.
pub(super) fn limited(
    binder: &Binder<'_>,
    mut plan: Plan,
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
        return Ok(Plan::Limit { input: Box::new(plan), limit, offset });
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
        subplan: Box::new(Plan::Limit { input: Box::new(plan), limit, offset }),
        kind: ApplyKind::Join { left: false, on: None },
    };
    Ok(Plan::Project { expressions: joined.columns().split_off(width), input: Box::new(joined) })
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
        Some(fetch) if fetch.with_ties || fetch.percent => Err(SqlError::unsupported("FETCH … WITH TIES")),
        Some(ast::Fetch { quantity: None, .. }) => Ok((Some(Expr::constant(Value::Int8(1), DataType::INT8)), offset)),
        Some(fetch) => Ok((bind(fetch.quantity.as_ref(), "LIMIT")?, offset)),
    }
}
