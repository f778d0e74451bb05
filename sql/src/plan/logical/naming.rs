//! From the binder's tree to a logical plan: each column gets an id, and each reference by position becomes one by id.

use std::{mem, sync::Arc};

use super::{Apply, Change, Logical, Query, Table};
use crate::{
    error::{Result, SqlError},
    expr::{Expr, Ids, Variable, VariableId, Variables},
    interrupt,
    plan::{self, ApplyKind, Plan, RowLock, Scan, Tree},
    types::DataType,
};

/// Returns the logical plan of a tree as the binder makes it. One that looks for a column which is not there is an internal error, and
/// so is one in which an index or a method has been chosen.
pub(crate) fn named(plan: Plan, variables: &Variables) -> Result<Query> {
    Naming { variables, outer: Vec::new() }.query(plan)
}

struct Naming<'v> {
    variables: &'v Variables,
    /// The rows around the present node, the nearest last.
    outer: Vec<Vec<VariableId>>,
}

impl Naming<'_> {
    fn query(&mut self, plan: Plan) -> Result<Query> {
        self.plan(plan).map(Query::of)
    }

    fn subquery(&mut self, plan: Plan, row: Vec<VariableId>) -> Result<Query> {
        self.outer.push(row);
        let query = self.query(plan);
        self.outer.pop();
        query
    }

    fn input(&mut self, plan: Plan) -> Result<Box<Logical>> {
        self.plan(plan).map(Box::new)
    }

    fn plan(&mut self, plan: Plan) -> Result<Logical> {
        interrupt::check()?;
        if let Plan::Change(change) = plan {
            return self.change(change);
        }
        let mut node = self.node(plan)?;
        let (row, mut is_complete) = (node.input_row(), true);
        node.for_each_own_expr_mut(&mut |expr| expr.walk_mut(&mut |part| is_complete &= self.name(part, &row)));
        if let Logical::Project { outputs, .. } = &mut node {
            // Once: a second copy is a column of its own.
            let mut unused: Ids = super::ids(&row);
            for (id, expr) in outputs {
                *id = expr.as_variable().and_then(|source| unused.take(&source)).unwrap_or(*id);
            }
        }
        if is_complete { Ok(node) } else { Err(missing()) }
    }

    /// Makes a variable of a reference to `row` or to a row around it. Returns false if there is no such column.
    fn name(&self, part: &mut Expr, row: &[Variable]) -> bool {
        let id = match *part {
            Expr::Column { slot, .. } => row.get(slot).map(|column| column.id),
            Expr::Outer { depth, slot, .. } => {
                self.outer.len().checked_sub(depth).and_then(|level| self.outer.get(level)?.get(slot).copied())
            }
            _ => return true,
        };
        id.map(|id| *part = Expr::Variable(Variable { id, ty: part.ty() })).is_some()
    }

    /// Returns the node with its inputs done, and its own expressions as they were.
    fn node(&mut self, plan: Plan) -> Result<Logical> {
        Ok(match plan {
            Plan::Values { rows, types } => Logical::Values { rows, columns: self.columns(types) },
            Plan::Scan(scan) if scan.access.is_whole() && scan.index == 0 => self.table(*scan),
            Plan::System { relation, types, .. } => Logical::System { relation, columns: self.columns(types) },
            Plan::CteScan { id, name, types } => Logical::CteScan { id, name, columns: self.columns(types) },
            Plan::Filter { input, predicate } => Logical::Filter { input: self.input(*input)?, predicate },
            Plan::Project { input, expressions } => {
                Logical::Project { input: self.input(*input)?, outputs: self.with_ids(expressions) }
            }
            Plan::Limit { input, limit, offset, ties } => {
                Logical::Limit { input: self.input(*input)?, limit, offset, ties }
            }
            Plan::Join(join) if join.keys.is_empty() => {
                Logical::join(join.kind, self.plan(join.left)?, self.plan(join.right)?, join.on)
            }
            Plan::Apply { input, subplan, kind } => self.apply(*input, *subplan, kind)?,
            Plan::Aggregate { input, groups, aggregates } => Logical::Aggregate {
                input: self.input(*input)?,
                groups: self.with_ids(groups),
                aggregates: self.with_ids(aggregates),
            },
            Plan::Distinct { input, on: None, is_sorted: false } => Logical::Distinct(Box::new(self.query(*input)?)),
            Plan::Distinct { input, on: Some(on), is_sorted } => {
                Logical::DistinctOn { input: self.input(*input)?, on, is_sorted }
            }
            Plan::Sort { input, keys, limit: None } => Logical::Sort { input: self.input(*input)?, keys },
            Plan::SetOperation { op, all, left, right } => {
                let (sides, columns) = self.sides(*left, *right)?;
                Logical::SetOperation { op, all, sides, columns }
            }
            Plan::Recursive { id, name, initial, step, distinct } => {
                let (sides, columns) = self.sides(*initial, *step)?;
                Logical::Recursive { id, name, sides, distinct, columns }
            }
            Plan::ProjectSet { input, functions, ordinality } => {
                let types = functions.iter().flat_map(|function| function.types.iter().copied());
                let added = self.columns(types.chain(ordinality.then_some(DataType::INT8)));
                Logical::ProjectSet { input: self.input(*input)?, functions, ordinality, added }
            }
            Plan::Window { input, calls } => {
                Logical::Window { input: self.input(*input)?, calls: self.with_ids(calls) }
            }
            Plan::Sequence { input, calls } => {
                let added = self.columns(calls.iter().map(|call| call.function.returns()));
                Logical::Sequence { input: self.input(*input)?, calls, added }
            }
            Plan::Lock { input, rows, limit: None } => self.lock(*input, rows)?,
            Plan::Cte { id, name, definition, is_lazy, input } => {
                let definition = Box::new(self.query(Arc::unwrap_or_clone(definition))?);
                Logical::Cte { id, name, definition, is_lazy, input: self.input(*input)? }
            }
            _ => return Err(SqlError::internal("the plan has been optimized before")),
        })
    }

    fn columns(&self, types: impl IntoIterator<Item = DataType>) -> Vec<Variable> {
        types.into_iter().map(|ty| self.variables.new_variable(ty)).collect()
    }

    fn with_ids<T>(&self, computed: Vec<T>) -> Vec<(VariableId, T)> {
        computed.into_iter().map(|value| (self.variables.new_id(), value)).collect()
    }

    fn table(&self, scan: Scan) -> Logical {
        let Scan { relation, layouts, alias, computed, statistics, mark, filter, columns: yielded, .. } = scan;
        let columns = self.columns(relation.columns().iter().map(|column| column.ty));
        let key = scan.with_key.then(|| self.variables.new_variable(DataType::BYTEA));
        let table = Table { relation, layouts, alias, computed, statistics, mark, columns, yielded, key, filter };
        Logical::Table(Box::new(table))
    }

    fn apply(&mut self, input: Plan, subplan: Plan, kind: ApplyKind) -> Result<Logical> {
        let input = self.plan(input)?;
        let mut subquery = self.subquery(subplan, input.columns().iter().map(|column| column.id).collect())?;
        match kind.unguarded() {
            ApplyKind::Exists => subquery.columns.clear(),
            ApplyKind::Scalar { .. } | ApplyKind::Array { .. } => subquery.columns.truncate(1),
            _ => {}
        }
        let value = kind.value_type().map(|ty| self.variables.new_variable(ty));
        Ok(Logical::Apply(Box::new(Apply { input, subquery, kind, value })))
    }

    /// Returns two queries whose rows are put together, and the columns of the result.
    fn sides(&mut self, first: Plan, second: Plan) -> Result<(Box<[Query; 2]>, Vec<Variable>)> {
        let sides = Box::new([self.query(first)?, self.query(second)?]);
        let columns = self.columns(sides[0].columns.iter().map(|column| column.ty));
        Ok((sides, columns))
    }

    fn lock(&mut self, input: Plan, rows: Vec<RowLock>) -> Result<Logical> {
        let input = self.input(input)?;
        let columns = input.columns();
        let rows = rows.into_iter().map(|row| row.with_key(|slot| Some(columns.get(slot)?.id)));
        Ok(Logical::Lock { input, rows: rows.collect::<Option<_>>().ok_or_else(missing)? })
    }

    fn change(&mut self, mut action: Box<plan::Change>) -> Result<Logical> {
        let (columns, mut plans) = (self.columns(action.returning_types()), Vec::new());
        action.for_each_plan_mut(&mut |plan, is_subquery| plans.push((mem::take(plan), is_subquery)));
        let mut named = |(plan, is_subquery): (Plan, bool)| {
            if !is_subquery {
                return Ok((None, self.query(plan)?));
            }
            let width = plan.outer_columns().last().map_or(0, |slot| slot + 1);
            let row: Vec<VariableId> = (0..width).map(|_| self.variables.new_id()).collect();
            Ok((Some(row.clone()), self.subquery(plan, row)?))
        };
        let queries = plans.into_iter().map(&mut named).collect::<Result<_>>()?;
        Ok(Logical::Change(Box::new(Change { action, queries, columns })))
    }
}

fn missing() -> SqlError {
    SqlError::internal("the binder looks for a column that is not there")
}
