//! What RocksDB can tell of sizes without reading data. It goes by the indexes of its files: bytes are compressed ones, and memtables
//! do not count.

use base::Span;
use bytes::Bytes;
use rocksdb::{DB, Range};

use super::{family, view::View};
use crate::{
    engine::{ColumnFamily, Reader},
    error::Result,
};

/// A search looks at so many bytes of the keys, behind those that all of them share.
const SEARCHED_BYTES_MAX: usize = 32;

/// See [`Engine::approximate_bytes`](crate::Engine::approximate_bytes).
pub(super) fn bytes_between(db: &DB, cf: ColumnFamily, start: &[u8], end: &[u8]) -> Result<u64> {
    // Above every key there is: user keys begin with a small table tag.
    const AFTER_ALL: &[u8] = &[0xff; 32];
    let end = if end.is_empty() { AFTER_ALL } else { end };
    if start >= end {
        return Ok(0);
    }
    let sizes = db.get_approximate_sizes_cf(family(db, cf)?, &[Range::new(start, end)]);
    Ok(sizes.first().copied().unwrap_or(0))
}

/// See [`Reader::key_after`]. Searches for a bound bit by bit, and returns the key that follows it.
pub(super) fn key_after(view: &View, cf: ColumnFamily, span: &Span, bytes: u64) -> Result<Option<Bytes>> {
    let bytes_before = |end: &[u8]| bytes_between(view.db(), cf, &span.start, end);
    if bytes_before(&span.end)? <= bytes {
        return Ok(None);
    }
    let shared = span.start.iter().zip(&span.end[..]).take_while(|(a, b)| a == b).count();
    let mut bound = span.start[..shared].to_vec();
    for bit in 0..8 * SEARCHED_BYTES_MAX {
        let (at, mask) = (shared + bit / 8, 0x80 >> (bit % 8));
        bound.resize(at + 1, 0);
        bound[at] |= mask;
        match bytes_before(&bound)? {
            before if before > bytes => bound[at] &= !mask,
            before if before >= bytes - bytes / 4 => {
                let mut cursor = view.cursor(cf, &span.start, &span.end)?;
                cursor.seek(&bound)?;
                return Ok(cursor.key().map(Bytes::copy_from_slice));
            }
            _ => {}
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::{
        Engine, WriteBatch,
        rocks::{RocksEngine, RocksOptions},
    };

    #[test]
    fn a_key_is_found_by_the_bytes_before_it() {
        let directory = tempfile::tempdir().unwrap();
        let engine = RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap();
        let (cf, mut rows, mut rng) = (ColumnFamily::Data, WriteBatch::default(), base::Rng::new(1));
        (0..50_000).for_each(|n| rows.put(cf, format!("k{n:05}"), rng.next_u64().to_string()));
        engine.write(&rows).unwrap();
        engine.flush().unwrap();
        let (view, span) = (engine.snapshot(), Span::new("k", "l"));
        let total = engine.approximate_bytes(cf, b"k", b"l").unwrap();
        let middle = view.key_after(cf, &span, total / 2).unwrap().unwrap();
        assert!(Span::new("k15000", "k30000").contains(&middle), "{middle:?}");
        assert_eq!(view.key_after(cf, &span, total).unwrap(), None);
    }
}
