//! The engine of real nodes, on RocksDB. The only module that names it.
//!
//! The write-ahead log is off: durability comes from the Raft log, and from atomic flushes that take all column families to
//! the same point (so that the applied indexes in `meta` tell the truth about `data` and `intent`).

mod cursor;
mod intent_keys;
mod purge;
mod run_files;
mod sizes;
mod stage;
mod view;

use std::{
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread,
    time::Duration,
};

use base::Span;
use bytes::Bytes;
use parking_lot::Mutex;
use rocksdb::{
    BlockBasedOptions, Cache, ColumnFamilyDescriptor, DB, DBCompressionType, ErrorKind, FlushOptions,
    IngestExternalFileOptions, Options, WriteOptions,
};
use rustix::process::{Resource, getrlimit};

pub(super) use self::run_files::RunFile;
use self::{
    cursor::{RocksCursor, bounded, few_entries},
    intent_keys::IntentKeys,
    purge::Deleted,
    view::{Present, View},
};
use super::{
    ColumnFamily, Cursor, Engine, Prepared, PutRun, Reader, Stage, WriteBatch, WriteOp, changes::Changes, collect_few,
};
use crate::error::{Error, Result};

/// The directory, within the engine's, of files that are about to be ingested.
const STAGING: &str = "staging";
/// A smaller run does not pay for the syncs of a file.
const INGEST_BYTES_MIN: usize = 256 << 10;
/// Well below the 20 files at which RocksDB slows all writers down.
const INGEST_LEVEL0_FILES_MAX: u64 = 8;
/// Stepping over so many deleted entries takes about a tenth of the time that a page of a scan has.
const HIDDEN_ENTRIES_MAX: u64 = 1024;
/// An unlisted span of intents is listed again if it has no more keys than this.
const LISTED_INTENTS_MAX: usize = 32 << 10;
/// With fewer bytes in their files, intents are listed at the start.
const LISTED_AT_START_BYTES_MAX: u64 = 1 << 20;
/// Whenever a view is released, RocksDB rewrites the new files of its last level, only to reset their sequence numbers. Ingested
/// files land there, and those of intents are garbage long before this many seconds have passed.
const REWRITE_DELAY: (&str, &str) = ("bottommost_file_compaction_delay", "3600");

/// Sizes of a [`RocksEngine`].
#[derive(Clone, Debug)]
pub struct RocksOptions {
    /// Uncompressed blocks kept in memory, shared by all column families.
    pub block_cache_bytes: usize,
    /// Memory of one memtable; when full it is flushed with those of the other column families.
    pub write_buffer_bytes: usize,
}

impl Default for RocksOptions {
    fn default() -> RocksOptions {
        RocksOptions { block_cache_bytes: 256 << 20, write_buffer_bytes: 64 << 20 }
    }
}

/// An [`Engine`] in a directory. Holds the directory's lock until it is dropped (with all of its snapshots).
pub struct RocksEngine {
    db: Arc<DB>,
    plain_writes: WriteOptions,
    /// Large batches are sorted: with these options each key is looked for where the one before went. They are not for a batch that
    /// deletes a range: RocksDB 11.8 keeps such deletions in a skip list of their own, but follows the same hint into both lists.
    hinted_writes: WriteOptions,
    /// In the order of [`ColumnFamily::ALL`].
    families: [Options; 3],
    staging: PathBuf,
    /// Files written there since the start.
    staged: AtomicU64,
    ingested_bytes: AtomicU64,
    deleted_intents: Mutex<Deleted>,
    deleted_data: Mutex<Deleted>,
    changes: Arc<Changes>,
    present: Arc<Present>,
    intent_keys: IntentKeys,
}

impl RocksEngine {
    /// Opens the store in `path`, or creates it.
    pub fn open(path: &Path, options: &RocksOptions) -> Result<RocksEngine> {
        let mut db_options = Options::default();
        db_options.create_if_missing(true);
        db_options.create_missing_column_families(true);
        db_options.set_atomic_flush(true);
        db_options.set_paranoid_checks(true);
        db_options.set_max_background_jobs(2);
        // Spreads the writes of flushes and compactions, so that the log's fdatasync does not wait behind a burst.
        db_options.set_bytes_per_sync(1 << 20);
        db_options.set_keep_log_file_num(4);
        // Connections need the other half.
        let files_max = getrlimit(Resource::Nofile).current.and_then(|limit| i32::try_from(limit / 2).ok());
        db_options.set_max_open_files(files_max.unwrap_or(-1));
        let cache = Cache::new_lru_cache(options.block_cache_bytes);
        let families = ColumnFamily::ALL.map(|cf| family_options(cf, &cache, options.write_buffer_bytes));
        let descriptors =
            ColumnFamily::ALL.map(|cf| ColumnFamilyDescriptor::new(cf.name(), families[cf as usize].clone()));
        // RocksDB insists on its own "default" family and opens it even if unnamed; it stays empty.
        let db = DB::open_cf_descriptors(&db_options, path, descriptors).map_err(failed)?;
        for cf in ColumnFamily::ALL {
            db.set_options_cf(family(&db, cf)?, &[REWRITE_DELAY]).map_err(failed)?;
        }
        let [plain_writes, hinted_writes] = [false, true].map(|is_hinted| {
            let mut options = WriteOptions::default();
            options.disable_wal(true);
            options.set_memtable_insert_hint_per_batch(is_hinted);
            options
        });
        let (db, staging) = (Arc::new(db), path.join(STAGING));
        let (staged, ingested_bytes, deleted_intents, deleted_data, changes, present) = Default::default();
        let engine = RocksEngine {
            db,
            plain_writes,
            hinted_writes,
            families,
            staging,
            staged,
            ingested_bytes,
            deleted_intents,
            deleted_data,
            changes,
            present,
            intent_keys: IntentKeys::new(),
        };
        if engine.property(ColumnFamily::Intent, "rocksdb.live-sst-files-size") < LISTED_AT_START_BYTES_MAX {
            engine.list_intents();
        }
        stage::recover(&engine)?;
        Ok(engine)
    }

    fn view(&self, fills_cache: bool) -> View {
        self.present.view(&self.db, &self.changes, fills_cache)
    }

    /// Lists the keys of intents where they are not known, if it is time and they are few. An error is left to whoever needs these keys.
    fn list_intents(&self) {
        let Some(unlisted) = self.intent_keys.due() else { return };
        let (view, Span { start, end }) = (self.view(false), &unlisted.span);
        let cursor = view.cursor(ColumnFamily::Intent, start, end);
        if let Ok(Some(entries)) = cursor.and_then(|mut cursor| collect_few(&mut *cursor, start, LISTED_INTENTS_MAX)) {
            self.intent_keys.list(&unlisted, entries.iter().map(|(key, _)| key));
        }
    }

    /// Writes a batch. `files` hold the run with which it begins, if they were written ahead.
    fn write_with(&self, batch: &WriteBatch, files: &[RunFile]) -> Result<()> {
        let transient = self.intent_keys.transient(&batch.ops);
        let writing = self.changes.begin(&batch.ops);
        let written = self.write_ops(&batch.ops, files, |op| transient.has(op));
        drop(writing);
        // In this order: whoever lists intents anew must see what was left unlisted.
        self.present.pass();
        match written {
            Ok(()) => self.intent_keys.note(&batch.ops, &transient),
            Err(_) => self.intent_keys.forget(),
        }
        written
    }

    /// Writes changes that [`Changes`] has been told of.
    fn write_ops<'a>(
        &self,
        ops: &'a [WriteOp],
        files: &[RunFile],
        skipped: impl Fn(&'a WriteOp) -> bool,
    ) -> Result<()> {
        let mut rocks = rocksdb::WriteBatch::default();
        for (i, op) in ops.iter().enumerate().filter(|(_, op)| !skipped(op)) {
            match op {
                WriteOp::Put { cf, key, value } => rocks.put_cf(family(&self.db, *cf)?, key, value),
                WriteOp::Delete { cf, key } => rocks.delete_cf(family(&self.db, *cf)?, key),
                WriteOp::PutRun(put) if i == 0 && self.ingest(put, files)? => {}
                WriteOp::PutRun(put) => {
                    let family = family(&self.db, put.cf)?;
                    put.for_each(|key, value| rocks.put_cf(family, key, value));
                }
                WriteOp::DeleteRange { cf, start, end } => {
                    let end = if end.is_empty() { self.upper_bound(*cf, &ops[..i])? } else { end.to_vec() };
                    if start[..] < end[..] {
                        rocks.delete_range_cf(family(&self.db, *cf)?, &start[..], &end[..]);
                        match cf {
                            ColumnFamily::Intent => self.deleted_intents.lock().note(Span::new(start.clone(), end)),
                            ColumnFamily::Data => self.deleted_data.lock().note(Span::new(start.clone(), end)),
                            ColumnFamily::Meta => {}
                        }
                    }
                }
            }
        }
        let deletes_range = ops.iter().any(|op| matches!(op, WriteOp::DeleteRange { .. }));
        self.db.write_opt(rocks, if deletes_range { &self.plain_writes } else { &self.hinted_writes }).map_err(failed)
    }

    /// Returns an unused name in the directory for staging.
    fn staging_path(&self) -> PathBuf {
        self.staging.join(self.staged.fetch_add(1, Ordering::Relaxed).to_string())
    }

    /// The least key above every key of the family, counting those that `batch` has put already.
    fn upper_bound(&self, cf: ColumnFamily, earlier: &[WriteOp]) -> Result<Vec<u8>> {
        let mut cursor = self.cursor(cf, &[], &[])?;
        cursor.seek_before(&[])?;
        let stored = cursor.key().map(<[u8]>::to_vec).unwrap_or_default();
        let written = earlier.iter().map(WriteOp::extent).filter(|(other, _)| *other == cf);
        let mut last = written.map(|(_, span)| span.end.to_vec()).fold(stored, Vec::max);
        last.push(0);
        Ok(last)
    }

    /// Returns false where memtables are the better way: for a small run, and while compaction lags behind.
    fn should_ingest(&self, put: &PutRun) -> bool {
        put.run.size_bytes() >= INGEST_BYTES_MIN
            && self.property(put.cf, "rocksdb.num-files-at-level0") < INGEST_LEVEL0_FILES_MAX
    }

    /// Ingests the files of a run, and first writes them unless they are given. Returns false if it [should not](Self::should_ingest), or
    /// if memtables would have to be flushed first, for which all writers would wait.
    fn ingest(&self, put: &PutRun, prepared: &[RunFile]) -> Result<bool> {
        if !self.should_ingest(put) {
            return Ok(false);
        }
        let files = if prepared.is_empty() { &run_files::write(self, put)? } else { prepared };
        let mut options = IngestExternalFileOptions::default();
        options.set_move_files(true);
        options.set_allow_blocking_flush(false);
        // While there is a snapshot, files get a sequence number.
        self.present.pass();
        let paths = files.iter().map(|file| &file.path).collect();
        match self.db.ingest_external_file_cf_opts(family(&self.db, put.cf)?, &options, paths) {
            Ok(()) => {
                self.ingested_bytes.fetch_add(files.iter().map(|file| file.size_bytes).sum(), Ordering::Relaxed);
                Ok(true)
            }
            // "External file requires flush"
            Err(error) if error.kind() == ErrorKind::InvalidArgument => Ok(false),
            Err(error) => Err(failed(error)),
        }
    }

    /// Flushes the memtables, if many entries there may lie under one of the `deleted` spans. RocksDB steps over those one by one, even
    /// beyond the bounds of a cursor, so each seek near them costs as much as all of them. A flush drops them.
    fn flush_hidden(&self, cf: ColumnFamily, deleted: &[Span]) {
        if !deleted.is_empty() && self.property(cf, "rocksdb.num-entries-active-mem-table") >= HIDDEN_ENTRIES_MAX {
            // Whoever needs a flush asks for one, and meets its error.
            let _ = self.flush();
        }
    }

    /// Returns one of RocksDB's figures about a family; 0 if it has none.
    fn property(&self, cf: ColumnFamily, name: &str) -> u64 {
        let family = family(&self.db, cf).ok();
        family.and_then(|family| self.db.property_int_value_cf(family, name).ok().flatten()).unwrap_or(0)
    }
}

/// A value of megabytes fits into no cache, and is unpacked whenever its block is read. So it begins a block of its own, and the index
/// names the first key of each block: a seek that only passes by reads none. The crate has no setters for these two.
const LARGE_VALUES_APART: &str =
    "block_based_table_factory={index_type=kBinarySearchWithFirstKey;block_size_deviation=99}";

fn family_options(cf: ColumnFamily, cache: &Cache, write_buffer_bytes: usize) -> Options {
    let mut blocks = BlockBasedOptions::default();
    blocks.set_block_cache(cache);
    // Versions are found by seeking, which asks no filter.
    if cf != ColumnFamily::Data {
        blocks.set_bloom_filter(10.0, false);
    }
    blocks.set_block_size(16 << 10);
    blocks.set_cache_index_and_filter_blocks(true);
    blocks.set_pin_l0_filter_and_index_blocks_in_cache(true);
    blocks.set_format_version(5);
    let mut options = Options::default();
    options.set_block_based_table_factory(&blocks);
    options.set_compression_type(DBCompressionType::Lz4);
    options.set_bottommost_compression_type(DBCompressionType::Lz4);
    options.set_write_buffer_size(write_buffer_bytes);
    options.set_max_write_buffer_number(4);
    // For views, and for where the keys of intents are unlisted: few who ask find one.
    if cf == ColumnFamily::Intent {
        options.set_memtable_whole_key_filtering(true);
        options.set_memtable_prefix_bloom_ratio(0.02);
    }
    options.set_level_compaction_dynamic_level_bytes(true);
    options.get_options_from_string(LARGE_VALUES_APART).expect("options that this RocksDB knows")
}

fn failed(error: rocksdb::Error) -> Error {
    match Error::of_disk("rocksdb", error) {
        Error::Corrupt(what) => Error::Damaged(what),
        other => other,
    }
}

fn family(db: &DB, cf: ColumnFamily) -> Result<&rocksdb::ColumnFamily> {
    db.cf_handle(cf.name()).ok_or_else(|| Error::Corrupt(format!("column family {} is missing", cf.name())))
}

impl Reader for RocksEngine {
    fn get(&self, cf: ColumnFamily, key: &[u8]) -> Result<Option<Bytes>> {
        if cf == ColumnFamily::Intent && !self.intent_keys.may_have(key) {
            return Ok(None);
        }
        let found = self.db.get_pinned_cf(family(&self.db, cf)?, key).map_err(failed)?;
        Ok(found.map(|value| Bytes::copy_from_slice(&value)))
    }

    fn cursor<'a>(&'a self, cf: ColumnFamily, start: &[u8], end: &[u8]) -> Result<Box<dyn Cursor + 'a>> {
        let family = family(&self.db, cf)?;
        let between = |start: &[u8], end: &[u8]| {
            RocksCursor::boxed(start, end, || self.db.raw_iterator_cf_opt(family, bounded(start, end)))
        };
        if cf != ColumnFamily::Intent {
            return Ok(between(start, end));
        }
        let listed = self.intent_keys.narrow(start, end);
        Ok(listed.map_or_else(RocksCursor::empty, |span| between(&span.start, &span.end)))
    }

    fn few_entries(&self, cf: ColumnFamily, span: &Span, steps_max: usize) -> Result<Option<Vec<(Bytes, Bytes)>>> {
        if cf != ColumnFamily::Intent {
            return few_entries(&self.db, cf, span, steps_max, None);
        }
        let listed = self.intent_keys.narrow(&span.start, &span.end);
        listed.map_or(Ok(Some(Vec::new())), |span| few_entries(&self.db, cf, &span, steps_max, None))
    }
}

impl Engine for RocksEngine {
    fn write(&self, batch: &WriteBatch) -> Result<()> {
        self.write_with(batch, &[])
    }

    fn prepare(&self, batch: WriteBatch) -> Result<Prepared> {
        let files = match batch.ops.first() {
            Some(WriteOp::PutRun(put)) if self.should_ingest(put) => run_files::write(self, put)?,
            _ => Vec::new(),
        };
        Ok(Prepared { batch, files })
    }

    fn write_prepared(&self, prepared: Prepared) -> Result<()> {
        self.write_with(&prepared.batch, &prepared.files)
    }

    #[expect(clippy::disallowed_methods, reason = "only threads for jobs wait here")]
    fn await_room(&self) {
        let lags = |cf| self.property(cf, "rocksdb.num-immutable-mem-table") > 1;
        for _ in (0..100).take_while(|_| ColumnFamily::ALL.into_iter().any(lags)) {
            thread::sleep(Duration::from_millis(10));
        }
    }

    fn flush(&self) -> Result<()> {
        let families = ColumnFamily::ALL.map(|cf| family(&self.db, cf)).into_iter().collect::<Result<Vec<_>>>()?;
        let mut options = FlushOptions::default();
        options.set_wait(true);
        self.db.flush_cfs_opt(&families, &options).map_err(failed)
    }

    fn stage(self: Arc<Self>) -> Box<dyn Stage> {
        Box::new(stage::Files::new(self))
    }

    fn purge(&self) {
        self.present.pass();
        let (cf, deleted) = (ColumnFamily::Intent, self.deleted_intents.lock().take_if_calm());
        self.flush_hidden(cf, &deleted);
        let bytes_in = |span: &Span| self.approximate_bytes(cf, &span.start, &span.end).unwrap_or(0);
        if let Some(span) = purge::worth_purging(&deleted, INGEST_BYTES_MIN as u64, bytes_in)
            && let Ok(family) = family(&self.db, cf)
        {
            self.db.compact_range_cf(family, Some(&span.start), Some(&span.end));
        }
        // What was dropped counts for the size of its range until it is compacted, and would have that split after a merge.
        let (cf, deleted) = (ColumnFamily::Data, self.deleted_data.lock().take_if_calm());
        self.flush_hidden(cf, &deleted);
        for span in deleted {
            if self.approximate_bytes(cf, &span.start, &span.end).is_ok_and(|bytes| bytes >= INGEST_BYTES_MIN as u64)
                && self.few_entries(cf, &span, 16).is_ok_and(|left| left.is_some_and(|left| left.is_empty()))
                && let Ok(family) = family(&self.db, cf)
            {
                self.db.compact_range_cf(family, Some(&span.start), Some(&span.end));
            }
        }
        self.list_intents();
    }

    fn snapshot(&self) -> Box<dyn Reader> {
        Box::new(self.view(true))
    }

    fn uncached_snapshot(&self) -> Box<dyn Reader> {
        Box::new(self.view(false))
    }

    fn approximate_bytes(&self, cf: ColumnFamily, start: &[u8], end: &[u8]) -> Result<u64> {
        sizes::bytes_between(&self.db, cf, start, end)
    }

    fn sizes(&self) -> Vec<(&'static str, u64)> {
        let total = |name: &str| -> u64 { ColumnFamily::ALL.into_iter().map(|cf| self.property(cf, name)).sum() };
        vec![
            ("engine_files_bytes", total("rocksdb.total-sst-files-size")),
            ("engine_ingested_bytes", self.ingested_bytes.load(Ordering::Relaxed)),
            ("engine_live_bytes", total("rocksdb.live-sst-files-size")),
            ("engine_memtables_bytes", total("rocksdb.cur-size-all-mem-tables")),
            ("engine_pending_compaction_bytes", total("rocksdb.estimate-pending-compaction-bytes")),
        ]
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::RunBuilder;

    #[test]
    fn a_large_run_is_ingested_unless_a_memtable_has_keys_of_its_span() {
        let directory = tempfile::tempdir().unwrap();
        let engine = RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap();
        let cf = ColumnFamily::Data;
        let mut small = WriteBatch::default();
        small.put(cf, "a0500!", "old");
        engine.write(&small).unwrap();
        for (letter, is_ingested) in [('a', false), ('b', true)] {
            let mut run = RunBuilder::default();
            (0..1000).for_each(|n| run.push(format!("{letter}{n:04}").as_bytes(), &[b'v'; 300]));
            let put = PutRun { cf, run: run.finish().unwrap(), key_suffix: "!".into(), value_prefix: "v".into() };
            engine.write(&WriteBatch { ops: vec![WriteOp::PutRun(put)] }).unwrap();
            assert_eq!(engine.get(cf, format!("{letter}0500!").as_bytes()).unwrap().unwrap(), [b'v'; 301][..]);
            assert_eq!(engine.ingested_bytes.load(Ordering::Relaxed) > 0, is_ingested);
            assert_eq!(fs::read_dir(&engine.staging).unwrap().count(), 0);
        }
    }

    /// The large value is damaged, so whoever reads it fails.
    #[test]
    fn a_large_value_is_read_only_by_whoever_wants_it() {
        let directory = tempfile::tempdir().unwrap();
        let engine = RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap();
        let (cf, mut batch, mut rng) = (ColumnFamily::Intent, WriteBatch::default(), base::Rng::new(1));
        (0..20).for_each(|n| batch.put(cf, format!("a{n:02}"), "a small neighbour"));
        batch.put(cf, "m", (0..1 << 20).map(|_| rng.next_u64() as u8).collect::<Vec<u8>>());
        engine.write(&batch).unwrap();
        engine.flush().unwrap();
        let files = fs::read_dir(directory.path()).unwrap().map(|file| file.unwrap().path());
        let table = files.filter(|path| path.extension().is_some_and(|ending| ending == "sst")).last().unwrap();
        let file = fs::OpenOptions::new().write(true).open(table).unwrap();
        std::os::unix::fs::FileExt::write_all_at(&file, b"damage", 1 << 19).unwrap();

        let view = engine.snapshot();
        let entries = |start: &'static str, end: &'static str| view.few_entries(cf, &Span::new(start, end), 100);
        assert_eq!(entries("a", "b").unwrap().map(|entries| entries.len()), Some(20));
        assert_eq!(entries("b", "c").unwrap(), Some(Vec::new()));
        assert!(entries("m", "n").is_err());
    }

    #[test]
    fn intents_that_were_deleted_as_a_range_leave_the_disk() {
        let directory = tempfile::tempdir().unwrap();
        let engine = RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap();
        let (cf, mut intents, mut deletion) = (ColumnFamily::Intent, WriteBatch::default(), WriteBatch::default());
        let mut rng = base::Rng::new(1);
        (0..50_000).for_each(|n| intents.put(cf, format!("k{n:05}"), rng.next_u64().to_string()));
        deletion.delete_range(cf, "k", "l");
        engine.write(&intents).unwrap();
        engine.flush().unwrap();
        engine.write(&deletion).unwrap();
        engine.purge();
        assert!(engine.property(cf, "rocksdb.live-sst-files-size") > 0, "more deletions may follow");
        engine.purge();
        assert_eq!(engine.property(cf, "rocksdb.live-sst-files-size"), 0);
    }

    #[test]
    fn many_entries_that_a_deletion_hides_leave_the_memtable() {
        for cf in [ColumnFamily::Intent, ColumnFamily::Data] {
            for (count, left) in [(300, 301), (3000, 0)] {
                let directory = tempfile::tempdir().unwrap();
                let engine = RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap();
                let mut batch = WriteBatch::default();
                (0..count).for_each(|n| batch.put(cf, format!("k{n:05}"), "v"));
                batch.delete_range(cf, "k", "l");
                engine.write(&batch).unwrap();
                (0..2).for_each(|_| engine.purge());
                assert_eq!(engine.property(cf, "rocksdb.num-entries-active-mem-table"), left, "{cf:?}");
            }
        }
    }

    #[test]
    fn data_that_was_dropped_stops_counting() {
        let directory = tempfile::tempdir().unwrap();
        let engine = RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap();
        let (cf, mut rows, mut deletion) = (ColumnFamily::Data, WriteBatch::default(), WriteBatch::default());
        let mut rng = base::Rng::new(1);
        (0..50_000).for_each(|n| rows.put(cf, format!("k{n:05}"), rng.next_u64().to_string()));
        deletion.delete_range(cf, "k", "l");
        engine.write(&rows).unwrap();
        engine.flush().unwrap();
        engine.write(&deletion).unwrap();
        (0..2).for_each(|_| engine.purge());
        assert_eq!(engine.approximate_bytes(cf, b"k", b"l").unwrap(), 0);
    }
}
