//! TABLESAMPLE: a filter on the scan. Both methods choose row by row, since there are no pages that SYSTEM could leave out.

use sqlparser::ast;

use super::{
    Binder,
    expr::{Clause, ExprBinder},
    from::{Item, Surroundings},
    scope::{Names, Scope},
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, cast, functions::internal},
    plan::Plan,
    types::{DataType, convert::CastContext},
};

/// The parts of the clause.
pub(super) struct Sample<'s> {
    pub method: &'static str,
    pub percent: &'s ast::Expr,
    /// REPEATABLE.
    pub seed: Option<ast::Expr>,
}

impl Sample<'_> {
    /// 42704 for an unknown method, 0A000 for what the parser knows from other dialects.
    pub fn of(clause: &ast::TableSampleKind) -> Result<Sample<'_>> {
        let (ast::TableSampleKind::BeforeTableAlias(sample) | ast::TableSampleKind::AfterTableAlias(sample)) = clause;
        let method = match sample.name {
            Some(ast::TableSampleMethod::Bernoulli) => "bernoulli",
            Some(ast::TableSampleMethod::System) => "system",
            _ => {
                return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, "tablesample method does not exist")
                    .hint("There are SYSTEM and BERNOULLI."));
            }
        };
        match (&sample.quantity, &sample.offset) {
            (Some(ast::TableSampleQuantity { parenthesized: true, value, unit: None }), None) => {
                let seed = sample.seed.as_ref().map(|seed| ast::Expr::Value(seed.value.clone()));
                Ok(Sample { method, percent: value, seed })
            }
            _ => Err(SqlError::unsupported("this form of TABLESAMPLE")),
        }
    }
}

/// Keeps a sample of the rows of a table, whose scan gives their keys.
pub(super) fn sampled(
    binder: &Binder<'_>,
    item: Item,
    clause: &ast::TableSampleKind,
    around: Surroundings<'_>,
) -> Result<Item> {
    let Sample { percent, seed, .. } = Sample::of(clause)?;
    let (Plan::Scan(_), Some((slot, _))) = (&item.plan, item.scope.tables.first().and_then(|table| table.key)) else {
        let message = "TABLESAMPLE clause can only be applied to tables and materialized views";
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    };
    let names = Names { scope: &Scope::default(), up: around.up };
    let mut expressions = ExprBinder::new(binder, names, around.ctes.clone(), Clause::Where);
    let mut bind = |syntax: &ast::Expr| {
        let expr = expressions.expr(syntax)?;
        if expr.is_volatile() {
            // It would be drawn anew for each row.
            return Err(SqlError::unsupported("a volatile argument of TABLESAMPLE"));
        }
        cast::coerce(expr, DataType::FLOAT8, -1, CastContext::Assignment)
    };
    let (percent, seed) = (bind(percent)?, seed.as_ref().map(bind).transpose()?);
    let mut predicate = internal::is_sampled(percent, seed, Expr::Column { slot, ty: DataType::BYTEA })?;
    let input = Box::new(expressions.collected.attach(item.plan, &mut [&mut predicate])?);
    Ok(Item { plan: Plan::Filter { input, predicate }, scope: item.scope })
}
