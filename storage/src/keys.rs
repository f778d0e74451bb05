//! The key spaces of the column families.
//!
//! | family | key | holds | in snapshots |
//! |---|---|---|---|
//! | meta | `0x00`, range id (8 bytes) | [`crate::range::apply::ReplicaState`] of this node's replica | no |
//! | meta | `0x00 0xf0` | [`crate::range::shed::ShedSpans`], if there are any | no |
//! | meta | `0x00 0xff`, range id (8 bytes) | [`crate::range::tombstone::Tombstone`] of a replica that was here | no |
//! | meta | `0x01 'n'` | [`crate::members::Members`] | range 1 |
//! | meta | `0x01 'p'` | [`crate::policy::Policies`] | range 1 |
//! | meta | `0x01 's'` | [`crate::oracle::SystemState`]: ceiling, fences, next range id | range 1 |
//! | meta | `0x01 'm'`, range id (8 bytes) | one entry of the cluster's map | range 1 |
//! | meta | `0x01 'g'`, range id (8 bytes) | nothing: the range was merged away | range 1 |
//! | data, intent | anything from `0x01` on | what the evaluator writes | the range it lies in |
//!
//! Keys of the meta family from `0x01` on are range data like any other: they lie in the span of the system range.

use base::{RangeId, Span};
use bytes::Bytes;

use crate::engine::{ColumnFamily, WriteBatch};

/// Everything below is local to the node and belongs to no range.
pub const LOCAL_END: &[u8] = &[0x01];

const LOCAL: u8 = 0x00;
/// No range id begins with this byte or a greater one.
const SHED: u8 = 0xf0;
const TOMBSTONE: u8 = 0xff;
const SYSTEM: u8 = 0x01;

/// Where this node keeps the state of its replica of a range.
pub fn replica_state(range: RangeId) -> Bytes {
    let mut key = vec![LOCAL];
    key.extend_from_slice(&range.0.to_be_bytes());
    key.into()
}

/// The span of all replica states.
pub fn replica_states() -> Span {
    Span::new(vec![LOCAL], vec![LOCAL, SHED])
}

pub fn shed_spans() -> Bytes {
    Bytes::from_static(&[LOCAL, SHED])
}

pub fn tombstone(range: RangeId) -> Bytes {
    [&[LOCAL, TOMBSTONE][..], &range.0.to_be_bytes()].concat().into()
}

/// The span of all tombstones.
pub fn tombstones() -> Span {
    Span::new(vec![LOCAL, TOMBSTONE], LOCAL_END)
}

pub fn members() -> Bytes {
    Bytes::from_static(&[SYSTEM, b'n'])
}

pub fn policies() -> Bytes {
    Bytes::from_static(&[SYSTEM, b'p'])
}

pub fn system_state() -> Bytes {
    Bytes::from_static(&[SYSTEM, b's'])
}

pub fn map_entry(range: RangeId) -> Bytes {
    let mut key = vec![SYSTEM, b'm'];
    key.extend_from_slice(&range.0.to_be_bytes());
    key.into()
}

/// The span of the cluster's map.
pub fn map_entries() -> Span {
    Span::prefix(&[SYSTEM, b'm'])
}

pub fn merged_range(range: RangeId) -> Bytes {
    [&merged_ranges().start[..], &range.0.to_be_bytes()].concat().into()
}

/// The span of the ids of all ranges that were merged away.
pub fn merged_ranges() -> Span {
    Span::prefix(&[SYSTEM, b'g'])
}

/// The part of a range's span that is replicated: all but the node's local keys.
pub fn replicated(span: &Span) -> Span {
    Span { start: span.start.clone().max(Bytes::from_static(LOCAL_END)), end: span.end.clone() }
}

/// Deletes all that a range with this span holds.
pub fn clear(span: &Span, batch: &mut WriteBatch) {
    let span = replicated(span);
    for cf in ColumnFamily::ALL {
        batch.delete_range(cf, span.start.clone(), span.end.clone());
    }
}
