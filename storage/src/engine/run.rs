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
        Span::inclusive(self.first_key(), self.last_key())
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

    /// As [`RunBuilder::finish`], in ascending runs of just over `size_bytes`. Each is put together when it is asked for, so the first
    /// can be on its way meanwhile.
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

/// Sorts numbers in place of entries: each is an abbreviated key, as in PostgreSQL's sorts, with the offset of its entry in the lowest
/// bits. Whole keys are compared only where the abbreviations are equal.
struct Sorter {
    entries: Vec<u8>,
    order: Vec<u128>,
    offset_bits: u32,
    /// Positions in `order`: so many were handed out, and so many are in their final place.
    taken: usize,
    sorted: usize,
}

/// Entries that are fetched together, so that their cache misses overlap.
const FETCHED_MAX: usize = if cfg!(test) { 3 } else { 64 };

impl Sorter {
    fn new(entries: Vec<u8>, len: usize) -> Sorter {
        let (telling, offset_bits) = (telling_positions(&entries), usize::BITS - entries.len().leading_zeros());
        let (mut order, mut rest, mut offset) = (Vec::with_capacity(len), Entries(&entries), 0);
        while let Some((key, _)) = rest.next() {
            let abbreviated = u128::from_be_bytes(telling.map(|position| key.get(position).copied().unwrap_or(0)));
            order.push(abbreviated >> offset_bits << offset_bits | offset as u128);
            offset = entries.len() - rest.0.len();
        }
        order.sort_unstable();
        Sorter { entries, order, offset_bits, taken: 0, sorted: 0 }
    }

    /// Removes and returns the least entries, until they fill `size_bytes`.
    fn take(&mut self, size_bytes: usize) -> Result<SortedRun, Duplicate> {
        let capacity = size_bytes.saturating_add(size_bytes / 16).min(self.entries.len());
        let (mut run, mut last) = (Vec::with_capacity(capacity), 0);
        while run.len() <= size_bytes && self.taken < self.order.len() {
            let end = self.order.len().min(self.taken + FETCHED_MAX);
            self.break_ties_before(end)?;
            let mut fetched = [&[][..]; FETCHED_MAX];
            for (entry, number) in fetched.iter_mut().zip(&self.order[self.taken..end]) {
                *entry = encoded_entry(&self.entries[offset_in(*number, self.offset_bits)..]);
            }
            for entry in &fetched[..end - self.taken] {
                last = run.len();
                run.extend_from_slice(entry);
                self.taken += 1;
                if run.len() > size_bytes {
                    break;
                }
            }
        }
        Ok(SortedRun { entries: run.into(), last })
    }

    /// Gives all entries before position `end` their final place.
    fn break_ties_before(&mut self, end: usize) -> Result<(), Duplicate> {
        let bits = self.offset_bits;
        let entry = |number: &u128| entry_at(&self.entries, offset_in(*number, bits));
        let mut ties = self.order[self.sorted..].chunk_by_mut(|a, b| a >> bits == b >> bits);
        while self.sorted < end
            && let Some(tied) = ties.next()
        {
            self.sorted += tied.len();
            if tied.len() > 1 {
                tied.sort_unstable_by_key(|number| (entry(number).0, *number));
                if let Some(pair) = tied.windows(2).find(|pair| entry(&pair[0]).0 == entry(&pair[1]).0) {
                    let (key, value) = entry(&pair[1]);
                    return Err(Duplicate::new(key, value));
                }
            }
        }
        Ok(())
    }
}

#[inline]
fn offset_in(number: u128, offset_bits: u32) -> usize {
    (number & !(u128::MAX << offset_bits)) as usize
}

/// Returns the first positions at which not all keys have the same byte. The others say nothing about their order, and are most in keys of
/// small numbers.
fn telling_positions(entries: &[u8]) -> [usize; 16] {
    let first = entry_at(entries, 0).0;
    let mut differences = vec![0; first.len()];
    for (key, _) in Entries(entries) {
        differences.truncate(key.len());
        differences.iter_mut().zip(first.iter().zip(key)).for_each(|(difference, (a, b))| *difference |= a ^ b);
    }
    let mut telling = (0..).filter(|position: &usize| differences.get(*position) != Some(&0));
    std::array::from_fn(|_| telling.next().unwrap_or(usize::MAX))
}

/// Returns the first entry with its lengths.
#[inline(always)]
fn encoded_entry(entries: &[u8]) -> &[u8] {
    let mut rest = Entries(entries);
    rest.next();
    &entries[..entries.len() - rest.0.len()]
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
            mut entries in vec((vec(0..2u8, 1..24), vec(any::<u8>(), 0..300)), 0..20),
            size_bytes in 0..600usize,
            // Bytes that all keys share, or all but the first: then the abbreviations of the others are equal.
            (shared, place, exempt) in (vec(0..3u8, 0..20), 0..4usize, 0..2usize),
        ) {
            for (key, _) in entries.iter_mut().skip(exempt) {
                let place = place.min(key.len());
                key.splice(place..place, shared.iter().copied());
            }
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
