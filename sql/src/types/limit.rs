//! How large a result may become. A call can ask for far more than its arguments hold (`repeat`, `replace`, `lpad`), and it
//! may run on a node that serves others: it fails before the memory is taken. PostgreSQL's limit is four times as much.

use bigdecimal::num_bigint::BigInt;

use super::{Numeric, Value};
use crate::error::{Result, SqlError, SqlState};

/// Bytes of one computed value.
pub(crate) const VALUE_BYTES_MAX: usize = 256 << 20;
/// Items of one computed array: with what is kept beside each, about as many bytes.
pub(crate) const ITEMS_MAX: usize = 4 << 20;

fn too_large(message: String) -> SqlError {
    SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
}

/// 54000 when a value would have more bytes than allowed.
pub(crate) fn check_bytes(bytes: usize) -> Result<()> {
    if bytes > VALUE_BYTES_MAX { Err(too_large("requested length too large".to_owned())) } else { Ok(()) }
}

/// The same for the items of an array.
pub(crate) fn check_items(count: usize) -> Result<()> {
    if count > ITEMS_MAX {
        return Err(too_large(format!("array size exceeds the maximum allowed ({ITEMS_MAX})")));
    }
    Ok(())
}

/// The same for a value that was just made of others. It may share their memory, but its text will not.
#[inline]
pub(crate) fn check_parts(value: Value) -> Result<Value> {
    if matches!(value, Value::Array(_) | Value::Record(_) | Value::Described(_)) {
        check_bytes(value.size_bytes())?;
    }
    Ok(value)
}

/// Collects the items of an array, no more than are allowed.
pub(crate) fn collect_items(items: impl IntoIterator<Item = Value>) -> Result<Vec<Value>> {
    let mut values = Vec::new();
    for item in items {
        check_items(values.len() + 1)?;
        values.push(item);
    }
    Ok(values)
}

/// A call over so much may take a millisecond.
const LARGE_BYTES: usize = 256 << 10;
/// The same of a number: work on its digits grows with their square.
pub(super) const LARGE_DIGITS: usize = 4000;

/// Whether a call over this value may take long.
#[inline]
pub(crate) fn is_large(value: &Value) -> bool {
    match value {
        Value::Text(text) => text.len() > LARGE_BYTES,
        Value::Bytea(bytes) => bytes.len() > LARGE_BYTES,
        Value::Jsonb(jsonb) => jsonb.as_bytes().len() > LARGE_BYTES,
        Value::Described(value) => value.size_bytes() > LARGE_BYTES,
        Value::Numeric(Numeric::Large(number)) => is_large_integer(&number.as_bigint_and_scale().0),
        Value::Array(array) => size_of_val(&array.values[..]) > LARGE_BYTES,
        _ => false,
    }
}

pub(super) fn is_large_integer(digits: &BigInt) -> bool {
    digits.bits() as f64 * std::f64::consts::LOG10_2 > LARGE_DIGITS as f64
}
