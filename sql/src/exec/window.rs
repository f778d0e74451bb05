//! Window functions. For each window that calls name, the rows are sorted by partition and order, and come out in that order with the
//! calls' values behind them. One partition at a time is kept (`partition`): its frames may reach anywhere in it.

use std::cmp::Ordering;

use async_trait::async_trait;

use super::{
    Run,
    basic::eval_all,
    frame::Frames,
    mismatch,
    operator::{Batch, Input, Operator},
    partition::Partition,
    sort::{compare, sort_values},
    sorter::{Sorted, Sorter},
};
use crate::{
    error::Result,
    plan::{Plan, WindowCall},
    types::{Row, Value},
};

pub(crate) struct Window {
    input: Box<Input>,
    /// The last window.
    last: Option<Pass>,
}

/// The values of a row by which it is partitioned and sorted, and the row.
type Entry = (Row, Row);

/// The rows on their way through one window.
struct Pass {
    /// Which calls belong to the window.
    calls: Vec<usize>,
    sorted: Sorted<Entry>,
    /// The first row of the next partition.
    next: Option<Entry>,
    /// The partition whose rows come out now, and how far each call has come.
    partition: Option<(Partition, Vec<Frames>)>,
}

impl Window {
    pub fn new(input: Box<Input>) -> Window {
        Window { input, last: None }
    }

    /// Sends the rows through all windows but the last one, whose values are computed as rows are asked for.
    async fn start(&mut self, input: &Plan, calls: &[WindowCall], run: &mut Run<'_>) -> Result<Pass> {
        let mut windows = windows(calls).into_iter();
        let first = windows.next().ok_or_else(mismatch)?;
        let mut sorter = Sorter::new(run.reservation());
        let order = &calls[first[0]];
        while let Some(mut row) = self.input.row(input, run).await? {
            // Places for the values.
            row.resize(row.len() + calls.len(), Value::Null);
            sorter.push(entry(order, row, run)?, &|a: &Entry, b: &Entry| in_order(order, a, b), run).await?;
        }
        let mut pass = Pass::new(first, sorter, calls, run).await?;
        for window in windows {
            let mut sorter = Sorter::new(run.reservation());
            let order = &calls[window[0]];
            while let Some(row) = pass.row(calls, run).await? {
                sorter.push(entry(order, row, run)?, &|a: &Entry, b: &Entry| in_order(order, a, b), run).await?;
            }
            pass = Pass::new(window, sorter, calls, run).await?;
        }
        Ok(pass)
    }
}

#[async_trait]
impl Operator for Window {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Window { input, calls } = plan else { return Err(mismatch()) };
        let pass = match &mut self.last {
            Some(pass) => pass,
            None => {
                let pass = self.start(input, calls, run).await?;
                self.last.insert(pass)
            }
        };
        let mut output = run.output();
        while !output.is_full()
            && let Some(row) = pass.row(calls, run).await?
        {
            output.push(row)?;
        }
        Ok(output.finish())
    }
}

/// The calls by their windows.
fn windows(calls: &[WindowCall]) -> Vec<Vec<usize>> {
    let mut windows: Vec<Vec<usize>> = Vec::new();
    for (position, call) in calls.iter().enumerate() {
        let is_same = |other: &WindowCall| other.partition_by == call.partition_by && other.order_by == call.order_by;
        match windows.iter_mut().find(|window| is_same(&calls[window[0]])) {
            Some(window) => window.push(position),
            None => windows.push(vec![position]),
        }
    }
    windows
}

fn entry(call: &WindowCall, row: Row, run: &Run<'_>) -> Result<Entry> {
    let mut keys = eval_all(&call.partition_by, &row, run.eval)?;
    keys.extend(sort_values(&call.order_by, &row, run.eval)?);
    Ok((keys, row))
}

fn in_order(call: &WindowCall, a: &Entry, b: &Entry) -> Ordering {
    let (a, b) = (a.0.split_at(call.partition_by.len()), b.0.split_at(call.partition_by.len()));
    a.0.cmp(b.0).then_with(|| compare(&call.order_by, a.1, b.1))
}

impl Pass {
    async fn new(window: Vec<usize>, sorter: Sorter<Entry>, calls: &[WindowCall], run: &mut Run<'_>) -> Result<Pass> {
        let order = &calls[window[0]];
        let by_window = |a: &Entry, b: &Entry| in_order(order, a, b);
        let mut sorted = sorter.finish(&by_window, run).await?;
        let next = sorted.next(&by_window, run).await?;
        Ok(Pass { calls: window, sorted, next, partition: None })
    }

    /// The next row, with the values of this window's calls in their places.
    async fn row(&mut self, calls: &[WindowCall], run: &mut Run<'_>) -> Result<Option<Row>> {
        loop {
            if let Some((partition, frames)) = &mut self.partition
                && let Some(mut row) = partition.advance(run).await?
            {
                let places = row.len() - calls.len();
                for (frame, &call) in frames.iter_mut().zip(&self.calls) {
                    row[places + call] = frame.value(&calls[call], partition, run).await?;
                }
                return Ok(Some(row));
            }
            self.partition = None;
            if self.next.is_none() {
                return Ok(None);
            }
            let partition = self.next_partition(calls, run).await?;
            let frames = self.calls.iter().map(|&call| Frames::new(&calls[call])).collect::<Result<_>>()?;
            self.partition = Some((partition, frames));
        }
    }

    async fn next_partition(&mut self, calls: &[WindowCall], run: &mut Run<'_>) -> Result<Partition> {
        let order = &calls[self.calls[0]];
        let by_window = |a: &Entry, b: &Entry| in_order(order, a, b);
        let width = order.partition_by.len();
        let mut partition = Partition::builder(run);
        let mut last: Option<Row> = None;
        while let Some((keys, row)) = self.next.take() {
            if let Some(last) = &last
                && last[..width] != keys[..width]
            {
                self.next = Some((keys, row));
                break;
            }
            let ties =
                last.as_ref().is_some_and(|last| compare(&order.order_by, &last[width..], &keys[width..]).is_eq());
            partition.push(row, ties).await?;
            last = Some(keys);
            self.next = self.sorted.next(&by_window, run).await?;
        }
        partition.finish(self.calls.iter().map(|call| Frames::places(&calls[*call])).sum()).await
    }
}
