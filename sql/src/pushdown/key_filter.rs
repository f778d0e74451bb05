//! The keys that a hash join holds, in a form that travels to the scan of its other side: rows that cannot find a partner stay at their
//! leaders. This is a Bloom filter whose bits for one key lie in one word (Putze, Sanders and Singler, 2007). It may let any row pass,
//! and never drops one whose key was put in.
//!
//! Gateways and nodes of different releases must agree on [`fingerprint`] and [`place`]: another function needs another trailer of the program.
//! A type may be added: a node that has no fingerprint for a value lets it pass.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{
    types::{Value, compare::split_mix},
    vector::{Vector, positions_where},
};

/// 256 KiB: a filter is sent with the request for each page.
const WORDS_MAX: usize = 32 << 10;
/// Keys for each word: at which one absent key in a hundred passes, and one in ten.
const KEYS_PER_WORD: (usize, usize) = (4, 12);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KeyFilter {
    /// Little-endian; their number is a power of two.
    words: Bytes,
}

impl KeyFilter {
    /// Returns false only if no key that was put in equals `value`.
    pub fn may_contain(&self, value: &Value) -> bool {
        fingerprint(value).map_or(!value.is_null(), |fingerprint| self.has(fingerprint))
    }

    /// Returns the positions of the values that it [may contain](KeyFilter::may_contain).
    pub(crate) fn select(&self, values: &Vector) -> Vec<u32> {
        match values {
            Vector::Numbers(own) if own.unit.is_integer() && own.nulls.is_empty() => {
                positions_where(values.len(), |at| self.has(of_integer(own.numbers[at])))
            }
            _ => positions_where(values.len(), |at| self.may_contain(&values.get(at))),
        }
    }

    #[inline]
    fn has(&self, fingerprint: u64) -> bool {
        let (words, _) = self.words.as_chunks::<8>();
        let (word, bits) = place(fingerprint, words.len());
        words.get(word).is_none_or(|word| u64::from_le_bytes(*word) & bits == bits)
    }
}

/// A filter in the making.
pub struct KeyFilterBuilder {
    /// Empty once it has given up.
    words: Vec<u64>,
    /// Different keys so far, or a few less.
    keys: usize,
    keys_max: usize,
}

impl KeyFilterBuilder {
    /// With more than `keys_max` different keys there will be no filter.
    pub fn new(keys_max: usize) -> KeyFilterBuilder {
        let keys_max = keys_max.min(WORDS_MAX * KEYS_PER_WORD.1);
        let words = keys_max.div_ceil(KEYS_PER_WORD.0).next_power_of_two().min(WORDS_MAX);
        KeyFilterBuilder { words: vec![0; words], keys: 0, keys_max }
    }

    pub fn insert(&mut self, key: &Value) {
        match fingerprint(key) {
            _ if self.words.is_empty() || key.is_null() => {}
            Some(fingerprint) if self.keys <= self.keys_max => {
                let (word, bits) = place(fingerprint, self.words.len());
                self.keys += usize::from(self.words[word] & bits != bits);
                self.words[word] |= bits;
            }
            _ => self.words = Vec::new(),
        }
    }

    /// Returns `None` if the keys were too many, or of a type without fingerprints.
    pub fn finish(mut self) -> Option<KeyFilter> {
        // The lowest bits of a word's number stay what they are in a filter of half the size.
        while self.words.len() > 1 && self.words.len() / 2 * KEYS_PER_WORD.0 >= self.keys {
            let upper = self.words.split_off(self.words.len() / 2);
            self.words.iter_mut().zip(upper).for_each(|(word, other)| *word |= other);
        }
        let words: Bytes = self.words.iter().flat_map(|word| word.to_le_bytes()).collect();
        (!words.is_empty()).then_some(KeyFilter { words })
    }
}

/// Returns the word of a key among so many, and its three bits there.
fn place(fingerprint: u64, words: usize) -> (usize, u64) {
    let bit = |shift: u32| 1 << (fingerprint >> shift & 63);
    ((fingerprint >> 32) as usize & words.wrapping_sub(1), bit(0) | bit(6) | bit(12))
}

/// Returns a number that equal values share, for the types that keys most often have.
fn fingerprint(value: &Value) -> Option<u64> {
    let of_bytes = |bytes: &[u8]| {
        let word = |chunk: &[u8]| chunk.iter().fold(0, |word, byte| word << 8 | u64::from(*byte));
        bytes.chunks(8).fold(bytes.len() as u64, |state, chunk| split_mix(state ^ word(chunk)))
    };
    match value {
        Value::Text(text) => Some(of_bytes(text.as_bytes())),
        Value::Uuid(bytes) => Some(of_bytes(bytes)),
        // A date equals its midnight.
        Value::Date(_) | Value::Timestamp(_) => value.as_moment().map(of_integer),
        Value::TimestampTz(micros) => Some(of_integer(*micros)),
        other => other.as_integer().map(of_integer),
    }
}

#[inline]
fn of_integer(integer: i64) -> u64 {
    split_mix(integer as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filter(keys_max: usize, keys: impl IntoIterator<Item = Value>) -> Option<KeyFilter> {
        let mut builder = KeyFilterBuilder::new(keys_max);
        keys.into_iter().for_each(|key| builder.insert(&key));
        builder.finish()
    }

    #[test]
    fn every_key_passes_and_few_others_do() {
        for (count, others_max) in [(1, 10), (1_000, 200), (100_000, 200), (350_000, 1_200)] {
            let filter = filter(usize::MAX, (0..count).map(|key| Value::Int4(key * 2))).unwrap();
            assert!((0..count).all(|key| filter.may_contain(&Value::Int8(i64::from(key) * 2))));
            let others = (0..10_000).filter(|key| filter.may_contain(&Value::Int4(key * 2 + 1))).count();
            assert!(others <= others_max, "{others} of 10,000 pass a filter of {count}");
            assert!(!filter.may_contain(&Value::Null));
            let passed = positions_where(10_000, |key| filter.may_contain(&Value::Int4(key as i32)));
            assert_eq!(filter.select(&(0..10_000).map(Value::Int8).collect()), passed);
        }
    }

    #[test]
    fn there_is_no_filter_of_too_many_keys_or_of_other_types() {
        assert!(filter(100, (0..1_000).map(Value::Int4)).is_none());
        assert!(filter(100, (0..1_000).map(|key| Value::Int4(key % 10))).is_some());
        assert!(filter(100, [Value::Int4(1), Value::Float8(1.0)]).is_none());
    }

    #[test]
    fn fingerprints_stay_as_the_last_release_has_them() {
        assert_eq!(fingerprint(&Value::Int2(0)), Some(0xe220_a839_7b1d_cdaf));
        assert_eq!(fingerprint(&Value::text("a")), Some(split_mix(1 ^ 0x61)));
        assert_eq!(fingerprint(&Value::Timestamp(7)), Some(split_mix(7)));
        assert_eq!(fingerprint(&Value::Date(1)), fingerprint(&Value::Timestamp(86_400_000_000)));
        assert_eq!(place(0x0000_0007_0000_3081, 4), (3, 0b1110));
    }
}
