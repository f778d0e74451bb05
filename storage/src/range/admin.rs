//! Decisions about ranges, pure: where to split, who should lead, how much log to forget.

use base::{NodeId, RangeId, Span};
use bytes::Bytes;

use crate::{
    engine::{ColumnFamily, Engine},
    error::Result,
    evaluate::Evaluate,
    members::Members,
    range::{Descriptor, FIRST_USER_RANGE, SYSTEM_END, SYSTEM_RANGE},
};

/// The ranges of a new cluster, the same on every node.
pub fn bootstrap(nodes: &[NodeId]) -> [Descriptor; 2] {
    let descriptor = |id, start: &'static [u8], end: &'static [u8]| Descriptor {
        id,
        epoch: 1,
        span: Span::new(Bytes::from_static(start), Bytes::from_static(end)),
        replicas: nodes.to_vec(),
        learner: None,
    };
    [descriptor(SYSTEM_RANGE, &[], SYSTEM_END), descriptor(FIRST_USER_RANGE, SYSTEM_END, &[])]
}

/// The longest key at which a range may begin. Borders stand in descriptors, of which a thousand travel in one message.
pub const BORDER_BYTES_MAX: usize = 4 << 10;

/// As much of `key` as may be a border; `None` unless that lies behind the start of `span`.
pub fn border_near(key: &[u8], span: &Span) -> Option<Bytes> {
    let border = &key[..key.len().min(BORDER_BYTES_MAX)];
    (*border > *span.start).then(|| Bytes::copy_from_slice(border))
}

/// Both halves; `None` when `key` does not lie strictly inside, or the range is the system range.
pub fn split(range: &Descriptor, key: &Bytes, child: RangeId) -> Option<(Descriptor, Descriptor)> {
    if range.id == SYSTEM_RANGE || !range.span.contains(key) || range.span.start == *key {
        return None;
    }
    let epoch = range.epoch + 1;
    let left = Descriptor { epoch, span: Span::new(range.span.start.clone(), key.clone()), ..range.clone() };
    let right = Descriptor { id: child, epoch, span: Span::new(key.clone(), range.span.end.clone()), ..range.clone() };
    Some((left, right))
}

/// The node that should lead while placement has no reason for another: the active voters take turns by the id of the range.
pub fn preferred_leader(range: &Descriptor, members: &Members) -> Option<NodeId> {
    in_turn(range, |node| members.is_active(node))
}

/// The voter whose turn it is by the id of the range, among those that are `able`.
pub fn in_turn(range: &Descriptor, able: impl Fn(NodeId) -> bool) -> Option<NodeId> {
    let voters = || range.replicas.iter().copied().filter(|node| able(*node));
    voters().nth(range.id.0.checked_rem(voters().count() as u64)? as usize)
}

/// Bytes of a range in the families that grow.
pub fn size_bytes(engine: &dyn Engine, span: &Span) -> Result<u64> {
    let data = engine.approximate_bytes(ColumnFamily::Data, &span.start, &span.end)?;
    Ok(data + engine.approximate_bytes(ColumnFamily::Intent, &span.start, &span.end)?)
}

/// As [`size_bytes`], but exact where there are few keys: the engine goes on counting deleted ones for a while. 0 only if there are
/// none.
pub fn live_bytes(engine: &dyn Engine, span: &Span) -> Result<u64> {
    const STEPS_MAX: usize = 1024;
    let bytes = |cf| match engine.few_entries(cf, span, STEPS_MAX)? {
        Some(entries) => Ok(entries.iter().map(|(key, value)| (key.len() + value.len()) as u64).sum()),
        None => engine.approximate_bytes(cf, &span.start, &span.end).map(|bytes| bytes.max(1)),
    };
    Ok(bytes(ColumnFamily::Data)? + bytes(ColumnFamily::Intent)?)
}

/// The first key of the data from `key` on, as [`Evaluate::split_key`] allows it. `None` unless that lies strictly inside.
pub fn stored_key(engine: &dyn Engine, span: &Span, key: &[u8], evaluator: &dyn Evaluate) -> Result<Option<Bytes>> {
    let mut cursor = engine.cursor(ColumnFamily::Data, &span.start, &span.end)?;
    cursor.seek(key)?;
    let found = cursor.key().map(|key| evaluator.split_key(ColumnFamily::Data, key, cursor.value()));
    Ok(found.filter(|key| *key > span.start && span.contains(key)))
}

/// A key near the middle of the data, by bytes, that [`Evaluate::split_key`] allows. `None` when none lies
/// strictly inside.
pub fn middle_key(engine: &dyn Engine, span: &Span, evaluator: &dyn Evaluate) -> Result<Option<Bytes>> {
    // A large transaction that is still open has nothing but intents.
    let size = |cf| engine.approximate_bytes(cf, &span.start, &span.end).map(|bytes| (bytes, cf));
    let (total, cf) = size(ColumnFamily::Data)?.max(size(ColumnFamily::Intent)?);
    let (mut low, mut high) = match ends(engine, cf, span)? {
        Some(ends) => ends,
        None => return Ok(None),
    };
    let mut best: Option<(u64, Bytes)> = None;
    for _ in 0..32 {
        let probe = between(&low, &high);
        let mut cursor = engine.cursor(cf, &span.start, &span.end)?;
        cursor.seek(&probe)?;
        let Some(found) = cursor.key().map(|key| evaluator.split_key(cf, key, cursor.value())) else { break };
        let left = engine.approximate_bytes(cf, &span.start, &found)?;
        let distance = left.abs_diff(total / 2);
        if found > span.start && best.as_ref().is_none_or(|(best, _)| distance < *best) {
            best = Some((distance, found));
        }
        if left < total / 2 {
            low = probe;
        } else {
            high = probe;
        }
        if low >= high {
            break;
        }
    }
    Ok(best.map(|(_, key)| key).filter(|key| span.contains(key)))
}

/// The first and the last key of the data.
fn ends(engine: &dyn Engine, cf: ColumnFamily, span: &Span) -> Result<Option<(Bytes, Bytes)>> {
    let mut cursor = engine.cursor(cf, &span.start, &span.end)?;
    cursor.seek(&span.start)?;
    let first = cursor.key().map(Bytes::copy_from_slice);
    cursor.seek_before(&[])?;
    let last = cursor.key().map(Bytes::copy_from_slice);
    Ok(first.zip(last))
}

/// A byte string about half way between two others, seen as fractions: their common beginning, then the mean of the next
/// eight bytes.
fn between(low: &[u8], high: &[u8]) -> Bytes {
    let common = low.iter().zip(high).take_while(|(a, b)| a == b).count();
    let number = |key: &[u8]| {
        let mut bytes = [0u8; 8];
        for (to, from) in bytes.iter_mut().zip(&key[common..]) {
            *to = *from;
        }
        u128::from(u64::from_be_bytes(bytes))
    };
    let middle = ((number(low) + number(high)) / 2) as u64;
    let mut key = low[..common].to_vec();
    key.extend_from_slice(&middle.to_be_bytes());
    key.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_key_gives_a_short_border_or_none() {
        let key = vec![b'x'; 1 << 20];
        let border = border_near(&key, &Span::new("a", "z")).unwrap();
        assert_eq!(border, key[..BORDER_BYTES_MAX]);
        assert_eq!(border_near(&key, &Span::new(border, "z")), None);
    }

    #[test]
    fn halves_meet_and_stay_inside() {
        let [system, user] = bootstrap(&[NodeId(1), NodeId(2), NodeId(3)]);
        assert_eq!(system.span.end, user.span.start);
        let key = Bytes::from_static(b"k");
        let (left, right) = split(&user, &key, RangeId(3)).unwrap();
        assert_eq!(
            (left.span.end.clone(), right.span.start.clone(), left.epoch, right.epoch),
            (key.clone(), key.clone(), 2, 2)
        );
        assert!(split(&left, &key, RangeId(4)).is_none(), "not inside the left half");
        assert!(split(&right, &key, RangeId(4)).is_none(), "begins one already");
        assert!(split(&system, &Bytes::from_static(&[1]), RangeId(4)).is_none());
    }

    #[test]
    fn leaders_are_spread() {
        let nodes = [NodeId(1), NodeId(2), NodeId(3)];
        let members = Members::founding(&nodes, &Default::default());
        let leader = |id| preferred_leader(&Descriptor { id: RangeId(id), ..bootstrap(&nodes)[1].clone() }, &members);
        assert_eq!((leader(3), leader(4), leader(5)), (Some(NodeId(1)), Some(NodeId(2)), Some(NodeId(3))));
    }

    #[test]
    fn the_middle_of_two_strings_lies_between() {
        for (low, high) in [("a", "b"), ("abc", "abd"), ("x", "xxxxxxxxxxxxx"), ("aa", "zz")] {
            let middle = between(low.as_bytes(), high.as_bytes());
            assert!(low.as_bytes() <= &middle[..] && &middle[..] <= high.as_bytes(), "{low} {high} {middle:?}");
        }
    }
}
