//! Columns that become identity columns, are changed as such, and cease to be.

use base::TableId;
use sqlparser::ast::{self, AlterColumnOperation, SequenceOptions};

use super::{
    SchemaChange,
    alter::{apply_operation, find_to_alter},
    callers::with_hiding_routines,
    column::WantedSequence,
    create::{add_column_sequence, is_taken},
    drop::drop_sequence,
    foreign::stored,
    index::{alter_index, index_named},
    no_column,
    retype::verify_keys,
    sequences::alter_sequence,
    table::change_table,
    table_mut,
};
use crate::{
    catalog::{Column, Identity, Relation, RelationKind, Sequence, system::kind_word},
    error::{Result, SqlError, SqlState},
    names::{fold, object_name},
    parse::{AlterIdentity, AlterSequence, IdentityChange, TableChange, TableOperation},
    types::DataType,
};

pub(super) async fn alter_identity(change: &mut SchemaChange<'_>, alter: &AlterIdentity) -> Result<()> {
    if let Some(index) = index_named(change, &alter.table)?
        && matches!(alter.tag, "ALTER TABLE" | "ALTER INDEX")
    {
        return alter.operations.iter().try_for_each(|operation| alter_index(change, index, operation));
    }
    let Some(id) = find_to_alter(change, &alter.table, alter.if_exists)? else { return Ok(()) };
    let (relation, kind) = (stored(change, id)?, alter.tag["ALTER ".len()..].to_lowercase());
    if kind != "table" && kind != kind_word(&relation) {
        let article = if kind == "index" { "an" } else { "a" };
        return Err(SqlError::new(
            SqlState::WRONG_OBJECT_TYPE,
            format!("\"{}\" is not {article} {kind}", relation.name),
        ));
    }
    apply_operations(change, id, &alter.operations).await
}

/// Runs the operations of one ALTER statement on a relation.
pub(super) async fn apply_operations(
    change: &mut SchemaChange<'_>,
    id: TableId,
    operations: &[TableOperation],
) -> Result<()> {
    change.is_online |= operations.iter().all(lets_writers_go_on);
    let mut retyped = Vec::new();
    for operation in super::order::in_order(operations)? {
        if let TableOperation::Own(TableChange::Type { column, .. }) = operation {
            retyped.push(fold(column));
        }
        match operation {
            TableOperation::Other(operation) => {
                apply_operation(change, id, &*with_hiding_routines(change, &**operation)?).await?
            }
            TableOperation::Own(alteration) => change_table(change, id, alteration).await?,
            TableOperation::Identity { column, change: alteration } => {
                change_identity(change, stored(change, id)?, &fold(column), alteration).await?;
            }
        }
    }
    if retyped.is_empty() { Ok(()) } else { verify_keys(change, id, &retyped).await }
}

/// Whether PostgreSQL does this under a lock that no writer waits for (SHARE UPDATE EXCLUSIVE).
fn lets_writers_go_on(operation: &TableOperation) -> bool {
    match operation {
        TableOperation::Own(alteration) => matches!(
            alteration,
            TableChange::Options(_)
                | TableChange::ColumnOptions { .. }
                | TableChange::Statistics { .. }
                | TableChange::Cluster(_)
        ),
        TableOperation::Other(operation) => matches!(**operation, ast::AlterTableOperation::ValidateConstraint { .. }),
        TableOperation::Identity { .. } => false,
    }
}

async fn change_identity(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    name: &str,
    alteration: &IdentityChange,
) -> Result<()> {
    if kind_word(&relation) != "table" {
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a table", relation.name)));
    }
    let Some(position) = relation.columns().iter().position(|column| column.name == name) else {
        return Err(no_column(&relation, name));
    };
    let column = relation.columns()[position].clone();
    if let IdentityChange::Add { always, sequence, options } = alteration {
        let sequence = match sequence {
            Some(name) => Some(identity_name(change, &relation, name)?),
            None => None,
        };
        return generate(change, relation, position, *always, sequence, options.clone()).await;
    }
    if column.identity.is_none() {
        let message = format!("column \"{name}\" of relation \"{}\" is not an identity column", relation.name);
        if matches!(alteration, IdentityChange::Drop { if_exists: true }) {
            change.notice(SqlState("00000"), format!("{message}, skipping"));
            return Ok(());
        }
        return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
    }
    if let IdentityChange::Set { always, options, restart } = alteration {
        if let Some(always) = always {
            table_mut(&mut relation)?.columns[position].identity = Some(kind(*always));
            change.put(relation)?;
        }
        if options.is_empty() && restart.is_none() {
            return Ok(());
        }
        return alter_identity_sequence(change, &column, options.clone(), restart.clone(), None).await;
    }
    let changed = &mut table_mut(&mut relation)?.columns[position];
    (changed.identity, changed.default, changed.owned_sequence) = (None, None, None);
    change.put(relation)?;
    match column.owned_sequence {
        Some(sequence) => drop_sequence(change, sequence).await,
        None => Ok(()),
    }
}

/// ALTER SEQUENCE for the sequence of an identity column.
pub(super) async fn alter_identity_sequence(
    change: &mut SchemaChange<'_>,
    column: &Column,
    options: Vec<SequenceOptions>,
    restart: Option<Option<ast::Expr>>,
    data_type: Option<ast::DataType>,
) -> Result<()> {
    let Some(sequence) = column.owned_sequence.and_then(|id| change.catalog.snapshot.get(id)) else {
        return Err(SqlError::internal("an identity column without a sequence"));
    };
    let name = [&sequence.schema, &sequence.name].map(|part| ast::Ident::with_quote('"', part));
    let name = ast::ObjectName::from(name.to_vec());

    let alter = AlterSequence { name, if_exists: false, options, data_type, restart, owned_by: None };
    alter_sequence(change, &alter).await
}

/// The given name of an identity column's sequence, which stands beside its table.
fn identity_name(change: &mut SchemaChange<'_>, relation: &Relation, name: &ast::ObjectName) -> Result<String> {
    let (schema, name) = object_name(name)?;
    let schema = change.target_schema(schema.as_deref(), &name)?;
    if schema.oid != relation.schema_oid {
        let message = "sequence must be in same schema as table it is linked to";
        return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
    }
    is_taken(change, &schema, &name, false)?;
    Ok(name)
}

/// Makes a column an identity column.
async fn generate(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    position: usize,
    always: bool,
    name: Option<String>,
    options: Vec<SequenceOptions>,
) -> Result<()> {
    let table_name = relation.name.clone();
    let column = &mut table_mut(&mut relation)?.columns[position];
    let (id, ty) = (column.id, column.ty);
    check_type(ty)?;
    let obstacle = match column {
        Column { not_null: false, .. } => Some("must be declared NOT NULL before identity can be added"),
        Column { identity: Some(_), .. } => Some("is already an identity column"),
        Column { default: Some(_), .. } => Some("already has a default value"),
        _ => None,
    };
    if let Some(obstacle) = obstacle {
        let message = format!("column \"{}\" of relation \"{table_name}\" {obstacle}", column.name);
        return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
    }
    column.identity = Some(kind(always));
    add_column_sequence(change, &mut relation, id, &WantedSequence { ty, name, options }).await?;
    change.put(relation).map(|_| ())
}

/// The identity column that draws from a sequence, with its table.
pub(super) fn identity_of<'a>(change: &'a SchemaChange<'_>, sequence: &Relation) -> Option<(&'a Relation, &'a Column)> {
    let RelationKind::Sequence(Sequence { owned_by: Some((table, _)), .. }) = sequence.kind else { return None };
    let table = change.catalog.snapshot.get(table)?;
    let column =
        table.columns().iter().find(|other| other.owned_sequence == Some(sequence.id) && other.identity.is_some())?;
    Some((table, column))
}

fn kind(always: bool) -> Identity {
    if always { Identity::Always } else { Identity::ByDefault }
}

pub(super) fn check_type(ty: DataType) -> Result<()> {
    if [DataType::INT2, DataType::INT4, DataType::INT8].contains(&ty) {
        return Ok(());
    }
    let message = "identity column type must be smallint, integer, or bigint";
    Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message))
}

/// What is done to columns in general must leave an identity column one.
pub(super) fn check_operation(relation: &Relation, column: &Column, operation: &AlterColumnOperation) -> Result<()> {
    let sets_default = matches!(operation, AlterColumnOperation::SetDefault { .. } | AlterColumnOperation::DropDefault);
    if sets_default && relation.table().is_some_and(|table| table.details.generated.contains_key(&column.id)) {
        let message = format!("column \"{}\" of relation \"{}\" is a generated column", column.name, relation.name);
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
    }
    let breaks = match operation {
        AlterColumnOperation::DropNotNull
        | AlterColumnOperation::SetDefault { .. }
        | AlterColumnOperation::DropDefault => column.identity.is_some(),
        _ => false,
    };
    if !breaks {
        return Ok(());
    }
    let message = format!("column \"{}\" of relation \"{}\" is an identity column", column.name, relation.name);
    let error = SqlError::new(SqlState::SYNTAX_ERROR, message);
    Err(match operation {
        AlterColumnOperation::DropDefault => error.hint("Use ALTER TABLE ... ALTER COLUMN ... DROP IDENTITY instead."),
        _ => error,
    })
}
