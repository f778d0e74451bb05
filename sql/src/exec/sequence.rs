//! `nextval` and its kin, and `pg_sleep`: calls that wait for something.

use std::time::Duration;

use async_trait::async_trait;
use base::TableId;

use super::{
    Run, mismatch,
    operator::{Batch, Input, Operator},
};
use crate::{
    error::{Result, SqlError},
    plan::{Plan, SequenceCall, SequenceFunction},
    types::{Row, Value},
};

const LONGEST_SLEEP: Duration = Duration::from_secs(100 * 365 * 24 * 3600);

pub(crate) struct Sequence {
    pub input: Box<Input>,
}

#[async_trait]
impl Operator for Sequence {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Sequence { input, calls } = plan else { return Err(mismatch()) };
        run.state.draws_singly |= asks_for_last_value(plan);
        let only_draws = calls.iter().all(|call| call.function == SequenceFunction::NextValue);
        if run.state.draws_singly || run.state.calls_in_turn || run.state.is_limited || !only_draws {
            // One row at a time: `WHERE pg_try_advisory_lock(id) LIMIT 1` takes one lock.
            let Some(mut row) = self.input.row(input, run).await? else { return Ok(None) };
            extend(std::slice::from_mut(&mut row), calls, run).await?;
            run.state.calls += 1;
            let mut output = run.output();
            output.push(row)?;
            return Ok(output.finish());
        }
        let Some(mut batch) = self.input.batch(input, run).await? else { return Ok(None) };
        extend(&mut batch.rows, calls, run).await?;
        Ok(Some(batch))
    }
}

/// Returns true if the node calls `currval` or `lastval`, which must not find numbers that were drawn for later rows.
pub(crate) fn asks_for_last_value(node: &Plan) -> bool {
    let asks =
        |call: &SequenceCall| matches!(call.function, SequenceFunction::CurrentValue | SequenceFunction::LastValue);
    matches!(node, Plan::Sequence { calls, .. } if calls.iter().any(asks))
}

/// Appends one value a call to each row.
pub(crate) async fn extend(batch: &mut [Row], calls: &[SequenceCall], run: &mut Run<'_>) -> Result<()> {
    for row in batch {
        run.step().await?;
        for call in calls {
            let args = run.values(&call.args, row).await?;
            row.push(value(call.function, &args, run).await?);
        }
    }
    Ok(())
}

async fn value(function: SequenceFunction, args: &[Value], run: &mut Run<'_>) -> Result<Value> {
    match run.eval.draws.clone() {
        // A lock of the transaction goes with it, and what it has said: another run must do it again.
        Some(_) if function.is_of_transaction() => fresh_value(function, args, run).await,
        Some(draws) => draws.draw_later(function.name(), args, fresh_value(function, args, run)).await,
        None => fresh_value(function, args, run).await,
    }
}

async fn fresh_value(function: SequenceFunction, args: &[Value], run: &mut Run<'_>) -> Result<Value> {
    if args.iter().any(Value::is_null) {
        return Ok(Value::Null);
    }
    let value = match (function, args) {
        (SequenceFunction::AssignedNumber, []) if run.txn.is_read_only() && !run.sequences.has_transaction_number() => {
            return Ok(Value::Null);
        }
        (SequenceFunction::TransactionNumber | SequenceFunction::AssignedNumber, []) => {
            run.sequences.transaction_number().await?
        }
        (SequenceFunction::ExportSnapshot, []) => {
            return Ok(Value::text(format!("{:X}", run.txn.stamp().await?.timestamp.0)));
        }
        (SequenceFunction::LastValue, []) => run.sequences.last_value().await?,
        (SequenceFunction::NextValue, [Value::Oid(oid)]) => run.sequences.next_value(TableId(*oid), run.txn).await?,
        (SequenceFunction::CurrentValue, [Value::Oid(oid)]) => run.sequences.current_value(TableId(*oid)).await?,
        (SequenceFunction::SetValue, [Value::Oid(oid), Value::Int8(value), rest @ ..]) => {
            let is_called = !matches!(rest, [Value::Bool(false)]);
            run.sequences.set_value(TableId(*oid), *value, is_called, run.txn).await?
        }
        (SequenceFunction::Notify, [Value::Text(channel), Value::Text(payload)]) => {
            return run.sequences.notify(channel, payload).map(|()| Value::text(""));
        }
        (SequenceFunction::Sleep, [Value::Float8(seconds)]) => return sleep(*seconds, run).await,
        (SequenceFunction::Advisory(function), args) => return run.sequences.advisory(function, args, run.txn).await,
        (SequenceFunction::Slot(function), args) => return run.sequences.slot(function, args).await,
        (SequenceFunction::Size(size), args) => return run.sequences.size(size, args, run.txn).await,
        _ => return Err(SqlError::internal("a sequence function with arguments of other types")),
    };
    Ok(Value::Int8(value))
}

/// Whoever cancels the statement drops this wherever it is.
async fn sleep(seconds: f64, run: &mut Run<'_>) -> Result<Value> {
    // As in PostgreSQL: not at all for what is negative or not a number, for ever for what is too much.
    let pause = Duration::try_from_secs_f64(seconds.max(0.0).min(LONGEST_SLEEP.as_secs_f64())).unwrap_or_default();
    run.eval.runtime()?.sleep(pause).await;
    Ok(Value::text(""))
}
