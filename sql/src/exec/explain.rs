//! EXPLAIN, and EXPLAIN ANALYZE with what each node took and what the transaction counted.

use super::{Run, basic::some, change, measure::Measuring};
use crate::{
    error::Result,
    optimize,
    plan::{ExplainOptions, Statement, display, figures::NodeKey},
    types::{Row, Value, json::parse_json},
};

#[derive(Default)]
pub(crate) struct Running {
    done: bool,
}

impl Running {
    pub async fn next(
        &mut self,
        statement: &Statement,
        options: ExplainOptions,
        run: &mut Run<'_>,
    ) -> Result<Option<Vec<Row>>> {
        if self.done {
            return Ok(None);
        }
        self.done = true;
        let report = match options.analyze {
            true => analyze(statement, options, run).await?,
            false => display::report(statement, None, Some((optimize::expected, options))),
        };
        let named = |text| run.eval.format().with_type_names(text);
        if options.is_json {
            return Ok(Some(vec![vec![parse_json(&report.json(&named))?]]));
        }
        Ok(some(report.lines().into_iter().map(|line| vec![Value::text(named(line))]).collect()))
    }
}

/// Runs the statement and tells what it took. Its changes are made, as in PostgreSQL.
async fn analyze(statement: &Statement, options: ExplainOptions, run: &mut Run<'_>) -> Result<display::Report> {
    let before = run.txn.stats();
    let started = run.eval.runtime.as_ref().map(|runtime| runtime.now());
    run.state.measuring = Some(Measuring::new(run.eval.runtime.clone(), options.timing));
    run.txn.begin_trace(crate::pushdown::pushed_rows);
    let outcome = execute(statement, run).await;
    run.txn.end_trace();
    let figures = run.state.measuring.take().map(Measuring::finish).unwrap_or_default();
    let rows = outcome?;
    let after = run.txn.stats();
    let mut report = display::report(statement, Some(figures), Some((optimize::expected, options)));
    report.counts.extend([
        ("Rows", rows),
        ("Rows Scanned", run.state.scanned),
        ("Round Trips", after.round_trips - before.round_trips),
        ("Range Requests", after.range_requests - before.range_requests),
        ("Oracle Requests", after.stamps - before.stamps),
    ]);
    for (name, count) in [
        ("Consensus Rounds", after.consensus_rounds - before.consensus_rounds),
        ("Refreshes", after.refreshes - before.refreshes),
        ("Lock Waits", after.lock_waits - before.lock_waits),
    ] {
        if count > 0 {
            report.counts.push((name, count));
        }
    }
    if let (true, Some(started), Some(runtime)) = (options.summary, started, run.eval.runtime.as_ref()) {
        let elapsed = runtime.now().since(started);
        report.execution_ms = Some(elapsed.as_secs_f64() * 1000.0);
    }
    Ok(report)
}

/// The rows that it brought or changed.
async fn execute(statement: &Statement, run: &mut Run<'_>) -> Result<u64> {
    match statement {
        Statement::Query(plan) => {
            let (mut operator, mut rows) = (run.build(plan), 0);
            while let Some(batch) = operator.batch(plan, run).await? {
                rows += batch.rows.len() as u64;
            }
            change::conclude_postponed(run).await?;
            Ok(rows)
        }
        Statement::Change(change) => {
            let mut running = change::Running::default();
            let (mut more, mut first) = (true, true);
            while more {
                let stage = run.enter(NodeKey::from(&**change));
                let batch = running.next(change, run).await;
                let returned = batch.as_ref().ok().and_then(Option::as_ref).map_or(0, |batch| batch.rows.len());
                run.leave(stage, returned as u64, first);
                (more, first) = (batch?.is_some(), false);
            }
            Ok(running.affected())
        }
        Statement::Explain { .. } => Ok(0),
    }
}
