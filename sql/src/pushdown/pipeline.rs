//! The operators above a scan, run by its range leaders: filters, projections, joins with a few rows that travel along, and partial
//! aggregates. What comes of them goes to the gateway in columns.

use serde::{Deserialize, Serialize};

use crate::{
    error::{Result, SqlError},
    expr::{EvalContext, Expr, aggregate::AggregateCall},
    types::Value,
    vector::{
        BATCH_BYTES, BATCH_ROWS, Chunk, GroupTable, JoinTable, Keyed, Pairing, Partials, Probing, Remainder, Vector,
        Yields, at_once, select,
    },
};

/// Rows that come singly are worked on when they are so many, or so large. Until then the time that they take is not seen.
const PENDING_ROWS: usize = 128;
const PENDING_BYTES: usize = BATCH_BYTES / 4;
/// A chunk with fewer rows is added to the one before it.
const SMALL_ROWS: usize = BATCH_ROWS / 4;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Pipeline {
    /// What goes in: slots of the storage row. `None` is a column of NULLs.
    pub columns: Vec<Option<usize>>,
    pub steps: Vec<Step>,
    /// `None`: the rows come out.
    pub aggregation: Option<Aggregation>,
}

/// No step makes more rows than it is given.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Step {
    Filter(Expr),
    Project(Vec<Expr>),
    Join(Broadcast),
}

/// The held side of a join, with at most one row for each key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Broadcast {
    pub held: Keyed,
    /// Over the rows of the pipeline.
    pub keys: Vec<Expr>,
    pub pairing: Pairing,
    pub on: Option<Expr>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Aggregation {
    pub group_by: Vec<Expr>,
    pub calls: Vec<AggregateCall>,
}

/// What has come of the rows of one page.
#[derive(Debug, Serialize, Deserialize)]
pub struct Piped {
    /// The rows that have gone in, and those that have left each step.
    pub counts: Vec<u64>,
    pub chunks: Vec<Chunk>,
    /// In the order in which the groups were first met.
    pub partials: Option<Partials>,
}

impl Step {
    fn exprs_mut(&mut self) -> Vec<&mut Expr> {
        match self {
            Step::Filter(condition) => vec![condition],
            Step::Project(exprs) => exprs.iter_mut().collect(),
            Step::Join(join) => join.keys.iter_mut().chain(&mut join.on).collect(),
        }
    }

    /// Returns the step with frozen expressions, if range leaders can run it.
    pub fn frozen(mut self, context: &EvalContext) -> Option<Step> {
        freeze(self.exprs_mut(), context).then_some(self)
    }
}

impl Aggregation {
    /// As [`Step::frozen`].
    pub fn frozen(mut self, context: &EvalContext) -> Option<Aggregation> {
        let of_calls = self.calls.iter_mut().flat_map(|call| call.args.iter_mut().chain(&mut call.filter));
        let is_pushable = freeze(self.group_by.iter_mut().chain(of_calls), context);
        (is_pushable && self.calls.iter().all(AggregateCall::is_splittable)).then_some(self)
    }
}

/// Returns true if all are pushable then.
fn freeze<'e>(exprs: impl IntoIterator<Item = &'e mut Expr>, context: &EvalContext) -> bool {
    exprs.into_iter().all(|expr| {
        *expr = std::mem::replace(expr, Expr::boolean(true)).freeze(context);
        expr.is_pushable()
    })
}

/// A pipeline at work on one page.
pub(super) struct Flow {
    pipeline: Pipeline,
    /// Of the joins among the steps.
    tables: Vec<JoinTable>,
    /// Rows that have come singly, and their number.
    pending: (Vec<Vector>, usize),
    groups: Option<GroupTable>,
    counts: Vec<u64>,
    chunks: Vec<Chunk>,
    chunks_bytes: usize,
}

impl Flow {
    pub fn new(mut pipeline: Pipeline, mut context: &EvalContext) -> Result<Flow> {
        let mut tables = Vec::new();
        for step in &mut pipeline.steps {
            let Step::Join(join) = step else { continue };
            let held = std::mem::take(&mut join.held);
            let (width, fits) =
                (held.rows.width(), held.keys.len() == held.len() && held.keys.width() == join.keys.len());
            let table = fits.then(|| at_once(JoinTable::new(held, width, &mut context))).transpose()?;
            let table = table.filter(|table| table.is_unique() && join.pairing.yields != Yields::Marks);
            tables.push(table.ok_or_else(|| SqlError::internal("a join that leaders cannot run"))?);
        }
        let groups = pipeline.aggregation.as_ref().map(|own| GroupTable::new(&own.calls)).transpose()?;
        let (pending, counts) =
            ((vec![Vector::default(); pipeline.columns.len()], 0), vec![0; pipeline.steps.len() + 1]);
        Ok(Flow { pipeline, tables, pending, groups, counts, chunks: Vec::new(), chunks_bytes: 0 })
    }

    pub fn columns(&self) -> &[Option<usize>] {
        &self.pipeline.columns
    }

    /// Returns the memory of what has come out so far.
    pub fn size_bytes(&self) -> usize {
        self.chunks_bytes + self.groups.as_ref().map_or(0, GroupTable::size_bytes)
    }

    /// Takes in a storage row, and moves its columns out of it.
    pub fn push_row(&mut self, row: &mut [Value], context: &EvalContext) -> Result<()> {
        let (columns, len) = &mut self.pending;
        for (column, slot) in columns.iter_mut().zip(&self.pipeline.columns) {
            column.push(slot.and_then(|slot| row.get_mut(slot)).map(std::mem::take).unwrap_or_default());
        }
        *len += 1;
        let is_due = *len >= PENDING_ROWS || columns.iter().map(Vector::size_bytes).sum::<usize>() >= PENDING_BYTES;
        if is_due { self.flush(context) } else { Ok(()) }
    }

    /// Takes in rows that have [`Flow::columns`].
    pub fn push_chunk(&mut self, chunk: Chunk, context: &EvalContext) -> Result<()> {
        self.flush(context)?;
        at_once(self.run(chunk, context))
    }

    pub fn finish(mut self, context: &EvalContext) -> Result<Piped> {
        self.flush(context)?;
        Ok(Piped { counts: self.counts, chunks: self.chunks, partials: self.groups.map(GroupTable::into_partials) })
    }

    fn flush(&mut self, context: &EvalContext) -> Result<()> {
        match std::mem::take(&mut self.pending.1) {
            0 => Ok(()),
            len => {
                let chunk = Chunk::new(len, self.pending.0.iter_mut().map(std::mem::take));
                at_once(self.run(chunk, context))
            }
        }
    }

    async fn run(&mut self, mut chunk: Chunk, mut context: &EvalContext) -> Result<()> {
        let mut tables = self.tables.iter_mut();
        self.counts[0] += chunk.len() as u64;
        for (step, count) in self.pipeline.steps.iter().zip(&mut self.counts[1..]) {
            chunk = match step {
                Step::Filter(condition) => chunk.gather(&select(condition, &chunk, &mut context).await?),
                Step::Project(exprs) => keyed(chunk, exprs, context).await?.keys,
                Step::Join(join) => {
                    let table = tables.next().expect("each join has a table");
                    let mut probing = Probing::new(keyed(chunk, &join.keys, context).await?, table);
                    let mut joined = Chunk::default();
                    while let Some(more) = probing.next(table, (join.pairing, join.on.as_ref()), &mut context).await? {
                        joined.append(more);
                    }
                    joined
                }
            };
            *count += chunk.len() as u64;
        }
        match self.pipeline.aggregation.as_ref().zip(self.groups.as_mut()) {
            _ if chunk.is_empty() => {}
            Some((aggregation, table)) => {
                let Keyed { keys, rows } = keyed(chunk, &aggregation.group_by, context).await?;
                let groups = table.insert(&keys);
                for call in aggregation.calls.iter().enumerate() {
                    table.update(call, (&groups, &rows), |_| Ok(()), &mut context).await?;
                }
            }
            None => {
                self.chunks_bytes += chunk.size_bytes();
                match self.chunks.last_mut() {
                    Some(last) if chunk.len() < SMALL_ROWS && !last.is_full() => last.append(chunk),
                    _ => self.chunks.push(chunk),
                }
            }
        }
        Ok(())
    }
}

/// Returns all rows with the values of `exprs`. Pushable expressions make nothing much larger than what they are given.
async fn keyed(rows: Chunk, exprs: &[Expr], mut context: &EvalContext) -> Result<Keyed> {
    let (exprs, mut rest, mut keys) = (Vec::from_iter(exprs), Remainder::new(rows.clone()), Chunk::default());
    while !rest.is_empty() {
        keys.append(rest.evaluate(&exprs, &mut context).await?.keys);
    }
    Ok(Keyed { keys, rows })
}
