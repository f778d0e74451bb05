//! Equalities between the two sides of a join become its keys.

use std::mem;

use crate::{
    error::Result,
    expr::{
        Expr, Ids,
        predicates::{combine, hashable_sides, split},
    },
    plan::{JoinKind, Tree, logical::Logical},
};

pub(super) fn apply(plan: Logical) -> Result<Logical> {
    plan.bottom_up(&mut |plan| {
        let Logical::Join(mut join) = plan else { return Ok(plan) };
        // A join that keeps its left side can look rows up.
        if join.kind == JoinKind::Right {
            join.kind = JoinKind::Left;
            mem::swap(&mut join.left, &mut join.right);
        }
        let sides = Sides::of(&join.left, &join.right);
        let mut rest: Vec<Expr> = join.on.take().into_iter().flat_map(split).collect();
        rest.retain(|condition| sides.key(hashable_sides(condition)).map(|key| join.keys.push(key)).is_none());
        join.on = combine(rest);
        Ok(Logical::Join(join))
    })
}

/// The columns of the two inputs of a join.
pub(super) struct Sides {
    pub left: Ids,
    pub right: Ids,
}

impl Sides {
    pub fn of(left: &Logical, right: &Logical) -> Sides {
        Sides { left: left.ids(), right: right.ids() }
    }

    /// Returns the operands of an equality with that of the left side first, if each is about a side of its own.
    pub fn key(&self, operands: Option<(Expr, Expr)>) -> Option<(Expr, Expr)> {
        let (a, b) = operands?;
        match [&a, &b].map(|operand| (operand.reads(&self.left), operand.reads(&self.right))) {
            [(true, false), (false, true)] => Some((a, b)),
            [(false, true), (true, false)] => Some((b, a)),
            _ => None,
        }
    }
}
