//! Rows and index entries as keys and values.
//!
//! A *storage row* has one slot for each visible column of the table, in order, and, where the primary index is keyed by a
//! hidden row id, one more at the end for it (`Value::Int8`).
//!
//! | index | key, after `0x10`, table id, index id | value |
//! |---|---|---|
//! | primary | key columns, or the hidden row id | the other columns |
//! | unique | its columns; where one is NULL, also the primary key | the primary key, INCLUDEd columns |
//! | not unique | its columns, then what is left of the primary key | INCLUDEd columns |
//!
//! The value is a version byte and then, in order of column ids, a tag (column id and kind) and the content of each column.
//! A column that is absent was added later and has its `missing` value; one that the table does not have was dropped. Key
//! columns whose key form loses something (the scale of a numeric, the padding of CHAR) are in the value too.

use std::ops::Bound;

use base::{IndexId, Span, TableId, span::prefix_end};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{
    catalog::{
        descriptor::{Column, ColumnId, Index, IndexColumn, IndexKind, Table},
        records::{TABLES, index_prefix, table_prefix},
    },
    error::{Result, SqlError},
    types::{DataType, Value, convert::IntoValue, described::Padded},
};

pub mod classes;
pub(crate) mod columns;
pub mod inverted;
pub mod key;
mod value;

/// The length of what every key begins with: which index it is of.
pub const PREFIX_BYTES: usize = 9;

/// All keys of an index.
pub fn index_span(table: TableId, index: IndexId) -> Span {
    Span::prefix(&index_prefix(table, index))
}

/// All keys of a table.
pub fn table_span(table: TableId) -> Span {
    Span::prefix(&table_prefix(table))
}

/// Table and index of a user key.
pub fn locate(key: &[u8]) -> Option<(TableId, IndexId)> {
    let (&TABLES, rest) = key.split_first()? else { return None };
    let table = u32::from_be_bytes(rest.get(..4)?.try_into().ok()?);
    let index = u32::from_be_bytes(rest.get(4..8)?.try_into().ok()?);
    Some((TableId(table), IndexId(index)))
}

/// Returns the value of a row or an entry after `change` was applied to some of its columns, given by id and type.
pub fn change_columns(stored: &[u8], columns: &[(ColumnId, DataType)], change: impl Fn(&mut Value)) -> Result<Vec<u8>> {
    let malformed = || SqlError::internal("a malformed row");
    let (mut fields, mut out) = (value::Fields::new(stored).ok_or_else(malformed)?, vec![value::VERSION]);
    while let Some(field) = fields.next().map_err(|_| malformed())? {
        let Some((_, ty)) = columns.iter().find(|(id, _)| id.0 == field.id) else {
            out.extend_from_slice(field.raw);
            continue;
        };
        let mut column = field.decode(*ty).ok_or_else(malformed)?;
        change(&mut column);
        value::put(&mut out, field.id, &column)?;
    }
    Ok(out)
}

/// How one index of one version of a table is laid out. Made once for a plan; it travels with pushdown programs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct IndexLayout {
    prefix: Vec<u8>,
    primary: bool,
    unique: bool,
    /// The index's own columns.
    columns: Vec<KeyColumn>,
    /// Columns of the primary key that are not among them (secondary indexes).
    rest: Vec<KeyColumn>,
    /// In order of column ids.
    stored: Vec<StoredColumn>,
    width: usize,
    /// Rows are keyed by a hidden row id, in the last slot.
    hidden: bool,
    /// Of a partial index: the slot that says whether a row has an entry. Whoever reads entries need not know.
    #[serde(skip)]
    predicate: Option<usize>,
    /// Of an inverted index: where its terms come from. `columns` has the term alone then.
    #[serde(skip)]
    parts: Vec<inverted::Part>,
    /// `NULLS NOT DISTINCT`.
    #[serde(skip)]
    nulls_are_equal: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KeyColumn {
    pub slot: usize,
    pub ty: DataType,
    pub descending: bool,
    pub nulls_first: bool,
}

impl KeyColumn {
    fn plain(slot: usize, ty: DataType) -> KeyColumn {
        KeyColumn { slot, ty, descending: false, nulls_first: false }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct StoredColumn {
    id: u16,
    slot: usize,
    ty: DataType,
    missing: Value,
}

/// The hidden row id is stored under the one id that no column has.
const HIDDEN_COLUMN: u16 = 0;
/// The term of an inverted index stands in no slot of a row.
const TERM_SLOT: usize = usize::MAX;

impl IndexLayout {
    pub fn new(id: TableId, table: &Table, index: &Index) -> Result<IndexLayout> {
        let primary_index = table.primary();
        let primary = index.kind == IndexKind::Primary;
        let hidden = primary_index.hidden_row_id;
        let width = table.columns.len() + usize::from(hidden);
        let (expressions, predicate) = computed_slots(table, index, width);
        let mut columns = match primary && hidden {
            true => vec![hidden_column(width)],
            false => key_columns(table, &index.columns, &expressions)?,
        };
        let options = table.index_options(index);
        let mut parts = Vec::new();
        if table.exclusion(index).is_some() {
            // Conflicts are told from the keys, and that of a record does not give its fields back.
            if let Some(part) = columns.iter().find(|part| part.ty.element().unwrap_or(part.ty).is_composite()) {
                return Err(SqlError::unsupported(format!("an exclusion constraint on type {}", part.ty)));
            }
            columns = table.key_order(index).into_iter().map(|at| columns[at].clone()).collect();
        } else if options.method.is_inverted() {
            for (position, KeyColumn { slot, ty, .. }) in columns.drain(..).enumerate() {
                let by_trigrams = options.classes.get(&position).is_some_and(|class| class.ends_with("_trgm_ops"));
                parts.push(inverted::Part { position: position as u8, slot, ty, by_trigrams });
            }
            columns.push(KeyColumn::plain(TERM_SLOT, DataType::BYTEA));
        }
        let row_key = table.coming_key_for(index).unwrap_or(primary_index);
        let rest = match (primary, row_key.hidden_row_id) {
            (true, _) => Vec::new(),
            (false, true) => vec![hidden_column(width)],
            (false, false) => key_columns(table, &row_key.columns, &[])?
                .into_iter()
                .filter(|part| columns.iter().all(|own| own.slot != part.slot))
                // How the rest is ordered matters to nobody: the plain form.
                .map(|part| KeyColumn { descending: false, nulls_first: false, ..part })
                .collect(),
        };
        let mut layout = IndexLayout {
            prefix: index_prefix(id, index.id),
            primary,
            unique: index.unique || primary,
            columns,
            rest,
            stored: Vec::new(),
            width,
            hidden,
            predicate,
            parts,
            nulls_are_equal: options.nulls_are_equal,
        };
        layout.stored = layout.stored_columns(table, index)?;
        Ok(layout)
    }

    fn stored_columns(&self, table: &Table, index: &Index) -> Result<Vec<StoredColumn>> {
        let in_key = |slot: usize| self.columns.iter().chain(&self.rest).any(|part| part.slot == slot);
        let in_rest = |slot: usize| self.rest.iter().any(|part| part.slot == slot);
        let mut stored = Vec::new();
        for (slot, column) in table.columns.iter().enumerate() {
            let wanted = if self.primary {
                !in_key(slot) || key::is_lossy(column.ty)
            } else {
                // A unique index has the primary key in its key only where there are NULLs: so it is always in the value.
                (in_key(slot) && key::is_lossy(column.ty))
                    || (self.unique && in_rest(slot))
                    || (index.include.contains(&column.id) && !in_key(slot))
            };
            if wanted {
                stored.push(StoredColumn { id: column.id.0, slot, ty: column.ty, missing: missing_value(column) });
            }
        }
        if !self.primary && self.unique && self.hidden {
            let (id, slot) = (HIDDEN_COLUMN, self.width - 1);
            stored.push(StoredColumn { id, slot, ty: DataType::INT8, missing: Value::Null });
        }
        stored.sort_by_key(|column| column.id);
        if stored.windows(2).any(|pair| pair[0].id == pair[1].id) {
            return Err(SqlError::internal("two columns of one id"));
        }
        Ok(stored)
    }

    /// Slots of a storage row, the hidden row id's included.
    pub fn width(&self) -> usize {
        self.width
    }

    /// The slot of the hidden row id, where rows are keyed by one.
    pub fn hidden_slot(&self) -> Option<usize> {
        self.hidden.then(|| self.width - 1)
    }

    pub fn columns(&self) -> &[KeyColumn] {
        &self.columns
    }

    /// Whether it is a unique index (the primary index is one).
    pub fn is_unique(&self) -> bool {
        self.unique
    }

    /// Whether the row has an entry: a partial index leaves rows out. The row must be complete (`Target::complete`).
    pub fn has_entry(&self, row: &[Value]) -> Result<bool> {
        match self.predicate {
            None => Ok(true),
            Some(slot) => Ok(matches!(self.at(row, slot)?, Value::Bool(true))),
        }
    }

    /// Whether something about an entry is computed from the row, so that the storage row alone does not tell it.
    pub fn is_computed(&self) -> bool {
        self.predicate.is_some() || self.columns.iter().any(|part| part.slot >= self.width)
    }

    /// The same layout for rows that are so wide that what was computed for the key is read back, too.
    pub fn with_computed_keys(&self) -> IndexLayout {
        let width = self.columns.iter().map(|part| part.slot + 1).fold(self.width, usize::max);
        IndexLayout { width, hidden: false, ..self.clone() }
    }

    /// The slot of a partial index's predicate.
    pub fn predicate_slot(&self) -> Option<usize> {
        self.predicate
    }

    /// Whether an entry of this index has the column of a slot (else the row must be fetched from the primary index).
    pub fn provides(&self, slot: usize) -> bool {
        self.columns.iter().chain(&self.rest).any(|part| part.slot == slot)
            || self.stored.iter().any(|column| column.slot == slot)
    }

    /// Whether the row's key in this unique index must be unique: not where a column is NULL.
    pub fn must_be_unique(&self, row: &[Value]) -> bool {
        self.unique && (self.primary || !self.has_null(row))
    }

    fn has_null(&self, row: &[Value]) -> bool {
        !self.nulls_are_equal && self.columns.iter().any(|part| row.get(part.slot).is_none_or(Value::is_null))
    }

    /// The columns of an inverted index; none for an ordered one.
    pub fn inverted_parts(&self) -> &[inverted::Part] {
        &self.parts
    }

    /// The keys of all entries of a complete row, in order: one at most, unless the index is inverted.
    pub fn entry_keys(&self, row: &[Value]) -> Result<Vec<Bytes>> {
        if !self.has_entry(row)? {
            return Ok(Vec::new());
        }
        if self.parts.is_empty() {
            return Ok(vec![self.encode_key(row)?]);
        }
        let (mut keys, mut rest) = (Vec::new(), Vec::new());
        self.put_columns(&mut rest, &self.rest, row)?;
        for part in &self.parts {
            for term in part.terms(self.at(row, part.slot)?)? {
                keys.push([&self.prefix_key(&[Value::Bytea(term.into())])?[..], &rest].concat().into());
            }
        }
        Ok(keys)
    }

    /// The entries of an inverted index that have a term.
    pub fn term_span(&self, wanted: inverted::Wanted) -> Result<Span> {
        let (end, term) = (Value::Bytea(prefix_end(&wanted.term)), Value::Bytea(wanted.term.into()));
        let upper = if wanted.is_prefix { Bound::Excluded(&end) } else { Bound::Included(&term) };
        self.range_span(&[], Bound::Included(&term), upper)
    }

    fn put_columns(&self, out: &mut Vec<u8>, columns: &[KeyColumn], row: &[Value]) -> Result<()> {
        columns.iter().try_for_each(|part| key::put(out, self.at(row, part.slot)?, part))
    }

    /// The key of a row's entry in an ordered index.
    pub fn encode_key(&self, row: &[Value]) -> Result<Bytes> {
        let mut out = Vec::with_capacity(PREFIX_BYTES + 10 * (self.columns.len() + self.rest.len()));
        self.write_key(row, &mut out).map(|()| out.into())
    }

    /// As [`IndexLayout::encode_key`], into a buffer that is cleared first.
    pub fn write_key(&self, row: &[Value], out: &mut Vec<u8>) -> Result<()> {
        out.clone_from(&self.prefix);
        self.put_columns(out, &self.columns, row)?;
        if !self.primary && (!self.unique || self.has_null(row)) {
            self.put_columns(out, &self.rest, row)?;
        }
        Ok(())
    }

    /// The value of a row's entry.
    pub fn encode_value(&self, row: &[Value]) -> Result<Bytes> {
        let mut out = Vec::with_capacity(16 + self.stored.len() * 8);
        self.write_value(row, &mut out).map(|()| out.into())
    }

    /// As [`IndexLayout::encode_value`], into a buffer that is cleared first.
    pub fn write_value(&self, row: &[Value], out: &mut Vec<u8>) -> Result<()> {
        out.clear();
        out.push(value::VERSION);
        self.stored.iter().try_for_each(|column| value::put(out, column.id, self.at(row, column.slot)?))
    }

    /// Returns as much of a complete row as an entry tells, computed keys included.
    pub fn row_of_entry(&self, key: &[u8], value: &[u8]) -> Result<Vec<Value>> {
        let mut row = self.empty_row();
        for (part, value) in
            self.columns.iter().zip(self.decode_columns(key)?).filter(|(part, _)| part.slot != TERM_SLOT)
        {
            row.resize(row.len().max(part.slot + 1), Value::Null);
            row[part.slot] = value;
        }
        self.decode(key, value, &mut row, None).map(|()| row)
    }

    pub fn encode(&self, row: &[Value]) -> Result<(Bytes, Bytes)> {
        Ok((self.encode_key(row)?, self.encode_value(row)?))
    }

    fn at<'a>(&self, row: &'a [Value], slot: usize) -> Result<&'a Value> {
        row.get(slot).ok_or_else(|| SqlError::internal("a row is too short for its table"))
    }

    /// A row of NULLs, to decode into.
    pub fn empty_row(&self) -> Vec<Value> {
        // With room for the key that scans put behind it.
        let mut row = Vec::with_capacity(self.width + 1);
        row.resize_with(self.width, || Value::Null);
        row
    }

    /// Reads the columns that an entry has into their slots; the others are left alone. With `needed`, only the slots that
    /// are marked.
    pub fn decode(&self, key: &[u8], value: &[u8], row: &mut [Value], needed: Option<&[bool]>) -> Result<()> {
        if row.len() < self.width {
            return Err(SqlError::internal("a row is too short for its table"));
        }
        // What was computed for the key is not read back.
        let wanted =
            |slot: usize| slot < self.width && needed.is_none_or(|needed| needed.get(slot).copied().unwrap_or(false));
        self.decode_key(key, row, &wanted)?;
        self.decode_value(value, row, &wanted)
    }

    /// The values of the index's own columns in a key.
    pub fn decode_columns(&self, key: &[u8]) -> Result<Vec<Value>> {
        let mut input = key.strip_prefix(&self.prefix[..]).ok_or_else(|| corrupt("a key of another index"))?;
        let take = |column| key::take(&mut input, column).map_err(|_| corrupt("a malformed key"));
        self.columns.iter().map(take).collect()
    }

    fn decode_key(&self, key: &[u8], row: &mut [Value], wanted: &impl Fn(usize) -> bool) -> Result<()> {
        let mut input = key.strip_prefix(&self.prefix[..]).ok_or_else(|| corrupt("a key of another index"))?;
        let rest: &[KeyColumn] = if self.unique { &[] } else { &self.rest };
        // What is after the last column wanted needs no reading.
        let through_last =
            |parts: &[KeyColumn]| parts.iter().rposition(|part| wanted(part.slot)).map_or(0, |at| at + 1);
        let rest = &rest[..through_last(rest)];
        let own = if rest.is_empty() { &self.columns[..through_last(&self.columns)] } else { &self.columns };
        let mut unwanted = Value::Null;
        for part in own.iter().chain(rest) {
            let place = if wanted(part.slot) { &mut row[part.slot] } else { &mut unwanted };
            key::take_into(&mut input, part, place).map_err(|_| corrupt("a malformed key"))?;
        }
        Ok(())
    }

    fn decode_value(&self, value: &[u8], row: &mut [Value], wanted: &impl Fn(usize) -> bool) -> Result<()> {
        self.each_field(value, wanted, |column, field| {
            let place = &mut row[column.slot];
            match field {
                Some(field) => field.decode_into(column.ty, place).ok_or_else(|| corrupt("a malformed column"))?,
                None => *place = column.missing.clone(),
            }
            Ok(())
        })
    }

    /// Visits the wanted columns of a value, each with its field if it has one. What lies behind the last of them is not read.
    fn each_field(
        &self,
        value: &[u8],
        wanted: &impl Fn(usize) -> bool,
        mut visit: impl FnMut(&StoredColumn, Option<value::Field<'_>>) -> Result<()>,
    ) -> Result<()> {
        let mut fields = value::Fields::new(value);
        // Both are in the order of column ids.
        for column in self.stored.iter().filter(|column| wanted(column.slot)) {
            visit(column, find_field(&mut fields, column.id)?)?;
        }
        Ok(())
    }

    /// The value with only the marked slots' columns in it; decodes as before, for those. `out` is a buffer to work in.
    pub fn project_value(&self, value: &[u8], needed: &[bool], out: &mut Vec<u8>) -> Result<Bytes> {
        out.clear();
        out.push(value::VERSION);
        self.each_field(value, &|slot| needed.get(slot) == Some(&true), |_, field| {
            out.extend_from_slice(field.map_or(&[], |field| field.raw));
            Ok(())
        })?;
        Ok(Bytes::copy_from_slice(out))
    }

    /// All entries.
    pub fn span(&self) -> Span {
        Span::prefix(&self.prefix)
    }

    /// Entries whose first columns have these values (NULL means IS NULL). With all columns of a unique index, none of them
    /// NULL, the span's start is the key itself.
    pub fn prefix_span(&self, values: &[Value]) -> Result<Span> {
        Ok(Span::prefix(&self.prefix_key(values)?))
    }

    /// The beginning of the keys whose first columns have these values.
    pub fn prefix_key(&self, values: &[Value]) -> Result<Vec<u8>> {
        let mut out = self.prefix.clone();
        for (part, value) in self.columns.iter().chain(&self.rest).zip(values) {
            key::put(&mut out, value, part)?;
        }
        Ok(out)
    }

    /// Entries whose first columns equal `equal` and whose next column lies within the bounds. NULLs of that column are
    /// outside. With both bounds open: IS NOT NULL.
    pub fn range_span(&self, equal: &[Value], lower: Bound<&Value>, upper: Bound<&Value>) -> Result<Span> {
        let prefix = self.prefix_key(equal)?;
        let part = self.columns.get(equal.len()).ok_or_else(|| SqlError::internal("a range on no column"))?;
        let encoded = |value: &Value| -> Result<Vec<u8>> {
            let mut out = prefix.clone();
            key::put(&mut out, value, part)?;
            Ok(out)
        };
        let not_null = [&prefix[..], &[key::not_null_marker(part)]].concat();
        // In a descending column the greater values come first.
        let (first, last) = if part.descending { (upper, lower) } else { (lower, upper) };
        let start: Bytes = match first {
            Bound::Included(value) => encoded(value)?.into(),
            Bound::Excluded(value) => prefix_end(&encoded(value)?),
            Bound::Unbounded => not_null.clone().into(),
        };
        let end = match last {
            Bound::Included(value) => prefix_end(&encoded(value)?),
            Bound::Excluded(value) => encoded(value)?.into(),
            Bound::Unbounded => prefix_end(&not_null),
        };
        Ok(Span { start, end })
    }
}

/// Passes on to the field of a column, in a value that [`value::Fields::new`] may have refused.
#[inline]
fn find_field<'v>(fields: &mut Option<value::Fields<'v>>, id: u16) -> Result<Option<value::Field<'v>>> {
    let fields = fields.as_mut().ok_or_else(|| corrupt("a row of an unknown version"))?;
    fields.find(id).map_err(|_| corrupt("a malformed row"))
}

/// Stores a number as an `int4`, if that is the type, or else as an `int8`. Returns `None` if it does not fit.
#[inline]
fn put_integer(number: i64, ty: DataType, place: &mut Value) -> Option<()> {
    match (ty == DataType::INT4, place) {
        (true, Value::Int4(old)) => *old = number.try_into().ok()?,
        (true, place) => *place = Value::Int4(number.try_into().ok()?),
        (false, Value::Int8(old)) => *old = number,
        (false, place) => *place = Value::Int8(number),
    }
    Some(())
}

#[cold]
fn corrupt(what: &str) -> SqlError {
    SqlError::internal(format!("corrupt data: {what}"))
}

fn missing_value(column: &Column) -> Value {
    match &column.missing {
        // As descriptors of earlier versions have it.
        Some(Value::Text(text)) if column.ty == DataType::BPCHAR => Padded(text.clone()).into_value(),
        other => other.clone().unwrap_or_default(),
    }
}

fn hidden_column(width: usize) -> KeyColumn {
    KeyColumn::plain(width - 1, DataType::INT8)
}

/// Where a complete row has what this index computes: its expressions with their types, and its predicate.
fn computed_slots(table: &Table, index: &Index, width: usize) -> (Vec<(usize, DataType)>, Option<usize>) {
    let (mut expressions, mut predicate) = (Vec::new(), None);
    for (slot, part) in (width..).zip(table.computed()).filter(|(_, part)| part.index == index.oid) {
        if part.is_predicate {
            predicate = Some(slot);
        } else {
            expressions.push((slot, part.ty));
        }
    }
    (expressions, predicate)
}

fn key_columns(table: &Table, columns: &[IndexColumn], expressions: &[(usize, DataType)]) -> Result<Vec<KeyColumn>> {
    let mut expressions = expressions.iter().copied();
    columns
        .iter()
        .map(|index_column| {
            let (slot, ty) = match index_column.column {
                ColumnId::EXPRESSION => {
                    expressions.next().ok_or_else(|| SqlError::internal("an index has lost an expression"))?
                }
                id => find(table, id).map(|(slot, column)| (slot, column.ty))?,
            };
            if !key::is_indexable(ty) {
                return Err(SqlError::unsupported(format!("an index on a column of type {ty}")));
            }
            Ok(KeyColumn { slot, ty, descending: index_column.descending, nulls_first: index_column.nulls_first })
        })
        .collect()
}

fn find(table: &Table, id: ColumnId) -> Result<(usize, &Column)> {
    table
        .columns
        .iter()
        .enumerate()
        .find(|(_, column)| column.id == id)
        .ok_or_else(|| SqlError::internal(format!("an index on the unknown column {}", id.0)))
}

#[cfg(test)]
#[path = "encode_test.rs"]
mod tests;
