//! The rows of one partition of a window, in order, and their groups of peers.

use super::{IndexedRows, Run, memory::Reservation, spool::Spool};
use crate::{error::Result, types::Row};

pub(super) struct Partition {
    rows: IndexedRows,
    /// Where each group of peers begins (rows that tie), and the end.
    starts: Vec<usize>,
    /// The current row and its group; the first one is yet to come.
    next: usize,
    group: usize,
    _memory: Reservation,
}

/// A partition in the making.
pub(super) struct Builder {
    rows: Spool<Row>,
    starts: Vec<usize>,
    len: usize,
    memory: Reservation,
}

impl Builder {
    /// Adds a row, which ties with the last one or begins a new group.
    pub async fn push(&mut self, row: Row, ties: bool) -> Result<()> {
        if !ties {
            self.memory.add_bytes(size_of::<usize>())?;
            self.starts.push(self.len);
        }
        self.len += 1;
        self.rows.push(row).await
    }

    /// `places` is the number of places, away from the current row, at which calls read.
    pub async fn finish(mut self, places: usize) -> Result<Partition> {
        self.starts.push(self.len);
        let rows = IndexedRows::of(self.rows).await?.with_places(places);
        Ok(Partition { rows, starts: self.starts, next: 0, group: 0, _memory: self.memory })
    }
}

impl Partition {
    pub fn builder(run: &Run<'_>) -> Builder {
        Builder { rows: Spool::new(run.reservation()), starts: Vec::new(), len: 0, memory: run.reservation() }
    }

    /// Makes the next row the current one.
    pub async fn advance(&mut self, run: &mut Run<'_>) -> Result<Option<Row>> {
        run.step().await?;
        if self.next >= self.len() {
            return Ok(None);
        }
        self.next += 1;
        if self.current() >= self.starts[self.group + 1] {
            self.group += 1;
        }
        self.row(self.current()).await.cloned().map(Some)
    }

    pub fn len(&self) -> usize {
        self.starts.last().copied().unwrap_or(0)
    }

    /// The position of the current row.
    pub fn current(&self) -> usize {
        self.next - 1
    }

    /// The number of its group, from 0.
    pub fn group(&self) -> usize {
        self.group
    }

    /// Where a group begins; the end for one that is not there.
    pub fn start(&self, group: usize) -> usize {
        self.starts.get(group).copied().unwrap_or(self.len())
    }

    pub async fn row(&mut self, position: usize) -> Result<&Row> {
        self.rows.get(position).await
    }
}
