//! A LATERAL item over a cross product moves to the side that it reads. In `FROM a, b, unnest(a.ids) id WHERE b.id = id` it then
//! runs once for each row of `a`, and `b` is joined by its key. So does the subquery of `WHERE b.id = (SELECT … a.id …)`.

use std::mem;

use super::push_filters;
use crate::{
    error::Result,
    expr::predicates::split,
    plan::{
        ApplyKind, JoinKind, Tree,
        logical::{Apply, Logical},
    },
};

pub(super) fn apply(plan: Logical) -> Result<Logical> {
    let mut has_moved = false;
    let plan = plan.bottom_up(&mut |plan| {
        Ok(match plan {
            Logical::Apply(mut item)
                if matches!(item.kind, ApplyKind::Join { left: false, .. }) && is_movable(&item) =>
            {
                has_moved = true;
                let on = if let ApplyKind::Join { on, .. } = &mut item.kind { on.take() } else { None };
                moved(Logical::Apply(item)).filtered(on.into_iter().flat_map(split).collect())
            }
            Logical::Filter { input, predicate } if is_movable_value(&input) => {
                has_moved = true;
                Logical::Filter { input: Box::new(moved(*input)), predicate }
            }
            other => other,
        })
    })?;
    if has_moved { push_filters::apply(plan) } else { Ok(plan) }
}

fn is_movable_value(plan: &Logical) -> bool {
    let Logical::Apply(apply) = plan else { return false };
    matches!(apply.kind, ApplyKind::Scalar { .. }) && is_movable(apply) && apply.is_correlated()
}

/// A join with a condition stays below: it may remove rows for which the item would fail.
fn is_movable(item: &Apply) -> bool {
    let (Logical::Join(join), subquery) = (&item.input, &item.subquery.plan) else { return false };
    let is_product = join.kind == JoinKind::Inner && join.on.is_none();
    is_product && !subquery.is_volatile() && !(subquery.reads(&join.left.ids()) && subquery.reads(&join.right.ids()))
}

/// Exchanges an item that [`is_movable`] with the join below it.
fn moved(plan: Logical) -> Logical {
    let Logical::Apply(mut item) = plan else { return plan };
    let Logical::Join(join) = &mut item.input else { return Logical::Apply(item) };
    let reads_left = item.subquery.plan.reads(&join.left.ids());
    let [left, right] = [&mut join.left, &mut join.right].map(mem::take);
    let above = |input| Logical::Apply(Box::new(Apply { input, ..*item }));
    let (left, right) = if reads_left { (above(left), right) } else { (left, above(right)) };
    Logical::join(JoinKind::Inner, left, right, None)
}
