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
    plan::{Access, Join, JoinKind, LookupJoin, Path, Plan, Probe, Scan, Tree},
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
    /// The number of output columns, which a tree of joins takes long to tell.
    pub width: usize,
}

/// Returns the rows that a plan is expected to give.
pub(super) fn rows(plan: &Plan) -> f64 {
    of(plan).rows
}

pub(super) fn of(plan: &Plan) -> Estimate {
    let mut inputs = Vec::new();
    plan.for_each_child(&mut |child, _| inputs.push(of(child)));
    of_node(plan, inputs)
}

/// As [`of`], from the estimates of the node's children: for a walk that needs them at every level.
pub(super) fn of_node(plan: &Plan, inputs: Vec<Estimate>) -> Estimate {
    let mut inputs = inputs.into_iter();
    let (first, second) = (inputs.next().unwrap_or_default(), inputs.next().unwrap_or_default());
    let width = match plan {
        Plan::Join(join) if !join.kind.yields_pairs() => first.width,
        Plan::Join(_) => first.width + second.width,
        other => other.width(),
    };
    Estimate { width, ..derived(plan, first, second) }
}

fn derived(plan: &Plan, input: Estimate, second: Estimate) -> Estimate {
    let guess = |rows| Estimate { rows, ..Estimate::default() };
    match plan {
        Plan::Values { rows, .. } => guess(rows.len() as f64),
        Plan::Scan(scan) => of_scan(scan),
        Plan::System { .. } => guess(300.0),
        Plan::Filter { predicate, .. } => input.filtered(Some(predicate)),
        Plan::Limit { limit: Some(Expr::Const { value: Value::Int8(count), .. }), .. } => {
            input.with_rows(|rows| rows.min(*count as f64))
        }
        // The barrier of a view: estimates of the reader's conditions would tell of the rows that it hides.
        Plan::Limit { limit: None, .. } => input.mapped(&[]),
        Plan::Limit { .. } => input.with_rows(|rows| rows.min(100.0)),
        Plan::Aggregate { groups, .. } if groups.is_empty() => input.mapped(&[]).with_rows(|_| 1.0),
        Plan::Aggregate { groups, .. } => input.mapped(groups).grouped(groups.len()),
        Plan::Distinct { on: None, .. } => input.clone().grouped(input.width),
        Plan::Distinct { on: Some(on), .. } => Estimate { rows: input.combinations(on), ..input },
        Plan::Join(join) => of_join(join, input, second),
        Plan::LookupJoin(join) => of_lookup(join, input),
        Plan::SetOperation { .. } => {
            Estimate { is_informed: input.is_informed || second.is_informed, ..guess(input.rows + second.rows) }
        }
        Plan::ProjectSet { .. } => input.with_rows(|rows| (rows * ARRAY_ITEMS).min(ROWS_MAX)),
        Plan::CteScan { .. } | Plan::Recursive { .. } => guess(100.0),
        Plan::Project { expressions, .. } => input.mapped(expressions),
        Plan::Sort { .. } | Plan::Window { .. } | Plan::Sequence { .. } | Plan::Lock { .. } | Plan::Apply { .. } => {
            input
        }
        // Its first child is the definition.
        Plan::Cte { .. } => second,
        Plan::Change(_) => input.mapped(&[]),
    }
}

fn of_scan(scan: &Scan) -> Estimate {
    let table = table(&scan.relation, scan.statistics.as_ref());
    // With statistics, the filter of a search has no part in the estimate: it repeats what was searched for.
    let (rows, filter) = match &scan.access {
        access if access.is_combined() && table.is_informed => (table.rows, scan.filter.as_ref()),
        Access::Search(_) if table.is_informed => (reached(scan, scan.index, &scan.access), None),
        access => (reached(scan, scan.index, access), scan.filter.as_ref()),
    };
    Estimate { rows, ..table }.filtered(filter).at_least_one().projected(&scan.columns)
}

/// All rows and columns of a table.
fn table(relation: &Relation, statistics: Option<&Arc<TableStatistics>>) -> Estimate {
    let Some(statistics) = statistics else {
        return Estimate { rows: TABLE_ROWS, ..Estimate::default() };
    };
    let columns = relation.columns().iter().map(|column| Distribution::of(statistics, column)).collect();
    Estimate { rows: statistics.rows, columns, is_informed: true, width: relation.columns().len() }
}

/// Returns the rows of the scan's table.
pub(super) fn table_rows(scan: &Scan) -> f64 {
    scan.statistics.as_ref().map_or(TABLE_ROWS, |statistics| statistics.rows)
}

/// Returns the rows that an access to an index of the scan's table leads to.
pub(super) fn reached(scan: &Scan, index: usize, access: &Access) -> f64 {
    let layout = &scan.layouts[index];
    let slots = layout.columns().iter().map(|column| column.slot);
    let by_path = |path: &Path| reached(scan, path.index, &path.access);
    let mut clauses = Vec::new();
    match access {
        Access::Points(keys) => return keys.len() as f64,
        Access::PointArray(_) => return ARRAY_ITEMS,
        Access::Search(Probe::Union(paths)) => return paths.iter().map(by_path).sum::<f64>().min(table_rows(scan)),
        Access::Search(Probe::Intersection(paths)) => {
            return paths.iter().fold(table_rows(scan), |rows, path| rows * by_path(path) / table_rows(scan));
        }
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

fn of_join(join: &Join, left: Estimate, right: Estimate) -> Estimate {
    if !left.is_informed && !right.is_informed {
        let rows = match join.kind {
            JoinKind::Semi | JoinKind::Anti => left.rows * 0.5,
            _ if join.keys.is_empty() && join.on.is_none() => (left.rows * right.rows).min(ROWS_MAX),
            _ => left.rows.max(right.rows),
        };
        return Estimate { rows, ..Estimate::default() };
    }
    let (mut keys, mut rest) = (join.keys.clone(), Vec::new());
    for condition in join.on.clone().into_iter().flat_map(split) {
        match equality_sides(&condition, left.width) {
            Some(pair) => keys.push(pair),
            None => rest.push(condition),
        }
    }
    let keys: Vec<_> = keys.iter().map(|(a, b)| (left.column(a).cloned(), right.column(b).cloned())).collect();
    joined(join.kind, left, right, &keys, &rest)
}

fn of_lookup(join: &LookupJoin, left: Estimate) -> Estimate {
    let table = table(&join.relation, join.statistics.as_ref());
    if !table.is_informed {
        return left;
    }
    // Fixed parts of the key are in the filter as well.
    let pairs = join.keys.iter().zip(join.layouts[join.index].columns()).filter(|(key, _)| !key.columns().is_empty());
    let keys: Vec<_> = pairs.map(|(key, part)| (left.column(key).cloned(), table.at(part.slot).cloned())).collect();
    let right = table.filtered(join.filter.as_ref()).projected(&join.columns);
    let rest: Vec<Expr> = join.on.clone().into_iter().flat_map(split).collect();
    joined(join.kind, left, right, &keys, &rest)
}

/// The columns that a join compares, as far as they are known.
pub(super) type KeyPair = (Option<Distribution>, Option<Distribution>);

/// `rest`: conditions besides the keys, over the columns of both sides.
fn joined(kind: JoinKind, left: Estimate, right: Estimate, keys: &[KeyPair], rest: &[Expr]) -> Estimate {
    let (left_rows, right_rows, width) = (left.rows, right.rows, left.width);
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
    if !kind.yields_pairs() {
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

    /// Returns how many combinations of values the expressions have among the rows.
    pub fn combinations(&self, expressions: &[Expr]) -> f64 {
        self.clone().mapped(expressions).grouped(expressions.len()).rows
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
