//! A session's part in [load control](crate::shared::load_control). Only sessions whose blocks have lately met conflicts take part.

use std::pin::pin;

use futures::FutureExt;

use super::{Session, state::State};
use crate::{error::Result, shared::load_control::Ticket};

/// After a conflict so many blocks of the session pass the queue.
const CONTENDING_BLOCKS: u32 = 64;

/// Waits until the session may begin a block. Fails only if it is cancelled.
pub(super) async fn admit(session: &mut Session) -> Result<Option<Ticket>> {
    let Some(left) = session.contending_blocks.checked_sub(1) else { return Ok(None) };
    session.contending_blocks = left;
    // The blocks that run may be waiting for its advisory locks.
    let holds_locks = !session.activity.locks.lock().of_session.is_empty();
    if holds_locks || !session.variables.settings.frequent().controls_load {
        return Ok(None);
    }
    let patience = session.statement_timeout().map(|timeout| timeout / 2);
    let (activity, database) = (&session.activity, &session.database);
    let ticket = pin!(database.load_control.admit(patience).map(Ok));
    activity.now.lock().awaits_admission = true;
    let ticket = activity.canceller.guard(&database.client.runtime, None, ticket).await;
    activity.now.lock().awaits_admission = false;
    ticket.map(Some)
}

/// Notes that the session's transaction has met a conflict.
pub(super) fn note_conflict(session: &mut Session) {
    let State::Open(transaction) = &mut session.state else { return };
    session.contending_blocks = CONTENDING_BLOCKS;
    if let Some(ticket) = &mut transaction.ticket {
        ticket.note_conflict();
    }
}
