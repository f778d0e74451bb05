//! Databases. Each has schemas and all that is in them, comments, default privileges and advisory locks of its own, and knows nothing
//! of the others; roles belong to all of them.
//!
//! What belongs to another database than the first says so where it is stored ([`Stored::Within`]). A [`Snapshot`] is the catalog as one
//! database sees it, and carries along what the others have ([`Snapshot::seen_from`]).

use std::{collections::BTreeMap, sync::Arc};

use auth::privilege::{Acl, Object, PUBLIC, Privileges};
use rpds::RedBlackTreeMapSync as SharedMap;
use serde::{Deserialize, Serialize};

use super::{
    Schema, Snapshot,
    comment::{Comment, Subject, class},
    role::{BOOTSTRAP_OID, BOOTSTRAP_ROLE, predefined},
    store::Stored,
};
use crate::error::{SqlError, SqlState};

/// The one that a cluster begins with. Earlier versions had no other.
pub const FIRST: u32 = 16000;
const POSTGRES: u32 = 15999;
const TEMPLATE1: u32 = 15998;
/// Stays as it is: nobody enters it.
pub const TEMPLATE0: u32 = 15997;

/// What order and letters are like everywhere.
pub const LOCALE: &str = "C.UTF-8";

/// One database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DatabaseInfo {
    pub oid: u32,
    pub name: String,
    pub owner: String,
    /// Who may do what; `None`: what holds by itself.
    pub acl: Option<Acl>,
    /// Whoever may make databases may copy it.
    pub is_template: bool,
    pub allows_connections: bool,
    /// -1: none.
    pub connection_limit: i32,
    /// What its sessions begin with (`ALTER DATABASE … SET`).
    pub settings: Vec<(String, String)>,
    /// As they were asked for: [`LOCALE`], or `C`, whose order is the same.
    pub collate: String,
    pub ctype: String,
    /// The settings of `ALTER ROLE … IN DATABASE … SET`, by the OID of the role.
    #[serde(deserialize_with = "super::details::or_default")]
    pub role_settings: BTreeMap<u32, Vec<(String, String)>>,
    /// Hidden row ids below this may be those of rows that came from another cluster, whatever gateways have reserved here.
    #[serde(deserialize_with = "super::details::or_default")]
    pub first_row_id: u64,
}

impl DatabaseInfo {
    pub fn new(oid: u32, name: &str) -> DatabaseInfo {
        DatabaseInfo {
            oid,
            name: name.to_owned(),
            owner: BOOTSTRAP_ROLE.to_owned(),
            acl: None,
            is_template: false,
            allows_connections: true,
            connection_limit: -1,
            settings: Vec::new(),
            role_settings: BTreeMap::new(),
            first_row_id: 0,
            collate: LOCALE.to_owned(),
            ctype: LOCALE.to_owned(),
        }
    }

    /// Whether the system needs it.
    pub fn is_required(&self) -> bool {
        matches!(self.oid, FIRST | TEMPLATE0)
    }
}

impl Default for DatabaseInfo {
    fn default() -> DatabaseInfo {
        DatabaseInfo::new(FIRST, "locus")
    }
}

/// All databases of a snapshot. The first is always there, stored or not.
#[derive(Clone, Debug)]
pub struct Databases(SharedMap<u32, Arc<DatabaseInfo>>);

impl Default for Databases {
    fn default() -> Databases {
        Databases(SharedMap::default().insert(FIRST, Arc::default()))
    }
}

impl Databases {
    pub fn get(&self, oid: u32) -> Option<&Arc<DatabaseInfo>> {
        self.0.get(&oid)
    }

    pub fn named(&self, name: &str) -> Option<&Arc<DatabaseInfo>> {
        self.iter().find(|database| database.name == name)
    }

    /// In order of OID.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<DatabaseInfo>> {
        self.0.values()
    }

    pub(super) fn insert(&mut self, database: Arc<DatabaseInfo>) {
        self.0.insert_mut(database.oid, database);
    }

    pub(super) fn remove(&mut self, oid: u32) {
        self.0.remove_mut(&oid);
    }
}

impl Snapshot {
    /// The database whose objects these are; `None`: it is the first, which nobody drops.
    pub(super) fn droppable_home(&self) -> Option<u32> {
        Some(self.database().oid).filter(|oid| *oid != FIRST)
    }
}

/// The error for a database that does not exist.
pub fn no_database(name: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist"))
}

/// What a cluster begins with besides its first database.
pub fn founded() -> Vec<Stored> {
    let mut of_templates = Acl::default();
    of_templates.grant(BOOTSTRAP_OID, PUBLIC, Privileges::CONNECT, false);
    of_templates.grant(BOOTSTRAP_OID, BOOTSTRAP_OID, Object::Database.all(), false);
    let mut made = Vec::new();
    for (oid, name) in [(POSTGRES, "postgres"), (TEMPLATE1, "template1"), (TEMPLATE0, "template0")] {
        let is_template = oid != POSTGRES;
        made.push(Stored::Database(DatabaseInfo {
            is_template,
            allows_connections: oid != TEMPLATE0,
            acl: is_template.then(|| of_templates.clone()),
            ..DatabaseInfo::new(oid, name)
        }));
        // Nothing else has these numbers.
        made.extend(public_schema(oid - 100, oid - 200).map(|object| object.within(oid)));
    }
    made
}

/// The schema that a database begins with, and what is said of it.
pub fn public_schema(oid: u32, comment: u32) -> [Stored; 2] {
    // Everybody may look into it, its owner alone may create in it (PostgreSQL 15).
    let mut acl = Acl::standard(Object::Schema, predefined::DATABASE_OWNER);
    acl.grant(predefined::DATABASE_OWNER, PUBLIC, Privileges::USAGE, false);
    let owner = predefined::DATABASE_OWNER_NAME.to_owned();
    let subject = Subject::whole(class::SCHEMA, oid);
    [
        Stored::Schema(Schema { oid, name: "public".to_owned(), owner, acl: Some(acl) }),
        Stored::Comment(Comment { oid: comment, subject, text: "standard public schema".to_owned() }),
    ]
}
