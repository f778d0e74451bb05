//! `citext`: text that keeps its letters as they were given, and compares as if all were small.

use std::{hash::Hash, sync::Arc};

use bytes::BytesMut;
use serde::{Deserialize, Serialize};

use super::{Conversion, DataType, Describe, FormatOptions, Value, ordered};
use crate::{
    error::Result,
    names::lower,
    types::{
        convert::{CastContext, FromValue, IntoValue},
        decode_binary,
    },
};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CiText(pub Arc<str>);

ordered!(CiText);

impl CiText {
    /// The text in small letters, one for each of its own.
    pub fn folded(&self) -> String {
        lower(&self.0)
    }

    fn order(&self) -> impl Ord + Hash {
        self.folded()
    }

    fn of(text: &Value) -> Result<CiText> {
        Ok(CiText(<&str>::from_value(text)?.into()))
    }
}

impl Describe for CiText {
    fn ty(&self) -> DataType {
        DataType::CITEXT
    }

    fn parse(text: &str, _: DataType, _: &FormatOptions) -> Result<CiText> {
        Ok(CiText(text.into()))
    }

    fn write(&self, _: &FormatOptions, out: &mut String) {
        out.push_str(&self.0);
    }

    fn send(&self, out: &mut BytesMut) {
        out.extend_from_slice(self.0.as_bytes());
    }

    fn receive(input: &mut &[u8], _: DataType) -> Result<CiText> {
        CiText::of(&decode_binary(std::mem::take(input), DataType::TEXT, -1)?)
    }

    fn key_types(_: DataType) -> Vec<DataType> {
        vec![DataType::TEXT]
    }

    fn key(&self) -> Vec<Value> {
        vec![Value::text(self.folded())]
    }

    fn from_key(_: DataType, parts: Vec<Value>) -> Option<CiText> {
        CiText::of(parts.first()?).ok()
    }

    fn size_bytes(&self) -> usize {
        self.0.len()
    }
}

pub(super) const CONVERSIONS: &[Conversion] =
    &[to(DataType::TEXT), to(DataType::VARCHAR), from(DataType::TEXT), from(DataType::VARCHAR)];

const fn to(to: DataType) -> Conversion {
    Conversion {
        from: DataType::CITEXT,
        to,
        context: CastContext::Implicit,
        convert: |value, _, _| Ok(Value::Text(<&CiText>::from_value(value)?.0.clone())),
    }
}

const fn from(from: DataType) -> Conversion {
    Conversion {
        from,
        to: DataType::CITEXT,
        context: CastContext::Assignment,
        convert: |value, _, _| Ok(CiText::of(value)?.into_value()),
    }
}
