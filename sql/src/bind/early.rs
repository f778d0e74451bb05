//! Early values: volatile expressions that are computed below the expression they stand in, as subqueries and `nextval` are (`collect`).
//! That is for one of two reasons: the value is looked at several times, or a call that is written behind it must not overtake it.

use super::{
    build::marked,
    collect::{Marker, is_beyond_rows},
    guard::{guarded, has_effects, has_marker, is_computed_below},
};
use crate::{
    expr::Expr,
    plan::{AggregateCall, WindowCall, WindowFunction},
};

/// Tells the markers whose evaluation has effects, or sees them.
type Acts<'a> = &'a dyn Fn(Marker) -> bool;

/// The early values of one query, by the index of their [`Marker::Early`].
#[derive(Clone, Default)]
pub(super) struct EarlyValues {
    pub values: Vec<Expr>,
    /// So many of them have their own parts in order.
    ordered: usize,
}

impl EarlyValues {
    /// Replaces an expression by the marker of an early value.
    fn add(&mut self, expr: &mut Expr) {
        self.take_decisions(expr, true);
        self.take(expr);
    }

    /// Takes the early values out of expressions that are evaluated one after the other.
    pub fn extract(&mut self, exprs: &mut [&mut Expr], acts: Acts<'_>) {
        exprs.iter_mut().for_each(|expr| self.take_decisions(expr, false));
        for index in self.ordered..self.values.len() {
            let mut value = self.values[index].clone();
            self.keep_order_within(&mut value, acts);
            self.values[index] = value;
        }
        self.keep_order(exprs, acts);
        self.ordered = self.values.len();
    }

    /// Keeps the subqueries and calls in `exprs` from the rows that `filter` leaves out.
    pub fn guard_by<'e>(&mut self, filter: &mut Expr, exprs: impl Iterator<Item = &'e mut Expr>) {
        for expr in exprs.filter(|expr| expr.is_volatile() || has_marker(expr, is_computed_below)) {
            if filter.is_volatile() {
                self.add(filter);
            }
            *expr = guarded(expr.clone(), Some(filter.clone()));
        }
    }

    /// Has the arguments of an aggregate evaluated once, also if they are sorted by, and only for the rows that pass its FILTER.
    pub fn guard_arguments(&mut self, call: &mut AggregateCall) {
        for argument in call.args.iter_mut().map(as_written).filter(|argument| argument.is_volatile()) {
            let keys = call.order_by.iter_mut().map(|key| as_written(&mut key.expr));
            let same = Vec::from_iter(keys.filter(|key| *key == argument));
            if !same.is_empty() {
                self.add(argument);
                same.into_iter().for_each(|key| key.clone_from(argument));
            }
        }
        if let Some(filter) = &mut call.filter {
            self.guard_by(filter, call.args.iter_mut().chain(call.order_by.iter_mut().map(|key| &mut key.expr)));
        }
    }

    /// As [`EarlyValues::guard_arguments`]. Windows that are written alike share the values of their volatile keys.
    pub fn guard_windows(&mut self, calls: &mut [WindowCall]) {
        let mut known: Vec<(Expr, Expr)> = Vec::new();
        for call in calls {
            let keys = call.partition_by.iter_mut().chain(call.order_by.iter_mut().map(|key| &mut key.expr));
            for key in keys.filter(|key| key.is_declared_volatile()) {
                if let Some((_, marker)) = known.iter().find(|(written, _)| written == key) {
                    key.clone_from(marker);
                } else {
                    let written = key.clone();
                    self.add(key);
                    known.push((written, key.clone()));
                }
            }
            if let WindowFunction::Aggregate(aggregate) = &mut call.function {
                self.guard_arguments(aggregate);
            }
        }
    }

    /// Takes the volatile operands of `x IN (SELECT …)` out of its comparison, which is evaluated for each row of the subquery.
    pub fn take_operands(&mut self, comparison: &mut Expr, guard: Option<&Expr>) {
        if !comparison.is_declared_volatile() {
            return;
        }
        if comparison.columns().into_iter().any(is_beyond_rows) {
            return comparison.for_each_child_mut(&mut |part| self.take_operands(part, guard));
        }
        *comparison = guarded(comparison.clone(), guard.cloned());
        self.take(comparison);
    }

    fn take(&mut self, expr: &mut Expr) {
        let marker = marked(Marker::Early(self.values.len()), expr.ty());
        self.values.push(std::mem::replace(expr, marker));
    }

    /// Takes the volatile parts that decide whether a subquery or a call behind them is looked at. `is_nested`: `expr` is a part of a
    /// CASE or its kin.
    fn take_decisions(&mut self, expr: &mut Expr, is_nested: bool) {
        if !has_marker(expr, is_computed_below) {
            return;
        }
        // Guards are evaluated outside of the expression, where there is no operand.
        if let Expr::Let { operand, body } = expr {
            if can_be_early(operand) {
                self.add(operand);
            }
            replace_operand(body, operand);
            *expr = std::mem::replace(body, Expr::boolean(true));
        }
        let is_in_turn = is_nested || has_effects(expr);
        // The parts in the order of their evaluation, and whether they decide on what follows.
        let parts: Vec<(&mut Expr, bool)> = match expr {
            Expr::Case { branches, otherwise, .. } => {
                let branches = branches.iter_mut().flat_map(|(condition, result)| [(condition, true), (result, false)]);
                branches.chain(otherwise.iter_mut().map(|result| (&mut **result, false))).collect()
            }
            Expr::Coalesce { args: parts, .. } | Expr::Or(parts) => parts.iter_mut().map(|part| (part, true)).collect(),
            Expr::And(parts) if is_in_turn => parts.iter_mut().map(|part| (part, true)).collect(),
            _ => return expr.for_each_child_mut(&mut |child| self.take_decisions(child, is_nested)),
        };
        let last = parts.iter().rposition(|(part, _)| has_marker(part, is_computed_below)).unwrap_or(0);
        for (position, (part, decides)) in parts.into_iter().enumerate() {
            self.take_decisions(part, true);
            if decides && position < last && part.is_volatile() && can_be_early(part) {
                self.take(part);
            }
        }
    }

    /// Takes the volatile `parts` that stand before a marker that `acts`, and does the same within each part.
    fn keep_order(&mut self, parts: &mut [&mut Expr], acts: Acts<'_>) {
        let Some(last) = parts.iter().rposition(|part| has_marker(part, acts)) else { return };
        for (position, part) in parts.iter_mut().enumerate() {
            self.keep_order_within(part, acts);
            if position < last && part.is_declared_volatile() && can_be_early(part) {
                self.take(part);
            }
        }
    }

    fn keep_order_within(&mut self, expr: &mut Expr, acts: Acts<'_>) {
        // `take_decisions` has put their parts in order.
        if matches!(expr, Expr::Case { .. } | Expr::Coalesce { .. } | Expr::And(_) | Expr::Or(_)) {
            return expr.for_each_child_mut(&mut |child| self.keep_order_within(child, acts));
        }
        together(|visit| expr.for_each_child_mut(visit), |parts| self.keep_order(parts, acts));
    }
}

/// Whether an expression can be an early value. Aggregates, windows and sets are not there yet.
fn can_be_early(expr: &Expr) -> bool {
    !expr.is_set_returning() && !has_marker(expr, |marker| !is_computed_below(marker))
}

/// Returns an expression without its implicit cast.
fn as_written(expr: &mut Expr) -> &mut Expr {
    match expr {
        Expr::Cast { expr, explicit: false, .. } => expr,
        other => other,
    }
}

/// Puts `operand` wherever the body of a [`Expr::Let`] refers to it.
fn replace_operand(body: &mut Expr, operand: &Expr) {
    match body {
        Expr::Operand { .. } => body.clone_from(operand),
        // It has its own.
        Expr::Let { .. } => {}
        _ => body.for_each_child_mut(&mut |child| replace_operand(child, operand)),
    }
}

/// Lends to `work`, all at once, the expressions that `for_each` visits one by one.
pub(super) fn together<T>(
    mut for_each: impl FnMut(&mut dyn FnMut(&mut Expr)),
    work: impl FnOnce(&mut [&mut Expr]) -> T,
) -> T {
    let mut taken = Vec::new();
    for_each(&mut |expr| taken.push(std::mem::replace(expr, Expr::boolean(true))));
    let result = work(&mut Vec::from_iter(&mut taken));
    let mut taken = taken.into_iter();
    for_each(&mut |expr| taken.next().into_iter().for_each(|back| *expr = back));
    result
}
