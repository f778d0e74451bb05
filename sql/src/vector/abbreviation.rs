//! Abbreviated keys: numbers that decide most comparisons of a sort by text, without a look at the texts (Nyberg et al., "AlphaSort", 1994).

use std::mem::discriminant;

use super::{SortOrder, Vector};
use crate::types::{Described, Value};

impl Vector {
    /// Returns a number for each value. Where two numbers differ, [`Vector::compare`] puts their values in the same order; equal numbers
    /// say nothing. Returns `None` unless the values are strings of one type.
    pub(crate) fn abbreviations(&self, order: SortOrder) -> Option<Vec<u64>> {
        let values = match self {
            Vector::Nulls(_) | Vector::Numbers(_) => return None,
            Vector::Coded { dictionary, .. } => dictionary.as_slice(),
            Vector::Values(values) => values.as_slice(),
        };
        let kind = discriminant(values.iter().find(|value| !value.is_null())?);
        let abbreviate = |at| match &*self.get(at) {
            Value::Null => Some(if order.nulls_first { u64::MIN } else { u64::MAX }),
            value if discriminant(value) != kind => None,
            value => prefix(value).map(|prefix| if order.descending { !prefix } else { prefix }),
        };
        (0..self.len()).map(abbreviate).collect()
    }
}

/// Returns the first eight bytes of a value that is ordered by its bytes, filled up with zeros.
fn prefix(value: &Value) -> Option<u64> {
    let bytes: &[u8] = match value {
        Value::Text(text) => text.as_bytes(),
        Value::Described(Described::Padded(text)) => text.order().as_bytes(),
        Value::Bytea(bytes) => bytes,
        Value::Uuid(bytes) => bytes,
        _ => return None,
    };
    Some(u64::from_be_bytes(std::array::from_fn(|at| bytes.get(at).copied().unwrap_or(0))))
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*};

    use super::*;
    use crate::types::described::Padded;

    fn value(kind: u8, text: &str) -> Value {
        match kind {
            0 => Value::text(text),
            1 => Value::Described(Described::Padded(Padded(text.into()))),
            _ => Value::Bytea(text.bytes().map(|byte| if byte == b' ' { 0 } else { byte | 0xf7 }).collect()),
        }
    }

    proptest! {
        #[test]
        fn abbreviations_never_contradict_the_order(
            texts in vec(prop::option::of("(aaaaaaa)?[\t aé]{0,3}"), 1..20),
            kinds in vec(0..3_u8, 1..3),
            descending: bool,
            nulls_first: bool,
        ) {
            let values = texts.iter().zip(kinds.iter().cycle());
            let vector: Vector = values.map(|(text, kind)| text.as_ref().map_or(Value::Null, |text| value(*kind, text))).collect();
            let order = SortOrder { descending, nulls_first };
            let numbers = vector.abbreviations(order).unwrap_or_default();
            for a in 0..numbers.len() {
                for b in (0..numbers.len()).filter(|b| numbers[a] < numbers[*b]) {
                    prop_assert!(vector.compare(a, (&vector, b), order).is_lt());
                }
            }
        }
    }

    #[test]
    fn eight_bytes_decide() {
        let vector: Vector = ["abcdefg", "abcdefgh", "abcdefghi"].into_iter().map(Value::text).collect();
        let numbers = vector.abbreviations(SortOrder::default()).unwrap();
        assert!(numbers[0] < numbers[1] && numbers[1] == numbers[2]);
    }
}
