//! A value of type `json` or `jsonb`, or one within it, for functions that there are for both.

use std::borrow::Cow;

use super::{Json, Node, Nothing, Writer, parse};
use crate::{
    error::Result,
    types::{
        Value,
        convert::{FromValue, IntoValue},
    },
};

#[derive(Clone, Copy, Debug)]
pub(crate) enum Document<'a> {
    /// Valid JSON without blanks around it.
    Text(&'a str),
    Binary(Node<'a>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Null,
    Bool,
    Number,
    String,
    Array,
    Object,
}

impl Kind {
    /// As `json_typeof` names it.
    pub fn name(self) -> &'static str {
        match self {
            Kind::Null => "null",
            Kind::Bool => "boolean",
            Kind::Number => "number",
            Kind::String => "string",
            Kind::Array => "array",
            Kind::Object => "object",
        }
    }
}

impl<'a> Document<'a> {
    /// The argument of a function, which is not NULL.
    pub fn of(value: &'a Value) -> Document<'a> {
        match value {
            Value::Jsonb(jsonb) => Document::Binary(jsonb.root()),
            Value::Text(text) => Document::Text(text.trim_matches(is_blank)),
            _ => Document::Text("null"),
        }
    }

    pub fn kind(self) -> Kind {
        match self {
            Document::Text(text) => match text.as_bytes().first() {
                Some(b'{') => Kind::Object,
                Some(b'[') => Kind::Array,
                Some(b'"') => Kind::String,
                Some(b't' | b'f') => Kind::Bool,
                Some(b'-' | b'0'..=b'9') => Kind::Number,
                _ => Kind::Null,
            },
            Document::Binary(node) => match node.view() {
                Json::Null => Kind::Null,
                Json::Bool(_) => Kind::Bool,
                Json::Number(_) => Kind::Number,
                Json::String(_) => Kind::String,
                Json::Array(_) => Kind::Array,
                Json::Object(_) => Kind::Object,
            },
        }
    }

    /// The member of an object under a key, the last one where a `json` has several.
    pub fn get(self, key: &str) -> Result<Option<Document<'a>>> {
        match self {
            Document::Binary(node) => Ok(match node.view() {
                Json::Object(members) => members.get(key).map(Document::Binary),
                _ => None,
            }),
            Document::Text(_) => {
                let mut found = None;
                for member in self.members() {
                    let (name, value) = member?;
                    if name == key {
                        found = Some(value);
                    }
                }
                Ok(found)
            }
        }
    }

    /// An item of an array, counted from 0, or from its end below that.
    pub fn at(self, index: i32) -> Option<Document<'a>> {
        let index = match usize::try_from(index) {
            Ok(index) => index,
            Err(_) => self.items().count().checked_sub(index.unsigned_abs() as usize)?,
        };
        match self {
            Document::Binary(node) => match node.view() {
                Json::Array(items) => items.get(index).map(Document::Binary),
                _ => None,
            },
            Document::Text(_) => self.items().nth(index),
        }
    }

    /// The items of an array; nothing else has any.
    pub fn items(self) -> Box<dyn Iterator<Item = Document<'a>> + 'a> {
        match self {
            Document::Binary(node) => match node.view() {
                Json::Array(items) => Box::new(items.iter().map(Document::Binary)),
                _ => Box::new(std::iter::empty()),
            },
            Document::Text(text) => {
                let mut rest = text.strip_prefix('[').unwrap_or_default();
                Box::new(std::iter::from_fn(move || take_value(&mut rest).map(Document::Text)))
            }
        }
    }

    /// The members of an object; nothing else has any.
    pub fn members(self) -> Box<dyn Iterator<Item = Result<(Cow<'a, str>, Document<'a>)>> + 'a> {
        match self {
            Document::Binary(node) => match node.view() {
                Json::Object(members) => {
                    Box::new(members.iter().map(|(key, value)| Ok((Cow::Borrowed(key), Document::Binary(value)))))
                }
                _ => Box::new(std::iter::empty()),
            },
            Document::Text(text) => {
                let mut rest = text.strip_prefix('{').unwrap_or_default();
                Box::new(std::iter::from_fn(move || {
                    let (key, value) = (take_value(&mut rest)?, take_value(&mut rest)?);
                    Some(decoded(key).map(|key| (key, Document::Text(value))))
                }))
            }
        }
    }

    /// The value as one of its type.
    pub fn to_value(self) -> Value {
        match self {
            Document::Text(text) => Value::text(text),
            Document::Binary(node) => Value::Jsonb(node.to_jsonb()),
        }
    }

    /// As text, a string without its quotes; `None` for null.
    pub fn to_text(self) -> Result<Option<Cow<'a, str>>> {
        Ok(match (self.kind(), self) {
            (Kind::Null, _) => None,
            (Kind::String, Document::Text(text)) => Some(decoded(text)?),
            (_, Document::Text(text)) => Some(Cow::Borrowed(text)),
            (_, Document::Binary(node)) => Some(match node.view() {
                Json::String(text) => Cow::Borrowed(text),
                _ => {
                    let mut text = String::new();
                    node.write(&mut text);
                    Cow::Owned(text)
                }
            }),
        })
    }
}

impl<'a> FromValue<'a> for Document<'a> {
    /// 22P02 or 22P05 where an escape in a `json` stands for nothing that a text can hold: all are looked at, as PostgreSQL does.
    fn from_value(value: &'a Value) -> Result<Document<'a>> {
        if let Value::Text(text) = value
            && text.contains("\\u")
        {
            parse(text, true, &mut Nothing)?;
        }
        Ok(Document::of(value))
    }
}

impl IntoValue for Document<'_> {
    fn into_value(self) -> Value {
        self.to_value()
    }
}

fn is_blank(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\n' | '\r')
}

/// What a string in quotes stands for.
fn decoded(quoted: &str) -> Result<Cow<'_, str>> {
    if !quoted.contains('\\') {
        return Ok(Cow::Borrowed(quoted.trim_matches('"')));
    }
    let mut writer = Writer::default();
    parse(quoted, true, &mut writer)?;
    let decoded = writer.finish()?;
    let text = match decoded.root().view() {
        Json::String(text) => text.to_owned(),
        _ => String::new(),
    };
    Ok(Cow::Owned(text))
}

/// Takes the next key or value within a container, and the comma or colon behind it.
fn take_value<'a>(rest: &mut &'a str) -> Option<&'a str> {
    let text = rest.trim_start_matches(is_blank);
    let length = value_length(text.as_bytes());
    let (value, behind) = text.split_at_checked(length).filter(|_| length > 0)?;
    let behind = behind.trim_start_matches(is_blank);
    *rest = behind.strip_prefix([',', ':']).unwrap_or(behind);
    Some(value)
}

/// How long the value is that valid JSON begins with; 0 at the end of a container.
fn value_length(text: &[u8]) -> usize {
    let (mut depth, mut at) = (0usize, 0);
    while let Some(byte) = text.get(at) {
        match byte {
            b'"' => at += string_length(&text[at..]),
            b'[' | b'{' => {
                depth += 1;
                at += 1;
            }
            b']' | b'}' if depth == 0 => return at,
            b']' | b'}' => {
                depth -= 1;
                at += 1;
            }
            b',' | b':' | b' ' | b'\t' | b'\n' | b'\r' if depth == 0 => return at,
            _ => {
                at += 1;
                continue;
            }
        }
        if depth == 0 {
            return at;
        }
    }
    at
}

/// How long the string in quotes is that a text begins with.
fn string_length(text: &[u8]) -> usize {
    let mut at = 1;
    loop {
        match text.get(at) {
            Some(b'\\') => at += 2,
            Some(b'"') => return at + 1,
            Some(_) => at += 1,
            None => return text.len(),
        }
    }
}
