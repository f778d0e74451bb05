//! Rows on disk. What an operator cannot keep in memory goes to *tapes*: items one after the other, to be read in the same order, as
//! often as it takes. All operators use this one format, over the files of [`crate::scratch`].
//!
//! ```text
//!  file   ┌─────────────┬─────────────┬─────────────┬────        the tapes that an operator writes at the same
//!         │ tape 1      │ tape 2      │ tape 1      │            time lie in one file, in blocks
//!         └─────────────┴─────────────┴─────────────┴────
//!  block  ┌──────┬──────┬──────┬────
//!         │ item │ item │ item │                                  items as `postcard` writes them; none is cut
//!         └──────┴──────┴──────┴────
//! ```
//!
//! Reading and writing gives way by itself, as every block is waited for.

use std::{
    io,
    marker::PhantomData,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
};

use bytes::{Buf, Bytes};
use serde::{Serialize, de::DeserializeOwned};

use super::memory::Reservation;
use crate::{
    error::{Result, SqlError, SqlState},
    scratch::{Scratch, ScratchFile},
    types::{Row, row_bytes},
};

/// Blocks that fit into `work_mem`: so many tapes can be read side by side.
const BLOCKS: usize = 128;
const BLOCK_BYTES_MIN: usize = 4 << 10;
const BLOCK_BYTES_MAX: usize = 64 << 10;

/// What a statement may use besides the memory of its gateway.
#[derive(Clone, Debug)]
pub struct Workspace {
    /// `work_mem`, in bytes: what each sort and each hash table may keep in memory.
    pub memory_bytes: usize,
    pub scratch: Arc<dyn Scratch>,
    pub disk: DiskQuota,
}

/// The temporary files of one session.
#[derive(Clone, Debug, Default)]
pub struct DiskQuota {
    used: Arc<AtomicU64>,
    /// `temp_file_limit`, in bytes; `None`: as much as the disk has.
    pub bytes_max: Option<u64>,
    own_files: Arc<FileBudget>,
    gateway_files: Arc<FileBudget>,
}

/// The number of temporary files that may be open at a time. Each takes a file descriptor, without which the engine cannot write.
#[derive(Debug)]
pub(crate) struct FileBudget {
    open: AtomicUsize,
    open_max: usize,
}

impl Default for FileBudget {
    fn default() -> FileBudget {
        FileBudget::new(usize::MAX)
    }
}

impl FileBudget {
    pub fn new(open_max: usize) -> FileBudget {
        FileBudget { open: AtomicUsize::new(0), open_max }
    }

    /// Counts one more file, or fails with 53000, which names the `holder` of the budget.
    fn take(self: &Arc<Self>, holder: &str) -> Result<FilePermit> {
        let one_more = |open| (open < self.open_max).then(|| open + 1);
        if self.open.fetch_update(Ordering::Relaxed, Ordering::Relaxed, one_more).is_ok() {
            return Ok(FilePermit(Arc::clone(self)));
        }
        Err(SqlError::new(SqlState::INSUFFICIENT_RESOURCES, "too many temporary files")
            .detail(format!("A {holder} can have {} of them open at a time.", self.open_max))
            .hint(
                "Close cursors, raise work_mem, or start the gateway with a greater limit of open files (ulimit -Hn).",
            ))
    }
}

/// One file of a budget, until it is dropped.
struct FilePermit(Arc<FileBudget>);

impl Drop for FilePermit {
    fn drop(&mut self) {
        self.0.open.fetch_sub(1, Ordering::Relaxed);
    }
}

impl DiskQuota {
    /// For a new session, which may have half of its gateway's files.
    pub(crate) fn within(gateway_files: &Arc<FileBudget>) -> DiskQuota {
        let own_files = Arc::new(FileBudget::new(gateway_files.open_max.div_ceil(2)));
        DiskQuota { used: Arc::default(), bytes_max: None, own_files, gateway_files: Arc::clone(gateway_files) }
    }

    /// The same files under another limit.
    pub fn with_limit(&self, bytes_max: Option<u64>) -> DiskQuota {
        DiskQuota { bytes_max, ..self.clone() }
    }

    fn take(&self, bytes: u64) -> Result<()> {
        let used = self.used.fetch_add(bytes, Ordering::Relaxed) + bytes;
        match self.bytes_max {
            Some(bytes_max) if used > bytes_max => {
                self.give_back(bytes);
                let message = format!("temporary file size exceeds temp_file_limit ({}kB)", bytes_max / 1024);
                Err(SqlError::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, message))
            }
            _ => Ok(()),
        }
    }

    fn give_back(&self, bytes: u64) {
        self.used.fetch_sub(bytes, Ordering::Relaxed);
    }
}

impl Workspace {
    fn block_bytes(&self) -> usize {
        (self.memory_bytes / BLOCKS).clamp(BLOCK_BYTES_MIN, BLOCK_BYTES_MAX)
    }

    /// Tapes that are read side by side.
    pub(super) fn tapes_at_once(&self) -> usize {
        (self.memory_bytes / self.block_bytes()).clamp(8, BLOCKS)
    }
}

/// One temporary file. It goes with the last of its tapes.
pub(crate) struct File {
    file: Arc<dyn ScratchFile>,
    end: AtomicU64,
    disk: DiskQuota,
    block_bytes: usize,
    _permits: [FilePermit; 2],
}

#[derive(Clone, Copy)]
struct Block {
    at: u64,
    length: usize,
    /// Items on the tape before it.
    before: u64,
}

impl File {
    /// A file in the workspace of these reservations.
    pub async fn create(memory: &Reservation) -> Result<Arc<File>> {
        let Some(workspace) = memory.workspace() else {
            return Err(SqlError::internal("nothing that stays in memory may go to disk"));
        };
        let (disk, block_bytes) = (workspace.disk.clone(), workspace.block_bytes());
        let permits = [disk.own_files.take("session")?, disk.gateway_files.take("gateway")?];
        let file = workspace.scratch.create().await.map_err(|error| failed("create", &error))?;
        Ok(Arc::new(File { file, end: AtomicU64::new(0), disk, block_bytes, _permits: permits }))
    }

    async fn append(&self, block: Vec<u8>, before: u64) -> Result<Block> {
        let length = block.len();
        self.disk.take(length as u64)?;
        let at = self.end.fetch_add(length as u64, Ordering::Relaxed);
        self.file.write(at, block.into()).await.map_err(|error| failed("write to", &error))?;
        Ok(Block { at, length, before })
    }

    async fn read(&self, block: Block) -> Result<Bytes> {
        self.file.read(block.at, block.length).await.map_err(|error| failed("read from", &error))
    }

    /// What has been written to it.
    pub fn bytes(&self) -> u64 {
        self.end.load(Ordering::Relaxed)
    }
}

impl Drop for File {
    fn drop(&mut self) {
        self.disk.give_back(*self.end.get_mut());
    }
}

fn failed(action: &str, error: &io::Error) -> SqlError {
    let is_full = matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded);
    let reason = error.to_string();
    // PostgreSQL tells the reason without its number.
    let reason = reason.split(" (os error").next().unwrap_or_default();
    let message = format!("could not {action} temporary file: {reason}");
    if is_full {
        return SqlError::new(SqlState::DISK_FULL, message)
            .hint("Free some space, or start the gateway with another --temp-dir.");
    }
    SqlError::new(SqlState::IO_ERROR, message)
}

/// What can be on a tape.
pub(crate) trait Item: Serialize + DeserializeOwned + Send + Sync + 'static {
    /// The memory that it takes.
    fn size_bytes(&self) -> usize;
}

impl Item for Row {
    fn size_bytes(&self) -> usize {
        row_bytes(self)
    }
}

impl<A: Item, B: Item> Item for (A, B) {
    fn size_bytes(&self) -> usize {
        self.0.size_bytes() + self.1.size_bytes()
    }
}

impl<T: Item> Item for Option<T> {
    fn size_bytes(&self) -> usize {
        self.as_ref().map_or(size_of::<T>(), Item::size_bytes)
    }
}

/// A tape in the making.
pub(crate) struct TapeWriter<T> {
    file: Arc<File>,
    blocks: Vec<Block>,
    /// The next block.
    pending: Vec<u8>,
    items: u64,
    /// Items before the next block.
    written: u64,
    /// For the next block.
    memory: Reservation,
    _items: PhantomData<fn(T)>,
}

impl<T: Item> TapeWriter<T> {
    pub fn new(file: &Arc<File>, memory: &Reservation) -> TapeWriter<T> {
        let (file, memory) = (Arc::clone(file), memory.another());
        TapeWriter { file, blocks: Vec::new(), pending: Vec::new(), items: 0, written: 0, memory, _items: PhantomData }
    }

    pub async fn push(&mut self, item: &T) -> Result<()> {
        let pending = std::mem::take(&mut self.pending);
        self.pending = postcard::to_extend(item, pending).map_err(SqlError::internal)?;
        self.items += 1;
        if self.pending.len() < self.file.block_bytes {
            return self.memory.resize(self.pending.len());
        }
        self.flush().await
    }

    async fn flush(&mut self) -> Result<()> {
        let block = std::mem::take(&mut self.pending);
        self.blocks.push(self.file.append(block, self.written).await?);
        self.written = self.items;
        self.memory.clear();
        Ok(())
    }

    pub async fn finish(mut self) -> Result<Arc<Tape<T>>> {
        if !self.pending.is_empty() {
            self.flush().await?;
        }
        Ok(Arc::new(Tape { file: self.file, blocks: self.blocks, items: self.items, _items: PhantomData }))
    }
}

/// Items on disk.
pub(crate) struct Tape<T> {
    file: Arc<File>,
    blocks: Vec<Block>,
    items: u64,
    _items: PhantomData<fn() -> T>,
}

impl<T: Item> Tape<T> {
    pub fn len(&self) -> u64 {
        self.items
    }

    pub fn is_empty(&self) -> bool {
        self.items == 0
    }

    pub fn disk_bytes(&self) -> u64 {
        self.blocks.iter().map(|block| block.length as u64).sum()
    }

    /// Reads it from its beginning; any number of readers may.
    pub fn read(self: &Arc<Self>, memory: &Reservation) -> TapeReader<T> {
        let (tape, memory) = (Arc::clone(self), memory.another());
        TapeReader { tape, next: 0, block: Bytes::new(), taken: 0, memory }
    }

    /// The block that has the item of this number: the number of its first item, and all its items.
    pub async fn around(&self, number: u64) -> Result<(u64, Vec<T>)> {
        let after = self.blocks.partition_point(|block| block.before <= number);
        let Some(block) = after.checked_sub(1).map(|position| self.blocks[position]) else {
            return Err(SqlError::internal("a tape has no such item"));
        };
        let mut bytes = self.file.read(block).await?;
        let mut items = Vec::new();
        while !bytes.is_empty() {
            items.push(take(&mut bytes)?);
        }
        Ok((block.before, items))
    }
}

fn take<T: Item>(bytes: &mut Bytes) -> Result<T> {
    let (item, rest) = postcard::take_from_bytes(bytes)
        .map_err(|error| SqlError::internal(format!("a temporary file is damaged: {error}")))?;
    let used = bytes.len() - rest.len();
    bytes.advance(used);
    Ok(item)
}

pub(crate) struct TapeReader<T> {
    tape: Arc<Tape<T>>,
    /// The next block to be read.
    next: usize,
    /// What is left of the last one.
    block: Bytes,
    taken: u64,
    memory: Reservation,
}

impl<T: Item> TapeReader<T> {
    pub async fn next(&mut self) -> Result<Option<T>> {
        while self.block.is_empty() {
            let Some(block) = self.tape.blocks.get(self.next) else {
                self.memory.clear();
                return Ok(None);
            };
            self.next += 1;
            self.memory.resize(block.length)?;
            self.block = self.tape.file.read(*block).await?;
        }
        self.taken += 1;
        take(&mut self.block).map(Some)
    }

    /// Items that have not been read yet.
    pub fn left(&self) -> u64 {
        self.tape.items - self.taken
    }
}

#[cfg(test)]
#[path = "spill_test.rs"]
mod tests;
