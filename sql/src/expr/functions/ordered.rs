//! Aggregates of values in order (`WITHIN GROUP`): functions of the array of them all, which comes sorted.

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Registry},
    types::{Array, DataType, Interval, Numeric, Value, interval},
};

pub(super) fn register(registry: &mut Registry) {
    registry.add("percentile_disc(float8, anyarray) anyelement", Body::Two(percentile));
    registry.add("percentile_disc(float8[], anyarray) anyarray", Body::Two(percentile));
    registry.add("percentile_cont(float8, interval[]) interval", Body::Two(percentile));
    registry.add("percentile_cont(float8, anyarray) float8", Body::Two(percentile));
    registry.add("percentile_cont(float8[], anyarray) float8[]", Body::Two(percentile));
    registry.add(
        "mode(anyarray) anyelement",
        Body::One(|_, values| {
            let Value::Array(values) = values else { return Ok(Value::Null) };
            Ok(most_frequent(&present(values)).cloned().unwrap_or(Value::Null))
        }),
    );
}

fn present(values: &Array) -> Vec<&Value> {
    values.values.iter().filter(|value| !value.is_null()).collect()
}

/// Of equal ones the first.
fn most_frequent<'v>(sorted: &[&'v Value]) -> Option<&'v Value> {
    let mut best: &[&Value] = &[];
    for equal in sorted.chunk_by(|a, b| a == b) {
        if equal.len() > best.len() {
            best = equal;
        }
    }
    best.first().copied()
}

fn percentile(call: &Call<'_>, fraction: &Value, values: &Value) -> Result<Value> {
    let Value::Array(values) = values else { return Ok(Value::Null) };
    let sorted = present(values);
    let one = |fraction: &Value| match fraction {
        Value::Float8(fraction) if !(0.0..=1.0).contains(fraction) => {
            let message = format!("percentile value {fraction} is not between 0 and 1");
            Err(SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message))
        }
        Value::Float8(_) if sorted.is_empty() => Ok(Value::Null),
        Value::Float8(fraction) if call.name == "percentile_disc" => {
            let row = (fraction * sorted.len() as f64).ceil() as usize;
            Ok(sorted[row.saturating_sub(1)].clone())
        }
        Value::Float8(fraction) => between(&sorted, fraction * (sorted.len() - 1) as f64),
        _ => Ok(Value::Null),
    };
    match fraction {
        Value::Array(fractions) => {
            let element = if call.name == "percentile_disc" { values.element } else { DataType::FLOAT8 };
            Ok(Value::Array(fractions.map(element, &mut |fraction| one(fraction))?.into()))
        }
        fraction => one(fraction),
    }
}

/// The value at a place that may be between two of them.
fn between(sorted: &[&Value], place: f64) -> Result<Value> {
    let (low, high) = (sorted[place.floor() as usize], sorted[place.ceil() as usize]);
    let part = place.fract();
    if let (Value::Interval(low), Value::Interval(high)) = (low, high) {
        let difference: Interval = interval::subtract(*high, *low)?;
        return Ok(Value::Interval(interval::add(*low, interval::multiply(difference, part)?)?));
    }
    let (low, high) = (number(low)?, number(high)?);
    Ok(Value::Float8(if part == 0.0 { low } else { low + part * (high - low) }))
}

fn number(value: &Value) -> Result<f64> {
    match value {
        Value::Float8(value) => Ok(*value),
        Value::Float4(value) => Ok(f64::from(*value)),
        value => Numeric::from_number(value).map(|number| number.to_f64()).map_err(|_| {
            let message = "percentile_cont is of numbers and intervals only";
            SqlError::new(SqlState::UNDEFINED_FUNCTION, message)
        }),
    }
}
