//! `bit` and `varbit`: strings of bits.

use std::hash::Hash;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

use super::{Conversion, DataType, Describe, FormatOptions, Value, ordered};
use crate::{
    error::{Result, SqlError, SqlState},
    types::{
        binary::take,
        convert::{CastContext, IntoValue},
    },
};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Bits {
    /// From the left; those of the last byte that are not part of it are 0.
    bytes: Box<[u8]>,
    count: u32,
    is_varying: bool,
}

ordered!(Bits);

/// As many as a type can declare, and more than a value of it can have here.
pub const BITS_MAX: i32 = 83_886_080;

impl Bits {
    /// Puts a string of `bit` together.
    pub fn collect(count: usize, bit: impl Fn(usize) -> bool) -> Bits {
        let mut bytes = vec![0u8; count.div_ceil(8)];
        for at in (0..count).filter(|at| bit(*at)) {
            bytes[at / 8] |= 0x80 >> (at % 8);
        }
        Bits { bytes: bytes.into(), count: count as u32, is_varying: false }
    }

    pub fn as_varying(self) -> Bits {
        Bits { is_varying: true, ..self }
    }

    pub(crate) fn len(&self) -> usize {
        self.count as usize
    }

    /// What is behind the end is 0.
    pub fn bit(&self, at: usize) -> bool {
        at < self.len() && self.bytes[at / 8] & (0x80 >> (at % 8)) != 0
    }

    pub fn count_ones(&self) -> i64 {
        self.bytes.iter().map(|byte| i64::from(byte.count_ones())).sum()
    }

    /// The bits from one place to before another.
    pub fn slice(&self, from: usize, to: usize) -> Bits {
        Bits::collect(to.saturating_sub(from), |at| self.bit(from + at))
    }

    pub fn join(&self, other: &Bits, verb: &str, join: fn(u8, u8) -> u8) -> Result<Bits> {
        if self.count != other.count {
            let message = format!("cannot {verb} bit strings of different sizes");
            return Err(SqlError::new(SqlState("22026"), message));
        }
        let bytes = self.bytes.iter().zip(&other.bytes).map(|(a, b)| join(*a, *b)).collect();
        Ok(Bits { bytes, count: self.count, is_varying: false })
    }

    fn order(&self) -> impl Ord + Hash + '_ {
        (&self.bytes, self.count)
    }

    /// The number that the bits write, of a type with so many bits.
    fn number(&self, width: usize, ty: &str) -> Result<u64> {
        if self.len() > width {
            return Err(SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("{ty} out of range")));
        }
        Ok((0..self.len()).fold(0, |number, at| number << 1 | u64::from(self.bit(at))))
    }

    /// The last bits of a number; what is in front of it repeats its sign.
    fn of_number(number: i64, typmod: i32) -> Bits {
        let count = typmod.clamp(1, BITS_MAX) as usize;
        Bits::collect(count, |at| number >> (count - 1 - at).min(63) & 1 != 0)
    }
}

impl Describe for Bits {
    fn ty(&self) -> DataType {
        if self.is_varying { DataType::VARBIT } else { DataType::BIT }
    }

    /// Binary digits, after a `b` if one likes, or hexadecimal ones after an `x`.
    fn parse(text: &str, ty: DataType, _: &FormatOptions) -> Result<Bits> {
        let hexadecimal = text.strip_prefix(['x', 'X']);
        let digits = hexadecimal.or_else(|| text.strip_prefix(['b', 'B'])).unwrap_or(text);
        let (radix, width, kind) = if hexadecimal.is_some() { (16, 4, "hexadecimal") } else { (2, 1, "binary") };
        let mut values = Vec::with_capacity(digits.len());
        for c in digits.chars() {
            values.push(c.to_digit(radix).ok_or_else(|| {
                let message = format!("\"{c}\" is not a valid {kind} digit");
                SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
            })?);
        }
        let read = Bits::collect(values.len() * width, |at| values[at / width] >> (width - 1 - at % width) & 1 != 0);
        Ok(Bits { is_varying: ty == DataType::VARBIT, ..read })
    }

    fn write(&self, _: &FormatOptions, out: &mut String) {
        out.extend((0..self.len()).map(|at| if self.bit(at) { '1' } else { '0' }));
    }

    fn send(&self, out: &mut BytesMut) {
        out.put_u32(self.count);
        out.put_slice(&self.bytes);
    }

    fn receive(input: &mut &[u8], ty: DataType) -> Result<Bits> {
        let count = take(input, 4)?.get_i32();
        let count = usize::try_from(count).map_err(|_| {
            SqlError::new(SqlState::INVALID_BINARY_REPRESENTATION, "invalid length in external bit string")
        })?;
        let mut bytes: Box<[u8]> = take(input, count.div_ceil(8))?.into();
        if let Some(last) = bytes.last_mut() {
            *last &= 0xff << ((8 - count % 8) % 8);
        }
        Ok(Bits { bytes, count: count as u32, is_varying: ty == DataType::VARBIT })
    }

    fn key_types(_: DataType) -> Vec<DataType> {
        vec![DataType::BYTEA, DataType::INT8]
    }

    fn key(&self) -> Vec<Value> {
        vec![Value::Bytea(Bytes::copy_from_slice(&self.bytes)), Value::Int8(self.count.into())]
    }

    fn from_key(ty: DataType, parts: Vec<Value>) -> Option<Bits> {
        match &parts[..] {
            [Value::Bytea(bytes), Value::Int8(count)] => {
                let count = u32::try_from(*count).ok().filter(|count| count.div_ceil(8) as usize == bytes.len())?;
                Some(Bits { bytes: bytes[..].into(), count, is_varying: ty == DataType::VARBIT })
            }
            _ => None,
        }
    }

    /// A `bit` has exactly as many as its type says, a `varbit` at most.
    fn with_typmod(self, typmod: i32, explicit: bool) -> Result<Bits> {
        let wanted = usize::try_from(typmod).unwrap_or(0);
        let count = self.len();
        if typmod < 1 || count == wanted || (self.is_varying && count < wanted) {
            return Ok(self);
        }
        if explicit {
            return Ok(Bits { is_varying: self.is_varying, ..self.slice(0, wanted) });
        }
        Err(if self.is_varying {
            let message = format!("bit string too long for type bit varying({wanted})");
            SqlError::new(SqlState::STRING_DATA_RIGHT_TRUNCATION, message)
        } else {
            SqlError::new(SqlState("22026"), format!("bit string length {count} does not match type bit({wanted})"))
        })
    }

    fn size_bytes(&self) -> usize {
        self.bytes.len()
    }
}

fn of(value: &Value) -> Result<&Bits> {
    super::FromValue::from_value(value)
}

const fn from_integer(from: DataType) -> Conversion {
    Conversion {
        from,
        to: DataType::BIT,
        context: CastContext::Explicit,
        convert: |value, typmod, _| Ok(Bits::of_number(value.as_integer().unwrap_or_default(), typmod).into_value()),
    }
}

pub(super) const CONVERSIONS: &[Conversion] = &[
    Conversion {
        from: DataType::BIT,
        to: DataType::VARBIT,
        context: CastContext::Implicit,
        convert: |value, _, _| Ok(Bits { is_varying: true, ..of(value)?.clone() }.into_value()),
    },
    Conversion {
        from: DataType::VARBIT,
        to: DataType::BIT,
        context: CastContext::Implicit,
        convert: |value, _, _| Ok(Bits { is_varying: false, ..of(value)?.clone() }.into_value()),
    },
    from_integer(DataType::INT4),
    from_integer(DataType::INT8),
    Conversion {
        from: DataType::BIT,
        to: DataType::INT4,
        context: CastContext::Explicit,
        convert: |value, _, _| of(value)?.number(32, "integer").map(|number| Value::Int4(number as u32 as i32)),
    },
    Conversion {
        from: DataType::BIT,
        to: DataType::INT8,
        context: CastContext::Explicit,
        convert: |value, _, _| of(value)?.number(64, "bigint").map(|number| Value::Int8(number as i64)),
    },
];
