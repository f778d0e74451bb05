//! The server half: evaluates [`Command`]s on the leader of a range, under the latches of `storage`, into an answer and a
//! batch to replicate.
//!
//! Life of a command:
//!
//! 1. `storage` asks [`access::of`] which keys it touches and takes latches: nothing else that touches them is between
//!    evaluation and application.
//! 2. [`Evaluator::evaluate`] hands it to [`reading`] (scans: [`scanning`]), [`locking`] or [`committing`]. These look at the stored
//!    state through the pure functions of [`crate::mvcc`], at the volatile state of the leader ([`cache`], [`lock`]), and answer,
//!    propose a batch, or park the request ([`wait`]).
//! 3. When the batch is applied, [`Evaluator::finished`] releases locks and wakes those who waited for what has changed.
//! 4. Woken requests are evaluated again from the start. Who has waited for longer than its patience is answered with what
//!    is in the way, so that its gateway can look into it (recovery, deadlocks over ranges) and ask again.
//!
//! The volatile state is only ever a reason to wait or to be pushed: losing it loses no correctness, because a new leader
//! begins with a timestamp cache that has everything read up to now. See `docs/transactions-server.md`.

pub mod access;
pub mod cache;
mod claiming;
pub mod committing;
pub mod deadlock;
mod early;
mod grace;
mod handover;
mod jobs;
pub mod lock;
mod lock_queue;
mod lock_search;
pub mod locking;
pub mod reading;
mod recent;
pub mod record;
mod remembered;
mod reservations;
mod runs;
mod scanning;
mod span_lock;
pub mod wait;
mod written;

use std::{cell::Cell, collections::BTreeMap, sync::Arc, time::Duration};

use base::{Monotonic, Span, Timestamp, TxnId};
use bytes::Bytes;
use serde::Serialize;
use storage::{
    Access, ColumnFamily, Computed, Descriptor, Error, Evaluate, EvaluateContext, EvaluateFactory, Outcome, Reader,
    Result, Token, WriteBatch,
};

use self::{
    cache::TimestampCache, deadlock::Detector, early::Told, grace::Grace, jobs::Computing, lock::LockTable,
    record::Liveness, remembered::Remembered, reservations::Reservations, runs::Prefetched, span_lock::SpanLocks,
    wait::Waits, written::Written,
};
use crate::{
    command::{self, Command, Key, Pushdown, Read},
    mvcc::{
        self,
        column_cache::ColumnCache,
        gc,
        meter::Limits,
        read::View,
        row_cache::{CachedRows, RowCache},
    },
};

/// A longer command is decoded twice rather than kept, perhaps for long.
const KEPT_COMMAND_BYTES_MAX: usize = 4 << 10;

/// Makes the evaluators of a node's replicas.
pub fn evaluate_factory(pushdown: Arc<dyn Pushdown>, options: Options) -> EvaluateFactory {
    Arc::new(move || Box::new(Evaluator::new(pushdown.clone(), options.clone())) as Box<dyn Evaluate>)
}

#[derive(Clone, Debug)]
pub struct Options {
    /// How long a read waits for an intent before it is answered `Blocked`.
    pub read_patience: Duration,
    /// How long a lock request or a prewrite waits before it is answered `Waiting` or `Blocked`.
    pub lock_patience: Duration,
    /// The same for one that has stood in a lock's queue for long. By more than a tick below the time after which a router takes a
    /// silent leader for a slow one (`storage::RouterOptions::hedge_after`).
    pub queue_patience_max: Duration,
    /// How long readers give way at first to a commit that they have pushed twice (`reservations`).
    pub first_turn: Duration,
    /// How long a place in a lock's queue is kept for a gateway that was told to ask again.
    pub place_ttl: Duration,
    /// How long locks are kept for a transaction that is not heard of.
    pub owner_ttl: Duration,
    /// How long a leader that has inherited no locks waits for their holders (`grace`). Zero where gateways die with the node.
    pub grace: Duration,
    /// After how long a silent transaction counts as gone: others may decide it.
    pub silence_max: Duration,
    /// How long a reported wait counts for the detection of deadlocks over ranges.
    pub edge_ttl: Duration,
    /// Bytes of one page of a scan.
    pub page_bytes_max: u64,
    /// What is looked at for one page of a scan, or in one step of anything else that may be long.
    pub limits: Limits,
    /// The same outside the core, where it holds up nobody else's request.
    pub outside_limits: Limits,
    /// A scan without a limit of rows that has more versions leaves the core. Only there it uses `columns`.
    pub trial_versions_max: u64,
    /// One of each for all replicas of a node.
    pub columns: Arc<ColumnCache>,
    pub rows: Arc<RowCache>,
    /// Entries of one of the two generations of the timestamp cache, and its age.
    pub cache_entries_max: usize,
    pub cache_rotate_after: Duration,
    pub faults: Faults,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            read_patience: Duration::from_millis(20),
            lock_patience: Duration::from_millis(50),
            queue_patience_max: Duration::from_millis(300),
            first_turn: Duration::from_millis(100),
            place_ttl: Duration::from_secs(3),
            owner_ttl: Duration::from_secs(5),
            grace: Duration::from_secs(5),
            silence_max: Duration::from_secs(3),
            edge_ttl: Duration::from_millis(1500),
            page_bytes_max: 1 << 20,
            limits: Limits::default(),
            outside_limits: Limits { bytes_max: 32 << 20, time_max: Duration::from_millis(50), ..Limits::default() },
            trial_versions_max: 2048,
            columns: Arc::default(),
            rows: Arc::default(),
            cache_entries_max: 32 << 10,
            cache_rotate_after: Duration::from_secs(10),
            faults: Faults::default(),
        }
    }
}

/// Planted faults, for tests that must show that they would be found. All off.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    /// Writes are put below reads.
    pub ignore_timestamp_cache: bool,
    /// `Refresh` is answered `Done` without looking.
    pub skip_refresh_check: bool,
    /// Locks are granted to everybody. Not a fault of correctness: nothing may rest on locks.
    pub lose_locks: bool,
    /// `Prevent` says that everything is there, whether or not it is.
    pub resolve_orphan_as_committed: bool,
    /// A commit does not look for versions newer than what was seen.
    pub ignore_conflicts: bool,
    /// A leader leaves nothing to its successor, though it could: `FOR UPDATE` ends with the leader.
    pub lose_locks_on_transfer: bool,
    /// Only the leader that has collected garbage knows how far.
    pub forget_horizon: bool,
    /// A key space is cleared whether or not there are intents in it.
    pub clear_over_intents: bool,
    /// A transaction with early intents commits below reads that were told it would not.
    pub decide_below_reads: bool,
    /// Locks are released by a request that the transaction had sent before it took them.
    pub obey_late_unlocks: bool,
    /// What a leader has looked up still counts after a write.
    pub remember_too_long: bool,
}

/// The volatile state of one leader of one range, and how it evaluates.
pub struct Evaluator {
    pushdown: Arc<dyn Pushdown>,
    options: Options,
    cache: TimestampCache,
    told: Told,
    reservations: Reservations,
    written: Written,
    remembered: Remembered,
    rows: CachedRows,
    locks: LockTable,
    grace: Grace,
    spans: SpanLocks,
    waits: Waits,
    liveness: Liveness,
    detector: Detector,
    /// Proposals that are under way.
    proposed: BTreeMap<Token, Proposed>,
    computing: BTreeMap<Token, Computing>,
    /// An oracle timestamp, not later than now, as great as is known.
    newest_ts: Timestamp,
    /// See [`Evaluator::horizon`]; `None` until the stored one has been read.
    horizon: Option<Timestamp>,
    now: Monotonic,
    /// The command whose accesses were asked for last. Most often it is evaluated next.
    decoded: Cell<Option<(Bytes, Command)>>,
}

/// What to do when a proposal is applied.
#[derive(Debug, Default)]
struct Proposed {
    /// Locks of the transaction to release.
    unlock: Option<(TxnId, Vec<Key>)>,
    /// Keys whose intent is gone or replaced then.
    removed: Vec<Key>,
    /// A span in which intents are gone then.
    cleared: Option<Span>,
    /// See [`Evaluate::may_linger`].
    may_linger: bool,
}

impl Evaluator {
    fn new(pushdown: Arc<dyn Pushdown>, options: Options) -> Evaluator {
        let start = Monotonic::default();
        Evaluator {
            cache: new_cache(&options, Timestamp::ZERO, start),
            written: Written::new(Timestamp::MAX),
            remembered: Remembered::default(),
            rows: CachedRows::new(options.rows.clone()),
            told: Told::new(Timestamp::ZERO, start),
            reservations: Reservations::default(),
            locks: LockTable::new(options.place_ttl, options.owner_ttl),
            grace: Grace::new(options.grace),
            spans: SpanLocks::default(),
            waits: Waits::default(),
            liveness: Liveness::new(start, options.silence_max),
            detector: Detector::new(options.edge_ttl),
            proposed: BTreeMap::new(),
            computing: BTreeMap::new(),
            newest_ts: Timestamp::ZERO,
            horizon: None,
            now: start,
            decoded: Cell::default(),
            pushdown,
            options,
        }
    }

    fn dispatch(
        &mut self,
        token: Token,
        command: Command,
        context: EvaluateContext<'_>,
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        match command {
            Command::Read(read) => self.read(token, &read, reader),
            Command::Refresh { txn, spans, from, to, known } => {
                self.refresh(token, &spans, from, &View { txn, ts: to, known: &known }, reader)
            }
            Command::Lock(lock) => self.lock(token, &lock, reader),
            Command::Unlock(unlock) => Ok(self.unlock(&unlock)),
            Command::CommitOneRange(prewrite) => self.commit(token, &prewrite, committing::Mode::OneRange, reader),
            Command::Prewrite(prewrite) => self.commit(token, &prewrite, committing::Mode::Prewrite, reader),
            Command::Resolve { txn, keys, commit_ts } => self.resolve(token, txn, &keys, commit_ts, reader),
            Command::Query { txn, primary, read } => self.query(txn, &primary, read, reader),
            Command::Abort { txn, primary, at } => self.abort(token, txn, &primary, at, reader),
            Command::Prevent { txn, write_ts, keys } => self.prevent(token, txn, write_ts, &keys, reader),
            Command::Heartbeat { txns } => {
                txns.into_iter().for_each(|txn| self.hear(txn));
                Ok(Outcome::Reply(Bytes::new()))
            }
            Command::Wait { waiter, holders } => {
                // A self-loop is a confused report, not a deadlock.
                let holders = holders.into_iter().filter(|holder| holder.txn != waiter.txn).collect();
                Ok(answer(&self.detector.report(waiter, holders, self.now)))
            }
            Command::BulkWrite(bulk) => self.bulk_write(token, bulk),
            Command::CollectGarbage { span, below, limit } => {
                self.collect_garbage(token, (&span, below, limit), &context.descriptor.span, reader)
            }
            Command::ClearSpan { span } => Ok(self.clear_span(token, span)),
            Command::LockSpans(lock) => self.lock_spans(token, &lock, &context.descriptor.span, reader),
            Command::WriteEarly { chunk, prewrite, are_new } => {
                self.write_early(token, &prewrite, (chunk, are_new), reader)
            }
            Command::Decide { txn, primary, commit_ts } => self.decide(token, txn, (&primary, commit_ts), reader),
            Command::ListIntents { txn, span } => self.list_intents(txn, &span, &context.descriptor.span),
            Command::ResolveSpan { txn, span, commit_ts } => Ok(self.resolve_span(token, txn, span, commit_ts)),
            Command::WriteRun(run) => self.write_run(token, run, reader),
            Command::Cuts { span, piece_bytes } => jobs::find_cuts(&span, piece_bytes, &context.descriptor.span),
            Command::Reclaim(reclaim) => {
                let is_grace = !self.grace.left(self.now).is_zero();
                Ok(answer(&self.locks.reclaim(&reclaim, is_grace, self.now)))
            }
        }
    }

    /// Nothing reads, and no transaction that commits began, before the horizon. It is stored before anything rests on it and
    /// only grows, over changes of leader too. So what was dropped because nobody may look below it (versions, markers) will
    /// never be missed.
    fn horizon(&self) -> Timestamp {
        self.horizon.unwrap_or_default()
    }

    /// Learns an oracle timestamp from a request.
    fn learn(&mut self, ts: Timestamp) -> Result<()> {
        if ts == Timestamp::MAX {
            return Err(Error::Refused("not a timestamp of the oracle".into()));
        }
        self.newest_ts = self.newest_ts.max(ts);
        Ok(())
    }

    /// The transaction's owner has spoken.
    fn hear(&mut self, txn: TxnId) {
        self.locks.hear(txn, self.now);
        self.liveness.hear(txn, self.now);
    }

    /// Whether the request may still wait.
    fn is_patient(&self, token: Token, patience: Duration) -> bool {
        self.waits.since(token).is_none_or(|since| self.now.since(since) < patience)
    }

    fn propose<T: Serialize>(&mut self, token: Token, batch: WriteBatch, reply: &T, proposed: Proposed) -> Outcome {
        self.note(&batch);
        self.proposed.insert(token, proposed);
        Outcome::Propose { batch, reply: command::encode(reply) }
    }

    /// Every batch passes here before it is proposed.
    fn note(&mut self, batch: &WriteBatch) {
        self.written.note(batch);
        self.rows.note(batch);
        if !self.options.faults.remember_too_long {
            self.remembered.note(batch);
        }
    }

    fn apply_effects(&mut self, proposed: Proposed) {
        for key in &proposed.removed {
            self.waits.wake_for(key);
        }
        if let Some(span) = &proposed.cleared {
            self.waits.wake_in(span);
        }
        if let Some((txn, keys)) = proposed.unlock {
            self.release_keys(txn, &keys);
        }
    }
}

impl Evaluate for Evaluator {
    fn access(&self, command: &Bytes) -> Result<Vec<Access>> {
        let decoded = decode(command)?;
        let accesses = access::of(&decoded);
        self.decoded.set((command.len() <= KEPT_COMMAND_BYTES_MAX).then(|| (command.clone(), decoded)));
        Ok(accesses)
    }

    fn read_at(&self, command: &Bytes, timestamp: Timestamp) -> Result<Bytes> {
        match decode(command)? {
            Command::Read(read) => Ok(Command::Read(Read { read_ts: timestamp, ..read }).encode()),
            _ => Err(Error::Refused("only a read gets its timestamp on arrival".into())),
        }
    }

    fn evaluate(
        &mut self,
        token: Token,
        command: &Bytes,
        context: EvaluateContext<'_>,
        reader: &dyn Reader,
    ) -> Result<Outcome> {
        self.now = self.now.max(context.now);
        if self.horizon.is_none() {
            self.horizon = Some(gc::horizon(reader, &context.descriptor.span.start)?);
        }
        let command = match self.decoded.take() {
            Some((encoded, decoded)) if encoded == command => decoded,
            _ => decode(command)?,
        };
        let reader = Prefetched::new(reader, &command)?;
        let outcome = self.dispatch(token, command, context, &reader);
        match &outcome {
            Ok(Outcome::Blocked) => {}
            Ok(_) => drop(self.waits.end(token)),
            Err(_) => self.cancel(token),
        }
        outcome
    }

    fn computed(&mut self, token: Token, computed: Computed) -> Result<Outcome> {
        self.conclude(token, computed)
    }

    fn may_linger(&self, token: Token) -> bool {
        self.proposed.get(&token).is_some_and(|proposed| proposed.may_linger)
    }

    fn finished(&mut self, token: Token, applied: bool) {
        if !applied {
            self.rows.clear();
        }
        if let Some(proposed) = self.proposed.remove(&token).filter(|_| applied) {
            self.apply_effects(proposed);
        }
    }

    fn cancel(&mut self, token: Token) {
        self.computing.remove(&token);
        if let Some(txn) = self.waits.end(token) {
            self.locks.cancel(token, txn);
        }
    }

    fn take_woken(&mut self) -> Vec<Token> {
        for token in self.locks.take_woken() {
            self.waits.wake(token);
        }
        self.waits.take_woken()
    }

    fn tick(&mut self, now: Monotonic) {
        self.now = self.now.max(now);
        self.locks.tick(self.now);
        self.liveness.tick(self.now);
        self.detector.tick(self.now);
        self.cache.tick(self.now);
        self.told.tick(self.now);
        self.reservations.tick(self.now);
        self.remembered.tick(self.now);
        self.tick_spans();
        self.waits.tick(self.now);
    }

    fn lead(&mut self, low_water: Timestamp, now: Monotonic) {
        *self = Evaluator::new(self.pushdown.clone(), self.options.clone());
        self.now = now;
        self.grace.end_after(self.options.grace, now);
        self.newest_ts = low_water;
        self.cache = new_cache(&self.options, low_water, now);
        self.written = Written::new(low_water);
        self.told = Told::new(low_water, now);
        self.liveness = Liveness::new(now, self.options.silence_max);
    }

    fn unlead(&mut self) {
        *self = Evaluator::new(self.pushdown.clone(), self.options.clone());
    }

    fn split(&mut self, at: &[u8]) -> Box<dyn Evaluate> {
        self.waits.wake_all();
        self.rows.clear();
        let at = Bytes::copy_from_slice(at);
        Box::new(Evaluator {
            pushdown: self.pushdown.clone(),
            options: self.options.clone(),
            cache: self.cache.split(&at),
            written: self.written.clone(),
            remembered: Remembered::default(),
            rows: CachedRows::new(self.options.rows.clone()),
            told: self.told.split(&at),
            reservations: Reservations::default(),
            locks: self.locks.split(&at, self.now),
            grace: self.grace,
            spans: self.spans.split(),
            waits: Waits::default(),
            liveness: self.liveness.clone(),
            detector: self.detector.clone(),
            proposed: BTreeMap::new(),
            computing: BTreeMap::new(),
            newest_ts: self.newest_ts,
            horizon: self.horizon,
            now: self.now,
            decoded: Cell::default(),
        })
    }

    fn export(&self) -> Bytes {
        if self.options.faults.lose_locks_on_transfer {
            return Bytes::new();
        }
        let unlocks = self.proposed.values().filter_map(|proposed| proposed.unlock.as_ref());
        let releasing = unlocks.flat_map(|(txn, keys)| keys.iter().map(|key| (*txn, key))).collect();
        let grace = if self.locks.fits_handover() { self.grace.left(self.now) } else { self.options.grace };
        command::encode(&(self.locks.export(&releasing), self.spans.export(), grace))
    }

    fn adopt(&mut self, exported: &[u8]) {
        // Whatever cannot be read is as good as lost.
        let Ok((locks, spans, grace)) = postcard::from_bytes::<Exported>(exported) else { return };
        self.grace.end_after(grace, self.now);
        self.locks.adopt(&locks, self.now);
        self.spans.adopt(&spans, self.now);
    }

    fn close(&mut self, timestamp: Timestamp) -> bool {
        self.newest_ts = self.newest_ts.max(timestamp);
        self.cache.raise_low_water(timestamp);
        !self.options.faults.ignore_timestamp_cache
    }

    fn read_closed(
        &self,
        command: &Bytes,
        closed: Timestamp,
        descriptor: &Descriptor,
        reader: &dyn Reader,
    ) -> Result<Option<Bytes>> {
        match decode(command)? {
            Command::Read(read) if read.read_ts <= closed => {
                // What was dropped here has brought its horizon along.
                let horizon = gc::horizon(reader, &descriptor.span.start)?;
                if read.read_ts < horizon { Ok(None) } else { self.read_as_follower(&read, reader) }
            }
            _ => Ok(None),
        }
    }

    fn before_split(&self, at: &[u8], descriptor: &Descriptor, reader: &dyn Reader) -> Result<WriteBatch> {
        let mut batch = WriteBatch::default();
        let horizon = gc::horizon(reader, &descriptor.span.start)?;
        if horizon > Timestamp::ZERO {
            gc::put_horizon(&mut batch, at, horizon);
        }
        Ok(batch)
    }

    fn before_merge(
        &self,
        left: &Descriptor,
        meta: &[storage::engine::Entry],
        reader: &dyn Reader,
    ) -> Result<WriteBatch> {
        gc::merge_horizons(reader, &left.span.start, meta)
    }

    fn export_merged(&self, left: &Span, right: &Span, exported: &[u8]) -> Bytes {
        let decode = |exported: &[u8]| postcard::from_bytes::<Exported>(exported).ok();
        let Some(own) = decode(&self.export()) else { return Bytes::new() };
        let other = decode(exported).unwrap_or((Vec::new(), Vec::new(), self.options.grace));
        let spans = span_lock::merge((left, &own.1), (right, &other.1));
        command::encode(&(handover::merge(&own.0, &other.0), spans, own.2.max(other.2)))
    }

    fn split_key(&self, cf: ColumnFamily, engine_key: &[u8], value: &[u8]) -> Bytes {
        mvcc::split_key(cf, engine_key, value)
    }
}

/// Locks on keys, locks on spans, and what is left of the grace period.
type Exported = (Vec<u8>, Vec<u8>, Duration);

fn new_cache(options: &Options, low_water: Timestamp, now: Monotonic) -> TimestampCache {
    TimestampCache::new(low_water, options.cache_entries_max, options.cache_rotate_after, now)
}

fn decode(command: &Bytes) -> Result<Command> {
    Command::decode(command).map_err(|error| Error::Refused(format!("malformed command: {error}")))
}

fn answer<T: Serialize>(reply: &T) -> Outcome {
    Outcome::Reply(command::encode(reply))
}
