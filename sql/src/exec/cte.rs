//! Common table expressions. The rows of one are kept in the state of the statement under its id, where those who read it find them.
//! A lazy one gets more rows when a reader has come to the end of those that are there.

use std::sync::{Arc, Mutex, PoisonError};

use async_trait::async_trait;

use super::{
    Run,
    memory::Reservation,
    mismatch,
    operator::{Batch, Input, Operator},
    recheck::Pins,
    spill::{File, Tape, TapeWriter},
};
use crate::{
    error::Result,
    plan::{Plan, Tree},
    types::{Row, Value, row_bytes},
};

/// Makes the rows of the definition known, before anything reads them.
#[derive(Default)]
pub(crate) struct Cte {
    /// Since the definition was evaluated: how it scans depends on what that has changed.
    input: Option<Box<Input>>,
}

#[async_trait]
impl Operator for Cte {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Cte { id, definition, is_lazy, input, .. } = plan else { return Err(mismatch()) };
        // Where a plan is run again for a row that has changed (`recheck`), nothing is written or locked once more.
        let is_done = || !run.state.pins.is_empty() && run.state.ctes.contains_key(id) && definition.acts();
        if self.input.is_none() && !is_done() {
            if let Plan::Change(change) = &**definition
                && input.reads(change.target().relation.id)
            {
                let memory = run.reservation();
                run.state.earlier.watch(change.target().relation.id, memory);
            }
            let mut store = Store::new(run.reservation());
            store.rest = Some(Producer {
                plan: Arc::clone(definition),
                operator: run.build(definition),
                outer: run.eval.outer.clone(),
                pins: run.state.pins.clone(),
            });
            while !is_lazy && store.rest.is_some() {
                store.produce(run).await?;
            }
            run.state.ctes.insert(*id, store.into());
        }
        self.input.get_or_insert_with(|| run.build(input)).batch(input, run).await
    }
}

#[derive(Default)]
pub(crate) struct CteScan {
    rows: Option<Rows>,
    /// The number of the next row.
    position: u64,
}

#[async_trait]
impl Operator for CteScan {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::CteScan { id, .. } = plan else { return Err(mismatch()) };
        let rows = match &mut self.rows {
            Some(rows) => rows,
            None => self.rows.insert(run.state.ctes.get(id).ok_or_else(mismatch)?.clone()),
        };
        let mut store = rows.replace(None).ok_or_else(mismatch)?;
        let batch = store.read(self.position, run).await;
        rows.replace(Some(store));
        let batch = batch?;
        self.position += batch.as_ref().map_or(0, |batch| batch.rows.len() as u64);
        Ok(batch)
    }
}

/// A store as its readers share it. They take turns: each has it to itself for one batch.
#[derive(Clone)]
pub(crate) struct Rows(Arc<Mutex<Option<Box<Store>>>>);

impl Rows {
    fn replace(&self, store: Option<Box<Store>>) -> Option<Box<Store>> {
        std::mem::replace(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner), store)
    }
}

impl From<Store> for Rows {
    fn from(store: Store) -> Rows {
        Rows(Arc::new(Mutex::new(Some(Box::new(store)))))
    }
}

/// Rows that can be read by their numbers while more are added: the latest in memory, those before them on tapes.
pub(super) struct Store {
    /// Each with the number of its first row.
    tapes: Vec<(u64, Arc<Tape<Row>>)>,
    file: Option<Arc<File>>,
    /// Rows on all tapes.
    spilled: u64,
    latest: Vec<Row>,
    memory: Reservation,
    /// What gives the rows that are not there yet.
    rest: Option<Producer>,
}

/// A definition that is under way, and what it sees of the statement whoever asks for its rows.
struct Producer {
    plan: Arc<Plan>,
    operator: Box<Input>,
    outer: Vec<Arc<[Value]>>,
    pins: Pins,
}

impl Producer {
    async fn batch(&mut self, run: &mut Run<'_>) -> Result<Option<Batch>> {
        self.swap_surroundings(run);
        let batch = self.operator.batch(&self.plan, run).await;
        self.swap_surroundings(run);
        batch
    }

    fn swap_surroundings(&mut self, run: &mut Run<'_>) {
        std::mem::swap(&mut self.outer, &mut run.eval.outer);
        std::mem::swap(&mut self.pins, &mut run.state.pins);
    }
}

impl Store {
    pub fn new(memory: Reservation) -> Store {
        Store { tapes: Vec::new(), file: None, spilled: 0, latest: Vec::new(), memory, rest: None }
    }

    /// Rows so far.
    pub fn count(&self) -> u64 {
        self.spilled + self.latest.len() as u64
    }

    pub async fn push(&mut self, row: Row) -> Result<()> {
        self.memory.add_bytes(row_bytes(&row))?;
        self.latest.push(row);
        if self.memory.is_excessive() { Box::pin(self.spill()).await } else { Ok(()) }
    }

    async fn spill(&mut self) -> Result<()> {
        let file = match &self.file {
            Some(file) => file,
            None => self.file.insert(File::create(&self.memory).await?),
        };
        let mut tape = TapeWriter::new(file, &self.memory);
        for row in std::mem::take(&mut self.latest) {
            tape.push(&row).await?;
        }
        let tape = tape.finish().await?;
        self.memory.clear();
        let first = self.spilled;
        self.spilled += tape.len();
        self.tapes.push((first, tape));
        Ok(())
    }

    /// Adds the next batch of the definition, or finds that there is none.
    async fn produce(&mut self, run: &mut Run<'_>) -> Result<()> {
        let Some(producer) = &mut self.rest else { return Ok(()) };
        let Some(Batch { rows, memory }) = producer.batch(run).await? else {
            self.rest = None;
            return Ok(());
        };
        drop(memory);
        for row in rows {
            run.step().await?;
            self.push(row).await?;
        }
        Ok(())
    }

    /// Copies of the rows from this number on, as many as are at hand; `None` at the end.
    async fn read(&mut self, position: u64, run: &mut Run<'_>) -> Result<Option<Batch>> {
        if position == self.count() {
            self.produce(run).await?;
        }
        if let Some(place) = position.checked_sub(self.spilled) {
            let mut output = run.output();
            for row in self.latest.iter().skip(place as usize) {
                run.step().await?;
                output.push(row.clone())?;
                if output.is_full() {
                    break;
                }
            }
            return Ok(output.finish());
        }
        let begun = self.tapes.partition_point(|(first, _)| *first <= position);
        let (first, tape) = self.tapes[..begun].last().ok_or_else(mismatch)?;
        let (before, mut rows) = tape.around(position - first).await?;
        rows.drain(..(position - first - before) as usize);
        run.charged(rows).map(Some)
    }
}
