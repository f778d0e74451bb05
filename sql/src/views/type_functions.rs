//! The functions of types, as `pg_type` and `pg_range` name them. Drivers tell by these names how a type is sent (Npgsql, Postgrex) and
//! whether it is an array (JDBC). They are in `pg_proc`, but nobody can call them.

use crate::types::{DataType, registry, user::Kind};

/// The columns that name a function, each with the types of its first argument and of its result; `None` stands for the type itself.
const ROLES: [(&str, Option<DataType>, Option<DataType>); 10] = [
    ("typinput", Some(CSTRING), None),
    ("typoutput", None, Some(CSTRING)),
    ("typreceive", Some(INTERNAL), None),
    ("typsend", None, Some(DataType::BYTEA)),
    ("typmodin", Some(CSTRING_ARRAY), Some(DataType::INT4)),
    ("typmodout", Some(DataType::INT4), Some(CSTRING)),
    ("typanalyze", Some(INTERNAL), Some(DataType::BOOL)),
    ("typsubscript", Some(INTERNAL), Some(INTERNAL)),
    ("rngcanonical", None, None),
    ("rngsubdiff", Some(DataType::ANYELEMENT), Some(DataType::FLOAT8)),
];

/// Locus lacks these pseudo-types, and `pg_proc` must name no type that `pg_type` does not have.
const CSTRING: DataType = DataType::TEXT;
const CSTRING_ARRAY: DataType = DataType::TEXT_ARRAY;
const INTERNAL: DataType = DataType::BYTEA;

/// Returns the name, the type of the first argument and that of the result of each; a name may come several times.
pub(super) fn all() -> impl Iterator<Item = (String, DataType, DataType)> {
    let of_users = [Kind::Enum, Kind::Domain].into_iter().filter_map(|kind| kind.oid(0));
    registry::all().map(|info| info.oid).chain(of_users).flat_map(|ty| {
        let general = match registry::get(ty).map(|info| info.kind) {
            Some('e') => DataType::ANYENUM,
            Some('d') => DataType::ANY,
            Some('r') => DataType::ANYRANGE,
            Some('m') => DataType::ANYMULTIRANGE,
            _ if ty.is_array() && !ty.is_vector() => DataType::ANYARRAY,
            _ => ty,
        };
        ROLES.into_iter().filter_map(move |(column, argument, result)| {
            Some((name_of(ty, column)?, argument.unwrap_or(general), result.unwrap_or(general)))
        })
    })
}

/// Returns the function that a column of `pg_type` or `pg_range` names for a type, if it has one.
pub(super) fn name_of(ty: DataType, column: &str) -> Option<String> {
    const WITH_MODIFIER: [&str; 10] =
        ["bpchar", "varchar", "numeric", "bit", "varbit", "time", "timetz", "timestamp", "timestamptz", "interval"];
    let info = registry::get(ty)?;
    let is_array = ty.is_array() && !ty.is_vector();
    match column {
        "typinput" => Some(format!("{}in", stem(ty)?)),
        "typoutput" => Some(format!("{}out", stem(ty)?)),
        // Of the types that only stand for others nothing is sent.
        "typreceive" | "typsend"
            if info.kind == 'p'
                && !is_array
                && !matches!(info.name, "record" | "void" | "anyarray" | "anycompatiblearray") =>
        {
            None
        }
        "typreceive" => Some(format!("{}recv", stem(ty)?)),
        "typsend" => Some(format!("{}send", stem(ty)?)),
        "typmodin" | "typmodout" => {
            let name = registry::get(ty.element().unwrap_or(ty))?.name;
            WITH_MODIFIER.contains(&name).then(|| format!("{name}{column}"))
        }
        "typanalyze" if ty == DataType::TSVECTOR => Some("ts_typanalyze".to_owned()),
        "typanalyze" if is_array || info.category == 'R' => Some(format!("{}typanalyze", stem(ty)?)),
        "typsubscript" if ty.is_array() => Some("array_subscript_handler".to_owned()),
        "typsubscript" if ty == DataType::NAME => Some("raw_array_subscript_handler".to_owned()),
        "typsubscript" if matches!(ty, DataType::JSONB | DataType::HSTORE) => {
            Some(format!("{}_subscript_handler", info.name))
        }
        "rngcanonical" if matches!(ty, DataType::INT4RANGE | DataType::INT8RANGE | DataType::DATERANGE) => {
            Some(format!("{}_canonical", info.name))
        }
        "rngsubdiff" if ty.is_range() => Some(format!("{}_subdiff", info.name)),
        _ => None,
    }
}

/// What the names of a type's functions for input and output begin with. The older types have no underscore there.
fn stem(ty: DataType) -> Option<String> {
    const OLDER: [&str; 9] = ["bool", "bytea", "char", "name", "text", "unknown", "bpchar", "varchar", "citext"];
    const OLDER_FAMILIES: [&str; 7] = ["int2", "int4", "int8", "float", "oid", "reg", "ts"];
    let info = registry::get(ty)?;
    let general = match info.kind {
        _ if ty.is_array() && !ty.is_vector() => "array",
        'c' => "record",
        'd' => "domain",
        'e' => "enum",
        'r' => "range",
        'm' => "multirange",
        _ if ty == DataType::MONEY => "cash",
        _ if OLDER.contains(&info.name) || OLDER_FAMILIES.iter().any(|family| info.name.starts_with(family)) => {
            return Some(info.name.to_owned());
        }
        _ => info.name,
    };
    Some(format!("{general}_"))
}
