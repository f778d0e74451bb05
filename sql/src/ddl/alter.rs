//! ALTER TABLE. Each operation reads the table as the one before left it.

use std::sync::Arc;

use base::TableId;
use sqlparser::ast::{self, AlterColumnOperation, AlterTableOperation as Op};

use super::{
    SchemaChange,
    backfill::{Rebuild, default_text, fill_index, rebuild_table},
    callers::{must_be_callable, value_of},
    column::column_spec,
    constraint::{
        Constraint, add_plain_constraint, install_key, key_index, verify_check, verify_not_null, verify_unique,
    },
    create::{add_column_sequence, check_defaults, hidden_primary},
    domain::verify_domain_column,
    drop::{Dependent, clear_way, drop_all, remove_foreign_key, remove_index, still_needed, users_of_index},
    exclusion::add_exclusion,
    foreign::{add_foreign_key, stored},
    identity,
    index::{alter_index, index_named},
    index_key::{check_generated, generated_from, indexes_computing},
    no_column, no_relation,
    online::{add_constraint, is_for_job, set_not_null_by_job, validate_constraint, verify_now},
    owner::{give_relation, must_own_relation},
    publication::check_dropped_column,
    rename::{rename_column, rename_constraint, rename_relation},
    sequences::owned_sequences,
    table::{must_be_settled, note_replica_identity, note_unlogged},
    table_mut, table_of,
    trigger::{enable_triggers, remove_trigger, triggers_naming},
    view::{alter_view, views_reading},
};
use crate::{
    bind,
    catalog::{CatalogView, Column, ColumnId, IndexKind, Relation, deparse},
    error::{Result, SqlError, SqlState},
    expr::function::Volatility,
    names::{fold, object_name},
    parse::{TableOperation, roles::RoleName},
    types::Value,
};

pub(super) async fn alter_table(change: &mut SchemaChange<'_>, alter: &ast::AlterTable) -> Result<()> {
    // ALTER TABLE does for indexes too.
    if let (Some(index), [operation]) = (index_named(change, &alter.name)?, &alter.operations[..]) {
        return alter_index(change, index, &TableOperation::Other(Box::new(operation.clone())));
    }
    let Some(id) = find_to_alter(change, &alter.name, alter.if_exists)? else { return Ok(()) };
    let operations = alter.operations.iter().map(|operation| TableOperation::Other(Box::new(operation.clone())));
    identity::apply_operations(change, id, &Vec::from_iter(operations)).await
}

/// The relation to alter, which belongs to whoever wants that; `None`: there is none, and that is no error.
pub(super) fn find_to_alter(
    change: &mut SchemaChange<'_>,
    name: &ast::ObjectName,
    if_exists: bool,
) -> Result<Option<TableId>> {
    let (schema, name) = object_name(name)?;
    let Some(relation) = change.catalog.relation(schema.as_deref(), &name) else {
        if if_exists {
            change.notice(SqlState("00000"), format!("relation \"{name}\" does not exist, skipping"));
            return Ok(None);
        }
        return Err(no_relation(schema.as_deref(), &name));
    };
    let relation = change.find_parts(Some(&relation.schema), &relation.name)?;
    must_own_relation(change, &relation)?;
    Ok(Some(relation.id))
}

pub(super) async fn apply_operation(change: &mut SchemaChange<'_>, id: TableId, operation: &Op) -> Result<()> {
    let relation = stored(change, id)?;
    match operation {
        Op::RenameTable { table_name } => return rename_relation(change, relation, &new_table_name(table_name)?),
        Op::OwnerTo { .. } => return change_owner(change, relation, operation),
        _ if relation.view().is_some() => return alter_view(change, relation, operation),
        Op::SetLogged | Op::SetUnlogged if relation.table().is_none() => {
            return note_unlogged(change, relation, matches!(operation, Op::SetUnlogged));
        }
        _ => {}
    }
    let is_for_tables = !matches!(operation, Op::RenameColumn { .. });
    if relation.table().is_none() || relation.materialized().is_some() && is_for_tables {
        let message = format!("\"{}\" is not a table", relation.name);
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
    }
    must_be_settled(change, &relation, "ALTER TABLE")?;
    match operation {
        Op::AddColumn { column_def, if_not_exists, .. } => {
            add_column(change, relation, column_def, *if_not_exists).await
        }
        Op::DropColumn { column_names, if_exists, drop_behavior, .. } => {
            let cascade = matches!(drop_behavior, Some(ast::DropBehavior::Cascade));
            for name in column_names {
                drop_column(change, id, &fold(name), *if_exists, cascade).await?;
            }
            Ok(())
        }
        Op::AlterColumn { column_name, op } => alter_column(change, relation, &fold(column_name), op).await,
        Op::AddConstraint { constraint, not_valid } => add_constraint(change, relation, constraint, *not_valid).await,
        Op::ValidateConstraint { name } => validate_constraint(change, &relation, &fold(name)).await,
        Op::DropConstraint { name, if_exists, drop_behavior } => {
            let cascade = matches!(drop_behavior, Some(ast::DropBehavior::Cascade));
            drop_constraint(change, relation, &fold(name), *if_exists, cascade).await
        }
        Op::RenameColumn { old_column_name, new_column_name } => {
            rename_column(change, relation, &fold(old_column_name), &fold(new_column_name))
        }
        Op::RenameConstraint { old_name, new_name } => {
            rename_constraint(change, relation, &fold(old_name), &fold(new_name))
        }
        Op::ReplicaIdentity { identity } => note_replica_identity(change, relation, identity),
        Op::SetLogged | Op::SetUnlogged => note_unlogged(change, relation, matches!(operation, Op::SetUnlogged)),
        Op::EnableTrigger { .. }
        | Op::EnableAlwaysTrigger { .. }
        | Op::EnableReplicaTrigger { .. }
        | Op::DisableTrigger { .. } => enable_triggers(change, &relation, operation),
        Op::DisableRowLevelSecurity | Op::NoForceRowLevelSecurity => Ok(()),
        other => Err(SqlError::unsupported(format!("ALTER TABLE … {other}"))),
    }
}

async fn add_column(
    change: &mut SchemaChange<'_>,
    old: Relation,
    definition: &ast::ColumnDef,
    if_not_exists: bool,
) -> Result<()> {
    let name = fold(&definition.name);
    let id = old.id;
    if old.columns().iter().any(|column| column.name == name) {
        let message = format!("column \"{name}\" of relation \"{}\" already exists", old.name);
        if if_not_exists {
            change.notice(SqlState::DUPLICATE_COLUMN, format!("{message}, skipping"));
            return Ok(());
        }
        return Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message));
    }
    let mut constraints = Vec::new();
    let column_id = ColumnId(table_of(&old)?.next_column_id);
    let mut spec = column_spec(change, &old.name, definition, column_id, &mut constraints)?;
    let mut new = old.clone();
    let table = table_mut(&mut new)?;
    table.next_column_id += 1;
    let not_null = std::mem::take(&mut spec.column.not_null);
    table.columns.push(spec.column.clone());
    table.domains.extend(spec.domain.map(|domain| (column_id, domain)));
    table.details.generated.extend(spec.generated.clone().map(|text| (column_id, text)));
    table.details.remarks.columns.extend(spec.remarks().map(|remarks| (column_id, remarks)));
    check_generated(change, &Arc::new(new.clone()))?;
    if let Some(wanted) = &spec.sequence {
        add_column_sequence(change, &mut new, column_id, wanted).await?;
    }
    let filler = match spec.generated {
        Some(_) => Some(Filler::EachRow),
        None => filler(change, &new, column_id).await?,
    };
    match filler {
        Some(Filler::Constant(value)) => {
            // Rows written before have this value without being touched.
            if let Some(column) = table_mut(&mut new)?.columns.last_mut() {
                column.missing = Some(value).filter(|value| !value.is_null());
            }
            change.put(new)?;
        }
        Some(Filler::EachRow) => {
            let rebuild = Rebuild { fill_default: Some(column_id), ..Rebuild::default() };
            for index in &mut table_mut(&mut new)?.indexes {
                index.id = change.key_space().await?;
            }
            rebuild_table(change, &old, new, rebuild).await?;
        }
        None => {
            change.put(new)?;
        }
    }
    verify_domain_column(change, id, &name).await?;
    if not_null {
        set_not_null(change, stored(change, id)?, &name).await?;
    }
    for constraint in constraints {
        match constraint {
            Constraint::Foreign(_) => {
                let key = add_foreign_key(change, id, constraint).await?;
                verify_now(change, id, key).await?;
            }
            Constraint::Check { .. } => {
                let mut relation = stored(change, id)?;
                add_plain_constraint(change, &mut relation, constraint).await?;
                if let Some(check) = table_of(&relation)?.checks.last().cloned() {
                    verify_check(change, &relation, &check).await?;
                }
                change.put(relation)?;
            }
            Constraint::Exclusion(syntax) => add_exclusion(change, stored(change, id)?, &syntax).await?,
            Constraint::Key(spec) => {
                let old = stored(change, id)?;
                let mut new = old.clone();
                let index = key_index(change, &mut new, &spec).await?;
                if spec.primary {
                    verify_not_null(change, &old, &spec.columns[0]).await?;
                }
                install_key(table_mut(&mut new)?, index.clone());
                if index.kind == IndexKind::Primary {
                    rebuild_table(change, &old, new, Rebuild::default()).await?;
                } else {
                    let new = change.put(new)?;
                    fill_index(change, &new, &index).await?;
                    verify_unique(change, &new, &index).await?;
                }
            }
        }
    }
    Ok(())
}

/// How the rows that are there get a value for a new column; `None`: they have NULL.
async fn filler(change: &mut SchemaChange<'_>, relation: &Relation, id: ColumnId) -> Result<Option<Filler>> {
    let Some(column) = relation.columns().iter().find(|column| column.id == id) else { return Ok(None) };
    let Column { ty, typmod, owned_sequence, .. } = column;
    let Some(default) = &default_text(change, relation, column).cloned() else { return Ok(None) };
    if owned_sequence.is_some() {
        return Ok(Some(Filler::EachRow));
    }
    must_be_callable(change, default, None)?;
    let bound = bind::RowExpression::bind(default, None, Some((*ty, *typmod)), &change.catalog)?;
    Ok(Some(match bound.plain().filter(|expr| expr.declared_volatility() != Volatility::Volatile) {
        Some(expr) => Filler::Constant(value_of(change, expr, &[]).await?),
        None => Filler::EachRow,
    }))
}

pub(super) async fn drop_column(
    change: &mut SchemaChange<'_>,
    id: TableId,
    name: &str,
    if_exists: bool,
    cascade: bool,
) -> Result<()> {
    let relation = stored(change, id)?;
    let table = table_of(&relation)?;
    let Some(column) = table.columns.iter().find(|column| column.name == name).cloned() else {
        let message = format!("column \"{name}\" of relation \"{}\" does not exist", relation.name);
        if if_exists {
            change.notice(SqlState("00000"), format!("{message}, skipping"));
            return Ok(());
        }
        return Err(SqlError::new(SqlState::UNDEFINED_COLUMN, message));
    };
    check_dropped_column(change, &relation, column.id)?;
    let what = format!("column {name} of table {}", relation.name);
    for generated in generated_from(change, &relation, column.id)? {
        if !cascade {
            let message = format!("cannot drop {what} because other objects depend on it");
            return Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                .detail(format!("column {generated} of table {} depends on {what}", relation.name))
                .hint("Use DROP ... CASCADE to drop the dependent objects too."));
        }
        change.notice(SqlState("00000"), format!("drop cascades to column {generated} of table {}", relation.name));
        Box::pin(drop_column(change, id, &generated, false, true)).await?;
    }
    let relation = stored(change, id)?;
    let table = table_of(&relation)?;
    let views = views_reading(change, id, column.id);
    let mut dependents: Vec<Dependent> =
        views.iter().cloned().map(|view| Dependent::View { view, on: what.clone() }).collect();
    let affected = indexes_with(change, &relation, column.id)?;
    for index in &affected {
        dependents.extend(users_of_index(change, id, index.oid, &what));
    }
    dependents.retain(|dependent| !matches!(dependent, Dependent::ForeignKey { table, .. } if table.id == id));
    for trigger in triggers_naming(change, &relation, &column) {
        dependents.push(Dependent::Trigger { trigger, table: relation.name.clone(), on: what.clone() });
    }
    if !cascade && !dependents.is_empty() {
        return Err(still_needed(&what, &dependents));
    }
    for dependent in dependents {
        change.notice(SqlState("00000"), format!("drop cascades to {}", dependent.describe().0));
        match dependent {
            Dependent::ForeignKey { table, name, .. } => remove_foreign_key(change, table.id, &name)?,
            Dependent::Trigger { trigger, .. } => remove_trigger(change, &trigger)?,
            _ => {}
        }
    }
    drop_all(change, views, true).await?;
    let keys: Vec<String> = table
        .foreign_keys
        .iter()
        .filter(|key| {
            key.columns.contains(&column.id)
                || (key.referenced_table == id && key.referenced_columns.contains(&column.id))
        })
        .map(|key| key.name.clone())
        .collect();
    for key in keys {
        remove_foreign_key(change, id, &key)?;
    }
    for index in affected.iter().filter(|index| index.kind != IndexKind::Primary) {
        remove_index(change, id, index, &what, true).await?;
    }
    if affected.iter().any(|index| index.kind == IndexKind::Primary) {
        drop_primary_key(change, id).await?;
    }
    let mut relation = stored(change, id)?;
    let checks = checks_using(change, &relation, column.id)?;
    let table = table_mut(&mut relation)?;
    table.checks.retain(|check| !checks.contains(&check.oid));
    table.columns.retain(|other| other.id != column.id);
    table.domains.remove(&column.id);
    relation.column_acls.remove(&column.id);
    change.put(relation)?;
    drop_all(change, owned_sequences(change, id, Some(column.id)), cascade).await
}

/// The checks that mention a column.
pub(super) fn checks_using(change: &SchemaChange<'_>, relation: &Relation, id: ColumnId) -> Result<Vec<u32>> {
    let table = table_of(relation)?;
    let slot = table.slot(id);
    let shared = Arc::new(relation.clone());
    let mut using = Vec::new();
    for check in &table.checks {
        let bound = bind::bind_expression(&check.expression, Some(&shared), None, &change.catalog)?;
        if slot.is_some_and(|slot| bound.columns().contains(&slot)) {
            using.push(check.oid);
        }
    }
    Ok(using)
}

/// The rows get a hidden row id for a key again.
async fn drop_primary_key(change: &mut SchemaChange<'_>, id: TableId) -> Result<()> {
    let old = stored(change, id)?;
    let mut new = old.clone();
    let hidden = hidden_primary(change).await?;
    table_mut(&mut new)?.indexes[0] = hidden;
    rebuild_table(change, &old, new, Rebuild::default()).await
}

async fn drop_constraint(
    change: &mut SchemaChange<'_>,
    relation: Relation,
    name: &str,
    if_exists: bool,
    cascade: bool,
) -> Result<()> {
    let id = relation.id;
    let table = table_of(&relation)?;
    if table.foreign_keys.iter().any(|key| key.name == name) {
        return remove_foreign_key(change, id, name);
    }
    if table.checks.iter().any(|check| check.name == name) {
        let mut relation = relation;
        table_mut(&mut relation)?.checks.retain(|check| check.name != name);
        return change.put(relation).map(|_| ());
    }
    let Some(index) = table.indexes.iter().find(|index| index.constraint && index.name == name).cloned() else {
        let message = format!("constraint \"{name}\" of relation \"{}\" does not exist", relation.name);
        if if_exists {
            change.notice(SqlState("00000"), format!("{message}, skipping"));
            return Ok(());
        }
        return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
    };
    let what = format!("constraint {name} on table {}", relation.name);
    if index.kind != IndexKind::Primary {
        return remove_index(change, id, &index, &what, cascade).await;
    }
    clear_way(change, &what, users_of_index(change, id, index.oid, &what), cascade).await?;
    drop_primary_key(change, id).await
}

async fn alter_column(
    change: &mut SchemaChange<'_>,
    relation: Relation,
    name: &str,
    operation: &AlterColumnOperation,
) -> Result<()> {
    let Some(position) = relation.columns().iter().position(|column| column.name == name) else {
        return Err(no_column(&relation, name));
    };
    identity::check_operation(&relation, &relation.columns()[position], operation)?;
    match operation {
        AlterColumnOperation::SetNotNull if is_for_job(change, &relation).await? => {
            set_not_null_by_job(change, relation, name).await
        }
        AlterColumnOperation::SetNotNull => set_not_null(change, relation, name).await,
        AlterColumnOperation::DropNotNull => {
            let mut relation = relation;
            let table = table_mut(&mut relation)?;
            let id = table.columns[position].id;
            if table.primary_key().is_some_and(|index| index.columns.iter().any(|key| key.column == id)) {
                let message = format!("column \"{name}\" is in a primary key");
                return Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message));
            }
            table.columns[position].not_null = false;
            change.put(relation).map(|_| ())
        }
        AlterColumnOperation::SetDefault { value } => {
            let mut relation = relation;
            let domain = relation.domain_of(relation.columns()[position].id);
            let column = &mut table_mut(&mut relation)?.columns[position];
            column.default = deparse::default_text(value, (column.ty, column.typmod), domain);
            let relation = change.put(relation)?;
            check_defaults(change, &relation)
        }
        AlterColumnOperation::DropDefault => {
            let mut relation = relation;
            table_mut(&mut relation)?.columns[position].default = None;
            change.put(relation).map(|_| ())
        }
        AlterColumnOperation::SetDataType { .. } | AlterColumnOperation::AddGenerated { .. } => {
            Err(SqlError::internal("an operation that is read otherwise"))
        }
    }
}

async fn set_not_null(change: &mut SchemaChange<'_>, mut relation: Relation, name: &str) -> Result<()> {
    verify_not_null(change, &relation, name).await?;
    for column in &mut table_mut(&mut relation)?.columns {
        column.not_null |= column.name == name;
    }
    change.put(relation).map(|_| ())
}

fn change_owner(change: &mut SchemaChange<'_>, relation: Relation, operation: &Op) -> Result<()> {
    let Op::OwnerTo { new_owner } = operation else { return Ok(()) };
    give_relation(change, relation, &role_name(new_owner))
}

pub(super) fn role_name(owner: &ast::Owner) -> RoleName {
    match owner {
        ast::Owner::Ident(owner) => RoleName::Named(fold(owner)),
        ast::Owner::CurrentRole | ast::Owner::CurrentUser => RoleName::CurrentRole,
        ast::Owner::SessionUser => RoleName::SessionUser,
    }
}

enum Filler {
    Constant(Value),
    EachRow,
}

pub(super) fn new_table_name(name: &ast::RenameTableNameKind) -> Result<String> {
    let (ast::RenameTableNameKind::As(name) | ast::RenameTableNameKind::To(name)) = name;
    Ok(object_name(name)?.1)
}

/// Returns the indexes that go when a column does.
pub(super) fn indexes_with(
    change: &SchemaChange<'_>,
    relation: &Relation,
    column: ColumnId,
) -> Result<Vec<crate::catalog::Index>> {
    let computing = indexes_computing(change, relation, column)?;
    let indexes = table_of(relation)?.indexes.iter().filter(|index| {
        index.columns.iter().any(|key| key.column == column)
            || index.include.contains(&column)
            || computing.contains(&index.oid)
    });
    Ok(indexes.cloned().collect())
}
