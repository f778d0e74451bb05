//! Documents made of SQL values.

use super::{invalid, signature};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Registry},
    types::{
        Array, DataType, FormatOptions, Jsonb, Value,
        json::{Container, Sink, TextWriter, Writer, formats, tell_value, write_string},
        to_text,
    },
};

pub(super) fn register(registry: &mut Registry) {
    registry.add("to_json(anyelement) json", Body::One(|call, value| to_json(call, value, false))).stable();
    registry.add("row_to_json(record) json", Body::One(|call, value| to_json(call, value, false))).stable();
    registry.add("array_to_json(anyarray) json", Body::One(|call, value| to_json(call, value, false))).stable();
    for signature in ["row_to_json(record, bool) json", "array_to_json(anyarray, bool) json"] {
        let pretty =
            |call: &Call<'_>, value: &Value, pretty: &Value| to_json(call, value, *pretty == Value::Bool(true));
        registry.add(signature, Body::Two(pretty)).stable();
    }
    registry
        .add(
            "to_jsonb(anyelement) jsonb",
            Body::One(|call, value| to_jsonb(value, call.arg_type(0), call.context.format()).map(Value::Jsonb)),
        )
        .stable();
    for ty in super::TYPES {
        for arguments in ["", "variadic any"] {
            let named = |name: &str| signature(ty, &format!("$_build_{name}({arguments}) $"));
            if arguments.is_empty() {
                registry.add(named("array"), Body::Zero(|call| build_array(call, &[]))).stable();
                registry.add(named("object"), Body::Zero(|call| build_object(call, &[]))).stable();
            } else {
                registry.add(named("array"), Body::Many(build_array)).null_aware().stable();
                registry.add(named("object"), Body::Many(build_object)).null_aware().stable();
            }
        }
        registry.add(signature(ty, "$_object(text[]) $"), Body::One(object_of_list));
        registry.add(signature(ty, "$_object(text[], text[]) $"), Body::Two(object_of_lists));
    }
}

fn to_json(call: &Call<'_>, value: &Value, line_feeds: bool) -> Result<Value> {
    let mut writer = TextWriter::default();
    writer.line_feeds = line_feeds;
    tell_value(value, call.arg_type(0), call.context.format(), &mut writer)?;
    Ok(Value::text(writer.out))
}

pub(super) fn to_jsonb(value: &Value, ty: DataType, options: &FormatOptions) -> Result<Jsonb> {
    let mut writer = Writer::default();
    tell_value(value, ty, options, &mut writer)?;
    writer.finish()
}

/// The text of a value that becomes a key. 22023 where it is no scalar.
pub(super) fn key_text(value: &Value, ty: DataType, options: &FormatOptions) -> Result<String> {
    match value {
        Value::Array(_) | Value::Record(_) | Value::Jsonb(_) => {}
        Value::Text(_) if ty == DataType::JSON => {}
        Value::Bool(value) => return Ok(value.to_string()),
        value => return Ok(to_text(value, ty, &formats(value, options))),
    }
    Err(invalid("key value must be scalar, not array, composite, or json"))
}

/// Appends a value as `json_build_array` and its like show it.
pub(super) fn push_value(value: &Value, ty: DataType, options: &FormatOptions, out: &mut String) -> Result<()> {
    let mut writer = TextWriter::appending(std::mem::take(out));
    tell_value(value, ty, options, &mut writer)?;
    *out = writer.out;
    Ok(())
}

/// Unlike `to_json`, what is built item by item has blanks between them.
fn build_array(call: &Call<'_>, values: &[Value]) -> Result<Value> {
    let options = call.context.format();
    if call.ty == DataType::JSONB {
        let mut writer = Writer::default();
        writer.begin(Container::Array)?;
        for (index, value) in values.iter().enumerate() {
            tell_value(value, call.arg_type(index), options, &mut writer)?;
        }
        writer.end()?;
        return writer.finish().map(Value::Jsonb);
    }
    let mut text = String::from("[");
    for (index, value) in values.iter().enumerate() {
        text.push_str(if index > 0 { ", " } else { "" });
        push_value(value, call.arg_type(index), options, &mut text)?;
    }
    text.push(']');
    Ok(Value::text(text))
}

fn build_object(call: &Call<'_>, values: &[Value]) -> Result<Value> {
    if !values.len().is_multiple_of(2) {
        let hint = format!("The arguments of {}() must consist of alternating keys and values.", call.name);
        return Err(invalid("argument list must have even number of elements").hint(hint));
    }
    let options = call.context.format();
    let is_jsonb = call.ty == DataType::JSONB;
    let mut members = Vec::with_capacity(values.len() / 2);
    for (at, pair) in values.chunks_exact(2).enumerate() {
        let place = 2 * at;
        if pair[0].is_null() {
            return Err(match is_jsonb {
                true => invalid(format!("argument {}: key must not be null", place + 1)),
                false => invalid(format!("argument {} cannot be null", place + 1)).hint("Object keys should be text."),
            });
        }
        let key = key_text(&pair[0], call.arg_type(place), options)?;
        members.push((key, &pair[1], call.arg_type(place + 1)));
    }
    object(is_jsonb, members, options)
}

fn object(is_jsonb: bool, members: Vec<(String, &Value, DataType)>, options: &FormatOptions) -> Result<Value> {
    if is_jsonb {
        let mut writer = Writer::default();
        writer.begin(Container::Object)?;
        for (key, value, ty) in members {
            writer.key(&key)?;
            tell_value(value, ty, options, &mut writer)?;
        }
        writer.end()?;
        return writer.finish().map(Value::Jsonb);
    }
    let mut text = String::from("{");
    for (index, (key, value, ty)) in members.into_iter().enumerate() {
        text.push_str(if index > 0 { ", " } else { "" });
        write_string(&key, &mut text);
        text.push_str(" : ");
        push_value(value, ty, options, &mut text)?;
    }
    text.push('}');
    Ok(Value::text(text))
}

fn subscripts(message: &str) -> SqlError {
    SqlError::new(SqlState("2202E"), message)
}

/// `json_object('{a, 1, b, 2}')` and `json_object('{{a, 1}, {b, 2}}')`.
fn object_of_list(call: &Call<'_>, list: &Value) -> Result<Value> {
    let Value::Array(list) = list else { return Ok(Value::Null) };
    match list.dimensions()[..] {
        [] => {}
        [count] if count % 2 == 0 => {}
        [_] => return Err(subscripts("array must have even number of elements")),
        [_, 2] => {}
        [_, _] => return Err(subscripts("array must have two columns")),
        _ => return Err(subscripts("wrong number of array subscripts")),
    }
    let items: Vec<&Value> = list.items().collect();
    text_object(call, items.chunks_exact(2).map(|pair| (pair[0], pair[1])))
}

fn object_of_lists(call: &Call<'_>, keys: &Value, values: &Value) -> Result<Value> {
    let (Value::Array(keys), Value::Array(values)) = (keys, values) else { return Ok(Value::Null) };
    let length = |list: &Array| match list.dimensions()[..] {
        [] => Ok(0),
        [count] => Ok(count),
        _ => Err(subscripts("wrong number of array subscripts")),
    };
    if length(keys)? != length(values)? {
        return Err(subscripts("mismatched array dimensions"));
    }
    text_object(call, keys.values.iter().zip(&values.values))
}

fn text_object<'v>(call: &Call<'_>, pairs: impl Iterator<Item = (&'v Value, &'v Value)>) -> Result<Value> {
    let mut members = Vec::new();
    for (key, value) in pairs {
        let Value::Text(key) = key else {
            return Err(SqlError::new(SqlState("22004"), "null value not allowed for object key"));
        };
        members.push((key.to_string(), value, DataType::TEXT));
    }
    object(call.ty == DataType::JSONB, members, call.context.format())
}
