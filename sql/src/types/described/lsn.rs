//! `pg_lsn`: a place in the stream of changes. Here each timestamp of the oracle has four of them.
//!
//! ```text
//!   4c                 4c + 1            4c + 2        4c + 3     4c + 4
//!   behind c − 1       Begin, rows       the commit               behind c: Commit, keepalives
//! ```
//!
//! Readers confirm a place that they were told, or that plus one. Either passes no commit that is still to come.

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

/// Places of one timestamp. They stay below `SIGN` until the year 2248.
const PLACES: u64 = 4;

impl Lsn {
    /// The first place behind all commits up to a timestamp.
    pub fn after(ts: Timestamp) -> Lsn {
        Lsn::of(ts, PLACES)
    }

    /// The place of what a commit has changed.
    pub fn of_changes(ts: Timestamp) -> Lsn {
        Lsn::of(ts, 1)
    }

    /// The place of a commit itself: a reader that is beyond it does not get it again.
    pub fn of_commit(ts: Timestamp) -> Lsn {
        Lsn::of(ts, 2)
    }

    fn of(ts: Timestamp, offset: u64) -> Lsn {
        Lsn(ts.0.saturating_mul(PLACES).saturating_add(offset))
    }

    /// The last timestamp whose commit lies before this place.
    pub fn before(self) -> Timestamp {
        let ts = Timestamp(self.0 / PLACES);
        if Lsn::of_commit(ts) < self { ts } else { ts.prev() }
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
