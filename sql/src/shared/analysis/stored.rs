//! The records of analyses. Only short transactions of this module write them, never that of a session: so no session's transaction
//! waits or fails because of them.
//!
//! Each writer locks the newest number and raises it. A gateway that finds it unchanged has nothing else to read.

use std::{collections::BTreeSet, sync::Arc};

use base::TableId;
use bytes::Bytes;
use txn::{Isolation, LockMode, Txn, WaitPolicy};

use crate::{
    catalog::{
        records::Records,
        statistics::{Analyses, Analysis, AnalysisSummary},
        store,
    },
    error::Result,
    shared::{Database, database::may_succeed_later},
};

const NEWEST_ANALYSIS: Records<()> = Records::new(40);
const ANALYSIS_SUMMARIES: Records<u32> = Records::new(41);
const TABLE_STATISTICS: Records<u32> = Records::new(42);
/// See `automatic::AnalysisBacklog`.
pub(super) const ANALYSIS_BACKLOGS: Records<u32> = Records::new(43);

/// Tables whose records are read or written at a time.
const BATCH_TABLES: usize = 32;
const ATTEMPTS_MAX: u32 = 3;

/// Who has made an analysis.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin<'a> {
    /// It gives way to one that has read later, unless its transaction had `written` to the table.
    Statement { written: &'a BTreeSet<TableId> },
    /// It is worth nothing if another one was stored after the one with this number.
    Automatic { after: u64 },
}

/// Stores what the statements of a transaction have found, which has committed.
pub(crate) async fn save_committed(
    database: &Database,
    analyses: &Analyses,
    written: &BTreeSet<TableId>,
) -> Result<()> {
    let all: Vec<(TableId, &Analysis)> = analyses.iter().map(|(table, analysis)| (*table, &**analysis)).collect();
    for batch in all.chunks(BATCH_TABLES) {
        save(database, batch, Origin::Statement { written }).await?;
        batch.iter().for_each(|(table, _)| _ = database.analyses.take_changed_rows(*table));
    }
    Ok(())
}

/// Stores analyses of tables that still exist, and plans with them from now on.
pub(super) async fn save(database: &Database, batch: &[(TableId, &Analysis)], origin: Origin<'_>) -> Result<()> {
    let mut attempt = 1;
    loop {
        match try_save(database, batch, origin).await {
            Err(error) if may_succeed_later(&error) && attempt < ATTEMPTS_MAX => attempt += 1,
            other => return other,
        }
    }
}

async fn try_save(database: &Database, batch: &[(TableId, &Analysis)], origin: Origin<'_>) -> Result<()> {
    let mut txn = begin(database);
    let tables: Vec<TableId> = batch.iter().map(|(table, _)| *table).collect();
    let dropped = dropped_among(&mut txn, &tables).await?;
    let number = next_number(&mut txn).await?;
    let keys = |kind: Records<u32>| tables.iter().map(move |table| kind.key(&table.0));
    let keys: Vec<Bytes> = keys(ANALYSIS_SUMMARIES).chain(keys(ANALYSIS_BACKLOGS)).collect();
    let locked = txn.lock_latest(&keys, LockMode::Update, WaitPolicy::Wait).await?;
    let mut saved = Vec::new();
    for ((table, analysis), row) in batch.iter().zip(locked).filter(|((table, _), _)| !dropped.contains(table)) {
        let old: AnalysisSummary = row.value.and_then(|value| store::decode(&value).ok()).unwrap_or_default();
        let age = |summary: &AnalysisSummary| (summary.truncations, summary.read_at);
        let is_outdated = match origin {
            Origin::Automatic { after } if old.number > after => continue,
            Origin::Automatic { .. } => false,
            Origin::Statement { written } => age(&analysis.summary) < age(&old) && !written.contains(table),
        };
        // An outdated analysis is only counted.
        let later = if is_outdated { txn.get(&[TABLE_STATISTICS.key(&table.0)]).await?.pop().flatten() } else { None };
        let (found, encoded) = later.map_or((analysis.summary, analysis.encoded.clone()), |later| (old, later));
        let mut summary = AnalysisSummary { number, by_statement: old.by_statement, automatic: old.automatic, ..found };
        let runs = match origin {
            Origin::Automatic { .. } => &mut summary.automatic,
            Origin::Statement { .. } if is_outdated => &mut summary.by_statement,
            Origin::Statement { .. } => {
                txn.delete(ANALYSIS_BACKLOGS.key(&table.0), false)?;
                &mut summary.by_statement
            }
        };
        runs.count += 1;
        runs.last_micros = Some(database.client.runtime.wall_micros());
        txn.put(ANALYSIS_SUMMARIES.key(&table.0), store::encode(&summary)?)?;
        txn.put_blind(TABLE_STATISTICS.key(&table.0), encoded.clone())?;
        saved.push((*table, Analysis::new(summary, encoded)));
    }
    txn.commit().await?;
    database.analyses.update(saved, &[]);
    Ok(())
}

/// Reads what other gateways have stored or removed since the last call.
pub(crate) async fn refresh(database: &Database) -> Result<()> {
    let mut txn = database.client.begin_with(Isolation::RepeatableRead);
    let outcome = read_news(database, &mut txn).await;
    txn.rollback().await;
    outcome
}

async fn read_news(database: &Database, txn: &mut Txn) -> Result<()> {
    let newest = txn.get(&[NEWEST_ANALYSIS.key(&())]).await?.pop().flatten();
    let newest: u64 = newest.map_or(Ok(0), |value| store::decode(&value))?;
    if newest <= database.analyses.complete_up_to() {
        return Ok(());
    }
    let known = database.analyses.all();
    let (mut stored, mut news) = (BTreeSet::new(), Vec::new());
    for (key, value) in store::scan(txn, ANALYSIS_SUMMARIES.span()).await? {
        let Some(table) = ANALYSIS_SUMMARIES.parse(&key).map(TableId) else { continue };
        let Ok(summary) = store::decode::<AnalysisSummary>(&value) else { continue };
        stored.insert(table);
        if known.get(&table).is_none_or(|old| old.summary.number < summary.number) {
            news.push((table, summary));
        }
    }
    let mut found = Vec::new();
    for batch in news.chunks(BATCH_TABLES) {
        let keys: Vec<Bytes> = batch.iter().map(|(table, _)| TABLE_STATISTICS.key(&table.0)).collect();
        for ((table, summary), value) in batch.iter().zip(txn.get(&keys).await?) {
            // A copy, or the whole answer would stay in memory with it.
            found.extend(value.map(|value| (*table, Analysis::new(*summary, Bytes::copy_from_slice(&value)))));
        }
    }
    let gone = known.iter().filter(|(table, old)| old.summary.number <= newest && !stored.contains(*table));
    database.analyses.update(found, &gone.map(|(table, _)| *table).collect::<Vec<_>>());
    database.analyses.note_complete(newest);
    Ok(())
}

/// Removes the records of tables that were just dropped, in the background.
pub(crate) fn remove_soon(database: &Arc<Database>, tables: Vec<TableId>) {
    let owned = Arc::clone(database);
    database.client.runtime.spawn(Box::pin(async move {
        if let Err(error) = remove(&owned, &tables).await {
            tracing::debug!(%error, "the statistics of dropped tables are left to the collection of garbage");
        }
    }));
}

/// Removes the records that dropped tables have left. Asks nothing of the cluster if this gateway has no dealings with any.
pub(crate) async fn remove_orphans(database: &Database) -> Result<()> {
    let Some(catalog) = database.catalog.latest() else { return Ok(()) };
    let mut tables: BTreeSet<TableId> = database.analyses.all().keys().copied().collect();
    if database.options.analyze_interval.is_some() {
        let mut txn = database.client.begin();
        let backlogs = store::scan(&mut txn, ANALYSIS_BACKLOGS.span()).await?;
        txn.rollback().await;
        tables.extend(backlogs.iter().filter_map(|(key, _)| ANALYSIS_BACKLOGS.parse(key)).map(TableId));
    }
    let suspects: Vec<TableId> = tables.into_iter().filter(|table| catalog.home_of(table.0).is_none()).collect();
    remove(database, &suspects).await
}

/// Removes the records of those `suspects` that do not exist.
pub(super) async fn remove(database: &Database, suspects: &[TableId]) -> Result<()> {
    for batch in suspects.chunks(BATCH_TABLES) {
        let mut txn = begin(database);
        let dropped = dropped_among(&mut txn, batch).await?;
        if dropped.is_empty() {
            txn.rollback().await;
            continue;
        }
        next_number(&mut txn).await?;
        for table in &dropped {
            for kind in [ANALYSIS_SUMMARIES, TABLE_STATISTICS, ANALYSIS_BACKLOGS] {
                txn.delete(kind.key(&table.0), true)?;
            }
        }
        txn.commit().await?;
        database.analyses.update(Vec::new(), &dropped);
    }
    Ok(())
}

fn begin(database: &Database) -> Txn {
    let mut txn = database.client.begin_with(Isolation::ReadCommitted);
    txn.set_lock_timeout(Some(database.client.options.operation_timeout));
    txn
}

/// Returns the tables that have no descriptor. Nothing is locked, so that no schema change has to wait.
async fn dropped_among(txn: &mut Txn, tables: &[TableId]) -> Result<Vec<TableId>> {
    let keys: Vec<Bytes> = tables.iter().map(|table| store::descriptor_key(table.0)).collect();
    let found = txn.get(&keys).await?;
    Ok(tables.iter().zip(found).filter(|(_, found)| found.is_none()).map(|(table, _)| *table).collect())
}

/// Locks the newest number and raises it.
async fn next_number(txn: &mut Txn) -> Result<u64> {
    let number = store::locked_number(txn, NEWEST_ANALYSIS.key(&()), WaitPolicy::Wait).await? + 1;
    txn.put(NEWEST_ANALYSIS.key(&()), store::encode(&number)?)?;
    Ok(number)
}
