//! The system relations of `pg_catalog`, `information_schema` and `locus`. Their columns are those of PostgreSQL 15
//! (`system_columns.txt`, one line each); their rows come from `views`.

use std::{
    collections::BTreeMap,
    sync::{Arc, LazyLock},
};

use base::TableId;

use super::{Column, ColumnId, Relation, RelationKind, Schema, role::BOOTSTRAP_ROLE};
use crate::types::{DataType, registry};

pub const PG_CATALOG: &str = "pg_catalog";
pub const INFORMATION_SCHEMA: &str = "information_schema";
pub const LOCUS: &str = "locus";
pub const PG_CATALOG_OID: u32 = 11;
pub const PUBLIC_OID: u32 = 2200;
pub(super) const INFORMATION_SCHEMA_OID: u32 = 13207;
const LOCUS_OID: u32 = 13600;

/// `name oid kind: column type, …`
const COLUMNS: &str = include_str!("system_columns.txt");

struct Registry {
    by_id: BTreeMap<TableId, Arc<Relation>>,
    by_name: BTreeMap<(String, String), TableId>,
    schemas: Vec<Arc<Schema>>,
}

static REGISTRY: LazyLock<Registry> = LazyLock::new(|| {
    let schema =
        |oid, name: &str| Arc::new(Schema { oid, name: name.to_owned(), owner: BOOTSTRAP_ROLE.to_owned(), acl: None });
    let mut registry = Registry {
        by_id: BTreeMap::new(),
        by_name: BTreeMap::new(),
        schemas: vec![
            schema(PG_CATALOG_OID, PG_CATALOG),
            schema(INFORMATION_SCHEMA_OID, INFORMATION_SCHEMA),
            schema(LOCUS_OID, LOCUS),
        ],
    };
    for line in COLUMNS.lines() {
        let relation = parse_line(line, &registry.schemas).unwrap_or_else(|| panic!("malformed line: {line}"));
        registry.by_name.insert((relation.schema.clone(), relation.name.clone()), relation.id);
        registry.by_id.insert(relation.id, Arc::new(relation));
    }
    registry
});

fn parse_line(line: &str, schemas: &[Arc<Schema>]) -> Option<Relation> {
    let (head, columns) = line.split_once(": ")?;
    let mut words = head.split(' ');
    let (schema, name) = words.next()?.split_once('.')?;
    let oid = words.next()?.parse().ok()?;
    let schema = schemas.iter().find(|known| known.name == schema)?;
    let mut parsed = Vec::new();
    for (position, column) in columns.split(", ").enumerate() {
        let (name, ty) = column.split_once(' ')?;
        parsed.push(system_column(position as u16 + 1, name, column_type(ty)));
    }
    Some(Relation {
        id: TableId(oid),
        schema_oid: schema.oid,
        schema: schema.name.clone(),
        name: name.to_owned(),
        owner: schema.owner.clone(),
        version: 1,
        acl: None,
        column_acls: BTreeMap::new(),
        kind: RelationKind::System { columns: parsed },
    })
}

/// Types that we do not have are shown by the nearest that we have.
fn column_type(name: &str) -> DataType {
    match registry::by_name(name) {
        Some(info) if info.kind == 'b' => info.oid,
        _ if name == "xid" => DataType::OID,
        _ if name.starts_with('_') => DataType::TEXT_ARRAY,
        _ => DataType::TEXT,
    }
}

/// Whether a system view is for superusers only.
pub fn is_restricted(relation: &Relation) -> bool {
    let name = relation.name.as_str();
    match relation.schema.as_str() {
        LOCUS => matches!(name, "audit" | "verify_audit" | "hba" | "certificates" | "backups"),
        PG_CATALOG => matches!(name, "pg_authid" | "pg_shadow"),
        _ => false,
    }
}

/// The system's tables are tables, and its views are views: their OIDs tell.
pub fn is_table(relation: &Relation) -> bool {
    relation.id.0 < 12000
}

/// Whether it is one of [`relations`]. A sequence or a transition table is read like one, and is none.
pub fn is_built_in(relation: &Relation) -> bool {
    REGISTRY.by_id.contains_key(&relation.id) && is_system_schema(&relation.schema)
}

pub fn is_system_schema(name: &str) -> bool {
    matches!(name, PG_CATALOG | INFORMATION_SCHEMA | LOCUS)
}

pub fn relation(schema: &str, name: &str) -> Option<Arc<Relation>> {
    let id = REGISTRY.by_name.get(&(schema.to_owned(), name.to_owned()))?;
    relation_by_id(*id)
}

pub fn relation_by_id(id: TableId) -> Option<Arc<Relation>> {
    REGISTRY.by_id.get(&id).cloned()
}

pub fn schemas() -> &'static [Arc<Schema>] {
    &REGISTRY.schemas
}

pub fn relations() -> impl Iterator<Item = &'static Arc<Relation>> {
    REGISTRY.by_id.values()
}

/// A sequence as a relation of one row.
pub fn sequence_relation(sequence: &Relation) -> Arc<Relation> {
    let columns = [("last_value", DataType::INT8), ("log_cnt", DataType::INT8), ("is_called", DataType::BOOL)];
    let columns = columns.iter().zip(1..).map(|((name, ty), id)| system_column(id, name, *ty)).collect();
    Arc::new(Relation { kind: RelationKind::System { columns }, ..sequence.clone() })
}

fn system_column(id: u16, name: &str, ty: DataType) -> Column {
    Column {
        id: ColumnId(id),
        name: name.to_owned(),
        ty,
        typmod: -1,
        not_null: false,
        default: None,
        owned_sequence: None,
        missing: None,
        identity: None,
    }
}

pub(crate) fn kind_word(relation: &Relation) -> &'static str {
    match relation.kind {
        RelationKind::Table(_) if relation.materialized().is_some() => "materialized view",
        RelationKind::Table(_) => "table",
        RelationKind::Sequence(_) => "sequence",
        RelationKind::System { .. } if is_table(relation) => "table",
        RelationKind::View(_) | RelationKind::System { .. } => "view",
    }
}
