//! ANALYZE. What it finds belongs to its transaction, and is stored when that has committed (`shared::analysis`).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use base::{TableId, Timestamp};
use txn::SpanMode;

use super::SchemaChange;
use crate::{
    catalog::{Relation, Snapshot, statistics::Analyses},
    encode::{index_span, table_span},
    error::{Result, SqlState},
    parse::MaintenanceOptions,
    shared::{
        Database,
        analysis::{self, Request, TARGET_DEFAULT, cache::ChangedRows, stored},
    },
};

/// What a transaction has to say about the statistics of tables.
#[derive(Clone, Default)]
pub struct PendingStatistics {
    /// An option, because an empty map is not free and every transaction has one of these.
    analyses: Option<Analyses>,
    /// The analysed tables in which it had written. No analysis from before its commit has seen those rows.
    written: BTreeSet<TableId>,
    /// Rows that it has changed, in a table that it has analysed only since then.
    changed_rows: BTreeMap<TableId, u64>,
}

impl PendingStatistics {
    /// Counts rows that a statement has inserted, updated or deleted, if anybody goes by that.
    pub fn add_changed_rows(&mut self, database: &Database, table: TableId, rows: u64) {
        if rows > 0 && database.options.analyze_interval.is_some() {
            *self.changed_rows.entry(table).or_default() += rows;
        }
    }

    pub(super) fn has_analyses(&self) -> bool {
        self.analyses.is_some()
    }

    /// Puts the transaction's own analyses in the place of those that everybody has.
    pub(super) fn overlay(&self, catalog: &mut Snapshot) {
        for (table, analysis) in self.analyses.iter().flatten() {
            catalog.analyses.insert_mut(*table, Arc::clone(analysis));
        }
    }

    /// Hands everything over after the commit, which a failure here cannot undo.
    pub(super) async fn publish(&self, database: &Database, commit_ts: Timestamp) {
        if let Some(analyses) = &self.analyses
            && let Err(error) = Box::pin(stored::save_committed(database, analyses, &self.written)).await
        {
            tracing::warn!(%error, "the statistics that ANALYZE has found could not be stored");
        }
        for (table, rows) in &self.changed_rows {
            database.analyses.add_changed_rows(*table, ChangedRows { rows: *rows, last: commit_ts });
        }
    }
}

/// Analyses the named columns of a table, or all. Does nothing with a relation that has no rows of its own.
pub(super) async fn analyze(
    change: &mut SchemaChange<'_>,
    relation: &Relation,
    columns: &[String],
    options: MaintenanceOptions,
) -> Result<()> {
    let Some(table) = relation.table().filter(|_| relation.materialized().is_none_or(|view| view.is_populated)) else {
        return Ok(());
    };
    if !options.skips_locked {
        return analyze_table(change, relation, columns).await;
    }
    // The weakest lock meets all that a reader waits for. It is given back as soon as the rows are read.
    let (before, rows) = (change.txn.savepoint(), [index_span(relation.id, table.primary().id)]);
    match change.txn.lock_spans(&rows, SpanMode::AccessShare, false).await {
        Ok(()) => analyze_table(change, relation, columns).await?,
        Err(txn::Error::LockNotAvailable { .. }) => {
            let message = format!("skipping analyze of \"{}\" --- lock not available", relation.name);
            change.warning(SqlState::LOCK_NOT_AVAILABLE, message);
        }
        Err(error) => return Err(error.into()),
    }
    change.txn.rollback_to(before);
    change.txn.release(before);
    Ok(())
}

async fn analyze_table(change: &mut SchemaChange<'_>, relation: &Relation, columns: &[String]) -> Result<()> {
    let target = change.environment.eval.session.settings.get("default_statistics_target");
    let target = target.and_then(|text| text.parse().ok()).unwrap_or(TARGET_DEFAULT);
    let previous = change.catalog.snapshot.analyses.get(&relation.id).cloned();
    let request = Request { relation, columns, target, is_automatic: false, previous };
    let found = Arc::new(analysis::analyze(change.database, change.txn, &request).await?);
    change.snapshot_mut().analyses.insert_mut(relation.id, Arc::clone(&found));
    let pending = &mut change.state.statistics;
    pending.analyses.get_or_insert_default().insert_mut(relation.id, found);
    pending.written.extend(change.txn.may_have_written(&table_span(relation.id)).then_some(relation.id));
    pending.changed_rows.remove(&relation.id);
    Ok(())
}
