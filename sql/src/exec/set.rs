//! DISTINCT and set operations.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use super::{
    Run,
    memory::Reservation,
    mismatch,
    operator::{Batch, Input, Operator},
    parted::{Batches, Divisible, Rounds},
    seen::Firsts,
    spill::Item,
};
use crate::{
    error::Result,
    plan::{Plan, SetOp},
    vector::{Chunk, KeySet, Keyed, NONE, positions_where},
};

pub(crate) struct Distinct {
    input: Box<Input>,
    firsts: Firsts,
    /// In place of `firsts` where the rows are sorted: the key of the last one.
    last: Chunk,
    is_exhausted: bool,
}

impl Distinct {
    pub fn new(input: Box<Input>, memory: Reservation) -> Distinct {
        Distinct { input, firsts: Firsts::new(memory), last: Chunk::default(), is_exhausted: false }
    }

    /// Returns the positions of the keys that differ from the one before them.
    fn changes(&mut self, keys: &Chunk) -> Vec<u32> {
        let before = std::mem::replace(&mut self.last, keys.slice(keys.len().saturating_sub(1)..keys.len()));
        positions_where(keys.len(), |at| match at {
            0 => before.is_empty() || !keys.equals(0, (&before, 0)),
            _ => !keys.equals(at, (keys, at - 1)),
        })
    }
}

#[async_trait]
impl Operator for Distinct {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let chunk = self.next_chunk(plan, run).await?;
        run.rows_of(chunk)
    }

    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        let Plan::Distinct { input, on, is_sorted } = plan else { return Err(mismatch()) };
        while !self.is_exhausted {
            let next = self.input.keyed(input, &Vec::from_iter(on.iter().flatten()), run).await?;
            self.is_exhausted = next.is_none();
            let Keyed { keys, rows } = next.unwrap_or_default();
            let first = match on {
                Some(_) if *is_sorted => rows.gather(&self.changes(&keys)),
                Some(_) => rows.gather(&self.firsts.pass(&keys, || rows.clone(), run).await?),
                None => self.firsts.pass_whole(rows, run).await?,
            };
            if !first.is_empty() {
                return Ok(Some(first));
            }
        }
        if *is_sorted {
            return Ok(None);
        }
        Ok(rest(&mut self.firsts, plan, run).await?.map(|rest| if on.is_some() { rest.rows } else { rest.keys }))
    }
}

/// Returns rows that had to wait until all others had come.
async fn rest(firsts: &mut Firsts, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Keyed>> {
    let rest = firsts.rest(run).await?;
    if rest.is_none() {
        run.tell(plan, "Batches", || firsts.usage().to_string());
    }
    Ok(rest)
}

/// UNION.
pub(crate) struct Union {
    inputs: [Box<Input>; 2],
    /// How many of them have ended.
    ended: usize,
    /// Without ALL.
    firsts: Firsts,
}

impl Union {
    pub fn new(left: Box<Input>, right: Box<Input>, memory: Reservation) -> Union {
        Union { inputs: [left, right], ended: 0, firsts: Firsts::new(memory) }
    }
}

#[async_trait]
impl Operator for Union {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::SetOperation { all: true, left, right, .. } = plan else {
            let chunk = self.next_chunk(plan, run).await?;
            return run.rows_of(chunk);
        };
        while let Some(input) = self.inputs.get_mut(self.ended) {
            match input.batch([left, right][self.ended], run).await? {
                Some(batch) => return Ok(Some(batch)),
                None => self.ended += 1,
            }
        }
        Ok(None)
    }

    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        let Plan::SetOperation { all, left, right, .. } = plan else { return Err(mismatch()) };
        while let Some(input) = self.inputs.get_mut(self.ended) {
            let Some(rows) = input.chunk([left, right][self.ended], run).await? else {
                self.ended += 1;
                continue;
            };
            let rows = if *all { rows } else { self.firsts.pass_whole(rows, run).await? };
            if !rows.is_empty() {
                return Ok(Some(rows));
            }
        }
        if *all { Ok(None) } else { Ok(rest(&mut self.firsts, plan, run).await?.map(|rest| rest.keys)) }
    }
}

/// INTERSECT and EXCEPT: the rows of the right side are counted, then those of the left one meet them. When there are too many to
/// count, those that are not known yet wait on disk, apart by hash, and are looked at in rounds.
pub(crate) struct Matching {
    /// The right one and the left one, and how many of them have ended.
    inputs: [Box<Input>; 2],
    ended: usize,
    known: KeySet,
    /// By the numbers of the known rows.
    counts: Vec<Count>,
    memory: Reservation,
    rounds: Rounds<Sided>,
    /// The round that is under way; `None`: the first one, over the inputs.
    round: Option<Batches<Sided>>,
    is_over: bool,
}

/// Rows of one side. Those of the right one come first, also on a tape.
#[derive(Serialize, Deserialize)]
struct Sided {
    rows: Chunk,
    is_left: bool,
}

impl Item for Sided {
    fn size_bytes(&self) -> usize {
        self.rows.size_bytes()
    }
}

impl Divisible for Sided {
    fn keys(&self) -> &Chunk {
        &self.rows
    }

    fn gather(&self, positions: &[u32]) -> Sided {
        Sided { rows: self.rows.gather(positions), is_left: self.is_left }
    }

    fn append(&mut self, other: Sided) -> Option<Sided> {
        if self.is_left != other.is_left {
            return Some(other);
        }
        self.rows.append(other.rows);
        None
    }
}

/// What is known of a row.
#[derive(Clone, Default)]
struct Count {
    /// How often it is on the right side; with ALL, without those that have met one of the left.
    right: u64,
    /// Whether it has been put out.
    is_out: bool,
}

impl Count {
    /// Returns true if a row of the left side comes out.
    fn meet(&mut self, (op, all): (SetOp, bool)) -> bool {
        let is_there = self.right > 0;
        if all {
            // Each row of the right side meets one of the left.
            self.right = self.right.saturating_sub(1);
        }
        is_there == (op == SetOp::Intersect) && (all || !std::mem::replace(&mut self.is_out, true))
    }
}

impl Matching {
    pub fn new(left: Box<Input>, mut right: Box<Input>, memory: Reservation) -> Matching {
        right.will_drain();
        let (known, counts, rounds) = (KeySet::default(), Vec::new(), Rounds::new());
        Matching { inputs: [right, left], ended: 0, known, counts, memory, rounds, round: None, is_over: false }
    }

    /// Returns the next rows of this round.
    async fn read(&mut self, plans: [&Plan; 2], run: &mut Run<'_>) -> Result<Option<Sided>> {
        while let Some(input) = self.inputs.get_mut(self.ended) {
            match input.chunk(plans[self.ended], run).await? {
                Some(rows) => return Ok(Some(Sided { rows, is_left: self.ended == 1 })),
                None => self.ended += 1,
            }
        }
        if let Some(round) = &mut self.round { round.next().await } else { Ok(None) }
    }

    /// Returns the rows that come out in this round.
    async fn meet(&mut self, sided: Sided, how: (SetOp, bool), run: &mut Run<'_>) -> Result<Chunk> {
        // Of the left side only EXCEPT needs to remember anything: what has come out.
        let remembers = !sided.is_left || how == (SetOp::Except, false);
        let is_full = self.known.len() > 0 && self.rounds.is_full(&self.memory);
        let must_wait = is_full && (remembers || self.rounds.has_postponed());
        let numbers =
            if remembers && !is_full { self.known.insert(&sided.rows).0 } else { self.known.find(&sided.rows) };
        self.counts.resize(self.known.len(), Count::default());
        self.memory.resize(self.known.size_bytes() + size_of_val(&self.counts[..]))?;
        run.steps(numbers.len()).await?;
        if must_wait {
            self.rounds.postpone(&sided.gather(&positions_where(numbers.len(), |at| numbers[at] == NONE)), run).await?;
        }
        let comes_out = |at: usize| match self.counts.get_mut(numbers[at] as usize) {
            Some(count) if sided.is_left => count.meet(how),
            Some(count) => {
                count.right += 1;
                false
            }
            None => !must_wait && Count::default().meet(how),
        };
        Ok(sided.rows.gather(&positions_where(numbers.len(), comes_out)))
    }
}

#[async_trait]
impl Operator for Matching {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let chunk = self.next_chunk(plan, run).await?;
        run.rows_of(chunk)
    }

    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        let Plan::SetOperation { op, all, left, right } = plan else { return Err(mismatch()) };
        while !self.is_over {
            if let Some(sided) = self.read([right, left], run).await? {
                let rows = self.meet(sided, (*op, *all), run).await?;
                if !rows.is_empty() {
                    return Ok(Some(rows));
                }
                continue;
            }
            self.rounds.end(self.memory.bytes()).await?;
            (self.known, self.counts) = Default::default();
            self.memory.clear();
            self.round = self.rounds.begin(&self.memory);
            self.is_over = self.round.is_none();
        }
        run.tell(plan, "Batches", || self.rounds.usage.to_string());
        Ok(None)
    }
}
