//! Snapshots: how a replica that is empty or too far behind gets its range.
//!
//! They do not travel inside Raft messages. The leader reads chunks from a frozen view of its engine, a few in flight at a
//! time; the receiver gathers them (`staging`), puts all of them into its engine atomically, has the engine flushed, and
//! only then lets its Raft log begin after the snapshot and tells the leader that it has it.
//!
//! A crash in between leaves either the old state, or an engine that is ahead of its log, which `raft_node::align` repairs
//! at the next start. Never the reverse: a log that begins after data that is not there.

use std::{collections::VecDeque, sync::Arc};

use base::{Monotonic, NodeId, RangeId, Span};
use bytes::Bytes;

use crate::{
    engine::{ColumnFamily, Engine, Reader, WriteBatch},
    error::Result,
    job::{Finished, Priority},
    keys,
    peer::{SnapshotChunk, SnapshotHeader},
    range::{Descriptor, apply::ReplicaState, staging::Staging},
    store::output::{Context, Output},
};

/// Chunks sent and not acknowledged.
pub const WINDOW: usize = 4;

/// The family and the key at which a chunk begins.
pub type Position = (ColumnFamily, Bytes);

/// A snapshot on its way to another node.
pub struct Outgoing {
    pub id: u64,
    pub to: NodeId,
    pub progress_at: Monotonic,
    header: SnapshotHeader,
    reader: Arc<dyn Reader>,
    /// Where to read on; `None` while a job reads, and at the end.
    position: Option<Position>,
    next_number: u64,
    unacknowledged: VecDeque<SnapshotChunk>,
}

impl Outgoing {
    /// Freezes a range. The engine must hold exactly what `state` says.
    pub(super) fn new(
        id: u64,
        to: NodeId,
        state: &ReplicaState,
        leader_term: u64,
        engine: &dyn Engine,
        now: Monotonic,
    ) -> Outgoing {
        Outgoing {
            id,
            to,
            progress_at: now,
            header: SnapshotHeader {
                descriptor: state.descriptor.clone(),
                leader_term,
                index: state.applied_index,
                term: state.applied_term,
                borders: state.borders,
            },
            reader: engine.snapshot().into(),
            position: Some((ColumnFamily::ALL[0], keys::replicated(&state.descriptor.span).start)),
            next_number: 0,
            unacknowledged: VecDeque::new(),
        }
    }

    pub fn range(&self) -> RangeId {
        self.header.descriptor.id
    }

    pub fn index(&self) -> u64 {
        self.header.index
    }

    pub fn leader_term(&self) -> u64 {
        self.header.leader_term
    }

    /// Has a job read the next chunk, if none is at work and there is room in the window.
    pub fn read_on(&mut self, chunk_bytes: usize, out: &mut Output) {
        let Some(from) = self.position.take_if(|_| self.unacknowledged.len() < WINDOW) else { return };
        let (id, header, number) = (self.id, self.header.clone(), self.next_number);
        let (mut chunk, reader) =
            (SnapshotChunk { id, header, number, items: Vec::new(), last: false }, self.reader.clone());
        out.job(Priority::Low, move || {
            let span = keys::replicated(&chunk.header.descriptor.span);
            let next = read_slice(&*reader, &span, from, chunk_bytes, |cf, key, value| {
                chunk.items.push((cf, Bytes::copy_from_slice(key), Bytes::copy_from_slice(value)));
            })?;
            chunk.last = next.is_none();
            Ok(Finished::ChunkRead { chunk, next })
        });
    }

    /// Notes that a chunk is sent, and where the next one begins.
    pub fn sent(&mut self, chunk: SnapshotChunk, next: Option<Position>) {
        self.next_number += 1;
        self.position = next;
        self.unacknowledged.push_back(chunk);
    }

    /// All chunks before `next` have arrived. True when that is all there is.
    pub fn acknowledge(&mut self, next: u64, now: Monotonic) -> bool {
        let mut is_complete = false;
        while self.unacknowledged.front().is_some_and(|chunk| chunk.number < next) {
            is_complete = self.unacknowledged.pop_front().is_some_and(|chunk| chunk.last);
            self.progress_at = now;
        }
        is_complete
    }

    /// What may have been lost.
    pub fn unacknowledged(&self) -> impl Iterator<Item = &SnapshotChunk> {
        self.unacknowledged.iter()
    }
}

/// Returns what an entry counts for in a chunk.
pub(super) fn entry_bytes(key: &[u8], value: &[u8]) -> usize {
    key.len() + value.len() + 16
}

/// Visits about `slice_bytes` of a span, family by family. Returns where the next slice begins, if there is more.
pub(super) fn read_slice(
    reader: &dyn Reader,
    span: &Span,
    (first, from): Position,
    slice_bytes: usize,
    mut visit: impl FnMut(ColumnFamily, &[u8], &[u8]),
) -> Result<Option<Position>> {
    let mut bytes = 0;
    for cf in ColumnFamily::ALL.into_iter().filter(|cf| *cf >= first) {
        let start = if cf == first { &from } else { &span.start };
        let mut cursor = reader.cursor(cf, start, &span.end)?;
        cursor.seek(start)?;
        while let Some(key) = cursor.key() {
            if bytes >= slice_bytes {
                return Ok(Some((cf, Bytes::copy_from_slice(key))));
            }
            bytes += entry_bytes(key, cursor.value());
            visit(cf, key, cursor.value());
            cursor.next()?;
        }
    }
    Ok(None)
}

/// A snapshot on its way into the engine, and to the disk.
pub struct Restore {
    is_written: bool,
    /// Of the flush.
    flush: Option<u64>,
    state: ReplicaState,
    leader: NodeId,
    leader_term: u64,
}

impl Restore {
    /// Has a job put a complete snapshot into the engine. The span of `old` is cleared too.
    pub(super) fn begin(old: Option<&Descriptor>, staging: Staging, cx: &mut Context<'_>) -> Result<Restore> {
        let (from, header) = (staging.from, staging.header.clone());
        let range = header.descriptor.id;
        let mut batch = WriteBatch::default();
        for descriptor in old.into_iter().chain([&header.descriptor]) {
            keys::clear(&descriptor.span, &mut batch);
        }
        let state = ReplicaState {
            descriptor: header.descriptor,
            applied_index: header.index,
            applied_term: header.term,
            borders: header.borders,
        };
        state.put(&mut batch)?;
        let engine = Arc::clone(cx.engine);
        cx.out.job(Priority::High, move || staging.install(batch, &*engine).map(|()| Finished::Restored { range }));
        cx.out.count("snapshots_received");
        Ok(Restore { is_written: false, flush: None, state, leader: from, leader_term: header.leader_term })
    }

    pub(super) fn descriptor(&self) -> &Descriptor {
        &self.state.descriptor
    }

    /// The leader that sent the snapshot, and its term.
    pub(super) fn sender(&self) -> (NodeId, u64) {
        (self.leader, self.leader_term)
    }

    /// Notes that the job has ended, and asks for a flush.
    pub(super) fn written(&mut self, out: &mut Output) {
        self.is_written = true;
        out.flush_wanted = true;
    }

    /// Notes a flush. The first one after the write makes the snapshot durable.
    pub(super) fn flush_asked(&mut self, sequence: u64) {
        if self.is_written {
            self.flush.get_or_insert(sequence);
        }
    }

    pub(super) fn is_flushed(&self, flushed: u64) -> bool {
        self.flush.is_some_and(|flush| flush <= flushed)
    }

    pub(super) fn into_state(self) -> ReplicaState {
        self.state
    }
}
