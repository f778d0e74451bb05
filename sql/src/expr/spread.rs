//! Sums, means, variances and standard deviations, updated row by row as PostgreSQL does it (Youngs and Cramer, 1971).

use super::aggregate::Kind;
use crate::{
    error::{Result, SqlError, SqlState},
    types::{Numeric, Value},
};

pub(super) fn add_float(kind: Kind, state: (&mut f64, &mut f64, &mut f64), value: f64, spread: bool) -> Result<()> {
    let (count, sum, squares) = state;
    let before = *sum;
    *count += 1.0;
    // `sum(real)` rounds at each step, as PostgreSQL's float4pl does.
    *sum = if kind == Kind::SumFloat4 { f64::from(*sum as f32 + value as f32) } else { *sum + value };
    if sum.is_infinite() && before.is_finite() && value.is_finite() {
        return Err(SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow"));
    }
    if spread && *count > 1.0 {
        let difference = value * *count - *sum;
        *squares += difference * difference / (*count * (*count - 1.0));
        if squares.is_infinite() && before.is_finite() && value.is_finite() {
            return Err(SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow"));
        }
    } else if spread && !value.is_finite() {
        *squares = f64::NAN;
    }
    Ok(())
}

pub(super) fn finish_floats(kind: Kind, count: f64, sum: f64, squares: f64) -> Value {
    if count == 0.0 {
        return Value::Null;
    }
    match kind {
        Kind::SumFloat4 => Value::Float4(sum as f32),
        Kind::SumFloat8 => Value::Float8(sum),
        Kind::Spread { root, population, .. } => {
            let divisor = if population { count } else { count - 1.0 };
            if divisor == 0.0 {
                return Value::Null;
            }
            let variance = squares / divisor;
            Value::Float8(if root { variance.sqrt() } else { variance })
        }
        _ => Value::Float8(sum / count),
    }
}

pub(super) fn numeric_spread(
    count: i64,
    sum: &Numeric,
    squares: &Numeric,
    root: bool,
    population: bool,
) -> Result<Value> {
    let divisor = if population { count } else { count - 1 };
    if divisor == 0 {
        return Ok(Value::Null);
    }
    if sum.is_special() {
        return Ok(Value::Numeric(Numeric::NaN));
    }
    let count_numeric = Numeric::from(count);
    let numerator = count_numeric.mul(squares)?.sub(&sum.mul(sum)?)?;
    if numerator.is_negative() || numerator.is_zero() {
        return Ok(Value::Numeric(Numeric::from(0i64)));
    }
    let variance = numerator.div(&count_numeric.mul(&Numeric::from(divisor))?)?;
    Ok(Value::Numeric(if root { variance.sqrt_to(Some(variance.scale()))? } else { variance }))
}
