//! What transactions need that change the catalog: others keep it in caches, and it is not read like other rows.

use base::{BoxFuture, Span};
use storage::Stamp;

use crate::{
    client::{Isolation, Savepoint, Txn},
    command::{LockMode, WaitPolicy},
    error::{Error, Result},
};

impl Txn {
    /// Opens a fence of this transaction (see `storage::Stamp`), and moves its commit to a timestamp after it, which is answered. It
    /// is closed when the transaction has ended, either way, before `commit`/`rollback` returns.
    pub fn open_fence(&mut self) -> BoxFuture<'_, Result<Stamp>> {
        Box::pin(self.raise_fence())
    }

    /// Reads are as of now from here on, at every level; what must be true at the commit is shown to be so now. For schema changes,
    /// which work on what is there. REPEATABLE READ, whose snapshot ends with that, is serializable afterwards.
    pub fn catch_up(&mut self) -> BoxFuture<'_, Result<Stamp>> {
        Box::pin(async move {
            if self.fixed {
                return Err(Error::Internal("a transaction in the past cannot go on to the present".into()));
            }
            self.times.serial |= self.times.isolation == Isolation::RepeatableRead;
            let stamp = self.fresh_stamp().await?;
            self.move_to(stamp).await?;
            self.times.read_at(stamp);
            Ok(stamp)
        })
    }

    /// As [`Txn::catch_up`], if nothing rests on the transaction's timestamp yet; otherwise nothing happens, and the answer is false.
    pub fn begin_later(&mut self) -> BoxFuture<'_, Result<bool>> {
        Box::pin(async move {
            if self.fixed || self.times.used || !self.depends.is_empty() {
                return Ok(false);
            }
            let stamp = self.fresh_stamp().await?;
            self.times.move_to(stamp);
            self.times.read_at(stamp);
            Ok(true)
        })
    }

    /// Makes the next statement of a serializable transaction read as of its own beginning, if all that was read is the same then. For
    /// the holder of an advisory lock, who expects to see what the holders before have committed.
    pub fn catch_up_for_next_statement(&mut self) {
        self.times.is_behind = self.times.serial && !self.fixed;
    }

    /// Returns the stamp for reads: `to`, or still `from` if something that was read has changed between them.
    pub(super) fn move_if_possible(&mut self, from: Stamp, to: Stamp) -> BoxFuture<'_, Result<Stamp>> {
        Box::pin(async move {
            self.times.statement_due = false;
            match self.move_to(to).await {
                Err(Error::Retry { .. }) => Ok(from),
                moved => moved.map(|()| to),
            }
        })
    }

    /// A stamp of now. The transaction stays where it is.
    pub async fn look_at_fences(&mut self) -> Result<Stamp> {
        self.fresh_stamp().await
    }

    /// Until it is turned off again, what is read is as of now, and must not change before the commit, at every level: a schema
    /// change rests on the rows that it has looked at.
    pub fn read_for_good(&mut self, on: bool) {
        self.times.for_good = on;
    }

    /// More statements may follow. So what it writes without a lock must be seen by whoever waits for the writers of a span
    /// ([`Txn::show_writes`]); otherwise the commit is at hand.
    pub fn outlives_statement(&mut self, on: bool) {
        self.lasting = on;
    }

    /// Of the keys written in a span, locks one if none is locked: then whoever locks the span waits.
    pub fn show_writes<'a>(&'a mut self, span: &'a Span) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if !self.lasting || self.open.next_key(&span.start).is_some_and(|key| span.contains(&key)) {
                return Ok(());
            }
            let Some(key) = self.writes.range(span).next().map(|(key, _)| key.clone()) else { return Ok(()) };
            self.lock_latest(&[key], LockMode::Update, WaitPolicy::Wait).await.map(|_| ())
        })
    }

    /// After going back to a savepoint: what was seen under locks in this span, and is undone, need not be true at the commit.
    pub fn forget_seen(&mut self, span: &Span) {
        self.open.forget_seen(span);
    }

    /// Whether the span is locked as a whole, in whatever mode ([`Txn::lock_spans`]).
    pub fn holds_span(&self, span: &Span) -> bool {
        self.spans.has(span)
    }

    /// Undoes the buffered writes since the savepoint, which stays, and nothing else: locks stay as they are.
    pub fn undo_writes(&mut self, savepoint: Savepoint) {
        self.take_back_writes(savepoint);
    }
}
