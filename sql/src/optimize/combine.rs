//! Several indexes for one scan: the union of what the alternatives of an OR lead to, or the intersection of what two conditions do.
//! Both give a set of primary keys, so no row comes twice. All conditions stay in the filter.

use super::{
    Methods,
    access::{self, Candidate, Reading},
    cost, estimate,
};
use crate::{
    expr::{Expr, predicates::parts},
    plan::{Access, Path, Probe, Scan},
};

/// ORs of a filter that are tried, and the alternatives that each may have.
const DISJUNCTIONS_MAX: usize = 4;
const ALTERNATIVES_MAX: usize = 100;
/// Indexes that are tried in pairs.
const INTERSECTED_MAX: usize = 8;
/// A single index gives its rows in order, and the first of them at once. It is given up only for so many times less work.
const GAIN_MIN: f64 = 2.0;
/// Rows that are taken to be asked for where the first ones will do.
const FIRST_ROWS: f64 = 100.0;

/// Returns the unions and the intersection that may serve the conditions. `singles`: what each index can do alone.
pub(super) fn candidates(scan: &Scan, conditions: &[Expr], singles: &[Candidate], reading: Reading) -> Vec<Candidate> {
    let disjunctions = conditions.iter().filter_map(|condition| match condition {
        Expr::Or(alternatives) if alternatives.len() <= ALTERNATIVES_MAX => Some(alternatives),
        _ => None,
    });
    let unions = disjunctions.take(DISJUNCTIONS_MAX).filter_map(|alternatives| union(scan, alternatives, conditions));
    let is_measured = reading == Reading::All && scan.statistics.is_some();
    unions.chain(is_measured.then(|| intersection(scan, singles)).flatten()).collect()
}

/// Returns one of the `combined` candidates if it is better than the `single` index, or than the whole table where there is none.
pub(super) fn cheapest(
    scan: &Scan,
    combined: Vec<Candidate>,
    single: Option<Candidate>,
    reading: Reading,
    methods: Methods,
) -> Option<Candidate> {
    let Some(best) = combined.into_iter().min_by(|a, b| a.cost.total_cmp(&b.cost)) else { return single };
    let rival = match &single {
        Some(single) => single.cost / GAIN_MIN,
        None if methods.seq_scan => cost::whole(scan),
        None => return Some(best),
    };
    // The rival ends early where it soon meets enough rows. A set of keys is always made whole.
    let rows = estimate::reached(scan, 0, &best.access);
    let share = if reading == Reading::First { (FIRST_ROWS / rows).min(1.0) } else { 1.0 };
    if best.cost < rival * share && rows <= Probe::ROWS_MAX as f64 { Some(best) } else { single }
}

/// Returns the same rows by way of a set of their keys: all that `enable_indexscan = off` leaves of an index.
pub(super) fn alone(scan: &Scan, single: &Candidate) -> Option<Candidate> {
    let path = path(single);
    (!matches!(path.access, Access::Search(_))).then(|| of(scan, Probe::Union(vec![path])))
}

/// Each alternative needs an index. The other conditions may give it the first columns of one.
fn union(scan: &Scan, alternatives: &[Expr], conditions: &[Expr]) -> Option<Candidate> {
    let others = conditions.iter().filter(|condition| match condition {
        Expr::Or(_) => false,
        // Each alternative would get a copy.
        Expr::InList { list, .. } => list.len() <= ALTERNATIVES_MAX,
        _ => true,
    });
    let best = |alternative: &Expr| {
        let conditions: Vec<Expr> = parts(alternative).iter().cloned().chain(others.clone().cloned()).collect();
        // A function of a user would be called before the condition that guards it.
        let candidates = access::candidates(scan, &conditions);
        let paths = candidates.iter().filter(|candidate| !candidate.access.calls_routine()).map(path);
        let costs = paths.map(|path| (cost::keys(scan, &path) + cost::rows_behind(scan, &path), path));
        costs.min_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, path)| path)
    };
    Some(of(scan, Probe::Union(alternatives.iter().map(best).collect::<Option<_>>()?)))
}

/// The best pair of ranges that have no condition in common. The smaller comes first: the other is not read if that leaves few rows.
fn intersection(scan: &Scan, singles: &[Candidate]) -> Option<Candidate> {
    let is_range = |single: &&Candidate| matches!(single.access, Access::Range { .. }) && !single.used.is_empty();
    let ranges: Vec<&Candidate> = singles.iter().filter(is_range).filter(|single| single.index != 0).collect();
    if ranges.len() < 2 {
        return None;
    }
    let sized = ranges.into_iter().map(|range| (estimate::reached(scan, range.index, &range.access), range));
    let mut sized: Vec<(f64, &Candidate)> = sized.filter(|(rows, _)| *rows <= Probe::ROWS_MAX as f64).collect();
    sized.sort_by(|a, b| a.0.total_cmp(&b.0));
    sized.truncate(INTERSECTED_MAX);
    let pairs = sized.iter().enumerate().flat_map(|(at, a)| sized[at + 1..].iter().map(move |b| (a.1, b.1)));
    let apart = pairs.filter(|(a, b)| a.used.iter().all(|condition| !b.used.contains(condition)));
    apart.map(|(a, b)| of(scan, Probe::Intersection(vec![path(a), path(b)]))).min_by(|a, b| a.cost.total_cmp(&b.cost))
}

fn path(single: &Candidate) -> Path {
    Path { index: single.index, access: single.access.clone() }
}

fn of(scan: &Scan, probe: Probe) -> Candidate {
    Candidate { index: 0, cost: cost::combined(scan, &probe), access: Access::Search(probe), used: Vec::new() }
}
