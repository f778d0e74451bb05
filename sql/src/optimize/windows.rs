//! Each window gets a node of its own, with a sort below it. Later rules treat that sort as any other: an index may spare it, and it may
//! spare the one of ORDER BY.

use super::{bottom_up, calls::Calls};
use crate::{
    error::Result,
    expr::Expr,
    plan::{Plan, WindowCall},
};

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    bottom_up(plan, &mut |plan| match plan {
        Plan::Window { input, calls } => Ok(separated(*input, calls)),
        other => Ok(other),
    })
}

/// The calls that name one window, each with its position among all calls.
type Window = Vec<(usize, WindowCall)>;

/// Returns a plan with the columns of `input` and then those of `calls`.
fn separated(mut plan: Plan, calls: Vec<WindowCall>) -> Plan {
    let (width, count) = (plan.width(), calls.len());
    let (mut windows, mut lifted) = (by_window(calls), Calls::behind(width));
    windows.iter_mut().for_each(|window| lift(window, &mut lifted));
    lifted.add_to(&mut plan);
    let mut slots: Vec<usize> = (0..width + count).collect();
    for (computed, (position, _)) in windows.iter().flatten().enumerate() {
        slots[width + position] = width + lifted.count() + computed;
    }
    for window in windows {
        let calls: Vec<WindowCall> = window.into_iter().map(|(_, call)| call).collect();
        let keys = calls[0].sort_keys();
        if !keys.is_empty() {
            plan = Plan::Sort { input: Box::new(plan), keys, limit: None };
        }
        plan = Plan::Window { input: Box::new(plan), calls };
    }
    let columns = plan.columns();
    let expressions: Vec<Expr> = slots.into_iter().map(|slot| columns[slot].clone()).collect();
    if expressions == columns { plan } else { Plan::Project { input: Box::new(plan), expressions } }
}

/// Returns the windows in the order in which they are first named.
fn by_window(calls: Vec<WindowCall>) -> Vec<Window> {
    let mut windows: Vec<Window> = Vec::new();
    for (position, call) in calls.into_iter().enumerate() {
        let is_same = |other: &WindowCall| other.partition_by == call.partition_by && other.order_by == call.order_by;
        match windows.iter_mut().find(|window| is_same(&window[0].1)) {
            Some(window) => window.push((position, call)),
            None => windows.push(vec![(position, call)]),
        }
    }
    windows
}

/// Moves calls of users' functions into columns, and volatile keys too: the sort and the window must see the same values.
fn lift(window: &mut Window, lifted: &mut Calls) {
    window.iter_mut().for_each(|(_, call)| lifted.take_of_window(call));
    let [(_, first), others @ ..] = &mut window[..] else { return };
    let keys = first.partition_by.iter_mut().chain(first.order_by.iter_mut().map(|key| &mut key.expr));
    keys.filter(|key| key.is_volatile() || key.calls_routine()).for_each(|key| lifted.take_always(key));
    for (_, call) in others {
        (call.partition_by, call.order_by) = (first.partition_by.clone(), first.order_by.clone());
    }
}
