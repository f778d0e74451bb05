//! How a `jsonb` looks in memory, on disk and on its way to a range leader: one piece of bytes in which every part can be found
//! without reading the others.
//!
//! | value | bytes |
//! |---|---|
//! | null, false, true | its kind |
//! | number | its kind, `Numeric::to_bytes` |
//! | string | its kind, UTF-8 |
//! | array | its kind, the items, a table |
//! | object | its kind, each key (UTF-8) with its value behind it, a table |
//!
//! The table says where each item, key and value ends (4 bytes each, from the first one's start), how many they are (4 bytes) and
//! how many levels the container has (2 bytes). Numbers are little-endian. Each key is there once; they are ordered by length,
//! then by bytes.

use std::cmp::Ordering;

use bytes::Bytes;

use super::{Container, Sink};
use crate::{error::Result, stack, types::Numeric};

pub(super) const NULL: u8 = 0;
pub(super) const FALSE: u8 = 1;
pub(super) const TRUE: u8 = 2;
pub(super) const NUMBER: u8 = 3;
pub(super) const STRING: u8 = 4;
pub(super) const ARRAY: u8 = 5;
pub(super) const OBJECT: u8 = 6;

/// A value of type `jsonb`.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
#[serde(transparent)]
pub struct Jsonb(Bytes);

/// A `jsonb`, or a value within one.
#[derive(Clone, Copy, Debug)]
pub struct Node<'a>(&'a [u8]);

/// What a node is.
#[derive(Clone, Copy, Debug)]
pub enum Json<'a> {
    Null,
    Bool(bool),
    Number(Number<'a>),
    String(&'a str),
    Array(Items<'a>),
    Object(Members<'a>),
}

#[derive(Clone, Copy, Debug)]
pub struct Number<'a>(&'a [u8]);

#[derive(Clone, Copy, Debug)]
pub struct Items<'a>(Parts<'a>);

#[derive(Clone, Copy, Debug)]
pub struct Members<'a>(Parts<'a>);

impl Jsonb {
    pub(super) fn new(bytes: Vec<u8>) -> Jsonb {
        Jsonb(bytes.into())
    }

    /// As it was stored. `None` when these bytes are no `jsonb`.
    pub fn from_bytes(bytes: &[u8]) -> Option<Jsonb> {
        let sound = match bytes {
            [NULL | FALSE | TRUE] => true,
            [NUMBER, digits @ ..] => Numeric::from_bytes(digits).is_some(),
            [STRING, text @ ..] => std::str::from_utf8(text).is_ok(),
            [ARRAY | OBJECT, rest @ ..] => Parts::new(rest).is_some(),
            _ => false,
        };
        sound.then(|| Jsonb(Bytes::copy_from_slice(bytes)))
    }

    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    pub fn root(&self) -> Node<'_> {
        Node(&self.0)
    }

    /// A value within it, which shares its memory.
    pub(crate) fn part(&self, node: Node<'_>) -> Jsonb {
        Jsonb(self.0.slice_ref(node.0))
    }
}

impl<'a> Node<'a> {
    pub fn as_bytes(self) -> &'a [u8] {
        self.0
    }

    pub fn to_jsonb(self) -> Jsonb {
        Jsonb(Bytes::copy_from_slice(self.0))
    }

    /// What is malformed within a document counts as null.
    pub fn view(self) -> Json<'a> {
        match self.0 {
            [FALSE] => Json::Bool(false),
            [TRUE] => Json::Bool(true),
            [NUMBER, digits @ ..] => Json::Number(Number(digits)),
            [STRING, text @ ..] => Json::String(std::str::from_utf8(text).unwrap_or_default()),
            [ARRAY, rest @ ..] => Parts::new(rest).map_or(Json::Null, |parts| Json::Array(Items(parts))),
            [OBJECT, rest @ ..] => Parts::new(rest).map_or(Json::Null, |parts| Json::Object(Members(parts))),
            _ => Json::Null,
        }
    }

    /// Levels of arrays and objects.
    pub(super) fn height(self) -> usize {
        match self.0 {
            [ARRAY | OBJECT, .., low, high] => usize::from(u16::from_le_bytes([*low, *high])),
            _ => 0,
        }
    }

    /// Tells the value piece by piece.
    pub(crate) fn tell(self, sink: &mut dyn Sink) -> Result<()> {
        match self.view() {
            Json::Null => sink.null(),
            Json::Bool(value) => sink.bool(value),
            Json::Number(number) => sink.number(&number.value()),
            Json::String(text) => sink.string(text),
            Json::Array(items) => stack::level(|| {
                sink.begin(Container::Array)?;
                items.iter().try_for_each(|item| item.tell(sink))?;
                sink.end()
            }),
            Json::Object(members) => stack::level(|| {
                sink.begin(Container::Object)?;
                for (key, value) in members.iter() {
                    sink.key(key)?;
                    value.tell(sink)?;
                }
                sink.end()
            }),
        }
    }
}

impl Number<'_> {
    pub fn value(self) -> Numeric {
        Numeric::from_bytes(self.0).unwrap_or(Numeric::NaN)
    }
}

impl<'a> Items<'a> {
    pub fn len(self) -> usize {
        self.0.len()
    }

    pub fn is_empty(self) -> bool {
        self.len() == 0
    }

    pub fn get(self, index: usize) -> Option<Node<'a>> {
        (index < self.len()).then(|| Node(self.0.get(index)))
    }

    pub fn iter(self) -> impl ExactSizeIterator<Item = Node<'a>> {
        (0..self.len()).map(move |index| Node(self.0.get(index)))
    }
}

impl<'a> Members<'a> {
    pub fn len(self) -> usize {
        self.0.len() / 2
    }

    pub fn is_empty(self) -> bool {
        self.len() == 0
    }

    pub fn get(self, key: &str) -> Option<Node<'a>> {
        let (mut low, mut high) = (0, self.len());
        while low < high {
            let middle = low.midpoint(high);
            match key_order(self.0.get(2 * middle), key.as_bytes()) {
                Ordering::Equal => return Some(Node(self.0.get(2 * middle + 1))),
                Ordering::Less => low = middle + 1,
                Ordering::Greater => high = middle,
            }
        }
        None
    }

    pub fn value(self, index: usize) -> Option<Node<'a>> {
        (index < self.len()).then(|| Node(self.0.get(2 * index + 1)))
    }

    pub fn iter(self) -> impl ExactSizeIterator<Item = (&'a str, Node<'a>)> {
        (0..self.len()).map(move |index| {
            let key = std::str::from_utf8(self.0.get(2 * index)).unwrap_or_default();
            (key, Node(self.0.get(2 * index + 1)))
        })
    }
}

/// The order of an object's keys.
pub(super) fn key_order(a: &[u8], b: &[u8]) -> Ordering {
    a.len().cmp(&b.len()).then_with(|| a.cmp(b))
}

/// What stands in a container, and where each part of it ends.
#[derive(Clone, Copy, Debug)]
struct Parts<'a> {
    content: &'a [u8],
    ends: &'a [u8],
}

impl<'a> Parts<'a> {
    fn new(bytes: &'a [u8]) -> Option<Parts<'a>> {
        let (rest, [a, b, c, d, _, _]) = bytes.split_last_chunk()?;
        let count = u32::from_le_bytes([*a, *b, *c, *d]) as usize;
        let (content, ends) = rest.split_at(rest.len().checked_sub(count.checked_mul(4)?)?);
        Some(Parts { content, ends })
    }

    fn len(self) -> usize {
        self.ends.len() / 4
    }

    fn end(self, index: usize) -> usize {
        let end = self.ends.get(4 * index..).and_then(<[u8]>::first_chunk);
        end.map_or(0, |end| u32::from_le_bytes(*end) as usize)
    }

    fn get(self, index: usize) -> &'a [u8] {
        let start = if index == 0 { 0 } else { self.end(index - 1) };
        self.content.get(start..self.end(index)).unwrap_or_default()
    }
}
