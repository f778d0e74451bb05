//! How a row refers to its parent, and the words for one that has none.

use std::collections::BTreeMap;

use txn::Txn;

use super::{row::key_text, write::values_at};
use crate::{
    catalog::{ColumnId, Relation, details::partly_null},
    error::{Result, SqlError, SqlState},
    expr::{EvalContext, Expr, cast},
    plan::{OutgoingKey, table_of},
    types::{DataType, Row, Value, convert::CastContext, registry},
};

/// Fails unless each of these rows has its parent, as `reader` sees things. Locks nothing.
pub async fn verify_references(
    relation: &Relation,
    outgoing: &OutgoingKey,
    rows: &[Row],
    reader: &mut Txn,
    eval: &EvalContext,
) -> Result<()> {
    let mut wanted = BTreeMap::new();
    for row in rows {
        let Some(values) = referring(relation, outgoing, row)? else { continue };
        let key = parent_key(relation, outgoing, &values, eval)?;
        wanted.insert(key.ok_or_else(|| no_parent(relation, outgoing, &values, eval))?, values);
    }
    let keys: Vec<_> = wanted.keys().cloned().collect();
    let found = reader.get(&keys).await?;
    let orphan = wanted.values().zip(found).find(|(_, parent)| parent.is_none());
    orphan.map_or(Ok(()), |(values, _)| Err(no_parent(relation, outgoing, values, eval)))
}

/// Returns the values by which a row refers to its parent; `None` if one is NULL, and the key allows that.
pub(super) fn referring(relation: &Relation, outgoing: &OutgoingKey, row: &Row) -> Result<Option<Row>> {
    let values = values_at(row, &outgoing.slots);
    let is_mixed = values.is_none() && outgoing.slots.iter().any(|&slot| !row[slot].is_null());
    if is_mixed && table_of(relation).details.full_matches.contains(&outgoing.key.oid) {
        return Err(partly_null(relation, &outgoing.key));
    }
    Ok(values)
}

/// The key as messages show it, with its columns in the order of the constraint: that of the index may be another one.
pub(super) fn declared_key(
    relation: &Relation,
    columns: &[ColumnId],
    slots: &[usize],
    values: &[Value],
    eval: &EvalContext,
) -> String {
    let place = |slot: usize| columns.iter().position(|id| *id == relation.columns()[slot].id);
    let mut parts: Vec<(usize, Value)> = slots.iter().copied().zip(values.iter().cloned()).collect();
    parts.sort_by_key(|(slot, _)| place(*slot));
    let (slots, values): (Vec<usize>, Vec<Value>) = parts.into_iter().unzip();
    key_text(relation, &slots, &values, eval).unwrap_or_else(|| "Key".to_owned())
}

pub(super) fn no_parent(relation: &Relation, outgoing: &OutgoingKey, values: &[Value], eval: &EvalContext) -> SqlError {
    let message = format!(
        "insert or update on table \"{}\" violates foreign key constraint \"{}\"",
        relation.name, outgoing.key.name
    );
    SqlError::new(SqlState::FOREIGN_KEY_VIOLATION, message)
        .detail(format!(
            "{} is not present in table \"{}\".",
            declared_key(relation, &outgoing.key.columns, &outgoing.slots, values, eval),
            outgoing.referenced.name
        ))
        .table(&relation.schema, &relation.name)
        .constraint(&outgoing.key.name)
}

/// The key of the parent; the referencing columns may be of other types (int8 for int4). `None`: there can be no such parent.
pub(super) fn parent_key(
    relation: &Relation,
    outgoing: &OutgoingKey,
    values: &[Value],
    eval: &EvalContext,
) -> Result<Option<bytes::Bytes>> {
    let layout = &outgoing.layouts[outgoing.index];
    let columns = values.iter().zip(&outgoing.slots).zip(layout.columns());
    let converted: Option<Vec<Value>> =
        columns.map(|((value, &slot), column)| equal_in(value, relation.columns()[slot].ty, column.ty, eval)).collect();
    converted.map(|values| Ok(layout.prefix_key(&values)?.into())).transpose()
}

/// The value of another type that `=` finds equal; `None` where there is none (an int8 beyond the reach of int4).
pub(super) fn equal_in(value: &Value, from: DataType, to: DataType, eval: &EvalContext) -> Option<Value> {
    if from == to || value.is_null() {
        return Some(value.clone());
    }
    let cast = |value: &Value, from: DataType, to: DataType| {
        let cast = cast::coerce(Expr::constant(value.clone(), from), to, -1, CastContext::Explicit);
        cast.and_then(|cast| cast.eval(&[], eval)).ok()
    };
    let found = cast(value, from, to)?;
    // Text is text, whatever its length may be; a number may have been rounded.
    let is_exact = registry::category(from) == 'S' || cast(&found, to, from)? == *value;
    is_exact.then_some(found)
}
