//! JSON. A value of type `json` is its text, found to be valid when it came in; one of type `jsonb` is a [`Jsonb`].
//!
//! A document goes from what has it to what takes it piece by piece, so that nobody needs a tree of it:
//!
//! | from | | to (a [`Sink`]) | |
//! |---|---|---|---|
//! | text | [`parse`] | `jsonb` | [`Writer`] |
//! | `jsonb` | [`Node::tell`] | text | [`TextWriter`] |
//! | SQL values | [`tell_value`] | nothing, to find errors | [`Nothing`] |
//!
//! Functions that do the same for both types see a [`Document`].

mod compare;
mod document;
mod node;
mod parse;
pub mod path;
mod print;
mod value;
mod writer;

pub(crate) use document::{Document, Kind};
pub use node::{Json, Jsonb, Node};
pub(crate) use parse::parse;
pub(crate) use print::{TextWriter, write_pretty, write_string};
pub(crate) use value::{formats, tell_value};
pub(crate) use writer::Writer;

use super::{Numeric, Value};
use crate::error::Result;

/// Levels that arrays and objects may have within each other.
pub(crate) const DEPTH_MAX: usize = 5000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) enum Container {
    Array,
    Object,
}

/// What takes a document piece by piece. Each fails where the whole becomes too large or too deep.
pub(crate) trait Sink {
    fn null(&mut self) -> Result<()>;
    fn bool(&mut self, value: bool) -> Result<()>;
    fn number(&mut self, number: &Numeric) -> Result<()>;
    /// A number as JSON writes it.
    fn digits(&mut self, digits: &str) -> Result<()>;
    fn string(&mut self, text: &str) -> Result<()>;
    fn begin(&mut self, container: Container) -> Result<()>;
    /// Before each value of an object.
    fn key(&mut self, key: &str) -> Result<()>;
    /// Of the container begun last.
    fn end(&mut self) -> Result<()>;
    /// A whole value of type `json`.
    fn json(&mut self, text: &str) -> Result<()>;
    /// A whole value of type `jsonb`.
    fn jsonb(&mut self, node: Node<'_>) -> Result<()>;
}

/// Takes a document to see whether it is one.
pub(crate) struct Nothing;

impl Sink for Nothing {
    fn null(&mut self) -> Result<()> {
        Ok(())
    }

    fn bool(&mut self, _: bool) -> Result<()> {
        Ok(())
    }

    fn number(&mut self, _: &Numeric) -> Result<()> {
        Ok(())
    }

    fn digits(&mut self, _: &str) -> Result<()> {
        Ok(())
    }

    fn string(&mut self, _: &str) -> Result<()> {
        Ok(())
    }

    fn begin(&mut self, _: Container) -> Result<()> {
        Ok(())
    }

    fn key(&mut self, _: &str) -> Result<()> {
        Ok(())
    }

    fn end(&mut self) -> Result<()> {
        Ok(())
    }

    fn json(&mut self, _: &str) -> Result<()> {
        Ok(())
    }

    fn jsonb(&mut self, _: Node<'_>) -> Result<()> {
        Ok(())
    }
}

/// Input of type `json`: the text stays as it is. Its escapes are looked at only when somebody wants to know what they mean.
pub fn parse_json(text: &str) -> Result<Value> {
    parse(text, false, &mut Nothing)?;
    Ok(Value::text(text))
}

/// Input of type `jsonb`.
pub fn parse_jsonb(text: &str) -> Result<Jsonb> {
    let mut writer = Writer::default();
    parse(text, true, &mut writer)?;
    writer.finish()
}

#[cfg(test)]
#[path = "tests.rs"]
pub(crate) mod tests;
