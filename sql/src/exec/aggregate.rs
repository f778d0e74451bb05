//! Hash aggregation. Groups come out in the order in which they were first met.
//!
//! Where the input is a scan of a table that the transaction has not written to, with or without filters, projections and small joins,
//! the range leaders aggregate their part and only the partial states travel (`piped`). That ends if it turns out to save little.
//!
//! When there are too many groups for memory, those that are known go on, and what belongs to others waits on disk, apart by hash, for a
//! round of its own. Where the rows come in the order of their groups, no round needs that: it ends before a new group when it has a
//! batch of them.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use super::{
    BATCH_BYTES, BATCH_ROWS, Run,
    arguments::Arguments,
    memory::Reservation,
    mismatch,
    narrowing::{Source, slot_of},
    operator::{Batch, Input, Operator},
    parted::{Divisible, Rounds},
    piped::Pipe,
    spill::Item,
};
use crate::{
    error::Result,
    plan::{AggregateCall, Plan},
    pushdown::{Aggregation, Piped},
    vector::{Chunk, GroupTable, Keyed, NONE, Partials, Vector, positions, positions_where},
};

/// The leaders go on aggregating while a group stands for so many rows: its states cost about that much more than a row. They are
/// judged once they have seen so many.
const ROWS_PER_GROUP_MIN: u64 = 8;
const JUDGED_ROWS: u64 = 4 * BATCH_ROWS as u64;
/// See [`Aggregate::stride`], which grows by this factor at most.
const FIRST_STRIDE: usize = 16;
/// Groups of the first batch, where they come in order and few may be wanted.
const FIRST_GROUPS: usize = 16;

pub(crate) struct Aggregate {
    input: Box<Input>,
    /// In place of the input, for as long as the leaders aggregate.
    partial: Option<Partial>,
    /// Whether the rows of each group come together.
    is_sorted: bool,
    /// Then so many groups end a round: few at first where few may be wanted.
    batch_groups: usize,
    /// What has been read and not fed yet, the next of it last.
    unfed: Vec<Food>,
    /// Rows that are fed at a time. It follows what they add to the table, so that large states do not go far beyond a limit.
    stride: usize,
    /// The round that is under way, since the first call.
    groups: Option<Groups>,
    rounds: Rounds<Food>,
}

struct Partial {
    pipe: Pipe,
    /// What the leaders have been fed so far, and what they have made of it.
    rows: u64,
    groups: u64,
    /// Of their last answer, and the next of them.
    partials: Option<(Partials, usize)>,
}

/// The groups of one round.
struct Groups {
    table: GroupTable,
    /// What comes to the states late: DISTINCT, ORDER BY.
    arguments: Arguments,
    /// The groups that have left.
    done: usize,
    memory: Reservation,
}

#[derive(Serialize, Deserialize)]
enum Food {
    Rows(Keyed),
    /// Of rows that were aggregated elsewhere.
    States(Partials),
}

impl Item for Food {
    fn size_bytes(&self) -> usize {
        match self {
            Food::Rows(rows) => rows.size_bytes(),
            Food::States(partials) => partials.size_bytes(),
        }
    }
}

impl Divisible for Food {
    fn keys(&self) -> &Chunk {
        match self {
            Food::Rows(Keyed { keys, .. }) | Food::States(Partials { keys, .. }) => keys,
        }
    }

    fn gather(&self, positions: &[u32]) -> Food {
        match self {
            Food::Rows(rows) => Food::Rows(rows.gather(positions)),
            Food::States(partials) => Food::States(partials.gather(positions)),
        }
    }

    fn append(&mut self, other: Food) -> Option<Food> {
        match (self, other) {
            (Food::Rows(rows), Food::Rows(more)) => Divisible::append(rows, more).map(Food::Rows),
            (_, other) => Some(other),
        }
    }
}

impl Aggregate {
    pub fn new(plan: &Plan, mut input: Box<Input>) -> Aggregate {
        let is_sorted = plan.is_sorted_aggregate();
        if !is_sorted {
            input.will_drain();
        }
        let is_paged = |input: &Plan| matches!(input, Plan::Scan(scan) if scan.first_rows.is_some());
        let wants_few = matches!(plan, Plan::Aggregate { input, .. } if is_paged(input));
        Aggregate {
            batch_groups: if wants_few { FIRST_GROUPS } else { BATCH_ROWS },
            input,
            partial: None,
            is_sorted,
            unfed: Vec::new(),
            stride: FIRST_STRIDE,
            groups: None,
            rounds: Rounds::new(),
        }
    }

    /// Lets the leaders aggregate, if they can.
    async fn start(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<()> {
        let Plan::Aggregate { input, groups, aggregates } = plan else { return Err(mismatch()) };
        if let Some(aggregation) =
            (Aggregation { group_by: groups.clone(), calls: aggregates.clone() }).frozen(run.eval)
            && let Some(route) = self.input.route(input, run).await?
        {
            self.partial =
                Some(Partial { pipe: route.take(Some(aggregation), run)?, rows: 0, groups: 0, partials: None });
        }
        Ok(())
    }

    async fn next_food(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Food>> {
        let Plan::Aggregate { input, groups, aggregates } = plan else { return Err(mismatch()) };
        while let Some(partial) = &mut self.partial {
            if let Some(states) = partial.next_batch() {
                return Ok(Some(Food::States(states)));
            }
            let saves_little = partial.rows >= JUDGED_ROWS && partial.rows < partial.groups * ROWS_PER_GROUP_MIN;
            if saves_little && partial.pipe.leave() {
                self.partial = None;
                continue;
            }
            let wants_all = !self.is_sorted || !run.state.is_limited;
            let Some(Piped { counts, partials, .. }) = partial.pipe.next(wants_all, run).await? else {
                return Ok(None);
            };
            let partials = partials.filter(|own| own.states.iter().all(|states| states.len() == own.keys.len()));
            let partials = partials.ok_or_else(mismatch)?;
            partial.rows += counts.last().unwrap_or(&0);
            partial.groups += partials.keys.len() as u64;
            partial.partials = Some((partials, 0));
            run.tell(plan, "Range Leaders", || format!("made {} groups of {} rows", partial.groups, partial.rows));
        }
        let Some(Keyed { keys, rows }) = self.input.keyed(input, &Vec::from_iter(groups), run).await? else {
            return Ok(None);
        };
        let read: Vec<usize> = aggregates.iter().flat_map(AggregateCall::columns).collect();
        Ok(Some(Food::Rows(Keyed { keys, rows: rows.only(&read) })))
    }

    /// Takes in what has waited for a round of its own, or else the input: all of it, or a batch of groups where it is sorted.
    async fn next_round(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Groups>> {
        let Plan::Aggregate { groups: keys, aggregates, .. } = plan else { return Err(mismatch()) };
        let is_first = self.groups.is_none();
        let mut tape = self.rounds.begin(&run.reservation());
        if !is_first && tape.is_none() && self.unfed.is_empty() {
            return Ok(None);
        }
        let (table, memory) = (GroupTable::new(aggregates)?, run.reservation());
        let mut groups = Groups { table, arguments: Arguments::new(&memory), done: 0, memory };
        if keys.is_empty() {
            // There is a row even of nothing.
            groups.table.insert(&Chunk::nulls(1, 0));
        }
        let mut is_over = false;
        while !is_over {
            let next = match (self.unfed.pop(), &mut tape) {
                (Some(food), _) => Some(food),
                (None, Some(tape)) => tape.next().await?,
                (None, None) => self.next_food(plan, run).await?,
            };
            let Some(mut food) = next else { break };
            if keys.is_empty() {
                groups.feed(food, aggregates, run).await?;
                continue;
            }
            // Sorted groups must not go to disk, should others make memory scarce just now: the plan may rely on their order.
            let is_batch = self.is_sorted && groups.table.keys().len() >= self.batch_groups;
            if !groups.is_empty() && (is_batch || self.rounds.is_full(&groups.memory)) {
                let known = groups.table.keys().find(food.keys());
                let new = food.gather(&positions_where(known.len(), |at| known[at] == NONE));
                food = food.gather(&positions_where(known.len(), |at| known[at] != NONE));
                is_over = self.is_sorted && !new.keys().is_empty();
                match is_over {
                    true => self.unfed.push(new),
                    false => self.rounds.postpone(&new, run).await?,
                }
                groups.feed(food, aggregates, run).await?;
            } else {
                self.feed_stride(food, &mut groups, aggregates, run).await?;
            }
        }
        self.batch_groups = (2 * self.batch_groups).min(BATCH_ROWS);
        groups.arguments.sort(&mut groups.table, aggregates, &mut groups.memory, run).await?;
        self.rounds.end(groups.memory.bytes()).await?;
        Ok(Some(groups))
    }

    /// Feeds the first rows, and keeps the others for later.
    async fn feed_stride(
        &mut self,
        mut food: Food,
        groups: &mut Groups,
        calls: &[AggregateCall],
        run: &mut Run<'_>,
    ) -> Result<()> {
        let len = food.keys().len();
        if len > self.stride {
            self.unfed.push(food.gather(&positions(self.stride..len)));
            food = food.gather(&positions(0..self.stride));
        }
        let (rows, before) = (food.keys().len(), groups.memory.bytes());
        groups.feed(food, calls, run).await?;
        let row_bytes = groups.memory.bytes().saturating_sub(before) / rows.max(1);
        self.stride =
            (groups.memory.batch_bytes() / row_bytes.max(1)).clamp(1, FIRST_STRIDE.saturating_mul(self.stride));
        Ok(())
    }
}

impl Partial {
    /// Returns the next groups of the last answer.
    fn next_batch(&mut self) -> Option<Partials> {
        let (partials, next) = self.partials.take().filter(|(partials, next)| *next < partials.keys.len())?;
        let end = partials.keys.len().min(next + BATCH_ROWS);
        if end - next == partials.keys.len() {
            return Some(partials);
        }
        let batch = partials.gather(&positions(next..end));
        self.partials = Some((partials, end));
        Some(batch)
    }
}

impl Groups {
    fn is_empty(&self) -> bool {
        self.table.keys().len() == 0
    }

    async fn feed(&mut self, food: Food, calls: &[AggregateCall], run: &mut Run<'_>) -> Result<()> {
        let groups = self.table.insert(food.keys());
        self.memory.resize(self.table.size_bytes())?;
        run.steps(groups.len()).await?;
        let rows = match food {
            Food::Rows(Keyed { rows, .. }) => rows,
            Food::States(partials) => {
                self.table.merge(&groups, partials.states)?;
                return self.memory.resize(self.table.size_bytes());
            }
        };
        let (table, memory) = (&mut self.table, &mut self.memory);
        for (number, call) in calls.iter().enumerate() {
            match call.distinct || !call.order_by.is_empty() {
                true => self.arguments.take((number, calls), (&groups, &rows), (table, memory), run).await?,
                false => table.update((number, call), (&groups, &rows), |bytes| memory.resize(bytes), run).await?,
            }
        }
        Ok(())
    }

    /// Returns the next groups, complete.
    async fn finish(&mut self, calls: &[AggregateCall], run: &mut Run<'_>) -> Result<Option<Chunk>> {
        let keys = self.table.keys().keys().clone();
        let batch = keys.batch_of(self.done as u32..keys.len() as u32);
        let (mut values, mut len, mut bytes) = (vec![Vector::default(); calls.len()], 0, 0);
        while len < batch.len() && bytes < BATCH_BYTES {
            run.step().await?;
            self.arguments.feed(self.done, &mut self.table, calls, &mut self.memory, run).await?;
            for (call, values) in values.iter_mut().enumerate() {
                let value = self.table.finish((call, self.done))?;
                bytes += value.size_bytes();
                values.push(value);
            }
            (len, self.done) = (len + 1, self.done + 1);
        }
        let finished = (len > 0).then(|| keys.gather(&batch[..len]).beside(Chunk::new(len, values)));
        if self.done == keys.len() {
            (self.table, self.done) = (GroupTable::new(&[])?, 0);
        }
        self.memory.resize(self.table.size_bytes())?;
        Ok(finished)
    }
}

#[async_trait]
impl Operator for Aggregate {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let chunk = self.next_chunk(plan, run).await?;
        run.rows_of(chunk)
    }

    async fn next_chunk(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Chunk>> {
        let Plan::Aggregate { groups: keys, aggregates, .. } = plan else { return Err(mismatch()) };
        loop {
            match &mut self.groups {
                None => self.start(plan, run).await?,
                Some(groups) => {
                    if let Some(finished) = groups.finish(aggregates, run).await? {
                        return Ok(Some(finished));
                    }
                }
            }
            let Some(groups) = self.next_round(plan, run).await? else { break };
            self.groups = Some(groups);
        }
        if !keys.is_empty() && !self.is_sorted {
            run.tell(plan, "Batches", || self.rounds.usage.to_string());
        }
        Ok(None)
    }

    /// A filter on a key leaves whole groups out.
    fn source(&mut self, plan: &Plan, slot: usize) -> Option<Source<'_>> {
        let (Plan::Aggregate { input, groups, .. }, None) = (plan, &self.groups) else { return None };
        self.input.source(input, slot_of(groups.get(slot)?)?)
    }
}
