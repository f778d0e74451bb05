//! What a statement needs to be allowed, noted while it is bound and decided before it runs.
//!
//! Each table in FROM needs SELECT: on the table, or on every column that is used. Targets of changes need the privilege of
//! the change, by table or by column. What a view reads is read with the rights of the view's owner.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use auth::privilege::{self, Object, PUBLIC, Privileges, RoleId};
use base::TableId;

use crate::{
    catalog::{
        ColumnId, DatabaseInfo, Index, Relation, RelationKind, Snapshot, View,
        role::predefined,
        system::{self, kind_word},
    },
    error::{Result, SqlError, SqlState},
};

pub(crate) const DENIED: SqlState = SqlState("42501");

/// Everything that one statement needs.
#[derive(Clone, Debug, Default)]
pub struct Needs {
    by_key: BTreeMap<(OnBehalf, TableId, &'static str), Need>,
    /// OIDs of schemas that were named.
    schemas: BTreeSet<u32>,
    /// OIDs of functions that are called. Those of a view, too, are called by whoever reads it.
    routines: BTreeSet<u32>,
    /// OIDs of the primary keys without which its GROUP BY would not suffice.
    pub keys: Vec<u32>,
}

/// In whose name a relation is used: of whoever runs the statement, or of the owner of this view.
pub type OnBehalf = Option<TableId>;

#[derive(Clone, Debug)]
struct Need {
    relation: Arc<Relation>,
    privilege: Privileges,
    /// Those columns; none: any, or the whole.
    columns: BTreeSet<ColumnId>,
}

impl Needs {
    /// Notes that the relation is used with this privilege.
    pub fn relation(&mut self, of: OnBehalf, relation: &Arc<Relation>, privilege: Privileges) {
        self.need(of, relation, privilege);
    }

    pub fn column(&mut self, of: OnBehalf, relation: &Arc<Relation>, privilege: Privileges, column: ColumnId) {
        self.need(of, relation, privilege).columns.insert(column);
    }

    pub fn schema(&mut self, oid: u32) {
        self.schemas.insert(oid);
    }

    /// Returns only the needs for functions.
    pub(crate) fn of_routines(self) -> Needs {
        Needs { routines: self.routines, ..Needs::default() }
    }

    pub fn routine(&mut self, oid: u32) {
        self.routines.insert(oid);
    }

    /// Takes over what something else needs.
    pub fn all_of(&mut self, other: Needs) {
        self.by_key.extend(other.by_key);
        self.schemas.extend(other.schemas);
        self.routines.extend(other.routines);
    }

    /// The columns that the text of this view itself reads.
    pub fn read_by(&self, view: TableId) -> impl Iterator<Item = (TableId, ColumnId)> {
        let needs = self.by_key.iter().filter(move |((of, ..), _)| *of == Some(view));
        needs.flat_map(|((_, relation, _), need)| need.columns.iter().map(|column| (*relation, *column)))
    }

    fn need(&mut self, of: OnBehalf, relation: &Arc<Relation>, privilege: Privileges) -> &mut Need {
        let name = privilege.names().next().map_or("", |(_, name)| name);
        self.by_key.entry((of, relation.id, name)).or_insert_with(|| Need {
            relation: Arc::clone(relation),
            privilege,
            columns: BTreeSet::new(),
        })
    }

    /// Decides for a role. What it reads of the past it must be allowed to read now, and must have been allowed then: what was
    /// hidden before it was let in stays hidden.
    pub fn check(&self, snapshot: &Snapshot, role: RoleId) -> Result<()> {
        self.check_by(snapshot, role)?;
        match snapshot.then() {
            Some(then) if !privilege::is_superuser(snapshot.roles.facts(), role) => self.check_by(then, role),
            _ => Ok(()),
        }
    }

    fn check_by(&self, snapshot: &Snapshot, role: RoleId) -> Result<()> {
        let roles = &snapshot.roles;
        // Most sessions of most tests and tools; nothing else needs to be looked at.
        let superuser = privilege::is_superuser(roles.facts(), role);
        for oid in self.schemas.iter().filter(|_| !superuser) {
            check_schema(snapshot, role, *oid)?;
        }
        for oid in self.routines.iter().filter(|_| !superuser) {
            check_routine(snapshot, role, *oid)?;
        }
        for ((of, ..), need) in &self.by_key {
            must_be_populated(&need.relation)?;
            let acting = match of {
                None if superuser => continue,
                None => role,
                Some(view) => match snapshot.get(*view) {
                    Some(view) if view.view().is_some_and(|view| view.is_on(View::SECURITY_INVOKER)) => role,
                    Some(view) => roles.oid(&view.owner),
                    None => PUBLIC,
                },
            };
            need.check(snapshot, acting)?;
        }
        Ok(())
    }
}

impl Need {
    fn check(&self, snapshot: &Snapshot, acting: RoleId) -> Result<()> {
        let relation = &**snapshot.get(self.relation.id).unwrap_or(&self.relation);
        if let RelationKind::System { .. } = relation.kind {
            let open = self.privilege == Privileges::SELECT && !system::is_restricted(relation);
            let superuser = privilege::is_superuser(snapshot.roles.facts(), acting);
            return if open || superuser { Ok(()) } else { Err(denied_relation(relation)) };
        }
        if held(snapshot, relation, acting).contains(self.privilege) {
            return Ok(());
        }
        let by_column = |column: &ColumnId| column_held(snapshot, relation, *column, acting).contains(self.privilege);
        let allowed = Object::Column.all().contains(self.privilege)
            && if self.columns.is_empty() {
                relation.columns().iter().any(|column| by_column(&column.id))
            } else {
                self.columns.iter().all(by_column)
            };
        if allowed { Ok(()) } else { Err(denied_relation(relation)) }
    }
}

/// What a role may do with a relation as a whole.
pub(crate) fn held(snapshot: &Snapshot, relation: &Relation, role: RoleId) -> Privileges {
    let roles = &snapshot.roles;
    let object = relation.privilege_object();
    let granted = privilege::held(roles.facts(), role, object, roles.oid(&relation.owner), relation.acl.as_ref());
    match relation.kind {
        RelationKind::System { .. } if snapshot.get(relation.id).is_none() => granted,
        _ => with_all_data(snapshot, role, object, granted),
    }
}

/// Adds what `pg_read_all_data` and `pg_write_all_data` give their members on every relation and schema.
fn with_all_data(snapshot: &Snapshot, role: RoleId, object: Object, granted: Privileges) -> Privileges {
    if granted == object.all() {
        return granted;
    }
    let groups = privilege::membership(snapshot.roles.facts(), role, true);
    let (reading, writing) = match object {
        Object::Schema => (Privileges::USAGE, Privileges::USAGE),
        _ => (Privileges::SELECT, (Privileges::INSERT | Privileges::UPDATE | Privileges::DELETE) & object.all()),
    };
    let of = |group, given| if groups.contains(&group) { given } else { Privileges::NONE };
    granted | of(predefined::READ_ALL_DATA, reading) | of(predefined::WRITE_ALL_DATA, writing)
}

/// What a role may do with one column besides.
pub(crate) fn column_held(snapshot: &Snapshot, relation: &Relation, column: ColumnId, role: RoleId) -> Privileges {
    let roles = &snapshot.roles;
    let acl = relation.column_acls.get(&column);
    privilege::held(roles.facts(), role, Object::Column, roles.oid(&relation.owner), acl)
}

/// Whether a role may see what is in the keys of an index.
pub(crate) fn may_read_keys(snapshot: &Snapshot, relation: &Relation, index: &Index, role: RoleId) -> bool {
    let Some(table) = relation.table() else { return false };
    let mut columns = index.columns.iter().chain(&table.primary().columns).map(|key| key.column);
    held(snapshot, relation, role).contains(Privileges::SELECT)
        || columns.all(|column| column_held(snapshot, relation, column, role).contains(Privileges::SELECT))
}

/// What a role may do with a schema.
pub(crate) fn schema_held(snapshot: &Snapshot, role: RoleId, oid: u32) -> Privileges {
    let Some(schema) = snapshot.schema_by_oid(oid) else { return Privileges::USAGE };
    let roles = &snapshot.roles;
    let granted = privilege::held(roles.facts(), role, Object::Schema, roles.oid(&schema.owner), schema.acl.as_ref());
    with_all_data(snapshot, role, Object::Schema, granted)
}

pub(crate) fn database_held(snapshot: &Snapshot, role: RoleId, database: &DatabaseInfo) -> Privileges {
    let roles = &snapshot.roles;
    privilege::held(roles.facts(), role, Object::Database, roles.oid(&database.owner), database.acl.as_ref())
}

pub(crate) fn check_routine(snapshot: &Snapshot, acting: RoleId, oid: u32) -> Result<()> {
    let Some(routine) = snapshot.routines.get(oid) else { return Ok(()) };
    let roles = &snapshot.roles;
    let owner = roles.oid(&routine.owner);
    let held = privilege::held(roles.facts(), acting, Object::Routine, owner, routine.acl.as_ref());
    if held.contains(Privileges::EXECUTE) {
        return Ok(());
    }
    Err(SqlError::new(DENIED, format!("permission denied for {} {}", routine.kind(), routine.name)))
}

pub(crate) fn check_schema(snapshot: &Snapshot, acting: RoleId, oid: u32) -> Result<()> {
    if schema_held(snapshot, acting, oid).contains(Privileges::USAGE) {
        return Ok(());
    }
    let name = snapshot.schema_by_oid(oid).map_or("?", |schema| &schema.name);
    Err(SqlError::new(DENIED, format!("permission denied for schema {name}")))
}

pub(crate) fn denied_relation(relation: &Relation) -> SqlError {
    SqlError::new(DENIED, format!("permission denied for {} {}", kind_word(relation), relation.name))
}

/// A materialized view without rows of its own may be named, as in the query of a view, but nobody may read it.
fn must_be_populated(relation: &Relation) -> Result<()> {
    if relation.materialized().is_none_or(|view| view.is_populated) {
        return Ok(());
    }
    let message = format!("materialized view \"{}\" has not been populated", relation.name);
    Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .hint("Use the REFRESH MATERIALIZED VIEW command."))
}
