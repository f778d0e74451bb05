//! A program over the columns of a segment. Each condition narrows a list of rows, the *selection* (Boncz, Zukowski and Nes, 2005):
//!
//! - a comparison of numbers with a constant where they lie;
//! - any other on vectors of the rows that are left (`crate::vector`).
//!
//! The conditions keep their order, so one that can fail meets the same rows as it would in the store.

use std::{any::Any, cmp::Ordering, ops::Range, sync::Arc};

use bytes::Bytes;
use txn::{ColumnSink, Verdict};

use super::{Output, Sink};
use crate::{
    encode::columns::{self, Column, Columns, Numbers, Transposer},
    error::{Result, SqlError},
    expr::{Expr, predicates},
    types::Value,
    vector::{self, Chunk, Unit, Vector, at_once, pick, positions, retain},
};

/// Ascending rows of a segment.
type Selection = Vec<u32>;

/// The column of each slot that the program looks at.
type Slots<'c> = Vec<Option<&'c Column>>;

impl ColumnSink for Sink {
    fn can_use(&self, columns: &dyn txn::Columns) -> bool {
        own(columns).is_some_and(|columns| self.sources().iter().all(|(_, source)| columns.get(source).is_some()))
    }

    fn transposer(&self, known: Option<&dyn txn::Columns>) -> Box<dyn txn::Transposer + '_> {
        Box::new(Transposer::new(&self.program.layout, self.sources(), known.and_then(own)))
    }

    fn run(
        &mut self,
        columns: &dyn txn::Columns,
        rows: Range<usize>,
        kept: &mut Vec<(usize, Verdict)>,
    ) -> std::result::Result<usize, String> {
        let mut slots = vec![None; self.row.len()];
        for (slot, source) in self.sources() {
            slots[*slot] = Some(own(columns).and_then(|columns| columns.get(source)).ok_or("a column is missing")?);
        }
        let mut selection = positions(rows);
        let passed = self.attempt(|sink| {
            select(sink, &slots, &mut selection)?;
            put_out(sink, &slots, &selection, kept).map(|()| selection.len())
        });
        passed.map(Option::unwrap_or_default)
    }
}

impl txn::Transposer for Transposer<'_> {
    fn row(&mut self, key: &[u8], value: &[u8]) -> std::result::Result<(), String> {
        self.push(key, value).map_err(|error| error.to_string())
    }

    fn finish(self: Box<Self>) -> std::result::Result<Arc<dyn txn::Columns>, String> {
        Ok(Arc::new(self.into_columns().map_err(|error| error.to_string())?))
    }
}

fn own(columns: &dyn txn::Columns) -> Option<&Columns> {
    (columns as &dyn Any).downcast_ref()
}

fn select(sink: &Sink, slots: &Slots<'_>, selection: &mut Selection) -> Result<()> {
    let conditions = sink.program.filter.as_ref().map_or(&[][..], predicates::parts);
    // These are quicker than key filters, and cannot fail.
    let done = conditions.iter().take_while(|condition| compare(condition, slots, selection)).count();
    for (slot, keys) in &sink.key_filters {
        if let Some(column) = slots.get(*slot).copied().flatten() {
            *selection = pick(selection, &keys.select(&column.gather(selection)?));
        }
    }
    for condition in &conditions[done..] {
        if selection.is_empty() || compare(condition, slots, selection) {
            continue;
        }
        let read = condition.columns();
        let rows = gather(slots, (0..slots.len()).map(|slot| read.contains(&slot).then_some(slot)), selection)?;
        *selection = pick(selection, &at_once(vector::select(condition, &rows, &mut &sink.context))?);
    }
    Ok(())
}

fn put_out(sink: &mut Sink, slots: &Slots<'_>, selection: &Selection, kept: &mut Vec<(usize, Verdict)>) -> Result<()> {
    let rows = selection.iter().map(|at| *at as usize);
    match (&sink.program.output, &mut sink.flow) {
        _ if selection.is_empty() => {}
        (_, Some(flow)) => flow.push_chunk(gather(slots, flow.columns().iter().copied(), selection)?, &sink.context)?,
        (Output::Columns(_), None) => {
            let stored = sink.program.layout.stored_slots(&sink.output_slots);
            let stored: Option<Vec<&Column>> = stored.into_iter().map(|slot| slots[slot]).collect();
            let stored = stored.ok_or_else(|| SqlError::internal("a stored column without a source"))?;
            for at in rows {
                columns::put_row(&stored, at, &mut sink.projected)?;
                kept.push((at, Verdict::Replace(Bytes::copy_from_slice(&sink.projected))));
            }
        }
        (_, None) => kept.extend(rows.map(|at| (at, Verdict::Keep))),
    }
    Ok(())
}

/// Returns the selected rows with the columns of some slots. `None` is a column of NULLs.
fn gather(slots: &Slots<'_>, wanted: impl Iterator<Item = Option<usize>>, selection: &Selection) -> Result<Chunk> {
    let nulls = Arc::new(Vector::Nulls(selection.len()));
    let vector = |slot: Option<usize>| match slot.and_then(|slot| *slots.get(slot)?) {
        Some(column) => column.gather(selection).map(Arc::new),
        None => Ok(Arc::clone(&nulls)),
    };
    Ok(Chunk::new(selection.len(), wanted.map(vector).collect::<Result<Vec<_>>>()?))
}

/// Applies a comparison of numbers with a constant. Returns false, having done nothing, for any other condition.
fn compare(condition: &Expr, slots: &Slots<'_>, selection: &mut Selection) -> bool {
    let Some((operator, left, right)) = predicates::comparison(condition) else { return false };
    let [less, equal, greater] = ['<', '=', '>'].map(|sign| operator.contains(sign));
    let numbers = |expr: &Expr| match expr {
        Expr::Column { slot, .. } => match slots.get(*slot) {
            Some(Some(Column::Numbers(numbers))) => Some(numbers),
            _ => None,
        },
        _ => None,
    };
    match ((numbers(left), left), (numbers(right), right)) {
        ((Some(numbers), _), (_, Expr::Const { value, .. })) => {
            bound(numbers, [less, equal, greater], value, selection)
        }
        ((_, Expr::Const { value, .. }), (Some(numbers), _)) => {
            bound(numbers, [greater, equal, less], value, selection)
        }
        _ => false,
    }
}

/// Keeps the rows whose numbers are less than, equal to or greater than a constant, as the flags say; never only less and greater.
fn bound(numbers: &Numbers, [less, equal, greater]: [bool; 3], constant: &Value, selection: &mut Selection) -> bool {
    if Unit::of(constant).is_none_or(|(unit, _)| !numbers.unit.is_comparable(unit)) {
        return false;
    }
    let all = i128::from(numbers.least)..i128::from(numbers.greatest) + 1;
    let first_not = |is_before: fn(Ordering) -> bool| {
        let mut rest = all.clone();
        while !rest.is_empty() {
            let middle = rest.start + (rest.end - rest.start) / 2;
            let order = numbers.unit.value(middle as i64).cmp(constant);
            rest = if is_before(order) { middle + 1..rest.end } else { rest.start..middle };
        }
        rest.start
    };
    let start = if less { all.start } else { first_not(if equal { Ordering::is_lt } else { Ordering::is_le }) };
    let end = if greater { all.end } else { first_not(if equal { Ordering::is_le } else { Ordering::is_lt }) };
    if start >= end {
        selection.clear();
    } else {
        let (first, width) = (start as i64, (end - 1 - start) as u64);
        retain(selection, |at| numbers.get(at).is_some_and(|number| number.wrapping_sub(first) as u64 <= width));
    }
    true
}
