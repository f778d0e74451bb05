//! An array as a value. Joins and set-returning functions repeat a row for each of its partners, so a copy must not cost its length.

use std::{
    fmt,
    ops::{Deref, DerefMut},
    sync::{Arc, OnceLock},
};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Array, Value};

/// An array whose copies share their elements until one is changed. It prints and travels as the array alone.
#[derive(Clone)]
pub struct SharedArray(Arc<Measured>);

#[derive(Clone)]
struct Measured {
    array: Array,
    bytes: OnceLock<usize>,
}

impl SharedArray {
    /// Returns the array itself; a copy only if others hold it too.
    pub fn into_inner(self) -> Array {
        Arc::unwrap_or_clone(self.0).array
    }

    /// The memory of the elements, in bytes.
    pub(crate) fn element_bytes(&self) -> usize {
        *self.0.bytes.get_or_init(|| self.values.iter().map(Value::size_bytes).sum())
    }
}

impl From<Array> for SharedArray {
    fn from(array: Array) -> SharedArray {
        SharedArray(Arc::new(Measured { array, bytes: OnceLock::new() }))
    }
}

impl Deref for SharedArray {
    type Target = Array;

    fn deref(&self) -> &Array {
        &self.0.array
    }
}

impl DerefMut for SharedArray {
    fn deref_mut(&mut self) -> &mut Array {
        let own = Arc::make_mut(&mut self.0);
        own.bytes.take();
        &mut own.array
    }
}

impl fmt::Debug for SharedArray {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.array.fmt(f)
    }
}

impl Serialize for SharedArray {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.array.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for SharedArray {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<SharedArray, D::Error> {
        Array::deserialize(deserializer).map(SharedArray::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::DataType;

    #[test]
    fn a_change_reaches_neither_the_other_copies_nor_an_old_size() {
        let first = SharedArray::from(Array::new(DataType::INT4, vec![Value::Int4(1)]));
        let (mut second, bytes) = (first.clone(), first.element_bytes());
        assert_eq!(first.values.as_ptr(), second.values.as_ptr());
        second.values.push(Value::Int4(2));
        assert_eq!((first.values.len(), first.element_bytes()), (1, bytes));
        assert_eq!((second.values.len(), second.element_bytes()), (2, 2 * bytes));
    }
}
