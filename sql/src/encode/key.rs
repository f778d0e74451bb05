//! One column of a key: byte order is SQL's order, and no complete column is the prefix of another.
//!
//! A marker for NULL (`0xff`, sorting last, or `0x00`, first) or not NULL (`0x01`), then
//!
//! | type | bytes |
//! |---|---|
//! | integers, date, time, timestamps, oid | 8 bytes, `base::keycode` |
//! | bool, `"char"` | 1 byte |
//! | floats | 8 bytes, `base::keycode` |
//! | text, varchar, name, bytea | escaped and terminated, `base::keycode`; CHAR without its trailing blanks |
//! | numeric | class; exponent; pairs of digits, each plus one; `0x00`. Inverted after the class when negative |
//! | interval | 16 bytes: its length |
//! | uuid | 16 bytes |
//! | enumerations | the rank, as a bytea |
//! | arrays | each element after `0x02`, then the shape: see `array` |
//! | composite types | as a bytea: each field but the NULLs at the end, `0xfe` for a NULL, then `0xff` |
//! | jsonb | see `encode_key_json` |
//! | types that describe themselves | the columns that `Described::key` gives, one after the other |
//!
//! All of it inverted in a descending column.

use base::keycode::{self, Malformed};
use bigdecimal::num_bigint::BigInt;

use super::KeyColumn;
use crate::{
    error::{Result, SqlError},
    types::{
        DataType, Described, EnumValue, Interval, Numeric, Record, Value,
        binary::type_of,
        convert::{FromValue, IntoValue},
        datetime::MICROS_PER_DAY,
        described::{self, Padded},
        enumeration::Rank,
        interval, registry,
    },
};

mod array;
mod json;

const NULL_LAST: u8 = 0xff;
const NULL_FIRST: u8 = 0x00;
const NOT_NULL: u8 = 0x01;
/// Less than the end of a record, which stands for nothing but NULLs.
const NULL_FIELD: u8 = 0xfe;

/// Whether a type has a key form.
pub fn is_indexable(ty: DataType) -> bool {
    match ty.element() {
        Some(element) => is_indexable(element),
        None => {
            registry::category(ty) != 'P'
                && ty.relation().is_none()
                && !matches!(ty, DataType::JSON | DataType::JSONPATH | DataType::TSQUERY | DataType::REFCURSOR)
        }
    }
}

/// Whether the key form does not tell the value exactly, though it tells which values are equal.
pub fn is_lossy(ty: DataType) -> bool {
    match ty.element().unwrap_or(ty) {
        DataType::NUMERIC | DataType::BPCHAR | DataType::INTERVAL | DataType::FLOAT4 | DataType::FLOAT8 => true,
        // Its numbers are.
        DataType::JSONB => true,
        DataType::CITEXT => true,
        element if element.is_composite() => true,
        element if described::is_one(element) => Described::key_types(element).into_iter().any(is_lossy),
        _ => ty.is_array() && is_lossy(ty.element().unwrap_or(DataType::INT4)),
    }
}

/// The first byte of a column that is not NULL.
pub(super) fn not_null_marker(column: &KeyColumn) -> u8 {
    if column.descending { !NOT_NULL } else { NOT_NULL }
}

/// A part of a column.
fn plain(ty: DataType) -> KeyColumn {
    KeyColumn { slot: 0, ty, descending: false, nulls_first: false }
}

/// Appends a column.
pub fn put(key: &mut Vec<u8>, value: &Value, column: &KeyColumn) -> Result<()> {
    let start = key.len();
    if value.is_null() {
        // The marker is inverted with the rest of a descending column, so it is chosen the other way round there.
        key.push(if column.nulls_first != column.descending { NULL_FIRST } else { NULL_LAST });
    } else {
        key.push(NOT_NULL);
        put_value(key, value, column.ty)?;
    }
    if column.descending {
        keycode::invert(key, start);
    }
    Ok(())
}

fn put_value(key: &mut Vec<u8>, value: &Value, ty: DataType) -> Result<()> {
    match value {
        Value::Bool(value) => keycode::put_bool(key, *value),
        Value::Int2(_) | Value::Int4(_) | Value::Int8(_) | Value::Oid(_) => {
            keycode::put_i64(key, value.as_integer().unwrap_or_default());
        }
        Value::Float4(value) => keycode::put_f64(key, f64::from(*value)),
        Value::Float8(value) => keycode::put_f64(key, *value),
        Value::Numeric(value) => put_numeric(key, value),
        // Keys of `char(n)` are stored without the marker that a part of a described type has.
        _ if ty == DataType::BPCHAR => {
            keycode::put_bytes(key, <&str>::from_value(value)?.trim_end_matches(' ').as_bytes())
        }
        Value::Text(text) => keycode::put_bytes(key, text.as_bytes()),
        Value::Bytea(bytes) => keycode::put_bytes(key, bytes),
        Value::Date(days) => keycode::put_i64(key, i64::from(*days)),
        Value::Time(micros) | Value::Timestamp(micros) | Value::TimestampTz(micros) => keycode::put_i64(key, *micros),
        Value::Interval(value) => {
            let sortable = (interval::span(value) as u128) ^ (1 << 127);
            key.extend_from_slice(&sortable.to_be_bytes());
        }
        Value::Uuid(bytes) => key.extend_from_slice(bytes),
        Value::Char(byte) => key.push(*byte),
        Value::Array(value) => array::put(key, value, ty)?,
        Value::Record(record) => put_record(key, record)?,
        Value::Enum(value) => keycode::put_bytes(key, value.rank.bytes()),
        Value::Jsonb(value) => json::put(key, value),
        Value::Described(value) => {
            for (part, ty) in value.key().iter().zip(Described::key_types(value.ty())) {
                put(key, part, &plain(ty))?;
            }
        }
        Value::JsonPath(_) => return Err(SqlError::unsupported("a value of type jsonpath in an index")),
        Value::Null => return Err(SqlError::internal("a value that cannot be a key")),
    }
    Ok(())
}

/// The key stays the same when the type gets another attribute, and can be skipped without the catalog.
fn put_record(key: &mut Vec<u8>, record: &Record) -> Result<()> {
    let mut fields = Vec::new();
    for field in record.significant() {
        match field {
            Value::Null => fields.push(NULL_FIELD),
            field => put(&mut fields, field, &plain(type_of(field)))?,
        }
    }
    fields.push(NULL_LAST);
    keycode::put_bytes(key, &fields);
    Ok(())
}

/// Reads a column. Lossy types come back as one of the equal values, records without their fields.
pub fn take(input: &mut &[u8], column: &KeyColumn) -> std::result::Result<Value, Malformed> {
    if !column.descending {
        return take_plain(input, column.ty);
    }
    // How long the column is shows only while reading: the rest is inverted, and what was not read stays.
    let inverted: Vec<u8> = input.iter().map(|byte| !byte).collect();
    let mut rest = &inverted[..];
    let value = take_plain(&mut rest, column.ty)?;
    *input = &input[inverted.len() - rest.len()..];
    Ok(value)
}

/// As [`take`]. Integers are made in their `place`: a value that was just put together costs as much again to move.
#[inline]
pub fn take_into(input: &mut &[u8], column: &KeyColumn, place: &mut Value) -> std::result::Result<(), Malformed> {
    match (column.ty, input.split_first()) {
        (DataType::INT4 | DataType::INT8, Some((&NOT_NULL, rest))) if !column.descending => {
            *input = rest;
            super::put_integer(keycode::take_i64(input)?, column.ty, place).ok_or(Malformed)
        }
        _ => take(input, column).map(|value| *place = value),
    }
}

fn take_plain(input: &mut &[u8], ty: DataType) -> std::result::Result<Value, Malformed> {
    let (marker, rest) = input.split_first().ok_or(Malformed)?;
    *input = rest;
    match *marker {
        NULL_FIRST | NULL_LAST => Ok(Value::Null),
        NOT_NULL => take_value(input, ty),
        _ => Err(Malformed),
    }
}

fn take_value(input: &mut &[u8], ty: DataType) -> std::result::Result<Value, Malformed> {
    let narrow = |_| Malformed;
    Ok(match ty {
        DataType::BOOL => Value::Bool(keycode::take_bool(input)?),
        DataType::INT2 => Value::Int2(keycode::take_i64(input)?.try_into().map_err(narrow)?),
        DataType::INT4 => Value::Int4(keycode::take_i64(input)?.try_into().map_err(narrow)?),
        DataType::INT8 => Value::Int8(keycode::take_i64(input)?),
        DataType::FLOAT4 => Value::Float4(keycode::take_f64(input)? as f32),
        DataType::FLOAT8 => Value::Float8(keycode::take_f64(input)?),
        DataType::NUMERIC => Value::Numeric(take_numeric(input)?),
        DataType::BYTEA => Value::Bytea(keycode::take_bytes(input)?.into()),
        DataType::DATE => Value::Date(keycode::take_i64(input)?.try_into().map_err(narrow)?),
        DataType::TIME => Value::Time(keycode::take_i64(input)?),
        DataType::TIMESTAMP => Value::Timestamp(keycode::take_i64(input)?),
        DataType::TIMESTAMPTZ => Value::TimestampTz(keycode::take_i64(input)?),
        DataType::INTERVAL => {
            let bytes: [u8; 16] = take_bytes(input, 16)?.try_into().map_err(|_| Malformed)?;
            let span = (u128::from_be_bytes(bytes) ^ (1 << 127)) as i128;
            // One of the intervals of this length: months take what days cannot, time what is left.
            let clamp = |value: i128| value.clamp(i32::MIN.into(), i32::MAX.into());
            let whole_days = span / i128::from(MICROS_PER_DAY);
            let months = clamp(if clamp(whole_days) == whole_days { 0 } else { whole_days / 30 });
            let days = clamp(whole_days - months * 30);
            let micros = span - (months * 30 + days) * i128::from(MICROS_PER_DAY);
            let micros = i64::try_from(micros).map_err(narrow)?;
            Value::Interval(Interval { months: months as i32, days: days as i32, micros })
        }
        DataType::UUID => Value::Uuid(take_bytes(input, 16)?.try_into().map_err(|_| Malformed)?),
        DataType::INTERNAL_CHAR => Value::Char(take_bytes(input, 1)?[0]),
        DataType::JSONB => Value::Jsonb(json::take(input)?),
        ty if registry::is_oid_like(ty) => Value::Oid(keycode::take_i64(input)?.try_into().map_err(narrow)?),
        ty if registry::is_text_like(ty) => {
            Value::text(String::from_utf8(keycode::take_bytes(input)?).map_err(|_| Malformed)?)
        }
        DataType::BPCHAR => {
            Padded(<&str>::from_value(&take_value(input, DataType::TEXT)?).map_err(|_| Malformed)?.into()).into_value()
        }
        ty if ty.is_composite() => keycode::take_bytes(input).map(|_| Value::Record(Record::of_type(Vec::new())))?,
        ty if ty.is_enum() => Value::Enum(EnumValue { ty, rank: Rank::new(&keycode::take_bytes(input)?) }),
        ty if described::is_one(ty) => {
            let parts = Described::key_types(ty).into_iter().map(|part| take_plain(input, part));
            let parts = parts.collect::<std::result::Result<Vec<Value>, Malformed>>()?;
            Value::Described(Described::from_key(ty, parts).ok_or(Malformed)?)
        }
        ty => Value::array(array::take(input, ty)?),
    })
}

fn take_bytes<'a>(input: &mut &'a [u8], count: usize) -> std::result::Result<&'a [u8], Malformed> {
    let (head, tail) = input.split_at_checked(count).ok_or(Malformed)?;
    *input = tail;
    Ok(head)
}

/// Classes of numerics, in order.
const NEGATIVE_INFINITY: u8 = 1;
const NEGATIVE: u8 = 2;
const ZERO: u8 = 3;
const POSITIVE: u8 = 4;
const INFINITY: u8 = 5;
const NAN: u8 = 6;

/// 0.d1d2d3… × 10^exponent: the exponent decides before the digits.
fn put_numeric(key: &mut Vec<u8>, value: &Numeric) {
    let Some((digits, scale)) = value.parts() else {
        return key.push(match value {
            Numeric::NaN => NAN,
            Numeric::Infinity => INFINITY,
            _ => NEGATIVE_INFINITY,
        });
    };
    if value.is_zero() {
        return key.push(ZERO);
    }
    let text = digits.magnitude().to_string();
    let exponent = text.len() as i64 - scale;
    let negative = value.is_negative();
    key.push(if negative { NEGATIVE } else { POSITIVE });
    let start = key.len();
    key.extend_from_slice(&((exponent as i32 as u32) ^ (1 << 31)).to_be_bytes());
    for pair in text.trim_end_matches('0').as_bytes().chunks(2) {
        let tens = pair[0] - b'0';
        let units = pair.get(1).map_or(0, |digit| digit - b'0');
        key.push(tens * 10 + units + 1);
    }
    key.push(0);
    if negative {
        keycode::invert(key, start);
    }
}

fn take_numeric(input: &mut &[u8]) -> std::result::Result<Numeric, Malformed> {
    let negative = match take_bytes(input, 1)?[0] {
        NAN => return Ok(Numeric::NaN),
        INFINITY => return Ok(Numeric::Infinity),
        NEGATIVE_INFINITY => return Ok(Numeric::NegativeInfinity),
        ZERO => return Ok(Numeric::zero()),
        NEGATIVE => true,
        POSITIVE => false,
        _ => return Err(Malformed),
    };
    let flip = |byte: u8| if negative { !byte } else { byte };
    let mut bytes = [0u8; 4];
    for (byte, found) in bytes.iter_mut().zip(take_bytes(input, 4)?) {
        *byte = flip(*found);
    }
    let exponent = i64::from((u32::from_be_bytes(bytes) ^ (1 << 31)) as i32);
    let mut text = String::new();
    loop {
        match flip(take_bytes(input, 1)?[0]) {
            0 => break,
            pair @ 1..=100 => {
                text.push(char::from(b'0' + (pair - 1) / 10));
                text.push(char::from(b'0' + (pair - 1) % 10));
            }
            _ => return Err(Malformed),
        }
    }
    let text = text.trim_end_matches('0');
    if text.is_empty() || !(-20_000..=140_000).contains(&exponent) {
        return Err(Malformed);
    }
    let digits: BigInt = text.parse().map_err(|_| Malformed)?;
    let digits = if negative { -digits } else { digits };
    let scale = text.len() as i64 - exponent;
    Ok(if scale >= 0 {
        Numeric::new(digits, scale)
    } else {
        Numeric::new(digits * BigInt::from(10).pow(-scale as u32), 0)
    })
}
