//! Runs plans. An operator is a state machine that gives batches of rows, or of columns (`crate::vector`); it owns neither plan nor transaction: both come
//! with each call, so that a portal can be left half run and a plan can be shared by many executions.
//!
//! Two promises hold for every operator, by the way in which rows go from one to the next (`operator`): a statement gives way
//! after about a millisecond (`pace`), and what it keeps in memory is counted until it is gone (`memory`).
//!
//! Reading order: `operator` (the trait, rows on their way, from plan to operators), `pace`, `memory`, `spill`, `parted` and `spool` (what is too
//! much for memory), `scan`, `piped`, `hashed` and `lookup` (rows from the cluster), `rows` (what is known of a table's keys and values), `recheck` (locked
//! rows that are newer), `earlier` (rows before a change behind WITH), `basic`, `project_set`, `join` and `parts`, `merge_join`, `apply`, `aggregate` and `arguments`, `sorting`, `key_sort`, `sorter` and
//! `sort`, `seen` and `set`, `cte`, `recursive`, `window`, `partition` and `frame`, then `change`; `explain` and `measure` tell about the others.

mod aggregate;
mod apply;
mod arguments;
mod basic;
pub(crate) mod bulk;
pub mod change;
mod cte;
mod earlier;
mod explain;
mod frame;
mod hashed;
mod indexed;
mod join;
mod key_sort;
mod lock;
mod lookup;
mod measure;
mod memory;
mod merge_join;
mod narrowing;
mod operator;
pub(crate) mod pace;
mod parted;
mod partition;
mod parts;
mod piped;
mod point;
mod project_set;
mod recheck;
mod recursive;
pub mod routine;
mod rows;
mod scan;
mod search;
mod seen;
mod sequence;
mod set;
mod settled;
mod shortcut;
mod sliding;
mod sort;
mod sorter;
mod sorting;
mod spill;
mod spool;
mod window;

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use async_trait::async_trait;
use base::TableId;
use txn::Txn;

use self::{
    operator::{Batch, Input},
    pace::Pace,
    routine::Routines,
};
use crate::{
    catalog::Relation,
    error::{Result, SqlError},
    expr::{EvalContext, advisory::Advisory, slots::SlotFunction},
    interrupt,
    plan::{Plan, Statement, size::Size},
    types::{Row, Value},
    vector::{BATCH_BYTES, BATCH_ROWS},
};

pub(crate) use self::{
    change::point::OptimisticChange,
    indexed::IndexedRows,
    memory::Reservation,
    point::{Answer, Getter, Point, PointRead},
    sorter::{Sorted, Sorter},
    spill::{FileBudget, Item},
    spool::Spool,
};
pub use self::{
    change::{Inserter, deferred::Deferral, reference::verify_references},
    memory::MemoryPool,
    spill::{DiskQuota, Workspace},
};

/// What a running statement works with.
pub struct Context<'a> {
    pub txn: &'a mut Txn,
    /// Parameters, clock and session as expressions see them.
    pub eval: EvalContext,
    /// Set from outside to stop the statement (57014).
    pub cancel: &'a AtomicBool,
    pub system: &'a dyn SystemRows,
    pub sequences: &'a dyn Sequences,
    /// What all statements of the gateway hold in memory.
    pub memory: &'a Arc<MemoryPool>,
    /// Limit for what one statement holds in memory (53200).
    pub memory_bytes_max: usize,
    /// Where it goes on before that.
    pub workspace: &'a Workspace,
    /// What runs functions and triggers of users; `None`: nothing here may call any.
    pub routines: Option<&'a mut dyn Routines>,
    /// What constraints put off until the transaction ends.
    pub deferral: &'a Deferral,
    /// A table that no other transaction can see, and whose key spaces are ready to be loaded (`ddl::backfill::prepare_bulk`).
    pub unseen: Option<TableId>,
}

impl Context<'_> {
    /// The state of a statement that begins.
    fn begin(&self) -> StatementState {
        StatementState {
            ctes: BTreeMap::new(),
            memory: Reservation::in_workspace(self.memory, self.memory_bytes_max, self.workspace.clone()),
            pace: Pace::default(),
            pins: recheck::Pins::new(),
            scanned: 0,
            measuring: None,
            calls: 0,
            foreseen: Default::default(),
            draws_singly: false,
            calls_in_turn: false,
            is_limited: false,
            earlier: earlier::Earlier::default(),
            hashes: hashed::Hashes::default(),
            postponed: Vec::new(),
            written: Written { before: self.txn.buffered_bytes(), memory: Reservation::new(self.memory, 0) },
        }
    }

    /// A call of a statement that begins with its first one.
    fn begun<'r>(&'r mut self, state: &'r mut Option<StatementState>) -> Run<'r> {
        let state = state.get_or_insert_with(|| self.begin());
        self.run(state)
    }

    fn run<'r>(&'r mut self, state: &'r mut StatementState) -> Run<'r> {
        Run {
            txn: &mut *self.txn,
            eval: &mut self.eval,
            cancel: self.cancel,
            system: self.system,
            sequences: self.sequences,
            routines: match &mut self.routines {
                Some(routines) => Some(&mut **routines),
                None => None,
            },
            deferral: self.deferral,
            unseen: self.unseen,
            state,
        }
    }
}

/// Rows of the system views.
#[async_trait]
pub trait SystemRows: Send + Sync {
    /// All rows of a system view, one value a column of `relation`.
    async fn rows(&self, relation: &Relation, txn: &mut Txn, eval: &EvalContext) -> Result<Vec<Row>>;
}

/// What the executor needs of sequences; they live outside the transaction of the statement.
#[async_trait]
pub trait Sequences: Send + Sync {
    async fn next_value(&self, sequence: TableId, txn: &mut Txn) -> Result<i64>;
    async fn current_value(&self, sequence: TableId) -> Result<i64>;
    async fn set_value(&self, sequence: TableId, value: i64, is_called: bool, txn: &mut Txn) -> Result<i64>;
    async fn last_value(&self) -> Result<i64>;
    /// `txid_current`: a number that no other transaction of the cluster has.
    async fn transaction_number(&self) -> Result<i64>;
    /// Whether the open transaction has drawn that number.
    fn has_transaction_number(&self) -> bool;
    /// `pg_advisory_lock` and its kin.
    async fn advisory(&self, function: Advisory, args: &[Value], txn: &mut Txn) -> Result<Value>;
    /// `pg_drop_replication_slot` and its kin.
    async fn slot(&self, function: SlotFunction, args: &[Value]) -> Result<Value>;
    /// `pg_notify`.
    fn notify(&self, channel: &str, payload: &str) -> Result<()>;
    /// `pg_table_size` and its kin.
    async fn size(&self, size: Size, args: &[Value], txn: &mut Txn) -> Result<Value>;
    /// The first of `count` consecutive numbers that nobody else in the cluster ever gets: hidden row ids.
    async fn row_ids(&self, count: u64) -> Result<i64>;
}

/// A statement that runs. Owns its state and shares the plan; keeps nothing of the context between calls.
pub struct Cursor {
    statement: Arc<Statement>,
    /// Since the first call.
    running: Option<(StatementState, Body)>,
    affected: u64,
    /// For the rows that were handed out last.
    handed_out: Option<Reservation>,
}

enum Body {
    Query(Box<Input>),
    /// The rows of a query that has changed something: it has run to its end.
    Complete(spool::Spooled<Row>),
    Change(change::Running),
    Explain(explain::Running),
}

/// What the operators of one execution share.
pub(crate) struct StatementState {
    ctes: BTreeMap<u32, cte::Rows>,
    /// What the statement keeps until its end. Operators have reservations of their own.
    memory: Reservation,
    pace: Pace,
    /// See [`recheck`].
    pins: recheck::Pins,
    /// Rows that the leaders looked at, for EXPLAIN ANALYZE.
    scanned: u64,
    /// What each node takes, for EXPLAIN ANALYZE.
    measuring: Option<measure::Measuring>,
    written: Written,
    earlier: earlier::Earlier,
    hashes: hashed::Hashes,
    /// What the changes behind WITH have left for the end of the statement.
    postponed: Vec<change::Postponed>,
    /// Calls so far of functions and triggers of users, and others whose effects are not to run ahead ([`Run::ends_batch`]).
    calls: u64,
    /// See [`Run::foresee`].
    foreseen: std::collections::BTreeSet<TableId>,
    /// See [`sequence::asks_for_last_value`].
    draws_singly: bool,
    /// See [`routine::calls_in_turn`].
    calls_in_turn: bool,
    /// The rows that are being made are for a LIMIT, which may not ask for more.
    is_limited: bool,
}

/// What the statement adds to the transaction's buffered writes. They have a limit of their own, but count in the pool; when the
/// statement is over they are the session's to account for.
struct Written {
    before: usize,
    memory: Reservation,
}

/// The context of one call, as operators see it.
pub(crate) struct Run<'a> {
    pub txn: &'a mut Txn,
    pub eval: &'a mut EvalContext,
    pub cancel: &'a AtomicBool,
    pub system: &'a dyn SystemRows,
    pub sequences: &'a dyn Sequences,
    pub routines: Option<&'a mut dyn Routines>,
    pub deferral: &'a Deferral,
    pub unseen: Option<TableId>,
    pub state: &'a mut StatementState,
}

/// Starts a statement. The plan is shared with the cache; nothing is touched before the first `next_batch`.
pub fn start(statement: Arc<Statement>) -> Cursor {
    Cursor { statement, running: None, affected: 0, handed_out: None }
}

impl Cursor {
    /// The next rows, at most about a thousand at a time; `None` at the end. Changes are complete (buffered in the
    /// transaction, constraints checked) before their first row comes.
    pub async fn next_batch(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        self.handed_out = None;
        let (state, body) = match &mut self.running {
            Some(running) => running,
            None => {
                let mut state = context.begin();
                state.calls_in_turn = context.routines.is_some() && routine::calls_in_turn(&self.statement);
                let body = match &*self.statement {
                    Statement::Query(plan) => Body::Query(context.run(&mut state).build(plan)),
                    Statement::Change(_) => Body::Change(change::Running::default()),
                    Statement::Explain { .. } => Body::Explain(explain::Running::default()),
                };
                self.running.insert((state, body))
            }
        };
        let mut run = context.run(state);
        run.check()?;
        match (&mut *body, &*self.statement) {
            (Body::Query(_) | Body::Complete(_), Statement::Query(plan)) => {
                let Some(batch) = body.query_batch(plan, &mut run).await? else { return Ok(None) };
                self.affected += batch.rows.len() as u64;
                self.handed_out = Some(batch.memory);
                Ok(Some(batch.rows))
            }
            (Body::Change(running), Statement::Change(change)) => {
                // Boxed, as all that is large here: the future of a query stays small.
                let batch = Box::pin(running.next(change, &mut run)).await?;
                self.affected = running.affected();
                Ok(batch.map(|batch| {
                    self.handed_out = Some(batch.memory);
                    batch.rows
                }))
            }
            (Body::Explain(running), Statement::Explain { options, statement }) => {
                Box::pin(running.next(statement, *options, &mut run)).await
            }
            _ => Err(mismatch()),
        }
    }

    /// The memory of the rows that came last, for who keeps them beyond the next call.
    pub(crate) fn take_memory(&mut self) -> Option<Reservation> {
        self.handed_out.take()
    }

    /// Rows returned or changed so far: the number in the command tag.
    pub fn affected(&self) -> u64 {
        self.affected
    }
}

impl Body {
    /// The next rows of a query. Its changes are all made for its first batch; their constraints and triggers follow its last row, and
    /// must not depend on the client's asking for that.
    async fn query_batch(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        if let Body::Query(operator) = self {
            let first = operator.batch(plan, run).await?;
            if run.state.postponed.is_empty() {
                return Ok(first);
            }
            *self = Body::Complete(Box::pin(complete(first, operator, plan, run)).await?);
        }
        let Body::Complete(rows) = self else { return Err(mismatch()) };
        Box::pin(rows.batch(run)).await
    }
}

/// Runs a query that has changed something to its end, from the batch `next` on.
async fn complete(
    mut next: Option<Batch>,
    operator: &mut Input,
    plan: &Plan,
    run: &mut Run<'_>,
) -> Result<spool::Spooled<Row>> {
    let mut rows = Spool::new(run.reservation());
    while let Some(batch) = next {
        for row in batch.rows {
            rows.push(row).await?;
        }
        next = operator.batch(plan, run).await?;
    }
    change::conclude_postponed(run).await?;
    rows.finish().await
}

impl Run<'_> {
    /// Ends a cancelled statement. [`Run::step`] does so, and gives way.
    pub fn check(&self) -> Result<()> {
        if self.cancel.load(Ordering::Acquire) {
            return Err(interrupt::cancelled("user request"));
        }
        Ok(())
    }
}

/// An operator met another node than the one it was made for: a defect.
pub(crate) fn mismatch() -> SqlError {
    SqlError::internal("an operator does not fit its plan")
}
