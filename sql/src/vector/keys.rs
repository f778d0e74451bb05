//! Hashes of rows, and the set of different rows. Equal values have equal hashes, whatever their types' widths and their vectors' forms.

use std::hash::BuildHasher;

use foldhash::fast::{FixedState, RandomState};
use hashbrown::HashTable;

use super::{Chunk, NONE, Vector, pick};
use crate::types::{Value, compare::split_mix};

/// What a key takes besides its values: its hash, and its place in the table.
const ENTRY_BYTES: usize = 16;
/// A set begins with room for its first keys, up to so many: they may all be equal.
const FIRST_CAPACITY_MAX: usize = 128;

impl Chunk {
    /// Returns a hash of each row. Those of different seeds have nothing to do with each other.
    pub(crate) fn hashes(&self, seed: u64) -> Vec<u64> {
        let mut hashes = vec![split_mix(seed); self.len()];
        for column in self.columns() {
            match &**column {
                Vector::Numbers(own) if own.nulls.is_empty() && own.unit.is_integer() => {
                    mix(&mut hashes, |at| own.numbers[at] as u64);
                }
                Vector::Coded { dictionary, codes } => {
                    let words: Vec<u64> = dictionary.values.iter().map(|value| word(value, seed)).collect();
                    mix(&mut hashes, |at| words[usize::from(codes[at])]);
                }
                other => mix(&mut hashes, |at| word(&other.get(at), seed)),
            }
        }
        hashes
    }
}

#[inline(always)]
fn mix(hashes: &mut [u64], word: impl Fn(usize) -> u64) {
    hashes.iter_mut().enumerate().for_each(|(at, hash)| *hash = split_mix(*hash ^ word(at)));
}

#[inline]
fn word(value: &Value, seed: u64) -> u64 {
    match value.as_integer() {
        Some(integer) => integer as u64,
        None => FixedState::with_seed(seed).hash_one(value),
    }
}

/// Returns a seed that nobody can choose keys against.
pub(super) fn secret_seed() -> u64 {
    RandomState::default().hash_one(0)
}

/// Different keys, numbered in the order in which they were first met. NULL is a value like any other.
pub(crate) struct KeySet {
    keys: Chunk,
    hashes: Vec<u64>,
    numbers: HashTable<u32>,
    seed: u64,
}

impl Default for KeySet {
    fn default() -> KeySet {
        KeySet { keys: Chunk::default(), hashes: Vec::new(), numbers: HashTable::new(), seed: secret_seed() }
    }
}

impl KeySet {
    /// Returns the keys by their numbers.
    pub fn keys(&self) -> &Chunk {
        &self.keys
    }

    pub fn len(&self) -> usize {
        self.keys.len()
    }

    pub fn size_bytes(&self) -> usize {
        self.keys.size_bytes() + self.len() * ENTRY_BYTES
    }

    /// Returns the number of each key, or [`NONE`].
    pub fn find(&self, keys: &Chunk) -> Vec<u32> {
        let find = |(at, hash)| {
            let found = self.numbers.find(hash, |number| self.keys.equals(*number as usize, (keys, at)));
            found.copied().unwrap_or(NONE)
        };
        keys.hashes(self.seed).into_iter().enumerate().map(find).collect()
    }

    /// Adds the keys that are new. Returns the number of each key, and the positions at which the new ones first stand.
    pub fn insert(&mut self, keys: &Chunk) -> (Vec<u32>, Vec<u32>) {
        if keys.width() == 0 && self.len() == 1 {
            return (vec![0; keys.len()], Vec::new());
        }
        let Some(repeated) = keys.repetitions(|_| true) else { return self.insert_each(keys) };
        let (numbers, added) = self.insert_each(&keys.gather(&repeated.firsts));
        (pick(&numbers, &repeated.kinds), pick(&repeated.firsts, &added))
    }

    fn insert_each(&mut self, keys: &Chunk) -> (Vec<u32>, Vec<u32>) {
        let (known, mut numbers, mut added) = (self.len(), Vec::with_capacity(keys.len()), Vec::new());
        if known == 0 {
            self.numbers = HashTable::with_capacity(keys.len().min(FIRST_CAPACITY_MAX));
        }
        for (at, hash) in keys.hashes(self.seed).into_iter().enumerate() {
            let is_equal = |number: &u32| match (*number as usize).checked_sub(known) {
                None => self.keys.equals(*number as usize, (keys, at)),
                Some(new) => keys.equals(added[new] as usize, (keys, at)),
            };
            numbers.push(match self.numbers.find(hash, is_equal) {
                Some(number) => *number,
                None => {
                    let number = self.hashes.len() as u32;
                    added.push(at as u32);
                    self.hashes.push(hash);
                    self.numbers.insert_unique(hash, number, |number| self.hashes[*number as usize]);
                    number
                }
            });
        }
        if !added.is_empty() {
            self.keys.append(keys.gather(&added));
        }
        (numbers, added)
    }
}
