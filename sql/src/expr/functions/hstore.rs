//! The functions and operators of the extension `hstore`.

use std::{collections::BTreeSet, sync::Arc};

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Registry, define},
    types::{
        Array, DataType, Value,
        convert::{FromValue, IntoValue},
        decode_text,
        described::Hstore,
        json::parse_jsonb,
        record::{Record, RowType},
        to_text,
        user::Attribute,
    },
};

pub(super) fn register(registry: &mut Registry) {
    define!(registry, "hstore(text, text) hstore", |_, key: Option<&str>, value: Option<&str>| key
        .map(|key| Hstore::from_iter([(key, value)])))
    .null_aware();
    define!(registry, "hstore(text[], text[]) hstore", |_, keys: Option<&Array>, values: Option<&Array>| keys
        .map(|keys| zipped(keys, values))
        .transpose())
    .null_aware();
    define!(registry, "hstore(text[]) hstore", |_, pairs: &Array| alternating(pairs));
    define!(registry, "||(hstore, hstore) hstore", |_, a: &Hstore, b: &Hstore| Hstore::from_iter(
        b.pairs().chain(a.pairs())
    ));
    define!(registry, "slice(hstore, text[]) hstore", |_, h: &Hstore, keys: &Array| filtered(h, keys, true));
    for name in ["-", "delete"] {
        let by = |ty: &str| super::leak(format!("{name}(hstore, {ty}) hstore"));
        define!(registry, by("text"), |_, h: &Hstore, gone: &str| Hstore::from_iter(
            h.pairs().filter(|(key, _)| *key != gone)
        ));
        define!(registry, by("text[]"), |_, h: &Hstore, keys: &Array| filtered(h, keys, false));
        define!(registry, by("hstore"), |_, a: &Hstore, b: &Hstore| Hstore::from_iter(
            a.pairs().filter(|(key, value)| b.get(key) != Some(*value))
        ));
    }
    registry.add("hstore(record) hstore", Body::One(|call, record| Ok(of_record(call, record))));
    for name in ["populate_record", "#="] {
        let function = registry.add(super::leak(format!("{name}(anyelement, hstore) anyelement")), Body::Two(populate));
        function.stable().strict = name == "#=";
    }
    define!(registry, "hstore_subscript(hstore, text) text", |_, h: &Hstore, key: &str| h.get(key).flatten());
    registry.add("hstore_subscript_assign(hstore, text, text) hstore", Body::Three(with_value)).null_aware();
    reading(registry);
}

/// A record with the fields that have a key among the pairs replaced.
fn populate(call: &Call<'_>, record: &Value, pairs: &Value) -> Result<Value> {
    let (format, nothing) = (call.context.format(), Record::of_type(Vec::new()));
    let given = match record {
        Value::Record(given) => given,
        _ if call.ty.is_composite() => &nothing,
        _ => return Err(SqlError::new(SqlState::DATATYPE_MISMATCH, "first argument must be a rowtype")),
    };
    let Some(pairs) = Option::<&Hstore>::from_value(pairs)? else { return Ok(record.clone()) };
    let value = |(position, field): (usize, &Attribute)| match pairs.get(&field.name) {
        None => Ok(given.get(position).clone()),
        Some(text) => text.map_or(Ok(Value::Null), |text| decode_text(text, field.ty, field.typmod, format)),
    };
    let values = given.fields(call.ty, format).0.iter().enumerate().map(value).collect::<Result<_>>()?;
    Ok(Value::Record(Record { values, row_type: Arc::clone(&given.row_type) }))
}

/// `pairs[key] = value`.
fn with_value(_: &Call<'_>, pairs: &Value, value: &Value, key: &Value) -> Result<Value> {
    let Some(key) = Option::<&str>::from_value(key)? else {
        return Err(SqlError::new(SqlState("22004"), "hstore subscript in assignment must not be null"));
    };
    let others = Option::<&Hstore>::from_value(pairs)?.into_iter().flat_map(Hstore::pairs);
    Ok(Hstore::from_iter([(key, FromValue::from_value(value)?)].into_iter().chain(others)).into_value())
}

/// As an object in which `t`, `f` and numbers are no strings.
fn loose_json(pairs: &Hstore) -> String {
    let member = |(key, value): (&str, Option<&str>)| {
        let is_number = |text: &str| {
            text.ends_with(|c: char| c.is_ascii_digit())
                && !text.starts_with(char::is_whitespace)
                && parse_jsonb(text).is_ok()
        };
        let value = match value {
            Some("t") => "true".to_owned(),
            Some("f") => "false".to_owned(),
            Some(number) if is_number(number) => number.to_owned(),
            other => serde_json::json!(other).to_string(),
        };
        format!("{}: {value}", serde_json::json!(key))
    };
    format!("{{{}}}", pairs.pairs().map(member).collect::<Vec<_>>().join(", "))
}

fn of_record(call: &Call<'_>, record: &Value) -> Value {
    let Value::Record(record) = record else { return Value::Null };
    let row_type = record.fields(call.arg_type(0), call.context.format());
    let text = |(value, field): (&Value, &Attribute)| {
        (!value.is_null()).then(|| to_text(value, field.ty, call.context.format()))
    };
    let texts: Vec<Option<String>> = (0..).map(|position| record.get(position)).zip(&row_type.0).map(text).collect();
    Hstore::from_iter(row_type.0.iter().zip(&texts).map(|(field, text)| (field.name.as_str(), text.as_deref())))
        .into_value()
}

fn reading(registry: &mut Registry) {
    for signature in ["->(hstore, text) text", "fetchval(hstore, text) text"] {
        define!(registry, signature, |_, h: &Hstore, key: &str| h.get(key).flatten());
    }
    for signature in ["?(hstore, text) bool", "exist(hstore, text) bool"] {
        define!(registry, signature, |_, h: &Hstore, key: &str| h.get(key).is_some());
    }
    define!(registry, "defined(hstore, text) bool", |_, h: &Hstore, key: &str| h.get(key).flatten().is_some());
    define!(registry, "->(hstore, text[]) text[]", |_, h: &Hstore, keys: &Array| array(
        texts(keys).map(|key| h.get(key?)?)
    ));
    define!(registry, "?|(hstore, text[]) bool", |_, h: &Hstore, keys: &Array| texts(keys)
        .flatten()
        .any(|key| h.get(key).is_some()));
    define!(registry, "?&(hstore, text[]) bool", |_, h: &Hstore, keys: &Array| texts(keys)
        .flatten()
        .all(|key| h.get(key).is_some()));
    define!(registry, "@>(hstore, hstore) bool", |_, a: &Hstore, b: &Hstore| contains(a, b));
    define!(registry, "<@(hstore, hstore) bool", |_, a: &Hstore, b: &Hstore| contains(b, a));
    define!(registry, "akeys(hstore) text[]", |_, h: &Hstore| array(h.pairs().map(|(key, _)| Some(key))));
    define!(registry, "avals(hstore) text[]", |_, h: &Hstore| array(h.pairs().map(|(_, value)| value)));
    define!(registry, "hstore_to_array(hstore) text[]", |_, h: &Hstore| array(
        h.pairs().flat_map(|(key, value)| [Some(key), value])
    ));
    define!(registry, "hstore_to_matrix(hstore) text[]", |_, h: &Hstore| {
        let pairs = h.pairs().map(|(key, value)| array([Some(key), value].into_iter()));
        Array::nested(DataType::TEXT, pairs.collect()).unwrap_or_else(|| array(std::iter::empty()))
    });
    define!(registry, "hstore_to_json(hstore) json", |_, h: &Hstore| h.to_json());
    define!(registry, "hstore_to_jsonb(hstore) jsonb", |_, h: &Hstore| parse_jsonb(&h.to_json()));
    define!(registry, "hstore_to_json_loose(hstore) json", |_, h: &Hstore| loose_json(h));
    define!(registry, "hstore_to_jsonb_loose(hstore) jsonb", |_, h: &Hstore| parse_jsonb(&loose_json(h)));
    for signature in
        ["skeys(hstore) setof text", "svals(hstore) setof text", "each(hstore) setof (key text, value text)"]
    {
        registry.add(signature, Body::Set(rows));
    }
}

fn rows(call: &Call<'_>, args: &[Value]) -> Result<Vec<Value>> {
    let field = |name: &str| Attribute { name: name.to_owned(), ty: DataType::TEXT, typmod: -1 };
    let row_type = Arc::new(RowType(vec![field("key"), field("value")]));
    let row = |(key, value): (&str, Option<&str>)| match call.name {
        "skeys" => key.into_value(),
        "svals" => value.into_value(),
        _ => Value::Record(Record { values: vec![key.into_value(), value.into_value()], row_type: row_type.clone() }),
    };
    Ok(<&Hstore>::from_value(&args[0])?.pairs().map(row).collect())
}

fn contains(outer: &Hstore, inner: &Hstore) -> bool {
    inner.pairs().all(|(key, value)| outer.get(key) == Some(value))
}

/// The pairs whose keys are `listed` among `keys`, or are not.
fn filtered(pairs: &Hstore, keys: &Array, listed: bool) -> Hstore {
    let keys: BTreeSet<&str> = texts(keys).flatten().collect();
    pairs.pairs().filter(|(key, _)| keys.contains(key) == listed).collect()
}

fn zipped(keys: &Array, values: Option<&Array>) -> Result<Hstore> {
    if values.is_some_and(|values| values.dimensions() != keys.dimensions()) {
        return Err(SqlError::new(SqlState("2202E"), "arrays must have same bounds"));
    }
    paired(texts(keys), values.into_iter().flat_map(texts))
}

fn alternating(pairs: &Array) -> Result<Hstore> {
    if !pairs.cardinality().is_multiple_of(2) {
        return Err(SqlError::new(SqlState("2202E"), "array must have even number of elements"));
    }
    paired(texts(pairs).step_by(2), texts(pairs).skip(1).step_by(2))
}

fn paired<'t>(
    keys: impl Iterator<Item = Option<&'t str>>,
    mut values: impl Iterator<Item = Option<&'t str>>,
) -> Result<Hstore> {
    let null_key = || SqlError::new(SqlState("22004"), "null value not allowed for hstore key");
    keys.map(|key| Ok((key.ok_or_else(null_key)?, values.next().flatten()))).collect()
}

fn texts(array: &Array) -> impl Iterator<Item = Option<&str>> {
    array.items().map(|item| <&str>::from_value(item).ok())
}

fn array<'t>(texts: impl Iterator<Item = Option<&'t str>>) -> Array {
    Array::new(DataType::TEXT, texts.map(IntoValue::into_value).collect())
}
