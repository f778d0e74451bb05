//! From a sample to the statistics of a column, by the rules of PostgreSQL's `compute_scalar_stats`.

use std::cmp::Reverse;

use crate::{
    catalog::statistics::ColumnStatistics,
    encode::key::is_indexable,
    types::{DataType, Value, registry},
};

/// The values that one column has in the sample.
#[derive(Default)]
pub(super) struct Observed<'a> {
    /// Those that are neither NULL nor too wide, each with its place among them in the order of the table.
    values: Vec<(&'a Value, usize)>,
    nulls: usize,
    wide: usize,
    bytes: usize,
}

/// How many values the statistics of a column may hold.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    /// Common values, and buckets of the histogram.
    pub target: usize,
    pub bytes_max: usize,
}

/// Equal values of the sample.
struct Run<'a> {
    value: &'a Value,
    count: usize,
}

impl<'a> Observed<'a> {
    /// Adds the value of the next row.
    pub fn add(&mut self, value: &'a Value) {
        if value.is_null() {
            self.nulls += 1;
        } else {
            self.bytes += width_bytes(value);
            self.values.push((value, self.values.len()));
        }
    }

    /// Adds a value that was too wide to keep. It is taken to be like no other.
    pub fn add_wide(&mut self, bytes: usize) {
        self.wide += 1;
        self.bytes += bytes;
    }

    fn rows(&self) -> f64 {
        (self.values.len() + self.wide + self.nulls) as f64
    }

    /// Computes the statistics. The sample must have a row.
    pub fn describe(mut self, ty: DataType, table_rows: f64, limits: Limits) -> ColumnStatistics {
        let present = self.values.len() + self.wide;
        let fixed_width = registry::get(ty).and_then(|info| usize::try_from(info.len).ok()).filter(|_| present > 0);
        let mut statistics = ColumnStatistics {
            ty,
            null_share: self.nulls as f64 / self.rows(),
            width: u32::try_from(fixed_width.unwrap_or(self.bytes / present.max(1))).unwrap_or(u32::MAX),
            distinct: 0.0,
            common: Vec::new(),
            histogram: Vec::new(),
            correlation: None,
        };
        if !is_indexable(ty) {
            return statistics;
        }
        self.values.sort_unstable();
        let runs = self.values.chunk_by(|a, b| a.0 == b.0).map(|run| Run { value: run[0].0, count: run.len() });
        let runs: Vec<Run<'_>> = runs.collect();
        let counts = runs.iter().map(|run| run.count).chain(std::iter::repeat_n(1, self.wide));
        statistics.distinct = distinct_values(counts, table_rows * (1.0 - statistics.null_share));
        statistics.correlation = correlation(self.values.iter().map(|(_, place)| *place));
        let mut target = limits.target;
        while target > 0 {
            let common = self.most_common(&runs, target, statistics.distinct, table_rows);
            let bounds = histogram(&runs, &common, target);
            let values = common.iter().map(|at| runs[*at].value).chain(bounds.iter().copied());
            if values.map(|value| width_bytes(value) + size_of::<f64>()).sum::<usize>() <= limits.bytes_max {
                let with_share = |at: &usize| (runs[*at].value.clone(), runs[*at].count as f64 / self.rows());
                statistics.common = common.iter().map(with_share).collect();
                statistics.histogram = bounds.into_iter().cloned().collect();
                break;
            }
            target /= 2;
        }
        statistics
    }

    /// Returns the positions of the runs that are worth listing, the longest first.
    fn most_common(&self, runs: &[Run<'_>], target: usize, distinct: f64, table_rows: f64) -> Vec<usize> {
        let mut common: Vec<usize> = (0..runs.len()).filter(|at| runs[*at].count > 1).collect();
        common.sort_by_key(|at| Reverse(runs[*at].count));
        common.truncate(target);
        let rows = self.rows();
        if (common.len() == runs.len() && self.wide == 0) || rows >= table_rows {
            return common;
        }
        // The rarest one stays if it is two standard deviations (of the hypergeometric distribution) more frequent than an estimate
        // would say without it.
        let mut listed: usize = common.iter().map(|at| runs[*at].count).sum();
        while let Some(count) = common.last().map(|at| runs[*at].count) {
            listed -= count;
            let others = (distinct - (common.len() - 1) as f64).max(1.0);
            let expected = (rows - (listed + self.nulls) as f64) / others;
            let share = count as f64 / rows;
            let variance = rows * share * (1.0 - share) * (table_rows - rows) / (table_rows - 1.0);
            if count as f64 > expected + 2.0 * variance.sqrt() + 0.5 {
                break;
            }
            common.pop();
        }
        common
    }
}

/// Returns the bounds of at most `target` buckets with equally many of the values that are not `common`.
fn histogram<'a>(runs: &[Run<'a>], common: &[usize], target: usize) -> Vec<&'a Value> {
    let bounds = (runs.len() - common.len()).min(target + 1);
    if bounds < 2 {
        return Vec::new();
    }
    let mut is_common = vec![false; runs.len()];
    common.iter().for_each(|at| is_common[*at] = true);
    let others = runs.iter().zip(is_common).filter(|(_, is_common)| !is_common);
    let values: Vec<&Value> = others.flat_map(|(run, _)| std::iter::repeat_n(run.value, run.count)).collect();
    (0..bounds).map(|bound| values[bound * (values.len() - 1) / (bounds - 1)]).collect()
}

/// Estimates the different values among `table_rows` from how often each one is in the sample: Duj1 of Haas and Stokes, "Estimating
/// the Number of Classes in a Finite Population" (1998).
fn distinct_values(counts: impl Iterator<Item = usize>, table_rows: f64) -> f64 {
    let (mut rows, mut different, mut single) = (0.0, 0.0, 0.0);
    for count in counts {
        rows += count as f64;
        different += 1.0;
        single += f64::from(u8::from(count == 1));
    }
    if rows == 0.0 {
        return 0.0;
    }
    let estimate: f64 = rows * different / (rows - single + single * rows / table_rows);
    estimate.min(table_rows).max(different).round()
}

/// Estimates the different combinations in some slots. NULL counts as a value. Rows of the sample that are not among `rows` are taken
/// to be like no other.
pub(super) fn distinct_combinations(mut rows: Vec<&[Value]>, slots: &[usize], sampled: usize, table_rows: f64) -> f64 {
    let compare = |a: &&[Value], b: &&[Value]| slots.iter().map(|at| &a[*at]).cmp(slots.iter().map(|at| &b[*at]));
    rows.sort_unstable_by(compare);
    let counts = rows.chunk_by(|a, b| compare(a, b).is_eq()).map(<[_]>::len);
    distinct_values(counts.chain(std::iter::repeat_n(1, sampled - rows.len())), table_rows)
}

/// Returns Spearman's coefficient of a permutation of 0, 1, 2, … with the ascending one.
fn correlation(places: impl ExactSizeIterator<Item = usize>) -> Option<f64> {
    let count = places.len() as f64;
    let squares: f64 = places.enumerate().map(|(rank, place)| (rank.abs_diff(place) as f64).powi(2)).sum();
    (count > 1.0).then(|| (1.0 - 6.0 * squares / (count * (count * count - 1.0))).clamp(-1.0, 1.0))
}

/// Returns about the bytes that a value takes where it is stored.
pub(super) fn width_bytes(value: &Value) -> usize {
    match value {
        Value::Text(text) => text.len() + 1,
        Value::Bytea(bytes) => bytes.len() + 1,
        other => postcard::serialize_with_flavor(other, postcard::ser_flavors::Size::default()).unwrap_or(0),
    }
}

#[cfg(test)]
#[path = "estimate_test.rs"]
mod tests;
