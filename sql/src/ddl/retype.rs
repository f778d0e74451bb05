//! ALTER COLUMN … TYPE. All rows are written anew, and must keep to the constraints as they are then.

use std::sync::Arc;

use base::TableId;
use sqlparser::ast;

use super::{
    SchemaChange,
    backfill::{Rebuild, rebuild_table},
    callers::must_be_callable,
    column::{ColumnType, column_type},
    constraint::verify_unique,
    create::check_defaults,
    domain::verify_domain_column,
    foreign::{check_key_types, stored},
    identity::{self, alter_identity_sequence},
    index_key::{generated_from, retype_expressions},
    no_column,
    online::verify_now,
    parameters::collation_for,
    table_mut, table_of,
    trigger::must_not_be_in_trigger,
    view::views_reading,
};
use crate::{
    bind::RowExpression,
    catalog::{Column, ColumnId, Relation, deparse, system::kind_word},
    error::{Result, SqlError, SqlState},
    names::quote_identifier,
};

pub(super) async fn change_type(
    change: &mut SchemaChange<'_>,
    old: Relation,
    name: &str,
    data_type: &ast::DataType,
    collation: Option<&ast::ObjectName>,
    using: Option<&ast::Expr>,
) -> Result<()> {
    let position = old.columns().iter().position(|column| column.name == name).ok_or_else(|| no_column(&old, name))?;
    let column = &old.columns()[position];
    let ColumnType { ty, typmod, domain, serial } = column_type(change, name, data_type)?;
    if serial {
        let message = format!("type \"{data_type}\" does not exist");
        return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
    }
    if column.identity.is_some() {
        identity::check_type(ty)?;
    }
    let collation = collation.map(|collation| collation_for(ty, collation)).transpose()?;
    must_not_be_computed_from(change, &old, column)?;
    must_not_be_in_trigger(change, &old, column)?;
    if let Some(default) = &column.default
        && let Err(error) = RowExpression::bind(default, None, Some((ty, typmod)), &change.catalog)
        && error.state() == SqlState::DATATYPE_MISMATCH
    {
        let message = format!("default for column \"{name}\" cannot be cast automatically to type {ty}");
        return Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message));
    }
    let text = using.map_or_else(|| quote_identifier(name), deparse::expression);
    must_be_callable(change, &text, Some(&old))?;
    let bound = RowExpression::bind(&text, Some(&Arc::new(old.clone())), Some((ty, typmod)), &change.catalog).map_err(
        |error| match using {
            None if error.state() == SqlState::DATATYPE_MISMATCH => {
                let shown = crate::types::format_type(ty, typmod);
                let message = format!("column \"{name}\" cannot be cast automatically to type {shown}");
                SqlError::new(SqlState::DATATYPE_MISMATCH, message)
                    .hint(format!("You might need to specify \"USING {name}::{shown}\"."))
            }
            _ => error,
        },
    )?;
    let mut new = old.clone();
    let table = table_mut(&mut new)?;
    let changed = &mut table.columns[position];
    (changed.ty, changed.typmod, changed.missing) = (ty, typmod, None);
    let id = changed.id;
    table.details.remarks.columns.entry(id).or_default().collation = collation;
    table.domains.remove(&id);
    table.domains.extend(domain.map(|domain| (id, domain)));
    for index in &mut table.indexes {
        index.id = change.key_space().await?;
    }
    retype_expressions(change, &mut new)?;
    let rebuild = Rebuild { convert: Some((position, bound)), ..Rebuild::default() };
    rebuild_table(change, &old, new, rebuild).await?;
    verify_domain_column(change, old.id, name).await?;
    if column.identity.is_some() {
        alter_identity_sequence(change, column, Vec::new(), None, Some(data_type.clone())).await?;
    }
    check_defaults(change, &stored(change, old.id)?)
}

fn must_not_be_computed_from(change: &SchemaChange<'_>, relation: &Relation, column: &Column) -> Result<()> {
    let (user, detail) = if let Some(view) = views_reading(change, relation.id, column.id).first() {
        (
            "view or rule",
            format!("rule _RETURN on {} {} depends on column \"{}\"", kind_word(view), view.name, column.name),
        )
    } else if let Some(generated) = generated_from(change, relation, column.id)?.first() {
        ("generated column", format!("Column \"{}\" is used by generated column \"{generated}\".", column.name))
    } else {
        return Ok(());
    };
    Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, format!("cannot alter type of a column used by a {user}"))
        .detail(detail))
}

/// Looks at the keys that have one of these columns, or refer to one. It is for the end of the statement: until then the columns
/// of a key that refers to its own table need not go together.
pub(super) async fn verify_keys(change: &mut SchemaChange<'_>, id: TableId, names: &[String]) -> Result<()> {
    let relation = Arc::new(stored(change, id)?);
    let is_retyped =
        |id: &ColumnId| relation.columns().iter().any(|column| column.id == *id && names.contains(&column.name));
    for index in
        table_of(&relation)?.indexes.iter().filter(|index| index.columns.iter().any(|key| is_retyped(&key.column)))
    {
        verify_unique(change, &relation, index).await?;
    }
    let others = change.catalog.snapshot.referencing(id).into_iter().filter(|other| other.id != id);
    for child in others.chain([Arc::clone(&relation)]) {
        let table = table_of(&child)?;
        for key in &table.foreign_keys {
            let refers_to_one = key.referenced_table == id && key.referenced_columns.iter().any(is_retyped);
            if refers_to_one || child.id == id && key.columns.iter().any(is_retyped) {
                check_key_types(change, table, key)?;
                if table.is_validated(key.oid) {
                    verify_now(change, child.id, key.oid).await?;
                }
            }
        }
    }
    Ok(())
}
