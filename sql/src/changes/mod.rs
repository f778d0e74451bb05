//! Logical replication: the commits of some tables in their order, as messages of `pgoutput`.
//!
//! There is no log of the whole database to be read. A [`Feed`] asks the ranges again and again for the versions of a period that is
//! over, and sorts them by their timestamps:
//!
//! 1. `timeline` follows the catalog, and cuts time into periods within which the published tables stay as they are.
//! 2. `gather` reads the changes of a period into a sorter, which goes on on disk where they are many.
//! 3. `pgoutput` writes them as messages, some at a time: nothing more is read before the reader has taken them.
//!
//! Why no commit is missed: `docs/decisions/2026-12-26-logical-replication.md`.

mod gather;
mod pgoutput;
mod timeline;

use std::{pin::pin, sync::Arc, time::Duration};

use base::{Runtime, Timestamp};

pub use self::pgoutput::{Message, Wishes};
use self::{
    gather::{Event, gather},
    pgoutput::Encoder,
    timeline::{Period, Timeline},
};
use crate::{
    error::{Result, SqlError, SqlState},
    exec::{Reservation, Sorted, Workspace, pace::Paced},
    shared::{Canceller, Database, slots::fallen_behind},
    types::{FormatOptions, described::Lsn},
};

/// How far a period ends behind the present. Who has begun before its end, and commits after it was read, has to move forward in time:
/// most transactions are over sooner.
const LAG_MILLIS: u64 = 200;
/// The least and the greatest pause between two polls.
const PAUSES: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(5));
/// Messages that are handed out at once.
const BATCH_BYTES: usize = 64 << 10;

/// The changes of some publications from a position on.
pub struct Feed {
    database: Arc<Database>,
    canceller: Canceller,
    workspace: Workspace,
    timeline: Timeline,
    encoder: Encoder,
    /// The period that is being sent, and what is left of it.
    current: Option<(Period, Sorted<Event>)>,
    /// All commits before it have been handed out.
    position: Lsn,
    pause: Duration,
}

/// What a feed hands out at a time.
pub struct Batch {
    pub messages: Vec<Message>,
    /// With them, all commits before this have been handed out.
    pub position: Lsn,
}

impl Feed {
    /// Begins with the commits from `start` on. Fails with 42704 for a publication that does not exist, and with 55000 if versions of that
    /// time are gone.
    pub(crate) async fn open(
        database: &Arc<Database>,
        (home, start): (u32, Lsn),
        wishes: Wishes,
        (canceller, workspace, format): (Canceller, Workspace, FormatOptions),
    ) -> Result<Feed> {
        let timeline = Timeline::open(database, home, wishes.publications, start.before()).await;
        Ok(Feed {
            database: Arc::clone(database),
            canceller,
            workspace,
            timeline: timeline.map_err(|error| explain(error, start))?,
            encoder: Encoder::new(format, wishes.is_binary),
            current: None,
            position: start,
            pause: Duration::ZERO,
        })
    }

    /// Returns the next messages, or none after a poll that has found nothing. A feed must not be used again after an error, or after
    /// this future was dropped.
    pub async fn next(&mut self) -> Result<Batch> {
        let (canceller, runtime) = (self.canceller.clone(), Arc::clone(&self.database.client.runtime));
        let advanced = canceller.guard(&runtime, None, pin!(self.advance(&*runtime))).await;
        advanced.map_err(|error| explain(error, self.position))?;
        Ok(Batch { messages: self.encoder.take(), position: self.position })
    }

    async fn advance(&mut self, runtime: &dyn Runtime) -> Result<()> {
        let mut pace = Paced::new(runtime);
        if self.current.is_none() {
            self.current = self.poll(runtime).await?;
        }
        let Some((period, events)) = &mut self.current else { return Ok(()) };
        while self.encoder.size_bytes() < BATCH_BYTES {
            let Some(event) = events.next(&Event::order, &mut pace).await? else {
                self.encoder.commit();
                self.position = Lsn::after(period.until);
                self.current = None;
                break;
            };
            self.encoder.change(period, &event)?;
            self.position = self.position.max(Lsn::after(event.ts.prev()));
        }
        Ok(())
    }

    /// Reads the next period; `None`: none is over yet.
    async fn poll(&mut self, runtime: &dyn Runtime) -> Result<Option<(Period, Sorted<Event>)>> {
        if !self.timeline.has_periods() {
            runtime.sleep(std::mem::replace(&mut self.pause, PAUSES.0)).await;
            let now = self.database.client.begin().stamp().await?.timestamp;
            self.timeline.extend(Timestamp::from_millis(now.millis().saturating_sub(LAG_MILLIS))).await?;
        }
        let Some(period) = self.timeline.next_period().await? else { return Ok(None) };
        let (begun, bytes_max) = (runtime.now(), self.database.options.statement_memory_bytes_max);
        let memory = Reservation::in_workspace(&self.database.memory, bytes_max, self.workspace.clone());
        let (events, count) = gather(&self.database.client, &period, memory).await?;
        if count == 0 {
            // Many quiet tables take no more than half of the time.
            self.pause = runtime.now().since(begun).clamp(PAUSES.0, PAUSES.1);
        }
        self.encoder.begin_period(&self.database, &period)?;
        Ok(Some((period, events)))
    }
}

fn explain(error: SqlError, position: Lsn) -> SqlError {
    if error.state() == SqlState::SNAPSHOT_TOO_OLD { fallen_behind(position) } else { error }
}
