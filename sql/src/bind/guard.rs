//! What CASE, COALESCE, AND and OR leave out must not be evaluated. Subqueries and calls such as `nextval` are computed below the
//! expression that uses them (`collect`), so each gets a guard: the condition under which the expression comes to look at it.
//! A volatile part of such a condition must not be evaluated twice: it is computed below too, as a *decision*.

use std::collections::BTreeMap;

use super::{build::marked, collect::Marker};
use crate::{
    expr::Expr,
    plan::{AggregateCall, SequenceCall},
    types::DataType,
};

/// Conditions of one guard. With fewer than all of them something is computed in vain, and nothing is missed.
const CONDITIONS_MAX: usize = 64;

/// Replaces by markers the volatile parts that decide whether a subquery or a call behind them is looked at. `is_nested`: it is
/// a part of a CASE or its kin.
pub(super) fn put_decisions_aside(expr: &mut Expr, is_nested: bool, decisions: &mut Vec<Expr>) {
    if !has_marker(expr, is_computed_below) {
        return;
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
        _ => return expr.for_each_child_mut(&mut |child| put_decisions_aside(child, is_nested, decisions)),
    };
    let last = parts.iter().rposition(|(part, _)| has_marker(part, is_computed_below)).unwrap_or(0);
    for (position, (part, decides)) in parts.into_iter().enumerate() {
        put_decisions_aside(part, true, decisions);
        // Aggregates, windows and sets are not there yet.
        if decides && position < last && part.is_volatile() && !has_marker(part, |marker| !is_computed_below(marker)) {
            let marker = marked(Marker::Decision(decisions.len()), part.ty());
            decisions.push(std::mem::replace(part, marker));
        }
    }
}

/// Returns the guards of the markers in `exprs`, by slot. A marker that stands in several places has none.
pub(super) fn guards(exprs: &[&mut Expr], decisions: &[Expr]) -> BTreeMap<usize, Expr> {
    let mut search = Search { decisions, skips: Vec::new(), found: BTreeMap::new() };
    exprs.iter().for_each(|expr| search.expr(expr));
    search.found.into_iter().filter_map(|(slot, guard)| Some((slot, guard?))).collect()
}

struct Search<'d> {
    decisions: &'d [Expr],
    /// If one of these is true, the part at hand is left out. They are evaluated in this order.
    skips: Vec<Expr>,
    found: BTreeMap<usize, Option<Expr>>,
}

impl Search<'_> {
    fn expr(&mut self, expr: &Expr) {
        if !has_marker(expr, is_computed_below) {
            return;
        }
        let before = self.skips.len();
        let is = |part: &Expr, value| Expr::IsBool { expr: Box::new(part.clone()), value };
        match expr {
            Expr::Column { slot, .. } => {
                let guard = self.guard().filter(|_| !self.found.contains_key(slot));
                self.found.insert(*slot, guard);
                if let Some(Marker::Decision(index)) = Marker::of(*slot) {
                    self.expr(&self.decisions[index]);
                }
            }
            Expr::Case { branches, otherwise, .. } => {
                for (condition, result) in branches {
                    self.expr(condition);
                    let tried = self.skips.len();
                    self.skip_if(|| Expr::Not(Box::new(is(condition, true))));
                    self.expr(result);
                    self.skips.truncate(tried);
                    self.skip_if(|| condition.clone());
                }
                otherwise.iter().for_each(|result| self.expr(result));
            }
            Expr::Coalesce { args, .. } => {
                self.in_turn(args, |arg| Expr::Not(Box::new(Expr::IsNull(Box::new(arg.clone())))))
            }
            Expr::Or(parts) => self.in_turn(parts, Expr::clone),
            // The subqueries of an outermost AND may become joins, and the other conditions of a filter move below them.
            Expr::And(parts) if before > 0 || has_effects(expr) => {
                self.in_turn(parts, |part| is(part, false));
            }
            _ => expr.for_each_child(&mut |child| self.expr(child)),
        }
        self.skips.truncate(before);
    }

    fn in_turn(&mut self, parts: &[Expr], decides: impl Fn(&Expr) -> Expr) {
        for part in parts {
            self.expr(part);
            self.skip_if(|| decides(part));
        }
    }

    fn skip_if(&mut self, condition: impl FnOnce() -> Expr) {
        if self.skips.len() < CONDITIONS_MAX {
            self.skips.push(condition());
        }
    }

    /// A guard evaluates the conditions a second time, so it ends before one that may come out otherwise.
    fn guard(&self) -> Option<Expr> {
        let skips = self.skips.iter().take_while(|skip| !skip.is_volatile());
        let branches: Vec<_> = skips.map(|skip| (skip.clone(), Expr::boolean(false))).collect();
        let otherwise = Some(Box::new(Expr::boolean(true)));
        (!branches.is_empty()).then_some(Expr::Case { branches, otherwise, ty: DataType::BOOL })
    }
}

fn is_computed_below(marker: Marker) -> bool {
    matches!(marker, Marker::Subquery(_) | Marker::Sequence(_) | Marker::Decision(_))
}

/// Whether something other than a subquery is computed below for it.
fn has_effects(expr: &Expr) -> bool {
    has_marker(expr, |marker| matches!(marker, Marker::Sequence(_) | Marker::Decision(_)))
}

fn has_marker(expr: &Expr, test: fn(Marker) -> bool) -> bool {
    expr.any(&mut |part| super::output::is_marker(part, test))
}

/// Makes a call depend on its guard: with NULL for an argument it is not made.
pub(super) fn guard_call(call: &mut SequenceCall, guard: Expr) {
    if let Some(first) = call.args.first_mut() {
        *first = guarded(first.clone(), Some(guard));
    }
}

/// Keeps the subqueries and calls in the arguments of an aggregate from the rows that its FILTER leaves out, if that may be evaluated twice.
pub(super) fn guard_arguments(call: &mut AggregateCall) {
    let filter = call.filter.as_ref().filter(|filter| !filter.is_volatile() && !has_marker(filter, is_computed_below));
    let arguments = call.args.iter_mut().chain(call.order_by.iter_mut().map(|key| &mut key.expr));
    for argument in arguments.filter(|argument| has_marker(argument, is_computed_below)) {
        *argument = guarded(argument.clone(), filter.cloned());
    }
}

/// Returns an expression that is NULL where the guard does not hold.
pub(super) fn guarded(expr: Expr, guard: Option<Expr>) -> Expr {
    match guard {
        Some(guard) => Expr::Case { ty: expr.ty(), branches: vec![(guard, expr)], otherwise: None },
        None => expr,
    }
}
