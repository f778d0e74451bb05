//! Sorting of any number of items: as many as `work_mem` allows are sorted in memory (`sorting`), the runs go to tapes and are merged.

use std::{cmp::Ordering, sync::Arc};

use super::{
    BATCH_ROWS,
    memory::Reservation,
    pace::Steps,
    sorting::sort_by,
    spill::{File, Item, Tape, TapeReader, TapeWriter},
};
use crate::error::Result;

pub(crate) struct Sorter<T> {
    items: Vec<T>,
    memory: Reservation,
    /// Only so many are wanted: the first ones.
    most: usize,
    runs: Vec<Arc<Tape<T>>>,
    /// Where the runs lie.
    file: Option<Arc<File>>,
}

/// How the items were sorted, as EXPLAIN ANALYZE tells it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Method {
    Memory { is_top: bool, bytes: usize },
    Disk { bytes: u64 },
}

impl<T: Item> Sorter<T> {
    pub fn new(most: usize, memory: Reservation) -> Sorter<T> {
        Sorter { items: Vec::new(), memory, most, runs: Vec::new(), file: None }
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
        let is_excessive = self.memory.is_excessive();
        // Keep a top-N within twice its size.
        if !is_excessive && self.items.len() <= self.most.max(BATCH_ROWS).saturating_mul(2) {
            return Ok(());
        }
        let before = self.memory.bytes();
        self.sort(compare, run).await?;
        // What is left of a top-N may be little.
        if is_excessive && self.memory.bytes() > before / 2 {
            self.write_run(run).await?;
        }
        Ok(())
    }

    async fn sort(
        &mut self,
        compare: &(impl Fn(&T, &T) -> Ordering + Send + Sync),
        run: &mut impl Steps,
    ) -> Result<()> {
        self.items = sort_by(std::mem::take(&mut self.items), self.memory.another(), run, compare).await?;
        if self.most < self.items.len() {
            self.memory.free_bytes(self.items.drain(self.most..).map(|item| item.size_bytes()).sum());
        }
        Ok(())
    }

    async fn write_run(&mut self, run: &mut impl Steps) -> Result<()> {
        let file = match &mut self.file {
            Some(file) => file,
            None => self.file.insert(File::create(&self.memory).await?),
        };
        let mut tape = TapeWriter::new(file, &self.memory);
        for item in std::mem::take(&mut self.items) {
            run.step().await?;
            tape.push(&item).await?;
        }
        self.memory.clear();
        self.runs.push(tape.finish().await?);
        Ok(())
    }

    pub async fn finish(
        mut self,
        compare: &(impl Fn(&T, &T) -> Ordering + Send + Sync),
        run: &mut impl Steps,
    ) -> Result<(Sorted<T>, Method)> {
        self.sort(compare, run).await?;
        if self.runs.is_empty() {
            let method = Method::Memory { is_top: self.most < usize::MAX, bytes: self.memory.bytes() };
            return Ok((Sorted::Memory(self.items.into_iter(), self.memory), method));
        }
        self.write_run(run).await?;
        let bytes = self.file.as_ref().map_or(0, |file| file.bytes());
        let at_once = self.memory.workspace().map_or(2, |workspace| workspace.tapes_at_once());
        while self.runs.len() > at_once {
            // All of a pass in one file: the one of the last pass goes.
            let file = File::create(&self.memory).await?;
            let mut longer = Vec::with_capacity(self.runs.len().div_ceil(at_once));
            for runs in self.runs.chunks(at_once) {
                let mut merge = Merge::new(runs, compare, &self.memory).await?;
                let mut tape = TapeWriter::new(&file, &self.memory);
                while let Some(item) = merge.next(compare).await? {
                    run.step().await?;
                    tape.push(&item).await?;
                }
                longer.push(tape.finish().await?);
            }
            (self.runs, self.file) = (longer, None);
        }
        let merge = Merge::new(&self.runs, compare, &self.memory).await?;
        Ok((Sorted::Disk(merge, self.most), Method::Disk { bytes }))
    }
}

/// Items in order.
pub(crate) enum Sorted<T> {
    Memory(std::vec::IntoIter<T>, Reservation),
    /// And how many of them are still wanted.
    Disk(Merge<T>, usize),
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
            Sorted::Disk(_, 0) => Ok(None),
            Sorted::Disk(merge, left) => {
                *left -= 1;
                merge.next(compare).await
            }
        }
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

    async fn next(&mut self, compare: &(impl Fn(&T, &T) -> Ordering + Send + Sync)) -> Result<Option<T>> {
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
