//! What an object of the catalog takes up besides its own descriptor: names that nobody else may have, and other objects that it
//! rests on. Schema changes that have nothing of that in common have nothing to do with each other.

use std::collections::BTreeSet;

use auth::privilege::{Acl, PUBLIC};
use base::TableId;

use super::{
    Relation, RelationKind, Snapshot,
    comment::{Subject, class},
    databases,
    role::predefined,
};
use crate::types::DataType;

/// Where a name must be the only one of its kind: a schema, by its OID, or one of these. All but the last two are there for each database
/// ([`Snapshot::scope`]).
pub type Scope = u32;
const SCHEMAS: Scope = 0;
const DEFAULT_PRIVILEGES: Scope = 2;
const EXTENSIONS: Scope = 3;
const COMMENTS: Scope = 4;
const PUBLICATIONS: Scope = 6;
const ROLES: Scope = 1;
const DATABASES: Scope = 5;
/// With the OID of a schema: its types.
const TYPES: Scope = 1 << 31;
/// With the OID of a schema: its functions.
const ROUTINES: Scope = 1 << 30;
/// With the OID of a table: its triggers.
const TRIGGERS: Scope = 1 << 29;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Footprint {
    pub names: BTreeSet<(Scope, String)>,
    /// They must be there as long as it is.
    pub rests_on: BTreeSet<u32>,
}

impl Snapshot {
    /// `None`: there is no such object among those of users.
    pub fn footprint(&self, oid: u32) -> Option<Footprint> {
        let mut found = Footprint::default();
        let owner_of = |name: &str| self.roles.named(name).map(|role| role.oid);
        if let Some(relation) = self.get(TableId(oid)) {
            found.names.insert((relation.schema_oid, relation.name.clone()));
            found.rests_on.insert(relation.schema_oid);
            found.rests_on.extend(owner_of(&relation.owner));
            found.acls(relation.acl.iter().chain(relation.column_acls.values()));
            found.definition(relation);
            found.rests_on.extend(self.routines_named_in(relation));
        } else if let Some(schema) = self.schema_by_oid(oid) {
            found.names.insert((self.scope(SCHEMAS), schema.name.clone()));
            found.rests_on.extend(self.droppable_home());
            found.rests_on.extend(owner_of(&schema.owner));
            found.acls(&schema.acl);
        } else if let Some(role) = self.roles.get(oid).filter(|_| !predefined::contains(oid)) {
            found.names.insert((ROLES, role.name.clone()));
            found.rests_on.extend(role.memberships.iter().flat_map(|member| [member.role, member.grantor]));
        } else if let Some(default) = self.default_acls().find(|default| default.oid == oid) {
            let subject = format!("{} {} {}", default.role, default.schema, default.object.name());
            found.names.insert((self.scope(DEFAULT_PRIVILEGES), subject));
            found.rests_on.extend(self.droppable_home());
            found.rests_on.extend([default.role, default.schema].into_iter().filter(|oid| *oid != 0));
            found.acls([&default.acl]);
        } else if let Some(ty) = self.user_type(DataType(oid)) {
            found.names.insert((ty.schema_oid ^ TYPES, ty.name.clone()));
            found.rests_on.insert(ty.schema_oid);
            found.rests_on.extend(owner_of(&ty.owner));
            found.acls(&ty.acl);
            let parts = ty.attributes().into_iter().flatten().map(|attribute| attribute.ty);
            let over = ty.domain().into_iter().flat_map(|domain| domain.over.into_iter().chain([domain.base]));
            found.rests_on.extend(parts.chain(over).filter_map(user_object));
            found.rests_on.extend(ty.difference_routine().into_iter().chain(ty.oid.range().map(|range| range.0)));
            let default = ty.domain().and_then(|domain| domain.default.as_deref());
            found.rests_on.extend(default.into_iter().flat_map(named_relations));
        } else if let Some(routine) = self.routines.get(oid) {
            let types = routine.input_types();
            let numbers: Vec<String> = types.iter().map(|ty| ty.0.to_string()).collect();
            found.names.insert((routine.schema_oid ^ ROUTINES, format!("{}({})", routine.name, numbers.join(","))));
            found.rests_on.insert(routine.schema_oid);
            found.rests_on.extend(owner_of(&routine.owner));
            found.acls(&routine.acl);
            found.rests_on.extend(&routine.rests_on);
            found.rests_on.extend(routine.defaults().flat_map(named_relations));
            let parameters = routine.parameters.iter().map(|parameter| parameter.ty);
            found.rests_on.extend(parameters.chain([routine.returns]).filter_map(user_object));
        } else if let Some(trigger) = self.routines.trigger(oid) {
            found.names.insert((trigger.table.0 ^ TRIGGERS, trigger.name.clone()));
            found.rests_on.extend([trigger.table.0, trigger.function]);
        } else if let Some(comment) = self.comments.by_oid(oid) {
            let Subject { class, object, column } = comment.subject;
            let is_shared = class::is_shared(class);
            let scope = if is_shared { COMMENTS } else { self.scope(COMMENTS) };
            found.names.insert((scope, format!("{class} {object} {column}")));
            found.rests_on.insert(object);
            found.rests_on.extend(self.droppable_home().filter(|_| !is_shared));
        } else if let Some(extension) = self.extension(oid) {
            found.names.insert((self.scope(EXTENSIONS), extension.name.clone()));
            found.rests_on.extend(self.droppable_home());
            found.rests_on.extend([extension.schema_oid, extension.owner]);
        } else if let Some(publication) = self.publications.get(oid) {
            found.names.insert((self.scope(PUBLICATIONS), publication.name.clone()));
            found.rests_on.extend(self.droppable_home().into_iter().chain([publication.owner]));
            found.rests_on.extend(publication.tables.keys().map(|table| table.0));
        } else if let Some(database) = self.databases.get(oid) {
            found.names.insert((DATABASES, database.name.clone()));
            found.rests_on.extend(owner_of(&database.owner));
            found.acls(&database.acl);
        } else {
            return None;
        }
        found.rests_on.remove(&oid);
        Some(found)
    }
}

impl Snapshot {
    /// Where names of a kind are unique within this database. OIDs of databases have less than 26 bits.
    fn scope(&self, kind: Scope) -> Scope {
        match self.database().oid {
            databases::FIRST => kind,
            other => other | kind << 26,
        }
    }

    /// Functions of users that texts of a relation may call.
    fn routines_named_in(&self, relation: &Relation) -> impl Iterator<Item = u32> {
        let defaults = relation.columns().iter().filter_map(|column| column.default.as_deref());
        let checks = relation.table().into_iter().flat_map(|table| &table.checks).map(|check| &*check.expression);
        let texts = defaults.chain(checks).chain(relation.query().map(|(query, _)| query));
        let texts: Vec<&str> = if self.routines.is_empty() { Vec::new() } else { texts.collect() };
        let named = self.routines.all().filter(move |routine| texts.iter().any(|text| text.contains(&routine.name)));
        named.map(|routine| routine.oid).collect::<Vec<u32>>().into_iter()
    }
}

impl Footprint {
    fn acls<'a>(&mut self, acls: impl IntoIterator<Item = &'a Acl>) {
        let items = acls.into_iter().flat_map(|acl| &acl.0);
        self.rests_on.extend(items.flat_map(|item| [item.grantee, item.grantor]).filter(|role| *role != PUBLIC));
    }

    fn definition(&mut self, relation: &Relation) {
        self.rests_on.extend(relation.columns().iter().filter_map(|column| user_object(column.ty)));
        self.rests_on
            .extend(relation.columns().iter().filter_map(|column| user_object(relation.domain_of(column.id)?)));
        match &relation.kind {
            RelationKind::Table(table) => {
                let indexes = table.indexes.iter().filter(|index| !index.hidden_row_id);
                self.names.extend(indexes.map(|index| (relation.schema_oid, index.name.clone())));
                self.rests_on.extend(table.foreign_keys.iter().map(|key| key.referenced_table.0));
                self.rests_on.extend(table.columns.iter().filter_map(|column| column.owned_sequence).map(|id| id.0));
                let defaults = table.columns.iter().filter_map(|column| column.default.as_ref());
                let texts = defaults.chain(table.checks.iter().map(|check| &check.expression));
                self.rests_on.extend(texts.flat_map(|text| named_relations(text)));
            }
            RelationKind::Sequence(sequence) => self.rests_on.extend(sequence.owned_by.map(|(table, _)| table.0)),
            RelationKind::View(_) | RelationKind::System { .. } => {}
        }
        if let Some((_, meanings)) = relation.query() {
            self.rests_on.extend(meanings.relations.iter().map(|named| named.id.0));
            let objects = meanings.objects.iter().filter(|object| object.ty == DataType::REGCLASS);
            self.rests_on.extend(objects.map(|object| object.oid));
        }
    }
}

/// What a type that users have made is stored as: itself, the type of its items, or the table whose rows it is about.
fn user_object(ty: DataType) -> Option<u32> {
    let ty = ty.element().unwrap_or(ty);
    ty.user_kind().map(|_| ty.relation().map_or(ty.0, |table| table.0))
}

/// The OIDs in a kept expression, where relations stand as `'16385'::regclass` (`change::literal`).
pub(crate) fn named_relations(text: &str) -> impl Iterator<Item = u32> {
    let mut parts: Vec<&str> = text.split("::regclass").collect();
    parts.pop();
    parts.into_iter().filter_map(|part| part.strip_suffix('\'')?.rsplit('\'').next()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relations_are_found_in_kept_expressions() {
        let found = |text| named_relations(text).collect::<Vec<u32>>();
        assert_eq!(found("nextval('16385'::regclass) + currval('7'::regclass)"), [16385, 7]);
        assert_eq!(found("'a'::regclass"), [0_u32; 0]);
        assert_eq!(found("'it''s 5'"), [0_u32; 0]);
    }
}
