//! Foreign keys.

use auth::privilege::Privileges;
use base::TableId;
use sqlparser::ast::ReferentialAction;
use txn::SpanMode;

use super::{
    SchemaChange,
    constraint::{Constraint, ForeignSpec, constraint_names},
    names,
    owner::may,
    table_mut, table_of,
    temporary::check_reference,
};
use crate::{
    catalog::{ColumnId, ForeignKey, ForeignKeyAction, Relation, Table},
    error::{Result, SqlError, SqlState},
    expr::cast::can_cast,
    types::{DataType, convert::CastContext},
};

/// Adds a foreign key to a stored table, without looking at its rows. Returns its OID.
pub(super) async fn add_foreign_key(change: &mut SchemaChange<'_>, id: TableId, constraint: Constraint) -> Result<u32> {
    let Constraint::Foreign(spec) = constraint else {
        return Err(SqlError::internal("not a foreign key"));
    };
    let mut relation = stored(change, id)?;
    let referenced = change.find_table(&spec.table)?;
    may(change, &referenced, Privileges::REFERENCES)?;
    check_reference(&relation, &referenced)?;
    let key = foreign_key(change, &relation, &referenced, &spec).await?;
    let table = table_mut(&mut relation)?;
    table.foreign_keys.push(key.clone());
    table.details.deferrable.extend(spec.deferrable.map(|deferred| (key.oid, deferred)));
    let set = named_columns(table, &spec.set_on_delete)?;
    if let Some(name) = spec.set_on_delete.iter().find(|name| !spec.columns.contains(name)) {
        let message = format!("column \"{name}\" referenced in ON DELETE SET action must be part of foreign key");
        return Err(SqlError::new(SqlState::INVALID_COLUMN_REFERENCE, message));
    }
    table.details.set_on_delete.extend((!set.is_empty()).then_some((key.oid, set)));
    if spec.full_match {
        table.details.full_matches.insert(key.oid);
    }
    change.put(relation)?;
    if referenced.id != id {
        // Whoever deletes from the referenced table must learn of the key.
        change.hold(referenced.id, SpanMode::ShareRowExclusive).await?;
        change.redefine(referenced.id)?;
    }
    Ok(key.oid)
}

/// A copy of a stored relation, as changed so far.
pub(super) fn stored(change: &SchemaChange<'_>, id: TableId) -> Result<Relation> {
    let found = change.catalog.snapshot.get(id);
    found.map(|relation| Relation::clone(relation)).ok_or_else(|| SqlError::internal("a relation got lost"))
}

async fn foreign_key(
    change: &SchemaChange<'_>,
    relation: &Relation,
    referenced: &Relation,
    spec: &ForeignSpec,
) -> Result<ForeignKey> {
    let table = table_of(relation)?;
    let parent = table_of(referenced)?;
    let columns = named_columns(table, &spec.columns)?;
    let referenced_columns = if spec.referenced.is_empty() {
        let primary = parent.primary_key().unwrap_or(parent.primary());
        if primary.is_deferrable_key() {
            return Err(deferrable_reference("primary key", referenced));
        }
        if primary.hidden_row_id {
            let message = format!("there is no primary key for referenced table \"{}\"", referenced.name);
            return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
        }
        primary.columns.iter().map(|column| column.column).collect()
    } else {
        named_columns(parent, &spec.referenced)?
    };
    if columns.len() != referenced_columns.len() {
        let message = "number of referencing and referenced columns for foreign key disagree";
        return Err(SqlError::new(SqlState::INVALID_FOREIGN_KEY, message));
    }
    let same_columns = |index: &&crate::catalog::Index| {
        index.unique
            && index.is_whole()
            && !index.hidden_row_id
            && !parent.is_computed(index)
            && index.columns.len() == referenced_columns.len()
            && referenced_columns.iter().all(|id| index.columns.iter().any(|column| column.column == *id))
    };
    let Some(index) = parent.indexes.iter().find(same_columns) else {
        let is_key = |index: &&crate::catalog::Index| {
            index.is_deferrable_key()
                && parent.is_key(index)
                && index.columns.len() == referenced_columns.len()
                && index.columns.iter().all(|key| referenced_columns.contains(&key.column))
        };
        if parent.indexes.iter().any(|index| is_key(&index)) {
            return Err(deferrable_reference("unique constraint", referenced));
        }
        let message =
            format!("there is no unique constraint matching given keys for referenced table \"{}\"", referenced.name);
        return Err(SqlError::new(SqlState::INVALID_FOREIGN_KEY, message));
    };
    let taken = constraint_names(table);
    let name = match &spec.name {
        Some(name) if taken.contains(name) => {
            let message = format!("constraint \"{name}\" for relation \"{}\" already exists", relation.name);
            return Err(SqlError::new(SqlState::DUPLICATE_OBJECT, message));
        }
        Some(name) => name.clone(),
        None => names::free_among(&relation.name, Some(&spec.columns.join("_")), "fkey", &taken),
    };
    check_types(table, &columns, parent, &referenced_columns, &name)?;
    if columns.iter().any(|id| table.details.generated.contains_key(id)) {
        check_generated_actions(action(spec.on_update), action(spec.on_delete))?;
    }
    Ok(ForeignKey {
        oid: change.oid().await?,
        name,
        columns,
        referenced_table: referenced.id,
        referenced_columns,
        referenced_index: index.oid,
        on_delete: action(spec.on_delete),
        on_update: action(spec.on_update),
    })
}

/// No action can assign a generated column.
fn check_generated_actions(on_update: ForeignKeyAction, on_delete: ForeignKeyAction) -> Result<()> {
    use ForeignKeyAction::{Cascade, SetDefault, SetNull};
    let event = match (on_update, on_delete) {
        (Cascade | SetNull | SetDefault, _) => "UPDATE",
        (_, SetNull | SetDefault) => "DELETE",
        _ => return Ok(()),
    };
    let message = format!("invalid ON {event} action for foreign key constraint containing generated column");
    Err(SqlError::new(SqlState::SYNTAX_ERROR, message))
}

fn deferrable_reference(what: &str, referenced: &Relation) -> SqlError {
    let message = format!("cannot use a deferrable {what} for referenced table \"{}\"", referenced.name);
    SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

fn named_columns(table: &Table, names: &[String]) -> Result<Vec<ColumnId>> {
    let find = |name: &String| match table.columns.iter().find(|column| column.name == *name) {
        Some(column) => Ok(column.id),
        None => {
            let message = format!("column \"{name}\" referenced in foreign key constraint does not exist");
            Err(SqlError::new(SqlState::UNDEFINED_COLUMN, message))
        }
    };
    names.iter().map(find).collect()
}

/// Fails with 42804 if the columns of a stored key do not go with those that it refers to.
pub(super) fn check_key_types(change: &SchemaChange<'_>, table: &Table, key: &ForeignKey) -> Result<()> {
    let parent = stored(change, key.referenced_table)?;
    check_types(table, &key.columns, table_of(&parent)?, &key.referenced_columns, &key.name)
}

fn check_types(table: &Table, columns: &[ColumnId], parent: &Table, referenced: &[ColumnId], name: &str) -> Result<()> {
    for (column, other) in columns.iter().zip(referenced) {
        let (Some(column), Some(other)) = (table.column(*column), parent.column(*other)) else { continue };
        if !can_refer(column.ty, other.ty) {
            let detail = format!(
                "Key columns \"{}\" and \"{}\" are of incompatible types: {} and {}.",
                column.name,
                other.name,
                crate::types::format_type(column.ty, -1),
                crate::types::format_type(other.ty, -1)
            );
            let message = format!("foreign key constraint \"{name}\" cannot be implemented");
            return Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message).detail(detail));
        }
    }
    Ok(())
}

/// Whether the index of the referenced column has an equality for both types, or the value can be read as one of its type.
fn can_refer(from: DataType, to: DataType) -> bool {
    type T = DataType;
    let family = |ty: DataType| match ty {
        T::INT2 | T::INT4 | T::INT8 => 'i',
        T::FLOAT4 | T::FLOAT8 => 'f',
        T::DATE | T::TIMESTAMP | T::TIMESTAMPTZ => 't',
        T::TEXT | T::VARCHAR | T::NAME => 's',
        _ => '-',
    };
    from == to || (family(from) != '-' && family(from) == family(to)) || can_cast(from, to, CastContext::Implicit)
}

fn action(action: Option<ReferentialAction>) -> ForeignKeyAction {
    match action {
        None | Some(ReferentialAction::NoAction) => ForeignKeyAction::NoAction,
        Some(ReferentialAction::Restrict) => ForeignKeyAction::Restrict,
        Some(ReferentialAction::Cascade) => ForeignKeyAction::Cascade,
        Some(ReferentialAction::SetNull) => ForeignKeyAction::SetNull,
        Some(ReferentialAction::SetDefault) => ForeignKeyAction::SetDefault,
    }
}
