//! A common table expression that is read in one place is put there. The others are evaluated as far as they are read, where
//! that gives the same rows as evaluating them first.

use std::{collections::BTreeSet, sync::Arc};

use super::bottom_up;
use crate::{error::Result, plan::Plan};

/// Levels of all lazy definitions together. Each runs on the stack of its reader, which may be another of them.
const LAZY_LEVELS_MAX: usize = 200;

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    let mut kept = BTreeSet::new();
    read_after_writing(&plan, false, &mut kept);
    let plan = inlined(plan, &kept)?;
    if plan.any(&|node| matches!(node, Plan::Cte { .. })) { deferred(plan, &kept) } else { Ok(plan) }
}

fn inlined(plan: Plan, kept: &BTreeSet<u32>) -> Result<Plan> {
    bottom_up(plan, &mut |plan| {
        let Plan::Cte { id, name, definition, is_lazy, mut input } = plan else { return Ok(plan) };
        // Inside a subquery it would be evaluated for each row; what refers to outer rows would count levels differently.
        let (here, deeper) = uses(&input, id, false);
        if here != 1 || deeper != 0 || kept.contains(&id) || definition.is_volatile() || definition.refers_to_outer(0) {
            return Ok(Plan::Cte { id, name, definition, is_lazy, input });
        }
        let mut definition = Some(Arc::unwrap_or_clone(definition));
        replace(&mut input, id, &mut definition);
        Ok(*input)
    })
}

/// Marks the definitions that need not be evaluated first: nothing that the statement does meanwhile can change their rows.
fn deferred(plan: Plan, kept: &BTreeSet<u32>) -> Result<Plan> {
    // The statement's own change takes care not to disturb its source (`exec::change::source`).
    let reading = if let Plan::Change(change) = &plan { change.source() } else { &plan };
    let only_reads = !reading.acts() && !plan.calls_volatile_routine();
    let (all, mut levels) = (accesses(&plan), 0);
    bottom_up(plan, &mut |mut plan| {
        if let Plan::Cte { id, definition, is_lazy, .. } = &mut plan
            && !kept.contains(id)
            && !definition.acts()
            && (only_reads || [0, all].contains(&accesses(definition)))
        {
            levels += definition.levels();
            *is_lazy = levels <= LAZY_LEVELS_MAX;
        }
        Ok(plan)
    })
}

/// Counts the nodes that may read or write tables, by themselves or through a function.
fn accesses(plan: &Plan) -> usize {
    let mut is_one = matches!(plan, Plan::Scan(_) | Plan::LookupJoin(_) | Plan::System { .. } | Plan::Change(_));
    plan.for_each_own_expr(&mut |expr| is_one |= expr.calls_routine());
    let mut count = usize::from(is_one);
    plan.for_each_child(&mut |child, _| count += accesses(child));
    count
}

/// How often it is read on the same level, and how often in subqueries or in the rounds of a recursion.
fn uses(plan: &Plan, id: u32, inner: bool) -> (usize, usize) {
    if matches!(plan, Plan::CteScan { id: found, .. } if *found == id) {
        return if inner { (0, 1) } else { (1, 0) };
    }
    let repeated = matches!(plan, Plan::Recursive { .. });
    let mut total = (0, 0);
    plan.for_each_child(&mut |child, subplan| {
        let (here, deeper) = uses(child, id, inner || subplan || repeated);
        total = (total.0 + here, total.1 + deeper);
    });
    total
}

fn replace(plan: &mut Plan, id: u32, definition: &mut Option<Plan>) {
    if matches!(plan, Plan::CteScan { id: found, .. } if *found == id) {
        if let Some(definition) = definition.take() {
            *plan = definition;
        }
        return;
    }
    plan.for_each_child_mut(&mut |child, _| replace(child, id, definition));
}

/// Finds those that RETURNING and ON CONFLICT read. They stand outside of the change's source, which has the definitions.
fn read_after_writing(plan: &Plan, is_after: bool, found: &mut BTreeSet<u32>) {
    if let (Plan::CteScan { id, .. }, true) = (plan, is_after) {
        found.insert(*id);
    }
    plan.for_each_child(&mut |child, is_subplan| {
        read_after_writing(child, is_after || is_subplan && matches!(plan, Plan::Change(_)), found)
    });
}
