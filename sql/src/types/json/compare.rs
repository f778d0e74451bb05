//! Order, equality, hash and containment of `jsonb`.

use std::{
    cmp::Ordering,
    hash::{Hash, Hasher},
};

use super::{Json, Jsonb, Node};
use crate::{error::Result, interrupt, stack};

/// PostgreSQL's order: empty array, null, strings, numbers, booleans, arrays, objects; the shorter container first. Only at the top
/// does an empty array come before everything.
impl Ord for Jsonb {
    fn cmp(&self, other: &Jsonb) -> Ordering {
        let is_empty_array = |node: Node<'_>| matches!(node.view(), Json::Array(items) if items.is_empty());
        match (is_empty_array(self.root()), is_empty_array(other.root())) {
            (false, false) => self.root().compare(other.root()),
            (a, b) => b.cmp(&a),
        }
    }
}

impl PartialOrd for Jsonb {
    fn partial_cmp(&self, other: &Jsonb) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Jsonb {
    fn eq(&self, other: &Jsonb) -> bool {
        self.root().is_same(other.root())
    }
}

impl Eq for Jsonb {}

impl Hash for Jsonb {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.root().hash_into(state);
    }
}

impl<'a> Node<'a> {
    fn rank(self) -> u8 {
        match self.view() {
            Json::Null => 0,
            Json::String(_) => 1,
            Json::Number(_) => 2,
            Json::Bool(_) => 3,
            Json::Array(_) => 4,
            Json::Object(_) => 5,
        }
    }

    /// The order of values within documents.
    fn compare(self, other: Node<'_>) -> Ordering {
        match (self.view(), other.view()) {
            (Json::String(a), Json::String(b)) => a.cmp(b),
            (Json::Number(a), Json::Number(b)) => a.value().cmp(&b.value()),
            (Json::Bool(a), Json::Bool(b)) => a.cmp(&b),
            (Json::Array(a), Json::Array(b)) => a.len().cmp(&b.len()).then_with(|| {
                stack::level(|| {
                    let mut orders = a.iter().zip(b.iter()).map(|(a, b)| a.compare(b));
                    orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
                })
            }),
            (Json::Object(a), Json::Object(b)) => a.len().cmp(&b.len()).then_with(|| {
                stack::level(|| {
                    let members = a.iter().zip(b.iter());
                    let mut orders = members.map(|((a, x), (b, y))| a.cmp(b).then_with(|| x.compare(y)));
                    orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
                })
            }),
            _ => self.rank().cmp(&other.rank()),
        }
    }

    fn is_same(self, other: Node<'_>) -> bool {
        // Numbers may look different and be the same.
        self.as_bytes() == other.as_bytes() || self.compare(other).is_eq()
    }

    fn hash_into<H: Hasher>(self, state: &mut H) {
        state.write_u8(self.rank());
        match self.view() {
            Json::Null => {}
            Json::Bool(value) => value.hash(state),
            Json::Number(number) => number.value().hash(state),
            Json::String(text) => text.hash(state),
            Json::Array(items) => stack::level(|| {
                state.write_usize(items.len());
                items.iter().for_each(|item| item.hash_into(state));
            }),
            Json::Object(members) => stack::level(|| {
                state.write_usize(members.len());
                members.iter().for_each(|(key, value)| {
                    key.hash(state);
                    value.hash_into(state);
                });
            }),
        }
    }

    /// `@>`. An array holds a scalar that is among its items, though only here, at the top.
    pub(crate) fn contains(self, part: Node<'_>) -> Result<bool> {
        match (self.view(), part.view()) {
            (Json::Array(_) | Json::Object(_), Json::Array(_) | Json::Object(_)) => self.holds(part),
            (Json::Array(items), _) => Ok(items.iter().any(|item| item.is_same(part))),
            _ => Ok(self.is_same(part)),
        }
    }

    /// Whether everything in a part is here too, on the same level.
    fn holds(self, part: Node<'_>) -> Result<bool> {
        interrupt::check()?;
        match (self.view(), part.view()) {
            (Json::Object(members), Json::Object(wanted)) => stack::level(|| {
                if members.len() < wanted.len() {
                    return Ok(false);
                }
                for (key, value) in wanted.iter() {
                    match members.get(key) {
                        Some(found) if found.holds(value)? => {}
                        _ => return Ok(false),
                    }
                }
                Ok(true)
            }),
            (Json::Array(items), Json::Array(wanted)) => stack::level(|| {
                for value in wanted.iter() {
                    let mut found = false;
                    for item in items.iter() {
                        found = item.holds(value)?;
                        if found {
                            break;
                        }
                    }
                    if !found {
                        return Ok(false);
                    }
                }
                Ok(true)
            }),
            (Json::Array(_) | Json::Object(_), _) | (_, Json::Array(_) | Json::Object(_)) => Ok(false),
            _ => Ok(self.is_same(part)),
        }
    }

    /// `?`: whether a text is a key, or a string among the items. A string is its own item.
    pub(crate) fn has_key(self, key: &str) -> bool {
        let is_key = |node: Node<'_>| matches!(node.view(), Json::String(text) if text == key);
        match self.view() {
            Json::Object(members) => members.get(key).is_some(),
            Json::Array(items) => items.iter().any(is_key),
            _ => is_key(self),
        }
    }
}
