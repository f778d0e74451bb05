//! Locks on whole spans. While a transaction has any, it tells the leaders once a second. A leader that has not kept one in
//! between says so, and then the transaction cannot commit: others may have had the span. The exception are spans that are only
//! held against writers ([`Txn::hold_spans`]).

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use base::{BoxFuture, Span, Timestamp, TxnId};
use parking_lot::Mutex;
use storage::Stamp;

use crate::{
    client::{Isolation, Txn, TxnClient, TxnStats, wait::Patience},
    command::{Blocker, Command, LockMode, LockSpans, SpanMode, SpanPurpose, SpanReply},
    error::{Error, Result, RetryReason},
};

type Locked = (Span, SpanMode);

/// Those of one transaction. They are released when it is dropped, which is after its outcome.
#[derive(Default)]
pub(crate) struct SpanLocks {
    shared: Option<Arc<Shared>>,
    /// One of them was taken by [`Txn::lock_spans`]: its loss cannot be made up for.
    pub must_last: bool,
    /// For each span of [`Txn::hold_spans`], a timestamp drawn once it was held.
    held_since: BTreeMap<Span, Timestamp>,
}

/// Shared with the task that keeps them.
struct Shared {
    client: TxnClient,
    txn: TxnId,
    begin_ts: Timestamp,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// In the order of their locking.
    held: Vec<Locked>,
    /// Those of a request that has not ended.
    asked: Vec<Locked>,
    /// There is a task that keeps them.
    kept: bool,
    lost: bool,
    /// See [`LockSpans::committed`].
    committed: Timestamp,
    over: bool,
    /// Releases under way: they must not overtake the next request.
    releasing: usize,
}

impl Txn {
    /// Keeps writers out of `spans`, for a schema change. Unlike those of [`Txn::lock_spans`], these locks may be lost with a leader:
    /// the transaction still commits if nobody has written there since they were granted. Returns a stamp of that time.
    pub fn hold_spans<'a>(&'a mut self, spans: &'a [Span], mode: SpanMode) -> BoxFuture<'a, Result<Stamp>> {
        Box::pin(async move {
            self.lock_whole(spans, mode, true).await?;
            // A serializable transaction has just moved to a fresh stamp.
            let now = if self.times.serial { self.times.firm } else { self.fresh_stamp().await? };
            for span in spans {
                self.spans.held_since.entry(span.clone()).or_insert(now.timestamp);
            }
            Ok(now)
        })
    }

    /// See [`Txn::lock_spans`].
    pub(super) async fn lock_whole(&mut self, spans: &[Span], mode: SpanMode, wait: bool) -> Result<()> {
        if self.fixed {
            return Err(Error::Internal("a transaction in the past cannot lock".into()));
        }
        self.times.used = true;
        let shared = self.span_locks().await?;
        while shared.state.lock().releasing > 0 {
            self.client.runtime.sleep(Duration::from_millis(1)).await;
        }
        let held = shared.state.lock().held.clone();
        let wanted = spans.iter().map(|span| (span.clone(), mode));
        let wanted: Vec<Locked> = wanted.filter(|wanted| !held.contains(wanted)).collect();
        if wanted.is_empty() {
            return Ok(());
        }
        shared.state.lock().asked = wanted.clone();
        let outcome = self.acquire_spans(&shared, &wanted, wait).await;
        self.client.wait_is_over(&self.open);
        shared.state.lock().asked.clear();
        if let Err(error) = outcome {
            shared.release_later(wanted);
            return Err(error);
        }
        let kept = {
            let mut state = shared.state.lock();
            state.held.extend(wanted);
            std::mem::replace(&mut state.kept, true)
        };
        self.times.firm_is_fresh = false;
        if !kept {
            let kept = Arc::clone(&shared);
            self.client.runtime.spawn(Box::pin(async move { kept.keep().await }));
        }
        self.see_the_newest().await
    }

    async fn span_locks(&mut self) -> Result<Arc<Shared>> {
        if let Some(shared) = &self.spans.shared {
            return Ok(Arc::clone(shared));
        }
        let begin_ts = self.begin_ts().await?;
        let (client, txn) = (self.client.clone(), self.open.id);
        let shared = Arc::new(Shared { client, txn, begin_ts, state: Mutex::default() });
        self.spans.shared = Some(Arc::clone(&shared));
        Ok(shared)
    }

    /// Asks all ranges at once until all have granted them. Who has to wait in one range holds nothing in the others: there may
    /// be somebody who is waited for and has yet to go there.
    async fn acquire_spans(&mut self, shared: &Shared, wanted: &[Locked], wait: bool) -> Result<()> {
        let timeout_at = self.lock_timeout.map(|timeout| self.client.runtime.now() + timeout);
        let mut patience = Patience::endless(LockMode::Update);
        loop {
            let replies = shared.ask(wanted, SpanPurpose::Take, &mut self.stats).await?;
            let ranges = replies.len();
            let waiting: Vec<Vec<Blocker>> = replies
                .into_iter()
                .filter_map(|reply| match reply {
                    SpanReply::Waiting(blockers) => Some(blockers),
                    SpanReply::Held | SpanReply::Lost => None,
                })
                .collect();
            if waiting.is_empty() {
                return Ok(());
            }
            if waiting.len() < ranges {
                shared.ask(wanted, SpanPurpose::Release, &mut self.stats).await?;
            }
            let blockers: Vec<Blocker> = waiting.into_iter().flatten().collect();
            if let (false, Some(first)) = (wait, blockers.first()) {
                return Err(Error::LockNotAvailable { key: first.key.clone(), other: first.txn });
            }
            self.give_up_at(timeout_at, &blockers)?;
            self.wait_out(&mut patience, blockers).await?;
        }
    }

    /// Who has waited for a lock wants to see what those before did. Where something was read already it stays as it was, or the
    /// transaction fails.
    async fn see_the_newest(&mut self) -> Result<()> {
        let read_ts = self.read_ts().await?;
        if self.times.serial {
            return self.move_forward(read_ts).await;
        }
        if self.times.isolation == Isolation::RepeatableRead && self.reads.is_empty() && self.is_read_only() {
            let stamp = self.fresh_stamp().await?;
            self.move_to(stamp).await?;
            self.times.read = Some(stamp);
        }
        Ok(())
    }

    /// Before the commit: all locks on spans are there, and have been all the time.
    pub(super) async fn check_spans(&mut self) -> Result<()> {
        let Some(shared) = &self.spans.shared else { return Ok(()) };
        let held = shared.state.lock().held.clone();
        if held.is_empty() {
            return Ok(());
        }
        let replies = shared.ask(&held, SpanPurpose::Keep, &mut self.stats).await?;
        let is_lost = shared.state.lock().lost || replies.contains(&SpanReply::Lost);
        if is_lost { Box::pin(self.check_unwritten(held)).await } else { Ok(()) }
    }

    /// Makes up for lost locks: their spans count as read when they were granted, so no write can lie between that and the commit.
    async fn check_unwritten(&mut self, held: Vec<Locked>) -> Result<()> {
        let lost = |(key, other)| Error::Retry { reason: RetryReason::LockLost, key, other };
        self.move_forward(self.times.firm.timestamp).await?;
        for (span, _) in held {
            let since = self.spans.held_since.get(&span).copied().filter(|_| !self.spans.must_last);
            let since = since.ok_or_else(|| lost((None, None)))?;
            let changed = self.find_change(std::slice::from_ref(&span), since, self.times.firm.timestamp).await?;
            if changed.is_some() {
                return Err(lost(changed.unzip()));
            }
            self.premises.unanswered.add_span(span);
        }
        Ok(())
    }
}

impl SpanLocks {
    /// The transaction has committed at this timestamp, or may have done so at the latest.
    pub(crate) fn ended_at(&self, committed: Timestamp) {
        if let Some(shared) = &self.shared {
            shared.state.lock().committed = committed;
        }
    }

    /// How many there are, to go back to.
    pub(crate) fn mark(&self) -> usize {
        self.shared.as_ref().map_or(0, |shared| shared.state.lock().held.len())
    }

    pub(crate) fn has(&self, span: &Span) -> bool {
        self.shared.as_ref().is_some_and(|shared| shared.state.lock().held.iter().any(|(held, _)| held == span))
    }

    /// Releases all but the first `mark`.
    pub(crate) fn rollback_to(&self, mark: usize) {
        if let Some(shared) = &self.shared {
            let undone = shared.state.lock().take_from(mark);
            shared.release_later(undone);
        }
    }
}

impl Drop for SpanLocks {
    fn drop(&mut self) {
        if let Some(shared) = self.shared.take() {
            let held = {
                let mut state = shared.state.lock();
                state.over = true;
                state.take_from(0)
            };
            shared.release_later(held);
        }
    }
}

impl State {
    /// All but the first `mark`, and what a request that was given up may have left.
    fn take_from(&mut self, mark: usize) -> Vec<Locked> {
        let mut taken = self.held.split_off(mark.min(self.held.len()));
        taken.append(&mut self.asked);
        taken
    }
}

impl Shared {
    /// Asks every range that one of the spans reaches into.
    async fn ask(&self, spans: &[Locked], purpose: SpanPurpose, stats: &mut TxnStats) -> Result<Vec<SpanReply>> {
        let mut wholes: Vec<Span> = spans.iter().map(|(span, _)| span.clone()).collect();
        wholes.sort();
        wholes.dedup();
        let committed = self.state.lock().committed;
        let make = |pieces: &[Span]| {
            let reaches = |span: &Span| pieces.iter().any(|piece| span.contains(&piece.start));
            Command::LockSpans(LockSpans {
                txn: self.txn,
                begin_ts: self.begin_ts,
                at: pieces.first().map(|piece| piece.start.clone()).unwrap_or_default(),
                spans: spans.iter().filter(|(span, _)| reaches(span)).cloned().collect(),
                purpose,
                committed,
            })
        };
        self.client.each_span(&wholes, make, self.client.deadline(), stats).await
    }

    fn release_later(self: &Arc<Self>, spans: Vec<Locked>) {
        if spans.is_empty() {
            return;
        }
        self.state.lock().releasing += 1;
        let shared = Arc::clone(self);
        self.client.runtime.spawn(Box::pin(async move {
            if let Err(error) = shared.ask(&spans, SpanPurpose::Release, &mut TxnStats::default()).await {
                tracing::debug!(txn = %shared.txn, %error, "locks on spans are left to expire");
            }
            shared.state.lock().releasing -= 1;
        }));
    }

    async fn keep(&self) {
        loop {
            self.client.runtime.sleep(self.client.options.heartbeat_interval).await;
            let held = {
                let state = self.state.lock();
                if state.over {
                    return;
                }
                state.held.clone()
            };
            let replies = self.ask(&held, SpanPurpose::Keep, &mut TxnStats::default()).await.unwrap_or_default();
            // What was released in the meantime is not missed.
            let mut state = self.state.lock();
            state.lost |= replies.contains(&SpanReply::Lost) && state.held.starts_with(&held);
        }
    }
}
