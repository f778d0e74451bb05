//! ORDER BY; with a limit only the first rows are kept. In memory the rows stay in their columns, and their positions are sorted.
//! On disk they lie as rows, which is how they are merged.

use std::cmp::Ordering;

use async_trait::async_trait;

use super::{
    BATCH_ROWS, Run,
    basic::row_count,
    key_sort::{ROW_BYTES, sorted_positions},
    memory::Reservation,
    mismatch,
    operator::{Batch, Input, Operator},
    sorter::{Merge, Runs},
};
use crate::{
    error::Result,
    expr::{EvalContext, Expr},
    plan::{Plan, SortKey},
    types::{Row, Value},
    vector::{Chunk, Keyed, SortOrder, positions_where},
};

pub(crate) struct Sort {
    input: Box<Input>,
    sorted: Option<Sorted>,
}

/// The values that a row is sorted by, and the row.
type Entry = (Row, Row);

enum Sorted {
    Memory {
        rows: Chunk,
        order: std::vec::IntoIter<u32>,
        memory: Reservation,
    },
    /// And how many rows are still wanted.
    Disk(Merge<Entry>, usize),
}

/// Rows in memory.
struct Pile {
    held: Keyed,
    orders: Vec<SortOrder>,
    /// Only so many rows are wanted: the first ones.
    most: usize,
    /// The keys of the last of so many, since there have been that many. What is not before them is not wanted.
    bound: Option<Chunk>,
    memory: Reservation,
}

impl Pile {
    fn add(&mut self, mut more: Keyed) -> Result<()> {
        if let Some(bound) = &self.bound {
            more =
                more.gather(&positions_where(more.len(), |at| more.keys.compare(at, (bound, 0), &self.orders).is_lt()));
        }
        self.held.append(more);
        self.account()
    }

    fn account(&mut self) -> Result<()> {
        self.memory.resize(self.held.size_bytes() + self.held.len() * ROW_BYTES)
    }

    /// Returns the positions of the rows that are wanted, in their order.
    async fn order(&mut self, run: &mut Run<'_>) -> Result<Vec<u32>> {
        let keys = &self.held.keys;
        let mut order = sorted_positions(keys, &self.orders, self.memory.another(), run).await?;
        order.truncate(self.most);
        if let Some(last) = order.last().filter(|_| order.len() == self.most) {
            self.bound = Some(keys.gather(&[*last]));
        }
        Ok(order)
    }

    /// Moves the rows at these positions to disk, and forgets the others.
    async fn write(&mut self, order: Vec<u32>, runs: &mut Runs<Entry>, run: &mut Run<'_>) -> Result<()> {
        let Keyed { keys, rows } = std::mem::take(&mut self.held);
        runs.write(order.into_iter().map(|at| (keys.row(at as usize), rows.row(at as usize))), run).await?;
        self.account()
    }
}

impl Sort {
    pub fn new(mut input: Box<Input>) -> Sort {
        input.will_drain();
        Sort { input, sorted: None }
    }

    async fn sort(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Sorted> {
        let Plan::Sort { input, keys, limit } = plan else { return Err(mismatch()) };
        let most = row_count(limit.as_ref(), "LIMIT", run.eval)?.and_then(|count| usize::try_from(count).ok());
        let (exprs, most): (Vec<&Expr>, _) = (keys.iter().map(|key| &key.expr).collect(), most.unwrap_or(usize::MAX));
        let orders = keys.iter().map(|key| SortOrder { descending: key.descending, nulls_first: key.nulls_first });
        let mut pile =
            Pile { held: Keyed::default(), orders: orders.collect(), most, bound: None, memory: run.reservation() };
        let mut runs = Runs::new(run.reservation());
        while let Some(more) = self.input.keyed(input, &exprs, run).await? {
            run.steps(more.len()).await?;
            pile.add(more)?;
            // A top-N is kept within twice its size.
            let (len, is_excessive) = (pile.held.len(), pile.memory.is_excessive());
            if is_excessive || len > most.max(BATCH_ROWS).saturating_mul(2) {
                let order = pile.order(run).await?;
                // What is left of a top-N may be little.
                if is_excessive && order.len() > len / 2 {
                    pile.write(order, &mut runs, run).await?;
                } else {
                    pile.held = pile.held.gather(&order);
                    pile.account()?;
                }
            }
        }
        let order = pile.order(run).await?;
        // In PostgreSQL's words.
        if runs.is_empty() {
            let (method, bytes) = (if most < usize::MAX { "top-N heapsort" } else { "quicksort" }, pile.memory.bytes());
            run.tell(plan, "Sort Method", || format!("{method}  Memory: {}kB", bytes.div_ceil(1024)));
            return Ok(Sorted::Memory { rows: pile.held.rows, order: order.into_iter(), memory: pile.memory });
        }
        pile.write(order, &mut runs, run).await?;
        run.tell(plan, "Sort Method", || format!("external merge  Disk: {}kB", runs.disk_bytes().div_ceil(1024)));
        Ok(Sorted::Disk(runs.merge(&|a: &Entry, b: &Entry| compare(keys, &a.0, &b.0), run).await?, most))
    }

    async fn sorted(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<&mut Sorted> {
        let sorted = match self.sorted.take() {
            Some(sorted) => sorted,
            None => self.sort(plan, run).await?,
        };
        Ok(self.sorted.insert(sorted))
    }
}

#[async_trait]
impl Operator for Sort {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Sort { keys, .. } = plan else { return Err(mismatch()) };
        let Sorted::Disk(merge, left) = self.sorted(plan, run).await? else {
            let chunk = self.next_chunk(plan, run).await?;
            return run.rows_of(chunk);
        };
        let by_keys = |a: &Entry, b: &Entry| compare(keys, &a.0, &b.0);
        let mut output = run.output();
        while *left > 0
            && !output.is_full()
            && let Some((_, row)) = merge.next(&by_keys).await?
        {
            run.step().await?;
            *left -= 1;
            output.push(row)?;
        }
        Ok(output.finish())
    }

    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        let Sorted::Memory { rows, order, memory } = self.sorted(plan, run).await? else {
            return Ok(self.next(plan, run).await?.map(Chunk::from));
        };
        let batch = rows.batch_of(order.as_slice().iter().copied());
        order.by_ref().take(batch.len()).for_each(drop);
        let next = (!batch.is_empty()).then(|| rows.gather(&batch));
        if order.len() == 0 {
            *rows = Chunk::default();
            memory.clear();
        }
        Ok(next)
    }
}

pub(crate) fn sort_values(keys: &[SortKey], row: &[Value], eval: &EvalContext) -> Result<Vec<Value>> {
    keys.iter().map(|key| key.expr.eval(row, eval)).collect()
}

pub(crate) fn compare(keys: &[SortKey], a: &[Value], b: &[Value]) -> Ordering {
    keys.iter()
        .zip(a.iter().zip(b))
        .map(|(key, (a, b))| a.cmp_sort(b, key.descending, key.nulls_first))
        .find(|order| order.is_ne())
        .unwrap_or(Ordering::Equal)
}
