//! `min` or `max` of a column that an index has in order reads one row.

use super::{Methods, bottom_up, limits};
use crate::{
    error::Result,
    expr::{
        Expr, function,
        predicates::{combine, split},
    },
    plan::{AggregateCall, Plan, Scan, SortKey},
    types::{DataType, Value},
};

pub(super) fn apply(plan: Plan, methods: Methods) -> Result<Plan> {
    bottom_up(plan, &mut |mut plan| {
        if let Plan::Aggregate { input, groups, aggregates } = &mut plan
            && let (Plan::Scan(scan), [], [call]) = (&mut **input, &groups[..], &aggregates[..])
            && methods.index_scan
        {
            read_first(scan, call);
        }
        Ok(plan)
    })
}

fn read_first(scan: &mut Scan, call: &AggregateCall) {
    let name = function::get(call.function).name;
    let ([argument @ Expr::Column { slot, ty }], None, "min" | "max") = (&call.args[..], &call.filter, name) else {
        return;
    };
    let key = |nulls_first| [SortKey { expr: argument.clone(), descending: name == "max", nulls_first }];
    if scan.limit.is_some()
        || ![false, true].into_iter().any(|nulls_first| limits::order_by_index(scan, &key(nulls_first)))
    {
        return;
    }
    let slot = scan.columns[*slot];
    if !scan.relation.columns()[slot].not_null {
        let has_value = Expr::Not(Box::new(Expr::IsNull(Box::new(Expr::Column { slot, ty: *ty }))));
        scan.filter = combine(scan.filter.take().into_iter().flat_map(split).chain([has_value]).collect());
    }
    scan.limit = Some(Expr::constant(Value::Int8(1), DataType::INT8));
}
