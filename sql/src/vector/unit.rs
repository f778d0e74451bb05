//! Values that are one `i64` each, and in its order.

use serde::{Deserialize, Serialize};

use crate::types::{Numeric, Value};

/// What the numbers of a column stand for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Unit {
    Int2,
    Int4,
    Int8,
    Date,
    Time,
    Timestamp,
    TimestampTz,
    Numeric { scale: u16 },
}

impl Unit {
    /// Returns a value as a number, if it is one.
    #[inline]
    pub fn of(value: &Value) -> Option<(Unit, i64)> {
        Some(match *value {
            Value::Int2(number) => (Unit::Int2, number.into()),
            Value::Int4(number) => (Unit::Int4, number.into()),
            Value::Int8(number) => (Unit::Int8, number),
            Value::Date(days) => (Unit::Date, days.into()),
            Value::Time(micros) => (Unit::Time, micros),
            Value::Timestamp(micros) => (Unit::Timestamp, micros),
            Value::TimestampTz(micros) => (Unit::TimestampTz, micros),
            Value::Numeric(Numeric::Small { digits, scale }) => (Unit::Numeric { scale }, digits),
            _ => return None,
        })
    }

    /// The inverse of [`Unit::of`], for a number between two that it has given.
    #[inline(always)]
    pub fn value(self, number: i64) -> Value {
        match self {
            Unit::Int2 => Value::Int2(number as i16),
            Unit::Int4 => Value::Int4(number as i32),
            Unit::Int8 => Value::Int8(number),
            Unit::Date => Value::Date(number as i32),
            Unit::Time => Value::Time(number),
            Unit::Timestamp => Value::Timestamp(number),
            Unit::TimestampTz => Value::TimestampTz(number),
            Unit::Numeric { scale } => Value::Numeric(Numeric::Small { digits: number, scale }),
        }
    }

    /// Returns the scale of a numeric.
    pub fn scale(self) -> Option<u16> {
        if let Unit::Numeric { scale } = self { Some(scale) } else { None }
    }

    pub fn is_integer(self) -> bool {
        matches!(self, Unit::Int2 | Unit::Int4 | Unit::Int8)
    }

    /// Returns true if SQL orders values of the two units as `Value` does.
    pub fn is_comparable(self, other: Unit) -> bool {
        match (self, other) {
            _ if self.is_integer() => other.is_integer(),
            (Unit::Date | Unit::Timestamp, Unit::Date | Unit::Timestamp)
            | (Unit::Numeric { .. }, Unit::Numeric { .. }) => true,
            _ => self == other,
        }
    }
}
