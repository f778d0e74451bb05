//! The catalog: what exists. Descriptors are rows of a system table in the same transactional store; a statement
//! sees them through [`CatalogView`], a consistent snapshot at its transaction's timestamp.
//!
//! Reading order: `descriptor` (what is stored), `records` (under which keys), `store` (where), `snapshot`, `databases`,
//! `footprint`, `types`, `system` (the built-in relations). The catalog is cached by `shared::cache`, changed by `ddl` and shown by
//! `views`.

pub mod builtin;
pub mod comment;
pub mod databases;
pub mod deparse;
pub mod descriptor;
pub mod details;
pub mod extension;
pub mod footprint;
pub mod placement;
pub mod publication;
pub mod records;
pub mod remarks;
pub mod role;
pub mod routine;
pub mod snapshot;
pub mod standard_domains;
pub mod statistics;
pub mod store;
pub mod system;
pub mod types;

use std::sync::Arc;

use base::TableId;

use crate::types::{DataType, UserTypes};

pub use databases::DatabaseInfo;
pub use descriptor::{
    CheckConstraint, Column, ColumnId, ForeignKey, ForeignKeyAction, Identity, Index, IndexColumn, IndexKind, Relation,
    RelationKind, Schema, Sequence, Table, View,
};
pub use details::TableDetails;
pub use role::{DatabaseAccess, DefaultAcl, Role, RoleSet};
pub use routine::{Routine, Trigger};
pub use snapshot::{SessionCatalog, Snapshot};
pub use statistics::TableStatistics;

/// A consistent snapshot of the catalog, loaded before binding (so that binding is synchronous).
pub trait CatalogView: Send + Sync {
    /// Finds a relation by name; without a schema, along the search path (`pg_catalog` first, implicitly).
    fn relation(&self, schema: Option<&str>, name: &str) -> Option<Arc<Relation>>;
    fn relation_by_id(&self, id: TableId) -> Option<Arc<Relation>>;
    fn schemas(&self) -> Vec<Arc<Schema>>;
    /// All relations, system views included, in order of id.
    fn relations(&self) -> Vec<Arc<Relation>>;
    /// Tables with a foreign key to this one.
    fn referencing(&self, table: TableId) -> Vec<Arc<Relation>>;

    /// Finds a type that a user has made, as [`CatalogView::relation`] does relations. [`types::data_type`] finds the others too.
    fn type_named(&self, _schema: Option<&str>, _name: &str) -> Option<DataType> {
        None
    }

    /// What those types are, by OID; `None`: the catalog has none.
    fn user_types(&self) -> Option<Arc<dyn UserTypes>> {
        None
    }
    /// Functions and procedures of users by name; without a schema, those of the search path, in its order.
    fn routines(&self, _schema: Option<&str>, _name: &str) -> Vec<Arc<Routine>> {
        Vec::new()
    }
    fn routine_by_oid(&self, _oid: u32) -> Option<Arc<Routine>> {
        None
    }
    /// Returns true if the search path has this schema before `pg_catalog`.
    fn precedes_built_ins(&self, _schema: &str) -> bool {
        false
    }
    /// Returns true if an extension was created in the schema: what is built in answers to names in it then.
    fn holds_extension(&self, _schema: &str) -> bool {
        false
    }
    /// Returns true if an index has this name; without a schema, along the search path.
    fn has_index(&self, _schema: Option<&str>, _name: &str) -> bool {
        false
    }
    /// Returns the changes of a relation that any publication has.
    fn published(&self, _relation: &Relation) -> publication::Actions {
        publication::Actions::default()
    }
    /// Returns what is known of the rows of a table; `None` if it was never analysed.
    fn statistics(&self, _table: TableId) -> Option<Arc<TableStatistics>> {
        None
    }
    /// The triggers of a table, in the order in which they fire.
    fn triggers(&self, _table: TableId) -> Vec<Arc<Trigger>> {
        Vec::new()
    }
}
