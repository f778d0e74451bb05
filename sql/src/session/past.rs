//! `AS OF SYSTEM TIME`: transactions that read the database as it was. They take no locks, write nothing, and see the catalog
//! of their time too, but with the rights of the present: what was taken from a role is not to be had by asking for yesterday.

use std::sync::Arc;

use base::Timestamp;
use jiff::tz::TimeZone;
use sqlparser::ast;
use txn::Txn;

use super::{Session, State, modes::mirror_characteristics, state::failed_block};
use crate::{
    bind,
    catalog::Snapshot,
    error::{Result, SqlError, SqlState},
    expr::EvalContext,
    types::{DataType, Value, datetime::POSTGRES_EPOCH_MICROS, interval},
};

/// A way to name a moment of the past.
pub(super) enum Moment<'s> {
    Time(&'s ast::Expr),
    /// A result of `pg_export_snapshot()`: a timestamp in hexadecimal digits.
    Snapshot(&'s str),
}

/// Begins the implicit transaction of a query of the past.
pub(super) async fn begin_in_the_past(session: &mut Session, time: &ast::Expr) -> Result<()> {
    match &session.state {
        State::Idle => {
            session.ensure_transaction();
            move_to_the_past(session, Moment::Time(time)).await
        }
        // The pipeline's earlier steps (its Parse, at least) have moved it there.
        State::Implicit(transaction) if transaction.past.is_some() => Ok(()),
        State::Failed(_) => Err(failed_block()),
        State::Implicit(_) | State::Open(_) => {
            let message = "AS OF SYSTEM TIME cannot be used by a single statement of a transaction";
            Err(SqlError::new(SqlState::ACTIVE_SQL_TRANSACTION, message)
                .hint("Use BEGIN AS OF SYSTEM TIME or SET TRANSACTION AS OF SYSTEM TIME."))
        }
    }
}

/// Makes the current transaction, which has not looked at anything yet, one of the past.
pub(super) async fn move_to_the_past(session: &mut Session, moment: Moment<'_>) -> Result<()> {
    if matches!(moment, Moment::Snapshot(_))
        && session.transaction().is_some_and(|transaction| !transaction.characteristics.read_only)
    {
        return Err(SqlError::unsupported("SET TRANSACTION SNAPSHOT in a transaction that is not READ ONLY"));
    }
    let unused =
        session.transaction().is_some_and(|transaction| !transaction.used && transaction.savepoints.is_empty());
    if !unused {
        let message = "AS OF SYSTEM TIME must be set before any query";
        return Err(SqlError::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
    }
    // The present as the oracle tells it: clocks of gateways order nothing.
    let mut present = session.database.client.begin();
    let now = present.stamp().await?.timestamp;
    let found = past_timestamp(session, &mut present, moment, now).await;
    present.rollback().await;
    let (at, rights) = found?;
    let txn = session.database.client.begin_at(at);
    if let Some(transaction) = session.transaction() {
        transaction.txn = txn;
        transaction.past = Some(rights);
        // Nothing gets in its way; and what would take its place reads the present.
        transaction.transcript.give_up("AS OF SYSTEM TIME");
        transaction.characteristics.read_only = true;
    }
    mirror_characteristics(session);
    Ok(())
}

/// The last timestamp of the time meant, and the catalog of now.
async fn past_timestamp(
    session: &mut Session,
    present: &mut Txn,
    moment: Moment<'_>,
    now: Timestamp,
) -> Result<(Timestamp, Arc<Snapshot>)> {
    let catalog = session.database.catalog.snapshot(present).await?;
    let snapshot = session.database.catalog.seen_from(&catalog, &session.activity.database)?;
    let at = match moment {
        Moment::Time(time) => timestamp_of(session, &snapshot, time, now)?,
        Moment::Snapshot(name) => {
            u64::from_str_radix(name, 16).ok().map(Timestamp).filter(|at| *at <= now).ok_or_else(|| {
                SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid snapshot identifier: \"{name}\""))
            })?
        }
    };
    let retention = session.database.options.retention;
    if at.millis() < now.millis().saturating_sub(retention.as_millis() as u64) {
        return Err(too_old().detail(format!("Old versions of rows are kept for {} seconds.", retention.as_secs())));
    }
    Ok((at, snapshot))
}

fn timestamp_of(
    session: &mut Session,
    snapshot: &Arc<Snapshot>,
    time: &ast::Expr,
    now: Timestamp,
) -> Result<Timestamp> {
    let (view, catalog) = session.variables.view(snapshot)?;
    let now_micros = now.millis() as i64 * 1000 - POSTGRES_EPOCH_MICROS;
    let context = EvalContext {
        transaction_micros: now_micros,
        statement_micros: now_micros,
        runtime: Some(session.database.client.runtime.clone()),
        ..EvalContext::new(Arc::clone(&view))
    };
    let text = time.to_string();
    bind::routines_needed(&text, None, &catalog).check(&catalog.snapshot, view.role)?;
    let evaluate = |ty: DataType| bind::bind_expression(&text, None, Some((ty, -1)), &catalog)?.eval(&[], &context);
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
    Ok(Timestamp::from_millis(millis + 1).prev())
}

/// Versions of that time may be gone.
fn too_old() -> SqlError {
    SqlError::new(SqlState::SNAPSHOT_TOO_OLD, "AS OF SYSTEM TIME is too far in the past")
}

fn invalid(why: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid AS OF SYSTEM TIME: {why}"))
}
