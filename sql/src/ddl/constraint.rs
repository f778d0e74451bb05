//! Primary keys, UNIQUE and CHECK constraints.

use std::sync::Arc;

use sqlparser::ast::{self, TableConstraint};
use txn::SpanMode;

use super::{
    SchemaChange,
    callers::must_be_callable,
    exclusion::{enter_exclusion, verify_exclusive},
    names::{self, free_name},
    parameters::{OF_INDEXES, set_parameters},
    qualified, table_mut, table_of,
};
use crate::{
    bind,
    catalog::{
        CheckConstraint, ColumnId, Index, IndexColumn, IndexKind, Relation, Table, TableDetails, deparse,
        details::Unvalidated,
    },
    encode::key::is_indexable,
    error::{Result, SqlError, SqlState},
    names::fold,
    parse::{
        self,
        storage::{self, Parameter},
    },
    types::{DataType, Value},
};

/// A constraint as asked for, of a column or of the table.
pub enum Constraint {
    Key(KeySpec),
    Check { name: Option<String>, text: String, no_inherit: bool },
    Foreign(ForeignSpec),
    Exclusion(Box<ast::ExcludeConstraint>),
}

pub struct KeySpec {
    pub name: Option<String>,
    pub columns: Vec<String>,
    pub include: Vec<String>,
    pub parameters: Vec<Parameter>,
    pub primary: bool,
    /// `NULLS NOT DISTINCT`.
    pub nulls_are_equal: bool,
    /// Whether it is deferred from the beginning; `None`: it cannot be.
    pub deferrable: Option<bool>,
}

pub struct ForeignSpec {
    /// The columns that `ON DELETE SET …` names; none: all.
    pub set_on_delete: Vec<String>,
    pub name: Option<String>,
    pub columns: Vec<String>,
    pub table: ast::ObjectName,
    pub referenced: Vec<String>,
    pub on_delete: Option<ast::ReferentialAction>,
    pub on_update: Option<ast::ReferentialAction>,
    /// As [`KeySpec::deferrable`].
    pub deferrable: Option<bool>,
    /// `MATCH FULL`
    pub full_match: bool,
}

impl KeySpec {
    pub fn new(name: Option<String>, columns: Vec<String>, primary: bool) -> KeySpec {
        KeySpec {
            name,
            columns,
            include: Vec::new(),
            parameters: Vec::new(),
            primary,
            deferrable: None,
            nulls_are_equal: false,
        }
    }

    /// Notes what the descriptor of the key's index has no place for.
    fn describe(&self, index: u32, details: &mut TableDetails) -> Result<()> {
        details.indexes.entry(index).or_default().nulls_are_equal = self.nulls_are_equal;
        if let Some(deferred) = self.deferrable {
            details.deferrable.insert(index, deferred);
            details.primary_key = details.primary_key.or(self.primary.then_some(index));
        }
        set_parameters(&mut details.remarks.indexes.entry(index).or_default().options, OF_INDEXES, &self.parameters)
    }

    pub fn timed(self, characteristics: Option<&ast::ConstraintCharacteristics>) -> Result<KeySpec> {
        match timing(characteristics)? {
            Some(_) if self.nulls_are_equal => Err(SqlError::unsupported("a deferrable key with NULLS NOT DISTINCT")),
            deferrable => Ok(KeySpec { deferrable, ..self }),
        }
    }
}

impl ForeignSpec {
    pub fn new(key: &ast::ForeignKeyConstraint) -> Result<ForeignSpec> {
        if key.match_kind == Some(ast::ConstraintReferenceMatchKind::Partial) {
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, "MATCH PARTIAL not yet implemented"));
        }
        let names: Vec<String> = key.referred_columns.iter().map(fold).collect();
        let mut lists = names.split(|name| name == parse::ON_DELETE_SET).map(<[String]>::to_vec);
        Ok(ForeignSpec {
            deferrable: timing(key.characteristics.as_ref())?,
            name: key.name.as_ref().map(fold),
            columns: key.columns.iter().map(fold).collect(),
            referenced: lists.next().unwrap_or_default(),
            set_on_delete: lists.next().unwrap_or_default(),
            table: key.foreign_table.clone(),
            on_delete: key.on_delete,
            on_update: key.on_update,
            full_match: key.match_kind == Some(ast::ConstraintReferenceMatchKind::Full),
        })
    }
}

pub(super) fn timing(characteristics: Option<&ast::ConstraintCharacteristics>) -> Result<Option<bool>> {
    match characteristics {
        Some(given) if given.enforced == Some(false) => Err(SqlError::unsupported("a constraint that is not enforced")),
        Some(given) if given.deferrable == Some(false) && given.initially == Some(ast::DeferrableInitial::Deferred) => {
            let message = "constraint declared INITIALLY DEFERRED must be DEFERRABLE";
            Err(SqlError::new(SqlState::SYNTAX_ERROR, message))
        }
        given => Ok(parse::table::deferrable(given)),
    }
}

impl Constraint {
    pub fn of_table(constraint: &TableConstraint) -> Result<Constraint> {
        Ok(match constraint {
            TableConstraint::PrimaryKey(key) => {
                let mut spec = KeySpec::new(key.name.as_ref().map(fold), key_columns(&key.columns)?, true);
                (spec.include, spec.parameters) =
                    (key.include.iter().map(fold).collect(), storage::of_key(&key.index_options));
                Constraint::Key(spec.timed(key.characteristics.as_ref())?)
            }
            TableConstraint::Unique(key) => {
                let mut spec = KeySpec::new(key.name.as_ref().map(fold), key_columns(&key.columns)?, false);
                (spec.include, spec.parameters) =
                    (key.include.iter().map(fold).collect(), storage::of_key(&key.index_options));
                spec.nulls_are_equal = key.nulls_distinct == ast::NullsDistinctOption::NotDistinct;
                Constraint::Key(spec.timed(key.characteristics.as_ref())?)
            }
            TableConstraint::Check(check) => Constraint::Check {
                name: check.name.as_ref().map(fold),
                text: deparse::expression(&check.expr),

                no_inherit: check.no_inherit,
            },
            TableConstraint::ForeignKey(key) => Constraint::Foreign(ForeignSpec::new(key)?),
            TableConstraint::Exclude(exclusion) => Constraint::Exclusion(Box::new(exclusion.clone())),
            other => return Err(SqlError::unsupported(format!("the constraint {other}"))),
        })
    }
}

fn key_columns(columns: &[ast::IndexColumn]) -> Result<Vec<String>> {
    let name = |column: &ast::IndexColumn| match &column.column.expr {
        ast::Expr::Identifier(ident) => Ok(fold(ident)),
        other => Err(SqlError::new(SqlState::SYNTAX_ERROR, format!("syntax error at or near \"{other}\""))),
    };
    columns.iter().map(name).collect()
}

/// Adds a key or a check to a table without rows.
pub(super) async fn add_plain_constraint(
    change: &mut SchemaChange<'_>,
    relation: &mut Relation,
    constraint: Constraint,
) -> Result<()> {
    match constraint {
        Constraint::Key(spec) => {
            let index = key_index(change, relation, &spec).await?;
            install_key(table_mut(relation)?, index);
            Ok(())
        }
        Constraint::Check { name, text, no_inherit } => {
            let oid = add_check(change, relation, name, text).await?;
            table_mut(relation)?.details.remarks.uninherited.extend(no_inherit.then_some(oid));
            Ok(())
        }
        Constraint::Exclusion(syntax) => enter_exclusion(change, relation, &syntax).await.map(drop),
        Constraint::Foreign(_) => Err(SqlError::internal("foreign keys come last")),
    }
}

/// The index of a new key, in a new key space. For a primary key, makes its columns NOT NULL.
pub(super) async fn key_index(change: &mut SchemaChange<'_>, relation: &mut Relation, spec: &KeySpec) -> Result<Index> {
    let table_name = relation.name.clone();
    if spec.primary && table_of(relation)?.primary_key().is_some() {
        let message = format!("multiple primary keys for table \"{table_name}\" are not allowed");
        return Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message));
    }
    let mut columns = Vec::new();
    for name in &spec.columns {
        let table = table_of(relation)?;
        let Some(column) = table.columns.iter().find(|column| column.name == *name) else {
            let message = format!("column \"{name}\" named in key does not exist");
            return Err(SqlError::new(SqlState::UNDEFINED_COLUMN, message));
        };
        if columns.iter().any(|other: &IndexColumn| other.column == column.id) {
            let which = if spec.primary { "primary key" } else { "unique" };
            let message = format!("column \"{name}\" appears twice in {which} constraint");
            return Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message));
        }
        refuse_unordered(column.ty)?;
        columns.push(IndexColumn { column: column.id, descending: false, nulls_first: false });
    }
    let include = include_columns(table_of(relation)?, &spec.include)?;
    if spec.primary {
        let table = table_mut(relation)?;
        for column in &mut table.columns {
            column.not_null |= columns.iter().any(|key| key.column == column.id);
        }
    }
    let name = match spec.primary {
        true => index_name(change, relation, spec.name.clone(), None, "pkey")?,
        false => index_name(
            change,
            relation,
            spec.name.clone(),
            Some(&[&spec.columns[..], &spec.include].concat().join("_")),
            "key",
        )?,
    };
    let id = change.key_space().await?;
    spec.describe(id.0, &mut table_mut(relation)?.details)?;
    let immediate = spec.deferrable.is_none();
    Ok(Index {
        id,
        oid: id.0,
        name,
        kind: if spec.primary && immediate { IndexKind::Primary } else { IndexKind::Secondary },
        unique: immediate,
        constraint: true,
        columns,
        include,
        hidden_row_id: false,
    })
}

/// The name for the index of a constraint: the `given` one if it is free, else one that is made of `columns` and `suffix`.
pub(super) fn index_name(
    change: &SchemaChange<'_>,
    relation: &Relation,
    given: Option<String>,
    columns: Option<&str>,
    suffix: &str,
) -> Result<String> {
    let mut taken: Vec<String> = table_of(relation)?.indexes.iter().map(|index| index.name.clone()).collect();
    taken.push(relation.name.clone());
    match given {
        Some(name) if change.catalog.snapshot.named(&relation.schema, &name).is_some() || taken.contains(&name) => {
            Err(SqlError::new(SqlState::DUPLICATE_TABLE, format!("relation \"{name}\" already exists")))
        }
        Some(name) if table_of(relation)?.constraint_oid(&name).is_some() => {
            let message = format!("constraint \"{name}\" for relation \"{}\" already exists", relation.name);
            Err(SqlError::new(SqlState::DUPLICATE_OBJECT, message))
        }
        Some(name) => Ok(name),
        None => {
            taken.extend(constraint_names(table_of(relation)?));
            Ok(free_name(change, &relation.schema, &relation.name, columns, suffix, &taken))
        }
    }
}

/// Adds a check constraint to the descriptor, after binding it once. Rows are not looked at. Returns its OID.
pub(super) async fn add_check(
    change: &mut SchemaChange<'_>,
    relation: &mut Relation,
    name: Option<String>,
    text: String,
) -> Result<u32> {
    let bound = bind::bind_expression(&text, Some(&Arc::new(relation.clone())), None, &change.catalog)?;
    must_be_callable(change, &text, Some(relation))?;
    let table = table_of(relation)?;
    let taken = constraint_names(table);
    let name = match name {
        Some(name) if taken.contains(&name) => {
            let message = format!("constraint \"{name}\" for relation \"{}\" already exists", relation.name);
            return Err(SqlError::new(SqlState::DUPLICATE_OBJECT, message));
        }
        Some(name) => name,
        None => {
            // Named after the column when there is only one in it.
            let slots = bound.columns();
            let only = match &slots[..] {
                [slot] => table.columns.get(*slot).map(|column| column.name.clone()),
                _ => None,
            };
            names::free_among(&relation.name, only.as_deref(), "check", &taken)
        }
    };
    let oid = change.oid().await?;
    table_mut(relation)?.checks.push(CheckConstraint { oid, name, expression: text });
    Ok(oid)
}

pub(super) fn calls_volatile_routine(
    change: &SchemaChange<'_>,
    relation: &Relation,
    check: &CheckConstraint,
) -> Result<bool> {
    Ok(bind::bind_expression(&check.expression, Some(&Arc::new(relation.clone())), None, &change.catalog)?
        .calls_volatile_routine())
}

/// Fails when a row violates the check.
pub(super) async fn verify_check(
    change: &mut SchemaChange<'_>,
    relation: &Relation,
    check: &CheckConstraint,
) -> Result<()> {
    change.hold(relation.id, SpanMode::Redefinition).await?;
    let text = format!("SELECT 1 FROM {} WHERE NOT ({}) LIMIT 1", qualified(relation), check.expression);
    let rows = change.query_for_good(&text).await?;
    if rows.is_empty() { Ok(()) } else { Err(violated(relation, &check.name, &[])) }
}

/// Fails when a row has NULL in the column.
pub(super) async fn verify_not_null(change: &mut SchemaChange<'_>, relation: &Relation, column: &str) -> Result<()> {
    change.hold(relation.id, SpanMode::Redefinition).await?;
    // IS NULL would be true of a composite value whose fields are all NULL, too.
    let text =
        format!("SELECT 1 FROM {} WHERE num_nulls({}) = 1 LIMIT 1", qualified(relation), super::always_quoted(column));
    let rows = change.query_for_good(&text).await?;
    if rows.is_empty() { Ok(()) } else { Err(contains_nulls(relation, column)) }
}

/// Fails when rows share a key that a deferrable constraint is to keep unique, or conflict under `EXCLUDE`: building its index does not tell.
pub(super) async fn verify_unique(change: &mut SchemaChange<'_>, relation: &Relation, index: &Index) -> Result<()> {
    if !index.is_deferrable_key() {
        return Ok(());
    }
    let table = table_of(relation)?;
    if table.exclusion(index).is_some() {
        return verify_exclusive(change, relation, index).await;
    }
    let names: Vec<String> = index
        .columns
        .iter()
        .filter_map(|key| table.column(key.column))
        .map(|column| super::always_quoted(&column.name))
        .collect();
    let text = format!(
        "SELECT 1 FROM {0} WHERE num_nulls({1}) = 0 GROUP BY {1} HAVING count(*) > 1 LIMIT 1",
        qualified(relation),
        names.join(", ")
    );
    if change.query(&text).await?.0.is_empty() {
        return Ok(());
    }
    Err(super::backfill::not_unique(index).detail("Rows have the same key.").table(&relation.schema, &relation.name))
}

/// Puts the index of a key where it belongs; the hidden primary index that it replaces.
pub fn install_key(table: &mut Table, index: Index) -> Option<Index> {
    if index.kind == IndexKind::Primary {
        return Some(std::mem::replace(&mut table.indexes[0], index));
    }
    table.indexes.push(index);
    None
}

pub fn include_columns(table: &Table, names: &[String]) -> Result<Vec<ColumnId>> {
    let find = |name: &String| match table.columns.iter().find(|column| column.name == *name) {
        Some(column) => Ok(column.id),
        None => Err(SqlError::new(SqlState::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist"))),
    };
    names.iter().map(find).collect()
}

pub fn refuse_unordered(ty: DataType) -> Result<()> {
    if is_indexable(ty) {
        return Ok(());
    }
    if ty != DataType::JSON {
        return Err(SqlError::unsupported(format!("an index on a column of type {ty}")));
    }
    let message = "data type json has no default operator class for access method \"btree\"";
    Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message)
        .hint("You must specify an operator class for the index or define a default operator class for the data type."))
}

/// The names of all constraints of a table.
pub fn constraint_names(table: &Table) -> Vec<String> {
    let keys = table.indexes.iter().filter(|index| index.constraint).map(|index| index.name.clone());
    let checks = table.checks.iter().map(|check| check.name.clone());
    keys.chain(checks).chain(table.foreign_keys.iter().map(|key| key.name.clone())).collect()
}

/// The error for a stored row that does not pass a new check.
pub(super) fn violated(relation: &Relation, check: &str, row: &[Value]) -> SqlError {
    let why = relation.table().and_then(|table| table.details.unvalidated.get(&table.constraint_oid(check)?));
    if let Some(Unvalidated::NotNull(ids)) = why
        && let Some((column, _)) =
            relation.columns().iter().zip(row).find(|(column, value)| ids.contains(&column.id) && value.is_null())
    {
        return contains_nulls(relation, &column.name);
    }
    let message = format!("check constraint \"{check}\" of relation \"{}\" is violated by some row", relation.name);
    SqlError::new(SqlState::CHECK_VIOLATION, message).table(&relation.schema, &relation.name).constraint(check)
}

pub(super) fn contains_nulls(relation: &Relation, column: &str) -> SqlError {
    let message = format!("column \"{column}\" of relation \"{}\" contains null values", relation.name);
    SqlError::new(SqlState::NOT_NULL_VIOLATION, message).table(&relation.schema, &relation.name).column(column)
}
