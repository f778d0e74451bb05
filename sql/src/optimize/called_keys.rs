//! An equality with a function of a user, `f(a.x) = b.y`, becomes a key of a join that has none. Keys are evaluated without a session, so
//! the call is made once for each row of its side, in a projection below the join. VOLATILE functions are still called for each pair.
//!
//! Conditions with functions of users keep their order, as one may keep away the rows for which the next fails.

use std::mem;

use super::{
    bottom_up,
    calls::Calls,
    push_filters::{can_substitute, filtered, renumbered, substituted},
};
use crate::{
    error::Result,
    expr::{
        Expr,
        predicates::{called_equality_sides, combine, equality_sides, split},
    },
    plan::{Join, JoinKind, Plan},
};

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    bottom_up(plan, &mut |plan| {
        Ok(match plan {
            Plan::Join(join) if join.keys.is_empty() && join.on.as_ref().is_some_and(Expr::calls_routine) => {
                keyed(*join)
            }
            Plan::Filter { mut input, predicate } if predicate.calls_routine() => {
                let conditions = split(predicate).into_iter();
                let left = conditions.skip_while(|condition| sink(&mut input, condition.clone())).collect();
                filtered(*input, left)
            }
            other => other,
        })
    })
}

/// Whether a join with these conditions would get its only key here, and call nothing else. Any other subquery with calls is better off
/// running for each row, where they may lead into an index. `width`: of the left side.
pub(super) fn is_only_key(on: &[Expr], width: usize, right: &Plan) -> bool {
    let mut calling = on.iter().filter(|condition| condition.calls_routine());
    let (Some(key), None) = (calling.next(), calling.next()) else { return false };
    let may_be_indexed = right.any(&|node| matches!(node, Plan::Scan(scan) if !scan.computed.is_empty()));
    called_equality_sides(key, width).is_some_and(|(_, of_right)| !(of_right.calls_routine() && may_be_indexed))
        && !on.iter().any(|condition| equality_sides(condition, width).is_some())
        && !right.calls_routine()
}

/// Gives a condition on the rows of `plan` to the inner join within that can take it as its first key. Returns false if there is none.
fn sink(plan: &mut Plan, condition: Expr) -> bool {
    match plan {
        Plan::Project { input, expressions } => {
            can_substitute(&condition, expressions) && sink(input, substituted(condition, expressions))
        }
        Plan::Join(join)
            if !matches!(join.kind, JoinKind::Right | JoinKind::Full)
                && !join.on.as_ref().is_some_and(Expr::is_volatile) =>
        {
            let (width, slots) = (join.left.width(), condition.columns());
            if slots.iter().all(|slot| *slot < width) {
                return sink(&mut join.left, condition);
            }
            if join.kind != JoinKind::Inner {
                return false;
            }
            if slots.iter().all(|slot| *slot >= width) {
                return sink(&mut join.right, renumbered(condition, &|slot| slot - width));
            }
            let fits = join.keys.is_empty() && called_equality_sides(&condition, width).is_some();
            if fits {
                let on = combine(join.on.take().into_iter().flat_map(split).chain([condition]).collect());
                let [left, right] = [&mut join.left, &mut join.right].map(|side| mem::replace(side, Plan::one_row()));
                *plan = keyed(Join::new(JoinKind::Inner, left, right, on));
            }
            fits
        }
        _ => false,
    }
}

/// Makes keys of the equalities that come before every other volatile condition of a join.
fn keyed(mut join: Join) -> Plan {
    let widths = [join.left.width(), join.right.width()];
    let [mut left, mut right] = widths.map(Calls::behind);
    let mut rest: Vec<Expr> = Vec::new();
    for condition in join.on.take().into_iter().flat_map(split) {
        match called_equality_sides(&condition, widths[0]).filter(|_| !rest.iter().any(Expr::is_volatile)) {
            Some((mut of_left, mut of_right)) => {
                left.take(&mut of_left);
                right.take(&mut of_right);
                join.keys.push((of_left, of_right));
            }
            None => rest.push(condition),
        }
    }
    let moved = |slot: usize| if slot < widths[0] { slot } else { slot + left.count() };
    join.on = combine(rest).map(|on| renumbered(on, &moved));
    if join.keys.is_empty() {
        return Plan::Join(Box::new(join));
    }
    let kept = 0..widths[0] + if join.kind.yields_pairs() { widths[1] } else { 0 };
    left.add_to(&mut join.left);
    right.add_to(&mut join.right);
    let plan = Plan::Join(Box::new(join));
    let columns = plan.columns();
    Plan::Project { expressions: kept.map(|slot| columns[moved(slot)].clone()).collect(), input: Box::new(plan) }
}
