//! A LATERAL item over a cross product moves to the side that it reads. In `FROM a, b, unnest(a.ids) id WHERE b.id = id` it then
//! runs once for each row of `a`, and `b` is joined by its key.

use super::{bottom_up, push_filters};
use crate::{
    error::Result,
    expr::predicates::split,
    plan::{ApplyKind, Join, JoinKind, Plan},
};

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    let mut has_moved = false;
    let plan = bottom_up(plan, &mut |plan| {
        let Plan::Apply { input, subplan, kind: ApplyKind::Join { left: false, on } } = plan else { return Ok(plan) };
        Ok(match *input {
            Plan::Join(join) if is_movable(&join, &subplan) => {
                has_moved = true;
                push_filters::filtered(moved(join, subplan), on.into_iter().flat_map(split).collect())
            }
            input => Plan::Apply { input: Box::new(input), subplan, kind: ApplyKind::Join { left: false, on } },
        })
    })?;
    if has_moved { push_filters::apply(plan) } else { Ok(plan) }
}

/// A join with a condition stays below: it may remove rows for which the item would fail.
fn is_movable(join: &Join, subplan: &Plan) -> bool {
    if join.kind != JoinKind::Inner || join.on.is_some() || subplan.is_volatile() {
        return false;
    }
    let (read, width) = (subplan.outer_columns(), join.left.width());
    read.iter().all(|slot| *slot < width) || read.iter().all(|slot| *slot >= width)
}

/// Returns a plan with the columns of the join, then those of the subplan.
fn moved(mut join: Box<Join>, mut subplan: Box<Plan>) -> Plan {
    let kind = ApplyKind::Join { left: false, on: None };
    let (width, added) = (join.left.width(), subplan.width());
    if subplan.outer_columns().iter().all(|slot| *slot >= width) {
        subplan.rewrite_outer(&mut |depth, slot| (depth, if depth == 1 { slot - width } else { slot }));
        join.right = Plan::Apply { input: Box::new(join.right), subplan, kind };
        return Plan::Join(join);
    }
    join.left = Plan::Apply { input: Box::new(join.left), subplan, kind };
    let input = Box::new(Plan::Join(join));
    let mut expressions = input.columns();
    expressions[width..].rotate_left(added);
    Plan::Project { input, expressions }
}
