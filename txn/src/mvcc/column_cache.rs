//! The column cache of a node: segments of the spans that long scans read again and again.
//!
//! A span is first only *noted*, with its last write. The next scan that finds the same last write makes segments of it. So a span that
//! is read once, or is written between any two scans, costs next to nothing here.
//!
//! When it is full, a segment gets in only at the expense of what has been unused for twice as long as its own span was (the idea of LRU-K:
//! O'Neil, O'Neil and Weikum, 1993). Of a table that is too large, the same part then stays in from scan to scan.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    ops::Bound::{Excluded, Included, Unbounded},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use base::Span;
use bytes::Bytes;
use parking_lot::Mutex;
use storage::LastWrite;

use super::segment::{Segment, SegmentLimits};

/// What an entry takes besides its segment and its keys.
const ENTRY_BYTES: usize = 512;
/// One scan may come upon an entry several times, as its pages fall. So short an interval is no sign that the entry is wanted often.
const USES_PER_SCAN: u64 = 4;

/// Shared by all replicas of a node. It knows nothing of ranges or leaders: the engine says what is still true.
pub struct ColumnCache {
    bytes_max: usize,
    pub(super) limits: SegmentLimits,
    /// A planted fault: segments are used although their spans have been written.
    pub(super) ignores_writes: bool,
    entries: Mutex<Entries>,
    rows_scanned: AtomicU64,
    segments_made: AtomicU64,
}

/// What a cache holds, and what it has done since it was made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ColumnCacheStats {
    pub bytes: u64,
    /// Rows that scans have looked at in segments.
    pub rows_scanned: u64,
    /// Each time that one got more columns counts too.
    pub segments_made: u64,
}

#[derive(Default)]
struct Entries {
    /// They never overlap.
    by_start: BTreeMap<Bytes, Entry>,
    by_use: BTreeSet<(u64, Bytes)>,
    bytes: usize,
    /// Counts uses.
    clock: u64,
}

#[derive(Clone)]
pub(super) struct Entry {
    pub span: Span,
    pub last_write: LastWrite,
    /// `None`: it is only noted.
    pub segment: Option<Arc<Segment>>,
    /// About how many segments its rows fill.
    pub fill: f64,
    /// The clock at its last use.
    pub used: u64,
}

/// What the cache has at a key.
pub(super) enum Found {
    Entry(Entry),
    /// Nothing, from the key to the next entry.
    Gap(Span),
}

impl ColumnCache {
    /// The default of a node.
    pub const BYTES_MAX: usize = 1 << 30;

    pub fn new(bytes_max: usize, limits: SegmentLimits) -> ColumnCache {
        let (entries, rows_scanned, segments_made) = Default::default();
        ColumnCache { bytes_max, limits, ignores_writes: false, entries, rows_scanned, segments_made }
    }

    /// Plants a fault, for tests that must show that it would be found.
    pub fn ignoring_writes(self, ignores_writes: bool) -> ColumnCache {
        ColumnCache { ignores_writes, ..self }
    }

    pub fn stats(&self) -> ColumnCacheStats {
        ColumnCacheStats {
            bytes: self.entries.lock().bytes as u64,
            rows_scanned: self.rows_scanned.load(Ordering::Relaxed),
            segments_made: self.segments_made.load(Ordering::Relaxed),
        }
    }

    /// Returns false if it could never hold a segment.
    pub(super) fn is_on(&self) -> bool {
        self.bytes_max > 2 * self.limits.bytes_max
    }

    pub(super) fn count_rows(&self, rows: usize) {
        self.rows_scanned.fetch_add(rows as u64, Ordering::Relaxed);
    }

    /// Looks a key up, which counts as a use.
    pub(super) fn find(&self, key: &Bytes) -> Found {
        let mut entries = self.entries.lock();
        let Some(entry) = entries.containing(key).cloned() else {
            let next = entries.by_start.range::<Bytes, _>((Excluded(key), Unbounded)).next();
            return Found::Gap(Span::new(key.clone(), next.map(|(start, _)| start.clone()).unwrap_or_default()));
        };
        entries.touch(&entry.span.start, None);
        Found::Entry(entry)
    }

    /// Returns the entry that begins at a key, if it is small. That is no use of it.
    pub(super) fn small_at(&self, start: &[u8]) -> Option<Entry> {
        self.entries.lock().by_start.get(start).filter(|entry| entry.is_small()).cloned()
    }

    /// Makes room for a segment of an entry as [`ColumnCache::find`] gave it, if that can be done. The room is for two: notes need some too.
    pub(super) fn admits(&self, entry: &Entry) -> bool {
        let mut entries = self.entries.lock();
        let interval = (entries.clock - entry.used).max(USES_PER_SCAN * entries.by_start.len() as u64);
        let stale_before = entry.used.saturating_sub(interval);
        entries.make_room(self.bytes_max.saturating_sub(2 * self.limits.bytes_max), stale_before)
    }

    /// Notes a span, in the place of all entries that overlap it. `used`: its last use, if that is not this one.
    pub(super) fn note(&self, span: &Span, last_write: LastWrite, fill: f64, used: Option<u64>) {
        // Copies: the keys may be slices of a large message.
        let span = Span::new(Bytes::copy_from_slice(&span.start), Bytes::copy_from_slice(&span.end));
        self.insert(Entry { span, last_write, segment: None, fill, used: 0 }, used);
    }

    /// Keeps a segment, in the same way.
    pub(super) fn keep(&self, segment: Arc<Segment>, last_write: LastWrite) {
        self.segments_made.fetch_add(1, Ordering::Relaxed);
        let (span, fill) = (segment.span.clone(), segment.fill);
        self.insert(Entry { span, last_write, segment: Some(segment), fill, used: 0 }, None);
    }

    fn insert(&self, entry: Entry, used: Option<u64>) {
        if entry.size_bytes() > self.bytes_max {
            return;
        }
        let mut entries = self.entries.lock();
        let first = entries.containing(&entry.span.start).map_or(&entry.span, |first| &first.span).start.clone();
        let overlapping = entries.by_start.range(first..).take_while(|(_, other)| other.span.overlaps(&entry.span));
        for start in overlapping.map(|(start, _)| start.clone()).collect::<Vec<_>>() {
            entries.remove(&start);
        }
        entries.make_room(self.bytes_max - entry.size_bytes(), u64::MAX);
        let start = entry.span.start.clone();
        entries.bytes += entry.size_bytes();
        entries.by_start.insert(start.clone(), entry);
        entries.touch(&start, used);
    }
}

impl Default for ColumnCache {
    fn default() -> ColumnCache {
        ColumnCache::new(ColumnCache::BYTES_MAX, SegmentLimits::default())
    }
}

impl fmt::Debug for ColumnCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.stats().fmt(f)
    }
}

impl Entries {
    fn containing(&self, key: &[u8]) -> Option<&Entry> {
        let (_, entry) = self.by_start.range::<[u8], _>((Unbounded, Included(key))).next_back()?;
        entry.span.contains(key).then_some(entry)
    }

    fn touch(&mut self, start: &Bytes, used: Option<u64>) {
        let Some(entry) = self.by_start.get_mut(start) else { return };
        self.clock += 1;
        self.by_use.remove(&(entry.used, start.clone()));
        entry.used = used.unwrap_or(self.clock);
        self.by_use.insert((entry.used, start.clone()));
    }

    /// Removes the oldest entries, of those last used before `stale_before`, until `bytes_max` are left. Returns false if more are.
    fn make_room(&mut self, bytes_max: usize, stale_before: u64) -> bool {
        while self.bytes > bytes_max
            && let Some((_, oldest)) = self.by_use.first().filter(|(used, _)| *used < stale_before).cloned()
        {
            self.remove(&oldest);
        }
        self.bytes <= bytes_max
    }

    fn remove(&mut self, start: &Bytes) {
        if let Some(entry) = self.by_start.remove(start) {
            self.by_use.remove(&(entry.used, start.clone()));
            self.bytes -= entry.size_bytes();
        }
    }
}

impl Entry {
    /// Returns true if it had better be joined with a neighbour.
    pub fn is_small(&self) -> bool {
        self.fill < 0.5
    }

    fn size_bytes(&self) -> usize {
        let keys = self.span.start.len() + self.span.end.len();
        ENTRY_BYTES + keys + self.segment.as_ref().map_or(0, |segment| segment.size_bytes())
    }
}
