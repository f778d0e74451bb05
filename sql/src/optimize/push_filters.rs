//! Conditions move down to where the rows come from. Outer joins whose padded rows a condition would drop become inner.

use std::{collections::BTreeSet, sync::Arc};

use super::{disjunctions::cannot_fail, rewrite_children};
use crate::{
    error::Result,
    expr::{
        Expr, RoutineCall,
        predicates::{combine, equality, parts, rejects_null, split},
    },
    plan::{Access, ApplyKind, Join, JoinKind, Plan, SetOp},
};

/// Nodes that a condition may gain by passing one projection. Without a limit each `x + x AS x` would double it.
const GROWTH_MAX: usize = 500;

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    push(plan, Vec::new())
}

/// The plan with the conditions applied, as deep as they go.
fn push(plan: Plan, conditions: Vec<Expr>) -> Result<Plan> {
    match plan {
        Plan::Filter { input, predicate } => {
            let (fixed, movable) = fixed_and_movable(split(predicate), &[&input]);
            // The inner ones come first: they may keep away rows for which the outer ones fail.
            let input = push(*input, [movable, conditions].concat())?;
            Ok(filtered(input, fixed))
        }
        Plan::Scan(mut scan) => {
            let free = scan.limit.is_none() && matches!(scan.access, Access::Range { .. });
            let (down, above): (Vec<Expr>, Vec<Expr>) = conditions.into_iter().partition(|condition| {
                free && !condition.calls_routine() && condition.columns().iter().all(|slot| *slot < scan.columns.len())
            });
            let down = down.into_iter().map(|condition| renumbered(condition, &|slot| scan.columns[slot]));
            let mut all: Vec<Expr> = scan.filter.take().into_iter().flat_map(split).chain(down).collect();
            // PostgreSQL asks the cheap ones first, and queries rely on it: `10 / n > 5 AND n <> 0`.
            all.sort_by_cached_key(|condition| !cannot_fail(condition));
            scan.filter = combine(all);
            Ok(filtered(Plan::Scan(scan), above))
        }
        Plan::Project { input, expressions } => {
            let (down, above): (Vec<Expr>, Vec<Expr>) =
                conditions.into_iter().partition(|condition| can_substitute(condition, &expressions));
            let down = down.into_iter().map(|condition| substituted(condition, &expressions)).collect();
            let input = Box::new(push(*input, down)?);
            Ok(filtered(Plan::Project { input, expressions }, above))
        }
        Plan::Join(join) => push_join(*join, conditions),
        Plan::Apply { input, subplan, kind } => {
            let width = input.width();
            let (down, above) = partition(conditions, &|slot| slot < width);
            let input = Box::new(push(*input, down)?);
            let subplan = Box::new(push(*subplan, Vec::new())?);
            let kind = match kind {
                ApplyKind::Join { left: true, on } if above.iter().any(|c| rejects_null(c, &|slot| slot >= width)) => {
                    ApplyKind::Join { left: false, on }
                }
                other => other,
            };
            Ok(filtered(Plan::Apply { input, subplan, kind }, above))
        }
        Plan::Aggregate { input, groups, aggregates } => {
            let (down, above) = partition(conditions, &|slot| slot < groups.len());
            // A condition on nothing would leave the row that an aggregation of nothing gives.
            let (down, constant): (Vec<Expr>, Vec<Expr>) = down
                .into_iter()
                .partition(|condition| !condition.columns().is_empty() && can_substitute(condition, &groups));
            let down = down.into_iter().map(|condition| substituted(condition, &groups)).collect();
            let input = Box::new(push(*input, down)?);
            Ok(filtered(Plan::Aggregate { input, groups, aggregates }, [above, constant].concat()))
        }
        Plan::Sort { input, keys, limit: None } => {
            let input = Box::new(push(*input, conditions)?);
            Ok(Plan::Sort { input, keys, limit: None })
        }
        // These keep or drop whole groups of rows.
        Plan::Distinct { input, on, is_sorted } => {
            let (down, above) = partition(conditions, &|slot| on.as_ref().is_none_or(|on| has_column(on, slot)));
            Ok(filtered(Plan::Distinct { input: Box::new(push(*input, down)?), on, is_sorted }, above))
        }
        Plan::Window { input, calls } => {
            let (down, above) =
                partition(conditions, &|slot| calls.iter().all(|call| has_column(&call.partition_by, slot)));
            Ok(filtered(Plan::Window { input: Box::new(push(*input, down)?), calls }, above))
        }
        Plan::SetOperation { op: SetOp::Union, all, left, right } => {
            let left = Box::new(push(*left, conditions.clone())?);
            let right = Box::new(push(*right, conditions)?);
            Ok(Plan::SetOperation { op: SetOp::Union, all, left, right })
        }
        Plan::ProjectSet { input, functions, ordinality } => {
            let width = input.width();
            let (down, above) = partition(conditions, &|slot| slot < width);
            let input = Box::new(push(*input, down)?);
            Ok(filtered(Plan::ProjectSet { input, functions, ordinality }, above))
        }
        Plan::Sequence { input, calls } => {
            // `WHERE state = 'new' AND pg_try_advisory_lock(id)` locks only new rows.
            let width = input.width();
            let (down, above) = partition(conditions, &|slot| slot < width);
            Ok(filtered(Plan::Sequence { input: Box::new(push(*input, down)?), calls }, above))
        }
        Plan::Cte { id, name, definition, is_lazy, input } => {
            let definition = Arc::new(push(Arc::unwrap_or_clone(definition), Vec::new())?);
            let input = Box::new(push(*input, conditions)?);
            Ok(Plan::Cte { id, name, definition, is_lazy, input })
        }
        mut other => {
            rewrite_children(&mut other, &mut |child| push(child, Vec::new()))?;
            Ok(filtered(other, conditions))
        }
    }
}

fn has_column(exprs: &[Expr], wanted: usize) -> bool {
    exprs.iter().any(|expr| matches!(expr, Expr::Column { slot, .. } if *slot == wanted))
}

/// Returns the conditions that are evaluated where they stand, and the others. They are over the columns of `inputs` side by side.
fn fixed_and_movable(conditions: Vec<Expr>, inputs: &[&Plan]) -> (Vec<Expr>, Vec<Expr>) {
    let (mut fixed, mut movable, mut rest) = (Vec::new(), Vec::new(), conditions.into_iter());
    while let Some(condition) = rest.next() {
        let moves = !stays(&condition, inputs) || fixed.is_empty() && guards_key(&condition, rest.as_slice(), inputs);
        if moves { movable.push(condition) } else { fixed.push(condition) }
    }
    (fixed, movable)
}

/// Whether a condition is about one input of the joins, from which a key is computed that may fail, as in `is_number(a.t) AND a.t::int = b.id`:
/// by a `later` condition, or by a join below from the same column. Keys are computed before all conditions of their join.
fn guards_key(condition: &Expr, later: &[Expr], inputs: &[&Plan]) -> bool {
    let sources = |expr: &Expr| BTreeSet::from_iter(expr.columns().into_iter().map(|slot| source_start(inputs, slot)));
    let own = sources(condition);
    let is_key = |key: &Expr, other: &Expr| !cannot_fail(key) && sources(key) == own && !sources(other).is_subset(&own);
    own.len() == 1
        && !condition.is_declared_volatile()
        && (later.iter().filter_map(equality).any(|(a, b)| is_key(a, b) || is_key(b, a))
            || condition.columns().into_iter().any(|slot| feeds_failing_key(inputs, slot)))
}

/// Whether a join within `inputs` compares something that may fail and reads the column of this slot.
fn feeds_failing_key(inputs: &[&Plan], slot: usize) -> bool {
    match input_of(inputs, slot) {
        Some((Plan::Join(join), slot)) => {
            let mut operands = join.on.iter().flat_map(parts).filter_map(equality).flat_map(<[&Expr; 2]>::from);
            operands.any(|operand| !cannot_fail(operand) && operand.columns().contains(&slot))
                || feeds_failing_key(&[&join.left, &join.right], slot)
        }
        Some((Plan::Project { input, expressions }, slot)) => {
            matches!(expressions[slot], Expr::Column { slot, .. } if feeds_failing_key(&[input], slot))
        }
        _ => false,
    }
}

/// Returns the first slot of the input of joins that a slot belongs to.
fn source_start(inputs: &[&Plan], slot: usize) -> usize {
    match input_of(inputs, slot) {
        Some((Plan::Join(join), own)) => slot - own + source_start(&[&join.left, &join.right], own),
        Some((_, own)) => slot - own,
        None => slot,
    }
}

/// Returns the one of `inputs` that has the column of a slot, and its own slot for it.
fn input_of<'p>(inputs: &[&'p Plan], slot: usize) -> Option<(&'p Plan, usize)> {
    let (first, rest) = inputs.split_first()?;
    slot.checked_sub(first.width()).map_or(Some((*first, slot)), |beyond| input_of(rest, beyond))
}

/// Whether a condition is evaluated where it stands. One with functions of users moves only towards an index that computes one of them.
fn stays(condition: &Expr, inputs: &[&Plan]) -> bool {
    let is_indexed = |call: &RoutineCall| {
        let computes = |expr: &Expr| expr.any_call(&|other| other.oid == call.oid);
        let has_index = |node: &Plan| matches!(node, Plan::Scan(scan) if scan.computed.iter().any(computes));
        inputs.iter().any(|input| input.any(&has_index))
    };
    condition.is_volatile() && !(condition.is_declared_immutable() && condition.any_call(&is_indexed))
}

fn push_join(mut join: Join, mut conditions: Vec<Expr>) -> Result<Plan> {
    let width = join.left.width();
    let on_left = |slot: usize| slot < width;
    let on_right = |slot: usize| slot >= width;
    join.kind = simplified(join.kind, &conditions, &on_left, &on_right);
    let on = join.on.take().into_iter().flat_map(split).collect();
    let (volatile, mut on) = fixed_and_movable(on, &[&join.left, &join.right]);
    if join.kind == JoinKind::Inner {
        on.append(&mut conditions);
    }
    // From above, past the side whose rows all come out; from the join's own condition, to the side that may lose rows.
    let (mut left, above) = match join.kind {
        JoinKind::Left | JoinKind::Semi | JoinKind::Anti => partition(conditions, &on_left),
        _ => (Vec::new(), conditions),
    };
    let (mut right, above) = match join.kind {
        JoinKind::Right => partition(above, &on_right),
        _ => (Vec::new(), above),
    };
    let (to_left, on) = match join.kind {
        JoinKind::Inner | JoinKind::Right | JoinKind::Semi => partition(on, &on_left),
        _ => (Vec::new(), on),
    };
    let (to_right, on) = match join.kind {
        JoinKind::Inner | JoinKind::Left | JoinKind::Semi | JoinKind::Anti => partition(on, &on_right),
        _ => (Vec::new(), on),
    };
    left.extend(to_left);
    right.extend(to_right);
    let right = right.into_iter().map(|condition| renumbered(condition, &|slot| slot - width)).collect();
    join.left = push(join.left, left)?;
    join.right = push(join.right, right)?;
    join.on = combine([on, volatile].concat());
    Ok(filtered(Plan::Join(Box::new(join)), above))
}

/// The join that gives the same rows once the conditions above have been applied.
fn simplified(
    kind: JoinKind,
    conditions: &[Expr],
    on_left: &dyn Fn(usize) -> bool,
    on_right: &dyn Fn(usize) -> bool,
) -> JoinKind {
    let drops = |slots| conditions.iter().any(|condition| rejects_null(condition, slots));
    match kind {
        JoinKind::Left if drops(on_right) => JoinKind::Inner,
        JoinKind::Right if drops(on_left) => JoinKind::Inner,
        JoinKind::Full => match (drops(on_left), drops(on_right)) {
            (true, true) => JoinKind::Inner,
            (true, false) => JoinKind::Left,
            (false, true) => JoinKind::Right,
            (false, false) => JoinKind::Full,
        },
        other => other,
    }
}

/// Those that look at these slots only, and the others.
fn partition(conditions: Vec<Expr>, slots: &dyn Fn(usize) -> bool) -> (Vec<Expr>, Vec<Expr>) {
    conditions.into_iter().partition(|condition| condition.columns().into_iter().all(slots))
}

pub(super) fn filtered(plan: Plan, conditions: Vec<Expr>) -> Plan {
    match combine(conditions) {
        Some(predicate) => Plan::Filter { input: Box::new(plan), predicate },
        None => plan,
    }
}

pub(super) fn renumbered(mut expr: Expr, slot: &dyn Fn(usize) -> usize) -> Expr {
    fn walk(expr: &mut Expr, map: &dyn Fn(usize) -> usize) {
        if let Expr::Column { slot, .. } = expr {
            *slot = map(*slot);
        }
        expr.for_each_child_mut(&mut |child| walk(child, map));
    }
    walk(&mut expr, slot);
    expr
}

/// Whether a condition may be written in terms of the expressions behind its columns: none is volatile, and it grows only a little.
pub(super) fn can_substitute(condition: &Expr, row: &[Expr]) -> bool {
    let mut growth = 0;
    !condition.any(&mut |part| {
        let Expr::Column { slot, .. } = part else { return false };
        row[*slot].walk(&mut |_| growth += 1);
        growth -= 1;
        growth > GROWTH_MAX || row[*slot].is_volatile()
    })
}

pub(super) fn substituted(expr: Expr, row: &[Expr]) -> Expr {
    expr.transform(&mut |part| match part {
        Expr::Column { slot, .. } => row[slot].clone(),
        other => other,
    })
}
