//! SQL values as JSON, as `to_json` and `to_jsonb` make it.

use std::borrow::Cow;

use super::{Container, Sink};
use crate::{
    error::Result,
    stack,
    types::{Array, DataType, FormatOptions, Numeric, Record, Value, described::Described, format::DateStyle, to_text},
};

/// Tells a value of a type: numbers, booleans, arrays and records by their like, everything else as the text that it has.
pub(crate) fn tell_value(value: &Value, ty: DataType, options: &FormatOptions, sink: &mut dyn Sink) -> Result<()> {
    match value {
        Value::Null => sink.null(),
        Value::Bool(value) => sink.bool(*value),
        Value::Int2(_) | Value::Int4(_) | Value::Int8(_) => {
            sink.number(&Numeric::from(value.as_integer().unwrap_or_default()))
        }
        Value::Numeric(number) if !number.is_special() => sink.number(number),
        Value::Float4(_) | Value::Float8(_) if value.as_float().is_some_and(f64::is_finite) => {
            sink.digits(&to_text(value, ty, options))
        }
        Value::Text(text) if ty == DataType::JSON => sink.json(text),
        Value::Text(text) => sink.string(text),
        Value::Described(Described::Hstore(pairs)) => sink.json(&pairs.to_json()),
        Value::Jsonb(jsonb) => sink.jsonb(jsonb.root()),
        Value::Array(array) => tell_array(array, options, sink),
        Value::Record(record) => stack::level(|| tell_record(record, ty, options, sink)),
        other => sink.string(&to_text(other, ty, &formats(other, options))),
    }
}

fn tell_array(array: &Array, options: &FormatOptions, sink: &mut dyn Sink) -> Result<()> {
    sink.begin(Container::Array)?;
    for value in &array.values {
        tell_value(value, array.element, options, sink)?;
    }
    sink.end()
}

fn tell_record(record: &Record, ty: DataType, options: &FormatOptions, sink: &mut dyn Sink) -> Result<()> {
    sink.begin(Container::Object)?;
    for (position, field) in record.fields(ty, options).0.iter().enumerate() {
        sink.key(&field.name)?;
        tell_value(record.get(position), field.ty, options, sink)?;
    }
    sink.end()
}

/// Moments have one form here, whatever DateStyle says.
pub(crate) fn formats<'o>(value: &Value, options: &'o FormatOptions) -> Cow<'o, FormatOptions> {
    match value {
        Value::Date(_) | Value::Timestamp(_) | Value::TimestampTz(_) => {
            Cow::Owned(FormatOptions { date_style: DateStyle::Xsd, ..options.clone() })
        }
        _ => Cow::Borrowed(options),
    }
}
