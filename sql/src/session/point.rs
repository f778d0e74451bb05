//! The short path: a prepared read of one row, which is a transaction by itself, goes from its cached plan straight to a timestamp and
//! its key. It has no transaction in the session, no environment and no operators.
//!
//! It gives the whole answer or none. A read changes nothing, so whatever is unusual (a plan that is out of date, somebody in the way, a
//! large row, an error of an expression) is left to the general path, which begins anew. Only the cluster's errors, a cancellation and a
//! timeout end the statement here. See `docs/decisions/2026-12-27-short-statements.md`.

use std::{pin::pin, sync::Arc};

use txn::{Glance, PointReader, Stamp};

use super::{
    Ending, Portal, Session, Step,
    portal::{Planned, Run},
};
use crate::{error::Result, exec::PointRead, expr::EvalContext, types::Row};

/// A larger row must count in the memory of the gateway.
const VALUE_BYTES_MAX: usize = 64 << 10;

/// Runs a portal to its end; `None`: it is for the general path, and nothing has happened.
pub(super) async fn read(
    session: &mut Session,
    portal: &mut Portal,
    max_rows: usize,
    ending: Ending,
) -> Result<Option<Step>> {
    let Some(planned) = candidate(session, portal, max_rows, ending) else { return Ok(None) };
    let Some(point) = &planned.point else { return Ok(None) };
    let eval =
        EvalContext { parameters: Arc::clone(&portal.parameters), ..EvalContext::new(Arc::clone(&planned.view)) };
    let limits = session.limits();
    let Some(rows) = limits.guard(pin!(find(session, &planned, point, &eval))).await? else { return Ok(None) };
    portal.run = Run::Done;
    session.database.statistics.count_point_read();
    let tag = if rows.is_empty() { "SELECT 0" } else { "SELECT 1" };
    Ok(Some(Step::Complete(rows, tag.to_owned())))
}

/// The last plan of a portal that is about to run as a transaction of its own, and that no row limit would suspend.
fn candidate(session: &Session, portal: &Portal, max_rows: usize, ending: Ending) -> Option<Arc<Planned>> {
    let prepared = &portal.prepared;
    let is_alone = session.state.is_idle() && ending == Ending::Commit && max_rows != 1;
    let is_fresh = matches!(portal.run, Run::Ready) && portal.cursor.is_none();
    let is_plain = || {
        prepared.statement.parsed.as_of.is_none()
            && prepared.parameters.iter().all(|ty| ty.user_kind().is_none())
            && session.client_encoding().is_unchanged()
    };
    (is_alone && is_fresh && is_plain()).then(|| prepared.planned.lock().clone())?
}

async fn find(
    session: &mut Session,
    planned: &Planned,
    point: &PointRead,
    eval: &EvalContext,
) -> Result<Option<Vec<Row>>> {
    let Ok(Some(mut key)) = point.key(eval) else { return Ok(None) };
    let reader = PointReader::begin(&session.database.client).await?;
    if !is_true_at(planned, reader.stamp(), session) {
        return Ok(None);
    }
    let client = &session.database.client;
    let mut found = reader.get(client, &key).await?;
    if let Glance::Value(entry) = &found {
        let Ok(primary) = point.primary_key(&key, entry) else { return Ok(None) };
        if let Some(primary) = primary {
            key = primary;
            found = reader.get(client, &key).await?;
        }
    }
    Ok(match found {
        Glance::Absent => Some(Vec::new()),
        Glance::Value(value) if value.len() <= VALUE_BYTES_MAX => {
            point.row(&key, &value, eval).ok().map(Vec::from_iter)
        }
        Glance::Value(_) | Glance::Unclear => None,
    })
}

/// Returns true if the general path would take this very plan for a transaction with this stamp.
fn is_true_at(planned: &Planned, stamp: Stamp, session: &Session) -> bool {
    let database = &session.database;
    let catalog = database.catalog.cached(stamp);
    let seen = catalog.and_then(|catalog| database.catalog.seen_from(&catalog, &session.activity.database).ok());
    let Some(snapshot) = seen.map(|seen| database.analyses.attach(seen)) else { return false };
    session.variables.current_view(&snapshot).is_some_and(|view| planned.is_for(&snapshot, view))
}
