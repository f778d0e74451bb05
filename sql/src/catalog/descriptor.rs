//! Descriptors: what is stored about a relation. A descriptor is never changed in place; each change has a new version.
//! OIDs of relations are their `TableId`s (indexes have OIDs of their own).

use std::{collections::BTreeMap, sync::Arc};

use auth::privilege::{Acl, Object};
use base::{IndexId, TableId};
use serde::{Deserialize, Serialize};

use super::{
    details::{Materialized, TableDetails, or_default},
    remarks::Options,
};
use crate::types::DataType;

/// Identifies a column within its table for ever; also its `attnum`. Dropped ids are not reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ColumnId(pub u16);

impl ColumnId {
    /// In the key of an index: its next expression. No column has this number.
    pub const EXPRESSION: ColumnId = ColumnId(0);
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Schema {
    pub oid: u32,
    pub name: String,
    pub owner: String,
    /// Who may do what; `None`: what holds by itself.
    pub acl: Option<Acl>,
}

/// Anything that has a name in a schema and columns.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Relation {
    pub id: TableId,
    pub schema_oid: u32,
    pub schema: String,
    pub name: String,
    pub owner: String,
    /// Grows with every change.
    pub version: u64,
    /// Who may do what with the whole; `None`: what holds by itself.
    pub acl: Option<Acl>,
    /// Who may do what with single columns besides.
    pub column_acls: BTreeMap<ColumnId, Acl>,
    pub kind: RelationKind,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum RelationKind {
    Table(Table),
    Sequence(Sequence),
    View(View),
    /// A system view computed by the gateway (`pg_catalog`, `information_schema`, `locus`): its columns, and rows from
    /// `catalog::system` by name.
    System {
        columns: Vec<Column>,
    },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Table {
    /// Visible columns in order; the hidden row id of a table without a primary key is not among them.
    pub columns: Vec<Column>,
    pub next_column_id: u16,
    /// The primary index comes first: it holds the rows. Its key is the primary key, or a hidden unique row id (see
    /// [`Index::hidden_row_id`]).
    pub indexes: Vec<Index>,
    pub next_index_id: u32,
    pub checks: Vec<CheckConstraint>,
    pub foreign_keys: Vec<ForeignKey>,
    /// The domains of columns, whose own type is the domain's base type.
    #[serde(deserialize_with = "or_default")]
    pub domains: BTreeMap<ColumnId, DataType>,
    #[serde(deserialize_with = "or_default")]
    pub details: TableDetails,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Column {
    pub id: ColumnId,
    pub name: String,
    pub ty: DataType,
    /// PostgreSQL's type modifier; -1 for none.
    pub typmod: i32,
    pub not_null: bool,
    /// SQL text of the default; bound anew with the table.
    pub default: Option<String>,
    /// A sequence owned by this column (`SERIAL`), dropped with it.
    pub owned_sequence: Option<TableId>,
    /// The value of rows written before the column was added: evaluated once by ADD COLUMN.
    pub missing: Option<crate::types::Value>,
    pub identity: Option<Identity>,
}

impl Column {
    /// A column that has a name and a type and nothing else.
    pub fn plain(id: ColumnId, name: String, ty: DataType, typmod: i32) -> Column {
        Column {
            id,
            name,
            ty,
            typmod,
            not_null: false,
            default: None,
            owned_sequence: None,
            missing: None,
            identity: None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Identity {
    Always,
    ByDefault,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum IndexKind {
    /// Holds the rows.
    Primary,
    /// Holds primary keys (and INCLUDEd columns).
    Secondary,
    /// As `Secondary`, but not all rows have their entries yet: writers keep it, and nobody reads it (`ddl::build`).
    Building,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Index {
    /// The key space; a new one at TRUNCATE or rebuild.
    pub id: IndexId,
    /// The OID that `pg_class` shows.
    pub oid: u32,
    pub name: String,
    pub kind: IndexKind,
    pub unique: bool,
    /// Whether it backs a constraint: `PRIMARY KEY` or `UNIQUE` (then the index name is the constraint's).
    pub constraint: bool,
    pub columns: Vec<IndexColumn>,
    pub include: Vec<ColumnId>,
    /// The primary index of a table without a primary key: keyed by a hidden unique 64-bit row id (and not shown).
    pub hidden_row_id: bool,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct IndexColumn {
    pub column: ColumnId,
    pub descending: bool,
    pub nulls_first: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CheckConstraint {
    pub oid: u32,
    pub name: String,
    /// SQL text, as `pg_get_constraintdef` prints it within `CHECK (...)`.
    pub expression: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ForeignKeyAction {
    NoAction,
    Restrict,
    Cascade,
    SetNull,
    SetDefault,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ForeignKey {
    pub oid: u32,
    pub name: String,
    pub columns: Vec<ColumnId>,
    pub referenced_table: TableId,
    pub referenced_columns: Vec<ColumnId>,
    /// The unique index of the referenced table that is looked up.
    pub referenced_index: u32,
    pub on_delete: ForeignKeyAction,
    pub on_update: ForeignKeyAction,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Sequence {
    pub ty: DataType,
    pub start: i64,
    pub increment: i64,
    pub min: i64,
    pub max: i64,
    pub cycle: bool,
    pub cache: i64,
    pub owned_by: Option<(TableId, ColumnId)>,
    /// `UNLOGGED`, which is only shown. `None`: as the table of its column.
    #[serde(deserialize_with = "or_default")]
    pub is_unlogged: Option<bool>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct View {
    pub columns: Vec<Column>,
    /// The defining query's text, as it was written.
    pub query: String,
    /// What the names in it stand for.
    #[serde(deserialize_with = "or_default")]
    pub meanings: Meanings,
    /// The options of `WITH (…)`.
    #[serde(deserialize_with = "or_default")]
    pub options: Options,
    /// OIDs of the collations that columns have from those of tables.
    #[serde(deserialize_with = "or_default")]
    pub collations: BTreeMap<ColumnId, u32>,
    /// As [`Table::domains`].
    #[serde(deserialize_with = "or_default")]
    pub domains: BTreeMap<ColumnId, DataType>,
}

impl View {
    /// The option that has the view's conditions evaluated before those of its reader.
    pub const SECURITY_BARRIER: &str = "security_barrier";
    /// The option that has the view read with its reader's privileges instead of its owner's.
    pub const SECURITY_INVOKER: &str = "security_invoker";

    /// The option that refuses written rows which the view does not show: "local" or "cascaded".
    pub const CHECK_OPTION: &str = "check_option";

    pub fn is_on(&self, option: &str) -> bool {
        self.options.get(option).is_some_and(|value| value == "true")
    }
}

/// What the names in a text meant when it was written, and mean as long as it is kept: neither the reader's search path nor a
/// new name of what was meant makes a difference.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(from = "StoredMeanings", into = "StoredMeanings")]
pub struct Meanings {
    pub relations: Vec<NamedRelation>,
    pub objects: Vec<NamedObject>,
    /// How many fields the text has seen of composite types and of the row types of tables.
    pub widths: BTreeMap<DataType, usize>,
}

/// Records go by position, and others stand behind this one, so it cannot get a field. A width is stored as an object with a
/// name that no type has, `*3`.
#[derive(Serialize, Deserialize)]
struct StoredMeanings(Vec<NamedRelation>, Vec<NamedObject>);

impl From<Meanings> for StoredMeanings {
    fn from(Meanings { relations, mut objects, widths }: Meanings) -> StoredMeanings {
        let object = |(ty, fields): (DataType, usize)| NamedObject {
            ty: DataType::REGTYPE,
            name: format!("*{fields}"),
            oid: ty.0,
        };
        objects.extend(widths.into_iter().map(object));
        StoredMeanings(relations, objects)
    }
}

impl From<StoredMeanings> for Meanings {
    fn from(StoredMeanings(relations, mut objects): StoredMeanings) -> Meanings {
        let width = |object: &NamedObject| {
            let fields = object.name.strip_prefix('*').filter(|_| object.ty == DataType::REGTYPE)?;
            Some((DataType(object.oid), fields.parse::<usize>().ok()?))
        };
        let widths = objects.iter().filter_map(width).collect();
        objects.retain(|object| width(object).is_none());
        Meanings { relations, objects, widths }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NamedRelation {
    /// As it was written.
    pub schema: Option<String>,
    pub name: String,
    pub id: TableId,
    /// The columns that it had, and their names.
    pub columns: Vec<(ColumnId, String)>,
}

/// A literal that names an object, such as `'s'::regclass`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(from = "(DataType, String, u32)")]
pub struct NamedObject {
    pub ty: DataType,
    pub name: String,
    pub oid: u32,
}

impl From<(DataType, String, u32)> for NamedObject {
    /// A stored view may name a type of an extension by the OID that it once had.
    fn from((ty, name, oid): (DataType, String, u32)) -> NamedObject {
        let oid = if ty == DataType::REGTYPE { DataType::from(crate::types::StoredType(oid)).0 } else { oid };
        NamedObject { ty, name, oid }
    }
}

impl Relation {
    pub fn table(&self) -> Option<&Table> {
        match &self.kind {
            RelationKind::Table(table) => Some(table),
            _ => None,
        }
    }

    pub fn view(&self) -> Option<&View> {
        match &self.kind {
            RelationKind::View(view) => Some(view),
            _ => None,
        }
    }

    /// The domain that a column is declared with.
    pub fn domain_of(&self, column: ColumnId) -> Option<DataType> {
        let domains = self.table().map(|table| &table.domains).or(self.view().map(|view| &view.domains));
        domains?.get(&column).copied()
    }

    pub fn materialized(&self) -> Option<&Materialized> {
        self.table()?.details.materialized.as_ref()
    }

    /// The query of a view, plain or materialized, and what the names in it stand for.
    pub fn query(&self) -> Option<(&str, &Meanings)> {
        let plain = self.view().map(|view| (&*view.query, &view.meanings));
        plain.or_else(|| self.materialized().map(|view| (&*view.query, &view.meanings)))
    }

    /// OID of the collation that was named for a column.
    pub fn collation(&self, column: ColumnId) -> Option<u32> {
        match &self.kind {
            RelationKind::Table(table) => table.details.remarks.columns.get(&column)?.collation,
            RelationKind::View(view) => view.collations.get(&column).copied(),
            RelationKind::Sequence(_) | RelationKind::System { .. } => None,
        }
    }

    /// What its privileges are about.
    pub fn privilege_object(&self) -> Object {
        match self.kind {
            RelationKind::Sequence(_) => Object::Sequence,
            _ => Object::Table,
        }
    }

    /// Columns as `SELECT *` shows them.
    pub fn columns(&self) -> &[Column] {
        match &self.kind {
            RelationKind::Table(table) => &table.columns,
            RelationKind::View(view) => &view.columns,
            RelationKind::System { columns } => columns,
            RelationKind::Sequence(_) => &[],
        }
    }
}

impl Table {
    pub fn primary(&self) -> &Index {
        &self.indexes[0]
    }

    pub fn column(&self, id: ColumnId) -> Option<&Column> {
        self.columns.iter().find(|column| column.id == id)
    }

    /// Position of a column among the visible ones.
    pub fn slot(&self, id: ColumnId) -> Option<usize> {
        self.columns.iter().position(|column| column.id == id)
    }
}

impl Index {
    /// The primary index of a table without a primary key.
    pub fn hidden(id: IndexId) -> Index {
        Index {
            id,
            oid: id.0,
            name: String::new(),
            kind: IndexKind::Primary,
            unique: true,
            constraint: false,
            columns: Vec::new(),
            include: Vec::new(),
            hidden_row_id: true,
        }
    }

    /// Whether all rows are found by it.
    pub fn is_whole(&self) -> bool {
        self.kind != IndexKind::Building
    }
}

/// A shared relation.
pub type RelationRef = Arc<Relation>;
