//! Streams: the many writes of one statement, past the write buffer and without locks.
//!
//! A stream has a *lane* for each index. Writes that come in key order leave as soon as they fill a run; others are collected for
//! longer and sorted, so that their runs are dense as well. Runs travel in the background while the statement goes on.
//!
//! Leaders take a run of intents only where it meets nobody. One that is declined goes the way of all early writes, under the same
//! chunk number, and waits or fails as they do. The argument is in `docs/transactions.md`.

use std::{collections::VecDeque, mem, sync::Arc};

use base::{BoxFuture, Span, trace};
use futures::channel::oneshot;
use storage::{RunBuilder, SortedRun};

use crate::{
    client::{
        Txn, TxnClient,
        batch::{Batch, ONE_RANGE_KEYS},
        sender::Pace,
    },
    command::{BulkReply, BulkWrite, Command, EarlyRun, Expected},
    error::{Error, Result},
};

/// Runs under way at the same time.
const FLIGHTS_MAX: usize = 3;
/// All lanes together hold so many runs' worth: by default 64 MiB, as PostgreSQL's `maintenance_work_mem`.
const RUNS_HELD_MAX: usize = 32;
/// Versions that had to be sorted leave in runs of so many times the usual size. They come all at once, so a range's pace is that at
/// which it ingests files, and each costs it several syncs.
const SORTED_VERSIONS_FACTOR: usize = 3;

/// What becomes of the writes of a lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Versions at the transaction's timestamp, in a key space that no other transaction reads yet. A rollback does not undo them:
    /// the caller clears a key space that did not come to be. `unique`: see [`BulkWrite::unique`].
    Versions { unique: bool },
    /// Early intents. Only where [`Txn::should_stream`] says so; [`Expected::Unchanged`] only under SERIALIZABLE.
    Intents(Expected),
}

/// Writes on their way. Until [`Stream::finish`] has succeeded, the transaction must not read, lock or write their keys otherwise.
/// A key that is written twice, or is taken where it must not be, is [`Error::Duplicate`] from whichever call learns of it.
pub struct Stream {
    lanes: Vec<(Lane, RunBuilder)>,
    /// Oldest first.
    flights: VecDeque<oneshot::Receiver<Result<Landed>>>,
}

/// What is left to do about a run that was answered.
#[derive(Default)]
struct Landed {
    /// See [`BulkReply::DoneLate`].
    is_late: bool,
    declined: Vec<EarlyRun>,
}

impl Txn {
    /// Returns true if the writes for so many more rows had better be streamed: they are many, the transaction will write early
    /// anyway, and no savepoint or view can ask for them back.
    pub fn should_stream(&self, rows: usize) -> bool {
        let is_large = self.early.is_some() || self.writes.len() > ONE_RANGE_KEYS;
        let options = &self.client.options;
        let may_leave = || !self.has_savepoints() && self.writes.views.allow_stream(options.early_write_bytes);
        is_large && rows >= options.stream_rows_min && may_leave()
    }

    /// Opens a stream with these lanes. If it has intents and is not finished, the transaction cannot commit.
    ///
    /// `adopted` names lanes of [`Expected::Anything`], each with its span. They take over the blind writes that are buffered there,
    /// whose keys the caller must not write again. Written first, these would lie all over an index, and its runs, which come
    /// between them, could not be ingested as files.
    pub fn stream(&mut self, lanes: Vec<Lane>, adopted: Vec<(usize, Span)>) -> BoxFuture<'_, Result<Stream>> {
        Box::pin(async move {
            if self.fixed {
                return Err(Error::Internal("a transaction in the past cannot write".into()));
            }
            let lanes = lanes.into_iter().map(|lane| (lane, RunBuilder::default())).collect();
            let mut stream = Stream { lanes, flights: VecDeque::new() };
            if !stream.has_intents() {
                return Ok(stream);
            }
            self.is_streaming = true;
            for (lane, span) in adopted {
                assert_eq!(stream.lanes[lane].0, Lane::Intents(Expected::Anything), "blind writes expect nothing");
                for (key, value) in Arc::make_mut(&mut self.writes).take_blind(&span) {
                    match value {
                        Some(value) => stream.put(lane, &key, &value),
                        None => stream.delete(lane, &key),
                    }
                }
            }
            // The other buffered writes are older than the stream's, and would hide them.
            if !self.writes.is_empty() {
                self.write_early().await?;
            }
            self.writes.views.note_stream();
            if self.early.is_some() { Ok(stream) } else { Err(without_primary()) }
        })
    }
}

impl Stream {
    /// Writes a value, which must not be empty.
    #[inline]
    pub fn put(&mut self, lane: usize, key: &[u8], value: &[u8]) {
        assert!(!value.is_empty(), "an empty value stands for a deletion");
        self.lanes[lane].1.push(key, value);
    }

    /// Deletes a key, in a lane of intents.
    #[inline]
    pub fn delete(&mut self, lane: usize, key: &[u8]) {
        self.lanes[lane].1.push(key, &[]);
    }

    /// Returns the bytes that have not left yet.
    pub fn size_bytes(&self) -> usize {
        self.lanes.iter().map(|(_, writes)| writes.size_bytes()).sum()
    }

    /// Sends what is due, and waits while too much is under way. To be called after each portion of rows.
    pub fn make_room<'a>(&'a mut self, txn: &'a mut Txn) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let run_bytes = txn.client.options.run_bytes;
            let is_full = self.size_bytes() >= RUNS_HELD_MAX * run_bytes;
            for (_, writes) in self.lanes.iter_mut().filter(|(_, writes)| writes.size_bytes() >= run_bytes) {
                // Address space only, until it is written. To grow by doubling would copy all and touch twice the pages.
                writes.reserve_if_shuffled((RUNS_HELD_MAX + 2) * run_bytes);
            }
            self.send(txn, |writes| is_full || writes.is_sorted() && writes.weight() >= run_bytes).await
        })
    }

    /// Sends the rest, and waits until all is durable.
    pub fn finish(mut self, txn: &mut Txn) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            self.send(txn, |_| true).await?;
            self.land(txn, 0).await?;
            txn.ahead.forget();
            if self.has_intents() {
                txn.is_streaming = false;
            }
            Ok(())
        })
    }

    fn has_intents(&self) -> bool {
        self.lanes.iter().any(|(lane, _)| matches!(lane, Lane::Intents(_)))
    }

    async fn send(&mut self, txn: &mut Txn, is_due: impl Fn(&RunBuilder) -> bool) -> Result<()> {
        let run_bytes = txn.client.options.run_bytes;
        for position in 0..self.lanes.len() {
            let (lane, writes) = &mut self.lanes[position];
            if !is_due(writes) {
                continue;
            }
            let (lane, is_long) = (*lane, !writes.is_sorted() && writes.size_bytes() > run_bytes / 8);
            let factor = if is_long && matches!(lane, Lane::Versions { .. }) { SORTED_VERSIONS_FACTOR } else { 1 };
            // Runs of equal size: no small one is left over.
            let piece_bytes = writes.size_bytes() / (writes.weight() / (factor * run_bytes)).max(1);
            let mut runs = computing(txn, is_long, || mem::take(writes).into_runs(piece_bytes));
            while let Some(run) = computing(txn, is_long, || runs.next()) {
                let run = run.map_err(Error::Duplicate)?;
                self.land(txn, FLIGHTS_MAX - 1).await?;
                self.flights.push_back(take_off(txn, lane, run).await?);
            }
        }
        Ok(())
    }

    /// Waits until no more than `left` runs are under way.
    async fn land(&mut self, txn: &mut Txn, left: usize) -> Result<()> {
        while self.flights.len() > left
            && let Some(flight) = self.flights.pop_front()
        {
            let landed = flight.await.map_err(|_| Error::Unavailable("the gateway is stopping".into()))??;
            txn.bulk_is_late |= landed.is_late;
            for run in landed.declined {
                txn.write_chunk(&Batch::of_run(&txn.open, &run), (run.chunk, &run.primary), run.read_ts).await?;
            }
        }
        Ok(())
    }
}

/// Does `work`; if it `is_long`, other tasks move to another thread meanwhile.
fn computing<T>(txn: &Txn, is_long: bool, mut work: impl FnMut() -> T) -> T {
    if is_long { base::runtime::run_long(&*txn.client.runtime, &mut work) } else { work() }
}

/// Sends a run in the background. It has one number however it is cut or repeated, so it never takes its own keys for duplicates.
async fn take_off(txn: &mut Txn, lane: Lane, run: SortedRun) -> Result<oneshot::Receiver<Result<Landed>>> {
    let (id, begin_ts, read_ts) = (txn.open.id, txn.begin_ts().await?, txn.read_ts().await?);
    let make: Box<MakeCommand> = match lane {
        Lane::Versions { unique } => {
            let batch = txn.bulk_batches;
            txn.bulk_batches += 1;
            Box::new(move |rows| Command::BulkWrite(BulkWrite { txn: id, batch, write_ts: read_ts, rows, unique }))
        }
        Lane::Intents(expected) => {
            let early = txn.early.as_mut().ok_or_else(without_primary)?;
            early.written.add_span(run.span());
            let (chunk, primary) = (early.next_chunk(), early.primary.clone());
            Box::new(move |writes| {
                let primary = primary.clone();
                Command::WriteRun(EarlyRun { txn: id, begin_ts, read_ts, primary, chunk, expected, writes })
            })
        }
    };
    txn.stats.range_requests += 1;
    let (client, (sender, receiver)) = (txn.client.clone(), oneshot::channel());
    let under_way = txn.early.as_ref().map(|early| early.under_way.0.clone());
    txn.client.runtime.spawn(Box::pin(trace::inherit(async move {
        let _statement_is_over = sender.send(deliver(&client, run, &*make).await);
        drop(under_way);
    })));
    Ok(receiver)
}

type MakeCommand = dyn Fn(SortedRun) -> Command + Send + Sync;

/// Gives each range its part of a run.
async fn deliver(client: &TxnClient, mut run: SortedRun, make: &MakeCommand) -> Result<Landed> {
    let (mut landed, mut pace, mut deadline) = (Landed::default(), Pace::default(), client.deadline());
    while !run.is_empty() {
        let route = client.cluster.locate(run.first_key(), deadline).await?;
        let (range, mut rest) = (&route.descriptor.span, run.clone());
        let is_whole = range.contains(run.last_key());
        let command = make(if is_whole { mem::take(&mut rest) } else { rest.take_front(&range.end, usize::MAX) });
        match (client.send(&route, &command, deadline).await.map(|(reply, _)| reply), command) {
            (Ok(BulkReply::Done), _) => {}
            (Ok(BulkReply::DoneLate), _) => landed.is_late = true,
            (Ok(_), Command::WriteRun(declined)) => landed.declined.push(declined),
            (Ok(BulkReply::Duplicate(duplicate)), _) => return Err(Error::Duplicate(duplicate)),
            (Ok(BulkReply::TooOld), _) => return Err(Error::TooOld),
            (Ok(BulkReply::Declined), _) => return Err(super::read::unexpected_reply()),
            (Err(storage::Error::RangeChanged(_) | storage::Error::Overloaded(_)), _) => {
                client.pause_after_change(&mut pace, true, deadline).await?;
                continue;
            }
            (Err(error), _) => return Err(error.into()),
        }
        (run, deadline) = (rest, client.deadline());
    }
    Ok(landed)
}

fn without_primary() -> Error {
    Error::Internal("a stream of intents in a transaction that has written nothing".into())
}
