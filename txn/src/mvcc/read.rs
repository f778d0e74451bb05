//! Reading single keys: the versions of a key, from the newest down.

use base::{Span, Timestamp, TxnId};
use bytes::Bytes;
use storage::{ColumnFamily, Cursor, Reader, Result};

use super::{
    Intent, Record, TIMESTAMP_BYTES, Version, data_end, data_key, early_owner, meter::Meter, parse_data_key,
    put_after_versions, put_data_key,
};
use crate::command::{Blocker, Key, Known};

/// A version without its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Found {
    pub ts: Timestamp,
    pub writer: TxnId,
    pub batch: Option<u32>,
    /// False for a tombstone.
    pub has_value: bool,
}

impl Found {
    pub fn new(ts: Timestamp, version: Version<'_>) -> Found {
        Found { ts, writer: version.writer, batch: version.batch, has_value: version.value.is_some() }
    }

    /// Whether the transaction wrote it in bulk, before its commit: to itself that is neither a conflict nor a commit.
    pub fn is_bulk_of(&self, txn: TxnId) -> bool {
        self.writer == txn && self.batch.is_some()
    }
}

/// The newest version of a key, if it has one, and its value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Head {
    pub found: Option<Found>,
    pub value: Option<Bytes>,
}

/// A cursor over the versions of single keys. One serves all keys of a command: making one costs as much as a seek.
pub struct Versions<'r> {
    cursor: Box<dyn Cursor + 'r>,
    /// The engine key of the last seek; empty before the first.
    probe: Vec<u8>,
}

impl<'r> Versions<'r> {
    /// A cursor that may look at the keys from `lowest` to `highest`.
    pub fn new(reader: &'r dyn Reader, lowest: &[u8], highest: &[u8]) -> Result<Versions<'r>> {
        let mut end = Vec::with_capacity(highest.len() + 9);
        put_after_versions(&mut end, highest);
        let cursor = reader.cursor(ColumnFamily::Data, &data_key(lowest, Timestamp::MAX), &end)?;
        end.clear();
        Ok(Versions { cursor, probe: end })
    }

    /// A cursor that may look at the keys of a span.
    pub fn within(reader: &'r dyn Reader, span: &Span) -> Result<Versions<'r>> {
        Ok(Versions {
            cursor: reader.cursor(ColumnFamily::Data, &span.start, &data_end(&span.end))?,
            probe: Vec::new(),
        })
    }

    /// A cursor for all of these keys, in whatever order.
    pub fn over<'k>(reader: &'r dyn Reader, keys: impl Iterator<Item = &'k Key> + Clone) -> Result<Versions<'r>> {
        match keys.clone().min().zip(keys.max()) {
            Some((lowest, highest)) => Versions::new(reader, lowest, highest),
            None => Ok(Versions { cursor: empty_cursor(reader)?, probe: Vec::new() }),
        }
    }

    /// The newest version of `key` at or below `ts`.
    pub fn seek(&mut self, key: &[u8], ts: Timestamp) -> Result<Option<Found>> {
        // The cursor has passed only versions of the last key. So a greater key is at or ahead of it, often by one step.
        let ascends = self.probe.split_last_chunk::<TIMESTAMP_BYTES>().is_some_and(|(last, _)| last < key);
        put_data_key(&mut self.probe, key, ts);
        if !ascends {
            self.cursor.seek(&self.probe)?;
        } else if self.cursor.key().is_some_and(|raw| raw < &self.probe[..]) {
            skip_to(&mut *self.cursor, &self.probe)?;
        }
        self.found(key)
    }

    /// The next older version of the same key.
    pub fn older(&mut self, key: &[u8]) -> Result<Option<Found>> {
        self.cursor.next()?;
        self.found(key)
    }

    /// The value of the version just found; `None` of a tombstone.
    pub fn value(&self) -> Result<Option<Bytes>> {
        Ok(Version::decode(self.cursor.value())?.value.map(Bytes::copy_from_slice))
    }

    /// The newest value at or below `ts`, and its timestamp (of a tombstone too; zero when there is nothing).
    pub fn read(&mut self, key: &[u8], ts: Timestamp) -> Result<(Option<Bytes>, Timestamp)> {
        match self.seek(key, ts)? {
            Some(found) => Ok((self.value()?, found.ts)),
            None => Ok((None, Timestamp::ZERO)),
        }
    }

    /// When the transaction committed a write of this key, if it did. Looks at no version older than `not_before`.
    pub fn commit_of(&mut self, key: &[u8], txn: TxnId, not_before: Timestamp) -> Result<Option<Timestamp>> {
        let mut next = self.seek(key, Timestamp::MAX)?;
        while let Some(found) = next.filter(|found| found.ts >= not_before) {
            if found.writer == txn && found.batch.is_none() {
                return Ok(Some(found.ts));
            }
            next = self.older(key)?;
        }
        Ok(None)
    }

    fn found(&self, key: &[u8]) -> Result<Option<Found>> {
        let Some(raw) = self.cursor.key() else { return Ok(None) };
        let Some(ts) = timestamp_of(raw, key)? else { return Ok(None) };
        Ok(Some(Found::new(ts, Version::decode(self.cursor.value())?)))
    }
}

/// The newest version of one key, borrowed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Newest<'a> {
    pub key: &'a [u8],
    pub ts: Timestamp,
    /// The version as the engine has it.
    pub stored: &'a [u8],
}

/// Offers the newest version of each key in a span, deletions included, until `takes` returns false. Returns the key that it has not taken.
pub(super) fn walk_newest(
    reader: &dyn Reader,
    span: &Span,
    mut takes: impl FnMut(Newest<'_>) -> Result<bool>,
) -> Result<Option<Key>> {
    let (mut cursor, mut probe) = (reader.cursor(ColumnFamily::Data, &span.start, &data_end(&span.end))?, Vec::new());
    cursor.seek(&span.start)?;
    while let Some(raw) = cursor.key() {
        let (key, ts) = parse_data_key(raw)?;
        if !span.end.is_empty() && *key >= span.end[..] {
            break;
        }
        if *key >= span.start[..] && !takes(Newest { key, ts, stored: cursor.value() })? {
            return Ok(Some(Bytes::copy_from_slice(key)));
        }
        put_after_versions(&mut probe, key);
        skip_to(&mut *cursor, &probe)?;
    }
    Ok(None)
}

/// Returns the newest version of each key.
pub fn heads(reader: &dyn Reader, keys: &[Key]) -> Result<Vec<Head>> {
    let mut versions = Versions::over(reader, keys.iter())?;
    let head = |key: &Key| match versions.seek(key, Timestamp::MAX)? {
        None => Ok(Head::default()),
        found => Ok(Head { found, value: versions.value()? }),
    };
    keys.iter().map(head).collect()
}

/// Returns the newest value of a key at or below `ts`. A view of the engine does that for less than [`Versions`] costs.
pub fn value_at(reader: &dyn Reader, key: &[u8], ts: Timestamp) -> Result<Option<Bytes>> {
    let mut end = Vec::with_capacity(key.len() + TIMESTAMP_BYTES + 1);
    put_after_versions(&mut end, key);
    match reader.first_entry(ColumnFamily::Data, &data_key(key, ts), &end)? {
        Some((raw, version)) if timestamp_of(&raw, key)?.is_some() => {
            Ok(Version::decode(&version)?.value.map(|value| version.slice_ref(value)))
        }
        _ => Ok(None),
    }
}

/// Returns the timestamp in an engine key, if that is of a version of `key`.
fn timestamp_of(raw: &[u8], key: &[u8]) -> Result<Option<Timestamp>> {
    let (found, ts) = parse_data_key(raw)?;
    // The versions of a longer key lie among those of its prefix, and hide them.
    debug_assert!(
        found == key || !found.starts_with(key),
        "no key may be a prefix of another: {} and {}",
        key.escape_ascii(),
        found.escape_ascii()
    );
    Ok((found == key).then_some(ts))
}

/// Who looks, as of when, and what it knows of others.
#[derive(Clone, Copy, Debug)]
pub struct View<'v> {
    pub txn: TxnId,
    pub ts: Timestamp,
    pub known: &'v [Known],
}

/// What an intent means to somebody who looks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sight {
    /// The key is as its versions say.
    Hidden,
    /// The intent's value is what is there: one's own early write, or that of a transaction that is known to have committed.
    Shown,
    /// It may be either.
    Unclear,
}

impl View<'_> {
    pub fn sight(&self, intent: &Intent) -> Sight {
        match intent.early {
            Some(_) => self.sight_of_early(intent.txn, intent.write_ts),
            None if intent.txn != self.txn && intent.write_ts <= self.ts => Sight::Unclear,
            None => Sight::Hidden,
        }
    }

    /// What was found out about a transaction wins: it may be said of oneself that one's writes are not to be seen.
    pub fn sight_of_early(&self, txn: TxnId, write_ts: Timestamp) -> Sight {
        let known = self.known.iter().find(|known| known.txn == txn);
        match known.map(|known| known.commit_ts) {
            Some(Some(commit_ts)) if commit_ts <= self.ts => Sight::Shown,
            Some(_) => Sight::Hidden,
            None if txn == self.txn => Sight::Shown,
            None if write_ts <= self.ts => Sight::Unclear,
            None => Sight::Hidden,
        }
    }
}

/// The intents in a span that are `wanted`, at most `limit` of them.
pub fn intents_in(
    reader: &dyn Reader,
    span: &Span,
    limit: usize,
    wanted: impl Fn(&Intent) -> bool,
) -> Result<Vec<Blocker>> {
    let mut found = Vec::new();
    let mut cursor = reader.cursor(ColumnFamily::Intent, &span.start, &span.end)?;
    cursor.seek(&span.start)?;
    while let Some(key) = cursor.key().filter(|_| found.len() < limit) {
        if let Record::Intent(intent) = Record::decode(cursor.value())?
            && wanted(&intent)
        {
            found.push(intent.blocker(&Bytes::copy_from_slice(key)));
        }
        cursor.next()?;
    }
    Ok(found)
}

/// What intents say about a span within `(from, view.ts]`, where its versions are the same.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Standing {
    Nothing,
    /// The intent of a transaction that is known to have committed in between, at this key.
    Changed(Key, TxnId),
    /// These may have, or may yet.
    Unclear(Vec<Blocker>),
    /// Nothing up to this key; the rest was not looked at.
    NothingBefore(Key),
}

/// Looks at the intents in a span. `own_until` may know, of the key of an own intent, up to where all are the transaction's own.
pub fn compare_intents(
    reader: &dyn Reader,
    span: &Span,
    (view, from): (&View<'_>, Timestamp),
    own_until: impl Fn(&[u8]) -> Option<Key>,
    limit: usize,
    meter: &mut Meter,
) -> Result<Standing> {
    let mut unclear = Vec::new();
    let mut cursor = reader.cursor(ColumnFamily::Intent, &span.start, &span.end)?;
    cursor.seek(&span.start)?;
    while let Some(key) = cursor.key().filter(|_| unclear.len() < limit) {
        let early = early_owner(cursor.value());
        let is_own = |txn| txn == view.txn;
        match early.map(|(txn, write_ts)| (txn, view.sight_of_early(txn, write_ts))) {
            // There may be many of these.
            Some((txn, sight)) if is_own(txn) || sight == Sight::Hidden => {
                if unclear.is_empty() && meter.is_over() {
                    return Ok(Standing::NothingBefore(Bytes::copy_from_slice(key)));
                }
                meter.version(key, cursor.value());
                if let Some(end) = own_until(key) {
                    cursor.seek(&end)?;
                    continue;
                }
            }
            Some((txn, Sight::Shown)) => {
                let committed = view.known.iter().find(|known| known.txn == txn);
                if committed.and_then(|known| known.commit_ts) > Some(from) {
                    return Ok(Standing::Changed(Bytes::copy_from_slice(key), txn));
                }
            }
            _ => {
                if let Record::Intent(intent) = Record::decode(cursor.value())?
                    && view.sight(&intent) == Sight::Unclear
                {
                    unclear.push(intent.blocker(&Bytes::copy_from_slice(key)));
                }
            }
        }
        cursor.next()?;
    }
    Ok(if unclear.is_empty() { Standing::Nothing } else { Standing::Unclear(unclear) })
}

/// Whether a span is as it was.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Comparison {
    Same,
    /// By this transaction, at this key.
    Changed(Key, TxnId),
    /// The same up to this key; the rest was not looked at.
    SameBefore(Key),
}

/// Looks for a version of somebody else in a span within `(from, to]`.
pub fn compare(
    reader: &dyn Reader,
    span: &Span,
    txn: TxnId,
    (from, to): (Timestamp, Timestamp),
    meter: &mut Meter,
) -> Result<Comparison> {
    let mut cursor = reader.cursor(ColumnFamily::Data, &span.start, &data_end(&span.end))?;
    let (mut current, mut probe) = (Vec::new(), Vec::new());
    cursor.seek(&span.start)?;
    while let Some(raw) = cursor.key() {
        let (key, ts) = parse_data_key(raw)?;
        if !span.end.is_empty() && key >= &span.end[..] {
            break;
        }
        if key != &current[..] {
            // Between keys only, so that every call gets further.
            if meter.is_over() {
                return Ok(Comparison::SameBefore(Bytes::copy_from_slice(key).max(span.start.clone())));
            }
            current.clear();
            current.extend_from_slice(key);
        }
        meter.version(key, cursor.value());
        if ts > to {
            put_data_key(&mut probe, &current, to);
            skip_to(&mut *cursor, &probe)?;
            continue;
        }
        if ts <= from || key < &span.start[..] {
            put_after_versions(&mut probe, key);
            skip_to(&mut *cursor, &probe)?;
            continue;
        }
        let writer = Version::decode(cursor.value())?.writer;
        if writer != txn {
            return Ok(Comparison::Changed(Bytes::copy_from_slice(key), writer));
        }
        cursor.next()?;
    }
    Ok(Comparison::Same)
}

/// Returns a cursor that finds nothing, and costs next to nothing.
pub fn empty_cursor(reader: &dyn Reader) -> Result<Box<dyn Cursor + '_>> {
    reader.cursor(ColumnFamily::Data, &[0], &[0])
}

/// Moves forward to the first key at or after `bound`, which most often is the next one.
pub fn skip_to(cursor: &mut dyn Cursor, bound: &[u8]) -> Result<()> {
    /// A seek costs more than so many steps.
    const STEPS_MAX: usize = 4;
    for _ in 0..STEPS_MAX {
        cursor.next()?;
        if cursor.key().is_none_or(|raw| raw >= bound) {
            return Ok(());
        }
    }
    cursor.seek(bound)
}
