//! A join without keys compares all pairs of rows. Where its condition leads into an index of one side, as `b.id = ANY (a.ids)`,
//! `b.at BETWEEN a.since AND a.until` and `b.id = a.x OR b.id = a.y` do, that table is searched for each row of the other side instead:
//! PostgreSQL's nested loop with an inner index scan. Each search is a request, so statistics must show that the table is large enough.

use super::{
    Methods,
    access::{self, Reading, cannot_fail},
    cost, estimate, lookup_join,
};
use crate::{
    error::Result,
    expr::{
        Expr,
        predicates::{combine, split},
    },
    plan::{ApplyKind, Join, JoinKind, Plan, Scan, Tree, visit::rewrite_outer},
    types::{DataType, Value},
};

/// One side of a join as a subquery of the other.
struct Search {
    /// The table is the left side.
    is_turned: bool,
    scan: Plan,
    /// Against all pairs.
    saving: f64,
}

pub(super) fn apply(plan: Plan, methods: Methods) -> Result<Plan> {
    plan.bottom_up(&mut |plan| {
        let Plan::Join(join) = plan else { return Ok(plan) };
        let turns: &[bool] = match join.kind {
            _ if !join.keys.is_empty() || !methods.may_look_up() => &[],
            JoinKind::Inner => &[true, false],
            JoinKind::Left | JoinKind::Semi | JoinKind::Anti => &[false],
            JoinKind::Right | JoinKind::Full => &[],
        };
        let searches = turns.iter().filter_map(|is_turned| Search::of(&join, *is_turned, methods));
        Ok(match searches.max_by(|a, b| a.saving.total_cmp(&b.saving)) {
            Some(search) if search.saving > 0.0 || !methods.seq_scan => search.replace(*join),
            _ => Plan::Join(join),
        })
    })
}

impl Search {
    fn of(join: &Join, is_turned: bool, methods: Methods) -> Option<Search> {
        let (outer, Plan::Scan(table)) =
            (if is_turned { (&join.right, &join.left) } else { (&join.left, &join.right) })
        else {
            return None;
        };
        // A table that is changed or locked is read once.
        let is_open = lookup_join::is_open(table) && table.mark.is_none() && !table.with_key;
        let on = join.on.as_ref().filter(|on| is_open && table.statistics.is_some() && !on.is_volatile())?;
        let on = seen_from(table, on.clone(), if is_turned { 0 } else { outer.width() });
        let is_guarded = has_guard(&on);
        let mut scan = Scan::clone(table);
        scan.filter.iter_mut().for_each(|filter| rewrite_outer(filter, 0, &mut |depth, slot| (depth + 1, slot)));
        scan.filter = combine(scan.filter.take().into_iter().chain([on]).flat_map(split).collect());
        if !join.kind.yields_pairs() {
            scan.columns.clear();
        }
        access::choose(&mut scan, Vec::new(), Reading::All, methods);
        let reads_outer = |key: &Expr| key.any(&mut |part| matches!(part, Expr::Outer { depth: 1, .. }));
        if !scan.access.any_expr(&reads_outer) || is_guarded && scan.access.any_expr(&|key| !cannot_fail(key)) {
            return None;
        }
        let (scan, rows) = (Plan::Scan(Box::new(scan)), estimate::rows(outer));
        let saving = cost_of_pairs(table, rows, methods) - rows * cost::of(&scan).0.total;
        Some(Search { is_turned, scan, saving })
    }

    /// Returns a plan with the rows of the join.
    fn replace(self, join: Join) -> Plan {
        let input = Box::new(if self.is_turned { join.right } else { join.left });
        let mut expressions = input.columns();
        let (width, mut subplan) = (expressions.len(), Box::new(self.scan));
        if join.kind.yields_pairs() {
            let kind = ApplyKind::Join { left: join.kind == JoinKind::Left, on: None };
            let pairs = Plan::Apply { input, subplan, kind };
            if !self.is_turned {
                return pairs;
            }
            expressions = pairs.columns();
            expressions.rotate_left(width);
            return Plan::Project { input: Box::new(pairs), expressions };
        }
        let limit = Some(Expr::constant(Value::Int8(1), DataType::INT8));
        subplan = Box::new(Plan::Limit { input: subplan, limit, offset: None, ties: Vec::new() });
        let exists = Expr::Column { slot: width, ty: DataType::BOOL };
        let predicate = if join.kind == JoinKind::Semi { exists } else { Expr::Not(Box::new(exists)) };
        let input = Box::new(Plan::Apply { input, subplan, kind: ApplyKind::Exists });
        Plan::Project { input: Box::new(Plan::Filter { input, predicate }), expressions }
    }
}

/// Returns the condition of a join as one over the columns of a table, whose output begins at slot `start`. The other side is its outer row.
fn seen_from(table: &Scan, on: Expr, start: usize) -> Expr {
    let own = start..start + table.columns.len();
    on.transform(&mut |part| match part {
        Expr::Column { slot, ty } if own.contains(&slot) => Expr::Column { slot: table.columns[slot - start], ty },
        Expr::Column { slot, ty } if slot < start => Expr::Outer { depth: 1, slot, ty },
        Expr::Column { slot, ty } => Expr::Outer { depth: 1, slot: slot - own.end, ty },
        Expr::Outer { depth, slot, ty } => Expr::Outer { depth: depth + 1, slot, ty },
        other => other,
    })
}

/// Whether a condition has a part about the outer row alone, which may keep away those for which a key would fail.
fn has_guard(condition: &Expr) -> bool {
    match condition {
        Expr::And(parts) | Expr::Or(parts) => parts.iter().any(has_guard),
        other => other.columns().is_empty(),
    }
}

/// Returns the cost of reading a table by its own conditions, and of comparing its rows with so many others.
fn cost_of_pairs(table: &Scan, outer_rows: f64, methods: Methods) -> f64 {
    let mut scan = table.clone();
    access::choose(&mut scan, Vec::new(), Reading::All, methods);
    let (reading, estimate) = cost::of(&Plan::Scan(Box::new(scan)));
    reading.total + cost::nested_loop(outer_rows, estimate.rows)
}
