//! Rows that wait on disk for a hash table to have room, in columns, and apart by the hash of their keys.

use std::sync::Arc;

use super::{
    BATCH_ROWS, Run,
    memory::Reservation,
    spill::{File, Item, Tape, TapeReader, TapeWriter},
};
use crate::{
    error::Result,
    vector::{Chunk, Keyed},
};

/// Tapes that rows are parted into.
const PARTS: usize = 32;

/// Rows with keys.
pub(super) trait Divisible: Item {
    fn keys(&self) -> &Chunk;

    fn gather(&self, positions: &[u32]) -> Self;

    /// Adds other rows behind these; gives them back if they are of another kind.
    fn append(&mut self, other: Self) -> Option<Self>;
}

impl Item for Keyed {
    fn size_bytes(&self) -> usize {
        Keyed::size_bytes(self)
    }
}

impl Divisible for Keyed {
    fn keys(&self) -> &Chunk {
        &self.keys
    }

    fn gather(&self, positions: &[u32]) -> Keyed {
        Keyed::gather(self, positions)
    }

    fn append(&mut self, other: Keyed) -> Option<Keyed> {
        Keyed::append(self, other);
        None
    }
}

/// Rows with equal keys are on the same tape, in their order.
pub(super) struct Partitions<T> {
    tapes: Vec<TapeWriter<T>>,
    /// How often they have been parted: each time by another hash.
    pub level: u32,
}

impl<T: Divisible> Partitions<T> {
    pub async fn new(level: u32, memory: &Reservation) -> Result<Partitions<T>> {
        let file = File::create(memory).await?;
        Ok(Partitions { tapes: (0..PARTS).map(|_| TapeWriter::new(&file, memory)).collect(), level })
    }

    pub async fn push(&mut self, rows: &T, run: &mut Run<'_>) -> Result<()> {
        let len = rows.keys().len();
        // Where few are large, no item is more than a batch.
        let stride = len.div_ceil(rows.size_bytes().div_ceil(super::BATCH_BYTES).max(1)).clamp(1, 2 * BATCH_ROWS);
        for start in (0..len).step_by(stride) {
            let keys = rows.keys().slice(start..len.min(start + stride));
            let mut parts = [(); PARTS].map(|()| Vec::with_capacity(2 * keys.len() / PARTS));
            for (hash, at) in keys.hashes(self.level.into()).into_iter().zip(start as u32..) {
                parts[hash as usize % PARTS].push(at);
            }
            for (tape, part) in self.tapes.iter_mut().zip(parts).filter(|(_, part)| !part.is_empty()) {
                tape.push(&rows.gather(&part)).await?;
            }
            run.steps(keys.len()).await?;
        }
        Ok(())
    }

    pub async fn finish(self) -> Result<Vec<Arc<Tape<T>>>> {
        let mut tapes = Vec::with_capacity(self.tapes.len());
        for tape in self.tapes {
            tapes.push(tape.finish().await?);
        }
        Ok(tapes)
    }
}

/// Reads a tape of [`Partitions`], and joins its small items to batches again.
pub(super) struct Batches<T> {
    tape: TapeReader<T>,
    /// An item that did not fit to those before it.
    ahead: Option<T>,
    /// For the batch that came last.
    memory: Reservation,
}

impl<T: Divisible> Batches<T> {
    pub fn new(tape: &Arc<Tape<T>>, memory: &Reservation) -> Batches<T> {
        Batches { tape: tape.read(memory), ahead: None, memory: memory.another() }
    }

    pub fn is_over(&self) -> bool {
        self.ahead.is_none() && self.tape.left() == 0
    }

    pub async fn next(&mut self) -> Result<Option<T>> {
        self.memory.clear();
        let first = if self.ahead.is_some() { self.ahead.take() } else { self.tape.next().await? };
        let Some(mut batch) = first else { return Ok(None) };
        self.memory.add_bytes(batch.size_bytes())?;
        while self.ahead.is_none()
            && batch.keys().len() < BATCH_ROWS
            && self.memory.bytes() < self.memory.batch_bytes()
            && let Some(more) = self.tape.next().await?
        {
            self.memory.add_bytes(more.size_bytes())?;
            self.ahead = batch.append(more);
        }
        Ok(Some(batch))
    }
}

/// What a hash table has no room for now, and what it has had no room for before. Each tape is a *round* with a new table.
pub(super) struct Rounds<T> {
    /// Since memory was full in this round.
    waiting: Option<Partitions<T>>,
    to_come: Vec<(Arc<Tape<T>>, u32)>,
    level: u32,
    pub usage: super::seen::Usage,
}

impl<T: Divisible> Rounds<T> {
    pub fn new() -> Rounds<T> {
        Rounds { waiting: None, to_come: Vec::new(), level: 0, usage: Default::default() }
    }

    /// Returns true if keys that the table does not have must wait. Once that is so, it stays so for the round.
    pub fn is_full(&self, table: &Reservation) -> bool {
        self.has_postponed() || table.is_excessive()
    }

    pub fn has_postponed(&self) -> bool {
        self.waiting.is_some()
    }

    pub async fn postpone(&mut self, rows: &T, run: &mut Run<'_>) -> Result<()> {
        let waiting = match &mut self.waiting {
            Some(waiting) => waiting,
            None if rows.keys().is_empty() => return Ok(()),
            None => self.waiting.insert(Partitions::new(self.level, &run.reservation()).await?),
        };
        waiting.push(rows, run).await
    }

    /// Ends a round whose table took `table_bytes`.
    pub async fn end(&mut self, table_bytes: usize) -> Result<()> {
        self.usage.add(table_bytes);
        let Some(waiting) = self.waiting.take() else { return Ok(()) };
        for tape in waiting.finish().await?.into_iter().filter(|tape| !tape.is_empty()) {
            self.usage.disk_bytes += tape.disk_bytes();
            self.to_come.push((tape, self.level + 1));
        }
        Ok(())
    }

    /// Begins the next round, and returns its rows.
    pub fn begin(&mut self, memory: &Reservation) -> Option<Batches<T>> {
        let tape;
        (tape, self.level) = self.to_come.pop()?;
        Some(Batches::new(&tape, memory))
    }
}
