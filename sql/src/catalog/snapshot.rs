//! The catalog at one timestamp, in memory.

use std::{collections::BTreeMap, sync::Arc};

use base::TableId;
use rpds::RedBlackTreeMapSync as SharedMap;

use super::{
    CatalogView, Index, Relation, Schema, builtin,
    comment::Comments,
    databases::{DatabaseInfo, Databases},
    extension::Extension,
    publication::{Actions, Publications},
    role::{BOOTSTRAP_ROLE, DefaultAcl, RoleSet},
    routine::{Routine, Routines, Trigger},
    statistics::{Analyses, TableStatistics},
    store::Stored,
    system,
};
use crate::{
    names::is_temporary,
    types::{DataType, UserType, UserTypes},
};

/// All schemas and relations of users, as one database sees them. System views are not among them: they are the same everywhere. A changed copy shares with the
/// original what has not changed: it costs the same in a catalog of ten tables and of ten thousand.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    /// Whose objects these are.
    database: Arc<DatabaseInfo>,
    /// Those of the others, without what belongs to all.
    elsewhere: BTreeMap<u32, Arc<Snapshot>>,
    pub databases: Databases,
    schemas: SharedMap<u32, Arc<Schema>>,
    relations: SharedMap<TableId, Arc<Relation>>,
    names: SharedMap<(String, String), Named>,
    /// Referenced table → referencing ones.
    references: SharedMap<TableId, Vec<TableId>>,
    pub roles: Arc<RoleSet>,
    pub routines: Arc<Routines>,
    default_acls: BTreeMap<u32, DefaultAcl>,
    types: BTreeMap<DataType, Arc<UserType>>,
    type_names: BTreeMap<(String, String), DataType>,
    pub comments: Comments,
    pub publications: Publications,
    /// By name.
    pub(crate) created_extensions: BTreeMap<String, Extension>,
    /// Not read with the rest, and not of its timestamp: what the gateway knew when a transaction took the catalog.
    pub analyses: Analyses,
    /// See [`Snapshot::with_rights_of`].
    then: Option<Arc<Snapshot>>,
}

pub use crate::names::TEMPORARY;

/// What a name in a schema stands for: indexes share the name space of relations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Named {
    Relation(TableId),
    Index { table: TableId, oid: u32 },
}

impl Snapshot {
    /// Adds an object, or replaces its earlier version: of this database, where it says of no other.
    pub fn put(&mut self, object: Stored) {
        match object {
            Stored::Within(database, object) if database == self.database.oid => self.put(*object),
            Stored::Within(database, object) => self.other_mut(database).put(*object),
            Stored::Database(database) => self.put_database(Arc::new(database)),
            Stored::FirstDatabase(access) => {
                let mut database = DatabaseInfo { acl: access.acl, ..DatabaseInfo::default() };
                database.owner = access.owner.unwrap_or(database.owner);
                self.put_database(Arc::new(database));
            }
            Stored::Relation(relation) => self.insert(Arc::new(relation)),
            Stored::Schema(schema) => self.schemas.insert_mut(schema.oid, Arc::new(schema)),
            Stored::Role(role) => Arc::make_mut(&mut self.roles).insert(Arc::new(role)),
            Stored::DefaultAcl(default) => drop(self.default_acls.insert(default.oid, default)),
            Stored::Type(ty) => self.insert_type(Arc::new(ty)),
            Stored::Comment(comment) => self.comments.insert(comment),
            Stored::Publication(publication) => self.publications.insert(publication),
            Stored::Extension(extension) => {
                self.created_extensions.insert(extension.name.clone(), extension);
            }
            Stored::Routine(routine) => Arc::make_mut(&mut self.routines).insert(Arc::new(routine)),
            Stored::Trigger(trigger) => Arc::make_mut(&mut self.routines).insert_trigger(Arc::new(trigger)),
        }
    }

    fn put_database(&mut self, database: Arc<DatabaseInfo>) {
        if database.oid == self.database.oid {
            self.database = Arc::clone(&database);
            self.roles.set_database_owner(&database.owner);
        }
        self.databases.insert(database);
    }

    fn other_mut(&mut self, database: u32) -> &mut Snapshot {
        Arc::make_mut(self.elsewhere.entry(database).or_default())
    }

    /// Removes whatever has this OID.
    pub fn remove(&mut self, oid: u32) {
        self.databases.remove(oid);
        self.elsewhere.remove(&oid);
        if let Some(database) = self.home_of(oid).filter(|database| *database != self.database.oid) {
            return self.other_mut(database).remove(oid);
        }
        self.remove_relation(TableId(oid));
        self.schemas.remove_mut(&oid);
        if self.roles.get(oid).is_some() {
            Arc::make_mut(&mut self.roles).remove(oid);
        }
        self.default_acls.remove(&oid);
        self.remove_type(DataType(oid));
        self.comments.remove(oid);
        self.publications.remove(oid);
        self.created_extensions.retain(|_, extension| extension.oid != oid);
        if self.routines.get(oid).is_some() || self.routines.trigger(oid).is_some() {
            Arc::make_mut(&mut self.routines).remove(oid);
        }
    }

    /// Makes the object with this OID what it is in another snapshot.
    pub fn take_over(&mut self, other: &Snapshot, oid: u32) {
        if let Some(relation) = other.get(TableId(oid)) {
            self.insert(Arc::clone(relation));
        } else if let Some(schema) = other.schemas.get(&oid) {
            self.schemas.insert_mut(oid, Arc::clone(schema));
        } else if let Some(role) = other.roles.get(oid) {
            Arc::make_mut(&mut self.roles).insert(Arc::clone(role));
        } else if let Some(default) = other.default_acls.get(&oid) {
            self.default_acls.insert(oid, default.clone());
        } else if let Some(ty) = other.types.get(&DataType(oid)) {
            self.insert_type(Arc::clone(ty));
        } else if let Some(comment) = other.comments.by_oid(oid) {
            self.comments.insert(comment.clone());
        } else if let Some(publication) = other.publications.get(oid) {
            self.publications.insert(publication.clone());
        } else if let Some(extension) = other.extension(oid) {
            self.created_extensions.insert(extension.name.clone(), extension.clone());
        } else if let Some(routine) = other.routines.get(oid) {
            Arc::make_mut(&mut self.routines).insert(Arc::clone(routine));
        } else if let Some(trigger) = other.routines.trigger(oid) {
            Arc::make_mut(&mut self.routines).insert_trigger(Arc::clone(trigger));
        } else if let Some(database) = other.databases.get(oid) {
            self.put_database(Arc::clone(database));
        } else if let Some((database, there)) = other.elsewhere.iter().find(|(_, there)| there.has(oid)) {
            self.other_mut(*database).take_over(there, oid);
        } else {
            self.remove(oid);
        }
    }

    /// The database whose catalog this is.
    pub fn database(&self) -> &DatabaseInfo {
        &self.database
    }

    /// The same catalog as another database sees it; `None`: there is none with this OID.
    pub fn seen_from(self: &Arc<Snapshot>, database: u32) -> Option<Arc<Snapshot>> {
        if database == self.database.oid {
            return Some(Arc::clone(self));
        }
        let mut here = Snapshot::clone(self);
        let mut there = here.elsewhere.remove(&database).map_or_else(Snapshot::default, Arc::unwrap_or_clone);
        there.database = Arc::clone(here.databases.get(database)?);
        there.databases = std::mem::take(&mut here.databases);
        there.roles = std::mem::take(&mut here.roles);
        there.roles.set_database_owner(&there.database.owner);
        there.comments.take_shared(&mut here.comments);
        there.elsewhere = std::mem::take(&mut here.elsewhere);
        there.elsewhere.insert(here.database.oid, Arc::new(here));
        Some(Arc::new(there))
    }

    /// The database that an object belongs to; `None` where it belongs to all, or is not there.
    pub fn home_of(&self, oid: u32) -> Option<u32> {
        if self.has(oid) {
            return Some(self.database.oid);
        }
        self.elsewhere.iter().find(|(_, there)| there.has(oid)).map(|(database, _)| *database)
    }

    fn has(&self, oid: u32) -> bool {
        self.relations.contains_key(&TableId(oid))
            || self.schemas.contains_key(&oid)
            || self.default_acls.contains_key(&oid)
            || self.types.contains_key(&DataType(oid))
            || self.comments.is_of_database(oid)
            || self.extension(oid).is_some()
            || self.publications.get(oid).is_some()
            || self.routines.get(oid).is_some()
            || self.routines.trigger(oid).is_some()
    }

    /// All that belongs to this database.
    pub fn objects(&self) -> Vec<Stored> {
        let mut objects: Vec<Stored> = self.schemas().map(|schema| Stored::Schema(Schema::clone(schema))).collect();
        objects.extend(self.types().map(|ty| Stored::Type(UserType::clone(ty))));
        objects.extend(self.relations().map(|relation| Stored::Relation(Relation::clone(relation))));
        objects.extend(self.routines.all().map(|routine| Stored::Routine(Routine::clone(routine))));
        objects.extend(self.routines.triggers().map(|trigger| Stored::Trigger(Trigger::clone(trigger))));
        objects.extend(self.default_acls().cloned().map(Stored::DefaultAcl));
        objects.extend(self.created_extensions.values().cloned().map(Stored::Extension));
        objects.extend(self.publications.iter().cloned().map(Stored::Publication));
        objects.extend(self.comments.of_database().cloned().map(Stored::Comment));
        objects
    }

    /// The relations of all databases.
    pub fn relations_everywhere(&self) -> impl Iterator<Item = &Arc<Relation>> {
        self.relations().chain(self.elsewhere.values().flat_map(|there| there.relations()))
    }

    /// This catalog of the past with the roles and the privileges of the present. What is gone by now belongs to its last owner
    /// alone, if that role is still there.
    pub fn with_rights_of(self: &Arc<Snapshot>, present: &Snapshot) -> Snapshot {
        let last_owner = |owner: &String| {
            let owner = self.roles.named(owner).and_then(|role| present.roles.get(role.oid));
            owner.map_or(BOOTSTRAP_ROLE, |role| &role.name).to_owned()
        };
        let mut snapshot = Snapshot::clone(self);
        snapshot.then = Some(Arc::clone(self));
        snapshot.roles = present.roles.clone();
        snapshot.database = Arc::clone(&present.database);
        snapshot.databases = present.databases.clone();
        snapshot.routines = Arc::new(self.routines.with_rights_of(&present.routines, &last_owner));
        for (oid, schema) in &self.schemas {
            let (owner, acl) = match present.schemas.get(oid) {
                Some(current) => (current.owner.clone(), current.acl.clone()),
                None => (last_owner(&schema.owner), None),
            };
            if (&schema.owner, &schema.acl) != (&owner, &acl) {
                snapshot.schemas.insert_mut(*oid, Arc::new(Schema { owner, acl, ..Schema::clone(schema) }));
            }
        }
        for (id, relation) in &self.relations {
            let (owner, acl, column_acls) = match present.relations.get(id) {
                Some(current) => (current.owner.clone(), current.acl.clone(), current.column_acls.clone()),
                None => (last_owner(&relation.owner), None, BTreeMap::new()),
            };
            if (&relation.owner, &relation.acl, &relation.column_acls) != (&owner, &acl, &column_acls) {
                let relation = Relation { owner, acl, column_acls, ..Relation::clone(relation) };
                snapshot.relations.insert_mut(*id, Arc::new(relation));
            }
        }
        snapshot
    }

    /// The catalog as it was, with the roles and privileges of its own time, where this one has those of the present.
    pub fn then(&self) -> Option<&Snapshot> {
        self.then.as_deref()
    }

    /// Whether another catalog has the same roles, schemas and privileges on the database, as far as that can be told at once.
    pub fn has_rights_of(&self, other: &Snapshot) -> bool {
        self.roles.has_roles_of(&other.roles) && self.schemas.ptr_eq(&other.schemas) && self.database == other.database
    }

    /// Whether a relation, what refers to it, its triggers and its statistics are the same in another catalog; or a type, or a function.
    pub fn shares(&self, other: &Snapshot, oid: u32) -> bool {
        let id = TableId(oid);
        if let (Some(here), Some(there)) = (self.types.get(&DataType(oid)), other.types.get(&DataType(oid))) {
            return Arc::ptr_eq(here, there);
        }
        if let (Some(here), Some(there)) = (self.routines.get(oid), other.routines.get(oid)) {
            return Arc::ptr_eq(here, there);
        }
        let is_same = self.get(id).zip(other.get(id)).is_some_and(|(here, there)| Arc::ptr_eq(here, there));
        let referencing = |snapshot: &Snapshot| snapshot.references.get(&id).filter(|all| !all.is_empty()).cloned();
        let have_triggers_of_each_other = || {
            let (here, there) = (self.routines.triggers_of(id), other.routines.triggers_of(id));
            here.len() == there.len() && here.iter().zip(there).all(|(here, there)| Arc::ptr_eq(here, there))
        };
        let analysis = |snapshot: &Snapshot| snapshot.analyses.get(&id).map(Arc::as_ptr);
        is_same
            && referencing(self) == referencing(other)
            && have_triggers_of_each_other()
            && analysis(self) == analysis(other)
    }

    pub fn default_acls(&self) -> impl Iterator<Item = &DefaultAcl> {
        self.default_acls.values()
    }

    /// Adds a type, or replaces its earlier version.
    fn insert_type(&mut self, ty: Arc<UserType>) {
        self.remove_type(ty.oid);
        self.type_names.insert((ty.schema.clone(), ty.name.clone()), ty.oid);
        self.types.insert(ty.oid, ty);
    }

    fn remove_type(&mut self, oid: DataType) {
        if let Some(old) = self.types.remove(&oid) {
            self.type_names.remove(&(old.schema.clone(), old.name.clone()));
        }
    }

    /// A type that a user has made. Array types have no entries of their own.
    pub fn user_type(&self, oid: DataType) -> Option<&Arc<UserType>> {
        self.types.get(&oid).or_else(|| super::standard_domains::get(oid))
    }

    pub fn type_named(&self, schema: &str, name: &str) -> Option<DataType> {
        let made = self.type_names.get(&(schema.to_owned(), name.to_owned())).copied();
        made.or_else(|| super::standard_domains::named(schema, name))
    }

    /// Those types, in order of OID.
    pub fn types(&self) -> impl Iterator<Item = &Arc<UserType>> {
        self.types.values()
    }

    fn insert(&mut self, relation: Arc<Relation>) {
        self.remove_relation(relation.id);
        let id = relation.id;
        self.names.insert_mut((relation.schema.clone(), relation.name.clone()), Named::Relation(id));
        if let Some(table) = relation.table() {
            for index in table.indexes.iter().filter(|index| !index.hidden_row_id) {
                let named = Named::Index { table: id, oid: index.oid };
                self.names.insert_mut((relation.schema.clone(), index.name.clone()), named);
            }
            for key in &table.foreign_keys {
                let mut referencing = self.references.get(&key.referenced_table).cloned().unwrap_or_default();
                if !referencing.contains(&id) {
                    referencing.push(id);
                    self.references.insert_mut(key.referenced_table, referencing);
                }
            }
        }
        self.relations.insert_mut(id, relation);
    }

    fn remove_relation(&mut self, id: TableId) {
        let Some(relation) = self.relations.get(&id).cloned() else { return };
        self.relations.remove_mut(&id);
        let own = |named: &Named| match named {
            Named::Relation(other) => *other == id,
            Named::Index { table, .. } => *table == id,
        };
        let mut names = vec![relation.name.clone()];
        names.extend(relation.table().into_iter().flat_map(|table| &table.indexes).map(|index| index.name.clone()));
        for name in names {
            let key = (relation.schema.clone(), name);
            if self.names.get(&key).is_some_and(own) {
                self.names.remove_mut(&key);
            }
        }
        for key in relation.table().into_iter().flat_map(|table| &table.foreign_keys) {
            let mut referencing = self.references.get(&key.referenced_table).cloned().unwrap_or_default();
            referencing.retain(|other| *other != id);
            self.references.insert_mut(key.referenced_table, referencing);
        }
    }

    pub fn get(&self, id: TableId) -> Option<&Arc<Relation>> {
        self.relations.get(&id)
    }

    pub fn named(&self, schema: &str, name: &str) -> Option<Named> {
        self.names.get(&(schema.to_owned(), name.to_owned())).copied()
    }

    pub fn schema(&self, name: &str) -> Option<&Arc<Schema>> {
        self.schemas.values().find(|schema| schema.name == name)
    }

    pub fn schema_by_oid(&self, oid: u32) -> Option<&Arc<Schema>> {
        self.schemas.get(&oid)
    }

    pub fn schemas(&self) -> impl Iterator<Item = &Arc<Schema>> {
        self.schemas.values()
    }

    pub fn relations(&self) -> impl Iterator<Item = &Arc<Relation>> {
        self.relations.values()
    }

    pub fn referencing(&self, table: TableId) -> Vec<Arc<Relation>> {
        let ids = self.references.get(&table).map_or(&[][..], Vec::as_slice);
        ids.iter().filter_map(|id| self.relations.get(id).cloned()).collect()
    }

    /// An index by its OID, with its table.
    pub fn index_by_oid(&self, oid: u32) -> Option<(&Arc<Relation>, &Index)> {
        self.relations.values().find_map(|relation| {
            let index = relation.table()?.indexes.iter().find(|index| index.oid == oid && !index.hidden_row_id)?;
            Some((relation, index))
        })
    }
}

/// A snapshot as one session sees it: with its search path.
#[derive(Clone, Debug, Default)]
pub struct SessionCatalog {
    pub snapshot: Arc<Snapshot>,
    pub search_path: Arc<[String]>,
}

impl SessionCatalog {
    /// Whether the catalogs show a schema and what is in it. They show `locus` only to who has it on the search path: tools take
    /// every schema that PostgreSQL does not have for the user's, and would dump, compare or drop it.
    pub fn lists(&self, schema: &str) -> bool {
        schema != system::LOCUS || self.search_path.iter().any(|name| name == schema)
    }

    /// The schemas in which unqualified names are looked up, in order.
    pub fn path(&self) -> impl Iterator<Item = &str> {
        let implicit = !self.search_path.iter().any(|schema| schema == system::PG_CATALOG);
        implicit.then_some(system::PG_CATALOG).into_iter().chain(self.search_path.iter().map(String::as_str))
    }

    /// The schema in which objects are created: the first of the search path that exists.
    pub fn creation_schema(&self) -> Option<&Arc<Schema>> {
        let mut permanent = self.search_path.iter().filter(|name| !is_temporary(name));
        permanent.find_map(|name| self.snapshot.schema(name))
    }

    /// The schema that a statement means by this name.
    pub fn meant<'a>(&'a self, schema: &'a str) -> &'a str {
        let own = self.search_path.iter().find(|name| is_temporary(name)).filter(|_| schema == TEMPORARY);
        own.map_or(schema, String::as_str)
    }

    /// Whatever has this name, indexes too.
    pub fn named(&self, schema: Option<&str>, name: &str) -> Option<Named> {
        match schema {
            Some(schema) => self.snapshot.named(self.meant(schema), name),
            None => self.path().find_map(|schema| self.snapshot.named(schema, name)),
        }
    }
}

impl CatalogView for SessionCatalog {
    fn precedes_built_ins(&self, schema: &str) -> bool {
        self.path().take_while(|other| *other != system::PG_CATALOG).any(|other| other == schema)
    }

    fn holds_extension(&self, schema: &str) -> bool {
        let mut created = self.snapshot.created_extensions.values();
        self.snapshot.schema(schema).is_some_and(|schema| created.any(|extension| extension.schema_oid == schema.oid))
    }

    fn relation(&self, schema: Option<&str>, name: &str) -> Option<Arc<Relation>> {
        let within = |schema: &str| {
            if system::is_system_schema(schema) {
                return system::relation(schema, name);
            }
            // The view of an extension has the extension's name.
            if self.snapshot.created_extensions.contains_key(name)
                && self.holds_extension(schema)
                && let Some(view) = system::relation(system::PG_CATALOG, name)
            {
                return Some(view);
            }
            match self.snapshot.named(schema, name)? {
                Named::Relation(id) => self.snapshot.get(id).cloned(),
                Named::Index { .. } => None,
            }
        };
        match schema {
            Some(schema) => within(self.meant(schema)),
            None => self.path().find_map(within),
        }
    }

    fn has_index(&self, schema: Option<&str>, name: &str) -> bool {
        matches!(self.named(schema, name), Some(Named::Index { .. }))
    }

    fn relation_by_id(&self, id: TableId) -> Option<Arc<Relation>> {
        self.snapshot.get(id).cloned().or_else(|| system::relation_by_id(id))
    }

    fn schemas(&self) -> Vec<Arc<Schema>> {
        let mut all: Vec<Arc<Schema>> = system::schemas().to_vec();
        all.extend(self.snapshot.schemas().cloned());
        all.sort_by_key(|schema| schema.oid);
        all
    }

    fn relations(&self) -> Vec<Arc<Relation>> {
        let mut all: Vec<Arc<Relation>> =
            system::relations().filter(|relation| self.lists(&relation.schema)).cloned().collect();
        all.extend(self.snapshot.relations().cloned());
        all
    }

    fn referencing(&self, table: TableId) -> Vec<Arc<Relation>> {
        self.snapshot.referencing(table)
    }

    fn type_named(&self, schema: Option<&str>, name: &str) -> Option<DataType> {
        self.user_type_named(schema, name)
    }

    fn user_types(&self) -> Option<Arc<dyn UserTypes>> {
        Some(Arc::new(self.clone()))
    }

    fn routines(&self, schema: Option<&str>, name: &str) -> Vec<Arc<Routine>> {
        let routines = &self.snapshot.routines;
        let built_in = builtin::all()
            .filter(|routine| routine.name == name && schema.unwrap_or(system::PG_CATALOG) == routine.schema);
        match schema {
            _ if routines.is_empty() => built_in.cloned().collect(),
            Some(schema) => built_in.chain(routines.named(self.meant(schema), name)).cloned().collect(),
            None => {
                // A temporary function must be named with its schema, or anybody could hide another one behind it.
                let path = self.path().filter(|schema| !is_temporary(schema));
                let mut found: Vec<_> =
                    built_in.chain(path.flat_map(|schema| routines.named(schema, name))).cloned().collect();
                found.sort_by_key(|routine| !self.precedes_built_ins(&routine.schema));
                found
            }
        }
    }

    fn routine_by_oid(&self, oid: u32) -> Option<Arc<Routine>> {
        self.snapshot.routines.get(oid).cloned()
    }

    fn published(&self, relation: &Relation) -> Actions {
        Actions::published(relation, self.snapshot.publications.iter())
    }

    fn statistics(&self, table: TableId) -> Option<Arc<TableStatistics>> {
        self.snapshot.analyses.get(&table)?.statistics(self.snapshot.get(table)?.table()?)
    }

    fn triggers(&self, table: TableId) -> Vec<Arc<Trigger>> {
        self.snapshot.routines.triggers_of(table).to_vec()
    }
}
