//! Names of objects: how they are folded, qualified and quoted.

use sqlparser::ast;

use crate::error::{Result, SqlError, SqlState};

/// An identifier as it counts: its ASCII letters are small unless it is quoted.
pub(crate) fn fold(ident: &ast::Ident) -> String {
    if ident.quote_style.is_some() { ident.value.clone() } else { ident.value.to_ascii_lowercase() }
}

/// `[schema.]name`.
pub(crate) fn object_name(name: &ast::ObjectName) -> Result<(Option<String>, String)> {
    let mut parts = Vec::new();
    for part in &name.0 {
        match part {
            ast::ObjectNamePart::Identifier(ident) => parts.push(fold(ident)),
            ast::ObjectNamePart::Function(_) => {
                return Err(SqlError::new(SqlState::SYNTAX_ERROR, format!("improper name: {name}")));
            }
        }
    }
    match <[String; 3]>::try_from(parts) {
        // The name of the session's own database was taken away before (`parse::databases`).
        Ok(parts) => Err(other_database(&parts.join("."))),
        Err(mut parts) => match (parts.pop(), parts.pop(), parts.pop()) {
            (Some(name), schema, None) => Ok((schema, name)),
            _ => {
                let message = format!("improper qualified name (too many dotted names): {name}");
                Err(SqlError::new(SqlState::SYNTAX_ERROR, message))
            }
        },
    }
}

pub const TEMPORARY_PREFIX: &str = "pg_temp_";

/// The number of a schema of temporary objects.
pub fn temporary_number(schema: &str) -> Option<u32> {
    schema.strip_prefix(TEMPORARY_PREFIX)?.parse().ok()
}

pub fn is_temporary(schema: &str) -> bool {
    temporary_number(schema).is_some()
}

/// The refusal of a name that leads to another database.
pub(crate) fn other_database(name: &str) -> SqlError {
    let message = format!("cross-database references are not implemented: \"{name}\"");
    SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message)
}

/// Writes an identifier as PostgreSQL does: in quotes unless it is plain lower case and no keyword.
pub(crate) fn quote_identifier(name: &str) -> String {
    let is_plain = name.starts_with(|c: char| c.is_ascii_lowercase() || c == '_')
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_');
    if is_plain && !RESERVED.contains(&name) { name.to_owned() } else { always_quoted(name) }
}

/// Writes an identifier for a statement that we parse ourselves: our parser has more keywords than PostgreSQL's.
pub(crate) fn always_quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Words that cannot name a column without quotes.
#[rustfmt::skip]
const RESERVED: &[&str] = &[
    "all", "analyse", "analyze", "and", "any", "array", "as", "asc", "asymmetric", "authorization", "between", "bigint",
    "binary", "bit", "boolean", "both", "case", "cast", "char", "character", "check", "coalesce", "collate", "collation",
    "column", "concurrently", "constraint", "create", "cross", "current_catalog", "current_date", "current_role",
    "current_schema", "current_time", "current_timestamp", "current_user", "dec", "decimal", "default", "deferrable", "desc",
    "distinct", "do", "else", "end", "except", "exists", "extract", "false", "fetch", "float", "for", "foreign", "freeze",
    "from", "full", "grant", "greatest", "group", "grouping", "having", "ilike", "in", "initially", "inner", "inout", "int",
    "integer", "intersect", "interval", "into", "is", "isnull", "join", "lateral", "leading", "least", "left", "like",
    "limit", "localtime", "localtimestamp", "national", "natural", "nchar", "none", "normalize", "not", "notnull", "null",
    "nullif", "numeric", "offset", "on", "only", "or", "order", "out", "outer", "overlaps", "overlay", "placing", "position",
    "precision", "primary", "real", "references", "returning", "right", "row", "select", "session_user", "setof", "similar",
    "smallint", "some", "substring", "symmetric", "table", "tablesample", "then", "time", "timestamp", "to", "trailing",
    "treat", "trim", "true", "union", "unique", "user", "using", "values", "varchar", "variadic", "verbose", "when", "where",
    "window", "with", "xmlattributes", "xmlconcat", "xmlelement", "xmlexists", "xmlforest", "xmlnamespaces", "xmlparse",
    "xmlpi", "xmlroot", "xmlserialize", "xmltable",
];

/// Returns the small form of a letter as the C library does: one letter for one, whatever stands beside it.
pub(crate) fn small_letter(letter: char) -> char {
    letter.to_lowercase().next().unwrap_or(letter)
}

/// SQL's `lower`.
pub(crate) fn lower(text: &str) -> String {
    if text.is_ascii() { text.to_ascii_lowercase() } else { text.chars().map(small_letter).collect() }
}

/// Whether a collation orders text by its bytes, which is the only order there is.
pub fn is_bytewise_collation(name: &str) -> bool {
    ["default", "c", "posix", "ucs_basic", "c.utf8", "c.utf-8"].iter().any(|known| known.eq_ignore_ascii_case(name))
}
