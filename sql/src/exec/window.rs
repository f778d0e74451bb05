//! Window functions. All calls of a node name one window, and the rows come in its order (`optimize::windows`). They leave with the
//! calls' values behind them. One partition at a time is kept (`partition`): its frames may reach anywhere in it.

use async_trait::async_trait;

use super::{
    Run,
    basic::eval_all,
    frame::Frames,
    mismatch,
    operator::{Batch, Input, Operator},
    partition::Partition,
    sort::{compare, sort_values},
};
use crate::{
    error::Result,
    plan::{Plan, WindowCall},
    types::Row,
};

pub(crate) struct Window {
    input: Box<Input>,
    /// The first row of the next partition, once it has been read.
    next: Option<Entry>,
    /// The partition whose rows come out now, and how far each call has come.
    partition: Option<(Partition, Vec<Frames>)>,
}

/// A row, and the values by which it is partitioned and sorted.
struct Entry {
    partition: Row,
    order: Row,
    row: Row,
}

impl Window {
    pub fn new(input: Box<Input>) -> Window {
        Window { input, next: None, partition: None }
    }

    /// Returns the next row of the partition at hand, with the values of the calls.
    async fn row(&mut self, calls: &[WindowCall], run: &mut Run<'_>) -> Result<Option<Row>> {
        let Some((partition, frames)) = &mut self.partition else { return Ok(None) };
        let Some(mut row) = partition.advance(run).await? else {
            self.partition = None;
            return Ok(None);
        };
        row.reserve_exact(calls.len());
        for (frame, call) in frames.iter_mut().zip(calls) {
            row.push(frame.value(call, partition, run).await?);
        }
        Ok(Some(row))
    }

    /// Reads the next partition. Returns false if there is none.
    async fn read_partition(&mut self, input: &Plan, calls: &[WindowCall], run: &mut Run<'_>) -> Result<bool> {
        let window = calls.first().ok_or_else(mismatch)?;
        let Some(Entry { partition, order: mut last, row }) = self.entry(input, window, run).await? else {
            return Ok(false);
        };
        let mut rows = Partition::builder(run);
        rows.push(row, false).await?;
        while let Some(entry) = self.entry(input, window, run).await? {
            if entry.partition != partition {
                self.next = Some(entry);
                break;
            }
            rows.push(entry.row, compare(&window.order_by, &last, &entry.order).is_eq()).await?;
            last = entry.order;
        }
        let frames = calls.iter().map(Frames::new).collect::<Result<_>>()?;
        self.partition = Some((rows.finish(calls.iter().map(Frames::places).sum()).await?, frames));
        Ok(true)
    }

    async fn entry(&mut self, input: &Plan, window: &WindowCall, run: &mut Run<'_>) -> Result<Option<Entry>> {
        if self.next.is_some() {
            return Ok(self.next.take());
        }
        let Some(row) = self.input.row(input, run).await? else { return Ok(None) };
        let partition = eval_all(&window.partition_by, &row, run.eval)?;
        Ok(Some(Entry { partition, order: sort_values(&window.order_by, &row, run.eval)?, row }))
    }
}

#[async_trait]
impl Operator for Window {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Window { input, calls } = plan else { return Err(mismatch()) };
        let mut output = run.output();
        while !output.is_full() {
            match self.row(calls, run).await? {
                Some(row) => output.push(row)?,
                // Rows that are ready do not wait for the input.
                None if self.input.may_fill(&output) && self.read_partition(input, calls, run).await? => {}
                None => break,
            }
        }
        Ok(output.finish())
    }
}
