//! `json_agg`, `json_object_agg` and those of `jsonb`. An aggregate sees values only: a key comes as the text that it will be
//! (`json_key`), and the type of the values is known from the beginning.

use serde::{Deserialize, Serialize};

use super::{
    build::{key_text, push_value},
    invalid,
};
use crate::{
    error::Result,
    expr::function::{Body, Registry},
    types::{
        DataType, FormatOptions, Value,
        json::{Container, Sink, Writer, tell_value, write_string},
        limit::check_bytes,
    },
};

/// What was gathered so far; nothing before the first row.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum JsonState {
    Text { out: String, is_object: bool },
    Binary { writer: Writer, is_object: bool },
}

pub(super) fn register(registry: &mut Registry) {
    // Dates look different as keys than as texts.
    let body = Body::One(|call, value| key_text(value, call.arg_type(0), call.context.format()).map(Value::text));
    registry.add("json_key(any) text", body).stable();
}

impl JsonState {
    pub fn new(is_binary: bool, is_object: bool) -> JsonState {
        match is_binary {
            true => JsonState::Binary { writer: Writer::default(), is_object },
            false => JsonState::Text { out: String::new(), is_object },
        }
    }

    pub fn size_bytes(&self) -> usize {
        match self {
            JsonState::Text { out, .. } => out.capacity(),
            JsonState::Binary { writer, .. } => writer.size_bytes(),
        }
    }

    /// Takes in an item, or a key and its value.
    pub fn update(&mut self, args: &[Value], ty: DataType, options: &FormatOptions) -> Result<()> {
        let value = args.last().unwrap_or(&Value::Null);
        let key = match args {
            [Value::Text(key), _] => Some(key),
            [_, _] => return Err(invalid("field name must not be null")),
            _ => None,
        };
        match self {
            JsonState::Binary { writer, is_object } => {
                if writer.size_bytes() == 0 {
                    writer.begin(if *is_object { Container::Object } else { Container::Array })?;
                }
                if let Some(key) = key {
                    writer.key(key)?;
                }
                tell_value(value, ty, options, writer)
            }
            JsonState::Text { out, .. } => {
                let is_first = out.is_empty();
                out.push_str(match (key.is_some(), is_first) {
                    (true, true) => "{ ",
                    (false, true) => "[",
                    (_, false) => ", ",
                });
                if let Some(key) = key {
                    write_string(key, out);
                    out.push_str(" : ");
                } else if !is_first && matches!(value, Value::Array(_) | Value::Record(_)) {
                    out.push_str("\n ");
                }
                push_value(value, ty, options, out)?;
                check_bytes(out.len())
            }
        }
    }

    pub fn finish(self) -> Result<Value> {
        match self {
            JsonState::Binary { writer, .. } if writer.size_bytes() == 0 => Ok(Value::Null),
            JsonState::Text { out, .. } if out.is_empty() => Ok(Value::Null),
            JsonState::Binary { mut writer, .. } => {
                writer.end()?;
                writer.finish().map(Value::Jsonb)
            }
            JsonState::Text { mut out, is_object } => {
                out.push_str(if is_object { " }" } else { "]" });
                Ok(Value::text(out))
            }
        }
    }
}
