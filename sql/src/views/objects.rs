//! Relations, columns, indexes: what `\d` is made of.

use super::{Output, SystemViews, array, flag, int2, int4, int8, letter, members, oid, text, types::alignment};
use crate::{
    catalog::{
        CatalogView, Column, ColumnId, Index, Relation, RelationKind, SessionCatalog, Table,
        descriptor::Identity,
        remarks::{DEFAULT_COLLATION, Options},
        types::{base_type, row_type},
    },
    encode::classes,
    names::is_temporary,
    types::{Array, DataType, Value, registry},
};

pub(super) const HEAP_OID: u32 = 2;
pub(super) const ATTRDEF_OID: u32 = 2604;
pub(super) const REWRITE_OID: u32 = 2618;

/// `pg_class.relkind`.
fn relation_letter(relation: &Relation) -> char {
    match relation.kind {
        RelationKind::Table(_) if relation.materialized().is_some() => 'm',
        RelationKind::Table(_) => 'r',
        RelationKind::Sequence(_) => 'S',
        RelationKind::View(_) => 'v',
        RelationKind::System { .. } if crate::catalog::system::is_table(relation) => 'r',
        RelationKind::System { .. } => 'v',
    }
}

/// Indexes that are shown: all but the one behind a hidden row id.
pub(super) fn shown_indexes(table: &Table) -> impl Iterator<Item = &Index> {
    table.indexes.iter().filter(|index| !index.hidden_row_id)
}

/// Key columns and INCLUDEd columns of an index, by attnum.
fn index_columns(index: &Index) -> Vec<u16> {
    index.columns.iter().map(|column| column.column.0).chain(index.include.iter().map(|id| id.0)).collect()
}

pub(super) fn int2vector(values: impl Iterator<Item = i64>) -> Value {
    Value::array(Array::vector(DataType::INT2, values.map(int2).collect()))
}

pub(super) fn oidvector(values: impl Iterator<Item = u32>) -> Value {
    Value::array(Array::vector(DataType::OID, values.map(oid).collect()))
}

/// The default collation for types that have one.
pub(super) fn collation(ty: DataType) -> u32 {
    match ty {
        DataType::NAME => 950,
        _ if registry::category(ty.element().unwrap_or(ty)) == 'S' => DEFAULT_COLLATION,
        _ => 0,
    }
}

impl SystemViews {
    /// `relpersistence` of an unlogged table or sequence.
    fn persistence(&self, relation: &Relation) -> Option<(&'static str, Value)> {
        let of_table = |relation: &Relation| Some(relation.table()?.details.is_unlogged);
        let is_unlogged = match &relation.kind {
            RelationKind::Sequence(sequence) => {
                sequence.is_unlogged.or_else(|| of_table(self.catalog.snapshot.get(sequence.owned_by?.0)?))
            }
            _ => of_table(relation),
        };
        is_unlogged?.then_some(("relpersistence", letter('u')))
    }

    pub(super) fn pg_class(&self, output: &mut Output<'_>) {
        self.composite_classes(output);
        for relation in self.catalog.relations() {
            let table = relation.table();
            let am = if matches!(relation.kind, RelationKind::Table(_)) { HEAP_OID } else { 0 };
            // Dropped columns keep their numbers.
            let columns = table.map_or(relation.columns().len() as i64, |table| i64::from(table.next_column_id) - 1);
            let kind = relation_letter(&relation);
            let (schema, owner) = members::home_of_relation(&self.catalog.snapshot, &relation);

            let mut row = class_row(ClassRow {
                oid: relation.id.0,
                name: &relation.name,
                schema,
                temporary: is_temporary(&relation.schema),
                owner,
                am,
                kind,
                columns: if kind == 'S' { 3 } else { columns },
                checks: table.map_or(0, |table| table.checks.len() as i64),
                has_index: table.is_some_and(|table| shown_indexes(table).next().is_some()),
                has_rules: matches!(kind, 'v' | 'm'),
                has_triggers: self.has_triggers(&relation),
            });
            row.extend(relation.materialized().map(|view| ("relispopulated", flag(view.is_populated))));
            row.push(("relacl", self.acl(relation.acl.as_ref())));
            row.extend(super::statistics::class_size(&self.catalog.snapshot, &relation));
            row.extend(self.persistence(&relation));
            row.extend(
                table.and_then(|table| table.details.replica_identity).map(|(kind, _)| ("relreplident", letter(kind))),
            );
            row.extend(row_type(&relation).map(|ty| ("reltype", oid(ty.0))));
            let options = table.map(|table| &table.details.options).or(relation.view().map(|view| &view.options));
            let (own, of_toast) = options.map(Options::apart_from_toast).unwrap_or_default();
            row.push(("reloptions", listed(Some(&own))));
            row.extend(self.toast_class(&relation, &of_toast, output).map(|toast| ("reltoastrelid", oid(toast))));
            output.row(row);
            for index in table.into_iter().flat_map(shown_indexes) {
                let remarks = table.and_then(|table| table.details.remarks.indexes.get(&index.oid));
                let mut row = class_row(ClassRow {
                    oid: index.oid,
                    name: &index.name,
                    schema: relation.schema_oid,
                    temporary: is_temporary(&relation.schema),
                    owner: self.catalog.snapshot.roles.oid(&relation.owner),
                    am: relation.table().map_or(0, |table| table.index_options(index).method.oid()),
                    kind: 'i',
                    columns: index_columns(index).len() as i64,
                    checks: 0,
                    has_index: false,
                    has_rules: false,
                    has_triggers: false,
                });
                row.push(("reloptions", listed(remarks.map(|remarks| &remarks.options))));
                row.extend(self.persistence(&relation));
                output.row(row);
            }
        }
    }

    /// Lists a table of long values where there are storage parameters for one: `pg_dump` and psql look for them there. Returns its OID.
    fn toast_class(&self, relation: &Relation, options: &Options, output: &mut Output<'_>) -> Option<u32> {
        const PG_TOAST: u32 = 99;
        options.iter().next()?;
        relation.columns().iter().find(|column| registry::get(column.ty).is_none_or(|info| info.len < 0))?;
        let toast = u32::MAX - relation.id.0;
        let mut row = class_row(ClassRow {
            oid: toast,
            name: &format!("pg_toast_{}", relation.id.0),
            schema: PG_TOAST,
            temporary: is_temporary(&relation.schema),
            owner: self.catalog.snapshot.roles.oid(&relation.owner),
            am: HEAP_OID,
            kind: 't',
            columns: 0,
            checks: 0,
            has_index: false,
            has_rules: false,
            has_triggers: false,
        });
        row.push(("reloptions", listed(Some(options))));
        output.row(row);
        Some(toast)
    }

    /// In PostgreSQL foreign and deferrable keys work by triggers.
    pub(super) fn has_triggers(&self, relation: &Relation) -> bool {
        let has_keys = |table: &Table| !table.foreign_keys.is_empty() || !table.details.deferrable.is_empty();
        relation.table().is_some_and(has_keys)
            || !self.catalog.referencing(relation.id).is_empty()
            || !self.catalog.snapshot.routines.triggers_of(relation.id).is_empty()
    }

    /// Composite types show as relations.
    fn composite_classes(&self, output: &mut Output<'_>) {
        for ty in self.catalog.snapshot.types() {
            let Some(attributes) = ty.attributes() else { continue };
            let mut row = class_row(ClassRow {
                oid: ty.oid.0,
                name: &ty.name,
                schema: ty.schema_oid,
                temporary: false,
                owner: self.catalog.snapshot.roles.oid(&ty.owner),
                am: 0,
                kind: 'c',
                columns: attributes.len() as i64,
                checks: 0,
                has_index: false,
                has_rules: false,
                has_triggers: false,
            });
            row.push(("reltype", oid(ty.oid.0)));
            output.row(row);
        }
    }

    pub(super) fn pg_attribute(&self, output: &mut Output<'_>) {
        for ty in self.catalog.snapshot.types() {
            for (position, field) in ty.attributes().into_iter().flatten().enumerate() {
                let id = ColumnId(position as u16 + 1);
                let mut row = attribute(ty.oid.0, &Column::plain(id, field.name.clone(), field.ty, field.typmod), id.0);
                row.extend(ty.attribute_collations.get(&field.name).map(|named| ("attcollation", oid(*named))));
                output.row(row);
            }
        }
        for relation in self.catalog.relations() {
            for column in relation.columns() {
                let mut row = attribute(relation.id.0, column, column.id.0);
                describe_column(&relation, column, &mut row);
                row.push(("attcollation", oid(collation_of(&self.catalog, &relation, column))));
                row.push(("attacl", self.acl(relation.column_acls.get(&column.id))));
                if let Some(domain) = relation.domain_of(column.id) {
                    row.extend([("atttypid", oid(domain.0)), ("atttypmod", int4(-1))]);
                }
                output.row(row);
            }
            if let RelationKind::Sequence(_) = relation.kind {
                for column in crate::catalog::system::sequence_relation(&relation).columns() {
                    output.row(attribute(relation.id.0, &Column { not_null: true, ..column.clone() }, column.id.0));
                }
            }
            let Some(table) = relation.table() else { continue };
            // `pg_dump` insists on numbers without gaps.
            for id in (1..table.next_column_id).map(ColumnId).filter(|id| table.column(*id).is_none()) {
                let dropped = Column::plain(id, format!("........pg.dropped.{}........", id.0), DataType(0), -1);
                output.row(attribute(relation.id.0, &dropped, id.0).into_iter().chain([("attisdropped", flag(true))]));
            }
            for index in shown_indexes(table) {
                for (position, column) in table.index_columns(index).into_iter().enumerate() {
                    let plain = Column { not_null: false, default: None, identity: None, ..column };
                    let collation =
                        ("attcollation", oid(key_collation(&self.catalog, &relation, index, position, &plain)));
                    let shown = index_column(&relation, index, position, plain);
                    // Values of a domain are stored as those of its base type.
                    let stored = Column { ty: base_type((shown.ty, -1), &self.catalog).0, ..shown.clone() };
                    let mut row = attribute(index.oid, &stored, position as u16 + 1);
                    let target = table.details.remarks.indexes.get(&index.oid).and_then(|own| own.statistics(position));
                    row.extend(target.map(|target| ("attstattarget", int4(i64::from(target)))));
                    output.row(row.into_iter().chain([collation, ("atttypid", oid(shown.ty.0))]));
                }
            }
        }
    }

    pub(super) fn pg_attrdef(&self, output: &mut Output<'_>) {
        for relation in self.catalog.snapshot.relations() {
            let generated = relation.table().into_iter().flat_map(|table| &table.details.generated);
            for (id, expression) in generated {
                output.row([
                    ("oid", oid(default_oid(relation, *id))),
                    ("adrelid", oid(relation.id.0)),
                    ("adnum", int2(i64::from(id.0))),
                    ("adbin", text(expression.as_str())),
                ]);
            }
            for column in relation.columns().iter().filter(|column| column.identity.is_none()) {
                if let Some(default) = &column.default {
                    output.row([
                        ("oid", oid(default_oid(relation, column.id))),
                        ("adrelid", oid(relation.id.0)),
                        ("adnum", int2(i64::from(column.id.0))),
                        ("adbin", text(default.as_str())),
                    ]);
                }
            }
        }
    }

    pub(super) fn pg_index(&self, output: &mut Output<'_>) {
        for relation in self.catalog.snapshot.relations() {
            let Some(table) = relation.table() else { continue };
            for index in shown_indexes(table) {
                let columns = index_columns(index);
                let mut keys = table.index_columns(index);
                keys.truncate(index.columns.len());
                let method = table.index_options(index);
                let class =
                    |(at, key): (usize, &Column)| classes::of_key(&method, at, key.ty).map_or(0, |class| class.oid);
                let collations =
                    keys.iter().enumerate().map(|(at, key)| key_collation(&self.catalog, relation, index, at, key));
                let expressions = table
                    .details
                    .expressions
                    .get(&index.oid)
                    .map(|own| text(own.iter().map(|own| own.text.clone()).collect::<Vec<String>>().join(", ")));
                let predicate = table.details.predicates.get(&index.oid).map(|own| text(own.as_str()));
                let options = index
                    .columns
                    .iter()
                    .map(|column| i64::from(u8::from(column.descending) | (u8::from(column.nulls_first) << 1)));
                output.row([
                    ("indexrelid", oid(index.oid)),
                    ("indrelid", oid(relation.id.0)),
                    ("indnatts", int2(columns.len() as i64)),
                    ("indnkeyatts", int2(index.columns.len() as i64)),
                    ("indisunique", flag(index.unique || table.is_key(index))),
                    ("indnullsnotdistinct", flag(table.index_options(index).nulls_are_equal)),
                    ("indisprimary", flag(table.is_primary_key(index))),
                    ("indisexclusion", flag(table.exclusion(index).is_some())),
                    ("indimmediate", flag(!table.details.deferrable.contains_key(&index.oid))),
                    ("indisclustered", flag(table.details.clustered == Some(index.oid))),
                    ("indisvalid", flag(index.is_whole())),
                    ("indcheckxmin", flag(false)),
                    ("indisready", flag(true)),
                    ("indislive", flag(true)),
                    ("indisreplident", flag(table.details.replica_identity == Some(('i', Some(index.oid))))),
                    ("indkey", int2vector(columns.iter().map(|id| i64::from(*id)))),
                    ("indcollation", oidvector(collations)),
                    ("indclass", oidvector(keys.iter().enumerate().map(class))),
                    ("indoption", int2vector(options)),
                    ("indexprs", expressions.unwrap_or(Value::Null)),
                    ("indpred", predicate.unwrap_or(Value::Null)),
                ]);
            }
        }
    }

    pub(super) fn pg_namespace(&self, output: &mut Output<'_>) {
        for schema in self.catalog.schemas().iter().filter(|schema| self.catalog.lists(&schema.name)) {
            output.row([
                ("oid", oid(schema.oid)),
                ("nspname", text(schema.name.as_str())),
                ("nspowner", self.role_oid(&schema.owner)),
                ("nspacl", self.acl(schema.acl.as_ref())),
            ]);
        }
    }

    pub(super) fn pg_sequence(&self, output: &mut Output<'_>) {
        for relation in self.catalog.snapshot.relations() {
            let RelationKind::Sequence(sequence) = &relation.kind else { continue };
            output.row([
                ("seqrelid", oid(relation.id.0)),
                ("seqtypid", oid(sequence.ty.0)),
                ("seqstart", int8(sequence.start)),
                ("seqincrement", int8(sequence.increment)),
                ("seqmax", int8(sequence.max)),
                ("seqmin", int8(sequence.min)),
                ("seqcache", int8(sequence.cache)),
                ("seqcycle", flag(sequence.cycle)),
            ]);
        }
    }

    pub(super) fn pg_rewrite(&self, output: &mut Output<'_>) {
        for relation in self.catalog.snapshot.relations() {
            if relation.query().is_some() {
                output.row([
                    ("oid", oid(relation.id.0 ^ REWRITE_OID)),
                    ("rulename", text("_RETURN")),
                    ("ev_class", oid(relation.id.0)),
                    ("ev_type", letter('1')),
                    ("ev_enabled", letter('O')),
                    ("is_instead", flag(true)),
                ]);
            }
        }
    }
}

/// Returns a column of an index with the type that its operator class keeps, or else with its domain.
fn index_column(relation: &Relation, index: &Index, position: usize, column: Column) -> Column {
    let options = relation.table().map(|table| table.index_options(index)).filter(|_| position < index.columns.len());
    let kept = match options.and_then(|options| classes::of_key(&options, position, column.ty)?.key) {
        Some(DataType::ANYELEMENT) => column.ty.element(),
        key => key.or(relation.domain_of(column.id)),
    };
    kept.map_or(column.clone(), |ty| Column { ty, typmod: -1, ..column })
}

/// What only some columns have.
fn describe_column(relation: &Relation, column: &Column, row: &mut Vec<(&'static str, Value)>) {
    let Some(details) = relation.table().map(|table| &table.details) else { return };
    if details.generated.contains_key(&column.id) {
        row.extend([("attgenerated", letter('s')), ("atthasdef", flag(true))]);
    }
    if let Some(remarks) = details.remarks.columns.get(&column.id) {
        row.push(("attoptions", listed(Some(&remarks.options))));
        row.extend(remarks.compression.map(|method| ("attcompression", letter(method))));
    }
    let Some(own) = details.columns.get(&column.id) else { return };
    row.extend(own.statistics.map(|target| ("attstattarget", int4(i64::from(target)))));
    row.extend(own.storage.map(|storage| ("attstorage", letter(storage))));
}

fn listed(options: Option<&Options>) -> Value {
    let shown = options.into_iter().flat_map(Options::iter).map(|(name, value)| text(format!("{name}={value}")));
    Some(Vec::from_iter(shown))
        .filter(|shown| !shown.is_empty())
        .map_or(Value::Null, |shown| array(DataType::TEXT, shown))
}

/// OID of the collation of a column: its own, its domain's or its type's.
pub(super) fn collation_of(catalog: &SessionCatalog, relation: &Relation, column: &Column) -> u32 {
    let of_domain = || catalog.snapshot.user_type(*relation.table()?.domains.get(&column.id)?)?.collation;
    relation.collation(column.id).or_else(of_domain).unwrap_or_else(|| collation(column.ty))
}

/// The same of a column at `position` of an index.
fn key_collation(
    catalog: &SessionCatalog,
    relation: &Relation,
    index: &Index,
    position: usize,
    column: &Column,
) -> u32 {
    let named = || relation.table()?.details.remarks.indexes.get(&index.oid)?.collations.get(&position).copied();
    named().unwrap_or_else(|| collation_of(catalog, relation, column))
}

struct ClassRow<'a> {
    oid: u32,
    name: &'a str,
    schema: u32,
    temporary: bool,
    owner: u32,
    am: u32,
    kind: char,
    columns: i64,
    checks: i64,
    has_index: bool,
    has_rules: bool,
    has_triggers: bool,
}

fn class_row(row: ClassRow<'_>) -> Vec<(&'static str, Value)> {
    vec![
        ("oid", oid(row.oid)),
        ("relname", text(row.name)),
        ("relnamespace", oid(row.schema)),
        ("reltype", oid(0)),
        ("reloftype", oid(0)),
        ("relowner", oid(row.owner)),
        ("relam", oid(row.am)),
        ("relfilenode", oid(row.oid)),
        ("reltablespace", oid(0)),
        ("relpages", int4(0)),
        ("reltuples", Value::Float4(-1.0)),
        ("relallvisible", int4(0)),
        ("reltoastrelid", oid(0)),
        ("relhasindex", flag(row.has_index)),
        ("relisshared", flag(false)),
        ("relpersistence", letter(if row.temporary { 't' } else { 'p' })),
        ("relkind", letter(row.kind)),
        ("relnatts", int2(row.columns)),
        ("relchecks", int2(row.checks)),
        ("relhasrules", flag(row.has_rules)),
        ("relhastriggers", flag(row.has_triggers)),
        ("relhassubclass", flag(false)),
        ("relrowsecurity", flag(false)),
        ("relforcerowsecurity", flag(false)),
        ("relispopulated", flag(true)),
        ("relreplident", letter(if matches!(row.kind, 'r' | 'm') { 'd' } else { 'n' })),
        ("relispartition", flag(false)),
        ("relrewrite", oid(0)),
        ("relfrozenxid", oid(0)),
        ("relminmxid", oid(0)),
    ]
}

fn attribute(relation: u32, column: &Column, number: u16) -> Vec<(&'static str, Value)> {
    let info = registry::get(column.ty);
    let identity = match column.identity {
        None => 0,
        Some(Identity::Always) => b'a',
        Some(Identity::ByDefault) => b'd',
    };
    let len = info.map_or(-1, |info| i64::from(info.len));
    vec![
        ("attrelid", oid(relation)),
        ("attname", text(column.name.as_str())),
        ("atttypid", oid(column.ty.0)),
        ("attstattarget", int4(-1)),
        ("attlen", int2(len)),
        ("attnum", int2(i64::from(number))),
        ("attndims", int4(i64::from(column.ty.is_array()))),
        ("attcacheoff", int4(-1)),
        ("atttypmod", int4(i64::from(column.typmod))),
        ("attbyval", flag((1..=8).contains(&len))),
        ("attalign", letter(alignment(column.ty))),
        ("attstorage", letter(storage_letter(column.ty))),
        ("attcompression", Value::Char(0)),
        ("attnotnull", flag(column.not_null)),
        ("atthasdef", flag(column.default.is_some() && column.identity.is_none())),
        ("atthasmissing", flag(column.missing.is_some())),
        ("attidentity", Value::Char(identity)),
        ("attgenerated", Value::Char(0)),
        ("attisdropped", flag(false)),
        ("attislocal", flag(true)),
        ("attinhcount", int4(0)),
        ("attcollation", oid(collation(column.ty))),
    ]
}

/// `pg_attribute.attstorage`, as PostgreSQL chooses it by type.
pub(super) fn storage_letter(ty: DataType) -> char {
    match ty {
        DataType::NUMERIC | DataType::INET | DataType::CIDR => 'm',
        DataType::TSQUERY => 'p',
        _ if registry::get(ty).is_some_and(|info| info.len == -1) => 'x',
        _ => 'p',
    }
}

/// Defaults have no OIDs of their own: made from the table's and the column's.
pub(super) fn default_oid(relation: &Relation, column: ColumnId) -> u32 {
    0x4000_0000 | (relation.id.0 << 8) ^ u32::from(column.0)
}
