//! Keys of records: what the system keeps for itself beside the rows of tables.
//!
//! The store relies on it that no complete key is a prefix of another (`txn::mvcc`). So nobody writes such a key by hand: it
//! comes from the [`Records`] of its kind, all keys of which have the same parts, and each part says where it ends.

use std::marker::PhantomData;

use base::{
    IndexId, Span, TableId,
    keycode::{self, Malformed},
};
use bytes::Bytes;

use super::store::CATALOG_TABLE;

/// One kind of records; their keys are made of a `K`.
pub struct Records<K> {
    index: IndexId,
    parts: PhantomData<fn(K) -> K>,
}

impl<K: Part> Records<K> {
    /// `index` is the number of the kind; the list is in `store`.
    pub const fn new(index: u32) -> Records<K> {
        Records { index: IndexId(index), parts: PhantomData }
    }

    pub fn key(&self, parts: &K) -> Bytes {
        let mut key = self.prefix();
        parts.put(&mut key);
        key.into()
    }

    /// All records of the kind.
    pub fn span(&self) -> Span {
        Span::prefix(&self.prefix())
    }

    /// What a key of [`Records::span`] was made of.
    pub fn parse(&self, key: &[u8]) -> Option<K> {
        let mut rest = key.strip_prefix(&self.prefix()[..])?;
        let parts = K::take(&mut rest).ok()?;
        rest.is_empty().then_some(parts)
    }

    fn prefix(&self) -> Vec<u8> {
        index_prefix(CATALOG_TABLE, self.index)
    }
}

/// A part of a key whose end can be told from its bytes.
pub trait Part: Sized {
    fn put(&self, key: &mut Vec<u8>);
    fn take(input: &mut &[u8]) -> Result<Self, Malformed>;
}

/// There is one such record.
impl Part for () {
    fn put(&self, _: &mut Vec<u8>) {}

    fn take(_: &mut &[u8]) -> Result<(), Malformed> {
        Ok(())
    }
}

impl Part for u32 {
    fn put(&self, key: &mut Vec<u8>) {
        keycode::put_u32(key, *self);
    }

    fn take(input: &mut &[u8]) -> Result<u32, Malformed> {
        keycode::take_u32(input)
    }
}

impl Part for u64 {
    fn put(&self, key: &mut Vec<u8>) {
        keycode::put_u64(key, *self);
    }

    fn take(input: &mut &[u8]) -> Result<u64, Malformed> {
        keycode::take_u64(input)
    }
}

impl Part for String {
    fn put(&self, key: &mut Vec<u8>) {
        keycode::put_bytes(key, self.as_bytes());
    }

    fn take(input: &mut &[u8]) -> Result<String, Malformed> {
        String::from_utf8(keycode::take_bytes(input)?).map_err(|_| Malformed)
    }
}

impl<T: Part> Part for Option<T> {
    fn put(&self, key: &mut Vec<u8>) {
        match self {
            Some(value) => {
                keycode::put_not_null(key);
                value.put(key);
            }
            None => keycode::put_null(key),
        }
    }

    fn take(input: &mut &[u8]) -> Result<Option<T>, Malformed> {
        if keycode::take_null(input)? { Ok(None) } else { T::take(input).map(Some) }
    }
}

impl<A: Part, B: Part> Part for (A, B) {
    fn put(&self, key: &mut Vec<u8>) {
        self.0.put(key);
        self.1.put(key);
    }

    fn take(input: &mut &[u8]) -> Result<(A, B), Malformed> {
        Ok((A::take(input)?, B::take(input)?))
    }
}

/// First byte of the keys of tables; below are the system's (`storage::range::SYSTEM_END`).
pub(crate) const TABLES: u8 = 0x10;

/// The prefix of an index's keys. No key by itself: those are made by `encode::IndexLayout` and this module.
pub(crate) fn index_prefix(table: TableId, index: IndexId) -> Vec<u8> {
    let mut prefix = table_prefix(table);
    prefix.extend_from_slice(&index.0.to_be_bytes());
    prefix
}

pub(crate) fn table_prefix(table: TableId) -> Vec<u8> {
    let mut prefix = Vec::with_capacity(32);
    prefix.push(TABLES);
    prefix.extend_from_slice(&table.0.to_be_bytes());
    prefix
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_key_is_a_prefix_of_another() {
        const KIND: Records<(Option<String>, Option<String>)> = Records::new(8);
        let texts =
            [None, Some(""), Some("a"), Some("an"), Some("ann"), Some("anna"), Some("a\0"), Some("\0"), Some("\u{1}")];
        let texts = texts.map(|text| text.map(str::to_owned));
        let parts: Vec<_> = texts.iter().flat_map(|a| texts.iter().map(|b| (a.clone(), b.clone()))).collect();
        for one in &parts {
            let key = KIND.key(one);
            assert_eq!(KIND.parse(&key).as_ref(), Some(one));
            assert!(KIND.span().contains(&key));
            let longer = parts.iter().filter(|other| *other != one && KIND.key(other).starts_with(&key));
            assert_eq!(longer.count(), 0, "{one:?}");
        }
    }

    #[test]
    fn a_key_of_another_shape_is_none() {
        const NUMBERS: Records<u32> = Records::new(6);
        let key = NUMBERS.key(&7);
        assert_eq!(NUMBERS.parse(&key), Some(7));
        assert_eq!(NUMBERS.parse(&[&key[..], b"x"].concat()), None);
        assert_eq!(NUMBERS.parse(&key[..key.len() - 1]), None);
        assert_eq!(Records::<u32>::new(7).parse(&key), None);
    }
}
