//! What the steps of a plan cost. The unit is one row that a range leader looks at, about half a microsecond.
//! The figures for fetches and requests are from TPC-H in one process, with tables that do not fit into the block cache.

use crate::plan::{Access, Path, Plan, Probe, Scan, Tree};

use super::estimate::{self, Estimate};

/// A row that travels to the gateway and is decoded there.
pub(super) const SHIP: f64 = 2.0;
/// A row that is read by its key, together with others.
pub(super) const FETCH: f64 = 50.0;
/// The same where its neighbours are read as well.
const FETCH_NEAR: f64 = 10.0;
/// The same where the rows are only guessed: who has made an index most likely knows that it is selective.
const FETCH_GUESSED: f64 = 5.0;
/// An entry of an index whose key goes into a set at the gateway.
const ENTRY: f64 = 4.0;
/// A round trip for a scan of its own.
pub(super) const REQUEST: f64 = 400.0;
/// A row that goes into a hash table, looks into one, or is made of two.
const BUILD: f64 = 4.0;
const PROBE: f64 = 1.0;
const PAIR: f64 = 1.5;
/// A row whose key is compared with that of the other side.
const MERGE: f64 = 1.0;

/// A whole table is never read for less. A small one may have grown since it was analysed, and at SERIALIZABLE whoever has read all
/// of it conflicts with every writer.
const WHOLE_MIN: f64 = 500.0 * FETCH;

/// The rows of a larger table are taken to come from the nodes' column caches, for this much each. A cached row costs less still, and one that
/// is not costs 1: either way the wrong choice is not far wrong.
const LARGE_ROWS: f64 = 100_000.0;
const CACHED: f64 = 0.1;

/// Rows that an operator makes before it hands any on.
const BATCH_ROWS: f64 = 1024.0;

/// What a plan costs until its first rows, and until its last.
#[derive(Clone, Copy, Default)]
pub(super) struct Cost {
    pub startup: f64,
    pub total: f64,
}

impl Cost {
    /// Returns the cost of the first `share` of the rows.
    pub fn of_first(self, share: f64) -> f64 {
        self.startup + share * (self.total - self.startup)
    }
}

/// Returns the cost of a plan whose indexes are chosen, roughly: for rules that weigh two whole plans against each other, and for EXPLAIN.
pub(super) fn of(plan: &Plan) -> (Cost, Estimate) {
    let mut inputs = Vec::new();
    plan.for_each_child(&mut |child, _| inputs.push(of(child)));
    let (costs, inputs): (Vec<Cost>, Vec<Estimate>) = inputs.into_iter().unzip();
    let rows: Vec<f64> = inputs.iter().map(|input| input.rows).collect();
    let output = estimate::of_node(plan, inputs);
    let batch = |first_rows: Option<usize>| first_rows.map_or(BATCH_ROWS, |rows| rows as f64);
    let (startup, total) = costs.iter().fold((0.0, 0.0), |sum, cost| (sum.0 + cost.startup, sum.1 + cost.total));
    let (startup, total): (f64, f64) = match plan {
        Plan::Scan(own) => {
            let (each, all) = (per_row(own, own.index), scan(own) + output.rows * SHIP);
            let requests = if each > 1.0 { 2.0 * REQUEST } else { REQUEST };
            let first = if let Access::Range { .. } = own.access {
                all.min(batch(own.first_rows) * (each + SHIP))
            } else {
                all
            };
            (requests + first, requests + all)
        }
        Plan::LookupJoin(join) => {
            let first = rows[0].min(batch(join.first_rows));
            (startup + REQUEST + first * join.cost, total + REQUEST + rows[0] * join.cost)
        }
        Plan::Join(join) if join.is_merge() => (startup, total + merge_join(rows[0], rows[1]) + output.rows * PAIR),
        Plan::Join(join) => {
            let held = usize::from(rows[0] >= rows[1] || !join.kind.yields_pairs());
            let pairing = match join.keys.is_empty() {
                true => nested_loop(rows[0], rows[1]),
                false => hash_join(rows[0], rows[1], output.rows),
            };
            (costs[held].total + rows[held] * BUILD + costs[1 - held].startup, total + pairing)
        }
        Plan::Sort { .. } | Plan::Aggregate { .. } => (total + rows[0] * BUILD, total + rows[0] * BUILD),
        Plan::Limit { offset: None, .. } => (startup, costs[0].of_first((output.rows / rows[0].max(1.0)).min(1.0))),
        Plan::Apply { subplan, .. } if subplan.refers_to_outer(1) => {
            (startup, costs[0].total + rows[0] * costs[1].total)
        }
        _ => (startup, total),
    };
    (Cost { startup, total: total.max(startup) }, output)
}

/// Returns the cost of each row that is reached through an index. An entry that lacks a column leads to the row.
pub(super) fn per_row(scan: &Scan, index: usize) -> f64 {
    if index == 0 || scan.is_covered_by(index) { 1.0 } else { fetch(scan, index) }
}

/// Returns the cost of a row that an entry of an index leads to. The more the index follows the order of the table, the less it is.
pub(super) fn fetch(scan: &Scan, index: usize) -> f64 {
    let Some(statistics) = &scan.statistics else { return FETCH_GUESSED };
    let first = scan.layouts[index].columns().first().and_then(|first| scan.relation.columns().get(first.slot));
    let correlation = first.and_then(|column| statistics.columns.get(&column.id)?.correlation).unwrap_or(0.0);
    FETCH - correlation * correlation * (FETCH - FETCH_NEAR)
}

/// Returns the cost of reading all rows of the scan's table.
pub(super) fn whole(scan: &Scan) -> f64 {
    estimate::table_rows(scan).max(WHOLE_MIN)
}

/// As [`scan`], for the side of a join. No guess about an index makes it worse than the whole table.
pub(super) fn joined(own: &Scan) -> f64 {
    let rows = whole(own);
    let cached = rows.min(LARGE_ROWS) + (rows - LARGE_ROWS).max(0.0) * CACHED;
    if own.index == 0 && own.access.is_whole() { cached } else { scan(own).min(rows) }
}

/// Returns the cost of reaching the rows of a scan, without that of shipping them.
pub(super) fn scan(scan: &Scan) -> f64 {
    let reached = estimate::reached(scan, scan.index, &scan.access);
    match &scan.access {
        Access::Search(probe) if scan.access.is_combined() => combined(scan, probe),
        Access::Points(_) | Access::PointArray(_) => reached * FETCH,
        _ if scan.index == 0 && scan.access.is_whole() => whole(scan),
        _ => reached * per_row(scan, scan.index),
    }
}

/// Returns the cost of the rows of a union or an intersection.
pub(super) fn combined(scan: &Scan, probe: &Probe) -> f64 {
    match probe {
        Probe::Union(paths) => paths.iter().map(|path| keys(scan, path) + rows_behind(scan, path)).sum(),
        Probe::Intersection(paths) => {
            let rows = estimate::reached(scan, 0, &Access::Search(probe.clone()));
            paths.iter().map(|path| keys(scan, path)).sum::<f64>() + rows * FETCH
        }
        Probe::List { .. } | Probe::Terms { .. } => f64::INFINITY,
    }
}

/// Returns the cost of learning the primary keys that a path leads to. Each of its spans is a request.
pub(super) fn keys(scan: &Scan, path: &Path) -> f64 {
    let entries = estimate::reached(scan, path.index, &path.access);
    match path.access {
        Access::Points(_) | Access::PointArray(_) if path.index == 0 => 0.0,
        Access::Points(_) | Access::PointArray(_) => entries * REQUEST,
        _ => REQUEST + entries * ENTRY,
    }
}

/// Returns the cost of fetching the rows of those keys.
pub(super) fn rows_behind(scan: &Scan, path: &Path) -> f64 {
    estimate::reached(scan, path.index, &path.access) * fetch(scan, path.index)
}

/// Returns the cost of reading all rows of the scan's table through an index, and of hashing them.
pub(super) fn hashed(scan: &Scan, index: usize) -> f64 {
    whole(scan) * (per_row(scan, index) + SHIP + BUILD)
}

/// Returns the cost of a hash join of inputs with so many rows, without that of the inputs.
pub(super) fn hash_join(left: f64, right: f64, output: f64) -> f64 {
    left.min(right) * BUILD + left.max(right) * PROBE + output * PAIR
}

/// As [`hash_join`], for inputs in order, and without the output.
pub(super) fn merge_join(left: f64, right: f64) -> f64 {
    (left + right) * MERGE
}

/// As [`hash_join`], where every pair is looked at.
pub(super) fn nested_loop(left: f64, right: f64) -> f64 {
    left.min(right) * BUILD + left * right * PAIR
}
