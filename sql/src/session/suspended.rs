//! Portals of the extended protocol that have brought some of their rows. Like a cursor, such a portal must not see what its transaction
//! writes meanwhile. The connection owns it; so the session keeps a way to it, and computes its remaining rows before such a write.

use std::sync::Arc;

use parking_lot::Mutex;

use super::{
    Portal, Session, Step,
    cursor::rows_before_change,
    portal::{Planned, Portion, Run},
    run::{Advance, STEP_BYTES, STEP_ROWS, portal_gone},
};
use crate::{error::Result, exec::IndexedRows, types::row_bytes};

/// The portal as it will go on. `None` while the session works on it, and after that has failed.
pub(super) type Suspended = Mutex<Option<Portal>>;

/// Rows that were computed before the client asked for them.
pub(super) struct Rest {
    /// The transaction that they belong to.
    serial: u64,
    planned: Arc<Planned>,
    rows: IndexedRows,
    positions: std::ops::Range<usize>,
    pub portion: Portion,
}

/// Puts a portal that is still reading where the session can reach it.
pub(super) fn suspend(session: &mut Session, portal: &mut Portal) {
    if let Run::Rows(_) | Run::Computed(_) = portal.run {
        let mut inner = Portal::new(Arc::clone(&portal.prepared), Arc::clone(&portal.parameters));
        std::mem::swap(&mut inner.run, &mut portal.run);
        let suspended = Arc::new(Mutex::new(Some(inner)));
        session.resources.suspended.retain(|other| other.strong_count() > 0);
        session.resources.suspended.push(Arc::downgrade(&suspended));
        portal.run = Run::Suspended(suspended);
    }
}

/// Undoes [`suspend`].
pub(super) fn resume(portal: &mut Portal) {
    if let Run::Suspended(suspended) = &portal.run {
        let inner = suspended.lock().take();
        portal.run = inner.map_or(Run::Done, |inner| inner.run);
    }
}

/// Computes the remaining rows of the suspended portals that read one of `relations`, before a statement writes there.
pub(super) async fn finish_portals_on(session: &mut Session, relations: &[u32]) -> Result<()> {
    session.resources.suspended.retain(|other| other.strong_count() > 0);
    for suspended in session.resources.suspended.clone().iter().filter_map(std::sync::Weak::upgrade) {
        let Some(transaction) = session.transaction() else { break };
        let serial = transaction.serial;
        let planned = match suspended.lock().as_ref().map(|portal| &portal.run) {
            Some(Run::Rows(running)) => {
                let is_revived =
                    running.pins.as_ref().is_some_and(|pins| transaction.revived.contains_key(&pins.portal));
                (running.serial == serial || is_revived).then(|| Arc::clone(&running.planned))
            }
            _ => None,
        };
        let reads = |planned: &Arc<Planned>| planned.relations.iter().any(|oid| relations.contains(oid));
        let Some(planned) = planned.filter(reads) else { continue };
        let Some(mut portal) = suspended.lock().take() else { continue };
        let (rows, count) = rows_before_change(session, &mut portal).await?;
        portal.run =
            Run::Computed(Box::new(Rest { serial, planned, rows, positions: 0..count, portion: Portion::default() }));
        *suspended.lock() = Some(portal);
    }
    Ok(())
}

impl Rest {
    /// All of its rows, and the positions of those that were not handed out.
    pub(super) fn into_rows(self) -> (IndexedRows, std::ops::Range<usize>) {
        (self.rows, self.positions)
    }

    /// Hands out rows as `advance_plan` does: to the end, to `max_rows` rows (0: any number), or until a step is full.
    pub(super) async fn advance(&mut self, session: &mut Session, max_rows: usize) -> Result<Advance> {
        // The rows outlive an attempt: they are in the transcript, so the next one has read the same or has failed.
        if session.transaction().is_none_or(|transaction| transaction.first_serial > self.serial) {
            return Err(portal_gone());
        }
        let limit = Some(self.portion.left(max_rows)).filter(|left| *left > 0).unwrap_or(usize::MAX);
        let (mut rows, mut bytes) = (Vec::new(), 0);
        while rows.len() < limit.min(STEP_ROWS) && bytes < STEP_BYTES {
            let Some(position) = self.positions.next() else {
                return Ok(Advance::Finished(rows, self.planned.statement.tag(self.portion.rows as u64)));
            };
            let row = self.rows.get(position).await?.clone();
            bytes += row_bytes(&row);
            rows.push(row);
            self.portion.rows += 1;
        }
        self.portion.is_full = rows.len() >= limit;
        Ok(Advance::Step(if self.portion.is_full { Step::Suspended(rows) } else { Step::Rows(rows) }))
    }
}
