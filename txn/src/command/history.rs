//! Requests and replies that are about all versions between two timestamps.

use std::cmp::Reverse;

use base::{Span, Timestamp};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::Key;

/// Asks for the versions of a span within `(since, read_ts]`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryScan {
    pub span: Span,
    pub since: Timestamp,
    /// Also the older versions that are left: with them the answer tells all that reads from `since` on see.
    pub with_older: bool,
    /// Whoever asks follows the span: it wants to know what each change has replaced, and will soon ask for the next period.
    pub follows: bool,
    /// Versions of the key `span.start` above this were read before: one key may have more than a page holds.
    pub ceiling: Timestamp,
}

impl HistoryScan {
    pub fn new(span: Span, since: Timestamp) -> HistoryScan {
        HistoryScan { span, since, with_older: false, follows: false, ceiling: Timestamp::MAX }
    }

    pub(crate) fn wants(&self, ts: Timestamp) -> bool {
        self.with_older || ts > self.since
    }
}

/// What a committed transaction has made of a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    pub key: Key,
    pub ts: Timestamp,
    /// `None`: it was deleted.
    pub value: Option<Bytes>,
}

impl Change {
    /// Its place in a history: by key, and the newest first.
    pub fn position(&self) -> (&[u8], Reverse<Timestamp>) {
        (&self.key, Reverse(self.ts))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryPage {
    /// In order of [`Change::position`].
    pub changes: Vec<Change>,
    /// With [`HistoryScan::follows`]: the value that the key had before each of the changes.
    pub replaced: Vec<Option<Bytes>>,
    /// The key to go on with, and its [`HistoryScan::ceiling`]; `None`: the span is exhausted.
    pub resume: Option<(Key, Timestamp)>,
}
