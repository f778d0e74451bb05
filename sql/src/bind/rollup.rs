//! What grouping sets are computed from. Where one set has all keys, as in ROLLUP and CUBE, the rows are aggregated once by those, and each
//! set is made of these groups (Gray et al., "Data Cube", 1997: distributive and algebraic functions).

use super::sets::GroupBy;
use crate::{
    expr::{
        Expr,
        aggregate::{self, AggregateCall, Kind},
        cast::coerce,
        function,
    },
    plan::Plan,
    types::{DataType, Value, convert::CastContext},
};

/// Rows that all sets read, and what each set does with them.
pub(super) struct Source {
    pub plan: Plan,
    /// Over those rows.
    pub keys: Vec<Expr>,
    pub calls: Vec<AggregateCall>,
    /// For each aggregate of the query, its value; over the results of `calls`.
    pub values: Vec<Expr>,
}

impl Source {
    pub fn new(plan: Plan, by: &GroupBy, aggregates: Vec<AggregateCall>) -> Source {
        let mut stages = Stages { keys: by.keys.len(), first: Vec::new(), second: Vec::new() };
        let has_all_keys = !by.keys.is_empty() && by.sets.iter().any(|set| set.len() == by.keys.len());
        let values: Option<Vec<Expr>> = aggregates.iter().map(|call| stages.value(call)).collect();
        let Some(values) = values.filter(|_| has_all_keys) else {
            let values = aggregates.iter().enumerate().map(|(slot, call)| Expr::Column { slot, ty: call.ty }).collect();
            return Source { plan, keys: by.keys.clone(), calls: aggregates, values };
        };
        let plan = Plan::Aggregate { input: Box::new(plan), groups: by.keys.clone(), aggregates: stages.first };
        let keys = plan.columns().into_iter().take(by.keys.len()).collect();
        Source { plan, keys, calls: stages.second, values }
    }
}

/// Aggregates over the rows, and for each of them one over its results.
struct Stages {
    keys: usize,
    first: Vec<AggregateCall>,
    second: Vec<AggregateCall>,
}

impl Stages {
    /// Returns the value of a call, over the results of the second stage; `None` unless two stages give exactly what one does.
    fn value(&mut self, call: &AggregateCall) -> Option<Expr> {
        if call.distinct || !call.order_by.is_empty() {
            return None;
        }
        match call.kind().ok()? {
            Kind::CountRows | Kind::Count => {
                // The empty set has a row even where there is no group.
                let args = vec![self.add(call.clone(), "sum")?, Expr::constant(Value::Int8(0), DataType::INT8)];
                Some(Expr::Coalesce { args, ty: call.ty })
            }
            Kind::SumInteger | Kind::SumBigint | Kind::SumNumeric | Kind::SumInterval | Kind::SumMoney => {
                self.add(call.clone(), "sum")
            }
            Kind::Min | Kind::Max | Kind::BoolAnd | Kind::BoolOr | Kind::BitAnd | Kind::BitOr | Kind::BitXor => {
                self.add(call.clone(), function::get(call.function).name)
            }
            // The argument is evaluated twice.
            Kind::AverageInteger | Kind::AverageNumeric
                if !call.args.iter().chain(&call.filter).any(Expr::is_volatile) =>
            {
                let [sum, count] = ["sum", "count"].map(|name| {
                    let part = aggregate::resolve(name, None, call.args.clone()).ok()?;
                    let total = self.add(AggregateCall { filter: call.filter.clone(), ..part }, "sum")?;
                    coerce(total, DataType::NUMERIC, -1, CastContext::Implicit).ok()
                });
                // The sum is NULL where the count is 0.
                function::operator("/", Some(sum?), count?).ok()
            }
            _ => None,
        }
    }

    /// Adds a call to the first stage, and the aggregate `merge` of its results to the second. Returns that, in the type of the call.
    fn add(&mut self, call: AggregateCall, merge: &str) -> Option<Expr> {
        let (slot, ty) = (self.first.len(), call.ty);
        let merging = aggregate::resolve(merge, None, vec![Expr::Column { slot: self.keys + slot, ty }]).ok()?;
        let merged = Expr::Column { slot, ty: merging.ty };
        self.first.push(call);
        self.second.push(merging);
        coerce(merged, ty, -1, CastContext::Assignment).ok()
    }
}
