//! Extensions. What they bring is built in; CREATE EXTENSION notes that somebody relies on one, so that it is listed and dumped.

use serde::{Deserialize, Serialize};

use super::{SessionCatalog, Snapshot, role::BOOTSTRAP_OID, system::PG_CATALOG_OID};
use crate::names::quote_identifier;

/// OID of `pg_extension`, which lists them.
pub const CLASS: u32 = 3079;
pub const LANGUAGE_OID: u32 = 13559;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extension {
    pub oid: u32,
    pub name: String,
    pub schema_oid: u32,
    pub owner: u32,
}

/// An extension that can be created.
pub struct Available {
    pub name: &'static str,
    pub version: &'static str,
    pub comment: &'static str,
}

pub const AVAILABLE: [Available; 10] = [
    Available { name: "plpgsql", version: "1.0", comment: "PL/pgSQL procedural language" },
    Available { name: "pgcrypto", version: "1.3", comment: "cryptographic functions" },
    Available { name: "uuid-ossp", version: "1.1", comment: "generate universally unique identifiers (UUIDs)" },
    Available { name: "citext", version: "1.6", comment: "data type for case-insensitive character strings" },
    Available { name: "hstore", version: "1.8", comment: "data type for storing sets of (key, value) pairs" },
    Available {
        name: "pg_trgm",
        version: "1.6",
        comment: "text similarity measurement and index searching based on trigrams",
    },
    Available { name: "btree_gin", version: "1.3", comment: "support for indexing common datatypes in GIN" },
    Available { name: "btree_gist", version: "1.7", comment: "support for indexing common datatypes in GiST" },
    Available { name: "unaccent", version: "1.1", comment: "text search dictionary that removes accents" },
    Available {
        name: "pg_stat_statements",
        version: "1.10",
        comment: "track planning and execution statistics of all SQL statements executed",
    },
];

impl Available {
    pub fn named(name: &str) -> Option<&'static Available> {
        AVAILABLE.iter().find(|available| available.name == name)
    }
}

impl Snapshot {
    /// One that was created, by its OID.
    pub fn extension(&self, oid: u32) -> Option<&Extension> {
        self.created_extensions.values().find(|extension| extension.oid == oid)
    }

    /// The one that is always there, and those that were created.
    pub fn extensions(&self) -> Vec<Extension> {
        let language = Extension {
            oid: LANGUAGE_OID,
            name: "plpgsql".to_owned(),
            schema_oid: PG_CATALOG_OID,
            owner: BOOTSTRAP_OID,
        };
        std::iter::once(language).chain(self.created_extensions.values().cloned()).collect()
    }
}

impl SessionCatalog {
    /// The name of something that an extension brings, with the extension's schema unless that is in the search path.
    pub fn extension_member(&self, extension: &str, name: &str) -> String {
        let created = self.snapshot.created_extensions.get(extension);
        let schema =
            created.and_then(|created| self.snapshot.schemas().find(|schema| schema.oid == created.schema_oid));
        match schema.filter(|schema| !self.search_path.contains(&schema.name)) {
            Some(schema) => format!("{}.{name}", quote_identifier(&schema.name)),
            None => name.to_owned(),
        }
    }
}
