//! The client half: one [`Txn`] per SQL transaction, in the gateway. Here is its face; the work is done in
//!
//! | module | what |
//! |---|---|
//! | `read`, `overlay` | `get` and `scan`, own writes laid over the pages |
//! | `point`, `optimistic` | reads of one key that need no [`Txn`]; changes of one row that need no lock |
//! | `view` | own writes as they were at an earlier moment |
//! | `times` | isolation levels and the timestamps that follow from them |
//! | `lock`, `span_lock`, `savepoint` | locks; moving forward in time (`Txn::move_forward`); going back to a savepoint |
//! | `commit`, `batch` | 1PC, parallel commit |
//! | `early` | writes that leave before the commit, and how others deal with them |
//! | `stream` | the many writes of one statement, as sorted runs |
//! | `history` | all versions between two timestamps |
//! | `schema_change` | what only schema changes need: fences, the newest state |
//! | `recovery`, `wait` | somebody is in the way: settle it or wait for it |
//! | `open`, `heartbeat`, `reclaim`, `background`, `end` | what it holds; what happens beside and after |
//! | `sender`, `trace` | one request per range, whatever splits; what was asked of which |

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};

use base::{BoxFuture, RangeId, Runtime, Span, Timestamp, TxnId};
use bytes::Bytes;
use storage::{Cluster, Stamp};

use crate::{
    client::{
        background::Background,
        early::{Cleaning, Early, Fates},
        heartbeat::Registry,
        open::{Open, Undone},
        premise::Premises,
        read_set::ReadSet,
        savepoint::Savepoints,
        span_lock::SpanLocks,
        times::{At, Times},
        trace::Trace,
        waiting::Waiting,
        write_buffer::{Buffered, WriteBuffer},
    },
    command::{Key, LockMode, SpanMode, WaitPolicy},
    error::{Error, Result},
};

mod ahead;
mod background;
mod batch;
mod commit;
mod cuts;
mod early;
mod end;
mod heartbeat;
mod history;
mod lock;
mod maintenance;
mod open;
pub mod optimistic;
mod options;
mod overlay;
mod page;
mod point;
mod premise;
mod read;
mod read_set;
mod reclaim;
mod recovery;
mod savepoint;
mod schema_change;
mod sender;
mod span_lock;
mod stream;
mod times;
mod trace;
mod view;
mod wait;
mod waiting;
mod write_buffer;

pub use self::{
    history::History,
    maintenance::Settled,
    options::{Faults, Options},
    page::{ScanPage, ScanRequest},
    point::{Glance, PointReader},
    savepoint::Savepoint,
    stream::{Lane, Stream},
    times::Isolation,
    trace::RangeWork,
    view::View,
    waiting::WaitView,
};

/// What all transactions of a gateway share. Cheap to clone.
#[derive(Clone)]
pub struct TxnClient {
    pub cluster: Arc<dyn Cluster>,
    pub runtime: Arc<dyn Runtime>,
    pub options: Arc<Options>,
    shared: Arc<Shared>,
    /// Of one transaction's own copy.
    trace: Option<Arc<Trace>>,
}

/// What runs beside the transactions of a gateway.
#[derive(Default)]
struct Shared {
    background: Background,
    registry: Registry,
    /// The newest timestamp that this gateway was given.
    newest: AtomicU64,
    waiting: Waiting,
    cleaning: Cleaning,
    traceless: recovery::Traceless,
}

/// One transaction. Not `Clone`; used by one statement at a time. Dropping it without commit rolls back in the background.
///
/// Operations return boxed futures. Those of an `async fn` would be compiled anew into every caller, and make it kilobytes larger.
pub struct Txn {
    client: TxnClient,
    open: Arc<Open>,
    times: Times,
    /// Reads the past and cannot write.
    fixed: bool,
    /// Plain reads. They must stay true under SERIALIZABLE only.
    reads: ReadSet,
    /// See [`Txn::read_in_passing`].
    in_passing: bool,
    ahead: ahead::ReadAhead,
    /// What must stay as it is at every level: cached descriptors. They need no look as long as the fence says that none has changed.
    depends: ReadSet,
    /// What must stay true below SERIALIZABLE: the answers that constraints rest on.
    premises: Premises,
    /// Something was asked for the sake of a constraint.
    constrained: bool,
    writes: Arc<WriteBuffer>,
    /// Of an optimistic transaction: the keys that it writes must have no version above this.
    unchanged_since: Option<Timestamp>,
    /// See [`Txn::read_through`].
    view: Option<View>,
    early: Option<Early>,
    /// A [`Stream`] has intents that may not be there yet.
    is_streaming: bool,
    fates: Fates,
    savepoints: Savepoints,
    spans: SpanLocks,
    bulk_batches: u32,
    /// See [`crate::command::BulkReply::DoneLate`].
    bulk_is_late: bool,
    lock_timeout: Option<Duration>,
    /// See [`Txn::outlives_statement`].
    lasting: bool,
    /// See [`Txn::release_before_end`].
    awaits_release: bool,
    /// A fence of this transaction may be open.
    fence: bool,
    ended: bool,
    stats: TxnStats,
}

/// Counters of one transaction, for EXPLAIN ANALYZE, system views and tests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TxnStats {
    /// Sequential waits for the cluster on the client's path (parallel requests count once).
    pub round_trips: u64,
    /// Requests to range leaders, and ranges touched by them (a range counts once a round).
    pub range_requests: u64,
    /// Sequential waits that included a Raft round.
    pub consensus_rounds: u64,
    /// Oracle requests waited for.
    pub stamps: u64,
    pub refreshes: u64,
    pub lock_waits: u64,
}

#[derive(Clone, Debug)]
pub struct LockedRow {
    /// False with `SkipLocked` where somebody else holds it, and of a key that [`Txn::claim`] found taken.
    pub granted: bool,
    /// The newest committed value, overlaid with the transaction's own write.
    pub value: Option<Bytes>,
    /// Below SERIALIZABLE: somebody else has committed it since the timestamp of the transaction's plain reads.
    pub newer: bool,
    /// When the newest committed value was written (or deleted).
    pub version: Timestamp,
}

impl TxnClient {
    pub fn new(cluster: Arc<dyn Cluster>, runtime: Arc<dyn Runtime>, options: Options) -> TxnClient {
        TxnClient { cluster, runtime, options: Arc::new(options), shared: Arc::default(), trace: None }
    }

    /// Begins a SERIALIZABLE transaction, lazily: nothing is sent before the first operation.
    pub fn begin(&self) -> Txn {
        self.begin_with(Isolation::Serializable)
    }

    /// As [`TxnClient::begin`], at another level.
    pub fn begin_with(&self, isolation: Isolation) -> Txn {
        self.begin_as(TxnId(self.runtime.random_u128()), isolation)
    }

    fn begin_as(&self, id: TxnId, isolation: Isolation) -> Txn {
        Txn {
            client: self.clone(),
            open: Open::new(id, self.runtime.now()),
            times: Times::new(isolation),
            fixed: false,
            reads: ReadSet::default(),
            in_passing: false,
            ahead: ahead::ReadAhead::default(),
            depends: ReadSet::default(),
            premises: Premises::default(),
            constrained: false,
            writes: Arc::default(),
            unchanged_since: None,
            view: None,
            early: None,
            is_streaming: false,
            fates: Fates::default(),
            savepoints: Savepoints::default(),
            spans: SpanLocks::default(),
            bulk_batches: 0,
            bulk_is_late: false,
            lock_timeout: None,
            lasting: false,
            awaits_release: false,
            fence: false,
            ended: false,
            stats: TxnStats::default(),
        }
    }

    /// A transaction that reads at a fixed past timestamp and cannot write (`AS OF SYSTEM TIME`). When that timestamp has not
    /// come yet, its reads fail with [`crate::Error::InFuture`]. Reads that are old enough are answered by any replica.
    pub fn begin_at(&self, read_ts: Timestamp) -> Txn {
        let mut txn = self.begin();
        txn.fixed = true;
        // Whatever was cached describes the present: the catalog is to be read at the same timestamp.
        txn.times.move_to(Stamp { timestamp: read_ts, fence: 0, fence_open: true });
        txn
    }
}

impl Txn {
    pub fn id(&self) -> TxnId {
        self.open.id
    }

    pub fn stats(&self) -> TxnStats {
        self.stats
    }

    /// Begins to note what is asked of each range. `pushed_rows` counts the rows in the answer of a program ([`ScanPage::pushed`]).
    pub fn begin_trace(&mut self, pushed_rows: fn(&[u8]) -> u64) {
        self.client.trace = Some(Arc::new(Trace::new(pushed_rows)));
    }

    pub fn end_trace(&mut self) {
        self.client.trace = None;
    }

    /// What was asked of the ranges since the last call, while noting was on.
    pub fn take_trace(&mut self) -> BTreeMap<RangeId, RangeWork> {
        self.client.trace.as_ref().map(|trace| trace.take()).unwrap_or_default()
    }

    /// The level asked for.
    pub fn isolation(&self) -> Isolation {
        self.times.isolation
    }

    /// Changes the level. Only before anything was read, locked or written: afterwards nothing happens, and the answer is
    /// false.
    pub fn set_isolation(&mut self, isolation: Isolation) -> bool {
        let legal = !self.times.used && !self.fence;
        if legal {
            self.times.isolation = isolation;
            self.times.serial = isolation == Isolation::Serializable;
        }
        legal
    }

    /// A statement begins: under READ COMMITTED it reads at a timestamp of its own, which is fetched when something asks for
    /// it. At the other levels nothing happens.
    pub fn begin_statement(&mut self) {
        self.times.for_good = false;
        let own_snapshot = self.times.isolation == Isolation::ReadCommitted && !self.times.serial && !self.fixed;
        self.times.statement_due |= own_snapshot | std::mem::take(&mut self.times.is_behind);
    }

    /// Under READ COMMITTED: reads are as of an earlier statement again, whose cursor goes on; answers the stamp that was the
    /// current one, to return to. At the other levels all statements read at one timestamp, and the answer is `None`.
    pub fn resume_statement(&mut self, stamp: Stamp) -> Option<Stamp> {
        if self.times.isolation != Isolation::ReadCommitted || self.times.serial || self.fixed {
            return None;
        }
        self.times.read.replace(stamp)
    }

    /// Whether what plain reads find from now on may change before the commit: for who goes by what it sees under its locks alone.
    pub fn read_in_passing(&mut self, on: bool) {
        self.in_passing = on;
    }

    /// The stamp of the current read timestamp; fetches one if there is none yet. Its `fence` says whether a cached catalog
    /// is still true for this transaction. After moving forward, and in a new statement under READ COMMITTED, this is a newer
    /// stamp.
    pub async fn stamp(&mut self) -> Result<Stamp> {
        if let Some(stamp) = self.times.current() {
            return Ok(stamp);
        }
        let stamp = self.fresh_stamp().await?;
        if let Some(old) = self.times.read.filter(|_| self.times.serial) {
            return self.move_if_possible(old, stamp).await;
        }
        self.times.begin_at(stamp, !self.constrained);
        Ok(stamp)
    }

    /// Statement-level lock timeout for the following operations; `None`: wait as long as it takes.
    pub fn set_lock_timeout(&mut self, timeout: Option<Duration>) {
        self.lock_timeout = timeout;
    }

    pub fn lock_timeout(&self) -> Option<Duration> {
        self.lock_timeout
    }

    /// Values at the transaction's timestamp, in the order asked; own writes included.
    pub fn get<'a>(&'a mut self, keys: &'a [Key]) -> BoxFuture<'a, Result<Vec<Option<Bytes>>>> {
        Box::pin(self.read_keys(keys, At::Snapshot))
    }

    /// As [`Txn::get`], but as things are now, and so that they still are when the transaction commits: what constraints are
    /// checked against at the levels below SERIALIZABLE. At that level it is the same as `get`. What was locked before is taken
    /// into account: nobody who gave way to the lock is missed.
    pub fn get_latest<'a>(&'a mut self, keys: &'a [Key]) -> BoxFuture<'a, Result<Vec<Option<Bytes>>>> {
        Box::pin(self.read_keys(keys, At::Latest))
    }

    /// One page of a scan, over as many ranges as it takes. `Page::resume` tells where to go on. With a pushdown that
    /// aggregates there may be several partial results: one `pushed` a page of a range, in the order of the ranges.
    pub fn scan<'a>(&'a mut self, request: &'a ScanRequest) -> BoxFuture<'a, Result<ScanPage>> {
        Box::pin(self.read_page(request, At::Snapshot, read::Reach::Unknown))
    }

    /// As [`Txn::scan`], in the way of [`Txn::get_latest`].
    pub fn scan_latest<'a>(&'a mut self, request: &'a ScanRequest) -> BoxFuture<'a, Result<ScanPage>> {
        Box::pin(self.read_page(request, At::Latest, read::Reach::Unknown))
    }

    /// Whether writes have left the buffer before the commit.
    pub fn has_early_writes(&self) -> bool {
        self.early.is_some()
    }

    /// Whether the write buffer holds anything in the span (then aggregates must not be pushed down).
    pub fn has_writes_in(&self, span: &Span) -> bool {
        self.writes.range(span).next().is_some()
    }

    /// Locks rows (absent keys too: that is how uniqueness is checked) and returns their newest values. When one of them is
    /// newer than the transaction's timestamp: SERIALIZABLE moves the transaction forward; REPEATABLE READ fails with
    /// [`crate::RetryReason::ConcurrentUpdate`]; READ COMMITTED leaves it to the caller to look at the row again.
    ///
    /// What was returned is checked at the commit. Of a row that was there and locked in mode `KeyShare`, only that it still
    /// is: who relies on its value must read it, too.
    pub fn lock<'a>(
        &'a mut self,
        keys: &'a [Key],
        mode: LockMode,
        wait: WaitPolicy,
    ) -> BoxFuture<'a, Result<Vec<LockedRow>>> {
        Box::pin(self.lock_keys(keys, mode, wait, At::Snapshot))
    }

    /// As [`Txn::lock`], but REPEATABLE READ takes a newer row as it is: uniqueness and foreign keys are about what is there,
    /// not about what was.
    pub fn lock_latest<'a>(
        &'a mut self,
        keys: &'a [Key],
        mode: LockMode,
        wait: WaitPolicy,
    ) -> BoxFuture<'a, Result<Vec<LockedRow>>> {
        Box::pin(self.lock_keys(keys, mode, wait, At::Latest))
    }

    /// Locks keys that are about to be created, as they are now. One that has a value is taken: it is not locked, and nobody is
    /// waited for but those who are about to remove it ([`LockMode::Removal`]). Whoever acts on its being there says so
    /// ([`Txn::rely_on_presence`]).
    pub fn claim<'a>(&'a mut self, keys: &'a [Key]) -> BoxFuture<'a, Result<Vec<LockedRow>>> {
        Box::pin(self.claim_keys(keys))
    }

    /// As [`Txn::claim`], but keys that have a value are locked in this mode.
    pub fn claim_or_lock<'a>(&'a mut self, keys: &'a [Key], mode: LockMode) -> BoxFuture<'a, Result<Vec<LockedRow>>> {
        Box::pin(self.lock_keys(keys, mode, WaitPolicy::ClaimOrLock, At::Latest))
    }

    /// Waits for whoever is about to remove one of these keys; what is there then. Locks nothing.
    pub fn look<'a>(&'a mut self, keys: &'a [Key]) -> BoxFuture<'a, Result<Vec<LockedRow>>> {
        Box::pin(self.lock_keys(keys, LockMode::KeyShare, WaitPolicy::Look, At::Latest))
    }

    /// Under SERIALIZABLE the key must still have a value when the transaction commits. `version` is what was seen.
    pub fn rely_on_presence(&mut self, key: &Key, version: Timestamp) {
        if self.times.serial {
            self.open.rely_on_presence(key, version);
        }
    }

    /// Whether the key is locked, in whatever mode.
    pub fn holds(&self, key: &Key) -> bool {
        self.open.is_held(key)
    }

    /// Whether the key is locked in this mode or a stronger one.
    pub fn holds_in(&self, key: &Key, mode: LockMode) -> bool {
        self.open.held_mode(key).is_some_and(|held| held >= mode)
    }

    /// Releases locks under which nothing was written or decided.
    pub fn let_go(&mut self, keys: Vec<Key>) {
        self.open.released(keys.iter());
        self.client.release(&self.open, Undone { released: keys, weakened: Vec::new() });
    }

    /// Locks whole spans, until the end or a return to an earlier savepoint. Who has waited for others sees what they have done,
    /// unless the transaction has read before.
    pub fn lock_spans<'a>(&'a mut self, spans: &'a [Span], mode: SpanMode, wait: bool) -> BoxFuture<'a, Result<()>> {
        self.spans.must_last = true;
        Box::pin(self.lock_whole(spans, mode, wait))
    }

    /// Buffers a write of a key that was locked or read before by this transaction (READ COMMITTED: locked, or read by this
    /// statement).
    pub fn put(&mut self, key: Key, value: Bytes) -> Result<()> {
        self.buffer(key, Some(value), false)
    }

    /// Buffers a write of a key that cannot exist yet and depends on nothing (a fresh unique row id, an entry of a
    /// non-unique index that ends in the primary key).
    pub fn put_blind(&mut self, key: Key, value: Bytes) -> Result<()> {
        self.buffer(key, Some(value), true)
    }

    /// Buffers a deletion. `blind` as in [`Txn::put_blind`].
    pub fn delete(&mut self, key: Key, blind: bool) -> Result<()> {
        self.buffer(key, None, blind)
    }

    fn buffer(&mut self, key: Key, value: Option<Bytes>, blind: bool) -> Result<()> {
        if self.fixed {
            return Err(Error::Internal("a transaction in the past cannot write".into()));
        }
        let size_bytes_max = self.client.options.write_buffer_bytes_max;
        self.times.used = true;
        // Below SERIALIZABLE nothing refreshes what was read, so its version counts; unless the lock says more.
        let is_locked = !blind && self.open.seen(&key).is_some();
        let as_of = self.times.read.filter(|_| !self.times.serial && !is_locked && !blind).map(|stamp| stamp.timestamp);
        let write = Buffered { value, blind, as_of: self.unchanged_since.or(as_of) };
        if Arc::make_mut(&mut self.writes).put(key, write, size_bytes_max) {
            return Ok(());
        }
        let which = if self.has_savepoints() { "writes since a savepoint" } else { "buffered writes" };
        Err(Error::TooLarge(format!("{which} exceed {size_bytes_max} bytes")))
    }

    /// Lets writes go where too much is buffered. Every operation does so before it begins; who only writes calls this now and then.
    /// What may still be undone stays, and so does what a [`View`] hides.
    pub async fn make_room(&mut self) -> Result<()> {
        self.fates.hidden = None;
        let few_bytes = self.client.options.early_write_bytes;
        if self.writes.size_bytes() <= few_bytes || self.has_savepoints() || self.writes.views.need_buffer(few_bytes) {
            return Ok(());
        }
        self.write_buffered().await
    }

    fn write_buffered(&mut self) -> BoxFuture<'_, Result<()>> {
        Box::pin(self.write_early())
    }

    /// What the buffered writes take in memory.
    pub fn buffered_bytes(&self) -> usize {
        self.writes.size_bytes()
    }

    /// Declares that the transaction depends on `span` as of its timestamp, though it was read from a cache: at every level
    /// the span is the same when the transaction commits. Whoever writes there opens a fence first ([`Txn::open_fence`]).
    pub fn depend_on(&mut self, span: Span) {
        self.depends.add_span(span);
    }

    /// Marks a point to go back to. Savepoints are nested: going back to one, or releasing it, ends those made after it.
    pub fn savepoint(&mut self) -> Savepoint {
        self.make_savepoint()
    }

    /// Undoes the buffered writes since the savepoint, which stays. Locks taken since are released, and locks that were made
    /// stronger since are as strong as before. What was read since counts as read.
    pub fn rollback_to(&mut self, savepoint: Savepoint) {
        (self.in_passing, self.view) = (false, None);
        self.go_back_to(savepoint);
    }

    /// Forgets the savepoint and those made after it; what was done since stays.
    pub fn release(&mut self, savepoint: Savepoint) {
        self.forget_savepoint(savepoint);
    }

    /// Whether anything has been written (buffered or in bulk).
    pub fn is_read_only(&self) -> bool {
        self.writes.is_empty() && self.early.is_none() && self.bulk_batches == 0
    }

    /// Commits. After `Ok` the writes are durable on a quorum of every range and visible to everyone who asks later. After
    /// an error the transaction is over, rolled back unless the error is `Ambiguous`.
    pub fn commit(mut self) -> BoxFuture<'static, Result<CommitInfo>> {
        Box::pin(async move {
            reclaim::stop(&self.open).await;
            let result = self.commit_writes().await;
            self.spans.ended_at(*result.as_ref().unwrap_or(&self.client.newest_known()));
            if matches!(result, Err(Error::Ambiguous(_))) {
                self.end_ambiguous();
            } else {
                self.end().await;
            }
            Ok(CommitInfo { commit_ts: result?, stats: self.stats })
        })
    }

    /// Gives up: releases locks (in the background where nobody waits for it).
    pub fn rollback(mut self) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            self.end().await;
        })
    }

    async fn read_ts(&mut self) -> Result<Timestamp> {
        Ok(self.stamp().await?.timestamp)
    }

    async fn begin_ts(&mut self) -> Result<Timestamp> {
        match self.times.begin {
            Some(begin) => Ok(begin),
            None => self.read_ts().await,
        }
    }

    async fn fresh_stamp(&mut self) -> Result<Stamp> {
        self.stats.round_trips += 1;
        self.stats.stamps += 1;
        self.client.fresh_stamp(self.client.deadline()).await
    }
}

impl Drop for Txn {
    fn drop(&mut self) {
        if self.ended {
            return;
        }
        self.client.unwatch(&self.open);
        self.client.release_all(&self.open);
        if let Some(early) = self.early.take() {
            self.client.abandon(self.open.id, early, self.times.begin.unwrap_or_default());
        }
        // Dropped in the middle of a commit, the outcome is not known; the fence must outlive the transaction.
        if self.fence && self.open.state.lock().decider.is_none() {
            self.client.close_fence_later(storage::FenceOp::Close(self.open.id.0));
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommitInfo {
    pub commit_ts: Timestamp,
    pub stats: TxnStats,
}
