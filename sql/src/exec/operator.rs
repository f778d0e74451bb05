//! The operator trait, how rows go from one operator to the next, and from plans to operators.
//!
//! Who takes rows chooses their form, once for all of them. Joins, aggregates, sorts and set operations ask for columns and work on
//! columns; scans, filters and projections give what is asked for. What calls functions of users, locks or writes works row by row, and so
//! does a statement that has none of the former.

use async_trait::async_trait;

use super::{
    BATCH_BYTES, BATCH_ROWS, Run, aggregate, apply, basic, change, cte, earlier::AsBefore, hashed::HashedScan, join,
    lock, lookup, measure::Measured, memory::Reservation, merge_join::MergeJoin, narrowing::Source, piped::Route,
    project_set, recursive, scan, search, sequence, set, settled::SettledScan, sort, window,
};
use crate::{
    error::Result,
    expr::{EvalContext, Expr},
    plan::{Access, Plan, SetOp, Tree},
    types::{Row, Value, row_bytes},
    vector::{Chunk, Evaluator, Keyed, Remainder},
};

/// The state of one plan node. `plan` is always the node that the operator was built from.
#[async_trait]
pub(crate) trait Operator: Send {
    /// The next rows; `None` at the end, and again when asked again.
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>>;

    /// As [`Operator::next`], in columns. Whoever asks accounts for them.
    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        Ok(self.next(plan, run).await?.map(Chunk::from))
    }

    /// Passes over the next rows, at most so many, if that is cheaper than making them. Returns how many it has passed.
    async fn skip(&mut self, _plan: &Plan, _rows: u64, _run: &mut Run<'_>) -> Result<u64> {
        Ok(0)
    }

    /// Returns how range leaders could make its rows, before the first of them is asked for (see `piped`).
    async fn route(&mut self, _plan: &Plan, _run: &mut Run<'_>) -> Result<Option<Route>> {
        Ok(None)
    }

    /// Returns the scan that an output column comes from unchanged, if it has not begun, and if a row that is missing there does
    /// nothing but leave out the rows that it would have led to here.
    fn source(&mut self, _plan: &Plan, _slot: usize) -> Option<Source<'_>> {
        None
    }

    /// Returns how far it has come, if it is a plain scan of a span that is under way.
    fn running_scan(&mut self) -> Option<&mut scan::Running> {
        None
    }
}

/// Rows (at least one), and the memory that they take.
pub(crate) struct Batch {
    pub rows: Vec<Row>,
    pub memory: Reservation,
}

impl From<Batch> for Chunk {
    fn from(batch: Batch) -> Chunk {
        Chunk::from_rows(batch.rows)
    }
}

/// A batch in the making. It takes memory with each row, and is full when it has enough rows or bytes.
pub(crate) struct Output {
    rows: Vec<Row>,
    memory: Reservation,
}

impl Output {
    pub fn push(&mut self, row: Row) -> Result<()> {
        self.memory.add_bytes(row_bytes(&row))?;
        self.rows.push(row);
        Ok(())
    }

    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub fn is_full(&self) -> bool {
        self.rows.len() >= BATCH_ROWS || self.memory.bytes() >= BATCH_BYTES
    }

    /// The batch, if there is anything in it.
    pub fn finish(self) -> Option<Batch> {
        (!self.rows.is_empty()).then_some(Batch { rows: self.rows, memory: self.memory })
    }
}

/// Rows that are all there and leave in batches, each with its memory.
pub(crate) struct Held {
    rows: std::vec::IntoIter<Row>,
    memory: Reservation,
}

impl Held {
    pub fn next(&mut self) -> Option<Batch> {
        let (mut rows, mut bytes) = (Vec::new(), 0);
        while rows.len() < BATCH_ROWS
            && bytes < BATCH_BYTES
            && let Some(row) = self.rows.next()
        {
            bytes += row_bytes(&row);
            rows.push(row);
        }
        let memory = self.memory.split(bytes);
        if self.rows.len() == 0 {
            self.memory.clear();
        }
        (!rows.is_empty()).then_some(Batch { rows, memory })
    }
}

impl From<Batch> for Held {
    fn from(batch: Batch) -> Held {
        Held { rows: batch.rows.into_iter(), memory: batch.memory }
    }
}

/// An operator as the one above it sees it. Its rows are to be had here only, and whoever takes one gives way when it is time.
pub(crate) struct Input {
    operator: Box<dyn Operator>,
    /// What is left of a batch, in either form, and the memory of all of it.
    rows: std::vec::IntoIter<Row>,
    columns: Remainder,
    memory: Reservation,
    /// See [`Input::will_drain`].
    is_drained: bool,
}

impl Input {
    /// Says that all its columns will be taken, whatever LIMIT stands above.
    pub fn will_drain(&mut self) {
        self.is_drained = true;
    }

    /// The next rows in columns, at least one. They are accounted for until the next call.
    pub async fn chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        Ok(self.has_columns(plan, run).await?.then(|| self.columns.take()))
    }

    /// As [`Input::chunk`], with the values of `exprs` for keys.
    pub async fn keyed(&mut self, plan: &Plan, exprs: &[&Expr], run: &mut Run<'_>) -> Result<Option<Keyed>> {
        if !self.has_columns(plan, run).await? {
            return Ok(None);
        }
        self.columns.evaluate(exprs, run).await.map(Some)
    }

    async fn has_columns(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<bool> {
        if self.columns.is_empty() {
            self.columns = Remainder::default();
            self.memory.clear();
            let was_limited = run.state.is_limited;
            run.state.is_limited &= !self.is_drained;
            let next = self.operator.next_chunk(plan, run).await;
            run.state.is_limited = was_limited;
            let Some(chunk) = next? else { return Ok(false) };
            self.memory.add_bytes(chunk.size_bytes())?;
            run.steps(chunk.len()).await?;
            self.columns = Remainder::new(chunk);
        }
        run.step().await.map(|()| true)
    }

    /// See [`Operator::skip`]. No row must have been asked for yet.
    pub async fn skip(&mut self, plan: &Plan, rows: u64, run: &mut Run<'_>) -> Result<u64> {
        self.operator.skip(plan, rows, run).await
    }

    /// See [`Operator::route`].
    pub async fn route(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Route>> {
        self.operator.route(plan, run).await
    }

    /// The next row. It is the caller's, who accounts for it where it is kept.
    pub async fn row(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Row>> {
        run.step().await?;
        if self.rows.len() == 0 {
            self.memory.clear();
            let Some(batch) = self.operator.next(plan, run).await? else { return Ok(None) };
            (self.rows, self.memory) = (batch.rows.into_iter(), batch.memory);
        }
        Ok(self.rows.next())
    }

    /// The next rows, as many as there are at hand.
    pub async fn batch(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        run.step().await?;
        if self.rows.len() > 0 {
            let bytes = self.memory.bytes();
            return Ok(Some(Batch { rows: self.rows.by_ref().collect(), memory: self.memory.split(bytes) }));
        }
        self.memory.clear();
        self.operator.next(plan, run).await
    }

    /// All rows that are left.
    pub async fn all(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Batch> {
        let mut all = Batch { rows: Vec::new(), memory: run.reservation() };
        while let Some(batch) = self.batch(plan, run).await? {
            all.memory.absorb(batch.memory);
            if all.rows.is_empty() {
                all.rows = batch.rows;
            } else {
                all.rows.extend(batch.rows);
            }
        }
        Ok(all)
    }

    /// See [`Operator::source`].
    pub fn source(&mut self, plan: &Plan, slot: usize) -> Option<Source<'_>> {
        let mut has_effects = false;
        plan.for_each_own_expr(&mut |expr| has_effects |= expr.is_volatile());
        self.operator.source(plan, slot).filter(|_| !has_effects)
    }

    /// See [`Operator::running_scan`]. The rows at hand come before what it has left.
    pub fn running_scan(&mut self) -> Option<&mut scan::Running> {
        self.operator.running_scan()
    }

    /// Whether another row should be taken for this output: there is room, and what it holds does not wait for a new batch.
    pub fn may_fill(&self, output: &Output) -> bool {
        !output.is_full() && (output.is_empty() || self.has_rows_at_hand())
    }

    /// Whether the next row can be had without a new batch.
    pub fn has_rows_at_hand(&self) -> bool {
        self.rows.len() > 0
    }
}

impl Run<'_> {
    /// An operator for a plan, at its beginning; in an envelope where the statement is measured.
    pub(crate) fn build(&self, plan: &Plan) -> Box<Input> {
        match self.state.measuring {
            Some(_) => self.input(Box::new(Measured { inner: self.operator(plan), started: false })),
            None => self.build_unmeasured(plan),
        }
    }

    /// An operator for a plan that stands in for a node of the statement's.
    pub(super) fn build_unmeasured(&self, plan: &Plan) -> Box<Input> {
        self.input(self.operator(plan))
    }

    fn input(&self, operator: Box<dyn Operator>) -> Box<Input> {
        let (rows, columns) = Default::default();
        Box::new(Input { operator, rows, columns, memory: self.reservation(), is_drained: false })
    }

    /// Memory for what an operator keeps.
    pub(crate) fn reservation(&self) -> Reservation {
        self.state.memory.another()
    }

    /// Rows that came from elsewhere, with memory for them.
    pub(crate) fn charged(&self, rows: Vec<Row>) -> Result<Batch> {
        let mut memory = self.reservation();
        memory.add(&rows)?;
        Ok(Batch { rows, memory })
    }

    /// The rows of an operator that works on columns.
    pub(crate) fn rows_of(&self, chunk: Option<Chunk>) -> Result<Option<Batch>> {
        chunk.map(|chunk| self.charged(chunk.into_rows())).transpose()
    }

    pub(crate) fn output(&self) -> Output {
        Output { rows: Vec::new(), memory: self.reservation() }
    }

    fn operator(&self, plan: &Plan) -> Box<dyn Operator> {
        let (build, memory) = (|plan: &Plan| self.build(plan), || self.reservation());
        match plan {
            Plan::Values { .. } => Box::new(basic::Values::default()),
            Plan::Scan(scan) if scan.access.calls_routine() => Box::new(SettledScan::default()),
            Plan::Scan(scan) => {
                let has_changed = self.state.earlier.has_changed(scan.relation.id);
                let operator: Box<dyn Operator> = match scan.access {
                    Access::Points(_) | Access::PointArray(_) => Box::new(lookup::Points::default()),
                    Access::Search(_) => Box::new(search::IndexSearch::default()),
                    Access::Range { .. } => Box::new(scan::RangeScan::default()),
                };
                if has_changed {
                    Box::new(AsBefore::new(scan, operator))
                } else {
                    HashedScan::around(operator, scan.hash_keys.as_ref())
                }
            }
            Plan::System { hash_keys, .. } => {
                HashedScan::around(Box::new(basic::System::default()), hash_keys.as_ref())
            }
            Plan::Filter { input, .. } => Box::new(basic::Filter { input: build(input) }),
            Plan::Project { input, .. } => Box::new(basic::Project { input: build(input) }),
            Plan::Limit { input, .. } => Box::new(basic::Limit::new(build(input))),
            Plan::Join(node) if node.is_merge() => Box::new(MergeJoin::new(node, self)),
            Plan::Join(node) => Box::new(join::HashJoin::new(node, self)),
            Plan::LookupJoin(node) => Box::new(lookup::LookupJoin::new(build(&node.input))),
            Plan::Apply { input, .. } => Box::new(apply::Apply::new(build(input))),
            Plan::Aggregate { input, .. } => Box::new(aggregate::Aggregate::new(plan, build(input))),
            Plan::Distinct { input, .. } => Box::new(set::Distinct::new(build(input), memory())),
            Plan::Sort { input, .. } => Box::new(sort::Sort::new(build(input))),
            Plan::SetOperation { op: SetOp::Union, left, right, .. } => {
                Box::new(set::Union::new(build(left), build(right), memory()))
            }
            Plan::SetOperation { left, right, .. } => Box::new(set::Matching::new(build(left), build(right), memory())),
            Plan::ProjectSet { input, .. } => Box::new(project_set::ProjectSet::new(build(input))),
            Plan::Window { input, .. } => Box::new(window::Window::new(build(input))),
            Plan::Sequence { input, .. } => Box::new(sequence::Sequence { input: build(input) }),
            Plan::Lock { input, .. } => Box::new(lock::Lock::new(build(input))),
            Plan::Cte { .. } => Box::new(cte::Cte::default()),
            Plan::CteScan { .. } => Box::new(cte::CteScan::default()),
            Plan::Recursive { initial, .. } => Box::new(recursive::Recursive::new(build(initial), memory())),
            Plan::Change(_) => Box::new(change::ChangeOperator::new()),
        }
    }
}

impl Evaluator for Run<'_> {
    fn context(&self) -> &EvalContext {
        self.eval
    }

    async fn value_on(&mut self, expr: &Expr, row: &[Value]) -> Result<Value> {
        self.step().await?;
        self.value(expr, row).await
    }

    async fn holds_on(&mut self, condition: &Expr, row: &[Value]) -> Result<bool> {
        self.step().await?;
        self.holds(condition, row).await
    }

    async fn worked(&mut self, rows: usize) -> Result<()> {
        self.steps(rows).await
    }
}
