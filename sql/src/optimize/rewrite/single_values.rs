//! A function in FROM that gives one value takes the place of its column in the conditions of the join. In
//! `FROM documents, to_tsquery('a') q WHERE words @@ q` the condition is then about the table alone, and its index can be used.

use super::{push_filters, substitution::Definitions};
use crate::{
    error::Result,
    expr::predicates::split,
    plan::{
        JoinKind, Tree,
        logical::{Logical, Output},
    },
};

pub(super) fn apply(plan: Logical) -> Result<Logical> {
    let mut has_changed = false;
    let plan = plan.bottom_up(&mut |plan| {
        let Logical::Join(mut join) = plan else { return Ok(plan) };
        let found = only_value(&join.left).or_else(|| only_value(&join.right));
        let Some((value, on)) =
            found.filter(|_| join.kind == JoinKind::Inner).and_then(|it| Some((it, join.on.take()?)))
        else {
            return Ok(Logical::Join(join));
        };
        has_changed = true;
        Ok(Logical::Join(join).filtered(Definitions::of([&value]).substituted(split(on))))
    })?;
    if has_changed { push_filters::apply(plan) } else { Ok(plan) }
}

/// Returns what a plan of one row and one column computes, if that is the same wherever it is evaluated.
fn only_value(plan: &Logical) -> Option<Output> {
    let Logical::ProjectSet { input, functions, added, .. } = plan else { return None };
    let ([function], [column], Logical::Values { rows, columns }) = (&functions[..], &added[..], &**input) else {
        return None;
    };
    let is_one = rows.len() == 1 && columns.is_empty() && !function.is_record && !function.call.is_set_returning();
    (is_one && !function.call.is_volatile()).then(|| (column.id, function.call.clone()))
}
