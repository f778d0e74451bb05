//! DROP TABLE, VIEW, INDEX, SEQUENCE and SCHEMA, with what depends on them. (Types are dropped in `types`.)

use std::{collections::BTreeSet, slice, sync::Arc};

use base::{IndexId, TableId};
use sqlparser::ast::{self, ObjectType, Statement as Ast};

use super::{Change, no_relation, no_schema, table_mut, table_of};
use crate::{
    catalog::{
        CatalogView, Column, Index, Relation, RelationKind, Routine, Schema,
        snapshot::Named,
        store::{self, Garbage},
        system::{self, kind_word},
    },
    error::{Result, SqlError, SqlState},
    names::object_name,
    types::UserType,
};

/// What stands in the way of dropping something.
pub(super) enum Dependent {
    ForeignKey { table: Arc<Relation>, name: String, on: String },
    View { view: Arc<Relation>, on: String },
    Default { table: Arc<Relation>, column: String, on: String },
    Column { table: Arc<Relation>, column: String, on: String },
    Check { table: Arc<Relation>, name: String, on: String },
    Type { ty: Arc<UserType>, on: String },
    Routine { routine: Arc<Routine>, on: String },
}

impl Dependent {
    pub(super) fn describe(&self) -> (String, &str) {
        match self {
            Dependent::ForeignKey { table, name, on } => (format!("constraint {name} on table {}", table.name), on),
            Dependent::View { view, on } => (format!("view {}", view.name), on),
            Dependent::Default { table, column, on } => {
                (format!("default value for column {column} of table {}", table.name), on)
            }
            Dependent::Column { table, column, on } => (format!("column {column} of table {}", table.name), on),
            Dependent::Type { ty, on } => (format!("type {}", ty.name), on),
            Dependent::Routine { routine, on } => (format!("{} {}", routine.kind(), routine.signature()), on),
            Dependent::Check { table, name, on } => (format!("constraint {name} on table {}", table.name), on),
        }
    }
}

impl Change<'_> {
    pub(super) async fn drop_objects(&mut self, syntax: &Ast) -> Result<()> {
        let Ast::Drop { object_type, if_exists, names, cascade, .. } = syntax else {
            return Err(SqlError::internal("not DROP"));
        };
        match object_type {
            ObjectType::Table => self.drop_relations(names, *if_exists, *cascade, "table").await,
            ObjectType::View => self.drop_relations(names, *if_exists, *cascade, "view").await,
            ObjectType::Sequence => self.drop_relations(names, *if_exists, *cascade, "sequence").await,
            ObjectType::Index => {
                for name in names {
                    self.drop_index(name, *if_exists, *cascade).await?;
                }
                Ok(())
            }
            ObjectType::Schema => {
                for name in names {
                    self.drop_schema(&object_name(name)?.1, *if_exists, *cascade).await?;
                }
                Ok(())
            }
            other => Err(SqlError::unsupported(format!("DROP {other}"))),
        }
    }

    async fn drop_relations(
        &mut self,
        names: &[ast::ObjectName],
        if_exists: bool,
        cascade: bool,
        kind: &str,
    ) -> Result<()> {
        let mut targets = Vec::new();
        for name in names {
            let (schema, name) = object_name(name)?;
            match self.catalog.relation(schema.as_deref(), &name) {
                None if if_exists => {
                    self.notice(SqlState("00000"), format!("{kind} \"{name}\" does not exist, skipping"));
                }
                None => {
                    if let Some(schema) = schema.as_deref()
                        && self.catalog.snapshot.schema(schema).is_none()
                    {
                        return Err(no_schema(schema));
                    }
                    let message = format!("{kind} \"{name}\" does not exist");
                    return Err(SqlError::new(SqlState::UNDEFINED_TABLE, message));
                }
                Some(relation) if matches!(relation.kind, RelationKind::System { .. }) => {
                    let message = format!("permission denied: \"{name}\" is a system catalog");
                    return Err(SqlError::new(SqlState("42501"), message));
                }
                Some(relation) if kind_word(&relation) != kind => {
                    let hint = match kind_word(&relation) {
                        "table" => "Use DROP TABLE to remove a table.",
                        "view" => "Use DROP VIEW to remove a view.",
                        _ => "Use DROP SEQUENCE to remove a sequence.",
                    };
                    let article = if kind == "index" { "an" } else { "a" };
                    let message = format!("\"{name}\" is not {article} {kind}");
                    return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message).hint(hint));
                }
                Some(relation) => {
                    self.may_drop(&relation)?;
                    self.is_no_identity(&relation)?;
                    self.must_be_settled(&relation, "DROP TABLE")?;
                    targets.push(relation);
                }
            }
        }
        self.drop_all(targets, cascade).await
    }

    /// The sequence of an identity column goes with the column only.
    fn is_no_identity(&self, relation: &Relation) -> Result<()> {
        let RelationKind::Sequence(sequence) = &relation.kind else { return Ok(()) };
        let Some((table, column)) = self.identity_of(sequence) else { return Ok(()) };
        let on = format!("column {} of table {}", column.name, table.name);
        let message = format!("cannot drop sequence {} because {on} requires it", relation.name);
        Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).hint(format!("You can drop {on} instead.")))
    }

    /// Drops relations together with all that depends on them, or says what does.
    pub(super) async fn drop_all(&mut self, mut targets: Vec<Arc<Relation>>, cascade: bool) -> Result<()> {
        let mut ids: BTreeSet<TableId> = targets.iter().map(|relation| relation.id).collect();
        let mut position = 0;
        while position < targets.len() {
            let target = Arc::clone(&targets[position]);
            position += 1;
            let dependents = self.dependents(&target, &ids);
            if let (false, Some(_)) = (cascade, dependents.first()) {
                return Err(still_needed(&format!("{} {}", kind_word(&target), target.name), &dependents));
            }
            for dependent in dependents {
                let (what, _) = dependent.describe();
                self.notice(SqlState("00000"), format!("drop cascades to {what}"));
                match dependent {
                    Dependent::View { view, .. } => {
                        if ids.insert(view.id) {
                            targets.push(view);
                        }
                    }
                    other => self.remove_dependent(other)?,
                }
            }
        }
        for target in targets {
            self.drop_relation(target.id).await?;
        }
        Ok(())
    }

    /// Takes away what is part of a table that stays.
    fn remove_dependent(&mut self, dependent: Dependent) -> Result<()> {
        match dependent {
            Dependent::ForeignKey { table, name, .. } => self.remove_foreign_key(table.id, &name),
            Dependent::Default { table, column, .. } => self.remove_default(table.id, &column),
            Dependent::Check { table, name, .. } => {
                let mut relation = self.stored(table.id)?;
                table_mut(&mut relation)?.checks.retain(|check| check.name != name);
                self.put(relation).map(|_| ())
            }
            Dependent::View { .. } | Dependent::Column { .. } | Dependent::Type { .. } | Dependent::Routine { .. } => {
                Err(SqlError::internal("not a part of a table"))
            }
        }
    }

    /// Drops what depends on something that goes, and says so (`join_cascades`).
    pub(super) async fn drop_dependents(&mut self, mut dependents: Vec<Dependent>) -> Result<()> {
        for dependent in &dependents {
            self.notice(SqlState("00000"), format!("drop cascades to {}", dependent.describe().0));
        }
        // A view would keep the columns that it reads.
        dependents.sort_by_key(|dependent| !matches!(dependent, Dependent::View { .. }));
        for dependent in dependents {
            match dependent {
                Dependent::View { view, .. } if self.catalog.snapshot.get(view.id).is_none() => {}
                Dependent::View { view, .. } => self.drop_all(vec![view], true).await?,
                Dependent::Column { table, column, .. } => self.drop_column(table.id, &column, true, true).await?,
                Dependent::Type { ty, .. } => Box::pin(self.drop_type(&ty, true)).await?,
                Dependent::Routine { routine, .. } => self.remove_routine(&routine, true).await?,
                other => self.remove_dependent(other)?,
            }
        }
        Ok(())
    }

    fn dependents(&self, target: &Relation, dropped: &BTreeSet<TableId>) -> Vec<Dependent> {
        let on = format!("{} {}", kind_word(target), target.name);
        let mut dependents = Vec::new();
        for table in self.catalog.snapshot.referencing(target.id) {
            if dropped.contains(&table.id) {
                continue;
            }
            let keys = table.table().map_or(&[][..], |table| &table.foreign_keys);
            for key in keys.iter().filter(|key| key.referenced_table == target.id) {
                let table = Arc::clone(&table);
                dependents.push(Dependent::ForeignKey { table, name: key.name.clone(), on: on.clone() });
            }
        }
        if let RelationKind::Sequence(_) = target.kind {
            let literal = format!("'{}'::regclass", target.id.0);
            let uses = |column: &&Column| {
                column.owned_sequence == Some(target.id)
                    || column.default.as_ref().is_some_and(|default| default.contains(&literal))
            };
            for table in self.catalog.snapshot.relations().filter(|table| !dropped.contains(&table.id)) {
                for column in table.columns().iter().filter(uses) {
                    let table = Arc::clone(table);
                    dependents.push(Dependent::Default { table, column: column.name.clone(), on: on.clone() });
                }
            }
        }
        let views = self.dependent_views(&[target.id]).into_iter().filter(|view| !dropped.contains(&view.id));
        dependents.extend(views.map(|view| Dependent::View { view, on: on.clone() }));
        dependents
    }

    /// Drops one relation, what it owns and its key spaces.
    pub(super) async fn drop_relation(&mut self, id: TableId) -> Result<()> {
        let Some(relation) = self.catalog.snapshot.get(id).cloned() else { return Ok(()) };
        self.remove_triggers_of(id)?;
        match &relation.kind {
            RelationKind::Table(table) => {
                for index in &table.indexes {
                    self.discard(id, index.id).await?;
                }
                for column in &table.columns {
                    if let Some(sequence) = column.owned_sequence {
                        self.drop_sequence(sequence).await?;
                    }
                }
            }
            RelationKind::Sequence(_) => return self.drop_sequence(id).await,
            RelationKind::View(_) | RelationKind::System { .. } => {}
        }
        self.remove(id.0)
    }

    pub(super) async fn drop_sequence(&mut self, id: TableId) -> Result<()> {
        let key = store::sequence_key(id);
        self.txn.lock(slice::from_ref(&key), txn::LockMode::Update, txn::WaitPolicy::Wait).await?;
        self.txn.delete(key, false)?;
        self.state.own_sequences.insert(id);
        self.remove(id.0)
    }

    /// Hands a key space to the background job, once this transaction has committed.
    pub(super) async fn discard(&mut self, table: TableId, space: IndexId) -> Result<()> {
        let since_millis = self.txn.stamp().await?.timestamp.millis();
        self.state.fresh.remove(&space);
        store::put_garbage(self.txn, table, space, Garbage::Dropped { since_millis })
    }

    pub(super) fn remove_foreign_key(&mut self, id: TableId, name: &str) -> Result<()> {
        let mut relation = self.stored(id)?;
        table_mut(&mut relation)?.foreign_keys.retain(|key| key.name != name);
        self.put(relation).map(|_| ())
    }

    fn remove_default(&mut self, id: TableId, column: &str) -> Result<()> {
        let mut relation = self.stored(id)?;
        for other in &mut table_mut(&mut relation)?.columns {
            if other.name == column {
                other.default = None;
                other.owned_sequence = None;
            }
        }
        self.put(relation).map(|_| ())
    }

    async fn drop_index(&mut self, name: &ast::ObjectName, if_exists: bool, cascade: bool) -> Result<()> {
        let (schema, name) = object_name(name)?;
        let (table, oid) = match self.catalog.named(schema.as_deref(), &name) {
            Some(Named::Index { table, oid }) => (table, oid),
            Some(Named::Relation(_)) => {
                let message = format!("\"{name}\" is not an index");
                return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
            }
            None if if_exists => {
                self.notice(SqlState("00000"), format!("index \"{name}\" does not exist, skipping"));
                return Ok(());
            }
            None => {
                let message = format!("index \"{name}\" does not exist");
                return Err(SqlError::new(SqlState("42704"), message));
            }
        };
        let relation = self.stored(table)?;
        self.must_own(&relation.owner, "index", &name)?;
        let Some(index) = table_of(&relation)?.indexes.iter().find(|index| index.oid == oid).cloned() else {
            return Err(no_relation(schema.as_deref(), &name));
        };
        if index.constraint {
            let on = format!("constraint {name} on table {}", relation.name);
            let message = format!("cannot drop index {name} because {on} requires it");
            return Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                .hint(format!("You can drop {on} instead.")));
        }
        self.remove_index(table, &index, &format!("index {name}"), cascade).await
    }

    /// Removes a secondary index, with the foreign keys that look rows up in it.
    pub(super) async fn remove_index(&mut self, id: TableId, index: &Index, what: &str, cascade: bool) -> Result<()> {
        let users = self.users_of_index(id, index.oid, what);
        if let (false, Some(_)) = (cascade, users.first()) {
            return Err(still_needed(what, &users));
        }
        for user in users {
            let (described, _) = user.describe();
            self.notice(SqlState("00000"), format!("drop cascades to {described}"));
            if let Dependent::ForeignKey { table, name, .. } = user {
                self.remove_foreign_key(table.id, &name)?;
            }
        }
        let mut relation = self.stored(id)?;
        table_mut(&mut relation)?.indexes.retain(|other| other.oid != index.oid);
        self.put(relation)?;
        self.discard(id, index.id).await
    }

    /// The foreign keys that rest on a unique index.
    pub(super) fn users_of_index(&self, id: TableId, oid: u32, what: &str) -> Vec<Dependent> {
        let mut users = Vec::new();
        for table in self.catalog.snapshot.referencing(id) {
            let keys = table.table().map_or(&[][..], |table| &table.foreign_keys);
            for key in keys.iter().filter(|key| key.referenced_table == id && key.referenced_index == oid) {
                let table = Arc::clone(&table);
                users.push(Dependent::ForeignKey { table, name: key.name.clone(), on: what.to_owned() });
            }
        }
        users
    }

    pub(super) async fn drop_schema(&mut self, name: &str, if_exists: bool, cascade: bool) -> Result<()> {
        if system::is_system_schema(name) {
            let message = format!("cannot drop schema {name} because it is required by the database system");
            return Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message));
        }
        let Some(schema) = self.catalog.snapshot.schema(name).cloned() else {
            if if_exists {
                self.notice(SqlState("00000"), format!("schema \"{name}\" does not exist, skipping"));
                return Ok(());
            }
            return Err(no_schema(name));
        };
        self.must_own(&schema.owner, "schema", name)?;
        let inside: Vec<Arc<Relation>> =
            self.catalog.snapshot.relations().filter(|relation| relation.schema_oid == schema.oid).cloned().collect();
        let types: Vec<Arc<UserType>> =
            self.catalog.snapshot.types().filter(|ty| ty.schema_oid == schema.oid).cloned().collect();
        let routines = self.catalog.snapshot.routines.all();
        let routines: Vec<Arc<Routine>> =
            routines.filter(|routine| routine.schema_oid == schema.oid).cloned().collect();
        let is_empty = inside.is_empty() && types.is_empty() && routines.is_empty();
        if !cascade && !is_empty {
            return Err(schema_in_use(&schema, &inside, &types, &routines));
        }
        let free_standing = inside.into_iter().filter(|relation| match &relation.kind {
            RelationKind::Sequence(sequence) => sequence.owned_by.is_none(),
            _ => true,
        });
        let free_standing: Vec<_> = free_standing.collect();
        // PostgreSQL tells of the oldest first. Types have numbers of their own; most often they are older than what uses them.
        for ty in &types {
            self.notice(SqlState("00000"), format!("drop cascades to type {}", ty.name));
        }
        let mut told: Vec<(u32, String)> = free_standing
            .iter()
            .map(|relation| (relation.id.0, format!("{} {}", kind_word(relation), self.shown_name(relation))))
            .chain(routines.iter().map(|routine| (routine.oid, format!("{} {}", routine.kind(), routine.signature()))))
            .collect();
        told.sort();
        for (_, what) in told {
            self.notice(SqlState("00000"), format!("drop cascades to {what}"));
        }
        self.drop_all(free_standing, true).await?;
        for routine in &routines {
            self.remove_routine(routine, true).await?;
        }
        for ty in types {
            self.drop_type(&ty, true).await?;
        }
        let defaults = self.catalog.snapshot.default_acls().filter(|default| default.schema == schema.oid);
        for oid in defaults.map(|default| default.oid).collect::<Vec<u32>>() {
            self.remove(oid)?;
        }
        self.remove(schema.oid)
    }
}

fn schema_in_use(
    schema: &Schema,
    inside: &[Arc<Relation>],
    types: &[Arc<UserType>],
    routines: &[Arc<Routine>],
) -> SqlError {
    let relations = inside.iter().map(|relation| (kind_word(relation), relation.name.clone()));
    let types = types.iter().map(|ty| ("type", ty.name.clone()));
    let all = relations.chain(types).chain(routines.iter().map(|routine| (routine.kind(), routine.signature())));
    let lines: Vec<String> =
        all.map(|(kind, name)| format!("{kind} {name} depends on schema {}", schema.name)).collect();
    let message = format!("cannot drop schema {} because other objects depend on it", schema.name);
    SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .detail(lines.join("\n"))
        .hint("Use DROP ... CASCADE to drop the dependent objects too.")
}

pub(super) fn still_needed(what: &str, dependents: &[Dependent]) -> SqlError {
    let lines: Vec<String> = dependents
        .iter()
        .map(|dependent| {
            let (described, on) = dependent.describe();
            format!("{described} depends on {on}")
        })
        .collect();
    let message = format!("cannot drop {what} because other objects depend on it");
    SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .detail(lines.join("\n"))
        .hint("Use DROP ... CASCADE to drop the dependent objects too.")
}
