//! A [`Cursor`] over an iterator of RocksDB.

use base::Span;
use bytes::Bytes;
use rocksdb::{DB, DBRawIterator, ErrorKind, ReadOptions, Snapshot};

use super::{failed, family};
use crate::{
    engine::{ColumnFamily, Cursor, collect_few},
    error::Result,
};

pub(super) fn bounded(start: &[u8], end: &[u8]) -> ReadOptions {
    let mut options = ReadOptions::default();
    if !start.is_empty() {
        options.set_iterate_lower_bound(start);
    }
    if !end.is_empty() {
        options.set_iterate_upper_bound(end);
    }
    options
}

/// See [`Reader::few_entries`](crate::Reader::few_entries).
pub(super) fn few_entries(
    db: &DB,
    cf: ColumnFamily,
    span: &Span,
    steps_max: usize,
    snapshot: Option<&Snapshot<'_>>,
) -> Result<Option<Vec<(Bytes, Bytes)>>> {
    let mut options = bounded(&span.start, &span.end);
    options.set_max_skippable_internal_keys(steps_max as u64);
    if let Some(snapshot) = snapshot {
        options.set_snapshot(snapshot);
    }
    let family = family(db, cf)?;
    let mut cursor = RocksCursor::new((!span.is_empty()).then(|| db.raw_iterator_cf_opt(family, options)));
    let entries = collect_few(&mut cursor, &span.start, steps_max);
    match cursor.iterator.and_then(|iterator| iterator.status().err()) {
        Some(error) if error.kind() == ErrorKind::Incomplete => Ok(None),
        _ => entries,
    }
}

/// Lets RocksDB enforce the bounds. An inverted span never reaches it: it has no iterator.
pub(super) struct RocksCursor<'a> {
    iterator: Option<DBRawIterator<'a>>,
    /// A copy of the key at the position, which is asked for several times between two moves.
    key: Vec<u8>,
    is_valid: bool,
}

impl<'a> RocksCursor<'a> {
    pub(super) fn boxed(start: &[u8], end: &[u8], make: impl FnOnce() -> DBRawIterator<'a>) -> Box<dyn Cursor + 'a> {
        let nothing = !end.is_empty() && start >= end;
        Box::new(RocksCursor::new((!nothing).then(make)))
    }

    pub(super) fn empty() -> Box<dyn Cursor + 'a> {
        Box::new(RocksCursor::new(None))
    }

    fn new(iterator: Option<DBRawIterator<'a>>) -> RocksCursor<'a> {
        RocksCursor { iterator, key: Vec::new(), is_valid: false }
    }

    /// Runs one move and tells the end of the keys from a failure.
    fn run(&mut self, step: impl FnOnce(&mut DBRawIterator<'a>)) -> Result<()> {
        let Some(iterator) = &mut self.iterator else { return Ok(()) };
        step(iterator);
        self.is_valid = iterator.key().map(|key| key.clone_into(&mut self.key)).is_some();
        if self.is_valid { Ok(()) } else { iterator.status().map_err(failed) }
    }
}

impl Cursor for RocksCursor<'_> {
    fn seek(&mut self, key: &[u8]) -> Result<()> {
        self.run(|iterator| iterator.seek(key))
    }

    fn seek_before(&mut self, key: &[u8]) -> Result<()> {
        self.run(|iterator| {
            if key.is_empty() {
                iterator.seek_to_last();
                return;
            }
            iterator.seek_for_prev(key);
            if iterator.key() == Some(key) {
                iterator.prev();
            }
        })
    }

    fn next(&mut self) -> Result<()> {
        if self.is_valid { self.run(DBRawIterator::next) } else { Ok(()) }
    }

    fn prev(&mut self) -> Result<()> {
        if self.is_valid { self.run(DBRawIterator::prev) } else { Ok(()) }
    }

    fn key(&self) -> Option<&[u8]> {
        self.is_valid.then_some(&self.key)
    }

    fn value(&self) -> &[u8] {
        self.iterator.as_ref().and_then(|iterator| iterator.value()).unwrap_or(&[])
    }
}
