//! Arrays: their shapes and bounds. How they look as text is in `text`, assignment to their parts in `assign`.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

use super::{DataType, StoredType, Value};
use crate::error::{Result, SqlError, SqlState};

mod assign;
mod shared;
pub(super) mod text;

pub use shared::SharedArray;

/// As in PostgreSQL.
pub const DIMENSIONS_MAX: usize = 6;

/// An array. Of one with several dimensions the values are arrays of the same element type, all with the same bounds:
/// [`Array::nested`] sees to that.
#[derive(Clone, Debug)]
pub struct Array {
    pub element: DataType,
    /// The subscript of the first value. It means nothing where there is none.
    pub lower: i32,
    pub values: Vec<Value>,
}

/// The subscripts of one dimension.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    pub lower: i32,
    pub length: usize,
}

impl Bounds {
    /// Fails with 54000 unless the subscript behind the last one is an `integer` too.
    pub fn new(lower: i32, length: usize) -> Result<Bounds> {
        match i32::try_from(length).ok().and_then(|length| lower.checked_add(length)) {
            Some(_) => Ok(Bounds { lower, length }),
            None => {
                let message = format!("array lower bound is too large: {lower}");
                Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message))
            }
        }
    }

    /// Returns the subscripts from `lower` to `upper`. Fails with 2202E if there are none, with 54000 if there are too many.
    pub fn between(lower: i32, upper: i32) -> Result<Bounds> {
        if upper < lower {
            return Err(bad_subscript("upper bound cannot be less than lower bound"));
        }
        let length = upper.abs_diff(lower) as usize + 1;
        super::limit::check_items(length)?;
        Bounds::new(lower, length)
    }

    pub fn upper(self) -> i32 {
        self.lower.saturating_add(self.length as i32 - 1)
    }
}

impl std::fmt::Display for Bounds {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "[{}:{}]", self.lower, self.upper())
    }
}

impl DataType {
    /// Whether it is `int2vector` or `oidvector`: arrays of the catalog, which begin at 0.
    pub fn is_vector(self) -> bool {
        matches!(self, DataType::INT2VECTOR | DataType::OIDVECTOR)
    }
}

impl Array {
    /// Returns an array that begins at 1.
    pub fn new(element: DataType, values: Vec<Value>) -> Array {
        Array { element, lower: 1, values }
    }

    /// Returns an `int2vector` or an `oidvector`.
    pub fn vector(element: DataType, values: Vec<Value>) -> Array {
        Array { element, lower: 0, values }
    }

    /// An array of arrays. `None` when they differ in their bounds, or are empty.
    pub fn nested(element: DataType, parts: Vec<Array>) -> Option<Array> {
        let shape = parts.first()?.bounds();
        let alike = !shape.is_empty() && parts.iter().all(|part| part.bounds() == shape);
        let values = parts.into_iter().map(|part| Value::array(part)).collect();
        (alike && shape.len() < DIMENSIONS_MAX).then_some(Array::new(element, values))
    }

    /// Arranges items in dimensions. There must be as many as these have room for.
    pub fn shaped(element: DataType, bounds: &[Bounds], mut items: Vec<Value>) -> Array {
        let Some((outer, inner)) = bounds.split_first().filter(|_| !items.is_empty()) else {
            return Array::new(element, Vec::new());
        };
        for Bounds { lower, length } in inner.iter().rev().copied() {
            let mut rest = items.into_iter();
            let part = || Some(rest.by_ref().take(length).collect::<Vec<_>>()).filter(|values| !values.is_empty());
            let parts = std::iter::from_fn(part).map(|values| Value::array(Array { element, lower, values }));
            items = parts.collect();
        }
        Array { element, lower: outer.lower, values: items }
    }

    pub fn is_nested(&self) -> bool {
        matches!(self.values.first(), Some(Value::Array(_)))
    }

    /// The bounds of each dimension; an empty array has none.
    pub fn bounds(&self) -> Vec<Bounds> {
        self.levels().map(|level| Bounds { lower: level.lower, length: level.values.len() }).collect()
    }

    /// The length of each dimension.
    pub fn dimensions(&self) -> Vec<usize> {
        self.levels().map(|level| level.values.len()).collect()
    }

    /// Whether all dimensions begin at 1.
    pub fn begins_at_one(&self) -> bool {
        self.levels().all(|level| level.lower == 1)
    }

    /// Orders arrays of equal items: by the number of dimensions, then by their lengths, then by their lower bounds.
    pub(super) fn cmp_shape(&self, other: &Array) -> std::cmp::Ordering {
        let (length, lower) = (|level: &Array| level.values.len(), |level: &Array| level.lower);
        (self.levels().count().cmp(&other.levels().count()))
            .then_with(|| self.levels().map(length).cmp(other.levels().map(length)))
            .then_with(|| self.levels().map(lower).cmp(other.levels().map(lower)))
    }

    /// The first array of each dimension.
    fn levels(&self) -> impl Iterator<Item = &Array> {
        std::iter::successors(Some(self).filter(|array| !array.values.is_empty()), |array| match array.values.first() {
            Some(Value::Array(inner)) => Some(&**inner),
            _ => None,
        })
    }

    /// Returns the place among `values` that a subscript of the first dimension stands for, if there is one.
    pub fn position(&self, subscript: i64) -> Option<usize> {
        usize::try_from(subscript - i64::from(self.lower)).ok().filter(|position| *position < self.values.len())
    }

    /// Returns the number of elements in all dimensions.
    pub fn cardinality(&self) -> usize {
        self.levels().map(|level| level.values.len()).reduce(|outer, inner| outer * inner).unwrap_or(0)
    }

    /// The elements of all dimensions, in order.
    pub fn items(&self) -> Box<dyn Iterator<Item = &Value> + '_> {
        if !self.is_nested() {
            return Box::new(self.values.iter());
        }
        Box::new(self.values.iter().flat_map(|value| match value {
            Value::Array(inner) => inner.items(),
            other => Box::new(std::iter::once(other)),
        }))
    }

    /// The same shape with other elements.
    pub fn map<E>(
        &self,
        element: DataType,
        change: &mut dyn FnMut(&Value) -> std::result::Result<Value, E>,
    ) -> std::result::Result<Array, E> {
        let values = self.values.iter().map(|value| match value {
            Value::Array(inner) => inner.map(element, change).map(|inner| Value::array(inner)),
            item => change(item),
        });
        Ok(Array { element, lower: self.lower, values: values.collect::<std::result::Result<_, E>>()? })
    }
}

/// Fails with 54000 for more dimensions than an array can have.
pub(crate) fn check_dimensions(count: usize) -> Result<()> {
    if count > DIMENSIONS_MAX {
        let message = format!("number of array dimensions ({count}) exceeds the maximum allowed ({DIMENSIONS_MAX})");
        return Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    Ok(())
}

pub(crate) fn bad_subscript(message: &str) -> SqlError {
    SqlError::new(SqlState("2202E"), message)
}

/// Set in the serialized element type when the last value is the lower bound. Descriptors hold arrays from before there were
/// bounds, and their format has no names of fields.
const WITH_LOWER: u32 = 1 << 31;

impl Serialize for Array {
    fn serialize<S: Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        let StoredType(element) = self.element.into();
        if self.lower == 1 {
            return (element, &self.values).serialize(serializer);
        }
        let lower = Value::Int4(self.lower);
        (element | WITH_LOWER, self.values.iter().chain([&lower]).collect::<Vec<_>>()).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Array {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Array, D::Error> {
        let (element, mut values) = <(u32, Vec<Value>)>::deserialize(deserializer)?;
        if element & WITH_LOWER == 0 {
            return Ok(Array::new(StoredType(element).into(), values));
        }
        match values.pop() {
            Some(Value::Int4(lower)) => Ok(Array { element: StoredType(element & !WITH_LOWER).into(), lower, values }),
            _ => Err(D::Error::custom("an array lacks its lower bound")),
        }
    }
}
