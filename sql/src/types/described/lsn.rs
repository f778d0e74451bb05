//! `pg_lsn`: a place in the stream of changes. Here each timestamp of the oracle has eight of them.
//!
//! ```text
//!   8c             + 1               + 2, + 3       + 4, + 5       + 6         + 7          8c + 8
//!   behind c − 1   Begin,            Truncate and   updates and    the last    the commit   behind c: Commit,
//!                  Relation, Type    deletions      insertions     change                   keepalives
//! ```
//!
//! Readers confirm a place that they were told, or that plus one. Either passes no commit that is still to come.
//!
//! Debezium goes on from the middle of a transaction: it looks for the place that it has stored, and drops all up to the first other one.
//! So no two changes in a row may have one place. There is no room for a place each, since the timestamp before may be a commit of the
//! same rows; so they take two by turns, and Debezium finds its place too early, never too late. The last change has a place of its own,
//! so that who has stored it gets nothing twice.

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

/// Places of one timestamp. They stay below `SIGN` until the year 2109.
const PLACES: u64 = 8;

impl Lsn {
    /// The first place behind all commits up to a timestamp.
    pub fn after(ts: Timestamp) -> Lsn {
        Lsn::of(ts, PLACES)
    }

    /// The place of a transaction's messages that change nothing.
    pub fn of_begin(ts: Timestamp) -> Lsn {
        Lsn::of(ts, 1)
    }

    /// The place of a transaction's change with this number, unless it is the last. A row that is removed and inserted anew moves on.
    pub fn of_change(ts: Timestamp, number: u64, removes: bool) -> Lsn {
        Lsn::of(ts, if removes { 2 } else { 4 } + number % 2)
    }

    pub fn of_last_change(ts: Timestamp) -> Lsn {
        Lsn::of(ts, 6)
    }

    /// The place of a commit itself: a reader that is beyond it does not get it again.
    pub fn of_commit(ts: Timestamp) -> Lsn {
        Lsn::of(ts, 7)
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
