//! `min` or `max` of a column that an index has in order reads one row.

use super::{Methods, cost, limits};
use crate::{
    error::Result,
    expr::{
        Expr, function,
        predicates::{combine, split},
    },
    plan::{AggregateCall, Join, JoinKind, Plan, Scan, SortKey, Tree},
    types::{DataType, Value},
};

/// More calls are computed by one scan.
const CALLS_MAX: usize = 8;

pub(super) fn apply(plan: Plan, methods: Methods) -> Result<Plan> {
    plan.bottom_up(&mut |plan| Ok(Some(&plan).filter(|_| methods.index_scan).and_then(by_indexes).unwrap_or(plan)))
}

/// Returns a plan that reads one row for each call of an aggregation, and joins the results.
fn by_indexes(plan: &Plan) -> Option<Plan> {
    let Plan::Aggregate { input, groups, aggregates } = plan else { return None };
    let (Plan::Scan(scan), []) = (&**input, &groups[..]) else { return None };
    // Each scan might pass all rows before its filter lets one through. For a few rows one request is better than several.
    let is_worth_several =
        || scan.filter.is_none() && !input.is_volatile() && cost::scan(scan) > aggregates.len() as f64 * cost::REQUEST;
    if aggregates.len() > CALLS_MAX || aggregates.len() > 1 && !is_worth_several() {
        return None;
    }
    let alone = |call: &AggregateCall| {
        let input = Box::new(Plan::Scan(Box::new(first_row(scan, call)?)));
        Some(Plan::Aggregate { input, groups: Vec::new(), aggregates: vec![call.clone()] })
    };
    let plans: Vec<Plan> = aggregates.iter().map(alone).collect::<Option<_>>()?;
    plans.into_iter().reduce(|left, right| Plan::Join(Box::new(Join::new(JoinKind::Inner, left, right, None))))
}

/// Returns a scan of the one row that decides a call.
fn first_row(scan: &Scan, call: &AggregateCall) -> Option<Scan> {
    let name = function::get(call.function).name;
    let ([argument @ Expr::Column { slot, ty }], None, "min" | "max") = (&call.args[..], &call.filter, name) else {
        return None;
    };
    let key = |nulls_first| [SortKey { expr: argument.clone(), descending: name == "max", nulls_first }];
    let mut scan = scan.clone();
    if scan.limit.is_some()
        || ![false, true].into_iter().any(|nulls_first| limits::order_by_index(&mut scan, &key(nulls_first)))
    {
        return None;
    }
    let slot = scan.columns[*slot];
    if !scan.relation.columns()[slot].not_null {
        let has_value = Expr::Not(Box::new(Expr::IsNull(Box::new(Expr::Column { slot, ty: *ty }))));
        scan.filter = combine(scan.filter.take().into_iter().flat_map(split).chain([has_value]).collect());
    }
    scan.limit = Some(Expr::constant(Value::Int8(1), DataType::INT8));
    Some(scan)
}
