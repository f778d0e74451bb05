//! CREATE INDEX and ALTER INDEX.

use sqlparser::ast;
use txn::SpanMode;

use super::{Change, constraint, no_relation, table_mut, table_of};
use crate::{
    catalog::{Index, IndexKind, snapshot::Named},
    error::{Result, SqlError, SqlState},
    names::{fold, object_name},
};

impl Change<'_> {
    pub(super) async fn create_index(&mut self, create: &ast::CreateIndex) -> Result<()> {
        let relation = self.find_table(&create.table_name)?;
        self.must_own_relation(&relation)?;
        match create.concurrently {
            true => self.hold_between_writers(relation.id).await?,
            false => self.hold(relation.id, SpanMode::Share).await?,
        }
        let table = table_of(&relation)?;
        let key = self.index_key(&relation, create)?;
        let include: Vec<String> = create.include.iter().map(fold).collect();
        let include = constraint::include_columns(table, &include)?;
        let name = match &create.name {
            Some(name) => {
                let (_, name) = object_name(name)?;
                if self.catalog.snapshot.named(&relation.schema, &name).is_some() {
                    if create.if_not_exists {
                        let message = format!("relation \"{name}\" already exists, skipping");
                        self.notice(SqlState::DUPLICATE_TABLE, message);
                        return Ok(());
                    }
                    let message = format!("relation \"{name}\" already exists");
                    return Err(SqlError::new(SqlState::DUPLICATE_TABLE, message));
                }
                name
            }
            None => self.free_name(&relation.schema, &relation.name, Some(&numbered(&key.names).join("_")), "idx", &[]),
        };
        let id = self.key_space().await?;
        let later = self.is_for_job(&relation).await?;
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
        let mut changed = self.stored(relation.id)?;
        let table = table_mut(&mut changed)?;
        key.describe(index.oid, &mut table.details);
        table.indexes.push(index.clone());
        let changed = self.put(changed)?;
        if later {
            return self.enter_job(relation.id, index.oid);
        }
        self.fill_index(&changed, &index).await
    }

    pub(super) fn alter_index(&mut self, name: &ast::ObjectName, operation: &ast::AlterIndexOperation) -> Result<()> {
        let ast::AlterIndexOperation::RenameIndex { index_name } = operation;
        let (schema, name) = object_name(name)?;
        let (_, new_name) = object_name(index_name)?;
        match self.catalog.named(schema.as_deref(), &name) {
            Some(Named::Index { table, oid }) => self.rename_index(table, oid, &new_name),
            _ => Err(no_relation(schema.as_deref(), &name)),
        }
    }

    /// Gives an index, and the constraint it may back, another name.
    pub(super) fn rename_index(&mut self, table: base::TableId, oid: u32, new_name: &str) -> Result<()> {
        let mut relation = self.stored(table)?;
        let known = relation.table().and_then(|table| table.indexes.iter().find(|index| index.oid == oid));
        self.must_own(&relation.owner, "index", known.map_or("?", |index| &index.name))?;
        if self.catalog.snapshot.named(&relation.schema, new_name).is_some() {
            let message = format!("relation \"{new_name}\" already exists");
            return Err(SqlError::new(SqlState::DUPLICATE_TABLE, message));
        }
        for index in &mut table_mut(&mut relation)?.indexes {
            if index.oid == oid {
                index.name = new_name.to_owned();
            }
        }
        self.put(relation).map(|_| ())
    }
}

/// Returns the names with a number behind each that has come before.
fn numbered(names: &[String]) -> Vec<String> {
    let numbered = |(at, name): (usize, &String)| match names[..at].iter().filter(|earlier| *earlier == name).count() {
        0 => name.clone(),
        count => format!("{name}{count}"),
    };
    names.iter().enumerate().map(numbered).collect()
}
