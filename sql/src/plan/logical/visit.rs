//! Walking logical plans.

use super::Logical;
use crate::{
    expr::Expr,
    plan::{Effect, Tree},
};

/// The walks of [`Tree`] under these names; the last argument is `mut` or nothing.
macro_rules! walks {
    ($children:ident, $own:ident, $each:ident, $iter:ident $(, $mutable:tt)?) => {
        fn $children(&$($mutable)? self, visit: &mut dyn FnMut(&$($mutable)? Logical, bool)) {
            match self {
                Logical::Values { .. } | Logical::Table(_) | Logical::System { .. } | Logical::CteScan { .. } => {}
                Logical::Filter { input, .. }
                | Logical::Project { input, .. }
                | Logical::Limit { input, .. }
                | Logical::Aggregate { input, .. }
                | Logical::DistinctOn { input, .. }
                | Logical::Sort { input, .. }
                | Logical::ProjectSet { input, .. }
                | Logical::Window { input, .. }
                | Logical::Sequence { input, .. }
                | Logical::Lock { input, .. } => visit(input, false),
                Logical::Distinct(query) => visit(&$($mutable)? query.plan, false),
                Logical::Join(join) => {
                    visit(&$($mutable)? join.left, false);
                    visit(&$($mutable)? join.right, false);
                }
                Logical::Apply(apply) => {
                    visit(&$($mutable)? apply.input, false);
                    visit(&$($mutable)? apply.subquery.plan, true);
                }
                Logical::SetOperation { sides, .. } | Logical::Recursive { sides, .. } => {
                    sides.$iter().for_each(|side| visit(&$($mutable)? side.plan, false));
                }
                Logical::Cte { definition, input, .. } => {
                    visit(&$($mutable)? definition.plan, false);
                    visit(input, false);
                }
                Logical::Change(change) => {
                    change.queries.$iter().for_each(|(row, query)| visit(&$($mutable)? query.plan, row.is_some()));
                }
            }
        }

        fn $own(&$($mutable)? self, visit: &mut dyn FnMut(&$($mutable)? Expr)) {
            match self {
                Logical::System { .. } | Logical::CteScan { .. } | Logical::Distinct(_) | Logical::Lock { .. } => {}
                Logical::Cte { .. } | Logical::Recursive { .. } | Logical::SetOperation { .. } => {}
                Logical::Values { rows, .. } => rows.$iter().flatten().for_each(visit),
                Logical::Table(table) => table.filter.$iter().for_each(visit),
                Logical::Filter { predicate, .. } => visit(predicate),
                Logical::Project { outputs, .. } => outputs.$iter().for_each(|(_, expr)| visit(expr)),
                Logical::Limit { limit, offset, ties, .. } => {
                    ties.$iter().map(|key| &$($mutable)? key.expr).chain(limit).chain(offset).for_each(visit);
                }
                Logical::Join(join) => {
                    let keys = join.keys.$iter().flat_map(|(left, right)| [left, right]);
                    keys.chain(&$($mutable)? join.on).for_each(visit);
                }
                Logical::Apply(apply) => apply.kind.$each(visit),
                Logical::Aggregate { groups, aggregates, .. } => {
                    groups.$iter().for_each(|(_, expr)| visit(expr));
                    aggregates.$iter().for_each(|(_, call)| call.$each(visit));
                }
                Logical::DistinctOn { on, .. } => on.$iter().for_each(visit),
                Logical::Sort { keys, .. } => keys.$iter().for_each(|key| visit(&$($mutable)? key.expr)),
                Logical::ProjectSet { functions, .. } => {
                    functions.$iter().for_each(|function| visit(&$($mutable)? function.call));
                }
                Logical::Window { calls, .. } => calls.$iter().for_each(|(_, call)| call.$each(visit)),
                Logical::Sequence { calls, .. } => calls.$iter().flat_map(|call| &$($mutable)? call.args).for_each(visit),
                Logical::Change(change) => change.action.$each(visit),
            }
        }
    };
}

impl Tree for Logical {
    walks!(for_each_child, for_each_own_expr, for_each_expr, iter);
    walks!(for_each_child_mut, for_each_own_expr_mut, for_each_expr_mut, iter_mut, mut);

    fn effect(&self) -> Option<Effect> {
        match self {
            Logical::Sequence { .. } => Some(Effect::Draws),
            Logical::Lock { .. } | Logical::Change(_) => Some(Effect::Acts),
            _ => None,
        }
    }
}
