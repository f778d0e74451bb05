//! Rows that are read by their position, again and again and mostly near each other. Of those on disk a few blocks are in memory.

use std::sync::Arc;

use super::{
    Reservation,
    spill::{Item, Tape},
    spool::{Shared, Spool},
};
use crate::{
    error::{Result, SqlError},
    types::Row,
};

/// Blocks in memory: where the frame begins, where it ends, the current row, and one that is looked at from there.
const BLOCKS: usize = 4;

pub(crate) struct IndexedRows(Rows);

enum Rows {
    Memory(Arc<Shared<Row>>),
    Disk { tape: Arc<Tape<Row>>, blocks: Vec<Loaded>, blocks_max: usize, memory: Reservation },
}

/// A block in memory, and the number of its first row.
struct Loaded {
    first: u64,
    rows: Vec<Row>,
    bytes: usize,
}

impl IndexedRows {
    pub async fn of(rows: Spool<Row>) -> Result<IndexedRows> {
        let rows = rows.share().await?;
        let rows = match &*rows {
            Shared::Memory { .. } => Rows::Memory(rows),
            Shared::Disk(tape, memory) => {
                Rows::Disk { tape: Arc::clone(tape), blocks: Vec::new(), blocks_max: BLOCKS, memory: memory.another() }
            }
        };
        Ok(IndexedRows(rows))
    }

    /// Keeps a block in memory for each of so many further places at which rows are read in turn.
    pub fn with_places(mut self, places: usize) -> IndexedRows {
        if let Rows::Disk { blocks_max, .. } = &mut self.0 {
            *blocks_max += places;
        }
        self
    }

    /// The row at a position, counted from 0.
    pub async fn get(&mut self, position: usize) -> Result<&Row> {
        let missing = || SqlError::internal("no row is kept at this position");
        match &mut self.0 {
            Rows::Memory(rows) => match &**rows {
                Shared::Memory { items, .. } => items.get(position).ok_or_else(missing),
                Shared::Disk(..) => Err(missing()),
            },
            Rows::Disk { tape, blocks, blocks_max, memory } => {
                let number = position as u64;
                let has = |block: &Loaded| block.first <= number && number < block.first + block.rows.len() as u64;
                let found = match blocks.iter().position(has) {
                    Some(found) => found,
                    None => {
                        if blocks.len() >= *blocks_max {
                            memory.free_bytes(blocks.remove(0).bytes);
                        }
                        let (first, rows) = tape.around(number).await?;
                        let bytes = rows.iter().map(Item::size_bytes).sum();
                        memory.add_bytes(bytes)?;
                        blocks.push(Loaded { first, rows, bytes });
                        blocks.len() - 1
                    }
                };
                // The one that was not used for longest goes first.
                blocks[found..].rotate_left(1);
                let block = blocks.last().ok_or_else(missing)?;
                block.rows.get((number - block.first) as usize).ok_or_else(missing)
            }
        }
    }
}
