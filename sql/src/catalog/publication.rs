//! Publications: which changes of which tables go out by logical replication.

use std::{collections::BTreeMap, sync::Arc};

use base::TableId;
use serde::{Deserialize, Serialize};

use super::{Index, Relation, Table};
use crate::{
    error::{SqlError, SqlState},
    names::is_temporary,
};

/// OID of `pg_publication`.
pub const CLASS: u32 = 6104;
/// OID of `pg_publication_rel`.
pub const MEMBER_CLASS: u32 = 6106;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Publication {
    pub oid: u32,
    pub name: String,
    pub owner: u32,
    pub actions: Actions,
    pub has_all_tables: bool,
    /// The tables that were named, each with its OID in `pg_publication_rel`.
    pub tables: BTreeMap<TableId, u32>,
}

/// Kinds of changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Actions {
    pub insert: bool,
    pub update: bool,
    pub delete: bool,
    pub truncate: bool,
}

impl Actions {
    pub const ALL: Actions = Actions { insert: true, update: true, delete: true, truncate: true };

    pub fn is_empty(self) -> bool {
        self == Actions::default()
    }

    /// Returns what any of these publications publishes of a relation.
    pub fn published<'p>(relation: &Relation, publications: impl Iterator<Item = &'p Publication>) -> Actions {
        let own = publications.filter(|publication| publication.has(relation)).map(|publication| publication.actions);
        own.fold(Actions::default(), |all, one| Actions {
            insert: all.insert || one.insert,
            update: all.update || one.update,
            delete: all.delete || one.delete,
            truncate: all.truncate || one.truncate,
        })
    }
}

impl Publication {
    pub fn has(&self, relation: &Relation) -> bool {
        (self.has_all_tables || self.tables.contains_key(&relation.id)) && is_publishable(relation)
    }
}

/// The publications of a database.
#[derive(Clone, Debug, Default)]
pub struct Publications(Arc<BTreeMap<u32, Publication>>);

impl Publications {
    pub fn insert(&mut self, publication: Publication) {
        Arc::make_mut(&mut self.0).insert(publication.oid, publication);
    }

    pub fn remove(&mut self, oid: u32) {
        if self.0.contains_key(&oid) {
            Arc::make_mut(&mut self.0).remove(&oid);
        }
    }

    pub fn get(&self, oid: u32) -> Option<&Publication> {
        self.0.get(&oid)
    }

    pub fn named(&self, name: &str) -> Option<&Publication> {
        self.iter().find(|publication| publication.name == name)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Publication> {
        self.0.values()
    }

    /// Returns true if both are the same, as far as that can be told at once.
    pub fn is_same(&self, other: &Publications) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.0.is_empty() && other.0.is_empty()
    }
}

/// Returns true for a table that is neither temporary nor `UNLOGGED`.
pub fn is_publishable(relation: &Relation) -> bool {
    let is_plain = |table: &Table| table.details.materialized.is_none() && !table.details.is_unlogged;
    relation.table().is_some_and(is_plain) && !is_temporary(&relation.schema)
}

/// What tells a reader of changes which row was updated or deleted: `REPLICA IDENTITY`.
#[derive(Clone, Copy, Debug)]
pub enum ReplicaIdentity<'t> {
    Key(&'t Index),
    Full,
    Nothing,
}

impl<'t> ReplicaIdentity<'t> {
    pub fn of(table: &'t Table) -> ReplicaIdentity<'t> {
        let index = match table.details.replica_identity {
            None => table.primary_key(),
            Some(('f', _)) => return ReplicaIdentity::Full,
            Some((_, oid)) => table.indexes.iter().find(|index| Some(index.oid) == oid),
        };
        index.filter(|index| index.unique && index.is_whole()).map_or(ReplicaIdentity::Nothing, ReplicaIdentity::Key)
    }
}

pub fn no_publication(name: &str) -> SqlError {
    SqlError::new(SqlState::UNDEFINED_OBJECT, format!("publication \"{name}\" does not exist"))
}
