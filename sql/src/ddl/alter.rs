//! ALTER TABLE. Each operation reads the table as the one before left it.

use std::sync::Arc;

use base::TableId;
use sqlparser::ast::{self, AlterColumnOperation, AlterTableOperation as Op};

use super::{
    Change,
    backfill::Rebuild,
    column::ColumnType,
    constraint::{Constraint, install_key},
    drop::{Dependent, still_needed},
    identity, no_column, no_relation, table_mut, table_of,
};
use crate::{
    bind,
    catalog::{CatalogView, Column, ColumnId, IndexKind, Relation, deparse, snapshot::Named},
    error::{Result, SqlError, SqlState},
    names::{fold, object_name, quote_identifier},
    parse::roles::RoleName,
    types::Value,
};

impl Change<'_> {
    pub(super) async fn alter_table(&mut self, alter: &ast::AlterTable) -> Result<()> {
        // ALTER TABLE renames indexes too.
        if let [Op::RenameTable { table_name }] = &alter.operations[..] {
            let (schema, name) = object_name(&alter.name)?;
            if let Some(Named::Index { table, oid }) = self.catalog.named(schema.as_deref(), &name) {
                return self.rename_index(table, oid, &new_table_name(table_name)?);
            }
        }
        let Some(id) = self.find_to_alter(&alter.name, alter.if_exists)? else { return Ok(()) };
        for operation in &alter.operations {
            self.alter(id, operation).await?;
        }
        Ok(())
    }

    /// The relation to alter, which belongs to whoever wants that; `None`: there is none, and that is no error.
    pub(super) fn find_to_alter(&mut self, name: &ast::ObjectName, if_exists: bool) -> Result<Option<TableId>> {
        let (schema, name) = object_name(name)?;
        let Some(relation) = self.catalog.relation(schema.as_deref(), &name) else {
            if if_exists {
                self.notice(SqlState("00000"), format!("relation \"{name}\" does not exist, skipping"));
                return Ok(None);
            }
            return Err(no_relation(schema.as_deref(), &name));
        };
        let relation = self.find_parts(Some(&relation.schema), &relation.name)?;
        self.must_own_relation(&relation)?;
        Ok(Some(relation.id))
    }

    pub(super) async fn alter(&mut self, id: TableId, operation: &Op) -> Result<()> {
        let relation = self.stored(id)?;
        match operation {
            Op::RenameTable { table_name } => return self.rename_relation(relation, &new_table_name(table_name)?),
            Op::OwnerTo { .. } => return self.change_owner(relation, operation),
            _ if relation.view().is_some() => return self.alter_view(relation, operation),
            _ => {}
        }
        if relation.table().is_none() {
            let message = format!("\"{}\" is not a table", relation.name);
            return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
        }
        self.must_be_settled(&relation, "ALTER TABLE")?;
        match operation {
            Op::AddColumn { column_def, if_not_exists, .. } => {
                self.add_column(relation, column_def, *if_not_exists).await
            }
            Op::DropColumn { column_names, if_exists, drop_behavior, .. } => {
                let cascade = matches!(drop_behavior, Some(ast::DropBehavior::Cascade));
                for name in column_names {
                    self.drop_column(id, &fold(name), *if_exists, cascade).await?;
                }
                Ok(())
            }
            Op::AlterColumn { column_name, op } => self.alter_column(relation, &fold(column_name), op).await,
            Op::AddConstraint { constraint, not_valid } => self.add_constraint(relation, constraint, *not_valid).await,
            Op::ValidateConstraint { name } => self.validate_constraint(&relation, &fold(name)).await,
            Op::DropConstraint { name, if_exists, drop_behavior } => {
                let cascade = matches!(drop_behavior, Some(ast::DropBehavior::Cascade));
                self.drop_constraint(relation, &fold(name), *if_exists, cascade).await
            }
            Op::RenameColumn { old_column_name, new_column_name } => {
                self.rename_column(relation, &fold(old_column_name), &fold(new_column_name))
            }
            Op::RenameConstraint { old_name, new_name } => {
                self.rename_constraint(relation, &fold(old_name), &fold(new_name))
            }
            // Every change is logged by key.
            Op::ReplicaIdentity { .. } => Ok(()),
            // Nothing is lost of an unlogged table either.
            Op::SetLogged | Op::SetUnlogged => Ok(()),
            Op::EnableTrigger { .. }
            | Op::EnableAlwaysTrigger { .. }
            | Op::EnableReplicaTrigger { .. }
            | Op::DisableTrigger { .. } => self.enable_triggers(&relation, operation),
            other => Err(SqlError::unsupported(format!("ALTER TABLE … {other}"))),
        }
    }

    async fn add_column(&mut self, old: Relation, definition: &ast::ColumnDef, if_not_exists: bool) -> Result<()> {
        let name = fold(&definition.name);
        let id = old.id;
        if old.columns().iter().any(|column| column.name == name) {
            let message = format!("column \"{name}\" of relation \"{}\" already exists", old.name);
            if if_not_exists {
                self.notice(SqlState::DUPLICATE_COLUMN, format!("{message}, skipping"));
                return Ok(());
            }
            return Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message));
        }
        let mut constraints = Vec::new();
        let column_id = ColumnId(table_of(&old)?.next_column_id);
        let mut spec = self.column_spec(&old.name, definition, column_id, &mut constraints)?;
        let mut new = old.clone();
        let table = table_mut(&mut new)?;
        table.next_column_id += 1;
        let not_null = std::mem::take(&mut spec.column.not_null);
        table.columns.push(spec.column.clone());
        table.domains.extend(spec.domain.map(|domain| (column_id, domain)));
        table.details.generated.extend(spec.generated.clone().map(|text| (column_id, text)));
        self.check_generated(&Arc::new(new.clone()))?;
        if let Some(wanted) = &spec.sequence {
            self.add_column_sequence(&mut new, column_id, wanted).await?;
        }
        let filler = match spec.generated {
            Some(_) => Some(Filler::EachRow),
            None => self.filler(&new, column_id)?,
        };
        match filler {
            Some(Filler::Constant(value)) => {
                // Rows written before have this value without being touched.
                if let Some(column) = table_mut(&mut new)?.columns.last_mut() {
                    column.missing = Some(value).filter(|value| !value.is_null());
                }
                self.put(new)?;
            }
            Some(Filler::EachRow) => {
                let rebuild = Rebuild { fill_default: Some(column_id), ..Rebuild::default() };
                for index in &mut table_mut(&mut new)?.indexes {
                    index.id = self.key_space().await?;
                }
                self.rebuild(&old, new, rebuild).await?;
            }
            None => {
                self.put(new)?;
            }
        }
        self.verify_domain_column(id, &name).await?;
        if not_null {
            self.set_not_null(self.stored(id)?, &name).await?;
        }
        for constraint in constraints {
            match constraint {
                Constraint::Foreign(_) => {
                    let key = self.add_foreign_key(id, constraint).await?;
                    self.verify_now(id, key).await?;
                }
                Constraint::Check { name, text, column } => {
                    let mut relation = self.stored(id)?;
                    self.add_check(&mut relation, name, text, column.as_deref()).await?;
                    if let Some(check) = table_of(&relation)?.checks.last().cloned() {
                        self.verify_check(&relation, &check).await?;
                    }
                    self.put(relation)?;
                }
                Constraint::Key(spec) => {
                    let old = self.stored(id)?;
                    let mut new = old.clone();
                    let index = self.key_index(&mut new, &spec).await?;
                    if spec.primary {
                        self.verify_not_null(&old, &spec.columns[0]).await?;
                    }
                    install_key(table_mut(&mut new)?, index.clone());
                    if index.kind == IndexKind::Primary {
                        self.rebuild(&old, new, Rebuild::default()).await?;
                    } else {
                        let new = self.put(new)?;
                        self.fill_index(&new, &index).await?;
                        self.verify_unique(&new, &index).await?;
                    }
                }
            }
        }
        Ok(())
    }

    /// How the rows that are there get a value for a new column; `None`: they have NULL.
    fn filler(&self, relation: &Relation, id: ColumnId) -> Result<Option<Filler>> {
        let Some(column) = relation.columns().iter().find(|column| column.id == id) else { return Ok(None) };
        let Column { ty, typmod, owned_sequence, .. } = column;
        let of_domain = || {
            let domain = relation.table()?.domains.get(&id)?;
            self.catalog.snapshot.user_type(*domain)?.domain()?.default.as_ref()
        };
        let Some(default) = column.default.as_ref().or_else(of_domain) else { return Ok(None) };
        if owned_sequence.is_some() {
            return Ok(Some(Filler::EachRow));
        }
        self.must_be_callable(default, None)?;
        let bound = bind::bind_expression(default, None, Some((*ty, *typmod)), &self.catalog)?;
        if bound.is_volatile() {
            return Ok(Some(Filler::EachRow));
        }
        Ok(Some(Filler::Constant(bound.eval(&[], &self.environment.eval)?)))
    }

    pub(super) async fn drop_column(&mut self, id: TableId, name: &str, if_exists: bool, cascade: bool) -> Result<()> {
        let relation = self.stored(id)?;
        let table = table_of(&relation)?;
        let Some(column) = table.columns.iter().find(|column| column.name == name).cloned() else {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", relation.name);
            if if_exists {
                self.notice(SqlState("00000"), format!("{message}, skipping"));
                return Ok(());
            }
            return Err(SqlError::new(SqlState::UNDEFINED_COLUMN, message));
        };
        let what = format!("column {name} of table {}", relation.name);
        for generated in self.generated_from(&relation, column.id)? {
            if !cascade {
                let message = format!("cannot drop {what} because other objects depend on it");
                return Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                    .detail(format!("column {generated} of table {} depends on {what}", relation.name))
                    .hint("Use DROP ... CASCADE to drop the dependent objects too."));
            }
            self.notice(SqlState("00000"), format!("drop cascades to column {generated} of table {}", relation.name));
            Box::pin(self.drop_column(id, &generated, false, true)).await?;
        }
        let relation = self.stored(id)?;
        let table = table_of(&relation)?;
        let computing = self.indexes_computing(&relation, column.id)?;
        let touches = |index: &crate::catalog::Index| {
            index.columns.iter().any(|key| key.column == column.id)
                || index.include.contains(&column.id)
                || computing.contains(&index.oid)
        };
        let views = self.views_reading(id, column.id);
        let mut dependents: Vec<Dependent> =
            views.iter().cloned().map(|view| Dependent::View { view, on: what.clone() }).collect();
        let affected: Vec<_> = table.indexes.iter().filter(|index| touches(index)).cloned().collect();
        for index in &affected {
            dependents.extend(self.users_of_index(id, index.oid, &what));
        }
        dependents.retain(|dependent| !matches!(dependent, Dependent::ForeignKey { table, .. } if table.id == id));
        if !cascade && !dependents.is_empty() {
            return Err(still_needed(&what, &dependents));
        }
        for dependent in dependents {
            self.notice(SqlState("00000"), format!("drop cascades to {}", dependent.describe().0));
            if let Dependent::ForeignKey { table, name, .. } = dependent {
                self.remove_foreign_key(table.id, &name)?;
            }
        }
        self.drop_all(views, true).await?;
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
            self.remove_foreign_key(id, &key)?;
        }
        for index in affected.iter().filter(|index| index.kind != IndexKind::Primary) {
            self.remove_index(id, index, &what, true).await?;
        }
        if affected.iter().any(|index| index.kind == IndexKind::Primary) {
            self.drop_primary_key(id).await?;
        }
        let mut relation = self.stored(id)?;
        let checks = self.checks_using(&relation, column.id)?;
        let table = table_mut(&mut relation)?;
        table.checks.retain(|check| !checks.contains(&check.oid));
        table.columns.retain(|other| other.id != column.id);
        table.domains.remove(&column.id);
        self.put(relation)?;
        match column.owned_sequence {
            Some(sequence) => self.drop_sequence(sequence).await,
            None => Ok(()),
        }
    }

    /// The checks that mention a column.
    pub(super) fn checks_using(&self, relation: &Relation, id: ColumnId) -> Result<Vec<u32>> {
        let table = table_of(relation)?;
        let slot = table.slot(id);
        let shared = Arc::new(relation.clone());
        let mut using = Vec::new();
        for check in &table.checks {
            let bound = bind::bind_expression(&check.expression, Some(&shared), None, &self.catalog)?;
            if slot.is_some_and(|slot| bound.columns().contains(&slot)) {
                using.push(check.oid);
            }
        }
        Ok(using)
    }

    /// The rows get a hidden row id for a key again.
    async fn drop_primary_key(&mut self, id: TableId) -> Result<()> {
        let old = self.stored(id)?;
        let mut new = old.clone();
        let hidden = self.hidden_primary().await?;
        table_mut(&mut new)?.indexes[0] = hidden;
        self.rebuild(&old, new, Rebuild::default()).await
    }

    async fn drop_constraint(&mut self, relation: Relation, name: &str, if_exists: bool, cascade: bool) -> Result<()> {
        let id = relation.id;
        let table = table_of(&relation)?;
        if table.foreign_keys.iter().any(|key| key.name == name) {
            return self.remove_foreign_key(id, name);
        }
        if table.checks.iter().any(|check| check.name == name) {
            let mut relation = relation;
            table_mut(&mut relation)?.checks.retain(|check| check.name != name);
            return self.put(relation).map(|_| ());
        }
        let Some(index) = table.indexes.iter().find(|index| index.constraint && index.name == name).cloned() else {
            let message = format!("constraint \"{name}\" of relation \"{}\" does not exist", relation.name);
            if if_exists {
                self.notice(SqlState("00000"), format!("{message}, skipping"));
                return Ok(());
            }
            return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
        };
        let what = format!("constraint {name} on table {}", relation.name);
        if index.kind != IndexKind::Primary {
            return self.remove_index(id, &index, &what, cascade).await;
        }
        let users = self.users_of_index(id, index.oid, &what);
        if let (false, Some(_)) = (cascade, users.first()) {
            return Err(still_needed(&what, &users));
        }
        for user in users {
            if let Dependent::ForeignKey { table, name, .. } = user {
                self.notice(SqlState("00000"), format!("drop cascades to constraint {name} on table {}", table.name));
                self.remove_foreign_key(table.id, &name)?;
            }
        }
        self.drop_primary_key(id).await
    }

    async fn alter_column(&mut self, relation: Relation, name: &str, operation: &AlterColumnOperation) -> Result<()> {
        let Some(position) = relation.columns().iter().position(|column| column.name == name) else {
            return Err(no_column(&relation, name));
        };
        identity::check_operation(&relation, &relation.columns()[position], operation)?;
        match operation {
            AlterColumnOperation::SetNotNull if self.is_for_job(&relation).await? => {
                self.set_not_null_by_job(relation, name).await
            }
            AlterColumnOperation::SetNotNull => self.set_not_null(relation, name).await,
            AlterColumnOperation::DropNotNull => {
                let mut relation = relation;
                let table = table_mut(&mut relation)?;
                let id = table.columns[position].id;
                if table.primary_key().is_some_and(|index| index.columns.iter().any(|key| key.column == id)) {
                    let message = format!("column \"{name}\" is in a primary key");
                    return Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message));
                }
                table.columns[position].not_null = false;
                self.put(relation).map(|_| ())
            }
            AlterColumnOperation::SetDefault { value } => {
                let mut relation = relation;
                let column = &mut table_mut(&mut relation)?.columns[position];
                column.default = deparse::default_text(value, column.ty);
                let relation = self.put(relation)?;
                self.check_defaults(&relation)
            }
            AlterColumnOperation::DropDefault => {
                let mut relation = relation;
                table_mut(&mut relation)?.columns[position].default = None;
                self.put(relation).map(|_| ())
            }
            AlterColumnOperation::SetDataType { data_type, using, .. } => {
                self.change_type(relation, position, data_type, using.as_ref()).await
            }
            AlterColumnOperation::AddGenerated { .. } => Err(SqlError::internal("an identity column, read otherwise")),
        }
    }

    async fn set_not_null(&mut self, mut relation: Relation, name: &str) -> Result<()> {
        self.verify_not_null(&relation, name).await?;
        for column in &mut table_mut(&mut relation)?.columns {
            column.not_null |= column.name == name;
        }
        self.put(relation).map(|_| ())
    }

    async fn change_type(
        &mut self,
        old: Relation,
        position: usize,
        data_type: &ast::DataType,
        using: Option<&ast::Expr>,
    ) -> Result<()> {
        let column = &old.columns()[position];
        let name = column.name.clone();
        let ColumnType { ty, typmod, domain, serial } = self.column_type(&name, data_type)?;
        if serial {
            let message = format!("type \"{data_type}\" does not exist");
            return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
        }
        if column.identity.is_some() {
            identity::check_type(ty)?;
        }
        if let Some(view) = self.views_reading(old.id, column.id).first() {
            let message = "cannot alter type of a column used by a view or rule";
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message)
                .detail(format!("rule _RETURN on view {} depends on column \"{name}\"", view.name)));
        }
        if let Some(default) = &column.default
            && let Err(error) = bind::bind_expression(default, None, Some((ty, typmod)), &self.catalog)
            && error.state() == SqlState::DATATYPE_MISMATCH
        {
            let message = format!("default for column \"{name}\" cannot be cast automatically to type {ty}");
            return Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message));
        }
        let text = using.map_or_else(|| quote_identifier(&name), deparse::expression);
        self.must_be_callable(&text, Some(&old))?;
        let bound = bind::bind_expression(&text, Some(&Arc::new(old.clone())), Some((ty, typmod)), &self.catalog)
            .map_err(|error| match using {
                None if error.state() == SqlState::DATATYPE_MISMATCH => {
                    let shown = crate::types::format_type(ty, typmod);
                    let message = format!("column \"{name}\" cannot be cast automatically to type {shown}");
                    SqlError::new(SqlState::DATATYPE_MISMATCH, message)
                        .hint(format!("You might need to specify \"USING {name}::{shown}\"."))
                }
                _ => error,
            })?;
        let mut new = old.clone();
        let table = table_mut(&mut new)?;
        let changed = &mut table.columns[position];
        (changed.ty, changed.typmod, changed.missing) = (ty, typmod, None);
        let id = changed.id;
        table.domains.remove(&id);
        table.domains.extend(domain.map(|domain| (id, domain)));
        for index in &mut table.indexes {
            index.id = self.key_space().await?;
        }
        self.retype_expressions(&mut new)?;
        let rebuild = Rebuild { convert: Some((position, bound)), ..Rebuild::default() };
        self.rebuild(&old, new, rebuild).await?;
        self.verify_domain_column(old.id, &name).await?;
        if column.identity.is_some() {
            self.alter_identity_sequence(column, Vec::new(), None, Some(data_type.clone())).await?;
        }
        self.check_defaults(&self.stored(old.id)?)
    }

    fn change_owner(&mut self, relation: Relation, operation: &Op) -> Result<()> {
        let Op::OwnerTo { new_owner } = operation else { return Ok(()) };
        let name = match new_owner {
            ast::Owner::Ident(owner) => RoleName::Named(fold(owner)),
            ast::Owner::CurrentRole | ast::Owner::CurrentUser => RoleName::CurrentRole,
            ast::Owner::SessionUser => RoleName::SessionUser,
        };
        self.give_relation(relation, &name)
    }
}

enum Filler {
    Constant(Value),
    EachRow,
}

fn new_table_name(name: &ast::RenameTableNameKind) -> Result<String> {
    let (ast::RenameTableNameKind::As(name) | ast::RenameTableNameKind::To(name)) = name;
    Ok(object_name(name)?.1)
}
