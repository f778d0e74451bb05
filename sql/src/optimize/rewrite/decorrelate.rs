//! `WHERE [NOT] EXISTS (…)` and `WHERE x IN (…)` become semi joins and anti joins. `NOT IN` stays what it is: with NULLs it is no
//! anti join.

use std::mem;

use super::{called_keys, substitution::Definitions};
use crate::{
    error::Result,
    expr::{
        Expr, Ids, VariableId,
        predicates::{combine, split},
    },
    plan::{
        ApplyKind, JoinKind, Tree,
        logical::{Apply, Logical},
    },
    types::Value,
};

pub(super) fn apply(plan: Logical) -> Result<Logical> {
    plan.bottom_up(&mut |plan| {
        let Logical::Filter { mut input, predicate } = plan else { return Ok(plan) };
        let mut conditions = split(predicate);
        // Each subquery of the condition is an Apply below, one on top of the other.
        unnest(&mut input, &mut conditions);
        Ok(input.filtered(conditions))
    })
}

/// Puts joins in the place of subqueries, and takes their tests out of the conditions. The column of such a subquery stays, as a constant.
fn unnest(plan: &mut Logical, conditions: &mut Vec<Expr>) -> Option<()> {
    let Logical::Apply(apply) = plan else { return None };
    unnest(&mut apply.input, conditions);
    let value = apply.value?.id;
    let mut readers = (0..conditions.len()).filter(|at| conditions[*at].reads(&Ids::from([value])));
    let (Some(at), None) = (readers.next(), readers.next()) else { return None };
    let is_negated = is_negated(&conditions[at], value)?;
    let (right, on) = other_side(apply, is_negated)?;
    conditions.remove(at);
    let kind = if is_negated { JoinKind::Anti } else { JoinKind::Semi };
    let join = Logical::join(kind, mem::take(&mut apply.input), right, combine(on));
    *plan = join.extended(vec![(value, Expr::boolean(!is_negated))]);
    Some(())
}

/// Returns `None` unless a condition is the value of the subquery, or its negation.
fn is_negated(condition: &Expr, value: VariableId) -> Option<bool> {
    match condition {
        Expr::Not(inner) => (inner.as_variable()? == value).then_some(true),
        other => (other.as_variable()? == value).then_some(false),
    }
}

/// Returns the right side and the conditions of the join that can take the place of a subquery.
fn other_side(apply: &Apply, is_negated: bool) -> Option<(Logical, Vec<Expr>)> {
    let comparison = match &apply.kind {
        ApplyKind::Exists => None,
        ApplyKind::Quantified { comparison, all: false } if !is_negated => Some(comparison.clone()),
        _ => return None,
    };
    let (subquery, outer) = (&apply.subquery.plan, apply.input.ids());
    let is_correlated = subquery.reads(&outer);
    // A join reads its other side once, which is right for an uncorrelated query that locks rows: the usual way to take jobs from a queue.
    let locks_once = !is_correlated && subquery.any(&|node| matches!(node, Logical::Lock { .. }));
    let is_volatile = if locks_once { subquery.any_expr(Expr::is_volatile) } else { subquery.is_volatile() };
    let only_calls = is_volatile && comparison.is_none() && !subquery.has_effects();
    // EXISTS of something independent is evaluated once: no join is better than that.
    if is_volatile && !only_calls || comparison.is_none() && !is_correlated {
        return None;
    }
    let (right, on) = pulled_up(subquery.clone(), comparison);
    let is_worthwhile = || !only_calls || called_keys::is_only_key(&on, &apply.input, &right);
    (!right.reads(&outer) && is_worthwhile()).then_some((right, on))
}

/// Returns what is left of a subquery without the nodes at its top, and their conditions.
fn pulled_up(mut plan: Logical, comparison: Option<Expr>) -> (Logical, Vec<Expr>) {
    let mut conditions: Vec<Expr> = comparison.into_iter().flat_map(split).collect();
    loop {
        plan = match plan {
            Logical::Project { input, outputs } => {
                let definitions = Definitions::of(&outputs);
                if !conditions.iter().all(|condition| definitions.can_substitute(condition)) {
                    return (Logical::Project { input, outputs }, conditions);
                }
                conditions = definitions.substituted(conditions);
                *input
            }
            Logical::Filter { input, predicate } => {
                conditions.extend(split(predicate));
                *input
            }
            Logical::Sort { input, .. } => *input,
            Logical::Distinct(query) => query.plan,
            // Django ends each EXISTS with `LIMIT 1`. That changes nothing, unless a condition looks at the rows that it leaves.
            Logical::Limit {
                input, limit: Some(Expr::Const { value: Value::Int8(1..), .. }), offset: None, ..
            } if conditions.is_empty() => *input,
            other => return (other, conditions),
        };
    }
}
