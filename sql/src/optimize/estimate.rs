//! How many rows a plan gives. Tables that were analysed have statistics, from which `share` works out what conditions leave. For the
//! others there are guesses: enough to tell a lookup from a scan.

mod distribution;
mod share;

use std::sync::Arc;

pub(super) use self::share::{join_share, share};
use self::{
    distribution::Distribution,
    share::{Clause, clauses_share, distinct},
};
use super::access::column;
use crate::{
    catalog::{Relation, TableStatistics},
    expr::{
        Expr,
        predicates::{equality_sides, split},
    },
    plan::{Access, Join, JoinKind, LookupJoin, Plan, Probe, Scan},
    types::Value,
};

/// Rows of a table nobody has counted.
const TABLE_ROWS: f64 = 10_000.0;
/// The share of them that has a given value in a column, lies on one side of a bound, passes a filter.
const EQUAL_SHARE: f64 = 0.001;
const RANGE_SHARE: f64 = 0.3;
const FILTER_SHARE: f64 = 0.3;
/// Elements of an array that is not known yet.
const ARRAY_ITEMS: f64 = 10.0;
/// An anti join is taken to leave at least this share: it is written because somebody expects rows.
const ANTI_SHARE_MIN: f64 = 0.1;
/// Products of many inputs stay finite.
const ROWS_MAX: f64 = 1e100;

/// What is expected of the output of a plan.
#[derive(Clone, Default)]
pub(super) struct Estimate {
    pub rows: f64,
    /// By slot, for columns that come straight from an analysed table. Those at the end may be left out.
    pub columns: Vec<Option<Distribution>>,
    /// Statistics went into it.
    pub is_informed: bool,
}

/// Returns the rows that a plan is expected to give.
pub(crate) fn rows(plan: &Plan) -> f64 {
    of(plan).rows
}

/// As [`rows`], unless that is a mere guess.
pub(crate) fn informed_rows(plan: &Plan) -> Option<f64> {
    let estimate = of(plan);
    estimate.is_informed.then_some(estimate.rows.round())
}

pub(super) fn of(plan: &Plan) -> Estimate {
    let guess = |rows| Estimate { rows, ..Estimate::default() };
    match plan {
        Plan::Values { rows, .. } => guess(rows.len() as f64),
        Plan::Scan(scan) => {
            let table = table(&scan.relation, scan.statistics.as_ref());
            let rows = reached(scan, scan.index, &scan.access);
            let filter = unless_searched(scan);
            Estimate { rows, ..table }.filtered(filter.as_ref()).at_least_one().projected(&scan.columns)
        }
        Plan::System { .. } => guess(300.0),
        Plan::Filter { input, predicate } => of(input).filtered(Some(predicate)),
        Plan::Limit { input, limit: Some(Expr::Const { value: Value::Int8(count), .. }), .. } => {
            of(input).with_rows(|rows| rows.min(*count as f64))
        }
        // The barrier of a view: estimates of the reader's conditions would tell of the rows that it hides.
        Plan::Limit { input, limit: None, .. } => of(input).mapped(&[]),
        Plan::Limit { input, .. } => of(input).with_rows(|rows| rows.min(100.0)),
        Plan::Aggregate { input, groups, .. } if groups.is_empty() => of(input).mapped(&[]).with_rows(|_| 1.0),
        Plan::Aggregate { input, groups, .. } => of(input).mapped(groups).grouped(groups.len()),
        Plan::Distinct { input, on: None } => of(input).grouped(input.width()),
        Plan::Distinct { input, on: Some(on) } => {
            let input = of(input);
            Estimate { rows: input.clone().mapped(on).grouped(on.len()).rows, ..input }
        }
        Plan::Join(join) => of_join(join),
        Plan::LookupJoin(join) => of_lookup(join),
        Plan::SetOperation { left, right, .. } => {
            let (left, right) = (of(left), of(right));
            Estimate { is_informed: left.is_informed || right.is_informed, ..guess(left.rows + right.rows) }
        }
        Plan::ProjectSet { input, .. } => of(input).with_rows(|rows| (rows * ARRAY_ITEMS).min(ROWS_MAX)),
        Plan::CteScan { .. } | Plan::Recursive { .. } => guess(100.0),
        Plan::Project { input, expressions } => of(input).mapped(expressions),
        Plan::Sort { input, .. }
        | Plan::Window { input, .. }
        | Plan::Sequence { input, .. }
        | Plan::Lock { input, .. }
        | Plan::Cte { input, .. }
        | Plan::Apply { input, .. } => of(input),
        Plan::Change(change) => of(change.source()).mapped(&[]),
    }
}

/// Returns the filter of a scan. With statistics, that of a search has no part in the estimate: it repeats what was searched for.
fn unless_searched(scan: &Scan) -> Option<Expr> {
    scan.filter.clone().filter(|_| scan.statistics.is_none() || !matches!(scan.access, Access::Search(_)))
}

/// All rows and columns of a table.
fn table(relation: &Relation, statistics: Option<&Arc<TableStatistics>>) -> Estimate {
    let Some(statistics) = statistics else {
        return Estimate { rows: TABLE_ROWS, ..Estimate::default() };
    };
    let columns = relation.columns().iter().map(|column| Distribution::of(statistics, column)).collect();
    Estimate { rows: statistics.rows, columns, is_informed: true }
}

/// Returns the rows of the scan's table.
pub(super) fn table_rows(scan: &Scan) -> f64 {
    scan.statistics.as_ref().map_or(TABLE_ROWS, |statistics| statistics.rows)
}

/// Returns the rows that an access to an index of the scan's table leads to.
pub(super) fn reached(scan: &Scan, index: usize, access: &Access) -> f64 {
    let layout = &scan.layouts[index];
    let slots = layout.columns().iter().map(|column| column.slot);
    let mut clauses = Vec::new();
    match access {
        Access::Points(keys) => return keys.len() as f64,
        Access::PointArray(_) => return ARRAY_ITEMS,
        Access::Search(Probe::List { array }) => clauses.extend(slots.take(1).map(|slot| Clause::Among(slot, array))),
        Access::Search(Probe::Terms { .. }) => clauses.push(Clause::Other(EQUAL_SHARE)),
        Access::Range { prefix, lower, upper } => {
            clauses.extend(slots.clone().zip(prefix).map(|(slot, value)| Clause::Equal(slot, Some(value))));
            for slot in slots.skip(prefix.len()).take(1) {
                clauses.extend(lower.iter().map(|bound| Clause::Lower(slot, &bound.value, bound.inclusive)));
                clauses.extend(upper.iter().map(|bound| Clause::Upper(slot, &bound.value, bound.inclusive)));
            }
            // The predicate of a partial index is taken for as good as a fixed column.
            clauses.extend(layout.predicate_slot().map(|_| Clause::Other(EQUAL_SHARE)));
        }
    }
    let table = table(&scan.relation, scan.statistics.as_ref());
    table.rows * clauses_share(&clauses, &table)
}

/// Returns the rows of the scan's table that have given values in the columns of these slots.
pub(super) fn rows_per_key(scan: &Scan, slots: impl Iterator<Item = usize>) -> f64 {
    let table = table(&scan.relation, scan.statistics.as_ref());
    table.rows * clauses_share(&Vec::from_iter(slots.map(|slot| Clause::Equal(slot, None))), &table)
}

fn of_join(join: &Join) -> Estimate {
    let (left, right) = (of(&join.left), of(&join.right));
    if !left.is_informed && !right.is_informed {
        let rows = match join.kind {
            JoinKind::Semi | JoinKind::Anti => left.rows * 0.5,
            _ if join.keys.is_empty() && join.on.is_none() => (left.rows * right.rows).min(ROWS_MAX),
            _ => left.rows.max(right.rows),
        };
        return Estimate { rows, ..Estimate::default() };
    }
    let (width, mut keys, mut rest) = (join.left.width(), join.keys.clone(), Vec::new());
    for condition in join.on.clone().into_iter().flat_map(split) {
        match equality_sides(&condition, width) {
            Some(pair) => keys.push(pair),
            None => rest.push(condition),
        }
    }
    let keys: Vec<_> = keys.iter().map(|(a, b)| (left.column(a).cloned(), right.column(b).cloned())).collect();
    joined(join.kind, (left, width), right, &keys, &rest)
}

fn of_lookup(join: &LookupJoin) -> Estimate {
    let (left, table) = (of(&join.input), table(&join.relation, join.statistics.as_ref()));
    if !table.is_informed {
        return left;
    }
    // Fixed parts of the key are in the filter as well.
    let pairs = join.keys.iter().zip(join.layouts[join.index].columns()).filter(|(key, _)| !key.columns().is_empty());
    let keys: Vec<_> = pairs.map(|(key, part)| (left.column(key).cloned(), table.at(part.slot).cloned())).collect();
    let right = table.filtered(join.filter.as_ref()).projected(&join.columns);
    let rest: Vec<Expr> = join.on.clone().into_iter().flat_map(split).collect();
    joined(join.kind, (left, join.input.width()), right, &keys, &rest)
}

/// The columns that a join compares, as far as they are known.
pub(super) type KeyPair = (Option<Distribution>, Option<Distribution>);

/// `rest`: conditions besides the keys, over the columns of both sides.
fn joined(
    kind: JoinKind,
    (left, width): (Estimate, usize),
    right: Estimate,
    keys: &[KeyPair],
    rest: &[Expr],
) -> Estimate {
    let (left_rows, right_rows) = (left.rows, right.rows);
    let mut both = left.beside(width, right);
    let others: f64 = rest.iter().map(|condition| share(condition, &both)).product();
    let pairs = (left_rows * right_rows * join_share(keys, left_rows, right_rows) * others).min(ROWS_MAX);
    // A left row has a partner only if the right side has its value at all.
    let present = |(own, other): &KeyPair| Some((other.as_ref()?.distinct() / own.as_ref()?.distinct()).min(1.0));
    let matched = pairs.min(left_rows * keys.iter().filter_map(present).fold(1.0, f64::min));
    both.rows = match kind {
        JoinKind::Inner => pairs,
        JoinKind::Left => pairs.max(left_rows),
        JoinKind::Right => pairs.max(right_rows),
        JoinKind::Full => pairs.max(left_rows).max(right_rows),
        JoinKind::Semi => matched,
        JoinKind::Anti => (left_rows - matched).max(left_rows * ANTI_SHARE_MIN),
    };
    if matches!(kind, JoinKind::Semi | JoinKind::Anti) {
        both.columns.truncate(width);
    }
    both.at_least_one()
}

impl Estimate {
    /// Returns the distribution of the column in a slot.
    pub fn at(&self, slot: usize) -> Option<&Distribution> {
        self.columns.get(slot)?.as_ref()
    }

    /// Returns the distribution of an expression that is nothing but a column.
    pub fn column(&self, expr: &Expr) -> Option<&Distribution> {
        self.at(column(expr)?.0)
    }

    /// Puts the columns of `other` behind the `width` own ones.
    pub fn beside(mut self, width: usize, other: Estimate) -> Estimate {
        self.columns.resize(width, None);
        self.columns.extend(other.columns);
        Estimate { is_informed: self.is_informed || other.is_informed, ..self }
    }

    fn with_rows(self, rows: impl FnOnce(f64) -> f64) -> Estimate {
        Estimate { rows: rows(self.rows), ..self }
    }

    fn at_least_one(self) -> Estimate {
        self.with_rows(|rows| rows.max(1.0))
    }

    fn filtered(self, predicate: Option<&Expr>) -> Estimate {
        match predicate {
            None => self,
            Some(predicate) if self.is_informed => {
                let share = share(predicate, &self);
                self.with_rows(|rows| rows * share).at_least_one()
            }
            Some(_) => self.with_rows(|rows| rows * FILTER_SHARE),
        }
    }

    fn projected(self, slots: &[usize]) -> Estimate {
        Estimate { columns: slots.iter().map(|slot| self.at(*slot).cloned()).collect(), ..self }
    }

    fn mapped(self, expressions: &[Expr]) -> Estimate {
        Estimate { columns: expressions.iter().map(|expr| self.column(expr).cloned()).collect(), ..self }
    }

    /// One row for each combination of the first `count` columns.
    fn grouped(self, count: usize) -> Estimate {
        let known: Option<Vec<&Distribution>> = (0..count).map(|slot| self.at(slot)).collect();
        let groups = known.filter(|_| self.is_informed).map(|columns| distinct(&columns));
        self.with_rows(|rows| groups.map_or(rows * 0.1, |groups| groups.min(rows)))
    }
}
