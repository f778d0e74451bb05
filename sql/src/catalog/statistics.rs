//! What `ANALYZE` has found out about the rows of a table. The optimizer estimates from it; no answer depends on it.

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
};

use base::{TableId, Timestamp};
use bytes::Bytes;
use rpds::RedBlackTreeMapSync;
use serde::{Deserialize, Serialize};

use super::{ColumnId, Table, store};
use crate::types::{DataType, Value};

/// A table when it was last analysed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TableStatistics {
    pub rows: f64,
    /// Columns that were added since are missing.
    pub columns: BTreeMap<ColumnId, ColumnStatistics>,
    /// For each prefix of two or more columns of an index.
    pub groups: Vec<GroupStatistics>,
}

/// The distribution of a column's values, as in PostgreSQL's `pg_stats`. Shares are of all rows of the table, from 0 to 1.
#[derive(Clone, Debug, Serialize, Deserialize)]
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
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GroupStatistics {
    pub columns: Vec<ColumnId>,
    pub distinct: f64,
}

/// What is stored about an analysis beside its [`TableStatistics`]. Small: gateways read those of all tables to find what is new.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct AnalysisSummary {
    /// Grows with each analysis that is stored, of whatever table; 0 before that.
    pub number: u64,
    /// It has seen all commits up to this timestamp.
    pub read_at: Timestamp,
    pub rows: u64,
    /// Of the keys and values of all rows.
    pub bytes: u64,
    /// How often the table had been emptied (`TableDetails::truncations`).
    pub truncations: u64,
    pub by_statement: AnalysisRuns,
    pub automatic: AnalysisRuns,
}

/// How often a table was analysed in one way.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct AnalysisRuns {
    pub count: u64,
    /// Microseconds since 1970.
    pub last_micros: Option<i64>,
}

/// The latest analysis of a table. Its statistics are decoded when somebody first asks for them.
#[derive(Clone, Debug)]
pub struct Analysis {
    pub summary: AnalysisSummary,
    pub encoded: Bytes,
    decoded: OnceLock<Option<Arc<TableStatistics>>>,
}

/// Analyses by table, of all databases. A copy shares with the original.
pub type Analyses = RedBlackTreeMapSync<TableId, Arc<Analysis>>;

impl Analysis {
    pub fn new(summary: AnalysisSummary, encoded: Bytes) -> Analysis {
        Analysis { summary, encoded, decoded: OnceLock::new() }
    }

    /// Returns false if the table was emptied since. A materialized view is taken to be filled with much the same rows again.
    pub fn describes(&self, table: &Table) -> bool {
        match &table.details.materialized {
            Some(view) => view.is_populated,
            None => self.summary.truncations == table.details.truncations,
        }
    }

    /// Returns the statistics that still apply to the table: none of columns that were dropped or have another type.
    pub fn statistics(&self, table: &Table) -> Option<Arc<TableStatistics>> {
        if !self.describes(table) {
            return None;
        }
        // A later version may have written them in a form that this one cannot read. Plans do without then.
        let all = self.decoded.get_or_init(|| store::decode(&self.encoded).ok().map(Arc::new)).as_ref()?;
        let is_current = |id: &ColumnId, of: &ColumnStatistics| table.column(*id).is_some_and(|now| now.ty == of.ty);
        if all.columns.iter().all(|(id, column)| is_current(id, column)) {
            return Some(Arc::clone(all));
        }
        let mut left = TableStatistics::clone(all);
        left.columns.retain(|id, column| is_current(id, column));
        left.groups.retain(|group| group.columns.iter().all(|id| left.columns.contains_key(id)));
        Some(Arc::new(left))
    }
}
