//! From the binder's tree to the plan that runs, in two stages. `rewrite` has the rules for logical plans, whose columns have ids. Those here
//! choose the physical plan: indexes, methods of joins, and what is read of which order. They go by its cost (`cost`, `estimate`) and its
//! properties (`order`).
//!
//! Rules are applied in order, and each is a file. Plans are reused with other parameters, so no rule looks at a parameter's value.

pub(crate) mod access;
mod build_side;
mod calls;
mod combine;
mod cost;
mod estimate;
mod extremes;
mod first_groups;
mod first_rows;
mod hashed_scans;
mod limits;
mod locks;
mod lookup_join;
mod merge_join;
mod methods;
mod numbered_rows;
mod order;
mod presorted;
mod rewrite;
mod searched_joins;
mod unread;

pub use self::methods::Methods;
use self::{access::Reading, estimate::Estimate};
use crate::{
    error::Result,
    expr::Variables,
    interrupt,
    plan::{
        Change, Join, Plan, Statement, Tree,
        display::Expected,
        logical::{Query, naming::named, placing::placed},
        verify::verify,
    },
};

/// Nodes that a condition or a sort key may gain by passing one projection. Without a limit each `x + x AS x` would double it.
const GROWTH_MAX: usize = 500;

/// A rule for physical plans.
struct Rule {
    name: &'static str,
    apply: fn(Plan, Methods) -> Result<Plan>,
}

/// In order.
const RULES: &[Rule] = &[
    Rule { name: "numbered_rows", apply: |plan, _| numbered_rows::apply(plan) },
    Rule { name: "searched_joins", apply: searched_joins::apply },
    Rule { name: "first_rows", apply: first_rows::apply },
    Rule { name: "lookup_join", apply: lookup_join::apply },
    Rule { name: "merge_join", apply: merge_join::apply },
    Rule { name: "build_side", apply: |plan, _| build_side::apply(plan) },
    Rule { name: "first_groups", apply: first_groups::apply },
    Rule { name: "limits", apply: limits::apply },
    Rule { name: "presorted", apply: presorted::apply },
    Rule { name: "extremes", apply: extremes::apply },
    Rule { name: "locks", apply: |plan, _| locks::apply(plan) },
    Rule { name: "calls", apply: |plan, _| calls::apply(plan) },
    Rule { name: "unread", apply: |plan, _| unread::apply(plan) },
    Rule { name: "hashed_scans", apply: |plan, _| hashed_scans::apply(plan) },
];

/// Applies all rules in order.
pub fn optimize(statement: Statement) -> Result<Statement> {
    optimize_with(statement, Methods::ALL)
}

/// As [`optimize`], within what the settings of a session allow.
pub fn optimize_with(statement: Statement, methods: Methods) -> Result<Statement> {
    match statement {
        Statement::Query(plan) => Ok(Statement::Query(optimize_plan(plan, methods)?)),
        Statement::Change(change) => match optimize_plan(Plan::Change(change), methods)? {
            Plan::Change(change) => Ok(Statement::Change(change)),
            _ => Err(crate::error::SqlError::internal("a change was optimised away")),
        },
        Statement::Explain { options, statement } => {
            Ok(Statement::Explain { options, statement: Box::new(optimize_with(*statement, methods)?) })
        }
    }
}

fn optimize_plan(bound: Plan, methods: Methods) -> Result<Plan> {
    let context = rewrite::Context { methods, variables: Variables::default() };
    let Query { plan, columns } = named(bound, &context.variables)?;
    let mut plan = placed(Query { plan: rewrite::apply(plan, &context)?, columns })?;
    for rule in RULES {
        plan = (rule.apply)(plan, methods)?;
        if cfg!(debug_assertions) {
            verify(&plan).inspect_err(|_| tracing::error!(rule = rule.name, "the rule has lost a column"))?;
        }
    }
    verify(&plan)?;
    Ok(plan)
}

/// Returns what is expected of a physical plan.
pub(crate) fn expected(plan: &Plan) -> Expected {
    let (cost, Estimate { rows, is_informed, .. }) = cost::of(plan);
    Expected { rows, is_informed, startup_cost: cost.startup, total_cost: cost.total, order: order::keys(plan) }
}

/// Visits all joins from the leaves up, each with the estimates of its sides and with how it is read.
fn for_each_join(mut plan: Plan, visit: &mut dyn FnMut(&mut Join, [&Estimate; 2], Reading)) -> Result<Plan> {
    type Visit<'v> = &'v mut dyn FnMut(&mut Join, [&Estimate; 2], Reading);
    // Only what lies below a join is estimated.
    fn walk(plan: &mut Plan, reading: Reading, is_joined: bool, visit: Visit<'_>) -> Result<Estimate> {
        interrupt::check()?;
        let (below, joins, mut inputs) = (reading.below(plan), is_joined || matches!(plan, Plan::Join(_)), Vec::new());
        plan.for_each_child_mut(&mut |child, _| inputs.push(walk(child, below, joins, visit)));
        let inputs = inputs.into_iter().collect::<Result<Vec<Estimate>>>()?;
        if let (Plan::Join(join), [left, right]) = (&mut *plan, &inputs[..]) {
            visit(join, [left, right], reading);
        }
        Ok(if is_joined { estimate::of_node(plan, inputs) } else { Estimate::default() })
    }
    walk(&mut plan, Reading::All, false, visit)?;
    Ok(plan)
}

/// The change of a `Plan::Change`.
fn change_of(plan: &mut Plan) -> Option<&mut Change> {
    match plan {
        Plan::Change(change) => Some(change),
        _ => None,
    }
}
