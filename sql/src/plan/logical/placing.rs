//! From a logical plan to the plainest physical one: each column gets its place in a row. Tables are read whole, and joins hold their right
//! side. This is the one place where ids become positions; a variable that is not in sight is an error, never another column's value.

use std::{collections::BTreeMap, mem, sync::Arc};

use super::{Apply, Change, Join, Logical, Query, Table};
use crate::{
    error::{Result, SqlError},
    expr::{Expr, Variable, VariableId},
    interrupt,
    plan::{self, Plan, Scan, Tree},
};

/// Returns the physical plan of a statement.
pub(crate) fn placed(query: Query) -> Result<Plan> {
    Placing { outer: Vec::new(), is_part: false }.query(query)
}

/// Returns the physical plan of a part of a statement, to learn what it would cost. Variables from elsewhere become outer columns.
pub(crate) fn sketch(plan: Logical) -> Result<Plan> {
    Placing { outer: Vec::new(), is_part: true }.plan(plan)
}

/// As [`sketch`], for expressions over a row of these columns.
pub(crate) fn sketch_over(columns: &[Variable], exprs: &[Expr]) -> Result<Vec<Expr>> {
    let (placing, row, mut exprs) = (Placing { outer: Vec::new(), is_part: true }, Row::of(columns)?, exprs.to_vec());
    exprs.iter_mut().try_for_each(|expr| placing.place(expr, &row))?;
    Ok(exprs)
}

/// The slots of a row's columns.
struct Row(BTreeMap<VariableId, usize>);

impl Row {
    fn of(columns: &[Variable]) -> Result<Row> {
        let row = Row::of_ids(columns.iter().map(|column| column.id));
        if row.0.len() == columns.len() { Ok(row) } else { Err(SqlError::internal("two columns have one id")) }
    }

    fn of_ids(ids: impl IntoIterator<Item = VariableId>) -> Row {
        Row(ids.into_iter().zip(0..).collect())
    }

    fn slot(&self, id: VariableId) -> Option<usize> {
        self.0.get(&id).copied()
    }
}

struct Placing {
    /// The rows around the present node, the nearest last.
    outer: Vec<Row>,
    /// There may be others around these.
    is_part: bool,
}

impl Placing {
    fn query(&mut self, Query { plan, columns }: Query) -> Result<Plan> {
        let yielded = plan.columns();
        if yielded.iter().map(|column| column.id).eq(columns.iter().map(|column| column.id)) {
            return self.plan(plan);
        }
        self.plan(Logical::Project { input: Box::new(plan), outputs: columns.into_iter().map(super::passed).collect() })
    }

    fn subquery(&mut self, query: Query, row: Row) -> Result<Plan> {
        self.outer.push(row);
        let plan = self.query(query);
        self.outer.pop();
        plan
    }

    fn input(&mut self, plan: Logical) -> Result<Box<Plan>> {
        self.plan(plan).map(Box::new)
    }

    fn plan(&mut self, mut plan: Logical) -> Result<Plan> {
        interrupt::check()?;
        if let Logical::Join(join) = &mut plan {
            self.place_keys(join)?;
        }
        let (row, mut outcome) = (Row::of(&plan.input_row())?, Ok(()));
        plan.for_each_own_expr_mut(&mut |expr| {
            if outcome.is_ok() {
                outcome = self.place(expr, &row);
            }
        });
        outcome?;
        self.node(plan, &row)
    }

    /// Each key of a join is evaluated on the row of its own side.
    fn place_keys(&self, join: &mut Join) -> Result<()> {
        let (left, right) = (Row::of(&join.left.columns())?, Row::of(&join.right.columns())?);
        join.keys.iter_mut().try_for_each(|(a, b)| self.place(a, &left).and_then(|()| self.place(b, &right)))
    }

    /// Makes each variable a reference to `row` or to a row around it.
    fn place(&self, expr: &mut Expr, row: &Row) -> Result<()> {
        expr.substitute(&|Variable { id, ty }| {
            let own = row.slot(id).map(|slot| Expr::Column { slot, ty });
            let outer = || self.outer.iter().rev().zip(1..).find_map(|(row, depth)| Some((depth, row.slot(id)?)));
            let elsewhere = || self.is_part.then(|| (self.outer.len() + 1, id.number()));
            own.or_else(|| outer().or_else(elsewhere).map(|(depth, slot)| Expr::Outer { depth, slot, ty }))
        });
        if expr.any(&mut |part| part.as_variable().is_some()) { Err(out_of_sight()) } else { Ok(()) }
    }

    /// Returns the physical node for one whose own expressions have been placed in `row`.
    fn node(&mut self, plan: Logical, row: &Row) -> Result<Plan> {
        let types = |columns: Vec<Variable>| columns.iter().map(|column| column.ty).collect();
        Ok(match plan {
            Logical::Values { rows, columns } => Plan::Values { rows, types: types(columns) },
            Logical::Table(table) => scan(*table),
            Logical::System { relation, columns } => Plan::System { relation, types: types(columns), hash_keys: None },
            Logical::CteScan { id, name, columns } => Plan::CteScan { id, name, types: types(columns) },
            Logical::Filter { input, predicate } => Plan::Filter { input: self.input(*input)?, predicate },
            Logical::Project { input, outputs } => projection(self.plan(*input)?, row, without_ids(outputs)),
            Logical::Limit { input, limit, offset, ties } => {
                Plan::Limit { input: self.input(*input)?, limit, offset, ties }
            }
            Logical::Join(join) => {
                let Join { kind, left, right, on, keys } = *join;
                Plan::Join(Box::new(plan::Join::new(kind, self.plan(left)?, self.plan(right)?, on).with_keys(keys)))
            }
            Logical::Apply(apply) => {
                let Apply { input, subquery, kind, .. } = *apply;
                let subplan = Box::new(self.subquery(subquery, Row::of(&input.columns())?)?);
                Plan::Apply { input: self.input(input)?, subplan, kind }
            }
            Logical::Aggregate { input, groups, aggregates } => Plan::Aggregate {
                input: self.input(*input)?,
                groups: without_ids(groups),
                aggregates: without_ids(aggregates),
            },
            Logical::Distinct(query) => {
                Plan::Distinct { input: Box::new(self.query(*query)?), on: None, is_sorted: false }
            }
            Logical::DistinctOn { input, on, is_sorted } => {
                Plan::Distinct { input: self.input(*input)?, on: Some(on), is_sorted }
            }
            Logical::Sort { input, keys } => Plan::Sort { input: self.input(*input)?, keys, limit: None },
            Logical::SetOperation { op, all, sides, .. } => {
                let [left, right] = self.sides(*sides)?;
                Plan::SetOperation { op, all, left, right }
            }
            Logical::Recursive { id, name, sides, distinct, .. } => {
                let [initial, step] = self.sides(*sides)?;
                Plan::Recursive { id, name, initial, step, distinct }
            }
            Logical::ProjectSet { input, functions, ordinality, .. } => {
                Plan::ProjectSet { input: self.input(*input)?, functions, ordinality }
            }
            Logical::Window { input, calls } => Plan::Window { input: self.input(*input)?, calls: without_ids(calls) },
            Logical::Sequence { input, calls, .. } => Plan::Sequence { input: self.input(*input)?, calls },
            Logical::Lock { input, rows } => {
                let rows: Option<_> = rows.into_iter().map(|lock| lock.with_key(|id| row.slot(id))).collect();
                Plan::Lock { input: self.input(*input)?, rows: rows.ok_or_else(out_of_sight)?, limit: None }
            }
            Logical::Cte { id, name, definition, is_lazy, input } => {
                let definition = Arc::new(self.query(*definition)?);
                Plan::Cte { id, name, definition, is_lazy, input: self.input(*input)? }
            }
            Logical::Change(change) => self.change(*change)?,
        })
    }

    fn sides(&mut self, [first, second]: [Query; 2]) -> Result<[Box<Plan>; 2]> {
        Ok([Box::new(self.query(first)?), Box::new(self.query(second)?)])
    }

    fn change(&mut self, Change { mut action, queries, .. }: Change) -> Result<Plan> {
        let place = |(row, query): (Option<Vec<VariableId>>, Query)| match row {
            Some(row) => self.subquery(query, Row::of_ids(row)),
            None => self.query(query),
        };
        let mut plans = queries.into_iter().map(place).collect::<Result<Vec<Plan>>>()?;
        let mut plans = plans.iter_mut();
        action.for_each_plan_mut(&mut |own, _| *own = plans.next().map(mem::take).unwrap_or_default());
        Ok(Plan::Change(action))
    }
}

fn scan(table: Table) -> Plan {
    let Table { relation, layouts, alias, computed, statistics, mark, yielded: columns, key, filter, .. } = table;
    let (whole, with_key) = (Scan::with_layouts(relation, layouts), key.is_some());
    Plan::Scan(Box::new(Scan { alias, computed, statistics, mark, columns, with_key, filter, ..whole }))
}

/// A projection that leaves each column where it stands is left out.
fn projection(input: Plan, row: &Row, expressions: Vec<Expr>) -> Plan {
    let stays = |(expr, place): (&Expr, usize)| matches!(expr, Expr::Column { slot, .. } if *slot == place);
    if expressions.len() == row.0.len() && expressions.iter().zip(0..).all(stays) {
        return input;
    }
    Plan::Project { input: Box::new(input), expressions }
}

fn without_ids<T>(computed: Vec<(VariableId, T)>) -> Vec<T> {
    computed.into_iter().map(|(_, value)| value).collect()
}

fn out_of_sight() -> SqlError {
    SqlError::internal("the optimizer has moved an expression away from its columns")
}
