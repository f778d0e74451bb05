//! Who reads a system view, and what it may learn there.
//!
//! Names and definitions are open to everybody, as in PostgreSQL. Whatever else may come out of somebody's tables, statements or
//! sessions goes into a row through a [`Reader`] and in no other way: values in keys, texts and plans of statements, addresses.

use std::sync::Arc;

use auth::privilege::{self, Object, Privileges, RoleId};

use super::{SystemViews, keys, text};
use crate::{
    access,
    catalog::{ColumnId, Relation, RelationKind, Routine, Schema, Snapshot, role::predefined, system},
    encode,
    shared::{activity::Activity, statistics::without_secrets},
    types::{FormatOptions, Value},
};

const HIDDEN: &str = "<insufficient privilege>";

pub(super) struct Reader<'a> {
    snapshot: &'a Snapshot,
    role: RoleId,
}

impl SystemViews {
    pub(super) fn reader(&self) -> Reader<'_> {
        Reader { snapshot: &self.catalog.snapshot, role: self.settings.identity().acting() }
    }
}

impl Reader<'_> {
    /// Whether what concerns this role is for the reader: its own, that of roles it belongs to, and everything for superusers.
    pub fn knows(&self, role: RoleId) -> bool {
        privilege::acts_as(self.snapshot.roles.facts(), self.role, role)
    }

    /// How a role signs in: for itself alone, and for superusers.
    pub fn is(&self, role: RoleId) -> bool {
        role == self.role || privilege::is_superuser(self.snapshot.roles.facts(), self.role)
    }

    pub fn knows_owner(&self, owner: &str) -> bool {
        self.knows(self.snapshot.roles.oid(owner))
    }

    /// Whether what the sessions of this role do is for the reader.
    pub fn watches(&self, role: RoleId) -> bool {
        self.knows(role) || self.knows(predefined::READ_ALL_STATS)
    }

    /// Whether the reader owns a relation, or may do anything with it or with one of its columns.
    pub fn may_use(&self, relation: &Relation) -> bool {
        let of_column =
            |column: &ColumnId| !access::column_held(self.snapshot, relation, *column, self.role).is_empty();
        match relation.kind {
            RelationKind::System { .. } if !system::is_restricted(relation) => true,
            _ => {
                self.knows_owner(&relation.owner)
                    || !access::held(self.snapshot, relation, self.role).is_empty()
                    || relation.column_acls.keys().any(of_column)
            }
        }
    }

    /// Whether the reader may see the values of a column.
    pub fn may_select(&self, relation: &Relation, column: ColumnId) -> bool {
        let of_column = access::column_held(self.snapshot, relation, column, self.role);
        (access::held(self.snapshot, relation, self.role) | of_column).contains(Privileges::SELECT)
    }

    /// As [`Reader::may_use`], for one column.
    pub fn may_use_column(&self, relation: &Relation, column: ColumnId) -> bool {
        let of_column = access::column_held(self.snapshot, relation, column, self.role);
        let held = access::held(self.snapshot, relation, self.role) | of_column;
        held.intersects(Object::Column.all())
            || self.knows_owner(&relation.owner)
            || matches!(relation.kind, RelationKind::System { .. }) && self.may_use(relation)
    }

    pub fn may_use_schema(&self, schema: &Schema) -> bool {
        self.knows_owner(&schema.owner) || !access::schema_held(self.snapshot, self.role, schema.oid).is_empty()
    }

    pub fn may_use_routine(&self, routine: &Routine) -> bool {
        self.knows_owner(&routine.owner) || access::check_routine(self.snapshot, self.role, routine.oid).is_ok()
    }

    /// A value of a session that is nobody else's business.
    pub fn of_session(&self, session: &Activity, value: Value) -> Value {
        if self.watches(session.role) { value } else { Value::Null }
    }

    /// The text of a statement of this role; secrets in it are for nobody.
    pub fn statement(&self, role: RoleId, statement: &Arc<str>) -> Value {
        if self.watches(role) { Value::Text(without_secrets(statement)) } else { text(HIDDEN) }
    }

    /// A key, or a bound between keys. It holds values of a row: whoever may not read them sees of which index it is.
    pub fn key(&self, key: &[u8]) -> Value {
        let prefix = &key[..encode::PREFIX_BYTES.min(key.len())];
        if prefix == key || self.may_read_key(key) {
            return text(key.escape_ascii().to_string());
        }
        text(format!("{}…", prefix.escape_ascii()))
    }

    /// The key of a row as `(a, b)=(1, x)`; NULL where it has no such values, or they are not for the reader.
    pub fn row_key(&self, key: &[u8], format: &FormatOptions) -> Value {
        keys::key_text(self.snapshot, key, self.role, format).ok().flatten().map_or(Value::Null, text)
    }

    fn may_read_key(&self, key: &[u8]) -> bool {
        let readable = || {
            let (table, space) = encode::locate(key)?;
            let relation = self.snapshot.get(table)?;
            let index = relation.table()?.indexes.iter().find(|index| index.id == space)?;
            Some(access::may_read_keys(self.snapshot, relation, index, self.role))
        };
        // What belongs to no table any more, or to the system's own.
        readable().unwrap_or_else(|| privilege::is_superuser(self.snapshot.roles.facts(), self.role))
    }

    /// Where a sequence stands.
    pub fn sequence(&self, sequence: &Relation, last: Value) -> Value {
        let held = access::held(self.snapshot, sequence, self.role);
        if held.intersects(Privileges::SELECT | Privileges::USAGE) { last } else { Value::Null }
    }
}
