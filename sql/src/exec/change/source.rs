//! The rows that a change works on, a portion at a time.
//!
//! A statement must not see what it writes, be it still buffered or written early: it reads what was there when it began. So its source is
//! read to the end first, into a spool. It is read while rows are written only where the plan shows that this makes no difference:
//!
//! | | |
//! |---|---|
//! | any | the table has no triggers: they may write anywhere |
//! | INSERT | the source does not read the table; or, triggers or not, it has read all that it reads when it gives its first row |
//! | UPDATE, DELETE | the source is one scan of the table, in the order of an index, and the change puts nothing into that index but where the scan has been |

use base::TableId;
use bytes::Bytes;
use txn::Isolation;

use crate::{
    error::Result,
    exec::{
        Run, mismatch,
        operator::{Batch, Input},
        seen::Firsts,
        spool::{Spool, Spooled},
    },
    expr::Expr,
    plan::{Insert, Plan, Scan, Target},
    types::{Row, Value, row_bytes},
};

/// Rows that are locked or claimed by one request, and written before the next ones are.
pub(super) const PORTION_ROWS: usize = 1000;
const PORTION_BYTES: usize = 1 << 20;

pub(super) enum Source<'p> {
    Plan(Box<Input>, &'p Plan),
    Spooled(Spooled<Row>),
}

impl<'p> Source<'p> {
    pub async fn of_insert(insert: &'p Insert, run: &mut Run<'_>) -> Result<Source<'p>> {
        let plan = &insert.source;
        if reads_ahead(plan) || insert.target.triggers.is_empty() && !touches(plan, insert.target.relation.id) {
            return Ok(Source::Plan(run.build(plan), plan));
        }
        Source::spooled(plan, run).await
    }

    /// All rows of a plan, read before the first is handed out.
    pub async fn spooled(plan: &'p Plan, run: &mut Run<'_>) -> Result<Source<'p>> {
        let (mut input, mut rows) = (run.build(plan), Spool::new(run.reservation()));
        while let Some(row) = input.row(plan, run).await? {
            rows.push(row).await?;
        }
        Ok(Source::Spooled(rows.finish().await?))
    }

    /// The rows of UPDATE (with the columns that it sets) or DELETE, each once however often a join brings it.
    pub async fn of_change(
        plan: &'p Plan,
        target: &Target,
        assigned: &[(usize, Expr)],
        run: &mut Run<'_>,
    ) -> Result<Source<'p>> {
        let mut input = run.build(plan);
        let calls = assigned.iter().any(|(_, expr)| expr.calls_routine());
        let writes_elsewhere = calls || !target.triggers.is_empty();
        if !writes_elsewhere && scan_of(plan).is_some_and(|scan| stays_behind(scan, assigned, run.txn.isolation())) {
            return Ok(Source::Plan(input, plan));
        }
        let mut rows = Spool::new(run.reservation());
        let mut firsts = Firsts::new(run.reservation());
        while let Some(row) = input.row(plan, run).await? {
            let key = vec![Value::Bytea(key_of(&row, target)?)];
            if let Some(row) = firsts.pass(Some(key), row).await? {
                rows.push(row).await?;
            }
        }
        while let Some(row) = firsts.rest(run).await? {
            rows.push(row).await?;
        }
        Ok(Source::Spooled(rows.finish().await?))
    }

    /// The next rows for `target`, at least one. A function that looks at that table is to see the rows before its own.
    pub async fn portion(&mut self, target: &Target, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let mut portion = Batch { rows: Vec::new(), memory: run.reservation() };
        while portion.rows.len() < PORTION_ROWS && portion.memory.bytes() < PORTION_BYTES {
            let calls = run.state.calls;
            let row = match self {
                Source::Plan(input, plan) => input.row(plan, run).await?,
                Source::Spooled(rows) => {
                    run.step().await?;
                    rows.next().await?
                }
            };
            let Some(row) = row else { break };
            portion.memory.add_bytes(row_bytes(&row))?;
            portion.rows.push(row);
            if run.is_read_since(calls, target.relation.id) {
                break;
            }
        }
        Ok((!portion.rows.is_empty()).then_some(portion))
    }
}

/// The key of a row of UPDATE or DELETE, which stands behind the columns of the table.
pub(super) fn key_of(row: &Row, target: &Target) -> Result<Bytes> {
    match row.get(target.relation.columns().len()) {
        Some(Value::Bytea(key)) => Ok(key.clone()),
        _ => Err(mismatch()),
    }
}

/// Whether a plan reads a table, or changes anything.
fn touches(plan: &Plan, table: TableId) -> bool {
    plan.reads(table) || plan.any(&|node| matches!(node, Plan::Change(_)))
}

/// Whether a plan reads nothing after it has given its first row.
fn reads_ahead(plan: &Plan) -> bool {
    match plan {
        Plan::Values { .. } | Plan::CteScan { .. } | Plan::Sort { .. } | Plan::Aggregate { .. } => true,
        Plan::Project { input, .. }
        | Plan::Filter { input, .. }
        | Plan::Limit { input, .. }
        | Plan::Sequence { input, .. }
        | Plan::ProjectSet { input, .. }
        | Plan::Cte { input, .. } => reads_ahead(input),
        _ => false,
    }
}

/// The scan that all of a plan's rows come from, one for each of its own, if nothing else is read.
pub(super) fn scan_of(plan: &Plan) -> Option<&Scan> {
    match plan {
        Plan::Scan(scan) => Some(scan),
        Plan::Filter { input, .. } | Plan::Project { input, .. } => scan_of(input),
        _ => None,
    }
}

/// Whether a scan cannot meet what is written of the rows that it has given.
fn stays_behind(scan: &Scan, assigned: &[(usize, Expr)], isolation: Isolation) -> bool {
    // By key all rows are read at once.
    if scan.is_point() {
        return true;
    }
    let layout = &scan.layouts[scan.index];
    if scan.index == 0 {
        return layout.columns().iter().all(|column| assigned.iter().all(|(slot, _)| *slot != column.slot));
    }
    // A row that somebody has changed meanwhile may have taken over the entry of another one, ahead of the scan.
    let moves = isolation == Isolation::ReadCommitted && layout.is_unique();
    !moves && assigned.iter().all(|(slot, _)| !layout.provides(*slot))
}
