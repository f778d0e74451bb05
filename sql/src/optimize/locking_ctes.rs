//! A common table expression that locks rows is evaluated first. Where its only reader has a LIMIT, that is put into the definition too:
//! PostgreSQL locks only the rows that are read, and workers of a queue rely on it.

use std::{collections::BTreeMap, sync::Arc};

use super::{bottom_up, limits::needed};
use crate::{error::Result, expr::Expr, plan::Plan};

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    let mut read = BTreeMap::new();
    count_read(&plan, None, &mut read);
    if read.values().all(Option::is_none) {
        return Ok(plan);
    }
    bottom_up(plan, &mut |mut plan| {
        if let Plan::Cte { id, definition, .. } = &mut plan
            && let Some(limit @ Some(_)) = read.remove(id)
            && definition.acts()
            && !definition.any(&|node| matches!(node, Plan::Change(_)))
        {
            let input = Box::new(Plan::clone(definition));
            *definition = Arc::new(Plan::Limit { input, limit, offset: None, ties: Vec::new() });
        }
        Ok(plan)
    })
}

/// Notes for each common table expression how many rows are read at most; `None`: any number. `most` is that number for `plan`.
fn count_read(plan: &Plan, most: Option<Expr>, read: &mut BTreeMap<u32, Option<Expr>>) {
    match plan {
        Plan::CteScan { id, .. } => _ = read.entry(*id).and_modify(|known| *known = None).or_insert(most),
        Plan::Project { input, .. } => count_read(input, most, read),
        Plan::Limit { input, limit, offset, ties } if ties.is_empty() => {
            count_read(input, needed(limit.as_ref(), offset.as_ref()).filter(is_same_everywhere), read);
        }
        _ => plan.for_each_child(&mut |child, _| count_read(child, None, read)),
    }
}

fn is_same_everywhere(expr: &Expr) -> bool {
    !expr.is_volatile() && !expr.any(&mut |part| matches!(part, Expr::Column { .. } | Expr::Outer { .. }))
}
