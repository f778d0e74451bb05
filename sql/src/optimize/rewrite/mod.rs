//! The rules for logical plans. Each gives a plan with the same rows, and with at least the columns that are read above it. None chooses an
//! index or a method; those that go by cost ask for the physical plan of a part ([`chosen`]).

mod called_keys;
mod ctes;
mod decorrelate;
mod disjunctions;
mod fold;
mod grouped_subqueries;
mod init_plans;
mod join_keys;
mod join_order;
mod lateral;
mod locking_ctes;
mod prune;
mod pull_up;
mod push_filters;
mod restrictions;
mod single_values;
mod substitution;
mod unique;
mod windows;

use super::{Methods, lookup_join};
use crate::{
    error::Result,
    expr::{Expr, Variables},
    plan::{
        Plan,
        logical::{Logical, Output, placing::sketch},
    },
};

/// What the rules know of the statement besides its plan.
pub(super) struct Context {
    pub methods: Methods,
    pub variables: Variables,
}

type Rule = fn(Logical, &Context) -> Result<Logical>;

/// In order.
const RULES: &[Rule] = &[
    |plan, _| Ok(fold::apply(plan)),
    |plan, _| disjunctions::apply(plan),
    |plan, _| ctes::apply(plan),
    |plan, _| locking_ctes::apply(plan),
    |plan, _| decorrelate::apply(plan),
    |plan, _| push_filters::apply(plan),
    |plan, _| pull_up::apply(plan),
    |plan, _| init_plans::apply(plan),
    |plan, _| single_values::apply(plan),
    |plan, _| lateral::apply(plan),
    |plan, _| restrictions::apply(plan),
    |plan, context| join_order::apply(plan, context.methods),
    grouped_subqueries::apply,
    |plan, _| join_keys::apply(plan),
    |plan, context| called_keys::apply(plan, &context.variables),
    |plan, _| prune::apply(plan),
    |plan, context| windows::apply(plan, &context.variables),
];

/// Applies all rules.
pub(super) fn apply(plan: Logical, context: &Context) -> Result<Logical> {
    RULES.iter().try_fold(plan, |plan, rule| rule(plan, context))
}

/// Returns the physical plan of a part of a statement, with its indexes chosen.
fn chosen(plan: Logical, methods: Methods) -> Result<Plan> {
    lookup_join::apply(sketch(plan)?, methods)
}

/// Replaces an expression by a new column, and returns what computes that.
fn lift(expr: &mut Expr, variables: &Variables) -> Output {
    let column = variables.new_variable(expr.ty());
    (column.id, std::mem::replace(expr, Expr::Variable(column)))
}
