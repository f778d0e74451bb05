//! The projection of a view, of a subquery in FROM or of a common table expression gets out of the way, as by PostgreSQL's pull-up of
//! subqueries. Its tables are then ordered and looked up together with those around it, and aggregated where their rows lie.
//!
//! | a projection that | goes from below |
//! |---|---|
//! | only passes columns on or renames them | a projection, an aggregation, and any join |
//! | computes something that is not volatile | an inner join whose condition does not read it, and a projection that only picks columns |
//! | computes something that is NULL wherever its columns are | the padded side of such an outer join too |
//!
//! What is computed then is computed for fewer rows or for more, but for no values that the projection would not have seen. A view with a security
//! barrier is not looked into.

use std::mem;

use super::{join_order, prune, substitution::Definitions};
use crate::{
    error::Result,
    expr::{Expr, Ids, function},
    plan::{
        JoinKind, Tree,
        logical::{Join, Logical, Output, passed},
    },
};

pub(super) fn apply(mut plan: Logical) -> Result<Logical> {
    // What nobody reads is not to hold a projection back.
    let is_projected = |side: &Logical| matches!(side, Logical::Project { .. });
    if plan.any(&|node| matches!(node, Logical::Join(join) if is_projected(&join.left) || is_projected(&join.right))) {
        plan = prune::apply(plan)?;
    }
    plan.bottom_up(&mut |plan| {
        Ok(match plan {
            Logical::Join(join) => pulled_up(join),
            other => merged(other),
        })
    })
}

/// Lets a projection or an aggregation take the place of the projection below it too, if one of the two computes nothing.
fn merged(mut plan: Logical) -> Logical {
    let only_picks = matches!(&plan, Logical::Project { outputs, .. } if are_different_columns(outputs));
    if let Logical::Project { input, .. } | Logical::Aggregate { input, .. } = &mut plan
        && let Logical::Project { input: below, outputs } = &**input
        && (only_picks && !is_volatile(outputs) || computed(outputs, below).is_empty())
    {
        let outputs = take_outputs(input);
        let definitions = Definitions::of(&outputs);
        plan.for_each_own_expr_mut(&mut |expr| definitions.substitute(expr));
    }
    plan
}

fn are_different_columns(outputs: &[Output]) -> bool {
    outputs.iter().filter_map(|(_, expr)| expr.as_variable()).collect::<Ids>().len() == outputs.len()
}

fn is_volatile(outputs: &[Output]) -> bool {
    outputs.iter().any(|(_, expr)| expr.is_volatile())
}

/// Returns a plan with the columns of a join, in which the projections of its sides stand above it as far as they can.
fn pulled_up(mut join: Box<Join>) -> Logical {
    // The other side's columns; none if the projection's own do not come out of the join.
    let (side, others) = match [&join.left, &join.right].map(|side| is_in_the_way(side, &join)) {
        [true, _] if join.kind.yields_pairs() => (&mut join.left, Some(join.right.columns())),
        [true, _] => (&mut join.left, Some(Vec::new())),
        [_, true] => (&mut join.right, join.kind.yields_pairs().then(|| join.left.columns())),
        _ => return Logical::Join(join),
    };
    let mut outputs = take_outputs(side);
    let definitions = Definitions::of(&outputs);
    join.on.iter_mut().for_each(|on| definitions.substitute(on));
    let plan = pulled_up(join);
    let Some(others) = others.filter(|_| !definitions.is_empty()) else { return plan };
    outputs.extend(others.into_iter().map(passed));
    merged(Logical::Project { input: Box::new(plan), outputs })
}

/// Whether the side of a join is a projection that can move above it, and hides a table or further joins from it.
fn is_in_the_way(side: &Logical, join: &Join) -> bool {
    let Logical::Project { input, outputs } = side else { return false };
    let is_inner = join.kind == JoinKind::Inner;
    // More inputs would be ordered greedily. Those of the system are never analysed: whoever wrote their view knew better.
    let is_searched = || {
        let inputs = [&join.left, &join.right].into_iter().map(count_inputs).sum::<usize>();
        is_inner && inputs <= join_order::INPUTS_MAX && input.any(&|node| matches!(node, Logical::Table(_)))
    };
    let hides = match unprojected(input) {
        Logical::Table(_) => true,
        Logical::Join(below) => below.kind == JoinKind::Inner && is_searched(),
        _ => false,
    };
    let is_padded = join.kind == if std::ptr::eq(side, &join.left) { JoinKind::Right } else { JoinKind::Left };
    let keeps_padding = || {
        let columns = input.ids();
        outputs.iter().all(|(_, expr)| expr.reads(&columns) && is_strict(expr))
    };
    let may_move = |computed: Ids| {
        let is_read = join.on.as_ref().is_some_and(|on| on.reads(&computed));
        computed.is_empty() || !is_read && !is_volatile(outputs) && (is_inner || is_padded && keeps_padding())
    };
    hides && may_move(computed(outputs, input))
}

/// Whether each part of an expression is NULL, and computes nothing, as soon as one of its arguments is NULL.
fn is_strict(expr: &Expr) -> bool {
    !expr.any(&mut |part| match part {
        Expr::Const { .. } | Expr::Variable(_) | Expr::Parameter { .. } | Expr::Cast { .. } => false,
        Expr::Call { function, .. } => !function::get(*function).strict,
        _ => true,
    })
}

/// Returns the ids of the outputs that are more than a column of the input.
fn computed(outputs: &[Output], input: &Logical) -> Ids {
    let columns = input.ids();
    let is_computed = |(_, expr): &&Output| !expr.as_variable().is_some_and(|id| columns.contains(&id));
    outputs.iter().filter(is_computed).map(|(id, _)| *id).collect()
}

/// Replaces a projection by its input.
fn take_outputs(plan: &mut Logical) -> Vec<Output> {
    let Logical::Project { input, outputs } = plan else { return Vec::new() };
    let outputs = mem::take(outputs);
    *plan = mem::take(input);
    outputs
}

fn unprojected(plan: &Logical) -> &Logical {
    if let Logical::Project { input, .. } = plan { unprojected(input) } else { plan }
}

fn count_inputs(plan: &Logical) -> usize {
    match unprojected(plan) {
        Logical::Join(join) if join.kind == JoinKind::Inner => count_inputs(&join.left) + count_inputs(&join.right),
        _ => 1,
    }
}
