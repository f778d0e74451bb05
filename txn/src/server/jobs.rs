//! Commands whose batches are large: sorted runs, resolving them, collecting garbage. The core looks at its volatile state, a job
//! reads the stored state and computes the batch under the command's latches, and [`Evaluator::conclude`] checks what no latch
//! keeps from changing meanwhile: the horizon and the closed timestamp.

use std::iter;

use base::{Span, Timestamp, TxnId};
use serde::Serialize;
use storage::{ColumnFamily, Computed, Error, Outcome, Reader, Result, Token, WriteBatch};

use super::{Evaluator, Proposed, answer};
use crate::{
    command::{self, BulkReply, BulkWrite, CollectReply, EarlyRun, SpanMode},
    mvcc::{bulk, cuts, gc, meter::Meter},
};

/// Steps over deleted intents that it is worth to know that a span has none.
const VACANCY_STEPS_MAX: usize = 64;

/// What a job is computing.
#[derive(Debug)]
pub(super) enum Computing {
    Versions {
        write_ts: Timestamp,
    },
    Intents {
        begin_ts: Timestamp,
    },
    /// The removal of intents in a span.
    Removal(Span),
    Garbage,
}

impl Evaluator {
    fn compute<T: Serialize>(
        &mut self,
        token: Token,
        what: Computing,
        work: impl FnOnce(&dyn Reader) -> Result<(T, WriteBatch)> + Send + 'static,
    ) -> Outcome {
        self.computing.insert(token, what);
        Outcome::Compute(Box::new(|reader| {
            work(reader).map(|(reply, batch)| Computed { batch, reply: command::encode(&reply) })
        }))
    }

    /// Proposes the batch of a job, if it may still be written.
    pub(super) fn conclude(&mut self, token: Token, mut computed: Computed) -> Result<Outcome> {
        match self.computing.remove(&token) {
            None => return Err(Error::Overloaded("the leader has begun anew".into())),
            Some(Computing::Versions { write_ts } | Computing::Intents { begin_ts: write_ts })
                if write_ts < self.horizon() =>
            {
                return Ok(answer(&BulkReply::TooOld));
            }
            Some(_) if computed.batch.is_empty() => {}
            Some(Computing::Versions { write_ts }) if write_ts <= self.cache.low_water() => {
                computed.reply = command::encode(&BulkReply::DoneLate);
            }
            Some(Computing::Removal(span)) => {
                self.proposed.insert(token, Proposed { cleared: Some(span), ..Proposed::default() });
            }
            Some(_) => {}
        }
        self.note(&computed.batch);
        Ok(computed.into())
    }

    pub(super) fn bulk_write(&mut self, token: Token, write: BulkWrite) -> Result<Outcome> {
        self.locks.hear(write.txn, self.now);
        self.learn(write.write_ts)?;
        Ok(self.compute(token, Computing::Versions { write_ts: write.write_ts }, |reader| {
            Ok(match bulk::put_versions(reader, write)? {
                Ok(batch) => (BulkReply::Done, batch),
                Err(duplicate) => (BulkReply::Duplicate(duplicate), WriteBatch::default()),
            })
        }))
    }

    pub(super) fn write_run(&mut self, token: Token, mut run: EarlyRun, reader: &dyn Reader) -> Result<Outcome> {
        self.hear(run.txn);
        self.learn(run.read_ts)?;
        let span = run.writes.span();
        let is_unchanged = self.written.newest_in(&span) <= run.read_ts;
        let is_locked = self.locks.holders_in(&span).any(|(_, holder, _)| holder != run.txn);
        if is_locked
            || !self.span_opponents(run.txn, iter::once(span.clone()), (SpanMode::RowExclusive, 0), reader)?.is_empty()
        {
            return Ok(answer(&BulkReply::Declined));
        }
        if self.options.faults.ignore_conflicts {
            run.read_ts = Timestamp::MAX;
        }
        let intents = reader.few_entries(ColumnFamily::Intent, &span, VACANCY_STEPS_MAX)?;
        self.remembered.learn_run(&span, run.txn, intents.is_some_and(|intents| intents.is_empty()));
        // Above every read of these keys: the latches keep further ones out.
        let write_ts = self.newest_ts.next();
        Ok(self.compute(token, Computing::Intents { begin_ts: run.begin_ts }, move |reader| {
            let batch = bulk::put_intents(reader, &run, write_ts, is_unchanged)?;
            Ok((if batch.is_some() { BulkReply::Done } else { BulkReply::Declined }, batch.unwrap_or_default()))
        }))
    }

    pub(super) fn list_intents(&self, txn: TxnId, span: &Span, range: &Span) -> Result<Outcome> {
        let (span, limits) = (within(span, range)?, self.options.outside_limits);
        Ok(Outcome::Read(Box::new(move |reader| {
            bulk::list(reader, txn, &span, Meter::start(limits)).map(|list| command::encode(&list))
        })))
    }

    pub(super) fn resolve_span(
        &mut self,
        token: Token,
        txn: TxnId,
        span: Span,
        commit_ts: Option<Timestamp>,
    ) -> Outcome {
        self.compute(token, Computing::Removal(span.clone()), move |reader| {
            bulk::resolve(reader, txn, &span, commit_ts).map(|batch| ((), batch))
        })
    }

    pub(super) fn collect_garbage(
        &mut self,
        token: Token,
        (span, below, limit): (&Span, Timestamp, u32),
        range: &Span,
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        self.learn(below)?;
        self.horizon = Some(self.horizon().max(below));
        let (span, limits) = (within(span, range)?, self.options.limits);
        if gc::horizon(reader, &range.start)? < below && !self.options.faults.forget_horizon {
            // First it has to be in the log, behind all writes that were evaluated without it: their intents are seen then.
            let mut batch = WriteBatch::default();
            gc::put_horizon(&mut batch, &range.start, below);
            let reply = CollectReply { dropped: 0, resume: Some(span), intents: Vec::new() };
            return Ok(self.propose(token, batch, &reply, Proposed::default()));
        }
        Ok(self.compute(token, Computing::Garbage, move |reader| gc::collect(reader, &span, below, limit, limits)))
    }

    pub(super) fn clear_span(&mut self, token: Token, span: Span) -> Outcome {
        let (horizon, over_intents) = (self.horizon(), self.options.faults.clear_over_intents);
        self.compute(token, Computing::Removal(span.clone()), move |reader| {
            let (mut reply, mut batch) = gc::clear(reader, &span, horizon)?;
            if over_intents {
                reply.intents.clear();
                for cf in [ColumnFamily::Data, ColumnFamily::Intent] {
                    batch.delete_range(cf, span.start.clone(), span.end.clone());
                }
            }
            Ok((reply, batch))
        })
    }
}

pub(super) fn find_cuts(span: &Span, piece_bytes: u64, range: &Span) -> Result<Outcome> {
    let span = within(span, range)?;
    Ok(Outcome::Read(Box::new(move |reader| cuts::find(reader, &span, piece_bytes).map(|cuts| command::encode(&cuts)))))
}

fn within(span: &Span, range: &Span) -> Result<Span> {
    span.intersect(range).ok_or_else(|| Error::Refused("a span without a key of the range".into()))
}
