//! Sorting of any number of items: as many as `work_mem` allows are sorted in memory (`sorting`), the runs go to tapes and are merged.

use std::{cmp::Ordering, sync::Arc};

use super::{
    memory::Reservation,
    pace::Steps,
    sorting::sort_by,
    spill::{File, Item, Tape, TapeReader, TapeWriter},
};
use crate::error::Result;

pub(crate) struct Sorter<T> {
    items: Vec<T>,
    memory: Reservation,
    runs: Runs<T>,
}

impl<T: Item> Sorter<T> {
    pub fn new(memory: Reservation) -> Sorter<T> {
        Sorter { items: Vec::new(), runs: Runs::new(memory.another()), memory }
    }

    /// Items that compare equal come out in the order in which they were pushed.
    pub async fn push(
        &mut self,
        item: T,
        compare: &(impl Fn(&T, &T) -> Ordering + Send + Sync),
        run: &mut impl Steps,
    ) -> Result<()> {
        self.memory.add_bytes(item.size_bytes())?;
        self.items.push(item);
        if self.memory.is_excessive() {
            let items = sort_by(std::mem::take(&mut self.items), self.memory.another(), run, compare).await?;
            self.runs.write(items.into_iter(), run).await?;
            self.memory.clear();
        }
        Ok(())
    }

    pub async fn finish(
        mut self,
        compare: &(impl Fn(&T, &T) -> Ordering + Send + Sync),
        run: &mut impl Steps,
    ) -> Result<Sorted<T>> {
        let items = sort_by(self.items, self.memory.another(), run, compare).await?.into_iter();
        if self.runs.is_empty() {
            return Ok(Sorted::Memory(items, self.memory));
        }
        self.runs.write(items, run).await?;
        drop(self.memory);
        self.runs.merge(compare, run).await.map(Sorted::Disk)
    }
}

/// Items in order.
pub(crate) enum Sorted<T> {
    Memory(std::vec::IntoIter<T>, Reservation),
    Disk(Merge<T>),
}

impl<T: Item> Sorted<T> {
    pub async fn next(
        &mut self,
        compare: &(impl Fn(&T, &T) -> Ordering + Send + Sync),
        run: &mut impl Steps,
    ) -> Result<Option<T>> {
        run.step().await?;
        match self {
            Sorted::Memory(items, memory) => {
                let item = items.next();
                memory.free_bytes(item.as_ref().map_or(0, Item::size_bytes));
                Ok(item)
            }
            Sorted::Disk(merge) => merge.next(compare).await,
        }
    }
}

/// Sorted tapes in one file.
pub(super) struct Runs<T> {
    tapes: Vec<Arc<Tape<T>>>,
    file: Option<Arc<File>>,
    memory: Reservation,
}

impl<T: Item> Runs<T> {
    pub fn new(memory: Reservation) -> Runs<T> {
        Runs { tapes: Vec::new(), file: None, memory }
    }

    pub fn is_empty(&self) -> bool {
        self.tapes.is_empty()
    }

    pub fn disk_bytes(&self) -> u64 {
        self.file.as_ref().map_or(0, |file| file.bytes())
    }

    /// Adds a run of items that are in order.
    pub async fn write(&mut self, items: impl Iterator<Item = T> + Send, run: &mut impl Steps) -> Result<()> {
        let file = match &mut self.file {
            Some(file) => file,
            None => self.file.insert(File::create(&self.memory).await?),
        };
        let mut tape = TapeWriter::new(file, &self.memory);
        for item in items {
            run.step().await?;
            tape.push(&item).await?;
        }
        self.tapes.push(tape.finish().await?);
        Ok(())
    }

    /// Of equal items those of earlier runs come first.
    pub async fn merge(
        mut self,
        compare: &(impl Fn(&T, &T) -> Ordering + Send + Sync),
        run: &mut impl Steps,
    ) -> Result<Merge<T>> {
        let at_once = self.memory.workspace().map_or(2, |workspace| workspace.tapes_at_once());
        while self.tapes.len() > at_once {
            // All of a pass in one file: the one of the last pass goes.
            let file = File::create(&self.memory).await?;
            let mut longer = Vec::with_capacity(self.tapes.len().div_ceil(at_once));
            for runs in self.tapes.chunks(at_once) {
                let mut merge = Merge::new(runs, compare, &self.memory).await?;
                let mut tape = TapeWriter::new(&file, &self.memory);
                while let Some(item) = merge.next(compare).await? {
                    run.step().await?;
                    tape.push(&item).await?;
                }
                longer.push(tape.finish().await?);
            }
            (self.tapes, self.file) = (longer, None);
        }
        Merge::new(&self.tapes, compare, &self.memory).await
    }
}

/// Sorted tapes that are read side by side.
pub(crate) struct Merge<T> {
    tapes: Vec<TapeReader<T>>,
    /// The next item of each tape with its number, as a heap: the least one first.
    heads: Vec<(T, usize)>,
}

impl<T: Item> Merge<T> {
    async fn new(
        runs: &[Arc<Tape<T>>],
        compare: &(impl Fn(&T, &T) -> Ordering + Send + Sync),
        memory: &Reservation,
    ) -> Result<Merge<T>> {
        let mut merge = Merge { tapes: runs.iter().map(|run| run.read(memory)).collect(), heads: Vec::new() };
        for (number, tape) in merge.tapes.iter_mut().enumerate() {
            merge.heads.extend(tape.next().await?.map(|item| (item, number)));
        }
        for position in (0..merge.heads.len() / 2).rev() {
            merge.sift(position, compare);
        }
        Ok(merge)
    }

    pub(super) async fn next(&mut self, compare: &(impl Fn(&T, &T) -> Ordering + Send + Sync)) -> Result<Option<T>> {
        let Some(number) = self.heads.first().map(|(_, number)| *number) else { return Ok(None) };
        let least = match self.tapes[number].next().await? {
            Some(item) => std::mem::replace(&mut self.heads[0], (item, number)),
            None => self.heads.swap_remove(0),
        };
        self.sift(0, compare);
        Ok(Some(least.0))
    }

    /// Moves the head at this position down to where it belongs.
    fn sift(&mut self, mut position: usize, compare: &impl Fn(&T, &T) -> Ordering) {
        // Of equal items those of earlier runs come first.
        let comes_first = |a: &(T, usize), b: &(T, usize)| compare(&a.0, &b.0).then(a.1.cmp(&b.1)).is_lt();
        loop {
            let mut first = position;
            for child in [2 * position + 1, 2 * position + 2] {
                if child < self.heads.len() && comes_first(&self.heads[child], &self.heads[first]) {
                    first = child;
                }
            }
            if first == position {
                return;
            }
            self.heads.swap(first, position);
            position = first;
        }
    }
}
