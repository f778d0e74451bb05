//! Many short byte strings in one allocation.

use std::ops::Range;

use base::Span;
use serde::{Serialize, Serializer};

/// A list of byte strings, of less than 4 GiB together.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ByteStrings {
    bytes: Vec<u8>,
    ends: Vec<u32>,
}

impl ByteStrings {
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Panics beyond the end.
    #[inline]
    pub fn get(&self, position: usize) -> &[u8] {
        &self.bytes[self.start(position) as usize..self.ends[position] as usize]
    }

    #[inline]
    fn start(&self, position: usize) -> u32 {
        position.checked_sub(1).map_or(0, |before| self.ends[before])
    }

    /// Returns the position of a string in a sorted list, or else the one where it would belong.
    pub(crate) fn search(&self, string: &[u8]) -> Result<usize, usize> {
        let at = self.count_below(string);
        if at < self.len() && self.get(at) == string { Ok(at) } else { Err(at) }
    }

    /// Returns the positions of the strings of a sorted list that lie in a span.
    pub(crate) fn positions_in(&self, span: &Span) -> Range<usize> {
        self.count_below(&span.start)..if span.end.is_empty() { self.len() } else { self.count_below(&span.end) }
    }

    /// Returns the number of strings of a sorted list that are less than a bound.
    pub(crate) fn count_below(&self, bound: &[u8]) -> usize {
        let (mut low, mut high) = (0, self.len());
        while low < high {
            let middle = low.midpoint(high);
            if self.get(middle) < bound { low = middle + 1 } else { high = middle }
        }
        low
    }

    /// Adds a string before the one at `position`, and moves all from there on.
    pub(crate) fn insert(&mut self, position: usize, string: &[u8]) {
        self.ends.insert(position, self.start(position));
        self.replace(position, string);
    }

    /// Replaces a string. Unless its length stays, that moves all behind it. Keeps no more spare room than an eighth.
    pub(crate) fn replace(&mut self, position: usize, string: &[u8]) {
        let (start, old_end) = (self.start(position), self.ends[position]);
        let new_end = start + string.len() as u32;
        self.bytes.reserve_exact(new_end.saturating_sub(old_end) as usize);
        self.bytes.splice(start as usize..old_end as usize, string.iter().copied());
        if new_end != old_end {
            self.ends[position..].iter_mut().for_each(|end| *end = *end - old_end + new_end);
            self.bytes.shrink_to(self.bytes.len() + self.bytes.len() / 8);
        }
    }

    #[inline]
    pub fn push(&mut self, string: &[u8]) {
        self.push_with(|bytes| bytes.extend_from_slice(string));
    }

    /// Adds the string that `append` appends to a buffer.
    pub fn push_with<T>(&mut self, append: impl FnOnce(&mut Vec<u8>) -> T) -> T {
        let outcome = append(&mut self.bytes);
        self.ends.push(self.bytes.len() as u32);
        outcome
    }

    /// Adds all strings of another list.
    pub fn append(&mut self, other: &ByteStrings) {
        let offset = self.bytes.len() as u32;
        self.bytes.extend_from_slice(&other.bytes);
        self.ends.extend(other.ends.iter().map(|end| offset + end));
    }

    /// Keeps the first `len` strings.
    pub fn truncate(&mut self, len: usize) {
        self.ends.truncate(len);
        self.bytes.truncate(self.ends.last().map_or(0, |end| *end as usize));
    }

    pub fn shrink_to_fit(&mut self) {
        self.bytes.shrink_to_fit();
        self.ends.shrink_to_fit();
    }

    /// Returns the length of all strings together.
    pub fn data_bytes(&self) -> usize {
        self.bytes.len()
    }

    pub fn size_bytes(&self) -> usize {
        self.bytes.len() + size_of_val(&self.ends[..])
    }
}

/// Serde would take a slice for a sequence, and write it byte by byte.
pub(crate) struct Whole<'a>(pub &'a [u8]);

impl Serialize for Whole<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        serializer.serialize_bytes(self.0)
    }
}
