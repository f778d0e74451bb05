//! A join on disk. Rows whose keys are equal are in the same part, so each part is a join of its own: its held rows come into memory,
//! the others stream past them. What is still too much (all rows of one key, or a join without keys) comes in pieces, and the
//! others stream past each of them.

use std::sync::Arc;

use super::{
    Run,
    join::{held_key, probe_key},
    memory::Reservation,
    narrowing::Narrowing,
    operator::{Batch, Input},
    pairs::Key,
    seen::Usage,
    spill::{Partitions, Tape, TapeReader},
};
use crate::{
    error::Result,
    plan::{self, JoinKind, Plan},
    types::{Row, row_bytes},
};

/// How often rows are parted. What is still too much then has few keys.
const LEVELS_MAX: u32 = 4;

pub(super) struct Parts {
    /// Held rows, rows that stream past them, and how often they have been parted.
    waiting: Vec<(Arc<Tape<Row>>, Arc<Tape<Row>>, u32)>,
    now: Option<Part>,
    memory: Reservation,
    usage: Usage,
}

/// The part that is looked at.
struct Part {
    held: TapeReader<Row>,
    streaming: Arc<Tape<Row>>,
    probes: TapeReader<Row>,
    /// By number of the streaming row: whether it has found a partner. Empty where all held rows fit into memory.
    found: Vec<bool>,
    /// Of the next streaming row.
    number: usize,
    memory: Reservation,
}

impl Parts {
    /// `held`: what has been read of the held side already.
    pub async fn new(
        join: &plan::Join,
        held: Batch,
        holding: (&mut Box<Input>, &Plan),
        streaming: (&mut Box<Input>, &Plan),
        run: &mut Run<'_>,
    ) -> Result<Parts> {
        let memory = run.reservation();
        let mut parted = Partitions::new(0, &memory).await?;
        let mut narrowing = Narrowing::new(join, (streaming.0, streaming.1));
        let mut key_of = |row: &Row, run: &Run<'_>| {
            let key = held_key(join, row, run.eval)?;
            key.iter().for_each(|key| narrowing.insert(key));
            Result::Ok(key)
        };
        for row in held.rows {
            run.step().await?;
            put(&mut parted, key_of(&row, run)?, row).await?;
        }
        drop(held.memory);
        let mut parts = Parts { waiting: Vec::new(), now: None, memory, usage: Usage::default() };
        while let Some(row) = holding.0.row(holding.1, run).await? {
            put(&mut parted, key_of(&row, run)?, row).await?;
        }
        narrowing.finish(join, (streaming.0, streaming.1));
        let mut others = Partitions::new(0, &parts.memory).await?;
        while let Some(row) = streaming.0.row(streaming.1, run).await? {
            put(&mut others, probe_key(join, &row, run.eval)?, row).await?;
        }
        parts.add(parted, others).await?;
        Ok(parts)
    }

    async fn add(&mut self, held: Partitions<Row>, streaming: Partitions<Row>) -> Result<()> {
        let level = held.level + 1;
        let pairs = held.finish().await?.into_iter().zip(streaming.finish().await?);
        let pairs: Vec<_> = pairs.filter(|(held, streaming)| !held.is_empty() || !streaming.is_empty()).collect();
        self.usage.disk_bytes +=
            pairs.iter().map(|(held, streaming)| held.disk_bytes() + streaming.disk_bytes()).sum::<u64>();
        // Where they all have one key, parting them again would not help.
        let level = if pairs.len() == 1 { LEVELS_MAX } else { level };
        self.waiting.extend(pairs.into_iter().map(|(held, streaming)| (held, streaming, level)));
        Ok(())
    }

    /// The held rows that are looked at next; `None`: that was all.
    pub async fn next_held(&mut self, join: &plan::Join, run: &mut Run<'_>) -> Result<Option<Batch>> {
        loop {
            if let Some(part) = self.now.as_mut().filter(|part| part.held.left() > 0) {
                let held = part.piece(run).await?;
                part.begin_again();
                return Ok(Some(held));
            }
            let Some((held, streaming, level)) = self.waiting.pop() else {
                self.now = None;
                return Ok(None);
            };
            let (probes, memory) = (streaming.read(&self.memory), self.memory.another());
            let held = held.read(&self.memory);
            let mut part = Part { held, streaming, probes, found: Vec::new(), number: 0, memory };
            let first = part.piece(run).await?;
            self.usage.add(first.memory.bytes());
            if part.held.left() == 0 {
                self.now = Some(part);
                return Ok(Some(first));
            }
            if level < LEVELS_MAX && !join.keys.is_empty() {
                self.part_again(join, first, part, level, run).await?;
                continue;
            }
            let streaming = part.streaming.len() as usize;
            part.memory.add_bytes(streaming)?;
            part.found = vec![false; streaming];
            self.now = Some(part);
            return Ok(Some(first));
        }
    }

    async fn part_again(
        &mut self,
        join: &plan::Join,
        first: Batch,
        mut now: Part,
        level: u32,
        run: &mut Run<'_>,
    ) -> Result<()> {
        let mut held = Partitions::new(level, &self.memory).await?;
        for row in first.rows {
            run.step().await?;
            put(&mut held, held_key(join, &row, run.eval)?, row).await?;
        }
        drop(first.memory);
        while let Some(row) = now.held.next().await? {
            run.step().await?;
            put(&mut held, held_key(join, &row, run.eval)?, row).await?;
        }
        let mut streaming = Partitions::new(level, &self.memory).await?;
        while let Some(row) = now.probes.next().await? {
            run.step().await?;
            put(&mut streaming, probe_key(join, &row, run.eval)?, row).await?;
        }
        self.add(held, streaming).await
    }

    /// Whether no other held rows follow for those that stream now.
    pub fn is_last(&self) -> bool {
        self.now.as_ref().is_none_or(|part| part.held.left() == 0)
    }

    /// The next row that looks for partners, and whether it has found one before.
    pub async fn next_probe(&mut self, join: &plan::Join, run: &mut Run<'_>) -> Result<Option<(Row, bool)>> {
        let Some(part) = &mut self.now else { return Ok(None) };
        while let Some(row) = part.probes.next().await? {
            run.step().await?;
            let found = part.found.get(part.number).copied().unwrap_or(false);
            part.number += 1;
            // One partner tells all there is to know.
            if !(found && !join.holds_left && matches!(join.kind, JoinKind::Semi | JoinKind::Anti)) {
                return Ok(Some((row, found)));
            }
        }
        Ok(None)
    }

    /// Whether the row that came last has found a partner by now.
    pub fn note(&mut self, found: bool) {
        if let Some(part) = &mut self.now
            && let Some(known) = part.number.checked_sub(1).and_then(|number| part.found.get_mut(number))
        {
            *known = found;
        }
    }

    pub fn usage(&self) -> Usage {
        self.usage
    }
}

impl Part {
    /// As many held rows as memory has room for.
    async fn piece(&mut self, run: &mut Run<'_>) -> Result<Batch> {
        let mut piece = Batch { rows: Vec::new(), memory: self.memory.another() };
        while !piece.memory.is_excessive()
            && let Some(row) = self.held.next().await?
        {
            run.step().await?;
            piece.memory.add_bytes(row_bytes(&row))?;
            piece.rows.push(row);
        }
        Ok(piece)
    }

    /// The streaming rows come once more.
    fn begin_again(&mut self) {
        (self.probes, self.number) = (self.streaming.read(&self.memory), 0);
    }
}

/// Rows with a NULL in their key (`None`) have no partner; they are kept for the sake of outer joins.
async fn put(parted: &mut Partitions<Row>, key: Option<Key>, row: Row) -> Result<()> {
    let place = parted.place_of(&key);
    parted.push(place, &row).await
}
