//! GROUP BY and aggregates: which expressions of the ungrouped row may still be looked at afterwards, and where they stand.

use super::{
    collect::{Marker, renumber},
    comparable::equality,
    expr::ExprBinder,
    scope::Scope,
    sets::{GroupBy, asked},
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, aggregate::AggregateCall},
    plan::Plan,
};

struct Groups<'s> {
    scope: &'s Scope,
    /// As they are written elsewhere: what was put aside for them is a marker.
    exprs: Vec<Expr>,
    /// The same, as they are computed.
    keys: Vec<Expr>,
    /// Not every row is grouped by all of them: no key of a table is sure to tell the other columns.
    in_sets: bool,
    /// OIDs of the primary keys that have told other columns.
    relied_on: Vec<u32>,
}

impl ExprBinder<'_> {
    /// Puts the aggregation on top of `plan` and rewrites everything that comes after it (the output expressions and what was
    /// put aside for them) to look at the grouped row.
    pub(super) fn group(&mut self, plan: Plan, by: GroupBy, outputs: &mut [&mut Expr]) -> Result<Plan> {
        let mut aggregates = std::mem::take(&mut self.collected.aggregates);
        let GroupBy { keys: groups, items, sets } = by;
        groups.iter().try_for_each(|key| equality(key.ty()))?;
        let asked = aggregates.iter().map(|call| asked(call, &groups)).collect::<Result<Vec<_>>>()?;
        let mut keys = groups.clone();
        let mut before: Vec<&mut Expr> = keys.iter_mut().collect();
        let (plan, _) = self.collected.expand(plan, &mut before)?;
        for call in &mut aggregates {
            self.collected.early.guard_arguments(call);
            before.extend(exprs_of(call));
        }
        let plan = self.collected.attach(plan, &mut before)?;
        let mut state =
            Groups { scope: self.names.scope, exprs: groups, keys, in_sets: !sets.is_empty(), relied_on: Vec::new() };
        for mut arg in std::mem::take(&mut self.collected.direct_args) {
            state.rewrite(&mut arg, self)?;
            if state.in_sets && !arg.columns().is_empty() {
                return Err(SqlError::unsupported("a column of a grouping set as the direct argument of a rank"));
            }
        }
        let mut failure = None;
        self.for_each_after(outputs, &mut |this, expr| {
            if let Err(error) = state.rewrite(expr, this)
                && failure.is_none()
            {
                failure = Some(error);
            }
        });
        // An expression means the first key that is like it; an item that is a later one means that.
        for (slot, (key, item)) in state.exprs.iter().zip(&items).enumerate() {
            if let Some(item) = item.filter(|_| state.exprs[..slot].contains(key)) {
                *outputs[item] = Expr::Column { slot, ty: key.ty() };
            }
        }
        let mut ungrouped = None;
        self.collected.rewrite_outer(&mut |depth, slot| {
            let place = if depth == 1 && Marker::of(slot).is_none() { state.column(slot) } else { Some(slot) };
            ungrouped = ungrouped.or(place.is_none().then_some(slot));
            (depth, place.unwrap_or(slot))
        });
        if let Some(slot) = ungrouped {
            let name = self.names.scope.columns.iter().find(|column| is_column(&column.expr, slot));
            let name = name.map_or("?column?", |column| &column.name);
            let message = format!("subquery uses ungrouped column \"{name}\" from outer query");
            failure = failure.or(Some(SqlError::new(SqlState::GROUPING_ERROR, message)));
        }
        if let Some(error) = failure {
            return Err(error);
        }
        self.binder.needs.borrow_mut().keys.extend(state.relied_on);
        let groups = state.keys;
        let offset = groups.len();
        let mut place = |slot| match Marker::of(slot) {
            Some(Marker::Aggregate(index)) => Some(offset + index),
            _ => None,
        };
        self.for_each_after(outputs, &mut |_, expr| renumber(expr, &mut place));
        self.collected.rewrite_outer(&mut |depth, slot| (depth, place(slot).filter(|_| depth == 1).unwrap_or(slot)));
        if !sets.is_empty() || asked.iter().any(Option::is_some) {
            return Ok(self.binder.aggregate_sets(plan, &GroupBy { keys: groups, items, sets }, &aggregates, &asked));
        }
        Ok(Plan::Aggregate { input: Box::new(plan), groups, aggregates })
    }

    /// Visits what is evaluated after grouping: the outputs, and the arguments of what was put aside.
    fn for_each_after(&mut self, outputs: &mut [&mut Expr], visit: &mut dyn FnMut(&Self, &mut Expr)) {
        let mut collected = std::mem::take(&mut self.collected);
        let mut columns = Vec::new();
        let mut visit_first = |expr: &mut Expr| {
            visit(self, expr);
            columns.extend(expr.columns());
        };
        outputs.iter_mut().for_each(|expr| visit_first(expr));
        collected.windows.iter_mut().for_each(|call| call.for_each_expr_mut(&mut visit_first));
        // What was put aside for the grouping itself is done with.
        collected.retain_for(columns);
        collected.for_each_pending(&mut |expr| visit(self, expr));
        self.collected = collected;
    }
}

pub(super) fn exprs_of(call: &mut AggregateCall) -> Vec<&mut Expr> {
    let keys = call.order_by.iter_mut().map(|key| &mut key.expr);
    call.args.iter_mut().chain(&mut call.filter).chain(keys).collect()
}

impl Groups<'_> {
    fn rewrite(&mut self, expr: &mut Expr, binder: &ExprBinder<'_>) -> Result<()> {
        if let Some(index) = self.exprs.iter().position(|group| group == expr) {
            *expr = Expr::Column { slot: index, ty: expr.ty() };
            return Ok(());
        }
        if let Expr::Column { slot, .. } = expr {
            if Marker::of(*slot).is_some() || *slot >= super::collect::SUBPLAN_COLUMN {
                return Ok(());
            }
            *slot = self.column(*slot).ok_or_else(|| ungrouped(binder, *slot))?;
            return Ok(());
        }
        let mut result = Ok(());
        expr.for_each_child_mut(&mut |child| {
            if result.is_ok() {
                result = self.rewrite(child, binder);
            }
        });
        result
    }

    /// Where a column of the ungrouped row stands in the grouped one. A column of a table whose primary key is grouped by is
    /// the same for the whole group and joins it.
    fn column(&mut self, slot: usize) -> Option<usize> {
        if let Some(index) = self.exprs.iter().position(|group| is_column(group, slot)) {
            return Some(index);
        }
        let column = self.scope.columns.iter().find(|column| is_column(&column.expr, slot))?;
        let table = column.table?;
        let primary = self.scope.tables[table].relation.as_ref()?.table()?.primary();
        if primary.hidden_row_id || self.in_sets {
            return None;
        }
        let determined = primary.columns.iter().all(|key| {
            self.scope.columns.iter().any(|other| {
                other.table == Some(table)
                    && other.origin.is_some_and(|(_, id)| id == key.column.0)
                    && self.exprs.contains(&other.expr)
            })
        });
        if !determined {
            return None;
        }
        self.relied_on.push(primary.oid);
        self.exprs.push(column.expr.clone());
        self.keys.push(column.expr.clone());
        Some(self.exprs.len() - 1)
    }
}

fn is_column(expr: &Expr, wanted: usize) -> bool {
    matches!(expr, Expr::Column { slot, .. } if *slot == wanted)
}

fn ungrouped(binder: &ExprBinder<'_>, slot: usize) -> SqlError {
    let (name, at) = binder.mentions.get(&slot).cloned().unwrap_or_else(|| {
        let scope = binder.names.scope;
        let column = scope.columns.iter().find(|column| is_column(&column.expr, slot));
        let name = column.map_or("?column?".to_owned(), |column| match column.table {
            Some(table) => format!("{}.{}", scope.tables[table].alias, column.name),
            None => column.name.clone(),
        });
        (name, None)
    });
    let message = format!("column \"{name}\" must appear in the GROUP BY clause or be used in an aggregate function");
    SqlError::new(SqlState::GROUPING_ERROR, message).at(at)
}
