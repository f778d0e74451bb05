//! SEARCH and CYCLE: columns that a recursive query gets behind its own. Each is computed from the row, and from the same column of
//! the row that this was reached from.
//!
//! | column | in a first row | in a later one |
//! |---|---|---|
//! | DEPTH FIRST, and the path of CYCLE | `ARRAY[node]` | `before \|\| node` |
//! | BREADTH FIRST | `ROW(0, node.*)` | `ROW(depth before + 1, node.*)` |
//! | the mark of CYCLE | the default | whether `node = ANY (path before)` |

use std::collections::BTreeSet;

use sqlparser::ast::{self, SetExpr, TableFactor};

use super::{Binder, build::unify, scope::qualified, select::Bound};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, function, functions::record},
    names::fold,
    parse::traversal::{Traversal, TraversalKind},
    plan::{OutputColumn, Plan},
    types::{DataType, Value},
};

/// Returns the names of the columns that the clauses add.
fn added<'t>(clauses: &'t [Traversal<'_>]) -> Vec<&'t str> {
    let of = |clause: &'t Traversal<'_>| match &clause.kind {
        TraversalKind::Cycle { path, .. } => vec![&*clause.column, &**path],
        _ => vec![&*clause.column],
    };
    clauses.iter().flat_map(of).collect()
}

/// Adds the columns to the first rows of a recursive query.
pub(super) fn first_rows(binder: &Binder<'_>, (plan, mut columns): Bound, clauses: &[Traversal<'_>]) -> Result<Bound> {
    let (names, mut expressions) = (added(clauses), plan.columns());
    let mut taken: BTreeSet<&str> = columns.iter().map(|column| &*column.name).collect();
    if let Some(name) = names.iter().find(|name| !taken.insert(name)) {
        let message = format!("column name \"{name}\" of SEARCH or CYCLE already used in WITH query");
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
    }
    for clause in clauses {
        let node = node(&clause.by, &columns)?;
        match &clause.kind {
            TraversalKind::DepthFirst => expressions.push(path_of(node)),
            TraversalKind::BreadthFirst => expressions.push(at_depth(number(0), node)),
            TraversalKind::Cycle { marks, .. } => expressions.extend([bound_marks(binder, marks)?.1, path_of(node)]),
        }
    }
    for (name, expr) in names.into_iter().zip(&expressions[columns.len()..]) {
        columns.push(OutputColumn { name: name.to_owned(), ty: expr.ty(), typmod: -1, origin: None, domain: None });
    }
    Ok((Plan::Project { input: Box::new(plan), expressions }, columns))
}

/// Returns the right side of the UNION of the query `name`, with the added columns of the row that it reads behind its own.
pub(super) fn passing_on(right: &SetExpr, name: &str, clauses: &[Traversal<'_>]) -> Result<SetExpr> {
    let mut right = right.clone();
    let mut body = &mut right;
    while let SetExpr::Query(query) = body {
        body = &mut query.body;
    }
    let SetExpr::Select(select) = body else {
        let message = "with a SEARCH or CYCLE clause, the right side of the UNION must be a SELECT";
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
    };
    let alias = select.from.iter().find_map(|tables| alias_of(name, tables)).ok_or_else(|| {
        let message = format!(
            "with a SEARCH or CYCLE clause, the recursive reference to WITH query \"{name}\" must be at the top level of its right-hand SELECT"
        );
        SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message)
    })?;
    for column in added(clauses) {
        let parts = [&*alias, column].map(|name| ast::Ident::with_quote('"', name));
        select.projection.push(ast::SelectItem::UnnamedExpr(ast::Expr::CompoundIdentifier(parts.into())));
    }
    Ok(right)
}

/// Returns what the query `name` is called among joined tables.
fn alias_of(name: &str, tables: &ast::TableWithJoins) -> Option<String> {
    let mut factors = std::iter::once(&tables.relation).chain(tables.joins.iter().map(|join| &join.relation));
    factors.find_map(|factor| match factor {
        TableFactor::Table { name: read, alias, args: None, .. }
            if qualified(read).ok()? == (None, name.to_owned()) =>
        {
            Some(alias.as_ref().map_or(name.to_owned(), |alias| fold(&alias.name)))
        }
        TableFactor::NestedJoin { table_with_joins, alias: None } => alias_of(name, table_with_joins),
        _ => None,
    })
}

/// Computes the added columns of later rows. `step` gives `columns`, with the added ones as they were in the row before. Nothing is
/// reached from a row that has closed a cycle.
pub(super) fn later_rows(
    binder: &Binder<'_>,
    mut step: Plan,
    columns: &[OutputColumn],
    clauses: &[Traversal<'_>],
) -> Result<Plan> {
    let (before, own) = (step.columns(), columns.len() - added(clauses).len());
    let mut expressions = before[..own].to_vec();
    for clause in clauses {
        let (node, at) = (node(&clause.by, &columns[..own])?, expressions.len());
        let extended = |path: &Expr| function::call("array_cat", None, vec![path.clone(), path_of(node.clone())]);
        match &clause.kind {
            TraversalKind::DepthFirst => expressions.push(extended(&before[at])?),
            TraversalKind::BreadthFirst => {
                let depth = record::field(before[at].clone(), 0, DataType::INT8)?;
                expressions.push(at_depth(function::operator("+", Some(depth), number(1))?, node));
            }
            TraversalKind::Cycle { marks, .. } => {
                let ((closing, other), path) = (bound_marks(binder, marks)?, &before[at + 1]);
                let predicate = function::operator("<>", Some(before[at].clone()), closing.clone())?;
                step = Plan::Filter { input: Box::new(step), predicate };
                let is_seen = function::array_compare("=", Expr::row(node.clone()), path.clone(), false)?;
                let mark =
                    Expr::Case { ty: other.ty(), branches: vec![(is_seen, closing)], otherwise: Some(other.into()) };
                expressions.extend([mark, extended(path)?]);
            }
        }
    }
    Ok(Plan::Project { input: Box::new(step), expressions })
}

/// Returns the values that tell one node from another.
fn node(names: &[String], columns: &[OutputColumn]) -> Result<Vec<Expr>> {
    let find = |name: &String| {
        let slot = columns.iter().position(|column| column.name == *name).ok_or_else(|| {
            let message = format!("column \"{name}\" of SEARCH or CYCLE not in WITH query column list");
            SqlError::new(SqlState::SYNTAX_ERROR, message)
        })?;
        Ok(Expr::Column { slot, ty: columns[slot].ty })
    };
    names.iter().map(find).collect()
}

fn path_of(node: Vec<Expr>) -> Expr {
    Expr::Array { elements: vec![Expr::row(node)], element: DataType::RECORD }
}

fn at_depth(depth: Expr, node: Vec<Expr>) -> Expr {
    Expr::row(std::iter::once(depth).chain(node).collect())
}

fn number(value: i64) -> Expr {
    Expr::constant(Value::Int8(value), DataType::INT8)
}

/// Returns the marks of CYCLE in their common type.
fn bound_marks(binder: &Binder<'_>, marks: &[&ast::Expr; 2]) -> Result<(Expr, Expr)> {
    let mut expressions = binder.detached();
    let (marks, _) = unify("CYCLE", vec![expressions.expr(marks[0])?, expressions.expr(marks[1])?])?;
    Ok((marks[0].clone(), marks[1].clone()))
}
