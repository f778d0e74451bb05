//! What CASE, COALESCE, AND and OR leave out must not be evaluated. Subqueries and calls such as `nextval` are computed below the
//! expression that uses them (`collect`), so each gets a guard: the condition under which the expression comes to look at it.
//! A volatile part of such a condition must not be evaluated twice: it is computed below too (`early`).

use std::collections::BTreeMap;

use super::collect::Marker;
use crate::{expr::Expr, plan::SequenceCall, types::DataType};

/// Conditions of one guard. With fewer than all of them something is computed in vain, and nothing is missed.
const CONDITIONS_MAX: usize = 64;

/// Returns the guards of the markers in `exprs`, by slot. A marker that stands under several different conditions has none.
pub(super) fn guards(exprs: &[&mut Expr], early: &[Expr]) -> BTreeMap<usize, Expr> {
    let mut search = Search { early, skips: Vec::new(), found: BTreeMap::new() };
    exprs.iter().for_each(|expr| search.expr(expr));
    search.found.into_iter().filter_map(|(slot, guard)| Some((slot, guard?))).collect()
}

struct Search<'d> {
    early: &'d [Expr],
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
            // Whoever looks at an early value again has come past its first place.
            Expr::Column { slot, .. }
                if self.found.contains_key(slot) && matches!(Marker::of(*slot), Some(Marker::Early(_))) => {}
            Expr::Column { slot, .. } => {
                let is_same = |guard: &Expr| self.found.get(slot).is_none_or(|known| known.as_ref() == Some(guard));
                let guard = self.guard().filter(is_same);
                self.found.insert(*slot, guard);
                if let Some(Marker::Early(index)) = Marker::of(*slot) {
                    self.expr(&self.early[index]);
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

pub(super) fn is_computed_below(marker: Marker) -> bool {
    matches!(marker, Marker::Subquery(_) | Marker::Sequence(_) | Marker::Early(_))
}

/// Whether something other than a subquery is computed below for it.
pub(super) fn has_effects(expr: &Expr) -> bool {
    has_marker(expr, |marker| matches!(marker, Marker::Sequence(_) | Marker::Early(_)))
}

pub(super) fn has_marker(expr: &Expr, test: impl Fn(Marker) -> bool) -> bool {
    expr.any(&mut |part| super::output::is_marker(part, &test))
}

/// Makes a call depend on its guard: with NULL for an argument it is not made.
pub(super) fn guard_call(call: &mut SequenceCall, guard: Expr) {
    if let Some(first) = call.args.first_mut() {
        *first = guarded(first.clone(), Some(guard));
    }
}

/// Returns an expression that is NULL where the guard does not hold.
pub(super) fn guarded(expr: Expr, guard: Option<Expr>) -> Expr {
    match guard {
        Some(guard) => Expr::Case { ty: expr.ty(), branches: vec![(guard, expr)], otherwise: None },
        None => expr,
    }
}
