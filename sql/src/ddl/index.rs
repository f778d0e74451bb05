//! CREATE INDEX and ALTER INDEX.

use base::TableId;
use sqlparser::ast;
use txn::SpanMode;

use super::{
    SchemaChange,
    alter::new_table_name,
    backfill::fill_index,
    constraint,
    foreign::stored,
    index_key::index_key,
    names::free_name,
    online::{enter_job, is_for_job},
    owner::{must_own, must_own_relation},
    parameters::{OF_INDEXES, set_parameters},
    table::statistics_target,
    table_mut, table_of,
};
use crate::{
    catalog::{ColumnId, Index, IndexKind, Relation, snapshot::Named},
    error::{Notice, Result, SqlError, SqlState},
    names::{fold, object_name},
    parse::{TableChange, TableOperation, storage},
};

pub(super) async fn create_index(change: &mut SchemaChange<'_>, create: &ast::CreateIndex) -> Result<()> {
    let relation = match change.find(&create.table_name)? {
        view if view.materialized().is_some() => view,
        _ => change.find_table(&create.table_name)?,
    };
    must_own_relation(change, &relation)?;
    let table = table_of(&relation)?;
    let key = index_key(change, &relation, create)?;
    if create.concurrently {
        // First: a look at the rows would push the commits of the writers that it waits for.
        change.is_online = true;
        change.hold(relation.id, SpanMode::Share).await?;
    }
    let later = is_for_job(change, &relation).await?;
    change.hold(relation.id, SpanMode::Share).await?;
    let include: Vec<String> = create.include.iter().map(fold).collect();
    let names = [&key.names[..], &include].concat();
    let include = constraint::include_columns(table, &include)?;
    let name = match &create.name {
        Some(name) => {
            let (_, name) = object_name(name)?;
            if change.catalog.snapshot.named(&relation.schema, &name).is_some() {
                if create.if_not_exists {
                    let message = format!("relation \"{name}\" already exists, skipping");
                    change.notice(SqlState::DUPLICATE_TABLE, message);
                    return Ok(());
                }
                let message = format!("relation \"{name}\" already exists");
                return Err(SqlError::new(SqlState::DUPLICATE_TABLE, message));
            }
            name
        }
        None => free_name(change, &relation.schema, &relation.name, Some(&numbered(&names).join("_")), "idx", &[]),
    };
    let id = change.key_space().await?;
    let index = Index {
        id,
        oid: id.0,
        name,
        kind: if later { IndexKind::Building } else { IndexKind::Secondary },
        unique: create.unique,
        constraint: false,
        columns: key.columns.clone(),
        include,
        hidden_row_id: false,
    };
    let mut changed = stored(change, relation.id)?;
    let table = table_mut(&mut changed)?;
    key.describe(index.oid, &mut table.details);
    table.indexes.push(index.clone());
    let changed = change.put(changed)?;
    if later {
        return enter_job(change, relation.id, index.oid);
    }
    fill_index(change, &changed, &index).await
}

/// Returns the table and the OID of the index of this name, if it is one.
pub(super) fn index_named(change: &SchemaChange<'_>, name: &ast::ObjectName) -> Result<Option<(TableId, u32)>> {
    let (schema, name) = object_name(name)?;
    Ok(match change.catalog.named(schema.as_deref(), &name) {
        Some(Named::Index { table, oid }) => Some((table, oid)),
        _ => None,
    })
}

pub(super) fn alter_index(
    change: &mut SchemaChange<'_>,
    (table, oid): (TableId, u32),
    operation: &TableOperation,
) -> Result<()> {
    let mut relation = stored(change, table)?;
    let name = table_of(&relation)?
        .indexes
        .iter()
        .find(|index| index.oid == oid)
        .map_or(String::new(), |index| index.name.clone());
    must_own(change, &relation.owner, "index", &name)?;
    change.is_online = true;
    let refused =
        || SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("this ALTER cannot be performed on index \"{name}\""));
    match operation {
        TableOperation::Own(TableChange::Tablespace(name)) => storage::must_be_default_tablespace(name),
        TableOperation::Own(TableChange::Options(given)) => {
            let remarks = table_mut(&mut relation)?.details.remarks.indexes.entry(oid).or_default();
            set_parameters(&mut remarks.options, OF_INDEXES, given)?;
            change.put(relation).map(drop)
        }
        TableOperation::Own(TableChange::Statistics { column, target }) => {
            let column = fold(column);
            let position = column_names(&relation, oid)?.iter().position(|known| *known == column);
            let position = position.ok_or_else(|| no_index_column(&format!("\"{column}\""), &name))?;
            set_statistics(change, relation, oid, position, *target)
        }
        TableOperation::Own(TableChange::NumberedStatistics { number, target }) => {
            let Some(position) = i16::try_from(*number).ok().and_then(|number| usize::try_from(number - 1).ok()) else {
                let message = format!("column number must be in range from 1 to {}", i16::MAX);
                return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
            };
            set_statistics(change, relation, oid, position, *target)
        }
        TableOperation::Other(operation) => match &**operation {
            ast::AlterTableOperation::RenameTable { table_name } => {
                rename_index(change, table, oid, &new_table_name(table_name)?)
            }
            // An index belongs to whom its table belongs.
            ast::AlterTableOperation::OwnerTo { new_owner } => {
                let owner = super::owner::new_owner(change, &super::alter::role_name(new_owner))?;
                if owner != relation.owner {
                    let error =
                        SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("cannot change owner of index \"{name}\""));
                    let error = error.hint("Change the ownership of the index's table, instead.");
                    change.notices.push(Notice { severity: "WARNING", error });
                }
                Ok(())
            }
            _ => Err(refused()),
        },
        _ => Err(refused()),
    }
}

fn index_of(relation: &Relation, oid: u32) -> Result<&Index> {
    let index = table_of(relation)?.indexes.iter().find(|index| index.oid == oid);
    index.ok_or_else(|| SqlError::internal("an index is not in its table"))
}

fn column_names(relation: &Relation, oid: u32) -> Result<Vec<String>> {
    let columns = table_of(relation)?.index_columns(index_of(relation, oid)?);
    Ok(numbered(&Vec::from_iter(columns.into_iter().map(|column| column.name))))
}

fn no_index_column(column: &str, index: &str) -> SqlError {
    SqlError::new(SqlState::UNDEFINED_COLUMN, format!("column {column} of relation \"{index}\" does not exist"))
}

/// Keeps the statistics target of an expression of an index. Its other columns have those of the table.
fn set_statistics(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    oid: u32,
    position: usize,
    target: i32,
) -> Result<()> {
    let target = statistics_target(change, target)?;
    let (index, names) = (index_of(&relation, oid)?, column_names(&relation, oid)?);
    let name = names.get(position).ok_or_else(|| no_index_column(&format!("number {}", position + 1), &index.name))?;
    let refused = |kind: &str| {
        let message = format!("cannot alter statistics on {kind} column \"{name}\" of index \"{}\"", index.name);
        SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message)
    };
    if index.columns.get(position).ok_or_else(|| refused("included"))?.column != ColumnId::EXPRESSION {
        return Err(refused("non-expression").hint("Alter statistics on table column instead."));
    }
    table_mut(&mut relation)?.details.remarks.indexes.entry(oid).or_default().set_statistics(position, target);
    change.put(relation).map(drop)
}

/// Gives an index, and the constraint it may back, another name.
pub(super) fn rename_index(change: &mut SchemaChange<'_>, table: TableId, oid: u32, new_name: &str) -> Result<()> {
    let mut relation = stored(change, table)?;
    let known = relation.table().and_then(|table| table.indexes.iter().find(|index| index.oid == oid));
    must_own(change, &relation.owner, "index", known.map_or("?", |index| &index.name))?;
    if change.catalog.snapshot.named(&relation.schema, new_name).is_some() {
        let message = format!("relation \"{new_name}\" already exists");
        return Err(SqlError::new(SqlState::DUPLICATE_TABLE, message));
    }
    for index in &mut table_mut(&mut relation)?.indexes {
        if index.oid == oid {
            index.name = new_name.to_owned();
        }
    }
    change.put(relation).map(|_| ())
}

/// Returns the names with a number behind each that has come before.
pub(super) fn numbered(names: &[String]) -> Vec<String> {
    let numbered = |(at, name): (usize, &String)| match names[..at].iter().filter(|earlier| *earlier == name).count() {
        0 => name.clone(),
        count => format!("{name}{count}"),
    };
    names.iter().enumerate().map(numbered).collect()
}
