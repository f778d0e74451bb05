//! DISTINCT and set operations.

use std::{collections::HashMap, sync::Arc};

use async_trait::async_trait;

use super::{
    Run,
    basic::eval_all,
    memory::Reservation,
    mismatch,
    operator::{Batch, Input, Operator},
    seen::{Firsts, Usage},
    spill::{Partitions, Tape, TapeReader},
};
use crate::{
    error::Result,
    plan::{Plan, SetOp},
    types::{Row, row_bytes},
};

pub(crate) struct Distinct {
    input: Box<Input>,
    firsts: Firsts,
    ended: bool,
}

impl Distinct {
    pub fn new(input: Box<Input>, memory: Reservation) -> Distinct {
        Distinct { input, firsts: Firsts::new(memory), ended: false }
    }
}

#[async_trait]
impl Operator for Distinct {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Distinct { input, on } = plan else { return Err(mismatch()) };
        let mut output = run.output();
        while !self.ended && self.input.may_fill(&output) {
            let Some(row) = self.input.row(input, run).await? else {
                self.ended = true;
                break;
            };
            let key = on.as_ref().map(|on| eval_all(on, &row, run.eval)).transpose()?;
            if let Some(row) = self.firsts.pass(key, row).await? {
                output.push(row)?;
            }
        }
        if self.ended {
            fill_with_rest(&mut self.firsts, &mut output, plan, run).await?;
        }
        Ok(output.finish())
    }
}

/// Puts out rows that had to wait until all others had come.
async fn fill_with_rest(
    firsts: &mut Firsts,
    output: &mut super::operator::Output,
    plan: &Plan,
    run: &mut Run<'_>,
) -> Result<()> {
    while !output.is_full() {
        match firsts.rest(run).await? {
            Some(row) => output.push(row)?,
            None => {
                run.tell(plan, "Batches", || firsts.usage().to_string());
                return Ok(());
            }
        }
    }
    Ok(())
}

/// UNION.
pub(crate) struct Union {
    left: Box<Input>,
    right: Box<Input>,
    left_done: bool,
    right_done: bool,
    /// Without ALL.
    firsts: Firsts,
}

impl Union {
    pub fn new(left: Box<Input>, right: Box<Input>, memory: Reservation) -> Union {
        Union { left, right, left_done: false, right_done: false, firsts: Firsts::new(memory) }
    }

    async fn all(&mut self, left: &Plan, right: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        if !self.left_done {
            if let Some(batch) = self.left.batch(left, run).await? {
                return Ok(Some(batch));
            }
            self.left_done = true;
        }
        self.right.batch(right, run).await
    }
}

#[async_trait]
impl Operator for Union {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::SetOperation { all, left, right, .. } = plan else { return Err(mismatch()) };
        if *all {
            return self.all(left, right, run).await;
        }
        let mut output = run.output();
        while !self.right_done {
            let (input, plan) = if self.left_done { (&mut self.right, right) } else { (&mut self.left, left) };
            if !input.may_fill(&output) {
                return Ok(output.finish());
            }
            match input.row(plan, run).await? {
                Some(row) => {
                    if let Some(row) = self.firsts.pass(None, row).await? {
                        output.push(row)?;
                    }
                }
                None => self.right_done = std::mem::replace(&mut self.left_done, true),
            }
        }
        fill_with_rest(&mut self.firsts, &mut output, plan, run).await?;
        Ok(output.finish())
    }
}

/// INTERSECT and EXCEPT: the rows of the right side are counted, then those of the left one meet them. When there are too many to
/// count, those that are not known yet wait on disk on both sides, apart by hash, and are looked at in rounds.
pub(crate) struct Matching {
    left: Box<Input>,
    right: Box<Input>,
    counts: HashMap<Row, Count>,
    memory: Reservation,
    /// The right side of this round has been counted.
    counted: bool,
    /// Since memory was full: of the right side and of the left one.
    waiting: Option<[Partitions<Row>; 2]>,
    rounds: Vec<([Arc<Tape<Row>>; 2], u32)>,
    /// The round that is under way; `None`: the first one, over the inputs.
    round: Option<[TapeReader<Row>; 2]>,
    level: u32,
    usage: Usage,
}

/// What is known of a row.
#[derive(Default)]
struct Count {
    /// How often it is on the right side; with ALL, without those that have met one of the left.
    right: u64,
    /// Whether it has been put out.
    is_out: bool,
}

impl Matching {
    pub fn new(left: Box<Input>, right: Box<Input>, memory: Reservation) -> Matching {
        let (counts, rounds) = (HashMap::new(), Vec::new());
        let (waiting, round, usage) = (None, None, Usage::default());
        Matching { left, right, counts, memory, counted: false, waiting, rounds, round, level: 0, usage }
    }

    async fn count(&mut self, right: &Plan, run: &mut Run<'_>) -> Result<()> {
        loop {
            run.step().await?;
            let row = match &mut self.round {
                Some([tape, _]) => tape.next().await?,
                None => self.right.row(right, run).await?,
            };
            let Some(row) = row else { return Ok(()) };
            match (self.counts.get_mut(&row), &mut self.waiting) {
                (Some(count), _) => count.right += 1,
                (None, Some([waiting, _])) => waiting.push(waiting.place_of(&row), &row).await?,
                (None, None) => self.remember(row, Count { right: 1, is_out: false }).await?,
            }
        }
    }

    async fn remember(&mut self, row: Row, count: Count) -> Result<()> {
        self.memory.add_bytes(row_bytes(&row) + size_of::<(Row, Count)>())?;
        self.counts.insert(row, count);
        if self.memory.is_excessive() && self.waiting.is_none() {
            let right = Partitions::new(self.level, &self.memory).await?;
            self.waiting = Some([right, Partitions::new(self.level, &self.memory).await?]);
        }
        Ok(())
    }

    /// Whether a row of the left side comes out. One that has to wait does not, in this round.
    async fn passes(&mut self, row: &Row, (op, all): (SetOp, bool)) -> Result<bool> {
        let Some(count) = self.counts.get_mut(row) else {
            if let Some([_, waiting]) = &mut self.waiting {
                waiting.push(waiting.place_of(row), row).await?;
                return Ok(false);
            }
            let comes_out = op == SetOp::Except;
            if comes_out && !all {
                self.remember(row.clone(), Count { right: 0, is_out: true }).await?;
            }
            return Ok(comes_out);
        };
        let is_there = count.right > 0;
        if all {
            // Each row of the right side meets one of the left.
            count.right = count.right.saturating_sub(1);
        }
        Ok(is_there == (op == SetOp::Intersect) && (all || !std::mem::replace(&mut count.is_out, true)))
    }

    /// False: there is none.
    async fn next_round(&mut self) -> Result<bool> {
        self.usage.add(self.memory.bytes());
        self.counts = HashMap::new();
        self.memory.clear();
        if let Some([right, left]) = self.waiting.take() {
            let level = right.level + 1;
            let pairs = right.finish().await?.into_iter().zip(left.finish().await?);
            // Without a left side nothing comes out.
            for (right, left) in pairs.filter(|(_, left)| !left.is_empty()) {
                self.usage.disk_bytes += right.disk_bytes() + left.disk_bytes();
                self.rounds.push(([right, left], level));
            }
        }
        let Some((sides, level)) = self.rounds.pop() else { return Ok(false) };
        self.round = Some(sides.map(|side| side.read(&self.memory)));
        (self.level, self.counted) = (level, false);
        Ok(true)
    }
}

#[async_trait]
impl Operator for Matching {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::SetOperation { op, all, left, right } = plan else { return Err(mismatch()) };
        let mut output = run.output();
        loop {
            if !self.counted {
                self.count(right, run).await?;
                self.counted = true;
            }
            loop {
                let row = match &mut self.round {
                    _ if output.is_full() => return Ok(output.finish()),
                    Some([_, tape]) => tape.next().await?,
                    None if self.left.may_fill(&output) => self.left.row(left, run).await?,
                    None => return Ok(output.finish()),
                };
                run.step().await?;
                let Some(row) = row else { break };
                if self.passes(&row, (*op, *all)).await? {
                    output.push(row)?;
                }
            }
            if !output.is_empty() {
                return Ok(output.finish());
            }
            if !self.next_round().await? {
                run.tell(plan, "Batches", || self.usage.to_string());
                return Ok(None);
            }
        }
    }
}
