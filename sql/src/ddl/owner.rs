//! Owners: what only they may do, how an owner changes, and what keeps a role from being dropped.

use std::sync::Arc;

use auth::privilege::{self, Acl, Object, Privileges};
use sqlparser::ast;

use super::{Change, grant::denied, no_schema, role::DENIED};
use crate::{
    access,
    catalog::{
        DatabaseInfo, Relation, RelationKind, Role, Routine, Schema, Snapshot, role::BOOTSTRAP_OID, store::Stored,
        system::kind_word,
    },
    error::{Result, SqlError, SqlState},
    parse::roles::RoleName,
    types::UserType,
};

impl Change<'_> {
    /// Only the owner, or whoever may act as it, may change an object.
    pub(super) fn must_own(&self, owner: &str, kind: &str, name: &str) -> Result<()> {
        if self.acts_as(owner) {
            return Ok(());
        }
        Err(SqlError::new(DENIED, format!("must be owner of {kind} {name}")))
    }

    pub(super) fn must_own_relation(&self, relation: &Relation) -> Result<()> {
        self.must_own(&relation.owner, kind_word(relation), &relation.name)
    }

    /// Owners of a relation may drop it, and owners of its schema.
    pub(super) fn may_drop(&self, relation: &Relation) -> Result<()> {
        let schema = self.catalog.snapshot.schema_by_oid(relation.schema_oid);
        if schema.is_some_and(|schema| self.acts_as(&schema.owner)) {
            return Ok(());
        }
        self.must_own_relation(relation)
    }

    /// A privilege on a relation as a whole.
    pub(super) fn may(&self, relation: &Relation, privilege: Privileges) -> Result<()> {
        let held = access::held(&self.catalog.snapshot, relation, self.acting());
        if held.contains(privilege) { Ok(()) } else { Err(access::denied_relation(relation)) }
    }

    /// The privilege to make objects in a schema.
    pub(super) fn may_create_in(&self, schema: &Schema) -> Result<()> {
        let roles = &self.catalog.snapshot.roles;
        let owner = roles.oid(&schema.owner);
        let held = privilege::held(roles.facts(), self.acting(), Object::Schema, owner, schema.acl.as_ref());
        if held.contains(Privileges::CREATE) { Ok(()) } else { Err(denied(Object::Schema, &schema.name)) }
    }

    pub(super) fn may_create_schemas(&self) -> Result<()> {
        let database = self.catalog.snapshot.database();
        let held = access::database_held(&self.catalog.snapshot, self.acting(), database);
        if held.contains(Privileges::CREATE) { Ok(()) } else { Err(denied(Object::Database, &database.name)) }
    }

    /// The role that is to own something from now on: the acting role must be able to become it.
    pub(super) fn new_owner(&self, name: &RoleName) -> Result<String> {
        let role = self.role(name)?;
        let facts = self.catalog.snapshot.roles.facts();
        let reachable = privilege::membership(facts, self.acting(), false).contains(&role.oid);
        if !reachable && !self.is_superuser() {
            return Err(SqlError::new(DENIED, format!("must be member of role \"{}\"", role.name)));
        }
        Ok(role.name.clone())
    }

    /// `OWNER TO`, for a relation that the acting role owns.
    pub(super) fn give_relation(&mut self, relation: Relation, to: &RoleName) -> Result<()> {
        let owner = self.new_owner(to)?;
        if owner != relation.owner && !self.is_superuser() {
            // It could have made the relation there itself.
            let (snapshot, role) = (&self.catalog.snapshot, self.catalog.snapshot.roles.oid(&owner));
            if !access::schema_held(snapshot, role, relation.schema_oid).contains(Privileges::CREATE) {
                let message = format!("permission denied for schema {}", relation.schema);
                return Err(SqlError::new(access::DENIED, message));
            }
        }
        // What belongs to its columns goes along.
        let sequences: Vec<_> = relation.columns().iter().filter_map(|column| column.owned_sequence).collect();
        for sequence in sequences {
            let sequence = self.stored(sequence)?;
            self.change_relation_owner(sequence, &owner)?;
        }
        self.change_relation_owner(relation, &owner)
    }

    /// Gives a relation to another role: what its owner has granted is now granted by the new one.
    pub(super) fn change_relation_owner(&mut self, mut relation: Relation, to: &str) -> Result<()> {
        let roles = &self.catalog.snapshot.roles;
        let (old, new) = (roles.oid(&relation.owner), roles.oid(to));
        for acl in relation.acl.iter_mut().chain(relation.column_acls.values_mut()) {
            acl.change_owner(old, new);
        }
        relation.owner = to.to_owned();
        self.put(relation).map(|_| ())
    }

    pub(super) async fn schema_owner(&mut self, names: &[String], to: &RoleName) -> Result<()> {
        let to = self.new_owner(to)?;
        for name in names {
            let schema = Schema::clone(self.catalog.snapshot.schema(name).ok_or_else(|| no_schema(name))?);
            self.must_own(&schema.owner, "schema", name)?;
            self.give_schema(schema, &to)?;
            self.audit("privilege", name, format!("owner is now {to}"));
        }
        Ok(())
    }

    /// `ALTER VIEW … OWNER TO`.
    pub(super) async fn view_owner(&mut self, name: &ast::ObjectName, to: &RoleName) -> Result<()> {
        let relation = self.find(name)?;
        if !matches!(relation.kind, RelationKind::View(_)) {
            let message = format!("\"{}\" is not a view", relation.name);
            return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
        }
        self.must_own_relation(&relation)?;
        let shown = relation.name.clone();
        self.give_relation(Relation::clone(&relation), to)?;
        self.audit("privilege", &shown, "owner changed");
        Ok(())
    }

    pub(super) fn give_schema(&mut self, mut schema: Schema, to: &str) -> Result<()> {
        let roles = &self.catalog.snapshot.roles;
        let (old, new) = (roles.oid(&schema.owner), roles.oid(to));
        if let Some(acl) = schema.acl.as_mut() {
            acl.change_owner(old, new);
        }
        schema.owner = to.to_owned();
        self.put_schema(schema)
    }

    pub(super) async fn database_owner(&mut self, names: &[String], to: &RoleName) -> Result<()> {
        let to = self.new_owner(to)?;
        for name in names {
            let database = self.find_database(name)?;
            self.must_own(&database.owner, "database", name)?;
            if !self.may_create_databases() {
                return Err(SqlError::new(DENIED, "permission denied to change owner of database"));
            }
            // The schema `public` belongs to whoever owns the database.
            let home = self.turn_to(database.oid)?;
            let public = self.catalog.snapshot.schema("public").filter(|schema| schema.owner == database.owner);
            if let Some(public) = public.map(|schema| Schema::clone(schema)) {
                self.give_schema(public, &to)?;
            }
            self.settle().await?;
            self.turn_to(home)?;
            self.give_database(database, &to, true)?;
            self.audit("privilege", name, format!("owner is now {to}"));
        }
        Ok(())
    }

    fn give_database(&mut self, mut database: DatabaseInfo, to: &str, granted: bool) -> Result<()> {
        let roles = &self.catalog.snapshot.roles;
        if let Some(acl) = database.acl.as_mut().filter(|_| granted) {
            acl.change_owner(roles.oid(&database.owner), roles.oid(to));
        }
        to.clone_into(&mut database.owner);
        self.store(Stored::Database(database))
    }

    /// A role is to have another name: what it owns, in whatever database, is known by that.
    pub(super) async fn rename_owner(&mut self, old: &str, new: &str) -> Result<()> {
        self.replace_owner(old, new, false)?;
        for database in self.other_databases() {
            let home = self.turn_to(database.oid)?;
            self.replace_owner(old, new, false)?;
            self.settle().await?;
            self.turn_to(home)?;
        }
        Ok(())
    }

    fn other_databases(&self) -> Vec<Arc<DatabaseInfo>> {
        let snapshot = &self.catalog.snapshot;
        snapshot.databases.iter().filter(|database| database.oid != snapshot.database().oid).cloned().collect()
    }

    /// Puts another name in the place of an owner; with `granted` its grants go along.
    pub(super) fn replace_owner(&mut self, old: &str, new: &str, granted: bool) -> Result<()> {
        let owned: Vec<Relation> = self
            .catalog
            .snapshot
            .relations()
            .filter(|relation| relation.owner == old)
            .map(|relation| Relation::clone(relation))
            .collect();
        for mut relation in owned {
            if granted {
                self.change_relation_owner(relation, new)?;
            } else {
                relation.owner = new.to_owned();
                self.put(relation)?;
            }
        }
        let schemas: Vec<Schema> = self
            .catalog
            .snapshot
            .schemas()
            .filter(|schema| schema.owner == old)
            .map(|schema| Schema::clone(schema))
            .collect();
        for mut schema in schemas {
            if granted {
                self.give_schema(schema, new)?;
            } else {
                schema.owner = new.to_owned();
                self.put_schema(schema)?;
            }
        }
        let types: Vec<UserType> =
            self.catalog.snapshot.types().filter(|ty| ty.owner == old).map(|ty| UserType::clone(ty)).collect();
        for mut ty in types {
            if granted {
                self.give_type(ty, new)?;
            } else {
                ty.owner = new.to_owned();
                self.put_type(ty)?;
            }
        }
        let routines = self.catalog.snapshot.routines.all().filter(|routine| routine.owner == old);
        let routines: Vec<Routine> = routines.map(|routine| Routine::clone(routine)).collect();
        for mut routine in routines {
            let roles = &self.catalog.snapshot.roles;
            if let Some(acl) = routine.acl.as_mut().filter(|_| granted) {
                acl.change_owner(roles.oid(old), roles.oid(new));
            }
            routine.owner = new.to_owned();
            self.put_routine(routine)?;
        }
        let databases = self.catalog.snapshot.databases.iter().filter(|database| database.owner == old);
        for database in databases.cloned().collect::<Vec<_>>() {
            self.give_database(DatabaseInfo::clone(&database), new, granted)?;
        }
        Ok(())
    }

    pub(super) async fn reassign_owned(&mut self, from: &[RoleName], to: &RoleName) -> Result<()> {
        let to = self.new_owner(to)?;
        for name in from {
            let from = self.role(name)?;
            if !self.acts_as(&from.name) {
                return Err(SqlError::new(DENIED, "permission denied to reassign objects"));
            }
            self.replace_owner(&from.name, &to, true)?;
            self.audit("privilege", &from.name, format!("everything it owned belongs to {to}"));
        }
        Ok(())
    }

    /// DROP OWNED: takes back what was granted to the roles. What they own must be given away or dropped first.
    pub(super) async fn drop_owned(&mut self, roles: &[RoleName], cascade: bool) -> Result<()> {
        for name in roles {
            let role = self.role(name)?;
            if !self.acts_as(&role.name) {
                return Err(SqlError::new(DENIED, "permission denied to drop objects"));
            }
            if role.oid == BOOTSTRAP_OID {
                let message = format!(
                    "cannot drop objects owned by role {} because they are required by the database system",
                    role.name
                );
                return Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message));
            }
            self.drop_objects_of(&role.name, cascade).await?;
            self.withdraw(&role)?;
            self.audit("privilege", &role.name, "everything granted to it was revoked");
        }
        Ok(())
    }

    /// Drops what a role owns in this database; of each kind the youngest first, which may rest on older ones.
    async fn drop_objects_of(&mut self, owner: &str, cascade: bool) -> Result<()> {
        let before = Arc::clone(&self.catalog.snapshot);
        let stands_alone = |relation: &Relation| !matches!(&relation.kind, RelationKind::Sequence(sequence) if sequence.owned_by.is_some());
        let relations =
            before.relations().filter(|relation| relation.owner == owner && stands_alone(relation)).cloned().collect();
        self.drop_all(relations, cascade).await?;
        while let Some(routine) =
            { self.catalog.snapshot.routines.all().filter(|routine| routine.owner == owner).last().cloned() }
        {
            self.remove_routine(&routine, cascade).await?;
        }
        while let Some(ty) = {
            self.catalog
                .snapshot
                .types()
                .filter(|ty| ty.owner == owner)
                .max_by_key(|ty| ty.oid.serial_number())
                .cloned()
        } {
            self.drop_type(&ty, cascade).await?;
        }
        let schemas: Vec<_> = before.schemas().filter(|schema| schema.owner == owner).collect();
        for schema in schemas {
            self.drop_schema(&schema.name, false, cascade).await?;
        }
        Ok(())
    }

    fn withdraw(&mut self, role: &Role) -> Result<()> {
        let mentioned: Vec<Relation> = self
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
            self.put(relation)?;
        }
        let schemas: Vec<Schema> = self.catalog.snapshot.schemas().map(|schema| Schema::clone(schema)).collect();
        for mut schema in schemas {
            if schema.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
                schema.acl.iter_mut().for_each(clear);
                self.put_schema(schema)?;
            }
        }
        let types: Vec<UserType> = self.catalog.snapshot.types().map(|ty| UserType::clone(ty)).collect();
        for mut ty in types {
            if ty.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
                ty.acl.iter_mut().for_each(clear);
                self.put_type(ty)?;
            }
        }
        let routines: Vec<_> = self.catalog.snapshot.routines.all().cloned().collect();
        for routine in routines {
            if routine.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
                let mut routine = Routine::clone(&routine);
                routine.acl.iter_mut().for_each(clear);
                self.put_routine(routine)?;
            }
        }
        let databases: Vec<_> = self.catalog.snapshot.databases.iter().cloned().collect();
        for database in databases {
            if database.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
                let mut database = DatabaseInfo::clone(&database);
                database.acl.iter_mut().for_each(clear);
                self.store(Stored::Database(database))?;
            }
        }
        let defaults: Vec<u32> = self
            .catalog
            .snapshot
            .default_acls()
            .filter(|default| default.role == role.oid || default.acl.names(role.oid))
            .map(|default| default.oid)
            .collect();
        for oid in defaults {
            self.remove(oid)?;
        }
        Ok(())
    }

    fn owned(&self, role: &Role) -> Vec<String> {
        let databases = self.catalog.snapshot.databases.iter().filter(|database| database.owner == role.name);
        let mut owned: Vec<String> = databases.map(|database| format!("owner of database {}", database.name)).collect();
        owned.extend(owned_in(&self.catalog.snapshot, role));
        owned
    }

    /// What keeps a role from being dropped.
    pub(super) fn role_dependents(&self, role: &Role) -> Vec<String> {
        let snapshot = &self.catalog.snapshot;
        let mut dependents = self.owned(role);
        dependents.extend(privileges_in(snapshot, role));
        for database in snapshot.databases.iter().filter(|database| database.owner != role.name) {
            if database.acl.as_ref().is_some_and(|acl| acl.names(role.oid)) {
                dependents.push(format!("privileges for database {}", database.name));
            }
        }
        for database in self.other_databases() {
            let Some(there) = snapshot.seen_from(database.oid) else { continue };
            match owned_in(&there, role).len() + privileges_in(&there, role).len() {
                0 => {}
                1 => dependents.push(format!("1 object in database {}", database.name)),
                count => dependents.push(format!("{count} objects in database {}", database.name)),
            }
        }
        dependents
    }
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
