//! The storage parameters `copies` and `locality`, as policies for spans of keys.
//!
//! A table's wish covers all keys with its OID, so it holds for new indexes and across TRUNCATE and rewrites without another word to
//! storage. An index's wish covers its key space, and takes from the table what it does not say itself.

use base::{IndexId, Span, TableId};
use txn::{Locality, Policies, Policy};

use super::{Relation, Snapshot, records::index_prefix, remarks::Options, store::CATALOG_TABLE};
use crate::error::{Result, SqlError, SqlState};

pub const COPIES: &str = "copies";
pub const LOCALITY: &str = "locality";

/// What a table, or one of its indexes, says of its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wish {
    /// The name of the index; `None`: the whole table.
    pub index: Option<String>,
    pub span: Span,
    pub policy: Policy,
}

/// Returns the wishes of a relation, that of the whole first.
pub fn wishes(relation: &Relation) -> Vec<Wish> {
    let Some(table) = relation.table() else { return Vec::new() };
    let whole = policy(&table.details.options, &Policy::default());
    let inherited = whole.clone().unwrap_or_default();
    let of_indexes = table.indexes.iter().filter_map(|index| {
        let policy = policy(&table.details.remarks.indexes.get(&index.oid)?.options, &inherited)?;
        Some(Wish { index: Some(index.name.clone()), span: Span::prefix(&index_prefix(relation.id, index.id)), policy })
    });
    let whole = whole.map(|policy| Wish { index: None, span: span_of(relation.id), policy });
    whole.into_iter().chain(of_indexes).collect()
}

/// Returns the policies that follow from the wishes in all databases. The catalog gets as many copies as the table that has the most:
/// no table can be read without it.
pub fn policies(catalog: &Snapshot) -> Policies {
    let mut policies = Policies::default();
    for wish in catalog.relations_everywhere().flat_map(|relation| wishes(relation)) {
        policies.set(&wish.span, wish.policy);
    }
    let of_catalog = Policy { copies: policies.copies_max(), ..Policy::default() };
    policies.set(&span_of(CATALOG_TABLE), of_catalog);
    policies
}

/// Reads a value of [`COPIES`]; 22023 if it is none.
pub fn copies(value: &str) -> Result<usize> {
    value
        .parse()
        .ok()
        .filter(|copies| Policy::COPIES.contains(copies))
        .ok_or_else(|| invalid(COPIES, value).detail("Valid values are \"3\", \"5\", \"7\" and \"9\"."))
}

/// Reads a value of [`LOCALITY`]; 22023 if it is none. The empty one lets an index lie anywhere.
pub fn locality(value: &str) -> Result<Locality> {
    value.parse().map_err(|reason: String| invalid(LOCALITY, value).detail(format!("The value is refused: {reason}.")))
}

/// All key spaces of a table. Its ends are whole prefixes, by which views name the ranges that begin there.
fn span_of(table: TableId) -> Span {
    Span::new(index_prefix(table, IndexId(0)), index_prefix(TableId(table.0.saturating_add(1)), IndexId(0)))
}

fn invalid(name: &str, value: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid value for option \"{name}\": {value}"))
}

/// `None` if the options say nothing of it. Their values were checked when they were set.
fn policy(options: &Options, inherited: &Policy) -> Option<Policy> {
    let copies = options.get(COPIES).and_then(|value| copies(value).ok());
    let locality = options.get(LOCALITY).and_then(|value| locality(value).ok());
    (copies.is_some() || locality.is_some()).then(|| Policy {
        copies: copies.unwrap_or(inherited.copies),
        locality: locality.unwrap_or_else(|| inherited.locality.clone()),
    })
}
