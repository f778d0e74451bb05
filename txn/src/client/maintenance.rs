//! Work on whole spans outside any transaction: clearing dropped key spaces, dropping old versions.
//!
//! Both take away what the recovery of a transaction would ask for, if one of its intents were left anywhere. So both begin with
//! [`TxnClient::settle_below`], and cannot be had without what it returns.

use std::{collections::BTreeSet, time::Duration};

use base::{Span, Timestamp};

use crate::{
    client::{TxnClient, sender::Pace},
    command::{self, Blocker, CollectReply, Command, Reply},
    error::{Error, Result},
};

/// Versions dropped by one command: one proposal of moderate size.
const DROP_LIMIT: u32 = 5000;
/// Rounds of settling what is undecided before a collection is given up.
const ROUNDS_MAX: u32 = 100;
/// Between two looks at a transaction that is still at work.
const ALIVE_PAUSE: Duration = Duration::from_millis(100);

/// No transaction that began below this timestamp is undecided, or can write any more, anywhere in this span.
#[derive(Clone, Debug)]
pub struct Settled {
    span: Span,
    below: Timestamp,
}

impl Settled {
    pub fn below(&self) -> Timestamp {
        self.below
    }
}

impl TxnClient {
    /// Has all ranges of a span refuse transactions that began below a timestamp, and reads there; then settles what such
    /// transactions have left. The span must hold all keys that anything in it was ever written together with.
    pub async fn settle_below(&self, span: Span, below: Timestamp) -> Result<Settled> {
        let settled = Settled { span, below };
        if self.options.faults.clear_unsettled {
            return Ok(settled);
        }
        for _ in 0..ROUNDS_MAX {
            let undecided = self.undecided(&settled).await?;
            if undecided.is_empty() {
                return Ok(settled);
            }
            self.settle_blockers(undecided).await?;
        }
        Err(Error::Unavailable("intents keep appearing below the mark".into()))
    }

    /// Deletes all data in a span that nobody can name any more, and that nobody who began at or after the mark has written to.
    /// Idempotent; may be broken off anywhere and repeated.
    pub async fn clear_span(&self, settled: &Settled, span: Span) -> Result<()> {
        if !settled.span.covers(&span) {
            return Err(Error::Internal("a span is to be cleared that was not settled".into()));
        }
        let mut rest = Some(span);
        let mut rounds = 0;
        while let Some(span) = rest {
            let (reply, next) = self.ask_first_range::<CollectReply>(&span, |span| Command::ClearSpan { span }).await?;
            if reply.intents.is_empty() {
                rest = next;
                continue;
            }
            rounds += 1;
            if rounds == ROUNDS_MAX {
                return Err(Error::Unavailable("intents keep appearing in a dropped key space".into()));
            }
            self.settle_blockers(reply.intents).await?;
            rest = Some(span);
        }
        Ok(())
    }

    /// Lets the ranges that begin in a span be merged away. Idempotent.
    pub async fn unsplit(&self, span: Span) -> Result<()> {
        let mut rest = Some(span);
        while let Some(span) = rest {
            rest = self.cluster.unsplit(span, self.deadline()).await?;
        }
        Ok(())
    }

    /// Drops what no read at or after the mark can see; how many versions.
    pub async fn drop_versions(&self, settled: &Settled) -> Result<u64> {
        let below = settled.below;
        let mut dropped = 0;
        let mut rest = Some(settled.span.clone());
        while let Some(span) = rest {
            let collect = |span| Command::CollectGarbage { span, below, limit: DROP_LIMIT };
            let (reply, next) = self.ask_first_range::<CollectReply>(&span, collect).await?;
            dropped += reply.dropped;
            rest = behind(&span, &reply, next);
        }
        Ok(dropped)
    }

    async fn settle_blockers(&self, blockers: Vec<Blocker>) -> Result<()> {
        let (early, others): (Vec<Blocker>, Vec<Blocker>) = blockers.into_iter().partition(|blocker| blocker.early);
        let mut settled = BTreeSet::new();
        for Blocker { txn, primary, write_ts, .. } in early {
            if let Some(primary) = primary.filter(|_| settled.insert(txn))
                && !self.settle_early(txn, &primary, write_ts).await?
            {
                self.runtime.sleep(ALIVE_PAUSE).await;
            }
        }
        self.read_over(&Vec::from_iter(others.into_iter().map(|blocker| blocker.key))).await
    }

    async fn undecided(&self, settled: &Settled) -> Result<Vec<Blocker>> {
        let below = settled.below;
        let mut blockers = Vec::new();
        let mut rest = Some(settled.span.clone());
        while let Some(span) = rest {
            let list = |span| Command::CollectGarbage { span, below, limit: 0 };
            let (reply, next) = self.ask_first_range::<CollectReply>(&span, list).await?;
            rest = behind(&span, &reply, next);
            blockers.extend(reply.intents);
        }
        Ok(blockers)
    }

    /// Sends a command to the range that holds the start of the span; the reply, and the part of the span behind that range.
    pub(super) async fn ask_first_range<R: Reply>(
        &self,
        span: &Span,
        make: impl Fn(Span) -> Command,
    ) -> Result<(R, Option<Span>)> {
        let deadline = self.deadline();
        let mut pace = Pace::default();
        loop {
            let route = self.cluster.locate(&span.start, deadline).await?;
            let Some(part) = route.descriptor.span.intersect(span) else {
                return Err(Error::Internal("a route that does not hold its key".into()));
            };
            let end = part.end.clone();
            let goes_on = !end.is_empty() && (span.end.is_empty() || end < span.end);
            match self.cluster.evaluate(&route, make(part).encode(), deadline).await {
                Ok(evaluated) => {
                    let reply = command::decode(&evaluated.reply)
                        .map_err(|error| Error::Internal(format!("malformed reply: {error}")))?;
                    return Ok((reply, goes_on.then(|| Span { start: end, end: span.end.clone() })));
                }
                Err(storage::Error::RangeChanged(_)) => self.pause_after_change(&mut pace, true, deadline).await?,
                Err(error) => return Err(error.into()),
            }
        }
    }
}

/// What is left of a span after a reply: the rest of its range first, then what lies behind.
fn behind(span: &Span, reply: &CollectReply, next: Option<Span>) -> Option<Span> {
    match &reply.resume {
        Some(resume) => Some(Span { start: resume.start.clone(), end: span.end.clone() }),
        None => next,
    }
}
