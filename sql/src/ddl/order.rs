//! The order in which the operations of one ALTER TABLE run. As in PostgreSQL it is not that of the text: what drops comes first, then
//! changes of types, then new columns, then the rest. And every `USING` sees the row as it was before the statement.

use std::ops::ControlFlow;

use sqlparser::ast::{self, AlterColumnOperation, AlterTableOperation as Op};

use crate::{
    error::{Result, SqlError},
    names::fold,
    parse::{IdentityChange, TableChange, TableOperation, walk},
};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Pass {
    Drop,
    Type,
    AddColumn,
    Other,
}

/// Returns the operations in order. 0A000 for changes of types that are each computed from the column of another.
pub(super) fn in_order(operations: &[TableOperation]) -> Result<Vec<&TableOperation>> {
    let mut left: Vec<(&TableOperation, Vec<String>)> = operations.iter().map(|one| (one, read_by(one))).collect();
    left.sort_by_key(|(operation, _)| pass_of(operation));
    let mut ordered = Vec::with_capacity(left.len());
    while let Some((first, _)) = left.first() {
        let is_free = |at: &usize| {
            let mut others = left.iter().enumerate().filter(|(other, _)| other != at);
            let replaced = replaced_by(left[*at].0);
            replaced.is_empty() || !others.any(|(_, (_, read))| read.iter().any(|name| replaced.contains(name)))
        };
        let last_pass = pass_of(first).max(Pass::Type);
        let next = (0..left.len()).take_while(|at| pass_of(left[*at].0) <= last_pass).find(is_free);
        let next = next.ok_or_else(|| SqlError::unsupported("changing the types of columns USING each other"))?;
        ordered.push(left.remove(next).0);
    }
    Ok(ordered)
}

fn pass_of(operation: &TableOperation) -> Pass {
    match operation {
        TableOperation::Own(TableChange::Type { .. }) => Pass::Type,
        TableOperation::Own(TableChange::DropExpression { .. })
        | TableOperation::Identity { change: IdentityChange::Drop { .. }, .. } => Pass::Drop,
        TableOperation::Other(operation) => match &**operation {
            Op::DropColumn { .. }
            | Op::DropConstraint { .. }
            | Op::AlterColumn { op: AlterColumnOperation::DropDefault | AlterColumnOperation::DropNotNull, .. } => {
                Pass::Drop
            }
            Op::AddColumn { .. } => Pass::AddColumn,
            _ => Pass::Other,
        },
        TableOperation::Own(_) | TableOperation::Identity { .. } => Pass::Other,
    }
}

/// The columns whose values are gone afterwards.
fn replaced_by(operation: &TableOperation) -> Vec<String> {
    match operation {
        TableOperation::Own(TableChange::Type { column, .. }) => vec![fold(column)],
        TableOperation::Other(operation) => match &**operation {
            Op::DropColumn { column_names, .. } => column_names.iter().map(fold).collect(),
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}

/// The names in its `USING`.
fn read_by(operation: &TableOperation) -> Vec<String> {
    let TableOperation::Own(TableChange::Type { using: Some(using), .. }) = operation else { return Vec::new() };
    let mut names = Vec::new();
    let _ = walk::expressions(&**using, |expr| {
        match expr {
            ast::Expr::Identifier(name) => names.push(fold(name)),
            ast::Expr::CompoundIdentifier(parts) => names.extend(parts.iter().map(fold)),
            _ => {}
        }
        ControlFlow::<()>::Continue(())
    });
    names
}
