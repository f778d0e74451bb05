//! CREATE TABLE, also AS a query and LIKE another table.

use std::{slice, sync::Arc};

use base::TableId;
use sqlparser::ast;

use super::{
    SchemaChange,
    column::{ColumnSpec, column_spec},
    constraint::{Constraint, add_plain_constraint},
    domain::domains_of,
    foreign::{add_foreign_key, stored},
    index_key::check_generated,
    like::{columns_like, complete_like},
    names::free_name,
    parameters::{OF_TABLES, set_parameters},
    qualified,
    sequences::{sequence_of, store_sequence},
    table_mut,
    temporary::schema_for,
};
use crate::{
    bind::{self, BindOptions},
    catalog::{Column, ColumnId, Index, Relation, RelationKind, Schema, Table, TableDetails},
    error::{Result, SqlError, SqlState},
    names::{always_quoted, object_name},
    parse::{Body, Like, storage},
    types::DataType,
};

/// As many columns as PostgreSQL allows.
const COLUMNS_MAX: usize = 1600;

pub(super) async fn create_table(change: &mut SchemaChange<'_>, create: &ast::CreateTable) -> Result<()> {
    refuse_unsupported(create)?;
    let (schema, name) = object_name(&create.name)?;
    let schema = schema_for(change, create.temporary, schema.as_deref(), &name).await?;
    if is_taken(change, &schema, &name, create.if_not_exists)? {
        return Ok(());
    }
    let mut constraints = Vec::new();
    let mut specs = Vec::new();
    let mut models = Vec::new();
    for definition in &create.columns {
        if let Some(like) = Like::of_column(&definition.name) {
            specs.extend(columns_like(change, &like, specs.len(), &mut constraints)?);
            models.push(like);
            continue;
        }
        let id = ColumnId(specs.len() as u16 + 1);
        specs.push(column_spec(change, &name, definition, id, &mut constraints)?);
    }
    for constraint in &create.constraints {
        constraints.push(Constraint::of_table(constraint)?);
    }
    let mut relation =
        new_table(change, &schema, &name, specs.iter().map(|spec| spec.column.clone()).collect()).await?;
    note_storage(&mut relation, create)?;
    finish_table(change, relation, specs, constraints).await?;
    for like in &models {
        complete_like(change, like, &create.name).await?;
    }
    Ok(())
}

fn note_storage(relation: &mut Relation, create: &ast::CreateTable) -> Result<()> {
    let details = &mut table_mut(relation)?.details;
    details.is_unlogged = create.unlogged;
    set_parameters(&mut details.options, OF_TABLES, &storage::of_relation(&create.table_options)?)
}

/// Whether the name is in use: an error, or with `IF NOT EXISTS` a notice.
pub(super) fn is_taken(
    change: &mut SchemaChange<'_>,
    schema: &Schema,
    name: &str,
    if_not_exists: bool,
) -> Result<bool> {
    if change.catalog.snapshot.named(&schema.name, name).is_none() {
        return is_no_type(change, &schema.name, name).map(|()| false);
    }
    if if_not_exists {
        change.notice(SqlState::DUPLICATE_TABLE, format!("relation \"{name}\" already exists, skipping"));
        return Ok(true);
    }
    Err(SqlError::new(SqlState::DUPLICATE_TABLE, format!("relation \"{name}\" already exists")))
}

/// Tables and views have types of their names.
pub(super) fn is_no_type(change: &SchemaChange<'_>, schema: &str, name: &str) -> Result<()> {
    if change.catalog.snapshot.type_named(schema, name).is_none() {
        return Ok(());
    }
    let hint = "A relation has an associated type of the same name, so you must use a name that doesn't conflict with any \
                existing type.";
    Err(SqlError::new(SqlState::DUPLICATE_OBJECT, format!("type \"{name}\" already exists")).hint(hint))
}

/// A table without constraints, keyed by a hidden row id. Not stored yet.
pub(super) async fn new_table(
    change: &mut SchemaChange<'_>,
    schema: &Schema,
    name: &str,
    columns: Vec<Column>,
) -> Result<Relation> {
    if columns.len() > COLUMNS_MAX {
        let message = format!("tables can have at most {COLUMNS_MAX} columns");
        return Err(SqlError::new(SqlState("54011"), message));
    }
    for (position, column) in columns.iter().enumerate() {
        if columns[..position].iter().any(|other| other.name == column.name) {
            let message = format!("column \"{}\" specified more than once", column.name);
            return Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message));
        }
    }
    let id = change.oid().await?;
    let table = Table {
        next_column_id: columns.len() as u16 + 1,
        columns,
        indexes: vec![hidden_primary(change).await?],
        next_index_id: 1,
        checks: Vec::new(),
        foreign_keys: Vec::new(),
        domains: Default::default(),
        details: TableDetails::default(),
    };
    Ok(change.relation(id, schema, name, RelationKind::Table(table)))
}

pub(super) async fn hidden_primary(change: &mut SchemaChange<'_>) -> Result<Index> {
    change.key_space().await.map(Index::hidden)
}

/// Sequences, keys, checks, and at last foreign keys, which may point to the table itself.
async fn finish_table(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    specs: Vec<ColumnSpec>,
    constraints: Vec<Constraint>,
) -> Result<()> {
    for spec in &specs {
        if let Some(domain) = spec.domain {
            table_mut(&mut relation)?.domains.insert(spec.column.id, domain);
        }
        if let Some(text) = &spec.generated {
            table_mut(&mut relation)?.details.generated.insert(spec.column.id, text.clone());
        }
        table_mut(&mut relation)?
            .details
            .remarks
            .columns
            .extend(spec.remarks().map(|remarks| (spec.column.id, remarks)));
        if let Some(wanted) = &spec.sequence {
            add_column_sequence(change, &mut relation, spec.column.id, wanted).await?;
        }
    }
    let (foreign, other): (Vec<_>, Vec<_>) =
        constraints.into_iter().partition(|constraint| matches!(constraint, Constraint::Foreign(_)));
    for constraint in other {
        add_plain_constraint(change, &mut relation, constraint).await?;
    }
    let id = relation.id;
    let relation = change.put(relation)?;
    check_defaults(change, &relation)?;
    check_generated(change, &relation)?;
    for constraint in foreign {
        add_foreign_key(change, id, constraint).await?;
    }
    Ok(())
}

/// Binds every default of a stored table once, so that a bad one is refused now.
pub(super) fn check_defaults(change: &SchemaChange<'_>, relation: &Relation) -> Result<()> {
    if relation.columns().iter().all(|column| column.default.is_none()) {
        return Ok(());
    }
    let text = format!("INSERT INTO {} DEFAULT VALUES", qualified(relation));
    let options = BindOptions { source: &text, parameters: &[] };
    match crate::parse::parse(&text)?.into_iter().next().map(|parsed| parsed.body) {
        Some(Body::Sql(syntax)) => bind::bind_statement(&syntax, &change.catalog, &options).map(|_| ()),
        _ => Err(SqlError::internal("an internal statement is none")),
    }
}

/// Returns the query with a schema before `name`, where that means a relation which a new table of this name would hide.
fn unshadowed(query: &ast::Query, name: &str, mentions: &[bind::Mention]) -> ast::Query {
    let mut query = query.clone();
    let Some(hidden) = mentions.iter().find(|mention| mention.schema.is_none() && mention.name == name) else {
        return query;
    };
    let schema = ast::ObjectNamePart::Identifier(ast::Ident::with_quote('"', &hidden.relation.schema));
    let _ = crate::parse::walk::relations_mut(&mut query, |relation| {
        if object_name(relation).is_ok_and(|(schema, found)| schema.is_none() && found == name) {
            relation.0.insert(0, schema.clone());
        }
        std::ops::ControlFlow::<()>::Continue(())
    });
    query
}

pub(super) async fn create_table_as(change: &mut SchemaChange<'_>, create: &ast::CreateTable) -> Result<String> {
    refuse_unsupported(create)?;
    let Some(query) = &create.query else { return Err(SqlError::internal("CREATE TABLE AS without a query")) };
    let (schema, name) = object_name(&create.name)?;
    let schema = schema_for(change, create.temporary, schema.as_deref(), &name).await?;
    if is_taken(change, &schema, &name, create.if_not_exists)? {
        return Ok("CREATE TABLE AS".to_owned());
    }
    let session = Arc::clone(&change.environment.eval.session);
    let options = BindOptions { source: change.source, parameters: &[] };
    let bound = match &change.constants {
        Some(constants) => {
            bind::bind_statement_within(&ast::Statement::Query(query.clone()), &change.catalog, &options, &**constants)?
        }
        None => bind::bind_query(query, &change.catalog, &options)?,
    };
    let query = unshadowed(query, &name, &bound.mentions);
    bound.needs.check(&change.catalog.snapshot, session.role)?;
    let is_for_session = !bound.routines.is_empty() || change.constants.is_some();
    let outputs = bound.columns.unwrap_or_default();
    let (mut columns, mut domains) = (Vec::new(), domains_of(&outputs));
    for (position, output) in outputs.into_iter().enumerate() {
        let name = match create.columns.get(position) {
            Some(definition) => crate::names::fold(&definition.name),
            None => output.name,
        };
        // As PostgreSQL: what is still untyped becomes text.
        let ty = if output.ty == DataType::UNKNOWN { DataType::TEXT } else { output.ty };
        columns.push(Column::plain(ColumnId(position as u16 + 1), name, ty, output.typmod));
    }
    if create.columns.len() > columns.len() {
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, "too many column names were specified"));
    }
    let mut relation = new_table(change, &schema, &name, columns).await?;
    note_storage(&mut relation, create)?;
    let stays_empty = matches!(&create.with_data, Some(with_data) if !with_data.data);
    if stays_empty || is_for_session {
        table_mut(&mut relation)?.domains = std::mem::take(&mut domains);
    }
    let relation = change.put(relation)?;
    change.settle_for_good().await?;
    if stays_empty {
        return Ok("CREATE TABLE AS".to_owned());
    }
    let text = format!("INSERT INTO {} {query}", qualified(&relation));
    if is_for_session {
        change.state.sequels.push(super::Sequel::Fill(text, change.constants.clone()));
        return Ok("CREATE TABLE AS".to_owned());
    }
    let space = super::table_of(&relation)?.primary().id;
    super::backfill::prepare_bulk(change.database, change.txn, change.state, relation.id, [space]).await?;
    change.environment.unseen = Some(relation.id);
    let (_, count) = change.query(&text).await?;
    if !domains.is_empty() {
        // The rows are not checked again: an outer join gives NULLs whatever the domain says.
        let mut relation = stored(change, relation.id)?;
        table_mut(&mut relation)?.domains = domains;
        change.put(relation)?;
    }
    Ok(format!("SELECT {count}"))
}

/// `nextval('schema.name'::regclass)`.
pub(super) fn nextval_text(schema: &str, name: &str) -> String {
    let plain = |name: &str| {
        let mut chars = name.chars();
        chars.next().is_some_and(|c| c.is_ascii_lowercase() || c == '_')
            && chars.all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
    };
    let quoted = |name: &str| if plain(name) { name.to_owned() } else { always_quoted(name) };
    let sequence = format!("{}.{}", quoted(schema), quoted(name)).replace('\'', "''");
    format!("nextval('{sequence}'::regclass)")
}

/// Creates the sequence behind a SERIAL or identity column.
pub(super) async fn add_column_sequence(
    change: &mut SchemaChange<'_>,
    relation: &mut Relation,
    column: ColumnId,
    wanted: &super::column::WantedSequence,
) -> Result<()> {
    let (schema, table_name, id) = (relation.schema.clone(), relation.name.clone(), relation.id);
    let (schema_oid, role) = (relation.schema_oid, relation.owner.clone());
    let table = table_mut(relation)?;
    let Some(column) = table.columns.iter_mut().find(|other| other.id == column) else {
        return Err(SqlError::internal("a sequence for a column that is not there"));
    };
    let free = || free_name(change, &schema, &table_name, Some(&column.name), "seq", slice::from_ref(&table_name));
    let name = wanted.name.clone().unwrap_or_else(free);
    let owner = Some((id, column.id));
    let sequence = sequence_of(&name, Some(wanted.ty), &wanted.options, owner)?;
    let sequence = store_sequence(change, schema_oid, &schema, &name, sequence).await?;
    let mut stored = stored(change, sequence)?;
    if stored.owner != role {
        stored.owner = role;
        change.put(stored)?;
    }
    column.owned_sequence = Some(TableId(sequence.0));
    // For an identity column too, though there it is not shown as a default.
    column.default = Some(nextval_text(&schema, &name));
    Ok(())
}

fn refuse_unsupported(create: &ast::CreateTable) -> Result<()> {
    if create.on_commit.is_some() && !create.temporary {
        let message = "ON COMMIT can only be used on temporary tables";
        return Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message));
    }
    let what = if create.inherits.is_some() {
        "table inheritance"
    } else if create.partition_by.is_some() || create.partition_of.is_some() {
        "table partitioning"
    } else if create.clone.is_some() || create.like.is_some() || create.external {
        "this form of CREATE TABLE"
    } else {
        return Ok(());
    };
    Err(SqlError::unsupported(what))
}
