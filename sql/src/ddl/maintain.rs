//! Who may look after an object: VACUUM, ANALYZE, REINDEX, CLUSTER and CHECKPOINT.

use std::sync::Arc;

use sqlparser::ast;

use super::{
    SchemaChange,
    analyze::analyze,
    foreign::stored,
    no_column, no_relation, no_schema,
    owner::{must_own, must_own_relation},
    role::{DENIED, acts_as, is_superuser},
    table::note_cluster,
};
use crate::{
    catalog::{CatalogView, Relation, snapshot::Named, system::is_system_schema},
    error::{Result, SqlError, SqlState},
    names::{is_temporary, object_name},
    parse::{Maintained, MaintenanceOptions},
};

/// There is nothing to do unless the statement analyses, but the tables must exist, and belong to whoever names them.
pub(super) async fn maintain(
    change: &mut SchemaChange<'_>,
    tag: &str,
    objects: &[Maintained],
    options: MaintenanceOptions,
) -> Result<()> {
    if tag == "CHECKPOINT" && !is_superuser(change) {
        return Err(SqlError::new(DENIED, "must be superuser to do CHECKPOINT"));
    }
    if options.analyzes && objects.is_empty() {
        return analyze_database(change, options).await;
    }
    for object in objects {
        match object {
            Maintained::Table(name, columns) => {
                if let Some(relation) = maintained_table(change, tag, name, columns)?.filter(|_| options.analyzes) {
                    analyze(change, &relation, columns, options).await?;
                }
            }
            Maintained::Ordered(name, index) => {
                let relation = change.find(name)?;
                must_own_relation(change, &relation)?;
                note_cluster(change, Relation::clone(&relation), Some(index))?;
            }
            Maintained::Index(name) => {
                let (schema, name) = object_name(name)?;
                change.may_look_into(schema.as_deref())?;
                match change.catalog.named(schema.as_deref(), &name) {
                    Some(Named::Index { table, .. }) => {
                        must_own(change, &stored(change, table)?.owner, "index", &name)?
                    }
                    Some(Named::Relation(_)) => {
                        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{name}\" is not an index")));
                    }
                    None => return Err(no_relation(schema.as_deref(), &name)),
                }
            }
            Maintained::Schema(name) => {
                let schema = change.catalog.schemas().into_iter().find(|schema| schema.name == *name);
                must_own(change, &schema.ok_or_else(|| no_schema(name))?.owner, "schema", name)?;
            }
            Maintained::Database(name) if *name != change.catalog.snapshot.database().name => {
                return Err(SqlError::new(
                    SqlState::FEATURE_NOT_SUPPORTED,
                    "can only reindex the currently open database",
                ));
            }
            Maintained::Database(name) => {
                must_own(change, &change.catalog.snapshot.database().owner, "database", name)?
            }
        }
    }
    Ok(())
}

/// Analyses all tables that the role may look after.
async fn analyze_database(change: &mut SchemaChange<'_>, options: MaintenanceOptions) -> Result<()> {
    let relations: Vec<Arc<Relation>> = change.catalog.snapshot.relations().cloned().collect();
    for relation in relations {
        if !is_of_another_session(change, &relation) && (acts_as(change, &relation.owner) || owns_database(change)) {
            analyze(change, &relation, &[], options).await?;
        }
    }
    Ok(())
}

fn is_of_another_session(change: &SchemaChange<'_>, relation: &Relation) -> bool {
    is_temporary(&relation.schema)
        && change.environment.eval.session.temporary_schema.as_ref() != Some(&relation.schema)
}

/// Returns the table that is named; `None`: it is skipped.
fn maintained_table(
    change: &mut SchemaChange<'_>,
    tag: &str,
    name: &ast::ObjectName,
    columns: &[String],
) -> Result<Option<Arc<Relation>>> {
    let (schema, plain) = object_name(name)?;
    // `vacuumdb` names the tables of the system too.
    let of_system = change.catalog.relation(schema.as_deref(), &plain).filter(|found| is_system_schema(&found.schema));
    let relation = of_system.map_or_else(|| change.find(name), Ok)?;
    if let Some(unknown) = columns.iter().find(|name| relation.columns().iter().all(|column| column.name != **name)) {
        return Err(no_column(&relation, unknown));
    }
    if !matches!(tag, "VACUUM" | "ANALYZE") {
        return must_own_relation(change, &relation).map(|()| Some(relation));
    }
    if !acts_as(change, &relation.owner) && !owns_database(change) {
        let message = format!("skipping \"{plain}\" --- only table or database owner can {} it", tag.to_lowercase());
        change.warning(SqlState("01000"), message);
        return Ok(None);
    }
    Ok(Some(relation).filter(|relation| !is_of_another_session(change, relation)))
}

pub(super) fn owns_database(change: &SchemaChange<'_>) -> bool {
    acts_as(change, &change.catalog.snapshot.database().owner)
}
