//! An equality with a function of a user, `f(a.x) = b.y`, becomes a key of a join that has none. Keys are evaluated without a session, so
//! the call is made once for each row of its side, in a projection below the join. VOLATILE functions are still called for each pair.
//!
//! Conditions with functions of users keep their order, as one may keep away the rows for which the next fails.

use std::mem;

use super::{join_keys::Sides, lift, substitution::Definitions};
use crate::{
    error::Result,
    expr::{
        Expr, Variables,
        predicates::{called_sides, combine, hashable_sides, split},
    },
    plan::{
        JoinKind, Tree,
        logical::{Join, Logical},
    },
};

pub(super) fn apply(plan: Logical, variables: &Variables) -> Result<Logical> {
    plan.bottom_up(&mut |plan| {
        Ok(match plan {
            Logical::Join(mut join) if join.keys.is_empty() && join.on.as_ref().is_some_and(Expr::calls_routine) => {
                make_keys(&mut join, variables);
                Logical::Join(join)
            }
            Logical::Filter { mut input, predicate } if predicate.calls_routine() => {
                let conditions = split(predicate).into_iter();
                let left = conditions.skip_while(|condition| sink(&mut input, condition.clone(), variables)).collect();
                input.filtered(left)
            }
            other => other,
        })
    })
}

/// Whether a join with these conditions would get its only key here, and call nothing else. Any other subquery with calls is better off
/// running for each row, where they may lead into an index.
pub(super) fn is_only_key(on: &[Expr], left: &Logical, right: &Logical) -> bool {
    let mut calling = on.iter().filter(|condition| condition.calls_routine());
    let (Some(key), None) = (calling.next(), calling.next()) else { return false };
    let sides = Sides::of(left, right);
    let may_be_indexed = right.any(&|node| matches!(node, Logical::Table(table) if !table.computed.is_empty()));
    sides.key(called_sides(key)).is_some_and(|(_, of_right)| !(of_right.calls_routine() && may_be_indexed))
        && !on.iter().any(|condition| sides.key(hashable_sides(condition)).is_some())
        && !right.calls_routine()
}

/// Gives a condition on the rows of `plan` to the inner join within that can take it as its first key. Returns false if there is none.
fn sink(plan: &mut Logical, mut condition: Expr, variables: &Variables) -> bool {
    match plan {
        Logical::Project { input, outputs } => {
            let definitions = Definitions::of(&*outputs);
            definitions.can_substitute(&condition) && {
                definitions.substitute(&mut condition);
                sink(input, condition, variables)
            }
        }
        Logical::Join(join)
            if !matches!(join.kind, JoinKind::Right | JoinKind::Full)
                && !join.on.as_ref().is_some_and(Expr::is_volatile) =>
        {
            let sides = Sides::of(&join.left, &join.right);
            if !condition.reads(&sides.right) {
                return sink(&mut join.left, condition, variables);
            }
            if join.kind != JoinKind::Inner {
                return false;
            }
            if !condition.reads(&sides.left) {
                return sink(&mut join.right, condition, variables);
            }
            let fits = join.keys.is_empty() && sides.key(called_sides(&condition)).is_some();
            if fits {
                join.on = combine(join.on.take().into_iter().flat_map(split).chain([condition]).collect());
                make_keys(join, variables);
            }
            fits
        }
        _ => false,
    }
}

/// Makes keys of the equalities that come before every other volatile condition of a join.
fn make_keys(join: &mut Join, variables: &Variables) {
    let sides = Sides::of(&join.left, &join.right);
    let (mut rest, mut lefts, mut rights) = (Vec::<Expr>::new(), Vec::new(), Vec::new());
    for condition in join.on.take().into_iter().flat_map(split) {
        match sides.key(called_sides(&condition)).filter(|_| !rest.iter().any(Expr::is_volatile)) {
            Some((mut of_left, mut of_right)) => {
                for (key, calls) in [(&mut of_left, &mut lefts), (&mut of_right, &mut rights)] {
                    calls.extend(key.calls_routine().then(|| lift(key, variables)));
                }
                join.keys.push((of_left, of_right));
            }
            None => rest.push(condition),
        }
    }
    join.on = combine(rest);
    join.left = mem::take(&mut join.left).extended(lefts);
    join.right = mem::take(&mut join.right).extended(rights);
}
