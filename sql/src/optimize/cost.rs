//! What the steps of a plan cost. The unit is one row that a range leader looks at, about half a microsecond.
//! The figures for fetches and requests are from TPC-H in one process, with tables that do not fit into the block cache.

use crate::plan::{Access, Path, Probe, Scan};

use super::estimate;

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
