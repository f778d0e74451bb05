//! DROP TABLE, VIEW, INDEX, SEQUENCE and SCHEMA, with what depends on them. (Types are dropped in `types`.)

use std::{collections::BTreeSet, future::ready, slice, sync::Arc};

use base::{BoxFuture, IndexId, TableId};
use sqlparser::ast::{self, ObjectType, Statement as Ast};

use super::{
    SchemaChange,
    alter::drop_column,
    cascade::shown_name,
    composite::drop_attribute,
    create::nextval_text,
    extension::remove_extension,
    foreign::stored,
    identity::identity_of,
    no_relation, no_schema,
    owner::{may_drop, must_own},
    routine::remove_routine,
    sequences::{disown, owned_sequences},
    standard_body,
    table::must_be_settled,
    table_mut, table_of,
    trigger::{remove_trigger, remove_triggers_of},
    types::{drop_type, type_dependents},
    view::dependent_views,
};
use crate::{
    bind,
    catalog::{
        CatalogView, Column, Index, Relation, RelationKind, Routine, Schema,
        routine::Trigger,
        snapshot::Named,
        store::{self, Garbage},
        system::{self, kind_word},
        types::row_type,
    },
    error::{Result, SqlError, SqlState},
    names::object_name,
    types::{DataType, UserType, user::with_names},
};

/// What stands in the way of dropping something.
pub(super) enum Dependent {
    ForeignKey { table: Arc<Relation>, name: String, on: String },
    View { view: Arc<Relation>, on: String },
    Default { table: Arc<Relation>, column: String, on: String },
    Column { table: Arc<Relation>, column: String, on: String },
    Check { table: Arc<Relation>, name: String, on: String },
    DomainCheck { ty: DataType, name: String, on: String },
    Index { table: TableId, index: Index, on: String },
    Trigger { trigger: Arc<Trigger>, table: String, on: String },
    Type { ty: Arc<UserType>, on: String },
    Attribute { ty: Arc<UserType>, name: String, on: String },
    Routine { routine: Arc<Routine>, on: String },
}

impl Dependent {
    /// What tells it from all others: the OID of the object that it is, or is a part of, and its description.
    pub(super) fn identity(&self) -> (u32, String) {
        let oid = match self {
            Dependent::ForeignKey { table, .. }
            | Dependent::View { view: table, .. }
            | Dependent::Default { table, .. }
            | Dependent::Column { table, .. }
            | Dependent::Check { table, .. } => table.id.0,
            Dependent::DomainCheck { ty, .. } => ty.0,
            Dependent::Index { index, .. } => index.oid,
            Dependent::Trigger { trigger, .. } => trigger.oid,
            Dependent::Type { ty, .. } | Dependent::Attribute { ty, .. } => ty.oid.0,
            Dependent::Routine { routine, .. } => routine.oid,
        };
        (oid, self.describe().0)
    }

    pub(super) fn describe(&self) -> (String, &str) {
        match self {
            Dependent::ForeignKey { table, name, on } => (format!("constraint {name} on table {}", table.name), on),
            Dependent::View { view, on } => (format!("{} {}", kind_word(view), view.name), on),
            Dependent::Default { table, column, on } => {
                (format!("default value for column {column} of table {}", table.name), on)
            }
            Dependent::Column { table, column, on } => (format!("column {column} of table {}", table.name), on),
            Dependent::DomainCheck { name, on, .. } => (format!("constraint {name}"), on),
            Dependent::Index { index, on, .. } => (format!("index {}", index.name), on),
            Dependent::Trigger { trigger, table, on } => (format!("trigger {} on table {table}", trigger.name), on),
            Dependent::Type { ty, on } => (format!("type {}", ty.name), on),
            Dependent::Attribute { ty, name, on } => (format!("column {name} of composite type {}", ty.name), on),
            Dependent::Routine { routine, on } => (format!("{} {}", routine.kind(), routine.signature()), on),
            Dependent::Check { table, name, on } => (format!("constraint {name} on table {}", table.name), on),
        }
    }
}

pub(super) async fn drop_objects(change: &mut SchemaChange<'_>, syntax: &Ast) -> Result<()> {
    let Ast::Drop { object_type, if_exists, names, cascade, .. } = syntax else {
        return Err(SqlError::internal("not DROP"));
    };
    match object_type {
        ObjectType::Table => drop_relations(change, names, *if_exists, *cascade, "table").await,
        ObjectType::View => drop_relations(change, names, *if_exists, *cascade, "view").await,
        ObjectType::MaterializedView => drop_relations(change, names, *if_exists, *cascade, "materialized view").await,
        ObjectType::Sequence => drop_relations(change, names, *if_exists, *cascade, "sequence").await,
        ObjectType::Index => {
            for name in names {
                drop_index(change, name, *if_exists, *cascade).await?;
            }
            Ok(())
        }
        ObjectType::Schema => {
            for name in names {
                drop_schema(change, &object_name(name)?.1, *if_exists, *cascade).await?;
            }
            Ok(())
        }
        other => Err(SqlError::unsupported(format!("DROP {other}"))),
    }
}

async fn drop_relations(
    change: &mut SchemaChange<'_>,
    names: &[ast::ObjectName],
    if_exists: bool,
    cascade: bool,
    kind: &str,
) -> Result<()> {
    let mut targets = Vec::new();
    for name in names {
        let (schema, name) = object_name(name)?;
        match change.catalog.relation(schema.as_deref(), &name) {
            None if if_exists => {
                change.notice(SqlState("00000"), format!("{kind} \"{name}\" does not exist, skipping"));
            }
            None => {
                if let Some(schema) = schema.as_deref()
                    && change.catalog.snapshot.schema(schema).is_none()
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
                let hint =
                    format!("Use DROP {} to remove a {}.", kind_word(&relation).to_uppercase(), kind_word(&relation));
                let article = if kind == "index" { "an" } else { "a" };
                let message = format!("\"{name}\" is not {article} {kind}");
                return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message).hint(hint));
            }
            Some(relation) => {
                may_drop(change, &relation)?;
                is_no_identity(change, &relation)?;
                must_be_settled(change, &relation, "DROP TABLE")?;
                targets.push(relation);
            }
        }
    }
    drop_all(change, targets, cascade).await
}

/// The sequence of an identity column goes with the column only.
fn is_no_identity(change: &SchemaChange<'_>, relation: &Relation) -> Result<()> {
    let Some((table, column)) = identity_of(change, relation) else { return Ok(()) };
    let on = format!("column {} of table {}", column.name, table.name);
    let message = format!("cannot drop sequence {} because {on} requires it", relation.name);
    Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).hint(format!("You can drop {on} instead.")))
}

/// Drops relations together with all that depends on them, or says what does.
pub(super) async fn drop_all(change: &mut SchemaChange<'_>, targets: Vec<Arc<Relation>>, cascade: bool) -> Result<()> {
    drop_before_routines(change, targets, &BTreeSet::new(), cascade).await
}

/// As [`drop_all`], for a caller that goes on to drop the `routines` with these OIDs: they stand in nobody's way.
pub(super) async fn drop_before_routines(
    change: &mut SchemaChange<'_>,
    mut targets: Vec<Arc<Relation>>,
    routines: &BTreeSet<u32>,
    cascade: bool,
) -> Result<()> {
    let mut ids: BTreeSet<TableId> = targets.iter().map(|relation| relation.id).collect();
    let mut position = 0;
    while position < targets.len() {
        let target = Arc::clone(&targets[position]);
        position += 1;
        let mut dependents = dependents(change, &target, &ids);
        dependents
            .retain(|user| !matches!(user, Dependent::Routine { routine, .. } if routines.contains(&routine.oid)));
        if let (false, Some(_)) = (cascade, dependents.first()) {
            return Err(still_needed(&format!("{} {}", kind_word(&target), target.name), &dependents));
        }
        for dependent in dependents {
            if matches!(dependent, Dependent::Index { .. } | Dependent::Column { .. } | Dependent::Attribute { .. }) {
                Box::pin(drop_dependents(change, vec![dependent])).await?;
                continue;
            }
            // A signature may have the type of these rows, which has no name once they are gone.
            let what = with_names(&dependent.describe().0, &change.catalog).into_owned();
            change.notice(SqlState("00000"), format!("drop cascades to {what}"));
            match dependent {
                Dependent::View { view, .. } => {
                    if ids.insert(view.id) {
                        targets.push(view);
                    }
                }
                Dependent::Routine { routine, .. } => remove_routine(change, &routine, true).await?,
                Dependent::Type { ty, .. } if change.catalog.snapshot.user_type(ty.oid).is_none() => {}
                Dependent::Type { ty, .. } => Box::pin(drop_type(change, &ty, true)).await?,
                other => remove_dependent(change, other)?,
            }
        }
    }
    for target in targets {
        drop_relation(change, target.id).await?;
    }
    Ok(())
}

/// Takes away what is part of a table that stays.
fn remove_dependent(change: &mut SchemaChange<'_>, dependent: Dependent) -> Result<()> {
    match dependent {
        Dependent::ForeignKey { table, name, .. } => remove_foreign_key(change, table.id, &name),
        Dependent::Default { table, column, .. } => remove_default(change, table.id, &column),
        Dependent::DomainCheck { ty, name, .. } => super::domain::remove_domain_check(change, ty, &name),
        Dependent::Check { table, name, .. } => {
            let mut relation = stored(change, table.id)?;
            table_mut(&mut relation)?.checks.retain(|check| check.name != name);
            change.put(relation).map(|_| ())
        }
        Dependent::Trigger { trigger, .. }
            if change
                .catalog
                .snapshot
                .routines
                .triggers_of(trigger.table)
                .iter()
                .all(|other| other.oid != trigger.oid) =>
        {
            Ok(())
        }
        Dependent::Trigger { trigger, .. } => remove_trigger(change, &trigger),
        Dependent::Index { .. }
        | Dependent::View { .. }
        | Dependent::Column { .. }
        | Dependent::Type { .. }
        | Dependent::Attribute { .. }
        | Dependent::Routine { .. } => Err(SqlError::internal("not a part of a table")),
    }
}

/// Drops the dependents of the object called `what`; without `cascade`, fails with 2BP01 if there are any.
pub(super) fn clear_way<'c>(
    change: &'c mut SchemaChange<'_>,
    what: &str,
    dependents: Vec<Dependent>,
    cascade: bool,
) -> BoxFuture<'c, Result<()>> {
    if cascade || dependents.is_empty() {
        Box::pin(drop_dependents(change, dependents))
    } else {
        Box::pin(ready(Err(still_needed(what, &dependents))))
    }
}

/// Drops what depends on something that goes, and says so (`join_cascades`).
pub(super) async fn drop_dependents(change: &mut SchemaChange<'_>, mut dependents: Vec<Dependent>) -> Result<()> {
    for dependent in &dependents {
        change.notice(SqlState("00000"), format!("drop cascades to {}", dependent.describe().0));
    }
    // A view or a trigger would keep the columns that it reads.
    dependents.sort_by_key(|dependent| !matches!(dependent, Dependent::View { .. } | Dependent::Trigger { .. }));
    for dependent in dependents {
        match dependent {
            Dependent::View { view, .. } if change.catalog.snapshot.get(view.id).is_none() => {}
            Dependent::View { view, .. } => drop_all(change, vec![view], true).await?,
            Dependent::Column { table, column, .. } => {
                // It may have gone with another dependent: its domain, or a column that it is computed from.
                let now = change.catalog.snapshot.get(table.id);
                if now.is_some_and(|now| now.columns().iter().any(|other| other.name == column)) {
                    drop_column(change, table.id, &column, true, true).await?;
                }
            }
            Dependent::Type { ty, .. } => Box::pin(drop_type(change, &ty, true)).await?,
            Dependent::Attribute { ty, name, .. } => drop_attribute(change, ty.oid, name).await?,
            Dependent::Routine { routine, .. } => remove_routine(change, &routine, true).await?,
            Dependent::Index { index, .. } if change.catalog.snapshot.index_by_oid(index.oid).is_none() => {}
            Dependent::Index { table, index, on } => remove_index(change, table, &index, &on, true).await?,
            other => remove_dependent(change, other)?,
        }
    }
    Ok(())
}

fn dependents(change: &SchemaChange<'_>, target: &Relation, dropped: &BTreeSet<TableId>) -> Vec<Dependent> {
    let on = format!("{} {}", kind_word(target), target.name);
    let mut dependents = Vec::new();
    for table in change.catalog.snapshot.referencing(target.id) {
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
            // Defaults of earlier versions have the name.
            column.default.as_ref().is_some_and(|default| {
                default.contains(&literal) || *default == nextval_text(&target.schema, &target.name)
            })
        };
        for table in change.catalog.snapshot.relations().filter(|table| !dropped.contains(&table.id)) {
            for column in table.columns().iter().filter(uses) {
                let table = Arc::clone(table);
                dependents.push(Dependent::Default { table, column: column.name.clone(), on: on.clone() });
            }
        }
        let draws = |ty: &&Arc<UserType>| {
            ty.domain().and_then(|domain| domain.default.as_ref()).is_some_and(|default| default.contains(&literal))
        };
        let domains = change.catalog.snapshot.types().filter(draws);
        dependents.extend(domains.map(|ty| Dependent::Type { ty: Arc::clone(ty), on: on.clone() }));
    }
    for sequence in owned_sequences(change, target.id, None) {
        dependents.extend(self::dependents(change, &sequence, dropped));
    }
    dependents.extend(standard_body::users(change, target.id.0, &on));
    let views = dependent_views(change, &[target.id]).into_iter().filter(|view| !dropped.contains(&view.id));
    dependents.extend(views.map(|view| Dependent::View { view, on: on.clone() }));
    let known: BTreeSet<_> = dependents.iter().map(Dependent::identity).collect();
    let of_rows =
        row_type(target).into_iter().flat_map(|ty| type_dependents(change, ty, &format!("type {}", target.name)));
    let stays = |user: &Dependent| match user {
        // Those that rest on the table are known, with all that rest on them.
        Dependent::View { .. } => false,
        Dependent::Index { table, .. } => !dropped.contains(table),
        Dependent::Trigger { trigger, .. } => !dropped.contains(&trigger.table),
        other => !dropped.contains(&TableId(other.identity().0)),
    };
    dependents.extend(of_rows.filter(|user| stays(user) && !known.contains(&user.identity())));
    dependents
}

/// Drops one relation, what it owns and its key spaces.
pub(super) async fn drop_relation(change: &mut SchemaChange<'_>, id: TableId) -> Result<()> {
    let Some(relation) = change.catalog.snapshot.get(id).cloned() else { return Ok(()) };
    remove_triggers_of(change, id)?;
    match &relation.kind {
        RelationKind::Table(table) => {
            for index in &table.indexes {
                discard(change, id, index.id).await?;
            }
            for sequence in owned_sequences(change, id, None) {
                drop_sequence(change, sequence.id).await?;
            }
        }
        RelationKind::Sequence(_) => {
            disown(change, id)?;
            return drop_sequence(change, id).await;
        }
        RelationKind::View(_) | RelationKind::System { .. } => {}
    }
    change.remove(id.0)
}

pub(super) async fn drop_sequence(change: &mut SchemaChange<'_>, id: TableId) -> Result<()> {
    let key = store::sequence_key(id);
    change.txn.lock(slice::from_ref(&key), txn::LockMode::Update, txn::WaitPolicy::Wait).await?;
    change.txn.delete(key, false)?;
    change.state.own_sequences.insert(id);
    change.remove(id.0)
}

/// Hands a key space to the background job, once this transaction has committed.
pub(super) async fn discard(change: &mut SchemaChange<'_>, table: TableId, space: IndexId) -> Result<()> {
    let since_millis = change.txn.stamp().await?.timestamp.millis();
    change.state.fresh.remove(&space);
    store::put_garbage(change.txn, table, space, Garbage::Dropped { since_millis })
}

pub(super) fn remove_foreign_key(change: &mut SchemaChange<'_>, id: TableId, name: &str) -> Result<()> {
    let mut relation = stored(change, id)?;
    table_mut(&mut relation)?.foreign_keys.retain(|key| key.name != name);
    change.put(relation).map(|_| ())
}

fn remove_default(change: &mut SchemaChange<'_>, id: TableId, column: &str) -> Result<()> {
    let mut relation = stored(change, id)?;
    for other in &mut table_mut(&mut relation)?.columns {
        if other.name == column {
            other.default = None;
        }
    }
    change.put(relation).map(|_| ())
}

/// DROP INDEX CONCURRENTLY: writers go on while it waits for those that have written the table.
pub(super) async fn drop_concurrently(change: &mut SchemaChange<'_>, syntax: &Ast) -> Result<()> {
    let refused = |what: &str| {
        let message = format!("DROP INDEX CONCURRENTLY does not support {what}");
        Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message))
    };
    match syntax {
        Ast::Drop { names, .. } if names.len() > 1 => refused("dropping multiple objects"),
        Ast::Drop { cascade: true, .. } => refused("CASCADE"),
        _ => {
            change.is_online = true;
            drop_objects(change, syntax).await
        }
    }
}

async fn drop_index(
    change: &mut SchemaChange<'_>,
    name: &ast::ObjectName,
    if_exists: bool,
    cascade: bool,
) -> Result<()> {
    let (schema, name) = object_name(name)?;
    let (table, oid) = match change.catalog.named(schema.as_deref(), &name) {
        Some(Named::Index { table, oid }) => (table, oid),
        Some(Named::Relation(_)) => {
            let message = format!("\"{name}\" is not an index");
            return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
        }
        None if if_exists => {
            change.notice(SqlState("00000"), format!("index \"{name}\" does not exist, skipping"));
            return Ok(());
        }
        None => {
            let message = format!("index \"{name}\" does not exist");
            return Err(SqlError::new(SqlState("42704"), message));
        }
    };
    let relation = stored(change, table)?;
    must_own(change, &relation.owner, "index", &name)?;
    let Some(index) = table_of(&relation)?.indexes.iter().find(|index| index.oid == oid).cloned() else {
        return Err(no_relation(schema.as_deref(), &name));
    };
    if index.constraint {
        let on = format!("constraint {name} on table {}", relation.name);
        let message = format!("cannot drop index {name} because {on} requires it");
        return Err(
            SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).hint(format!("You can drop {on} instead."))
        );
    }
    remove_index(change, table, &index, &format!("index {name}"), cascade).await
}

/// Removes a secondary index, with the foreign keys that look rows up in it.
pub(super) async fn remove_index(
    change: &mut SchemaChange<'_>,
    id: TableId,
    index: &Index,
    what: &str,
    cascade: bool,
) -> Result<()> {
    clear_way(change, what, users_of_index(change, id, index.oid, what), cascade).await?;
    let mut relation = stored(change, id)?;
    table_mut(&mut relation)?.indexes.retain(|other| other.oid != index.oid);
    change.put(relation)?;
    discard(change, id, index.id).await
}

/// The foreign keys that rest on a unique index, and the views whose GROUP BY does.
pub(super) fn users_of_index(change: &SchemaChange<'_>, id: TableId, oid: u32, what: &str) -> Vec<Dependent> {
    let mut users = Vec::new();
    for table in change.catalog.snapshot.referencing(id) {
        let keys = table.table().map_or(&[][..], |table| &table.foreign_keys);
        for key in keys.iter().filter(|key| key.referenced_table == id && key.referenced_index == oid) {
            let table = Arc::clone(&table);
            users.push(Dependent::ForeignKey { table, name: key.name.clone(), on: what.to_owned() });
        }
    }
    let views = dependent_views(change, &[id]).into_iter();
    let grouping = views.filter(|view| bind::grouping_keys(view, &change.catalog).contains(&oid));
    users.extend(grouping.map(|view| Dependent::View { view, on: what.to_owned() }));
    users
}

pub(super) async fn drop_schema(
    change: &mut SchemaChange<'_>,
    name: &str,
    if_exists: bool,
    cascade: bool,
) -> Result<()> {
    if system::is_system_schema(name) {
        let message = format!("cannot drop schema {name} because it is required by the database system");
        return Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message));
    }
    let Some(schema) = change.catalog.snapshot.schema(name).cloned() else {
        if if_exists {
            change.notice(SqlState("00000"), format!("schema \"{name}\" does not exist, skipping"));
            return Ok(());
        }
        return Err(no_schema(name));
    };
    must_own(change, &schema.owner, "schema", name)?;
    let inside: Vec<Arc<Relation>> =
        change.catalog.snapshot.relations().filter(|relation| relation.schema_oid == schema.oid).cloned().collect();
    let types: Vec<Arc<UserType>> =
        change.catalog.snapshot.types().filter(|ty| ty.schema_oid == schema.oid).cloned().collect();
    let routines = change.catalog.snapshot.routines.all();
    let routines: Vec<Arc<Routine>> = routines.filter(|routine| routine.schema_oid == schema.oid).cloned().collect();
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
    for ty in types.iter().filter(|ty| !ty.oid.is_multirange()) {
        change.notice(SqlState("00000"), format!("drop cascades to type {}", ty.name));
    }
    let mut told: Vec<(u32, String)> = free_standing
        .iter()
        .map(|relation| (relation.id.0, format!("{} {}", kind_word(relation), shown_name(change, relation))))
        .chain(
            routines
                .iter()
                .filter(|routine| !routine.is_constructor())
                .map(|routine| (routine.oid, format!("{} {}", routine.kind(), routine.signature()))),
        )
        .collect();
    told.sort();
    for (_, what) in told {
        change.notice(SqlState("00000"), format!("drop cascades to {what}"));
    }
    drop_before_routines(change, free_standing, &routines.iter().map(|routine| routine.oid).collect(), true).await?;
    for routine in &routines {
        remove_routine(change, routine, true).await?;
    }
    // Composite types go whole, and before the types of their attributes.
    for ty in types
        .iter()
        .rev()
        .filter(|ty| ty.attributes().is_some())
        .chain(types.iter().filter(|ty| ty.attributes().is_none()))
    {
        drop_type(change, ty, true).await?;
    }
    for extension in change.catalog.snapshot.extensions() {
        if extension.schema_oid == schema.oid {
            remove_extension(change, &extension, cascade).await?;
        }
    }
    let defaults = change.catalog.snapshot.default_acls().filter(|default| default.schema == schema.oid);
    for oid in defaults.map(|default| default.oid).collect::<Vec<u32>>() {
        change.remove(oid)?;
    }
    change.remove(schema.oid)
}

fn schema_in_use(
    schema: &Schema,
    inside: &[Arc<Relation>],
    types: &[Arc<UserType>],
    routines: &[Arc<Routine>],
) -> SqlError {
    let relations = inside.iter().map(|relation| (kind_word(relation), relation.name.clone()));
    let routines = routines.iter().filter(|routine| !routine.is_constructor());
    let types = types.iter().filter(|ty| !ty.oid.is_multirange()).map(|ty| ("type", ty.name.clone()));
    let all = relations.chain(types).chain(routines.map(|routine| (routine.kind(), routine.signature())));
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
