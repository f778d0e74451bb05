//! Arguments that do not go to their aggregate as they come: DISTINCT takes each once, ORDER BY wants them sorted. They are kept for all
//! groups together, by the number of their slot, so that one structure has to go to disk when there are many.

use std::cmp::Ordering;

use super::{
    Run,
    aggregate::Slot,
    basic::eval_all,
    memory::Reservation,
    seen::Firsts,
    sort::{compare, sort_values},
    sorter::{Sorted, Sorter},
};
use crate::{
    error::{Result, SqlError},
    plan::AggregateCall,
    types::{Row, Value},
};

pub(super) struct Arguments {
    /// DISTINCT. The rows are those of `Entry`, end to end.
    firsts: Option<Firsts>,
    /// ORDER BY.
    sorter: Option<Sorter<Entry>>,
    /// In the end: what has not been fed yet, and the next of it.
    sorted: Option<Sorted<Entry>>,
    next: Option<Entry>,
    memory: Reservation,
}

/// The number of the slot with the values to sort by, and the arguments.
type Entry = (Row, Row);

impl Arguments {
    pub fn new(memory: &Reservation) -> Arguments {
        Arguments { firsts: None, sorter: None, sorted: None, next: None, memory: memory.another() }
    }

    /// Takes the arguments of a row for the slot of this number.
    pub async fn take(
        &mut self,
        (number, slot): (u64, &mut Slot),
        row: &[Value],
        memory: &mut Reservation,
        aggregates: &[AggregateCall],
        run: &mut Run<'_>,
    ) -> Result<()> {
        let call = &aggregates[number as usize % aggregates.len()];
        if let Some(filter) = &call.filter
            && !filter.eval_filter(row, run.eval)?
        {
            return Ok(());
        }
        let args = eval_all(&call.args, row, run.eval)?;
        let mut keys = vec![Value::Int8(number as i64)];
        keys.extend(sort_values(&call.order_by, row, run.eval)?);
        if !call.distinct {
            return self.add((keys, args), aggregates, run).await;
        }
        let firsts = self.firsts.get_or_insert_with(|| Firsts::new(self.memory.another()));
        let compared = [&keys[..1], &args[..]].concat();
        let whole = [keys, args].concat();
        match firsts.pass(Some(compared), whole).await? {
            Some(whole) if call.order_by.is_empty() => slot.feed(&whole[1..], run.eval, memory),
            Some(whole) => self.add(apart(whole, aggregates)?, aggregates, run).await,
            None => Ok(()),
        }
    }

    async fn add(&mut self, entry: Entry, aggregates: &[AggregateCall], run: &mut Run<'_>) -> Result<()> {
        let sorter = self.sorter.get_or_insert_with(|| Sorter::new(usize::MAX, self.memory.another()));
        sorter.push(entry, &|a: &Entry, b: &Entry| in_order(aggregates, a, b), run).await
    }

    /// No more rows come: those that had to wait do now, and the rest is sorted.
    pub async fn sort(
        &mut self,
        slots: &mut [Vec<Slot>],
        aggregates: &[AggregateCall],
        memory: &mut Reservation,
        run: &mut Run<'_>,
    ) -> Result<()> {
        if let Some(mut firsts) = self.firsts.take() {
            while let Some(whole) = firsts.rest(run).await? {
                let (position, call) = place(&whole, aggregates)?;
                if aggregates[call].order_by.is_empty() {
                    slots[position][call].feed(&whole[1..], run.eval, memory)?;
                } else {
                    self.add(apart(whole, aggregates)?, aggregates, run).await?;
                }
            }
        }
        if let Some(sorter) = self.sorter.take() {
            let by_slot = |a: &Entry, b: &Entry| in_order(aggregates, a, b);
            let (mut sorted, _) = sorter.finish(&by_slot, run).await?;
            self.next = sorted.next(&by_slot, run).await?;
            self.sorted = Some(sorted);
        }
        Ok(())
    }

    /// Feeds the slots of a group, the first of which has this number. Groups must come in their order.
    pub async fn feed(
        &mut self,
        first: u64,
        slots: &mut [Slot],
        aggregates: &[AggregateCall],
        memory: &mut Reservation,
        run: &mut Run<'_>,
    ) -> Result<()> {
        let Some(sorted) = &mut self.sorted else { return Ok(()) };
        let by_slot = |a: &Entry, b: &Entry| in_order(aggregates, a, b);
        while let Some((keys, args)) = &self.next {
            let slot = number(keys)?.checked_sub(first).and_then(|slot| slots.get_mut(slot as usize));
            let Some(slot) = slot else { return Ok(()) };
            slot.feed(args, run.eval, memory)?;
            self.next = sorted.next(&by_slot, run).await?;
        }
        Ok(())
    }
}

fn number(keys: &[Value]) -> Result<u64> {
    match keys.first() {
        Some(Value::Int8(number)) => Ok(*number as u64),
        _ => Err(SqlError::internal("an argument without its slot")),
    }
}

/// The position of the group and of the call.
fn place(keys: &[Value], aggregates: &[AggregateCall]) -> Result<(usize, usize)> {
    let number = number(keys)? as usize;
    Ok((number / aggregates.len(), number % aggregates.len()))
}

fn apart(mut whole: Row, aggregates: &[AggregateCall]) -> Result<Entry> {
    let (_, call) = place(&whole, aggregates)?;
    let args = whole.split_off(1 + aggregates[call].order_by.len());
    Ok((whole, args))
}

/// By slot, then as the call of the slot wants its arguments.
fn in_order(aggregates: &[AggregateCall], a: &Entry, b: &Entry) -> Ordering {
    let by_slot = a.0[0].cmp(&b.0[0]);
    by_slot.then_with(|| match place(&a.0, aggregates) {
        Ok((_, call)) => compare(&aggregates[call].order_by, &a.0[1..], &b.0[1..]),
        Err(_) => Ordering::Equal,
    })
}
