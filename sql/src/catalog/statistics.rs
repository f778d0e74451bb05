//! What `ANALYZE` has found out about the rows of a table. The optimizer estimates from it; no answer depends on it.

use std::collections::BTreeMap;

use super::{Column, ColumnId};
use crate::types::{DataType, Value};

/// A table when it was last analysed.
#[derive(Clone, Debug, Default)]
pub struct TableStatistics {
    pub rows: f64,
    /// Columns that were added since are missing.
    pub columns: BTreeMap<ColumnId, ColumnStatistics>,
    /// For each prefix of two or more columns of an index.
    pub groups: Vec<GroupStatistics>,
}

impl TableStatistics {
    /// Returns the statistics of a column, unless it is newer than they are or has changed its type.
    pub fn of_column(&self, column: &Column) -> Option<&ColumnStatistics> {
        self.columns.get(&column.id).filter(|found| found.ty == column.ty)
    }
}

/// The distribution of a column's values, as in PostgreSQL's `pg_stats`. Shares are of all rows of the table, from 0 to 1.
#[derive(Clone, Debug)]
pub struct ColumnStatistics {
    /// Of the values below. The column may have another type by now.
    pub ty: DataType,
    pub null_share: f64,
    /// The mean bytes of a value that is not NULL.
    pub width: u32,
    /// The number of different values in the table, NULL not counted; 0 for a type without equality.
    pub distinct: f64,
    /// The most common values with their shares, the most common first.
    pub common: Vec<(Value, f64)>,
    /// Ascending bounds that divide the other values into groups of equal size. Empty, or at least two.
    pub histogram: Vec<Value>,
    /// Of the order of the values with that of the primary key, from -1 to 1.
    pub correlation: Option<f64>,
}

/// The number of different combinations that some columns have together.
#[derive(Clone, Debug)]
pub struct GroupStatistics {
    pub columns: Vec<ColumnId>,
    pub distinct: f64,
}
