//! The sort of entries that did not come in order.

use super::{Duplicate, Entries, SortedRun, entry_at};
use crate::engine::both;

/// Entries that are fetched together, so that their cache misses overlap.
const FETCHED_MAX: usize = if cfg!(test) { 3 } else { 64 };
/// So many entries are worth a second thread.
const SHARED_MIN: usize = if cfg!(test) { 12 } else { 100_000 };

/// Sorts numbers in place of entries: each is an abbreviated key, as in PostgreSQL's sorts, with the offset of its entry in the lowest
/// bits. Whole keys are compared only where the abbreviations are equal.
pub(super) struct Sorter {
    entries: Vec<u8>,
    order: Vec<u128>,
    offset_bits: u32,
    /// The places in an encoded entry of the bytes of its abbreviation, if entries differ in nothing else. They are then made from their
    /// numbers, which costs less than the cache miss of a fetch. So it is for an index of numbers that is not unique.
    places: Option<Vec<usize>>,
    /// Positions in `order`: so many were handed out, and so many are in their final place.
    taken: usize,
    sorted: usize,
}

impl Sorter {
    /// Takes `len` encoded entries.
    pub(super) fn new(entries: Vec<u8>, len: usize) -> Sorter {
        let (survey, offset_bits) = (Survey::of(&entries, len / 2), usize::BITS - entries.len().leading_zeros());
        let telling = survey.telling_positions();
        let abbreviate = |numbers: &mut [u128], offset: usize| {
            let mut rest = Entries(&entries[offset..]);
            for number in numbers {
                let offset = entries.len() - rest.0.len();
                let (key, _) = rest.next().unwrap_or_default();
                let abbreviated = u128::from_be_bytes(telling.map(|position| key.get(position).copied().unwrap_or(0)));
                *number = abbreviated >> offset_bits << offset_bits | offset as u128;
            }
        };
        let mut order = vec![0; len];
        if len < SHARED_MIN {
            abbreviate(&mut order, 0);
            order.sort_unstable();
        } else {
            let (front, back) = order.split_at_mut(len / 2);
            both(|| abbreviate(front, 0), || abbreviate(back, survey.middle_offset));
            let (lesser, _, greater) = order.select_nth_unstable(len / 2);
            both(|| lesser.sort_unstable(), || greater.sort_unstable());
        }
        let places = survey.places(&entries, ((u128::BITS - offset_bits) / 8) as usize);
        Sorter { entries, order, offset_bits, places, taken: 0, sorted: 0 }
    }

    /// Removes and returns the least entries, until they fill `size_bytes`.
    pub(super) fn take(&mut self, size_bytes: usize) -> Result<SortedRun, Duplicate> {
        let capacity = size_bytes.saturating_add(size_bytes / 16).min(self.entries.len());
        let (mut run, mut last) = (Vec::with_capacity(capacity), 0);
        while run.len() <= size_bytes && self.taken < self.order.len() {
            let end = self.order.len().min(self.taken + FETCHED_MAX);
            self.break_ties_before(end)?;
            let numbers = &self.order[self.taken..end];
            let mut fetched = [encoded_entry(&self.entries); FETCHED_MAX];
            if self.places.is_none() {
                for (entry, number) in fetched.iter_mut().zip(numbers) {
                    *entry = encoded_entry(&self.entries[offset_in(*number, self.offset_bits)..]);
                }
            }
            for (entry, number) in fetched.iter().zip(numbers) {
                last = run.len();
                run.extend_from_slice(entry);
                for (place, byte) in self.places.as_deref().unwrap_or_default().iter().zip(number.to_be_bytes()) {
                    run[last + place] = byte;
                }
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

/// How entries differ from the first one.
struct Survey {
    /// For each position that all keys have, the bits in which any of them differs.
    differences: Vec<u8>,
    /// All keys have one length, and all values are equal.
    are_alike: bool,
    /// Of the entry in the middle.
    middle_offset: usize,
}

impl Survey {
    /// `middle` is the number of entries before that in the middle.
    fn of(entries: &[u8], middle: usize) -> Survey {
        let (first_key, first_value) = entry_at(entries, 0);
        let (mut differences, mut are_alike, mut rest) = (vec![0; first_key.len()], true, Entries(entries));
        let mut note = |(key, value): (&[u8], &[u8])| {
            // Values that are alike are short, and not worth a call of `memcmp`.
            are_alike = are_alike && key.len() == first_key.len() && value.iter().eq(first_value);
            differences.truncate(key.len());
            differences.iter_mut().zip(first_key.iter().zip(key)).for_each(|(difference, (a, b))| *difference |= a ^ b);
        };
        rest.by_ref().take(middle).for_each(&mut note);
        let middle_offset = entries.len() - rest.0.len();
        rest.for_each(&mut note);
        Survey { differences, are_alike, middle_offset }
    }

    /// Returns the first positions at which not all keys have the same byte. The others say nothing about their order, and are most in keys of
    /// small numbers.
    fn telling_positions(&self) -> [usize; 16] {
        let mut telling = (0..).filter(|position: &usize| self.differences.get(*position) != Some(&0));
        std::array::from_fn(|_| telling.next().unwrap_or(usize::MAX))
    }

    /// Returns the places at which encoded entries differ, if they are alike and these are at most `count_max`.
    fn places(&self, entries: &[u8], count_max: usize) -> Option<Vec<usize>> {
        let (key, value) = entry_at(entries, 0);
        let key_start = encoded_entry(entries).len() - key.len() - value.len();
        let differing = (key_start..).zip(&self.differences).filter(|(_, difference)| **difference != 0);
        let places = Vec::from_iter(differing.map(|(place, _)| place).take(count_max + 1));
        (self.are_alike && places.len() <= count_max).then_some(places)
    }
}

#[inline]
fn offset_in(number: u128, offset_bits: u32) -> usize {
    (number & !(u128::MAX << offset_bits)) as usize
}

/// Returns the first entry with its lengths.
#[inline(always)]
fn encoded_entry(entries: &[u8]) -> &[u8] {
    let mut rest = Entries(entries);
    rest.next();
    &entries[..entries.len() - rest.0.len()]
}
