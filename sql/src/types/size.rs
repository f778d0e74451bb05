//! How much memory values take, roughly: what limits of memory are counted in.

use std::mem::size_of;

use super::{Numeric, Row, Value};

impl Value {
    /// Its bytes, those on the heap included. What values share counts for each.
    #[inline]
    pub(crate) fn size_bytes(&self) -> usize {
        let is_plain = matches!(self, Value::Null | Value::Int4(_) | Value::Int8(_));
        size_of::<Value>() + if is_plain { 0 } else { self.heap_bytes() }
    }

    fn heap_bytes(&self) -> usize {
        match self {
            Value::Text(text) => text.len() + 16,
            Value::Bytea(bytes) => bytes.len() + 32,
            Value::Numeric(Numeric::Large(_)) => 48,
            Value::Array(array) => array.element_bytes() + 64,
            Value::Record(record) => record.values.iter().map(Value::size_bytes).sum::<usize>() + 32,
            Value::Enum(value) => value.rank.bytes().len() + 16,
            Value::Jsonb(jsonb) => jsonb.as_bytes().len() + 32,
            Value::JsonPath(path) => path.size_bytes(),
            Value::Described(value) => value.size_bytes(),
            _ => 0,
        }
    }
}

/// The bytes of a row.
pub(crate) fn row_bytes(row: &Row) -> usize {
    let spare = row.capacity() - row.len();
    size_of::<Row>() + spare * size_of::<Value>() + row.iter().map(Value::size_bytes).sum::<usize>()
}
