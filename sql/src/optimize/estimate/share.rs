//! The share of rows that conditions leave: their selectivity. Conditions count as independent, but for two bounds on one column
//! and for columns whose combinations were counted.

use super::{ARRAY_ITEMS, Distribution, EQUAL_SHARE, Estimate, FILTER_SHARE, KeyPair, RANGE_SHARE};
use crate::{
    expr::{
        EvalContext, Expr,
        function::Volatility,
        predicates::{comparison, is_fixed_for_scan},
    },
    optimize::access::{column, comparable},
    types::{DataType, Value},
};

/// The share between two bounds that are not known yet, as in PostgreSQL.
const BETWEEN_SHARE: f64 = 0.005;
/// The share for which two expressions of a row are equal.
const SAME_SHARE: f64 = 0.005;
/// A condition of more nodes is not tried on the values of the statistics.
const TRIED_NODES_MAX: usize = 100;

/// A condition as far as estimates understand it. Columns go by their slots, and bounds tell whether they are inclusive.
pub(super) enum Clause<'e> {
    /// `None`: a value that differs from row to row.
    Equal(usize, Option<&'e Expr>),
    /// Among the elements of an array.
    Among(usize, &'e Expr),
    Lower(usize, &'e Expr, bool),
    Upper(usize, &'e Expr, bool),
    Other(f64),
}

/// Returns the share of the rows of `input` for which a condition holds.
pub(in crate::optimize) fn share(condition: &Expr, input: &Estimate) -> f64 {
    match condition {
        Expr::And(parts) => clauses_share(&Vec::from_iter(parts.iter().map(|part| clause(part, input))), input),
        _ => clauses_share(&[clause(condition, input)], input),
    }
}

fn clause<'e>(condition: &'e Expr, input: &Estimate) -> Clause<'e> {
    let known = |expr: &Expr| column(expr).map(|(slot, _)| slot).filter(|slot| input.at(*slot).is_some());
    if let Some((name, left, right)) = comparison(condition) {
        let sides = [(left, right, name.starts_with('<')), (right, left, name.starts_with('>'))];
        for (subject, value, is_upper) in sides.into_iter().filter(|(_, value, _)| is_fixed_for_scan(value)) {
            match known(subject) {
                Some(slot) if name == "=" => return Clause::Equal(slot, Some(value)),
                Some(slot) if is_upper => return Clause::Upper(slot, value, name.ends_with('=')),
                Some(slot) => return Clause::Lower(slot, value, name.ends_with('=')),
                None => {}
            }
        }
    }
    let each = |slot: usize, value| clauses_share(&[Clause::Equal(slot, Some(value))], input);
    Clause::Other(match condition {
        Expr::Const { .. } => f64::from(!condition.is_never_true()),
        Expr::And(_) => share(condition, input),
        Expr::Or(parts) => 1.0 - parts.iter().map(|part| 1.0 - share(part, input)).product::<f64>(),
        Expr::InList { left, list, .. } if known(left).is_some() => {
            known(left).into_iter().flat_map(|slot| list.iter().map(move |value| each(slot, value))).sum()
        }
        Expr::ArrayCompare { left, array, all: false, .. } if known(left).is_some() => {
            return known(left).map_or(Clause::Other(FILTER_SHARE), |slot| Clause::Among(slot, array));
        }
        _ => tried(condition, input).unwrap_or_else(|| guessed(condition, input)),
    })
}

fn guessed(condition: &Expr, input: &Estimate) -> f64 {
    match (condition, comparison(condition)) {
        (Expr::Not(inner), _) => 1.0 - share(inner, input),
        (_, Some(("=", left, right))) => {
            let sides = [left, right].into_iter().filter_map(|side| input.column(side));
            sides.map(|side| side.equal(None)).reduce(f64::min).unwrap_or(SAME_SHARE)
        }
        _ => FILTER_SHARE,
    }
}

/// Evaluates a condition on one column for the values in its statistics: that serves LIKE, IS NULL, `<>` and functions alike.
fn tried(condition: &Expr, input: &Estimate) -> Option<f64> {
    let [slot] = condition.columns()[..] else { return None };
    let (distribution, mut nodes) = (input.at(slot)?, 0);
    condition.walk(&mut |_| nodes += 1);
    if nodes > TRIED_NODES_MAX || condition.volatility() != Volatility::Immutable || !condition.is_pushable() {
        return None;
    }
    let mut is_relabelled = false;
    let condition = condition.clone().transform(&mut |part| match part {
        Expr::Column { ty, .. } => {
            is_relabelled |= ty != distribution.ty();
            Expr::Column { slot: 0, ty }
        }
        other => other,
    });
    let context = EvalContext::new(Default::default());
    let holds = |value: &Value| condition.eval_filter(std::slice::from_ref(value), &context).unwrap_or(false);
    (!is_relabelled).then(|| distribution.passing(holds))
}

/// Returns the share of rows for which all clauses hold.
pub(super) fn clauses_share(clauses: &[Clause<'_>], input: &Estimate) -> f64 {
    let (mut all, mut equal, mut least_equal) = (1.0, Vec::new(), 1.0_f64);
    let mut bounded: Vec<usize> = Vec::new();
    for clause in clauses {
        match *clause {
            Clause::Equal(slot, value) => {
                let Some(column) = input.at(slot) else {
                    all *= EQUAL_SHARE;
                    continue;
                };
                let share = column.equal(value.and_then(|value| constant(value, column)));
                (all, least_equal) = (all * share, least_equal.min(share));
                equal.push(column);
            }
            Clause::Among(slot, array) => all *= input.at(slot).map_or(EQUAL_SHARE, |column| among(column, array)),
            Clause::Lower(slot, ..) | Clause::Upper(slot, ..) if input.at(slot).is_none() => all *= RANGE_SHARE,
            Clause::Lower(slot, ..) | Clause::Upper(slot, ..) => bounded.push(slot),
            Clause::Other(share) => all *= share.clamp(0.0, 1.0),
        }
    }
    bounded.sort_unstable();
    bounded.dedup();
    all *= bounded.iter().filter_map(|slot| Some(range(input.at(*slot)?, *slot, clauses))).product::<f64>();
    if equal.len() > 1 {
        // Columns that depend on each other have fewer combinations than their values allow.
        let dependence = equal.iter().map(|column| column.distinct()).product::<f64>() / distinct(&equal);
        all = (all * dependence.min(super::ROWS_MAX)).min(least_equal);
    }
    all.clamp(0.0, 1.0)
}

fn among(column: &Distribution, array: &Expr) -> f64 {
    let items = match array {
        Expr::Const { value: Value::Array(array), .. } if comparable(column.ty(), array.element) => {
            return array.items().map(|item| column.equal(Some(item))).sum::<f64>().min(1.0);
        }
        Expr::Array { elements, .. } => elements.len() as f64,
        _ => ARRAY_ITEMS,
    };
    (items * column.equal(None)).min(1.0)
}

/// Returns the share of rows within all bounds that the clauses have for a slot.
fn range(column: &Distribution, slot: usize, clauses: &[Clause<'_>]) -> f64 {
    let (mut from, mut to, mut unknown) = (0.0_f64, 1.0 - column.null_share(), [false; 2]);
    for clause in clauses {
        match *clause {
            Clause::Lower(at, value, inclusive) if at == slot => match constant(value, column) {
                Some(value) => from = from.max(column.below(value, !inclusive)),
                None => unknown[0] = true,
            },
            Clause::Upper(at, value, inclusive) if at == slot => match constant(value, column) {
                Some(value) => to = to.min(column.below(value, inclusive)),
                None => unknown[1] = true,
            },
            _ => {}
        }
    }
    let guess = match unknown {
        [true, true] => BETWEEN_SHARE,
        [false, false] => 1.0,
        _ => RANGE_SHARE,
    };
    // A range beyond all known values may hold those that came since.
    (to - from).max(column.equal(None).min(EQUAL_SHARE)) * guess
}

/// Returns the value of an expression, if it is known and ordered together with those of the column.
fn constant<'e>(expr: &'e Expr, column: &Distribution) -> Option<&'e Value> {
    let Expr::Const { value, ty } = expr else { return None };
    let is_moment = |ty| matches!(ty, DataType::DATE | DataType::TIMESTAMP);
    (comparable(column.ty(), *ty) || is_moment(column.ty()) && is_moment(*ty)).then_some(value)
}

/// Returns the number of combinations that columns have, which may be of several tables.
pub(super) fn distinct(columns: &[&Distribution]) -> f64 {
    let (mut left, mut all) = (columns.to_vec(), 1.0);
    while let Some(first) = left.first().copied() {
        let mut own: Vec<&Distribution>;
        (own, left) = left.into_iter().partition(|column| column.is_of_same_table(first));
        own.sort_by_key(|column| column.id);
        own.dedup_by_key(|column| column.id);
        let has = |id| own.iter().any(|column| column.id == id);
        let groups = first.groups().iter().filter(|group| group.columns.iter().all(|id| has(*id)));
        let group = groups.max_by_key(|group| group.columns.len());
        let others = own.iter().filter(|column| group.is_none_or(|group| !group.columns.contains(&column.id)));
        let combinations =
            group.map_or(1.0, |group| group.distinct) * others.map(|column| column.distinct()).product::<f64>();
        all = (all * combinations.clamp(1.0, first.table_rows().max(1.0))).min(super::ROWS_MAX);
    }
    all
}

/// Returns the share of all pairs of rows whose keys are equal, of inputs with so many rows.
pub(in crate::optimize) fn join_share(keys: &[KeyPair], left_rows: f64, right_rows: f64) -> f64 {
    if let [(Some(left), Some(right))] = keys {
        return left.equal_to_column(right);
    }
    let lefts: Vec<&Distribution> = keys.iter().filter_map(|(left, _)| left.as_ref()).collect();
    let rights: Vec<&Distribution> = keys.iter().filter_map(|(_, right)| right.as_ref()).collect();
    let columns = || lefts.iter().chain(&rights);
    let Some(most) = columns().map(|column| column.distinct()).reduce(f64::max) else {
        // Each row of the greater input is taken to find one partner.
        return if keys.is_empty() { 1.0 } else { 1.0 / left_rows.min(right_rows).max(1.0) };
    };
    // A key of several columns most often refers to the other side, and has none of the combinations that are missing there.
    let sides = [&lefts, &rights].into_iter().filter(|side| !side.is_empty());
    let combinations = sides.map(|side| distinct(side)).fold(f64::INFINITY, f64::min);
    columns().map(|column| 1.0 - column.null_share()).product::<f64>() / most.max(combinations)
}
