//! Arguments that do not go to their aggregate as they come: DISTINCT takes each once, ORDER BY wants them sorted. They are kept for all
//! groups and calls together, by the number of their state, so that one structure has to go to disk when there are many.

use std::cmp::Ordering;

use super::{
    Run,
    memory::Reservation,
    seen::Firsts,
    sort::compare,
    sorter::{Sorted, Sorter},
};
use crate::{
    error::{Result, SqlError},
    expr::Expr,
    plan::AggregateCall,
    types::{Row, Value},
    vector::{Chunk, GroupTable, Keyed, Vector, filtered},
};

pub(super) struct Arguments {
    /// DISTINCT. The keys are the number of the state and the arguments, the rows the values to sort by; both are padded with NULLs.
    firsts: Option<Firsts>,
    /// ORDER BY.
    sorter: Option<Sorter<Entry>>,
    /// In the end: what has not been fed yet, and the next of it.
    sorted: Option<Sorted<Entry>>,
    next: Option<Entry>,
    memory: Reservation,
}

/// The number of the state with the values to sort by, and the arguments.
type Entry = (Row, Row);

/// The groups, and their memory.
type Fed<'g> = (&'g mut GroupTable, &'g mut Reservation);

impl Arguments {
    pub fn new(memory: &Reservation) -> Arguments {
        Arguments { firsts: None, sorter: None, sorted: None, next: None, memory: memory.another() }
    }

    /// Takes the arguments of rows, each for the call of this number in its group.
    pub async fn take(
        &mut self,
        (number, calls): (usize, &[AggregateCall]),
        (groups, rows): (&[u32], &Chunk),
        (table, memory): Fed<'_>,
        run: &mut Run<'_>,
    ) -> Result<()> {
        let call = &calls[number];
        let (groups, mut rest) = filtered(call, (groups, rows), run).await?;
        let mut states = groups.iter().map(|group| Value::Int8((*group as usize * calls.len() + number) as i64));
        let exprs: Vec<&Expr> = call.args.iter().chain(call.order_by.iter().map(|key| &key.expr)).collect();
        let widest = |width: fn(&AggregateCall) -> usize| calls.iter().map(width).max().unwrap_or(0);
        while !rest.is_empty() {
            let values = rest.evaluate(&exprs, run).await?.keys;
            let (len, (args, order)) = (values.len(), values.columns().split_at(call.args.len()));
            let padded =
                |own: &[_], width: usize| Chunk::new(len, own.to_vec()).beside(Chunk::nulls(len, width - own.len()));
            let numbers = Chunk::new(len, [Vector::from_iter(states.by_ref().take(len))]);
            let keys = numbers.beside(padded(args, widest(|call| call.args.len())));
            let mut all = Keyed { keys, rows: padded(order, widest(|call| call.order_by.len())) };
            if call.distinct {
                let firsts = self.firsts.get_or_insert_with(|| Firsts::new(self.memory.another()));
                all = all.gather(&firsts.pass(&all.keys, || all.rows.clone(), run).await?);
            }
            self.hand_on(all, (table, memory), calls, run).await?;
        }
        Ok(())
    }

    /// Hands arguments to their states, or to the sorter.
    async fn hand_on(
        &mut self,
        all: Keyed,
        (table, memory): Fed<'_>,
        calls: &[AggregateCall],
        run: &mut Run<'_>,
    ) -> Result<()> {
        let mut keys = Row::new();
        for at in 0..all.len() {
            run.step().await?;
            keys.clear();
            keys.extend(all.keys.columns().iter().map(|column| column.value(at)));
            let (call, group) = place(&keys, calls)?;
            let args = &keys[1..=calls[call].args.len()];
            if calls[call].order_by.is_empty() {
                table.feed_one((call, group), args, run.eval)?;
                continue;
            }
            let order = all.rows.columns().iter().take(calls[call].order_by.len()).map(|column| column.value(at));
            let entry = (std::iter::once(keys[0].clone()).chain(order).collect(), args.to_vec());
            let sorter = self.sorter.get_or_insert_with(|| Sorter::new(self.memory.another()));
            sorter.push(entry, &|a: &Entry, b: &Entry| in_order(calls, a, b), run).await?;
        }
        memory.resize(table.size_bytes())
    }

    /// No more rows come: those that had to wait do now, and the rest is sorted.
    pub async fn sort(
        &mut self,
        table: &mut GroupTable,
        calls: &[AggregateCall],
        memory: &mut Reservation,
        run: &mut Run<'_>,
    ) -> Result<()> {
        if let Some(mut firsts) = self.firsts.take() {
            while let Some(all) = firsts.rest(run).await? {
                self.hand_on(all, (table, memory), calls, run).await?;
            }
        }
        if let Some(sorter) = self.sorter.take() {
            let by_state = |a: &Entry, b: &Entry| in_order(calls, a, b);
            let mut sorted = sorter.finish(&by_state, run).await?;
            self.next = sorted.next(&by_state, run).await?;
            self.sorted = Some(sorted);
        }
        Ok(())
    }

    /// Feeds the states of a group with what was sorted for them. Groups must come in their order.
    pub async fn feed(
        &mut self,
        group: usize,
        table: &mut GroupTable,
        calls: &[AggregateCall],
        memory: &mut Reservation,
        run: &mut Run<'_>,
    ) -> Result<()> {
        let Some(sorted) = &mut self.sorted else { return Ok(()) };
        let by_state = |a: &Entry, b: &Entry| in_order(calls, a, b);
        while let Some((keys, args)) = &self.next {
            let place = place(keys, calls)?;
            if place.1 != group {
                return Ok(());
            }
            table.feed_one(place, args, run.eval)?;
            memory.resize(table.size_bytes())?;
            self.next = sorted.next(&by_state, run).await?;
        }
        self.sorted = None;
        Ok(())
    }
}

/// Returns the numbers of the call and of the group.
fn place(keys: &[Value], calls: &[AggregateCall]) -> Result<(usize, usize)> {
    match keys.first() {
        Some(Value::Int8(number)) => Ok((*number as usize % calls.len(), *number as usize / calls.len())),
        _ => Err(SqlError::internal("an argument without its state")),
    }
}

/// By state, then as its call wants its arguments.
fn in_order(calls: &[AggregateCall], a: &Entry, b: &Entry) -> Ordering {
    a.0[0].cmp(&b.0[0]).then_with(|| match place(&a.0, calls) {
        Ok((call, _)) => compare(&calls[call].order_by, &a.0[1..], &b.0[1..]),
        Err(_) => Ordering::Equal,
    })
}
