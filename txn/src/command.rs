//! What the gateway asks of a range leader. Closed and idempotent: the router may deliver a command more than once.
//!
//! Encoded with `postcard`; variants are only ever appended. `Command::decode` bounds nothing by itself: frames are bounded
//! by the transport.
//!
//! What the client half rests on (the argument is in `docs/transactions.md`):
//! - *Own traces first.* `Prewrite`/`CommitOneRange` look for what an earlier copy of the request left before any other check:
//!   own version → `Committed`; own marker → `Aborted`; own intents at exactly `write_ts` on all keys → `Done`, even where the
//!   timestamp cache has passed `write_ts` since. So `Pushed` means: these keys are not, and never will be, at `write_ts`.
//! - *Timestamps of intents only grow.* A prewrite replaces an own intent that is earlier; where it finds an own intent that
//!   is later, it is a stale copy and writes nothing.
//! - *`Prevent` is for one timestamp.* An earlier intent of the transaction is replaced by the marker. A later one is left
//!   alone and nothing is marked: `Superseded` (the asker's knowledge is stale; it asks the primary again). A marker stops
//!   every later attempt too, so after `Missing` the transaction can never commit, and whoever learned it may abort it.
//! - *Markers stay* (`Resolve` does not remove them) until no copy of a request can be under way any more.
//! - *Nothing to write*: a `CommitOneRange` with `checks` only is answered without a proposal.
//! - *Early intents* are no attempt: nothing above is about them but own traces. Their transaction is decided at its primary alone, by
//!   `Decide` or `Abort`, whichever comes first.

mod bulk;
mod history;
mod lock;
mod name;
mod pushdown;
mod span;

use base::{Span, Timestamp, TxnId};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use storage::Duplicate;

pub use self::{
    bulk::{BulkReply, BulkWrite, Cuts, EarlyRun, Expected, IntentList},
    history::{Change, HistoryPage, HistoryScan},
    lock::{Lock, LockMode, LockReply, Locked, Reclaim, Unlock, WaitPolicy},
    pushdown::{ColumnSink, Columns, Pushdown, RowSink, Transposer, Verdict},
    span::{LockSpans, SpanMode, SpanPurpose, SpanReply},
};
use crate::rows::Rows;

/// A key of the user key space. Complete keys are prefix-free (`base::keycode`).
pub type Key = Bytes;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    Read(Read),
    Lock(Lock),
    /// Releases the in-memory locks of a transaction in this range (after rollback, or commit of what it wrote), and
    /// withdraws its requests that wait here: those are answered `Waiting` or `Blocked` by nobody.
    Unlock(Unlock),
    /// Checks that nothing appeared in the spans within `(from, to]`, and records the read at `to`.
    Refresh {
        txn: TxnId,
        spans: Vec<Span>,
        from: Timestamp,
        to: Timestamp,
        known: Vec<Known>,
    },
    /// 1PC: checks and writes committed versions in one proposal.
    CommitOneRange(Prewrite),
    Prewrite(Prewrite),
    /// Turns intents into versions (`commit_ts` given) or removes them. Unknown intents are skipped: resolved already.
    Resolve {
        txn: TxnId,
        keys: Vec<Key>,
        commit_ts: Option<Timestamp>,
    },
    /// Asked at the range of the primary: what became of this transaction? Changes nothing that is stored. `read`: a read of this
    /// transaction at this timestamp has met early intents, and would like to go on without waiting
    /// ([`TxnStatus::Pending`]).
    Query {
        txn: TxnId,
        primary: Key,
        read: Option<(TxnId, Timestamp)>,
    },
    /// Asked at the primary's range when the owner is gone: decides a transaction that is not STAGED. Committed stays
    /// committed; anything else becomes aborted by a marker that makes a late prewrite fail. A STAGED one is left as it is
    /// and answered `Staged`. Also for an owner that gives up after a `Prewrite` or `CommitOneRange` whose fate it does not
    /// know: a late copy of that request then does nothing. `at` is any timestamp not before the transaction's begin (its
    /// write timestamp, as known to the asker): it tells when the marker may be forgotten.
    Abort {
        txn: TxnId,
        primary: Key,
        at: Timestamp,
    },
    /// Recovery of a STAGED transaction: for each key, is its intent (at `write_ts`) or its version there? With a marker in
    /// place of each missing one, so that it can never appear later.
    Prevent {
        txn: TxnId,
        write_ts: Timestamp,
        keys: Vec<Key>,
    },
    /// The transactions are alive: keeps their locks and their records in this range from expiring.
    Heartbeat {
        txns: Vec<TxnId>,
    },
    /// Volatile wait-for edges, sent by waiting gateways to the range that holds the detector key. Finds cycles over ranges.
    Wait {
        waiter: WaitNode,
        holders: Vec<WaitFor>,
    },
    /// Committed versions at `write_ts`, in a key space that no other transaction can see yet (a new index). No locks, no
    /// conflict checks but the duplicate check. See [`BulkReply::DoneLate`] for what the transaction owes in return.
    BulkWrite(BulkWrite),
    /// Drops versions that no read at or after `below` can see, in a part of the range; answers where to go on. From then on
    /// the range refuses reads below, and transactions that began below. Intents below must have been resolved in all ranges
    /// before anything is dropped in any (`limit` 0 drops nothing and lists them in [`CollectReply::intents`]). The first
    /// request with a new `below` only makes the range remember it, and is to be asked again.
    CollectGarbage {
        span: Span,
        below: Timestamp,
        limit: u32,
    },
    /// Deletes all data in a span: the key space of a dropped index, which nobody can name any more. Who has written there began
    /// below the range's horizon, and must have been resolved in *all* ranges, as for `CollectGarbage`: what is deleted
    /// here may be what another range would ask for. Where an intent is left, it is listed and nothing is deleted.
    ClearSpan {
        span: Span,
    },
    /// Locks on whole spans: `LOCK TABLE`.
    LockSpans(LockSpans),
    /// Early intents: writes of a transaction that is still at work and has more to write than its gateway keeps. They stand at a
    /// timestamp that the leader chooses, above everything that was read or written there; so the answer is never `Pushed`, and
    /// `write_ts` is any timestamp that is not before the begin. Chunks are numbered: what a later one says of a key replaces what an
    /// earlier one said, whatever the order in which they arrive.
    WriteEarly {
        chunk: u32,
        prewrite: Prewrite,
        /// The keys are being created: one that has a value is answered [`PrewriteReply::Duplicate`].
        are_new: bool,
    },
    /// Commits a transaction with early intents, if its primary is still there: that alone decides. All other intents are there.
    /// Answers [`PrewriteReply`]: `Committed`, `Aborted`, or `Pushed` when somebody who reads at or above `commit_ts` was told that it
    /// would commit later.
    Decide {
        txn: TxnId,
        primary: Key,
        commit_ts: Timestamp,
    },
    /// Finds the next early intents of a transaction in a part of the range: as many as should be resolved at a time.
    ListIntents {
        txn: TxnId,
        span: Span,
    },
    /// As `Resolve`, for all early intents of a decided transaction in a span that `ListIntents` has named.
    ResolveSpan {
        txn: TxnId,
        span: Span,
        commit_ts: Option<Timestamp>,
    },
    /// As `WriteEarly`, for a sorted run that meets nobody. Answers [`BulkReply`]: `Done`, or `Declined` whatever is in the way.
    WriteRun(EarlyRun),
    /// Takes locks again that a crash may have lost. Answers false if somebody else may have had one of them in between.
    Reclaim(Reclaim),
    /// Asks for keys that cut a part of the range into pieces of about `piece_bytes`, as the engine counts them. Answers [`Cuts`].
    /// Needs [`storage::Version::DIVIDED_SCANS`].
    Cuts {
        span: Span,
        piece_bytes: u64,
    },
}

/// What a reader knows of a transaction with early intents: then they are not in its way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Known {
    pub txn: TxnId,
    /// `None`: never, or later than the read.
    pub commit_ts: Option<Timestamp>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Read {
    pub txn: TxnId,
    pub read_ts: Timestamp,
    /// False for reads that need not be refreshed or protected (statistics, `AS OF SYSTEM TIME`): the timestamp cache is
    /// not touched.
    pub protect: bool,
    /// Old enough to be answered by any replica that has closed `read_ts`, as the gateway believes.
    pub anywhere: bool,
    pub known: Vec<Known>,
    pub body: ReadBody,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReadBody {
    Get { keys: Vec<Key> },
    Scan(Scan),
    History(HistoryScan),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scan {
    pub span: Span,
    pub reverse: bool,
    /// At most so many rows that pass the pushdown (0: no limit).
    pub limit_rows: u64,
    /// Stop after about so many bytes of answer (0: the leader's own bound, 1 MiB).
    pub limit_bytes: u64,
    /// The page before was full, so this one is hardly short enough for the leader's core.
    pub is_long: bool,
    /// Opaque program for the injected [`Pushdown`]: filter, projection, partial aggregates.
    pub pushdown: Option<Bytes>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReadReply {
    /// The newest value at or below `read_ts` of each key, in the order asked.
    Values(Vec<Option<Bytes>>),
    Rows(Page),
    /// Foreign intents at or below `read_ts` are in the way and were not resolved within the leader's patience. With none, a
    /// key is reserved for a commit: ask again.
    Blocked(Vec<Blocker>),
    /// Versions that were there at `read_ts` may have been dropped.
    TooOld,
    History(HistoryPage),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    pub rows: Rows,
    /// What the pushdown made of the rows it swallowed (partial aggregates).
    pub pushed: Option<Bytes>,
    /// Where to go on: the part of the span not yet read; `None` when the range's part of the span is exhausted.
    pub resume: Option<Span>,
    /// Row versions looked at, for EXPLAIN ANALYZE.
    pub scanned: u64,
}

/// Somebody in the way: a transaction and where to ask for its fate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Blocker {
    pub key: Key,
    pub txn: TxnId,
    /// The primary key, when it is an intent that blocks; `None` for an in-memory lock.
    pub primary: Option<Key>,
    /// The intent's timestamp; zero for a lock.
    pub write_ts: Timestamp,
    /// An early intent ([`Command::WriteEarly`]): a read need not wait for it.
    pub early: bool,
}

/// One buffered write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Write {
    pub key: Key,
    /// `None` deletes.
    pub value: Option<Bytes>,
    /// The newest committed version that the transaction knows of and has taken into account: a newer one is a conflict.
    /// `Timestamp::MAX` for a blind write, which depends on nothing.
    pub seen: Timestamp,
    /// The key was there and stays, and so does all that others refer to ([`LockMode::NoKeyUpdate`]).
    pub keeps_key: bool,
}

/// Something that was locked and not written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Check {
    pub key: Key,
    /// The newest committed version that the transaction knows of.
    pub seen: Timestamp,
    /// The transaction depends only on the key's being there: newer versions are no conflict, unless it was deleted.
    pub presence: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Prewrite {
    pub txn: TxnId,
    pub begin_ts: Timestamp,
    pub write_ts: Timestamp,
    /// Written in this request, within one range.
    pub writes: Vec<Write>,
    /// Locked but not written: checked the same way and protected at `write_ts`.
    pub checks: Vec<Check>,
    /// Where the transaction's fate is kept. For `CommitOneRange` unused.
    pub primary: Key,
    /// With the primary's own prewrite: every other written key.
    pub staged: Option<Vec<Key>>,
    /// Release the transaction's in-memory locks in this range once applied (they are replaced by the writes).
    pub unlock: Vec<Key>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PrewriteReply {
    /// Durable, at exactly the `write_ts` asked for.
    Done,
    /// This transaction was committed already, at this timestamp (a repeated request).
    Committed(Timestamp),
    /// The write timestamp is too low: something was read or written at `at_least` or above by others. Nothing written.
    Pushed { at_least: Timestamp },
    /// A committed version newer than what was seen; the transaction cannot commit with what it has read.
    Conflict { key: Key, other: TxnId, version_ts: Timestamp },
    /// Somebody's intent or lock is in the way and did not go within the leader's patience. Nothing written.
    Blocked(Vec<Blocker>),
    /// A recovery prevented or aborted this transaction.
    Aborted,
    /// Waiting for a lock would close a cycle.
    Deadlock(Vec<WaitEdge>),
    /// The key of this write was to be created, and has a value. Nothing written.
    Duplicate(Duplicate),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RefreshReply {
    Done,
    /// A version or foreign intent within the interval.
    Changed {
        key: Key,
        other: TxnId,
    },
    /// Nothing in what was looked at; these are still to be checked.
    Partly {
        rest: Vec<Span>,
    },
    /// Versions after `from` may have been dropped.
    TooOld,
    /// Early intents are in the way; `rest` is still to be checked.
    Blocked {
        blockers: Vec<Blocker>,
        rest: Vec<Span>,
    },
}

/// What a primary knows of its transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TxnStatus {
    Committed(Timestamp),
    Aborted,
    /// No trace: not prewritten here (yet), or long forgotten.
    Unknown,
    /// The primary's early intent: undecided. `later`: if it commits at all, then above the timestamp of the read that was asked
    /// for.
    Pending {
        write_ts: Timestamp,
        alive: bool,
        later: bool,
    },
    /// The primary's intent with the list of all other keys: committed if all are there.
    Staged {
        write_ts: Timestamp,
        others: Vec<Key>,
        alive: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PreventReply {
    /// Every key has its intent or its committed version.
    AllPresent,
    /// At least one is missing and now prevented: the transaction can never commit. Abort it at its primary.
    Missing,
    /// An intent or the version of a later attempt (a greater `write_ts`) is there: the owner has moved on and what was known of it is
    /// stale. Nothing was changed; ask the primary again.
    Superseded,
}

/// Who waits, and what for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitNode {
    pub txn: TxnId,
    pub begin_ts: Timestamp,
    /// The lock it wants; `None` for a read that waits for an intent.
    pub mode: Option<LockMode>,
}

/// Whom somebody waits for, and where.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitFor {
    pub txn: TxnId,
    pub key: Key,
}

/// One member of a deadlock: `waiter` wants `key` in this mode, and `holder` (the next member) is in its way: holds the key
/// in a mode that conflicts, was there first, or has an intent on it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitEdge {
    pub waiter: TxnId,
    pub holder: TxnId,
    pub key: Key,
    /// `None` for a read that waits for an intent.
    pub mode: Option<LockMode>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WaitReply {
    Wait,
    /// The waiter is the youngest of a cycle, the first of it, and must die.
    Deadlock(Vec<WaitEdge>),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CollectReply {
    pub dropped: u64,
    pub resume: Option<Span>,
    /// Intents below the mark that somebody must resolve (some of them, when there are many).
    pub intents: Vec<Blocker>,
}

/// What came back from a range, for those who count.
pub trait Reply: serde::de::DeserializeOwned + Send {
    /// Rows that the leader looked at, and rows that it sent.
    fn rows(&self) -> (u64, u64) {
        (0, 0)
    }

    /// What the program of a scan has made of its rows.
    fn pushed(&self) -> Option<&[u8]> {
        None
    }

    /// Whether the leader has stopped at a limit, and will be asked for the rest.
    fn is_partial(&self) -> bool {
        false
    }
}

impl Reply for ReadReply {
    fn pushed(&self) -> Option<&[u8]> {
        if let ReadReply::Rows(page) = self { page.pushed.as_deref() } else { None }
    }

    fn is_partial(&self) -> bool {
        matches!(self, ReadReply::Rows(page) if page.resume.is_some())
    }

    fn rows(&self) -> (u64, u64) {
        match self {
            ReadReply::Values(values) => (values.len() as u64, values.iter().flatten().count() as u64),
            ReadReply::Rows(page) => (page.scanned, page.rows.len() as u64),
            ReadReply::Blocked(_) | ReadReply::TooOld | ReadReply::History(_) => (0, 0),
        }
    }
}

impl Reply for RefreshReply {
    fn is_partial(&self) -> bool {
        matches!(self, RefreshReply::Partly { .. })
    }
}

impl Reply for () {}
impl Reply for bool {}
impl Reply for PrewriteReply {}
impl Reply for PreventReply {}
impl Reply for TxnStatus {}
impl Reply for WaitReply {}
impl Reply for BulkReply {}
impl Reply for CollectReply {}
impl Reply for Cuts {}
impl Reply for IntentList {}

/// Replies of the commands that have nothing to say (`Unlock`, `Resolve`, `Heartbeat`) are empty; `Abort` and
/// `Query` answer [`TxnStatus`].
impl Command {
    pub fn encode(&self) -> Bytes {
        encode(self)
    }

    pub fn decode(bytes: &Bytes) -> Result<Command, postcard::Error> {
        decode(bytes)
    }
}

/// Encodes a reply (or any value of this module).
pub fn encode<T: Serialize>(value: &T) -> Bytes {
    storage::encoding::encode(value).expect("plain data always encodes").into()
}

/// Decodes a reply (or any value of this module).
pub fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, postcard::Error> {
    postcard::from_bytes(bytes)
}
