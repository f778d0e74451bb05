//! Hash aggregation. Groups come out in the order in which they were first met.
//!
//! Where the input is a scan of a table that the transaction has not written to, the range leaders aggregate their part and
//! only the partial states travel (see [`super::scan::Partial`]).
//!
//! When there are too many groups for memory, those that are known go on, and what belongs to others waits on disk, apart by hash, for a
//! round of its own. Where the rows come in the order of their groups, no round needs that: it ends before a new group when it has a
//! batch of them.

use std::sync::Arc;

use async_trait::async_trait;
use foldhash::{HashMap, HashMapExt};
use serde::{Deserialize, Serialize};

use super::{
    BATCH_ROWS, Run,
    arguments::Arguments,
    basic::eval_all,
    memory::Reservation,
    mismatch,
    narrowing::{Source, slot_of},
    operator::{Batch, Input, Operator},
    scan::Partial,
    seen::Usage,
    spill::{Item, Partitions, Tape, TapeReader},
};
use crate::{
    error::Result,
    expr::{
        EvalContext,
        aggregate::{Kind, State},
    },
    plan::{AggregateCall, Plan, figures::NodeKey},
    pushdown,
    types::{Row, Value, registry, row_bytes},
};

pub(crate) struct Aggregate {
    input: Box<Input>,
    /// In place of the input, where the leaders aggregate; and the rest of its page.
    partial: Option<(Partial, std::vec::IntoIter<pushdown::Group>)>,
    /// Whether the rows of each group come together.
    is_sorted: bool,
    /// What has ended the round by beginning a new group.
    ahead: Option<Waiting>,
    /// The round that is under way; its groups are complete when there is an `output`.
    groups: Groups,
    /// Complete groups that have not left yet.
    output: Option<std::vec::IntoIter<Group>>,
    rounds: Vec<(Arc<Tape<Waiting>>, u32)>,
    usage: Usage,
}

/// What is known so far.
struct Groups {
    /// Where each key's slots lie.
    positions: HashMap<Vec<Value>, usize>,
    slots: Vec<Vec<Slot>>,
    /// What comes to the slots late: DISTINCT, ORDER BY.
    arguments: Arguments,
    /// Since memory was full: what belongs to groups that are not known yet.
    waiting: Option<Partitions<Waiting>>,
    level: u32,
    /// Of keys, slots and all that the slots keep.
    memory: Reservation,
}

struct Group {
    key: Vec<Value>,
    slots: Vec<Slot>,
    /// The number of its first slot among all of the round.
    first: u64,
}

/// The key of a group, and what it is to be fed.
type Waiting = (Row, Food);

#[derive(Serialize, Deserialize)]
enum Food {
    Row(Row),
    /// Of rows that were aggregated elsewhere.
    States(Vec<State>),
}

impl Item for Food {
    fn size_bytes(&self) -> usize {
        match self {
            Food::Row(row) => row_bytes(row),
            Food::States(states) => states.iter().map(|state| size_of::<State>() + state.value_bytes()).sum(),
        }
    }
}

/// One aggregate of one group.
pub(super) struct Slot {
    state: State,
    /// What the state takes besides itself.
    state_bytes: usize,
    growth: Growth,
}

/// How the size of a state follows from what it is fed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Growth {
    Fixed,
    /// It keeps one value, which may be of any length.
    OneValue,
    /// It keeps every value.
    AllValues,
}

impl Aggregate {
    pub fn new(input: Box<Input>, memory: Reservation) -> Aggregate {
        let groups = Groups::new(0, memory);
        let (rounds, usage) = (Vec::new(), Usage::default());
        Aggregate { input, partial: None, is_sorted: false, ahead: None, groups, output: None, rounds, usage }
    }

    fn start(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<()> {
        let Plan::Aggregate { input, groups, aggregates } = plan else { return Err(mismatch()) };
        if groups.is_empty() {
            // There is a row even of nothing.
            self.groups.add(Vec::new(), aggregates)?;
        }
        self.is_sorted = plan.is_sorted_aggregate();
        let key_filters = (0..groups.len()).find_map(|slot| Some(self.source(plan, slot)?.filters()));
        let partial = Partial::new(input, (groups, aggregates), key_filters.unwrap_or_default(), run)?;
        self.partial = partial.map(|partial| (partial, Vec::new().into_iter()));
        if self.partial.is_some() {
            let stage = run.enter(NodeKey::from(&**input));
            run.leave(stage, 0, true);
        }
        Ok(())
    }

    /// Takes in the input: all of it, or a batch of groups where it is sorted.
    async fn aggregate(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<()> {
        let Plan::Aggregate { input, groups, aggregates } = plan else { return Err(mismatch()) };
        loop {
            let (key, food) = match (self.ahead.take(), &mut self.partial) {
                (Some(ahead), _) => ahead,
                (None, Some((partial, page))) => match next_partial(partial, page, input, run).await? {
                    Some((key, states)) => (key, Food::States(states)),
                    None => return Ok(()),
                },
                (None, None) => match self.input.row(input, run).await? {
                    Some(row) => (eval_all(groups, &row, run.eval)?, Food::Row(row)),
                    None => return Ok(()),
                },
            };
            if self.is_sorted && !self.groups.positions.contains_key(&key) {
                if self.groups.is_batch() {
                    self.ahead = Some((key, food));
                    return Ok(());
                }
                // It must not go to disk, should others make memory scarce just now: the plan may rely on the order of the groups.
                self.groups.add(key.clone(), aggregates)?;
            }
            self.groups.feed(key, food, aggregates, run).await?;
        }
    }

    /// Takes in what has waited for a round of its own, or more of a sorted input; false when that was all.
    async fn next_round(&mut self, plan: &Plan, aggregates: &[AggregateCall], run: &mut Run<'_>) -> Result<bool> {
        let Some((tape, level)) = self.rounds.pop() else {
            if self.ahead.is_none() {
                return Ok(false);
            }
            self.groups = Groups::new(0, self.groups.memory.another());
            return self.aggregate(plan, run).await.map(|()| true);
        };
        let mut tape: TapeReader<Waiting> = tape.read(&self.groups.memory);
        self.groups = Groups::new(level, self.groups.memory.another());
        while let Some((key, food)) = tape.next().await? {
            run.step().await?;
            self.groups.feed(key, food, aggregates, run).await?;
        }
        Ok(true)
    }

    /// Nothing more comes to these groups.
    async fn complete(&mut self, aggregates: &[AggregateCall], run: &mut Run<'_>) -> Result<()> {
        let groups = &mut self.groups;
        groups.arguments.sort(&mut groups.slots, aggregates, &mut groups.memory, run).await?;
        self.usage.add(groups.memory.bytes());
        if let Some(waiting) = groups.waiting.take() {
            let level = waiting.level + 1;
            for tape in waiting.finish().await?.into_iter().filter(|tape| !tape.is_empty()) {
                self.usage.disk_bytes += tape.disk_bytes();
                self.rounds.push((tape, level));
            }
        }
        let slots = std::mem::take(&mut groups.slots).into_iter().zip((0..).step_by(aggregates.len().max(1)));
        let mut complete: Vec<Group> = slots.map(|(slots, first)| Group { key: Vec::new(), slots, first }).collect();
        for (key, position) in std::mem::take(&mut groups.positions) {
            run.step().await?;
            complete[position].key = key;
        }
        self.output = Some(complete.into_iter());
        Ok(())
    }
}

/// Returns the next of the groups that the range leaders have aggregated. That counts as work of the `scan`.
async fn next_partial(
    partial: &mut Partial,
    page: &mut std::vec::IntoIter<pushdown::Group>,
    scan: &Plan,
    run: &mut Run<'_>,
) -> Result<Option<pushdown::Group>> {
    run.step().await?;
    while page.len() == 0 {
        let stage = run.enter(NodeKey::from(scan));
        let next = partial.next(run).await;
        run.leave(stage, next.as_ref().ok().and_then(Option::as_ref).map_or(0, |next| next.len() as u64), false);
        let Some(next) = next? else { break };
        *page = next.into_iter();
    }
    Ok(page.next())
}

impl Groups {
    fn new(level: u32, memory: Reservation) -> Groups {
        let arguments = Arguments::new(&memory);
        Groups { positions: HashMap::new(), slots: Vec::new(), arguments, waiting: None, level, memory }
    }

    /// Whether there are enough groups to pass them on.
    fn is_batch(&self) -> bool {
        self.slots.len() >= BATCH_ROWS || !self.slots.is_empty() && self.memory.is_excessive()
    }

    /// Adds a group; its position.
    fn add(&mut self, key: Vec<Value>, aggregates: &[AggregateCall]) -> Result<usize> {
        self.memory.add_bytes(group_bytes(&key, aggregates.len()))?;
        self.slots.push(aggregates.iter().map(Slot::new).collect::<Result<_>>()?);
        self.positions.insert(key, self.slots.len() - 1);
        Ok(self.slots.len() - 1)
    }

    async fn feed(&mut self, key: Row, food: Food, aggregates: &[AggregateCall], run: &mut Run<'_>) -> Result<()> {
        let position = match self.positions.get(&key) {
            Some(position) => *position,
            None if self.waiting.is_none() && (self.slots.is_empty() || !self.memory.is_excessive()) => {
                self.add(key, aggregates)?
            }
            None => {
                let waiting = match &mut self.waiting {
                    Some(waiting) => waiting,
                    None => self.waiting.insert(Partitions::new(self.level, &self.memory).await?),
                };
                let place = waiting.place_of(&key);
                return waiting.push(place, &(key, food)).await;
            }
        };
        let slots = &mut self.slots[position];
        match food {
            Food::States(states) => {
                for (slot, state) in slots.iter_mut().zip(states) {
                    slot.state.merge(state)?;
                    slot.account(&mut self.memory)?;
                }
            }
            Food::Row(row) => {
                let first = position as u64 * aggregates.len() as u64;
                for ((slot, call), number) in slots.iter_mut().zip(aggregates).zip(first..) {
                    if call.distinct || !call.order_by.is_empty() {
                        self.arguments.take((number, slot), &row, &mut self.memory, aggregates, run).await?;
                    } else {
                        slot.update(call, &row, run.eval, &mut self.memory)?;
                    }
                }
            }
        }
        Ok(())
    }
}

/// What a group takes at its beginning, its place in the hash table included.
fn group_bytes(key: &Row, aggregates: usize) -> usize {
    row_bytes(key) + 2 * size_of::<(Row, usize)>() + aggregates * size_of::<Slot>()
}

impl Slot {
    fn new(call: &AggregateCall) -> Result<Slot> {
        let growth = match call.kind()? {
            Kind::ArrayAgg | Kind::RangeAgg => Growth::AllValues,
            Kind::StringAgg | Kind::BytesAgg | Kind::RangeIntersect | Kind::Json { .. } => Growth::OneValue,
            Kind::Min | Kind::Max if registry::get(call.ty).is_none_or(|info| info.len < 0) => Growth::OneValue,
            _ => Growth::Fixed,
        };
        Ok(Slot { state: call.start()?, state_bytes: 0, growth })
    }

    fn update(
        &mut self,
        call: &AggregateCall,
        row: &[Value],
        eval: &EvalContext,
        memory: &mut Reservation,
    ) -> Result<()> {
        if self.growth == Growth::Fixed {
            return call.update(&mut self.state, row, eval);
        }
        if let Some(filter) = &call.filter
            && !filter.eval_filter(row, eval)?
        {
            return Ok(());
        }
        self.feed(&eval_all(&call.args, row, eval)?, eval, memory)
    }

    /// Takes in the arguments of one row.
    pub fn feed(&mut self, args: &[Value], eval: &EvalContext, memory: &mut Reservation) -> Result<()> {
        self.state.update(args, eval)?;
        if self.growth == Growth::AllValues {
            let bytes = args.first().map_or(0, Value::size_bytes);
            self.state_bytes += bytes;
            return memory.add_bytes(bytes);
        }
        self.account(memory)
    }

    /// Accounts for a state that has grown.
    fn account(&mut self, memory: &mut Reservation) -> Result<()> {
        if self.growth == Growth::Fixed {
            return Ok(());
        }
        let bytes = self.state.value_bytes();
        memory.add_bytes(bytes.saturating_sub(self.state_bytes))?;
        self.state_bytes = self.state_bytes.max(bytes);
        Ok(())
    }

    fn finish(self, memory: &mut Reservation) -> Result<Value> {
        memory.free_bytes(self.state_bytes);
        self.state.finish()
    }
}

#[async_trait]
impl Operator for Aggregate {
    async fn next(&mut self, plan: &Plan, run: &mut Run<'_>) -> Result<Option<Batch>> {
        let Plan::Aggregate { groups, aggregates, .. } = plan else { return Err(mismatch()) };
        if self.output.is_none() {
            self.start(plan, run)?;
            self.aggregate(plan, run).await?;
            self.complete(aggregates, run).await?;
        }
        let mut output = run.output();
        while !output.is_full() {
            run.step().await?;
            let Some(Group { key, mut slots, first }) = self.output.as_mut().and_then(Iterator::next) else {
                if !output.is_empty() {
                    break;
                }
                if !self.next_round(plan, aggregates, run).await? {
                    if !groups.is_empty() && !self.is_sorted {
                        run.tell(plan, "Batches", || self.usage.to_string());
                    }
                    break;
                }
                self.complete(aggregates, run).await?;
                continue;
            };
            let Groups { arguments, memory, .. } = &mut self.groups;
            arguments.feed(first, &mut slots, aggregates, memory, run).await?;
            memory.free_bytes(group_bytes(&key, slots.len()));
            let mut row = key;
            for slot in slots {
                row.push(slot.finish(memory)?);
            }
            output.push(row)?;
        }
        Ok(output.finish())
    }

    /// A filter on a key leaves whole groups out.
    fn source(&mut self, plan: &Plan, slot: usize) -> Option<Source<'_>> {
        let (Plan::Aggregate { input, groups, .. }, None) = (plan, &self.partial) else { return None };
        self.input.source(input, slot_of(groups.get(slot)?)?)
    }
}
