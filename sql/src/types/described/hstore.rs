//! `hstore`: texts, or NULLs, by key.

use std::{iter::Peekable, str::Chars, sync::Arc};

use bytes::{Buf, BufMut, BytesMut};
use serde::{Deserialize, Serialize};

use super::{Conversion, DataType, Describe, FormatOptions, Value};
use crate::{
    error::{Result, SqlError, SqlState},
    types::{
        binary::{malformed, take},
        convert::{CastContext, FromValue, IntoValue},
        decode_binary,
        json::parse_jsonb,
    },
};

type Pair = (String, Option<String>);

/// Pairs in PostgreSQL's order: shorter keys first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Hstore(Arc<[Pair]>);

/// Of pairs with the same key the first one counts.
impl<K: Into<String>, V: Into<String>> FromIterator<(K, Option<V>)> for Hstore {
    fn from_iter<I: IntoIterator<Item = (K, Option<V>)>>(pairs: I) -> Hstore {
        let mut pairs: Vec<Pair> = pairs.into_iter().map(|(key, value)| (key.into(), value.map(Into::into))).collect();
        pairs.sort_by(|(a, _), (b, _)| (a.len(), a).cmp(&(b.len(), b)));
        pairs.dedup_by(|(a, _), (b, _)| a == b);
        Hstore(pairs.into())
    }
}

impl Hstore {
    pub fn pairs(&self) -> impl Iterator<Item = (&str, Option<&str>)> {
        self.0.iter().map(|(key, value)| (key.as_str(), value.as_deref()))
    }

    /// Returns `None` for a missing key, `Some(None)` for a NULL value.
    pub fn get(&self, key: &str) -> Option<Option<&str>> {
        let found = self.0.binary_search_by(|(other, _)| (other.len(), other.as_str()).cmp(&(key.len(), key)));
        found.ok().map(|at| self.0[at].1.as_deref())
    }

    /// The text of a JSON object with the same pairs.
    pub fn to_json(&self) -> String {
        let member = |(key, value)| format!("{}: {}", serde_json::json!(key), serde_json::json!(value));
        format!("{{{}}}", self.pairs().map(member).collect::<Vec<_>>().join(", "))
    }
}

/// Reads `key => value, …`.
struct Reader<'t>(Peekable<Chars<'t>>);

impl Reader<'_> {
    fn pairs(&mut self) -> Option<Hstore> {
        let mut pairs = Vec::new();
        while self.peek().is_some() {
            let key = self.word('=')?;
            self.peek();
            self.0.next_if_eq(&'=').and_then(|_| self.0.next_if_eq(&'>'))?;
            let is_quoted = self.peek() == Some('"');
            let value = self.word(',')?;
            pairs.push((key, Some(value).filter(|value| is_quoted || !value.eq_ignore_ascii_case("null"))));
            if self.peek().is_some() {
                self.0.next_if_eq(&',')?;
            }
        }
        Some(pairs.into_iter().collect())
    }

    /// Skips white space and looks at the next character.
    fn peek(&mut self) -> Option<char> {
        while self.0.next_if(char::is_ascii_whitespace).is_some() {}
        self.0.peek().copied()
    }

    /// A word in quotes, or one that white space or `end` ends.
    fn word(&mut self, end: char) -> Option<String> {
        let is_quoted = self.0.next_if_eq(&'"').is_some();
        let goes_on = |next: &char| if is_quoted { *next != '"' } else { *next != end && !next.is_ascii_whitespace() };
        let mut word = String::new();
        while let Some(next) = self.0.next_if(goes_on) {
            word.push(if next == '\\' { self.0.next()? } else { next });
        }
        (if is_quoted { self.0.next().is_some() } else { !word.is_empty() }).then_some(word)
    }
}

impl Describe for Hstore {
    fn ty(&self) -> DataType {
        DataType::HSTORE
    }

    fn parse(text: &str, _: DataType, _: &FormatOptions) -> Result<Hstore> {
        let pairs = Reader(text.chars().peekable()).pairs();
        pairs.ok_or_else(|| SqlError::new(SqlState::SYNTAX_ERROR, format!("syntax error in hstore: \"{text}\"")))
    }

    fn write(&self, _: &FormatOptions, out: &mut String) {
        let quoted = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
        let pairs =
            self.pairs().map(|(key, value)| format!("{}=>{}", quoted(key), value.map_or("NULL".into(), quoted)));
        out.push_str(&pairs.collect::<Vec<_>>().join(", "));
    }

    fn send(&self, out: &mut BytesMut) {
        out.put_u32(self.0.len() as u32);
        for text in self.pairs().flat_map(|(key, value)| [Some(key), value]) {
            out.put_i32(text.map_or(-1, |text| text.len() as i32));
            out.put_slice(text.unwrap_or_default().as_bytes());
        }
    }

    fn receive(input: &mut &[u8], _: DataType) -> Result<Hstore> {
        let count = take(input, 4)?.get_u32();
        let mut text = || -> Result<Option<String>> {
            let Ok(length) = usize::try_from(take(input, 4)?.get_i32()) else { return Ok(None) };
            Ok(Some(<&str>::from_value(&decode_binary(take(input, length)?, DataType::TEXT, -1)?)?.to_owned()))
        };
        (0..count).map(|_| Ok((text()?.ok_or_else(malformed)?, text()?))).collect()
    }

    fn key_types(_: DataType) -> Vec<DataType> {
        vec![DataType::BYTEA]
    }

    /// Each text ends in a zero byte, which none contains; a value begins with `=` unless it is NULL.
    fn key(&self) -> Vec<Value> {
        let parts =
            self.pairs().flat_map(|(key, value)| [key, "\0", value.map_or("", |_| "="), value.unwrap_or(""), "\0"]);
        vec![parts.collect::<String>().into_bytes().into_value()]
    }

    fn from_key(_: DataType, parts: Vec<Value>) -> Option<Hstore> {
        let texts: Vec<&str> = str::from_utf8(FromValue::from_value(parts.first()?).ok()?).ok()?.split('\0').collect();
        Some(texts.chunks_exact(2).map(|pair| (pair[0], pair[1].strip_prefix('='))).collect())
    }

    fn size_bytes(&self) -> usize {
        self.pairs().map(|(key, value)| size_of::<Pair>() + key.len() + value.map_or(0, str::len)).sum()
    }
}

pub(super) const CONVERSIONS: &[Conversion] = &[
    Conversion {
        from: DataType::HSTORE,
        to: DataType::JSON,
        context: CastContext::Explicit,
        convert: |value, _, _| Ok(Value::text(<&Hstore>::from_value(value)?.to_json())),
    },
    Conversion {
        from: DataType::HSTORE,
        to: DataType::JSONB,
        context: CastContext::Explicit,
        convert: |value, _, _| Ok(parse_jsonb(&<&Hstore>::from_value(value)?.to_json())?.into_value()),
    },
];
