//! NUMERIC as bytes: in rows, and wherever a value is serialised.

use bigdecimal::num_bigint::BigInt;

use super::numeric::{Numeric, SCALE_MAX};

/// As bytes: the library's own form does not survive `postcard`.
impl serde::Serialize for Numeric {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        serde::Serialize::serialize(&self.to_bytes(), serializer)
    }
}

impl<'de> serde::Deserialize<'de> for Numeric {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> std::result::Result<Numeric, D::Error> {
        let bytes = <Vec<u8> as serde::Deserialize>::deserialize(deserializer)?;
        Numeric::from_bytes(&bytes).ok_or_else(|| serde::de::Error::custom("malformed numeric"))
    }
}

impl Numeric {
    /// A compact form: a byte for the specials, else the scale and the two's complement digits.
    pub fn to_bytes(&self) -> Vec<u8> {
        match self {
            Numeric::NaN => vec![1],
            Numeric::Infinity => vec![2],
            Numeric::NegativeInfinity => vec![3],
            Numeric::Small { digits, scale } => {
                [&[0], &scale.to_le_bytes()[..], trimmed(&digits.to_le_bytes())].concat()
            }
            Numeric::Large(decimal) => {
                let (digits, scale) = decimal.as_bigint_and_scale();
                [&[0], &(scale as u16).to_le_bytes()[..], &digits.to_signed_bytes_le()].concat()
            }
        }
    }

    pub fn from_bytes(bytes: &[u8]) -> Option<Numeric> {
        match bytes {
            [1] => Some(Numeric::NaN),
            [2] => Some(Numeric::Infinity),
            [3] => Some(Numeric::NegativeInfinity),
            [0, low, high, digits @ ..] => {
                let scale = Some(u16::from_le_bytes([*low, *high])).filter(|scale| i64::from(*scale) <= SCALE_MAX)?;
                Some(match digits {
                    [lower @ .., top] if lower.len() < 8 => {
                        let top = i64::from(top.cast_signed());
                        let digits = lower.iter().rev().fold(top, |digits, byte| digits << 8 | i64::from(*byte));
                        Numeric::Small { digits, scale }
                    }
                    _ => Numeric::new(BigInt::from_signed_bytes_le(digits), scale.into()),
                })
            }
            _ => None,
        }
    }
}

/// Without the sign bytes that the next lower byte repeats.
fn trimmed(bytes: &[u8; 8]) -> &[u8] {
    let mut len = 8;
    while len > 1 {
        let redundant = match bytes[len - 1] {
            0x00 => bytes[len - 2] < 0x80,
            0xff => bytes[len - 2] >= 0x80,
            _ => false,
        };
        if !redundant {
            break;
        }
        len -= 1;
    }
    &bytes[..len]
}
