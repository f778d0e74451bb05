//! Common table expressions, and their recursion. The rows of an expression are kept in the state of the statement under its
//! id, where those who read it find them; during a recursion those are the rows of the round before.

use std::sync::Arc;

use async_trait::async_trait;

use super::{
    Run,
    memory::Reservation,
    mismatch,
    operator::{Batch, Input, Operator},
    seen::Seen,
    spool::{Shared, SharedReader, Spool},
};
use crate::{error::Result, plan::Plan, types::Row};

/// Evaluates the definition once, before anything reads it.
#[derive(Default)]
pub(crate) struct Cte {
    /// Since the definition was evaluated: how it scans depends on what that has changed.
    input: Option<Box<Input>>,
}

#[async_trait]
impl Operator for Cte {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Cte { id, definition, input, .. } = plan else { return Err(mismatch()) };
        // Where a plan is run again for a row that has changed (`recheck`), nothing is written or locked once more.
        let is_done = || !run.state.pins.is_empty() && run.state.ctes.contains_key(id) && acts(definition);
        if self.input.is_none() && !is_done() {
            if let Plan::Change(change) = &**definition
                && input.reads(change.target().relation.id)
            {
                let memory = run.reservation();
                run.state.earlier.watch(change.target().relation.id, memory);
            }
            let mut rows = Spool::new(run.reservation());
            let mut operator = run.build(definition);
            while let Some(row) = operator.row(definition, run).await? {
                rows.push(row).await?;
            }
            let rows = rows.share().await?;
            run.state.ctes.insert(*id, rows);
        }
        self.input.get_or_insert_with(|| run.build(input)).batch(input, run).await
    }
}

/// Whether a plan writes or locks rows.
fn acts(plan: &Plan) -> bool {
    plan.any(&|node| matches!(node, Plan::Change(_) | Plan::Lock { .. }))
}

#[derive(Default)]
pub(crate) struct CteScan {
    rows: Option<SharedReader<Row>>,
}

#[async_trait]
impl Operator for CteScan {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::CteScan { id, .. } = plan else { return Err(mismatch()) };
        let rows = match &mut self.rows {
            Some(rows) => rows,
            None => {
                let kept = run.state.ctes.get(id).ok_or_else(mismatch)?;
                self.rows.insert(SharedReader::new(kept))
            }
        };
        rows.batch(run).await
    }
}

pub(crate) struct Recursive {
    /// The rows of the last round, which the next one reads.
    working: Option<Arc<Shared<Row>>>,
    /// Puts them out.
    output: Option<SharedReader<Row>>,
    /// Without ALL: the rows of all rounds.
    seen: Seen,
}

impl Recursive {
    pub fn new(memory: Reservation) -> Recursive {
        Recursive { working: None, output: None, seen: Seen::new(memory) }
    }

    /// The rows of a round that are new.
    async fn round(&mut self, plan: &Plan, distinct: bool, run: &mut Run<'_>) -> Result<Arc<Shared<Row>>> {
        let mut rows = Spool::new(run.reservation());
        let mut operator = run.build(plan);
        while let Some(row) = operator.row(plan, run).await? {
            if !distinct || self.seen.is_new(&row)? {
                rows.push(row).await?;
            }
        }
        rows.share().await
    }
}

#[async_trait]
impl Operator for Recursive {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Recursive { id, initial, step, distinct, .. } = plan else { return Err(mismatch()) };
        loop {
            if let Some(output) = &mut self.output
                && let Some(batch) = output.batch(run).await?
            {
                return Ok(Some(batch));
            }
            let rows = match self.working.take() {
                None => self.round(initial, *distinct, run).await?,
                Some(working) if working.is_empty() => {
                    self.working = Some(working);
                    return Ok(None);
                }
                Some(working) => {
                    // A reader of the whole expression must not find the rows of a round there, nor a recursion within this one.
                    let outer = run.state.ctes.insert(*id, working);
                    let rows = self.round(step, *distinct, run).await;
                    match outer {
                        Some(outer) => run.state.ctes.insert(*id, outer),
                        None => run.state.ctes.remove(id),
                    };
                    rows?
                }
            };
            self.output = Some(SharedReader::new(&rows));
            self.working = Some(rows);
        }
    }
}
