//! Expressions over the columns of a table: what CREATE INDEX says of the key and of the rows that have entries, and generated
//! columns.

use std::sync::Arc;

use sqlparser::ast;

use super::{
    SchemaChange,
    callers::must_be_callable,
    index_method,
    literal::settle_times,
    parameters::{OF_INDEXES, collation_for, set_parameters},
    table_mut, table_of,
};
use crate::{
    bind,
    catalog::{
        ColumnId, IndexColumn, Relation, Table, deparse,
        details::{IndexExpression, IndexOptions, TableDetails},
        remarks::IndexRemarks,
    },
    error::{Result, SqlError, SqlState},
    expr::Expr,
    names::fold,
    parse::storage,
    types::DataType,
};

#[derive(Default)]
pub(super) struct IndexKey {
    pub columns: Vec<IndexColumn>,
    pub types: Vec<DataType>,
    /// What a name of the index is made from.
    pub names: Vec<String>,
    expressions: Vec<IndexExpression>,
    predicate: Option<String>,
    options: IndexOptions,
    remarks: IndexRemarks,
}

impl IndexKey {
    /// Notes what the descriptor of the index has no place for.
    pub fn describe(self, index: u32, details: &mut TableDetails) {
        if !self.expressions.is_empty() {
            details.expressions.insert(index, self.expressions);
        }
        details.indexes.insert(index, self.options);
        details.remarks.indexes.insert(index, self.remarks);
        details.predicates.extend(self.predicate.map(|predicate| (index, predicate)));
    }
}

pub(super) fn index_key(
    change: &SchemaChange<'_>,
    relation: &Arc<Relation>,
    create: &ast::CreateIndex,
) -> Result<IndexKey> {
    let mut key = key_of(change, relation, index_method::options(create)?, &create.columns, create.predicate.as_ref())?;
    set_parameters(&mut key.remarks.options, OF_INDEXES, &storage::of_index(&create.with))?;
    index_method::refuse_ranges(key.options.method, &key.types).map(|()| key)
}

pub(super) fn key_of(
    change: &SchemaChange<'_>,
    relation: &Arc<Relation>,
    options: IndexOptions,
    parts: &[ast::IndexColumn],
    predicate: Option<&ast::Expr>,
) -> Result<IndexKey> {
    let table = table_of(relation)?;
    let mut key = IndexKey { options, ..IndexKey::default() };
    for wanted in parts {
        let (expr, collation) = match strip(&wanted.column.expr) {
            ast::Expr::Collate { expr, collation } => (strip(expr), Some(collation)),
            expr => (expr, None),
        };
        let (column, ty) = match expr {
            ast::Expr::Identifier(ident) => {
                let found = column_named(table, &fold(ident))?;
                key.names.push(found.name.clone());
                (found.id, found.ty)
            }
            expr => {
                let expression = index_expression(change, relation, expr)?;
                key.names.push(expression.name.clone());
                let ty = expression.ty;
                key.expressions.push(expression);
                (ColumnId::EXPRESSION, ty)
            }
        };
        if let Some(collation) = collation {
            key.remarks.collations.insert(key.columns.len(), collation_for(ty, collation)?);
        }
        index_method::check_class(&key.options, key.columns.len(), ty)?;
        key.remarks
            .set_signature_length(key.columns.len(), index_method::signature_length(key.options.method, wanted)?);
        let descending = matches!(wanted.column.options.sort, Some(ast::OrderBySort::Desc));
        let nulls_first = wanted.column.options.nulls_first.unwrap_or(descending);
        key.columns.push(IndexColumn { column, descending, nulls_first });
        key.types.push(ty);
    }
    if let Some(predicate) = predicate {
        let text = kept_text(change, relation, predicate)?;
        let bound = bind::bind_expression(&text, Some(relation), None, &change.catalog)?;
        must_be_immutable(&bound, "predicate")?;
        must_be_callable(change, &text, Some(relation))?;
        key.predicate = Some(text);
    }
    Ok(key)
}

fn index_expression(change: &SchemaChange<'_>, relation: &Arc<Relation>, expr: &ast::Expr) -> Result<IndexExpression> {
    let text = kept_text(change, relation, expr)?;
    let bound = bind::bind_index_expression(&text, relation, &change.catalog)?;
    must_be_immutable(&bound, "expression")?;
    must_be_callable(change, &text, Some(relation))?;
    let name = match strip(expr) {
        ast::Expr::Function(function) => function.name.0.last().map(ToString::to_string),
        ast::Expr::CompoundFieldAccess { access_chain, .. } => match access_chain.last() {
            Some(ast::AccessExpr::Dot(ast::Expr::Identifier(field))) => Some(fold(field)),
            _ => None,
        },
        _ => None,
    };
    Ok(IndexExpression { name: name.unwrap_or_else(|| "expr".to_owned()), text, ty: bound.ty() })
}

/// The text of an expression, with its dates and times as this session reads them.
fn kept_text(change: &SchemaChange<'_>, relation: &Arc<Relation>, expr: &ast::Expr) -> Result<String> {
    let mut expr = expr.clone();
    if let Ok(bound) = bind::bind_index_expression(&deparse::expression(&expr), relation, &change.catalog) {
        settle_times(change, &mut expr, &bound.unread_literals())?;
    }
    Ok(deparse::expression(&expr))
}

/// OIDs of the indexes that compute something from a column.
pub(super) fn indexes_computing(change: &SchemaChange<'_>, relation: &Relation, column: ColumnId) -> Result<Vec<u32>> {
    let table = table_of(relation)?;
    let slot = table.slot(column);
    let shared = Arc::new(relation.clone());
    let mut found = Vec::new();
    for part in table.computed() {
        let bound = bind::bind_index_expression(part.text, &shared, &change.catalog)?;
        if slot.is_some_and(|slot| bound.columns().contains(&slot)) {
            found.push(part.index);
        }
    }
    Ok(found)
}

/// Generated columns are computed from plain ones, and always the same.
pub(super) fn check_generated(change: &SchemaChange<'_>, relation: &Arc<Relation>) -> Result<()> {
    let table = table_of(relation)?;
    for text in table.details.generated.values() {
        let bound = bind::bind_index_expression(text, relation, &change.catalog)?;
        must_be_callable(change, text, Some(relation))?;
        if !bound.is_declared_immutable() {
            return Err(SqlError::new(SqlState("42P17"), "generation expression is not immutable"));
        }
        let mut used = bound.columns().into_iter().filter_map(|slot| table.columns.get(slot));
        if let Some(column) = used.find(|column| table.details.generated.contains_key(&column.id)) {
            let message = format!("cannot use generated column \"{}\" in column generation expression", column.name);
            return Err(SqlError::new(SqlState("42P17"), message)
                .detail("A generated column cannot reference another generated column."));
        }
    }
    Ok(())
}

/// The names of generated columns that are computed from this one.
pub(super) fn generated_from(change: &SchemaChange<'_>, relation: &Relation, column: ColumnId) -> Result<Vec<String>> {
    let table = table_of(relation)?;
    let (slot, shared) = (table.slot(column), Arc::new(relation.clone()));
    let mut found = Vec::new();
    for (id, text) in &table.details.generated {
        let bound = bind::bind_index_expression(text, &shared, &change.catalog)?;
        if slot.is_some_and(|slot| bound.columns().contains(&slot)) {
            found.extend(table.column(*id).map(|column| column.name.clone()));
        }
    }
    Ok(found)
}

/// Works out the types of index expressions again, after a column has got another.
pub(super) fn retype_expressions(change: &SchemaChange<'_>, relation: &mut Relation) -> Result<()> {
    let shared = Arc::new(relation.clone());
    for expression in table_mut(relation)?.details.expressions.values_mut().flatten() {
        expression.ty = bind::bind_index_expression(&expression.text, &shared, &change.catalog)?.ty();
    }
    Ok(())
}

fn strip(expr: &ast::Expr) -> &ast::Expr {
    match expr {
        ast::Expr::Nested(inner) => strip(inner),
        other => other,
    }
}

fn column_named<'t>(table: &'t Table, name: &str) -> Result<&'t crate::catalog::Column> {
    table
        .columns
        .iter()
        .find(|column| column.name == name)
        .ok_or_else(|| SqlError::new(SqlState::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist")))
}

/// An entry must be found under the key that it was written under.
fn must_be_immutable(bound: &Expr, what: &str) -> Result<()> {
    if bound.is_declared_immutable() {
        return Ok(());
    }
    let message = format!("functions in index {what} must be marked IMMUTABLE");
    Err(SqlError::new(SqlState("42P17"), message))
}
