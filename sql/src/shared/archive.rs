//! Where backups are kept, and which are under way. `sql` has no I/O of its own: the binary brings directories and buckets, tests
//! keep the files in memory.

use std::{
    fmt::Debug,
    io,
    sync::{
        Arc, Weak,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use base::BoxFuture;
use bytes::Bytes;
use parking_lot::Mutex;

/// Finds archives by their locations.
pub trait Archives: Debug + Send + Sync + 'static {
    /// `options` say how to get there; their values may be secrets, and stand in no error. Fails with `InvalidInput` for a wrong
    /// location or option, and with `Unsupported` for an unknown kind of location.
    fn open(&self, location: &str, options: &[(String, String)]) -> io::Result<Arc<dyn Archive>>;
}

/// Files by name. A name has at most one slash, behind its folder.
pub trait Archive: Send + Sync + 'static {
    /// Writes a file: when this returns it is durable, and nobody ever sees a part of it. Unless it `replaces`, it fails with
    /// `AlreadyExists` where there is one.
    fn put<'a>(&'a self, name: &'a str, content: Bytes, replaces: bool) -> BoxFuture<'a, io::Result<()>>;
    /// Reads a file. Fails with `NotFound`, or with `FileTooLarge` rather than reading more than `bytes_max`.
    fn get<'a>(&'a self, name: &'a str, bytes_max: u64) -> BoxFuture<'a, io::Result<Bytes>>;
    /// Returns the names within a folder, without it; none if there is no such folder.
    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, io::Result<Vec<String>>>;
    /// Removes a file, if it is there.
    fn delete<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<()>>;
}

#[derive(Clone, Debug)]
pub struct BackupOptions {
    /// Without them BACKUP and RESTORE are refused.
    pub archives: Option<Arc<dyn Archives>>,
    /// A data file of a full backup ends at so many bytes; of an incremental one, at an eighth.
    pub file_bytes: usize,
    /// How often a backup writes down how far it has come.
    pub checkpoint_every: Duration,
    /// So many incremental backups of a continuous one are compacted into one; at least two.
    pub compaction_fan_in: usize,
}

impl Default for BackupOptions {
    fn default() -> BackupOptions {
        BackupOptions {
            archives: None,
            file_bytes: 4 << 20,
            checkpoint_every: Duration::from_secs(5),
            compaction_fan_in: 32,
        }
    }
}

/// The backups and restores that run at this gateway.
#[derive(Default)]
pub struct Transfers(Mutex<Vec<Weak<Progress>>>);

/// A row of `locus.jobs`, for as long as somebody holds it.
#[derive(Default)]
pub struct Progress {
    pub kind: &'static str,
    pub database: String,
    /// Microseconds since 1970.
    pub since_micros: i64,
    /// Of the files, where it is known beforehand.
    pub bytes_total: Option<u64>,
    entries: AtomicU64,
    bytes: AtomicU64,
}

impl Transfers {
    pub fn begin(
        &self,
        kind: &'static str,
        database: &str,
        since_micros: i64,
        bytes_total: Option<u64>,
    ) -> Arc<Progress> {
        let database = database.to_owned();
        let progress = Arc::new(Progress { kind, database, since_micros, bytes_total, ..Progress::default() });
        let mut all = self.0.lock();
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&progress));
        progress
    }

    pub fn running(&self) -> Vec<Arc<Progress>> {
        self.0.lock().iter().filter_map(Weak::upgrade).collect()
    }
}

impl Progress {
    pub fn add(&self, entries: u64, bytes: u64) {
        self.entries.fetch_add(entries, Ordering::Relaxed);
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Returns the entries and the bytes of the files that were written or read so far.
    pub fn done(&self) -> (u64, u64) {
        (self.entries.load(Ordering::Relaxed), self.bytes.load(Ordering::Relaxed))
    }
}
