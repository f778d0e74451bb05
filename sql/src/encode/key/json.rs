//! The key form of `jsonb`: byte order is PostgreSQL's order.
//!
//! | value | bytes |
//! |---|---|
//! | null, string, number, boolean | 2, 3, 4 or 5, then the key form of the SQL type |
//! | array | 6, the number of items (4 bytes), the items |
//! | object | 7, the number of members, each key as text and its value |
//! | an empty array by itself | 1 |

use base::keycode::{self, Malformed};

use super::{put_numeric, take_bytes, take_numeric};
use crate::{
    stack,
    types::json::{Container, Json, Jsonb, Node, Sink, Writer},
};

const EMPTY: u8 = 1;
const NULL: u8 = 2;
const STRING: u8 = 3;
const NUMBER: u8 = 4;
const BOOL: u8 = 5;
const ARRAY: u8 = 6;
const OBJECT: u8 = 7;

pub(super) fn put(key: &mut Vec<u8>, value: &Jsonb) {
    match value.root().view() {
        Json::Array(items) if items.is_empty() => key.push(EMPTY),
        _ => put_node(key, value.root()),
    }
}

fn put_node(key: &mut Vec<u8>, node: Node<'_>) {
    match node.view() {
        Json::Null => key.push(NULL),
        Json::String(text) => {
            key.push(STRING);
            keycode::put_bytes(key, text.as_bytes());
        }
        Json::Number(number) => {
            key.push(NUMBER);
            put_numeric(key, &number.value());
        }
        Json::Bool(value) => {
            key.push(BOOL);
            keycode::put_bool(key, value);
        }
        Json::Array(items) => stack::level(|| {
            key.push(ARRAY);
            key.extend_from_slice(&(items.len() as u32).to_be_bytes());
            items.iter().for_each(|item| put_node(key, item));
        }),
        Json::Object(members) => stack::level(|| {
            key.push(OBJECT);
            key.extend_from_slice(&(members.len() as u32).to_be_bytes());
            for (name, value) in members.iter() {
                keycode::put_bytes(key, name.as_bytes());
                put_node(key, value);
            }
        }),
    }
}

pub(super) fn take(input: &mut &[u8]) -> Result<Jsonb, Malformed> {
    let mut writer = Writer::default();
    if input.first() == Some(&EMPTY) {
        *input = &input[1..];
        writer.begin(Container::Array).and_then(|()| writer.end()).map_err(|_| Malformed)?;
    } else {
        take_node(input, &mut writer)?;
    }
    writer.finish().map_err(|_| Malformed)
}

fn take_node(input: &mut &[u8], writer: &mut Writer) -> Result<(), Malformed> {
    let told = match take_bytes(input, 1)?[0] {
        NULL => writer.null(),
        STRING => writer.string(&take_text(input)?),
        NUMBER => writer.number(&take_numeric(input)?),
        BOOL => writer.bool(keycode::take_bool(input)?),
        kind @ (ARRAY | OBJECT) => {
            let count = u32::from_be_bytes(take_bytes(input, 4)?.try_into().map_err(|_| Malformed)?);
            let container = if kind == ARRAY { Container::Array } else { Container::Object };
            writer.begin(container).map_err(|_| Malformed)?;
            stack::level(|| {
                for _ in 0..count {
                    if container == Container::Object {
                        writer.key(&take_text(input)?).map_err(|_| Malformed)?;
                    }
                    take_node(input, writer)?;
                }
                Ok(())
            })?;
            writer.end()
        }
        _ => return Err(Malformed),
    };
    told.map_err(|_| Malformed)
}

fn take_text(input: &mut &[u8]) -> Result<String, Malformed> {
    String::from_utf8(keycode::take_bytes(input)?).map_err(|_| Malformed)
}
