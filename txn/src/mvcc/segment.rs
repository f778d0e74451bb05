//! A segment: the newest rows of a span, in the form of columns. It is a function of the span's versions alone, so it stays true for as
//! long as nobody writes there.

use std::{ops::Range, sync::Arc};

use base::{Span, Timestamp};
use storage::{Error, Reader, Result};

use super::{
    Version,
    read::{Newest, walk_newest},
};
use crate::{
    ByteStrings,
    command::{ColumnSink, Columns},
};

/// Where a segment ends at the latest.
#[derive(Clone, Copy, Debug)]
pub struct SegmentLimits {
    /// Keys, deleted ones included.
    pub keys_max: usize,
    /// Bytes of keys and rows as they are stored. The last row may go beyond it.
    pub bytes_max: usize,
}

impl SegmentLimits {
    /// Returns how many segments so many keys and bytes fill.
    pub(super) fn fill(&self, keys: u64, bytes: u64) -> f64 {
        f64::max(keys as f64 / self.keys_max as f64, bytes as f64 / self.bytes_max as f64)
    }
}

impl Default for SegmentLimits {
    fn default() -> SegmentLimits {
        SegmentLimits { keys_max: 8 << 10, bytes_max: 2 << 20 }
    }
}

pub(super) struct Segment {
    pub span: Span,
    /// Of all versions in the span, deletions included. A read at or above it sees these rows, unless there are intents.
    pub newest_ts: Timestamp,
    /// The mean size of a row as it is stored.
    pub row_bytes: usize,
    /// The share of its limits that it takes up.
    pub fill: f64,
    pub keys: Keys,
    pub columns: Arc<dyn Columns>,
}

impl Segment {
    /// Reads the beginning of `span`, with the columns that `sink` needs. `known` must be of the same span and the same versions, and
    /// have been read within the same limits: its columns are kept.
    pub fn read(
        reader: &dyn Reader,
        mut span: Span,
        limits: SegmentLimits,
        sink: &dyn ColumnSink,
        known: Option<&Segment>,
    ) -> Result<Segment> {
        let mut transposer = sink.transposer(known.map(|known| &*known.columns));
        let (mut keys, mut newest_ts, mut passed, mut bytes) = (ByteStrings::default(), Timestamp::ZERO, 0, 0);
        let stop = walk_newest(reader, &span, |Newest { key, ts, stored }| {
            if passed >= limits.keys_max || bytes >= limits.bytes_max {
                return Ok(false);
            }
            (newest_ts, passed) = (newest_ts.max(ts), passed + 1);
            if let Some(value) = Version::decode(stored)?.value {
                transposer.row(key, value).map_err(Error::Refused)?;
                keys.push(key);
                bytes += key.len() + value.len();
            }
            Ok(true)
        })?;
        span.end = stop.unwrap_or(span.end);
        let columns = transposer.finish().map_err(Error::Refused)?;
        let (row_bytes, fill) = (bytes / keys.len().max(1), limits.fill(passed as u64, bytes as u64));
        Ok(Segment { span, newest_ts, row_bytes, fill, keys: Keys::of(&keys), columns })
    }

    pub fn size_bytes(&self) -> usize {
        self.keys.suffixes.size_bytes() + self.columns.size_bytes()
    }
}

/// Ascending keys, without the prefix that they share.
#[derive(Default)]
pub(super) struct Keys {
    prefix: Vec<u8>,
    suffixes: ByteStrings,
}

impl Keys {
    fn of(whole: &ByteStrings) -> Keys {
        let Some(last) = whole.len().checked_sub(1) else { return Keys::default() };
        let shared = whole.get(0).iter().zip(whole.get(last)).take_while(|(a, b)| a == b).count();
        let mut suffixes = ByteStrings::default();
        (0..=last).for_each(|row| suffixes.push(&whole.get(row)[shared..]));
        suffixes.shrink_to_fit();
        Keys { prefix: whole.get(0)[..shared].to_vec(), suffixes }
    }

    fn len(&self) -> usize {
        self.suffixes.len()
    }

    /// Replaces the content of `key` with the key of a row.
    pub fn copy(&self, row: usize, key: &mut Vec<u8>) {
        self.prefix.clone_into(key);
        key.extend_from_slice(self.suffixes.get(row));
    }

    /// Returns the rows whose keys lie in a span.
    pub fn rows_in(&self, span: &Span) -> Range<usize> {
        self.rows_below(&span.start)..if span.end.is_empty() { self.len() } else { self.rows_below(&span.end) }
    }

    fn rows_below(&self, bound: &[u8]) -> usize {
        let Some(bound) = bound.strip_prefix(&self.prefix[..]) else {
            return if *bound < self.prefix[..] { 0 } else { self.len() };
        };
        self.suffixes.count_below(bound)
    }
}
