//! How each table is reached. A join of few rows with a table whose index has the join's keys looks the rows up; any other scan takes
//! the index that its own conditions suggest (`access`). Both are decided in one pass, because each is weighed against the other.

use super::{
    Methods,
    access::{self, Reading, keyed_column},
    cost,
    estimate::{self, Estimate},
};
use crate::{
    bind::shift_columns,
    error::Result,
    expr::Expr,
    interrupt,
    plan::{Join, JoinKind, LookupJoin, Plan, Scan, Tree},
};

/// A plan, and what is expected of it.
pub(super) type Estimated = (Plan, Estimate);

pub(super) fn apply(plan: Plan, methods: Methods) -> Result<Plan> {
    rewrite(plan, Reading::All, false, methods).map(|(plan, _)| plan)
}

/// `is_joined`: there is a join above, which needs the estimate.
fn rewrite(mut plan: Plan, reading: Reading, is_joined: bool, methods: Methods) -> Result<Estimated> {
    interrupt::check()?;
    access::choose_below_calls(&mut plan, methods);
    let tables = match &plan {
        Plan::Join(join) if !join.keys.is_empty() && methods.may_look_up() => {
            [Lookups::of(&join.left), Lookups::of(&join.right)]
        }
        _ => [None, None],
    };
    let (below, joins, mut inputs) = (reading.below(&plan), is_joined || matches!(plan, Plan::Join(_)), Vec::new());
    plan.rewrite_children(&mut |child| {
        let (child, estimate) = rewrite(child, below, joins, methods)?;
        inputs.push(estimate);
        Ok(child)
    })?;
    if let Plan::Scan(scan) = &mut plan {
        access::choose(scan, Vec::new(), reading, methods);
    }
    Ok(match plan {
        Plan::Join(join) => joined(*join, tables, inputs, methods),
        other if is_joined => estimated(other, inputs),
        other => (other, Estimate::default()),
    })
}

pub(super) fn estimated(plan: Plan, inputs: Vec<Estimate>) -> Estimated {
    let estimate = estimate::of_node(&plan, inputs);
    (plan, estimate)
}

/// `left` and `right`: its sides before their indexes were chosen.
fn joined(join: Join, [left, right]: [Option<Lookups>; 2], mut sides: Vec<Estimate>, methods: Methods) -> Estimated {
    // Returns the lookups with what they save against the same table through its best index.
    let weighed = |found: Found, outer: &Estimate, scanned: &Plan| {
        let Plan::Scan(scanned) = scanned else { return None };
        let saving = cost::joined(scanned) - outer.rows.max(1.0) * found.choice.cost;
        let is_pinned = !methods.hash_join && !methods.merge_join
            || !methods.seq_scan && scanned.access.is_whole() && found.has_few_partners();
        (is_pinned || saving >= 0.0 && !scanned.is_point()).then_some((found, saving))
    };
    let straight = right.and_then(|table| weighed(table.into_right_of(&join)?, &sides[0], &join.right));
    let round = left.and_then(|table| weighed(table.into_left_of(&join)?, &sides[1], &join.left));
    match (straight, round) {
        (Some((found, saving)), round) if round.as_ref().is_none_or(|(_, other)| *other <= saving) => {
            lookup(join, sides.swap_remove(0), found)
        }
        (_, Some((found, _))) if join.kind == JoinKind::Inner => turned(join, sides.swap_remove(1), found),
        (_, Some((found, _))) => turned_semi(join, found),
        (_, None) => estimated(Plan::Join(Box::new(join)), sides),
    }
}

/// Whether a scan would read its whole table and lock nothing: then it may as well be asked for a few rows at a time.
pub(super) fn is_open(scan: &Scan) -> bool {
    scan.access.is_whole() && scan.limit.is_none() && scan.lock.is_none()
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

/// The lookups that can take the place of one side of a join.
pub(super) struct Found {
    table: Lookups,
    choice: Choice,
    first_rows: Option<usize>,
}

impl Found {
    /// See [`LookupJoin::first_rows`].
    pub fn beginning_with(self, rows: usize) -> Found {
        Found { first_rows: Some(rows), ..self }
    }

    /// Returns true if no key is known to have very many rows. Those of several keys are held in memory at once, and cannot spill.
    pub fn has_few_partners(&self) -> bool {
        const PARTNERS_MAX: f64 = 1000.0;
        let scan = &self.table.scan;
        let slots = scan.layouts[self.choice.index].columns()[..self.choice.parts.len()].iter().map(|part| part.slot);
        let most = |slot: usize| {
            let statistics = scan.statistics.as_ref()?;
            let (_, share) = statistics.columns.get(&scan.table().columns.get(slot)?.id)?.common.first()?;
            Some(statistics.rows * share)
        };
        estimate::rows_per_key(scan, slots.clone()) <= PARTNERS_MAX
            && slots.map(most).any(|rows| rows.is_none_or(|rows| rows <= PARTNERS_MAX))
    }

    /// The keys of the join that the index covers.
    fn pairs(&self) -> impl Iterator<Item = usize> {
        self.choice.parts.iter().filter_map(|part| if let Part::Joined(pair) = part { Some(*pair) } else { None })
    }
}

impl Lookups {
    /// Returns `None` for anything but a scan whose index is still open.
    pub fn of(plan: &Plan) -> Option<Lookups> {
        let Plan::Scan(scan) = plan else { return None };
        is_open(scan).then(|| Lookups { scan: Scan::clone(scan), fixed: access::fixed_columns(scan) })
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

    /// Returns the lookups of the table as the right side of a join.
    pub fn into_right_of(self, join: &Join) -> Option<Found> {
        let keeps_order = matches!(join.kind, JoinKind::Inner | JoinKind::Left | JoinKind::Semi | JoinKind::Anti);
        self.by_keys(join.keys.iter().map(|(left, right)| (left, right))).filter(|_| keeps_order)
    }

    /// The same for the left side. An inner join can be turned round. So can a semi join, if each key comes once.
    pub fn into_left_of(self, join: &Join) -> Option<Found> {
        let found = self.by_keys(join.keys.iter().map(|(left, right)| (right, left)))?;
        let is_by_all_keys = join.on.is_none() && found.pairs().count() == join.keys.len();
        (join.kind == JoinKind::Inner || join.kind == JoinKind::Semi && is_by_all_keys).then_some(found)
    }

    /// In each of the `keys` the outer side comes first.
    fn by_keys<'e>(self, keys: impl Iterator<Item = (&'e Expr, &'e Expr)>) -> Option<Found> {
        let keyed: Vec<usize> = keys.map(|(outer, inner)| keyed_column(inner, outer).unwrap_or(usize::MAX)).collect();
        Some(Found { choice: self.best(&keyed)?, table: self, first_rows: None })
    }
}

/// The lookup from the left side, of which `outer` is the estimate, into the right.
pub(super) fn lookup(join: Join, outer: Estimate, found: Found) -> Estimated {
    let Join { kind, left: input, on, keys, .. } = join;
    let (width, covered) = (outer.width, Vec::from_iter(found.pairs()));
    let Found { table: Lookups { scan, fixed }, choice, first_rows } = found;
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
    let join = LookupJoin {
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
        cost: choice.cost,
        first_rows,
    };
    estimated(Plan::LookupJoin(Box::new(join)), vec![outer])
}

/// The lookup from the right side into the left, with the columns put back in order.
pub(super) fn turned(join: Join, outer: Estimate, found: Found) -> Estimated {
    let Join { left, right, on, keys, .. } = join;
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
    let (plan, estimate) = lookup(Join::new(JoinKind::Inner, right, left, on).with_keys(keys), outer, found);
    let lefts = left_types.into_iter().enumerate().map(|(slot, ty)| Expr::Column { slot: slot + right_width, ty });
    let rights = right_types.into_iter().enumerate().map(|(slot, ty)| Expr::Column { slot, ty });
    let expressions = lefts.chain(rights.filter(|_| join.kind == JoinKind::Inner)).collect();
    estimated(Plan::Project { expressions, input: Box::new(plan) }, vec![estimate])
}

/// The lookup of the distinct keys of the right side in the left.
fn turned_semi(join: Join, found: Found) -> Estimated {
    let (own, expressions): (Vec<Expr>, Vec<Expr>) = join.keys.into_iter().unzip();
    let right = Plan::Distinct {
        input: Box::new(Plan::Project { input: Box::new(join.right), expressions }),
        on: None,
        is_sorted: false,
    };
    let (keys, outer) = (own.into_iter().zip(right.columns()).collect(), estimate::of(&right));
    turned(Join { right, keys, ..join }, outer, found)
}
