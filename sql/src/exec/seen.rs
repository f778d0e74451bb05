//! Which rows have come before: for DISTINCT, UNION, and changes that meet a row once however often a join brings it.

use std::collections::HashSet;

use super::{
    Run,
    memory::Reservation,
    parted::{Batches, Rounds},
};
use crate::{
    error::Result,
    types::{Row, row_bytes},
    vector::{Chunk, KeySet, Keyed, NONE, positions_where},
};

/// Rows that have been met one at a time, in memory.
pub(super) struct Seen {
    rows: HashSet<Row>,
    memory: Reservation,
}

impl Seen {
    pub fn new(memory: Reservation) -> Seen {
        Seen { rows: HashSet::new(), memory }
    }

    /// Whether the row is met for the first time.
    pub fn is_new(&mut self, row: &Row) -> Result<bool> {
        if self.rows.contains(row) {
            return Ok(false);
        }
        // With its place in the table.
        self.memory.add_bytes(row_bytes(row) + size_of::<Row>())?;
        Ok(self.rows.insert(row.clone()))
    }
}

/// Lets rows pass that come for the first time. When there are too many to remember, those that are not known yet wait on disk, and
/// are looked at in rounds, each of which has to remember a part of them only.
pub(super) struct Firsts {
    seen: KeySet,
    memory: Reservation,
    rounds: Rounds<Keyed>,
    /// The round that is under way; `None`: the first one, whose rows come from outside.
    round: Option<Batches<Keyed>>,
    is_over: bool,
}

/// What a hash table took, as EXPLAIN ANALYZE tells it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usage {
    pub batches: u64,
    pub memory_bytes: usize,
    pub disk_bytes: u64,
}

impl Usage {
    /// A batch has been worked on.
    pub fn add(&mut self, memory_bytes: usize) {
        self.batches += 1;
        self.memory_bytes = self.memory_bytes.max(memory_bytes);
    }
}

/// In PostgreSQL's words, after `Batches: `.
impl std::fmt::Display for Usage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}  Memory Usage: {}kB", self.batches, self.memory_bytes.div_ceil(1024))?;
        if self.disk_bytes > 0 {
            write!(f, "  Disk Usage: {}kB", self.disk_bytes.div_ceil(1024))?;
        }
        Ok(())
    }
}

impl Firsts {
    pub fn new(memory: Reservation) -> Firsts {
        Firsts { seen: KeySet::default(), memory, rounds: Rounds::new(), round: None, is_over: false }
    }

    /// Returns the positions of the keys that are the first of their kind. The others are dropped, or may come yet with their `rows`
    /// ([`Firsts::rest`]).
    pub async fn pass(
        &mut self,
        keys: &Chunk,
        rows: impl FnOnce() -> Chunk + Send,
        run: &mut Run<'_>,
    ) -> Result<Vec<u32>> {
        run.steps(keys.len()).await?;
        if self.seen.len() == 0 || !self.rounds.is_full(&self.memory) {
            let (_, first) = self.seen.insert(keys);
            return self.memory.resize(self.seen.size_bytes()).map(|()| first);
        }
        let known = self.seen.find(keys);
        let new = positions_where(known.len(), |at| known[at] == NONE);
        self.rounds.postpone(&Keyed { keys: keys.clone(), rows: rows() }.gather(&new), run).await?;
        Ok(Vec::new())
    }

    /// As [`Firsts::pass`], for rows that are their own keys. Returns those that pass.
    pub async fn pass_whole(&mut self, rows: Chunk, run: &mut Run<'_>) -> Result<Chunk> {
        Ok(rows.gather(&self.pass(&rows, || Chunk::nulls(rows.len(), 0), run).await?))
    }

    /// When no more rows come: the next of those that had to wait.
    pub async fn rest(&mut self, run: &mut Run<'_>) -> Result<Option<Keyed>> {
        while !self.is_over {
            let next = if let Some(round) = &mut self.round { round.next().await? } else { None };
            if let Some(all) = next {
                let first = self.pass(&all.keys, || all.rows.clone(), run).await?;
                if !first.is_empty() {
                    return Ok(Some(all.gather(&first)));
                }
                continue;
            }
            self.rounds.end(self.memory.bytes()).await?;
            self.seen = KeySet::default();
            self.memory.clear();
            self.round = self.rounds.begin(&self.memory);
            self.is_over = self.round.is_none();
        }
        Ok(None)
    }

    pub fn usage(&self) -> Usage {
        self.rounds.usage
    }
}
