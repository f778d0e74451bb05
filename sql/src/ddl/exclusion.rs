//! `EXCLUDE` constraints. How they are kept is in `exec::change::exclusion`.

use std::sync::Arc;

use sqlparser::ast::{self, ExcludeConstraintOperator};

use super::{
    SchemaChange,
    backfill::fill_index,
    constraint::{include_columns, index_name},
    index::numbered,
    index_key::key_of,
    index_method::{classes, method_named},
    table_mut, table_of,
};
use crate::{
    bind,
    catalog::{
        Index, IndexKind, Relation,
        details::{IndexOptions, Method},
    },
    encode::IndexLayout,
    error::{Result, SqlError, SqlState},
    exec::change::exclusion::verify_exclusion,
    expr::function::resolve_operator,
    names::fold,
    types::DataType,
};

/// ADD CONSTRAINT. Writers wait until the rows are verified.
pub(super) async fn add_exclusion(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    syntax: &ast::ExcludeConstraint,
) -> Result<()> {
    let index = enter_exclusion(change, &mut relation, syntax).await?;
    let relation = change.put(relation)?;
    fill_index(change, &relation, &index).await?;
    verify_exclusive(change, &relation, &index).await
}

/// Adds the constraint to the descriptor, with an empty index.
pub(super) async fn enter_exclusion(
    change: &mut SchemaChange<'_>,
    relation: &mut Relation,
    syntax: &ast::ExcludeConstraint,
) -> Result<Index> {
    let method = method_named(syntax.index_method.as_ref().map(fold))?;
    if matches!(method, Method::Gin | Method::Brin) {
        let message = format!("access method \"{}\" does not support exclusion constraints", method.name());
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    let parts: Vec<ast::IndexColumn> = syntax.elements.iter().map(|element| element.column.clone()).collect();
    if parts.iter().any(|part| part.column.options.sort.is_some() || part.column.options.nulls_first.is_some()) {
        return Err(SqlError::unsupported("an order in an exclusion constraint"));
    }
    let options = IndexOptions { method, classes: classes(method, &parts)?, nulls_are_equal: false };
    let key = key_of(change, &Arc::new(relation.clone()), options, &parts, syntax.where_clause.as_deref())?;
    let operators =
        syntax.elements.iter().zip(&key.types).map(|(element, ty)| operator(&element.operator, *ty, method));
    let operators = operators.collect::<Result<Vec<String>>>()?;
    let include: Vec<String> = syntax.include.iter().map(fold).collect();
    let stem = numbered(&[&key.names[..], &include].concat()).join("_");
    let name = index_name(change, relation, syntax.name.as_ref().map(fold), Some(&stem), "excl")?;
    let deferrable = super::constraint::timing(syntax.characteristics.as_ref())?;
    let (id, table) = (change.key_space().await?, table_mut(relation)?);
    let index = Index {
        id,
        oid: id.0,
        name,
        kind: IndexKind::Secondary,
        unique: false,
        constraint: true,
        columns: key.columns.clone(),
        include: include_columns(table, &include)?,
        hidden_row_id: false,
    };
    key.describe(index.oid, &mut table.details);
    table.details.exclusions.insert(index.oid, operators);
    table.details.deferrable.extend(deferrable.map(|deferred| (index.oid, deferred)));
    table.indexes.push(index.clone());
    IndexLayout::new(relation.id, table_of(relation)?, &index)?;
    Ok(index)
}

/// The name of an operator that may compare a part of this type.
fn operator(written: &ExcludeConstraintOperator, ty: DataType, method: Method) -> Result<String> {
    let name = match written {
        ExcludeConstraintOperator::Token(name) => name.replace("!=", "<>"),
        ExcludeConstraintOperator::PGOperator(parts) => parts.last().cloned().unwrap_or_default(),
    };
    let is_test = resolve_operator(&name, Some(ty), ty)?.return_type == DataType::BOOL;
    let signature = format!("operator {name}({ty},{ty})");
    if !is_test || !["=", "<>", "&&", "-|-"].contains(&name.as_str()) {
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("{signature} is not commutative"))
            .detail("Only commutative operators can be used in exclusion constraints."));
    }
    if name != "=" && method != Method::Gist {
        let message = format!("{signature} is not a member of an operator family of {}", method.name());
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
    }
    Ok(name)
}

/// Fails if rows conflict under the constraint of an index that has just been filled.
pub(super) async fn verify_exclusive(change: &mut SchemaChange<'_>, relation: &Relation, index: &Index) -> Result<()> {
    let target = bind::bind_target(&Arc::new(relation.clone()), &change.catalog)?;
    let position = table_of(relation)?.indexes.iter().position(|known| known.oid == index.oid);
    let position = position.ok_or_else(|| SqlError::internal("a constraint has lost its index"))?;
    verify_exclusion(&target, position, &mut change.environment.context(change.txn, change.canceller.flag())).await
}
