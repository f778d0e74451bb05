//! Functions of users are called where rows are projected, filtered and joined: what sorts, groups and the like finds their values
//! in columns. And no table is read on while such a function may be writing to it: its rows are all there before the first call.

use crate::{
    error::Result,
    expr::Expr,
    plan::{Plan, Tree},
};

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    // The binder counts up from 1.
    let mut id = u32::MAX;
    plan.bottom_up(&mut |plan| Ok(read_before(lifted(plan), &mut id)))
}

/// Moves the calls of a sort, an aggregation or a DISTINCT into columns behind those of its input.
fn lifted(mut plan: Plan) -> Plan {
    let (Plan::Sort { input, .. } | Plan::Aggregate { input, .. } | Plan::Distinct { input, .. }) = &plan else {
        return plan;
    };
    let columns = input.columns();
    let mut expressions = columns.clone();
    // The limit of a sort has no calls (`limits`).
    plan.for_each_own_expr_mut(&mut |expr| {
        if expr.calls_routine() {
            let column = Expr::Column { slot: expressions.len(), ty: expr.ty() };
            expressions.push(std::mem::replace(expr, column));
        }
    });
    if expressions.len() == columns.len() {
        return plan;
    }
    plan.for_each_child_mut(&mut |input, _| {
        *input = Plan::Project { input: Box::new(std::mem::take(input)), expressions: expressions.clone() };
    });
    // The added columns go again.
    if let Plan::Aggregate { .. } = plan { plan } else { Plan::Project { input: Box::new(plan), expressions: columns } }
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
        let definition = std::mem::take(plan);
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
