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
//!
//! A VOLATILE function in the source is to see what was done for the rows before its own. So spooling ends as soon as one may look at the
//! table, and the rest is read row by row through a view that hides the statement's writes ([`txn::View`]).

use base::TableId;
use bytes::Bytes;
use txn::{Isolation, View};

use crate::{
    encode::table_span,
    error::Result,
    exec::{
        Run, mismatch,
        operator::{Batch, Input},
        seen::Firsts,
        spool::{Spool, Spooled},
    },
    expr::Expr,
    plan::{Insert, Plan, Scan, Target, Tree},
    types::{Row, Value, row_bytes},
    vector::Chunk,
};

/// Rows that are locked or claimed by one request, and written before the next ones are.
pub(super) const PORTION_ROWS: usize = 1000;
const PORTION_BYTES: usize = 1 << 20;

pub(super) enum Source<'p> {
    Plan(Box<Input>, &'p Plan),
    Spooled(Spooled<Row>),
    /// The rows that were spooled, and then the others.
    Interleaved(Spooled<Row>, Box<Reader<'p>>),
}

/// Takes the rows of a plan.
pub(super) struct Reader<'p> {
    input: Box<Input>,
    plan: &'p Plan,
    /// Where each row of the table is wanted once.
    firsts: Option<Firsts>,
    is_exhausted: bool,
    /// Some of the rows that `firsts` has held back.
    late: std::vec::IntoIter<Row>,
    /// Where the rows may be written while it reads on.
    view: Option<View>,
}

impl Reader<'_> {
    async fn next(&mut self, target: &Target, run: &mut Run<'_>) -> Result<Option<Row>> {
        while !self.is_exhausted {
            let outer = run.txn.read_through(self.view.clone());
            let row = self.input.row(self.plan, run).await;
            run.txn.read_through(outer);
            match (row?, &mut self.firsts) {
                (None, _) => self.is_exhausted = true,
                (Some(row), None) => return Ok(Some(row)),
                (Some(row), Some(firsts)) => {
                    let key = Chunk::from_rows([[Value::Bytea(key_of(&row, target)?)]]);
                    if !firsts.pass(&key, || Chunk::from_rows([row.clone()]), run).await?.is_empty() {
                        return Ok(Some(row));
                    }
                }
            }
        }
        if let Some(firsts) = self.firsts.as_mut().filter(|_| self.late.len() == 0) {
            self.late = firsts.rest(run).await?.unwrap_or_default().rows.into_rows().into_iter();
        }
        run.step().await.map(|()| self.late.next())
    }
}

/// Opens a view that hides what is written from now on. `None` where changes behind WITH have their own way to (`earlier`).
pub(super) fn open_view(plan: &Plan, run: &mut Run<'_>) -> Option<View> {
    let is_alone = run.state.postponed.is_empty() && !plan.any(&|node| matches!(node, Plan::Change(_)));
    is_alone.then(|| run.txn.open_view())
}

impl<'p> Source<'p> {
    pub async fn of_insert(insert: &'p Insert, run: &mut Run<'_>) -> Result<Source<'p>> {
        let plan = &insert.source;
        if reads_ahead(plan) || insert.target.triggers.is_empty() && !touches(plan, insert.target.relation.id) {
            run.foresee(plan, insert.target.relation.id);
            return Ok(Source::Plan(run.build(plan), plan));
        }
        Source::spooled(plan, &insert.target, None, run).await
    }

    /// The rows of a plan, read before the first is handed out. With `firsts`, each row of the target comes once.
    pub async fn spooled(
        plan: &'p Plan,
        target: &Target,
        firsts: Option<Firsts>,
        run: &mut Run<'_>,
    ) -> Result<Source<'p>> {
        run.foresee(plan, target.relation.id);
        let has_calls = run.routines.is_some() && plan.calls_volatile_routine();
        let view = if has_calls { open_view(plan, run) } else { None };
        let mut reader =
            Reader { input: run.build(plan), plan, firsts, is_exhausted: false, late: Default::default(), view };
        let (mut rows, calls, table) = (Spool::new(run.reservation()), run.state.calls, target.relation.id);
        while let Some(row) = reader.next(target, run).await? {
            rows.push(row).await?;
            if run.is_looked_at(calls, table) && reader.view.as_ref().is_some_and(|view| view.watch(table_span(table)))
            {
                return Ok(Source::Interleaved(rows.finish().await?, Box::new(reader)));
            }
        }
        Ok(Source::Spooled(rows.finish().await?))
    }

    /// Returns the view through which the plan is read, if rows are written meanwhile.
    pub fn view(&self) -> Option<View> {
        if let Source::Interleaved(_, reader) = self { reader.view.clone() } else { None }
    }

    /// The rows of UPDATE (with the columns that it sets) or DELETE, each once however often a join brings it.
    pub async fn of_change(
        plan: &'p Plan,
        target: &Target,
        assigned: &[(usize, Expr)],
        run: &mut Run<'_>,
    ) -> Result<Source<'p>> {
        let calls = assigned.iter().any(|(_, expr)| expr.calls_routine());
        let writes_elsewhere = calls || !target.triggers.is_empty();
        if !writes_elsewhere && scan_of(plan).is_some_and(|scan| stays_behind(scan, assigned, run.txn.isolation())) {
            return Ok(Source::Plan(run.build(plan), plan));
        }
        Source::spooled(plan, target, Some(Firsts::new(run.reservation())), run).await
    }

    /// The next rows for `target`, at least one. A function that looks at that table is to see the rows before its own.
    pub async fn portion(&mut self, target: &Target, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let mut portion = Batch { rows: Vec::new(), memory: run.reservation() };
        while portion.rows.len() < PORTION_ROWS && portion.memory.bytes() < PORTION_BYTES {
            let calls = run.state.calls;
            let row = match self {
                Source::Plan(input, plan) => input.row(plan, run).await?,
                Source::Interleaved(rows, reader) if rows.is_empty() => reader.next(target, run).await?,
                Source::Spooled(rows) | Source::Interleaved(rows, _) => {
                    run.step().await?;
                    rows.next().await?
                }
            };
            let Some(row) = row else { break };
            portion.memory.add_bytes(row_bytes(&row))?;
            portion.rows.push(row);
            let is_reading_on = matches!(self, Source::Interleaved(rows, _) if rows.is_empty());
            if is_reading_on || run.is_looked_at(calls, target.relation.id) {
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
        Plan::Values { .. } | Plan::CteScan { .. } | Plan::Sort { .. } => true,
        Plan::Aggregate { .. } => !plan.is_sorted_aggregate(),
        Plan::Project { input, .. }
        | Plan::Filter { input, .. }
        | Plan::Limit { input, .. }
        | Plan::Sequence { input, .. }
        | Plan::ProjectSet { input, .. }
        | Plan::Cte { input, is_lazy: false, .. } => reads_ahead(input),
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
