//! `pg_depend`: what rests on what. `pg_dump` orders its output by it.

use std::{collections::BTreeSet, sync::Arc};

use base::TableId;

use super::{
    Output,
    definition::columns_in,
    int4, key_triggers, letter, members,
    objects::{ATTRDEF_OID, REWRITE_OID, default_oid},
    oid,
};
use crate::{
    bind,
    catalog::{
        ColumnId, Relation, RelationKind, Sequence, SessionCatalog, Snapshot, Table, comment::class, extension,
        footprint, publication, types::row_type,
    },
    names::always_quoted,
    types::{DataType, registry},
};

/// The OID of a catalog, the OID of an object in it, and the number of a column or 0.
type Address = (u32, u32, u16);

pub(super) fn pg_depend(catalog: &SessionCatalog, output: &mut Output<'_>) {
    let snapshot = &*catalog.snapshot;
    let mut found = Dependencies { snapshot, output };
    for (class, member, extension) in members::all(snapshot) {
        found.add((class, member, 0), (extension::CLASS, extension, 0), 'e');
    }
    for created in snapshot.created_extensions.values() {
        found.add((extension::CLASS, created.oid, 0), (class::SCHEMA, created.schema_oid, 0), 'n');
    }
    for info in registry::all().filter(|info| members::created(snapshot, registry::extension(info.oid)).is_some()) {
        info.array
            .into_iter()
            .for_each(|array| found.add((class::TYPE, array.0, 0), (class::TYPE, info.oid.0, 0), 'i'));
    }
    for listed in snapshot.publications.iter() {
        for (table, member) in &listed.tables {
            found.add((publication::MEMBER_CLASS, *member, 0), (publication::CLASS, listed.oid, 0), 'a');
            found.add((publication::MEMBER_CLASS, *member, 0), (class::RELATION, table.0, 0), 'a');
        }
    }
    for trigger in key_triggers::all(snapshot) {
        found.add((class::TRIGGER, trigger.oid, 0), (class::CONSTRAINT, trigger.constraint, 0), 'i');
    }
    snapshot.relations().for_each(|relation| found.relation(relation, catalog));
    for routine in snapshot.routines.all() {
        let address = (class::ROUTINE, routine.oid, 0);
        found.footprint(address);
        routine.defaults().for_each(|default| found.calls(address, default));
        if routine.is_constructor() {
            found.add(address, (class::TYPE, routine.returns.0, 0), 'i');
        }
    }
    for trigger in snapshot.routines.triggers() {
        found.add((class::TRIGGER, trigger.oid, 0), (class::RELATION, trigger.table.0, 0), 'a');
        found.add((class::TRIGGER, trigger.oid, 0), (class::ROUTINE, trigger.function, 0), 'n');
        trigger.condition.iter().for_each(|text| found.text((class::TRIGGER, trigger.oid, 0), text));
        for column in &trigger.columns {
            found.add((class::TRIGGER, trigger.oid, 0), (class::RELATION, trigger.table.0, column.0), 'n');
        }
        if trigger.options.is_constraint {
            found.add((class::CONSTRAINT, trigger.oid, 0), (class::RELATION, trigger.table.0, 0), 'a');
            found.add((class::CONSTRAINT, trigger.oid, 0), (class::TRIGGER, trigger.oid, 0), 'i');
        }
    }
    for ty in snapshot.types() {
        let address = (class::TYPE, ty.oid.0, 0);
        found.footprint(address);
        ty.oid.array().into_iter().for_each(|array| found.add((class::TYPE, array.0, 0), address, 'i'));
        ty.attributes().into_iter().for_each(|_| found.add((class::RELATION, ty.oid.0, 0), address, 'i'));
        if let Some(range) = ty.oid.range().filter(|range| *range != ty.oid) {
            found.add(address, (class::TYPE, range.0, 0), 'i');
        }
        let Some(domain) = ty.domain() else { continue };
        domain.default.iter().for_each(|default| found.text(address, default));
        for check in &domain.checks {
            found.add((class::CONSTRAINT, check.oid, 0), address, 'a');
            found.text((class::CONSTRAINT, check.oid, 0), &check.expression);
        }
    }
}

struct Dependencies<'d, 'o> {
    snapshot: &'d Snapshot,
    output: &'d mut Output<'o>,
}

impl Dependencies<'_, '_> {
    fn add(&mut self, (class, object, column): Address, (on_class, on_object, on_column): Address, kind: char) {
        self.output.row([
            ("classid", oid(class)),
            ("objid", oid(object)),
            ("objsubid", int4(column.into())),
            ("refclassid", oid(on_class)),
            ("refobjid", oid(on_object)),
            ("refobjsubid", int4(on_column.into())),
            ("deptype", letter(kind)),
        ]);
    }

    /// Adds the schema of a type or a routine, and the types that it names.
    fn footprint(&mut self, object: Address) {
        for other in self.snapshot.footprint(object.1).unwrap_or_default().rests_on {
            let classes = [
                self.snapshot.schema_by_oid(other).map(|_| class::SCHEMA),
                self.snapshot.get(TableId(other)).map(|_| class::RELATION),
                self.snapshot.user_type(DataType(other)).map(|_| class::TYPE),
                self.snapshot.routines.get(other).map(|_| class::ROUTINE),
            ];
            classes.into_iter().flatten().for_each(|class| self.add(object, (class, other, 0), 'n'));
        }
    }

    /// Adds the relations and functions that a kept text names.
    fn text(&mut self, object: Address, text: &str) {
        footprint::named_relations(text).for_each(|oid| self.add(object, (class::RELATION, oid, 0), 'n'));
        self.calls(object, text);
    }

    /// Adds the functions that a kept text calls. It has them in quotes, with their schemas.
    fn calls(&mut self, object: Address, text: &str) {
        if !text.contains("\"(") {
            return;
        }
        for routine in self.snapshot.routines.all() {
            if text.contains(&format!("{}.{}(", always_quoted(&routine.schema), always_quoted(&routine.name))) {
                self.add(object, (class::ROUTINE, routine.oid, 0), 'n');
            }
        }
    }

    fn relation(&mut self, relation: &Arc<Relation>, catalog: &SessionCatalog) {
        let whole = (class::RELATION, relation.id.0, 0);
        self.add(whole, (class::SCHEMA, relation.schema_oid, 0), 'n');
        if let Some(ty) = row_type(relation) {
            self.add((class::TYPE, ty.0, 0), whole, 'i');
            ty.array().into_iter().for_each(|array| self.add((class::TYPE, array.0, 0), (class::TYPE, ty.0, 0), 'i'));
        }
        if let Some((query, meanings)) = relation.query() {
            let rule = (REWRITE_OID, relation.id.0 ^ REWRITE_OID, 0);
            self.add(rule, whole, 'i');
            self.text(rule, query);
            for named in meanings.objects.iter().filter(|named| named.ty == DataType::REGCLASS) {
                self.add(rule, (class::RELATION, named.oid, 0), 'n');
            }
            if query.contains("GROUP BY") {
                bind::grouping_keys(relation, catalog)
                    .into_iter()
                    .for_each(|key| self.add(rule, (class::CONSTRAINT, key, 0), 'n'));
            }
            let columns = bind::columns_read(relation, catalog).unwrap_or_default();
            columns.iter().for_each(|(of, column)| self.add(rule, (class::RELATION, of.0, column.0), 'n'));
            for read in meanings.relations.iter().filter(|read| columns.iter().all(|(of, _)| *of != read.id)) {
                self.add(rule, (class::RELATION, read.id.0, 0), 'n');
            }
        }
        if let RelationKind::Sequence(Sequence { owned_by: Some((table, column)), .. }) = relation.kind {
            let mut columns = self.snapshot.get(table).into_iter().flat_map(|table| table.columns());
            let is_identity =
                columns.any(|column| column.identity.is_some() && column.owned_sequence == Some(relation.id));
            self.add(whole, (class::RELATION, table.0, column.0), if is_identity { 'i' } else { 'a' });
        }
        for column in relation.columns() {
            let (address, default) =
                ((class::RELATION, relation.id.0, column.id.0), (ATTRDEF_OID, default_oid(relation, column.id), 0));
            let ty = relation.domain_of(column.id).unwrap_or(column.ty);
            if ty.user_kind().is_some() || members::created(self.snapshot, registry::extension(ty)).is_some() {
                self.add(address, (class::TYPE, ty.0, 0), 'n');
            }

            if let (Some(text), None) = (&column.default, column.identity) {
                self.add(default, address, 'a');
                self.text(default, text);
            }
        }
        relation.table().into_iter().for_each(|table| self.table(relation, table, catalog));
    }

    /// Adds generated columns, indexes and constraints.
    fn table(&mut self, relation: &Arc<Relation>, table: &Table, catalog: &SessionCatalog) {
        let id = relation.id;
        let column = |table: TableId, column: ColumnId| (class::RELATION, table.0, column.0);
        let read = |text: &str| BTreeSet::from_iter(columns_in(catalog, relation, text));
        for (generated, text) in &table.details.generated {
            let default = (ATTRDEF_OID, default_oid(relation, *generated), 0);
            self.add(default, column(id, *generated), 'i');
            read(text).into_iter().for_each(|other| self.add(default, column(id, other), 'n'));
            self.text(default, text);
        }
        for index in table.indexes.iter().filter(|index| !index.hidden_row_id && index.is_whole()) {
            let owner = (if index.constraint { class::CONSTRAINT } else { class::RELATION }, index.oid, 0);
            let keys = index.columns.iter().map(|key| key.column).chain(index.include.iter().copied());
            let mut columns: BTreeSet<ColumnId> = keys.filter(|key| *key != ColumnId::EXPRESSION).collect();
            if columns.is_empty() {
                self.add(owner, (class::RELATION, id.0, 0), 'a');
            }
            let expressions = table.details.expressions.get(&index.oid).into_iter().flatten();
            for text in expressions.map(|key| &key.text).chain(table.details.predicates.get(&index.oid)) {
                columns.extend(read(text));
                self.text((class::RELATION, index.oid, 0), text);
            }
            columns.into_iter().for_each(|key| self.add(owner, column(id, key), 'a'));
            if index.constraint {
                self.add((class::RELATION, index.oid, 0), owner, 'i');
            }
        }
        for check in &table.checks {
            let (constraint, columns) = ((class::CONSTRAINT, check.oid, 0), read(&check.expression));
            if columns.is_empty() {
                self.add(constraint, (class::RELATION, id.0, 0), 'a');
            }
            for own in columns {
                ['a', 'n'].into_iter().for_each(|kind| self.add(constraint, column(id, own), kind));
            }
            self.text(constraint, &check.expression);
        }
        for key in &table.foreign_keys {
            let constraint = (class::CONSTRAINT, key.oid, 0);
            key.columns.iter().for_each(|own| self.add(constraint, column(id, *own), 'a'));
            key.referenced_columns
                .iter()
                .for_each(|other| self.add(constraint, column(key.referenced_table, *other), 'n'));
            self.add(constraint, (class::RELATION, key.referenced_index, 0), 'n');
        }
    }
}
