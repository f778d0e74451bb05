//! Arrays. Their lower bounds are 1; the vectors of the catalog begin at 0.

use std::{collections::BTreeSet, ops::Range};

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Registry, define},
    types::{
        Array, DataType, FormatOptions, Value,
        array::DIMENSIONS_MAX,
        limit::{check_bytes, check_items, collect_items},
        text::write_text,
    },
};

pub(super) fn register(registry: &mut Registry) {
    access(registry);
    measures(registry);
    building(registry);
    containment(registry);
    text(registry);
    registry.add(
        "unnest(anyarray) setof anyelement",
        Body::Set(|_, args| match args {
            [Value::Array(array)] => Ok(array.items().cloned().collect()),
            _ => Ok(Vec::new()),
        }),
    );
    registry.add("generate_subscripts(anyarray, int4) setof int4", Body::Set(subscripts));
    registry.add("generate_subscripts(int2vector, int4) setof int4", Body::Set(subscripts));
    registry.add("generate_subscripts(oidvector, int4) setof int4", Body::Set(subscripts));
}

fn subscripts(call: &Call<'_>, args: &[Value]) -> Result<Vec<Value>> {
    let [Value::Array(array), Value::Int4(dimension)] = args else { return Ok(Vec::new()) };
    let first = lower_bound(call.arg_type(0)) as i32;
    Ok((0..length(array, *dimension).unwrap_or(0)).map(|at| Value::Int4(first + at)).collect())
}

fn lower_bound(ty: DataType) -> i64 {
    if matches!(ty, DataType::INT2VECTOR | DataType::OIDVECTOR) { 0 } else { 1 }
}

/// The element under one subscript for each dimension; NULL where there is none.
fn element_at(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    let Some((array, subscripts)) = args.split_first() else { return Ok(Value::Null) };
    let mut found = array;
    for subscript in subscripts {
        let (Value::Array(array), Some(index)) = (found, subscript.as_integer()) else { return Ok(Value::Null) };
        let at = usize::try_from(index - lower_bound(call.arg_type(0))).ok();
        let Some(inner) = at.and_then(|at| array.values.get(at)) else { return Ok(Value::Null) };
        found = inner;
    }
    Ok(if matches!(found, Value::Array(_)) { Value::Null } else { found.clone() })
}

/// `array[from:to][from:to]`. Dimensions without bounds are taken whole.
fn slice(array: &Array, bounds: &[Value]) -> Array {
    let [from, to, inner @ ..] = bounds else { return array.clone() };
    let length = array.values.len() as i64;
    let from = from.as_integer().unwrap_or(1).max(1);
    let to = to.as_integer().unwrap_or(length).min(length);
    let kept = if from > to { &[][..] } else { &array.values[from as usize - 1..to as usize] };
    let mut values = Vec::with_capacity(kept.len());
    for value in kept {
        match value {
            Value::Array(part) => {
                let part = slice(part, inner);
                if part.values.is_empty() {
                    return part;
                }
                values.push(Value::Array(Box::new(part)));
            }
            // More subscripts than dimensions.
            _ if !inner.is_empty() => return Array { element: array.element, values: Vec::new() },
            value => values.push(value.clone()),
        }
    }
    Array { element: array.element, values }
}

fn access(registry: &mut Registry) {
    registry
        .add("array_subscript_assign(anyarray, anyelement, variadic int4) anyarray", Body::Many(with_element))
        .null_aware();
    registry.add("array_slice_assign(anyarray, anyarray, variadic int4) anyarray", Body::Many(with_slice)).null_aware();
    registry.add("array_subscript(anyarray, variadic int4) anyelement", Body::Many(element_at));
    registry.add("array_subscript(int2vector, int4) int2", Body::Many(element_at));
    registry.add("array_subscript(oidvector, int4) oid", Body::Many(element_at));
    // Names can be read letter by letter, from 0.
    define!(registry, "array_subscript(name, int4) \"char\"", |_, name: &str, position: i32| {
        let letter = usize::try_from(position).ok().and_then(|position| name.as_bytes().get(position).copied());
        letter.map(Value::Char)
    });
    registry.add(
        "array_slice(anyarray, variadic int4) anyarray",
        Body::Many(|_, args| match args.split_first() {
            Some((Value::Array(array), bounds)) => Ok(Value::Array(Box::new(slice(array, bounds)))),
            _ => Ok(Value::Null),
        }),
    );
    define!(registry, "width_bucket(anycompatible, anycompatiblearray) int4", |_, value: &Value, bounds: &Array| {
        if bounds.is_nested() {
            return Err(SqlError::new(SqlState("2202E"), "thresholds must be one-dimensional array"));
        }
        if bounds.values.iter().any(Value::is_null) {
            return Err(SqlError::new(SqlState("22004"), "thresholds array must not contain NULLs"));
        }
        bounds.values.partition_point(|bound| bound <= value) as i32
    });
    define!(registry, "trim_array(anyarray, int4) anyarray", |_, array: &Array, count: i32| {
        let length = array.values.len();
        let kept = usize::try_from(count).ok().and_then(|count| length.checked_sub(count)).ok_or_else(|| {
            let message = format!("number of elements to trim must be between 0 and {length}");
            SqlError::new(SqlState("2202E"), message)
        })?;
        Ok(Array { element: array.element, values: array.values[..kept].to_vec() })
    });
}

/// The length of a dimension, from 1.
fn length(array: &Array, dimension: i32) -> Option<i32> {
    let index = usize::try_from(dimension).ok()?.checked_sub(1)?;
    array.dimensions().get(index).map(|length| *length as i32)
}

fn measures(registry: &mut Registry) {
    for name in ["array_length", "array_upper"] {
        define!(registry, super::leak(format!("{name}(anyarray, int4) int4")), |_, array: &Array, dimension: i32| {
            length(array, dimension)
        });
    }
    define!(registry, "array_lower(anyarray, int4) int4", |_, array: &Array, dimension: i32| {
        length(array, dimension).map(|_| 1)
    });
    for vector in ["int2vector", "oidvector"] {
        let name = |function: &str| super::leak(format!("{function}({vector}, int4) int4"));
        define!(registry, name("array_upper"), |_, array: &Array, dimension: i32| {
            length(array, dimension).map(|length| length - 1)
        });
        define!(registry, name("array_lower"), |_, array: &Array, dimension: i32| length(array, dimension).map(|_| 0));
    }
    define!(registry, "array_ndims(anyarray) int4", |_, array: &Array| {
        (!array.values.is_empty()).then(|| array.dimensions().len() as i32)
    });
    define!(registry, "array_dims(anyarray) text", |_, array: &Array| {
        let text: String = array.dimensions().iter().map(|length| format!("[1:{length}]")).collect();
        (!text.is_empty()).then_some(text)
    });
    define!(registry, "cardinality(anyarray) int4", |_, array: &Array| array.items().count() as i32);
}

/// An array of the call's result type.
fn result(call: &Call<'_>, values: Vec<Value>) -> Value {
    Value::Array(Box::new(Array { element: call.ty.element().unwrap_or(DataType::TEXT), values }))
}

fn items(value: &Value) -> &[Value] {
    match value {
        Value::Array(array) => &array.values,
        _ => &[],
    }
}

fn is_nested(value: &Value) -> bool {
    matches!(value, Value::Array(array) if array.is_nested())
}

/// One more element, which only an array of one dimension can take.
fn extended(call: &Call<'_>, array: &Value, head: &[Value], tail: &[Value]) -> Result<Value> {
    if is_nested(array) {
        return Err(SqlError::new(SqlState("22000"), "argument must be empty or one-dimensional array"));
    }
    check_items(items(array).len() + 1)?;
    Ok(result(call, [head, items(array), tail].concat()))
}

/// Arrays of the same number of dimensions one behind the other; one of a dimension less becomes an element of the other.
fn concatenated(call: &Call<'_>, a: &Value, b: &Value) -> Result<Value> {
    let (Value::Array(left), Value::Array(right)) = (a, b) else {
        return Ok(if a.is_null() { b.clone() } else { a.clone() });
    };
    let (left_lengths, right_lengths) = (left.dimensions(), right.dimensions());
    let (m, n) = (left_lengths.len(), right_lengths.len());
    if m == 0 || n == 0 {
        return Ok(if m == 0 { b.clone() } else { a.clone() });
    }
    check_items(left.values.len() + right.values.len())?;
    let incompatible = |detail: &str| {
        let detail = format!("Arrays {detail} are not compatible for concatenation.");
        Err(SqlError::new(SqlState("2202E"), "cannot concatenate incompatible arrays").detail(detail))
    };
    if m == n {
        return match left_lengths[1..] == right_lengths[1..] {
            true => Ok(result(call, [&left.values[..], &right.values[..]].concat())),
            false => incompatible("with differing element dimensions"),
        };
    }
    match (m + 1 == n && left_lengths == right_lengths[1..], n + 1 == m && right_lengths == left_lengths[1..]) {
        (true, _) => Ok(result(call, [std::slice::from_ref(a), &right.values].concat())),
        (_, true) => Ok(result(call, [&left.values, std::slice::from_ref(b)].concat())),
        _ if m.abs_diff(n) == 1 => incompatible("with differing dimensions"),
        _ => incompatible(&format!("of {m} and {n} dimensions")),
    }
}

fn building(registry: &mut Registry) {
    for name in ["array_append", "||"] {
        registry
            .add(
                super::leak(format!("{name}(anycompatiblearray, anycompatible) anycompatiblearray")),
                Body::Two(|call, array, item| extended(call, array, &[], std::slice::from_ref(item))),
            )
            .null_aware();
    }
    for name in ["array_prepend", "||"] {
        registry
            .add(
                super::leak(format!("{name}(anycompatible, anycompatiblearray) anycompatiblearray")),
                Body::Two(|call, item, array| extended(call, array, std::slice::from_ref(item), &[])),
            )
            .null_aware();
    }
    for name in ["array_cat", "||"] {
        registry
            .add(
                super::leak(format!("{name}(anycompatiblearray, anycompatiblearray) anycompatiblearray")),
                Body::Two(concatenated),
            )
            .null_aware();
    }
    registry
        .add(
            "array_remove(anycompatiblearray, anycompatible) anycompatiblearray",
            Body::Two(|call, array, item| match array {
                Value::Array(array) if array.is_nested() => {
                    Err(SqlError::unsupported("removing elements from multidimensional arrays"))
                }
                Value::Array(array) => {
                    Ok(result(call, array.values.iter().filter(|value| *value != item).cloned().collect()))
                }
                _ => Ok(Value::Null),
            }),
        )
        .null_aware();
    registry
        .add(
            "array_replace(anycompatiblearray, anycompatible, anycompatible) anycompatiblearray",
            Body::Three(|_, array, from, to| match array {
                Value::Array(array) => {
                    let mut change = |value: &Value| Ok(if value == from { to.clone() } else { value.clone() });
                    let changed: Result<Array> = array.map(array.element, &mut change);
                    Ok(Value::Array(Box::new(changed?)))
                }
                _ => Ok(Value::Null),
            }),
        )
        .null_aware();
    registry.add("array_fill(anyelement, int4[]) anyarray", Body::Two(fill)).null_aware();
}

fn fill(call: &Call<'_>, item: &Value, lengths: &Value) -> Result<Value> {
    let null = |what: &str| Err(SqlError::new(SqlState("22004"), format!("{what} cannot be null")));
    let Value::Array(lengths) = lengths else { return null("dimension array or low bound array") };
    if lengths.is_nested() {
        return Err(SqlError::new(SqlState("2202E"), "wrong number of array subscripts")
            .detail("Dimension array must be one dimensional."));
    }
    if lengths.values.iter().any(Value::is_null) {
        return null("dimension values");
    }
    let count = lengths.values.len();
    if count > DIMENSIONS_MAX {
        let message = format!("number of array dimensions ({count}) exceeds the maximum allowed ({DIMENSIONS_MAX})");
        return Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    // A negative length is too large a one, as in PostgreSQL.
    let sizes = lengths.values.iter().map(|length| usize::try_from(length.as_integer().unwrap_or(0)).ok());
    let sizes: Vec<usize> = sizes.map(|size| size.unwrap_or(usize::MAX)).collect();
    if count == 0 || sizes.contains(&0) {
        return Ok(result(call, Vec::new()));
    }
    let items = sizes.iter().fold(1, |total: usize, size| total.saturating_mul(*size));
    check_items(items)?;
    check_bytes(items.saturating_mul(item.size_bytes()))?;
    let mut filled = item.clone();
    for size in sizes.into_iter().rev() {
        filled = result(call, vec![filled; size]);
    }
    Ok(filled)
}

fn containment(registry: &mut Registry) {
    define!(registry, "@>(anyarray, anyarray) bool", |_, a: &Array, b: &Array| contains(a, b));
    define!(registry, "<@(anyarray, anyarray) bool", |_, a: &Array, b: &Array| contains(b, a));
    define!(registry, "&&(anyarray, anyarray) bool", |_, a: &Array, b: &Array| {
        let known: BTreeSet<&Value> = a.items().collect();
        b.items().any(|item| !item.is_null() && known.contains(item))
    });
    registry
        .add(
            "array_position(anycompatiblearray, anycompatible) int4",
            Body::Two(|_, array, item| position(array, item, 1)),
        )
        .null_aware();
    registry
        .add(
            "array_position(anycompatiblearray, anycompatible, int4) int4",
            Body::Three(|_, array, item, from| match from {
                Value::Int4(from) => position(array, item, *from),
                _ => Err(SqlError::new(SqlState("22004"), "initial position must not be null")),
            }),
        )
        .null_aware();
    registry
        .add(
            "array_positions(anycompatiblearray, anycompatible) int4[]",
            Body::Two(|call, array, item| match array {
                _ if is_nested(array) => Err(one_dimension_only()),
                Value::Array(array) => {
                    let found = array.values.iter().enumerate().filter(|(_, value)| *value == item);
                    Ok(result(call, found.map(|(at, _)| Value::Int4(at as i32 + 1)).collect()))
                }
                _ => Ok(Value::Null),
            }),
        )
        .null_aware();
}

/// By a set: the time must not grow with the product of both lengths.
fn contains(a: &Array, b: &Array) -> bool {
    let known: BTreeSet<&Value> = a.items().collect();
    b.items().all(|item| !item.is_null() && known.contains(item))
}

fn one_dimension_only() -> SqlError {
    SqlError::unsupported("searching for elements in multidimensional arrays")
}

fn position(array: &Value, item: &Value, from: i32) -> Result<Value> {
    if is_nested(array) {
        return Err(one_dimension_only());
    }
    let skip = (from.max(1) - 1) as usize;
    let found = items(array).iter().enumerate().skip(skip).find(|(_, value)| *value == item);
    Ok(found.map_or(Value::Null, |(at, _)| Value::Int4(at as i32 + 1)))
}

fn text(registry: &mut Registry) {
    define!(registry, "array_to_string(anyarray, text) text", |call, array: &Array, delimiter: &str| {
        join(array, delimiter, None, call.context.format())
    })
    .stable();
    define!(
        registry,
        "array_to_string(anyarray, text, text) text",
        |call, array: Option<&Array>, delimiter: Option<&str>, null: Option<&str>| {
            match array.zip(delimiter) {
                Some((array, delimiter)) => join(array, delimiter, null, call.context.format()).map(Some),
                None => Ok(None),
            }
        }
    )
    .null_aware()
    .stable();
    define!(registry, "string_to_array(text, text) text[]", |_, text: Option<&str>, delimiter: Option<&str>| {
        split(text, delimiter, None)
    })
    .null_aware();
    define!(
        registry,
        "string_to_array(text, text, text) text[]",
        |_, text: Option<&str>, delimiter: Option<&str>, null: Option<&str>| { split(text, delimiter, null) }
    )
    .null_aware();
    registry.add("string_to_table(text, text) setof text", Body::Set(|_, args| split_rows(args))).null_aware();
    registry.add("string_to_table(text, text, text) setof text", Body::Set(|_, args| split_rows(args))).null_aware();
}

fn split_rows(args: &[Value]) -> Result<Vec<Value>> {
    let text = |value: Option<&Value>| match value {
        Some(Value::Text(text)) => Some(text.clone()),
        _ => None,
    };
    let (subject, delimiter) = (text(args.first()), text(args.get(1)));
    split(subject.as_deref(), delimiter.as_deref(), text(args.get(2)).as_deref())
        .map(|array| array.map_or(Vec::new(), |array| array.values))
}

fn join(array: &Array, delimiter: &str, null: Option<&str>, options: &FormatOptions) -> Result<String> {
    let mut out = String::new();
    let mut first = true;
    for value in array.items() {
        if value.is_null() && null.is_none() {
            continue;
        }
        if !first {
            out.push_str(delimiter);
        }
        first = false;
        match (value, null) {
            (Value::Null, Some(null)) => out.push_str(null),
            (value, _) => write_text(value, array.element, options, &mut out),
        }
        check_bytes(out.len())?;
    }
    Ok(out)
}

/// A NULL delimiter splits into characters, an empty one not at all.
fn split(text: Option<&str>, delimiter: Option<&str>, null: Option<&str>) -> Result<Option<Array>> {
    let Some(text) = text else { return Ok(None) };
    let item = |part: &str| if null == Some(part) { Value::Null } else { Value::text(part) };
    let values = match delimiter {
        _ if text.is_empty() => Vec::new(),
        None => collect_items(text.char_indices().map(|(at, c)| item(&text[at..at + c.len_utf8()])))?,
        Some("") => vec![item(text)],
        Some(delimiter) => collect_items(text.split(delimiter).map(item))?,
    };
    Ok(Some(Array { element: DataType::TEXT, values }))
}

/// `array[i][j] = value`.
fn with_element(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    let [array, value, subscripts @ ..] = args else { return Ok(Value::Null) };
    if let Value::Array(array) = array
        && ![0, subscripts.len()].contains(&array.dimensions().len())
    {
        return Err(bad_subscript("wrong number of array subscripts"));
    }
    let bounds: Vec<Value> = subscripts.iter().flat_map(|subscript| [subscript.clone(), subscript.clone()]).collect();
    with_items(call, array, &bounds, &mut std::iter::once(value))
}

/// `array[from:to] = source`. A NULL source changes nothing.
fn with_slice(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    match args {
        [array, Value::Array(source), bounds @ ..] => with_items(call, array, bounds, &mut source.items()),
        _ => Ok(args.first().cloned().unwrap_or_default()),
    }
}

/// Returns the array with items of `source` between two bounds for each dimension. An empty array takes that shape, and one of one
/// dimension grows at its end.
fn with_items(
    call: &Call<'_>,
    array: &Value,
    bounds: &[Value],
    source: &mut dyn Iterator<Item = &Value>,
) -> Result<Value> {
    let mut whole = Array { element: call.ty.element().unwrap_or(DataType::TEXT), values: items(array).to_vec() };
    let (lengths, count) = (whole.dimensions(), bounds.len() / 2);
    if count > if lengths.is_empty() { DIMENSIONS_MAX } else { lengths.len() } {
        return Err(bad_subscript("wrong number of array subscripts"));
    }
    let mut ranges = Vec::new();
    for dimension in 0..count.max(lengths.len()) {
        let length = lengths.get(dimension).map_or(0, |length| *length as i32);
        let bound = |at: usize, left_out: i32, otherwise: i32| match bounds.get(2 * dimension + at) {
            Some(Value::Int4(bound)) if *bound != left_out => Ok(*bound),
            Some(Value::Null) => {
                Err(SqlError::new(SqlState("22004"), "array subscript in assignment must not be null"))
            }
            _ if length == 0 => Err(bad_subscript("array slice subscript must provide both boundaries")),
            _ => Ok(otherwise),
        };
        let (from, to) = (bound(0, i32::MIN, 1)?, bound(1, i32::MAX, length)?);
        if from > to {
            return Err(bad_subscript("upper bound cannot be less than lower bound"));
        }
        if lengths.len() > 1 && (from < 1 || to > length) {
            return Err(bad_subscript("array subscript out of range"));
        }
        if from < 1 || from > 1 && length == 0 {
            return Err(SqlError::unsupported("an array that does not begin at 1"));
        }
        check_items(to as usize)?;
        ranges.push(from as usize - 1..to as usize);
    }
    put_items(&mut whole, &ranges, source)?;
    Ok(Value::Array(Box::new(whole)))
}

fn put_items(array: &mut Array, ranges: &[Range<usize>], source: &mut dyn Iterator<Item = &Value>) -> Result<()> {
    let Some((range, inner)) = ranges.split_first() else { return Ok(()) };
    for position in range.clone() {
        if array.values.len() <= position {
            let empty = (!inner.is_empty())
                .then(|| Value::Array(Box::new(Array { element: array.element, values: Vec::new() })));
            array.values.resize(position + 1, empty.unwrap_or_default());
        }
        match &mut array.values[position] {
            Value::Array(part) if !inner.is_empty() => put_items(part, inner, source)?,
            item => item.clone_from(source.next().ok_or_else(|| bad_subscript("source array too small"))?),
        }
    }
    Ok(())
}

fn bad_subscript(message: &str) -> SqlError {
    SqlError::new(SqlState("2202E"), message)
}
