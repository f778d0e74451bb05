//! Requests and replies that are about many keys: sorted runs, and the pieces of a span.

use base::{Span, Timestamp, TxnId};
use serde::{Deserialize, Serialize};
use storage::{Duplicate, SortedRun};

use super::Key;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BulkWrite {
    pub txn: TxnId,
    /// Distinguishes this batch from every other of the transaction: a repeated request is not a duplicate key.
    pub batch: u32,
    pub write_ts: Timestamp,
    pub rows: SortedRun,
    /// Fail when a key has a value from another batch, a version above `write_ts`, or an intent.
    pub unique: bool,
}

/// Early intents in key order. The transaction's primary stands already.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlyRun {
    pub txn: TxnId,
    pub begin_ts: Timestamp,
    pub read_ts: Timestamp,
    pub primary: Key,
    pub chunk: u32,
    pub expected: Expected,
    /// An empty value deletes its key.
    pub writes: SortedRun,
}

/// What writes without a lock expect of their keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Expected {
    /// They have no value.
    Absent,
    /// They are as the transaction has read them. Those that get a new value keep all that others refer to.
    Unchanged,
    /// Nothing: the writes are blind.
    Anything,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BulkReply {
    Done,
    Duplicate(Duplicate),
    /// Done, at or below a timestamp that the range has closed. Whoever reads there must not miss these rows, so nobody may come
    /// to know of them there: the transaction must commit at a timestamp that is fetched after this answer.
    DoneLate,
    /// The timestamp is below the range's horizon.
    TooOld,
    /// Something is in the way of an [`EarlyRun`], and this copy of it has written nothing. `WriteEarly` will tell what, or wait.
    Declined,
}

/// The answer to [`Command::ListIntents`](super::Command).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IntentList {
    /// From the first intent that was found to the last.
    pub found: Option<Span>,
    pub resume: Option<Span>,
}

/// The answer to [`Command::Cuts`](super::Command). It is advice: there may be no keys, and pieces of any size.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cuts {
    /// Whole keys, ascending.
    pub keys: Vec<Key>,
    /// What lies behind the last one was not looked at.
    pub has_more: bool,
}
