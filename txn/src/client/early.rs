//! Transactions that write more than their gateway keeps. Their writes leave early: as intents, while the transaction is still at
//! work, and the buffer is free for more. In the end the primary alone decides. The leaders' half is `server/early.rs`, the
//! argument is in `docs/transactions.md`.
//!
//! Others neither wait for such a transaction when they read ([`Txn::look_past`]) nor have to find its many intents resolved when
//! it is over: what they have learned of its fate goes along with their reads.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use base::{Span, Timestamp, TxnId};
use bytes::Bytes;
use futures::{StreamExt, channel::mpsc, future::join_all};
use parking_lot::Mutex;
use storage::range::SYSTEM_END;

use crate::{
    client::{
        Txn, TxnClient, TxnStats,
        batch::{Batch, ONE_RANGE_BYTES, ONE_RANGE_KEYS},
        commit::{Attempt, Tally, aborted_by_recovery},
        read::unexpected_reply,
        read_set::ReadSet,
        recovery::{self, Asker, Fate},
        sender::Pace,
        wait::Patience,
    },
    command::{Blocker, Command, IntentList, Key, Known, LockMode, PrewriteReply, TxnStatus},
    error::{Error, Result},
};

/// Spans whose intents are resolved at the same time.
const SPANS_AT_ONCE: usize = 2;
/// Transactions whose leftovers a gateway clears away at the same time.
const CLEANING_MAX: usize = 64;
/// Their owners have so many times [`Options::orphan_grace`](crate::Options) to do it.
const CLEAN_AFTER_GRACES: u32 = 5;

/// What a transaction has written early.
#[derive(Debug)]
pub(crate) struct Early {
    pub(super) primary: Key,
    /// The primary's intent is there: until then no other may be.
    stands: bool,
    chunks: u32,
    /// Where there may be intents; wider where there are many.
    pub(super) written: ReadSet,
    /// Nothing is sent through this. Each request that is under way in the background has a clone of the sender.
    pub(super) under_way: (mpsc::Sender<()>, mpsc::Receiver<()>),
}

impl Early {
    fn new(primary: Key) -> Early {
        let (written, under_way) = (ReadSet::default(), mpsc::channel(0));
        Early { primary, stands: false, chunks: 0, written, under_way }
    }

    pub(super) fn next_chunk(&mut self) -> u32 {
        self.chunks += 1;
        self.chunks - 1
    }
}

/// What a transaction has learned of those whose early intents it has met: when they have committed, if they have, and up to which
/// timestamp that is known.
#[derive(Debug, Default)]
pub(crate) struct Fates {
    others: BTreeMap<TxnId, (Option<Timestamp>, Timestamp)>,
    /// The transaction itself, while it looks at what is there without its own early writes.
    pub(super) hidden: Option<TxnId>,
}

/// The transactions whose leftovers are being cleared away, or will be.
pub(crate) type Cleaning = Mutex<BTreeSet<TxnId>>;

impl Fates {
    /// What a read at a timestamp can rest on.
    pub(crate) fn known_at(&self, at: Timestamp) -> Vec<Known> {
        let others = self.others.iter().filter(|(_, (_, until))| at <= *until);
        let others = others.map(|(txn, (commit_ts, _))| Known { txn: *txn, commit_ts: *commit_ts });
        others.chain(self.hidden.map(|txn| Known { txn, commit_ts: None })).collect()
    }

    fn learn(&mut self, txn: TxnId, commit_ts: Option<Timestamp>, until: Timestamp) {
        let known = self.others.entry(txn).or_default();
        if until >= known.1 {
            *known = (commit_ts, until);
        }
    }
}

impl Txn {
    /// Returns false if the transaction has neither a buffered write nor an early intent in the span.
    pub fn may_have_written(&mut self, span: &Span) -> bool {
        let mut early = self.early.iter_mut().flat_map(|early| early.written.spans(|_| false));
        early.any(|written| written.overlaps(span)) || self.has_writes_in(span)
    }

    /// Whether the buffered writes are too much for one request, and for a list in the primary.
    pub(super) async fn is_large(&self) -> Result<bool> {
        let options = &self.client.options;
        if self.writes.size_bytes() > options.early_write_bytes {
            return Ok(true);
        }
        let Some((first, last)) = self.writes.bounds().filter(|_| self.writes.len() > options.staged_keys_max) else {
            return Ok(false);
        };
        let route = self.client.cluster.locate(first, self.client.deadline()).await?;
        let is_one_request = self.writes.len() <= ONE_RANGE_KEYS && self.writes.size_bytes() <= ONE_RANGE_BYTES;
        Ok(!is_one_request || !route.descriptor.span.contains(last))
    }

    /// Writes all that is buffered. It stays in the buffer until it is written: who cancels the statement drops this call.
    pub(super) async fn write_early(&mut self) -> Result<()> {
        let (begin_ts, read_ts) = (self.begin_ts().await?, self.read_ts().await?);
        self.ahead.forget();
        let writes = Arc::clone(&self.writes);
        let batch = Batch::of_writes(&self.open, begin_ts, &writes);
        let early = self.early.get_or_insert_with(|| Early::new(batch.primary().clone()));
        let (chunk, primary) = (early.next_chunk(), early.primary.clone());
        self.open.state.lock().primary = Some(primary.clone());
        self.client.watch(&self.open);
        self.write_chunk(&batch, (chunk, &primary), read_ts).await?;
        self.open.written(batch.written_keys());
        self.writes = Arc::new(writes.successor());
        Ok(())
    }

    /// Sends a chunk until all of its intents are there, and waits for whoever is in the way.
    pub(super) async fn write_chunk(&mut self, batch: &Batch, chunk: (u32, &Key), read_ts: Timestamp) -> Result<()> {
        let timeout_at = self.lock_timeout.map(|timeout| self.client.runtime.now() + timeout);
        let (mut patience, mut pace) = (Patience::endless(LockMode::Update), Pace::default());
        let mut deadline = self.client.deadline();
        let mut pending = batch.items();
        while !pending.is_empty() {
            let mut tally = self.send_early(batch, chunk, &pending, read_ts, deadline).await?;
            if let Some(stop) = tally.stop {
                return Err(stop.error);
            }
            if tally.committed.is_some() || tally.pushed.is_some() {
                return Err(unexpected_reply());
            }
            tally.again.sort_unstable();
            if tally.again.len() < pending.len() {
                deadline = self.client.deadline();
            }
            pending = tally.again;
            if !tally.blockers.is_empty() {
                self.give_up_at(timeout_at, &tally.blockers)?;
                self.wait_out(&mut patience, tally.blockers).await?;
            } else if tally.unclear {
                self.client.pause_after_change(&mut pace, true, deadline).await?;
            }
        }
        Ok(())
    }

    /// Sends what is pending, once; the primary alone before anything else.
    async fn send_early(
        &mut self,
        batch: &Batch,
        (chunk, primary): (u32, &Key),
        pending: &[usize],
        read_ts: Timestamp,
        deadline: base::Monotonic,
    ) -> Result<Tally> {
        let groups = self.client.group_keys(pending, |item| batch.key(item), deadline).await?;
        let mut requests = batch.cut(groups);
        let mut tally = Tally::default();
        let Some(early) = &mut self.early else { return Err(Error::Internal("nothing was written early".into())) };
        if !early.stands {
            let (first, rest) = requests.into_iter().partition(|request| batch.has_primary(&request.work));
            requests = first;
            tally.postpone(rest);
        }
        for request in &requests {
            if let (Some(first), Some(last)) = (request.work.first(), request.work.last()) {
                early.written.add_span(Span::inclusive(batch.key(*first), batch.key(*last)));
            }
        }
        let make = |items: &Vec<usize>| batch.write_early(items, read_ts, chunk, primary);
        let answers = self.client.send_groups(requests, make, deadline, &mut self.stats).await;
        early.stands |=
            answers.iter().any(|(items, answer)| batch.has_primary(items) && matches!(answer, Ok(PrewriteReply::Done)));
        tally.count(answers);
        Ok(tally)
    }

    /// Commits what was written early, and the rest. Everything has its intent by then, and what was read or locked is shown to be
    /// true at a fresh timestamp, at which the primary is asked to commit.
    pub(super) async fn commit_early(&mut self) -> Result<Timestamp> {
        if !self.writes.is_empty() {
            self.write_early().await?;
        }
        let begin_ts = self.begin_ts().await?;
        let checks = Batch::of_checks(&self.open, begin_ts);
        let Some(primary) = self.early.as_ref().map(|early| early.primary.clone()) else {
            return Err(Error::Internal("nothing was written early".into()));
        };
        let mut at_least = self.times.firm.timestamp;
        let commit_ts = loop {
            self.move_forward(at_least).await?;
            let commit_ts = self.drive(&checks, &mut Attempt::default()).await.map_err(|stop| stop.error)?;
            self.open.state.lock().decider = Some(primary.clone());
            let command = Command::Decide { txn: self.open.id, primary: primary.clone(), commit_ts };
            let deadline = self.client.deadline();
            match self.client.at_key::<PrewriteReply>(&primary, command, deadline, &mut self.stats).await {
                Ok(PrewriteReply::Committed(commit_ts)) => break commit_ts,
                Ok(PrewriteReply::Pushed { at_least: above }) => at_least = above,
                Ok(PrewriteReply::Aborted) => return Err(aborted_by_recovery()),
                Ok(_) => return Err(unexpected_reply()),
                Err(error) => break self.learn_outcome(&primary, error).await?,
            }
        };
        if let Some(mut early) = self.early.take() {
            let (client, txn) = (self.client.clone(), self.open.id);
            self.client.background(Box::pin(async move {
                client.resolve_spans(txn, early.written.spans(|_| false), Some(commit_ts)).await;
            }));
        }
        Ok(commit_ts)
    }

    /// The primary's answer was lost: asks for the outcome, and sees to it that nothing changes that any more.
    async fn learn_outcome(&mut self, primary: &Key, error: Error) -> Result<Timestamp> {
        let (deadline, at) = (self.client.deadline(), self.begin_ts().await?);
        let Txn { client, open, stats, .. } = self;
        match recovery::decide(client, open.id, primary, at, Asker::Owner, deadline, stats).await {
            Ok(Fate::Committed { commit_ts, .. }) => Ok(commit_ts),
            Ok(Fate::Aborted { .. }) => Err(error),
            Ok(Fate::Alive) => Err(Error::Internal("an owner waits for itself".into())),
            Err(reason) => Err(Error::Ambiguous(format!("{error}; asking for the outcome: {reason}"))),
        }
    }

    /// Intents are in the way of a read as of `at`. Of a transaction that has written early its primary is asked: if it is still
    /// open, it will commit later than that, and the read goes on without it. Only for the others the read waits.
    pub(super) async fn look_past(
        &mut self,
        patience: &mut Patience,
        blockers: Vec<Blocker>,
        at: Timestamp,
    ) -> Result<()> {
        let mut asked = BTreeSet::new();
        let mut learned = false;
        for blocker in blockers.iter().filter(|blocker| blocker.early) {
            if asked.insert(blocker.txn) {
                learned |= self.ask_fate(blocker, at).await?;
            }
        }
        if learned { Ok(()) } else { self.wait_out(patience, blockers).await }
    }

    /// Resolves what is left on these keys of transactions that are known to be over: nobody holds them.
    pub(super) async fn resolve_known(&mut self, keys: &[Key]) -> Result<()> {
        let over = self.fates.others.iter().filter(|(_, (_, until))| *until == Timestamp::MAX);
        for (txn, commit_ts) in over.map(|(txn, (commit_ts, _))| (*txn, *commit_ts)).collect::<Vec<_>>() {
            let (deadline, stats) = (self.client.deadline(), &mut self.stats);
            recovery::resolve(&self.client, txn, keys, commit_ts, deadline, stats).await?;
        }
        Ok(())
    }

    /// False: it is not known yet.
    async fn ask_fate(&mut self, blocker: &Blocker, at: Timestamp) -> Result<bool> {
        let Blocker { txn, primary: Some(primary), .. } = blocker else { return Ok(false) };
        if self.client.options.faults.look_past_unasked {
            self.fates.learn(*txn, None, at);
            return Ok(true);
        }
        let deadline = self.client.deadline();
        let read = Some((self.open.id, at));
        let Txn { client, stats, .. } = self;
        let (commit_ts, until, is_at_work) = match recovery::query(client, *txn, primary, read, deadline, stats).await?
        {
            TxnStatus::Committed(commit_ts) => (Some(commit_ts), Timestamp::MAX, false),
            TxnStatus::Aborted => (None, Timestamp::MAX, false),
            TxnStatus::Pending { later: true, alive, .. } => (None, at, alive),
            TxnStatus::Pending { .. } | TxnStatus::Staged { .. } | TxnStatus::Unknown => return Ok(false),
        };
        self.fates.learn(*txn, commit_ts, until);
        if !is_at_work {
            self.client.clean_up_after(blocker);
        }
        Ok(true)
    }
}

impl TxnClient {
    /// Gives up a transaction that has written early, in the background.
    pub(super) fn abandon(&self, txn: TxnId, mut early: Early, at: Timestamp) {
        let client = self.clone();
        self.background(Box::pin(async move {
            // What arrived after the clearing would stay.
            early.under_way.0.disconnect();
            early.under_way.1.next().await;
            let deadline = client.deadline();
            let mut stats = TxnStats::default();
            match recovery::decide(&client, txn, &early.primary, at, Asker::Owner, deadline, &mut stats).await {
                Ok(fate) => client.resolve_spans(txn, early.written.spans(|_| false), fate.commit_ts()).await,
                Err(error) => tracing::debug!(%txn, %error, "a transaction is left to whoever meets it"),
            }
        }));
    }

    /// Resolves the early intents of a decided transaction. Whoever meets what is left over does the rest.
    pub(super) async fn resolve_spans(&self, txn: TxnId, spans: Vec<Span>, commit_ts: Option<Timestamp>) {
        for spans in spans.chunks(SPANS_AT_ONCE) {
            let resolving = spans.iter().map(|span| self.resolve_span(txn, span.clone(), commit_ts));
            for error in join_all(resolving).await.into_iter().filter_map(Result::err) {
                tracing::debug!(%txn, %error, "intents are left to whoever meets them");
            }
        }
    }

    /// Page by page, however many there are.
    pub(super) async fn resolve_span(&self, txn: TxnId, span: Span, commit_ts: Option<Timestamp>) -> Result<()> {
        let mut rest = Some(span);
        while let Some(span) = rest {
            let list = |span| Command::ListIntents { txn, span };
            let (page, next) = self.ask_first_range::<IntentList>(&span, list).await?;
            let mut found = page.found;
            while let Some(span) = found {
                ((), found) = self.ask_first_range(&span, |span| Command::ResolveSpan { txn, span, commit_ts }).await?;
            }
            rest = match page.resume {
                Some(resume) => Some(Span { start: resume.start, end: span.end }),
                None => next,
            };
        }
        Ok(())
    }

    /// Somebody has met an early intent of a transaction that is over, or dead. After a while, in which its owner may do it, all that
    /// it has left anywhere is resolved, so that it slows nobody.
    pub(super) fn clean_up_after(&self, blocker: &Blocker) {
        let Blocker { txn, primary: Some(primary), write_ts, .. } = blocker.clone() else { return };
        {
            let mut cleaning = self.shared.cleaning.lock();
            if cleaning.len() >= CLEANING_MAX || !cleaning.insert(txn) {
                return;
            }
        }
        let client = self.clone();
        self.runtime.spawn(Box::pin(async move {
            client.runtime.sleep(client.options.orphan_grace * CLEAN_AFTER_GRACES).await;
            match client.settle_early(txn, &primary, write_ts).await {
                Ok(_) => {}
                Err(error) => tracing::debug!(%txn, %error, "intents are left to whoever meets them"),
            }
            client.shared.cleaning.lock().remove(&txn);
        }));
    }

    /// Decides a transaction whose owner is gone, and resolves all that it has written early. False: its owner is at work.
    pub(super) async fn settle_early(&self, txn: TxnId, primary: &Key, write_ts: Timestamp) -> Result<bool> {
        let (asker, deadline) = (Asker::Other { gives_grace: false }, self.deadline());
        let fate = recovery::decide(self, txn, primary, write_ts, asker, deadline, &mut TxnStats::default()).await?;
        if fate == Fate::Alive {
            return Ok(false);
        }
        // Nobody else knows where it has written.
        let everywhere = Span { start: Bytes::from_static(SYSTEM_END), end: Bytes::new() };
        self.resolve_span(txn, everywhere, fate.commit_ts()).await?;
        Ok(true)
    }
}
