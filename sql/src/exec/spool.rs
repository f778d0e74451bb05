//! Items that are kept until something else is done: in memory while they are few, on a tape when they are not.

use std::sync::Arc;

use super::{
    Run,
    memory::Reservation,
    operator::Batch,
    spill::{File, Item, Tape, TapeReader, TapeWriter},
};
use crate::{error::Result, types::Row};

pub(crate) struct Spool<T> {
    items: Vec<T>,
    memory: Reservation,
    /// All items, since there were too many.
    tape: Option<TapeWriter<T>>,
}

impl<T: Item> Spool<T> {
    pub fn new(memory: Reservation) -> Spool<T> {
        Spool { items: Vec::new(), memory, tape: None }
    }

    pub fn is_empty(&self) -> bool {
        self.items.is_empty() && self.tape.is_none()
    }

    pub async fn push(&mut self, item: T) -> Result<()> {
        if let Some(tape) = &mut self.tape {
            return tape.push(&item).await;
        }
        self.memory.add_bytes(item.size_bytes())?;
        self.items.push(item);
        if self.memory.is_excessive() {
            let file = File::create(&self.memory).await?;
            let tape = self.tape.insert(TapeWriter::new(&file, &self.memory));
            for item in std::mem::take(&mut self.items) {
                tape.push(&item).await?;
            }
            self.memory.clear();
        }
        Ok(())
    }

    /// The items, to be read once.
    pub async fn finish(self) -> Result<Spooled<T>> {
        Ok(match self.tape {
            None => Spooled::Memory(self.items.into_iter(), self.memory),
            Some(tape) => Spooled::Disk(tape.finish().await?.read(&self.memory)),
        })
    }

    /// The items, to be read by any number of readers.
    pub async fn share(self) -> Result<Arc<Shared<T>>> {
        Ok(Arc::new(match self.tape {
            None => Shared::Memory { items: self.items, _memory: self.memory },
            Some(tape) => Shared::Disk(tape.finish().await?, self.memory),
        }))
    }
}

/// What a spool had, for its one reader.
pub(crate) enum Spooled<T> {
    Memory(std::vec::IntoIter<T>, Reservation),
    Disk(TapeReader<T>),
}

impl<T: Item> Spooled<T> {
    pub async fn next(&mut self) -> Result<Option<T>> {
        match self {
            Spooled::Memory(items, memory) => {
                let item = items.next();
                memory.free_bytes(item.as_ref().map_or(0, Item::size_bytes));
                Ok(item)
            }
            Spooled::Disk(tape) => tape.next().await,
        }
    }

    pub fn is_empty(&self) -> bool {
        match self {
            Spooled::Memory(items, _) => items.len() == 0,
            Spooled::Disk(tape) => tape.left() == 0,
        }
    }
}

impl Spooled<Row> {
    /// The next rows.
    pub async fn batch(&mut self, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let mut output = run.output();
        while !output.is_full()
            && let Some(row) = self.next().await?
        {
            run.step().await?;
            output.push(row)?;
        }
        Ok(output.finish())
    }
}

/// What a spool had, for any number of readers.
pub(crate) enum Shared<T> {
    Memory { items: Vec<T>, _memory: Reservation },
    Disk(Arc<Tape<T>>, Reservation),
}
