//! Expressions that are given as text and evaluated outside of a statement's plan: checks, defaults, and `USING` of a new type.

use std::sync::Arc;

use super::{
    Binder,
    collect::Collected,
    expr::{Clause, ExprBinder},
    scope::{Names, Scope},
};
use crate::{
    catalog::{CatalogView, Relation},
    error::{Result, SqlError},
    expr::{Expr, cast},
    parse,
    plan::Plan,
    types::{DataType, Row, convert::CastContext},
};

/// An expression over the columns of a relation, or over none, that may draw from sequences.
pub struct RowExpression {
    expr: Expr,
    /// Its calls of `nextval` and their kin.
    collected: Collected,
    /// Of the columns.
    types: Vec<DataType>,
    clause: Clause,
}

impl RowExpression {
    /// Binds a text and converts it to `target` (type and modifier) as an assignment does; without one it is a condition.
    /// No parameters, aggregates or subqueries.
    pub fn bind(
        text: &str,
        relation: Option<&Arc<Relation>>,
        target: Option<(DataType, i32)>,
        catalog: &dyn CatalogView,
    ) -> Result<RowExpression> {
        let syntax = parse::parse_expression(text)?;
        let binder = Binder::new(catalog, text, Vec::new());
        let scope = relation.map(|relation| Scope::of_relation(relation, None, None)).unwrap_or_default();
        let clause = if relation.is_some() { Clause::Check } else { Clause::Default };
        let mut expressions = ExprBinder::new(&binder, Names { scope: &scope, up: None }, None, clause);
        let expr = expressions.expr(&syntax)?;
        let mut collected = Collected::default();
        std::mem::swap(&mut collected.sequences, &mut expressions.collected.sequences);
        if !expressions.collected.is_empty() {
            return Err(refused(clause));
        }
        let mut expr = match target {
            Some((ty, typmod)) => cast::coerce(expr, ty, typmod, CastContext::Assignment)?,
            None => binder.boolean(expr, clause.name())?,
        };
        let arguments = collected.sequences.iter_mut().flat_map(|call| &mut call.args);
        arguments.chain([&mut expr]).try_for_each(|part| binder.read_all(part))?;
        let types = relation.iter().flat_map(|relation| relation.columns()).map(|column| column.ty).collect();
        Ok(RowExpression { expr, collected, types, clause })
    }

    /// The expression, if it can be evaluated without a plan.
    pub fn plain(&self) -> Option<&Expr> {
        self.collected.is_empty().then_some(&self.expr)
    }

    /// A plan that gives one value for each of these rows, in their order.
    pub fn plan(&self, rows: &[Row]) -> Result<Plan> {
        let constants =
            |row: &Row| row.iter().zip(&self.types).map(|(value, ty)| Expr::constant(value.clone(), *ty)).collect();
        let values = Plan::Values { rows: rows.iter().map(constants).collect(), types: self.types.clone() };
        let mut expr = self.expr.clone();
        let input = Box::new(self.collected.clone().attach(values, &mut [&mut expr])?);
        Ok(Plan::Project { input, expressions: vec![expr] })
    }
}

/// As [`RowExpression::bind`], for places where a call of a sequence is 0A000.
pub fn bind_expression(
    text: &str,
    relation: Option<&Arc<Relation>>,
    target: Option<(DataType, i32)>,
    catalog: &dyn CatalogView,
) -> Result<Expr> {
    let bound = RowExpression::bind(text, relation, target, catalog)?;
    if bound.collected.is_empty() { Ok(bound.expr) } else { Err(refused(bound.clause)) }
}

fn refused(clause: Clause) -> SqlError {
    SqlError::unsupported(format!("this kind of expression in {}", clause.name()))
}
