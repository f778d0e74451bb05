//! DROP of kinds of objects that nobody can make: what is named does not exist, unless it is built in.

use sqlparser::ast;

use super::{SchemaChange, no_schema};
use crate::{
    bind,
    catalog::{CatalogView, system::is_system_schema},
    error::{Result, SqlError, SqlState},
    expr::{aggregate, function},
    names::object_name,
    parse::absent::{Absent, DropAbsent},
    types::{DataType, format_type},
};

pub(super) fn drop_absent(change: &mut SchemaChange<'_>, statement: &DropAbsent) -> Result<()> {
    const MISSING: [SqlState; 4] = [
        SqlState::UNDEFINED_OBJECT,
        SqlState::UNDEFINED_FUNCTION,
        SqlState::UNDEFINED_TABLE,
        SqlState::INVALID_SCHEMA_NAME,
    ];
    for object in &statement.objects {
        let error = match described(change, statement, object) {
            Ok((state, name)) => SqlError::new(state, format!("{} {name} does not exist", statement.noun)),
            Err(error) => error,
        };
        if !statement.if_exists || !MISSING.contains(&error.state()) {
            return Err(error);
        }
        change.notice(SqlState("00000"), format!("{}, skipping", error.fields().message));
    }
    Ok(())
}

/// Returns the state of the error for the object, and what that calls it. Fails if what it would belong to is missing, too, and with
/// 0A000 if it may be built in.
fn described(change: &SchemaChange<'_>, statement: &DropAbsent, object: &Absent) -> Result<(SqlState, String)> {
    let built_in = || Err(SqlError::unsupported(format!("{} of what may be built in", statement.tag)));
    let resolved = |types: &[ast::DataType]| -> Result<Vec<DataType>> {
        types.iter().map(|ty| Ok(bind::data_type(ty, &change.catalog)?.0)).collect()
    };
    let shown = |types: &[DataType]| -> Vec<String> { types.iter().map(|ty| format_type(*ty, -1)).collect() };
    let are_built_in = |types: &[DataType]| types.iter().all(|ty| ty.user_kind().is_none());
    Ok(match object {
        Absent::Named(name) => (SqlState::UNDEFINED_OBJECT, format!("\"{}\"", dotted(change, name)?)),
        Absent::OfTable(name, table) => {
            let relation = change.find(table)?;
            if name == "_RETURN" && relation.query().is_some() {
                return built_in();
            }
            (SqlState::UNDEFINED_OBJECT, format!("\"{name}\" for relation \"{}\"", dotted(change, table)?))
        }
        Absent::Aggregate(name, types) => {
            let ((schema, plain), name, types) = (object_name(name)?, dotted(change, name)?, resolved(types)?);
            if schema.as_deref().is_none_or(is_system_schema) && aggregate::is_aggregate(&plain) && are_built_in(&types)
            {
                return built_in();
            }
            (SqlState::UNDEFINED_FUNCTION, format!("{name}({})", shown(&types).join(",")))
        }
        Absent::Operator(name, types) => {
            let (types, signs) = (resolved(types)?, name.strip_prefix("pg_catalog.").unwrap_or(name));
            if !function::candidates(signs, true).is_empty() && are_built_in(&types) {
                return built_in();
            }
            (SqlState::UNDEFINED_FUNCTION, name.clone())
        }
        Absent::Cast(types) => match resolved(types)? {
            types if are_built_in(&types) => return built_in(),
            types => (SqlState::UNDEFINED_OBJECT, format!("from type {}", shown(&types).join(" to type "))),
        },
    })
}

/// Returns a name as messages show it; 3F000 if it has a schema that is not there.
fn dotted(change: &SchemaChange<'_>, name: &ast::ObjectName) -> Result<String> {
    match object_name(name)? {
        (None, name) => Ok(name),
        (Some(schema), name) if change.catalog.schemas().iter().any(|known| known.name == schema) => {
            Ok(format!("{schema}.{name}"))
        }
        (Some(schema), _) => Err(no_schema(&schema)),
    }
}
