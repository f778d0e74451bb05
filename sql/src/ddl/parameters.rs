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
    settings::parse_bool,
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

/// What a parameter accepts. Bounds are inclusive.
#[derive(Clone, Copy)]
enum Accepted {
    Boolean,
    Integer(f64, f64),
    Real(f64, f64),
}

const INT_MAX: f64 = i32::MAX as f64;

/// The parameters of analysis and autovacuum, with PostgreSQL's bounds.
const CHECKED: &[(&str, Accepted)] = &[
    ("n_distinct", Accepted::Real(-1.0, f64::MAX)),
    ("n_distinct_inherited", Accepted::Real(-1.0, f64::MAX)),
    ("autovacuum_enabled", Accepted::Boolean),
    ("autovacuum_analyze_threshold", Accepted::Integer(0.0, INT_MAX)),
    ("autovacuum_analyze_scale_factor", Accepted::Real(0.0, 100.0)),
    ("autovacuum_vacuum_threshold", Accepted::Integer(0.0, INT_MAX)),
    ("autovacuum_vacuum_max_threshold", Accepted::Integer(-1.0, INT_MAX)),
    ("autovacuum_vacuum_scale_factor", Accepted::Real(0.0, 100.0)),
    ("autovacuum_vacuum_insert_threshold", Accepted::Integer(-1.0, INT_MAX)),
    ("autovacuum_vacuum_insert_scale_factor", Accepted::Real(0.0, 100.0)),
    ("autovacuum_vacuum_cost_delay", Accepted::Real(0.0, 100.0)),
    ("autovacuum_vacuum_cost_limit", Accepted::Integer(1.0, 1e4)),
    ("autovacuum_freeze_min_age", Accepted::Integer(0.0, 1e9)),
    ("autovacuum_freeze_max_age", Accepted::Integer(1e5, 2e9)),
    ("autovacuum_freeze_table_age", Accepted::Integer(0.0, 2e9)),
    ("autovacuum_multixact_freeze_min_age", Accepted::Integer(0.0, 1e9)),
    ("autovacuum_multixact_freeze_max_age", Accepted::Integer(1e4, 2e9)),
    ("autovacuum_multixact_freeze_table_age", Accepted::Integer(0.0, 2e9)),
];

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
            (plain, _) if !(known.contains(&plain) || is_table && is_of_autovacuum(plain, value.is_none())) => {
                return Err(unrecognized());
            }
            (COPIES, Some(value)) => _ = placement::copies(value)?,
            (LOCALITY, Some(value)) => _ = placement::locality(value)?,
            ("fillfactor", Some(value)) if !value.parse().is_ok_and(|percent: u8| (10..=100).contains(&percent)) => {
                return Err(invalid(format!("value {value} out of bounds for option \"{name}\""))
                    .detail("Valid values are between \"10\" and \"100\"."));
            }
            (plain, Some(value)) => check_value(plain, value)?,
            _ => {}
        }
        if value.is_some() && given[..position].iter().any(|(earlier, _)| earlier == name) {
            return Err(invalid(format!("parameter \"{name}\" specified more than once")));
        }
        options.set(name, value.clone());
    }
    Ok(())
}

/// Earlier releases have stored any name with this beginning, and that can still be reset.
fn is_of_autovacuum(name: &str, is_reset: bool) -> bool {
    name.starts_with("autovacuum_") && (is_reset || CHECKED.iter().any(|(known, _)| *known == name))
}

/// Fails with 22023 if the parameter is among the [`CHECKED`] and does not accept the value.
fn check_value(name: &str, value: &str) -> Result<()> {
    let invalid = |message| SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message);
    let unreadable = |kind| invalid(format!("invalid value for {kind} option \"{name}\": {value}"));
    let number = value.trim().parse::<f64>().ok().filter(|number| !number.is_nan());
    let (number, least, most, digits) = match CHECKED.iter().find(|(known, _)| *known == name).map(|(_, kind)| *kind) {
        None => return Ok(()),
        Some(Accepted::Boolean) => return parse_bool(value).map(drop).ok_or_else(|| unreadable("boolean")),
        Some(Accepted::Integer(least, most)) => {
            let integer = number.map(f64::round_ties_even).filter(|number| number.abs() <= INT_MAX);
            (integer.ok_or_else(|| unreadable("integer"))?, least, most, 0)
        }
        Some(Accepted::Real(least, most)) => (number.ok_or_else(|| unreadable("floating point"))?, least, most, 6),
    };
    if (least..=most).contains(&number) {
        return Ok(());
    }
    Err(invalid(format!("value {value} out of bounds for option \"{name}\""))
        .detail(format!("Valid values are between \"{least:.digits$}\" and \"{most:.digits$}\".")))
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
