//! Looking into documents.

use super::{array_of, one_dimension, signature, subscript};
use crate::{
    error::Result,
    expr::function::{Body, Registry, define},
    types::{
        Array, Jsonb, Value,
        json::{Document, Kind, write_pretty},
    },
};

pub(super) fn register(registry: &mut Registry) {
    for ty in super::TYPES {
        members(registry, ty);
        paths(registry, ty);
        define!(registry, signature(ty, "$_typeof($) text"), |_, document: &Value| Document::of(document)
            .kind()
            .name());
        registry.add(
            signature(ty, "$_array_length($) int4"),
            Body::One(|_, value| {
                let array = array_of(value, |kind| {
                    let shown = if kind == "object" { "non-array" } else { kind };
                    format!("cannot get array length of a {shown}")
                })?;
                Ok(Value::Int4(array.items().count() as i32))
            }),
        );
    }
    containment(registry);
    define!(registry, "jsonb_pretty(jsonb) text", |_, document: &Jsonb| {
        let mut text = String::new();
        write_pretty(document.root(), 0, &mut text).map(|()| text)
    });
}

fn members(registry: &mut Registry, ty: &str) {
    for name in ["->", "$_object_field"] {
        let pattern = format!("{name}($, text) $");
        define!(registry, signature(ty, &pattern), |_, document: Document<'_>, key: &str| document.get(key));
    }
    for name in ["->>", "$_object_field_text"] {
        let pattern = format!("{name}($, text) text");
        define!(registry, signature(ty, &pattern), |_, document: Document<'_>, key: &str| text(document.get(key)?));
    }
    for name in ["->", "$_array_element"] {
        let pattern = format!("{name}($, int4) $");
        define!(registry, signature(ty, &pattern), |_, document: Document<'_>, index: i32| element(document, index));
    }
    for name in ["->>", "$_array_element_text"] {
        let pattern = format!("{name}($, int4) text");
        define!(registry, signature(ty, &pattern), |_, document: Document<'_>, index: i32| {
            text(element(document, index))
        });
    }
}

fn paths(registry: &mut Registry, ty: &str) {
    define!(registry, signature(ty, "#>($, text[]) $"), |_, document: Document<'_>, path: &Array| {
        find(document, path.items())
    });
    define!(registry, signature(ty, "#>>($, text[]) text"), |_, document: Document<'_>, path: &Array| {
        text(find(document, path.items())?)
    });
    registry.add(signature(ty, "$_extract_path($, variadic text) $"), Body::Many(|_, args| extract(args)));
    registry.add(
        signature(ty, "$_extract_path_text($, variadic text) text"),
        Body::Many(|_, args| {
            let found = extract(args)?;
            if found.is_null() {
                Ok(found)
            } else {
                Ok(text(Some(Document::of(&found)))?.map_or(Value::Null, Value::text))
            }
        }),
    );
    if ty == "jsonb" {
        registry.add("jsonb_subscript(jsonb, variadic text) jsonb", Body::Many(|_, args| extract(args)));
    }
}

fn extract(args: &[Value]) -> Result<Value> {
    let Some((document, path)) = args.split_first() else { return Ok(Value::Null) };
    let found = find(crate::types::convert::FromValue::from_value(document)?, path.iter())?;
    Ok(found.map_or(Value::Null, Document::to_value))
}

fn text(document: Option<Document<'_>>) -> Result<Option<String>> {
    Ok(document.map(Document::to_text).transpose()?.flatten().map(String::from))
}

/// A scalar of type `jsonb` has itself as its only item, though not for a path.
fn element(document: Document<'_>, index: i32) -> Option<Document<'_>> {
    match (document, document.kind()) {
        (_, Kind::Array) => document.at(index),
        (Document::Binary(_), kind) if kind != Kind::Object && matches!(index, 0 | -1) => Some(document),
        _ => None,
    }
}

/// What stands at the end of a path; nothing where a step of it is NULL.
fn find<'a, 'p>(mut document: Document<'a>, path: impl Iterator<Item = &'p Value>) -> Result<Option<Document<'a>>> {
    for step in path {
        let Value::Text(step) = step else { return Ok(None) };
        let found = match document.kind() {
            Kind::Object => document.get(step)?,
            Kind::Array => subscript(step).and_then(|index| document.at(index)),
            _ => None,
        };
        match found {
            Some(found) => document = found,
            None => return Ok(None),
        }
    }
    Ok(Some(document))
}

fn containment(registry: &mut Registry) {
    for name in ["@>", "jsonb_contains"] {
        define!(registry, signature("jsonb", &format!("{name}($, $) bool")), |_, a: &Jsonb, b: &Jsonb| {
            a.root().contains(b.root())
        });
    }
    for name in ["<@", "jsonb_contained"] {
        define!(registry, signature("jsonb", &format!("{name}($, $) bool")), |_, a: &Jsonb, b: &Jsonb| {
            b.root().contains(a.root())
        });
    }
    for name in ["?", "jsonb_exists"] {
        define!(registry, signature("jsonb", &format!("{name}($, text) bool")), |_, document: &Jsonb, key: &str| {
            document.root().has_key(key)
        });
    }
    for name in ["?|", "jsonb_exists_any"] {
        define!(
            registry,
            signature("jsonb", &format!("{name}($, text[]) bool")),
            |_, document: &Jsonb, keys: &Array| { Ok(texts(keys)?.any(|key| document.root().has_key(key))) }
        );
    }
    for name in ["?&", "jsonb_exists_all"] {
        define!(
            registry,
            signature("jsonb", &format!("{name}($, text[]) bool")),
            |_, document: &Jsonb, keys: &Array| { Ok(texts(keys)?.all(|key| document.root().has_key(key))) }
        );
    }
}

/// The texts of an array that are not NULL.
pub(super) fn texts(array: &Array) -> Result<impl Iterator<Item = &str>> {
    Ok(one_dimension(array)?.iter().filter_map(|value| match value {
        Value::Text(text) => Some(&**text),
        _ => None,
    }))
}
