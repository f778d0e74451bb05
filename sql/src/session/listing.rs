//! Reports of a session for the system views: its activity, statistics, prepared statements and cursors.

use std::sync::Arc;

use base::Monotonic;

use super::{
    Portal, Session, Step,
    state::{Failed, State},
};
use crate::{
    error::{Result, SqlError},
    shared::statistics::{Call, Caller, rows_of_tag},
    views::session_objects::{ListedCursor, Listing},
};

pub(super) fn named_objects(session: &mut Session) -> Listing {
    let own = session.transaction().map(|transaction| transaction.cursors.iter().map(listed).collect());
    let mut cursors: Vec<ListedCursor> = own.unwrap_or_default();
    cursors.extend(session.resources.held.iter().map(listed).chain(session.resources.portals.listed()));
    Listing { statements: session.statements.listed(), cursors }
}

fn listed((name, cursor): (&String, &super::NamedCursor)) -> ListedCursor {
    ListedCursor {
        name: name.clone(),
        text: Arc::clone(&cursor.text),
        declared_at: cursor.declared_at,
        holds: cursor.holds,
        is_binary: cursor.is_binary,
        scrolls: cursor.may_scroll(),
    }
}

/// For the statistics of statements: one call, or the continuation of one.
pub(crate) fn count_call(
    session: &mut Session,
    portal: &Portal,
    first: bool,
    started: Monotonic,
    outcome: &Result<Step>,
) {
    let (runtime, retries) = (&session.database.client.runtime, session.repetitions.take_retries());
    session.stopwatch.add_retries(retries);
    session.database.statistics.record(Call {
        caller: Caller { role: session.activity.role, database: session.activity.database.oid },
        fingerprint: portal.prepared.fingerprint(),
        first,
        took: runtime.now().since(started),
        rows: match outcome {
            Ok(Step::Complete(_, tag)) => rows_of_tag(tag),
            Ok(Step::Suspended(_)) => portal.brought() as u64,
            _ => 0,
        },
        error: outcome.as_ref().err().map(SqlError::state),
        retries,
        plan: portal.prepared.plan(),
        at: runtime.wall_micros(),
    });
}

pub(super) fn report_active(session: &Session, text: &Arc<str>) {
    let now = session.database.client.runtime.wall_micros();
    let mut activity = session.activity.now.lock();
    activity.state = "active";
    activity.query = Arc::clone(text);
    activity.query_start = Some(now);
    activity.state_change = Some(now);
}

pub(super) fn report_idle(session: &Session) {
    let now = session.database.client.runtime.wall_micros();
    let mut activity = session.activity.now.lock();
    activity.state = match &session.state {
        State::Idle => "idle",
        State::Implicit(_) | State::Open(_) => "idle in transaction",
        State::Failed(_) => "idle in transaction (aborted)",
    };
    activity.state_change = Some(now);
    activity.transaction_start = match &session.state {
        State::Implicit(transaction) | State::Open(transaction) => {
            Some(transaction.micros + crate::types::datetime::POSTGRES_EPOCH_MICROS)
        }
        State::Idle | State::Failed(_) => None,
    };
    if matches!(session.state, State::Idle | State::Failed(Failed { transaction: None, .. })) {
        session.resources.locks.end_transaction();
    }
    let name = &session.variables.settings.frequent().application_name;
    if activity.application_name != *name {
        activity.application_name.clone_from(name);
    }
}
