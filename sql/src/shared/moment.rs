//! What `AS OF SYSTEM TIME` names.

use std::sync::Arc;

use base::{Runtime, Timestamp};
use jiff::tz::TimeZone;
use sqlparser::ast;

use crate::{
    bind,
    catalog::SessionCatalog,
    error::{Result, SqlError, SqlState},
    expr::EvalContext,
    types::{DataType, SessionView, Value, datetime::POSTGRES_EPOCH_MICROS, interval},
};

/// Returns the last timestamp of the millisecond that `time` means, which must be before that of `now`.
pub fn timestamp_of(
    time: &ast::Expr,
    (view, catalog): (&Arc<SessionView>, &SessionCatalog),
    runtime: &Arc<dyn Runtime>,
    now: Timestamp,
) -> Result<Timestamp> {
    let now_micros = now.millis() as i64 * 1000 - POSTGRES_EPOCH_MICROS;
    let context = EvalContext {
        transaction_micros: now_micros,
        statement_micros: now_micros,
        runtime: Some(Arc::clone(runtime)),
        ..EvalContext::new(Arc::clone(view))
    };
    let text = time.to_string();
    bind::routines_needed(&text, None, catalog).check(&catalog.snapshot, view.role)?;
    let evaluate = |ty: DataType| bind::bind_expression(&text, None, Some((ty, -1)), catalog)?.eval(&[], &context);
    // A text may be either; an interval is the likelier one, and few texts are both.
    let value = evaluate(DataType::INTERVAL).or_else(|_| evaluate(DataType::TIMESTAMPTZ))?;
    let micros = match value {
        Value::Interval(interval) => interval::add_to_timestamptz(now_micros, interval, &TimeZone::UTC)?,
        Value::TimestampTz(micros) => micros,
        _ => return Err(invalid("it is NULL")),
    };
    let millis = micros.checked_add(POSTGRES_EPOCH_MICROS).and_then(|micros| u64::try_from(micros / 1000).ok());
    let Some(millis) = millis else { return Err(invalid("it is out of range")) };
    if millis >= now.millis() {
        return Err(invalid("it is not in the past"));
    }
    Ok(end_of_millisecond(millis))
}

pub fn end_of_millisecond(millis: u64) -> Timestamp {
    Timestamp::from_millis(millis + 1).prev()
}

/// Returns the text by which `AS OF SYSTEM TIME` names the millisecond of a timestamp.
pub fn shown(at: Timestamp) -> String {
    let time = jiff::Timestamp::from_millisecond(at.millis() as i64).unwrap_or(jiff::Timestamp::MAX);
    time.strftime("%Y-%m-%d %H:%M:%S%.3f+00").to_string()
}

fn invalid(why: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid AS OF SYSTEM TIME: {why}"))
}
