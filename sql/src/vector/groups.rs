//! Groups and the states of their aggregates.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use super::{Chunk, Evaluator, KeySet, Remainder, Vector, pick, select};
use crate::{
    error::{Result, SqlError},
    expr::{
        EvalContext, Expr,
        aggregate::{AggregateCall, Kind, State},
    },
    types::{DataType, Value, registry},
};

/// Groups, numbered in the order in which they were first met.
pub(crate) struct GroupTable {
    keys: KeySet,
    aggregates: Vec<Aggregate>,
    /// What the states take besides themselves.
    kept_bytes: usize,
}

/// The states of one call, by the numbers of the groups.
struct Aggregate {
    states: Vec<State>,
    empty: State,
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

/// Groups of some rows, to be merged with those of others.
#[derive(Debug, Serialize, Deserialize)]
pub struct Partials {
    pub keys: Chunk,
    /// For each call, a state for each key.
    pub states: Vec<Vec<State>>,
}

impl Partials {
    pub(crate) fn size_bytes(&self) -> usize {
        let states = self.states.iter().flatten().map(|state| size_of::<State>() + state.value_bytes());
        self.keys.size_bytes() + states.sum::<usize>()
    }

    pub(crate) fn gather(&self, positions: &[u32]) -> Partials {
        let states = self.states.iter().map(|states| pick(states, positions)).collect();
        Partials { keys: self.keys.gather(positions), states }
    }
}

impl GroupTable {
    pub fn new(calls: &[AggregateCall]) -> Result<GroupTable> {
        let aggregate = |call: &AggregateCall| {
            let growth = match call.kind()? {
                Kind::ArrayAgg | Kind::RangeAgg => Growth::AllValues,
                Kind::StringAgg | Kind::BytesAgg | Kind::RangeIntersect | Kind::Json { .. } => Growth::OneValue,
                Kind::Min | Kind::Max if registry::get(call.ty).is_none_or(|info| info.len < 0) => Growth::OneValue,
                _ => Growth::Fixed,
            };
            Ok(Aggregate { states: Vec::new(), empty: call.start()?, growth })
        };
        let aggregates = calls.iter().map(aggregate).collect::<Result<_>>()?;
        Ok(GroupTable { keys: KeySet::default(), aggregates, kept_bytes: 0 })
    }

    pub fn keys(&self) -> &KeySet {
        &self.keys
    }

    pub fn size_bytes(&self) -> usize {
        self.keys.size_bytes() + self.keys.len() * self.aggregates.len() * size_of::<State>() + self.kept_bytes
    }

    /// Adds the groups that are new. Returns the number of each key's group.
    pub fn insert(&mut self, keys: &Chunk) -> Vec<u32> {
        let (groups, _) = self.keys.insert(keys);
        for Aggregate { states, empty, .. } in &mut self.aggregates {
            states.resize_with(self.keys.len(), || empty.clone());
        }
        groups
    }

    /// Feeds each row to the call of this number in its group, as it comes: DISTINCT and ORDER BY are the caller's. `account` is told the
    /// size of the table after each batch of arguments.
    pub async fn update(
        &mut self,
        (number, call): (usize, &AggregateCall),
        (groups, rows): (&[u32], &Chunk),
        mut account: impl FnMut(usize) -> Result<()> + Send,
        evaluator: &mut impl Evaluator,
    ) -> Result<()> {
        let (groups, mut rest) = filtered(call, (groups, rows), evaluator).await?;
        let (exprs, mut fed): (Vec<&Expr>, _) = (call.args.iter().collect(), 0);
        while !rest.is_empty() {
            let args = rest.evaluate(&exprs, evaluator).await?.keys;
            self.feed(number, &groups[fed..], &args, evaluator.context())?;
            fed += args.len();
            account(self.size_bytes())?;
            evaluator.worked(args.len()).await?;
        }
        Ok(())
    }

    fn feed(&mut self, call: usize, groups: &[u32], args: &Chunk, context: &EvalContext) -> Result<()> {
        for (at, group) in groups.iter().enumerate().take(args.len()) {
            let (group, states) = (*group as usize, &mut self.aggregates[call].states);
            match args.columns() {
                [] if states[group].add_number(0, None) => {}
                [only] => match &**only {
                    Vector::Numbers(own)
                        if own.get(at).is_some_and(|number| states[group].add_number(number, own.unit.scale())) => {}
                    other => self.feed_one((call, group), std::slice::from_ref(&*other.get(at)), context)?,
                },
                _ => self.feed_one((call, group), &args.row(at), context)?,
            }
        }
        Ok(())
    }

    /// Feeds the arguments of one row to a call in a group.
    pub fn feed_one(&mut self, place: (usize, usize), args: &[Value], context: &EvalContext) -> Result<()> {
        if self.aggregates[place.0].growth == Growth::AllValues {
            self.kept_bytes += args.first().map_or(0, Value::size_bytes);
        }
        self.change(place, |state| state.update(args, context))
    }

    /// Takes in the states of rows that were aggregated elsewhere; see [`Partials::states`].
    pub fn merge(&mut self, groups: &[u32], states: Vec<Vec<State>>) -> Result<()> {
        if states.len() != self.aggregates.len() || states.iter().any(|states| states.len() != groups.len()) {
            return Err(SqlError::internal("partial aggregates of other calls"));
        }
        for (call, states) in states.into_iter().enumerate() {
            for (group, other) in groups.iter().zip(states) {
                self.change((call, *group as usize), |state| state.merge(other))?;
            }
        }
        Ok(())
    }

    #[inline]
    fn change(&mut self, (call, group): (usize, usize), change: impl FnOnce(&mut State) -> Result<()>) -> Result<()> {
        let Aggregate { states, growth, .. } = &mut self.aggregates[call];
        if *growth != Growth::OneValue {
            return change(&mut states[group]);
        }
        self.kept_bytes -= states[group].value_bytes();
        let changed = change(&mut states[group]);
        self.kept_bytes += states[group].value_bytes();
        changed
    }

    /// Returns the value of a call in a group, whose state is gone then.
    pub fn finish(&mut self, (call, group): (usize, usize)) -> Result<Value> {
        let Aggregate { states, growth, .. } = &mut self.aggregates[call];
        let state = std::mem::replace(&mut states[group], State::new(Kind::CountRows, DataType::UNKNOWN));
        let state_bytes = state.value_bytes();
        let value = state.finish()?;
        self.kept_bytes -= match growth {
            Growth::Fixed => 0,
            Growth::OneValue => state_bytes,
            Growth::AllValues => value.size_bytes(),
        }
        .min(self.kept_bytes);
        Ok(value)
    }

    pub fn into_partials(self) -> Partials {
        let states = self.aggregates.into_iter().map(|aggregate| aggregate.states).collect();
        Partials { keys: self.keys.keys().clone(), states }
    }
}

/// Returns the rows that pass the FILTER of a call, and their groups.
pub(crate) async fn filtered<'g>(
    call: &AggregateCall,
    (groups, rows): (&'g [u32], &Chunk),
    evaluator: &mut impl Evaluator,
) -> Result<(Cow<'g, [u32]>, Remainder)> {
    let Some(filter) = &call.filter else { return Ok((groups.into(), Remainder::new(rows.clone()))) };
    let passed = select(filter, rows, evaluator).await?;
    let read: Vec<usize> = call.columns().collect();
    Ok((pick(groups, &passed).into(), Remainder::new(rows.gather_some(&passed, |slot| read.contains(&slot)))))
}
