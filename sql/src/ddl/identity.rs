//! Columns that become identity columns, are changed as such, and cease to be.

use sqlparser::ast::{self, AlterColumnOperation, SequenceOptions};

use super::{Change, column::WantedSequence, no_column, table_mut};
use crate::{
    catalog::{Column, Identity, Relation, Sequence},
    error::{Result, SqlError, SqlState},
    names::{fold, object_name},
    parse::{AlterIdentity, AlterSequence, IdentityChange, TableOperation},
    types::DataType,
};

impl Change<'_> {
    pub(super) async fn alter_identity(&mut self, alter: &AlterIdentity) -> Result<()> {
        let Some(id) = self.find_to_alter(&alter.table, alter.if_exists)? else { return Ok(()) };
        if let Some(other) = self.catalog.snapshot.get(id).filter(|relation| alter.is_view && relation.view().is_none())
        {
            return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a view", other.name)));
        }
        for operation in &alter.operations {
            match operation {
                TableOperation::Other(operation) => self.alter(id, operation).await?,
                TableOperation::Own(change) => self.change_table(id, change).await?,
                TableOperation::Identity { column, change } => {
                    self.change_identity(self.stored(id)?, &fold(column), change).await?;
                }
            }
        }
        Ok(())
    }

    async fn change_identity(&mut self, mut relation: Relation, name: &str, change: &IdentityChange) -> Result<()> {
        let Some(position) = relation.columns().iter().position(|column| column.name == name) else {
            return Err(no_column(&relation, name));
        };
        let column = relation.columns()[position].clone();
        if let IdentityChange::Add { always, sequence, options } = change {
            let sequence = match sequence {
                Some(name) => Some(self.identity_name(&relation, name)?),
                None => None,
            };
            return self.generate(relation, position, *always, sequence, options.clone()).await;
        }
        if column.identity.is_none() {
            let message = format!("column \"{name}\" of relation \"{}\" is not an identity column", relation.name);
            if matches!(change, IdentityChange::Drop { if_exists: true }) {
                self.notice(SqlState("00000"), format!("{message}, skipping"));
                return Ok(());
            }
            return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }
        if let IdentityChange::Set { always, options, restart } = change {
            if let Some(always) = always {
                table_mut(&mut relation)?.columns[position].identity = Some(kind(*always));
                self.put(relation)?;
            }
            if options.is_empty() && restart.is_none() {
                return Ok(());
            }
            return self.alter_identity_sequence(&column, options.clone(), restart.clone(), None).await;
        }
        let changed = &mut table_mut(&mut relation)?.columns[position];
        (changed.identity, changed.default, changed.owned_sequence) = (None, None, None);
        self.put(relation)?;
        match column.owned_sequence {
            Some(sequence) => self.drop_sequence(sequence).await,
            None => Ok(()),
        }
    }

    /// ALTER SEQUENCE for the sequence of an identity column.
    pub(super) async fn alter_identity_sequence(
        &mut self,
        column: &Column,
        options: Vec<SequenceOptions>,
        restart: Option<Option<ast::Expr>>,
        data_type: Option<ast::DataType>,
    ) -> Result<()> {
        let Some(sequence) = column.owned_sequence.and_then(|id| self.catalog.snapshot.get(id)) else {
            return Err(SqlError::internal("an identity column without a sequence"));
        };
        let name = [&sequence.schema, &sequence.name].map(|part| ast::Ident::with_quote('"', part));
        let name = ast::ObjectName::from(name.to_vec());
        let (owned_by, rename_to, owner_to) = (None, None, None);
        let alter =
            AlterSequence { name, if_exists: false, options, data_type, restart, owned_by, rename_to, owner_to };
        self.alter_sequence(&alter).await
    }

    /// The given name of an identity column's sequence, which stands beside its table.
    fn identity_name(&mut self, relation: &Relation, name: &ast::ObjectName) -> Result<String> {
        let (schema, name) = object_name(name)?;
        let schema = self.target_schema(schema.as_deref(), &name)?;
        if schema.oid != relation.schema_oid {
            let message = "sequence must be in same schema as table it is linked to";
            return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }
        self.is_taken(&schema, &name, false)?;
        Ok(name)
    }

    /// Makes a column an identity column.
    async fn generate(
        &mut self,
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
        self.add_column_sequence(&mut relation, id, &WantedSequence { ty, name, options }).await?;
        self.put(relation).map(|_| ())
    }

    /// The identity column that draws from a sequence, with its table.
    pub(super) fn identity_of(&self, sequence: &Sequence) -> Option<(&Relation, &Column)> {
        let (table, column) = sequence.owned_by?;
        let table = self.catalog.snapshot.get(table)?;
        let column = table.columns().iter().find(|other| other.id == column && other.identity.is_some())?;
        Some((table, column))
    }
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
