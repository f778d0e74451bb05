//! `pg_depend`: what rests on what. `pg_dump` orders its output by it.

use std::sync::Arc;

use base::TableId;

use super::{
    Output, int4, letter,
    objects::{ATTRDEF_OID, REWRITE_OID, default_oid},
    oid,
};
use crate::{
    bind,
    catalog::{
        ColumnId, Relation, RelationKind, Sequence, SessionCatalog, Snapshot, Table, comment::class, extension,
        footprint, system,
    },
    names::always_quoted,
    types::DataType,
};

/// The OID of a catalog, the OID of an object in it, and the number of a column or 0.
type Address = (u32, u32, u16);

pub(super) fn pg_depend(catalog: &SessionCatalog, output: &mut Output<'_>) {
    let snapshot = &*catalog.snapshot;
    let mut found = Dependencies { snapshot, output };
    let own = system::relations()
        .filter(|relation| relation.schema == system::LOCUS)
        .map(|relation| (class::RELATION, relation.id.0, 0));
    for object in own.chain([(class::SCHEMA, system::LOCUS_OID, 0)]) {
        found.add(object, (extension::CLASS, extension::LOCUS_OID, 0), 'e');
    }
    snapshot.relations().for_each(|relation| found.relation(relation, catalog));
    snapshot.routines.all().for_each(|routine| found.footprint((class::ROUTINE, routine.oid, 0)));
    for trigger in snapshot.routines.triggers() {
        found.add((class::TRIGGER, trigger.oid, 0), (class::RELATION, trigger.table.0, 0), 'a');
        found.add((class::TRIGGER, trigger.oid, 0), (class::ROUTINE, trigger.function, 0), 'n');
    }
    for ty in snapshot.types() {
        let address = (class::TYPE, ty.oid.0, 0);
        found.footprint(address);
        ty.oid.array().into_iter().for_each(|array| found.add((class::TYPE, array.0, 0), address, 'i'));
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

    /// Adds the relations and functions that a kept text names. It has functions in quotes, with their schemas.
    fn text(&mut self, object: Address, text: &str) {
        footprint::named_relations(text).for_each(|oid| self.add(object, (class::RELATION, oid, 0), 'n'));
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
                ((class::RELATION, relation.id.0, column.id.0), (ATTRDEF_OID, default_oid(relation, column), 0));
            let ty = relation.domain_of(column.id).unwrap_or(column.ty);
            if ty.user_kind().is_some() {
                self.add(address, (class::TYPE, ty.0, 0), 'n');
            }

            if let (Some(text), None) = (&column.default, column.identity) {
                self.add(default, address, 'a');
                self.text(default, text);
            }
        }
        relation.table().into_iter().for_each(|table| self.constraints(relation.id, table));
    }

    fn constraints(&mut self, id: TableId, table: &Table) {
        let column = |table: TableId, column: ColumnId| (class::RELATION, table.0, column.0);
        for index in table.indexes.iter().filter(|index| !index.hidden_row_id && index.is_whole()) {
            let owner = (if index.constraint { class::CONSTRAINT } else { class::RELATION }, index.oid, 0);
            index.columns.iter().for_each(|key| self.add(owner, column(id, key.column), 'a'));
            if index.constraint {
                self.add((class::RELATION, index.oid, 0), owner, 'i');
            }
        }
        for check in &table.checks {
            self.add((class::CONSTRAINT, check.oid, 0), (class::RELATION, id.0, 0), 'a');
            self.text((class::CONSTRAINT, check.oid, 0), &check.expression);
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
