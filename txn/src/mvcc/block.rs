//! A block of the [row cache](super::row_cache): the newest version of every key in a short span, deletions included.

use base::{Span, Timestamp};
use bytes::Bytes;
use storage::{Reader, Result};

use super::{
    Version,
    meter::Meter,
    read::{Found, Head, Newest, walk_newest},
};
use crate::strings::ByteStrings;

/// The memory of a block besides its bounds and its rows.
const BLOCK_BYTES: usize = 320;

/// Rows in the order of their keys. A search touches only the keys, and a scan reads memory in sequence.
#[derive(Clone, Debug, Default)]
pub struct Block {
    span: Span,
    keys: ByteStrings,
    timestamps: Vec<Timestamp>,
    versions: ByteStrings,
}

impl Block {
    /// Reads the beginning of a span, about `bytes_max` of it. The block ends before the first row that does not fit, or
    /// for which there is no time.
    pub(super) fn read(reader: &dyn Reader, span: &Span, bytes_max: usize, mut meter: Meter) -> Result<Block> {
        let mut block = Block::default();
        let stop = walk_newest(reader, span, |Newest { key, ts, stored }| {
            let fits = block.size_bytes() + key.len() + stored.len() <= bytes_max && !meter.is_over();
            if fits {
                meter.version(key, stored);
                block.keys.push(key);
                block.timestamps.push(ts);
                block.versions.push(stored);
            }
            Ok(fits)
        })?;
        // Copies: the bounds may be slices of a large message.
        let end = stop.unwrap_or_else(|| Bytes::copy_from_slice(&span.end));
        block.span = Span::new(Bytes::copy_from_slice(&span.start), end);
        Ok(block.shrunk())
    }

    pub(super) fn span(&self) -> &Span {
        &self.span
    }

    pub(super) fn size_bytes(&self) -> usize {
        let rows = self.keys.size_bytes() + size_of_val(&self.timestamps[..]) + self.versions.size_bytes();
        BLOCK_BYTES + self.span.start.len() + self.span.end.len() + rows
    }

    /// Returns `None` for a key of the span that has no version at all.
    pub(super) fn get(&self, key: &[u8]) -> Option<Newest<'_>> {
        self.keys.search(key).ok().map(|at| self.row(at))
    }

    /// As [`Block::get`], with a copy of the value.
    pub(super) fn head(&self, key: &[u8]) -> Result<Head> {
        let Some(newest) = self.get(key) else { return Ok(Head::default()) };
        let version = Version::decode(newest.stored)?;
        Ok(Head { found: Some(Found::new(newest.ts, version)), value: version.value.map(Bytes::copy_from_slice) })
    }

    /// Returns the rows that lie in a span.
    pub(super) fn within(&self, span: &Span) -> impl Iterator<Item = Newest<'_>> {
        self.keys.positions_in(span).map(|at| self.row(at))
    }

    /// Takes in a version that is being written, unless its key has a newer one.
    pub(super) fn put(&mut self, Newest { key, ts, stored }: Newest<'_>) {
        match self.keys.search(key) {
            Ok(at) if self.timestamps[at] > ts => {}
            Ok(at) => {
                self.timestamps[at] = ts;
                self.versions.replace(at, stored);
            }
            Err(at) => {
                self.keys.insert(at, key);
                self.timestamps.insert(at, ts);
                self.versions.insert(at, stored);
            }
        }
    }

    /// Joins the block that begins where this one ends.
    pub(super) fn joined(mut self, next: &Block) -> Block {
        assert_eq!(self.span.end, next.span.start, "only neighbours are joined");
        self.span.end = next.span.end.clone();
        self.keys.append(&next.keys);
        self.timestamps.extend(&next.timestamps);
        self.versions.append(&next.versions);
        self.shrunk()
    }

    fn shrunk(mut self) -> Block {
        self.keys.shrink_to_fit();
        self.timestamps.shrink_to_fit();
        self.versions.shrink_to_fit();
        self
    }

    fn row(&self, at: usize) -> Newest<'_> {
        Newest { key: self.keys.get(at), ts: self.timestamps[at], stored: self.versions.get(at) }
    }
}
