//! A join on disk. Rows whose keys are equal are in the same part, so each part is a join of its own: its held rows come into memory,
//! the others stream past them. What is still too much (all rows of one key, or a join without keys) comes in pieces, and the
//! others stream past each of them.

use std::sync::Arc;

use super::{
    Run,
    join::Side,
    memory::Reservation,
    narrowing::Narrowing,
    parted::{Batches, Partitions},
    seen::Usage,
    spill::Tape,
};
use crate::{
    error::Result,
    plan,
    vector::{JoinTable, Keyed, Probing},
};

/// How often rows are parted. What is still too much then has few keys.
const LEVELS_MAX: u32 = 4;

pub(super) struct Parts {
    /// Held rows, rows that stream past them, and how often they have been parted.
    waiting: Vec<(Arc<Tape<Keyed>>, Arc<Tape<Keyed>>, u32)>,
    now: Option<Part>,
    memory: Reservation,
    usage: Usage,
}

/// The part that is looked at.
struct Part {
    held: Batches<Keyed>,
    streaming: Arc<Tape<Keyed>>,
    probes: Batches<Keyed>,
    /// By number of the streaming row: whether it has found a partner in an earlier piece.
    found: Vec<bool>,
    /// Of the first streaming row that is being paired.
    number: usize,
    /// For `found`.
    memory: Reservation,
}

impl Parts {
    /// `held`: what has been read of the held side already, and `narrowing` has seen.
    pub async fn new(
        join: &plan::Join,
        held: (Keyed, Reservation),
        (mut holding, mut streaming): (Side<'_>, Side<'_>),
        mut narrowing: Narrowing,
        run: &mut Run<'_>,
    ) -> Result<Parts> {
        let mut parts = Parts { waiting: Vec::new(), now: None, memory: run.reservation(), usage: Usage::default() };
        let mut parted = Partitions::new(0, &parts.memory).await?;
        parted.push(&held.0, run).await?;
        drop(held);
        while let Some(more) = holding.next(run).await? {
            narrowing.insert(&more.keys);
            parted.push(&more, run).await?;
        }
        narrowing.finish(join, &mut streaming);
        let mut others = Partitions::new(0, &parts.memory).await?;
        while let Some(more) = streaming.next(run).await? {
            others.push(&more, run).await?;
        }
        parts.add(parted, others).await?;
        Ok(parts)
    }

    async fn add(&mut self, held: Partitions<Keyed>, streaming: Partitions<Keyed>) -> Result<()> {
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

    /// Returns the held rows that are looked at next, and charges `memory` for their table; `None`: that was all.
    pub async fn next_held(
        &mut self,
        join: &plan::Join,
        memory: &mut Reservation,
        run: &mut Run<'_>,
    ) -> Result<Option<Keyed>> {
        loop {
            if let Some(part) = self.now.as_mut().filter(|part| !part.held.is_over()) {
                (part.probes, part.number) = (Batches::new(&part.streaming, &self.memory), 0);
                return part.piece(memory, run).await.map(Some);
            }
            self.now = None;
            let Some((held, streaming, level)) = self.waiting.pop() else { return Ok(None) };
            let [held, probes] = [&held, &streaming].map(|tape| Batches::new(tape, &self.memory));
            let mut part = Part { held, streaming, probes, found: Vec::new(), number: 0, memory: memory.another() };
            let first = part.piece(memory, run).await?;
            self.usage.add(memory.bytes());
            if part.held.is_over() || level >= LEVELS_MAX || join.keys.is_empty() {
                self.now = Some(part);
                return Ok(Some(first));
            }
            let mut parted = [Partitions::new(level, memory).await?, Partitions::new(level, memory).await?];
            parted[0].push(&first, run).await?;
            drop(first);
            memory.clear();
            for (parted, rest) in parted.iter_mut().zip([&mut part.held, &mut part.probes]) {
                while let Some(more) = rest.next().await? {
                    parted.push(&more, run).await?;
                }
            }
            let [held, streaming] = parted;
            self.add(held, streaming).await?;
        }
    }

    /// Returns the next rows that look for partners among the held ones.
    pub async fn next_probing(&mut self, table: &JoinTable) -> Result<Option<Probing>> {
        let Some(part) = &mut self.now else { return Ok(None) };
        let Some(probes) = part.probes.next().await? else { return Ok(None) };
        let numbers = part.number..part.number + probes.len();
        let mut probing = Probing::new(probes, table);
        probing.is_last = part.held.is_over();
        if !probing.is_last && part.found.len() < numbers.end {
            part.memory.resize(numbers.end)?;
            part.found.resize(numbers.end, false);
        }
        probing.found.iter_mut().zip(part.found.iter().skip(numbers.start)).for_each(|(now, before)| *now = *before);
        Ok(Some(probing))
    }

    /// Notes which of the rows that came last have found a partner by now.
    pub fn note(&mut self, probing: &Probing) {
        if let Some(part) = &mut self.now {
            part.found.iter_mut().skip(part.number).zip(&probing.found).for_each(|(known, now)| *known = *now);
            part.number += probing.found.len();
        }
    }

    pub fn usage(&self) -> Usage {
        self.usage
    }
}

impl Part {
    /// As many held rows as memory has room for.
    async fn piece(&mut self, memory: &mut Reservation, run: &mut Run<'_>) -> Result<Keyed> {
        let mut piece = Keyed::default();
        while !memory.is_excessive()
            && let Some(more) = self.held.next().await?
        {
            run.steps(more.len()).await?;
            piece.append(more);
            memory.resize(JoinTable::bytes_for(&piece))?;
        }
        Ok(piece)
    }
}
