//! CREATE INDEX and ALTER INDEX.

use sqlparser::ast;
use txn::{ScanRequest, SpanMode};

use super::{Change, constraint, no_relation, table_mut, table_of};
use crate::{
    catalog::{
        Index, IndexKind, Relation,
        snapshot::Named,
        store::{self, Build, BuildId},
    },
    encode::IndexLayout,
    error::{Result, SqlError, SqlState},
    names::{fold, object_name},
};

impl Change<'_> {
    pub(super) async fn create_index(&mut self, create: &ast::CreateIndex) -> Result<()> {
        let relation = self.find_table(&create.table_name)?;
        self.must_own_relation(&relation)?;
        self.hold(relation.id, SpanMode::Share).await?;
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
            None => self.free_name(&relation.schema, &relation.name, Some(&key.names.join("_")), "idx", &[]),
        };
        let id = self.key_space().await?;
        let later = self.state.fills_later && self.has_many_rows(&relation).await?;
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
            let build = Build { since_micros: self.database.client.runtime.wall_micros(), rows: 0, next: None };
            let id = BuildId { table: relation.id, index: index.oid };
            self.state.entered = Some(id);
            return store::put_build(self.txn, id, &build);
        }
        self.fill_index(&changed, &index).await
    }

    /// More than an index is filled with while the table's writers wait.
    async fn has_many_rows(&mut self, relation: &Relation) -> Result<bool> {
        let table = table_of(relation)?;
        let (layout, few) =
            (IndexLayout::new(relation.id, table, table.primary())?, self.database.options.index_rows_at_once);
        let page = ScanRequest { span: layout.span(), limit_rows: few + 1, ..ScanRequest::default() };
        let page = self.txn.scan(&page).await?;
        Ok(page.rows.len() as u64 > few || page.resume.is_some())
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
