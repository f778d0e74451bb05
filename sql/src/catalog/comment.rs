//! Comments on objects (`COMMENT ON`).

use base::TableId;
use rpds::RedBlackTreeMapSync as SharedMap;
use serde::{Deserialize, Serialize};

use super::{Snapshot, extension};
use crate::types::DataType;

/// What a comment is about, in the terms of `pg_description`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Subject {
    /// OID of the catalog table that the object is listed in.
    pub class: u32,
    pub object: u32,
    /// 0: the whole.
    pub column: u16,
}

impl Subject {
    pub fn whole(class: u32, object: u32) -> Subject {
        Subject { class, object, column: 0 }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comment {
    /// Its own: the number of its descriptor.
    pub oid: u32,
    pub subject: Subject,
    pub text: String,
}

/// OIDs of the tables of `pg_catalog` that list what comments are about.
pub mod class {
    pub const TYPE: u32 = 1247;
    pub const ROUTINE: u32 = 1255;
    pub const RELATION: u32 = 1259;
    pub const ROLE: u32 = 1260;
    pub const DATABASE: u32 = 1262;
    pub const TABLESPACE: u32 = 1213;
    pub const ACCESS_METHOD: u32 = 2601;
    pub const CONSTRAINT: u32 = 2606;
    pub const LANGUAGE: u32 = 2612;
    pub const SCHEMA: u32 = 2615;
    pub const TRIGGER: u32 = 2620;
    pub const COLLATION: u32 = 3456;
    pub const DEFAULT_PRIVILEGES: u32 = 826;
    pub const CAST: u32 = 2605;
    pub const OPERATOR_CLASS: u32 = 2616;
    pub const OPERATOR: u32 = 2617;
    pub const OPERATOR_FAMILY: u32 = 2753;
    pub const SEARCH_DICTIONARY: u32 = 3600;
    pub const SEARCH_PARSER: u32 = 3601;
    pub const SEARCH_CONFIGURATION: u32 = 3602;
    pub const SEARCH_TEMPLATE: u32 = 3764;

    /// Whether its objects belong to no single database: then their comments stand in `pg_shdescription`.
    pub fn is_shared(class: u32) -> bool {
        matches!(class, ROLE | DATABASE | TABLESPACE)
    }
}

/// All comments of a snapshot.
#[derive(Clone, Debug, Default)]
pub struct Comments {
    own: Shelf,
    /// On what belongs to no single database.
    shared: Shelf,
}

#[derive(Clone, Debug, Default)]
struct Shelf {
    by_subject: SharedMap<Subject, Comment>,
    subjects: SharedMap<u32, Subject>,
}

impl Comments {
    pub fn insert(&mut self, comment: Comment) {
        // It may have been about another column.
        self.remove(comment.oid);
        let shelf = if class::is_shared(comment.subject.class) { &mut self.shared } else { &mut self.own };
        shelf.subjects.insert_mut(comment.oid, comment.subject);
        shelf.by_subject.insert_mut(comment.subject, comment);
    }

    /// Removes the comment with this OID of its own.
    pub fn remove(&mut self, oid: u32) {
        for shelf in [&mut self.own, &mut self.shared] {
            if let Some(subject) = shelf.subjects.get(&oid).copied() {
                shelf.subjects.remove_mut(&oid);
                shelf.by_subject.remove_mut(&subject);
            }
        }
    }

    pub fn get(&self, subject: Subject) -> Option<&Comment> {
        let shelf = if class::is_shared(subject.class) { &self.shared } else { &self.own };
        shelf.by_subject.get(&subject)
    }

    pub fn by_oid(&self, oid: u32) -> Option<&Comment> {
        let subject = self.own.subjects.get(&oid).or_else(|| self.shared.subjects.get(&oid));
        self.get(*subject?)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Comment> {
        self.of_database().chain(self.shared.by_subject.values())
    }

    /// Those on objects of the database itself.
    pub fn of_database(&self) -> impl Iterator<Item = &Comment> {
        self.own.by_subject.values()
    }

    /// Whether one of these has this OID of its own.
    pub fn is_of_database(&self, oid: u32) -> bool {
        self.own.subjects.contains_key(&oid)
    }

    /// The comment on an object of any kind.
    pub fn on_object(&self, oid: u32) -> Option<&Comment> {
        self.of_database().find(|comment| comment.subject.object == oid && comment.subject.column == 0)
    }

    /// Moves the comments on what belongs to no single database over from another one.
    pub(super) fn take_shared(&mut self, other: &mut Comments) {
        self.shared = std::mem::take(&mut other.shared);
    }
}

impl Snapshot {
    /// What comments can be about in the object with this OID: itself, its columns, indexes and constraints.
    pub fn subjects_in(&self, oid: u32) -> Vec<Subject> {
        let whole = |class| vec![Subject::whole(class, oid)];
        if let Some(relation) = self.get(TableId(oid)) {
            let mut subjects = whole(class::RELATION);
            let columns = relation.columns().iter().map(|column| column.id.0);
            subjects.extend(columns.map(|column| Subject { class: class::RELATION, object: oid, column }));
            let Some(table) = relation.table() else { return subjects };
            subjects.extend(table.indexes.iter().map(|index| Subject::whole(class::RELATION, index.oid)));
            let keys = table.indexes.iter().filter(|index| index.constraint).map(|index| index.oid);
            let others = table.checks.iter().map(|check| check.oid).chain(table.foreign_keys.iter().map(|key| key.oid));
            subjects.extend(keys.chain(others).map(|oid| Subject::whole(class::CONSTRAINT, oid)));
            subjects
        } else if self.schema_by_oid(oid).is_some() {
            whole(class::SCHEMA)
        } else if self.roles.get(oid).is_some() {
            whole(class::ROLE)
        } else if self.databases.get(oid).is_some() {
            whole(class::DATABASE)
        } else if let Some(ty) = self.user_type(DataType(oid)) {
            let fields = (1..).zip(ty.attributes().unwrap_or_default());
            let fields = fields.map(|(column, _)| Subject { class: class::RELATION, object: oid, column });
            let checks = ty.domain().into_iter().flat_map(|domain| &domain.checks);
            let checks = checks.map(|check| Subject::whole(class::CONSTRAINT, check.oid));
            whole(class::TYPE).into_iter().chain(fields).chain(checks).collect()
        } else if self.routines.get(oid).is_some() {
            whole(class::ROUTINE)
        } else if self.routines.trigger(oid).is_some() {
            whole(class::TRIGGER)
        } else if self.extension(oid).is_some() {
            whole(extension::CLASS)
        } else if self.publications.get(oid).is_some() {
            whole(super::publication::CLASS)
        } else {
            Vec::new()
        }
    }
}
