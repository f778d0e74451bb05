//! Rows of an index as columns, for the column cache of a node (`txn::ColumnCache`). A column gives back its values, and its fields byte for
//! byte as they are stored.
//!
//! | form | for | bytes a row |
//! |---|---|---|
//! | [`Numbers`] | integers, dates, times, numerics of one scale | 2, 4 or 8, by how far they lie apart |
//! | [`Dictionary`] | up to 256 different values | 1 |
//! | plain | anything else | the field, and 4 |

use std::sync::Arc;

use foldhash::HashMap;
use txn::ByteStrings;

use super::{IndexLayout, StoredColumn, corrupt, find_field, value};
use crate::{
    error::Result,
    types::{DataType, Row, Value},
    vector::{self, Unit, Values, Vector, pick},
};

/// Some columns of the rows of a segment.
#[derive(Default)]
pub struct Columns(Vec<(Source, Arc<Column>)>);

/// What a column is read from, and as what. Slots will not do for its name: they change with the table.
#[derive(Clone)]
pub struct Source {
    place: Place,
    ty: DataType,
    /// The value of a row that has no such field.
    missing: Value,
    /// The same as a field: 1.0 and 1.00 are equal values, but make different columns.
    missing_field: Vec<u8>,
}

impl PartialEq for Source {
    fn eq(&self, other: &Source) -> bool {
        (self.place, self.ty, &self.missing_field) == (other.place, other.ty, &other.missing_field)
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Place {
    Field { id: u16 },
    Key { position: usize },
}

pub enum Column {
    Numbers(Numbers),
    Dictionary(Dictionary),
    Plain(Plain),
}

/// Values that are one `i64` each, in its order.
pub struct Numbers {
    pub unit: Unit,
    pub least: i64,
    pub greatest: i64,
    offsets: Offsets,
    /// Empty if there is no NULL.
    nulls: Vec<bool>,
    id: u16,
    null_field: Vec<u8>,
}

/// From the least number.
enum Offsets {
    Short(Vec<u16>),
    Medium(Vec<u32>),
    Long(Vec<u64>),
}

pub struct Dictionary {
    values: Arc<Values>,
    /// Of each value.
    fields: ByteStrings,
    codes: Vec<u8>,
}

/// The fields one after the other; an empty one is missing.
pub struct Plain {
    source: Source,
    fields: ByteStrings,
}

/// Columns in the making.
pub struct Transposer<'l> {
    layout: &'l IndexLayout,
    known: Vec<(Source, Arc<Column>)>,
    /// Each with its slot: those from the key, and those from the value, in the order of their ids.
    of_key: Vec<(usize, Plain)>,
    of_value: Vec<(usize, Plain)>,
    /// Where keys are decoded.
    row: Row,
}

impl IndexLayout {
    /// Returns where the entries have the column of a slot, if they have it.
    pub fn source(&self, slot: usize) -> Option<Source> {
        if let Some(StoredColumn { id, ty, missing, .. }) = self.stored.iter().find(|column| column.slot == slot) {
            let mut missing_field = Vec::new();
            value::put(&mut missing_field, *id, missing).expect("every value has a field");
            return Some(Source { place: Place::Field { id: *id }, ty: *ty, missing: missing.clone(), missing_field });
        }
        let mut parts = self.columns.iter().chain(self.rest.iter().filter(|_| !self.unique)).enumerate();
        let (position, part) = parts.find(|(_, part)| part.slot == slot && slot < self.width)?;
        Some(Source { place: Place::Key { position }, ty: part.ty, missing: Value::Null, missing_field: Vec::new() })
    }

    /// Returns the marked slots whose columns lie in the value, in their order there.
    pub fn stored_slots(&self, marked: &[bool]) -> Vec<usize> {
        self.stored.iter().map(|column| column.slot).filter(|slot| marked.get(*slot) == Some(&true)).collect()
    }
}

impl Columns {
    pub fn get(&self, source: &Source) -> Option<&Column> {
        self.0.iter().find(|(known, _)| known == source).map(|(_, column)| &**column)
    }
}

impl txn::Columns for Columns {
    fn size_bytes(&self) -> usize {
        self.0.iter().map(|(source, column)| source.missing.size_bytes() + column.size_bytes()).sum()
    }
}

/// Replaces the content of `out` with the value of a row that has only these columns: see [`IndexLayout::project_value`].
pub fn put_row(columns: &[&Column], row: usize, out: &mut Vec<u8>) -> Result<()> {
    out.clear();
    out.push(value::VERSION);
    for column in columns {
        match column {
            Column::Numbers(numbers) => match numbers.get(row) {
                Some(number) => value::put(out, numbers.id, &numbers.unit.value(number))?,
                None => out.extend_from_slice(&numbers.null_field),
            },
            Column::Dictionary(dictionary) => {
                out.extend_from_slice(dictionary.fields.get(dictionary.codes[row].into()))
            }
            Column::Plain(plain) => out.extend_from_slice(plain.field(row)),
        }
    }
    Ok(())
}

impl Column {
    /// Returns the values of some rows.
    pub fn gather(&self, rows: &[u32]) -> Result<Vector> {
        match self {
            Column::Numbers(numbers) => Ok(Vector::Numbers(numbers.gather(rows))),
            Column::Dictionary(dictionary) => Ok(Vector::coded(&dictionary.values, pick(&dictionary.codes, rows))),
            Column::Plain(plain) => rows.iter().map(|row| plain.value(*row as usize)).collect(),
        }
    }

    fn size_bytes(&self) -> usize {
        let content = match self {
            Column::Numbers(numbers) => numbers.offsets.size_bytes() + numbers.nulls.len(),
            Column::Dictionary(Dictionary { values, fields, codes }) => {
                values.size_bytes() + fields.size_bytes() + codes.len()
            }
            Column::Plain(plain) => plain.fields.size_bytes(),
        };
        size_of::<Column>() + content
    }
}

impl Numbers {
    /// Returns `None` for a NULL.
    #[inline(always)]
    pub fn get(&self, row: usize) -> Option<i64> {
        let offset = match &self.offsets {
            Offsets::Short(offsets) => offsets[row].into(),
            Offsets::Medium(offsets) => offsets[row].into(),
            Offsets::Long(offsets) => offsets[row],
        };
        (self.nulls.get(row) != Some(&true)).then_some(self.least.wrapping_add_unsigned(offset))
    }

    fn gather(&self, rows: &[u32]) -> vector::Numbers {
        fn widened<T: Copy + Into<u64>>(offsets: &[T], least: i64, rows: &[u32]) -> Vec<i64> {
            rows.iter().map(|row| least.wrapping_add_unsigned(offsets[*row as usize].into())).collect()
        }
        let numbers = match &self.offsets {
            Offsets::Short(offsets) => widened(offsets, self.least, rows),
            Offsets::Medium(offsets) => widened(offsets, self.least, rows),
            Offsets::Long(offsets) => widened(offsets, self.least, rows),
        };
        let nulls = if self.nulls.is_empty() { Vec::new() } else { pick(&self.nulls, rows) };
        vector::Numbers { unit: self.unit, numbers, nulls }
    }

    /// Returns `None` unless the values have one unit, and the fields follow from them.
    fn of(plain: &Plain) -> Result<Option<Numbers>> {
        let (mut unit, mut null_field, mut numbers) = (None, None, Vec::with_capacity(plain.len()));
        for row in 0..plain.len() {
            let (field, value) = (plain.field(row), plain.value(row)?);
            numbers.push(match Unit::of(&value) {
                Some((own, number)) if !field.is_empty() && *unit.get_or_insert(own) == own => Some(number),
                None if value.is_null() && *null_field.get_or_insert(field) == field => None,
                _ => return Ok(None),
            });
        }
        let present = || numbers.iter().flatten().copied();
        let (Some(unit), Some(least), Some(greatest)) = (unit, present().min(), present().max()) else {
            return Ok(None);
        };
        let offsets = numbers.iter().map(|number| number.map_or(0, |number| number.abs_diff(least)));
        let offsets = match greatest.abs_diff(least) {
            0..=0xffff => Offsets::Short(offsets.map(|offset| offset as u16).collect()),
            0x1_0000..=0xffff_ffff => Offsets::Medium(offsets.map(|offset| offset as u32).collect()),
            _ => Offsets::Long(offsets.collect()),
        };
        let nulls = if null_field.is_some() { numbers.iter().map(Option::is_none).collect() } else { Vec::new() };
        let (id, null_field) = (plain.source.field_id(), null_field.unwrap_or_default().to_vec());
        Ok(Some(Numbers { unit, least, greatest, offsets, nulls, id, null_field }))
    }
}

impl Offsets {
    fn size_bytes(&self) -> usize {
        match self {
            Offsets::Short(offsets) => size_of_val(&offsets[..]),
            Offsets::Medium(offsets) => size_of_val(&offsets[..]),
            Offsets::Long(offsets) => size_of_val(&offsets[..]),
        }
    }
}

impl Dictionary {
    /// Returns `None` unless the fields are few, and repeat.
    fn of(plain: &Plain) -> Result<Option<Dictionary>> {
        let (mut values, mut fields) = (Values::default(), ByteStrings::default());
        let mut codes = Vec::with_capacity(plain.len());
        let mut known: HashMap<&[u8], usize> = HashMap::default();
        for row in 0..plain.len() {
            let position = *known.entry(plain.field(row)).or_insert(fields.len());
            let Some(code) = u8::try_from(position).ok().filter(|_| position < plain.len() / 2) else {
                return Ok(None);
            };
            if position == fields.len() {
                values.push(plain.value(row)?);
                fields.push(plain.field(row));
            }
            codes.push(code);
        }
        fields.shrink_to_fit();
        Ok(Some(Dictionary { values: Arc::new(values), fields, codes }))
    }
}

impl Plain {
    fn len(&self) -> usize {
        self.fields.len()
    }

    fn field(&self, row: usize) -> &[u8] {
        self.fields.get(row)
    }

    fn value(&self, row: usize) -> Result<Value> {
        match self.field(row) {
            [] => Ok(self.source.missing.clone()),
            field => value::decode_field(field, self.source.ty).ok_or_else(|| corrupt("a malformed column")),
        }
    }

    fn into_column(mut self) -> Result<Column> {
        if let Some(numbers) = Numbers::of(&self)? {
            return Ok(Column::Numbers(numbers));
        }
        if let Some(dictionary) = Dictionary::of(&self)? {
            return Ok(Column::Dictionary(dictionary));
        }
        self.fields.shrink_to_fit();
        Ok(Column::Plain(self))
    }
}

impl Source {
    /// A column of the key gets fields too, which never leave it.
    fn field_id(&self) -> u16 {
        match self.place {
            Place::Field { id } => id,
            Place::Key { .. } => 0,
        }
    }
}

impl<'l> Transposer<'l> {
    /// Will add the columns that `known` lacks, each given with its slot.
    pub fn new(layout: &'l IndexLayout, wanted: &[(usize, Source)], known: Option<&Columns>) -> Transposer<'l> {
        let lacking = wanted.iter().filter(|(_, source)| known.is_none_or(|known| known.get(source).is_none()));
        let (of_key, mut of_value): (Vec<_>, Vec<_>) = lacking
            .map(|(slot, source)| (*slot, Plain { source: source.clone(), fields: ByteStrings::default() }))
            .partition(|(_, plain)| matches!(plain.source.place, Place::Key { .. }));
        of_value.sort_by_key(|(_, plain)| plain.source.field_id());
        let known = known.map(|known| known.0.clone()).unwrap_or_default();
        Transposer { layout, known, of_key, of_value, row: layout.empty_row() }
    }

    pub fn push(&mut self, key: &[u8], value: &[u8]) -> Result<()> {
        if !self.of_key.is_empty() {
            self.layout.decode_key(key, &mut self.row, &|slot| self.of_key.iter().any(|(own, _)| *own == slot))?;
        }
        for (slot, plain) in &mut self.of_key {
            plain.fields.push_with(|field| value::put(field, plain.source.field_id(), &self.row[*slot]))?;
        }
        let mut fields = value::Fields::new(value);
        for (_, plain) in &mut self.of_value {
            let field = find_field(&mut fields, plain.source.field_id())?;
            plain.fields.push(field.map_or(&[], |field| field.raw));
        }
        Ok(())
    }

    pub fn into_columns(mut self) -> Result<Columns> {
        for (_, plain) in self.of_key.into_iter().chain(self.of_value) {
            self.known.push((plain.source.clone(), Arc::new(plain.into_column()?)));
        }
        Ok(Columns(self.known))
    }
}
