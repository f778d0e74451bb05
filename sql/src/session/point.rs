//! The short path: a statement about one row goes from its cached plan straight to its key, without an environment or operators.
//!
//! | | |
//! |---|---|
//! | [`alone`] | a transaction by itself, without one in the session: a read is a timestamp and the key, a change is `optimistic` |
//! | [`within_transaction`] | any other read, `INSERT`, `UPDATE` or `DELETE` |
//!
//! It gives the whole answer or none. Whatever is unusual (a plan that is out of date, a large row, an error of an expression) is left to
//! the general path, which begins anew. Only the cluster's errors, a cancellation and a timeout end the statement here. See
//! `docs/decisions/2026-12-27-short-statements.md`.

use std::{pin::pin, sync::Arc};

use bytes::Bytes;
use txn::{Glance, PointReader, Stamp, TxnClient};

use super::{
    Ending, Portal, Session, Step, optimistic,
    portal::{Planned, Run},
    prepare::depend_on,
    run::{Advance, account_writes, check_definitions, has_open_cursors, warn_of_locks},
    state::failed_block,
    transcript::{Extent, NOTHING, Pins, Request},
};
use crate::{
    error::Result,
    exec::{Answer, Getter, Point, PointRead},
    expr::EvalContext,
    plan::{Change, Statement},
    types::{Row, Value},
};

/// Runs a portal to its end, if it is a transaction by itself; `None`: it is for the general path, and nothing has happened.
pub(super) async fn alone(
    session: &mut Session,
    portal: &mut Portal,
    max_rows: usize,
    ending: Ending,
) -> Result<Option<Step>> {
    if !session.state.is_idle() || ending != Ending::Commit {
        return Ok(None);
    }
    let Some(planned) = candidate(session, portal, max_rows) else { return Ok(None) };
    let Some(Point::Read(point)) = planned.point.as_deref() else {
        return Box::pin(optimistic::change(session, portal, &planned)).await;
    };
    let eval =
        EvalContext { parameters: Arc::clone(&portal.parameters), ..EvalContext::new(Arc::clone(&planned.view)) };
    let limits = session.limits();
    let Some(rows) = limits.guard(pin!(find(session, &planned, point, &eval))).await? else { return Ok(None) };
    portal.run = Run::Done;
    session.database.statistics.count_point_read();
    let tag = if rows.is_empty() { "SELECT 0" } else { "SELECT 1" };
    Ok(Some(Step::Complete(rows, tag.to_owned())))
}

/// Runs a portal to its end within the session's transaction; `None`: it is for the general path, and nothing is written.
pub(super) async fn within_transaction(
    session: &mut Session,
    portal: &mut Portal,
    max_rows: usize,
) -> Result<Option<Advance>> {
    let Some(planned) = candidate(session, portal, max_rows).filter(|_| !has_open_cursors(session)) else {
        return Ok(None);
    };
    let (pins, limits) = (session.pins(), session.limits());
    let outcome = limits.guard(pin!(run(session, &portal.parameters, &planned, pins.as_ref()))).await;
    let Some(outcome) = outcome.transpose() else { return Ok(None) };
    // A block that is repeated asks the general path for the same answer.
    if let Some(pins) = &pins {
        session.ask_start(&portal.prepared, &portal.parameters, pins);
        session.answer(|_| Ok(NOTHING))?;
        session.ask(|| Request::Take { portal: pins.portal, extent: Extent::Step(max_rows) });
    }
    warn_of_locks(session);
    let Answer { rows, affected } = outcome?;
    account_writes(session, &planned.statement, Some(affected))?;
    let tag = planned.statement.tag(affected);
    if let Some(pins) = &pins {
        session.answer_rows(&portal.prepared, &rows, Some(&tag), pins)?;
    }
    portal.run = Run::Done;
    session.database.statistics.count_point_statement();
    Ok(Some(Advance::Finished(rows, tag)))
}

/// The last plan of a portal that is about to run, if it is one for the short path and no row limit would suspend it.
fn candidate(session: &Session, portal: &Portal, max_rows: usize) -> Option<Arc<Planned>> {
    let prepared = &portal.prepared;
    let planned = prepared.planned.lock().as_ref().filter(|planned| planned.point.is_some()).cloned()?;
    let is_fresh = matches!(portal.run, Run::Ready) && portal.cursor.is_none();
    let is_plain = prepared.statement.parsed.as_of.is_none()
        && prepared.parameters.iter().all(|ty| ty.user_kind().is_none())
        && session.client_encoding().is_unchanged();
    (is_fresh && is_plain && (max_rows != 1 || prepared.columns.is_none())).then_some(planned)
}

async fn run(
    session: &mut Session,
    parameters: &Arc<[Value]>,
    planned: &Planned,
    pins: Option<&Pins>,
) -> Result<Option<Answer>> {
    let snapshot = session.snapshot().await?;
    let is_current = session.variables.view(&snapshot).is_ok_and(|(view, _)| planned.is_for(&snapshot, &view));
    let forbidden = session.transaction().and_then(|transaction| transaction.forbidden_writes());
    let may_run = is_current && forbidden.is_none_or(|scope| planned.statement.writes(scope).is_none());
    let Some(point) = planned.point.as_ref().filter(|_| may_run) else { return Ok(None) };
    depend_on(session, planned);
    let mut eval = session.eval_context(Arc::clone(&planned.view))?;
    eval.parameters = Arc::clone(parameters);
    if let Some(pins) = pins {
        (eval.statement_micros, eval.draws) = (pins.micros, Some(Arc::clone(&pins.draws)));
    }
    let row_id = match needs_row_id(&planned.statement) {
        true => Some(Box::pin(session.database.sequences.row_ids(1, &snapshot)).await?),
        false => None,
    };
    let txn = &mut session.transaction().ok_or_else(failed_block)?.txn;
    let (stamp, waits) = (txn.stamp().await?, txn.stats().lock_waits);
    let answer = point.run(&planned.statement, row_id, txn, &eval).await?;
    if txn.stats().lock_waits != waits {
        Box::pin(check_definitions(txn, stamp)).await?;
    }
    Ok(answer)
}

fn needs_row_id(statement: &Statement) -> bool {
    let Statement::Change(change) = statement else { return false };
    matches!(&**change, Change::Insert(insert) if insert.target.layouts[0].hidden_slot().is_some())
}

async fn find(
    session: &mut Session,
    planned: &Planned,
    point: &PointRead,
    eval: &EvalContext,
) -> Result<Option<Vec<Row>>> {
    let Ok(Some(key)) = point.key(eval) else { return Ok(None) };
    let (reader, first) = PointReader::begin(&session.database.client, &key).await?;
    if !is_true_at(planned, reader.stamp(), session) {
        return Ok(None);
    }
    point.follow(key, first, &mut Alone { reader, client: &session.database.client }, eval).await
}

/// The reader of a statement that is a transaction by itself.
struct Alone<'a> {
    reader: PointReader,
    client: &'a TxnClient,
}

impl Getter for Alone<'_> {
    async fn glance(&mut self, key: &Bytes) -> Result<Glance> {
        Ok(self.reader.get(self.client, key).await?)
    }
}

/// Returns true if the general path would take this very plan for a transaction with this stamp.
pub(super) fn is_true_at(planned: &Planned, stamp: Stamp, session: &Session) -> bool {
    let database = &session.database;
    let catalog = database.catalog.cached(stamp);
    let seen = catalog.and_then(|catalog| database.catalog.seen_from(&catalog, &session.activity.database).ok());
    let Some(snapshot) = seen.map(|seen| database.analyses.attach(seen)) else { return false };
    session.variables.current_view(&snapshot).is_some_and(|view| planned.is_for(&snapshot, view))
}
