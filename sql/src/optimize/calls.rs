//! Functions of users are called where rows are projected, filtered and joined: what sorts, groups and the like finds their values
//! in columns. And no table is read on while such a function may be writing to it: its rows are all there before the first call.

use super::bottom_up;
use crate::{
    error::Result,
    expr::Expr,
    plan::{AggregateCall, Plan, WindowCall, WindowFunction},
};

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    // The binder counts up from 1.
    let mut id = u32::MAX;
    bottom_up(plan, &mut |plan| Ok(read_before(lifted(plan), &mut id)))
}

/// Calls that become columns behind those of a node's input.
pub(super) struct Calls {
    width: usize,
    exprs: Vec<Expr>,
}

impl Calls {
    /// None yet, behind so many columns.
    pub(super) fn behind(width: usize) -> Calls {
        Calls { width, exprs: Vec::new() }
    }

    pub(super) fn count(&self) -> usize {
        self.exprs.len()
    }

    /// Makes an input compute the columns.
    pub(super) fn add_to(&self, input: &mut Plan) {
        if !self.exprs.is_empty() {
            let taken = std::mem::replace(input, Plan::one_row());
            let expressions = taken.columns().into_iter().chain(self.exprs.iter().cloned()).collect();
            *input = Plan::Project { input: Box::new(taken), expressions };
        }
    }

    /// Replaces an expression by another column, if it has a call.
    pub(super) fn take(&mut self, expr: &mut Expr) {
        if expr.calls_routine() {
            self.take_always(expr);
        }
    }

    pub(super) fn take_always(&mut self, expr: &mut Expr) {
        let column = Expr::Column { slot: self.width + self.exprs.len(), ty: expr.ty() };
        self.exprs.push(std::mem::replace(expr, column));
    }

    fn take_of_aggregate(&mut self, aggregate: &mut AggregateCall) {
        aggregate.filter.iter_mut().chain(&mut aggregate.args).for_each(|expr| self.take(expr));
        aggregate.order_by.iter_mut().for_each(|key| self.take(&mut key.expr));
    }

    /// Leaves the keys of the window alone.
    pub(super) fn take_of_window(&mut self, call: &mut WindowCall) {
        if let WindowFunction::Aggregate(aggregate) = &mut call.function {
            self.take_of_aggregate(aggregate);
        }
        call.args.iter_mut().for_each(|arg| self.take(arg));
    }
}

fn lifted(mut plan: Plan) -> Plan {
    let input = match &plan {
        Plan::Sort { input, .. } | Plan::Aggregate { input, .. } | Plan::Distinct { input, .. } => input,
        _ => return plan,
    };
    let mut calls = Calls::behind(input.width());
    match &mut plan {
        Plan::Sort { keys, .. } => keys.iter_mut().for_each(|key| calls.take(&mut key.expr)),
        Plan::Distinct { on, .. } => on.iter_mut().flatten().for_each(|expr| calls.take(expr)),
        Plan::Aggregate { groups, aggregates, .. } => {
            groups.iter_mut().for_each(|expr| calls.take(expr));
            for aggregate in aggregates {
                calls.take_of_aggregate(aggregate);
            }
        }
        _ => {}
    }
    let (width, added) = (calls.width, calls.count());
    if added == 0 {
        return plan;
    }
    plan.for_each_child_mut(&mut |input, _| calls.add_to(input));
    if let Plan::Aggregate { .. } = plan {
        return plan;
    }
    // The added columns go again.
    let kept = plan.columns().into_iter().enumerate().filter(|(slot, _)| !(width..width + added).contains(slot));
    let expressions = kept.map(|(_, column)| column).collect();
    Plan::Project { input: Box::new(plan), expressions }
}

fn read_before(mut plan: Plan, id: &mut u32) -> Plan {
    let writes = Expr::calls_volatile_routine;
    let may_write = match &plan {
        Plan::Filter { predicate, .. } => writes(predicate),
        Plan::Project { expressions, .. } => expressions.iter().any(writes),
        Plan::ProjectSet { functions, .. } => functions.iter().any(|function| writes(&function.call)),
        Plan::Join(join) => join.on.iter().any(writes),
        Plan::Apply { subplan, .. } => subplan.calls_volatile_routine() && subplan.refers_to_outer(1),
        _ => false,
    };
    if may_write {
        plan.for_each_child_mut(&mut |input, is_subplan| {
            if !is_subplan && !read_below_calls(input, id) {
                read_to_end(input, id);
            }
        });
    }
    plan
}

/// Has the rows read to their end below the first call that `plan` makes for each: all calls for one row are to come before those for
/// the next. Returns false if it makes none.
fn read_below_calls(plan: &mut Plan, id: &mut u32) -> bool {
    let makes_calls = plan.makes_calls();
    let (Plan::Filter { input, .. }
    | Plan::Project { input, .. }
    | Plan::ProjectSet { input, .. }
    | Plan::Sequence { input, .. }
    | Plan::Apply { input, .. }) = plan
    else {
        return false;
    };
    if read_below_calls(input, id) {
        return true;
    }
    if makes_calls {
        read_to_end(input, id);
    }
    makes_calls
}

fn read_to_end(plan: &mut Plan, id: &mut u32) {
    if streams(plan) {
        let definition = std::mem::replace(plan, Plan::one_row());
        let name = "rows".to_owned();
        let scan = Plan::CteScan { id: *id, name: name.clone(), types: definition.types() };
        *plan = Plan::Cte { id: *id, name, definition: definition.into(), is_lazy: false, input: Box::new(scan) };
        *id -= 1;
    }
}

/// Whether a node gives rows while it still reads a table.
fn streams(plan: &Plan) -> bool {
    match plan {
        Plan::Scan(scan) => !scan.is_point(),
        Plan::LookupJoin(_) => true,
        Plan::Aggregate { .. } => plan.is_sorted_aggregate(),
        Plan::Sort { .. } => false,
        Plan::Cte { is_lazy: false, input, .. } => streams(input),
        other => {
            let mut found = false;
            other.for_each_child(&mut |child, _| found |= streams(child));
            found
        }
    }
}
