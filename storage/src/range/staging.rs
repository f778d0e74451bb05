//! A snapshot that is arriving. Its chunks gather in a buffer. When that is full a job moves them to a [`Stage`] of the engine, and
//! when it is full again before that job has ended, no chunk is acknowledged: the sender waits. So a snapshot of any size takes two
//! buffers and a window of memory, and a small one is a plain write.

use std::{collections::BTreeMap, mem, sync::Arc};

use base::{Monotonic, NodeId};
use bytes::Bytes;
use parking_lot::Mutex;

use crate::{
    engine::{ColumnFamily, Engine, Entry, Stage, WriteBatch},
    error::Result,
    job::{Finished, Priority},
    keys,
    peer::{SnapshotChunk, SnapshotHeader},
    range::snapshot::{WINDOW, entry_bytes},
    store::output::Context,
};

pub struct Staging {
    pub id: u64,
    /// Tells this arrival from an earlier one of the same snapshot, whose job may still report.
    pub arrival: u64,
    pub from: NodeId,
    pub header: SnapshotHeader,
    pub heard_at: Monotonic,
    next: u64,
    /// Chunks that have overtaken the next one, or wait for room.
    waiting: BTreeMap<u64, SnapshotChunk>,
    buffer: Vec<Entry>,
    buffer_bytes: usize,
    last_key: Option<(ColumnFamily, Bytes)>,
    /// Only jobs take the lock, one at a time.
    stage: Option<Arc<Mutex<Box<dyn Stage>>>>,
    has_job: bool,
    /// A key lay outside the range or out of order: the snapshot never gets complete.
    is_malformed: bool,
}

impl Staging {
    pub fn new(first: &SnapshotChunk, arrival: u64, from: NodeId, now: Monotonic) -> Staging {
        Staging {
            id: first.id,
            arrival,
            from,
            header: first.header.clone(),
            heard_at: now,
            next: 0,
            waiting: BTreeMap::new(),
            buffer: Vec::new(),
            buffer_bytes: 0,
            last_key: None,
            stage: None,
            has_job: false,
            is_malformed: false,
        }
    }

    /// Returns the number of the first chunk that was not taken yet.
    pub fn next(&self) -> u64 {
        self.next
    }

    /// Keeps a chunk for [`Staging::advance`], if it lies within the window.
    pub fn receive(&mut self, chunk: SnapshotChunk, now: Monotonic) {
        if (self.next..self.next + WINDOW as u64).contains(&chunk.number) {
            self.heard_at = now;
            self.waiting.insert(chunk.number, chunk);
        }
    }

    /// Notes the end of the job.
    pub fn part_is_staged(&mut self) {
        self.has_job = false;
    }

    /// Takes chunks in their order while there is room. Returns true when the snapshot is complete and no job is at work.
    pub fn advance(&mut self, cx: &mut Context<'_>) -> bool {
        loop {
            let is_full = self.buffer_bytes >= cx.options.snapshot_buffer_bytes;
            let is_last = self.waiting.get(&self.next).is_some_and(|chunk| chunk.last);
            if self.is_malformed || self.has_job && (is_full || is_last) {
                return false;
            }
            if is_full {
                self.stage_buffer(cx);
                continue;
            }
            let Some(chunk) = self.waiting.remove(&self.next) else { return false };
            self.take(chunk.items);
            if is_last {
                return !self.is_malformed;
            }
        }
    }

    fn take(&mut self, mut entries: Vec<Entry>) {
        let span = keys::replicated(&self.header.descriptor.span);
        let mut last = self.last_key.as_ref().map(|(cf, key)| (*cf, key));
        for (cf, key, value) in &entries {
            self.is_malformed |= !span.contains(key) || Some((*cf, key)) <= last;
            last = Some((*cf, key));
            self.buffer_bytes += entry_bytes(key, value);
        }
        self.last_key = last.map(|(cf, key)| (cf, key.clone()));
        self.buffer.append(&mut entries);
        self.next += 1;
    }

    fn stage_buffer(&mut self, cx: &mut Context<'_>) {
        let stage = self.stage.get_or_insert_with(|| Arc::new(Mutex::new(cx.engine.clone().stage()))).clone();
        let (range, arrival, entries) = (self.header.descriptor.id, self.arrival, mem::take(&mut self.buffer));
        (self.buffer_bytes, self.has_job) = (0, true);
        cx.out.count("snapshot_parts_staged");
        cx.out.job(Priority::Low, move || stage.lock().append(&entries).map(|()| Finished::Staged { range, arrival }));
    }

    /// Applies `batch` and then puts the complete snapshot, atomically over a crash. The work of a job.
    pub(super) fn install(self, mut batch: WriteBatch, engine: &dyn Engine) -> Result<()> {
        let Some(stage) = self.stage else {
            batch.put_all(self.buffer);
            engine.await_room();
            return engine.write(&batch);
        };
        let mut stage = stage.lock();
        stage.append(&self.buffer)?;
        stage.install(&batch)
    }
}
