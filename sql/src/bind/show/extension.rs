//! What extensions bring. Here all of it is built in, but PostgreSQL finds it in the extension's schema, so a dump must say so.

use crate::{
    expr::function::Function,
    types::{DataType, registry},
};

/// Returns the extension that a function or operator belongs to.
pub fn extension_of(function: &Function) -> Option<&'static str> {
    let of_type = function.args.iter().chain([&function.returns]).find_map(|ty| registry::extension(*ty));
    of_type.or(match function.name {
        "digest" | "hmac" | "gen_random_bytes" | "crypt" | "gen_salt" => Some("pgcrypto"),
        "pg_stat_statements_reset" => Some("pg_stat_statements"),
        "unaccent" => Some("unaccent"),
        name if name.starts_with("uuid_") && name != "uuid_send" => Some("uuid-ossp"),
        name if name.ends_with("similarity") || ["show_trgm", "show_limit", "set_limit"].contains(&name) => {
            Some("pg_trgm")
        }
        name if function.args == [DataType::TEXT; 2] && (name.contains('%') || name.contains("<->")) => Some("pg_trgm"),
        _ => None,
    })
}
