//! Rewrites plans: rules in order, each a file. Plans are reused with other parameters, so no rule looks at a parameter's
//! value.

pub(crate) mod access;
mod build_side;
mod called_keys;
mod calls;
mod combine;
mod cost;
mod ctes;
mod decorrelate;
mod disjunctions;
pub(crate) mod estimate;
mod extremes;
mod first_groups;
mod first_rows;
mod fold;
mod grouped_subqueries;
mod hashed_scans;
mod init_plans;
mod join_keys;
mod join_order;
mod lateral;
mod limits;
mod locking_ctes;
mod locks;
mod lookup_join;
mod merge_join;
mod methods;
mod numbered_rows;
mod order;
mod presorted;
mod prune;
mod push_filters;
mod restrictions;
mod searched_joins;
mod single_values;
mod unique;
mod unread;
mod windows;

pub use self::methods::Methods;
use self::{access::Reading, estimate::Estimate};
use crate::{
    error::Result,
    interrupt,
    plan::{Change, Join, Plan, Statement, verify::verify},
};

/// A rule: its name as golden files show it, and what it does to a whole plan.
pub struct Rule {
    pub name: &'static str,
    apply: fn(Plan, Methods) -> Result<Plan>,
}

/// In order.
pub const RULES: &[Rule] = &[
    Rule { name: "fold", apply: |plan, _| fold::apply(plan) },
    Rule { name: "disjunctions", apply: |plan, _| disjunctions::apply(plan) },
    Rule { name: "ctes", apply: |plan, _| ctes::apply(plan) },
    Rule { name: "locking_ctes", apply: |plan, _| locking_ctes::apply(plan) },
    Rule { name: "decorrelate", apply: |plan, _| decorrelate::apply(plan) },
    Rule { name: "push_filters", apply: |plan, _| push_filters::apply(plan) },
    Rule { name: "init_plans", apply: |plan, _| init_plans::apply(plan) },
    Rule { name: "single_values", apply: |plan, _| single_values::apply(plan) },
    Rule { name: "lateral", apply: |plan, _| lateral::apply(plan) },
    Rule { name: "restrictions", apply: |plan, _| restrictions::apply(plan) },
    Rule { name: "join_order", apply: join_order::apply },
    Rule { name: "grouped_subqueries", apply: grouped_subqueries::apply },
    Rule { name: "join_keys", apply: |plan, _| join_keys::apply(plan) },
    Rule { name: "called_keys", apply: |plan, _| called_keys::apply(plan) },
    Rule { name: "prune", apply: |plan, _| prune::apply(plan) },
    Rule { name: "windows", apply: |plan, _| windows::apply(plan) },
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

fn optimize_plan(mut plan: Plan, methods: Methods) -> Result<Plan> {
    verify(&plan)?;
    for rule in RULES {
        plan = (rule.apply)(plan, methods)?;
        if cfg!(debug_assertions) {
            verify(&plan).inspect_err(|_| tracing::error!(rule = rule.name, "the rule has lost a column"))?;
        }
    }
    verify(&plan)?;
    Ok(plan)
}

/// Rewrites all nodes from the leaves up.
fn bottom_up(mut plan: Plan, rewrite: &mut dyn FnMut(Plan) -> Result<Plan>) -> Result<Plan> {
    interrupt::check()?;
    rewrite_children(&mut plan, &mut |child| bottom_up(child, rewrite))?;
    rewrite(plan)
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

/// Replaces each input of a node by what `rewrite` makes of it.
fn rewrite_children(plan: &mut Plan, rewrite: &mut dyn FnMut(Plan) -> Result<Plan>) -> Result<()> {
    let mut failure = None;
    plan.for_each_child_mut(&mut |child, _| {
        if failure.is_none() {
            match rewrite(std::mem::replace(child, Plan::one_row())) {
                Ok(new) => *child = new,
                Err(error) => failure = Some(error),
            }
        }
    });
    failure.map_or(Ok(()), Err)
}

/// The change of a `Plan::Change`.
fn change_of(plan: &mut Plan) -> Option<&mut Change> {
    match plan {
        Plan::Change(change) => Some(change),
        _ => None,
    }
}
