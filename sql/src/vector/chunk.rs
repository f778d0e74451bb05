//! Rows as columns of equal length: in memory, in temporary files, and between nodes and gateways.

use std::{borrow::Cow, cmp::Ordering, ops::Range, sync::Arc};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

use super::{BATCH_BYTES, BATCH_ROWS, NONE, Numbers, SortOrder, Vector, positions};
use crate::types::{Row, Value};

/// Combinations of codes that [`Chunk::repetitions`] has a table for.
const COMBINATIONS_MAX: usize = 4 * BATCH_ROWS;
/// A chunk that is read with more rows is damaged.
const READ_ROWS_MAX: usize = 1 << 24;

/// Some rows. A copy shares their columns.
#[derive(Clone, Debug, Default)]
pub struct Chunk {
    columns: Vec<Arc<Vector>>,
    len: usize,
}

/// Rows, and for each of them the values that it is joined, grouped or sorted by.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Keyed {
    pub keys: Chunk,
    pub rows: Chunk,
}

/// Rows that repeat.
pub(super) struct Repetitions {
    /// The first row of each kind.
    pub firsts: Vec<u32>,
    /// For each row, the number of its kind.
    pub kinds: Vec<u32>,
}

impl Chunk {
    pub(crate) fn new(len: usize, columns: impl IntoIterator<Item = impl Into<Arc<Vector>>>) -> Chunk {
        let columns: Vec<Arc<Vector>> = columns.into_iter().map(Into::into).collect();
        assert!(columns.iter().all(|column| column.len() == len), "columns of different lengths");
        Chunk { columns, len }
    }

    /// Returns `len` rows of `width` NULLs.
    pub(crate) fn nulls(len: usize, width: usize) -> Chunk {
        Chunk { columns: std::iter::repeat_n(Arc::new(Vector::Nulls(len)), width).collect(), len }
    }

    /// All rows have the width of the first.
    pub(crate) fn from_rows(rows: impl IntoIterator<Item = impl IntoIterator<Item = Value>>) -> Chunk {
        let (mut rows, mut len) = (rows.into_iter(), 1);
        let Some(first) = rows.next() else { return Chunk::default() };
        let mut columns: Vec<Vector> = first.into_iter().map(|value| Vector::from_iter([value])).collect();
        for row in rows {
            columns.iter_mut().zip(row).for_each(|(column, value)| column.push(value));
            len += 1;
        }
        Chunk::new(len, columns)
    }

    pub(crate) fn into_rows(self) -> Vec<Row> {
        let mut rows: Vec<Row> = (0..self.len).map(|_| Row::with_capacity(self.width())).collect();
        for mut column in self.columns {
            match Arc::get_mut(&mut column) {
                Some(Vector::Values(own)) => {
                    rows.iter_mut().zip(own.values.drain(..)).for_each(|(row, own)| row.push(own))
                }
                _ => rows.iter_mut().enumerate().for_each(|(at, row)| row.push(column.value(at))),
            }
        }
        rows
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(crate) fn width(&self) -> usize {
        self.columns.len()
    }

    pub(crate) fn columns(&self) -> &[Arc<Vector>] {
        &self.columns
    }

    /// A row counts for a byte at least, so that a limit of memory is also one of rows.
    pub(crate) fn size_bytes(&self) -> usize {
        self.columns.iter().map(|column| size_of::<Vector>() + column.size_bytes()).sum::<usize>().max(self.len)
    }

    /// Returns true if it has all the rows or bytes of a batch.
    pub(crate) fn is_full(&self) -> bool {
        self.len >= BATCH_ROWS || self.size_bytes() >= BATCH_BYTES
    }

    /// Returns a function that tells the bytes of a row, as if it shared nothing with others.
    pub(crate) fn row_sizes(&self) -> impl Fn(u32) -> usize + Send + '_ {
        let is_varying = |column: &&Arc<Vector>| matches!(***column, Vector::Coded { .. } | Vector::Values(_));
        let varying: Vec<&Arc<Vector>> = self.columns.iter().filter(is_varying).collect();
        let fixed = (self.width() - varying.len()) * size_of::<i64>();
        move |at| fixed + varying.iter().map(|column| column.get(at as usize).size_bytes()).sum::<usize>()
    }

    /// Returns the first of these rows, as many as a batch has.
    pub(crate) fn batch_of(&self, rows: impl Iterator<Item = u32>) -> Vec<u32> {
        let (size_of_row, mut bytes) = (self.row_sizes(), 0);
        let fits = |at: &u32| {
            let fits = bytes < BATCH_BYTES;
            bytes += size_of_row(*at);
            fits
        };
        rows.take(BATCH_ROWS).take_while(fits).collect()
    }

    pub(crate) fn row(&self, at: usize) -> Row {
        self.columns.iter().map(|column| column.value(at)).collect()
    }

    pub(crate) fn has_null(&self, at: usize) -> bool {
        self.columns.iter().any(|column| match &**column {
            Vector::Numbers(numbers) => numbers.get(at).is_none(),
            other => other.get(at).is_null(),
        })
    }

    /// Compares a row with one of another chunk, column by column.
    #[inline]
    pub(crate) fn compare(&self, at: usize, (other, other_at): (&Chunk, usize), orders: &[SortOrder]) -> Ordering {
        for ((own, other), order) in self.columns.iter().zip(&other.columns).zip(orders) {
            let order = own.compare(at, (other, other_at), *order);
            if order.is_ne() {
                return order;
            }
        }
        Ordering::Equal
    }

    /// Returns true if two rows have equal values, or NULLs.
    #[inline]
    pub(crate) fn equals(&self, at: usize, (other, other_at): (&Chunk, usize)) -> bool {
        let is_equal = |(own, other): (&Arc<Vector>, &Arc<Vector>)| {
            own.compare(at, (other, other_at), SortOrder::default()).is_eq()
        };
        self.columns.iter().zip(&other.columns).all(is_equal)
    }

    /// Returns the rows at these positions, any of which may be [`NONE`].
    pub(crate) fn gather(&self, positions: &[u32]) -> Chunk {
        self.gather_some(positions, |_| true)
    }

    /// As [`Chunk::gather`], with NULLs for the columns that are not wanted.
    pub(crate) fn gather_some(&self, positions: &[u32], is_wanted: impl Fn(usize) -> bool) -> Chunk {
        if positions.len() == self.len && positions.iter().copied().eq(0..self.len as u32) {
            return self.clone();
        }
        let mut gathered = Chunk::nulls(positions.len(), self.width());
        for slot in (0..self.width()).filter(|slot| is_wanted(*slot)) {
            gathered.columns[slot] = Arc::new(self.columns[slot].gather(positions));
        }
        gathered
    }

    /// Returns these rows with NULLs for all other columns.
    pub(crate) fn only(&self, slots: &[usize]) -> Chunk {
        let mut only = Chunk::nulls(self.len, self.width());
        for (slot, column) in self.columns.iter().enumerate().filter(|(slot, _)| slots.contains(slot)) {
            only.columns[slot] = Arc::clone(column);
        }
        only
    }

    pub(crate) fn slice(&self, rows: Range<usize>) -> Chunk {
        if rows.len() == self.len { self.clone() } else { self.gather(&positions(rows)) }
    }

    /// Adds rows behind these. Either side may be empty and have no columns.
    pub(crate) fn append(&mut self, other: Chunk) {
        if self.is_empty() {
            *self = other;
        } else if !other.is_empty() {
            assert_eq!(self.width(), other.width(), "rows of different widths");
            self.columns.iter_mut().zip(&other.columns).for_each(|(own, more)| Arc::make_mut(own).append(more));
            self.len += other.len;
        }
    }

    /// Adds the columns of as many other rows behind these.
    pub(crate) fn beside(self, other: Chunk) -> Chunk {
        Chunk::new(self.len, self.columns.into_iter().chain(other.columns))
    }

    /// Tells which rows have the same codes in the wanted columns. Returns `None` unless these have nothing but codes, and few.
    pub(super) fn repetitions(&self, is_wanted: impl Fn(usize) -> bool) -> Option<Repetitions> {
        let (mut combinations, mut kinds) = (1, Vec::new());
        for (_, column) in self.columns.iter().enumerate().filter(|(slot, _)| is_wanted(*slot)) {
            let Vector::Coded { dictionary, codes } = &**column else { return None };
            let values = dictionary.values.len();
            combinations = Some(combinations * values).filter(|combinations| *combinations <= COMBINATIONS_MAX)?;
            kinds.resize(self.len, 0);
            kinds.iter_mut().zip(codes).for_each(|(kind, code)| *kind = *kind * values as u32 + u32::from(*code));
        }
        let (mut firsts, mut numbers) = (Vec::new(), vec![NONE; combinations]);
        for (at, kind) in kinds.iter_mut().enumerate() {
            let number = &mut numbers[*kind as usize];
            if *number == NONE {
                *number = firsts.len() as u32;
                firsts.push(at as u32);
            }
            *kind = *number;
        }
        (!kinds.is_empty()).then_some(Repetitions { firsts, kinds })
    }
}

impl Keyed {
    pub(crate) fn len(&self) -> usize {
        self.rows.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub(crate) fn size_bytes(&self) -> usize {
        self.keys.size_bytes() + self.rows.size_bytes()
    }

    pub(crate) fn gather(&self, positions: &[u32]) -> Keyed {
        Keyed { keys: self.keys.gather(positions), rows: self.rows.gather(positions) }
    }

    pub(crate) fn slice(&self, rows: Range<usize>) -> Keyed {
        Keyed { keys: self.keys.slice(rows.clone()), rows: self.rows.slice(rows) }
    }

    pub(crate) fn append(&mut self, other: Keyed) {
        self.keys.append(other.keys);
        self.rows.append(other.rows);
    }
}

/// A [`Vector`] as it is written.
#[derive(Serialize, Deserialize)]
enum Written<'a> {
    Nulls,
    Numbers(Cow<'a, Numbers>),
    Coded(Cow<'a, [Value]>, Cow<'a, [u8]>),
    Values(Cow<'a, [Value]>),
}

impl Serialize for Chunk {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let written = self.columns.iter().map(|column| match &**column {
            Vector::Nulls(_) => Written::Nulls,
            Vector::Numbers(numbers) => Written::Numbers(Cow::Borrowed(numbers)),
            Vector::Coded { dictionary, codes } => Written::Coded(dictionary.as_slice().into(), codes.into()),
            Vector::Values(values) => Written::Values(values.as_slice().into()),
        });
        (self.len, Vec::from_iter(written)).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Chunk {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Chunk, D::Error> {
        let (len, written) = <(usize, Vec<Written<'_>>)>::deserialize(deserializer)?;
        let values = |values: Cow<'_, [Value]>| values.into_owned().into_iter().collect();
        let read = |written| {
            let column = match written {
                Written::Nulls => Vector::Nulls(len),
                Written::Numbers(numbers) if numbers.nulls.len() <= len => Vector::Numbers(numbers.into_owned()),
                Written::Coded(all, codes) if codes.iter().all(|code| usize::from(*code) < all.len()) => {
                    Vector::Coded { dictionary: Arc::new(values(all)), codes: codes.into_owned() }
                }
                Written::Values(all) => Vector::Values(values(all)),
                Written::Numbers(_) | Written::Coded(..) => return None,
            };
            (column.len() == len).then(|| Arc::new(column))
        };
        let columns = written.into_iter().map(read).collect::<Option<_>>().filter(|_| len <= READ_ROWS_MAX);
        Ok(Chunk { columns: columns.ok_or_else(|| D::Error::custom("malformed columns"))?, len })
    }
}
