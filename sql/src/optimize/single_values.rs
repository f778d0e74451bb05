//! A function in FROM that gives one value takes the place of its column in the conditions of the join. In
//! `FROM documents, to_tsquery('a') q WHERE words @@ q` the condition is then about the table alone, and its index can be used.

use super::{bottom_up, push_filters};
use crate::{
    error::Result,
    expr::{
        Expr,
        predicates::{is_fixed, split},
    },
    plan::{JoinKind, Plan},
};

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    let mut has_changed = false;
    let plan = bottom_up(plan, &mut |plan| {
        let Plan::Join(mut join) = plan else { return Ok(plan) };
        let on_right = || Some((join.left.width(), only_value(&join.right)?));
        let found = only_value(&join.left).map(|value| (0, value)).or_else(on_right);
        let is_inner = join.kind == JoinKind::Inner;
        let Some((place, value)) = found.filter(|_| is_inner && join.on.is_some()) else { return Ok(Plan::Join(join)) };
        let conditions = join.on.take().into_iter().flat_map(split).map(|condition| {
            condition.transform(&mut |part| match part {
                Expr::Column { slot, .. } if slot == place => value.clone(),
                other => other,
            })
        });
        has_changed = true;
        Ok(push_filters::filtered(Plan::Join(join), conditions.collect()))
    })?;
    if has_changed { push_filters::apply(plan) } else { Ok(plan) }
}

/// What a plan of one row and one column computes, if that is the same wherever it is evaluated.
fn only_value(plan: &Plan) -> Option<Expr> {
    let Plan::ProjectSet { input, functions, ordinality: false } = plan else { return None };
    let ([function], Plan::Values { rows, types }) = (&functions[..], &**input) else { return None };
    let is_one = rows.len() == 1 && types.is_empty() && !function.is_record && !function.call.is_set_returning();
    (is_one && is_fixed(&function.call)).then(|| function.call.clone())
}
