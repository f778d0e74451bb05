//! `timetz`: a time of day and how far from Greenwich it was said.

use std::hash::Hash;

use bytes::{Buf, BufMut, BytesMut};
use serde::{Deserialize, Serialize};

use super::{Conversion, DataType, Describe, FormatOptions, Value, ordered};
use crate::{
    error::{Result, SqlError, SqlState},
    types::{
        binary::take,
        convert::{CastContext, IntoValue},
        datetime::{self, MICROS_PER_DAY, MICROS_PER_SECOND},
        timezone,
    },
};

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct TimeTz {
    /// Microseconds since midnight, there.
    pub micros: i64,
    /// Seconds east of Greenwich.
    pub east: i32,
}

ordered!(TimeTz);

/// Hours from Greenwich that no zone reaches.
const EAST_END: i32 = 16 * 3600;

impl TimeTz {
    /// Microseconds since midnight in Greenwich; not within one day.
    pub fn utc(&self) -> i64 {
        self.micros - i64::from(self.east) * MICROS_PER_SECOND
    }

    /// Of the same time the one said further east comes first.
    fn order(&self) -> impl Ord + Hash {
        (self.utc(), -self.east)
    }

    /// The same time as it is said elsewhere.
    pub fn moved_to(&self, east: i64) -> Result<TimeTz> {
        let east = i32::try_from(east).ok().filter(|east| east.abs() < EAST_END).ok_or_else(out_of_range)?;
        Ok(TimeTz { micros: (self.utc() + i64::from(east) * MICROS_PER_SECOND).rem_euclid(MICROS_PER_DAY), east })
    }

    /// Of an instant that is not infinite.
    pub fn at(instant: i64, options: &FormatOptions) -> TimeTz {
        let east = timezone::offset_at(&options.time_zone, instant);
        TimeTz { micros: (instant + i64::from(east) * MICROS_PER_SECOND).rem_euclid(MICROS_PER_DAY), east }
    }
}

fn out_of_range() -> SqlError {
    SqlError::new(SqlState("22009"), "time zone displacement out of range")
}

impl Describe for TimeTz {
    fn ty(&self) -> DataType {
        DataType::TIMETZ
    }

    fn parse(text: &str, _: DataType, options: &FormatOptions) -> Result<TimeTz> {
        datetime::parse_timetz(text, options).map(|(micros, east)| TimeTz { micros, east })
    }

    fn write(&self, _: &FormatOptions, out: &mut String) {
        datetime::write_time(self.micros, out);
        datetime::write_offset(self.east, out);
    }

    /// The distance is told to the west.
    fn send(&self, out: &mut BytesMut) {
        out.put_i64(self.micros);
        out.put_i32(-self.east);
    }

    fn receive(input: &mut &[u8], _: DataType) -> Result<TimeTz> {
        let mut content = take(input, 12)?;
        let (micros, west) = (content.get_i64(), content.get_i32());
        if !(0..=MICROS_PER_DAY).contains(&micros) {
            return Err(SqlError::new(SqlState::DATETIME_FIELD_OVERFLOW, "time out of range"));
        }
        if !(1 - EAST_END..EAST_END).contains(&west) {
            return Err(out_of_range());
        }
        Ok(TimeTz { micros, east: -west })
    }

    fn key_types(_: DataType) -> Vec<DataType> {
        vec![DataType::INT8, DataType::INT4]
    }

    fn key(&self) -> Vec<Value> {
        vec![Value::Int8(self.utc()), Value::Int4(-self.east)]
    }

    fn from_key(_: DataType, parts: Vec<Value>) -> Option<TimeTz> {
        match parts[..] {
            [Value::Int8(utc), Value::Int4(west)] if west.unsigned_abs() < EAST_END as u32 => {
                let micros = utc.checked_sub(i64::from(west) * MICROS_PER_SECOND)?;
                (0..=MICROS_PER_DAY).contains(&micros).then_some(TimeTz { micros, east: -west })
            }
            _ => None,
        }
    }

    fn with_typmod(self, typmod: i32, _: bool) -> Result<TimeTz> {
        Ok(TimeTz { micros: datetime::round_micros(self.micros, typmod), ..self })
    }
}

pub(super) const CONVERSIONS: &[Conversion] = &[
    Conversion {
        from: DataType::TIME,
        to: DataType::TIMETZ,
        context: CastContext::Implicit,
        convert: |value, _, options| match value {
            Value::Time(micros) => {
                Ok(TimeTz { micros: *micros, east: datetime::offset_today(*micros, options) }.into_value())
            }
            _ => Ok(Value::Null),
        },
    },
    Conversion {
        from: DataType::TIMESTAMPTZ,
        to: DataType::TIMETZ,
        context: CastContext::Assignment,
        convert: |value, _, options| match value {
            Value::TimestampTz(instant) if !datetime::is_infinite(*instant) => {
                Ok(TimeTz::at(*instant, options).into_value())
            }
            _ => Ok(Value::Null),
        },
    },
    Conversion {
        from: DataType::TIMETZ,
        to: DataType::TIME,
        context: CastContext::Assignment,
        convert: |value, _, _| <&TimeTz as super::FromValue>::from_value(value).map(|time| Value::Time(time.micros)),
    },
];
