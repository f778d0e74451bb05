//! Whether every expression of a plan finds the columns that it looks for. Rows are positional, and some of the rules that choose
//! a physical plan renumber them: a mistake there must end as an error, not as another column's value.

use super::{ApplyKind, Change, ConflictAction, Plan, Scan, Tree};
use crate::{
    error::{Result, SqlError},
    expr::Expr,
};

/// An error names the node that looks at what is not there.
pub fn verify(plan: &Plan) -> Result<()> {
    Rows::default().plan(plan)
}

/// The widths of the rows that enclosing nodes hand in, outermost first.
#[derive(Default)]
struct Rows(Vec<usize>);

impl Rows {
    fn plan(&mut self, plan: &Plan) -> Result<()> {
        let mut subplan = None;
        match plan {
            Plan::System { .. } | Plan::CteScan { .. } => {}
            Plan::Cte { .. } | Plan::Recursive { .. } | Plan::SetOperation { .. } => {}
            Plan::Values { rows, .. } => self.exprs("Values", 0, rows.iter().flatten())?,
            Plan::Scan(scan) => self.scan(scan)?,
            Plan::Filter { input, predicate } => self.expr("Filter", input.width(), predicate)?,
            Plan::Project { input, expressions } => self.exprs("Project", input.width(), expressions)?,
            Plan::Limit { input, limit, offset, ties } => {
                self.exprs("Limit", 0, limit.iter().chain(offset))?;
                self.exprs("Limit", input.width(), ties.iter().map(|key| &key.expr))?;
            }
            Plan::Join(join) => {
                let (left, right) = (join.left.width(), join.right.width());
                self.exprs("Join", left + right, &join.on)?;
                self.exprs("Join", left, join.keys.iter().map(|(left, _)| left))?;
                self.exprs("Join", right, join.keys.iter().map(|(_, right)| right))?;
            }
            Plan::LookupJoin(join) => {
                let width = join.input.width();
                self.exprs("Lookup Join", width, &join.keys)?;
                self.exprs("Lookup Join", join.relation.columns().len(), &join.filter)?;
                self.exprs("Lookup Join", width + join.columns.len() + usize::from(join.with_key), &join.on)?;
            }
            Plan::Apply { input, subplan: inner, kind } => {
                let width = input.width();
                if let ApplyKind::Guarded { guard, .. } = kind {
                    self.expr("Apply", width, guard)?;
                }
                if let ApplyKind::Quantified { comparison: condition, .. }
                | ApplyKind::Join { on: Some(condition), .. } = kind.unguarded()
                {
                    self.expr("Apply", width + inner.width(), condition)?;
                }
                subplan = Some(width);
            }
            Plan::Aggregate { input, groups, aggregates } => {
                let width = input.width();
                self.exprs("Aggregate", width, groups)?;
                for call in aggregates {
                    let keys = call.order_by.iter().map(|key| &key.expr);
                    self.exprs("Aggregate", width, call.args.iter().chain(&call.filter).chain(keys))?;
                }
            }
            Plan::Distinct { input, on, .. } => self.exprs("Distinct", input.width(), on.iter().flatten())?,
            Plan::Sort { input, keys, limit } => {
                self.exprs("Sort", input.width(), keys.iter().map(|key| &key.expr))?;
                self.exprs("Sort", 0, limit)?;
            }
            Plan::ProjectSet { input, functions, .. } => {
                self.exprs("Project Set", input.width(), functions.iter().map(|function| &function.call))?;
            }
            Plan::Window { input, calls } => {
                let width = input.width();
                for call in calls {
                    let keys = call.order_by.iter().map(|key| &key.expr);
                    self.exprs("Window", width, call.args.iter().chain(&call.partition_by).chain(keys))?;
                }
            }
            Plan::Sequence { input, calls } => {
                self.exprs("Sequence", input.width(), calls.iter().flat_map(|call| &call.args))?;
            }
            Plan::Lock { input, rows, limit } => {
                let width = input.width();
                if rows.iter().any(|row| row.key >= width) {
                    return Err(missing("Lock"));
                }
                self.exprs("Lock", 0, limit)?;
            }
            Plan::Change(change) => return self.change(change),
        }
        let mut outcome = Ok(());
        plan.for_each_child(&mut |child, inner| {
            if outcome.is_err() {
                return;
            }
            let row = subplan.filter(|_| inner);
            self.0.extend(row);
            outcome = self.plan(child);
            self.0.truncate(self.0.len() - usize::from(row.is_some()));
        });
        outcome
    }

    fn scan(&self, scan: &Scan) -> Result<()> {
        if scan.access.any_expr(&|key| self.expr("Scan", 0, key).is_err()) {
            return Err(missing("Scan"));
        }
        self.exprs("Scan", scan.relation.columns().len(), &scan.filter)?;
        self.exprs("Scan", 0, &scan.limit)
    }

    fn change(&mut self, change: &Change) -> Result<()> {
        let columns = change.target().relation.columns().len();
        let width = change.source().width();
        let row = match change {
            Change::Insert(insert) => {
                if let Some(conflict) = &insert.on_conflict
                    && let ConflictAction::Update { assignments, filter, subplan } = &conflict.action
                {
                    let values = assignments.iter().map(|(_, value)| value);
                    self.exprs("Insert", subplan.as_ref().map_or(2 * columns, Plan::width), values.chain(filter))?;
                }
                columns
            }
            Change::Update(update) => {
                self.exprs("Update", width, update.assignments.iter().map(|(_, value)| value))?;
                width
            }
            Change::Delete(_) | Change::Merge(_) => width,
        };
        self.exprs("Returning", row, change.returning().into_iter().flat_map(|returning| &returning.expressions))?;
        self.plan(change.source())
    }

    fn exprs<'e>(&self, node: &str, width: usize, exprs: impl IntoIterator<Item = &'e Expr>) -> Result<()> {
        exprs.into_iter().try_for_each(|expr| self.expr(node, width, expr))
    }

    fn expr(&self, node: &str, width: usize, expr: &Expr) -> Result<()> {
        let is_missing = |part: &Expr| match part {
            Expr::Column { slot, .. } => *slot >= width,
            Expr::Outer { depth, slot, .. } => {
                self.0.len().checked_sub(*depth).is_none_or(|level| self.0.get(level).is_none_or(|row| slot >= row))
            }
            Expr::Variable(_) => true,
            _ => false,
        };
        if expr.any(&mut |part| is_missing(part)) { Err(missing(node)) } else { Ok(()) }
    }
}

fn missing(node: &str) -> SqlError {
    SqlError::internal(format!("{node} looks for a column that its input does not have"))
}
