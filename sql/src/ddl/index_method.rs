//! Access methods and operator classes of CREATE INDEX: which exist, and what each accepts.

use sqlparser::ast;

use super::constraint::refuse_unordered;
use crate::{
    catalog::details::{IndexOptions, Method},
    error::{Result, SqlError, SqlState},
    names::object_name,
    types::{DataType, registry},
};

const COLUMNS_MAX: usize = 32;

pub(super) fn options(create: &ast::CreateIndex) -> Result<IndexOptions> {
    let name =
        create.using.as_ref().map_or("btree".to_owned(), |using| using.to_string().trim_matches('"').to_lowercase());
    let Some((method, ..)) = Method::ALL.into_iter().find(|(_, known, _)| *known == name) else {
        return Err(SqlError::unsupported(format!("access method \"{name}\"")));
    };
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
    let named = create.columns.iter().enumerate().filter_map(|(at, key)| Some((at, key.operator_class.as_ref()?)));
    let mut options =
        IndexOptions { method, nulls_are_equal: create.nulls_distinct == Some(false), ..Default::default() };
    for (position, class) in named {
        let (_, class) = object_name(class)?;
        if !is_default(&class) {
            options.classes.insert(position, class);
        }
    }
    Ok(options)
}

/// The default class of a type has its name; definitions leave it out.
fn is_default(class: &str) -> bool {
    class
        .strip_suffix("_ops")
        .is_some_and(|name| registry::by_name(name).or_else(|| registry::by_name(&format!("any{name}"))).is_some())
}

/// Checks that the column at `position` of an index may be of type `ty`.
pub(super) fn check_class(options: &IndexOptions, position: usize, ty: DataType) -> Result<()> {
    refuse_unordered(ty)?;
    let method = options.method;
    let Some(class) = options.classes.get(&position) else {
        // What GiST is wanted for there, overlaps and distances, no term can find.
        if method.is_inverted() && registry::category(ty) == 'R' {
            return Err(SqlError::unsupported(format!("access method \"{}\" for type {ty}", method.name())));
        }
        return Ok(());
    };
    let accepts = match (method, class.as_str()) {
        (
            Method::BTree | Method::Hash,
            "text_pattern_ops" | "varchar_pattern_ops" | "bpchar_pattern_ops" | "citext_pattern_ops",
        ) => registry::category(ty) == 'S',
        (Method::Gin, "gin_trgm_ops") | (Method::Gist, "gist_trgm_ops") => {
            matches!(ty, DataType::TEXT | DataType::VARCHAR)
        }
        (Method::Gin, "jsonb_path_ops") => ty == DataType::JSONB,
        _ => {
            let message = format!("operator class \"{class}\" does not exist for access method \"{}\"", method.name());
            return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
        }
    };
    let message = format!("operator class \"{class}\" does not accept data type {ty}");
    if accepts { Ok(()) } else { Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message)) }
}
