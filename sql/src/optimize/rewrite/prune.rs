//! Columns that nobody looks at are not carried along. Neither are subqueries whose value nobody looks at, and left joins that could only
//! add such columns to each row.

use std::mem;

use super::unique::has_one_partner_at_most;
use crate::{
    error::Result,
    expr::{Expr, Ids, Variable},
    interrupt,
    plan::{
        ApplyKind, JoinKind, SetOp, Tree,
        logical::{Apply, Join, Logical, Query},
    },
};

/// The plan keeps all of its own columns.
pub(super) fn apply(mut plan: Logical) -> Result<Logical> {
    let mut read = plan.ids();
    narrow(&mut plan, &mut read)?;
    Ok(plan)
}

/// `read` has the ids of all columns that are read, as far as their readers have been visited. They come before whoever yields the column.
fn narrow(plan: &mut Logical, read: &mut Ids) -> Result<()> {
    interrupt::check()?;
    while let Some(input) = without_unread_node(plan, read) {
        *plan = input;
    }
    drop_unread_columns(plan, read);
    plan.for_each_own_expr(&mut |expr| note(expr, read));
    match plan {
        Logical::Apply(apply) => {
            if let ApplyKind::Join { .. } = apply.kind {
                apply.subquery.columns.retain(|column| read.contains(&column.id));
            }
            return narrow_query(&mut apply.subquery, read).and_then(|()| narrow(&mut apply.input, read));
        }
        Logical::Lock { rows, .. } => read.extend(rows.iter().map(|row| row.key)),
        Logical::Distinct(query) | Logical::Cte { definition: query, .. } => note_columns(query, read),
        Logical::SetOperation { sides, .. } | Logical::Recursive { sides, .. } => {
            sides.iter().for_each(|side| note_columns(side, read));
        }
        Logical::Change(change) => change.queries.iter().for_each(|(_, query)| note_columns(query, read)),
        _ => {}
    }
    plan.rewrite_children(&mut |mut child| narrow(&mut child, read).map(|()| child))
}

fn narrow_query(query: &mut Query, read: &mut Ids) -> Result<()> {
    note_columns(query, read);
    narrow(&mut query.plan, read)
}

fn note(expr: &Expr, read: &mut Ids) {
    expr.walk(&mut |part| read.extend(part.as_variable()));
}

fn note_columns(query: &Query, read: &mut Ids) {
    read.extend(query.columns.iter().map(|column| column.id));
}

/// Takes the input out of a node that adds nothing to it but unread columns.
fn without_unread_node(plan: &mut Logical, read: &Ids) -> Option<Logical> {
    match plan {
        Logical::Join(join) if is_unread_join(join, read) => Some(mem::take(&mut join.left)),
        Logical::Apply(apply) if is_unread_value(apply, read) => Some(mem::take(&mut apply.input)),
        _ => None,
    }
}

fn is_unread_join(join: &Join, read: &Ids) -> bool {
    join.kind == JoinKind::Left
        && join.right.ids().is_disjoint(read)
        && has_one_partner_at_most(join)
        && !join.right.has_effects()
        && !join.on.as_ref().is_some_and(Expr::is_declared_volatile)
}

fn is_unread_value(apply: &Apply, read: &Ids) -> bool {
    let mut is_unread = apply.value.is_some_and(|value| !read.contains(&value.id));
    apply.kind.for_each_expr(&mut |expr| is_unread = is_unread && !expr.is_declared_volatile());
    is_unread && !apply.subquery.plan.has_effects()
}

fn drop_unread_columns(plan: &mut Logical, read: &Ids) {
    let is_read = |column: &Variable| read.contains(&column.id);
    match plan {
        Logical::Table(table) => {
            table.yielded.retain(|at| is_read(&table.columns[*at]));
            table.key = table.key.filter(is_read);
        }
        // A volatile function may be called for its effect.
        Logical::Project { outputs, .. } => {
            outputs.retain(|(id, expr)| read.contains(id) || expr.is_declared_volatile())
        }
        Logical::Aggregate { aggregates, .. } => aggregates.retain(|(id, _)| read.contains(id)),
        Logical::SetOperation { op: SetOp::Union, all: true, sides, columns } => {
            for side in sides.iter_mut() {
                let mut results = columns.iter();
                side.columns.retain(|_| results.next().is_some_and(is_read));
            }
            columns.retain(is_read);
        }
        _ => {}
    }
}
