//! What the layer above wishes for spans of keys: how many copies, and where. The system range keeps one set of [`Policies`];
//! placement splits ranges at its borders and moves their replicas.
//!
//! A wish never costs a copy. Where its locality has too few nodes the remaining copies lie elsewhere, and no wish takes a range
//! below [`COPIES`]. See `docs/decisions/2026-12-26-placement.md`.

use std::{
    collections::BTreeMap,
    ops::Bound::{Excluded, Included, Unbounded},
};

use base::{NodeId, Span, Timestamp};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{
    cluster::{NodeStatus, RangeStatus},
    engine::{ColumnFamily, Reader},
    error::{Error, Result},
    keys,
    locality::Locality,
    members::COPIES,
    placement,
    range::{Descriptor, SYSTEM_RANGE},
};

static DEFAULT: Policy = Policy { copies: COPIES, locality: Locality::ANYWHERE };

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    /// One of [`Policy::COPIES`].
    pub copies: usize,
    /// Replicas lie on nodes that have all of these tiers.
    pub locality: Locality,
}

/// The policy of every key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policies {
    /// When these were the wishes. The system range keeps the latest set that it was told.
    pub as_of: Timestamp,
    /// The keys at which the policy changes, and what it changes to. Before the first it is the default.
    borders: BTreeMap<Bytes, Policy>,
}

/// How far the ranges of a span are from their policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fulfilment {
    pub ranges: u64,
    /// Those that end at the policy's borders and have all of their copies, on live nodes in the right place.
    pub ranges_placed: u64,
    /// See [`Policy::obstacle`].
    pub obstacle: Option<String>,
}

impl Default for Policy {
    fn default() -> Policy {
        DEFAULT.clone()
    }
}

impl Policy {
    /// The numbers of copies that can be wished for. An even number bears no more failures than the odd one below it.
    pub const COPIES: [usize; 4] = [3, 5, 7, 9];

    /// Returns why the nodes that answer cannot meet this policy, for people.
    pub fn obstacle(&self, nodes: &[NodeStatus]) -> Option<String> {
        let found = nodes.iter().filter(|node| self.admits(node)).count();
        let are = match found {
            0 => "no node is".to_owned(),
            1 => "only 1 node is".to_owned(),
            _ => format!("only {found} nodes are"),
        };
        let place = if self.locality == Locality::ANYWHERE { String::new() } else { format!(" in {}", self.locality) };
        (found < self.copies).then(|| format!("{} copies are wanted, and {are} up{place}", self.copies))
    }

    fn admits(&self, node: &NodeStatus) -> bool {
        node.live && node.locality.lies_in(&self.locality)
    }
}

impl Policies {
    /// What the system range holds.
    pub(crate) fn load(reader: &dyn Reader) -> Result<Policies> {
        let Some(bytes) = reader.get(ColumnFamily::Meta, &keys::policies())? else { return Ok(Policies::default()) };
        postcard::from_bytes(&bytes).map_err(|error| Error::Corrupt(format!("policies: {error}")))
    }

    /// Gives the keys of `span` this policy, whatever they had.
    pub fn set(&mut self, span: &Span, policy: Policy) {
        if span.is_empty() {
            return;
        }
        let after = self.at(&span.end).clone();
        let within: Vec<Bytes> = self.borders_in(span).cloned().collect();
        for key in within.iter().chain([&span.start]) {
            self.borders.remove(key);
        }
        if !span.end.is_empty() {
            self.borders.remove(&span.end);
            self.borders.extend((after != policy).then(|| (span.end.clone(), after)));
        }
        if *self.at(&span.start) != policy {
            self.borders.insert(span.start.clone(), policy);
        }
    }

    pub fn at(&self, key: &[u8]) -> &Policy {
        self.borders.range::<[u8], _>((Unbounded, Included(key))).next_back().map_or(&DEFAULT, |(_, policy)| policy)
    }

    /// Returns true if all keys of `span` have one policy. Two neighbouring ranges may become one only if their union does.
    pub fn is_uniform(&self, span: &Span) -> bool {
        self.borders_in(span).next().is_none()
    }

    /// The keys inside `span`, after its first, at which the policy changes.
    pub fn borders_in(&self, span: &Span) -> impl Iterator<Item = &Bytes> {
        let later = self.borders.range::<[u8], _>((Excluded(&span.start[..]), Unbounded));
        later.map(|(key, _)| key).take_while(|key| span.contains(key))
    }

    /// Returns true if both give every key the same policy.
    pub fn agrees_with(&self, other: &Policies) -> bool {
        self.borders == other.borders
    }

    /// The spans that have another policy than the default, in key order.
    pub fn spans(&self) -> impl Iterator<Item = (Span, &Policy)> {
        let ends = self.borders.keys().skip(1).cloned().chain([Bytes::new()]);
        let all = self.borders.iter().zip(ends).map(|((start, policy), end)| (Span::new(start.clone(), end), policy));
        all.filter(|(_, policy)| **policy != DEFAULT)
    }

    /// The greatest number of copies that any key is to have.
    pub fn copies_max(&self) -> usize {
        self.borders.values().map(|policy| policy.copies).fold(COPIES, usize::max)
    }

    /// The number of voters that a range should have among `nodes` that stay: the most that any of its keys wishes for, and for the
    /// system range, which all depend on, the most of all. Never even, and never below [`placement::copies`].
    pub fn copies(&self, range: &Descriptor, nodes: usize) -> usize {
        let keys = self.borders_in(&range.span).chain([&range.span.start]);
        let wished = match range.id {
            SYSTEM_RANGE => self.copies_max(),
            _ => keys.map(|key| self.at(key).copies).fold(COPIES, usize::max),
        };
        let odd = wished.min(nodes).saturating_sub(1) | 1;
        odd.max(placement::copies(range.id, nodes))
    }

    /// Compares the ranges that hold keys of `span` under `policy` with it. `ranges` are all, in key order.
    pub fn fulfilment(&self, span: &Span, policy: &Policy, ranges: &[RangeStatus], nodes: &[NodeStatus]) -> Fulfilment {
        let admitted: Vec<NodeId> = nodes.iter().filter(|node| policy.admits(node)).map(|node| node.id).collect();
        let first = ranges.partition_point(|range| range.descriptor.span.start <= span.start).saturating_sub(1);
        let near = ranges[first..].iter().map(|range| &range.descriptor);
        let mut fulfilment = Fulfilment { ranges: 0, ranges_placed: 0, obstacle: policy.obstacle(nodes) };
        for range in near.take_while(|range| range.span.start < span.start || span.contains(&range.span.start)) {
            let is_uniform = self.is_uniform(&range.span);
            if range.span.overlaps(span) && (!is_uniform || self.at(&range.span.start) == policy) {
                let is_admitted = range.replicas.iter().all(|node| admitted.contains(node));
                fulfilment.ranges += 1;
                fulfilment.ranges_placed +=
                    u64::from(is_uniform && is_admitted && range.replicas.len() == policy.copies);
            }
        }
        fulfilment
    }
}

impl Fulfilment {
    /// Returns the word for it in views.
    pub fn state(&self) -> &'static str {
        match self.obstacle {
            Some(_) => "unmet",
            None if self.ranges > 0 && self.ranges_placed == self.ranges => "placed",
            None => "moving",
        }
    }
}

#[cfg(test)]
mod tests {
    use base::Rng;

    use super::*;

    #[test]
    fn borders_lie_exactly_where_the_policy_changes() {
        const KEYS: usize = 12;
        let key = |number: usize| if number == KEYS { Bytes::new() } else { Bytes::from(vec![number as u8 + 2]) };
        let (mut rng, mut policies, mut model) = (Rng::new(1), Policies::default(), [COPIES; KEYS]);
        for _ in 0..500 {
            let start = rng.below(KEYS as u64) as usize;
            let end = start + 1 + rng.below((KEYS - start) as u64) as usize;
            let copies = Policy::COPIES[rng.below(3) as usize];
            policies.set(&Span::new(key(start), key(end)), Policy { copies, ..Policy::default() });
            model[start..end].fill(copies);
            for number in 1..KEYS {
                assert_eq!(policies.at(&key(number)).copies, model[number]);
                let neighbours = Span::new(key(number - 1), key(number + 1));
                assert_eq!(policies.is_uniform(&neighbours), model[number - 1] == model[number]);
            }
        }
    }
}
