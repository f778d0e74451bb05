//! Equalities between the two sides of a join become hash keys.

use super::bottom_up;
use crate::{
    error::Result,
    expr::{
        Expr,
        predicates::{combine, equality_sides, split},
    },
    plan::{JoinKind, Plan},
};

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    bottom_up(plan, &mut |plan| {
        let Plan::Join(mut join) = plan else { return Ok(plan) };
        let width = join.left.width();
        let mut rest = Vec::new();
        for condition in join.on.take().into_iter().flat_map(split) {
            match equality_sides(&condition, width) {
                Some(pair) => join.keys.push(pair),
                None => rest.push(condition),
            }
        }
        join.on = combine(rest);
        // A join that keeps its left side can look rows up.
        if join.kind == JoinKind::Right {
            return Ok(mirrored(*join));
        }
        Ok(Plan::Join(join))
    })
}

/// A right join as a left join with its columns put back in order.
fn mirrored(join: crate::plan::Join) -> Plan {
    let (left_types, right_types) = (join.left.types(), join.right.types());
    let (left_width, right_width) = (left_types.len(), right_types.len());
    let on = join.on.map(|on| {
        on.transform(&mut |part| match part {
            Expr::Column { slot, ty } if slot < left_width => Expr::Column { slot: slot + right_width, ty },
            Expr::Column { slot, ty } => Expr::Column { slot: slot - left_width, ty },
            other => other,
        })
    });
    let keys = join.keys.into_iter().map(|(left, right)| (right, left)).collect();
    let swapped = crate::plan::Join::new(JoinKind::Left, join.right, join.left, on).with_keys(keys);
    let lefts = left_types.into_iter().enumerate().map(|(slot, ty)| Expr::Column { slot: slot + right_width, ty });
    let rights = right_types.into_iter().enumerate().map(|(slot, ty)| Expr::Column { slot, ty });
    Plan::Project { expressions: lefts.chain(rights).collect(), input: Box::new(Plan::Join(Box::new(swapped))) }
}
