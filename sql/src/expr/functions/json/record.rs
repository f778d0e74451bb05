//! Documents as records of a given type.

use std::{borrow::Cow, sync::Arc};

use super::{invalid, signature};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{
        Expr,
        function::{Body, Call, Registry},
    },
    types::{
        Array, DataType, FormatOptions, Record, RowType, Value,
        convert::FromValue,
        decode_text,
        json::{Document, Kind, parse_jsonb},
        limit::check_items,
        typmod::apply_typmod,
    },
};

pub(super) fn register(registry: &mut Registry) {
    for ty in super::TYPES {
        registry
            .add(signature(ty, "$_populate_record(anyelement, $) anyelement"), Body::Two(populate))
            .null_aware()
            .stable();
        registry
            .add(signature(ty, "$_populate_recordset(anyelement, $) setof anyelement"), Body::Set(populate_set))
            .null_aware()
            .stable();
        // With a list of columns the binder makes calls of the two above of these.
        let body = Body::One(|call, _| Err(undetermined(call)));
        registry.add(signature(ty, "$_to_record($) record"), body).stable();
        let body = Body::Set(|call, _| Err(undetermined(call)));
        registry.add(signature(ty, "$_to_recordset($) setof record"), body).stable();
    }
}

fn undetermined(call: &Call<'_>) -> SqlError {
    let message = format!("could not determine row type for result of {}", call.name);
    SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message).hint(
        "Provide a non-null record argument, or call the function in the FROM clause using a column definition list.",
    )
}

/// The record that others are made like, with its fields.
fn base(call: &Call<'_>, value: &Value) -> Result<Record> {
    let like = call.args.first();
    let ty = like.map_or(DataType::RECORD, Expr::ty);
    let known = call.context.format().attributes(ty).map(|attributes| Arc::new(RowType(attributes)));
    match (value, known.or_else(|| like.and_then(Expr::row_type).cloned())) {
        (Value::Record(record), _) => {
            let row_type = record.fields(ty, call.context.format());
            let values = (0..row_type.0.len()).map(|position| record.get(position).clone()).collect();
            Ok(Record { values, row_type })
        }
        (Value::Null, Some(row_type)) => Ok(row_type.nulls()),
        (Value::Null, None) => Err(undetermined(call)),
        _ => Err(SqlError::new(
            SqlState::DATATYPE_MISMATCH,
            format!("first argument of {} must be a row type", call.name),
        )),
    }
}

fn populate(call: &Call<'_>, record: &Value, document: &Value) -> Result<Value> {
    let base = base(call, record)?;
    if document.is_null() {
        return Ok(if record.is_null() { Value::Null } else { Value::Record(base) });
    }
    let document = Document::from_value(document)?;
    match (document.kind(), document) {
        (Kind::Object, _) => filled(&base, document, call.context.format()).map(Value::Record),
        (Kind::Array, _) => Err(invalid("cannot call populate_composite on an array")),
        _ => Err(invalid("cannot call populate_composite on a scalar")),
    }
}

fn populate_set(call: &Call<'_>, args: &[Value]) -> Result<Vec<Value>> {
    let [record, document] = args else { return Ok(Vec::new()) };
    let base = base(call, record)?;
    if document.is_null() {
        return Ok(Vec::new());
    }
    let document = Document::from_value(document)?;
    match (document.kind(), document) {
        (Kind::Array, _) => {}
        (_, Document::Binary(_)) => return Err(invalid(format!("cannot call {} on a non-array", call.name))),
        (Kind::Object, _) => return Err(invalid(format!("cannot call {} on an object", call.name))),
        _ => return Err(invalid(format!("cannot call {} on a scalar", call.name))),
    }
    let mut records = Vec::new();
    for item in document.items() {
        if item.kind() != Kind::Object {
            return Err(invalid(format!("argument of {} must be an array of objects", call.name)));
        }
        check_items(records.len() + 1)?;
        records.push(Value::Record(filled(&base, item, call.context.format())?));
    }
    Ok(records)
}

/// The record with those fields replaced that an object has.
fn filled(base: &Record, object: Document<'_>, options: &FormatOptions) -> Result<Record> {
    let mut values = Vec::with_capacity(base.values.len());
    for (field, value) in base.row_type.0.iter().zip(&base.values) {
        values.push(match object.get(&field.name)? {
            Some(found) if found.kind() == Kind::Object && field.ty.is_composite() => {
                nested(value, found, field.ty, options)?
            }
            Some(found) => {
                typed(found, field.ty, field.typmod, options, &Place { field: &field.name, index: Vec::new() })?
            }
            None => value.clone(),
        });
    }
    Ok(Record { values, row_type: Arc::clone(&base.row_type) })
}

/// The same for a composite value within a record.
fn nested(before: &Value, object: Document<'_>, ty: DataType, options: &FormatOptions) -> Result<Value> {
    let mut base = Arc::new(RowType(options.attributes(ty).unwrap_or_default())).nulls();
    if let Value::Record(before) = before {
        base.values.iter_mut().zip(&before.values).for_each(|(field, value)| field.clone_from(value));
    }
    Ok(Value::Record(Record::of_type(filled(&base, object, options)?.values)))
}

/// Where a value is looked for, for errors.
struct Place<'a> {
    field: &'a str,
    index: Vec<usize>,
}

impl Place<'_> {
    fn hint(&self) -> String {
        let index: String = self.index.iter().map(|index| format!("[{index}]")).collect();
        match index.is_empty() {
            true => format!("See the value of key \"{}\".", self.field),
            false => format!("See the array element {index} of key \"{}\".", self.field),
        }
    }
}

/// A value of a type, read from its JSON.
fn typed(found: Document<'_>, ty: DataType, typmod: i32, options: &FormatOptions, place: &Place<'_>) -> Result<Value> {
    match found.kind() {
        Kind::Null => return Ok(Value::Null),
        Kind::Object if ty.is_composite() => return nested(&Value::Null, found, ty, options),
        _ => {}
    }
    if ty == DataType::JSON || ty == DataType::JSONB {
        let text = match found {
            Document::Text(text) => Cow::Borrowed(text),
            Document::Binary(node) if ty == DataType::JSONB => return Ok(Value::Jsonb(node.to_jsonb())),
            Document::Binary(node) => {
                let mut text = String::new();
                node.write(&mut text);
                Cow::Owned(text)
            }
        };
        return if ty == DataType::JSON { Ok(Value::text(text)) } else { parse_jsonb(&text).map(Value::Jsonb) };
    }
    let Some(text) = found.to_text()? else { return Ok(Value::Null) };
    match (ty.element(), found.kind()) {
        (Some(element), Kind::Array) => {
            let array = array(found, element, typmod, options, &mut Place { field: place.field, index: Vec::new() })?;
            Ok(Value::array(array))
        }
        (Some(_), Kind::String) | (None, _) => {
            let value = decode_text(&text, ty, -1, options)?;
            apply_typmod(value, ty, typmod, false)
        }
        (Some(_), _) => Err(not_an_array(place)),
    }
}

fn not_an_array(place: &Place<'_>) -> SqlError {
    SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, "expected JSON array").hint(place.hint())
}

/// Arrays within arrays are further dimensions: all of them or none.
fn array(
    found: Document<'_>,
    element: DataType,
    typmod: i32,
    options: &FormatOptions,
    place: &mut Place<'_>,
) -> Result<Array> {
    let is_json = matches!(element, DataType::JSON | DataType::JSONB);
    let mut values = Vec::new();
    let mut parts = Vec::new();
    for (index, item) in found.items().enumerate() {
        check_items(index + 1)?;
        place.index.push(index);
        if item.kind() == Kind::Array && !is_json && values.is_empty() {
            parts.push(array(item, element, typmod, options, place)?);
        } else if !parts.is_empty() {
            return Err(not_an_array(place));
        } else {
            values.push(typed(item, element, typmod, options, place)?);
        }
        place.index.pop();
    }
    if parts.iter().all(|part| part.values.is_empty()) {
        return Ok(Array::new(element, values));
    }
    Array::nested(element, parts).ok_or_else(|| {
        SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, "malformed JSON array")
            .detail("Multidimensional arrays must have sub-arrays with matching dimensions.")
    })
}

/// The record of NULLs that a function is given which is to make records of these columns.
pub(crate) fn nulls(row_type: RowType) -> Value {
    Value::Record(Arc::new(row_type).nulls())
}
