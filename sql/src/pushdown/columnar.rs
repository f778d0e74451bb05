//! A program over the columns of a segment. Each condition narrows a list of rows, the *selection* (Boncz, Zukowski and Nes, 2005):
//!
//! - a comparison of numbers in a loop of its own;
//! - a condition on one column with a dictionary once for each value;
//! - any other row by row, as ever.
//!
//! The conditions keep their order, so one that can fail meets the same rows as it would in the store.

use std::{any::Any, cmp::Ordering, ops::Range, sync::Arc};

use bytes::Bytes;
use txn::{ColumnSink, Verdict};

use super::{Output, Sink};
use crate::{
    encode::columns::{self, Column, Columns, Numbers, Transposer, Unit},
    error::{Result, SqlError},
    expr::{Expr, predicates},
    types::Value,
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
        let mut selection = rows.map(|row| row as u32).collect();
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

fn select(sink: &mut Sink, slots: &Slots<'_>, selection: &mut Selection) -> Result<()> {
    let Sink { program, context, row, key_filters, .. } = sink;
    let conditions = program.filter.as_ref().map_or(&[][..], predicates::parts);
    // These are quicker than key filters, and cannot fail.
    let done = conditions.iter().take_while(|condition| compare(condition, slots, selection)).count();
    for (slot, keys) in key_filters.iter() {
        match slots.get(*slot).copied().flatten() {
            Some(Column::Numbers(numbers)) => retain(selection, |at| keys.may_contain(&numbers.value(at))),
            Some(column) => retain_values(column, selection, |value| Ok(keys.may_contain(&value)))?,
            None => {}
        }
    }
    for condition in &conditions[done..] {
        if selection.is_empty() || compare(condition, slots, selection) {
            continue;
        }
        let read = condition.columns();
        match present(slots, |slot| read.contains(&slot))[..] {
            [(slot, column)] => retain_values(column, selection, |value| {
                row[slot] = value;
                condition.eval_filter(row, context)
            }),
            ref columns => try_retain(selection, |at| {
                load(columns, at, row)?;
                condition.eval_filter(row, context)
            }),
        }?;
    }
    Ok(())
}

fn put_out(sink: &mut Sink, slots: &Slots<'_>, selection: &Selection, kept: &mut Vec<(usize, Verdict)>) -> Result<()> {
    let rows = selection.iter().map(|at| *at as usize);
    match &sink.program.output {
        Output::Rows => kept.extend(rows.map(|at| (at, Verdict::Keep))),
        Output::Columns(_) => {
            let stored = sink.program.layout.stored_slots(&sink.output_slots);
            let stored: Option<Vec<&Column>> = stored.into_iter().map(|slot| slots[slot]).collect();
            let stored = stored.ok_or_else(|| SqlError::internal("a stored column without a source"))?;
            for at in rows {
                columns::put_row(&stored, at, &mut sink.projected)?;
                kept.push((at, Verdict::Replace(Bytes::copy_from_slice(&sink.projected))));
            }
        }
        Output::Aggregate { group_by, aggregates } => {
            let columns = present(slots, |slot| sink.output_slots[slot]);
            for at in rows {
                load(&columns, at, &mut sink.row)?;
                sink.groups.update(group_by, aggregates, &sink.row, &sink.context)?;
            }
        }
    }
    Ok(())
}

fn present<'c>(slots: &Slots<'c>, is_wanted: impl Fn(usize) -> bool) -> Vec<(usize, &'c Column)> {
    let wanted = slots.iter().enumerate().filter(|(slot, _)| is_wanted(*slot));
    wanted.filter_map(|(slot, column)| Some((slot, (*column)?))).collect()
}

#[inline]
fn load(columns: &[(usize, &Column)], at: usize, row: &mut [Value]) -> Result<()> {
    for (slot, column) in columns {
        row[*slot] = column.value(at)?;
    }
    Ok(())
}

/// Applies a comparison of numbers with a constant or with each other. Returns false, having done nothing, for any other condition.
fn compare(condition: &Expr, slots: &Slots<'_>, selection: &mut Selection) -> bool {
    let Some((operator, left, right)) = predicates::comparison(condition) else { return false };
    let accepts = |order: Ordering| match order {
        Ordering::Less => operator.contains('<'),
        Ordering::Equal => operator.contains('='),
        Ordering::Greater => operator.contains('>'),
    };
    let [less, equal, greater] = [Ordering::Less, Ordering::Equal, Ordering::Greater].map(accepts);
    let numbers = |expr: &Expr| match expr {
        Expr::Column { slot, .. } => match slots.get(*slot) {
            Some(Some(Column::Numbers(numbers))) => Some(numbers),
            _ => None,
        },
        _ => None,
    };
    match ((numbers(left), left), (numbers(right), right)) {
        ((Some(left), _), (Some(right), _)) if left.unit == right.unit => {
            let holds = |(a, b): (i64, i64)| (less & (a < b)) | (equal & (a == b)) | (greater & (a > b));
            retain(selection, |at| left.get(at).zip(right.get(at)).is_some_and(holds));
            true
        }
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

/// Keeps the rows whose values pass. Equal fields of a dictionary are asked about once.
fn retain_values(
    column: &Column,
    selection: &mut Selection,
    mut passes: impl FnMut(Value) -> Result<bool>,
) -> Result<()> {
    let Column::Dictionary(dictionary) = column else { return try_retain(selection, |at| passes(column.value(at)?)) };
    let mut verdicts = [None; 256];
    for at in selection.iter() {
        let code = usize::from(dictionary.codes[*at as usize]);
        if verdicts[code].is_none() {
            verdicts[code] = Some(passes(dictionary.entries[code].0.clone())?);
        }
    }
    retain(selection, |at| verdicts[usize::from(dictionary.codes[at])] == Some(true));
    Ok(())
}

fn try_retain(selection: &mut Selection, mut passes: impl FnMut(usize) -> Result<bool>) -> Result<()> {
    let mut failure = None;
    retain(selection, |at| failure.is_none() && passes(at).map_err(|error| failure = Some(error)) == Ok(true));
    failure.map_or(Ok(()), Err)
}

/// As `Vec::retain`, but without a branch on the verdict, which no processor could predict.
#[inline(always)]
fn retain(selection: &mut Selection, mut passes: impl FnMut(usize) -> bool) {
    let mut kept = 0;
    for position in 0..selection.len() {
        let at = selection[position];
        selection[kept] = at;
        kept += usize::from(passes(at as usize));
    }
    selection.truncate(kept);
}
