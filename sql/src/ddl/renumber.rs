//! Copies of objects under other numbers, for a database that is made after another one, or restored. Names stay as they are.

use std::{collections::BTreeMap, mem::take};

use auth::privilege::Acl;
use base::{IndexId, TableId};

use crate::{
    catalog::{
        Relation, RelationKind, Routine, Table, TableDetails, Trigger, View, descriptor::Meanings, store::Stored,
    },
    types::{
        DataType, Described, Value,
        user::{Definition, Difference, Kind, UserType},
    },
};

/// New numbers by old ones. What is not among them is the same for all databases.
#[derive(Default)]
pub struct Renumbering {
    /// OIDs, those of types too; and of roles, where they come from another cluster.
    pub oids: BTreeMap<u32, u32>,
    pub spaces: BTreeMap<IndexId, IndexId>,
}

/// The OIDs that an object has, without that of a type.
pub fn oids_of(object: &Stored) -> Vec<u32> {
    let mut oids = Vec::new();
    match object {
        Stored::Relation(relation) => {
            oids.push(relation.id.0);
            if let Some(table) = relation.table() {
                oids.extend(table.indexes.iter().map(|index| index.oid));
                oids.extend(table.checks.iter().map(|check| check.oid));
                oids.extend(table.foreign_keys.iter().map(|key| key.oid));
            }
        }
        Stored::Type(ty) => {
            oids.extend(ty.labels().iter().map(|label| label.oid));
            oids.extend(ty.domain().into_iter().flat_map(|domain| &domain.checks).map(|check| check.oid));
        }
        Stored::Publication(publication) => oids.extend(publication.tables.values().chain([&publication.oid])),
        other => oids.push(other.oid()),
    }
    oids
}

impl Renumbering {
    pub fn apply(&self, object: &mut Stored) {
        match object {
            Stored::Relation(relation) => self.relation(relation),
            Stored::Schema(schema) => {
                self.oid(&mut schema.oid);
                self.acls(&mut schema.acl);
            }
            Stored::Type(ty) => self.user_type(ty),
            Stored::Routine(routine) => self.routine(routine),
            Stored::Trigger(trigger) => self.trigger(trigger),
            Stored::DefaultAcl(default) => {
                self.oid(&mut default.oid);
                self.oid(&mut default.schema);
                self.oid(&mut default.role);
                self.acls([&mut default.acl]);
            }
            Stored::Comment(comment) => {
                self.oid(&mut comment.oid);
                self.oid(&mut comment.subject.object);
            }
            Stored::Extension(extension) => {
                self.oid(&mut extension.oid);
                self.oid(&mut extension.schema_oid);
                self.oid(&mut extension.owner);
            }
            Stored::Publication(publication) => {
                self.oid(&mut publication.oid);
                self.oid(&mut publication.owner);
                let members = publication.tables.iter().map(|(table, member)| (self.table(*table), self.of(*member)));
                publication.tables = members.collect();
            }
            Stored::Database(database) => {
                self.oid(&mut database.oid);
                self.acls(&mut database.acl);
                self.keys(&mut database.role_settings);
            }
            // They belong to no single database.
            Stored::Role(_) | Stored::FirstDatabase(_) | Stored::Within(..) => {}
        }
    }

    pub fn table(&self, id: TableId) -> TableId {
        TableId(self.of(id.0))
    }

    fn of(&self, oid: u32) -> u32 {
        self.oids.get(&oid).copied().unwrap_or(oid)
    }

    fn oid(&self, oid: &mut u32) {
        *oid = self.of(*oid);
    }

    fn acls<'a>(&self, acls: impl IntoIterator<Item = &'a mut Acl>) {
        for item in acls.into_iter().flat_map(|acl| &mut acl.0) {
            self.oid(&mut item.grantee);
            self.oid(&mut item.grantor);
        }
    }

    fn id(&self, id: &mut TableId) {
        *id = self.table(*id);
    }

    fn ty(&self, ty: &mut DataType) {
        let plain = ty.element().unwrap_or(*ty);
        let new = match plain.relation() {
            Some(table) => Kind::Row.oid(u64::from(self.of(table.0))).unwrap_or(plain),
            None => DataType(self.of(plain.0)),
        };
        if new != plain {
            *ty = if *ty == plain { new } else { new.array().unwrap_or(new) };
        }
    }

    pub fn value(&self, value: &mut Value) {
        match value {
            Value::Enum(value) => self.ty(&mut value.ty),
            Value::Described(Described::Range(range)) => self.ty(range.ty_mut()),
            Value::Described(Described::Multirange(multirange)) => self.ty(multirange.ty_mut()),
            Value::Array(array) => {
                self.ty(&mut array.element);
                array.values.iter_mut().for_each(|value| self.value(value));
            }
            Value::Record(record) => record.values.iter_mut().for_each(|value| self.value(value)),
            _ => {}
        }
    }

    /// Relations and types stand in texts as `'16385'::regclass` and `"#1073741825"`.
    fn text(&self, text: &mut String) {
        let old = take(text);
        let mut rest = &*old;
        while let Some(at) = rest.find(['\'', '"']) {
            let (before, after) = rest.split_at(at + 1);
            text.push_str(before);
            rest = after;
            let is_type = before.ends_with('"') && after.starts_with('#');
            let number = &after[usize::from(is_type)..];
            let number = &number[..number.bytes().take_while(u8::is_ascii_digit).count()];
            let behind = &after[usize::from(is_type) + number.len()..];
            let is_reference = is_type || before.ends_with('\'') && behind.starts_with("'::regclass");
            let Some(oid) = number.parse::<u32>().ok().filter(|_| is_reference) else { continue };
            if is_type {
                let mut ty = DataType(oid);
                self.ty(&mut ty);
                text.push_str(&format!("#{}", ty.0));
            } else {
                text.push_str(&self.of(oid).to_string());
            }
            rest = behind;
        }
        text.push_str(rest);
    }

    fn keys<T>(&self, map: &mut BTreeMap<u32, T>) {
        *map = take(map).into_iter().map(|(oid, value)| (self.of(oid), value)).collect();
    }

    fn relation(&self, relation: &mut Relation) {
        self.id(&mut relation.id);
        self.oid(&mut relation.schema_oid);
        self.acls(relation.acl.iter_mut().chain(relation.column_acls.values_mut()));
        match &mut relation.kind {
            RelationKind::Table(table) => self.parts(table),
            RelationKind::Sequence(sequence) => {
                if let Some((table, _)) = &mut sequence.owned_by {
                    self.id(table);
                }
            }
            RelationKind::View(view) => self.view(view),
            RelationKind::System { .. } => {}
        }
    }

    fn parts(&self, table: &mut Table) {
        for column in &mut table.columns {
            self.ty(&mut column.ty);
            column.default.iter_mut().for_each(|text| self.text(text));
            column.owned_sequence.iter_mut().for_each(|sequence| self.id(sequence));
            column.missing.iter_mut().for_each(|value| self.value(value));
        }
        for index in &mut table.indexes {
            self.oid(&mut index.oid);
            index.id = self.spaces.get(&index.id).copied().unwrap_or(index.id);
        }
        for check in &mut table.checks {
            self.oid(&mut check.oid);
            self.text(&mut check.expression);
        }
        for key in &mut table.foreign_keys {
            self.oid(&mut key.oid);
            self.id(&mut key.referenced_table);
            self.oid(&mut key.referenced_index);
        }
        table.domains.values_mut().for_each(|ty| self.ty(ty));
        self.details(&mut table.details);
    }

    fn details(&self, details: &mut TableDetails) {
        self.keys(&mut details.deferrable);
        self.keys(&mut details.expressions);
        self.keys(&mut details.predicates);
        self.keys(&mut details.exclusions);
        self.keys(&mut details.indexes);
        self.keys(&mut details.unvalidated);
        self.keys(&mut details.set_on_delete);
        self.keys(&mut details.remarks.indexes);
        for oids in [&mut details.full_matches, &mut details.remarks.uninherited] {
            *oids = oids.iter().map(|oid| self.of(*oid)).collect();
        }
        if let Some(view) = &mut details.materialized {
            self.query(&mut view.query, &mut view.meanings);
        }
        for expression in details.expressions.values_mut().flatten() {
            self.text(&mut expression.text);
            self.ty(&mut expression.ty);
        }
        details.predicates.values_mut().chain(details.generated.values_mut()).for_each(|text| self.text(text));
        let identity = details.replica_identity.iter_mut().flat_map(|(_, index)| index);
        details.primary_key.iter_mut().chain(&mut details.clustered).chain(identity).for_each(|oid| self.oid(oid));
    }

    fn view(&self, view: &mut View) {
        view.columns.iter_mut().for_each(|column| self.ty(&mut column.ty));
        view.domains.values_mut().for_each(|ty| self.ty(ty));
        self.query(&mut view.query, &mut view.meanings);
    }

    fn query(&self, query: &mut String, meanings: &mut Meanings) {
        self.text(query);
        meanings.relations.iter_mut().for_each(|named| self.id(&mut named.id));
        meanings.objects.iter_mut().for_each(|named| self.oid(&mut named.oid));
        for (mut ty, fields) in std::mem::take(&mut meanings.widths) {
            self.ty(&mut ty);
            meanings.widths.insert(ty, fields);
        }
    }

    fn user_type(&self, ty: &mut UserType) {
        self.ty(&mut ty.oid);
        self.oid(&mut ty.schema_oid);
        self.acls(&mut ty.acl);
        match &mut ty.definition {
            Definition::Enum(labels) => labels.iter_mut().for_each(|label| self.oid(&mut label.oid)),
            Definition::Composite(attributes) => attributes.iter_mut().for_each(|attribute| self.ty(&mut attribute.ty)),
            Definition::Range(Some(Difference::Routine(oid))) => self.oid(oid),
            Definition::Range(_) | Definition::Multirange => {}
            Definition::Domain(domain) => {
                self.ty(&mut domain.base);
                domain.over.iter_mut().for_each(|ty| self.ty(ty));
                domain.default.iter_mut().for_each(|text| self.text(text));
                for check in &mut domain.checks {
                    self.oid(&mut check.oid);
                    self.text(&mut check.expression);
                }
            }
        }
    }

    fn routine(&self, routine: &mut Routine) {
        self.oid(&mut routine.oid);
        self.oid(&mut routine.schema_oid);
        self.acls(&mut routine.acl);
        self.ty(&mut routine.returns);
        for parameter in &mut routine.parameters {
            self.ty(&mut parameter.ty);
            parameter.default.iter_mut().for_each(|text| self.text(text));
        }
        self.text(&mut routine.body);
        routine.rests_on.iter_mut().for_each(|oid| self.oid(oid));
    }

    fn trigger(&self, trigger: &mut Trigger) {
        self.oid(&mut trigger.oid);
        self.id(&mut trigger.table);
        trigger.referenced.iter_mut().for_each(|table| self.id(table));
        self.oid(&mut trigger.function);
        trigger.condition.iter_mut().for_each(|text| self.text(text));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_in_texts_are_renumbered() {
        let (old, new) = (Kind::Enum.oid(1).unwrap(), Kind::Enum.oid(2).unwrap());
        let numbers = Renumbering { oids: [(16385, 20001), (old.0, new.0)].into(), ..Renumbering::default() };
        let renumbered = |text: &str| {
            let mut text = text.to_owned();
            numbers.text(&mut text);
            text
        };
        assert_eq!(renumbered("nextval('16385'::regclass) + 16385"), "nextval('20001'::regclass) + 16385");
        assert_eq!(renumbered("'16385' || 'it''s' || '16386'::regclass"), "'16385' || 'it''s' || '16386'::regclass");
        let types = |ty: DataType| format!("'a'::\"#{}\" = \"#\"", ty.0);
        assert_eq!(renumbered(&types(old)), types(new));
        assert_eq!(renumbered(&types(old.array().unwrap())), types(new.array().unwrap()));
    }
}
