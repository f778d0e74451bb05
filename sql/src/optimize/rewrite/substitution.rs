//! Expressions in terms of what their columns are computed from, so that they can move below a projection.

use std::collections::BTreeMap;

use crate::{
    expr::{Expr, Variable, VariableId},
    optimize::GROWTH_MAX,
    plan::logical::Output,
};

/// What some columns are computed by.
pub(super) struct Definitions<'e>(BTreeMap<VariableId, &'e Expr>);

impl<'e> Definitions<'e> {
    pub fn of(outputs: impl IntoIterator<Item = &'e Output>) -> Definitions<'e> {
        // A column that is passed on is the same below.
        let computed = outputs.into_iter().filter(|(id, expr)| expr.as_variable() != Some(*id));
        Definitions(computed.map(|(id, expr)| (*id, expr)).collect())
    }

    /// Returns true if all columns are passed on.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a condition may be written in these terms: none that it needs is volatile, and it grows only a little.
    pub fn can_substitute(&self, condition: &Expr) -> bool {
        let mut growth = 0;
        !condition.any(&mut |part| {
            let Some(definition) = part.as_variable().and_then(|id| self.0.get(&id)) else { return false };
            definition.walk(&mut |_| growth += 1);
            growth -= 1;
            growth > GROWTH_MAX || definition.is_volatile()
        })
    }

    pub fn substitute(&self, expr: &mut Expr) {
        expr.substitute(&|variable| self.0.get(&variable.id).map(|definition| Expr::clone(definition)));
    }

    pub fn substituted(&self, mut exprs: Vec<Expr>) -> Vec<Expr> {
        exprs.iter_mut().for_each(|expr| self.substitute(expr));
        exprs
    }
}

/// Returns outputs that give the `sources` the ids of `columns`, each in its turn.
pub(super) fn renaming(columns: &[Variable], sources: &[Variable]) -> Vec<Output> {
    columns.iter().zip(sources).map(|(column, source)| (column.id, Expr::Variable(*source))).collect()
}
