//! Owners: what only they may do, how an owner changes, and what keeps a role from being dropped.

use std::sync::Arc;

use auth::privilege::{self, Acl, Object, Privileges};
use sqlparser::ast;

use super::{
    SchemaChange,
    databases::{find_database, may_create_databases, turn_to},
    drop::{drop_before_routines, drop_schema},
    foreign::stored,
    grant::{denied, put_schema},
    no_schema,
    publication::pass_publications,
    role::{DENIED, acting, acts_as, audit, find_role, is_superuser},
    routine::{put_routine, remove_routine},
    types::{drop_type, give_type, put_type},
};
use crate::{
    access,
    catalog::{
        DatabaseInfo, Relation, RelationKind, Role, Routine, Schema, Snapshot,
        role::{BOOTSTRAP_OID, predefined},
        store::Stored,
        system::kind_word,
    },
    error::{Result, SqlError, SqlState},
    parse::roles::RoleName,
    types::UserType,
};

/// Only the owner, or whoever may act as it, may change an object.
pub(super) fn must_own(change: &SchemaChange<'_>, owner: &str, kind: &str, name: &str) -> Result<()> {
    if acts_as(change, owner) {
        return Ok(());
    }
    Err(SqlError::new(DENIED, format!("must be owner of {kind} {name}")))
}

pub(super) fn must_own_relation(change: &SchemaChange<'_>, relation: &Relation) -> Result<()> {
    must_own(change, &relation.owner, kind_word(relation), &relation.name)
}

/// Owners of a relation may drop it, and owners of its schema.
pub(super) fn may_drop(change: &SchemaChange<'_>, relation: &Relation) -> Result<()> {
    let schema = change.catalog.snapshot.schema_by_oid(relation.schema_oid);
    if schema.is_some_and(|schema| acts_as(change, &schema.owner)) {
        return Ok(());
    }
    must_own_relation(change, relation)
}

/// A privilege on a relation as a whole.
pub(super) fn may(change: &SchemaChange<'_>, relation: &Relation, privilege: Privileges) -> Result<()> {
    let held = access::held(&change.catalog.snapshot, relation, acting(change));
    if held.contains(privilege) { Ok(()) } else { Err(access::denied_relation(relation)) }
}

/// The privilege to make objects in a schema.
pub(super) fn may_create_in(change: &SchemaChange<'_>, schema: &Schema) -> Result<()> {
    let roles = &change.catalog.snapshot.roles;
    let owner = roles.oid(&schema.owner);
    let held = privilege::held(roles.facts(), acting(change), Object::Schema, owner, schema.acl.as_ref());
    if held.contains(Privileges::CREATE) { Ok(()) } else { Err(denied(Object::Schema, &schema.name)) }
}

pub(super) fn may_create_schemas(change: &SchemaChange<'_>) -> Result<()> {
    let database = change.catalog.snapshot.database();
    let held = access::database_held(&change.catalog.snapshot, acting(change), database);
    if held.contains(Privileges::CREATE) { Ok(()) } else { Err(denied(Object::Database, &database.name)) }
}

/// The role that is to own something from now on: the acting role must be able to become it.
pub(super) fn new_owner(change: &SchemaChange<'_>, name: &RoleName) -> Result<String> {
    let role = find_role(change, name)?;
    let facts = change.catalog.snapshot.roles.facts();
    let reachable = privilege::membership(facts, acting(change), false).contains(&role.oid);
    if !reachable && !is_superuser(change) {
        return Err(SqlError::new(DENIED, format!("must be member of role \"{}\"", role.name)));
    }
    Ok(role.name.clone())
}

/// `OWNER TO`, for a relation that the acting role owns.
pub(super) fn give_relation(change: &mut SchemaChange<'_>, relation: Relation, to: &RoleName) -> Result<()> {
    let owner = new_owner(change, to)?;
    if owner != relation.owner && !is_superuser(change) {
        // It could have made the relation there itself.
        let (snapshot, role) = (&change.catalog.snapshot, change.catalog.snapshot.roles.oid(&owner));
        if !access::schema_held(snapshot, role, relation.schema_oid).contains(Privileges::CREATE) {
            let message = format!("permission denied for schema {}", relation.schema);
            return Err(SqlError::new(access::DENIED, message));
        }
    }
    // What belongs to its columns goes along.
    for sequence in super::sequences::owned_sequences(change, relation.id, None) {
        let sequence = stored(change, sequence.id)?;
        change_relation_owner(change, sequence, &owner)?;
    }
    change_relation_owner(change, relation, &owner)
}

/// Gives a relation to another role: what its owner has granted is now granted by the new one.
pub(super) fn change_relation_owner(change: &mut SchemaChange<'_>, mut relation: Relation, to: &str) -> Result<()> {
    let roles = &change.catalog.snapshot.roles;
    let (old, new) = (roles.oid(&relation.owner), roles.oid(to));
    for acl in relation.acl.iter_mut().chain(relation.column_acls.values_mut()) {
        acl.change_owner(old, new);
    }
    relation.owner = to.to_owned();
    change.put(relation).map(|_| ())
}

pub(super) async fn schema_owner(change: &mut SchemaChange<'_>, names: &[String], to: &RoleName) -> Result<()> {
    let to = new_owner(change, to)?;
    for name in names {
        let schema = Schema::clone(change.catalog.snapshot.schema(name).ok_or_else(|| no_schema(name))?);
        must_own(change, &schema.owner, "schema", name)?;
        give_schema(change, schema, &to)?;
        audit(change, "privilege", name, format!("owner is now {to}"));
    }
    Ok(())
}

/// `ALTER VIEW … OWNER TO`.
pub(super) async fn view_owner(change: &mut SchemaChange<'_>, name: &ast::ObjectName, to: &RoleName) -> Result<()> {
    let relation = change.find(name)?;
    if !matches!(relation.kind, RelationKind::View(_)) {
        let message = format!("\"{}\" is not a view", relation.name);
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
    }
    must_own_relation(change, &relation)?;
    let shown = relation.name.clone();
    give_relation(change, Relation::clone(&relation), to)?;
    audit(change, "privilege", &shown, "owner changed");
    Ok(())
}

pub(super) fn give_schema(change: &mut SchemaChange<'_>, mut schema: Schema, to: &str) -> Result<()> {
    let roles = &change.catalog.snapshot.roles;
    let (old, new) = (roles.oid(&schema.owner), roles.oid(to));
    if let Some(acl) = schema.acl.as_mut() {
        acl.change_owner(old, new);
    }
    schema.owner = to.to_owned();
    put_schema(change, schema)
}

pub(super) async fn database_owner(change: &mut SchemaChange<'_>, names: &[String], to: &RoleName) -> Result<()> {
    let to = new_owner(change, to)?;
    for name in names {
        let database = find_database(change, name)?;
        must_own(change, &database.owner, "database", name)?;
        if !may_create_databases(change) {
            return Err(SqlError::new(DENIED, "permission denied to change owner of database"));
        }
        give_database(change, database, &to, true)?;
        audit(change, "privilege", name, format!("owner is now {to}"));
    }
    Ok(())
}

fn give_database(change: &mut SchemaChange<'_>, mut database: DatabaseInfo, to: &str, granted: bool) -> Result<()> {
    let roles = &change.catalog.snapshot.roles;
    if let Some(acl) = database.acl.as_mut().filter(|_| granted) {
        acl.change_owner(roles.oid(&database.owner), roles.oid(to));
    }
    to.clone_into(&mut database.owner);
    change.store(Stored::Database(database))
}

/// A role is to have another name: what it owns, in whatever database, is known by that.
pub(super) async fn rename_owner(change: &mut SchemaChange<'_>, old: &str, new: &str) -> Result<()> {
    replace_owner(change, old, new, false)?;
    for database in other_databases(change) {
        let home = turn_to(change, database.oid)?;
        replace_owner(change, old, new, false)?;
        change.settle().await?;
        turn_to(change, home)?;
    }
    Ok(())
}

fn other_databases(change: &SchemaChange<'_>) -> Vec<Arc<DatabaseInfo>> {
    let snapshot = &change.catalog.snapshot;
    snapshot.databases.iter().filter(|database| database.oid != snapshot.database().oid).cloned().collect()
}

/// Puts another name in the place of an owner; with `granted` its grants go along.
pub(super) fn replace_owner(change: &mut SchemaChange<'_>, old: &str, new: &str, granted: bool) -> Result<()> {
    let owned: Vec<Relation> = change
        .catalog
        .snapshot
        .relations()
        .filter(|relation| relation.owner == old)
        .map(|relation| Relation::clone(relation))
        .collect();
    for mut relation in owned {
        if granted {
            change_relation_owner(change, relation, new)?;
        } else {
            relation.owner = new.to_owned();
            change.put(relation)?;
        }
    }
    let schemas: Vec<Schema> = change
        .catalog
        .snapshot
        .schemas()
        .filter(|schema| schema.owner == old)
        .map(|schema| Schema::clone(schema))
        .collect();
    for mut schema in schemas {
        if granted {
            give_schema(change, schema, new)?;
        } else {
            schema.owner = new.to_owned();
            put_schema(change, schema)?;
        }
    }
    let types: Vec<UserType> =
        change.catalog.snapshot.types().filter(|ty| ty.owner == old).map(|ty| UserType::clone(ty)).collect();
    for mut ty in types {
        if granted {
            give_type(change, ty, new)?;
        } else {
            ty.owner = new.to_owned();
            put_type(change, ty)?;
        }
    }
    let routines = change.catalog.snapshot.routines.all().filter(|routine| routine.owner == old);
    let routines: Vec<Routine> = routines.map(|routine| Routine::clone(routine)).collect();
    for mut routine in routines {
        let roles = &change.catalog.snapshot.roles;
        if let Some(acl) = routine.acl.as_mut().filter(|_| granted) {
            acl.change_owner(roles.oid(old), roles.oid(new));
        }
        routine.owner = new.to_owned();
        put_routine(change, routine)?;
    }
    let databases = change.catalog.snapshot.databases.iter().filter(|database| database.owner == old);
    for database in databases.cloned().collect::<Vec<_>>() {
        give_database(change, DatabaseInfo::clone(&database), new, granted)?;
    }
    Ok(())
}

pub(super) async fn reassign_owned(change: &mut SchemaChange<'_>, from: &[RoleName], to: &RoleName) -> Result<()> {
    let to = new_owner(change, to)?;
    for name in from {
        let from = find_role(change, name)?;
        if !acts_as(change, &from.name) {
            return Err(SqlError::new(DENIED, "permission denied to reassign objects"));
        }
        replace_owner(change, &from.name, &to, true)?;
        pass_publications(change, from.oid, Some(change.catalog.snapshot.roles.oid(&to)))?;
        audit(change, "privilege", &from.name, format!("everything it owned belongs to {to}"));
    }
    Ok(())
}

/// DROP OWNED: takes back what was granted to the roles. What they own must be given away or dropped first.
pub(super) async fn drop_owned(change: &mut SchemaChange<'_>, roles: &[RoleName], cascade: bool) -> Result<()> {
    for name in roles {
        let role = find_role(change, name)?;
        if !acts_as(change, &role.name) {
            return Err(SqlError::new(DENIED, "permission denied to drop objects"));
        }
        if role.oid == BOOTSTRAP_OID || predefined::contains(role.oid) {
            let message = format!(
                "cannot drop objects owned by role {} because they are required by the database system",
                role.name
            );
            return Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message));
        }
        pass_publications(change, role.oid, None)?;
        drop_objects_of(change, &role.name, cascade).await?;
        withdraw(change, &role)?;
        audit(change, "privilege", &role.name, "everything granted to it was revoked");
    }
    Ok(())
}

/// Drops what a role owns in this database; of each kind the youngest first, which may rest on older ones.
async fn drop_objects_of(change: &mut SchemaChange<'_>, owner: &str, cascade: bool) -> Result<()> {
    let before = Arc::clone(&change.catalog.snapshot);
    let stands_alone = |relation: &Relation| !matches!(&relation.kind, RelationKind::Sequence(sequence) if sequence.owned_by.is_some());
    let relations =
        before.relations().filter(|relation| relation.owner == owner && stands_alone(relation)).cloned().collect();
    let routines = before.routines.all().filter(|routine| routine.owner == owner).map(|routine| routine.oid).collect();
    drop_before_routines(change, relations, &routines, cascade).await?;
    while let Some(routine) =
        { change.catalog.snapshot.routines.all().filter(|routine| routine.owner == owner).last().cloned() }
    {
        remove_routine(change, &routine, cascade).await?;
    }
    while let Some(ty) = {
        change.catalog.snapshot.types().filter(|ty| ty.owner == owner).max_by_key(|ty| ty.oid.serial_number()).cloned()
    } {
        drop_type(change, &ty, cascade).await?;
    }
    let schemas: Vec<_> = before.schemas().filter(|schema| schema.owner == owner).collect();
    for schema in schemas {
        drop_schema(change, &schema.name, false, cascade).await?;
    }
    Ok(())
}

fn withdraw(change: &mut SchemaChange<'_>, role: &Role) -> Result<()> {
    let mentioned: Vec<Relation> = change
        .catalog
        .snapshot
        .relations()
        .filter(|relation| relation.acl.iter().chain(relation.column_acls.values()).any(|acl| acl.names(role.oid)))
        .map(|relation| Relation::clone(relation))
        .collect();
    let clear = |acl: &mut Acl| acl.0.retain(|item| item.grantee != role.oid && item.grantor != role.oid);
    for mut relation in mentioned {
        relation.acl.iter_mut().chain(relation.column_acls.values_mut()).for_each(clear);
        relation.column_acls.retain(|_, acl| !acl.0.is_empty());
        change.put(relation)?;
    }
    let schemas: Vec<Schema> = change.catalog.snapshot.schemas().map(|schema| Schema::clone(schema)).collect();
    for mut schema in schemas {
        if schema.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
            schema.acl.iter_mut().for_each(clear);
            put_schema(change, schema)?;
        }
    }
    let types: Vec<UserType> = change.catalog.snapshot.types().map(|ty| UserType::clone(ty)).collect();
    for mut ty in types {
        if ty.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
            ty.acl.iter_mut().for_each(clear);
            put_type(change, ty)?;
        }
    }
    let routines: Vec<_> = change.catalog.snapshot.routines.all().cloned().collect();
    for routine in routines {
        if routine.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
            let mut routine = Routine::clone(&routine);
            routine.acl.iter_mut().for_each(clear);
            put_routine(change, routine)?;
        }
    }
    let databases: Vec<_> = change.catalog.snapshot.databases.iter().cloned().collect();
    for database in databases {
        if database.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
            let mut database = DatabaseInfo::clone(&database);
            database.acl.iter_mut().for_each(clear);
            change.store(Stored::Database(database))?;
        }
    }
    let defaults: Vec<u32> = change
        .catalog
        .snapshot
        .default_acls()
        .filter(|default| default.role == role.oid || default.acl.names(role.oid))
        .map(|default| default.oid)
        .collect();
    for oid in defaults {
        change.remove(oid)?;
    }
    Ok(())
}

fn owned(change: &SchemaChange<'_>, role: &Role) -> Vec<String> {
    let databases = change.catalog.snapshot.databases.iter().filter(|database| database.owner == role.name);
    let mut owned: Vec<String> = databases.map(|database| format!("owner of database {}", database.name)).collect();
    owned.extend(owned_in(&change.catalog.snapshot, role));
    owned
}

/// What keeps a role from being dropped.
pub(super) fn role_dependents(change: &SchemaChange<'_>, role: &Role) -> Vec<String> {
    let snapshot = &change.catalog.snapshot;
    let mut dependents = owned(change, role);
    dependents.extend(privileges_in(snapshot, role));
    for database in snapshot.databases.iter().filter(|database| database.owner != role.name) {
        if database.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
            dependents.push(format!("privileges for database {}", database.name));
        }
    }
    for database in other_databases(change) {
        let Some(there) = snapshot.seen_from(database.oid) else { continue };
        match owned_in(&there, role).len() + privileges_in(&there, role).len() {
            0 => {}
            1 => dependents.push(format!("1 object in database {}", database.name)),
            count => dependents.push(format!("{count} objects in database {}", database.name)),
        }
    }
    dependents
}

/// What a role owns within a database.
fn owned_in(snapshot: &Snapshot, role: &Role) -> Vec<String> {
    let mut owned = Vec::new();
    let schemas = snapshot.schemas().filter(|schema| schema.owner == role.name);
    owned.extend(schemas.map(|schema| format!("owner of schema {}", schema.name)));
    let relations = snapshot.relations().filter(|relation| relation.owner == role.name);
    owned.extend(relations.map(|relation| format!("owner of {} {}", kind_word(relation), relation.name)));
    let types = snapshot.types().filter(|ty| ty.owner == role.name);
    owned.extend(types.map(|ty| format!("owner of type {}", ty.name)));
    let routines = snapshot.routines.all().filter(|routine| routine.owner == role.name);
    owned.extend(routines.map(|routine| format!("owner of {} {}", routine.kind(), routine.signature())));
    let publications = snapshot.publications.iter().filter(|publication| publication.owner == role.oid);
    owned.extend(publications.map(|publication| format!("owner of publication {}", publication.name)));
    owned
}

/// What a role may do there with what others own.
fn privileges_in(snapshot: &Snapshot, role: &Role) -> Vec<String> {
    let mut dependents = Vec::new();
    for relation in snapshot.relations().filter(|relation| relation.owner != role.name) {
        if relation.acl.iter().chain(relation.column_acls.values()).any(|acl| acl.names(role.oid)) {
            dependents.push(format!("privileges for {} {}", kind_word(relation), relation.name));
        }
    }
    for schema in snapshot.schemas().filter(|schema| schema.owner != role.name) {
        if schema.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
            dependents.push(format!("privileges for schema {}", schema.name));
        }
    }
    for ty in snapshot.types().filter(|ty| ty.owner != role.name) {
        if ty.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
            dependents.push(format!("privileges for type {}", ty.name));
        }
    }
    for routine in snapshot.routines.all().filter(|routine| routine.owner != role.name) {
        if routine.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
            dependents.push(format!("privileges for {} {}", routine.kind(), routine.signature()));
        }
    }
    if snapshot.default_acls().any(|default| default.role == role.oid || default.acl.names(role.oid)) {
        dependents.push(format!("privileges for default privileges of role {}", role.name));
    }
    dependents
}
