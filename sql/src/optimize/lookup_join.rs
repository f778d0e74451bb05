//! How each table is reached. A join of few rows with a table whose index has the join's keys looks the rows up; any other scan takes
//! the index that its own conditions suggest (`access`). Both are decided in one pass, because each is weighed against the other.

use super::{
    access::{self, Reading, column, comparable},
    cost, estimate, rewrite_children,
};
use crate::{
    bind::shift_columns,
    error::Result,
    expr::Expr,
    interrupt,
    plan::{Join, JoinKind, LookupJoin, Plan, Scan},
};

pub(super) fn apply(mut plan: Plan) -> Result<Plan> {
    access::choose_below_calls(&mut plan);
    rewrite(plan, Reading::All)
}

fn rewrite(mut plan: Plan, reading: Reading) -> Result<Plan> {
    interrupt::check()?;
    let tables = match &plan {
        Plan::Join(join) if !join.keys.is_empty() => [Lookups::of(&join.left), Lookups::of(&join.right)],
        _ => [None, None],
    };
    let below = reading.below(&plan);
    rewrite_children(&mut plan, &mut |child| rewrite(child, below))?;
    Ok(match plan {
        Plan::Scan(scan) => Plan::Scan(Box::new(access::choose(*scan, Vec::new(), reading))),
        Plan::Join(join) => joined(*join, tables),
        other => other,
    })
}

/// `tables`: its sides before their indexes were chosen.
fn joined(join: Join, [left, right]: [Option<Lookups>; 2]) -> Plan {
    let keeps_order = matches!(join.kind, JoinKind::Inner | JoinKind::Left | JoinKind::Semi | JoinKind::Anti);
    let pairs: Vec<(&Expr, &Expr)> = join.keys.iter().map(|(left, right)| (left, right)).collect();
    let straight = right.filter(|_| keeps_order).and_then(|table| table.against(&join.left, &join.right, &pairs));
    // An inner join can be turned round. So can a semi join, if each key comes once.
    let may_turn = join.kind == JoinKind::Inner || join.kind == JoinKind::Semi && join.on.is_none();
    let pairs: Vec<(&Expr, &Expr)> = pairs.into_iter().map(|(left, right)| (right, left)).collect();
    let round = left.filter(|_| may_turn).and_then(|table| table.against(&join.right, &join.left, &pairs));
    let round = round.filter(|found| join.kind == JoinKind::Inner || found.pairs().count() == pairs.len());
    match (straight, round) {
        (Some(straight), round) if round.as_ref().is_none_or(|round| round.saving <= straight.saving) => {
            lookup(join.kind, join.left, join.on, join.keys, straight)
        }
        (_, Some(round)) if join.kind == JoinKind::Inner => turned(join, round),
        (_, Some(round)) => turned_semi(join, round),
        (_, None) => Plan::Join(Box::new(join)),
    }
}

/// A table in which rows can be looked up.
pub(super) struct Lookups {
    scan: Scan,
    /// Columns of the table that its filter gives a value.
    fixed: Vec<(usize, Expr)>,
}

/// An index, and where the value of each of its first columns comes from.
pub(super) struct Choice {
    index: usize,
    parts: Vec<Part>,
    /// Of one lookup.
    pub cost: f64,
}

#[derive(Clone, Copy)]
enum Part {
    /// A position among the keys of the join.
    Joined(usize),
    /// A position in `Lookups::fixed`.
    Fixed(usize),
}

/// Lookups that cost less than a scan.
struct Found {
    table: Lookups,
    choice: Choice,
    saving: f64,
}

impl Found {
    /// The keys of the join that the index covers.
    fn pairs(&self) -> impl Iterator<Item = usize> {
        self.choice.parts.iter().filter_map(|part| if let Part::Joined(pair) = part { Some(*pair) } else { None })
    }
}

impl Lookups {
    /// Returns `None` for anything but a scan whose index is still open.
    pub fn of(plan: &Plan) -> Option<Lookups> {
        let Plan::Scan(scan) = plan else { return None };
        let is_open = scan.access.is_whole() && scan.limit.is_none() && scan.lock.is_none();
        is_open.then(|| Lookups { scan: Scan::clone(scan), fixed: access::fixed_columns(scan) })
    }

    /// Returns the cheapest index, where the join has keys for these output columns of the scan.
    pub fn best(&self, keyed: &[usize]) -> Option<Choice> {
        let choices = (0..self.scan.layouts.len()).filter_map(|index| self.choice(index, keyed));
        choices.min_by(|a, b| a.cost.total_cmp(&b.cost))
    }

    fn choice(&self, index: usize, keyed: &[usize]) -> Option<Choice> {
        let (scan, layout) = (&self.scan, &self.scan.layouts[index]);
        let table_index = &scan.table().indexes[index];
        // The join's keys are columns, and say nothing of what a partial index leaves out.
        if table_index.hidden_row_id || !table_index.is_whole() || layout.is_computed() {
            return None;
        }
        let part = |slot: usize| {
            let joined = keyed.iter().position(|at| scan.columns.get(*at) == Some(&slot)).map(Part::Joined);
            joined.or_else(|| self.fixed.iter().position(|(fixed, _)| *fixed == slot).map(Part::Fixed))
        };
        let parts: Vec<Part> = layout.columns().iter().map_while(|column| part(column.slot)).collect();
        if !parts.iter().any(|part| matches!(part, Part::Joined(_))) {
            return None;
        }
        let cost = if table_index.unique && parts.len() == layout.columns().len() {
            if index == 0 { cost::FETCH } else { 2.0 * cost::FETCH }
        } else {
            let slots = layout.columns().iter().take(parts.len()).map(|column| column.slot);
            let per_row = if index == 0 { cost::SHIP } else { cost::fetch(scan, index) };
            cost::REQUEST + estimate::rows_per_key(scan, slots) * per_row
        };
        Some(Choice { index, parts, cost })
    }

    /// Weighs lookups for the rows of `outer` against `scanned`, the same table through its best index. In each of the `keys` the
    /// outer side comes first.
    fn against(self, outer: &Plan, scanned: &Plan, keys: &[(&Expr, &Expr)]) -> Option<Found> {
        let Plan::Scan(scanned) = scanned else { return None };
        let keyed = |(outer, inner): &(&Expr, &Expr)| column(inner).filter(|(_, ty)| comparable(*ty, outer.ty()));
        let keyed: Vec<usize> = keys.iter().map(|pair| keyed(pair).map_or(usize::MAX, |(at, _)| at)).collect();
        let choice = self.best(&keyed)?;
        // Much of what an index is expected to lead to is a guess. No guess makes it worse than the whole table.
        let saving = cost::scan(scanned).min(cost::whole(scanned)) - estimate::rows(outer).max(1.0) * choice.cost;
        (saving >= 0.0 && !scanned.is_point()).then_some(Found { table: self, choice, saving })
    }
}

fn lookup(kind: JoinKind, input: Plan, on: Option<Expr>, keys: Vec<(Expr, Expr)>, found: Found) -> Plan {
    let (width, covered) = (input.width(), Vec::from_iter(found.pairs()));
    let Found { table: Lookups { scan, fixed }, choice, .. } = found;
    let looked_up = choice.parts.iter().map(|part| match *part {
        Part::Joined(pair) => keys[pair].0.clone(),
        Part::Fixed(position) => fixed[position].1.clone(),
    });
    let looked_up = looked_up.collect();
    // Keys that the index does not cover are conditions.
    let rest = keys.into_iter().enumerate().filter(|(pair, _)| !covered.contains(pair));
    let rest = rest.filter_map(|(_, (left, mut right))| {
        shift_columns(&mut right, width);
        crate::expr::function::operator("=", Some(left), right).ok()
    });
    let on = crate::expr::predicates::combine(on.into_iter().chain(rest).collect());
    Plan::LookupJoin(Box::new(LookupJoin {
        kind,
        input,
        relation: scan.relation,
        layouts: scan.layouts,
        index: choice.index,
        keys: looked_up,
        columns: scan.columns,
        with_key: scan.with_key,
        mark: scan.mark,
        filter: scan.filter,
        on,
        alias: scan.alias,
        statistics: scan.statistics,
    }))
}

/// The lookup from the right side into the left, with the columns put back in order.
fn turned(join: Join, found: Found) -> Plan {
    let Join { kind, left, right, on, keys, .. } = join;
    let (left_types, right_types) = (left.types(), right.types());
    let (left_width, right_width) = (left_types.len(), right_types.len());
    let on = on.map(|on| {
        on.transform(&mut |part| match part {
            Expr::Column { slot, ty } if slot < left_width => Expr::Column { slot: slot + right_width, ty },
            Expr::Column { slot, ty } => Expr::Column { slot: slot - left_width, ty },
            other => other,
        })
    });
    let keys = keys.into_iter().map(|(left, right)| (right, left)).collect();
    let plan = lookup(kind, right, on, keys, found);
    let lefts = left_types.into_iter().enumerate().map(|(slot, ty)| Expr::Column { slot: slot + right_width, ty });
    let rights = right_types.into_iter().enumerate().map(|(slot, ty)| Expr::Column { slot, ty });
    Plan::Project { expressions: lefts.chain(rights).collect(), input: Box::new(plan) }
}

/// The lookup of the distinct keys of the right side in the left.
fn turned_semi(join: Join, found: Found) -> Plan {
    let (own, expressions): (Vec<Expr>, Vec<Expr>) = join.keys.into_iter().unzip();
    let right =
        Plan::Distinct { input: Box::new(Plan::Project { input: Box::new(join.right), expressions }), on: None };
    let (keys, width) = (own.into_iter().zip(right.columns()).collect(), join.left.width());
    let mut plan = turned(Join { kind: JoinKind::Inner, right, keys, ..join }, found);
    if let Plan::Project { expressions, .. } = &mut plan {
        expressions.truncate(width);
    }
    plan
}
