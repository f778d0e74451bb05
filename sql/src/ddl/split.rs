//! What is done to ranges: `ALTER TABLE … SPLIT AT VALUES (…), …` cuts them at keys of an index, `UNSPLIT` lets them be merged
//! again, `ALTER RANGE … TRANSFER LEADER TO …` hands their leadership to another node, `ALTER RANGE … CHECK` compares their copies. Not transactional; none changes a row.

use std::sync::Arc;

use base::{NodeId, RangeId, Span};
use sqlparser::ast;
use txn::BORDER_BYTES_MAX;

use super::{
    SchemaChange, callers::must_be_callable, no_relation, owner::must_own_relation, role::is_superuser, table_of,
};
use crate::{
    bind,
    catalog::{Index, Relation, snapshot::Named},
    encode::{IndexLayout, index_span},
    error::{Result, SqlError, SqlState},
    names::object_name,
    types::{Row, Value},
};

pub(super) async fn split_at(
    change: &mut SchemaChange<'_>,
    name: &ast::ObjectName,
    is_index: bool,
    is_unsplit: bool,
    rows: &[Vec<ast::Expr>],
) -> Result<()> {
    let (relation, index) = if is_index {
        let (schema, name) = object_name(name)?;
        match change.catalog.named(schema.as_deref(), &name) {
            Some(Named::Index { oid, .. }) => match change.catalog.snapshot.index_by_oid(oid) {
                Some((relation, index)) => (Arc::clone(relation), index.clone()),
                None => return Err(no_relation(schema.as_deref(), &name)),
            },
            _ => return Err(no_relation(schema.as_deref(), &name)),
        }
    } else {
        let relation = change.find_table(name)?;
        let index = table_of(&relation)?.primary().clone();
        (relation, index)
    };
    must_own_relation(change, &relation)?;
    let mut keys = Vec::new();
    for row in rows {
        keys.push(split_key(change, &relation, &index, row)?);
    }
    let client = &change.database.client;
    if is_unsplit && keys.is_empty() {
        client.unsplit(index_span(relation.id, index.id)).await?;
    }
    for key in keys {
        if is_unsplit {
            client.unsplit(Span::point(key)).await?;
        } else {
            let deadline = client.runtime.now() + client.options.operation_timeout;
            client.cluster.split(&key, deadline).await.map_err(txn::Error::from)?;
        }
    }
    Ok(())
}

/// A node that is not there, or does not follow the range, is refused; nothing happens then.
pub(super) async fn transfer_leader(change: &mut SchemaChange<'_>, range: u64, node: u64) -> Result<()> {
    if !is_superuser(change) {
        return Err(SqlError::new(SqlState("42501"), "must be superuser to transfer leaders"));
    }
    let deadline = change.database.client.runtime.now() + change.database.client.options.operation_timeout;
    let cluster = &change.database.client.cluster;
    match cluster.transfer_leader(RangeId(range), NodeId(node), deadline).await.map_err(txn::Error::from) {
        Ok(()) => Ok(()),
        // Not a fault of ours: the other node refuses, and says why.
        Err(txn::Error::Internal(reason)) => {
            let message = format!("the leadership of range {range} cannot be handed to node {node}");
            Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).detail(reason))
        }
        Err(error) => Err(error.into()),
    }
}

/// Returns the outcome, and what was found of each copy. A difference is an answer and no error.
pub(super) async fn check_range(change: &mut SchemaChange<'_>, range: u64) -> Result<Row> {
    if !is_superuser(change) {
        return Err(SqlError::new(SqlState("42501"), "must be superuser to check ranges"));
    }
    let client = &change.database.client;
    match client.cluster.check(RangeId(range), client.options.operation_timeout).await.map_err(txn::Error::from) {
        Ok(report) => Ok(vec![Value::Text(report.outcome.name().into()), Value::Text(report.detail().into())]),
        Err(txn::Error::Internal(reason)) => Err(SqlError::new(SqlState("42704"), reason)),
        Err(error) => Err(error.into()),
    }
}

/// The key at which the rows with these values in the first columns of the index begin.
fn split_key(change: &SchemaChange<'_>, relation: &Relation, index: &Index, row: &[ast::Expr]) -> Result<Vec<u8>> {
    let table = table_of(relation)?;
    if index.hidden_row_id {
        let message = format!("table \"{}\" has no primary key to split at", relation.name);
        return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .hint("Split one of its indexes instead, or add a primary key."));
    }
    if row.is_empty() || row.len() > index.columns.len() {
        let message = format!(
            "SPLIT AT takes a value for each of the first columns of the key, which has {}",
            index.columns.len()
        );
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
    }
    let mut values: Vec<Value> = Vec::new();
    for (expr, column) in row.iter().zip(&index.columns) {
        let column = table.column(column.column).ok_or_else(|| SqlError::internal("a column got lost"))?;
        let target = Some((column.ty, column.typmod));
        must_be_callable(change, &expr.to_string(), None)?;
        let bound = bind::bind_expression(&expr.to_string(), None, target, &change.catalog)?;
        values.push(bound.eval(&[], &change.environment.eval)?);
    }
    let key = IndexLayout::new(relation.id, table, index)?.prefix_key(&values)?;
    if key.len() > BORDER_BYTES_MAX {
        let message = format!("a key to split at may have {BORDER_BYTES_MAX} bytes, and this one has {}", key.len());
        return Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    Ok(key)
}
