//! `=`, `<>`, `<`, `<=`, `>`, `>=` of every type, `greatest` and `least`, IS DISTINCT FROM. All rest on the order of
//! `Value`.

use std::cmp::Ordering;

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Registry},
    types::{DataType, Value, datetime},
};

type Test = fn(&Call<'_>, &Value, &Value) -> Result<Value>;

/// Types whose values compare with their own kind, and pairs of kinds that compare as they are.
const PAIRS: &[(&str, &str)] = &[
    ("int4", "int4"),
    ("int8", "int8"),
    ("int2", "int2"),
    ("int4", "int8"),
    ("int8", "int4"),
    ("int2", "int4"),
    ("int4", "int2"),
    ("int2", "int8"),
    ("int8", "int2"),
    ("float8", "float8"),
    ("float4", "float4"),
    ("float4", "float8"),
    ("float8", "float4"),
    ("numeric", "numeric"),
    ("text", "text"),
    ("name", "name"),
    ("name", "text"),
    ("text", "name"),
    ("bpchar", "bpchar"),
    ("bool", "bool"),
    ("bytea", "bytea"),
    ("date", "date"),
    ("time", "time"),
    ("timestamp", "timestamp"),
    ("timestamptz", "timestamptz"),
    ("date", "timestamp"),
    ("timestamp", "date"),
    ("interval", "interval"),
    ("uuid", "uuid"),
    ("oid", "oid"),
    ("\"char\"", "\"char\""),
    ("anyarray", "anyarray"),
    ("anyenum", "anyenum"),
    ("jsonb", "jsonb"),
    ("inet", "inet"),
    // Not in PostgreSQL, where a `cidr` is an `inet` without a conversion: so that an index on one is used.
    ("cidr", "cidr"),
    ("macaddr", "macaddr"),
    ("macaddr8", "macaddr8"),
    ("timetz", "timetz"),
    ("bit", "bit"),
    ("varbit", "varbit"),
    ("anyrange", "anyrange"),
    ("anymultirange", "anymultirange"),
    ("money", "money"),
    ("pg_lsn", "pg_lsn"),
    ("tsvector", "tsvector"),
    ("tsquery", "tsquery"),
    ("citext", "citext"),
    ("hstore", "hstore"),
];

const OPERATORS: [(&str, Test); 6] = [
    ("=", |_, a, b| Ok(Value::Bool(a == b))),
    ("<>", |_, a, b| Ok(Value::Bool(a != b))),
    ("<", |_, a, b| Ok(Value::Bool(a < b))),
    ("<=", |_, a, b| Ok(Value::Bool(a <= b))),
    (">", |_, a, b| Ok(Value::Bool(a > b))),
    (">=", |_, a, b| Ok(Value::Bool(a >= b))),
];

pub(super) fn register(registry: &mut Registry) {
    for (left, right) in PAIRS {
        for (name, test) in OPERATORS {
            registry.add(super::leak(format!("{name}({left}, {right}) bool")), Body::Two(test));
        }
    }
    // `~<~` and its kin: by bytes, as everything here.
    for (name, test) in &OPERATORS[2..] {
        registry.add(super::leak(format!("~{name}~(text, text) bool")), Body::Two(*test));
    }
    zoned(registry);
    records(registry);
    registry.add("is_distinct_from(any, any) bool", Body::Two(|_, a, b| Ok(Value::Bool(a != b)))).null_aware();
    registry.add("is_not_distinct_from(any, any) bool", Body::Two(|_, a, b| Ok(Value::Bool(a == b)))).null_aware();
    registry
        .add(
            "greatest(variadic anycompatible) anycompatible",
            Body::Many(|_, values| Ok(extreme(values, Ordering::Greater))),
        )
        .null_aware();
    registry
        .add("least(variadic anycompatible) anycompatible", Body::Many(|_, values| Ok(extreme(values, Ordering::Less))))
        .null_aware();
    registry.add("num_nulls(variadic any) int4", Body::Many(|_, values| Ok(count_nulls(values, true)))).null_aware();
    registry
        .add("num_nonnulls(variadic any) int4", Body::Many(|_, values| Ok(count_nulls(values, false))))
        .null_aware();
}

fn count_nulls(values: &[Value], null: bool) -> Value {
    Value::Int4(values.iter().filter(|value| value.is_null() == null).count() as i32)
}

/// NULLs are passed over.
fn extreme(values: &[Value], wanted: Ordering) -> Value {
    let mut best: Option<&Value> = None;
    for value in values.iter().filter(|value| !value.is_null()) {
        if best.is_none_or(|best| value.cmp(best) == wanted) {
            best = Some(value);
        }
    }
    best.cloned().unwrap_or_default()
}

/// Moments with and without a zone compare in the session's zone.
fn zoned(registry: &mut Registry) {
    macro_rules! compare_zoned {
        ($($name:literal => $test:ident),+) => {
            $(
                for left in ["date", "timestamp"] {
                    registry
                        .add(super::leak(format!("{}({left}, timestamptz) bool", $name)), Body::Two(|call, a, b| {
                            Ok(Value::Bool(instant(call, a)?.cmp(&instant(call, b)?).$test()))
                        }))
                        .stable();
                    registry
                        .add(super::leak(format!("{}(timestamptz, {left}) bool", $name)), Body::Two(|call, a, b| {
                            Ok(Value::Bool(instant(call, a)?.cmp(&instant(call, b)?).$test()))
                        }))
                        .stable();
                }
            )+
        };
    }
    compare_zoned!("=" => is_eq, "<>" => is_ne, "<" => is_lt, "<=" => is_le, ">" => is_gt, ">=" => is_ge);
}

fn instant(call: &Call<'_>, value: &Value) -> Result<i64> {
    let local = match value {
        Value::TimestampTz(micros) => return Ok(*micros),
        Value::Timestamp(micros) => *micros,
        Value::Date(days) => datetime::date_to_timestamp_saturating(*days),
        _ => 0,
    };
    // One that the zone takes beyond the range of timestamps is only early or late, and not infinite.
    let beyond = if local < 0 { i64::MIN + 1 } else { i64::MAX - 1 };
    Ok(datetime::from_local(local, &call.context.format().time_zone).unwrap_or(beyond))
}

fn records(registry: &mut Registry) {
    let tests: [Test; 6] = [
        |call, a, b| order_of_records(call, a, b).map(|order| Value::Bool(order.is_eq())),
        |call, a, b| order_of_records(call, a, b).map(|order| Value::Bool(order.is_ne())),
        |call, a, b| order_of_records(call, a, b).map(|order| Value::Bool(order.is_lt())),
        |call, a, b| order_of_records(call, a, b).map(|order| Value::Bool(order.is_le())),
        |call, a, b| order_of_records(call, a, b).map(|order| Value::Bool(order.is_gt())),
        |call, a, b| order_of_records(call, a, b).map(|order| Value::Bool(order.is_ge())),
    ];
    for ((name, _), test) in OPERATORS.iter().zip(tests) {
        registry.add(super::leak(format!("{name}(record, record) bool")), Body::Two(test));
    }
}

/// Fails with 42804 if the types or the numbers of the fields differ before their values do.
fn order_of_records(call: &Call<'_>, a: &Value, b: &Value) -> Result<Ordering> {
    let (Value::Record(left), Value::Record(right), [left_arg, right_arg]) = (a, b, call.args) else {
        return Ok(a.cmp(b));
    };
    if left_arg.ty().is_composite() && left_arg.ty() == right_arg.ty() {
        return Ok(a.cmp(b));
    }
    // Values do not tell their types exactly, so a record whose type is lost passes.
    let types = |record: &crate::types::Record, ty| match call.context.format().attributes(ty) {
        Some(fields) => Vec::from_iter(fields.iter().map(|field| field.ty)),
        None => record.row_type.types(),
    };
    let (left_types, right_types) = (types(left, left_arg.ty()), types(right, right_arg.ty()));
    if left_types.is_empty() || right_types.is_empty() {
        return Ok(a.cmp(b));
    }
    let mismatch = |message: String| Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message));
    for (position, (one, other)) in left_types.iter().zip(&right_types).enumerate() {
        if one != other && ![*one, *other].contains(&DataType::UNKNOWN) {
            let column = position + 1;
            return mismatch(format!(
                "cannot compare dissimilar column types {one} and {other} at record column {column}"
            ));
        }
        if left.get(position) != right.get(position) {
            return Ok(a.cmp(b));
        }
    }
    if left_types.len() != right_types.len() {
        return mismatch("cannot compare record types with different numbers of columns".to_owned());
    }
    Ok(Ordering::Equal)
}
