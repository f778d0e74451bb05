//! Ranges and multiranges. Most of it is the same for both: lists of spans (`types::described::range`).

use super::leak;
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Registry, define},
    types::{
        DataType, Described, Value,
        convert::IntoValue,
        described::{
            Describe,
            range::{self, Cut, Multirange, Range, RangeFamily, Span, contains, hull, inclusive, overlaps},
        },
        registry as types,
    },
};

pub(super) fn register(registry: &mut Registry) {
    constructors(registry);
    tests(registry);
    parts(registry);
    arithmetic(registry);
}

fn spans(value: &Value) -> &[Span] {
    match value {
        Value::Described(Described::Range(range)) => range.spans(),
        Value::Described(Described::Multirange(multirange)) => multirange.spans(),
        _ => &[],
    }
}

fn flags_of(flags: &Value) -> Result<(bool, bool)> {
    match flags {
        Value::Text(flags) => match &**flags {
            "[]" => Ok((true, true)),
            "[)" => Ok((true, false)),
            "(]" => Ok((false, true)),
            "()" => Ok((false, false)),
            _ => Err(SqlError::new(SqlState::SYNTAX_ERROR, "invalid range bound flags")
                .hint("Valid values are \"[]\", \"[)\", \"(]\", and \"()\".")),
        },
        _ => Err(SqlError::new(SqlState("22000"), "range constructor flags argument must not be null")),
    }
}

fn made(call: &Call<'_>, lower: &Value, upper: &Value, flags: (bool, bool)) -> Result<Value> {
    let bound = |value: &Value| Some(value.clone()).filter(|value| !value.is_null());
    Range::new(call.ty, (bound(lower), flags.0), (bound(upper), flags.1)).map(IntoValue::into_value)
}

fn joined(call: &Call<'_>, ranges: &[Value]) -> Result<Value> {
    if ranges.iter().any(Value::is_null) {
        return Err(SqlError::new(SqlState("22004"), "multirange values cannot contain null members"));
    }
    Ok(Multirange::new(call.ty, ranges.iter().flat_map(spans).cloned().collect()).into_value())
}

/// Those in angle brackets serve the ranges of users (`internal::constructor`).
fn constructors(registry: &mut Registry) {
    registry
        .add(
            "<range>(any, any, text) any",
            Body::Three(|call, lower, upper, flags| made(call, lower, upper, flags_of(flags)?)),
        )
        .null_aware();
    registry.add(
        "<multirange>(any) any",
        Body::One(|call, ranges| match ranges {
            Value::Array(array) if matches!(array.values.first(), Some(Value::Array(_))) => {
                Err(SqlError::new(SqlState("21000"), "multiranges cannot be constructed from multidimensional arrays"))
            }
            Value::Array(array) => joined(call, &array.values),
            range => joined(call, std::slice::from_ref(range)),
        }),
    );
    for RangeFamily { range, multirange, values } in range::built_in() {
        let name = |ty: DataType| types::get(ty).map_or("", |info| info.name);
        let (range, multirange, values) = (name(range), name(multirange), name(values));
        registry
            .add(
                leak(format!("{range}({values}, {values}) {range}")),
                Body::Two(|call, lower, upper| made(call, lower, upper, (true, false))),
            )
            .null_aware();
        registry
            .add(
                leak(format!("{range}({values}, {values}, text) {range}")),
                Body::Three(|call, lower, upper, flags| made(call, lower, upper, flags_of(flags)?)),
            )
            .null_aware();
        registry.add(
            leak(format!("{multirange}() {multirange}")),
            Body::Zero(|call| Ok(Multirange::new(call.ty, Vec::new()).into_value())),
        );
        registry
            .add(
                leak(format!("{multirange}(variadic {range}) {multirange}")),
                Body::Many(|call, ranges| match ranges {
                    [Value::Null] => Ok(Value::Null),
                    _ => joined(call, ranges),
                }),
            )
            .null_aware();
    }
}

/// Whether the first ends before the second one begins.
fn before(a: &[Span], b: &[Span]) -> bool {
    matches!((hull(a), hull(b)), (Some((_, end)), Some((start, _))) if end <= start)
}

fn adjacent(a: &[Span], b: &[Span]) -> bool {
    matches!((hull(a), hull(b)), (Some(a), Some(b)) if a.1 == b.0 || b.1 == a.0)
}

/// Whether the first reaches no further up than the second one.
fn ends_within(a: &[Span], b: &[Span]) -> bool {
    matches!((hull(a), hull(b)), (Some(a), Some(b)) if a.1 <= b.1)
}

fn begins_within(a: &[Span], b: &[Span]) -> bool {
    matches!((hull(a), hull(b)), (Some(a), Some(b)) if a.0 >= b.0)
}

fn has(ranges: &Value, value: &Value) -> bool {
    contains(spans(ranges), &[(Cut::At(value.clone(), false), Cut::At(value.clone(), true))])
}

fn tests(registry: &mut Registry) {
    macro_rules! test {
        ($($name:literal => $test:expr),+) => {
            for (left, right) in [
                ("anyrange", "anyrange"),
                ("anyrange", "anymultirange"),
                ("anymultirange", "anyrange"),
                ("anymultirange", "anymultirange"),
            ] {
                $(
                    registry.add(leak(format!("{}({left}, {right}) bool", $name)), Body::Two(|_, a, b| {
                        let test: fn(&[Span], &[Span]) -> bool = $test;
                        Ok(Value::Bool(test(spans(a), spans(b))))
                    }));
                )+
            }
        };
    }
    test!(
        "@>" => contains, "<@" => |a, b| contains(b, a), "&&" => overlaps, "<<" => before, ">>" => |a, b| before(b, a),
        "&<" => ends_within, "&>" => begins_within, "-|-" => adjacent
    );
    for ty in ["anyrange", "anymultirange"] {
        define!(registry, leak(format!("@>({ty}, anyelement) bool")), |_, a: &Value, b: &Value| has(a, b));
        define!(registry, leak(format!("<@(anyelement, {ty}) bool")), |_, a: &Value, b: &Value| has(b, a));
    }
}

fn parts(registry: &mut Registry) {
    for ty in ["anyrange", "anymultirange"] {
        let signature = |pattern: &str| leak(pattern.replace('$', ty));
        define!(registry, signature("lower($) anyelement"), |_, a: &Value| {
            hull(spans(a)).and_then(|(low, _)| low.value().cloned())
        });
        define!(registry, signature("upper($) anyelement"), |_, a: &Value| {
            hull(spans(a)).and_then(|(_, high)| high.value().cloned())
        });
        define!(registry, signature("isempty($) bool"), |_, a: &Value| spans(a).is_empty());
        define!(registry, signature("lower_inc($) bool"), |_, a: &Value| {
            spans(a).first().is_some_and(|span| inclusive(span).0)
        });
        define!(registry, signature("upper_inc($) bool"), |_, a: &Value| {
            spans(a).last().is_some_and(|span| inclusive(span).1)
        });
        define!(registry, signature("lower_inf($) bool"), |_, a: &Value| {
            spans(a).first().is_some_and(|span| span.0 == Cut::Least)
        });
        define!(registry, signature("upper_inf($) bool"), |_, a: &Value| {
            spans(a).last().is_some_and(|span| span.1 == Cut::Greatest)
        });
    }
    define!(registry, "multirange(anyrange) anymultirange", |call, a: &Range| {
        Multirange::new(call.ty, a.spans().to_vec())
    });
    registry.add(
        "unnest(anymultirange) setof anyrange",
        Body::Set(|_, args| match args {
            [Value::Described(Described::Multirange(all))] => Ok(all.ranges().map(IntoValue::into_value).collect()),
            _ => Ok(Vec::new()),
        }),
    );
}

/// The one range that came out.
fn one(ty: DataType, spans: Vec<Span>, what: &str) -> Result<Range> {
    if spans.len() > 1 {
        return Err(SqlError::new(SqlState("22000"), format!("result of range {what} would not be contiguous")));
    }
    Ok(Range::of_span(ty, spans.into_iter().next()))
}

fn whole(ty: DataType, spans: &[Span]) -> Range {
    Range::of_span(ty, hull(spans).map(|(low, high)| (low.clone(), high.clone())))
}

fn arithmetic(registry: &mut Registry) {
    define!(registry, "+(anyrange, anyrange) anyrange", |_, a: &Range, b: &Range| {
        one(a.ty(), range::union([a.spans(), b.spans()].concat()), "union")
    });
    define!(registry, "*(anyrange, anyrange) anyrange", |_, a: &Range, b: &Range| {
        one(a.ty(), range::intersection(a.spans(), b.spans()), "intersection")
    });
    define!(registry, "-(anyrange, anyrange) anyrange", |_, a: &Range, b: &Range| {
        one(a.ty(), range::minus(a.spans(), b.spans()), "difference")
    });
    define!(registry, "+(anymultirange, anymultirange) anymultirange", |_, a: &Multirange, b: &Multirange| {
        Multirange::new(a.ty(), [a.spans(), b.spans()].concat())
    });
    define!(registry, "*(anymultirange, anymultirange) anymultirange", |_, a: &Multirange, b: &Multirange| {
        Multirange::new(a.ty(), range::intersection(a.spans(), b.spans()))
    });
    define!(registry, "-(anymultirange, anymultirange) anymultirange", |_, a: &Multirange, b: &Multirange| {
        Multirange::new(a.ty(), range::minus(a.spans(), b.spans()))
    });
    define!(registry, "range_merge(anyrange, anyrange) anyrange", |_, a: &Range, b: &Range| {
        whole(a.ty(), &range::union([a.spans(), b.spans()].concat()))
    });
    define!(registry, "range_merge(anymultirange) anyrange", |call, a: &Multirange| whole(call.ty, a.spans()));
}

/// `range_agg`: all that lies in any of the ranges, of which there is one.
pub(crate) fn gathered(values: &[Value]) -> Value {
    let found = values.first().map(crate::types::binary::type_of);
    let Some(ty) = found.and_then(DataType::multirange) else { return Value::Null };
    Multirange::new(ty, values.iter().flat_map(spans).cloned().collect()).into_value()
}

/// `range_intersect_agg`: what lies in both.
pub(crate) fn common(a: &Value, b: &Value) -> Value {
    let common = range::intersection(spans(a), spans(b));
    match a {
        Value::Described(Described::Range(range)) => Range::of_span(range.ty(), common.into_iter().next()).into_value(),
        Value::Described(Described::Multirange(all)) => Multirange::new(all.ty(), common).into_value(),
        _ => Value::Null,
    }
}
