//! INSERT, UPDATE and DELETE. A change runs to its end at the first call: rows are read, checked and written a portion at a time, so
//! that there may be any number of them. Then constraints are checked that are about all of them, and the rows of RETURNING are
//! handed out.
//!
//! | file | decides |
//! |---|---|
//! | `source` | which rows, a portion at a time; the statement must not see what it writes |
//! | `assign` | what SET makes of a row |
//! | `row` | whether a row may be stored: NOT NULL, CHECK, and the words for it when not |
//! | `claim` | which unique keys are free, and whom to wait for |
//! | `write` | which keys a row has, the puts and deletes |
//! | `streaming` | when many rows are written without locks |
//! | `insert`, `update`, `merge` | one statement; DELETE is in `update` |
//! | `point` | a change of one row that needs little of the rest |
//! | `foreign`, `unique` | foreign keys and deferrable unique keys, when all rows are written |
//! | `deferred` | what of that waits until the transaction ends |
//! | `trigger` | what else is to be done with a row, before and after |

mod assign;
mod claim;
pub mod deferred;
pub mod exclusion;
mod foreign;
mod insert;
mod merge;
pub(super) mod point;
pub(super) mod reference;
mod row;
mod source;
mod streaming;
mod trigger;
mod unique;
mod update;
mod view;
mod write;

use std::sync::Arc;

use async_trait::async_trait;

pub use self::insert::Inserter;
use self::{foreign::Pending, streaming::Streaming, trigger::Triggering};
use super::{
    Run, mismatch,
    operator::{Batch, Operator},
    spool::{Spool, Spooled},
};
use crate::{
    error::Result,
    exec::apply::map_row,
    plan::{Change, Plan, Returning, Target, Targets},
    types::{Row, Value},
};

/// A change that runs or has run.
#[derive(Default)]
pub(crate) struct Running {
    affected: u64,
    returned: Option<Spooled<Row>>,
    /// It stands behind WITH: other parts of the statement follow.
    is_part: bool,
}

/// The constraints and the triggers AFTER of a change that is a part of its statement. They wait for the other parts.
pub(crate) struct Postponed(Pending, Arc<Targets>);

pub(super) async fn conclude_postponed(run: &mut Run<'_>) -> Result<()> {
    for Postponed(mut pending, targets) in std::mem::take(&mut run.state.postponed) {
        pending.check(&targets, run).await?;
    }
    Ok(())
}

/// What a change has brought so far.
struct Outcome {
    target: Arc<Target>,
    affected: u64,
    /// The rows of RETURNING. Nobody sees them before the change is complete.
    returned: Spool<Row>,
    pending: Pending,
    streaming: Streaming,
}

impl Running {
    pub fn affected(&self) -> u64 {
        self.affected
    }

    pub async fn next(&mut self, change: &Change, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let returned = match &mut self.returned {
            Some(returned) => returned,
            None => {
                let mut outcome = Outcome::begin(change, run).await?;
                if self.is_part
                    && let Some(journal) = run.state.earlier.journal(change.target().relation.id)
                {
                    (outcome.pending.journal, outcome.streaming) = (Some(journal), Streaming::Never);
                }
                run.foresee_own_calls(change);
                match change {
                    _ if change.target().is_view() => Box::pin(view::change(change, &mut outcome, run)).await?,
                    Change::Insert(insert) => insert::insert(change, insert, &mut outcome, run).await?,
                    Change::Update(update) => update::update(change, update, &mut outcome, run).await?,
                    Change::Delete(delete) => update::delete(change, delete, &mut outcome, run).await?,
                    Change::Merge(merge) => Box::pin(merge::merge(change, merge, &mut outcome, run)).await?,
                }
                if let (Change::Update(update), 0) = (change, outcome.affected) {
                    assign::check_given_values(&update.assignments, run.eval)?;
                }
                if self.is_part {
                    outcome.streaming.finish(change.target(), run).await?;
                    if let Some(journal) = outcome.pending.journal.take() {
                        journal.publish(change.target(), run).await?;
                    }
                    run.state.postponed.push(Postponed(outcome.pending, Arc::clone(change.targets())));
                } else {
                    outcome.conclude(change, run).await?;
                }
                self.affected = outcome.affected;
                self.returned.insert(outcome.returned.finish().await?)
            }
        };
        returned.batch(run).await
    }
}

impl Outcome {
    /// Fires the triggers BEFORE the statement.
    async fn begin(change: &Change, run: &mut Run<'_>) -> Result<Outcome> {
        let triggering = Triggering::of_change(change);
        triggering.before(run).await?;
        let pending = Pending::new(triggering, run);
        Ok(Outcome {
            target: Arc::clone(change.target()),
            affected: 0,
            returned: Spool::new(run.reservation()),
            pending,
            streaming: Streaming::default(),
        })
    }

    /// Does what follows the last row: constraints, and the triggers AFTER.
    async fn conclude(&mut self, change: &Change, run: &mut Run<'_>) -> Result<()> {
        self.streaming.finish(change.target(), run).await?;
        if !run.state.postponed.is_empty() {
            Box::pin(conclude_postponed(run)).await?;
        }
        self.pending.check(change.targets(), run).await
    }

    /// A row has been written or removed. `row`: as RETURNING sees it.
    async fn count(&mut self, returning: Option<&Returning>, row: &Row, run: &mut Run<'_>) -> Result<()> {
        self.affected += 1;
        let Some(Returning { expressions, subplan, checked }) = returning else { return Ok(()) };
        let values = run.values(expressions, row).await?;
        let mut values = map_row(subplan.as_ref(), values, run).await?;
        let is_shown = values.split_off(values.len() - checked.len());
        if let Some(at) = is_shown.iter().position(|is_shown| !matches!(is_shown, Value::Bool(true))) {
            return Err(row::outside_view(&self.target, &checked[at], row, run.eval));
        }
        if values.is_empty() { Ok(()) } else { self.returned.push(values).await }
    }
}

/// A change within a query (`WITH x AS (INSERT … RETURNING …)`).
pub(crate) struct ChangeOperator(Running);

impl ChangeOperator {
    pub fn new() -> ChangeOperator {
        ChangeOperator(Running { is_part: true, ..Running::default() })
    }
}

#[async_trait]
impl Operator for ChangeOperator {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Change(change) = plan else { return Err(mismatch()) };
        self.0.next(change, run).await
    }
}
