//! Where temporary objects go: into a schema of the session's own.

use std::sync::Arc;

use auth::privilege::Privileges;

use super::{SchemaChange, grant::put_schema, role::acting};
use crate::{
    access::{self, DENIED},
    catalog::{Relation, Schema, snapshot::TEMPORARY},
    error::{Result, SqlError, SqlState},
    names::is_temporary,
};

/// Where an object of this name goes, which is temporary if the statement says so or names that schema.
pub(super) async fn schema_for(
    change: &mut SchemaChange<'_>,
    temporary: bool,
    schema: Option<&str>,
    name: &str,
) -> Result<Arc<Schema>> {
    let names_it = schema.is_some_and(|schema| schema == TEMPORARY || is_temporary(schema));
    let session = &change.environment.eval.session;
    let is_first = session.settings.get("search_path").is_some_and(|path| begins_with_temporary(path));
    match schema {
        None if is_first => temporary_schema(change).await,
        Some(_) if temporary && !names_it => {
            let message = "cannot create temporary relation in non-temporary schema";
            Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message))
        }
        _ if temporary || names_it => temporary_schema(change).await,
        schema => change.target_schema(schema, name),
    }
}

/// Returns true if a search path has all that is made without a schema be temporary.
pub fn begins_with_temporary(search_path: &str) -> bool {
    crate::names::split_identifiers(search_path).first().is_some_and(|schema| schema == TEMPORARY)
}

async fn temporary_schema(change: &mut SchemaChange<'_>) -> Result<Arc<Schema>> {
    may_have_temporary(change)?;
    let Some(name) = change.environment.eval.session.temporary_schema.clone() else {
        return Err(SqlError::unsupported("a temporary object in this place"));
    };
    if change.catalog.snapshot.schema(&name).is_none() {
        let oid = change.oid().await?;
        let owner = change.environment.eval.session.user.clone();
        put_schema(change, Schema { oid, name: name.clone(), owner, acl: None })?;
    }
    let found = change.catalog.snapshot.schema(&name);
    found.cloned().ok_or_else(|| SqlError::internal("a schema got lost"))
}

fn may_have_temporary(change: &SchemaChange<'_>) -> Result<()> {
    let database = change.catalog.snapshot.database();
    let held = access::database_held(&change.catalog.snapshot, acting(change), database);
    if held.contains(Privileges::TEMPORARY) {
        return Ok(());
    }
    let name = &database.name;
    let message = format!("permission denied to create temporary tables in database \"{name}\"");
    Err(SqlError::new(DENIED, message))
}

/// What is permanent must not rest on what is not.
pub(super) fn check_reference(relation: &Relation, referenced: &Relation) -> Result<()> {
    let message = match (is_temporary(&relation.schema), is_temporary(&referenced.schema)) {
        (false, true) => "constraints on permanent tables may reference only permanent tables",
        (true, false) => "constraints on temporary tables may reference only temporary tables",
        _ => return Ok(()),
    };
    Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message))
}
