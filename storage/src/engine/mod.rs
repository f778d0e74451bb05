//! The local ordered store under the state machines of all replicas of a node. Two implementations pass the same scripts
//! (`tests/scripts/engine`): `memory` (simulator, tests; `crash()` loses what was not flushed) and `rocks`.
//!
//! There is no write-ahead log here: a write is durable only after [`Engine::flush`]. What is lost in between is replayed
//! from the Raft log, whose applied index lies in the same batch as the data ([`ColumnFamily::Meta`]).

mod changes;
pub mod memory;
pub mod rocks;
pub mod run;

use std::{panic, sync::Arc, thread};

use base::Span;
use bytes::Bytes;
use serde::{Deserialize, Serialize};

pub use self::changes::LastWrite;
use self::{rocks::RunFile, run::SortedRun};
use crate::error::Result;

/// The column families of DESIGN section 4.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ColumnFamily {
    /// Key + inverted timestamp → version.
    Data,
    /// Key → provisional write; also the markers that prevent late ones.
    Intent,
    /// Applied indexes, descriptors, the cluster's map.
    Meta,
}

impl ColumnFamily {
    pub const ALL: [ColumnFamily; 3] = [ColumnFamily::Data, ColumnFamily::Intent, ColumnFamily::Meta];

    pub fn name(self) -> &'static str {
        match self {
            ColumnFamily::Data => "data",
            ColumnFamily::Intent => "intent",
            ColumnFamily::Meta => "meta",
        }
    }
}

/// A key and its value.
pub type Entry = (ColumnFamily, Bytes, Bytes);

/// One change to the store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WriteOp {
    Put {
        cf: ColumnFamily,
        key: Bytes,
        value: Bytes,
    },
    Delete {
        cf: ColumnFamily,
        key: Bytes,
    },
    /// Deletes `start <= key < end`; an empty `end` means to the end.
    DeleteRange {
        cf: ColumnFamily,
        start: Bytes,
        end: Bytes,
    },
    PutRun(PutRun),
}

/// Puts all entries of a run. An engine may write a large one as a file and ingest that, if it comes first in its batch and no
/// write of its span is still to be flushed. It is then visible before the rest of the batch, and durable at once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PutRun {
    pub cf: ColumnFamily,
    pub run: SortedRun,
    /// Appended to each key. It must not change their order.
    pub key_suffix: Bytes,
    /// Put before each value.
    pub value_prefix: Bytes,
}

impl PutRun {
    /// Calls `put` with each whole key and value, in order, until it fails.
    fn try_for_each<E>(
        &self,
        mut put: impl FnMut(&[u8], &[u8]) -> std::result::Result<(), E>,
    ) -> std::result::Result<(), E> {
        let (mut whole_key, mut whole_value) = (Vec::new(), self.value_prefix.to_vec());
        self.run.iter().try_for_each(|(key, value)| {
            whole_key.clear();
            whole_key.extend_from_slice(key);
            whole_key.extend_from_slice(&self.key_suffix);
            whole_value.truncate(self.value_prefix.len());
            whole_value.extend_from_slice(value);
            put(&whole_key, &whole_value)
        })
    }

    fn for_each(&self, mut put: impl FnMut(&[u8], &[u8])) {
        let Ok(()) = self.try_for_each(|key, value| {
            put(key, value);
            Ok::<(), std::convert::Infallible>(())
        });
    }

    /// Returns the least span that holds the whole keys.
    fn span(&self) -> Span {
        let whole = |key: &[u8]| [key, &self.key_suffix].concat();
        Span::inclusive(&whole(self.run.first_key()), &whole(self.run.last_key()))
    }
}

impl WriteOp {
    fn family(&self) -> ColumnFamily {
        match self {
            WriteOp::Put { cf, .. } | WriteOp::Delete { cf, .. } | WriteOp::DeleteRange { cf, .. } => *cf,
            WriteOp::PutRun(put) => put.cf,
        }
    }

    /// Returns the family and the keys that the change is about.
    fn extent(&self) -> (ColumnFamily, Span) {
        match self {
            WriteOp::Put { cf, key, .. } | WriteOp::Delete { cf, key } => (*cf, Span::point(key.clone())),
            WriteOp::DeleteRange { cf, start, end } => (*cf, Span::new(start.clone(), end.clone())),
            WriteOp::PutRun(put) => (put.cf, put.span()),
        }
    }
}

/// Changes that happen together, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteBatch {
    pub ops: Vec<WriteOp>,
}

impl WriteBatch {
    pub fn put(&mut self, cf: ColumnFamily, key: impl Into<Bytes>, value: impl Into<Bytes>) {
        self.ops.push(WriteOp::Put { cf, key: key.into(), value: value.into() });
    }

    pub fn put_all(&mut self, entries: impl IntoIterator<Item = Entry>) {
        self.ops.extend(entries.into_iter().map(|(cf, key, value)| WriteOp::Put { cf, key, value }));
    }

    pub fn delete(&mut self, cf: ColumnFamily, key: impl Into<Bytes>) {
        self.ops.push(WriteOp::Delete { cf, key: key.into() });
    }

    pub fn delete_range(&mut self, cf: ColumnFamily, start: impl Into<Bytes>, end: impl Into<Bytes>) {
        self.ops.push(WriteOp::DeleteRange { cf, start: start.into(), end: end.into() });
    }

    pub fn is_empty(&self) -> bool {
        self.ops.is_empty()
    }

    /// Returns true if the first change of an encoded batch is a [`PutRun`]. Looks at a few bytes only.
    pub fn begins_with_run(encoded: &[u8]) -> bool {
        const PUT_RUN: u32 = 3;
        matches!(postcard::from_bytes::<(usize, u32)>(encoded), Ok((1.., PUT_RUN)))
    }
}

/// What [`Engine::prepare`] has made of a batch. Dropping it leaves no trace.
#[derive(Debug)]
pub struct Prepared {
    batch: WriteBatch,
    /// The run with which the batch begins. None if it is to go through memory, or was not looked at.
    files: Vec<RunFile>,
}

impl Prepared {
    /// Adds changes at the end.
    pub fn append(&mut self, more: WriteBatch) {
        self.batch.ops.extend(more.ops);
    }
}

/// A view of the store that does not change while it is borrowed.
pub trait Reader: Send + Sync {
    fn get(&self, cf: ColumnFamily, key: &[u8]) -> Result<Option<Bytes>>;

    /// A cursor over `start <= key < end` (empty `end`: no bound), not yet positioned.
    fn cursor<'a>(&'a self, cf: ColumnFamily, start: &[u8], end: &[u8]) -> Result<Box<dyn Cursor + 'a>>;

    /// Returns the first entry within `start <= key < end`.
    fn first_entry(&self, cf: ColumnFamily, start: &[u8], end: &[u8]) -> Result<Option<(Bytes, Bytes)>> {
        first_entry(&mut *self.cursor(cf, start, end)?, start)
    }

    /// Returns all entries of a span in key order, or `None` if that takes more than about `steps_max` steps or a few megabytes.
    /// An engine that has to step over deleted entries counts those too.
    fn few_entries(&self, cf: ColumnFamily, span: &Span, steps_max: usize) -> Result<Option<Vec<(Bytes, Bytes)>>> {
        collect_few(&mut *self.cursor(cf, &span.start, &span.end)?, &span.start, steps_max)
    }

    /// Returns a key that has about `bytes` of the span before it; `None` if there is no more than that, or the engine cannot tell.
    /// Only an [`Engine::snapshot`] may have a better way than to read them.
    fn key_after(&self, cf: ColumnFamily, span: &Span, bytes: u64) -> Result<Option<Bytes>> {
        let (mut cursor, mut passed) = (self.cursor(cf, &span.start, &span.end)?, 0);
        cursor.seek(&span.start)?;
        while passed < bytes
            && let Some(key) = cursor.key()
        {
            passed += (key.len() + cursor.value().len()) as u64;
            cursor.next()?;
        }
        Ok(cursor.key().map(Bytes::copy_from_slice))
    }

    /// Returns the last write to a span of [`ColumnFamily::Data`]. Two views that have both seen the same one have the same entries there.
    /// Only an [`Engine::snapshot`] can tell.
    fn last_write(&self, _span: &Span) -> Option<LastWrite> {
        None
    }
}

fn first_entry(cursor: &mut dyn Cursor, start: &[u8]) -> Result<Option<(Bytes, Bytes)>> {
    cursor.seek(start)?;
    Ok(cursor.key().map(|key| copied(key, cursor.value())))
}

fn copied(key: &[u8], value: &[u8]) -> (Bytes, Bytes) {
    (Bytes::copy_from_slice(key), Bytes::copy_from_slice(value))
}

/// The entries of a cursor from `start` on, unless they are too many.
fn collect_few(cursor: &mut dyn Cursor, start: &[u8], count_max: usize) -> Result<Option<Vec<(Bytes, Bytes)>>> {
    const BYTES_MAX: usize = 4 << 20;
    let (mut entries, mut bytes) = (Vec::new(), 0);
    cursor.seek(start)?;
    while let Some(key) = cursor.key() {
        bytes += key.len() + cursor.value().len();
        if entries.len() == count_max || bytes > BYTES_MAX {
            return Ok(None);
        }
        entries.push(copied(key, cursor.value()));
        cursor.next()?;
    }
    Ok(Some(entries))
}

/// A position in the order of keys. After any move, [`Cursor::key`] is `None` when there is no such key within the bounds.
/// Every move reports an I/O error or a bad checksum as an error, never as an absent key.
pub trait Cursor {
    /// Moves to the first key `>= key`.
    fn seek(&mut self, key: &[u8]) -> Result<()>;
    /// Moves to the last key `< key` (empty `key`: to the last key of all).
    fn seek_before(&mut self, key: &[u8]) -> Result<()>;
    fn next(&mut self) -> Result<()>;
    fn prev(&mut self) -> Result<()>;
    fn key(&self) -> Option<&[u8]>;
    /// The value at the position; empty when there is none.
    fn value(&self) -> &[u8];
}

/// Entries that gather beside the store, more than memory would hold. Dropping it discards them.
pub trait Stage: Send {
    /// Adds entries. All of them must ascend strictly, by family and key.
    fn append(&mut self, entries: &[Entry]) -> Result<()>;

    /// Applies `batch` and then puts the entries. A crash leaves all of that and every earlier write, or nothing of it. Readers may
    /// see it in parts, and nobody may write its keys meanwhile.
    fn install(&mut self, batch: &WriteBatch) -> Result<()>;
}

/// The store of one node.
pub trait Engine: Reader + 'static {
    /// Applies the batch atomically, but see [`PutRun`]. Not durable until [`Engine::flush`]. Batches that are written at the same time
    /// must be about different keys.
    fn write(&self, batch: &WriteBatch) -> Result<()>;

    /// Does the part of a write that nobody sees, and that need not wait for earlier writes.
    fn prepare(&self, batch: WriteBatch) -> Result<Prepared> {
        Ok(Prepared { batch, files: Vec::new() })
    }

    /// As [`Engine::write`], for a batch that this engine has prepared. It comes after all writes before this call.
    fn write_prepared(&self, prepared: Prepared) -> Result<()> {
        self.write(&prepared.batch)
    }

    /// Blocks, for a second at most, while flushes lag behind. Large writes call it first, so that small ones never have to wait.
    fn await_room(&self) {}

    /// Makes durable, atomically over all column families, everything written before the call. May take long; may be
    /// called from another thread while writes go on.
    fn flush(&self) -> Result<()>;

    /// Returns an empty stage. Does no I/O.
    fn stage(self: Arc<Self>) -> Box<dyn Stage>;

    /// Frees what large deletions have only hidden. To be called a few times a second; may take long.
    fn purge(&self) {}

    /// A consistent view that stays as it is while writes go on.
    fn snapshot(&self) -> Box<dyn Reader>;

    /// The same for one pass over much: what its cursors read displaces nothing in the engine's cache.
    fn uncached_snapshot(&self) -> Box<dyn Reader> {
        self.snapshot()
    }

    /// A rough number of bytes of `start <= key < end`, cheap to compute.
    fn approximate_bytes(&self, cf: ColumnFamily, start: &[u8], end: &[u8]) -> Result<u64>;

    /// How large it is on disk and in memory, in bytes by name, for system views.
    fn sizes(&self) -> Vec<(&'static str, u64)> {
        Vec::new()
    }
}

/// Does two pieces of work, each on a thread if another one is to be had.
fn both<A, B: Send>(first: impl FnOnce() -> A, mut second: impl FnMut() -> B + Send) -> (A, B) {
    let (first, helped) = thread::scope(|scope| {
        let helper = thread::Builder::new().name("helper".into()).spawn_scoped(scope, &mut second);
        (first(), helper.map(|helper| helper.join().unwrap_or_else(|panic| panic::resume_unwind(panic))))
    });
    (first, helped.unwrap_or_else(|_no_thread| second()))
}
