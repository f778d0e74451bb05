//! The rows of a page of a scan, without an allocation for each.

use std::fmt;

use bytes::Bytes;
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{SeqAccess, Visitor},
};

use crate::strings::{ByteStrings, Whole};

/// Keys with their values, in one buffer. Encoded as a `Vec<(Bytes, Bytes)>` is.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Rows {
    /// Keys and values in turn.
    strings: ByteStrings,
}

impl Rows {
    pub fn len(&self) -> usize {
        self.strings.len() / 2
    }

    pub fn is_empty(&self) -> bool {
        self.strings.is_empty()
    }

    /// Returns the bytes of all keys and values.
    pub fn data_bytes(&self) -> usize {
        self.strings.data_bytes()
    }

    /// Returns the memory that the rows take.
    pub fn size_bytes(&self) -> usize {
        self.strings.size_bytes()
    }

    #[inline]
    pub fn get(&self, position: usize) -> Option<(&[u8], &[u8])> {
        (position < self.len()).then(|| self.row(position))
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&[u8], &[u8])> + ExactSizeIterator {
        (0..self.len()).map(|position| self.row(position))
    }

    #[inline]
    pub fn push(&mut self, key: &[u8], value: &[u8]) {
        self.strings.push(key);
        self.strings.push(value);
    }

    /// Adds other rows behind these.
    pub fn append(&mut self, other: Rows) {
        if self.is_empty() { *self = other } else { self.strings.append(&other.strings) }
    }

    /// Keeps the first `len` rows.
    pub fn truncate(&mut self, len: usize) {
        self.strings.truncate(len.saturating_mul(2));
    }

    #[inline]
    fn row(&self, position: usize) -> (&[u8], &[u8]) {
        (self.strings.get(2 * position), self.strings.get(2 * position + 1))
    }
}

/// Rows that are taken one after the other. As an iterator it makes copies, so that a row that is kept does not keep its page.
#[derive(Debug, Default)]
pub struct RowsLeft {
    rows: Rows,
    taken: usize,
}

impl RowsLeft {
    /// Takes the next row without copying it.
    #[inline]
    pub fn next_borrowed(&mut self) -> Option<(&[u8], &[u8])> {
        let row = self.rows.get(self.taken)?;
        self.taken += 1;
        Some(row)
    }

    /// Passes over the next rows, at most `count`. Returns how many there were.
    pub fn pass(&mut self, count: usize) -> usize {
        let count = count.min(self.len());
        self.taken += count;
        count
    }
}

impl Iterator for RowsLeft {
    type Item = (Bytes, Bytes);

    fn next(&mut self) -> Option<(Bytes, Bytes)> {
        self.next_borrowed().map(|(key, value)| (Bytes::copy_from_slice(key), Bytes::copy_from_slice(value)))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let left = self.rows.len() - self.taken;
        (left, Some(left))
    }
}

impl ExactSizeIterator for RowsLeft {}

impl IntoIterator for Rows {
    type Item = (Bytes, Bytes);
    type IntoIter = RowsLeft;

    fn into_iter(self) -> RowsLeft {
        RowsLeft { rows: self, taken: 0 }
    }
}

impl<K: AsRef<[u8]>, V: AsRef<[u8]>> FromIterator<(K, V)> for Rows {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(pairs: I) -> Rows {
        let mut rows = Rows::default();
        pairs.into_iter().for_each(|(key, value)| rows.push(key.as_ref(), value.as_ref()));
        rows
    }
}

impl fmt::Debug for Rows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.clone()).finish()
    }
}

impl Serialize for Rows {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter().map(|(key, value)| (Whole(key), Whole(value))))
    }
}

impl<'de> Deserialize<'de> for Rows {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Rows, D::Error> {
        deserializer.deserialize_seq(Rows::default())
    }
}

/// The rows that were decoded so far. The number that the input announces is not trusted with an allocation.
impl<'de> Visitor<'de> for Rows {
    type Value = Rows;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("keys with their values")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut pairs: A) -> Result<Rows, A::Error> {
        while let Some((key, value)) = pairs.next_element::<(&[u8], &[u8])>()? {
            self.push(key, value);
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*};

    use super::*;
    use crate::command::{decode, encode};

    fn pairs() -> impl Strategy<Value = Vec<(Bytes, Bytes)>> {
        let string = || vec(any::<u8>(), 0..200).prop_map(Bytes::from);
        vec((string(), string()), 0..8)
    }

    proptest! {
        #[test]
        fn rows_are_encoded_as_a_list_of_pairs(pairs in pairs()) {
            let (rows, encoded) = (Rows::from_iter(pairs.clone()), encode(&pairs));
            prop_assert_eq!(&encode(&rows), &encoded);
            prop_assert_eq!(Vec::from_iter(decode::<Rows>(&encoded).unwrap()), pairs);
            prop_assert!(decode::<Rows>(&encoded[..encoded.len() - 1]).is_err());
        }

        #[test]
        fn rows_are_joined_and_cut_as_a_list_is(first in pairs(), second in pairs(), len in 0..18usize) {
            let mut rows = Rows::from_iter(first.clone());
            rows.append(Rows::from_iter(second.clone()));
            rows.truncate(len);
            let expected: Vec<_> = first.into_iter().chain(second).take(len).collect();
            prop_assert_eq!(rows.data_bytes(), expected.iter().map(|(key, value)| key.len() + value.len()).sum::<usize>());
            prop_assert_eq!(Vec::from_iter(rows), expected);
        }
    }
}
