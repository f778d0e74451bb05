//! ALTER … RENAME of relations, columns and constraints, and of columns within stored expressions.

use base::TableId;
use sqlparser::ast;

use super::{
    SchemaChange,
    alter::checks_using,
    constraint::constraint_names,
    create::{is_no_type, nextval_text},
    fields::rename_field,
    foreign::stored,
    index::rename_index,
    index_key::indexes_computing,
    table_mut, table_of,
};
use crate::{
    catalog::{Relation, RelationKind, deparse, types::row_type},
    error::{Result, SqlError, SqlState},
    names::fold,
    parse::walk,
};

pub(super) fn rename_relation(change: &mut SchemaChange<'_>, mut relation: Relation, new_name: &str) -> Result<()> {
    if change.catalog.snapshot.named(&relation.schema, new_name).is_some() {
        let message = format!("relation \"{new_name}\" already exists");
        return Err(SqlError::new(SqlState::DUPLICATE_TABLE, message));
    }
    if !matches!(relation.kind, RelationKind::Sequence(_)) {
        is_no_type(change, &relation.schema, new_name)?;
    }
    let old_default = Some(nextval_text(&relation.schema, &relation.name));
    relation.name = new_name.to_owned();
    let relation = change.put(relation)?;
    // Defaults of earlier versions have the name of their sequence, and not its OID.
    if let RelationKind::Sequence(_) = relation.kind {
        let users: Vec<TableId> = change
            .catalog
            .snapshot
            .relations()
            .filter(|table| table.columns().iter().any(|column| column.default == old_default))
            .map(|table| table.id)
            .collect();
        for user in users {
            let mut table = stored(change, user)?;
            for column in &mut table_mut(&mut table)?.columns {
                if column.default == old_default {
                    column.default = Some(nextval_text(&relation.schema, &relation.name));
                }
            }
            change.put(table)?;
        }
    }
    Ok(())
}

pub(super) fn rename_column(change: &mut SchemaChange<'_>, mut relation: Relation, old: &str, new: &str) -> Result<()> {
    if relation.columns().iter().any(|column| column.name == new) {
        let message = format!("column \"{new}\" of relation \"{}\" already exists", relation.name);
        return Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message));
    }
    let Some(id) = relation.columns().iter().find(|column| column.name == old).map(|column| column.id) else {
        let message = format!("column \"{old}\" does not exist");
        return Err(SqlError::new(SqlState::UNDEFINED_COLUMN, message));
    };
    let checks = checks_using(change, &relation, id)?;
    let computing = indexes_computing(change, &relation, id)?;
    let table = table_mut(&mut relation)?;
    for text in table.details.generated.values_mut() {
        *text = renamed(text, old, new)?;
    }
    for text in table.details.texts_of(&computing) {
        *text = renamed(text, old, new)?;
    }
    for column in &mut table.columns {
        if column.id == id {
            column.name = new.to_owned();
        }
    }
    for check in table.checks.iter_mut().filter(|check| checks.contains(&check.oid)) {
        check.expression = renamed(&check.expression, old, new)?;
    }
    let before = change.catalog.clone();
    let relation = change.put(relation)?;
    super::trigger::rename_in_conditions(change, relation.id, old, new)?;
    row_type(&relation).map_or(Ok(()), |ty| rename_field(change, &before, ty, old, new))
}

pub(super) fn rename_constraint(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    old: &str,
    new: &str,
) -> Result<()> {
    let table = table_of(&relation)?;
    let names = constraint_names(table);
    if !names.iter().any(|name| name == old) {
        let message = format!("constraint \"{old}\" for table \"{}\" does not exist", relation.name);
        return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
    }
    if names.iter().any(|name| name == new) {
        let message = format!("constraint \"{new}\" for relation \"{}\" already exists", relation.name);
        return Err(SqlError::new(SqlState::DUPLICATE_OBJECT, message));
    }
    if let Some(index) = table.indexes.iter().find(|index| index.constraint && index.name == old) {
        return rename_index(change, relation.id, index.oid, new);
    }
    let table = table_mut(&mut relation)?;
    for check in table.checks.iter_mut().filter(|check| check.name == old) {
        check.name = new.to_owned();
    }
    for key in table.foreign_keys.iter_mut().filter(|key| key.name == old) {
        key.name = new.to_owned();
    }
    change.put(relation).map(|_| ())
}

/// The text of an expression with a column renamed.
pub(super) fn renamed(text: &str, old: &str, new: &str) -> Result<String> {
    let mut expr = crate::parse::parse_expression(text)?;
    let rename = |ident: &mut ast::Ident| {
        if fold(ident) == old {
            *ident = ast::Ident::with_quote('"', new);
        }
    };
    let _ = walk::expressions_mut(&mut expr, |expr| {
        match expr {
            ast::Expr::Identifier(ident) => rename(ident),
            ast::Expr::CompoundIdentifier(parts) => parts.iter_mut().for_each(rename),
            _ => {}
        }
        std::ops::ControlFlow::<()>::Continue(())
    });
    Ok(deparse::expression(&expr))
}
