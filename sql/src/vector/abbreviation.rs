//! Abbreviated keys: numbers that are sorted in place of values (Nyberg et al., "AlphaSort", 1994).

use std::mem::{Discriminant, discriminant};

use base::keycode;

use super::{SortOrder, Vector};
use crate::types::{Described, Value};

/// A piece of a row's value, and the row's position. Abbreviations are ordered as their pieces, and then by position.
///
/// From the highest byte: the place of NULLs; the piece, filled up with zeros; its length, or one more if the value goes on; the position.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Abbreviation(u128);

impl Abbreviation {
    /// The length of a whole piece.
    pub const BYTES: usize = 10;
    /// The bits of the piece and its length.
    const PIECE: u128 = (u128::MAX >> u8::BITS) & !(u32::MAX as u128);

    #[inline]
    fn new(rest: &[u8], position: u32, order: SortOrder) -> Abbreviation {
        let (mut bytes, len) = ([0; 16], rest.len().min(Self::BYTES));
        bytes[0] = 1;
        bytes[1..=len].copy_from_slice(&rest[..len]);
        bytes[Self::BYTES + 1] = rest.len().min(Self::BYTES + 1) as u8;
        let inverted = if order.descending { Self::PIECE } else { 0 };
        Abbreviation((u128::from_be_bytes(bytes) ^ inverted) | u128::from(position))
    }

    fn null(position: u32, order: SortOrder) -> Abbreviation {
        let place = if order.nulls_first { 0 } else { 2 };
        Abbreviation(place << (u128::BITS - u8::BITS) | u128::from(position))
    }

    pub fn position(self) -> u32 {
        self.0 as u32
    }

    /// Returns true if the two have the same piece.
    pub fn ties_with(self, other: Abbreviation) -> bool {
        self.0 >> u32::BITS == other.0 >> u32::BITS
    }

    /// Returns true if the value has bytes after this piece.
    pub fn goes_on(self, order: SortOrder) -> bool {
        let len = (self.0 >> u32::BITS) as u8;
        usize::from(if order.descending { !len } else { len }) == Self::BYTES + 1
    }
}

/// Abbreviates values of one vector that agree in their first `offset` bytes.
pub(crate) struct Abbreviator<'v> {
    vector: &'v Vector,
    order: SortOrder,
    offset: usize,
    /// The kind of the values so far. Values of different kinds are not ordered by their bytes.
    kind: Option<Discriminant<Value>>,
}

impl<'v> Abbreviator<'v> {
    pub fn new(vector: &'v Vector, order: SortOrder, offset: usize) -> Abbreviator<'v> {
        Abbreviator { vector, order, offset, kind: None }
    }

    /// Returns `None` if only [`Vector::compare`] can place this value among the others.
    #[inline]
    pub fn abbreviate(&mut self, position: u32) -> Option<Abbreviation> {
        let (order, null) = (self.order, Abbreviation::null(position, self.order));
        let of_bits = |bits: u64| Abbreviation::new(&bits.to_be_bytes(), position, order);
        if let Vector::Numbers(numbers) = self.vector {
            return Some(numbers.get(position as usize).map_or(null, |number| of_bits(number.abs_diff(i64::MIN))));
        }
        let value = &*self.vector.get(position as usize);
        let bytes: &[u8] = match value {
            Value::Null => return Some(null),
            _ if *self.kind.get_or_insert(discriminant(value)) != discriminant(value) => return None,
            Value::Text(text) => text.as_bytes(),
            Value::Described(Described::Padded(text)) => text.order().as_bytes(),
            Value::Bytea(bytes) => bytes,
            Value::Uuid(bytes) => bytes,
            _ => return value.as_float().map(|float| of_bits(keycode::ordered_bits(float))),
        };
        Some(Abbreviation::new(bytes.get(self.offset..)?, position, order))
    }
}
