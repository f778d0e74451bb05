//! What expressions need of the plan below them. While an expression is bound, a subquery, aggregate, window function,
//! set-returning or sequence function is put aside and a *marker* stands for its value: a column whose slot lies beyond any
//! real one. Once it is known where in the plan the value is computed, the node is attached there and the marker becomes a
//! real slot.

use std::collections::{BTreeMap, BTreeSet};

use super::{NODES_MAX, early::EarlyValues, guard};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::Expr,
    plan::{AggregateCall, ApplyKind, Plan, SequenceCall, SetFunction, Tree, WindowCall, visit::rewrite_outer},
};

/// Real slots lie below.
const MARKERS: usize = 1 << 32;

/// Columns of a quantified subquery (`x = ANY (SELECT …)`), within its comparison.
pub(super) const SUBPLAN_COLUMN: usize = 9 << 32;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Marker {
    Aggregate(usize),
    Window(usize),
    Set(usize),
    Sequence(usize),
    Subquery(usize),
    /// A volatile expression that is computed before the one it stands in (`early`).
    Early(usize),
    /// An aggregate that its query has not yet taken over (`outer`).
    Outer(usize),
}

impl Marker {
    pub fn slot(self) -> usize {
        match self {
            Marker::Aggregate(index) => MARKERS + index,
            Marker::Window(index) => (2 << 32) + index,
            Marker::Set(index) => (3 << 32) + index,
            Marker::Sequence(index) => (4 << 32) + index,
            Marker::Subquery(index) => (5 << 32) + index,
            Marker::Early(index) => (6 << 32) + index,
            Marker::Outer(index) => (7 << 32) + index,
        }
    }

    pub fn of(slot: usize) -> Option<Marker> {
        let index = slot & (MARKERS - 1);
        Some(match slot >> 32 {
            1 => Marker::Aggregate(index),
            2 => Marker::Window(index),
            3 => Marker::Set(index),
            4 => Marker::Sequence(index),
            5 => Marker::Subquery(index),
            6 => Marker::Early(index),
            7 => Marker::Outer(index),
            _ => return None,
        })
    }
}

/// Whether no row has a column there: something was put aside and never attached.
pub(super) fn is_beyond_rows(slot: usize) -> bool {
    slot >= MARKERS
}

/// Returns the error for a marker in a finished plan: nobody has put the value where the expression looks for it.
pub(super) fn misplaced(expr: &Expr) -> Option<SqlError> {
    match *expr {
        Expr::Column { slot, .. } if is_beyond_rows(slot) => {
            Some(SqlError::unsupported("a subquery or a set-returning function in this place"))
        }
        Expr::Outer { slot, .. } if is_beyond_rows(slot) => {
            let message = "aggregate functions are not allowed in FROM or GROUP BY of their own query level";
            Some(SqlError::new(SqlState::GROUPING_ERROR, message))
        }
        _ => None,
    }
}

/// Gives up on what was put aside for an expression. A statement that evaluates it is refused.
pub(super) fn never_attached(mut expr: Expr) -> Expr {
    renumber(&mut expr, &mut |slot| Marker::of(slot).map(|_| 8 << 32));
    expr
}

/// A subquery to be applied.
#[derive(Clone)]
pub(super) struct Pending {
    pub plan: Plan,
    pub kind: ApplyKind,
    attached: bool,
}

#[derive(Clone, Default)]
pub(super) struct Collected {
    pub aggregates: Vec<AggregateCall>,
    /// Direct arguments of `rank(…) WITHIN GROUP` and its kin. They are within `aggregates`, but may look at grouped columns only.
    pub direct_args: Vec<Expr>,
    pub windows: Vec<WindowCall>,
    pub sets: Vec<SetFunction>,
    pub sequences: Vec<SequenceCall>,
    pub subqueries: Vec<Pending>,
    /// Of the markers that are being attached, by slot.
    guards: BTreeMap<usize, Expr>,
    pub early: EarlyValues,
    /// Early values among the markers being attached that share the projection of another.
    shared: usize,
}

impl Collected {
    pub fn is_empty(&self) -> bool {
        self.aggregates.is_empty()
            && self.windows.is_empty()
            && self.sets.is_empty()
            && self.sequences.is_empty()
            && self.subqueries.is_empty()
    }

    pub fn subquery(&mut self, plan: Plan, kind: ApplyKind) -> Marker {
        self.subqueries.push(Pending { plan, kind, attached: false });
        Marker::Subquery(self.subqueries.len() - 1)
    }

    /// Adds the levels of the rows that an expression looks at, also through what was put aside for it; 0 is the row at hand.
    pub fn note_levels(&self, expr: &Expr, levels: &mut BTreeSet<usize>) {
        expr.walk(&mut |part| match *part {
            Expr::Column { slot, .. } if slot < SUBPLAN_COLUMN => match Marker::of(slot) {
                Some(Marker::Subquery(index)) => {
                    let Pending { plan, kind, .. } = &self.subqueries[index];
                    plan.clone().rewrite_outer(&mut |depth, slot| {
                        levels.insert(depth - 1);
                        (depth, slot)
                    });
                    kind.for_each_expr(&mut |comparison| self.note_levels(comparison, levels));
                }
                Some(Marker::Sequence(index)) => {
                    self.sequences[index].args.iter().for_each(|arg| self.note_levels(arg, levels));
                }
                _ => levels.extend([0]),
            },
            Expr::Outer { depth, .. } => levels.extend([depth]),
            _ => {}
        });
    }

    /// Attaches the subqueries and sequence calls that the expressions need on top of `plan`, and makes their markers real.
    pub fn attach(&mut self, mut plan: Plan, exprs: &mut [&mut Expr]) -> Result<Plan> {
        let mut slots = BTreeMap::new();
        self.shared = 0;
        if !self.is_empty() || !self.early.values.is_empty() {
            let acts = |marker| match marker {
                Marker::Subquery(index) => self.subqueries[index].plan.any(&Plan::makes_calls),
                other => matches!(other, Marker::Sequence(_) | Marker::Early(_)),
            };
            self.early.extract(exprs, &acts);
            self.guards = guard::guards(exprs, &self.early.values);
        }
        for expr in exprs.iter() {
            plan = self.attach_one(plan, expr, &mut slots)?;
        }
        for expr in exprs.iter_mut() {
            resolve(expr, &slots);
        }
        Ok(plan)
    }

    fn attach_one(&mut self, mut plan: Plan, expr: &Expr, slots: &mut BTreeMap<usize, usize>) -> Result<Plan> {
        for slot in markers_in_order(expr) {
            if slots.contains_key(&slot) {
                continue;
            }
            // Each makes the plan one level deeper.
            if slots.len() - self.shared >= NODES_MAX {
                return Err(SqlError::too_deep());
            }
            let mut guard = self.guards.remove(&slot);
            if let Some(guard) = &mut guard {
                plan = self.attach_one(plan, guard, slots)?;
                resolve(guard, slots);
            }
            let guard = guard.filter(|guard| !guard.columns().into_iter().any(is_beyond_rows));
            match Marker::of(slot) {
                Some(Marker::Subquery(index)) if !self.subqueries[index].attached => {
                    plan = self.attach_subquery(plan, index, guard, slots)?;
                }
                Some(Marker::Sequence(index)) => {
                    let mut call = self.sequences[index].clone();
                    for arg in &mut call.args {
                        plan = self.attach_one(plan, arg, slots)?;
                        resolve(arg, slots);
                    }
                    guard.into_iter().for_each(|guard| guard::guard_call(&mut call, guard));
                    slots.insert(slot, plan.width());
                    plan = Plan::Sequence { input: Box::new(plan), calls: vec![call] };
                }
                Some(Marker::Early(index)) => {
                    plan = self.attach_early(plan, index, guard, slots)?;
                }
                _ => {}
            }
        }
        Ok(plan)
    }

    fn attach_early(
        &mut self,
        plan: Plan,
        index: usize,
        guard: Option<Expr>,
        slots: &mut BTreeMap<usize, usize>,
    ) -> Result<Plan> {
        let mut value = self.early.values[index].clone();
        let mut plan = self.attach_one(plan, &value, slots)?;
        resolve(&mut value, slots);
        let (value, is_first) = (guard::guarded(value, guard), slots.is_empty());
        slots.insert(Marker::Early(index).slot(), plan.width());
        // A projection that was attached here has the columns of its input in their places.
        if let Plan::Project { input, expressions } = &mut plan
            && !is_first
            && value.columns().last().is_none_or(|slot| *slot < input.width())
        {
            expressions.push(value);
            self.shared += 1;
            return Ok(plan);
        }
        let expressions = plan.columns().into_iter().chain([value]).collect();
        Ok(Plan::Project { input: Box::new(plan), expressions })
    }

    fn attach_subquery(
        &mut self,
        mut plan: Plan,
        index: usize,
        guard: Option<Expr>,
        slots: &mut BTreeMap<usize, usize>,
    ) -> Result<Plan> {
        let pending = &mut self.subqueries[index];
        pending.attached = true;
        let subplan = std::mem::replace(&mut pending.plan, Plan::one_row());
        let mut kind = std::mem::replace(&mut pending.kind, ApplyKind::Exists);
        if let ApplyKind::Quantified { comparison, .. } = &mut kind {
            // The operand may itself hold a subquery; it comes first.
            plan = self.attach_one(plan, comparison, slots)?;
            resolve(comparison, slots);
            // PostgreSQL too evaluates the operand for each row of a correlated subquery.
            if !subplan.refers_to_outer(1) {
                self.early.take_operands(comparison, guard.as_ref());
                plan = self.attach_one(plan, comparison, slots)?;
                resolve(comparison, slots);
            }
            let width = plan.width();
            renumber(comparison, &mut |slot| (slot >= SUBPLAN_COLUMN).then(|| width + slot - SUBPLAN_COLUMN));
        }
        if let Some(guard) = guard {
            kind = ApplyKind::Guarded { guard, kind: Box::new(kind) };
        }
        slots.insert(Marker::Subquery(index).slot(), plan.width());
        Ok(Plan::Apply { input: Box::new(plan), subplan: Box::new(subplan), kind })
    }

    /// Puts the set-returning functions that the expressions need on top of `plan`, those that are arguments of others first,
    /// and makes their markers real. Also returns where each marker has come to stand.
    pub fn expand(&mut self, mut plan: Plan, exprs: &mut [&mut Expr]) -> Result<(Plan, BTreeMap<usize, usize>)> {
        let mut slots = BTreeMap::new();
        let mut open = self.sets_for(exprs.iter().flat_map(|expr| expr.columns()).collect());
        while !open.is_empty() {
            let waits = |set: &usize| !self.sets_for(self.sets[*set].call.columns()).is_disjoint(&open);
            let (later, now): (BTreeSet<usize>, BTreeSet<usize>) = open.iter().partition(|set| waits(set));
            let mut functions: Vec<SetFunction> = now.iter().map(|set| self.sets[*set].clone()).collect();
            let mut calls: Vec<&mut Expr> = functions.iter_mut().map(|function| &mut function.call).collect();
            calls.iter_mut().for_each(|call| resolve(call, &slots));
            plan = self.attach(plan, &mut calls)?;
            let width = plan.width();
            slots.extend(now.iter().enumerate().map(|(place, set)| (Marker::Set(*set).slot(), width + place)));
            plan = Plan::ProjectSet { input: Box::new(plan), functions, ordinality: false };
            open = later;
        }
        exprs.iter_mut().for_each(|expr| resolve(expr, &slots));
        Ok((plan, slots))
    }

    /// What was put aside and is needed for these columns, directly or for something else that is.
    fn needed(&self, mut open: Vec<usize>) -> BTreeSet<Marker> {
        let mut seen = BTreeSet::new();
        while let Some(slot) = open.pop() {
            let Some(marker) = Marker::of(slot) else { continue };
            if !seen.insert(marker) {
                continue;
            }
            match marker {
                Marker::Set(index) => open.extend(self.sets[index].call.columns()),
                Marker::Sequence(index) => open.extend(self.sequences[index].args.iter().flat_map(Expr::columns)),
                Marker::Subquery(index) => {
                    if let ApplyKind::Quantified { comparison, .. } = &self.subqueries[index].kind {
                        open.extend(comparison.columns());
                    }
                }
                Marker::Aggregate(_) | Marker::Window(_) | Marker::Early(_) | Marker::Outer(_) => {}
            }
        }
        seen
    }

    /// The set-returning functions among it.
    pub fn sets_for(&self, columns: Vec<usize>) -> BTreeSet<usize> {
        let set = |marker| if let Marker::Set(index) = marker { Some(index) } else { None };
        self.needed(columns).into_iter().filter_map(set).collect()
    }

    /// Forgets what is not needed for these columns.
    pub fn retain_for(&mut self, columns: Vec<usize>) {
        let needed = self.needed(columns);
        for (index, set) in self.sets.iter_mut().enumerate() {
            if !needed.contains(&Marker::Set(index)) {
                set.call = Expr::null(set.call.ty());
            }
        }
        for (index, call) in self.sequences.iter_mut().enumerate() {
            if !needed.contains(&Marker::Sequence(index)) {
                call.args.clear();
            }
        }
        for (index, pending) in self.subqueries.iter_mut().enumerate() {
            pending.attached |= !needed.contains(&Marker::Subquery(index));
        }
    }

    /// What is evaluated later over the row that the expressions at hand are over: arguments of set-returning and sequence
    /// functions, and comparisons of subqueries.
    pub fn for_each_pending(&mut self, visit: &mut dyn FnMut(&mut Expr)) {
        self.sets.iter_mut().for_each(|set| visit(&mut set.call));
        self.sequences.iter_mut().flat_map(|call| &mut call.args).for_each(&mut *visit);
        for pending in self.subqueries.iter_mut().filter(|pending| !pending.attached) {
            if let ApplyKind::Quantified { comparison, .. } = &mut pending.kind {
                visit(comparison);
            }
        }
    }

    /// Rewrites how the subqueries not yet attached look at the rows outside of them: depth (1 is the row at hand) and slot.
    pub fn rewrite_outer(&mut self, rewrite: &mut dyn FnMut(usize, usize) -> (usize, usize)) {
        for pending in self.subqueries.iter_mut().filter(|pending| !pending.attached) {
            pending.plan.rewrite_outer(rewrite);
        }
    }
}

/// Returns the slots of the markers in an expression, from left to right.
fn markers_in_order(expr: &Expr) -> Vec<usize> {
    let mut slots = Vec::new();
    expr.walk(&mut |part| match *part {
        Expr::Column { slot, .. } if is_beyond_rows(slot) => slots.push(slot),
        _ => {}
    });
    slots
}

/// Replaces the slots that have become real.
pub(super) fn resolve(expr: &mut Expr, slots: &BTreeMap<usize, usize>) {
    if !slots.is_empty() {
        renumber(expr, &mut |slot| slots.get(&slot).copied());
    }
}

/// Gives columns other slots.
pub(super) fn renumber(expr: &mut Expr, map: &mut dyn FnMut(usize) -> Option<usize>) {
    if let Expr::Column { slot, .. } = expr
        && let Some(new) = map(*slot)
    {
        *slot = new;
    }
    expr.for_each_child_mut(&mut |child| renumber(child, map));
}

/// References to the row `depth` 1 become references to this level's own row and the others move one level in: for a
/// lateral item that turned out to be evaluated on the same level.
pub(super) fn lower_outer(plan: &mut Plan) {
    plan.for_each_expr_mut(0, &mut |expr, levels| {
        rewrite_outer(expr, levels, &mut |depth, slot| (depth - 1, slot));
    });
}
