//! Aggregates that are computed from others: the ranks of a hypothetical row.

use sqlparser::ast;

use super::{
    call::plain_args,
    expr::{Clause, ExprBinder},
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{
        Expr,
        aggregate::{self, SortKey},
        cast, function,
    },
    types::{DataType, Value, convert::CastContext},
};

pub(super) const RANKS: [&str; 4] = ["rank", "dense_rank", "percent_rank", "cume_dist"];

/// Binds `rank(x) WITHIN GROUP (ORDER BY y)` and its kin, as counts of the rows that would come before `x`.
pub(super) fn hypothetical_rank(expressions: &mut ExprBinder<'_>, call: &ast::Function, name: &str) -> Result<Expr> {
    let values = expressions.within(Clause::Aggregate, |this| {
        plain_args(call)?.into_iter().map(|arg| this.expr(arg)).collect::<Result<Vec<_>>>()
    })?;
    let keys = expressions.within(Clause::Aggregate, |this| this.sort_keys(&call.within_group))?;
    let filter = call
        .filter
        .as_ref()
        .map(|filter| expressions.within(Clause::Aggregate, |this| this.condition(filter)))
        .transpose()?;
    if values.len() != keys.len() {
        let message = format!("function {name} takes as many direct arguments as ordering columns");
        return Err(SqlError::new(SqlState::UNDEFINED_FUNCTION, message));
    }
    expressions.collected.direct_args.extend(values.iter().cloned());
    let mut branches = Vec::new();
    for (key, value) in keys.iter().zip(values) {
        branches.push(comes_before(key, value)?);
    }
    let is_before =
        Expr::Case { branches, otherwise: Some(Box::new(Expr::boolean(name == "cume_dist"))), ty: DataType::BOOL };
    let mut count = |condition: Expr| {
        let distinct = name == "dense_rank";
        let args = Vec::from_iter(distinct.then(|| Expr::row(keys.iter().map(|key| key.expr.clone()).collect())));
        let filter = Some(Expr::And(filter.iter().cloned().chain([condition]).collect()));
        let mut call = aggregate::AggregateCall { distinct, filter, ..aggregate::resolve("count", None, args)? };
        match super::outer::level(expressions, &mut call)? {
            Some(_) => Err(SqlError::unsupported("a rank of an outer query within a subquery")),
            None => expressions.aggregated(call),
        }
    };
    let one = || Expr::constant(Value::Int8(1), DataType::INT8);
    let plus_one = |count| function::operator("+", Some(count), one());
    let (part, whole) = match name {
        "percent_rank" => {
            (count(is_before)?, function::call("greatest", None, vec![count(Expr::boolean(true))?, one()])?)
        }
        "cume_dist" => (plus_one(count(is_before)?)?, plus_one(count(Expr::boolean(true))?)?),
        _ => return plus_one(count(is_before)?),
    };
    function::operator("/", Some(cast::coerce(part, DataType::FLOAT8, -1, CastContext::Implicit)?), whole)
}

/// Returns the branch of a CASE that tells whether a row comes before `value`, unless they are equal in this key.
fn comes_before(key: &SortKey, value: Expr) -> Result<(Expr, Expr)> {
    let differs = function::distinct_from(key.expr.clone(), value.clone(), false)?;
    let by_value = function::operator(if key.descending { ">" } else { "<" }, Some(key.expr.clone()), value)?;
    let by_null = super::build::negate(Expr::IsNull(Box::new(key.expr.clone())), !key.nulls_first);
    Ok((differs, Expr::Coalesce { args: vec![by_value, by_null], ty: DataType::BOOL }))
}
