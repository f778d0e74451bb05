//! Walking plans: children, and all expressions with the number of `Apply` levels between them and the root.

use std::{collections::BTreeSet, sync::Arc};

use txn::LockMode;

use super::{
    Access, AggregateCall, ApplyKind, Change, ConflictAction, Delete, Effect, FrameBound, Insert, JoinKind, Plan,
    Probe, Returning, SequenceFunction, SortKey, Tree, Update, WindowCall, WindowFunction,
};
use crate::{catalog::Relation, expr::Expr, types::DataType};

/// Both walks over the inputs of a node; the last argument is `mut` or nothing.
macro_rules! visit_inputs {
    ($plan:expr, $visit:expr, $plans:ident, $shared:path $(, $mutable:tt)?) => {
        match $plan {
            Plan::Values { .. } | Plan::Scan(_) | Plan::System { .. } | Plan::CteScan { .. } => {}
            Plan::Filter { input, .. }
            | Plan::Project { input, .. }
            | Plan::Limit { input, .. }
            | Plan::Aggregate { input, .. }
            | Plan::Distinct { input, .. }
            | Plan::Sort { input, .. }
            | Plan::ProjectSet { input, .. }
            | Plan::Window { input, .. }
            | Plan::Sequence { input, .. }
            | Plan::Lock { input, .. } => $visit(input, false),
            Plan::Join(join) => {
                $visit(&$($mutable)? join.left, false);
                $visit(&$($mutable)? join.right, false);
            }
            Plan::LookupJoin(join) => $visit(&$($mutable)? join.input, false),
            Plan::Apply { input, subplan, .. } => {
                $visit(input, false);
                $visit(subplan, true);
            }
            Plan::SetOperation { left, right, .. } => {
                $visit(left, false);
                $visit(right, false);
            }
            Plan::Cte { definition, input, .. } => {
                $visit($shared(definition), false);
                $visit(input, false);
            }
            Plan::Recursive { initial, step, .. } => {
                $visit(initial, false);
                $visit(step, false);
            }
            Plan::Change(change) => change.$plans($visit),
        }
    };
}

/// The walks over the parts of a node under these names; the last argument is `mut` or nothing.
macro_rules! walks {
    ($own:ident, $each:ident, $plans:ident, $source:ident, $keys:ident, $iter:ident $(, $mutable:tt)?) => {
        impl Plan {
            fn $own(&$($mutable)? self, visit: &mut dyn FnMut(&$($mutable)? Expr)) {
                match self {
                    Plan::Values { rows, .. } => rows.$iter().flatten().for_each(visit),
                    Plan::Scan(scan) => {
                        scan.access.$each(visit);
                        scan.filter.$iter().chain(&$($mutable)? scan.limit).for_each(visit);
                    }
                    Plan::System { .. } | Plan::CteScan { .. } => {}
                    Plan::Lock { limit, .. } => limit.$iter().for_each(visit),
                    Plan::Cte { .. } | Plan::Recursive { .. } | Plan::SetOperation { .. } => {}
                    Plan::Filter { predicate, .. } => visit(predicate),
                    Plan::Project { expressions, .. } => expressions.$iter().for_each(visit),
                    Plan::Limit { limit, offset, ties, .. } => {
                        $keys(ties, visit);
                        limit.$iter().chain(offset).for_each(visit);
                    }
                    Plan::Join(join) => {
                        join.on.$iter().for_each(&mut *visit);
                        for (left, right) in &$($mutable)? join.keys {
                            visit(left);
                            visit(right);
                        }
                    }
                    Plan::LookupJoin(join) => {
                        join.keys.$iter().chain(&$($mutable)? join.filter).chain(&$($mutable)? join.on).for_each(visit);
                    }
                    Plan::Apply { kind, .. } => kind.$each(visit),
                    Plan::Aggregate { groups, aggregates, .. } => {
                        groups.$iter().for_each(&mut *visit);
                        aggregates.$iter().for_each(|call| call.$each(visit));
                    }
                    Plan::Distinct { on, .. } => on.$iter().flatten().for_each(visit),
                    Plan::Sort { keys, limit, .. } => {
                        $keys(keys, visit);
                        limit.$iter().for_each(visit);
                    }
                    Plan::ProjectSet { functions, .. } => functions.$iter().for_each(|function| visit(&$($mutable)? function.call)),
                    Plan::Window { calls, .. } => {
                        calls.$iter().for_each(|call| call.$each(visit));
                    }
                    Plan::Sequence { calls, .. } => calls.$iter().flat_map(|call| &$($mutable)? call.args).for_each(visit),
                    Plan::Change(change) => change.$each(visit),
                }
            }
        }

        impl AggregateCall {
            /// Its expressions, in the order in which they are evaluated.
            pub(crate) fn $each(&$($mutable)? self, visit: &mut dyn FnMut(&$($mutable)? Expr)) {
                self.filter.$iter().chain(&$($mutable)? self.args).for_each(&mut *visit);
                $keys(&$($mutable)? self.order_by, visit);
            }
        }

        fn $keys(keys: &$($mutable)? [SortKey], visit: &mut dyn FnMut(&$($mutable)? Expr)) {
            keys.$iter().for_each(|key| visit(&$($mutable)? key.expr));
        }

        impl Access {
            /// Its keys and bounds.
            pub(crate) fn $each(&$($mutable)? self, visit: &mut dyn FnMut(&$($mutable)? Expr)) {
                match self {
                    Access::Range { prefix, lower, upper } => {
                        prefix.$iter().for_each(&mut *visit);
                        lower.$iter().chain(upper).for_each(|bound| visit(&$($mutable)? bound.value));
                    }
                    Access::Points(keys) => keys.$iter().flatten().for_each(visit),
                    Access::PointArray(operand)
                    | Access::Search(Probe::Terms { operand, .. } | Probe::List { array: operand }) => visit(operand),
                    Access::Search(Probe::Union(paths) | Probe::Intersection(paths)) => {
                        paths.$iter().for_each(|path| path.access.$each(visit));
                    }
                }
            }
        }

        impl ApplyKind {
            /// Its expressions. They are over a row of (input row, columns of the subplan).
            pub(crate) fn $each(&$($mutable)? self, visit: &mut dyn FnMut(&$($mutable)? Expr)) {
                match self {
                    ApplyKind::Scalar { .. } | ApplyKind::Exists | ApplyKind::Array { .. } => {}
                    ApplyKind::Quantified { comparison, .. } => visit(comparison),
                    ApplyKind::Join { on, .. } => on.$iter().for_each(visit),
                    ApplyKind::Guarded { guard, kind } => {
                        visit(guard);
                        kind.$each(visit);
                    }
                }
            }
        }

        impl WindowCall {
            /// Its expressions, those of an aggregate included.
            pub(crate) fn $each(&$($mutable)? self, visit: &mut dyn FnMut(&$($mutable)? Expr)) {
                if let WindowFunction::Aggregate(aggregate) = &$($mutable)? self.function {
                    aggregate.$each(visit);
                }
                self.args.$iter().chain(&$($mutable)? self.filter).chain(&$($mutable)? self.partition_by).for_each(&mut *visit);
                $keys(&$($mutable)? self.order_by, visit);
                for bound in [&$($mutable)? self.frame.start, &$($mutable)? self.frame.end] {
                    if let FrameBound::Preceding(expr) | FrameBound::Following(expr) = bound {
                        visit(expr);
                    }
                }
            }
        }

        impl Change {
            /// Its source, and then its subqueries, for which the flag is set.
            pub(crate) fn $plans(&$($mutable)? self, visit: &mut dyn FnMut(&$($mutable)? Plan, bool)) {
                visit(self.$source(), false);
                if let Change::Insert(insert) = self
                    && let Some(conflict) = &$($mutable)? insert.on_conflict
                    && let ConflictAction::Update { subplan: Some(subplan), .. } = &$($mutable)? conflict.action
                {
                    visit(subplan, true);
                }
                if let Change::Insert(Insert { returning, .. })
                | Change::Update(Update { returning, .. })
                | Change::Delete(Delete { returning, .. }) = self
                    && let Some(Returning { subplan: Some(subplan), .. }) = returning
                {
                    visit(subplan, true);
                }
                if let Change::Merge(merge) = self {
                    visit(&$($mutable)? merge.on, true);
                    merge.actions.$iter().for_each(|action| visit(&$($mutable)? action.plan, true));
                }
            }

            /// Its own expressions.
            pub(super) fn $each(&$($mutable)? self, visit: &mut dyn FnMut(&$($mutable)? Expr)) {
                let returning = match self {
                    Change::Insert(insert) => {
                        if let Some(conflict) = &$($mutable)? insert.on_conflict
                            && let ConflictAction::Update { assignments, filter, .. } = &$($mutable)? conflict.action
                        {
                            assignments.$iter().for_each(|(_, expr)| visit(expr));
                            filter.$iter().for_each(&mut *visit);
                        }
                        &$($mutable)? insert.returning
                    }
                    Change::Update(update) => {
                        update.assignments.$iter().for_each(|(_, expr)| visit(expr));
                        &$($mutable)? update.returning
                    }
                    Change::Delete(delete) => &$($mutable)? delete.returning,
                    Change::Merge(_) => return,
                };
                returning.$iter().flat_map(|returning| &$($mutable)? returning.expressions).for_each(visit);
            }
        }
    };
}

walks!(own_exprs, for_each_expr, for_each_plan, source, key_exprs, iter);
walks!(own_exprs_mut, for_each_expr_mut, for_each_plan_mut, source_mut, key_exprs_mut, iter_mut, mut);

impl Tree for Plan {
    fn for_each_child(&self, visit: &mut dyn FnMut(&Plan, bool)) {
        visit_inputs!(self, visit, for_each_plan, Arc::as_ref);
    }

    fn for_each_child_mut(&mut self, visit: &mut dyn FnMut(&mut Plan, bool)) {
        visit_inputs!(self, visit, for_each_plan_mut, Arc::make_mut, mut);
    }

    fn for_each_own_expr(&self, visit: &mut dyn FnMut(&Expr)) {
        self.own_exprs(visit);
    }

    fn for_each_own_expr_mut(&mut self, visit: &mut dyn FnMut(&mut Expr)) {
        self.own_exprs_mut(visit);
    }

    fn effect(&self) -> Option<Effect> {
        match self {
            Plan::Sequence { .. } => Some(Effect::Draws),
            Plan::Lock { .. } | Plan::Change(_) => Some(Effect::Acts),
            _ => None,
        }
    }
}

impl Plan {
    /// Rewrites the references to rows of enclosing levels: `rewrite` is given the depth as seen from the root (1 = the nearest
    /// row above it) and the slot, and changes them.
    pub fn rewrite_outer(&mut self, rewrite: &mut dyn FnMut(usize, usize) -> (usize, usize)) {
        self.for_each_expr_mut(0, &mut |expr, levels| rewrite_outer(expr, levels, rewrite));
    }

    /// Visits the references that [`Plan::rewrite_outer`] would rewrite.
    fn for_each_outer(&self, visit: &mut dyn FnMut(usize, usize)) {
        self.for_each_expr(0, &mut |expr, levels| {
            expr.walk(&mut |part| match *part {
                Expr::Outer { depth, slot, .. } if depth > levels => visit(depth - levels, slot),
                _ => {}
            });
        });
    }

    /// Whether anything refers to the row `depth` levels above the root (1 = the nearest); 0: to any row above.
    pub fn refers_to_outer(&self, depth: usize) -> bool {
        let mut found = false;
        self.for_each_outer(&mut |at, _| found |= depth == 0 || at == depth);
        found
    }

    /// The slots that it reads of the nearest row above the root.
    pub fn outer_columns(&self) -> BTreeSet<usize> {
        let mut slots = BTreeSet::new();
        self.for_each_outer(&mut |depth, slot| slots.extend((depth == 1).then_some(slot)));
        slots
    }

    /// Whether it reads rows of this table.
    pub fn reads(&self, table: base::TableId) -> bool {
        self.any(&|node| match node {
            Plan::Scan(scan) => scan.relation.id == table,
            Plan::LookupJoin(join) => join.relation.id == table,
            _ => false,
        })
    }

    /// OIDs of the functions of users that its nodes call.
    pub fn routines(&self) -> Vec<u32> {
        let found = std::cell::RefCell::new(Vec::new());
        let note = |call: &crate::expr::RoutineCall| {
            found.borrow_mut().push(call.oid);
            false
        };
        self.for_each_expr(0, &mut |expr, _| _ = expr.any_call(&note));
        found.into_inner()
    }

    /// Whether this node calls `nextval` or its kin or a VOLATILE function of a user for each row, be it in a correlated subquery.
    /// Such calls may depend on each other, so their order counts.
    pub fn makes_calls(&self) -> bool {
        let draws = |node: &Plan| matches!(node, Plan::Sequence { .. });
        let mut found = match self {
            Plan::Apply { subplan, .. } => {
                (subplan.any(&draws) || subplan.calls_volatile_routine()) && subplan.refers_to_outer(1)
            }
            other => draws(other),
        };
        self.for_each_own_expr(&mut |expr| found = found || expr.calls_volatile_routine());
        found
    }

    /// The command of a node that locks rows or changes something, as a read-only transaction refuses it.
    pub fn writes(&self, scope: Writing) -> Option<&'static str> {
        let is_exempt = |node: &Plan, mark| match node {
            Plan::Scan(scan) => scan.mark == Some(mark) && !scope.covers(&scan.relation),
            Plan::LookupJoin(join) => join.mark == Some(mark) && !scope.covers(&join.relation),
            _ => false,
        };
        let mut found = match self {
            Plan::Change(change) if !scope.covers(&change.target().relation) => None,
            Plan::Lock { input, rows, .. } if rows.iter().all(|row| input.any(&|node| is_exempt(node, row.mark))) => {
                None
            }
            Plan::Scan(scan) if !scope.covers(&scan.relation) => None,
            // Which sequence it is shows when it runs.
            Plan::Sequence { .. } if scope != Writing::Any => None,
            // Named by the statement around it, as PostgreSQL does.
            Plan::Change(_) => Some("SELECT"),
            Plan::Sequence { calls, .. } => calls.iter().find_map(|call| match call.function {
                SequenceFunction::NextValue => Some("nextval()"),
                SequenceFunction::SetValue => Some("setval()"),
                SequenceFunction::CurrentValue
                | SequenceFunction::LastValue
                | SequenceFunction::TransactionNumber
                | SequenceFunction::AssignedNumber
                | SequenceFunction::ExportSnapshot
                | SequenceFunction::Sleep
                | SequenceFunction::Notify
                | SequenceFunction::Advisory(_)
                | SequenceFunction::Slot(_)
                | SequenceFunction::Size(_) => None,
            }),
            Plan::Lock { rows, .. } => rows.iter().map(|row| row.mode).max().map(locking_command),
            Plan::Scan(scan) => scan.lock.map(|(mode, _)| locking_command(mode)),
            _ => None,
        };
        self.for_each_child(&mut |child, _| found = found.or_else(|| child.writes(scope)));
        found
    }
}

/// Which writes of a statement count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writing {
    Any,
    /// Those to tables.
    Rows,
    /// Those to tables that are not temporary.
    Permanent,
}

impl Writing {
    pub fn covers(self, relation: &Relation) -> bool {
        match self {
            Writing::Any | Writing::Rows => true,
            Writing::Permanent => !crate::names::is_temporary(&relation.schema),
        }
    }
}

impl Access {
    /// Whether a key or a bound calls a function of a user.
    pub fn calls_routine(&self) -> bool {
        self.any_expr(&Expr::calls_routine)
    }

    /// Whether a key or a bound passes the test.
    pub fn any_expr(&self, test: &dyn Fn(&Expr) -> bool) -> bool {
        let mut found = false;
        self.for_each_expr(&mut |expr| found = found || test(expr));
        found
    }

    /// Whether it goes through several indexes.
    pub fn is_combined(&self) -> bool {
        matches!(self, Access::Search(Probe::Union(_) | Probe::Intersection(_)))
    }

    /// Whether it reaches all entries of its index.
    pub fn is_whole(&self) -> bool {
        matches!(self, Access::Range { prefix, lower: None, upper: None } if prefix.is_empty())
    }
}

fn locking_command(mode: LockMode) -> &'static str {
    match mode {
        LockMode::KeyShare => "SELECT FOR KEY SHARE",
        LockMode::Share => "SELECT FOR SHARE",
        LockMode::NoKeyUpdate => "SELECT FOR NO KEY UPDATE",
        LockMode::Update | LockMode::Removal => "SELECT FOR UPDATE",
    }
}

/// See [`Plan::rewrite_outer`], for one expression with `levels` between it and the root.
pub fn rewrite_outer(expr: &mut Expr, levels: usize, rewrite: &mut dyn FnMut(usize, usize) -> (usize, usize)) {
    if let Expr::Outer { depth, slot, .. } = expr
        && *depth > levels
    {
        let (new_depth, new_slot) = rewrite(*depth - levels, *slot);
        (*depth, *slot) = (new_depth + levels, new_slot);
    }
    expr.for_each_child_mut(&mut |child| rewrite_outer(child, levels, rewrite));
}

impl ApplyKind {
    pub(crate) fn unguarded(&self) -> &ApplyKind {
        if let ApplyKind::Guarded { kind, .. } = self { kind } else { self }
    }

    /// The type of the one value that it appends; `None` for a join.
    pub(super) fn value_type(&self) -> Option<DataType> {
        match self {
            ApplyKind::Scalar { ty } => Some(*ty),
            ApplyKind::Exists | ApplyKind::Quantified { .. } => Some(DataType::BOOL),
            ApplyKind::Array { element } => Some(element.array().unwrap_or(*element)),
            ApplyKind::Join { .. } => None,
            ApplyKind::Guarded { kind, .. } => kind.value_type(),
        }
    }
}

impl JoinKind {
    /// Whether rows of the left side come out even without a match.
    pub fn keeps_left(self) -> bool {
        matches!(self, JoinKind::Left | JoinKind::Full)
    }

    /// Whether rows of the right side come out even without a match.
    pub fn keeps_right(self) -> bool {
        matches!(self, JoinKind::Right | JoinKind::Full)
    }
}
