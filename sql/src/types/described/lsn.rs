//! `pg_lsn`: a place in the stream of changes. Here it is a timestamp of the oracle: a commit lies at its own.

use std::fmt::{self, Write as _};

use base::Timestamp;
use bytes::{Buf, BufMut, BytesMut};
use serde::{Deserialize, Serialize};

use super::{DataType, Describe, FormatOptions, Value};
use crate::{
    error::Result,
    types::{binary::take, text::invalid_input},
};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Lsn(pub u64);

/// Flipped, it makes a signed number that orders as the unsigned one does.
const SIGN: u64 = 1 << 63;

impl Lsn {
    /// The first place behind all commits up to a timestamp.
    pub fn after(ts: Timestamp) -> Lsn {
        Lsn(ts.next().0)
    }

    /// The last timestamp before this place.
    pub fn before(self) -> Timestamp {
        Timestamp(self.0).prev()
    }

    /// Reads two halves in hexadecimal digits, with a slash between them.
    pub fn read(text: &str) -> Option<Lsn> {
        let half = |digits: &str| {
            let is_plain = digits.len() <= 8 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
            u64::from_str_radix(digits, 16).ok().filter(|_| is_plain)
        };
        let (high, low) = text.split_once('/')?;
        Some(Lsn(half(high)? << 32 | half(low)?))
    }
}

impl fmt::Display for Lsn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:X}/{:X}", self.0 >> 32, self.0 as u32)
    }
}

impl Describe for Lsn {
    fn ty(&self) -> DataType {
        DataType::PG_LSN
    }

    fn parse(text: &str, _: DataType, _: &FormatOptions) -> Result<Lsn> {
        Lsn::read(text).ok_or_else(|| invalid_input("pg_lsn", text))
    }

    fn write(&self, _: &FormatOptions, out: &mut String) {
        let _ = write!(out, "{self}");
    }

    fn send(&self, out: &mut BytesMut) {
        out.put_u64(self.0);
    }

    fn receive(input: &mut &[u8], _: DataType) -> Result<Lsn> {
        Ok(Lsn(take(input, 8)?.get_u64()))
    }

    fn key_types(_: DataType) -> Vec<DataType> {
        vec![DataType::INT8]
    }

    fn key(&self) -> Vec<Value> {
        vec![Value::Int8((self.0 ^ SIGN) as i64)]
    }

    fn from_key(_: DataType, parts: Vec<Value>) -> Option<Lsn> {
        if let [Value::Int8(number)] = parts[..] { Some(Lsn(number as u64 ^ SIGN)) } else { None }
    }
}
