//! `char(n)`: text that keeps the blanks at its end, and compares as if it had none.

use std::sync::Arc;

use bytes::BytesMut;
use serde::{Deserialize, Serialize};

use super::{DataType, Describe, FormatOptions, Value, ordered};
use crate::{
    error::Result,
    types::{convert::FromValue, name::character_length, text::check_utf8, typmod::limit},
};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Padded(pub Arc<str>);

ordered!(Padded);

impl Padded {
    /// Returns the text without its trailing spaces.
    pub(crate) fn order(&self) -> &str {
        // By bytes: `trim_end_matches` decodes characters, for each comparison of a sort.
        &self.0[..self.0.bytes().rposition(|byte| byte != b' ').map_or(0, |last| last + 1)]
    }
}

impl Describe for Padded {
    fn ty(&self) -> DataType {
        DataType::BPCHAR
    }

    fn parse(text: &str, _: DataType, _: &FormatOptions) -> Result<Padded> {
        Ok(Padded(text.into()))
    }

    fn write(&self, _: &FormatOptions, out: &mut String) {
        out.push_str(&self.0);
    }

    fn send(&self, out: &mut BytesMut) {
        out.extend_from_slice(self.0.as_bytes());
    }

    fn receive(input: &mut &[u8], _: DataType) -> Result<Padded> {
        Ok(Padded(check_utf8(std::mem::take(input))?.into()))
    }

    fn key_types(_: DataType) -> Vec<DataType> {
        vec![DataType::TEXT]
    }

    fn key(&self) -> Vec<Value> {
        vec![Value::text(self.order())]
    }

    fn from_key(_: DataType, parts: Vec<Value>) -> Option<Padded> {
        <&str>::from_value(parts.first()?).ok().map(|text| Padded(text.into()))
    }

    fn with_typmod(self, typmod: i32, explicit: bool) -> Result<Padded> {
        let Some(length) = character_length(typmod) else { return Ok(self) };
        Ok(match length.checked_sub(self.0.chars().count()) {
            Some(0) => self,
            Some(blanks) => Padded([&self.0, &*" ".repeat(blanks)].concat().into()),
            None => Padded(limit(&self.0, length, DataType::BPCHAR, explicit)?.into()),
        })
    }

    fn size_bytes(&self) -> usize {
        self.0.len() + 16
    }
}
