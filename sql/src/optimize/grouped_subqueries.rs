//! A subquery that aggregates the rows with the outer row's keys becomes a left join with the groups of all keys (Kim, 1982; Ganski and
//! Wong, 1987), where statistics show that this costs less than a run for each key. So does an `EXISTS` that is no semi join, as beside an `OR`.
//!
//! | | |
//! |---|---|
//! | a key without rows, or with a NULL | finds no group: `count` becomes 0, and the other aggregates are NULL as they would have been |
//! | groups that nobody asks for | are computed, so nothing below the aggregation may be able to fail or have an effect |
//! | what is computed from the aggregates | stays above the join. No rule moves conditions after this one |
//! | a view with a security barrier | is not looked into |

use super::{
    Methods,
    access::Reading,
    cost,
    disjunctions::cannot_fail,
    estimate, join_keys, join_order, lookup_join, prune,
    push_filters::{filtered, renumbered},
};
use crate::{
    error::Result,
    expr::{
        Expr,
        aggregate::Kind,
        predicates::{combine, hashable_sides, split},
    },
    interrupt,
    plan::{AggregateCall, ApplyKind, Join, JoinKind, Plan},
    types::{DataType, Value},
};

/// Equalities with the outer row: a side over the output of a plan, and one over that row.
type Keys = Vec<(Expr, Expr)>;

pub(super) fn apply(mut plan: Plan, methods: Methods) -> Result<Plan> {
    if methods.hash_join {
        rewrite(&mut plan, Reading::All, methods)?;
    }
    Ok(plan)
}

/// What runs again and again is left alone: it would make all groups each time.
fn rewrite(plan: &mut Plan, reading: Reading, methods: Methods) -> Result<()> {
    interrupt::check()?;
    let (below, is_repeated, mut outcome) = (reading.below(plan), matches!(plan, Plan::Recursive { .. }), Ok(()));
    plan.for_each_child_mut(&mut |child, is_subplan| {
        if outcome.is_ok() && !is_subplan && !is_repeated {
            outcome = rewrite(child, below, methods);
        }
    });
    outcome?;
    if let Plan::Apply { input, subplan, kind } = plan
        && reading == Reading::All
        && let Some(grouped) = Grouped::of(subplan, kind)
        && may_be_joined(input)
        && grouped.is_cheaper(input, subplan, methods)?
    {
        *plan = grouped.joined(std::mem::replace(input, Plan::one_row()), methods)?;
    }
    Ok(())
}

/// A hash join does not keep the order of its rows. And it would run again for each locked row that has changed (`exec::recheck`).
fn may_be_joined(input: &Plan) -> bool {
    !input.any(&|node| match node {
        Plan::Sort { .. } => true,
        Plan::Scan(scan) => scan.mark.is_some(),
        _ => false,
    })
}

/// A subquery for all keys at once.
struct Grouped {
    /// Gives the keys, then the aggregates.
    groups: Plan,
    /// Over the outer row, as its columns.
    outer_keys: Vec<Expr>,
    /// Over the aggregates and the outer row. `None`: whether there is a group.
    value: Option<Expr>,
    /// For each aggregate, whether it is a count.
    counts: Vec<bool>,
}

impl Grouped {
    fn of(subplan: &Plan, kind: &ApplyKind) -> Option<Grouped> {
        let (rows, value) = match subplan {
            Plan::Project { input, expressions } => (&**input, expressions.first().cloned()),
            other => (other, other.columns().into_iter().next()),
        };
        let (input, aggregates, value) = match (kind, rows) {
            (ApplyKind::Scalar { .. }, Plan::Aggregate { input, groups, aggregates }) if groups.is_empty() => {
                (&**input, &aggregates[..], Some(value?))
            }
            // A guard only keeps a subquery from failing or having an effect, and this one can do neither.
            _ if matches!(kind.unguarded(), ApplyKind::Exists) => (rows, &[][..], None),
            _ => return None,
        };
        if !aggregates.iter().all(is_harmless) || !only_reads(input) || subplan.is_volatile() {
            return None;
        }
        let (input, keys) = uncorrelated(Plan::clone(input))?;
        let (groups, outer_keys): (Vec<Expr>, Vec<Expr>) = keys.into_iter().unzip();
        let groups = Plan::Aggregate { input: Box::new(input), groups, aggregates: aggregates.to_vec() };
        let outer_keys: Vec<Expr> = outer_keys.into_iter().map(|key| key.transform(&mut as_column)).collect();
        let counts = aggregates.iter().map(|call| matches!(call.kind(), Ok(Kind::Count | Kind::CountRows))).collect();
        (!outer_keys.is_empty() && !groups.refers_to_outer(0)).then_some(Grouped { groups, outer_keys, value, counts })
    }

    fn is_cheaper(&self, input: &Plan, subplan: &Plan, methods: Methods) -> Result<bool> {
        let outer = estimate::of(input);
        if !outer.is_informed {
            return Ok(false);
        }
        let planned = |plan: Plan| lookup_join::apply(prune::apply(join_keys::apply(plan)?)?, methods);
        let (each, found) = cost::of(&planned(subplan.clone())?);
        let each = each.of_first(1.0 / found.rows.max(1.0));
        let (all, groups) = cost::of(&planned(join_order::apply(self.groups.clone(), methods)?)?);
        // The value for a key is remembered (`exec::shortcut`).
        let runs = outer.combinations(&self.outer_keys);
        Ok(all.total + cost::hash_join(outer.rows, groups.rows, outer.rows) < runs * each)
    }

    /// Returns a plan with the columns of `input` and then the value.
    fn joined(self, input: Plan, methods: Methods) -> Result<Plan> {
        let mut expressions = input.columns();
        let first = expressions.len() + self.outer_keys.len();
        let counts = self.counts;
        let mut over_join = |part| match part {
            Expr::Column { slot, ty } if counts[slot] => {
                let zero = Expr::constant(Value::Int8(0), DataType::INT8);
                Expr::Coalesce { args: vec![Expr::Column { slot: first + slot, ty }, zero], ty }
            }
            Expr::Column { slot, ty } => Expr::Column { slot: first + slot, ty },
            other => as_column(other),
        };
        let key = Expr::Column { slot: expressions.len(), ty: self.groups.types()[0] };
        let has_group = Expr::Not(Box::new(Expr::IsNull(Box::new(key))));
        expressions.push(self.value.map_or(has_group, |value| value.transform(&mut over_join)));
        let keys = self.outer_keys.into_iter().zip(self.groups.columns()).collect();
        let join = Join::new(JoinKind::Left, input, join_order::apply(self.groups, methods)?, None).with_keys(keys);
        Ok(Plan::Project { input: Box::new(Plan::Join(Box::new(join))), expressions })
    }
}

/// Turns a column of the outer row into one of the left side. There is no row further out.
fn as_column(part: Expr) -> Expr {
    match part {
        Expr::Outer { slot, ty, .. } => Expr::Column { slot, ty },
        other => other,
    }
}

/// Whether an aggregate cannot fail, is NULL or 0 of no rows, and does not depend on their order. Sums of floats do, and may overflow.
fn is_harmless(call: &AggregateCall) -> bool {
    use Kind::{
        AverageInteger, AverageNumeric, BoolAnd, BoolOr, Count, CountRows, Max, Min, SumBigint, SumInteger, SumNumeric,
    };
    let is_sum = matches!(call.kind(), Ok(SumInteger | SumBigint | SumNumeric | AverageInteger | AverageNumeric));
    (is_sum || matches!(call.kind(), Ok(Count | CountRows | Min | Max | BoolAnd | BoolOr)))
        && call.order_by.is_empty()
        && call.args.iter().chain(&call.filter).all(cannot_fail)
}

/// Whether a plan does no more than compare the columns of analysed tables.
fn only_reads(plan: &Plan) -> bool {
    let is_other = |node: &Plan| match node {
        Plan::Scan(scan) => scan.statistics.is_none() || scan.mark.is_some(),
        _ => !matches!(node, Plan::Filter { .. } | Plan::Project { .. } | Plan::Join(_)),
    };
    !plan.any(&is_other) && !plan.any_expr(|expr| !cannot_fail(expr))
}

/// Takes the equalities with the outer row out of a plan, where its rows pass them on. Other references to that row stay.
fn uncorrelated(plan: Plan) -> Option<(Plan, Keys)> {
    let mut keys = Keys::new();
    let plan = match plan {
        Plan::Scan(mut scan) => {
            // Nothing has been pruned yet: the slots of the filter are those of the output.
            scan.filter = combine(without_keys(scan.filter.take(), &mut keys));
            scan.columns.iter().copied().eq(0..scan.relation.columns().len()).then_some(Plan::Scan(scan))?
        }
        Plan::Filter { input, predicate } => {
            let (input, below) = uncorrelated(*input)?;
            keys = below;
            filtered(input, without_keys(Some(predicate), &mut keys))
        }
        Plan::Project { input, expressions } => {
            let (input, below) = uncorrelated(*input)?;
            let place =
                |slot| expressions.iter().position(|it| matches!(it, Expr::Column { slot: at, .. } if *at == slot));
            for (own, outer) in below {
                own.columns().into_iter().try_for_each(|slot| place(slot).map(drop))?;
                keys.push((renumbered(own, &|slot| place(slot).unwrap_or(slot)), outer));
            }
            Plan::Project { input: Box::new(input), expressions }
        }
        Plan::Join(join) if join.kind == JoinKind::Inner => {
            let Join { left, right, on, .. } = *join;
            let ((left, lefts), (right, rights)) = (uncorrelated(left)?, uncorrelated(right)?);
            let width = left.width();
            keys = lefts;
            keys.extend(rights.into_iter().map(|(own, outer)| (renumbered(own, &|slot| slot + width), outer)));
            let on = combine(without_keys(on, &mut keys));
            Plan::Join(Box::new(Join::new(JoinKind::Inner, left, right, on)))
        }
        other => other,
    };
    Some((plan, keys))
}

/// Moves the equalities with the outer row from a condition to `keys`, and returns its other parts.
fn without_keys(condition: Option<Expr>, keys: &mut Keys) -> Vec<Expr> {
    let is_outer = |expr: &Expr| expr.any(&mut |part| matches!(part, Expr::Outer { .. }));
    let is_key = |(own, outer): &(Expr, Expr)| {
        !own.columns().is_empty() && !is_outer(own) && outer.columns().is_empty() && is_outer(outer)
    };
    let mut rest: Vec<Expr> = condition.into_iter().flat_map(split).collect();
    rest.retain(|part| {
        let sides = hashable_sides(part).filter(|(a, b)| cannot_fail(a) && cannot_fail(b));
        let key = sides.and_then(|(a, b)| [(a.clone(), b.clone()), (b, a)].into_iter().find(is_key));
        key.map(|key| keys.push(key)).is_none()
    });
    rest
}
