//! Values of enumerated types.
//!
//! A value is the [`Rank`] of its label. Ranks order as the labels do and never change: when a label gets a new name, or another
//! one is put in between, no row and no index entry is touched.

use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{
    DataType, FormatOptions, Value,
    user::{UserType, UserTypes},
};
use crate::error::{Result, SqlError, SqlState};

/// A value of an enumerated type.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct EnumValue {
    pub ty: DataType,
    pub rank: Rank,
}

/// The place of a label among those of its type: a fraction between 0 and 1, as the bytes behind the point. The last one is
/// not 0. Between any two there is room for another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Rank(Arc<[u8]>);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Label {
    /// `pg_enum.oid`.
    pub oid: u32,
    pub rank: Rank,
    pub name: String,
}

impl Rank {
    pub fn new(bytes: &[u8]) -> Rank {
        Rank(bytes.into())
    }

    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// So many ranks in order, with room between them.
    pub fn spread(count: u32) -> impl Iterator<Item = Rank> {
        let step = u64::from(u32::MAX) / (u64::from(count) + 1);
        (1..=u64::from(count)).map(move |position| {
            let bytes = ((position * step) as u32).to_be_bytes();
            // As many bytes as keep neighbours apart.
            let kept = if count < 128 { 1 } else { 4 };
            let end = bytes[..kept].iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
            Rank::new(&bytes[..end])
        })
    }

    /// A rank between two others; `None`: the end on that side is open.
    pub fn between(low: Option<&Rank>, high: Option<&Rank>) -> Rank {
        let low = low.map_or(&[][..], Rank::bytes);
        let mut high = high.map(Rank::bytes);
        let mut bytes = Vec::new();
        loop {
            let at = bytes.len();
            let floor = u16::from(low.get(at).copied().unwrap_or(0));
            let ceiling = high.map_or(256, |high| u16::from(high.get(at).copied().unwrap_or(0)));
            let room = ceiling.saturating_sub(floor);
            if room > 1 {
                // Most labels are added at the end: small steps there keep the ranks short.
                let step = if high.is_some() { room / 2 } else { (room / 8).max(1) };
                bytes.push((floor + step) as u8);
                return Rank(bytes.into());
            }
            if room == 1 {
                // Whatever follows this byte is below the upper end.
                high = None;
            }
            bytes.push(floor as u8);
        }
    }
}

impl Serialize for Rank {
    fn serialize<S: Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.iter())
    }
}

impl<'de> Deserialize<'de> for Rank {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Rank, D::Error> {
        Ok(Rank(Vec::deserialize(deserializer)?.into()))
    }
}

impl UserType {
    fn label_of(&self, rank: &[u8]) -> Option<&str> {
        let labels = self.labels();
        let found = labels.binary_search_by(|label| label.rank.bytes().cmp(rank)).ok()?;
        Some(&labels[found].name)
    }
}

/// Reads a label. 22P02 when the type has no such label.
pub(super) fn parse(text: &str, ty: DataType, options: &FormatOptions) -> Result<Value> {
    let types =
        options.types.as_ref().ok_or_else(|| SqlError::internal(format!("labels of {ty} without a catalog")))?;
    let label = types.user_type(ty).and_then(|found| found.labels().iter().find(|label| label.name == text));
    let label = label.ok_or_else(|| {
        let message = format!("invalid input value for enum {ty}: \"{text}\"");
        SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
    })?;
    Ok(Value::Enum(EnumValue { ty, rank: label.rank.clone() }))
}

/// Appends the label, or a reference to the value where there is no catalog to ask (see `user`).
pub(super) fn write(value: &EnumValue, options: &FormatOptions, out: &mut String) {
    let found = options.types.as_ref().and_then(|types| types.user_type(value.ty));
    match found.and_then(|found| found.label_of(value.rank.bytes())) {
        Some(label) => out.push_str(label),
        None => {
            let rank = super::text::hex_digits(value.rank.bytes());
            out.push_str(&format!("\"#{}.{rank}\"", value.ty.0));
        }
    }
}

pub(super) fn label_of_reference(ty: DataType, rank: &str, types: &dyn UserTypes) -> Option<String> {
    let rank = super::text::parse_hex(rank).ok()?;
    types.user_type(ty)?.label_of(&rank).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranks_leave_room_everywhere() {
        let mut seed = 7u64;
        for count in [1, 3, 127, 128, 5000] {
            let mut ranks: Vec<Rank> = Rank::spread(count).collect();
            assert!(ranks.is_sorted_by(|a, b| a < b), "{count}");
            // At random places, and again and again at the same one.
            for round in 0..600 {
                seed = seed.wrapping_mul(6364136223846793005).wrapping_add(1442695040888963407);
                let at = if round % 2 == 0 { (seed >> 33) as usize % (ranks.len() + 1) } else { ranks.len() / 2 };
                let new = Rank::between(at.checked_sub(1).map(|before| &ranks[before]), ranks.get(at));
                ranks.insert(at, new);
            }
            assert!(ranks.is_sorted_by(|a, b| a < b), "{count}");
            assert!(ranks.iter().all(|rank| rank.bytes().last().is_some_and(|last| *last != 0)));
        }
    }

    #[test]
    fn labels_added_at_the_end_have_short_ranks() {
        let mut last = Rank::new(&[128]);
        for _ in 0..500 {
            let next = Rank::between(Some(&last), None);
            assert!(next > last);
            last = next;
        }
        assert!(last.bytes().len() < 16, "{last:?}");
    }
}
