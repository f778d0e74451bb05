//! Operators that look at one row at a time.

use async_trait::async_trait;

use super::{
    Run, mismatch,
    narrowing::{Source, slot_of},
    operator::{Batch, Held, Input, Operator},
    piped::Route,
    sort::{compare, sort_values},
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{EvalContext, Expr},
    plan::{Plan, SortKey},
    pushdown::Step,
    types::{Row, Value},
    vector::{Chunk, select},
};

#[derive(Default)]
pub(crate) struct Values {
    next: usize,
}

#[async_trait]
impl Operator for Values {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Values { rows, .. } = plan else { return Err(mismatch()) };
        let mut output = run.output();
        while !output.is_full()
            && let Some(exprs) = rows.get(self.next)
        {
            run.step().await?;
            self.next += 1;
            let calls = run.state.calls;
            output.push(run.values(exprs, &[]).await?)?;
            if run.ends_batch(calls) {
                // See `Project`.
                break;
            }
        }
        Ok(output.finish())
    }
}

#[derive(Default)]
pub(crate) struct System {
    rows: Option<Held>,
}

#[async_trait]
impl Operator for System {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::System { relation, .. } = plan else { return Err(mismatch()) };
        let held = match &mut self.rows {
            Some(held) => held,
            None => {
                let rows = run.system.rows(relation, run.txn, run.eval).await?;
                self.rows.insert(run.charged(rows)?.into())
            }
        };
        Ok(held.next())
    }
}

pub(crate) struct Filter {
    pub input: Box<Input>,
}

#[async_trait]
impl Operator for Filter {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Filter { input, predicate } = plan else { return Err(mismatch()) };
        let mut output = run.output();
        while self.input.may_fill(&output)
            && let Some(row) = self.input.row(input, run).await?
        {
            let calls = run.state.calls;
            if run.holds(predicate, &row).await? {
                output.push(row)?;
                if run.ends_batch(calls) {
                    // See `Project`.
                    break;
                }
            }
        }
        Ok(output.finish())
    }

    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        let Plan::Filter { input, predicate } = plan else { return Err(mismatch()) };
        if predicate.calls_routine() {
            return Ok(self.next(plan, run).await?.map(Chunk::from));
        }
        while let Some(chunk) = self.input.chunk(input, run).await? {
            let passed = select(predicate, &chunk, run).await?;
            if !passed.is_empty() {
                return Ok(Some(chunk.gather(&passed)));
            }
        }
        Ok(None)
    }

    async fn route(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Route>> {
        let Plan::Filter { input, predicate } = plan else { return Err(mismatch()) };
        Ok(self.input.route(input, run).await?.and_then(|route| route.with(Step::Filter(predicate.clone()), plan, run)))
    }

    fn source(&mut self, plan: &Plan, slot: usize) -> Option<Source<'_>> {
        let Plan::Filter { input, .. } = plan else { return None };
        self.input.source(input, slot)
    }
}

pub(crate) struct Project {
    pub input: Box<Input>,
}

#[async_trait]
impl Operator for Project {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Project { input, expressions } = plan else { return Err(mismatch()) };
        let mut output = run.output();
        while self.input.may_fill(&output)
            && let Some(row) = self.input.row(input, run).await?
        {
            let calls = run.state.calls;
            output.push(run.values(expressions, &row).await?)?;
            if run.ends_batch(calls) {
                // A function of a user is not called for rows that a LIMIT or a cursor may never ask for.
                break;
            }
        }
        Ok(output.finish())
    }

    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        let Plan::Project { input, expressions } = plan else { return Err(mismatch()) };
        if expressions.iter().any(Expr::calls_routine) {
            return Ok(self.next(plan, run).await?.map(Chunk::from));
        }
        Ok(self.input.keyed(input, &Vec::from_iter(expressions), run).await?.map(|projected| projected.keys))
    }

    async fn skip(&mut self, plan: &Plan, rows: u64, run: &mut Run<'_>) -> Result<u64> {
        let Plan::Project { input, expressions } = plan else { return Err(mismatch()) };
        // Anything else is computed for skipped rows too, with its errors and effects.
        let only_copies = expressions.iter().all(|expr| matches!(expr, Expr::Column { .. } | Expr::Const { .. }));
        if only_copies { self.input.skip(input, rows, run).await } else { Ok(0) }
    }

    async fn route(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Route>> {
        let Plan::Project { input, expressions } = plan else { return Err(mismatch()) };
        let route = self.input.route(input, run).await?;
        Ok(route.and_then(|route| route.with(Step::Project(expressions.clone()), plan, run)))
    }

    fn source(&mut self, plan: &Plan, slot: usize) -> Option<Source<'_>> {
        let Plan::Project { input, expressions } = plan else { return None };
        self.input.source(input, slot_of(expressions.get(slot)?)?)
    }
}

pub(crate) fn eval_all(exprs: &[Expr], row: &[Value], eval: &EvalContext) -> Result<Row> {
    exprs.iter().map(|expr| expr.eval(row, eval)).collect()
}

pub(crate) struct Limit {
    input: Box<Input>,
    /// Rows to skip and rows to give (`None`: all), once known.
    left: Option<(u64, Option<u64>)>,
    /// WITH TIES: the keys of the last row within the limit, as long as more like it may come.
    tied: Option<Row>,
}

impl Limit {
    pub fn new(input: Box<Input>) -> Limit {
        Limit { input, left: None, tied: None }
    }

    /// Returns how many of `rows` come out, where the first `within` are within the limit and those behind them are not.
    fn with_ties(&mut self, rows: &[Row], within: usize, keys: &[SortKey], eval: &EvalContext) -> Result<usize> {
        if let Some(last) = rows[..within].last() {
            self.tied = Some(sort_values(keys, last, eval)?);
        }
        for (position, row) in rows.iter().enumerate().skip(within) {
            let values = sort_values(keys, row, eval)?;
            if self.tied.as_ref().is_none_or(|tied| compare(keys, tied, &values).is_ne()) {
                self.tied = None;
                return Ok(position);
            }
        }
        Ok(rows.len())
    }
}

#[async_trait]
impl Operator for Limit {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Limit { input, limit, offset, ties } = plan else { return Err(mismatch()) };
        let (mut skip, mut give) = match self.left {
            Some(left) => left,
            None => {
                let mut counts = [None; 2];
                for (count, (expr, clause)) in counts.iter_mut().zip([(offset, "OFFSET"), (limit, "LIMIT")]) {
                    let Some(expr) = expr else { continue };
                    *count = as_count(run.value(expr, &[]).await?, clause)?;
                }
                let (mut skip, give) = (counts[0].unwrap_or(0), counts[1]);
                if skip > 0 && give != Some(0) {
                    skip -= self.input.skip(input, skip, run).await?;
                }
                (skip, give)
            }
        };
        let mut result = None;
        while give != Some(0) || self.tied.is_some() {
            let was_limited = run.state.is_limited;
            run.state.is_limited |= give.is_some();
            let batch = self.input.batch(input, run).await;
            run.state.is_limited = was_limited;
            let Some(mut batch) = batch? else { break };
            let skipped = skip.min(batch.rows.len() as u64);
            skip -= skipped;
            batch.rows.drain(..skipped as usize);
            if let Some(give) = &mut give {
                let mut count = batch.rows.len().min(usize::try_from(*give).unwrap_or(usize::MAX));
                *give -= count as u64;
                if *give == 0 && !ties.is_empty() {
                    count = self.with_ties(&batch.rows, count, ties, run.eval)?;
                }
                batch.rows.truncate(count);
            }
            if !batch.rows.is_empty() {
                result = Some(batch);
                break;
            }
        }
        if result.is_none() {
            (give, self.tied) = (Some(0), None);
        }
        self.left = Some((skip, give));
        Ok(result)
    }
}

/// The value of LIMIT or OFFSET; `None`: NULL or absent.
pub(crate) fn row_count(expr: Option<&Expr>, clause: &str, eval: &EvalContext) -> Result<Option<u64>> {
    expr.map_or(Ok(None), |expr| as_count(expr.eval(&[], eval)?, clause))
}

fn as_count(value: Value, clause: &str) -> Result<Option<u64>> {
    match value {
        Value::Int8(count) => u64::try_from(count).map(Some).map_err(|_| {
            let state = if clause == "LIMIT" { SqlState("2201W") } else { SqlState("2201X") };
            SqlError::new(state, format!("{clause} must not be negative"))
        }),
        _ => Ok(None),
    }
}

/// A batch, or the end when there is nothing in it.
pub(crate) fn some(batch: Vec<Row>) -> Option<Vec<Row>> {
    (!batch.is_empty()).then_some(batch)
}
