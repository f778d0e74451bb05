//! Histories: all versions of a span between two timestamps, tombstones included, one page at a time.

use std::cmp::Reverse;

use base::{Span, Timestamp};
use bytes::Bytes;
use storage::{ColumnFamily, Reader, Result};

use super::{
    Record, Version, data_end, data_key,
    meter::{Limits, Meter},
    parse_data_key, put_after_versions,
    read::{Sight, Versions, View, skip_to},
};
use crate::command::{Blocker, Change, HistoryPage, HistoryScan, Key};

/// Blockers named at once.
const BLOCKERS_MAX: usize = 16;

/// Returns the next page, of about `bytes_max` at most, or the intents that are in its way. `keys`, where they are known, are all that
/// may have versions of the period.
pub fn page(
    reader: &dyn Reader,
    (scan, mut keys): (&HistoryScan, Option<Vec<Key>>),
    view: &View<'_>,
    (limits, bytes_max): (Limits, u64),
) -> Result<std::result::Result<HistoryPage, Vec<Blocker>>> {
    if scan.span.is_empty() {
        return Ok(Ok(HistoryPage::default()));
    }
    let limits = Limits { bytes_max: limits.bytes_max.min(bytes_max), ..limits };
    keys.iter_mut().for_each(|keys| keys.sort_unstable());
    let mut page = versions(reader, (scan, keys.as_deref()), view.ts, Meter::start(limits))?;
    let blockers = add_intents(reader, scan, view, Meter::start(limits), &mut page)?;
    if !blockers.is_empty() {
        return Ok(Err(blockers));
    }
    let HistoryPage { changes, resume, .. } = &mut page;
    changes.sort_by(|one, other| one.position().cmp(&other.position()));
    changes.retain(|change| resume.as_ref().is_none_or(|(key, ts)| change.position() < (&key[..], Reverse(*ts))));
    if scan.follows && !page.changes.is_empty() {
        add_replaced(reader, Meter::start(limits), &mut page)?;
    }
    Ok(Ok(page))
}

/// Adds what the changes have replaced, and ends the page sooner if that is much. It is never an intent: a key has one at most, above
/// all of its versions.
fn add_replaced(reader: &dyn Reader, mut meter: Meter, page: &mut HistoryPage) -> Result<()> {
    let mut versions = Versions::over(reader, page.changes.iter().map(|change| &change.key))?;
    for change in &page.changes {
        if meter.is_over() {
            page.resume = Some((change.key.clone(), change.ts));
            break;
        }
        let (value, _) = versions.read(&change.key, change.ts.prev())?;
        meter.version(&change.key, value.as_deref().unwrap_or_default());
        page.replaced.push(value);
    }
    page.changes.truncate(page.replaced.len());
    Ok(())
}

fn versions(
    reader: &dyn Reader,
    (scan, keys): (&HistoryScan, Option<&[Key]>),
    until: Timestamp,
    mut meter: Meter,
) -> Result<HistoryPage> {
    let Span { start, end } = &scan.span;
    let (mut page, mut probe) = (HistoryPage::default(), Vec::new());
    if keys.is_some_and(<[Key]>::is_empty) {
        return Ok(page);
    }
    let mut cursor = reader.cursor(ColumnFamily::Data, start, &data_end(end))?;
    cursor.seek(start)?;
    while let Some(raw) = cursor.key() {
        let (key, ts) = parse_data_key(raw)?;
        if !end.is_empty() && key >= &end[..] {
            break;
        }
        match keys.map(|keys| keys.get(keys.partition_point(|listed| &listed[..] < key))) {
            Some(None) => break,
            Some(Some(listed)) if listed != key => {
                skip_to(&mut *cursor, &data_key(listed, Timestamp::MAX))?;
                continue;
            }
            Some(Some(_)) | None => {}
        }
        let newest = if key == &start[..] { scan.ceiling.min(until) } else { until };
        // What lies before the page is not counted, so that each page gets further.
        if key > &start[..] || key == &start[..] && ts <= newest {
            if meter.is_over() {
                page.resume = Some((Bytes::copy_from_slice(key), ts));
                break;
            }
            meter.version(key, cursor.value());
        }
        if key < &start[..] || !scan.wants(ts) {
            put_after_versions(&mut probe, key);
            skip_to(&mut *cursor, &probe)?;
        } else if ts > newest {
            let wanted = data_key(key, newest);
            skip_to(&mut *cursor, &wanted)?;
        } else {
            let value = Version::decode(cursor.value())?.value.map(Bytes::copy_from_slice);
            page.changes.push(Change { key: Bytes::copy_from_slice(key), ts, value });
            cursor.next()?;
        }
    }
    Ok(page)
}

/// Adds the intents of transactions that are known to have committed, and ends the page sooner if they are many. Returns those of
/// which it is not known.
fn add_intents(
    reader: &dyn Reader,
    scan: &HistoryScan,
    view: &View<'_>,
    mut meter: Meter,
    page: &mut HistoryPage,
) -> Result<Vec<Blocker>> {
    let start = &scan.span.start;
    let end = page.resume.as_ref().map_or_else(|| scan.span.end.clone(), |(key, _)| Span::point(key.clone()).end);
    let mut blockers = Vec::new();
    let mut cursor = reader.cursor(ColumnFamily::Intent, start, &end)?;
    cursor.seek(start)?;
    while let Some(key) = cursor.key().filter(|_| blockers.len() < BLOCKERS_MAX) {
        if let Record::Intent(intent) = Record::decode(cursor.value())? {
            let key = Bytes::copy_from_slice(key);
            if meter.is_over() {
                page.resume = Some((key, Timestamp::MAX));
                break;
            }
            meter.version(&key, cursor.value());
            let known = view.known.iter().find(|known| known.txn == intent.txn).and_then(|known| known.commit_ts);
            match (view.sight(&intent), known) {
                (Sight::Unclear, _) => blockers.push(intent.blocker(&key)),
                (Sight::Shown, Some(ts)) if scan.wants(ts) && (key != start || ts <= scan.ceiling) => {
                    page.changes.push(Change { key, ts, value: intent.value });
                }
                (Sight::Shown | Sight::Hidden, _) => {}
            }
        }
        cursor.next()?;
    }
    Ok(blockers)
}
