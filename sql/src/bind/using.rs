//! The columns that `USING` and `NATURAL` merge.

use super::{
    build::{common, compare},
    scope::{Scope, ScopeColumn},
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, cast, predicates::conjunction},
    plan::JoinKind,
    types::convert::CastContext,
};

/// Returns the names that both sides have. The first `left_columns` of the scope are those of the left one.
pub(super) fn natural_names(scope: &Scope, left_columns: usize) -> Vec<String> {
    let (left, right) = scope.columns.split_at(left_columns);
    left.iter()
        .filter(|column| !column.hidden && right.iter().any(|other| !other.hidden && other.name == column.name))
        .map(|column| column.name.clone())
        .collect()
}

/// USING: the condition, and one column in place of each pair, in front of all others.
pub(super) fn merge(scope: &mut Scope, left_columns: usize, names: &[String], kind: JoinKind) -> Result<Option<Expr>> {
    let mut merged = Vec::new();
    let mut tests = Vec::new();
    for name in names {
        let left = one_column(&scope.columns[..left_columns], name, "left")?;
        let right = left_columns + one_column(&scope.columns[left_columns..], name, "right")?;
        let (a, b) = (scope.columns[left].clone(), scope.columns[right].clone());
        tests.push(compare("=", a.expr.clone(), b.expr.clone())?);
        let ty = common("JOIN/USING", &[a.expr.ty(), b.expr.ty()])?;
        let converted = |side: &ScopeColumn| cast::coerce(side.expr.clone(), ty, -1, CastContext::Implicit);
        // Where both sides have the value, it is taken from one that has the type already.
        let from = if kind == JoinKind::Right || kind == JoinKind::Inner && a.expr.ty() != ty { &b } else { &a };
        let expr = match kind {
            JoinKind::Full => Expr::Coalesce { args: vec![converted(&a)?, converted(&b)?], ty },
            _ if from.expr.ty() == ty => from.expr.clone(),
            _ => converted(from)?,
        };
        let typmod = if (a.expr.ty(), a.typmod) == (b.expr.ty(), b.typmod) { a.typmod } else { -1 };
        let (origin, domain) = (from.origin, a.domain.filter(|_| a.domain == b.domain));
        merged.push(ScopeColumn { name: name.clone(), expr, typmod, origin, domain, table: None, hidden: false });
        scope.columns[left].hidden = true;
        scope.columns[right].hidden = true;
    }
    merged.append(&mut scope.columns);
    scope.columns = merged;
    Ok((!tests.is_empty()).then(|| conjunction(tests.into_iter())))
}

fn one_column(columns: &[ScopeColumn], name: &str, side: &str) -> Result<usize> {
    let mut found = columns.iter().enumerate().filter(|(_, column)| !column.hidden && column.name == name);
    let first = found.next().map(|(index, _)| index).ok_or_else(|| {
        let message = format!("column \"{name}\" specified in USING clause does not exist in {side} table");
        SqlError::new(SqlState::UNDEFINED_COLUMN, message)
    })?;
    if found.next().is_some() {
        let message = format!("common column name \"{name}\" appears more than once in {side} table");
        return Err(SqlError::new(SqlState::AMBIGUOUS_COLUMN, message));
    }
    Ok(first)
}
