//! `macaddr` and `macaddr8`: addresses of network cards, of six and of eight octets.

use std::{fmt::Write as _, hash::Hash};

use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

use super::{Conversion, DataType, Describe, FormatOptions, Value, ordered};
use crate::{
    error::{Result, SqlError, SqlState},
    types::{
        binary::take,
        convert::{CastContext, IntoValue},
        text::invalid_input,
    },
};

/// Of a `macaddr` the last two octets are 0 and not part of it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Mac {
    octets: [u8; 8],
    is_long: bool,
}

ordered!(Mac);

impl Mac {
    pub fn new(octets: &[u8]) -> Option<Mac> {
        let mut whole = [0; 8];
        whole.get_mut(..octets.len())?.copy_from_slice(octets);
        matches!(octets.len(), 6 | 8).then_some(Mac { octets: whole, is_long: octets.len() == 8 })
    }

    pub fn octets(&self) -> &[u8] {
        &self.octets[..if self.is_long { 8 } else { 6 }]
    }

    /// The same kind of address with other octets.
    pub fn map(&self, change: impl Fn(usize, u8) -> u8) -> Mac {
        let mut changed = *self;
        for (at, octet) in self.octets().iter().enumerate() {
            changed.octets[at] = change(at, *octet);
        }
        changed
    }

    fn order(&self) -> impl Ord + Hash {
        self.octets
    }

    /// Six octets with two in their middle that say so.
    fn widened(&self) -> Mac {
        let [a, b, c, d, e, f, ..] = self.octets;
        Mac { octets: [a, b, c, 0xff, 0xfe, d, e, f], is_long: true }
    }

    fn narrowed(&self) -> Result<Mac> {
        let [a, b, c, 0xff, 0xfe, d, e, f] = self.octets else {
            let message = "macaddr8 data out of range to convert to macaddr";
            return Err(SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message).hint(
                "Only addresses that have FF and FE as values in the 4th and 5th bytes from the left, for example \
                 xx:xx:xx:ff:fe:xx:xx:xx, are eligible to be converted from macaddr8 to macaddr.",
            ));
        };
        Ok(Mac { octets: [a, b, c, d, e, f, 0, 0], is_long: false })
    }
}

/// Octets by themselves (`8:0:2b:1:2:3`), or groups of whole octets of equal length with one separator (`0800.2b01.0203`).
fn parse_short(text: &str) -> Result<Mac> {
    let invalid = || invalid_input("macaddr", text);
    let trimmed = text.trim_matches(|c: char| c.is_ascii_whitespace() || c == '\x0b');
    let separator = trimmed.chars().find(|c| !c.is_ascii_hexdigit());
    let groups: Vec<&str> = separator.map_or(vec![trimmed], |separator| trimmed.split(separator).collect());
    if groups.iter().any(|group| group.is_empty() || !group.bytes().all(|byte| byte.is_ascii_hexdigit())) {
        return Err(invalid());
    }
    let octets: Vec<u8> = match (groups.len(), separator) {
        (6, Some(':' | '-')) => {
            let octet = |group: &&str| u8::from_str_radix(group, 16);
            groups.iter().map(octet).collect::<std::result::Result<_, _>>().map_err(|_| {
                let message = format!("invalid octet value in \"macaddr\" value: \"{text}\"");
                SqlError::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message)
            })?
        }
        (2, Some(':' | '-')) | (3, Some('.' | '-')) | (1, None) => {
            let length = 12 / groups.len();
            if groups.iter().any(|group| group.len() != length) {
                return Err(invalid());
            }
            pairs(&groups.concat()).ok_or_else(invalid)?
        }
        _ => return Err(invalid()),
    };
    Mac::new(&octets).ok_or_else(invalid)
}

fn pairs(digits: &str) -> Option<Vec<u8>> {
    digits.as_bytes().chunks(2).map(|pair| u8::from_str_radix(std::str::from_utf8(pair).ok()?, 16).ok()).collect()
}

/// Octets of two digits, six or eight of them, with at most one kind of separator anywhere between them.
fn parse_long(text: &str) -> Option<Mac> {
    let mut rest = text.trim_matches(|c: char| c.is_ascii_whitespace() || c == '\x0b').as_bytes();
    let (mut octets, mut separator) = (Vec::new(), None);
    while let [high, low, after @ ..] = rest {
        let digit = |byte: &u8| char::from(*byte).to_digit(16).map(|digit| digit as u8);
        octets.push(digit(high)? << 4 | digit(low)?);
        rest = after;
        if let [found @ (b':' | b'-' | b'.'), after @ ..] = rest {
            if after.is_empty() || *separator.get_or_insert(*found) != *found {
                return None;
            }
            rest = after;
        }
        if octets.len() > 8 {
            return None;
        }
    }
    let read = Mac::new(&octets).filter(|_| rest.is_empty())?;
    Some(if read.is_long { read } else { read.widened() })
}

impl Describe for Mac {
    fn ty(&self) -> DataType {
        if self.is_long { DataType::MACADDR8 } else { DataType::MACADDR }
    }

    fn parse(text: &str, ty: DataType, _: &FormatOptions) -> Result<Mac> {
        match ty {
            DataType::MACADDR8 => parse_long(text).ok_or_else(|| invalid_input("macaddr8", text)),
            _ => parse_short(text),
        }
    }

    fn write(&self, _: &FormatOptions, out: &mut String) {
        for (at, octet) in self.octets().iter().enumerate() {
            let _ = write!(out, "{}{octet:02x}", if at > 0 { ":" } else { "" });
        }
    }

    fn send(&self, out: &mut BytesMut) {
        out.put_slice(self.octets());
    }

    fn receive(input: &mut &[u8], ty: DataType) -> Result<Mac> {
        let octets = take(input, if ty == DataType::MACADDR8 { 8 } else { 6 })?;
        Mac::new(octets).ok_or_else(|| SqlError::internal("a malformed address"))
    }

    fn key_types(_: DataType) -> Vec<DataType> {
        vec![DataType::BYTEA]
    }

    fn key(&self) -> Vec<Value> {
        vec![Value::Bytea(Bytes::copy_from_slice(self.octets()))]
    }

    fn from_key(_: DataType, parts: Vec<Value>) -> Option<Mac> {
        match &parts[..] {
            [Value::Bytea(octets)] => Mac::new(octets),
            _ => None,
        }
    }
}

fn of(value: &Value) -> Result<&Mac> {
    super::FromValue::from_value(value)
}

pub(super) const CONVERSIONS: &[Conversion] = &[
    Conversion {
        from: DataType::MACADDR,
        to: DataType::MACADDR8,
        context: CastContext::Implicit,
        convert: |value, _, _| Ok(of(value)?.widened().into_value()),
    },
    Conversion {
        from: DataType::MACADDR8,
        to: DataType::MACADDR,
        context: CastContext::Implicit,
        convert: |value, _, _| of(value)?.narrowed().map(IntoValue::into_value),
    },
];
