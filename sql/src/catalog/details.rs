//! What few tables have besides columns, indexes and constraints.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{
    Column, ColumnId, ForeignKey, Index, Relation, Table,
    descriptor::Meanings,
    remarks::{Options, Remarks},
};
pub(super) use crate::types::user::or_default;
use crate::{
    error::{SqlError, SqlState},
    types::DataType,
};

/// Fields are appended. A descriptor of an earlier version ends before them, and has none of it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TableDetails {
    /// Deferrable constraints by OID (a key's is that of its index), and whether they are deferred from the beginning.
    #[serde(deserialize_with = "or_default")]
    pub deferrable: BTreeMap<u32, bool>,
    /// OID of the primary key's index where the key is deferrable: the rows themselves are keyed by a hidden row id then.
    #[serde(deserialize_with = "or_default")]
    pub primary_key: Option<u32>,
    /// What indexes (by OID) have in the places of [`ColumnId::EXPRESSION`], in order.
    #[serde(deserialize_with = "or_default")]
    pub expressions: BTreeMap<u32, Vec<IndexExpression>>,
    /// Which rows partial indexes have, as SQL text.
    #[serde(deserialize_with = "or_default")]
    pub predicates: BTreeMap<u32, String>,
    /// Columns that are computed from the others whenever a row is written (`GENERATED ALWAYS AS (…) STORED`), as SQL text.
    #[serde(deserialize_with = "or_default")]
    pub generated: BTreeMap<ColumnId, String>,
    /// What ALTER COLUMN says of how a column is kept. It is shown, and makes no difference.
    #[serde(deserialize_with = "or_default")]
    pub columns: BTreeMap<ColumnId, ColumnDetails>,
    /// Storage parameters, which make none either, except those of `placement`.
    #[serde(deserialize_with = "or_default")]
    pub options: Options,
    /// OID of the index by which CLUSTER would order the rows. They have the order of the primary key; it is shown.
    #[serde(deserialize_with = "or_default")]
    pub clustered: Option<u32>,
    /// OIDs of the foreign keys whose columns are NULL together or not at all (`MATCH FULL`).
    #[serde(deserialize_with = "or_default")]
    pub full_matches: BTreeSet<u32>,
    /// The options of indexes, by OID, where they are not the defaults.
    #[serde(deserialize_with = "or_default")]
    pub indexes: BTreeMap<u32, IndexOptions>,
    /// Checks and foreign keys, by OID, that hold for what is written and may not for older rows.
    #[serde(deserialize_with = "or_default")]
    pub unvalidated: BTreeMap<u32, Unvalidated>,
    #[serde(deserialize_with = "or_default")]
    pub rekeying: Option<Rekeying>,
    /// `DISABLE TRIGGER ALL`: changes of this table check no foreign key and start no action of one.
    #[serde(deserialize_with = "or_default")]
    pub skips_foreign_keys: bool,
    /// `UNLOGGED`. It is shown; the rows are as durable as all others.
    #[serde(deserialize_with = "or_default")]
    pub is_unlogged: bool,
    /// `REPLICA IDENTITY`, where one was named: the letter of `pg_class.relreplident`, and the OID of its index.
    #[serde(deserialize_with = "or_default")]
    pub replica_identity: Option<(char, Option<u32>)>,
    /// The operators of `EXCLUDE` constraints, by the OID of the index: one for each part of its key.
    #[serde(deserialize_with = "or_default")]
    pub exclusions: BTreeMap<u32, Vec<String>>,
    #[serde(deserialize_with = "or_default")]
    pub materialized: Option<Materialized>,
    #[serde(deserialize_with = "or_default")]
    pub remarks: Remarks,
    /// While there is a [`Rekeying`]: the columns of the new key's `INCLUDE`.
    #[serde(deserialize_with = "or_default")]
    pub coming_include: Vec<ColumnId>,
    /// The columns of `ON DELETE SET NULL (…)` and `SET DEFAULT (…)`, by the OID of the foreign key.
    #[serde(deserialize_with = "or_default")]
    pub set_on_delete: BTreeMap<u32, Vec<ColumnId>>,
    /// How often it was emptied: by this a stream of changes tells TRUNCATE from a rewrite.
    #[serde(deserialize_with = "or_default")]
    pub truncations: u64,
}

/// What makes a table a materialized view: nothing but `REFRESH` writes its rows.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Materialized {
    /// False after `WITH NO DATA`: it cannot be read.
    pub is_populated: bool,
    pub query: String,
    pub meanings: Meanings,
}

/// Why a constraint is not known to hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Unvalidated {
    /// `NOT VALID`.
    Declared,
    /// A job is verifying it, and drops it if it does not hold.
    New,
    /// As `New`, for a check that stands in for NOT NULL on these columns until then.
    NotNull(Vec<ColumnId>),
}

/// A primary key that a job is giving to a table (`ddl::job`). All numbers are OIDs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rekeying {
    /// A unique index that includes all columns: its entries will be the rows.
    pub key: u32,
    /// The check that its columns are not NULL.
    pub check: u32,
    /// Copies of the other indexes that name rows by the new key, each with the index whose entries it will replace.
    pub shadows: BTreeMap<u32, u32>,
}

/// What CREATE INDEX says besides the key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexOptions {
    pub method: Method,
    /// Operator classes that were named, by position in the key.
    pub classes: BTreeMap<usize, String>,
    /// `NULLS NOT DISTINCT`.
    pub nulls_are_equal: bool,
}

/// The access method as it was asked for. There are two structures behind these: ordered and inverted indexes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Method {
    #[default]
    BTree,
    Hash,
    Gist,
    Gin,
    Brin,
}

impl Method {
    /// With their names and OIDs in `pg_am`, in the order of the variants.
    pub const ALL: [(Method, &'static str, u32); 5] = [
        (Method::BTree, "btree", 403),
        (Method::Hash, "hash", 405),
        (Method::Gist, "gist", 783),
        (Method::Gin, "gin", 2742),
        (Method::Brin, "brin", 3580),
    ];

    pub fn name(self) -> &'static str {
        Method::ALL[self as usize].1
    }

    pub fn oid(self) -> u32 {
        Method::ALL[self as usize].2
    }

    pub fn is_inverted(self) -> bool {
        matches!(self, Method::Gin | Method::Gist)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ColumnDetails {
    pub statistics: Option<i32>,
    /// The letter of `pg_attribute.attstorage`.
    pub storage: Option<char>,
}

/// A part of an index's key that is computed from the row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexExpression {
    /// The function's, or `expr`: how the index shows it among its columns.
    pub name: String,
    pub text: String,
    pub ty: DataType,
}

impl IndexExpression {
    pub fn is_call(&self) -> bool {
        self.text.ends_with(')') && !self.text.starts_with('(') && self.name != "expr"
    }

    /// As a part of a key is shown: in parentheses unless it is a call.
    pub fn shown(&self) -> String {
        let is_enclosed = self.text.starts_with('(') && self.text.ends_with(')');
        if self.is_call() || is_enclosed { self.text.clone() } else { format!("({})", self.text) }
    }
}

/// Something that an index needs of a row besides its columns.
pub struct Computed<'t> {
    /// OID of the index.
    pub index: u32,
    pub text: &'t str,
    pub ty: DataType,
    pub is_predicate: bool,
}

impl TableDetails {
    /// Returns the texts of all that indexes and generated columns compute.
    pub(crate) fn texts(&mut self) -> impl Iterator<Item = &mut String> {
        let expressions = self.expressions.values_mut().flatten().map(|expression| &mut expression.text);
        expressions.chain(self.predicates.values_mut()).chain(self.generated.values_mut())
    }

    /// The same, and the query of a materialized view.
    pub(crate) fn texts_and_query(&mut self) -> impl Iterator<Item = &mut String> {
        let expressions = self.expressions.values_mut().flatten().map(|expression| &mut expression.text);
        let query = self.materialized.iter_mut().map(|view| &mut view.query);
        expressions.chain(self.predicates.values_mut()).chain(self.generated.values_mut()).chain(query)
    }

    /// The texts of what these indexes compute.
    pub(crate) fn texts_of(&mut self, indexes: &[u32]) -> impl Iterator<Item = &mut String> {
        let expressions = self.expressions.iter_mut().filter(move |(index, _)| indexes.contains(index));
        let expressions = expressions.flat_map(|(_, own)| own).map(|expression| &mut expression.text);
        let predicates = self.predicates.iter_mut().filter(move |(index, _)| indexes.contains(index));
        expressions.chain(predicates.map(|(_, text)| text))
    }

    /// Forgets what belonged to parts that the table has lost.
    pub(super) fn tidy(&mut self, known: impl Fn(u32) -> bool) {
        self.deferrable.retain(|oid, _| known(*oid));
        self.unvalidated.retain(|oid, _| known(*oid));
        self.set_on_delete.retain(|oid, _| known(*oid));
        self.full_matches.retain(|oid| known(*oid));
        self.primary_key = self.primary_key.filter(|oid| known(*oid));
        self.clustered = self.clustered.filter(|oid| known(*oid));
        self.expressions.retain(|oid, _| known(*oid));
        self.predicates.retain(|oid, _| known(*oid));
        self.exclusions.retain(|oid, _| known(*oid));
        self.indexes.retain(|oid, options| known(*oid) && *options != IndexOptions::default());
    }
}

impl Table {
    /// What indexes need of a row besides its columns. These values stand behind the storage row in this order while it is written
    /// (`Target::complete`); nothing of them is stored but the keys.
    pub fn computed(&self) -> Vec<Computed<'_>> {
        let TableDetails { expressions, predicates, .. } = &self.details;
        if expressions.is_empty() && predicates.is_empty() {
            return Vec::new();
        }
        let mut computed = Vec::new();
        for index in self.indexes.iter().map(|index| index.oid) {
            let own = expressions.get(&index).into_iter().flatten();
            computed.extend(own.map(|own| Computed { index, text: &own.text, ty: own.ty, is_predicate: false }));
            let predicate = predicates.get(&index);
            computed.extend(predicate.map(|text| Computed { index, text, ty: DataType::BOOL, is_predicate: true }));
        }
        computed
    }

    pub fn index_options(&self, index: &Index) -> IndexOptions {
        self.details.indexes.get(&index.oid).cloned().unwrap_or_default()
    }

    /// The operators of the `EXCLUDE` constraint that an index backs.
    pub fn exclusion(&self, index: &Index) -> Option<&[String]> {
        self.details.exclusions.get(&index.oid).map(Vec::as_slice)
    }

    /// Whether an index backs a primary key or a UNIQUE constraint.
    pub fn is_key(&self, index: &Index) -> bool {
        index.constraint && self.exclusion(index).is_none()
    }

    /// The positions of the parts of a key, in the order in which its entries have them. For `EXCLUDE` those that are compared by `=` come
    /// first and those by `&&` next, so that rows which may conflict lie together.
    pub fn key_order(&self, index: &Index) -> Vec<usize> {
        let mut order: Vec<usize> = (0..index.columns.len()).collect();
        if let Some(operators) = self.exclusion(index) {
            order.sort_by_key(|at| (operators[*at] != "=", operators[*at] != "&&"));
        }
        order
    }

    /// Whether an index leaves rows out or has something else than columns in its key.
    pub fn is_computed(&self, index: &Index) -> bool {
        self.details.expressions.contains_key(&index.oid) || self.details.predicates.contains_key(&index.oid)
    }

    /// The columns of an index as of a relation: those of the key, then those that are INCLUDEd.
    pub fn index_columns(&self, index: &Index) -> Vec<Column> {
        let mut expressions = self.details.expressions.get(&index.oid).into_iter().flatten();
        let mut of_expression = || {
            let IndexExpression { name, ty, .. } = expressions.next()?.clone();
            let (id, typmod) = (ColumnId::EXPRESSION, -1);
            let (default, owned_sequence, missing, identity) = (None, None, None, None);
            Some(Column { id, name, ty, typmod, not_null: false, default, owned_sequence, missing, identity })
        };
        let ids = index.columns.iter().map(|key| key.column).chain(index.include.iter().copied());
        let columns = ids.filter_map(|id| match id {
            ColumnId::EXPRESSION => of_expression(),
            id => self.column(id).cloned(),
        });
        columns.collect()
    }

    /// The parts of an index's key as definitions show them; `quote` is for the names of columns.
    pub fn key_parts(&self, index: &Index, quote: impl Fn(&str) -> String) -> Vec<String> {
        let mut expressions = self.details.expressions.get(&index.oid).into_iter().flatten();
        let shown = index.columns.iter().map(|key| match key.column {
            ColumnId::EXPRESSION => expressions.next().map_or("?".to_owned(), IndexExpression::shown),
            id => self.column(id).map_or("?".to_owned(), |column| quote(&column.name)),
        });
        shown.collect()
    }

    /// The index of the primary key, if the table has one.
    pub fn primary_key(&self) -> Option<&Index> {
        let deferrable = |oid| self.indexes.iter().find(|index| index.oid == oid);
        self.details.primary_key.map_or_else(|| Some(self.primary()).filter(|index| !index.hidden_row_id), deferrable)
    }

    pub fn is_primary_key(&self, index: &Index) -> bool {
        self.primary_key().is_some_and(|key| key.oid == index.oid)
    }

    /// Returns true if a check or foreign key is known to hold for all rows.
    pub fn is_validated(&self, oid: u32) -> bool {
        !self.details.unvalidated.contains_key(&oid)
    }

    /// Returns true if an index or constraint is there for a job, and goes if that fails.
    pub fn is_provisional(&self, oid: u32) -> bool {
        self.indexes.iter().any(|index| index.oid == oid && !index.is_whole())
            || self.details.unvalidated.get(&oid).is_some_and(|why| *why != Unvalidated::Declared)
    }

    /// Returns the primary key to be, if `index` names rows by it already.
    pub fn coming_key_for(&self, index: &Index) -> Option<&Index> {
        let rekeying = self.details.rekeying.as_ref().filter(|rekeying| rekeying.shadows.contains_key(&index.oid))?;
        self.indexes.iter().find(|key| key.oid == rekeying.key)
    }

    /// The OID of a constraint by name; a key has that of its index.
    pub fn constraint_oid(&self, name: &str) -> Option<u32> {
        let keys = self.indexes.iter().filter(|index| index.constraint).map(|index| (&index.name, index.oid));
        let checks = self.checks.iter().map(|check| (&check.name, check.oid));
        let foreign = self.foreign_keys.iter().map(|key| (&key.name, key.oid));
        keys.chain(checks).chain(foreign).find(|(known, _)| *known == name).map(|(_, oid)| oid)
    }

    /// Returns the OIDs of its indexes and constraints.
    pub(crate) fn part_oids(&self) -> impl Iterator<Item = u32> {
        let constraints = self.checks.iter().map(|check| check.oid).chain(self.foreign_keys.iter().map(|key| key.oid));
        self.indexes.iter().map(|index| index.oid).chain(constraints)
    }

    /// Forgets the details of indexes and constraints that are gone.
    pub(crate) fn tidy_details(&mut self) {
        let oids: Vec<u32> = self.part_oids().collect();
        self.details.tidy(|oid| oids.contains(&oid));
        let columns: Vec<ColumnId> = self.columns.iter().map(|column| column.id).collect();
        self.details.generated.retain(|id, _| columns.contains(id));
        self.details.columns.retain(|id, _| columns.contains(id));
        self.details.remarks.tidy(&oids, &columns);
    }
}

impl Index {
    /// Whether it backs a UNIQUE constraint whose keys may be there twice for a while, or `EXCLUDE`. Its entries are those of an index that is not
    /// unique; the constraint is checked when a statement or the transaction ends.
    pub fn is_deferrable_key(&self) -> bool {
        self.constraint && !self.unique
    }
}

/// 23503 for a key of which some columns are NULL, where `MATCH FULL` wants all or none.
pub(crate) fn partly_null(relation: &Relation, key: &ForeignKey) -> SqlError {
    let message =
        format!("insert or update on table \"{}\" violates foreign key constraint \"{}\"", relation.name, key.name);
    SqlError::new(SqlState::FOREIGN_KEY_VIOLATION, message)
        .detail("MATCH FULL does not allow mixing of null and nonnull key values.")
        .table(&relation.schema, &relation.name)
        .constraint(&key.name)
}
