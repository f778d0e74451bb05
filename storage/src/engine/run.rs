//! Sorted runs: many keys and values in one buffer. Bulk work travels in them from the gateway to the engine's files, without an
//! allocation for each entry.
//!
//! An entry is the length of its key, the length of its value (both LEB128), the key and the value.

use std::mem;

use base::Span;
use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// Entries in ascending order of their keys. One that was received must pass [`SortedRun::is_valid`] before it is relied on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SortedRun {
    entries: Bytes,
    /// Offset of the last entry.
    last: usize,
}

impl SortedRun {
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub fn size_bytes(&self) -> usize {
        self.entries.len()
    }

    /// Returns keys and values in order.
    pub fn iter(&self) -> Entries<'_> {
        Entries(&self.entries)
    }

    /// Returns the least key; empty if there is none.
    pub fn first_key(&self) -> &[u8] {
        entry_at(&self.entries, 0).0
    }

    /// Returns the greatest key; empty if there is none.
    pub fn last_key(&self) -> &[u8] {
        entry_at(&self.entries, self.last).0
    }

    /// Returns the least span that holds all keys.
    pub fn span(&self) -> Span {
        Span::new(Bytes::copy_from_slice(self.first_key()), Span::point(Bytes::copy_from_slice(self.last_key())).end)
    }

    /// Returns true if the keys ascend strictly up to [`SortedRun::last_key`], and nothing follows it.
    pub fn is_valid(&self) -> bool {
        let mut entries = self.iter();
        let last = entries.try_fold(&[][..], |before, (key, _)| (before < key).then_some(key));
        last == Some(self.last_key()) && entries.0.is_empty()
    }

    /// Removes and returns the first entries: those below `end` (empty: no bound), until they fill `size_bytes`.
    pub fn take_front(&mut self, end: &[u8], size_bytes: usize) -> SortedRun {
        let (mut entries, mut last, mut taken) = (self.iter(), 0, 0);
        while taken <= size_bytes && entries.next().is_some_and(|(key, _)| end.is_empty() || key < end) {
            (last, taken) = (taken, self.entries.len() - entries.0.len());
        }
        self.last = self.last.saturating_sub(taken);
        SortedRun { entries: self.entries.split_to(taken), last }
    }
}

/// The keys and values of a run. Ends early at a malformed entry.
pub struct Entries<'r>(&'r [u8]);

impl<'r> Iterator for Entries<'r> {
    type Item = (&'r [u8], &'r [u8]);

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        let (key_len, rest) = take_length(self.0)?;
        let (value_len, rest) = take_length(rest)?;
        let (key, rest) = rest.split_at_checked(key_len)?;
        let (value, rest) = rest.split_at_checked(value_len)?;
        self.0 = rest;
        Some((key, value))
    }
}

/// Collects entries in any order.
#[derive(Debug, Default)]
pub struct RunBuilder {
    entries: Vec<u8>,
    last: usize,
    len: usize,
    is_shuffled: bool,
}

/// An entry whose key was given twice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Duplicate {
    pub key: Bytes,
    pub value: Bytes,
}

impl Duplicate {
    pub fn new(key: &[u8], value: &[u8]) -> Duplicate {
        Duplicate { key: Bytes::copy_from_slice(key), value: Bytes::copy_from_slice(value) }
    }
}

impl RunBuilder {
    /// Adds an entry. The key must not be empty.
    #[inline]
    pub fn push(&mut self, key: &[u8], value: &[u8]) {
        self.is_shuffled = self.is_shuffled || entry_at(&self.entries, self.last).0 >= key;
        (self.last, self.len) = (self.entries.len(), self.len + 1);
        put_length(&mut self.entries, key.len());
        put_length(&mut self.entries, value.len());
        self.entries.extend_from_slice(key);
        self.entries.extend_from_slice(value);
    }

    pub fn size_bytes(&self) -> usize {
        self.entries.len()
    }

    /// Makes room for `size_bytes` in all, unless the entries have come in order so far.
    pub fn reserve_if_shuffled(&mut self, size_bytes: usize) {
        if self.is_shuffled {
            self.entries.reserve_exact(size_bytes.saturating_sub(self.entries.len()));
        }
    }

    /// Returns a measure of the work that writing the entries takes, in bytes: each counts as a little longer than it is.
    pub fn weight(&self) -> usize {
        self.entries.len() + 48 * self.len
    }

    /// Returns true if each key was greater than the one before.
    pub fn is_sorted(&self) -> bool {
        !self.is_shuffled
    }

    /// Sorts the entries, unless they came in order. Fails with the later of two entries that have the same key.
    pub fn finish(self) -> Result<SortedRun, Duplicate> {
        self.into_runs(usize::MAX).next().unwrap_or(Ok(SortedRun::default()))
    }

    /// As [`RunBuilder::finish`], in ascending runs of just over `size_bytes`. Each is sorted when it is asked for, so the first can be
    /// on its way meanwhile.
    pub fn into_runs(self, size_bytes: usize) -> Runs {
        let rest = match self.is_sorted() {
            true => Rest::Sorted(SortedRun { entries: self.entries.into(), last: self.last }),
            false => Rest::Shuffled(Sorter::new(self.entries, self.len)),
        };
        Runs { rest, size_bytes }
    }
}

/// See [`RunBuilder::into_runs`]. Ends after a duplicate.
pub struct Runs {
    rest: Rest,
    size_bytes: usize,
}

enum Rest {
    Sorted(SortedRun),
    Shuffled(Sorter),
}

impl Iterator for Runs {
    type Item = Result<SortedRun, Duplicate>;

    fn next(&mut self) -> Option<Self::Item> {
        let run = match &mut self.rest {
            Rest::Sorted(rest) if rest.size_bytes() <= self.size_bytes => Ok(mem::take(rest)),
            Rest::Sorted(rest) => Ok(rest.take_front(&[], self.size_bytes)),
            Rest::Shuffled(sorter) => sorter.take(self.size_bytes),
        };
        if run.is_err() {
            self.rest = Rest::Sorted(SortedRun::default());
        }
        Some(run).filter(|run| !run.as_ref().is_ok_and(SortedRun::is_empty))
    }
}

/// Incremental quicksort (Paredes and Navarro, 2006): what is not wanted yet is only partitioned.
struct Sorter {
    entries: Vec<u8>,
    /// The offset of each entry, behind an abbreviated key as in PostgreSQL's sorts: the 16 bytes after the prefix that all keys
    /// share. That decides most comparisons.
    order: Vec<((u64, u64), usize)>,
    /// Positions in `order`: so many were handed out, and so many are in their final place.
    taken: usize,
    sorted: usize,
    /// The ends of the partitions after `sorted`, the nearest last.
    ends: Vec<usize>,
}

/// A partition of no more entries is sorted in one go.
const PARTITION_MAX: usize = if cfg!(test) { 3 } else { 16 << 10 };

impl Sorter {
    fn new(entries: Vec<u8>, len: usize) -> Sorter {
        let shared = Entries(&entries).fold(entry_at(&entries, 0).0, |shared, (key, _)| {
            if key.starts_with(shared) {
                return shared;
            }
            &shared[..shared.iter().zip(key).take_while(|(a, b)| a == b).count()]
        });
        let (mut order, mut rest, mut offset) = (Vec::with_capacity(len), Entries(&entries), 0);
        while let Some((key, _)) = rest.next() {
            let mut abbreviated = [0; 16];
            abbreviated.iter_mut().zip(&key[shared.len()..]).for_each(|(to, from)| *to = *from);
            let abbreviated = u128::from_be_bytes(abbreviated);
            order.push((((abbreviated >> 64) as u64, abbreviated as u64), offset));
            offset = entries.len() - rest.0.len();
        }
        Sorter { entries, ends: vec![order.len()], order, taken: 0, sorted: 0 }
    }

    /// Removes and returns the least entries, until they fill `size_bytes`.
    fn take(&mut self, size_bytes: usize) -> Result<SortedRun, Duplicate> {
        let capacity = size_bytes.saturating_add(size_bytes / 16).min(self.entries.len());
        let mut run = RunBuilder { entries: Vec::with_capacity(capacity), ..RunBuilder::default() };
        while run.size_bytes() <= size_bytes && (self.taken < self.sorted || self.sort_further()) {
            let entry = |position: usize| entry_at(&self.entries, self.order[position].1);
            let mut before = self.taken.checked_sub(1).map(|position| entry(position).0);
            // In a loop of their own, so that the cache misses overlap.
            let next: Vec<_> = (self.taken..self.sorted).take(64).map(entry).collect();
            for (key, value) in next {
                if before.replace(key) == Some(key) {
                    return Err(Duplicate::new(key, value));
                }
                run.push(key, value);
                self.taken += 1;
                if run.size_bytes() > size_bytes {
                    break;
                }
            }
        }
        Ok(SortedRun { entries: run.entries.into(), last: run.last })
    }

    /// Sorts the next partition. Returns false if there is none.
    fn sort_further(&mut self) -> bool {
        let Some(mut end) = self.ends.pop() else { return false };
        let whole = |offset: usize| (entry_at(&self.entries, offset).0, offset);
        while end - self.sorted > PARTITION_MAX {
            let partition = &mut self.order[self.sorted..end];
            let half = partition.len() / 2;
            partition.select_nth_unstable_by(half, |a, b| a.0.cmp(&b.0).then_with(|| whole(a.1).cmp(&whole(b.1))));
            self.ends.push(mem::replace(&mut end, self.sorted + half));
        }
        let partition = &mut self.order[self.sorted..end];
        partition.sort_unstable_by_key(|(abbreviated, _)| *abbreviated);
        for tied in partition.chunk_by_mut(|a, b| a.0 == b.0) {
            tied.sort_unstable_by_key(|(_, offset)| whole(*offset));
        }
        self.sorted = end;
        true
    }
}

#[inline(always)]
fn entry_at(entries: &[u8], offset: usize) -> (&[u8], &[u8]) {
    entries.get(offset..).and_then(|rest| Entries(rest).next()).unwrap_or_default()
}

#[inline]
fn put_length(out: &mut Vec<u8>, mut length: usize) {
    while length >= 0x80 {
        out.push(length as u8 | 0x80);
        length >>= 7;
    }
    out.push(length as u8);
}

#[inline]
fn take_length(input: &[u8]) -> Option<(usize, &[u8])> {
    if let [short @ ..0x80, rest @ ..] = input {
        return Some((usize::from(*short), rest));
    }
    let mut length = 0;
    for (position, byte) in input.iter().enumerate().take(5) {
        length |= usize::from(byte & 0x7f) << (7 * position);
        if *byte < 0x80 {
            return Some((length, &input[position + 1..]));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::{collection::vec, prelude::*};

    use super::*;

    proptest! {
        #[test]
        fn a_run_is_its_entries_in_order_however_it_is_cut(
            entries in vec((vec(0..2u8, 1..24), vec(any::<u8>(), 0..300)), 0..20),
            size_bytes in 0..600usize,
        ) {
            let mut builder = RunBuilder::default();
            entries.iter().for_each(|(key, value)| builder.push(key, value));
            let expected: BTreeMap<Vec<u8>, Vec<u8>> = entries.iter().cloned().collect();
            let runs: Result<Vec<SortedRun>, Duplicate> = builder.into_runs(size_bytes).collect();
            prop_assert_eq!(runs.is_ok(), expected.len() == entries.len());
            let (Ok(runs), mut found) = (runs, Vec::new()) else { return Ok(()) };
            for mut run in runs {
                prop_assert!(run.is_valid() && run.last <= size_bytes);
                while !run.is_empty() {
                    let piece = run.take_front(&[], size_bytes / 2);
                    prop_assert!(piece.is_valid() && run.is_valid());
                    found.extend(piece.iter().map(|(key, value)| (key.to_vec(), value.to_vec())));
                }
            }
            prop_assert_eq!(found, Vec::from_iter(expected));
        }

        #[test]
        fn a_valid_run_stays_within_its_span(entries in vec(0..3u8, 0..12), last in 0..14usize) {
            let run = SortedRun { entries: entries.into(), last };
            prop_assert!(!run.is_valid() || run.iter().all(|(key, _)| run.span().contains(key)));
        }
    }
}
