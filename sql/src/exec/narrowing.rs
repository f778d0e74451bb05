//! A hash join tells the scans of its streaming side which keys it holds (`pushdown::KeyFilter`). That only saves work: the scan reads,
//! and protects, the same span as it would without.

use super::join::Side;
use crate::{
    expr::Expr,
    optimize::access::column,
    plan::{self, JoinKind, Scan},
    pushdown::{KeyFilter, KeyFilterBuilder},
    vector::Chunk,
};

/// A smaller table is not worth a filter.
const TABLE_ROWS_MIN: f64 = 2_000.0;
/// Nor are keys that make up more of a column's values than this share.
const KEYS_SHARE_MAX: f64 = 0.6;

/// Filters, each for a column of the table.
pub(super) type KeyFilters = Vec<(usize, KeyFilter)>;

/// A column of a scan that has not begun.
pub(crate) struct Source<'a> {
    column: usize,
    /// Its different values.
    distinct: f64,
    filters: &'a mut KeyFilters,
}

impl<'a> Source<'a> {
    /// For an output column of a scan. Returns `None` unless statistics promise a gain.
    pub(super) fn of(scan: &Scan, slot: usize, filters: &'a mut KeyFilters) -> Option<Source<'a>> {
        let statistics = scan.statistics.as_ref().filter(|statistics| statistics.rows >= TABLE_ROWS_MIN)?;
        let column = *scan.columns.get(slot).filter(|_| scan.limit.is_none())?;
        let distinct = statistics.columns.get(&scan.relation.columns().get(column)?.id)?.distinct;
        Some(Source { column, distinct, filters })
    }
}

/// Filters that are being filled, each for a position in the key of a join.
pub(super) struct Narrowing(Vec<(usize, KeyFilterBuilder)>);

impl Narrowing {
    pub fn new(join: &plan::Join, streaming: &mut Side<'_>) -> Narrowing {
        let keeps_streaming = match join.holds_left {
            true => join.kind.keeps_right(),
            false => join.kind.keeps_left() || join.kind == JoinKind::Anti,
        };
        let builder = |position| {
            let source = streaming.input.source(streaming.plan, streaming_slot(join, position)?)?;
            Some((position, KeyFilterBuilder::new((source.distinct * KEYS_SHARE_MAX) as usize)))
        };
        Narrowing((0..join.keys.len()).filter(|_| !keeps_streaming).filter_map(builder).collect())
    }

    /// Takes in the keys of held rows.
    pub fn insert(&mut self, keys: &Chunk) {
        for (position, builder) in &mut self.0 {
            (0..keys.len()).for_each(|at| builder.insert(&keys.columns()[*position].get(at)));
        }
    }

    /// Hands the filters to their scans, once all held rows are in.
    pub fn finish(self, join: &plan::Join, streaming: &mut Side<'_>) {
        for (position, builder) in self.0 {
            if let Some(filter) = builder.finish()
                && let Some(source) =
                    streaming_slot(join, position).and_then(|slot| streaming.input.source(streaming.plan, slot))
            {
                source.filters.push((source.column, filter));
            }
        }
    }
}

fn streaming_slot(join: &plan::Join, position: usize) -> Option<usize> {
    let (left, right) = &join.keys[position];
    slot_of(if join.holds_left { right } else { left })
}

/// Returns the slot of an expression that has the values of a column, as `varchar` does when it is compared as `text`.
pub(super) fn slot_of(expr: &Expr) -> Option<usize> {
    column(expr).map(|(slot, _)| slot)
}
