//! What a conversion does to a value.

use std::borrow::Cow;

use super::input_typmod;
use crate::{
    error::{Result, SqlError, SqlState},
    expr::EvalContext,
    names::truncate_name,
    types::{
        DataType, Jsonb, Numeric, Record, Value, convert::FromValue, datetime, decode_text, described, json::Json,
        registry, to_text, typmod::apply_typmod, user::Attribute,
    },
};

/// Converts a value; NULL stays NULL. The conversion was found possible when the expression was built.
pub fn cast_value(
    value: Cow<'_, Value>,
    from: DataType,
    to: DataType,
    typmod: i32,
    explicit: bool,
    context: &EvalContext,
) -> Result<Value> {
    if value.is_null() {
        return Ok(Value::Null);
    }
    let converted = if from == to { value.into_owned() } else { convert(value, from, to, typmod, explicit, context)? };
    if typmod < 0 { Ok(converted) } else { apply_typmod(converted, to, typmod, explicit) }
}

fn convert(
    value: Cow<'_, Value>,
    from: DataType,
    to: DataType,
    typmod: i32,
    explicit: bool,
    context: &EvalContext,
) -> Result<Value> {
    if let Some(number) = convert_number(&value, to)? {
        return Ok(number);
    }
    if let Some(conversion) = described::conversion(from, to) {
        return (conversion.convert)(&value, typmod, context.format());
    }
    if registry::category(to) == 'S' && !registry::is_text_like(to) && from != DataType::TEXT {
        // Strings with an order of their own are made of text.
        let text = convert(value, from, DataType::TEXT, -1, explicit, context)?;
        return convert(Cow::Owned(text), DataType::TEXT, to, typmod, explicit, context);
    }
    let zone = || &context.format().time_zone;
    Ok(match (&*value, to) {
        (Value::Array(array), to) if to.is_array() => {
            let element = to.element().unwrap_or(array.element);
            let convert_item =
                |item: &Value| cast_value(Cow::Borrowed(item), array.element, element, typmod, explicit, context);
            Value::array(array.map(element, &mut |item| convert_item(item))?)
        }
        (Value::Record(record), DataType::RECORD) => {
            Value::Record(Record { values: record.values.clone(), row_type: record.fields(from, context.format()) })
        }
        (Value::Record(record), to) if to.is_composite() => convert_record(record, (from, to), explicit, context)?,
        (Value::Bool(value), DataType::INT4) => Value::Int4(i32::from(*value)),
        (Value::Bool(value), to) if to != DataType::NAME && registry::category(to) == 'S' => {
            Value::text(if *value { "true" } else { "false" })
        }
        (Value::Int4(value), DataType::BOOL) => Value::Bool(*value != 0),
        (Value::Int4(value), DataType::INTERNAL_CHAR) => Value::Char(
            i8::try_from(*value)
                .map_err(|_| SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "\"char\" out of range"))?
                as u8,
        ),
        (Value::Char(value), DataType::INT4) => Value::Int4(i32::from(*value as i8)),
        (Value::Date(days), DataType::TIMESTAMP) => Value::Timestamp(datetime::date_to_timestamp(*days)?),
        (Value::Date(days), DataType::TIMESTAMPTZ) => {
            Value::TimestampTz(datetime::from_local(datetime::date_to_timestamp(*days)?, zone())?)
        }
        (Value::Timestamp(micros), DataType::TIMESTAMPTZ) => Value::TimestampTz(datetime::from_local(*micros, zone())?),
        (Value::TimestampTz(micros), DataType::TIMESTAMP) => Value::Timestamp(datetime::to_zone(*micros, zone())),
        (Value::Timestamp(micros), DataType::DATE) => Value::Date(datetime::timestamp_to_date(*micros)),
        (Value::TimestampTz(micros), DataType::DATE) => {
            Value::Date(datetime::timestamp_to_date(datetime::to_zone(*micros, zone())))
        }
        (Value::Timestamp(micros), DataType::TIME) => time_of(*micros),
        (Value::TimestampTz(micros), DataType::TIME) => time_of(datetime::to_zone(*micros, zone())),
        (Value::Time(micros), DataType::INTERVAL) => {
            Value::Interval(crate::types::Interval { months: 0, days: 0, micros: *micros })
        }
        (Value::Interval(interval), DataType::TIME) => {
            Value::Time(interval.micros.rem_euclid(datetime::MICROS_PER_DAY))
        }
        (Value::Jsonb(_), DataType::JSON) => Value::text(to_text(&value, from, context.format())),
        (Value::Jsonb(jsonb), to) if registry::category(to) != 'S' => scalar_of(jsonb, to)?,
        (Value::Oid(_), to) if registry::is_oid_like(to) => value.into_owned(),
        (_, to) if from == DataType::BPCHAR => {
            // Trailing blanks of CHAR are not significant.
            let text = <&str>::from_value(&value)?;
            let text = if registry::category(to) == 'S' { text.trim_end_matches(' ') } else { text };
            convert(Cow::Owned(Value::text(text)), DataType::TEXT, to, typmod, explicit, context)?
        }
        (Value::Text(text), DataType::NAME) => Value::text(truncate_name(text)),
        (Value::Text(_), DataType::TEXT | DataType::VARCHAR) => value.into_owned(),
        (Value::Text(text), DataType::INTERNAL_CHAR) => Value::Char(crate::types::text::internal_char(text)),
        // A literal is read as its type's input function does; a value of type text is read first and then adjusted.
        (Value::Text(text), to) => {
            let typmod = if from == DataType::UNKNOWN { input_typmod(to, typmod) } else { -1 };
            decode_text(text, to, typmod, context.format())?
        }
        (other, to) if registry::category(to) == 'S' || registry::category(from) == 'S' => {
            decode_text(&to_text(other, from, context.format()), to, -1, context.format())?
        }
        (_, to) => return Err(SqlError::new(SqlState::CANNOT_COERCE, format!("cannot cast type {from} to {to}"))),
    })
}

/// Makes a record one of a composite type, field by field.
fn convert_record(
    record: &Record,
    (from, to): (DataType, DataType),
    explicit: bool,
    context: &EvalContext,
) -> Result<Value> {
    let attributes = context.format().attributes(to).unwrap_or_default();
    let (fields, types) = (&record.values, record.fields(from, context.format()).types());
    if fields.len() != attributes.len() {
        let many = if fields.len() > attributes.len() { "many" } else { "few" };
        return Err(SqlError::new(SqlState::CANNOT_COERCE, format!("cannot cast type record to {to}"))
            .detail(format!("Input has too {many} columns.")));
    }
    let convert = |((field, from), attribute): ((&Value, DataType), &Attribute)| {
        cast_value(Cow::Borrowed(field), from, attribute.ty, attribute.typmod, explicit, context)
    };
    let converted = fields.iter().zip(types).zip(&attributes).map(convert).collect::<Result<_>>()?;
    Ok(Value::Record(Record::of_type(converted)))
}

/// The number or boolean that a document is.
fn scalar_of(jsonb: &Jsonb, to: DataType) -> Result<Value> {
    let found = match jsonb.root().view() {
        Json::Number(number) if to != DataType::BOOL => {
            return Ok(convert_number(&Value::Numeric(number.value()), to)?.unwrap_or_default());
        }
        Json::Bool(value) if to == DataType::BOOL => return Ok(Value::Bool(value)),
        Json::Null => "null",
        Json::String(_) => "string",
        Json::Number(_) => "numeric",
        Json::Bool(_) => "boolean",
        Json::Array(_) => "array",
        Json::Object(_) => "object",
    };
    Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("cannot cast jsonb {found} to type {to}")))
}

fn time_of(local: i64) -> Value {
    if datetime::is_infinite(local) { Value::Null } else { Value::Time(local.rem_euclid(datetime::MICROS_PER_DAY)) }
}

/// Conversions among numbers and OIDs; `None` when it is no such conversion.
fn convert_number(value: &Value, to: DataType) -> Result<Option<Value>> {
    let wanted = matches!(
        to,
        DataType::INT2 | DataType::INT4 | DataType::INT8 | DataType::FLOAT4 | DataType::FLOAT8 | DataType::NUMERIC
    );
    if !wanted && !registry::is_oid_like(to) {
        return Ok(None);
    }
    Ok(Some(match value {
        Value::Int2(_) | Value::Int4(_) | Value::Int8(_) | Value::Oid(_) => {
            let Some(number) = value.as_integer() else { return Ok(None) };
            match to {
                DataType::FLOAT4 => Value::Float4(number as f32),
                DataType::FLOAT8 => Value::Float8(number as f64),
                DataType::NUMERIC => Value::Numeric(Numeric::from(number)),
                // An OID beyond the integers wraps, as in PostgreSQL.
                DataType::INT4 if matches!(value, Value::Oid(_)) => Value::Int4(number as u32 as i32),
                to => to_integer(number, to)?,
            }
        }
        Value::Float4(_) | Value::Float8(_) => {
            let Some(number) = value.as_float() else { return Ok(None) };
            match (to, value) {
                (DataType::FLOAT8, _) => Value::Float8(number),
                (DataType::FLOAT4, _) => Value::Float4(narrow_float(number)?),
                (DataType::NUMERIC, Value::Float4(single)) => Value::Numeric(Numeric::from_f32(*single)?),
                (DataType::NUMERIC, _) => Value::Numeric(Numeric::from_f64(number)?),
                (to, _) => {
                    // Half to even, as rint() rounds.
                    let rounded = number.round_ties_even();
                    // 2^63 itself does not fit; both limits are exact in floating point. A NaN is in no range.
                    if !(i64::MIN as f64..-(i64::MIN as f64)).contains(&rounded) {
                        return Err(integer_out_of_range(to));
                    }
                    to_integer(rounded as i64, to)?
                }
            }
        }
        Value::Numeric(number) => match to {
            DataType::FLOAT8 => match number.to_f64() {
                // Too large or too small, unless it is 0: reading its digits tells.
                0.0 | f64::INFINITY | f64::NEG_INFINITY if !number.is_special() => {
                    decode_text(&number.to_string(), to, -1, &Default::default())?
                }
                float => Value::Float8(float),
            },
            DataType::FLOAT4 => {
                if number.is_special() {
                    Value::Float4(number.to_f64() as f32)
                } else {
                    decode_text(&number.to_string(), to, -1, &Default::default())?
                }
            }
            DataType::NUMERIC => Value::Numeric(number.clone()),
            to => match number.to_i64() {
                Some(whole) => to_integer(whole, to)?,
                None if number.is_special() => {
                    let what = if number.is_nan() { "NaN" } else { "infinity" };
                    return Err(SqlError::new(
                        SqlState::FEATURE_NOT_SUPPORTED,
                        format!("cannot convert {what} to {to}"),
                    ));
                }
                None => return Err(integer_out_of_range(to)),
            },
        },
        _ => return Ok(None),
    }))
}

pub(crate) fn narrow_float(number: f64) -> Result<f32> {
    let narrow = number as f32;
    let out = |message: &str| SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message);
    if narrow.is_infinite() && number.is_finite() {
        return Err(out("value out of range: overflow"));
    }
    if narrow == 0.0 && number != 0.0 {
        return Err(out("value out of range: underflow"));
    }
    Ok(narrow)
}

fn integer_out_of_range(to: DataType) -> SqlError {
    SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("{to} out of range"))
}

fn to_integer(number: i64, to: DataType) -> Result<Value> {
    let out = |_| integer_out_of_range(to);
    Ok(match to {
        DataType::INT2 => Value::Int2(i16::try_from(number).map_err(out)?),
        DataType::INT4 => Value::Int4(i32::try_from(number).map_err(out)?),
        DataType::INT8 => Value::Int8(number),
        // A negative integer becomes an OID bit by bit, as PostgreSQL's binary-coercible cast does.
        _ => Value::Oid(match i32::try_from(number) {
            Ok(small) => small as u32,
            Err(_) => u32::try_from(number).map_err(|_| integer_out_of_range(DataType::OID))?,
        }),
    })
}
