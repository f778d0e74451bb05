//! A subquery that aggregates the rows with the outer row's keys becomes a left join with the groups of all keys (Kim, 1982; Ganski and
//! Wong, 1987), where statistics show that this costs less than a run for each key. So does an `EXISTS` that is no semi join, as beside an `OR`.
//!
//! | | |
//! |---|---|
//! | a key without rows, or with a NULL | finds no group: `count` becomes 0, and the other aggregates are NULL as they would have been |
//! | groups that nobody asks for | are computed, so nothing below the aggregation may be able to fail or have an effect |
//! | what is computed from the aggregates | stays above the join. No rule moves conditions after this one |
//! | a view with a security barrier | is not looked into |

use std::mem;

use super::{Context, chosen, join_keys, join_order, prune};
use crate::{
    error::Result,
    expr::{
        Expr, Ids, Variable, VariableId, Variables,
        aggregate::Kind,
        predicates::{combine, hashable_sides, split},
    },
    interrupt,
    optimize::{Methods, access::cannot_fail, cost, estimate},
    plan::{
        AggregateCall, ApplyKind, JoinKind, Tree,
        logical::{
            Apply, Join, Logical, Output, passed,
            placing::{sketch, sketch_over},
        },
    },
    types::{DataType, Value},
};

/// Equalities with the outer row: a side over the output of a plan, and one over that row.
type Keys = Vec<(Expr, Expr)>;

pub(super) fn apply(mut plan: Logical, context: &Context) -> Result<Logical> {
    if context.methods.hash_join {
        rewrite(&mut plan, true, context)?;
    }
    Ok(plan)
}

/// What is not read to its end is left alone, and so is what runs again and again: it would make all groups each time.
fn rewrite(plan: &mut Logical, is_read_whole: bool, context: &Context) -> Result<()> {
    interrupt::check()?;
    let below = match plan {
        Logical::Recursive { .. } => return Ok(()),
        Logical::Limit { .. } => false,
        Logical::Sort { .. } | Logical::Aggregate { .. } => true,
        _ => is_read_whole,
    };
    let mut outcome = Ok(());
    plan.for_each_child_mut(&mut |child, is_subquery| {
        if outcome.is_ok() && !is_subquery {
            outcome = rewrite(child, below, context);
        }
    });
    outcome?;
    if let Logical::Apply(apply) = plan
        && is_read_whole
        && let Some(grouped) = Grouped::of(apply, &context.variables)
        && may_be_joined(&apply.input)
        && grouped.is_cheaper(apply, context.methods)?
    {
        *plan = grouped.joined(mem::take(&mut apply.input), context.methods)?;
    }
    Ok(())
}

/// A hash join does not keep the order of its rows. And it would run again for each locked row that has changed (`exec::recheck`).
fn may_be_joined(input: &Logical) -> bool {
    !input.any(&|node| match node {
        Logical::Sort { .. } => true,
        Logical::Table(table) => table.mark.is_some(),
        _ => false,
    })
}

/// A subquery for all keys at once.
struct Grouped {
    /// Gives the keys, then the aggregates.
    groups: Logical,
    /// Over the outer row.
    outer_keys: Vec<Expr>,
    /// The column of the subquery, over the outer row and its group.
    value: Output,
}

impl Grouped {
    fn of(Apply { input: outer, subquery, kind, value }: &Apply, variables: &Variables) -> Option<Grouped> {
        let (rows, outputs) = match &subquery.plan {
            Logical::Project { input, outputs } => (&**input, &outputs[..]),
            other => (other, &[][..]),
        };
        let (input, aggregates) = match (kind, rows) {
            (ApplyKind::Scalar { .. }, Logical::Aggregate { input, groups, aggregates }) if groups.is_empty() => {
                (&**input, aggregates.clone())
            }
            // A guard only keeps a subquery from failing or having an effect, and this one can do neither.
            _ if matches!(kind.unguarded(), ApplyKind::Exists) => (rows, Vec::new()),
            _ => return None,
        };
        if !aggregates.iter().all(|(_, call)| is_harmless(call)) || !only_reads(input) || subquery.plan.is_volatile() {
            return None;
        }
        let (mut input, outer) = (Box::new(input.clone()), outer.ids());
        let (own_keys, outer_keys): (Vec<Expr>, Vec<Expr>) = take_keys(&mut input, &outer).into_iter().unzip();
        let groups: Vec<Output> = own_keys.into_iter().map(|key| (variables.new_id(), key)).collect();
        let key = groups.first().map(|(id, key)| Expr::Variable(Variable { id: *id, ty: key.ty() }))?;
        let result = match subquery.columns.first() {
            Some(column) => {
                let output = outputs.iter().find(|(id, _)| *id == column.id);
                with_zero_counts(output.map_or(Expr::Variable(*column), |(_, expr)| expr.clone()), &aggregates)
            }
            None => Expr::Not(Box::new(Expr::IsNull(Box::new(key)))),
        };
        let groups = Logical::Aggregate { input, groups, aggregates };
        (!groups.reads(&outer)).then_some(Grouped { groups, outer_keys, value: (value.as_ref()?.id, result) })
    }

    fn is_cheaper(&self, apply: &Apply, methods: Methods) -> Result<bool> {
        let outer = estimate::of(&sketch(apply.input.clone())?);
        if !outer.is_informed {
            return Ok(false);
        }
        let planned = |plan: Logical| chosen(prune::apply(join_keys::apply(plan)?)?, methods);
        let (each, found) = cost::of(&planned(apply.subquery.plan.clone())?);
        let each = each.of_first(1.0 / found.rows.max(1.0));
        let (all, groups) = cost::of(&planned(join_order::apply(self.groups.clone(), methods)?)?);
        // The value for a key is remembered (`exec::shortcut`).
        let runs = outer.combinations(&sketch_over(&apply.input.columns(), &self.outer_keys)?);
        Ok(all.total + cost::hash_join(outer.rows, groups.rows, outer.rows) < runs * each)
    }

    /// Returns a plan with the columns of `left` and the value.
    fn joined(self, left: Logical, methods: Methods) -> Result<Logical> {
        let outputs = left.columns().into_iter().map(passed).chain([self.value]).collect();
        let keys = self.outer_keys.into_iter().zip(self.groups.columns().into_iter().map(Expr::Variable)).collect();
        let join = Join { kind: JoinKind::Left, left, right: join_order::apply(self.groups, methods)?, on: None, keys };
        Ok(Logical::Project { input: Box::new(Logical::Join(Box::new(join))), outputs })
    }
}

/// Makes an expression over aggregates take a count that has no group for 0.
fn with_zero_counts(mut value: Expr, aggregates: &[(VariableId, AggregateCall)]) -> Expr {
    value.substitute(&|column| {
        let (_, call) = aggregates.iter().find(|(id, _)| *id == column.id)?;
        let args = vec![Expr::Variable(column), Expr::constant(Value::Int8(0), DataType::INT8)];
        matches!(call.kind(), Ok(Kind::Count | Kind::CountRows)).then_some(Expr::Coalesce { args, ty: column.ty })
    });
    value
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
fn only_reads(plan: &Logical) -> bool {
    let is_other = |node: &Logical| match node {
        Logical::Table(table) => table.statistics.is_none() || table.mark.is_some(),
        _ => !matches!(node, Logical::Filter { .. } | Logical::Project { .. } | Logical::Join(_)),
    };
    !plan.any(&is_other) && !plan.any_expr(|expr| !cannot_fail(expr))
}

/// Takes the equalities with the `outer` columns out of a plan, and has it yield what they compare. Other references to those columns stay.
fn take_keys(plan: &mut Logical, outer: &Ids) -> Keys {
    match plan {
        Logical::Table(table) => {
            table.yielded = (0..table.columns.len()).collect();
            take_equalities(&mut table.filter, outer)
        }
        Logical::Filter { input, predicate } => {
            let mut rest = Some(predicate.clone());
            let keys = [take_keys(input, outer), take_equalities(&mut rest, outer)].concat();
            *plan = mem::take(&mut **input).filtered(Vec::from_iter(rest));
            keys
        }
        Logical::Project { input, outputs } => {
            let keys = take_keys(input, outer);
            let mut missing: Ids = keys.iter().flat_map(|(own, _)| own.variables()).collect();
            outputs.iter().for_each(|(id, _)| _ = missing.remove(id));
            outputs.extend(input.columns().into_iter().filter(|column| missing.contains(&column.id)).map(passed));
            keys
        }
        Logical::Join(join) if join.kind == JoinKind::Inner => {
            let Join { left, right, on, .. } = &mut **join;
            [take_keys(left, outer), take_keys(right, outer), take_equalities(on, outer)].concat()
        }
        _ => Keys::new(),
    }
}

fn take_equalities(condition: &mut Option<Expr>, outer: &Ids) -> Keys {
    let is_key = |(own, other): &(Expr, Expr)| {
        !own.is_row_independent() && !own.reads(outer) && other.reads(outer) && other.variables().is_subset(outer)
    };
    let (mut keys, mut rest) = (Keys::new(), Vec::from_iter(condition.take().into_iter().flat_map(split)));
    rest.retain(|part| {
        let sides = hashable_sides(part).filter(|(a, b)| cannot_fail(a) && cannot_fail(b));
        let key = sides.and_then(|(a, b)| [(a.clone(), b.clone()), (b, a)].into_iter().find(is_key));
        key.map(|key| keys.push(key)).is_none()
    });
    *condition = combine(rest);
    keys
}
