//! Expressions over chunks: by kernels where there are any, else row by row. Only the latter can fail, have effects or take long, and it
//! meets the same rows as it would without columns.

use std::{
    future::ready,
    pin::pin,
    sync::Arc,
    task::{Context, Poll, Waker},
};

use super::{BATCH_BYTES, Chunk, Keyed, Vector, kernels, pick, positions, positions_where};
use crate::{
    error::{Result, SqlError},
    expr::{EvalContext, Expr, predicates},
    types::{Row, Value},
};

/// Evaluates expressions on single rows, and is told of other work. A statement gives way meanwhile, and may call functions of users.
pub(crate) trait Evaluator: Send {
    fn context(&self) -> &EvalContext;

    fn value_on(&mut self, expr: &Expr, row: &[Value]) -> impl Future<Output = Result<Value>> + Send;

    fn holds_on(&mut self, condition: &Expr, row: &[Value]) -> impl Future<Output = Result<bool>> + Send;

    /// Stands behind a loop over so many rows.
    fn worked(&mut self, rows: usize) -> impl Future<Output = Result<()>> + Send;
}

/// A range leader never waits: see [`at_once`].
impl Evaluator for &EvalContext {
    fn context(&self) -> &EvalContext {
        self
    }

    fn value_on(&mut self, expr: &Expr, row: &[Value]) -> impl Future<Output = Result<Value>> + Send {
        ready(expr.eval(row, self))
    }

    fn holds_on(&mut self, condition: &Expr, row: &[Value]) -> impl Future<Output = Result<bool>> + Send {
        ready(condition.eval_filter(row, self))
    }

    fn worked(&mut self, _rows: usize) -> impl Future<Output = Result<()>> + Send {
        ready(Ok(()))
    }
}

/// Returns the result of work whose evaluator is a plain [`EvalContext`].
pub(crate) fn at_once<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    match pin!(work).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => Err(SqlError::internal("work on columns has waited")),
    }
}

/// Returns the rows for which a condition holds. Each part of a conjunction sees those only that have passed the parts before it.
pub(crate) async fn select(condition: &Expr, chunk: &Chunk, evaluator: &mut impl Evaluator) -> Result<Vec<u32>> {
    let mut selection = positions(0..chunk.len());
    for part in predicates::parts(condition) {
        if selection.is_empty() {
            break;
        }
        let read = part.columns();
        let rows = chunk.gather_some(&selection, |slot| read.contains(&slot));
        let passed = match kernels::selection(part, &rows, evaluator.context()) {
            Some(passed) => passed,
            None => select_by_rows(part, &rows, &read, evaluator).await?,
        };
        evaluator.worked(rows.len()).await?;
        selection = pick(&selection, &passed);
    }
    Ok(selection)
}

/// Rows with the same codes are asked about once.
async fn select_by_rows(part: &Expr, rows: &Chunk, read: &[usize], evaluator: &mut impl Evaluator) -> Result<Vec<u32>> {
    let repetitions = rows.repetitions(|slot| read.contains(&slot)).filter(|_| !part.is_volatile());
    let asked = repetitions.as_ref().map_or_else(|| positions(0..rows.len()), |repeated| repeated.firsts.clone());
    let (mut row, mut verdicts) = (vec![Value::Null; rows.width()], Vec::with_capacity(asked.len()));
    for at in asked {
        load(&mut row, read, rows, at as usize);
        verdicts.push(evaluator.holds_on(part, &row).await?);
    }
    Ok(match repetitions {
        Some(repeated) => positions_where(rows.len(), |at| verdicts[repeated.kinds[at] as usize]),
        None => positions_where(rows.len(), |at| verdicts[at]),
    })
}

/// Copies some columns of a row to their slots.
#[inline]
pub(super) fn load(row: &mut [Value], slots: &[usize], rows: &Chunk, at: usize) {
    for slot in slots {
        if let Some(column) = rows.columns().get(*slot) {
            row[*slot] = column.value(at);
        }
    }
}

/// The rows of a chunk that have not been taken yet.
#[derive(Default)]
pub(crate) struct Remainder {
    chunk: Chunk,
    taken: usize,
    /// Rows that are taken at a time: fewer than all where they, or what is made of them, are large.
    stride: usize,
}

impl Remainder {
    pub fn new(chunk: Chunk) -> Remainder {
        let parts = (chunk.size_bytes() / BATCH_BYTES).max(1);
        Remainder { stride: chunk.len().div_ceil(parts), chunk, taken: 0 }
    }

    pub fn is_empty(&self) -> bool {
        self.taken == self.chunk.len()
    }

    /// Takes the next rows.
    pub fn take(&mut self) -> Chunk {
        let rows = self.taken..self.chunk.len().min(self.taken + self.stride);
        self.taken = rows.end;
        self.chunk.slice(rows)
    }

    /// Takes the next rows, with the values of `exprs` for keys. It stops where these have the bytes of a batch.
    pub async fn evaluate(&mut self, exprs: &[&Expr], evaluator: &mut impl Evaluator) -> Result<Keyed> {
        let rows = self.take();
        let keys = evaluate(exprs, &rows, evaluator).await?;
        if keys.len() < rows.len() {
            self.taken -= rows.len() - keys.len();
            self.stride = 2 * keys.len();
        }
        Ok(Keyed { rows: rows.slice(0..keys.len()), keys })
    }
}

/// Returns the values of expressions for the first rows; for one at least, if there is any.
async fn evaluate(exprs: &[&Expr], rows: &Chunk, evaluator: &mut impl Evaluator) -> Result<Chunk> {
    let mut computed = Vec::with_capacity(exprs.len());
    let (mut others, mut read) = (Vec::new(), Vec::new());
    for expr in exprs {
        let values = kernels::values(expr, rows, evaluator.context());
        match values {
            Some(_) if matches!(expr, Expr::Column { .. }) => {}
            Some(_) => evaluator.worked(rows.len()).await?,
            None => {
                others.push((*expr, Vector::default()));
                read.extend(expr.columns());
            }
        }
        computed.push(values);
    }
    if others.is_empty() {
        return Ok(Chunk::new(rows.len(), computed.into_iter().flatten()));
    }
    read.sort_unstable();
    read.dedup();
    let (mut row, mut len, mut bytes): (Row, _, _) = (vec![Value::Null; rows.width()], 0, 0);
    while len < rows.len() && bytes < BATCH_BYTES {
        load(&mut row, &read, rows, len);
        for (expr, values) in &mut others {
            let value = evaluator.value_on(expr, &row).await?;
            bytes += value.size_bytes() - size_of::<Value>();
            values.push(value);
        }
        len += 1;
    }
    let mut others = others.into_iter().map(|(_, values)| Arc::new(values));
    let columns = computed.into_iter().filter_map(|values| match values {
        Some(values) if len < rows.len() => Some(Arc::new(values.gather(&positions(0..len)))),
        Some(values) => Some(values),
        None => others.next(),
    });
    Ok(Chunk::new(len, columns))
}
