//! Analyses that nobody asks for: of tables in which 50 rows and a tenth of all have changed, as by PostgreSQL's autovacuum.
//!
//! A gateway counts in memory what its commits change. Now and then it adds the counts that matter to each table's
//! [`AnalysisBacklog`], and whoever finds that full analyses the table.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Weak},
    time::Duration,
};

use base::{IndexId, TableId, Timestamp};
use serde::{Deserialize, Serialize};
use txn::Isolation;

use super::{
    Request, TARGET_DEFAULT, analyze,
    cache::ChangedRows,
    scan_in_passing,
    stored::{self, ANALYSIS_BACKLOGS, Origin},
};
use crate::{
    catalog::{Table, statistics::Analysis},
    encode::index_span,
    error::Result,
    interrupt::cancelled,
    names::is_temporary,
    settings::parse_bool,
    shared::{Database, records},
};

const THRESHOLD_ROWS: f64 = 50.0;
const THRESHOLD_SHARE: f64 = 0.1;
/// A gateway reports its count when it has reached one such part of the threshold.
const REPORT_PARTS: u64 = 8;
/// After an analysis the table is left alone for so many times as long as it took, up to [`NAP_MILLIS`].
const SHORT_REST_FACTOR: u64 = 90;
/// The same for any analysis, however long.
const REST_FACTOR: u64 = 9;
/// PostgreSQL's `autovacuum_naptime`.
const NAP_MILLIS: u64 = 60_000;
/// Others leave a table for so long to a gateway that has begun to analyse it.
const CLAIM_MILLIS: u64 = 600_000;
/// Tables without statistics that are looked into in one round.
const PROBES_MAX: usize = 100;
/// A round begins with no other table after so long.
const ROUND_TIME_MAX: Duration = Duration::from_secs(10);

/// A table that stays locked for so long is left for a later round.
const LOCK_PATIENCE: Duration = Duration::from_millis(500);

/// What has happened to a table since its last analysis, as far as gateways have reported it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct AnalysisBacklog {
    changed: ChangedRows,
    /// By the oracle's clock. Until then somebody is at work, or the table rests.
    not_before_millis: u64,
}

/// What one gateway remembers from round to round.
#[derive(Default)]
struct Rounds {
    /// Tables that are due, and that were resting, claimed or failing when it was their turn.
    waiting: BTreeSet<TableId>,
    /// The key spaces of the tables without statistics that were looked into.
    probed: BTreeMap<TableId, IndexId>,
    /// The last table that had a turn. The next round begins behind it.
    last: Option<TableId>,
}

/// Reads the analyses of other gateways, at once and then again and again, until this one is gone.
pub(crate) async fn keep_refreshing(database: Weak<Database>, interval: Duration) {
    while let Some(strong) = database.upgrade() {
        if let Err(error) = stored::refresh(&strong).await {
            tracing::debug!(%error, "reading the statistics of tables: trying again later");
        }
        let pause = strong.client.runtime.sleep(interval);
        drop(strong);
        pause.await;
    }
}

/// Analyses tables that have changed, one at a time, until the gateway is gone.
pub(crate) async fn keep_analyzing(database: Weak<Database>, interval: Duration) {
    let Some(runtime) = database.upgrade().map(|strong| Arc::clone(&strong.client.runtime)) else { return };
    let (mut rounds, mut took) = (Rounds::default(), Duration::ZERO);
    loop {
        // Gateways that start together spread out.
        let jitter = Duration::from_millis(runtime.random_u64() % (interval.as_millis() as u64).max(1));
        runtime.sleep(took.max(interval / 2 + jitter)).await;
        let Some(strong) = database.upgrade() else { return };
        let began = runtime.now();
        if let Err(error) = rounds.run(&strong).await {
            tracing::debug!(%error, "looking for tables to analyse: trying again later");
        }
        took = runtime.now().since(began);
    }
}

impl Rounds {
    async fn run(&mut self, database: &Database) -> Result<()> {
        let until = database.client.runtime.now() + ROUND_TIME_MAX;
        stored::refresh(database).await?;
        // Before the catalog is read: a table that has a count and is not in it was dropped.
        let counted = database.analyses.changed_rows();
        let mut txn = database.client.begin();
        let catalog = database.catalog.snapshot(&mut txn).await?;
        txn.rollback().await;
        let tables = catalog.relations_everywhere().filter(|relation| !is_temporary(&relation.schema));
        let tables = tables.filter_map(|relation| Some((relation.id, relation.table().filter(|it| is_enabled(it))?)));
        let tables: BTreeMap<TableId, &Table> = tables.collect();
        counted
            .keys()
            .filter(|id| !tables.contains_key(id))
            .for_each(|id| _ = database.analyses.take_changed_rows(*id));
        self.waiting.retain(|id| tables.contains_key(id));
        self.probed.retain(|id, _| tables.contains_key(id));
        self.probe(database, &tables).await?;

        let counted = database.analyses.changed_rows();
        let mut turns: Vec<TableId> = tables.keys().copied().collect();
        turns.retain(|id| counted.contains_key(id) || self.waiting.contains(id));
        let passed = turns.partition_point(|id| Some(*id) <= self.last);
        turns.rotate_left(passed);
        for id in turns {
            let threshold = threshold(tables[&id], current(database, id, tables[&id]).as_deref());
            if counted.get(&id).is_some_and(|changed| changed.rows > threshold / REPORT_PARTS)
                || self.waiting.contains(&id)
            {
                self.last = Some(id);
                if let Err(error) = self.take_turn(database, id, tables[&id]).await {
                    tracing::debug!(%error, table = id.0, "analysing a table: trying again later");
                }
            }
            if database.client.runtime.now() >= until {
                break;
            }
        }
        Ok(())
    }

    /// Finds tables without statistics whose rows nobody has counted: they were restored, copied or written before a restart.
    async fn probe(&mut self, database: &Database, tables: &BTreeMap<TableId, &Table>) -> Result<()> {
        let is_unknown = |id: &TableId, table: &Table| {
            self.probed.get(id) != Some(&table.primary().id) && current(database, *id, table).is_none()
        };
        let unknown: Vec<_> = tables.iter().filter(|(id, table)| is_unknown(id, table)).take(PROBES_MAX).collect();
        for (id, table) in unknown {
            // Also if it fails: one table that cannot be read must not hold up the others for ever.
            self.probed.insert(*id, table.primary().id);
            let enough = threshold(table, None).saturating_add(1);
            let mut txn = database.client.begin();
            txn.set_lock_timeout(Some(LOCK_PATIENCE));
            let page = scan_in_passing(&mut txn, index_span(*id, table.primary().id), enough).await?;
            txn.rollback().await;
            if page.rows.len() as u64 >= enough || page.resume.is_some() {
                // Any analysis that comes first is good enough.
                database.analyses.add_changed_rows(*id, ChangedRows { rows: enough, last: Timestamp::ZERO });
            }
        }
        Ok(())
    }

    /// Reports this gateway's count of a table, and analyses the table if it is due and free.
    async fn take_turn(&mut self, database: &Database, id: TableId, table: &Table) -> Result<()> {
        let (key, runtime) = (ANALYSIS_BACKLOGS.key(&id.0), &database.client.runtime);
        let previous = database.analyses.get(id);
        let current = previous.clone().filter(|analysis| analysis.describes(table));
        let threshold = threshold(table, current.as_deref());
        let counted = database.analyses.take_changed_rows(id).unseen_by(current.as_deref());
        self.waiting.insert(id);
        let report = records::update(database, key.clone(), |backlog: &mut Option<AnalysisBacklog>, now| {
            let backlog = backlog.get_or_insert_default();
            backlog.changed = backlog.changed.unseen_by(current.as_deref());
            backlog.changed.add(counted);
            let is_claimed = backlog.changed.rows > threshold && backlog.not_before_millis <= now.millis();
            if is_claimed {
                backlog.not_before_millis = now.millis() + CLAIM_MILLIS;
            }
            Ok((backlog.changed.rows, is_claimed))
        });
        let (changed_rows, is_claimed) =
            report.await.inspect_err(|_| database.analyses.add_changed_rows(id, counted))?;
        if is_claimed {
            let began = runtime.now();
            let outcome = analyze_and_save(database, id, previous).await;
            let rest_millis = rest_millis(runtime.now().since(began));
            let seen_rows = if outcome.is_ok() { changed_rows } else { 0 };
            let release = records::update(database, key, |backlog: &mut Option<AnalysisBacklog>, now| {
                if let Some(backlog) = backlog {
                    backlog.changed.rows = backlog.changed.rows.saturating_sub(seen_rows);
                    backlog.not_before_millis = now.millis() + rest_millis;
                }
                Ok(())
            });
            release.await.and(outcome)?;
        }
        if is_claimed || changed_rows <= threshold {
            self.waiting.remove(&id);
        }
        Ok(())
    }
}

async fn analyze_and_save(database: &Database, id: TableId, previous: Option<Arc<Analysis>>) -> Result<()> {
    let mut txn = database.client.begin_with(Isolation::RepeatableRead);
    txn.set_lock_timeout(Some(LOCK_PATIENCE));
    let catalog = database.catalog.snapshot(&mut txn).await?;
    let Some(relation) = catalog.relations_everywhere().find(|relation| relation.id == id).cloned() else {
        txn.rollback().await;
        return stored::remove(database, &[id]).await;
    };
    let after = number_of(previous.as_deref());
    let request = Request { relation: &relation, columns: &[], target: TARGET_DEFAULT, is_automatic: true, previous };
    let analysis = analyze(database, &mut txn, &request).await;
    txn.rollback().await;
    stored::save(database, &[(id, &analysis?)], Origin::Automatic { after }).await
}

/// Waits as long as the last page `took`. Fails if the table was analysed by somebody else meanwhile.
pub(super) async fn pause(database: &Database, request: &Request<'_>, took: Duration) -> Result<()> {
    database.client.runtime.sleep(took).await;
    match number_of(database.analyses.get(request.relation.id).as_deref()) == number_of(request.previous.as_deref()) {
        true => Ok(()),
        false => Err(cancelled("another analysis of the table")),
    }
}

fn number_of(analysis: Option<&Analysis>) -> u64 {
    analysis.map_or(0, |analysis| analysis.summary.number)
}

fn current(database: &Database, id: TableId, table: &Table) -> Option<Arc<Analysis>> {
    database.analyses.get(id).filter(|analysis| analysis.describes(table))
}

fn is_enabled(table: &Table) -> bool {
    table.details.options.get("autovacuum_enabled").and_then(parse_bool).unwrap_or(true)
        && table.details.materialized.as_ref().is_none_or(|view| view.is_populated)
}

/// Returns how many rows may change without an analysis.
fn threshold(table: &Table, analysis: Option<&Analysis>) -> u64 {
    let option = |name| table.details.options.get(name).and_then(|text| text.parse::<f64>().ok());
    let share = option("autovacuum_analyze_scale_factor").unwrap_or(THRESHOLD_SHARE);
    let rows = analysis.map_or(0, |analysis| analysis.summary.rows);
    (option("autovacuum_analyze_threshold").unwrap_or(THRESHOLD_ROWS) + share * rows as f64) as u64
}

/// Returns for how long a table is left alone after an analysis that `took` so long.
fn rest_millis(took: Duration) -> u64 {
    let millis = took.as_millis() as u64;
    (millis * REST_FACTOR).max(NAP_MILLIS.min(millis * SHORT_REST_FACTOR))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn analyses_take_about_a_hundredth_of_the_time_and_never_more_than_a_tenth() {
        let rests = [100, 2_000, 20_000].map(|millis| rest_millis(Duration::from_millis(millis)));
        assert_eq!(rests, [9_000, 60_000, 180_000]);
    }
}
