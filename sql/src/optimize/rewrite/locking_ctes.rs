//! A common table expression that locks rows is evaluated first. Where its only reader has a LIMIT, that is put into the definition too:
//! PostgreSQL locks only the rows that are read, and workers of a queue rely on it.

use std::{collections::BTreeMap, mem};

use crate::{
    error::Result,
    expr::Expr,
    optimize::limits::needed,
    plan::{Tree, logical::Logical},
};

pub(super) fn apply(plan: Logical) -> Result<Logical> {
    let mut read = BTreeMap::new();
    count_read(&plan, None, &mut read);
    if read.values().all(Option::is_none) {
        return Ok(plan);
    }
    plan.bottom_up(&mut |mut plan| {
        if let Logical::Cte { id, definition, .. } = &mut plan
            && let Some(limit @ Some(_)) = read.remove(id)
            && definition.plan.acts()
            && !definition.plan.any(&|node| matches!(node, Logical::Change(_)))
        {
            let input = Box::new(mem::take(&mut definition.plan));
            definition.plan = Logical::Limit { input, limit, offset: None, ties: Vec::new() };
        }
        Ok(plan)
    })
}

/// Notes for each common table expression how many rows are read at most; `None`: any number. `most` is that number for `plan`.
fn count_read(plan: &Logical, most: Option<Expr>, read: &mut BTreeMap<u32, Option<Expr>>) {
    match plan {
        Logical::CteScan { id, .. } => _ = read.entry(*id).and_modify(|known| *known = None).or_insert(most),
        Logical::Project { input, .. } => count_read(input, most, read),
        Logical::Limit { input, limit, offset, ties } if ties.is_empty() => {
            count_read(input, needed(limit.as_ref(), offset.as_ref()).filter(is_same_everywhere), read);
        }
        _ => plan.for_each_child(&mut |child, _| count_read(child, None, read)),
    }
}

fn is_same_everywhere(expr: &Expr) -> bool {
    !expr.is_volatile() && expr.is_row_independent()
}
