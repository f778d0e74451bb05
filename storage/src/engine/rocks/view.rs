//! Views of the engine. Those that are taken between two writes share one snapshot, and its iterators for reads by key: to make an
//! iterator costs as much as to seek with it.

use std::{mem, sync::Arc};

use base::Span;
use bytes::Bytes;
use parking_lot::Mutex;
use rocksdb::{DB, DBRawIterator, ReadOptions, Snapshot};
use self_cell::self_cell;

use super::{
    cursor::{RocksCursor, bounded, few_entries},
    failed, family, sizes,
};
use crate::{
    engine::{
        ColumnFamily, Cursor, LastWrite, Reader,
        changes::{Changes, Seen},
        copied, first_entry,
    },
    error::Result,
};

/// A seeker has no bounds, so it may run into what a cursor would stop before. It gives up after so many deleted entries.
const SKIPPED_MAX: u64 = 64;
/// A larger value has a block of its own, which a seeker would keep in memory.
const VALUE_BYTES_MAX: usize = 16 << 10;
/// After a seeker has met either, so many reads take cursors.
const REST_READS: u32 = 16 << 10;

self_cell! {
    /// A snapshot together with the store that it borrows.
    struct RocksSnapshot {
        owner: Arc<DB>,
        #[covariant]
        dependent: Snapshot,
    }
}

/// The engine as it was at one time.
struct Moment {
    snapshot: RocksSnapshot,
    seen: Seen,
}

self_cell! {
    /// An iterator over all of the data family, together with the moment that it shows.
    struct Seeker {
        owner: Arc<Moment>,
        #[covariant]
        dependent: DBRawIterator,
    }
}

impl Seeker {
    fn of(moment: &Arc<Moment>) -> Result<Seeker> {
        Seeker::try_new(Arc::clone(moment), |moment| {
            let mut options = ReadOptions::default();
            options.set_max_skippable_internal_keys(SKIPPED_MAX);
            let family = family(moment.snapshot.borrow_owner(), ColumnFamily::Data)?;
            Ok(moment.snapshot.borrow_dependent().raw_iterator_cf_opt(family, options))
        })
    }

    /// See [`Reader::first_entry`]. Returns `None` if it has met an error, a large value or many deleted entries.
    fn first_entry(&mut self, start: &[u8], end: &[u8]) -> Option<Option<(Bytes, Bytes)>> {
        self.with_dependent_mut(|_, iterator| {
            iterator.seek(start);
            match iterator.item() {
                Some((_, value)) if value.len() > VALUE_BYTES_MAX => None,
                Some((key, value)) => Some((end.is_empty() || key < end).then(|| copied(key, value))),
                None => iterator.status().is_ok().then_some(None),
            }
        })
    }
}

/// What the views since the last write share.
#[derive(Default)]
pub(super) struct Present(Mutex<Shared>);

#[derive(Default)]
struct Shared {
    moment: Option<Arc<Moment>>,
    /// Seekers of that moment: no more than threads have read at once.
    idle: Vec<Seeker>,
    /// Reads that are still to do without a seeker.
    rest: u32,
}

impl Shared {
    fn is_at(&self, moment: &Arc<Moment>) -> bool {
        self.moment.as_ref().is_some_and(|present| Arc::ptr_eq(present, moment))
    }
}

impl Present {
    /// Returns a view that shows every write before the last [`Present::pass`]. See [`View::fills_cache`].
    pub(super) fn view(self: &Arc<Present>, db: &Arc<DB>, changes: &Arc<Changes>, fills_cache: bool) -> View {
        // Taken under the lock: else it could be older than a write that has passed meanwhile.
        let take = || {
            let seen = changes.seen();
            Arc::new(Moment { snapshot: RocksSnapshot::new(Arc::clone(db), |db| db.snapshot()), seen })
        };
        let moment = Arc::clone(self.0.lock().moment.get_or_insert_with(take));
        View { moment, present: Arc::clone(self), fills_cache }
    }

    /// Gives later views a snapshot of their own. Must follow every write, before that returns. Also releases the memtables and files
    /// that seekers hold.
    pub(super) fn pass(&self) {
        let mut shared = self.0.lock();
        let past = (shared.moment.take(), mem::take(&mut shared.idle));
        drop(shared);
        drop(past);
    }

    /// Returns a seeker, unless they rest or the moment has passed.
    fn lend(&self, moment: &Arc<Moment>) -> Result<Option<Seeker>> {
        let mut shared = self.0.lock();
        if shared.rest > 0 || !shared.is_at(moment) {
            shared.rest = shared.rest.saturating_sub(1);
            return Ok(None);
        }
        let idle = shared.idle.pop();
        drop(shared);
        idle.map_or_else(|| Seeker::of(moment), Ok).map(Some)
    }

    fn take_back(&self, seeker: Seeker) {
        let mut shared = self.0.lock();
        if shared.is_at(seeker.borrow_owner()) {
            shared.idle.push(seeker);
        }
    }
}

pub(super) struct View {
    moment: Arc<Moment>,
    present: Arc<Present>,
    /// False: its cursors put nothing into the block cache. Blocks that are there already are still taken from it.
    fills_cache: bool,
}

impl View {
    pub(super) fn db(&self) -> &DB {
        self.moment.snapshot.borrow_owner()
    }

    fn snapshot(&self) -> &Snapshot<'_> {
        self.moment.snapshot.borrow_dependent()
    }
}

impl Reader for View {
    fn get(&self, cf: ColumnFamily, key: &[u8]) -> Result<Option<Bytes>> {
        let found = self.snapshot().get_pinned_cf(family(self.db(), cf)?, key).map_err(failed)?;
        Ok(found.map(|value| Bytes::copy_from_slice(&value)))
    }

    fn cursor<'a>(&'a self, cf: ColumnFamily, start: &[u8], end: &[u8]) -> Result<Box<dyn Cursor + 'a>> {
        let (family, mut options) = (family(self.db(), cf)?, bounded(start, end));
        options.fill_cache(self.fills_cache);
        Ok(RocksCursor::boxed(start, end, || self.snapshot().raw_iterator_cf_opt(family, options)))
    }

    fn first_entry(&self, cf: ColumnFamily, start: &[u8], end: &[u8]) -> Result<Option<(Bytes, Bytes)>> {
        if cf == ColumnFamily::Data
            && self.fills_cache
            && let Some(mut seeker) = self.present.lend(&self.moment)?
        {
            if let Some(entry) = seeker.first_entry(start, end) {
                self.present.take_back(seeker);
                return Ok(entry);
            }
            self.present.0.lock().rest = REST_READS;
        }
        first_entry(&mut *self.cursor(cf, start, end)?, start)
    }

    fn few_entries(&self, cf: ColumnFamily, span: &Span, steps_max: usize) -> Result<Option<Vec<(Bytes, Bytes)>>> {
        few_entries(self.db(), cf, span, steps_max, Some(self.snapshot()))
    }

    fn key_after(&self, cf: ColumnFamily, span: &Span, bytes: u64) -> Result<Option<Bytes>> {
        sizes::key_after(self, cf, span, bytes)
    }

    fn last_write(&self, span: &Span) -> Option<LastWrite> {
        Some(self.moment.seen.last_write(span))
    }
}

#[cfg(test)]
mod tests {
    use std::{
        sync::atomic::{AtomicU64, Ordering},
        thread,
    };

    use super::*;
    use crate::engine::{
        Engine, WriteBatch,
        rocks::{RocksEngine, RocksOptions},
    };

    const DATA: ColumnFamily = ColumnFamily::Data;

    fn write(engine: &RocksEngine, fill: impl FnOnce(&mut WriteBatch)) {
        let mut batch = WriteBatch::default();
        fill(&mut batch);
        engine.write(&batch).unwrap();
    }

    #[test]
    fn a_view_shows_every_write_that_has_returned_and_no_later_one() {
        const WRITES: u64 = 20_000;
        let directory = tempfile::tempdir().unwrap();
        let engine = RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap();
        let returned = AtomicU64::new(0);
        // The newest comes first, as among versions.
        let newest = |view: &dyn Reader| {
            let entry = view.first_entry(DATA, b"", b"").unwrap();
            entry.map_or(0, |(_, value)| u64::from_be_bytes(value[..].try_into().unwrap()))
        };
        let read = || {
            while let least @ ..WRITES = returned.load(Ordering::SeqCst) {
                let view = engine.snapshot();
                let shown = newest(&*view);
                assert!(shown >= least, "write {least} is missing");
                assert_eq!(newest(&*view), shown);
            }
        };
        thread::scope(|scope| {
            (0..2).for_each(|_| drop(scope.spawn(read)));
            for n in 1..=WRITES {
                write(&engine, |batch| batch.put(DATA, (!n).to_be_bytes().to_vec(), n.to_be_bytes().to_vec()));
                returned.store(n, Ordering::SeqCst);
            }
        });
    }

    #[test]
    fn seekers_are_kept_until_they_meet_a_large_value_or_many_deleted_entries() {
        for (start, end, value) in [("b", "c", None), ("d", "f", Some("behind the deleted"))] {
            let directory = tempfile::tempdir().unwrap();
            let engine = RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap();
            write(&engine, |batch| {
                batch.put(DATA, "a", "small");
                batch.put(DATA, "c", vec![0; VALUE_BYTES_MAX + 1]);
                (0..2 * SKIPPED_MAX).for_each(|n| batch.delete(DATA, format!("d{n}")));
                batch.put(DATA, "e", "behind the deleted");
            });
            let first = |start: &str, end: &str| {
                engine.snapshot().first_entry(DATA, start.as_ref(), end.as_ref()).unwrap().map(|(_, value)| value)
            };
            let idle = || engine.present.0.lock().idle.len();
            assert_eq!((first("a", "b"), first("", "a"), idle()), (Some("small".into()), None, 1));
            assert_eq!(first(start, end), value.map(Bytes::from));
            assert_eq!((first("a", "b"), idle()), (Some("small".into()), 0));
        }
    }
}
