//! Outer joins: conditions that hold subqueries, and how a row of NULLs is told from none.

use super::{
    collect::{Collected, is_beyond_rows, renumber},
    from::Item,
    scope::ScopeTable,
};
use crate::{
    catalog::RelationKind,
    error::Result,
    expr::Expr,
    plan::{ApplyKind, Join, JoinKind, Plan, SetOp},
    types::DataType,
};

/// Prepares the side of an outer join that may be padded. Its tables whose rows can be all NULL get a column that is never NULL; it is
/// pruned unless such a row is looked at as one value.
pub(super) fn make_nullable(mut side: Item) -> Item {
    let (mut expressions, mut is_needed) = (side.plan.columns(), false);
    for table in &mut side.scope.tables {
        if !table.nullable && may_be_all_null(table) {
            (table.witness, is_needed) = (Some(expressions.len()), true);
        }
        table.nullable = true;
    }
    if is_needed {
        expressions.push(Expr::boolean(true));
        side.plan = Plan::Project { input: Box::new(side.plan), expressions };
    }
    side
}

fn may_be_all_null(table: &ScopeTable) -> bool {
    match &table.relation {
        Some(relation) if matches!(relation.kind, RelationKind::System { .. }) => false,
        Some(relation) if relation.table().is_some() => relation.columns().iter().all(|column| !column.not_null),
        _ => !table.is_value,
    }
}

/// A join that keeps rows of its left side without a match (`left`), or whose right side looks at the left one (`lateral`).
pub(super) fn apply_filtered(
    left_side: Plan,
    right_side: Plan,
    (left, lateral): (bool, bool),
    on: Expr,
    collected: Collected,
) -> Result<Plan> {
    let subplan = Box::new(partners(left_side.width(), right_side, lateral, on, collected)?);
    Ok(Plan::Apply { input: Box::new(left_side), subplan, kind: ApplyKind::Join { left, on: None } })
}

/// A RIGHT join, as a LEFT one with its sides exchanged.
pub(super) fn right_join(left: Plan, right: Plan, mut on: Expr, mut collected: Collected) -> Result<Plan> {
    let right_width = right.width();
    exchange(left.width(), right_width, &mut on, &mut collected);
    let input = if collected.is_empty() {
        let (kind, on) = (JoinKind::Left, Some(on));
        Plan::Join(Box::new(Join::new(kind, right, left, on)))
    } else {
        apply_filtered(right, left, (true, false), on, collected)?
    };
    let mut expressions = input.columns();
    expressions.rotate_left(right_width);
    Ok(Plan::Project { input: Box::new(input), expressions })
}

/// A FULL join, as a LEFT one and the rows of the right side that have no partner. Both sides are read twice.
pub(super) fn full_join(left: Plan, right: Plan, mut on: Expr, mut collected: Collected) -> Result<Plan> {
    let joined = apply_filtered(left.clone(), right.clone(), (true, false), on.clone(), collected.clone())?;
    let expressions = left.types().into_iter().map(Expr::null).chain(right.columns()).collect();
    let width = right.width();
    exchange(left.width(), width, &mut on, &mut collected);
    let subplan = Box::new(partners(width, left, false, on, collected)?);
    let input = Box::new(Plan::Apply { input: Box::new(right), subplan, kind: ApplyKind::Exists });
    let predicate = Expr::Not(Box::new(Expr::Column { slot: width, ty: DataType::BOOL }));
    let alone = Plan::Project { input: Box::new(Plan::Filter { input, predicate }), expressions };
    Ok(Plan::SetOperation { op: SetOp::Union, all: true, left: Box::new(joined), right: Box::new(alone) })
}

/// Rewrites a condition for rows that have the columns of the right side first.
fn exchange(left_width: usize, right_width: usize, on: &mut Expr, collected: &mut Collected) {
    let moved = |slot: usize| if slot < left_width { slot + right_width } else { slot - left_width };
    let mut rewrite = |expr: &mut Expr| renumber(expr, &mut |slot| (!is_beyond_rows(slot)).then(|| moved(slot)));
    rewrite(on);
    collected.for_each_pending(&mut rewrite);
    collected.rewrite_outer(&mut |depth, slot| (depth, if depth == 1 { moved(slot) } else { slot }));
}

/// The rows of the right side that go with one of the left side, which has `width` columns and is seen as the row of an enclosing query.
fn partners(width: usize, mut right_side: Plan, lateral: bool, mut on: Expr, mut collected: Collected) -> Result<Plan> {
    let inward = |expr: &mut Expr| {
        let taken = std::mem::replace(expr, Expr::boolean(true));
        *expr = taken.transform(&mut |part| match part {
            Expr::Column { slot, ty } if slot < width => Expr::Outer { depth: 1, slot, ty },
            Expr::Column { slot, ty } if !is_beyond_rows(slot) => Expr::Column { slot: slot - width, ty },
            Expr::Outer { depth, slot, ty } => Expr::Outer { depth: depth + 1, slot, ty },
            other => other,
        });
    };
    inward(&mut on);
    collected.for_each_pending(&mut |expr| inward(expr));
    collected.rewrite_outer(&mut |depth, slot| match depth {
        1 if slot < width => (2, slot),
        1 => (1, slot - width),
        _ => (depth + 1, slot),
    });
    if !lateral {
        right_side.rewrite_outer(&mut |depth, slot| (depth + 1, slot));
    }
    let expressions = right_side.columns();
    let input = collected.attach(right_side, &mut [&mut on])?;
    let filtered = Plan::Filter { input: Box::new(input), predicate: on };
    Ok(Plan::Project { input: Box::new(filtered), expressions })
}
