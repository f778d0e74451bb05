//! Rows as values, and how they look as text: `(1,"a b",)`.

use std::sync::{Arc, LazyLock};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{DataType, FormatOptions, Value, binary::type_of, decode_text, text::write_text, user::Attribute};
use crate::error::{Result, SqlError, SqlState};

/// A row as a value.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Record {
    /// May be fewer than its type has fields: those that the type has got since are NULL.
    pub values: Vec<Value>,
    /// Its fields where no named type has them, as for `ROW(…)`; of a composite type: nothing, the catalog knows them.
    #[serde(with = "shared")]
    pub row_type: Arc<RowType>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowType(pub Vec<Attribute>);

impl RowType {
    /// Of `ROW(…)`: the fields are `f1`, `f2` and so on.
    pub fn unnamed(types: impl IntoIterator<Item = DataType>) -> RowType {
        let field = |(index, ty)| Attribute { name: format!("f{}", index + 1), ty, typmod: -1 };
        RowType(types.into_iter().enumerate().map(field).collect())
    }

    pub fn types(&self) -> Vec<DataType> {
        self.0.iter().map(|field| field.ty).collect()
    }

    /// A record of NULLs.
    pub fn nulls(self: &Arc<RowType>) -> Record {
        Record { values: vec![Value::Null; self.0.len()], row_type: Arc::clone(self) }
    }
}

impl Record {
    /// A record of a type that is known wherever the record is.
    pub fn of_type(values: Vec<Value>) -> Record {
        static TOLD_ELSEWHERE: LazyLock<Arc<RowType>> = LazyLock::new(Arc::default);
        Record { values, row_type: Arc::clone(&TOLD_ELSEWHERE) }
    }

    /// The value at a position.
    pub fn get(&self, position: usize) -> &Value {
        self.values.get(position).unwrap_or(&Value::Null)
    }

    /// The values without the NULLs at their end, which a record of the same type may lack.
    pub fn significant(&self) -> &[Value] {
        &self.values[..self.values.iter().rposition(|value| !value.is_null()).map_or(0, |last| last + 1)]
    }

    /// The fields of this record, which is of type `ty`.
    pub fn fields(&self, ty: DataType, options: &FormatOptions) -> Arc<RowType> {
        match options.attributes(ty) {
            Some(attributes) => Arc::new(RowType(attributes)),
            None if self.row_type.0.len() == self.values.len() => Arc::clone(&self.row_type),
            None => Arc::new(RowType::unnamed(self.values.iter().map(type_of))),
        }
    }
}

/// Appends a record.
pub(super) fn write(record: &Record, ty: DataType, options: &FormatOptions, out: &mut String) {
    out.push('(');
    for (position, field) in record.fields(ty, options).0.iter().enumerate() {
        if position > 0 {
            out.push(',');
        }
        let value = record.get(position);
        if value.is_null() {
            continue;
        }
        let mut text = String::new();
        write_text(value, field.ty, options, &mut text);
        let special = |c: char| matches!(c, '(' | ')' | ',' | '"' | '\\') || c.is_ascii_whitespace();
        if text.is_empty() || text.contains(special) {
            out.push('"');
            for c in text.chars() {
                if c == '"' || c == '\\' {
                    out.push(c);
                }
                out.push(c);
            }
            out.push('"');
        } else {
            out.push_str(&text);
        }
    }
    out.push(')');
}

/// Reads a record of a composite type.
pub(super) fn parse(text: &str, ty: DataType, options: &FormatOptions) -> Result<Value> {
    let malformed = |detail: &str| {
        SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("malformed record literal: \"{text}\""))
            .detail(detail)
    };
    let attributes = options.attributes(ty).ok_or_else(|| SqlError::internal(format!("{ty} without a catalog")))?;
    let rest = text.trim_start().strip_prefix('(').ok_or_else(|| malformed("Missing left parenthesis."))?;
    let mut chars = rest.chars().peekable();
    let mut fields = Vec::with_capacity(attributes.len());
    for (position, attribute) in attributes.iter().enumerate() {
        if position > 0 && chars.next_if_eq(&',').is_none() {
            return Err(malformed("Too few columns."));
        }
        let field = take_field(&mut chars).ok_or_else(|| malformed("Unexpected end of input."))?;
        fields.push(match field {
            None => Value::Null,
            Some(field) => decode_text(&field, attribute.ty, attribute.typmod, options)?,
        });
    }
    if chars.next() != Some(')') {
        return Err(malformed("Too many columns."));
    }
    if chars.any(|c| !c.is_ascii_whitespace()) {
        return Err(malformed("Junk after right parenthesis."));
    }
    Ok(Value::Record(Record::of_type(fields)))
}

/// What stands before the next comma or the closing parenthesis; `Some(None)`: nothing, which is NULL. `None`: neither comes.
fn take_field(chars: &mut std::iter::Peekable<std::str::Chars<'_>>) -> Option<Option<String>> {
    if matches!(chars.peek()?, ',' | ')') {
        return Some(None);
    }
    let (mut field, mut quoted) = (String::new(), false);
    loop {
        match *chars.peek()? {
            ',' | ')' if !quoted => return Some(Some(field)),
            '\\' => {
                chars.next();
                field.push(chars.next()?);
            }
            '"' => {
                chars.next();
                // Two of them within quotes are one.
                match quoted && chars.next_if_eq(&'"').is_some() {
                    true => field.push('"'),
                    false => quoted = !quoted,
                }
            }
            _ => field.extend(chars.next()),
        }
    }
}

/// The type is shared in memory only.
pub(crate) mod shared {
    use super::*;

    pub fn serialize<S: Serializer>(row_type: &Arc<RowType>, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        RowType::serialize(row_type, serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Arc<RowType>, D::Error> {
        RowType::deserialize(deserializer).map(Arc::new)
    }
}
