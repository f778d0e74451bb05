//! Storage parameters of tables, indexes and columns, and collations: which there are. They are kept and shown (`catalog::remarks`).

use sqlparser::ast;

use crate::{
    catalog::{
        placement::{self, COPIES, LOCALITY},
        remarks::{Options, collation_named},
    },
    error::{Result, SqlError, SqlState},
    names::object_name,
    parse::storage::Parameter,
    types::{DataType, registry},
};

/// Those of tables, besides those of autovacuum.
pub(super) const OF_TABLES: &[&str] = &[
    COPIES,
    LOCALITY,
    "fillfactor",
    "parallel_workers",
    "toast_tuple_target",
    "user_catalog_table",
    "log_autovacuum_min_duration",
    "vacuum_truncate",
    "vacuum_index_cleanup",
];
pub(super) const OF_INDEXES: &[&str] = &[
    COPIES,
    LOCALITY,
    "fillfactor",
    "deduplicate_items",
    "fastupdate",
    "gin_pending_list_limit",
    "buffering",
    "pages_per_range",
    "autosummarize",
];
pub(super) const OF_COLUMNS: &[&str] = &["n_distinct", "n_distinct_inherited"];

/// Sets and resets parameters, which must be among the `known`.
pub(super) fn set_parameters(options: &mut Options, known: &[&str], given: &[Parameter]) -> Result<()> {
    let is_table = known == OF_TABLES;
    for (position, (name, value)) in given.iter().enumerate() {
        let invalid = |message| SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message);
        let unrecognized = || invalid(format!("unrecognized parameter \"{name}\""));
        let of_toast = name.strip_prefix("toast.").filter(|_| is_table);
        match (of_toast.unwrap_or(name), value.as_deref()) {
            ("oids", Some("false" | "off" | "0")) if is_table => continue,
            ("oids", _) if is_table => return Err(SqlError::unsupported("a table WITH OIDS")),
            (COPIES | LOCALITY, _) if of_toast.is_some() => return Err(unrecognized()),
            (plain, _) if !(known.contains(&plain) || is_table && plain.starts_with("autovacuum_")) => {
                return Err(unrecognized());
            }
            (COPIES, Some(value)) => _ = placement::copies(value)?,
            (LOCALITY, Some(value)) => _ = placement::locality(value)?,
            ("fillfactor", Some(value)) if !value.parse().is_ok_and(|percent: u8| (10..=100).contains(&percent)) => {
                return Err(invalid(format!("value {value} out of bounds for option \"{name}\""))
                    .detail("Valid values are between \"10\" and \"100\"."));
            }
            _ => {}
        }
        if value.is_some() && given[..position].iter().any(|(earlier, _)| earlier == name) {
            return Err(invalid(format!("parameter \"{name}\" specified more than once")));
        }
        options.set(name, value.clone());
    }
    Ok(())
}

/// Returns the OID of a collation that is named for values of a type.
pub(super) fn collation_for(ty: DataType, name: &ast::ObjectName) -> Result<u32> {
    let (_, name) = object_name(name)?;
    let message = || format!("collation \"{name}\" for encoding \"UTF8\" does not exist");
    let oid = collation_named(&name).ok_or_else(|| SqlError::new(SqlState::UNDEFINED_OBJECT, message()))?;
    if registry::category(ty.element().unwrap_or(ty)) != 'S' {
        return Err(SqlError::new(SqlState::DATATYPE_MISMATCH, format!("collations are not supported by type {ty}")));
    }
    Ok(oid)
}
