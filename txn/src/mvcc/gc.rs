//! Garbage: versions that nobody can read any more, and markers that stop nobody any more.
//!
//! Of each key the newest version at or below the mark stays, for reads at the mark; everything older goes. If that newest
//! version is a tombstone it goes too, last of all: without it an older version would come back to life.
//!
//! ```text
//!  below = @30     a @40  a @30  a @20  a @10        b @20 tombstone  b @10
//!                  stays  stays  drop   drop         drop             drop
//! ```
//!
//! **The horizon** of a range is the greatest mark below which anything may have been dropped there. It is stored with the range,
//! and in the log before the first thing that is dropped below it: so whoever leads later, here or elsewhere, after a restart, a
//! snapshot, a split or a merge, knows what it cannot tell any more.

use base::{Span, Timestamp};
use bytes::Bytes;
use storage::{ColumnFamily, Error, Reader, Result, WriteBatch, WriteOp, engine::Entry};

use super::{
    Record, Version, data_end,
    meter::{Limits, Meter},
    parse_data_key, put_data_key,
    read::{intents_in, skip_to},
};
use crate::command::CollectReply;

/// Old intents named in one call.
const INTENTS_MAX: usize = 64;

/// The horizon of the range that begins at `start`.
pub fn horizon(reader: &dyn Reader, start: &[u8]) -> Result<Timestamp> {
    reader.get(ColumnFamily::Meta, start)?.map_or(Ok(Timestamp::ZERO), |raw| decode_horizon(&raw))
}

/// Computes what gives the range at `start` the greater horizon, when it absorbs one that has `meta`.
pub fn merge_horizons(reader: &dyn Reader, start: &[u8], meta: &[Entry]) -> Result<WriteBatch> {
    let (mut batch, mut greatest) = (WriteBatch::default(), horizon(reader, start)?);
    for (cf, key, raw) in meta {
        greatest = greatest.max(decode_horizon(raw)?);
        batch.delete(*cf, key.clone());
    }
    put_horizon(&mut batch, start, greatest);
    Ok(batch)
}

fn decode_horizon(raw: &[u8]) -> Result<Timestamp> {
    let bytes = raw.try_into().map_err(|_| Error::Corrupt(format!("malformed horizon: {}", raw.escape_ascii())))?;
    Ok(Timestamp(u64::from_be_bytes(bytes)))
}

pub fn put_horizon(batch: &mut WriteBatch, start: &[u8], horizon: Timestamp) {
    batch.put(ColumnFamily::Meta, Bytes::copy_from_slice(start), horizon.0.to_be_bytes().to_vec());
}

/// Computes what deletes a whole span, whose transactions are all decided and begun before `horizon`. Where one is not, it is
/// named instead, and nothing is deleted: its other keys may still have to ask for this one.
pub fn clear(reader: &dyn Reader, span: &Span, horizon: Timestamp) -> Result<(CollectReply, WriteBatch)> {
    let mut batch = WriteBatch::default();
    let intents = intents_in(reader, span, INTENTS_MAX, |_| true)?;
    if intents.is_empty() {
        batch.delete_range(ColumnFamily::Data, span.start.clone(), span.end.clone());
        drop_markers(reader, span, horizon, &mut batch)?;
    }
    Ok((CollectReply { dropped: batch.ops.len() as u64, resume: None, intents }, batch))
}

/// Computes what to drop in `span`, at most about `limit` entries.
pub fn collect(
    reader: &dyn Reader,
    span: &Span,
    below: Timestamp,
    limit: u32,
    limits: Limits,
) -> Result<(CollectReply, WriteBatch)> {
    let mut batch = WriteBatch::default();
    let mut reply = CollectReply { dropped: 0, resume: None, intents: Vec::new() };
    if span.is_empty() {
        return Ok((reply, batch));
    }
    reply.intents = intents_in(reader, span, INTENTS_MAX, |intent| intent.write_ts < below)?;
    if limit > 0 {
        let stopped = drop_versions(reader, span, below, limit, Meter::start(limits), &mut batch)?;
        let end = stopped.clone().unwrap_or_else(|| span.end.clone());
        drop_markers(reader, &Span::new(span.start.clone(), end), below, &mut batch)?;
        reply.resume = stopped.map(|key| Span::new(key, span.end.clone()));
    }
    reply.dropped = batch.ops.len() as u64;
    Ok((reply, batch))
}

/// Returns the key to go on with when the limit was reached.
fn drop_versions(
    reader: &dyn Reader,
    span: &Span,
    below: Timestamp,
    limit: u32,
    mut meter: Meter,
    batch: &mut WriteBatch,
) -> Result<Option<Bytes>> {
    let mut cursor = reader.cursor(ColumnFamily::Data, &span.start, &data_end(&span.end))?;
    cursor.seek(&span.start)?;
    let mut key = Bytes::new();
    // What reads at the mark see of the current key has been met; if it is a tombstone, here it is.
    let mut survivor = false;
    let mut tombstone: Option<Bytes> = None;
    let mut probe = Vec::new();
    while let Some(raw) = cursor.key() {
        let (user_key, ts) = parse_data_key(raw)?;
        if !span.end.is_empty() && user_key >= &span.end[..] {
            break;
        }
        if user_key != &key[..] {
            batch.ops.extend(tombstone.take().map(|key| WriteOp::Delete { cf: ColumnFamily::Data, key }));
            survivor = false;
            key = Bytes::copy_from_slice(user_key);
            if meter.is_over() {
                return Ok(Some(key));
            }
        }
        if batch.ops.len() as u64 >= u64::from(limit) {
            return Ok(Some(key));
        }
        meter.version(user_key, cursor.value());
        if ts > below {
            put_data_key(&mut probe, &key, below);
            skip_to(&mut *cursor, &probe)?;
            continue;
        }
        if key[..] >= span.start[..] {
            let raw = Bytes::copy_from_slice(raw);
            if survivor {
                batch.delete(ColumnFamily::Data, raw);
            } else {
                survivor = true;
                tombstone = Version::decode(cursor.value())?.value.is_none().then_some(raw);
            }
        }
        cursor.next()?;
    }
    batch.ops.extend(tombstone.map(|key| WriteOp::Delete { cf: ColumnFamily::Data, key }));
    Ok(None)
}

/// Drops the markers of transactions that began before the mark: the range refuses those by their age from now on.
fn drop_markers(reader: &dyn Reader, span: &Span, below: Timestamp, batch: &mut WriteBatch) -> Result<()> {
    let mut cursor = reader.cursor(ColumnFamily::Intent, &span.start, &span.end)?;
    cursor.seek(&span.start)?;
    while let Some(key) = cursor.key() {
        if let Record::Marker { at } = Record::decode(cursor.value())?
            && at < below
        {
            batch.delete(ColumnFamily::Intent, Bytes::copy_from_slice(key));
        }
        cursor.next()?;
    }
    Ok(())
}
