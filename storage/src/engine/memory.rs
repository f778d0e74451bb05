//! The engine of the simulator and of tests: ordered maps in memory, and beside them the state that a crash would leave.

use std::{collections::BTreeMap, ops::Bound, sync::Arc};

use base::Span;
use bytes::Bytes;
use parking_lot::RwLock;

use super::{
    ColumnFamily, Cursor, Engine, Entry, LastWrite, Reader, Stage, WriteBatch, WriteOp,
    changes::{Changes, Seen},
};
use crate::error::Result;

type Map = BTreeMap<Bytes, Bytes>;
type Bounds<'a> = (Bound<&'a [u8]>, Bound<&'a [u8]>);

/// One map per column family, shared with snapshots and cursors; the first write after a snapshot copies the map it touches.
#[derive(Clone, Default)]
struct View {
    maps: [Arc<Map>; ColumnFamily::ALL.len()],
}

/// An [`Engine`] in memory. Give an `Arc` of it to a node; after [`MemoryEngine::crash`] the same `Arc` is what the node finds
/// on its disk when it starts again.
#[derive(Default)]
pub struct MemoryEngine {
    state: RwLock<State>,
    changes: Arc<Changes>,
}

#[derive(Default)]
struct State {
    current: View,
    /// What a crash leaves.
    flushed: View,
    /// What happened since: replayed onto `flushed` by a flush, so that a flush costs only what has changed.
    unflushed: Vec<WriteOp>,
}

impl MemoryEngine {
    pub fn new() -> MemoryEngine {
        MemoryEngine::default()
    }

    /// Loses everything that was not flushed, as the death of the process does. Snapshots keep what they show.
    pub fn crash(&self) {
        let _writing = self.changes.begin_span(&Span::all());
        let mut state = self.state.write();
        // Copies, so that the two never share maps: else each of them would copy on its next write anyway.
        state.current = View { maps: state.flushed.maps.each_ref().map(|map| Arc::new(Map::clone(map))) };
        state.unflushed.clear();
    }

    /// What a crash would leave, as the content of another disk.
    pub fn copy(&self) -> MemoryEngine {
        let flushed = self.state.read().flushed.clone();
        let state = State { current: flushed.clone(), flushed, unflushed: Vec::new() };
        MemoryEngine { state: RwLock::new(state), changes: Arc::default() }
    }

    fn view(&self) -> View {
        self.state.read().current.clone()
    }
}

impl Reader for MemoryEngine {
    fn get(&self, cf: ColumnFamily, key: &[u8]) -> Result<Option<Bytes>> {
        Ok(self.state.read().current.get(cf, key))
    }

    fn cursor<'a>(&'a self, cf: ColumnFamily, start: &[u8], end: &[u8]) -> Result<Box<dyn Cursor + 'a>> {
        Ok(Box::new(MapCursor::new(self.state.read().current.maps[cf as usize].clone(), start, end)))
    }
}

impl Engine for MemoryEngine {
    fn write(&self, batch: &WriteBatch) -> Result<()> {
        let _writing = self.changes.begin(&batch.ops);
        let mut state = self.state.write();
        if let Some(op @ WriteOp::PutRun(put)) = batch.ops.first() {
            // As an ingested file, which a crash leaves ahead of the applied index.
            let span = put.span();
            if !state.unflushed.iter().map(WriteOp::extent).any(|(cf, other)| cf == put.cf && other.overlaps(&span)) {
                state.flushed.apply(op);
            }
        }
        for op in &batch.ops {
            state.current.apply(op);
        }
        state.unflushed.extend(batch.ops.iter().cloned());
        Ok(())
    }

    fn flush(&self) -> Result<()> {
        let mut state = self.state.write();
        for op in std::mem::take(&mut state.unflushed) {
            state.flushed.apply(&op);
        }
        Ok(())
    }

    fn stage(self: Arc<Self>) -> Box<dyn Stage> {
        Box::new(MemoryStage { engine: self, entries: Vec::new() })
    }

    fn snapshot(&self) -> Box<dyn Reader> {
        let seen = self.changes.seen();
        Box::new(Snapshot { view: self.view(), seen })
    }

    fn approximate_bytes(&self, cf: ColumnFamily, start: &[u8], end: &[u8]) -> Result<u64> {
        let Some(bounds) = bounds(start, end) else { return Ok(0) };
        let view = self.view();
        Ok(view.maps[cf as usize].range::<[u8], _>(bounds).map(|(key, value)| (key.len() + value.len()) as u64).sum())
    }
}

struct MemoryStage {
    engine: Arc<MemoryEngine>,
    entries: Vec<Entry>,
}

impl Stage for MemoryStage {
    fn append(&mut self, entries: &[Entry]) -> Result<()> {
        self.entries.extend_from_slice(entries);
        Ok(())
    }

    /// Durable at once, as files are.
    fn install(&mut self, batch: &WriteBatch) -> Result<()> {
        assert!(self.entries.is_sorted_by(|a, b| (a.0, &a.1) < (b.0, &b.1)), "staged entries ascend");
        let mut batch = batch.clone();
        batch.put_all(self.entries.drain(..));
        self.engine.write(&batch)?;
        self.engine.flush()
    }
}

impl View {
    fn get(&self, cf: ColumnFamily, key: &[u8]) -> Option<Bytes> {
        self.maps[cf as usize].get(key).cloned()
    }

    fn apply(&mut self, op: &WriteOp) {
        match op {
            WriteOp::Put { cf, key, value } => {
                Arc::make_mut(&mut self.maps[*cf as usize]).insert(key.clone(), value.clone());
            }
            WriteOp::PutRun(put) => {
                let map = Arc::make_mut(&mut self.maps[put.cf as usize]);
                put.for_each(|key, value| drop(map.insert(Bytes::copy_from_slice(key), Bytes::copy_from_slice(value))));
            }
            WriteOp::Delete { cf, key } => {
                Arc::make_mut(&mut self.maps[*cf as usize]).remove(key);
            }
            WriteOp::DeleteRange { cf, start, end } => {
                let Some(bounds) = bounds(start, end) else { return };
                let map = Arc::make_mut(&mut self.maps[*cf as usize]);
                let doomed: Vec<Bytes> = map.range::<[u8], _>(bounds).map(|(key, _)| key.clone()).collect();
                for key in doomed {
                    map.remove(&key);
                }
            }
        }
    }
}

struct Snapshot {
    view: View,
    seen: Seen,
}

impl Reader for Snapshot {
    fn get(&self, cf: ColumnFamily, key: &[u8]) -> Result<Option<Bytes>> {
        Ok(self.view.get(cf, key))
    }

    fn cursor<'a>(&'a self, cf: ColumnFamily, start: &[u8], end: &[u8]) -> Result<Box<dyn Cursor + 'a>> {
        Ok(Box::new(MapCursor::new(self.view.maps[cf as usize].clone(), start, end)))
    }

    fn last_write(&self, span: &Span) -> Option<LastWrite> {
        Some(self.seen.last_write(span))
    }
}

/// Holds the map, so that writes go on beside it (they copy); finds each next key by search.
struct MapCursor {
    map: Arc<Map>,
    start: Bytes,
    end: Bytes,
    at: Option<(Bytes, Bytes)>,
}

impl MapCursor {
    fn new(map: Arc<Map>, start: &[u8], end: &[u8]) -> MapCursor {
        MapCursor { map, start: Bytes::copy_from_slice(start), end: Bytes::copy_from_slice(end), at: None }
    }

    /// The first key within the bounds from `from` on.
    fn first_from(&self, from: Bound<&[u8]>) -> Option<(Bytes, Bytes)> {
        let (key, value) = self.map.range::<[u8], _>((from, Bound::Unbounded)).next()?;
        (self.end.is_empty() || key < &self.end).then(|| (key.clone(), value.clone()))
    }

    /// The last key within the bounds and below `below` (empty: no bound).
    fn last_below(&self, below: &[u8]) -> Option<(Bytes, Bytes)> {
        let to = match (below.is_empty(), self.end.is_empty()) {
            (true, true) => Bound::Unbounded,
            (true, false) => Bound::Excluded(&self.end[..]),
            (false, true) => Bound::Excluded(below),
            (false, false) => Bound::Excluded(below.min(&self.end[..])),
        };
        let (key, value) = self.map.range::<[u8], _>((Bound::Unbounded, to)).next_back()?;
        (key >= &self.start).then(|| (key.clone(), value.clone()))
    }
}

impl Cursor for MapCursor {
    fn seek(&mut self, key: &[u8]) -> Result<()> {
        self.at = self.first_from(Bound::Included(key.max(&self.start[..])));
        Ok(())
    }

    fn seek_before(&mut self, key: &[u8]) -> Result<()> {
        self.at = self.last_below(key);
        Ok(())
    }

    fn next(&mut self) -> Result<()> {
        if let Some((key, _)) = self.at.take() {
            self.at = self.first_from(Bound::Excluded(&key[..]));
        }
        Ok(())
    }

    fn prev(&mut self) -> Result<()> {
        if let Some((key, _)) = self.at.take() {
            // Nothing sorts before the empty key, and an empty bound would mean "no bound".
            self.at = if key.is_empty() { None } else { self.last_below(&key) };
        }
        Ok(())
    }

    fn key(&self) -> Option<&[u8]> {
        self.at.as_ref().map(|(key, _)| &key[..])
    }

    fn value(&self) -> &[u8] {
        self.at.as_ref().map_or(&[], |(_, value)| &value[..])
    }
}

/// The bounds of a half-open span as `BTreeMap::range` takes them; `None` for an empty span, for which it would panic.
fn bounds<'a>(start: &'a [u8], end: &'a [u8]) -> Option<Bounds<'a>> {
    match end.is_empty() {
        true => Some((Bound::Included(start), Bound::Unbounded)),
        false => (start < end).then_some((Bound::Included(start), Bound::Excluded(end))),
    }
}
