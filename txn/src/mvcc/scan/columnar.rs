//! A forward scan that takes what it can from the [`ColumnCache`], and walks the rest row by row.
//!
//! A segment stands for a piece of the walk if three things hold, which together leave the walk nothing else to find:
//!
//! 1. The view has the very versions from which the segment was made: both have seen the same last write.
//! 2. None of these versions is above the timestamp of the read.
//! 3. The view has no intent in the piece that the read would see or wait for.

use std::{ops::Range, sync::Arc};

use base::Span;
use storage::{ColumnFamily, Cursor, Error, LastWrite, Reader, Result};

use super::{Output, Request, Stop};
use crate::{
    command::{ColumnSink, Verdict},
    mvcc::{
        Record, Version,
        column_cache::{ColumnCache, Entry, Found},
        data_end,
        read::{Sight, skip_to},
        segment::Segment,
    },
};

/// Rows that a program gets at once: at first, and at most. The clock is asked in between, and a program may be slow.
const SLICE_ROWS: (usize, usize) = (32, 2048);
/// A piece with more intents, or remains of them, is walked.
const INTENTS_MAX: usize = 2048;

pub(super) fn forward(reader: &dyn Reader, cache: &ColumnCache, output: &mut Output<'_, '_>) -> Result<Option<Stop>> {
    let request = output.request;
    let mut scan = Columnar { reader, cache, slice_rows: SLICE_ROWS.0 };
    let (mut rest, mut previous) = (request.span.clone(), None::<Entry>);
    loop {
        let (segment, extent, entry) = match cache.find(&rest.start) {
            Found::Entry(entry) => (scan.segment(&entry, &rest, output)?, entry.span.clone(), Some(entry)),
            Found::Gap(gap) => (None, gap, None),
        };
        let extent = segment.as_ref().map_or(&extent, |segment| &segment.span);
        let piece = rest.intersect(extent).ok_or_else(|| Error::Refused("a segment beside its key".into()))?;
        let stop = match &segment {
            Some(segment) if scan.shows(segment, &piece, request)? => scan.run(segment, &piece, output)?,
            _ => {
                let (stop, mut covered, mut fill) = scan.walk(&piece, output)?;
                // A scan whose end moves on a little each time would else leave a trail of slivers.
                let small = previous.filter(|previous| previous.is_small() && request.span.covers(&previous.span));
                if let Some(small) = small.filter(|_| entry.is_none() && fill < 1.0) {
                    (covered.start, fill) = (small.span.start, fill + small.fill);
                }
                // A note that has grown large is cut, so that its quiet part can become segments.
                if !covered.is_empty() && (entry.is_none() || stop.is_some() && fill > 2.0) {
                    scan.note(&covered, fill, None);
                }
                stop
            }
        };
        if stop.is_some() || piece.end == rest.end {
            return Ok(stop);
        }
        (rest.start, previous) = (piece.end, entry);
        output.meter.worked();
        if output.is_full() {
            return Ok(Some(Stop::At(rest.start)));
        }
    }
}

struct Columnar<'a> {
    reader: &'a dyn Reader,
    cache: &'a ColumnCache,
    /// Of the next slice.
    slice_rows: usize,
}

impl Columnar<'_> {
    /// Returns the segment for the start of `rest`, if there is a true one or it is time to make one.
    fn segment(&self, entry: &Entry, rest: &Span, output: &mut Output<'_, '_>) -> Result<Option<Arc<Segment>>> {
        let Some((sink, last_write)) = output.column_sink().zip(self.last_write(&entry.span)) else { return Ok(None) };
        if let Some(segment) = entry.segment.as_ref().filter(|segment| sink.can_use(&*segment.columns))
            && (last_write == entry.last_write && last_write.is_seen || self.cache.ignores_writes)
        {
            return Ok(Some(segment.clone()));
        }
        if last_write != entry.last_write {
            self.cache.note(&entry.span, last_write, entry.fill, None);
            return Ok(None);
        }
        // A scan that comes upon a note in its middle may have made that note itself.
        let is_due = entry.segment.is_some() || entry.span.start == rest.start;
        if !last_write.is_seen || !is_due || !self.cache.admits(entry) {
            return Ok(None);
        }
        self.make(entry, rest, sink).map(Some)
    }

    /// Makes a segment of the beginning of an entry, and of the small entries in `rest` that follow it. What is left over stays noted.
    fn make(&self, entry: &Entry, rest: &Span, sink: &dyn ColumnSink) -> Result<Arc<Segment>> {
        let (known, mut span, mut fill) = (entry.segment.as_deref(), entry.span.clone(), entry.fill);
        while known.is_none()
            && fill < 1.0
            && let Some(small) = self.cache.small_at(&span.end)
            && rest.covers(&small.span)
            && !span.end.is_empty()
        {
            (span.end, fill) = (small.span.end, fill + small.fill);
        }
        let segment = Arc::new(Segment::read(self.reader, span.clone(), self.cache.limits, sink, known)?);
        if let Some(last_write) = self.last_write(&segment.span).filter(|last_write| last_write.is_seen) {
            self.cache.keep(segment.clone(), last_write);
        }
        if segment.span.end != span.end {
            // The scan has not come there yet.
            self.note(&Span::new(segment.span.end.clone(), span.end), (fill - segment.fill).max(0.0), Some(entry.used));
        }
        Ok(segment)
    }

    /// Returns true if the rows of the segment are what the request would find in `piece`.
    fn shows(&self, segment: &Segment, piece: &Span, request: &Request) -> Result<bool> {
        if segment.newest_ts > request.read_ts {
            return Ok(false);
        }
        let Some(records) = self.reader.few_entries(ColumnFamily::Intent, piece, INTENTS_MAX)? else {
            return Ok(false);
        };
        for (_, raw) in records {
            if let Record::Intent(intent) = Record::decode(&raw)?
                && request.view().sight(&intent) != Sight::Hidden
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Runs the program over the rows of a segment that lie in `piece`.
    fn run(&mut self, segment: &Segment, piece: &Span, output: &mut Output<'_, '_>) -> Result<Option<Stop>> {
        let Range { start: mut next, end } = segment.keys.rows_in(piece);
        let (mut kept, mut key) = (Vec::new(), Vec::new());
        let mut stored = StoredRows { reader: self.reader, piece, cursor: None };
        while next < end
            && let Some(sink) = output.column_sink()
        {
            let slice = next..end.min(next + self.slice_rows);
            (next, self.slice_rows) = (slice.end, SLICE_ROWS.1.min(2 * self.slice_rows));
            let passed = sink.run(&*segment.columns, slice.clone(), &mut kept).map_err(Error::Refused)?;
            output.meter.slice(slice.len(), passed, segment.row_bytes);
            self.cache.count_rows(slice.len());
            for (row, verdict) in kept.drain(..) {
                segment.keys.copy(row, &mut key);
                let value = match verdict {
                    Verdict::Keep => stored.get(&key)?,
                    Verdict::Replace(_) | Verdict::Drop => &[],
                };
                output.put(&key, value, verdict);
            }
            if next < end && output.is_full() {
                segment.keys.copy(next - 1, &mut key);
                return Ok(Some(Stop::After(key.into())));
            }
        }
        Ok(None)
    }

    /// Reads `piece` row by row. Also returns the part that it has covered, and how many segments that would fill.
    fn walk(&self, piece: &Span, output: &mut Output<'_, '_>) -> Result<(Option<Stop>, Span, f64)> {
        let before = output.meter;
        let stop = super::forward(self.reader, &Request { span: piece.clone(), ..output.request.clone() }, output)?;
        let (keys, bytes) =
            (output.meter.scanned() - before.scanned(), output.meter.stored_bytes() - before.stored_bytes());
        let covered = stop.clone().map_or_else(|| piece.clone(), |stop| stop.cut(piece, false).0);
        Ok((stop, covered, self.cache.limits.fill(keys, bytes)))
    }

    fn note(&self, span: &Span, fill: f64, used: Option<u64>) {
        if let Some(last_write) = self.last_write(span) {
            self.cache.note(span, last_write, fill, used);
        }
    }

    fn last_write(&self, span: &Span) -> Option<LastWrite> {
        self.reader.last_write(&Span::new(span.start.clone(), data_end(&span.end)))
    }
}

/// Whole rows of a piece, which a segment does not have.
struct StoredRows<'a> {
    reader: &'a dyn Reader,
    piece: &'a Span,
    cursor: Option<Box<dyn Cursor + 'a>>,
}

impl StoredRows<'_> {
    /// Returns the newest value of a key. The keys must ascend.
    fn get(&mut self, key: &[u8]) -> Result<&[u8]> {
        let is_first = self.cursor.is_none();
        let cursor = match &mut self.cursor {
            Some(cursor) => cursor,
            none => {
                none.insert(self.reader.cursor(ColumnFamily::Data, &self.piece.start, &data_end(&self.piece.end))?)
            }
        };
        if is_first { cursor.seek(key) } else { skip_to(&mut **cursor, key) }?;
        let is_there = cursor.key().is_some_and(|raw| raw.starts_with(key));
        let value = if is_there { Version::decode(cursor.value())?.value } else { None };
        value.ok_or_else(|| Error::Refused("a row of the column cache is not in the store".into()))
    }
}
