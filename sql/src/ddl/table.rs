//! Operations of ALTER TABLE that have syntax of our own.

use base::TableId;
use sqlparser::ast;

use super::{
    SchemaChange,
    foreign::stored,
    no_column,
    parameters::{OF_COLUMNS, OF_TABLES, set_parameters},
    retype::change_type,
    sequences::owned_sequences,
    table_mut, table_of,
    view::set_view_options,
};
use crate::{
    catalog::{Relation, RelationKind, details::ColumnDetails, remarks::ColumnRemarks, snapshot::TEMPORARY},
    error::{Notice, Result, SqlError, SqlState},
    names::{fold, is_temporary},
    parse::{TableChange, storage::must_be_default_tablespace},
};

pub(super) async fn change_table(change: &mut SchemaChange<'_>, id: TableId, alteration: &TableChange) -> Result<()> {
    let relation = stored(change, id)?;
    // The values that are kept of unique keys have the types of their columns.
    must_not_be_pending(change, &relation, "ALTER TABLE", matches!(alteration, TableChange::Type { .. }))?;
    must_apply(&relation, alteration)?;
    match alteration {
        TableChange::Constraint { name, deferrable } => retime_constraint(change, relation, name, *deferrable),
        TableChange::Statistics { column, target } => {
            let target = statistics_target(change, *target)?;
            describe_column(change, relation, column, |details| details.statistics = target)
        }
        TableChange::NumberedStatistics { .. } => {
            Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, "cannot refer to non-index column by number"))
        }
        TableChange::Storage { column, storage } => {
            describe_column(change, relation, column, |details| details.storage = Some(*storage))
        }
        TableChange::Options(options) if relation.view().is_some() => set_view_options(change, relation, options),
        TableChange::DropExpression { column, if_exists } => {
            drop_expression(change, relation, &fold(column), *if_exists)
        }
        TableChange::Options(options) => set_options(change, relation, options),
        TableChange::Type { column, data_type, collation, using } => {
            change_type(change, relation, &fold(column), data_type, collation.as_ref(), using.as_deref()).await
        }
        TableChange::Compression { column, method } => remark_on_column(change, relation, column, |remarks| {
            remarks.compression = *method;
            Ok(())
        }),
        TableChange::ColumnOptions { column, options } => remark_on_column(change, relation, column, |remarks| {
            set_parameters(&mut remarks.options, OF_COLUMNS, options)
        }),
        TableChange::Tablespace(name) => must_be_default_tablespace(name),
        TableChange::Nothing => Ok(()),
        TableChange::Schema(name) => move_to_schema(change, relation, name),
        TableChange::Cluster(index) => note_cluster(change, relation, index.as_deref()),
    }
}

/// Returns the statistics target that is kept; `None`: as by default. Fails with 22023 below -1.
pub(super) fn statistics_target(change: &mut SchemaChange<'_>, given: i32) -> Result<Option<i32>> {
    const TARGET_MAX: i32 = 10_000;
    let invalid = |message: String| SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message);
    if given < -1 {
        return Err(invalid(format!("statistics target {given} is too low")));
    }
    if given > TARGET_MAX {
        let error = invalid(format!("lowering statistics target to {TARGET_MAX}"));
        change.notices.push(Notice { severity: "WARNING", error });
    }
    Ok((given >= 0).then_some(given.min(TARGET_MAX)))
}

/// Fails with 42809 if a relation of this kind cannot be changed so.
fn must_apply(relation: &Relation, alteration: &TableChange) -> Result<()> {
    let applies = match alteration {
        TableChange::Schema(_) => true,
        TableChange::Options(_) => relation.table().is_some() || relation.view().is_some(),
        TableChange::Type { .. } | TableChange::Constraint { .. } | TableChange::DropExpression { .. } => {
            relation.table().is_some() && relation.materialized().is_none()
        }
        _ => relation.table().is_some(),
    };
    if applies {
        Ok(())
    } else {
        Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a table", relation.name)))
    }
}

fn remark_on_column(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    name: &ast::Ident,
    remark: impl FnOnce(&mut ColumnRemarks) -> Result<()>,
) -> Result<()> {
    let name = fold(name);
    let id =
        relation.columns().iter().find(|column| column.name == name).ok_or_else(|| no_column(&relation, &name))?.id;
    remark(table_mut(&mut relation)?.details.remarks.columns.entry(id).or_default())?;
    change.put(relation).map(drop)
}

/// Makes a generated column an ordinary one that keeps its values.
fn drop_expression(change: &mut SchemaChange<'_>, mut relation: Relation, name: &str, if_exists: bool) -> Result<()> {
    let id = relation
        .columns()
        .iter()
        .find(|column| column.name == name)
        .ok_or_else(|| super::no_column(&relation, name))?
        .id;
    if let RelationKind::Table(table) = &mut relation.kind
        && table.details.generated.remove(&id).is_some()
    {
        return change.put(relation).map(drop);
    }
    let message = format!("column \"{name}\" of relation \"{}\" is not a stored generated column", relation.name);
    if !if_exists {
        return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
    }
    change.notice(SqlState("00000"), format!("{message}, skipping"));
    Ok(())
}

fn describe_column(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    name: &ast::Ident,
    describe: impl FnOnce(&mut ColumnDetails),
) -> Result<()> {
    let name = fold(name);
    let Some(id) = relation.columns().iter().find(|column| column.name == name).map(|column| column.id) else {
        return Err(no_column(&relation, &name));
    };
    describe(table_mut(&mut relation)?.details.columns.entry(id).or_default());
    change.put(relation).map(|_| ())
}

fn set_options(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    options: &[(String, Option<String>)],
) -> Result<()> {
    set_parameters(&mut table_mut(&mut relation)?.details.options, OF_TABLES, options)?;
    change.put(relation).map(|_| ())
}

pub(super) fn note_cluster(change: &mut SchemaChange<'_>, mut relation: Relation, name: Option<&str>) -> Result<()> {
    table_mut(&mut relation)?.details.clustered = name.map(|name| index_oid(&relation, name)).transpose()?;
    change.put(relation).map(drop)
}

pub(super) fn note_unlogged(change: &mut SchemaChange<'_>, mut relation: Relation, is_unlogged: bool) -> Result<()> {
    if let RelationKind::Sequence(sequence) = &mut relation.kind {
        sequence.is_unlogged = Some(is_unlogged);
        return change.put(relation).map(drop);
    }
    if is_unlogged {
        super::publication::must_have_no_changes(change, &relation, "SET UNLOGGED")?;
    }
    for owned in super::sequences::owned_sequences(change, relation.id, None) {
        note_unlogged(change, Relation::clone(&owned), is_unlogged)?;
    }
    table_mut(&mut relation)?.details.is_unlogged = is_unlogged;
    change.put(relation).map(drop)
}

pub(super) fn note_replica_identity(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    identity: &ast::ReplicaIdentity,
) -> Result<()> {
    table_mut(&mut relation)?.details.replica_identity = match identity {
        ast::ReplicaIdentity::Default => None,
        ast::ReplicaIdentity::Nothing => Some(('n', None)),
        ast::ReplicaIdentity::Full => Some(('f', None)),
        ast::ReplicaIdentity::Index(name) => Some(('i', Some(identifying_index(&relation, &fold(name))?))),
    };
    change.put(relation).map(drop)
}

/// Returns the OID of an index that tells all rows apart at all times; 42809 or 0A000 for another one.
fn identifying_index(relation: &Relation, name: &str) -> Result<u32> {
    let (table, oid) = (table_of(relation)?, index_oid(relation, name)?);
    let refused =
        |state, kind| Err(SqlError::new(state, format!("cannot use {kind} index \"{name}\" as replica identity")));
    let Some(index) = table.indexes.iter().find(|index| index.oid == oid && index.unique) else {
        return match table.details.deferrable.contains_key(&oid) {
            true => refused(SqlState::FEATURE_NOT_SUPPORTED, "non-immediate"),
            false => refused(SqlState::WRONG_OBJECT_TYPE, "non-unique"),
        };
    };
    if table.is_computed(index) {
        let kind = if table.details.expressions.contains_key(&oid) { "expression" } else { "partial" };
        return refused(SqlState::FEATURE_NOT_SUPPORTED, kind);
    }
    match index.columns.iter().filter_map(|part| table.column(part.column)).find(|column| !column.not_null) {
        Some(column) => {
            let message = format!(
                "index \"{name}\" cannot be used as replica identity because column \"{}\" is nullable",
                column.name
            );
            Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message))
        }
        None => Ok(oid),
    }
}

fn index_oid(relation: &Relation, name: &str) -> Result<u32> {
    let found = table_of(relation)?.indexes.iter().find(|index| index.name == name);
    found.map(|index| index.oid).ok_or_else(|| {
        SqlError::new(
            SqlState::UNDEFINED_OBJECT,
            format!("index \"{name}\" for table \"{}\" does not exist", relation.name),
        )
    })
}

/// Moves a table with its indexes and the sequences of its columns.
fn move_to_schema(change: &mut SchemaChange<'_>, relation: Relation, name: &str) -> Result<()> {
    if is_temporary(&relation.schema) || name == TEMPORARY || is_temporary(name) {
        return Err(SqlError::new(
            SqlState::FEATURE_NOT_SUPPORTED,
            "cannot move objects into or out of temporary schemas",
        ));
    }
    if matches!(&relation.kind, RelationKind::Sequence(sequence) if sequence.owned_by.is_some()) {
        return Err(SqlError::new(
            SqlState::FEATURE_NOT_SUPPORTED,
            "cannot move an owned sequence into another schema",
        ));
    }
    let schema = change.target_schema(Some(name), &relation.name)?;
    if schema.oid == relation.schema_oid {
        return Ok(());
    }
    let owned = owned_sequences(change, relation.id, None);
    let mut moving = vec![relation.clone()];
    moving.extend(owned.iter().map(|sequence| Relation::clone(sequence)));
    for mut relation in moving {
        let indexes = relation.table().into_iter().flat_map(|table| &table.indexes).map(|index| &index.name);
        let mut names = std::iter::once(&relation.name).chain(indexes);
        if let Some(taken) = names.find(|name| change.catalog.snapshot.named(&schema.name, name).is_some()) {
            let message = format!("relation \"{taken}\" already exists in schema \"{}\"", schema.name);
            return Err(SqlError::new(SqlState::DUPLICATE_TABLE, message));
        }
        (relation.schema_oid, relation.schema) = (schema.oid, schema.name.clone());
        change.put(relation)?;
    }
    Ok(())
}

/// Checks that were put off are about the rows as they are stored now. Those of unique keys are not in the way: PostgreSQL puts off
/// only what looks like a duplicate.
pub(super) fn must_be_settled(change: &SchemaChange<'_>, relation: &Relation, command: &str) -> Result<()> {
    must_not_be_pending(change, relation, command, false)
}

fn must_not_be_pending(change: &SchemaChange<'_>, relation: &Relation, command: &str, with_keys: bool) -> Result<()> {
    if !change.environment.deferral.has_written(relation.id, with_keys) {
        return Ok(());
    }
    let message = format!("cannot {command} \"{}\" because it has pending trigger events", relation.name);
    Err(SqlError::new(SqlState("55006"), message))
}

fn retime_constraint(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    name: &str,
    deferrable: Option<bool>,
) -> Result<()> {
    let table = table_of(&relation)?;
    let Some(key) = table.foreign_keys.iter().find(|key| key.name == name).map(|key| key.oid) else {
        let (message, state) = match table.constraint_oid(name) {
            Some(_) => ("is not a foreign key constraint", SqlState::WRONG_OBJECT_TYPE),
            None => ("does not exist", SqlState::UNDEFINED_OBJECT),
        };
        let message = format!("constraint \"{name}\" of relation \"{}\" {message}", relation.name);
        return Err(SqlError::new(state, message));
    };
    let details = &mut table_mut(&mut relation)?.details;
    match deferrable {
        Some(deferred) => details.deferrable.insert(key, deferred),
        None => details.deferrable.remove(&key),
    };
    change.put(relation).map(|_| ())
}
