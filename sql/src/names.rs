//! Names of objects: how they are folded, qualified and quoted.

use sqlparser::ast;

use crate::error::{Result, SqlError, SqlState};

/// The length of the longest name.
pub(crate) const NAME_BYTES_MAX: usize = 63;

/// Returns as much of a name as counts: 63 bytes at most, up to a character's boundary.
pub fn truncate_name(name: &str) -> &str {
    &name[..name.floor_char_boundary(NAME_BYTES_MAX)]
}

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

/// Splits a list of identifiers as in `search_path`: quotes are removed, unquoted names folded to lower case.
pub fn split_identifiers(text: &str) -> Vec<String> {
    let mut names = Vec::new();
    let mut name = String::new();
    let mut quoted = false;
    for c in text.chars() {
        match c {
            '"' => quoted = !quoted,
            ',' if !quoted => names.push(std::mem::take(&mut name)),
            c if c.is_whitespace() && !quoted => {}
            c if quoted => name.push(c),
            c => name.push(c.to_ascii_lowercase()),
        }
    }
    names.push(name);
    names.iter().filter(|name| !name.is_empty()).map(|name| truncate_name(name).to_owned()).collect()
}

/// How a session calls the schema of its temporary objects; really it is called by this and a number.
pub const TEMPORARY: &str = "pg_temp";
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

/// Puts all names in generated SQL in quotes. Its keywords are in capitals, but for those of types and a few others; a name that is
/// spelled like one of these has its quotes already.
pub(crate) fn quote_all(sql: &str) -> String {
    const OF_TYPES: [&str; 10] =
        ["varying", "without", "zone", "year", "month", "day", "hour", "minute", "second", "double"];
    let (mut quoted, mut rest, mut is_in_type) = (String::with_capacity(sql.len()), sql, false);
    while let Some(first) = rest.chars().next() {
        let is_word = |c: char| c.is_alphanumeric() || c == '_';
        let through = |end: &str| rest[end.len()..].find(end).map_or(rest.len(), |at| at + 2 * end.len());
        let tag =
            rest[first.len_utf8()..].find(|c| !is_word(c)).filter(|at| first == '$' && rest[at + 1..].starts_with('$'));
        let length = match (first, tag) {
            ('\'' | '"', _) => through(&rest[..1]),
            (_, Some(at)) => through(&rest[..at + 2]),
            _ if is_word(first) => rest.find(|c| !is_word(c)).unwrap_or(rest.len()),
            _ => first.len_utf8(),
        };
        let (part, behind) = rest.split_at(length);
        let goes_on = (is_in_type || behind.starts_with(" precision")) && OF_TYPES.contains(&part);
        let is_name = !goes_on && !quoted.ends_with("EXTRACT(") && quote_identifier(part) == part;
        match is_name {
            true => quoted.extend(["\"", part, "\""]),
            false
                if behind.starts_with("::regclass")
                    && first == '\''
                    && length > 2
                    && !part[1..length - 1].contains('\'') =>
            {
                quoted.extend(["'", &quote_all(&part[1..length - 1]), "'"])
            }
            false => quoted.push_str(part),
        }
        let is_between = matches!(part, " " | "(" | ")" | "to") || first.is_ascii_digit();
        is_in_type = goes_on
            || is_in_type && is_between
            || ["bit", "character", "interval", "time", "timestamp"].contains(&part);
        rest = behind;
    }
    quoted
}

/// Writes an identifier for a statement that we parse ourselves: our parser has more keywords than PostgreSQL's.
pub(crate) fn always_quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Words that cannot name a column without quotes.
#[rustfmt::skip]
pub(crate) const RESERVED: &[&str] = &[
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
