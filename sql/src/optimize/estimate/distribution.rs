//! The statistics of one column, asked for the share of rows that a value or a bound leaves. The formulas are those of PostgreSQL's
//! manual, "Row Estimation Examples".

use std::sync::Arc;

use crate::{
    catalog::{
        Column, ColumnId, TableStatistics,
        statistics::{ColumnStatistics, GroupStatistics},
    },
    optimize::access::comparable,
    types::{DataType, Value, datetime::date_to_timestamp_saturating},
};

/// The share of a value that is missing where the statistics list all. It may have come since, as the new jobs of a queue do.
const UNSEEN_SHARE: f64 = 0.005;

/// A column that has statistics.
#[derive(Clone)]
pub(in crate::optimize) struct Distribution {
    table: Arc<TableStatistics>,
    pub id: ColumnId,
}

impl Distribution {
    /// Returns `None` if the column has not been analysed as it is now.
    pub fn of(table: &Arc<TableStatistics>, column: &Column) -> Option<Distribution> {
        table.columns.contains_key(&column.id).then(|| Distribution { table: Arc::clone(table), id: column.id })
    }

    fn statistics(&self) -> &ColumnStatistics {
        &self.table.columns[&self.id]
    }

    pub fn ty(&self) -> DataType {
        self.statistics().ty
    }

    pub fn is_of_same_table(&self, other: &Distribution) -> bool {
        Arc::ptr_eq(&self.table, &other.table)
    }

    pub fn table_rows(&self) -> f64 {
        self.table.rows
    }

    pub fn groups(&self) -> &[GroupStatistics] {
        &self.table.groups
    }

    /// At least 1.
    pub fn distinct(&self) -> f64 {
        self.statistics().distinct.max(1.0)
    }

    pub fn null_share(&self) -> f64 {
        self.statistics().null_share
    }

    /// The share of the most common value, which may be NULL.
    pub fn most_common_share(&self) -> f64 {
        let common = self.statistics().common.iter().map(|(_, share)| *share);
        common.fold(self.equal(None).max(self.null_share()), f64::max)
    }

    /// The share of rows that are neither NULL nor among the most common values.
    fn uncommon_share(&self) -> f64 {
        (1.0 - self.null_share() - self.common_share(|_| true)).max(0.0)
    }

    fn common_share(&self, test: impl Fn(&Value) -> bool) -> f64 {
        self.statistics().common.iter().filter(|(value, _)| test(value)).map(|(_, share)| share).sum()
    }

    /// Returns the share of rows that have this value, or a value that is not known yet.
    pub fn equal(&self, value: Option<&Value>) -> f64 {
        let common = &self.statistics().common;
        match value {
            None => (1.0 - self.null_share()) / self.distinct(),
            Some(Value::Null) => 0.0,
            Some(value) => match common.iter().find(|(known, _)| known == value) {
                Some((_, share)) => *share,
                None if common.len() as f64 >= self.distinct() => UNSEEN_SHARE.min(1.0 / self.distinct()),
                None => self.uncommon_share() / (self.distinct() - common.len() as f64).max(1.0),
            },
        }
    }

    /// Returns the share of all pairs of rows in which this column equals another. Values that are common in both are counted one by one,
    /// as by PostgreSQL's `eqjoinsel`; the others are taken to be spread evenly.
    pub fn equal_to_column(&self, other: &Distribution) -> f64 {
        let (mut pairs, mut counted) = (0.0, 0.0);
        let (mut own_rest, mut other_rest) = (1.0 - self.null_share(), 1.0 - other.null_share());
        // Most joins have a key on one side, which has no common values: nothing is sorted for them.
        if !self.statistics().common.is_empty() && comparable(self.ty(), other.ty()) {
            let mut theirs = Vec::from_iter(&other.statistics().common);
            theirs.sort_unstable_by(|a, b| a.0.cmp(&b.0));
            for (value, own_share) in &self.statistics().common {
                let Ok(found) = theirs.binary_search_by(|(known, _)| known.cmp(value)) else { continue };
                pairs += own_share * theirs[found].1;
                own_rest -= own_share;
                other_rest -= theirs[found].1;
                counted += 1.0;
            }
        }
        pairs + own_rest.max(0.0) * other_rest.max(0.0) / (self.distinct().max(other.distinct()) - counted).max(1.0)
    }

    /// Returns the share of rows below a value, or up to it.
    pub fn below(&self, bound: &Value, inclusive: bool) -> f64 {
        let is_below = |value: &Value| if inclusive { value <= bound } else { value < bound };
        let histogram = &self.statistics().histogram;
        let within = match histogram.partition_point(is_below) {
            _ if histogram.len() < 2 => 0.5,
            0 => 0.0,
            next if next == histogram.len() => 1.0,
            next => {
                let part = between(&histogram[next - 1], bound, &histogram[next]).unwrap_or(0.5);
                ((next - 1) as f64 + part) / (histogram.len() - 1) as f64
            }
        };
        self.common_share(is_below) + within * self.uncommon_share()
    }

    /// Returns the share of rows whose value passes a test. The bounds of the histogram serve as a sample of the uncommon values.
    pub fn passing(&self, test: impl Fn(&Value) -> bool) -> f64 {
        let histogram = &self.statistics().histogram;
        let passed = histogram.iter().filter(|value| test(value)).count();
        // Half a value more, so that a test which none of the sample passes still leaves some rows.
        let within = (passed as f64 + 0.5) / (histogram.len() as f64 + 1.0);
        let nulls = if test(&Value::Null) { self.null_share() } else { 0.0 };
        nulls + self.common_share(&test) + within * self.uncommon_share()
    }
}

/// Returns where a value lies between two others, from 0 to 1, if its type has distances.
fn between(low: &Value, value: &Value, high: &Value) -> Option<f64> {
    let (low, value, high) = (position(low)?, position(value)?, position(high)?);
    Some((value - low) / (high - low)).filter(|part| (0.0..=1.0).contains(part))
}

fn position(value: &Value) -> Option<f64> {
    match value {
        Value::Numeric(number) => Some(number.to_f64()),
        Value::Date(days) => Some(date_to_timestamp_saturating(*days) as f64),
        Value::Time(micros) | Value::Timestamp(micros) | Value::TimestampTz(micros) => Some(*micros as f64),
        other => other.as_float().or(other.as_integer().map(|integer| integer as f64)),
    }
}
