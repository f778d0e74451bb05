//! The row cache of a node: the newest versions in the spans that short scans read again and again. Where rows are also written
//! often, the engine would have to step over all their older versions.
//!
//! It is written through. A leader reads a [`Block`] under a latch, so no write of its keys is under way; every later write passes
//! [`CachedRows::note`] before it is proposed, and its latches keep readers out until it is applied. Blocks end with the leadership.
//! Intents are not cached.
//!
//! Garbage collection takes no such latches, so a block may keep a deletion from below the horizon that the engine has dropped. That
//! changes no value, and stands in no commit's way.
//!
//! A miss fills a block only now and then, so that spans which are read once cost little. Blocks leave by the CLOCK algorithm (Corbató, 1968).

use std::{
    collections::BTreeMap,
    fmt,
    ops::Bound::{Excluded, Included, Unbounded},
    sync::Arc,
};

use base::{Rng, Span};
use bytes::Bytes;
use parking_lot::Mutex;
use storage::{ColumnFamily, Reader, Result, WriteBatch, WriteOp};

use super::{
    block::Block,
    meter::{Limits, Meter},
    parse_data_key,
    read::{Head, Newest},
};

/// Blocks of one scan. A longer one is for the column cache.
const BLOCKS_PER_SCAN_MAX: usize = 10;
/// Blocks in the room of one that is full. Their number bounds the time that it takes to drop them all.
const SMALL_BLOCKS_MAX: usize = 4;
/// A full cache fills blocks so many times more seldom.
const RELUCTANCE_WHEN_FULL: u64 = 8;

#[derive(Clone, Copy, Debug)]
pub struct RowCacheOptions {
    /// Of all blocks on the node. With less than a few blocks nothing is cached.
    pub bytes_max: usize,
    /// Of a block when it is filled. It is dropped when writes have doubled that.
    pub block_bytes: usize,
    /// One miss in so many fills a block.
    pub misses_per_fill: u64,
    /// A planted fault: blocks do not take in new versions.
    pub ignores_writes: bool,
}

/// The memory that all leaders of a node share. Each uses it through its own [`CachedRows`].
#[derive(Default)]
pub struct RowCache {
    options: RowCacheOptions,
    state: Mutex<State>,
}

/// What a cache holds, and what it has done since it was made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RowCacheStats {
    pub bytes: u64,
    /// Look-ups, of keys or of the beginning of a scan, that found their blocks.
    pub hits: u64,
    pub blocks_filled: u64,
}

/// The number of a leadership, and the first key of one of its blocks.
type Place = (u64, Bytes);

#[derive(Default)]
struct State {
    /// The blocks of one leadership do not overlap.
    slots: BTreeMap<Place, Slot>,
    /// Where the search for a block to evict goes on.
    hand: Place,
    leaderships: u64,
    stats: RowCacheStats,
}

struct Slot {
    block: Arc<Block>,
    /// It was read since the hand last passed.
    is_referenced: bool,
}

/// The blocks of one leadership of one range. Dropping it frees them.
pub struct CachedRows {
    cache: Arc<RowCache>,
    /// `None` before the first block.
    leadership: Option<u64>,
    rng: Rng,
}

/// What the cache has of the beginning of a span.
#[derive(Debug, Default)]
pub struct Prefix {
    /// Neighbours; the first holds the start of the span.
    pub blocks: Vec<Arc<Block>>,
    /// The part of the span that follows them and has no block, if it is worth one.
    pub gap: Option<Span>,
}

impl RowCache {
    pub fn new(options: RowCacheOptions) -> RowCache {
        RowCache { options, state: Mutex::default() }
    }

    pub fn stats(&self) -> RowCacheStats {
        self.state.lock().stats
    }
}

impl CachedRows {
    pub fn new(cache: Arc<RowCache>) -> CachedRows {
        CachedRows { cache, leadership: None, rng: Rng::new(0) }
    }

    /// Returns the newest version of each key, if blocks hold them all. The caller has latches on them.
    pub fn heads(&self, keys: &[Bytes]) -> Result<Option<Vec<Head>>> {
        let Some(leadership) = self.leadership else { return Ok(None) };
        let mut state = self.cache.state.lock();
        let head = |key| Some(state.holding(leadership, key)?.reference().head(key));
        let heads: Option<Result<Vec<Head>>> = keys.iter().map(head).collect();
        state.stats.hits += u64::from(heads.is_some());
        heads.transpose()
    }

    /// Looks up the beginning of a span, on which the caller has a latch.
    pub fn prefix(&self, span: &Span) -> Prefix {
        let Some(leadership) = self.leadership else { return Prefix { blocks: Vec::new(), gap: Some(span.clone()) } };
        let (mut state, mut prefix, mut rest) = (self.cache.state.lock(), Prefix::default(), span.clone());
        while prefix.blocks.len() < BLOCKS_PER_SCAN_MAX {
            let Some(block) = state.holding(leadership, &rest.start).map(Slot::reference) else {
                let next = state.starts_after(leadership, &rest.start).next().cloned().unwrap_or_default();
                prefix.gap = rest.intersect(&Span::new(Bytes::new(), next));
                break;
            };
            let is_last = block.span().covers(&rest);
            rest.start = block.span().end.clone();
            prefix.blocks.push(block);
            if is_last {
                break;
            }
        }
        state.stats.hits += u64::from(!prefix.blocks.is_empty());
        prefix
    }

    /// Notes that a part of a [`Prefix::gap`] was read from the engine, and may fill a block with as much of it as `limits`
    /// allow. The caller still has its latch.
    pub fn missed(&mut self, gap: &Span, reader: &dyn Reader, limits: Limits) -> Result<()> {
        let options @ RowCacheOptions { bytes_max, block_bytes, misses_per_fill, .. } = self.cache.options;
        if gap.is_empty() || bytes_max < 2 * block_bytes {
            return Ok(());
        }
        let is_full = self.cache.state.lock().load_bytes(options) + 2 * block_bytes > bytes_max;
        let odds = misses_per_fill * if is_full { RELUCTANCE_WHEN_FULL } else { 1 };
        if !self.rng.chance(1, odds) {
            return Ok(());
        }
        let block = Block::read(reader, gap, block_bytes, Meter::start(limits))?;
        if !block.span().is_empty() {
            let mut state = self.cache.state.lock();
            let leadership = *self.leadership.get_or_insert_with(|| state.new_leadership());
            state.insert(leadership, block, block_bytes);
            state.evict(options);
        }
        Ok(())
    }

    /// Takes in a batch that is about to be proposed. Should it not be applied, [`CachedRows::clear`] must follow.
    pub fn note(&mut self, batch: &WriteBatch) {
        let options = self.cache.options;
        let Some(leadership) = self.leadership.filter(|_| !options.ignores_writes) else { return };
        let mut state = self.cache.state.lock();
        for op in &batch.ops {
            let outdated = match op {
                WriteOp::Put { cf: ColumnFamily::Data, key, value } => {
                    state.write(leadership, key, Some(value), 2 * options.block_bytes)
                }
                WriteOp::Delete { cf: ColumnFamily::Data, key } => state.write(leadership, key, None, usize::MAX),
                WriteOp::PutRun(put) if put.cf == ColumnFamily::Data => Some(put.run.span()),
                WriteOp::DeleteRange { cf: ColumnFamily::Data, .. } => Some(Span::all()),
                _ => None,
            };
            if let Some(span) = outdated {
                state.remove_all(leadership, &span);
            }
        }
        state.evict(options);
    }

    /// Drops all blocks.
    pub fn clear(&mut self) {
        if let Some(leadership) = self.leadership.take() {
            self.cache.state.lock().remove_all(leadership, &Span::all());
        }
    }
}

impl Drop for CachedRows {
    fn drop(&mut self) {
        self.clear();
    }
}

impl State {
    fn new_leadership(&mut self) -> u64 {
        self.leaderships += 1;
        self.leaderships
    }

    fn holding(&mut self, leadership: u64, key: &Bytes) -> Option<&mut Slot> {
        let ((owner, _), slot) = self.slots.range_mut(..=(leadership, key.clone())).next_back()?;
        (*owner == leadership && slot.block.span().contains(key)).then_some(slot)
    }

    fn starts_after(&self, leadership: u64, key: &Bytes) -> impl Iterator<Item = &Bytes> {
        let after = (Excluded((leadership, key.clone())), Excluded((leadership + 1, Bytes::new())));
        self.slots.range(after).map(|((_, start), _)| start)
    }

    /// Takes in the put or the deletion of a version, by its key in the engine. Returns a span whose blocks must go.
    fn write(&mut self, leadership: u64, raw: &Bytes, stored: Option<&Bytes>, bytes_max: usize) -> Option<Span> {
        let Ok((key, ts)) = parse_data_key(raw) else { return Some(Span::all()) };
        let block = &mut self.holding(leadership, &raw.slice_ref(key))?.block;
        let before = block.size_bytes();
        match stored {
            Some(stored) if before + stored.len() <= bytes_max => Arc::make_mut(block).put(Newest { key, ts, stored }),
            // Garbage is mostly not the newest version of its key.
            None if block.get(key).is_none_or(|newest| newest.ts != ts) => {}
            _ => return Some(block.span().clone()),
        }
        let after = block.size_bytes();
        self.stats.bytes = self.stats.bytes + after as u64 - before as u64;
        None
    }

    /// Adds a block, joined with its neighbours where they fit into `bytes_max` together.
    fn insert(&mut self, leadership: u64, mut block: Block, bytes_max: usize) {
        let fits = |slot: &Slot, block: &Block| slot.block.size_bytes() + block.size_bytes() <= bytes_max;
        let Span { start, end } = block.span().clone();
        let before = self.slots.range((leadership, Bytes::new())..(leadership, start.clone())).next_back();
        let before = before.filter(|(_, slot)| slot.block.span().end == start && fits(slot, &block));
        if let Some(before) = before.map(|(place, _)| place.clone()).and_then(|place| self.remove(&place)) {
            block = Arc::unwrap_or_clone(before).joined(&block);
        }
        let next = (leadership, end);
        if !next.1.is_empty()
            && self.slots.get(&next).is_some_and(|slot| fits(slot, &block))
            && let Some(next) = self.remove(&next)
        {
            block = block.joined(&next);
        }
        self.stats.bytes += block.size_bytes() as u64;
        self.stats.blocks_filled += 1;
        let place = (leadership, block.span().start.clone());
        self.slots.insert(place, Slot { block: Arc::new(block), is_referenced: false });
    }

    fn remove(&mut self, place: &Place) -> Option<Arc<Block>> {
        let block = self.slots.remove(place)?.block;
        self.stats.bytes -= block.size_bytes() as u64;
        Some(block)
    }

    /// Removes the blocks that overlap a span.
    fn remove_all(&mut self, leadership: u64, span: &Span) {
        let first = self.holding(leadership, &span.start).map(|slot| slot.block.span().start.clone());
        let others = self.starts_after(leadership, &span.start).take_while(|start| span.contains(start));
        for start in first.into_iter().chain(others.cloned()).collect::<Vec<_>>() {
            self.remove(&(leadership, start));
        }
    }

    /// Returns how much of the cache is taken, by the size of its blocks or by their number.
    fn load_bytes(&self, options: RowCacheOptions) -> usize {
        (self.stats.bytes as usize).max(self.slots.len() * options.block_bytes / SMALL_BLOCKS_MAX)
    }

    fn evict(&mut self, options: RowCacheOptions) {
        while self.load_bytes(options) > options.bytes_max {
            let mut ahead = self.slots.range_mut((Included(&self.hand), Unbounded));
            let victim = ahead.find_map(|(place, slot)| (!std::mem::take(&mut slot.is_referenced)).then_some(place));
            // At the end the hand begins anew, where no block is.
            let victim = victim.cloned().unwrap_or_default();
            self.remove(&victim);
            self.hand = victim;
        }
    }
}

impl Slot {
    fn reference(&mut self) -> Arc<Block> {
        self.is_referenced = true;
        Arc::clone(&self.block)
    }
}

impl Default for RowCacheOptions {
    fn default() -> RowCacheOptions {
        RowCacheOptions { bytes_max: 128 << 20, block_bytes: 32 << 10, misses_per_fill: 4, ignores_writes: false }
    }
}

impl fmt::Debug for RowCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.stats().fmt(f)
    }
}
