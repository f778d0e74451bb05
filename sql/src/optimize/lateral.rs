//! A LATERAL item over a cross product moves to the side that it reads. In `FROM a, b, unnest(a.ids) id WHERE b.id = id` it then
//! runs once for each row of `a`, and `b` is joined by its key. So does the subquery of `WHERE b.id = (SELECT … a.id …)`.

use super::{bottom_up, push_filters};
use crate::{
    error::Result,
    expr::predicates::split,
    plan::{ApplyKind, JoinKind, Plan},
};

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    let mut has_moved = false;
    let plan = bottom_up(plan, &mut |plan| {
        Ok(match plan {
            Plan::Apply { input, subplan, kind: ApplyKind::Join { left: false, on } }
                if is_movable(&input, &subplan) =>
            {
                has_moved = true;
                let item = Plan::Apply { input, subplan, kind: ApplyKind::Join { left: false, on: None } };
                push_filters::filtered(moved(item), on.into_iter().flat_map(split).collect())
            }
            Plan::Filter { input, predicate } if is_movable_value(&input) => {
                has_moved = true;
                Plan::Filter { input: Box::new(moved(*input)), predicate }
            }
            other => other,
        })
    })?;
    if has_moved { push_filters::apply(plan) } else { Ok(plan) }
}

fn is_movable_value(plan: &Plan) -> bool {
    let Plan::Apply { input, subplan, kind: ApplyKind::Scalar { .. } } = plan else { return false };
    is_movable(input, subplan) && subplan.refers_to_outer(1)
}

/// A join with a condition stays below: it may remove rows for which the item would fail.
fn is_movable(input: &Plan, subplan: &Plan) -> bool {
    let Plan::Join(join) = input else { return false };
    if join.kind != JoinKind::Inner || join.on.is_some() || subplan.is_volatile() {
        return false;
    }
    let (read, width) = (subplan.outer_columns(), join.left.width());
    read.iter().all(|slot| *slot < width) || read.iter().all(|slot| *slot >= width)
}

/// Returns a plan with the same columns as one that [`is_movable`].
fn moved(plan: Plan) -> Plan {
    let all = plan.width();
    let Plan::Apply { input, mut subplan, kind } = plan else { return plan };
    let added = all - input.width();
    let Plan::Join(mut join) = *input else { return Plan::Apply { input, subplan, kind } };
    let width = join.left.width();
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
