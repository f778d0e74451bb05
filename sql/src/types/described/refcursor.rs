//! `refcursor`: the name of a cursor. Drivers know by this type that there are rows to be fetched.

use std::sync::Arc;

use bytes::BytesMut;
use serde::{Deserialize, Serialize};

use super::{DataType, Describe, FormatOptions, Value};
use crate::{
    error::Result,
    types::{convert::FromValue, decode_binary},
};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RefCursor(Arc<str>);

impl RefCursor {
    fn of(text: &Value) -> Result<RefCursor> {
        Ok(RefCursor(<&str>::from_value(text)?.into()))
    }
}

impl Describe for RefCursor {
    fn ty(&self) -> DataType {
        DataType::REFCURSOR
    }

    fn parse(text: &str, _: DataType, _: &FormatOptions) -> Result<RefCursor> {
        Ok(RefCursor(text.into()))
    }

    fn write(&self, _: &FormatOptions, out: &mut String) {
        out.push_str(&self.0);
    }

    fn send(&self, out: &mut BytesMut) {
        out.extend_from_slice(self.0.as_bytes());
    }

    fn receive(input: &mut &[u8], _: DataType) -> Result<RefCursor> {
        RefCursor::of(&decode_binary(std::mem::take(input), DataType::TEXT, -1)?)
    }

    fn key_types(_: DataType) -> Vec<DataType> {
        vec![DataType::TEXT]
    }

    fn key(&self) -> Vec<Value> {
        vec![Value::Text(Arc::clone(&self.0))]
    }

    fn from_key(_: DataType, parts: Vec<Value>) -> Option<RefCursor> {
        RefCursor::of(parts.first()?).ok()
    }

    fn size_bytes(&self) -> usize {
        self.0.len()
    }
}
