//! Access methods and operator classes of CREATE INDEX: which exist, and what each accepts.

use std::collections::BTreeMap;

use sqlparser::ast;

use super::constraint::refuse_unordered;
use crate::{
    catalog::details::{IndexOptions, Method},
    encode::classes,
    error::{Result, SqlError, SqlState},
    names::object_name,
    parse::operator_class,
    types::{DataType, registry},
};

const COLUMNS_MAX: usize = 32;

pub(super) fn options(create: &ast::CreateIndex) -> Result<IndexOptions> {
    let method = method_named(create.using.as_ref().map(ToString::to_string))?;
    let name = method.name();
    if create.columns.len() > COLUMNS_MAX {
        return Err(SqlError::new(
            SqlState("54011"),
            format!("cannot use more than {COLUMNS_MAX} columns in an index"),
        ));
    }
    let for_btree = [
        (create.unique, "unique indexes"),
        (!create.include.is_empty(), "included columns"),
        (create.columns.len() > 1 && method == Method::Hash, "multicolumn indexes"),
        (create.columns.iter().any(|key| key.column.options.sort.is_some()), "ASC/DESC options"),
    ];
    if let Some((_, what)) = for_btree.iter().find(|(is_asked, _)| *is_asked && method != Method::BTree) {
        return Err(SqlError::new(
            SqlState::FEATURE_NOT_SUPPORTED,
            format!("access method \"{name}\" does not support {what}"),
        ));
    }
    let classes = classes(method, &create.columns)?;
    Ok(IndexOptions { method, classes, nulls_are_equal: create.nulls_distinct == Some(false) })
}

/// The method of `USING`, as it was written.
pub(super) fn method_named(using: Option<String>) -> Result<Method> {
    let name = using.map_or("btree".to_owned(), |using| using.trim_matches('"').to_lowercase());
    let found = Method::ALL.into_iter().find(|(_, known, _)| *known == name);
    found.map(|(method, ..)| method).ok_or_else(|| SqlError::unsupported(format!("access method \"{name}\"")))
}

/// The operator classes that are named and are not the defaults, by position.
pub(super) fn classes(method: Method, columns: &[ast::IndexColumn]) -> Result<BTreeMap<usize, String>> {
    let mut classes = BTreeMap::new();
    for (position, class) in columns.iter().enumerate().filter_map(|(at, key)| Some((at, key.operator_class.as_ref()?)))
    {
        let (_, class) = object_name(class)?;
        let (class, _) = operator_class(&class);
        if !is_default(method, class) {
            classes.insert(position, class.to_owned());
        }
    }
    Ok(classes)
}

/// Returns the `siglen` of the operator class of a part of a key, in bytes. Fails with 22023 for one that PostgreSQL does not take.
pub(super) fn signature_length(method: Method, part: &ast::IndexColumn) -> Result<Option<i32>> {
    const BYTES_MAX: i32 = 2024;
    let Some((_, class)) = part.operator_class.as_ref().map(object_name).transpose()? else { return Ok(None) };
    let (class, Some(length)) = operator_class(&class) else { return Ok(None) };
    let message = match length.parse() {
        _ if method != Method::Gist => format!("operator class {class} has no options"),
        Ok(bytes @ 1..=BYTES_MAX) => return Ok(Some(bytes)),
        Ok(_) => format!("value {length} out of bounds for option \"siglen\""),
        Err(_) => format!("invalid value for integer option \"siglen\": {length}"),
    };
    Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message))
}

/// The default class of a type has its name, in `btree_gist` behind `gist_`; definitions leave it out.
fn is_default(method: Method, class: &str) -> bool {
    if classes::all().any(|known| known.is_default && known.method == method && known.name == class) {
        return true;
    }
    let name = match method {
        Method::Gist if class == "inet_ops" => return false,
        Method::Gist => class.trim_start_matches("gist_"),
        _ => class,
    };
    name.strip_suffix("_ops")
        .is_some_and(|name| registry::by_name(name).or_else(|| registry::by_name(&format!("any{name}"))).is_some())
}

/// Refuses an inverted index over ranges: what GiST is wanted for there, overlaps and distances, no term can find.
pub(super) fn refuse_ranges(method: Method, types: &[DataType]) -> Result<()> {
    match types.iter().find(|ty| method.is_inverted() && registry::category(**ty) == 'R') {
        Some(ty) => Err(SqlError::unsupported(format!("access method \"{}\" for type {ty}", method.name()))),
        None => Ok(()),
    }
}

/// Checks that the column at `position` of an index may be of type `ty`.
pub(super) fn check_class(options: &IndexOptions, position: usize, ty: DataType) -> Result<()> {
    refuse_unordered(ty)?;
    let method = options.method;
    let Some(class) = options.classes.get(&position) else { return Ok(()) };
    let accepts = match (method, class.as_str()) {
        (
            Method::BTree | Method::Hash,
            "text_pattern_ops" | "varchar_pattern_ops" | "bpchar_pattern_ops" | "citext_pattern_ops",
        ) => registry::category(ty) == 'S',
        (Method::Gin, "gin_trgm_ops") | (Method::Gist, "gist_trgm_ops") => {
            matches!(ty, DataType::TEXT | DataType::VARCHAR)
        }
        (Method::Gist, "inet_ops") => matches!(ty, DataType::INET | DataType::CIDR),
        (Method::Gin, "jsonb_path_ops") => ty == DataType::JSONB,
        _ => {
            let message = format!("operator class \"{class}\" does not exist for access method \"{}\"", method.name());
            return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
        }
    };
    let message = format!("operator class \"{class}\" does not accept data type {ty}");
    if accepts { Ok(()) } else { Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message)) }
}
