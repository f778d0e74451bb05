//! Documents as rows.

use std::sync::Arc;

use super::{array_of, invalid, signature};
use crate::{
    error::Result,
    expr::function::{Body, Call, Registry, define},
    types::{
        DataType, Numeric, Record, RowType, Value,
        convert::FromValue,
        json::{Container, Document, Kind, Node, Sink, TextWriter, Writer, parse},
        limit::check_items,
        user::Attribute,
    },
};

pub(super) fn register(registry: &mut Registry) {
    for ty in super::TYPES {
        registry.add(signature(ty, "$_each($) setof (key text, value $)"), Body::Set(each));
        registry.add(signature(ty, "$_each_text($) setof (key text, value text)"), Body::Set(each));
        registry.add(signature(ty, "$_object_keys($) setof text"), Body::Set(keys));
        registry.add(signature(ty, "$_array_elements($) setof (value $)"), Body::Set(elements));
        registry.add(signature(ty, "$_array_elements_text($) setof (value text)"), Body::Set(elements));
    }
    define!(registry, "json_strip_nulls(json) json", |_, text: &str| {
        let mut stripped = WithoutNulls { sink: TextWriter::default(), keys: Vec::new() };
        parse(text, true, &mut stripped).map(|()| stripped.sink.out)
    });
    registry.add(
        "jsonb_strip_nulls(jsonb) jsonb",
        Body::One(|_, value| {
            let mut stripped = WithoutNulls { sink: Writer::default(), keys: Vec::new() };
            if let Value::Jsonb(jsonb) = value {
                jsonb.root().tell(&mut stripped)?;
            }
            stripped.sink.finish().map(Value::Jsonb)
        }),
    );
}

/// The value as the function gives it: a document, or its text.
fn shown(call: &Call<'_>, value: Document<'_>) -> Result<Value> {
    if call.name.ends_with("_text") {
        return Ok(value.to_text()?.map_or(Value::Null, Value::text));
    }
    Ok(value.to_value())
}

fn each(call: &Call<'_>, args: &[Value]) -> Result<Vec<Value>> {
    let [value] = args else { return Ok(Vec::new()) };
    let document = Document::from_value(value)?;
    match (document.kind(), document) {
        (Kind::Object, _) => {}
        (_, Document::Binary(_)) => return Err(invalid(format!("cannot call {} on a non-object", call.name))),
        (Kind::Array, _) => return Err(invalid("cannot deconstruct an array as an object")),
        _ => return Err(invalid("cannot deconstruct a scalar")),
    }
    let ty = if call.name.ends_with("_text") { DataType::TEXT } else { call.arg_type(0) };
    let field = |name: &str, ty: DataType| Attribute { name: name.to_owned(), ty, typmod: -1 };
    let row_type = Arc::new(RowType(vec![field("key", DataType::TEXT), field("value", ty)]));
    let mut rows = Vec::new();
    for member in document.members() {
        let (key, value) = member?;
        check_items(rows.len() + 1)?;
        let values = vec![Value::text(key), shown(call, value)?];
        rows.push(Value::Record(Record { values, row_type: row_type.clone() }));
    }
    Ok(rows)
}

fn keys(call: &Call<'_>, args: &[Value]) -> Result<Vec<Value>> {
    let [value] = args else { return Ok(Vec::new()) };
    let document = Document::from_value(value)?;
    let found = match document.kind() {
        Kind::Object => return document.members().map(|member| Ok(Value::text(member?.0))).collect(),
        Kind::Array => "an array",
        _ => "a scalar",
    };
    Err(invalid(format!("cannot call {} on {found}", call.name)))
}

fn elements(call: &Call<'_>, args: &[Value]) -> Result<Vec<Value>> {
    let [value] = args else { return Ok(Vec::new()) };
    let array = array_of(value, |kind| match (value, kind) {
        (Value::Jsonb(_), "object") => "cannot extract elements from an object".to_owned(),
        (Value::Jsonb(_), _) => "cannot extract elements from a scalar".to_owned(),
        (_, "object") => format!("cannot call {} on a non-array", call.name),
        _ => format!("cannot call {} on a scalar", call.name),
    })?;
    array.items().map(|item| shown(call, item)).collect()
}

/// Hands a document on without those members of objects that are null.
struct WithoutNulls<S> {
    sink: S,
    /// For each open container the key that is not handed on yet.
    keys: Vec<Option<String>>,
}

impl<S: Sink> WithoutNulls<S> {
    fn value(&mut self) -> Result<&mut S> {
        if let Some(key) = self.keys.last_mut().and_then(Option::take) {
            self.sink.key(&key)?;
        }
        Ok(&mut self.sink)
    }
}

impl<S: Sink> Sink for WithoutNulls<S> {
    fn null(&mut self) -> Result<()> {
        match self.keys.last_mut().and_then(Option::take) {
            Some(_) => Ok(()),
            None => self.sink.null(),
        }
    }

    fn bool(&mut self, value: bool) -> Result<()> {
        self.value()?.bool(value)
    }

    fn number(&mut self, number: &Numeric) -> Result<()> {
        self.value()?.number(number)
    }

    fn digits(&mut self, digits: &str) -> Result<()> {
        self.value()?.digits(digits)
    }

    fn string(&mut self, text: &str) -> Result<()> {
        self.value()?.string(text)
    }

    fn begin(&mut self, container: Container) -> Result<()> {
        self.value()?.begin(container)?;
        self.keys.push(None);
        Ok(())
    }

    fn key(&mut self, key: &str) -> Result<()> {
        if let Some(last) = self.keys.last_mut() {
            *last = Some(key.to_owned());
        }
        Ok(())
    }

    fn end(&mut self) -> Result<()> {
        self.keys.pop();
        self.sink.end()
    }

    fn json(&mut self, text: &str) -> Result<()> {
        self.value()?.json(text)
    }

    fn jsonb(&mut self, node: Node<'_>) -> Result<()> {
        self.value()?.jsonb(node)
    }
}
