//! Locks on whole spans of keys, in the strengths of PostgreSQL's table locks. Whoever locks or writes a key has the span, too,
//! in the strength that goes with it ([`SpanMode::of_key`]), though nobody asks for that.

use base::{Span, Timestamp, TxnId};
use serde::{Deserialize, Serialize};

use super::{Blocker, Key, LockMode, Reply};

/// Its manual, section 13.3.1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SpanMode {
    AccessShare,
    RowShare,
    RowExclusive,
    ShareUpdateExclusive,
    Share,
    ShareRowExclusive,
    Exclusive,
    AccessExclusive,
    /// Not among PostgreSQL's: the table is being given another definition. As `AccessExclusive`, which is what it takes for that, but
    /// whoever only reads is not kept out: he goes by the definition and the rows of his own time.
    Redefinition,
    /// What whoever only reads has without asking for it.
    Reading,
}

impl SpanMode {
    /// Whether two transactions may not have a span in these modes at the same time.
    pub fn conflicts_with(self, other: SpanMode) -> bool {
        use SpanMode::{
            AccessExclusive, AccessShare, Exclusive, Reading, Redefinition, RowExclusive, RowShare, Share,
            ShareRowExclusive, ShareUpdateExclusive,
        };
        if self == Reading || other == Reading {
            return self == AccessExclusive || other == AccessExclusive;
        }
        match self {
            AccessShare => other >= AccessExclusive,
            RowShare => other >= Exclusive,
            RowExclusive => other >= Share,
            ShareUpdateExclusive => other >= ShareUpdateExclusive,
            Share => other >= RowExclusive && other != Share,
            ShareRowExclusive => other >= RowExclusive,
            Exclusive => other >= RowShare,
            AccessExclusive | Redefinition | Reading => true,
        }
    }

    /// What a lock on one key says about the span that it lies in. `Update` may be the lock of a key that is being created.
    pub fn of_key(mode: LockMode) -> SpanMode {
        match mode {
            LockMode::KeyShare | LockMode::Share => SpanMode::RowShare,
            LockMode::NoKeyUpdate | LockMode::Update | LockMode::Removal => SpanMode::RowExclusive,
        }
    }
}

/// Asks a range about the locks of a transaction on spans that reach into it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockSpans {
    pub txn: TxnId,
    pub begin_ts: Timestamp,
    /// Where the range is found.
    pub at: Key,
    pub spans: Vec<(Span, SpanMode)>,
    pub purpose: SpanPurpose,
    /// `Release`: when the transaction has committed. Who writes in a redefined span afterwards does so above this, and finds that
    /// the definition is another one.
    pub committed: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SpanPurpose {
    /// Takes all of them, or a place in their queue.
    Take,
    /// They are still needed; are they still there?
    Keep,
    /// Releases them, or gives up the places.
    Release,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SpanReply {
    Held,
    /// For whom they wait. The places are kept for some seconds.
    Waiting(Vec<Blocker>),
    /// `Keep`: others may have had the span in the meantime.
    Lost,
}

impl Reply for SpanReply {}
