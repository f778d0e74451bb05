//! Each window gets a node of its own, with a sort below it. Later rules treat that sort as any other: an index may spare it, and it may
//! spare the one of ORDER BY.

use super::lift;
use crate::{
    error::Result,
    expr::{Expr, VariableId, Variables},
    plan::{
        Tree, WindowCall, WindowFunction,
        logical::{Logical, Output},
    },
};

/// Calls, each with its column.
type Calls = Vec<(VariableId, WindowCall)>;

pub(super) fn apply(plan: Logical, variables: &Variables) -> Result<Logical> {
    plan.bottom_up(&mut |plan| {
        let Logical::Window { input, calls } = plan else { return Ok(plan) };
        let mut windows = by_window(calls);
        let lifted = windows.iter_mut().flat_map(|calls| lift_calls(calls, variables)).collect();
        Ok(windows.into_iter().fold(input.extended(lifted), |mut plan, calls| {
            let keys = calls[0].1.sort_keys();
            if !keys.is_empty() {
                plan = Logical::Sort { input: Box::new(plan), keys };
            }
            Logical::Window { input: Box::new(plan), calls }
        }))
    })
}

/// Returns the calls of each window, in the order in which the windows are first named.
fn by_window(calls: Calls) -> Vec<Calls> {
    let mut windows: Vec<Calls> = Vec::new();
    for (id, call) in calls {
        let is_same = |other: &WindowCall| other.partition_by == call.partition_by && other.order_by == call.order_by;
        match windows.iter_mut().find(|window| is_same(&window[0].1)) {
            Some(window) => window.push((id, call)),
            None => windows.push(vec![(id, call)]),
        }
    }
    windows
}

/// Moves calls of users' functions into columns, and volatile keys too: the sort and the window must see the same values.
fn lift_calls(window: &mut Calls, variables: &Variables) -> Vec<Output> {
    let mut lifted = Vec::new();
    for (_, call) in window.iter_mut() {
        let mut take = |expr: &mut Expr| lifted.extend(expr.calls_routine().then(|| lift(expr, variables)));
        if let WindowFunction::Aggregate(aggregate) = &mut call.function {
            aggregate.for_each_expr_mut(&mut take);
        }
        call.args.iter_mut().for_each(take);
    }
    let [(_, first), others @ ..] = &mut window[..] else { return lifted };
    let keys = first.partition_by.iter_mut().chain(first.order_by.iter_mut().map(|key| &mut key.expr));
    lifted.extend(keys.filter(|key| key.is_volatile() || key.calls_routine()).map(|key| lift(key, variables)));
    for (_, call) in others {
        (call.partition_by, call.order_by) = (first.partition_by.clone(), first.order_by.clone());
    }
    lifted
}
