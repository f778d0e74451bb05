//! Functions and operators of arrays.

use std::collections::BTreeSet;

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Registry, define},
    types::{
        Array, DataType, FormatOptions, Value,
        array::{Bounds, bad_subscript, check_dimensions},
        convert::IntoValue,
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
    registry.add("generate_subscripts(anyarray, int4, bool) setof int4", Body::Set(subscripts));
}

fn subscripts(_: &Call<'_>, args: &[Value]) -> Result<Vec<Value>> {
    let [Value::Array(array), Value::Int4(dimension), reverse @ ..] = args else { return Ok(Vec::new()) };
    let all =
        bounds_of(array, *dimension).into_iter().flat_map(|bounds| bounds.lower..=bounds.upper()).map(Value::Int4);
    Ok(if matches!(reverse, [Value::Bool(true)]) { all.rev().collect() } else { all.collect() })
}

/// The element under one subscript for each dimension; NULL where there is none.
fn element_at(array: &Value, subscripts: &[Value]) -> Value {
    let mut found = array;
    for subscript in subscripts {
        let (Value::Array(array), Some(index)) = (found, subscript.as_integer()) else { return Value::Null };
        let Some(position) = array.position(index) else { return Value::Null };
        found = &array.values[position];
    }
    if matches!(found, Value::Array(_)) { Value::Null } else { found.clone() }
}

/// `array[from:to][from:to]`, which begins at 1. Dimensions without bounds are taken whole.
fn slice(array: &Array, bounds: &[Value]) -> Array {
    let (from, to, inner) = match bounds {
        [from, to, inner @ ..] => (from.as_integer(), to.as_integer(), inner),
        _ => (None, None, bounds),
    };
    let (lower, length) = (i64::from(array.lower), array.values.len() as i64);
    let start = from.map_or(0, |from| (from - lower).clamp(0, length));
    let end = to.map_or(length, |to| (to - lower + 1).clamp(start, length));
    let kept = &array.values[start as usize..end as usize];
    let mut values = Vec::with_capacity(kept.len());
    for value in kept {
        match value {
            Value::Array(part) => {
                let part = slice(part, inner);
                if part.values.is_empty() {
                    return part;
                }
                values.push(Value::array(part));
            }
            // More subscripts than dimensions.
            _ if !inner.is_empty() => return Array::new(array.element, Vec::new()),
            value => values.push(value.clone()),
        }
    }
    Array::new(array.element, values)
}

fn access(registry: &mut Registry) {
    registry
        .add("array_subscript_assign(anyarray, anyelement, variadic int4) anyarray", Body::Many(with_element))
        .null_aware();
    registry.add("array_slice_assign(anyarray, anyarray, variadic int4) anyarray", Body::Many(with_slice)).null_aware();
    // The usual case has a body of its own, which borrows the array.
    registry.add(
        "array_subscript(anyarray, int4) anyelement",
        Body::Two(|_, array, at| Ok(element_at(array, std::slice::from_ref(at)))),
    );
    registry.add(
        "array_subscript(anyarray, int4, variadic int4) anyelement",
        Body::Many(|_, args| {
            Ok(args.split_first().map_or(Value::Null, |(array, subscripts)| element_at(array, subscripts)))
        }),
    );
    // Names can be read letter by letter, from 0.
    define!(registry, "array_subscript(name, int4) \"char\"", |_, name: &str, position: i32| {
        let letter = usize::try_from(position).ok().and_then(|position| name.as_bytes().get(position).copied());
        letter.map(Value::Char)
    });
    registry.add(
        "array_slice(anyarray, variadic int4) anyarray",
        Body::Many(|_, args| match args.split_first() {
            Some((Value::Array(array), bounds)) => Ok(Value::array(slice(array, bounds))),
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
        Ok(slice(&Array::new(array.element, array.values[..kept].to_vec()), &[]))
    });
}

/// The bounds of a dimension, from 1.
fn bounds_of(array: &Array, dimension: i32) -> Option<Bounds> {
    array.bounds().get(usize::try_from(dimension).ok()?.checked_sub(1)?).copied()
}

fn measures(registry: &mut Registry) {
    define!(registry, "array_length(anyarray, int4) int4", |_, array: &Array, dimension: i32| {
        bounds_of(array, dimension).map(|bounds| bounds.length as i32)
    });
    define!(registry, "array_lower(anyarray, int4) int4", |_, array: &Array, dimension: i32| {
        bounds_of(array, dimension).map(|bounds| bounds.lower)
    });
    define!(registry, "array_upper(anyarray, int4) int4", |_, array: &Array, dimension: i32| {
        bounds_of(array, dimension).map(Bounds::upper)
    });
    define!(registry, "array_ndims(anyarray) int4", |_, array: &Array| {
        (!array.values.is_empty()).then(|| array.dimensions().len() as i32)
    });
    define!(registry, "array_dims(anyarray) text", |_, array: &Array| {
        let text: String = array.bounds().iter().map(Bounds::to_string).collect();
        (!text.is_empty()).then_some(text)
    });
    define!(registry, "cardinality(anyarray) int4", |_, array: &Array| array.cardinality() as i32);
}

/// An array of the call's result type, which begins where `like` does if that has items.
fn result(call: &Call<'_>, like: &Value, values: Vec<Value>) -> Result<Value> {
    let lower = match like {
        Value::Array(like) if !like.values.is_empty() => Bounds::new(like.lower, values.len())?.lower,
        _ => 1,
    };
    Ok(Array { element: element_type(call), lower, values }.into_value())
}

fn element_type(call: &Call<'_>) -> DataType {
    call.ty.element().unwrap_or(DataType::TEXT)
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
    result(call, array, [head, items(array), tail].concat())
}

/// Arrays of the same number of dimensions one behind the other; one of a dimension less becomes an element of the other.
fn concatenated(call: &Call<'_>, a: &Value, b: &Value) -> Result<Value> {
    let (Value::Array(left), Value::Array(right)) = (a, b) else {
        return Ok(if a.is_null() { b.clone() } else { a.clone() });
    };
    let (left_bounds, right_bounds) = (left.bounds(), right.bounds());
    let (m, n) = (left_bounds.len(), right_bounds.len());
    if m == 0 || n == 0 {
        return Ok(if m == 0 { b.clone() } else { a.clone() });
    }
    check_items(left.values.len() + right.values.len())?;
    let incompatible = |detail: &str| {
        let detail = format!("Arrays {detail} are not compatible for concatenation.");
        Err(SqlError::new(SqlState("2202E"), "cannot concatenate incompatible arrays").detail(detail))
    };
    if m == n {
        return match left_bounds[1..] == right_bounds[1..] {
            true => result(call, a, [&left.values[..], &right.values[..]].concat()),
            false => incompatible("with differing element dimensions"),
        };
    }
    match (m + 1 == n && left_bounds == right_bounds[1..], n + 1 == m && right_bounds == left_bounds[1..]) {
        (true, _) => result(call, b, [std::slice::from_ref(a), &right.values].concat()),
        (_, true) => result(call, a, [&left.values, std::slice::from_ref(b)].concat()),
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
                Value::Array(_) => {
                    result(call, array, items(array).iter().filter(|value| *value != item).cloned().collect())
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
                    Ok(Value::array(changed?))
                }
                _ => Ok(Value::Null),
            }),
        )
        .null_aware();
    registry.add("array_fill(anyelement, int4[]) anyarray", Body::Many(fill)).null_aware();
    registry.add("array_fill(anyelement, int4[], int4[]) anyarray", Body::Many(fill)).null_aware();
}

fn fill(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    let [item, lengths, lowers @ ..] = args else { return Ok(Value::Null) };
    let lengths = numbers_by_dimension(lengths)?;
    let lowers = lowers.first().map_or_else(|| Ok(vec![1; lengths.len()]), numbers_by_dimension)?;
    if lowers.len() != lengths.len() {
        return Err(bad_subscript("wrong number of array subscripts")
            .detail("Low bound array has different size than dimensions array."));
    }
    // A negative length is too large a one, as in PostgreSQL.
    let lengths: Vec<usize> = lengths.into_iter().map(|length| usize::try_from(length).unwrap_or(usize::MAX)).collect();
    let items = lengths.iter().fold(usize::from(!lengths.is_empty()), |total, length| total.saturating_mul(*length));
    check_items(items)?;
    check_bytes(items.saturating_mul(item.size_bytes()))?;
    let bounds = lowers.into_iter().zip(lengths).map(|(lower, length)| Bounds::new(lower, length));
    Ok(Array::shaped(element_type(call), &bounds.collect::<Result<Vec<_>>>()?, vec![item.clone(); items]).into_value())
}

/// The lengths or the lower bounds that `array_fill` is given.
fn numbers_by_dimension(numbers: &Value) -> Result<Vec<i32>> {
    let null = |what: &str| SqlError::new(SqlState("22004"), format!("{what} cannot be null"));
    let Value::Array(numbers) = numbers else { return Err(null("dimension array or low bound array")) };
    if numbers.is_nested() {
        return Err(
            bad_subscript("wrong number of array subscripts").detail("Dimension array must be one dimensional.")
        );
    }
    check_dimensions(numbers.values.len())?;
    let number =
        |value: &Value| if let Value::Int4(number) = value { Ok(*number) } else { Err(null("dimension values")) };
    numbers.values.iter().map(number).collect()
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
            Body::Two(|_, array, item| position(array, item, i32::MIN)),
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
                Value::Array(array) => result(call, &Value::Null, positions(array, item).map(Value::Int4).collect()),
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
    let Value::Array(array) = array else { return Ok(Value::Null) };
    Ok(positions(array, item).find(|subscript| *subscript >= from).into_value())
}

/// The subscripts under which an item stands.
fn positions<'a>(array: &'a Array, item: &'a Value) -> impl Iterator<Item = i32> + 'a {
    (array.lower..=i32::MAX).zip(&array.values).filter(move |(_, value)| *value == item).map(|(subscript, _)| subscript)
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
    Ok(Some(Array::new(DataType::TEXT, values)))
}

/// `array[i][j] = value`.
fn with_element(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    let [array, value, subscripts @ ..] = args else { return Ok(Value::Null) };
    let mut array = or_empty(call, array);
    array.set(&assigned_subscripts(subscripts)?, value.clone())?;
    Ok(array.into_value())
}

/// `array[from:to] = source`. A NULL source changes nothing.
fn with_slice(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    let [array, source, bounds @ ..] = args else { return Ok(Value::Null) };
    let (mut array, bounds) = (or_empty(call, array), assigned_subscripts(bounds)?);
    if let Value::Array(source) = source {
        let given = |bound: i32, left_out: i32| (bound != left_out).then_some(bound);
        let slice: Vec<_> =
            bounds.chunks_exact(2).map(|pair| (given(pair[0], i32::MIN), given(pair[1], i32::MAX))).collect();
        array.set_slice(&slice, source)?;
    }
    Ok(array.into_value())
}

fn or_empty(call: &Call<'_>, array: &Value) -> Array {
    match array {
        Value::Array(array) => Array::clone(array),
        _ => Array::new(element_type(call), Vec::new()),
    }
}

fn assigned_subscripts(subscripts: &[Value]) -> Result<Vec<i32>> {
    let number = |subscript: &Value| match subscript {
        Value::Int4(number) => Ok(*number),
        _ => Err(SqlError::new(SqlState("22004"), "array subscript in assignment must not be null")),
    };
    subscripts.iter().map(number).collect()
}
