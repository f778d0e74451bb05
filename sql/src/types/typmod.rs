//! Type modifiers: the length of `varchar(n)`, the scale of `numeric(p, s)`, the precision of times.

use super::{
    DataType, Value, datetime, interval,
    name::{character_length, numeric_precision},
};
use crate::error::{Result, SqlError, SqlState};

/// Applies a type modifier to a value of the type. Too long a text is 22001, unless only blanks are lost or the cast is
/// explicit; numbers and times are rounded.
pub fn apply_typmod(value: Value, ty: DataType, typmod: i32, explicit: bool) -> Result<Value> {
    if typmod < 0 {
        return Ok(value);
    }
    match (ty, value) {
        (DataType::VARCHAR, Value::Text(text)) => {
            let Some(length) = character_length(typmod) else { return Ok(Value::Text(text)) };
            // Bytes bound characters: the common case needs no counting.
            if text.len() <= length {
                Ok(Value::Text(text))
            } else {
                limit(&text, length, ty, explicit).map(Value::text)
            }
        }
        (DataType::NUMERIC, Value::Numeric(number)) => match numeric_precision(typmod) {
            Some((precision, scale)) => number.with_precision(precision, scale).map(Value::Numeric),
            None => Ok(Value::Numeric(number)),
        },
        (_, Value::Time(micros)) => Ok(Value::Time(datetime::round_micros(micros, typmod))),
        (_, Value::Timestamp(micros)) => Ok(Value::Timestamp(datetime::round_micros(micros, typmod))),
        (_, Value::TimestampTz(micros)) => Ok(Value::TimestampTz(datetime::round_micros(micros, typmod))),
        (_, Value::Interval(value)) => Ok(Value::Interval(interval::with_typmod(value, typmod))),
        (_, Value::Described(value)) => value.with_typmod(typmod, explicit).map(Value::Described),
        (ty, Value::Array(array)) => {
            let element = ty.element().unwrap_or(array.element);
            let changed =
                array.map(array.element, &mut |item| apply_typmod(item.clone(), element, typmod, explicit))?;
            Ok(Value::array(changed))
        }
        (_, value) => Ok(value),
    }
}

pub(super) fn limit(text: &str, length: usize, ty: DataType, explicit: bool) -> Result<String> {
    let end = text.char_indices().nth(length).map_or(text.len(), |(at, _)| at);
    let (kept, lost) = text.split_at(end);
    if explicit || lost.bytes().all(|byte| byte == b' ') {
        return Ok(kept.to_owned());
    }
    Err(SqlError::new(SqlState::STRING_DATA_RIGHT_TRUNCATION, format!("value too long for type {ty}({length})")))
}
