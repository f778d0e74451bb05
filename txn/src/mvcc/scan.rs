//! Scans: the visible rows of a span at a timestamp, forward or in reverse, one page at a time.
//!
//! A page ends when a limit is reached, when a foreign intent at or below the timestamp is in the way, or at the end of the
//! span. It tells which part of the span it *covered*: that part was read, intents included, and nothing else was. So a
//! page that is cut short protects no more than it must, and the next one goes on where this one ended.

mod cached;
mod columnar;

use std::{cmp::Ordering, sync::Arc};

use base::{Span, Timestamp, TxnId};
use bytes::Bytes;
use storage::{ColumnFamily, Cursor, Error, Reader, Result};

use super::{
    Record, Version,
    block::Block,
    column_cache::ColumnCache,
    data_end, data_key, early_owner,
    meter::{Limits, Meter},
    parse_data_key, put_after_versions,
    read::{Sight, View, empty_cursor, intents_in, skip_to},
};
use crate::command::{Blocker, ColumnSink, Known, Page, RowSink, Verdict};

/// After so many steps over invisible versions of one key a seek is cheaper.
const STEPS_MAX: usize = 8;

/// Blockers named at once.
const BLOCKERS_MAX: usize = 16;

/// What to read, and how much of it in one page. Limits are never zero.
#[derive(Clone, Debug)]
pub struct Request {
    pub txn: TxnId,
    pub read_ts: Timestamp,
    /// What is known of transactions with early intents.
    pub known: Vec<Known>,
    pub span: Span,
    pub reverse: bool,
    pub rows_max: u64,
    pub bytes_max: u64,
    /// What may be looked at: bounds the time that a page with few visible or matching rows takes.
    pub limits: Limits,
    /// If the limits do not suffice for all of it the answer is of no use, and [`Scanned::is_spent`].
    pub is_trial: bool,
}

impl Request {
    fn view(&self) -> View<'_> {
        View { txn: self.txn, ts: self.read_ts, known: &self.known }
    }
}

#[derive(Debug)]
pub struct Scanned {
    pub page: Page,
    /// The part of the span that was read; `None` when an intent was in the way before the first row.
    pub covered: Option<Span>,
    /// Then: the intents in the way.
    pub blockers: Vec<Blocker>,
    /// Of a trial: it took too long.
    pub is_spent: bool,
}

/// What a forward scan may read in the place of the engine's versions.
#[derive(Clone, Copy, Debug)]
pub enum Cache<'a> {
    /// See [`Prefix::blocks`](super::row_cache::Prefix).
    Rows(&'a [Arc<Block>]),
    Columns(&'a ColumnCache),
}

/// Reads one page. With columns that the program can use, the page may exceed its limits by one slice of a segment.
pub fn scan(
    reader: &dyn Reader,
    request: &Request,
    sink: Option<&mut (dyn RowSink + '_)>,
    cache: Cache<'_>,
) -> Result<Scanned> {
    let mut output = Output { page: Page::default(), meter: Meter::start(request.limits), sink, request };
    // Below the key of one zero byte there is only the empty key, which nobody has.
    let stop = match (request.span.is_empty() || request.span.end[..] == [0], request.reverse) {
        (true, _) => None,
        (false, false) => match cache {
            Cache::Rows(blocks) => cached::forward(reader, blocks, &mut output)?,
            Cache::Columns(cache) if cache.is_on() && output.column_sink().is_some() => {
                columnar::forward(reader, cache, &mut output)?
            }
            Cache::Columns(_) => forward(reader, request, &mut output)?,
        },
        (false, true) => reverse(reader, request, &mut output)?,
    };
    let Some(stop) = stop else {
        let covered = Some(request.span.clone());
        return Ok(Scanned { page: output.finish()?, covered, blockers: Vec::new(), is_spent: false });
    };
    if output.is_spent() {
        return Ok(Scanned { page: Page::default(), covered: None, blockers: Vec::new(), is_spent: true });
    }
    let blocked = matches!(stop, Stop::Before(_));
    let (covered, rest) = stop.cut(&request.span, request.reverse);
    if blocked && output.meter.scanned() == 0 {
        let view = request.view();
        let blockers = intents_in(reader, &rest, BLOCKERS_MAX, |intent| view.sight(intent) == Sight::Unclear)?;
        return Ok(Scanned { page: Page::default(), covered: None, blockers, is_spent: false });
    }
    output.page.resume = Some(rest).filter(|rest| !rest.is_empty());
    Ok(Scanned { page: output.finish()?, covered: Some(covered), blockers: Vec::new(), is_spent: false })
}

/// Where a walk ended before its time.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Stop {
    /// With this key done.
    After(Bytes),
    /// Before this key, on which there is an intent.
    Before(Bytes),
    /// At this bound, which need not be a key.
    At(Bytes),
}

impl Stop {
    /// The part of the span that was read, and the rest.
    fn cut(self, span: &Span, reverse: bool) -> (Span, Span) {
        let at = match (self, reverse) {
            (Stop::After(key), false) | (Stop::Before(key), true) => Span::point(key).end,
            (Stop::Before(key), false) | (Stop::After(key), true) | (Stop::At(key), _) => key,
        };
        let (low, high) = (Span::new(span.start.clone(), at.clone()), Span::new(at, span.end.clone()));
        if reverse { (high, low) } else { (low, high) }
    }
}

/// Collects the page.
struct Output<'a, 's> {
    page: Page,
    meter: Meter,
    sink: Option<&'a mut (dyn RowSink + 's)>,
    request: &'a Request,
}

impl Output<'_, '_> {
    fn row(&mut self, key: &[u8], value: &[u8]) -> Result<()> {
        // One row may be long.
        if self.is_spent() {
            return Ok(());
        }
        let verdict = match &mut self.sink {
            Some(sink) => sink.row(key, value).map_err(Error::Refused)?,
            None => Verdict::Keep,
        };
        self.put(key, value, verdict);
        Ok(())
    }

    fn put(&mut self, key: &[u8], value: &[u8], verdict: Verdict) {
        let value = match &verdict {
            Verdict::Keep => value,
            Verdict::Replace(value) => &value[..],
            Verdict::Drop => return,
        };
        self.page.rows.push(key, value);
    }

    fn column_sink(&mut self) -> Option<&mut dyn ColumnSink> {
        self.sink.as_mut()?.columnar()
    }

    /// Puts out the visible version of `key`, which lies at `cursor` or behind it, if there is one.
    fn visible_row(&mut self, cursor: &mut dyn Cursor, key: &[u8]) -> Result<()> {
        if seek_visible(cursor, key, self.request.read_ts, &mut self.meter)?
            && let Some(value) = Version::decode(cursor.value())?.value
        {
            self.row(key, value)?;
        }
        Ok(())
    }

    fn is_spent(&mut self) -> bool {
        self.request.is_trial && self.meter.is_over()
    }

    fn is_full(&mut self) -> bool {
        let swallowed_bytes = self.sink.as_ref().map_or(0, |sink| sink.size_bytes());
        self.page.rows.len() as u64 >= self.request.rows_max
            || (self.page.rows.data_bytes() + swallowed_bytes) as u64 >= self.request.bytes_max
            || self.meter.is_over()
    }

    fn finish(mut self) -> Result<Page> {
        if let Some(sink) = &mut self.sink {
            self.page.pushed = sink.finish().map_err(Error::Refused)?;
        }
        self.page.scanned = self.meter.scanned();
        Ok(self.page)
    }
}

fn forward(reader: &dyn Reader, request: &Request, output: &mut Output<'_, '_>) -> Result<Option<Stop>> {
    let Span { start, end } = &request.span;
    let mut intents = Intents::new(reader, request)?;
    let mut cursor = reader.cursor(ColumnFamily::Data, start, &data_end(end))?;
    let (mut key, mut probe) = (Vec::new(), Vec::new());
    cursor.seek(start)?;
    while let Some(raw) = cursor.key() {
        let (user_key, _) = parse_data_key(raw)?;
        if !end.is_empty() && user_key >= &end[..] {
            break;
        }
        key.clear();
        key.extend_from_slice(user_key);
        if key[..] >= start[..] {
            let covered = match intents.up_to(Some(&key), output)? {
                Passed::Stopped(stop) => return Ok(Some(stop)),
                passed => passed == Passed::Covered,
            };
            if !covered {
                output.visible_row(&mut *cursor, &key)?;
            }
            if output.is_full() {
                return Ok(Some(Stop::After(key.into())));
            }
        }
        put_after_versions(&mut probe, &key);
        if cursor.key().is_some_and(|raw| raw < &probe[..]) {
            skip_to(&mut *cursor, &probe)?;
        }
    }
    intents.up_to_end(output)
}

/// Moves from the newest version of `key` to the newest at or below `ts`; false when there is none (then the cursor is
/// somewhere at or after the end of the versions of `key`).
fn seek_visible(cursor: &mut dyn Cursor, key: &[u8], ts: Timestamp, meter: &mut Meter) -> Result<bool> {
    let mut steps = 0;
    loop {
        let Some(raw) = cursor.key() else { return Ok(false) };
        let (user_key, version_ts) = parse_data_key(raw)?;
        if user_key != key {
            return Ok(false);
        }
        meter.version(raw, cursor.value());
        if version_ts <= ts {
            return Ok(true);
        }
        steps += 1;
        if steps < STEPS_MAX { cursor.next()? } else { cursor.seek(&data_key(key, ts))? }
    }
}

fn reverse(reader: &dyn Reader, request: &Request, output: &mut Output<'_, '_>) -> Result<Option<Stop>> {
    let Span { start, end } = &request.span;
    let mut intents = Intents::new(reader, request)?;
    // The versions of `key` lie after `key 0x00`: where the span ends there, that key comes first, by itself. It may be no
    // complete key: the end may be one, whose last byte is zero.
    let last = end.split_last().filter(|(byte, _)| **byte == 0).map(|(_, key)| key);
    if let Some(key) = last.filter(|key| key >= &&start[..]) {
        let covered = match intents.up_to(Some(key), output)? {
            Passed::Stopped(stop) => return Ok(Some(stop)),
            passed => passed == Passed::Covered,
        };
        if !covered {
            let mut cursor = reader.cursor(ColumnFamily::Data, key, &data_end(end))?;
            cursor.seek(&data_key(key, request.read_ts))?;
            output.visible_row(&mut *cursor, key)?;
        }
        if output.is_full() {
            return Ok(Some(Stop::After(Bytes::copy_from_slice(key))));
        }
    }
    let mut cursor = reader.cursor(ColumnFamily::Data, start, last.unwrap_or(end))?;
    let mut newest = NewestInReverse::default();
    cursor.seek_before(last.unwrap_or(end))?;
    while let Some(raw) = cursor.key() {
        let (user_key, _) = parse_data_key(raw)?;
        if user_key < &start[..] {
            break;
        }
        let key = Bytes::copy_from_slice(user_key);
        let covered = match intents.up_to(Some(&key), output)? {
            Passed::Stopped(stop) => return Ok(Some(stop)),
            passed => passed == Passed::Covered,
        };
        if newest.find(&mut *cursor, &key, request.read_ts, &mut output.meter)?
            && !covered
            && let Some(value) = Version::decode(&newest.raw)?.value
        {
            output.row(&key, value)?;
        }
        if output.is_full() {
            return Ok(Some(Stop::After(key)));
        }
    }
    intents.up_to_end(output)
}

/// Walking backwards meets the versions of a key oldest first: the last one met that is not too new is the visible one.
#[derive(Default)]
struct NewestInReverse {
    raw: Vec<u8>,
}

impl NewestInReverse {
    /// From the oldest version of `key`: copies the newest at or below `ts`, if there is one, and moves before all versions
    /// of `key`.
    fn find(&mut self, cursor: &mut dyn Cursor, key: &[u8], ts: Timestamp, meter: &mut Meter) -> Result<bool> {
        let mut found = false;
        for _ in 0..STEPS_MAX {
            match cursor.key().map(parse_data_key).transpose()? {
                Some((user_key, version_ts)) if user_key == key => {
                    meter.version(key, cursor.value());
                    if version_ts > ts {
                        cursor.seek_before(key)?;
                        return Ok(found);
                    }
                }
                _ => return Ok(found),
            }
            found = true;
            self.raw.clear();
            self.raw.extend_from_slice(cursor.value());
            cursor.prev()?;
        }
        // A key with many versions.
        cursor.seek(&data_key(key, ts))?;
        meter.version(key, cursor.value());
        self.raw.clear();
        self.raw.extend_from_slice(cursor.value());
        cursor.seek_before(key)?;
        Ok(true)
    }
}

/// Versions in the first window, and in the greatest: many scans want a few rows only.
const WINDOW_VERSIONS: (usize, usize) = (16, 1024);

/// Walks the intents of the span beside the versions, in the same direction. It looks for them in windows, a little ahead of the
/// versions: where a large transaction was resolved, the engine has to pass what is left of its many intents, and a search up
/// to the end of the span would do so for every page.
struct Intents<'a> {
    reader: &'a dyn Reader,
    cursor: Box<dyn Cursor + 'a>,
    /// Runs ahead over the versions; `None` when the window reaches to the end of the span.
    ahead: Option<Box<dyn Cursor + 'a>>,
    /// Where the window ends.
    border: Bytes,
    /// Versions in the next one.
    width: usize,
    request: &'a Request,
}

impl<'a> Intents<'a> {
    fn new(reader: &'a dyn Reader, request: &'a Request) -> Result<Intents<'a>> {
        let Span { start, end } = &request.span;
        if let Some(few) = reader.few_entries(ColumnFamily::Intent, &request.span, WINDOW_VERSIONS.0)? {
            // The usual case: one window will do. Most often it has nothing.
            let border = if request.reverse { start.clone() } else { end.clone() };
            let cursor =
                if few.is_empty() { empty_cursor(reader) } else { window(reader, start, end, request.reverse) }?;
            return Ok(Intents { reader, cursor, ahead: None, border, width: 0, request });
        }
        let mut ahead = reader.cursor(ColumnFamily::Data, start, &data_end(end))?;
        let border = if request.reverse {
            ahead.seek_before(&data_end(end))?;
            end.clone()
        } else {
            ahead.seek(start)?;
            start.clone()
        };
        let cursor = empty_cursor(reader)?;
        let mut intents = Intents { reader, cursor, ahead: Some(ahead), border, width: WINDOW_VERSIONS.0, request };
        intents.next_window()?;
        Ok(intents)
    }

    /// False: there is no other window.
    fn next_window(&mut self) -> Result<bool> {
        let Some(mut ahead) = self.ahead.take() else { return Ok(false) };
        let Span { start, end } = &self.request.span;
        let reverse = self.request.reverse;
        for _ in 0..self.width {
            if ahead.key().is_none() {
                break;
            }
            if reverse { ahead.prev()? } else { ahead.next()? }
        }
        self.width = (4 * self.width).min(WINDOW_VERSIONS.1);
        let next =
            ahead.key().map(|raw| parse_data_key(raw).map(|(key, _)| Bytes::copy_from_slice(key))).transpose()?;
        // Within the span, and beyond the last window: many versions may be of one key.
        let next = next.filter(|key| key > start && (end.is_empty() || key < end));
        let next = next.filter(|key| {
            if reverse { end.is_empty() && self.border.is_empty() || *key < self.border } else { *key > self.border }
        });
        let border = match &next {
            Some(key) => key.clone(),
            None if reverse => start.clone(),
            None => end.clone(),
        };
        let last = std::mem::replace(&mut self.border, border.clone());
        let (low, high) = if reverse { (border, last) } else { (last, border) };
        self.cursor = window(self.reader, &low, &high, reverse)?;
        self.ahead = next.map(|_| ahead);
        Ok(true)
    }

    /// Goes on up to and including `key` (`None`: to the end of the span), and puts out what intents say on the way.
    fn up_to(&mut self, key: Option<&[u8]>, output: &mut Output<'_, '_>) -> Result<Passed> {
        let request = self.request;
        let view = request.view();
        let beyond = if request.reverse { Ordering::Less } else { Ordering::Greater };
        loop {
            let Some(at) = self.cursor.key() else {
                // The window reaches up to its border, and not further than needed.
                let reaches =
                    |key: &[u8]| if request.reverse { self.border[..] <= *key } else { *key < self.border[..] };
                if self.ahead.is_none() || key.is_some_and(reaches) || !self.next_window()? {
                    break;
                }
                continue;
            };
            let order = key.map(|key| at.cmp(key));
            if order == Some(beyond) {
                break;
            }
            let raw = self.cursor.value();
            let early = early_owner(raw).map(|(txn, write_ts)| view.sight_of_early(txn, write_ts));
            if early != Some(Sight::Hidden)
                && let Record::Intent(intent) = Record::decode(raw)?
            {
                match view.sight(&intent) {
                    Sight::Hidden => {}
                    Sight::Unclear => return Ok(Passed::Stopped(Stop::Before(Bytes::copy_from_slice(at)))),
                    Sight::Shown => {
                        output.meter.version(at, raw);
                        if let Some(value) = &intent.value {
                            output.row(at, value)?;
                        }
                        if order == Some(Ordering::Equal) {
                            self.step()?;
                            return Ok(Passed::Covered);
                        }
                    }
                }
            }
            if early.is_some() && order != Some(Ordering::Equal) {
                // There may be many of them between two versions.
                if early == Some(Sight::Hidden) {
                    output.meter.version(at, raw);
                }
                if output.is_full() {
                    return Ok(Passed::Stopped(Stop::After(Bytes::copy_from_slice(at))));
                }
            }
            self.step()?;
        }
        Ok(Passed::Free)
    }

    fn up_to_end(&mut self, output: &mut Output<'_, '_>) -> Result<Option<Stop>> {
        Ok(match self.up_to(None, output)? {
            Passed::Stopped(stop) => Some(stop),
            Passed::Free | Passed::Covered => None,
        })
    }

    fn step(&mut self) -> Result<()> {
        if self.request.reverse { self.cursor.prev() } else { self.cursor.next() }
    }
}

/// Returns a cursor at the first intent between two keys, in the direction of the scan.
fn window<'a>(reader: &'a dyn Reader, low: &[u8], high: &[u8], reverse: bool) -> Result<Box<dyn Cursor + 'a>> {
    let mut cursor = reader.cursor(ColumnFamily::Intent, low, high)?;
    let sought = if reverse { cursor.seek_before(high) } else { cursor.seek(low) };
    sought.map(|()| cursor)
}

/// What came of passing the intents before a key, and the one on it.
#[derive(Debug, PartialEq, Eq)]
enum Passed {
    /// The key is as its versions say.
    Free,
    /// An intent has said what is there.
    Covered,
    Stopped(Stop),
}
