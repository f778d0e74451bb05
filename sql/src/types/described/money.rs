//! `money`: cents, as written where `lc_monetary` is `C`.

use std::fmt::Write as _;

use bytes::{Buf, BufMut, BytesMut};
use serde::{Deserialize, Serialize};

use super::{Conversion, DataType, Describe, FormatOptions, Value};
use crate::{
    error::{Result, SqlError, SqlState},
    types::{
        Numeric,
        binary::take,
        convert::{CastContext, IntoValue},
        text::invalid_input,
    },
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Money(pub i64);

fn is_space(c: char) -> bool {
    c.is_ascii_whitespace() || c == '\x0b'
}

/// Cents of what is written; `None`: no amount. What is too much for the type comes out as it is.
fn read(text: &str) -> Option<i128> {
    let without_symbol = |text: &'_ str| -> usize {
        let trimmed = text.trim_start_matches(is_space);
        let rest = trimmed.strip_prefix('$').unwrap_or(trimmed).trim_start_matches(is_space);
        text.len() - rest.len()
    };
    let rest = &text[without_symbol(text)..];
    let mut negative = rest.starts_with(['-', '(']);
    let rest = rest.strip_prefix(['-', '(', '+']).unwrap_or(rest);
    let rest = &rest[without_symbol(rest)..];
    let (mut cents, mut decimals, mut end) = (0i128, None::<u32>, rest.len());
    for (at, c) in rest.char_indices() {
        match (c, decimals) {
            (',', _) => {}
            ('.', None) => decimals = Some(0),
            (digit @ '0'..='9', None | Some(0 | 1)) => {
                cents = cents.saturating_mul(10).saturating_add(i128::from(digit as u8 - b'0'));
                decimals = decimals.map(|count| count + 1);
            }
            _ => {
                end = at;
                break;
            }
        }
    }
    cents = cents.saturating_mul(10i128.pow(2 - decimals.unwrap_or(0)));
    let rest = &rest[end..];
    cents = cents.saturating_add(i128::from(rest.starts_with(['5', '6', '7', '8', '9'])));
    for c in rest.trim_start_matches(|c: char| c.is_ascii_digit()).chars() {
        match c {
            '-' => negative = true,
            ')' | '+' | '$' => {}
            c if is_space(c) => {}
            _ => return None,
        }
    }
    Some(if negative { -cents } else { cents })
}

pub fn out_of_range() -> SqlError {
    SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "money out of range")
}

impl Describe for Money {
    fn ty(&self) -> DataType {
        DataType::MONEY
    }

    fn parse(text: &str, _: DataType, _: &FormatOptions) -> Result<Money> {
        let cents = read(text).ok_or_else(|| invalid_input("money", text))?;
        i64::try_from(cents).map(Money).map_err(|_| {
            let message = format!("value \"{text}\" is out of range for type money");
            SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message)
        })
    }

    fn write(&self, _: &FormatOptions, out: &mut String) {
        let cents = self.0.unsigned_abs();
        out.push_str(if self.0 < 0 { "-$" } else { "$" });
        let whole = (cents / 100).to_string();
        for (at, digit) in whole.chars().enumerate() {
            if at > 0 && (whole.len() - at).is_multiple_of(3) {
                out.push(',');
            }
            out.push(digit);
        }
        let _ = write!(out, ".{:02}", cents % 100);
    }

    fn send(&self, out: &mut BytesMut) {
        out.put_i64(self.0);
    }

    fn receive(input: &mut &[u8], _: DataType) -> Result<Money> {
        Ok(Money(take(input, 8)?.get_i64()))
    }

    fn key_types(_: DataType) -> Vec<DataType> {
        vec![DataType::INT8]
    }

    fn key(&self) -> Vec<Value> {
        vec![Value::Int8(self.0)]
    }

    fn from_key(_: DataType, parts: Vec<Value>) -> Option<Money> {
        match parts[..] {
            [Value::Int8(cents)] => Some(Money(cents)),
            _ => None,
        }
    }
}

fn bigint_out_of_range() -> SqlError {
    SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "bigint out of range")
}

const fn from_integer(from: DataType) -> Conversion {
    Conversion {
        from,
        to: DataType::MONEY,
        context: CastContext::Assignment,
        convert: |value, _, _| {
            let cents = value.as_integer().unwrap_or_default().checked_mul(100);
            cents.map(|cents| Money(cents).into_value()).ok_or_else(bigint_out_of_range)
        },
    }
}

pub(super) const CONVERSIONS: &[Conversion] = &[
    from_integer(DataType::INT4),
    from_integer(DataType::INT8),
    Conversion {
        from: DataType::NUMERIC,
        to: DataType::MONEY,
        context: CastContext::Assignment,
        convert: |value, _, _| {
            let amount: &Numeric = super::FromValue::from_value(value)?;
            if amount.is_special() {
                let what = if amount.is_nan() { "NaN" } else { "infinity" };
                return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, format!("cannot convert {what} to bigint")));
            }
            let cents = amount.mul(&Numeric::from(100i64))?.to_i64().ok_or_else(bigint_out_of_range)?;
            Ok(Money(cents).into_value())
        },
    },
    Conversion {
        from: DataType::MONEY,
        to: DataType::NUMERIC,
        context: CastContext::Assignment,
        convert: |value, _, _| {
            let amount: &Money = super::FromValue::from_value(value)?;
            Ok(Value::Numeric(Numeric::new(amount.0.into(), 2)))
        },
    },
];
