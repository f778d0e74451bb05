//! The value of a window call for one row after the other of a partition.

use std::{cmp::Ordering, ops::Range};

use super::{Run, mismatch, partition::Partition, sliding::Sliding};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, aggregate::State},
    parse::Exclusion,
    plan::{AggregateCall, FrameBound, FrameUnit, SortKey, WindowCall, WindowFunction},
    types::Value,
};

/// How far a call has come in its partition.
pub(super) struct Frames {
    /// Of an aggregate: the rows up to here, from the start of the frame on.
    state: Option<State>,
    done: usize,
    /// The last value, and where its frame ended.
    last: Option<(usize, Value)>,
    /// Instead of all that, where the start of the frame moves.
    sliding: Option<Sliding>,
    /// The start and the end of the last frame.
    edges: [usize; 2],
}

impl Frames {
    pub fn new(call: &WindowCall) -> Result<Frames> {
        let state = match &call.function {
            WindowFunction::Aggregate(aggregate) => Some(aggregate.start()?),
            _ => None,
        };
        Ok(Frames { state, done: 0, last: None, sliding: None, edges: [0; 2] })
    }

    /// Returns the number of places at which a call reads that may be far from the current row.
    pub fn places(call: &WindowCall) -> usize {
        let has_offset =
            |bound: &FrameBound| usize::from(matches!(bound, FrameBound::Preceding(_) | FrameBound::Following(_)));
        match call.function {
            WindowFunction::Lag | WindowFunction::Lead => usize::from(call.args.len() > 1),
            _ => has_offset(&call.frame.start) + has_offset(&call.frame.end),
        }
    }

    /// The value for the current row.
    pub async fn value(&mut self, call: &WindowCall, partition: &mut Partition, run: &mut Run<'_>) -> Result<Value> {
        if let WindowFunction::Aggregate(aggregate) = &call.function {
            return self.aggregate(call, aggregate, partition, run).await;
        }
        let (current, len, group) = (partition.current(), partition.len(), partition.group());
        let (first, last) = (partition.start(group), partition.start(group + 1));
        Ok(match call.function {
            WindowFunction::RowNumber => Value::Int8(current as i64 + 1),
            WindowFunction::Rank => Value::Int8(first as i64 + 1),
            WindowFunction::DenseRank => Value::Int8(group as i64 + 1),
            WindowFunction::PercentRank if len == 1 => Value::Float8(0.0),
            WindowFunction::PercentRank => Value::Float8(first as f64 / (len as f64 - 1.0)),
            WindowFunction::CumeDist => Value::Float8(last as f64 / len as f64),
            WindowFunction::Ntile => ntile(call, partition, run).await?,
            WindowFunction::Lag => offset(call, -1, partition, run).await?,
            WindowFunction::Lead => offset(call, 1, partition, run).await?,
            _ => framed(call, &mut self.edges, partition, run).await?,
        })
    }

    async fn aggregate(
        &mut self,
        call: &WindowCall,
        aggregate: &AggregateCall,
        partition: &mut Partition,
        run: &mut Run<'_>,
    ) -> Result<Value> {
        let pieces = frame(call, &mut self.edges, partition, run).await?;
        let (state, end) = (self.state.as_mut().ok_or_else(mismatch)?, pieces[0].end);
        // A frame that only grows at its end is computed by one running state.
        let grows =
            matches!((&call.frame.start, call.frame.exclusion), (FrameBound::UnboundedPreceding, Exclusion::NoOthers));
        if !grows && call.frame.exclusion == Exclusion::NoOthers && state.merges_exactly() {
            let sliding = self.sliding.get_or_insert_with(|| Sliding::new(state.clone(), run.reservation()));
            return sliding.value(aggregate, pieces[0].clone(), partition, run).await;
        }
        if !grows || end < self.done {
            (*state, self.done, self.last) = (aggregate.start()?, 0, None);
        }
        for position in pieces.into_iter().flatten().skip(self.done) {
            run.step().await?;
            aggregate.update(state, partition.row(position).await?, run.eval)?;
        }
        self.done = end;
        let value = match &self.last {
            Some((at, value)) if *at == end => value.clone(),
            _ => state.clone().finish()?,
        };
        self.last = Some((end, value.clone()));
        Ok(value)
    }
}

async fn ntile(call: &WindowCall, partition: &mut Partition, run: &mut Run<'_>) -> Result<Value> {
    let (current, len) = (partition.current(), partition.len());
    let buckets = match call.args[0].eval(partition.row(0).await?, run.eval)? {
        Value::Int4(buckets) if buckets > 0 => buckets as usize,
        Value::Null => return Ok(Value::Null),
        _ => return Err(SqlError::new(SqlState("22014"), "argument of ntile must be greater than zero")),
    };
    // The first `extra` buckets have one row more.
    let (size, extra) = (len / buckets, len % buckets);
    let long = extra * (size + 1);
    let bucket = if current < long { current / (size + 1) } else { extra + (current - long) / size.max(1) };
    Ok(Value::Int4(bucket as i32 + 1))
}

async fn offset(call: &WindowCall, direction: i64, partition: &mut Partition, run: &mut Run<'_>) -> Result<Value> {
    let (current, len) = (partition.current(), partition.len());
    let row = partition.row(current).await?;
    let distance = match call.args.get(1).map(|arg| arg.eval(row, run.eval)).transpose()? {
        None => 1,
        Some(Value::Int4(distance)) => i64::from(distance),
        Some(_) => return Ok(Value::Null),
    };
    let target = current as i64 + direction * distance;
    if (0..len as i64).contains(&target) {
        return call.args[0].eval(partition.row(target as usize).await?, run.eval);
    }
    call.args.get(2).map_or(Ok(Value::Null), |default| default.eval(row, run.eval))
}

async fn framed(
    call: &WindowCall,
    edges: &mut [usize; 2],
    partition: &mut Partition,
    run: &mut Run<'_>,
) -> Result<Value> {
    let mut rows = frame(call, edges, partition, run).await?.into_iter().flatten();
    let chosen = match call.function {
        WindowFunction::FirstValue => rows.next(),
        WindowFunction::LastValue => rows.next_back(),
        _ => match call.args[1].eval(partition.row(partition.current()).await?, run.eval)? {
            Value::Int4(n) if n > 0 => rows.nth(n as usize - 1),
            Value::Null => None,
            _ => return Err(SqlError::new(SqlState("22016"), "argument of nth_value must be greater than zero")),
        },
    };
    match chosen {
        Some(chosen) => call.args[0].eval(partition.row(chosen).await?, run.eval),
        None => Ok(Value::Null),
    }
}

/// The positions of the current row's frame: before what it excludes, within that, and behind it. Moves `edges` on to it.
async fn frame(
    call: &WindowCall,
    edges: &mut [usize; 2],
    partition: &mut Partition,
    run: &mut Run<'_>,
) -> Result<[Range<usize>; 3]> {
    let start = edge(call, &call.frame.start, false, edges[0], partition, run).await?;
    let end = edge(call, &call.frame.end, true, edges[1], partition, run).await?;
    *edges = [start, end];
    let own = partition.current()..partition.current() + 1;
    let peers = partition.start(partition.group())..partition.start(partition.group() + 1);
    let (hole, kept) = match call.frame.exclusion {
        Exclusion::NoOthers => (end..end, 0..0),
        Exclusion::CurrentRow => (own, 0..0),
        Exclusion::Group => (peers, 0..0),
        Exclusion::Ties => (peers, own),
    };
    Ok([start..hole.start, kept, hole.end..end].map(|piece| piece.start.max(start)..piece.end.min(end)))
}

/// The position of the frame's first row or, for its end, the one behind its last row. `near` is where it was for the row before.
async fn edge(
    call: &WindowCall,
    bound: &FrameBound,
    is_end: bool,
    near: usize,
    partition: &mut Partition,
    run: &mut Run<'_>,
) -> Result<usize> {
    let precedes = matches!(bound, FrameBound::Preceding(_));
    let steps = match bound {
        FrameBound::UnboundedPreceding => return Ok(0),
        FrameBound::UnboundedFollowing => return Ok(partition.len()),
        FrameBound::CurrentRow => 0,
        FrameBound::Preceding(limit) | FrameBound::Following(limit) if call.frame.unit == FrameUnit::Range => {
            return edge_by_value(&call.order_by[0], limit, (precedes, is_end), near, partition, run).await;
        }
        FrameBound::Preceding(steps) | FrameBound::Following(steps) => {
            match steps.eval(partition.row(partition.current()).await?, run.eval)? {
                Value::Int8(steps) => usize::try_from(steps).map_err(|_| bad_offset(is_end, "22013", "negative"))?,
                _ => return Err(bad_offset(is_end, "22004", "null")),
            }
        }
    };
    // Frames are counted in rows, or in groups of peers.
    let by_rows = call.frame.unit == FrameUnit::Rows;
    let here = usize::from(is_end) + if by_rows { partition.current() } else { partition.group() };
    let there = if precedes { here.saturating_sub(steps) } else { here.saturating_add(steps) };
    Ok(if by_rows { there.min(partition.len()) } else { partition.start(there) })
}

/// As [`edge`], for RANGE with an offset: a search for the value of `limit` among the sort keys. It gallops away from `near`, because
/// a binary search of all rows would read many blocks for each row of a partition that lies in a file.
async fn edge_by_value(
    key: &SortKey,
    limit: &Expr,
    (precedes, is_end): (bool, bool),
    near: usize,
    partition: &mut Partition,
    run: &mut Run<'_>,
) -> Result<usize> {
    let row = partition.row(partition.current()).await?;
    let own = key.expr.eval(row, run.eval)?;
    let order = |a: &Value, b: &Value| a.cmp_sort(b, key.descending, key.nulls_first);
    let inwards = if precedes { Ordering::Greater } else { Ordering::Less };
    let mut side_of_all = inwards;
    // `None`: every value but NULL and NaN lies on the same side of it.
    let limit = match limit.eval(row, run.eval) {
        Ok(Value::Null) if !own.is_null() => return Err(bad_offset(is_end, "22004", "null")),
        // An infinite distance from an infinite value reaches every number.
        Ok(limit) if is_nan(&limit) && is_infinite(&own) => {
            side_of_all = if is_end { Ordering::Less } else { Ordering::Greater };
            None
        }
        Ok(limit) if order(&limit, &own) == inwards => {
            return Err(SqlError::new(SqlState("22013"), "invalid preceding or following size in window function"));
        }
        Err(error) if matches!(error.state().0, "22003" | "22008") => None,
        limit => Some(limit?),
    };
    let (mut low, mut high, mut reach) = (0, partition.len(), 0_usize);
    while low < high {
        let middle = low.midpoint(high).clamp(near.saturating_sub(reach), near + reach).clamp(low, high - 1);
        reach = (2 * reach).clamp(1, partition.len());
        let value = key.expr.eval(partition.row(middle).await?, run.eval)?;
        let side = match &limit {
            Some(limit) => order(&value, limit),
            None if value.is_null() || is_nan(&value) => order(&value, &own),
            None => side_of_all,
        };
        (low, high) = if side.is_lt() || is_end && side.is_eq() { (middle + 1, high) } else { (low, middle) };
    }
    Ok(low)
}

fn is_nan(value: &Value) -> bool {
    match value {
        Value::Float4(number) => number.is_nan(),
        Value::Float8(number) => number.is_nan(),
        Value::Numeric(number) => number.is_nan(),
        _ => false,
    }
}

fn is_infinite(value: &Value) -> bool {
    match value {
        Value::Float4(number) => number.is_infinite(),
        Value::Float8(number) => number.is_infinite(),
        Value::Numeric(number) => number.is_special() && !number.is_nan(),
        _ => false,
    }
}

fn bad_offset(is_end: bool, state: &'static str, what: &str) -> SqlError {
    let which = if is_end { "ending" } else { "starting" };
    SqlError::new(SqlState(state), format!("frame {which} offset must not be {what}"))
}
