//! Which columns of a plan tell its rows apart.

use crate::{
    expr::{Expr, Ids, Variable},
    optimize::access::{comparable, fixed_columns, uncast},
    plan::{
        Plan,
        logical::{Join, Logical, Table, placing::sketch},
        table_of,
    },
};

/// Whether the keys of a join lead from each left row to no more than one of the right side.
pub(super) fn has_one_partner_at_most(join: &Join) -> bool {
    let keyed = |(left, right): &(Expr, Expr)| variable(right).filter(|column| comparable(column.ty, left.ty()));
    is_unique(&join.right, &join.keys.iter().filter_map(keyed).map(|column| column.id).collect())
}

/// Whether no two rows have the same values in these columns, unless one of the values is NULL.
fn is_unique(plan: &Logical, ids: &Ids) -> bool {
    match plan {
        Logical::Table(table) => has_unique_index(table, ids),
        Logical::Filter { input, .. } | Logical::Sort { input, .. } => is_unique(input, ids),
        Logical::Project { input, outputs } => {
            let sources = outputs.iter().filter(|(id, _)| ids.contains(id)).filter_map(|(_, expr)| variable(expr));
            is_unique(input, &sources.map(|column| column.id).collect())
        }
        Logical::Aggregate { groups, .. } => groups.iter().all(|(id, _)| ids.contains(id)),
        _ => false,
    }
}

/// Columns that the filter gives a value count as well.
fn has_unique_index(table: &Table, ids: &Ids) -> bool {
    let Ok(Plan::Scan(scan)) = sketch(Logical::Table(Box::new(table.clone()))) else { return false };
    let fixed = fixed_columns(&scan);
    let is_known = |at: usize| {
        table.columns.get(at).is_some_and(|column| ids.contains(&column.id)) || fixed.iter().any(|(own, _)| *own == at)
    };
    table_of(&table.relation).indexes.iter().zip(table.layouts.iter()).any(|(index, layout)| {
        let is_of_all_rows = index.unique && index.is_whole() && !index.hidden_row_id && !layout.is_computed();
        is_of_all_rows && layout.columns().iter().all(|column| is_known(column.slot))
    })
}

/// Returns a column, perhaps relabelled as another type of the same order.
fn variable(expr: &Expr) -> Option<Variable> {
    if let Expr::Variable(variable) = uncast(expr) { Some(*variable) } else { None }
}
