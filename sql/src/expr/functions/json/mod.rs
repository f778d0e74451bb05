//! Functions and operators of `json` and `jsonb`. What both types have is defined once, over `types::json::Document`.

mod access;
mod aggregate;
mod build;
mod change;
mod expand;
mod item;
mod moment;
mod path;
mod query;
mod record;

pub(crate) use aggregate::JsonState;
pub(crate) use record::nulls;

use super::leak;
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::Registry,
    types::{
        Array, Value,
        convert::FromValue,
        json::{Document, Kind},
    },
};

/// Both types, to define a function for each.
const TYPES: [&str; 2] = ["json", "jsonb"];

pub(super) fn register(registry: &mut Registry) {
    access::register(registry);
    aggregate::register(registry);
    expand::register(registry);
    build::register(registry);
    change::register(registry);
    record::register(registry);
    path::register(registry);
}

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

/// A signature for one of the types: `$` stands for its name.
fn signature(ty: &str, pattern: &str) -> &'static str {
    leak(pattern.replace('$', ty))
}

/// 2202E: a list of keys or a path must have one dimension.
fn one_dimension(array: &Array) -> Result<&[Value]> {
    match array.is_nested() {
        true => Err(SqlError::new(SqlState("2202E"), "wrong number of array subscripts")),
        false => Ok(&array.values),
    }
}

/// An index as the text of a path has it.
fn subscript(text: &str) -> Option<i32> {
    text.trim_start_matches(|c: char| c.is_ascii_whitespace() || c == '\x0b').parse().ok()
}

/// A first argument that must be an array.
fn array_of<'a>(value: &'a Value, otherwise: impl FnOnce(&str) -> String) -> Result<Document<'a>> {
    let document = Document::from_value(value)?;
    match document.kind() {
        Kind::Array => Ok(document),
        Kind::Object => Err(invalid(otherwise("object"))),
        _ => Err(invalid(otherwise("scalar"))),
    }
}
