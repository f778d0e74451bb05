//! A common table expression that is read in one place is put there. The others are evaluated as far as they are read, where
//! that gives the same rows as evaluating them first.

use std::{collections::BTreeSet, mem};

use super::substitution::renaming;
use crate::{
    error::Result,
    plan::{
        Tree,
        logical::{Logical, Query},
    },
};

/// Levels of all lazy definitions together. Each runs on the stack of its reader, which may be another of them.
const LAZY_LEVELS_MAX: usize = 200;

pub(super) fn apply(plan: Logical) -> Result<Logical> {
    let mut kept = BTreeSet::new();
    read_after_writing(&plan, false, &mut kept);
    let plan = inlined(plan, &kept)?;
    if plan.any(&|node| matches!(node, Logical::Cte { .. })) { deferred(plan, &kept) } else { Ok(plan) }
}

fn inlined(plan: Logical, kept: &BTreeSet<u32>) -> Result<Logical> {
    plan.bottom_up(&mut |mut plan| {
        // Inside a subquery it would be evaluated for each row.
        if let Logical::Cte { id, definition, input, .. } = &mut plan
            && uses(input, *id, false) == (1, 0)
            && !kept.contains(id)
            && !definition.plan.is_volatile()
        {
            replace(input, *id, definition);
            return Ok(mem::take(input));
        }
        Ok(plan)
    })
}

/// Marks the definitions that need not be evaluated first: nothing that the statement does meanwhile can change their rows.
fn deferred(plan: Logical, kept: &BTreeSet<u32>) -> Result<Logical> {
    // The statement's own change takes care not to disturb its source (`exec::change::source`).
    let reading = if let Logical::Change(change) = &plan { &change.queries[0].1.plan } else { &plan };
    let only_reads = !reading.acts() && !plan.calls_volatile_routine();
    let (all, mut levels) = (accesses(&plan), 0);
    plan.bottom_up(&mut |mut plan| {
        if let Logical::Cte { id, definition, is_lazy, .. } = &mut plan
            && !kept.contains(id)
            && !definition.plan.acts()
            && (only_reads || [0, all].contains(&accesses(&definition.plan)))
        {
            levels += definition.plan.levels();
            *is_lazy = levels <= LAZY_LEVELS_MAX;
        }
        Ok(plan)
    })
}

/// Counts the nodes that may read or write tables, by themselves or through a function.
fn accesses(plan: &Logical) -> usize {
    let mut is_one = matches!(plan, Logical::Table(_) | Logical::System { .. } | Logical::Change(_));
    plan.for_each_own_expr(&mut |expr| is_one |= expr.calls_routine());
    let mut count = usize::from(is_one);
    plan.for_each_child(&mut |child, _| count += accesses(child));
    count
}

/// How often it is read on the same level, and how often in subqueries or in the rounds of a recursion.
fn uses(plan: &Logical, id: u32, inner: bool) -> (usize, usize) {
    if matches!(plan, Logical::CteScan { id: found, .. } if *found == id) {
        return if inner { (0, 1) } else { (1, 0) };
    }
    let repeated = matches!(plan, Logical::Recursive { .. });
    let mut total = (0, 0);
    plan.for_each_child(&mut |child, subplan| {
        let (here, deeper) = uses(child, id, inner || subplan || repeated);
        total = (total.0 + here, total.1 + deeper);
    });
    total
}

/// Moves a definition to its reader.
fn replace(plan: &mut Logical, id: u32, definition: &mut Query) {
    match plan {
        Logical::CteScan { id: found, columns, .. } if *found == id => {
            let outputs = renaming(columns, &definition.columns);
            *plan = Logical::Project { input: Box::new(mem::take(&mut definition.plan)), outputs };
        }
        _ => plan.for_each_child_mut(&mut |child, _| replace(child, id, definition)),
    }
}

/// Finds those that RETURNING and ON CONFLICT read. They stand outside of the change's source, which has the definitions.
fn read_after_writing(plan: &Logical, is_after: bool, found: &mut BTreeSet<u32>) {
    if let (Logical::CteScan { id, .. }, true) = (plan, is_after) {
        found.insert(*id);
    }
    plan.for_each_child(&mut |child, is_subplan| {
        read_after_writing(child, is_after || is_subplan && matches!(plan, Logical::Change(_)), found)
    });
}
