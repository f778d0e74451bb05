//! Documents with something changed.

use super::{access::texts, invalid, one_dimension, subscript};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Registry, define},
    stack,
    types::{
        Array, Jsonb, Value,
        json::{Container, DEPTH_MAX, Json, Node, Sink, Writer},
        limit::check_items,
    },
};

pub(super) fn register(registry: &mut Registry) {
    for name in ["||", "jsonb_concat"] {
        let signature = super::signature("jsonb", &format!("{name}($, $) $"));
        define!(registry, signature, |_, a: &Jsonb, b: &Jsonb| concatenated(a.root(), b.root()));
    }
    for name in ["-", "jsonb_delete"] {
        let signature = |argument: &str| super::signature("jsonb", &format!("{name}($, {argument}) $"));
        define!(registry, signature("text"), |_, document: &Jsonb, key: &str| without(document, &[key]));
        define!(registry, signature("text[]"), |_, document: &Jsonb, keys: &Array| {
            without(document, &texts(keys)?.collect::<Vec<&str>>())
        });
        define!(registry, signature("int4"), |_, document: &Jsonb, index: i32| without_item(document, index));
    }
    for name in ["#-", "jsonb_delete_path"] {
        let signature = super::signature("jsonb", &format!("{name}($, text[]) $"));
        define!(registry, signature, |_, document: &Jsonb, path: &Array| {
            changed(document, path, Edit::Delete, "cannot delete path in scalar")
        });
    }
    setting(registry);
}

const CANNOT_SET: &str = "cannot set path in scalar";

fn setting(registry: &mut Registry) {
    define!(registry, "jsonb_set(jsonb, text[], jsonb) jsonb", |_, document: &Jsonb, path: &Array, value: &Jsonb| {
        changed(document, path, Edit::Set { value: value.root(), create: true }, CANNOT_SET)
    });
    registry.add(
        "jsonb_set(jsonb, text[], jsonb, bool) jsonb",
        Body::Many(|_, args| match args {
            [Value::Jsonb(document), Value::Array(path), Value::Jsonb(value), Value::Bool(create)] => {
                changed(document, path, Edit::Set { value: value.root(), create: *create }, CANNOT_SET)
                    .map(Value::Jsonb)
            }
            _ => Ok(Value::Null),
        }),
    );
    define!(
        registry,
        "jsonb_insert(jsonb, text[], jsonb) jsonb",
        |_, document: &Jsonb, path: &Array, value: &Jsonb| {
            changed(document, path, Edit::Insert { value: value.root(), after: false }, CANNOT_SET)
        }
    );
    registry.add(
        "jsonb_insert(jsonb, text[], jsonb, bool) jsonb",
        Body::Many(|_, args| match args {
            [Value::Jsonb(document), Value::Array(path), Value::Jsonb(value), Value::Bool(after)] => {
                changed(document, path, Edit::Insert { value: value.root(), after: *after }, CANNOT_SET)
                    .map(Value::Jsonb)
            }
            _ => Ok(Value::Null),
        }),
    );
    for arguments in ["jsonb, text[], jsonb", "jsonb, text[], jsonb, bool", "jsonb, text[], jsonb, bool, text"] {
        let signature = super::leak(format!("jsonb_set_lax({arguments}) jsonb"));
        registry.add(signature, Body::Many(|_, args| set_lax(args))).null_aware();
    }
    // `SET column['a'][1] = value`: the column, the value, the subscripts.
    registry
        .add("jsonb_subscript_assign(jsonb, jsonb, variadic text) jsonb", Body::Many(|_, args| assigned(args)))
        .null_aware();
}

/// `jsonb_set`, where a NULL for the new value means what the last argument says.
fn set_lax(args: &[Value]) -> Result<Value> {
    let [Value::Jsonb(document), Value::Array(path), value, rest @ ..] = args else { return Ok(Value::Null) };
    let create = match rest.first() {
        Some(Value::Bool(create)) => *create,
        Some(_) => return Ok(Value::Null),
        None => true,
    };
    let set = |value: Node<'_>| changed(document, path, Edit::Set { value, create }, CANNOT_SET).map(Value::Jsonb);
    let treatment = match rest.get(1) {
        Some(Value::Text(treatment)) => treatment,
        Some(_) => "",
        None => "use_json_null",
    };
    match (value, treatment) {
        (_, "") => Err(unknown_treatment()),
        (Value::Jsonb(value), _) => set(value.root()),
        (_, "use_json_null") => set(null()?.root()),
        (_, "delete_key") => changed(document, path, Edit::Delete, "cannot delete path in scalar").map(Value::Jsonb),
        (_, "return_target") => Ok(Value::Jsonb(document.clone())),
        (_, "raise_exception") => Err(SqlError::new(SqlState("22004"), "JSON value must not be null")
            .detail("Exception was raised because null_value_treatment is \"raise_exception\".")
            .hint(
                "To avoid, either change the null_value_treatment argument or ensure that an SQL NULL is not passed.",
            )),
        _ => Err(unknown_treatment()),
    }
}

fn unknown_treatment() -> SqlError {
    invalid("null_value_treatment must be \"delete_key\", \"return_target\", \"use_json_null\", or \"raise_exception\"")
}

fn null() -> Result<Jsonb> {
    let mut writer = Writer::default();
    writer.null()?;
    writer.finish()
}

fn assigned(args: &[Value]) -> Result<Value> {
    let [document, value, path @ ..] = args else { return Ok(Value::Null) };
    if path.iter().any(Value::is_null) {
        return Err(SqlError::new(SqlState("22004"), "jsonb subscript in assignment must not be null"));
    }
    let Value::Jsonb(document) = document else { return Ok(Value::Null) };
    let null = null()?;
    let value = if let Value::Jsonb(value) = value { value } else { &null };
    let change = Change { path, edit: Edit::Assign { value: value.root() } };
    change.apply(document).map(Value::Jsonb)
}

/// `||`: objects are merged, everything else is made an array.
fn concatenated(a: Node<'_>, b: Node<'_>) -> Result<Jsonb> {
    let mut writer = Writer::default();
    if let (Json::Object(first), Json::Object(second)) = (a.view(), b.view()) {
        writer.begin(Container::Object)?;
        for (key, value) in first.iter().chain(second.iter()) {
            writer.key(key)?;
            writer.jsonb(value)?;
        }
    } else {
        writer.begin(Container::Array)?;
        for part in [a, b] {
            match part.view() {
                Json::Array(items) => items.iter().try_for_each(|item| writer.jsonb(item))?,
                _ => writer.jsonb(part)?,
            }
        }
    }
    writer.end()?;
    writer.finish()
}

/// Without these keys, or these strings in an array.
fn without(document: &Jsonb, keys: &[&str]) -> Result<Jsonb> {
    let mut writer = Writer::default();
    match document.root().view() {
        Json::Object(members) => {
            writer.begin(Container::Object)?;
            for (key, value) in members.iter().filter(|(key, _)| !keys.contains(key)) {
                writer.key(key)?;
                writer.jsonb(value)?;
            }
        }
        Json::Array(items) => {
            writer.begin(Container::Array)?;
            for item in items.iter().filter(|item| !matches!(item.view(), Json::String(text) if keys.contains(&text))) {
                writer.jsonb(item)?;
            }
        }
        _ => return Err(invalid("cannot delete from scalar")),
    }
    writer.end()?;
    writer.finish()
}

fn without_item(document: &Jsonb, index: i32) -> Result<Jsonb> {
    let items = match document.root().view() {
        Json::Array(items) => items,
        Json::Object(_) => return Err(invalid("cannot delete from object using integer index")),
        _ => return Err(invalid("cannot delete from scalar")),
    };
    let position = if index < 0 { items.len() as i64 + i64::from(index) } else { i64::from(index) };
    let mut writer = Writer::default();
    writer.begin(Container::Array)?;
    for (_, item) in items.iter().enumerate().filter(|(at, _)| *at as i64 != position) {
        writer.jsonb(item)?;
    }
    writer.end()?;
    writer.finish()
}

fn changed(document: &Jsonb, path: &Array, edit: Edit<'_>, scalar: &str) -> Result<Jsonb> {
    let path = one_dimension(path)?;
    let is_empty = match document.root().view() {
        Json::Array(items) => items.is_empty(),
        Json::Object(members) => members.is_empty(),
        _ => return Err(invalid(scalar)),
    };
    let creates = !matches!(edit, Edit::Delete | Edit::Set { create: false, .. });
    if path.is_empty() || is_empty && !creates {
        return Ok(document.clone());
    }
    Change { path, edit }.apply(document)
}

/// What becomes of the place at the end of a path.
#[derive(Clone, Copy)]
enum Edit<'a> {
    Delete,
    /// Replaced; with `create` it may also be new.
    Set {
        value: Node<'a>,
        create: bool,
    },
    /// A new one before or behind it.
    Insert {
        value: Node<'a>,
        after: bool,
    },
    /// Replaced, and everything made that is missing on the way there.
    Assign {
        value: Node<'a>,
    },
}

struct Change<'a> {
    path: &'a [Value],
    edit: Edit<'a>,
}

impl Change<'_> {
    fn apply(&self, document: &Jsonb) -> Result<Jsonb> {
        let mut writer = Writer::default();
        self.change(0, document.root(), &mut writer)?;
        writer.finish()
    }

    fn step(&self, level: usize) -> Result<&str> {
        match self.path.get(level) {
            Some(Value::Text(step)) => Ok(step),
            _ => {
                let message = format!("path element at position {} is null", level + 1);
                Err(SqlError::new(SqlState("22004"), message))
            }
        }
    }

    fn is_last(&self, level: usize) -> bool {
        level + 1 == self.path.len()
    }

    /// What is put in where the place at the end of the path does not exist.
    fn created(&self) -> Option<Node<'_>> {
        match self.edit {
            Edit::Set { value, create: true } | Edit::Insert { value, .. } | Edit::Assign { value } => Some(value),
            Edit::Set { .. } | Edit::Delete => None,
        }
    }

    /// Writes a value that is `level` steps down the path.
    fn change(&self, level: usize, node: Node<'_>, writer: &mut Writer) -> Result<()> {
        match node.view() {
            Json::Object(_) => stack::level(|| self.change_object(level, node, writer)),
            Json::Array(_) => stack::level(|| self.change_array(level, node, writer)),
            _ if matches!(self.edit, Edit::Assign { .. }) => Err(invalid("cannot replace existing key")
                .detail("The path assumes key is a composite object, but it is a scalar value.")),
            _ => writer.jsonb(node),
        }
    }

    fn change_object(&self, level: usize, node: Node<'_>, writer: &mut Writer) -> Result<()> {
        let Json::Object(members) = node.view() else { return writer.jsonb(node) };
        let step = self.step(level)?;
        writer.begin(Container::Object)?;
        for (key, value) in members.iter() {
            if key == step && self.is_last(level) {
                let (Edit::Set { value, .. } | Edit::Assign { value }) = self.edit else {
                    if matches!(self.edit, Edit::Delete) {
                        continue;
                    }
                    return Err(invalid("cannot replace existing key")
                        .hint("Try using the function jsonb_set to replace key value."));
                };
                writer.key(key)?;
                writer.jsonb(value)?;
                continue;
            }
            writer.key(key)?;
            if key == step { self.change(level + 1, value, writer)? } else { writer.jsonb(value)? }
        }
        if members.get(step).is_none() {
            match (self.created(), self.edit) {
                (Some(value), _) if self.is_last(level) => {
                    writer.key(step)?;
                    writer.jsonb(value)?;
                }
                (_, Edit::Assign { .. }) => {
                    writer.key(step)?;
                    self.complete(level + 1, writer)?;
                }
                _ => {}
            }
        }
        writer.end()
    }

    fn change_array(&self, level: usize, node: Node<'_>, writer: &mut Writer) -> Result<()> {
        let Json::Array(items) = node.view() else { return writer.jsonb(node) };
        let step = self.step(level)?;
        let index = subscript(step).ok_or_else(|| {
            let message = format!("path element at position {} is not an integer: \"{step}\"", level + 1);
            SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
        })?;
        let assigns = matches!(self.edit, Edit::Assign { .. });
        let from_start = if index < 0 { i64::from(index) + items.len() as i64 } else { i64::from(index) };
        // `None`: before the first item.
        let position = usize::try_from(from_start).ok();
        if position.is_none() && assigns {
            return Err(invalid(format!("path element at position {} is out of range: {index}", level + 1)));
        }
        let created = self.created().filter(|_| self.is_last(level));
        writer.begin(Container::Array)?;
        if let (None, Some(value)) = (position, created) {
            writer.jsonb(value)?;
        }
        for (at, item) in items.iter().enumerate() {
            match self.edit {
                _ if Some(at) != position => writer.jsonb(item)?,
                _ if !self.is_last(level) => self.change(level + 1, item, writer)?,
                Edit::Delete => {}
                Edit::Set { value, .. } | Edit::Assign { value } => writer.jsonb(value)?,
                Edit::Insert { value, after } => {
                    let (first, second) = if after { (item, value) } else { (value, item) };
                    writer.jsonb(first)?;
                    writer.jsonb(second)?;
                }
            }
        }
        if let Some(position) = position.filter(|position| *position >= items.len()) {
            if assigns {
                write_nulls(position - items.len(), writer)?;
            }
            match created {
                Some(value) => writer.jsonb(value)?,
                None if assigns => self.complete(level + 1, writer)?,
                None => {}
            }
        }
        writer.end()
    }

    /// The rest of the path where nothing is there yet: an array for each number, an object for each other step.
    fn complete(&self, level: usize, writer: &mut Writer) -> Result<()> {
        let Edit::Assign { value } = self.edit else { return Ok(()) };
        if level == self.path.len() {
            return writer.jsonb(value);
        }
        if level > DEPTH_MAX {
            return Err(SqlError::too_deep());
        }
        let step = self.step(level)?;
        match subscript(step) {
            Some(index) => {
                writer.begin(Container::Array)?;
                write_nulls(usize::try_from(index).unwrap_or(0), writer)?;
            }
            None => {
                writer.begin(Container::Object)?;
                writer.key(step)?;
            }
        }
        stack::level(|| self.complete(level + 1, writer))?;
        writer.end()
    }
}

fn write_nulls(count: usize, writer: &mut Writer) -> Result<()> {
    check_items(count)?;
    (0..count).try_for_each(|_| writer.null())
}
