//! Rows in columns, and the work on them that gateways and range leaders have in common (Boncz, Zukowski and Nes, "MonetDB/X100", 2005).
//!
//! A [`Vector`] is one column of a [`Chunk`]. Its form follows from the values in it and never changes an answer: it only decides whether
//! a loop over plain numbers can do the work, or the one evaluator of expressions, row by row.
//!
//! Reading order: this file, `unit`, `chunk`, `kernels` and `evaluate` (expressions), `keys`, `abbreviation`, `groups`, `join`.

mod abbreviation;
mod chunk;
mod evaluate;
mod groups;
mod join;
mod kernels;
mod keys;
mod unit;

use std::{borrow::Cow, cmp::Ordering, ops::Range, sync::Arc};

use serde::{Deserialize, Serialize};

pub(crate) use self::{
    abbreviation::{Abbreviation, Abbreviator},
    evaluate::{Evaluator, Remainder, at_once, select},
    groups::{GroupTable, filtered},
    join::{JoinTable, Probing},
    keys::KeySet,
};
pub use self::{
    chunk::{Chunk, Keyed},
    groups::Partials,
    join::{Pairing, Yields},
    unit::Unit,
};
use crate::types::Value;

/// Rows that are handed on at a time, and their bytes, as soon as there is one row.
pub(crate) const BATCH_ROWS: usize = 1024;
pub(crate) const BATCH_BYTES: usize = 256 << 10;

/// What a dictionary may take for each row that it goes along with.
const DICTIONARY_BYTES_PER_ROW: usize = 64;

/// The position of no row. Gathering it gives NULL.
pub(crate) const NONE: u32 = u32::MAX;

/// Values of one type.
#[derive(Clone, Debug)]
pub enum Vector {
    /// So many NULLs.
    Nulls(usize),
    Numbers(Numbers),
    /// Few different values, each row with the position of its own.
    Coded {
        dictionary: Arc<Values>,
        codes: Vec<u8>,
    },
    Values(Values),
}

/// Values that are one `i64` each.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Numbers {
    pub unit: Unit,
    /// That of a NULL means nothing.
    pub numbers: Vec<i64>,
    /// It may end after the last NULL.
    pub nulls: Vec<bool>,
}

/// Any values, and the memory that they take.
#[derive(Clone, Debug, Default)]
pub struct Values {
    values: Vec<Value>,
    bytes: usize,
}

impl Default for Vector {
    fn default() -> Vector {
        Vector::Nulls(0)
    }
}

impl Vector {
    /// Returns the values of a dictionary at these positions. Of one that is large for so few rows, only the values in use go along.
    pub(crate) fn coded(dictionary: &Arc<Values>, mut codes: Vec<u8>) -> Vector {
        if dictionary.bytes <= codes.len() * DICTIONARY_BYTES_PER_ROW {
            return Vector::Coded { dictionary: Arc::clone(dictionary), codes };
        }
        let (mut used, mut renumbered) = (Values::default(), [None; 1 << u8::BITS]);
        for code in &mut codes {
            *code = *renumbered[usize::from(*code)].get_or_insert_with(|| {
                used.push(dictionary.values[usize::from(*code)].clone());
                (used.values.len() - 1) as u8
            });
        }
        if used.values.len() == codes.len() {
            Vector::Values(used)
        } else {
            Vector::Coded { dictionary: Arc::new(used), codes }
        }
    }

    pub(crate) fn len(&self) -> usize {
        match self {
            Vector::Nulls(len) => *len,
            Vector::Numbers(numbers) => numbers.numbers.len(),
            Vector::Coded { codes, .. } => codes.len(),
            Vector::Values(values) => values.values.len(),
        }
    }

    pub(crate) fn size_bytes(&self) -> usize {
        match self {
            Vector::Nulls(_) => 0,
            Vector::Numbers(numbers) => size_of_val(&numbers.numbers[..]) + numbers.nulls.len(),
            Vector::Coded { dictionary, codes } => dictionary.bytes + codes.len(),
            Vector::Values(values) => values.bytes,
        }
    }

    #[inline]
    pub(crate) fn get(&self, at: usize) -> Cow<'_, Value> {
        match self {
            Vector::Nulls(_) => Cow::Owned(Value::Null),
            Vector::Numbers(numbers) => Cow::Owned(numbers.get(at).map_or(Value::Null, |own| numbers.unit.value(own))),
            Vector::Coded { dictionary, codes } => Cow::Borrowed(&dictionary.values[usize::from(codes[at])]),
            Vector::Values(values) => Cow::Borrowed(&values.values[at]),
        }
    }

    #[inline]
    pub(crate) fn value(&self, at: usize) -> Value {
        self.get(at).into_owned()
    }

    #[inline]
    pub(crate) fn push(&mut self, value: Value) {
        match (&mut *self, Unit::of(&value)) {
            (Vector::Numbers(numbers), Some((unit, number))) if numbers.unit == unit => numbers.numbers.push(number),
            (Vector::Values(values), _) => values.push(value),
            _ => self.push_of_other_form(value),
        }
    }

    fn push_of_other_form(&mut self, value: Value) {
        match (&mut *self, Unit::of(&value)) {
            (Vector::Nulls(len), _) if value.is_null() => *len += 1,
            (Vector::Numbers(numbers), _) if value.is_null() => {
                numbers.nulls.resize(numbers.numbers.len(), false);
                numbers.nulls.push(true);
                numbers.numbers.push(0);
            }
            (Vector::Nulls(len), Some((unit, number))) => {
                *self = Vector::Numbers(Numbers { unit, numbers: vec![number; *len + 1], nulls: vec![true; *len] });
            }
            _ => *self = Vector::Values((0..self.len()).map(|at| self.value(at)).chain([value]).collect()),
        }
    }

    pub(crate) fn append(&mut self, other: &Vector) {
        match (&mut *self, other) {
            (Vector::Nulls(len), Vector::Nulls(more)) => *len += more,
            (Vector::Numbers(own), Vector::Numbers(more)) if own.unit == more.unit => {
                if !more.nulls.is_empty() {
                    own.nulls.resize(own.numbers.len(), false);
                    own.nulls.extend_from_slice(&more.nulls);
                }
                own.numbers.extend_from_slice(&more.numbers);
            }
            (Vector::Coded { dictionary, codes }, Vector::Coded { dictionary: same, codes: more })
                if Arc::ptr_eq(dictionary, same) =>
            {
                codes.extend_from_slice(more);
            }
            _ => (0..other.len()).for_each(|at| self.push(other.value(at))),
        }
    }

    /// Returns the values at these positions, any of which may be [`NONE`].
    pub(crate) fn gather(&self, positions: &[u32]) -> Vector {
        let (each, has_gaps) = (positions.iter().map(|at| *at as usize), positions.contains(&NONE));
        match self {
            Vector::Nulls(_) => Vector::Nulls(positions.len()),
            Vector::Numbers(own) => {
                let numbers = each.clone().map(|at| own.numbers.get(at).copied().unwrap_or(0)).collect();
                let nulls = match has_gaps || !own.nulls.is_empty() {
                    true => each.map(|at| at == NONE as usize || own.get(at).is_none()).collect(),
                    false => Vec::new(),
                };
                Vector::Numbers(Numbers { unit: own.unit, numbers, nulls })
            }
            Vector::Coded { dictionary, codes } if !has_gaps => {
                Vector::coded(dictionary, each.map(|at| codes[at]).collect())
            }
            _ => {
                Vector::Values(each.map(|at| if at == NONE as usize { Value::Null } else { self.value(at) }).collect())
            }
        }
    }

    /// Compares two values as [`Value::cmp_sort`] does.
    #[inline]
    pub(crate) fn compare(&self, at: usize, (other, other_at): (&Vector, usize), order: SortOrder) -> Ordering {
        if let (Vector::Numbers(own), Vector::Numbers(others)) = (self, other)
            && let (Some(a), Some(b)) = (own.get(at), others.get(other_at))
            && own.unit == others.unit
        {
            return if order.descending { b.cmp(&a) } else { a.cmp(&b) };
        }
        self.get(at).cmp_sort(&other.get(other_at), order.descending, order.nulls_first)
    }
}

/// How a column is sorted.
#[derive(Clone, Copy, Default)]
pub(crate) struct SortOrder {
    pub descending: bool,
    pub nulls_first: bool,
}

impl FromIterator<Value> for Vector {
    fn from_iter<I: IntoIterator<Item = Value>>(values: I) -> Vector {
        let mut vector = Vector::default();
        values.into_iter().for_each(|value| vector.push(value));
        vector
    }
}

impl Numbers {
    /// Returns `None` for a NULL.
    #[inline(always)]
    pub(crate) fn get(&self, at: usize) -> Option<i64> {
        (self.nulls.get(at) != Some(&true)).then(|| self.numbers[at])
    }
}

impl Values {
    pub(crate) fn as_slice(&self) -> &[Value] {
        &self.values
    }

    pub(crate) fn size_bytes(&self) -> usize {
        self.bytes
    }

    #[inline]
    pub(crate) fn push(&mut self, value: Value) {
        self.bytes += value.size_bytes();
        self.values.push(value);
    }
}

impl FromIterator<Value> for Values {
    fn from_iter<I: IntoIterator<Item = Value>>(values: I) -> Values {
        let values = Vec::from_iter(values);
        Values { bytes: values.iter().map(Value::size_bytes).sum(), values }
    }
}

/// Returns the positions of a range of rows.
pub(crate) fn positions(rows: Range<usize>) -> Vec<u32> {
    (rows.start as u32..rows.end as u32).collect()
}

/// Returns the items at these positions.
pub(crate) fn pick<T: Clone>(items: &[T], positions: &[u32]) -> Vec<T> {
    positions.iter().map(|at| items[*at as usize].clone()).collect()
}

/// As `Vec::retain`, but without a branch on the verdict, which no processor could predict.
#[inline(always)]
pub(crate) fn retain(positions: &mut Vec<u32>, mut passes: impl FnMut(usize) -> bool) {
    let mut kept = 0;
    for next in 0..positions.len() {
        let at = positions[next];
        positions[kept] = at;
        kept += usize::from(passes(at as usize));
    }
    positions.truncate(kept);
}

/// Returns the positions below `len` that pass.
#[inline(always)]
pub(crate) fn positions_where(len: usize, passes: impl FnMut(usize) -> bool) -> Vec<u32> {
    let mut all = positions(0..len);
    retain(&mut all, passes);
    all
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
