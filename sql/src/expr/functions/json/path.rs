//! The functions that look for what a `jsonpath` describes.

use super::{item::Found, leak, query::Query};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Function, Registry},
    types::{
        Value,
        json::{Container, Sink, Writer},
    },
};

/// Beside the document and the path: variables, and whether to be silent about what does not fit.
const OPTIONS: [&str; 3] = ["", ", jsonb", ", jsonb, bool"];

pub(super) fn register(registry: &mut Registry) {
    for zone in ["", "_tz"] {
        let mut add = |name: &str, returns: &str, body: fn() -> Body| {
            for options in OPTIONS {
                let signature = leak(format!("jsonb_path_{name}{zone}(jsonb, jsonpath{options}) {returns}"));
                settled(registry.add(signature, body()), zone);
            }
        };
        add("exists", "bool", || Body::Many(exists));
        add("match", "bool", || Body::Many(matches));
        add("query", "setof jsonb", || Body::Set(query));
        add("query_array", "jsonb", || Body::Many(query_array));
        add("query_first", "jsonb", || Body::Many(query_first));
    }
    for signature in ["@?(jsonb, jsonpath) bool", "jsonb_path_exists_opr(jsonb, jsonpath) bool"] {
        registry.add(signature, Body::Many(exists));
    }
    for signature in ["@@(jsonb, jsonpath) bool", "jsonb_path_match_opr(jsonb, jsonpath) bool"] {
        registry.add(signature, Body::Many(matches));
    }
}

/// The zone is the session's.
fn settled(function: &mut Function, zone: &str) {
    if !zone.is_empty() {
        function.stable();
    }
}

/// Operators have no variables, and are always silent.
fn is_operator(call: &Call<'_>) -> bool {
    call.name.starts_with('@') || call.name.ends_with("_opr")
}

/// Runs the path; whether it came to its end. What it had found before an error stays found.
fn find(call: &Call<'_>, args: &[Value], found: &mut Found) -> Result<bool> {
    let [Value::Jsonb(document), Value::JsonPath(path), options @ ..] = args else {
        return Err(SqlError::internal("a path is looked for in no document"));
    };
    let is_silent = is_operator(call) || matches!(options.get(1), Some(Value::Bool(true)));
    let variables = match options.first() {
        Some(Value::Jsonb(variables)) => Some(variables.clone()),
        _ if is_operator(call) => None,
        _ => {
            let mut writer = Writer::default();
            writer.begin(Container::Object)?;
            writer.end()?;
            Some(writer.finish()?)
        }
    };
    let zone = call.name.ends_with("_tz").then(|| &call.context.format().time_zone);
    Query::new(path, document, variables, !is_silent, zone)?.run(found)
}

fn exists(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    let mut found = Found::Any(false);
    let complete = find(call, args, &mut found)?;
    Ok(if complete { Value::Bool(!found.is_empty()) } else { Value::Null })
}

fn matches(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    let mut found = Found::default();
    find(call, args, &mut found)?;
    match found.truth() {
        Some(truth) => Ok(truth.map_or(Value::Null, Value::Bool)),
        None if is_operator(call) || matches!(args.get(3), Some(Value::Bool(true))) => Ok(Value::Null),
        None => Err(SqlError::new(SqlState("22038"), "single boolean result is expected")),
    }
}

fn query(call: &Call<'_>, args: &[Value]) -> Result<Vec<Value>> {
    let mut found = Found::default();
    find(call, args, &mut found)?;
    found.values()
}

fn query_array(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    let mut writer = Writer::default();
    writer.begin(Container::Array)?;
    for value in query(call, args)? {
        if let Value::Jsonb(value) = value {
            writer.jsonb(value.root())?;
        }
    }
    writer.end()?;
    writer.finish().map(Value::Jsonb)
}

fn query_first(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    Ok(query(call, args)?.into_iter().next().unwrap_or_default())
}
