//! The columns that `USING` and `NATURAL` merge.

use std::collections::BTreeMap;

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
    let right = Visible::of(right);
    let shared = left.iter().filter(|column| !column.hidden && right.0.contains_key(&column.name));
    shared.map(|column| column.name.clone()).collect()
}

/// USING: the condition, and one column in place of each pair, in front of all others.
pub(super) fn merge(scope: &mut Scope, left_columns: usize, names: &[String], kind: JoinKind) -> Result<Option<Expr>> {
    let mut merged = Vec::new();
    let mut tests = Vec::new();
    let (lefts, rights) = scope.columns.split_at(left_columns);
    let (mut lefts, mut rights) = (Visible::of(lefts), Visible::of(rights));
    for name in names {
        let (left, right) = (lefts.take(name, "left")?, left_columns + rights.take(name, "right")?);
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

/// The positions of the columns of one side that are not hidden, by their names.
struct Visible(BTreeMap<String, Vec<usize>>);

impl Visible {
    fn of(columns: &[ScopeColumn]) -> Visible {
        let mut positions = BTreeMap::<String, Vec<usize>>::new();
        for (position, column) in columns.iter().enumerate().filter(|(_, column)| !column.hidden) {
            positions.entry(column.name.clone()).or_default().push(position);
        }
        Visible(positions)
    }

    /// Takes out the one column of a name.
    fn take(&mut self, name: &str, side: &str) -> Result<usize> {
        match self.0.remove(name).as_deref() {
            Some([position]) => Ok(*position),
            Some(_) => {
                let message = format!("common column name \"{name}\" appears more than once in {side} table");
                Err(SqlError::new(SqlState::AMBIGUOUS_COLUMN, message))
            }
            None => {
                let message = format!("column \"{name}\" specified in USING clause does not exist in {side} table");
                Err(SqlError::new(SqlState::UNDEFINED_COLUMN, message))
            }
        }
    }
}
