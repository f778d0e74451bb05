//! When a change of many rows stops locking and buffering them, and streams them instead ([`txn::Stream`]).
//!
//! Streamed rows cannot be read back before the last one is written, and what is in their way is learned late. So only a change
//! streams that runs no code of users and never has to react to what it finds:
//!
//! | | |
//! |---|---|
//! | INSERT | without ON CONFLICT. A taken key of another index than the primary one is judged by its row (`claim`), so there is no such index, or nobody else sees the table |
//! | UPDATE, DELETE | under SERIALIZABLE, where a row that has changed is a conflict in any case; UPDATE leaves unique keys alone |

use txn::{Expected, Isolation};

use super::{row::duplicate, update::changes_unique_key};
use crate::{
    error::Result,
    exec::{Reservation, Run, bulk::Loader},
    plan::{Change, Plan, Target, Tree},
};

#[derive(Default)]
pub(super) enum Streaming {
    #[default]
    Unbegun,
    /// With the positions of the secondary indexes in which earlier statements have left nothing in the buffer.
    NotYet(Vec<usize>),
    Never,
    On(Box<Loader>, Reservation),
}

impl Streaming {
    /// Prepares for a portion of so many rows: begins to stream if it is time, or sends what is due.
    pub async fn next_portion(&mut self, change: &Change, rows: usize, run: &mut Run<'_>) -> Result<()> {
        let target = change.target();
        let is_unseen = run.unseen == Some(target.relation.id);
        if let Streaming::Unbegun = self {
            let is_empty = run.txn.buffered_bytes() == 0;
            let is_untouched = |position: &usize| is_empty || !run.txn.has_writes_in(&target.layouts[*position].span());
            *self = Streaming::NotYet((1..target.layouts.len()).filter(is_untouched).collect());
        }
        match self {
            Streaming::NotYet(untouched) if is_unseen || run.txn.should_stream(rows) => {
                *self = match Box::pin(open(change, is_unseen, untouched, run)).await? {
                    Some(loader) => Streaming::On(Box::new(loader), run.state.written.memory.another()),
                    None => Streaming::Never,
                };
            }
            Streaming::On(loader, memory) => {
                memory.resize(loader.size_bytes())?;
                let sent = loader.make_room(run.txn).await;
                sent.map_err(|error| error.worded(|index, row| duplicate(target, index, row, run.eval)))?;
            }
            Streaming::Unbegun | Streaming::NotYet(_) | Streaming::Never => {}
        }
        Ok(())
    }

    /// Returns where rows go; `None`: into the transaction's buffer, under locks.
    pub fn loader(&mut self) -> Option<&mut Loader> {
        match self {
            Streaming::On(loader, _) => Some(loader),
            Streaming::Unbegun | Streaming::NotYet(_) | Streaming::Never => None,
        }
    }

    /// Waits until all streamed rows are written.
    pub async fn finish(&mut self, target: &Target, run: &mut Run<'_>) -> Result<()> {
        let Streaming::On(loader, _memory) = std::mem::take(self) else { return Ok(()) };
        let written = loader.finish(run.txn).await;
        written.map_err(|error| error.worded(|index, row| duplicate(target, index, row, run.eval)))
    }
}

/// Opens a loader, if the change can stream.
async fn open(change: &Change, is_unseen: bool, untouched: &[usize], run: &mut Run<'_>) -> Result<Option<Loader>> {
    let layouts = &change.target().layouts;
    let expected = match change {
        _ if runs_user_code(change) => return Ok(None),
        Change::Merge(_) => return Ok(None),
        Change::Insert(insert) if insert.on_conflict.is_some() => return Ok(None),
        Change::Insert(_) if is_unseen => return Loader::unseen(run.txn, layouts).await.map(Some),
        Change::Insert(_) if layouts[1..].iter().any(|layout| layout.is_unique()) => return Ok(None),
        Change::Insert(_) => Expected::Absent,
        _ if run.txn.isolation() != Isolation::Serializable => return Ok(None),
        Change::Update(update) if changes_unique_key(update) => return Ok(None),
        Change::Update(_) | Change::Delete(_) => Expected::Unchanged,
    };
    Loader::of_intents(run.txn, layouts, expected, untouched).await.map(Some)
}

fn runs_user_code(change: &Change) -> bool {
    change.target().runs_user_code() || Plan::Change(Box::new(change.clone())).calls_routine()
}
