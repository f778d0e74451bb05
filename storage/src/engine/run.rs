//! Sorted runs: many keys and values in one buffer. Bulk work travels in them from the gateway to the engine's files, without an
//! allocation for each entry.
//!
//! An entry is the length of its key, the length of its value (both LEB128), the key and the value.

mod sorter;

use std::mem;

use base::Span;
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use self::sorter::Sorter;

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

    fn check_runs(entries: &[(Vec<u8>, Vec<u8>)], size_bytes: usize) -> Result<(), TestCaseError> {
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
        Ok(())
    }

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
            check_runs(&entries, size_bytes)?;
        }

        /// More or fewer bytes vary than fit into an abbreviation. `odd` spoils the likeness of one entry.
        #[test]
        fn entries_that_are_alike_are_put_together_again(
            varying in vec(any::<bool>(), 1..30),
            keys in vec(vec(0..3u8, 30), 0..20),
            (value, odd, size_bytes) in (vec(any::<u8>(), 0..3), 0..6, 0..600usize),
        ) {
            let like = |key: &Vec<u8>| key.iter().zip(&varying).map(|(byte, varies)| if *varies { *byte } else { 7 }).collect();
            let mut entries: Vec<(Vec<u8>, Vec<u8>)> = keys.iter().map(|key| (like(key), value.clone())).collect();
            match (odd, entries.last_mut()) {
                (0, Some((key, _))) => key.push(0),
                (1, Some((_, value))) => value.push(0),
                (2, Some((_, value))) => value.iter_mut().for_each(|byte| *byte = !*byte),
                _ => {}
            }
            check_runs(&entries, size_bytes)?;
        }

        #[test]
        fn a_valid_run_stays_within_its_span(entries in vec(0..3u8, 0..12), last in 0..14usize) {
            let run = SortedRun { entries: entries.into(), last };
            prop_assert!(!run.is_valid() || run.iter().all(|(key, _)| run.span().contains(key)));
        }
    }
}
