//! `AS OF SYSTEM TIME`: transactions that read the database as it was. They take no locks, write nothing, and see the catalog
//! of their time too, but with the rights of the present: what was taken from a role is not to be had by asking for yesterday.

use std::sync::Arc;

use base::Timestamp;
use sqlparser::ast;
use txn::Txn;

use super::{Session, State, modes::mirror_characteristics, state::failed_block};
use crate::{
    catalog::Snapshot,
    error::{Result, SqlError, SqlState},
    shared::moment::timestamp_of,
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
        Moment::Time(time) => {
            let (view, catalog) = session.variables.view(&snapshot)?;
            timestamp_of(time, (&view, &catalog), &session.database.client.runtime, now)?
        }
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

/// Versions of that time may be gone.
fn too_old() -> SqlError {
    SqlError::new(SqlState::SNAPSHOT_TOO_OLD, "AS OF SYSTEM TIME is too far in the past")
}
