//! Who reads a system view, and what it may learn there.
//!
//! Names and definitions are open to everybody, as in PostgreSQL. Whatever else may come out of somebody's tables, statements or
//! sessions goes into a row through a [`Reader`] and in no other way: values in keys, texts and plans of statements, addresses.

use std::sync::Arc;

use auth::privilege::{self, Privileges, RoleId};

use super::{SystemViews, text};
use crate::{
    access,
    catalog::{Relation, Snapshot},
    encode,
    shared::{activity::Activity, statistics::without_secrets},
    types::Value,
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

    /// A value of a session that is nobody else's business.
    pub fn of_session(&self, session: &Activity, value: Value) -> Value {
        if self.knows(session.role) { value } else { Value::Null }
    }

    /// The text of a statement of this role; secrets in it are for nobody.
    pub fn statement(&self, role: RoleId, statement: &Arc<str>) -> Value {
        if self.knows(role) { Value::Text(without_secrets(statement)) } else { text(HIDDEN) }
    }

    /// A key, or a bound between keys. It holds values of a row: whoever may not read them sees of which index it is.
    pub fn key(&self, key: &[u8]) -> Value {
        let prefix = &key[..encode::PREFIX_BYTES.min(key.len())];
        if prefix == key || self.may_read_key(key) {
            return text(key.escape_ascii().to_string());
        }
        text(format!("{}…", prefix.escape_ascii()))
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
