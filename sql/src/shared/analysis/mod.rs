//! Statistics of tables: how they are made, stored and renewed (`docs/decisions/2026-12-26-statistics.md`).
//!
//! [`analyze`] reads a table and keeps a `sample`, from which `estimate` computes the statistics. `stored` writes them down, `cache` has
//! those of all tables for the planner, and `automatic` analyses the tables that have changed.

pub(crate) mod automatic;
pub(crate) mod cache;
mod estimate;
mod sample;
pub(crate) mod stored;

use std::{collections::BTreeSet, sync::Arc};

use base::Span;
use txn::{ScanPage, ScanRequest, Txn};

use self::{
    estimate::{Limits, Observed},
    sample::Sample,
};
use super::Database;
use crate::{
    catalog::{
        Column, ColumnId, Relation, Table, TableStatistics,
        statistics::{Analysis, AnalysisSummary, ColumnStatistics, GroupStatistics},
        store,
    },
    encode::{IndexLayout, index_span, key::is_indexable},
    error::{Result, SqlError},
};

/// PostgreSQL's `default_statistics_target`: the most common values, and the buckets of a histogram, that a column has at most.
pub(crate) const TARGET_DEFAULT: usize = 100;
/// Rows of the sample for each unit of the target (Chaudhuri, Motwani and Narasayya, SIGMOD 1998).
const ROWS_PER_TARGET: usize = 300;
/// Limit for the values in the statistics of one table. Each column has an equal part.
const VALUES_BYTES_MAX: usize = 512 << 10;
const GROUPS_MAX: usize = 64;

/// What is to be analysed.
pub(crate) struct Request<'a> {
    pub relation: &'a Relation,
    /// Empty: all. The others keep the statistics that they have.
    pub columns: &'a [String],
    /// For the columns that have no target of their own.
    pub target: usize,
    /// Nobody waits for it: it pauses between pages, and ends if a statement analyses the table meanwhile.
    pub is_automatic: bool,
    pub previous: Option<Arc<Analysis>>,
}

/// Analyses a table as the transaction sees it, which does not come to depend on the rows.
pub(crate) async fn analyze(database: &Database, txn: &mut Txn, request: &Request<'_>) -> Result<Analysis> {
    let table = request.relation.table().ok_or_else(|| SqlError::internal("only tables can be analysed"))?;
    let runtime = &database.client.runtime;
    let targets: Vec<usize> = table.columns.iter().map(|column| request.target_of(table, column)).collect();
    let layout = IndexLayout::new(request.relation.id, table, table.primary())?;
    let mut sample = Sample::new(
        layout,
        targets.iter().map(|target| *target > 0).collect(),
        ROWS_PER_TARGET * targets.iter().copied().max().unwrap_or(0),
        database.options.statement_memory_bytes_max / 4,
    );
    let mut memory = database.reserve(0)?;
    let mut rest = Some(index_span(request.relation.id, table.primary().id));
    while let Some(span) = rest {
        let began = runtime.now();
        let page = scan_in_passing(txn, span, 0).await?;
        page.rows.iter().try_for_each(|(key, value)| sample.offer(key, value))?;
        memory.resize(sample.size_bytes())?;
        rest = page.resume;
        if request.is_automatic && rest.is_some() {
            automatic::pause(database, request, runtime.now().since(began)).await?;
        }
        runtime.yield_now().await;
    }
    let summary = AnalysisSummary {
        number: 0,
        read_at: txn.stamp().await?.timestamp,
        rows: sample.table_rows,
        bytes: sample.table_bytes,
        truncations: table.details.truncations,
        ..request.previous.as_ref().map(|previous| previous.summary).unwrap_or_default()
    };
    let mut statistics = describe(database, table, &targets, sample).await;
    if let Some(previous) = request.previous.as_ref().filter(|_| !request.columns.is_empty()) {
        keep_others(&mut statistics, previous.statistics(table).unwrap_or_default().as_ref());
    }
    Ok(Analysis::new(summary, store::encode(&statistics)?))
}

impl Request<'_> {
    /// Returns 0 for a column that is left out.
    fn target_of(&self, table: &Table, column: &Column) -> usize {
        if !self.columns.is_empty() && !self.columns.contains(&column.name) {
            return 0;
        }
        let own = table.details.columns.get(&column.id).and_then(|details| details.statistics);
        own.and_then(|target| usize::try_from(target).ok()).unwrap_or(self.target)
    }
}

/// Reads a page whose rows may change before the transaction commits.
async fn scan_in_passing(txn: &mut Txn, span: Span, limit_rows: u64) -> Result<ScanPage> {
    /// A statement that is cancelled is dropped where it waits, and its transaction may go on from a savepoint.
    struct InPassing<'t>(&'t mut Txn);
    impl Drop for InPassing<'_> {
        fn drop(&mut self) {
            self.0.read_in_passing(false);
        }
    }
    txn.read_in_passing(true);
    let reader = InPassing(txn);
    let request = ScanRequest { span, limit_rows, ..ScanRequest::default() };
    let page = reader.0.scan(&request).await;
    Ok(page?)
}

/// Computes the statistics of the columns that have a target, giving way after each.
async fn describe(database: &Database, table: &Table, targets: &[usize], sample: Sample) -> TableStatistics {
    let table_rows = sample.table_rows as f64;
    let mut statistics = TableStatistics { rows: table_rows, ..TableStatistics::default() };
    let rows = sample.into_rows();
    if rows.is_empty() {
        return statistics;
    }
    let bytes_max = VALUES_BYTES_MAX / table.columns.len().max(1);
    for (slot, column) in table.columns.iter().enumerate().filter(|(slot, _)| targets[*slot] > 0) {
        let mut observed = Observed::default();
        for row in &rows {
            match row.wide_bytes(slot) {
                Some(bytes) => observed.add_wide(bytes),
                None => observed.add(&row.values[slot]),
            }
        }
        // Fields of a composite type come and go, and values that were stored here would not follow.
        let item = column.ty.element().unwrap_or(column.ty);
        let has_stable_values = item.user_kind().is_none() || item.is_enum();
        let limits = Limits { target: if has_stable_values { targets[slot] } else { 0 }, bytes_max };
        let mut found = observed.describe(column.ty, table_rows, limits);
        override_distinct(&mut found, table, column.id, table_rows);
        statistics.columns.insert(column.id, found);
        database.client.runtime.yield_now().await;
    }
    let is_known = |id: &ColumnId| statistics.columns.get(id).is_some_and(|column| is_indexable(column.ty));
    let groups = index_prefixes(table).into_iter().filter(|columns| columns.iter().all(is_known));
    for columns in groups.take(GROUPS_MAX).collect::<Vec<_>>() {
        let slots: Vec<usize> = columns.iter().filter_map(|id| table.slot(*id)).collect();
        let narrow = rows.iter().filter(|row| slots.iter().all(|slot| row.wide_bytes(*slot).is_none()));
        let narrow: Vec<&[_]> = narrow.map(|row| &row.values[..]).collect();
        let distinct = estimate::distinct_combinations(narrow, &slots, rows.len(), table_rows);
        statistics.groups.push(GroupStatistics { columns, distinct });
        database.client.runtime.yield_now().await;
    }
    statistics
}

/// Applies `ALTER COLUMN … SET (n_distinct = …)`: a number of values, or a negative share of the rows.
fn override_distinct(statistics: &mut ColumnStatistics, table: &Table, column: ColumnId, table_rows: f64) {
    let given = table.details.remarks.columns.get(&column).and_then(|remarks| remarks.options.get("n_distinct"));
    if let Some(given) = given.and_then(|text| text.parse::<f64>().ok()).filter(|given| given.is_normal()) {
        statistics.distinct = if given > 0.0 { given } else { (-given * table_rows).round() }.min(table_rows).max(1.0);
    }
}

/// Returns the prefixes of two or more plain columns that the ordered indexes have.
fn index_prefixes(table: &Table) -> BTreeSet<Vec<ColumnId>> {
    let mut prefixes = BTreeSet::new();
    for index in table.indexes.iter().filter(|index| !table.index_options(index).method.is_inverted()) {
        let plain = index.columns.iter().map(|part| part.column).take_while(|id| *id != ColumnId::EXPRESSION);
        let plain: Vec<ColumnId> = plain.collect();
        prefixes.extend((2..=plain.len()).map(|length| plain[..length].to_vec()));
    }
    prefixes
}

/// Adds what an earlier analysis knew of the columns that were left out now.
fn keep_others(statistics: &mut TableStatistics, earlier: &TableStatistics) {
    for (id, column) in &earlier.columns {
        statistics.columns.entry(*id).or_insert_with(|| column.clone());
    }
    for group in &earlier.groups {
        if statistics.groups.iter().all(|new| new.columns != group.columns) {
            statistics.groups.push(group.clone());
        }
    }
}
