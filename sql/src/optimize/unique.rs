//! Which columns of a plan tell its rows apart.

use super::access::{column, fixed_columns, keyed_column};
use crate::plan::{Join, Plan, Scan};

/// Whether the keys of a join lead from each left row to no more than one of the right side.
pub(super) fn has_one_partner_at_most(join: &Join) -> bool {
    is_unique(&join.right, &Vec::from_iter(join.keys.iter().filter_map(|(left, right)| keyed_column(right, left))))
}

/// Whether no two rows have the same values in these slots, unless one of the values is NULL.
fn is_unique(plan: &Plan, slots: &[usize]) -> bool {
    match plan {
        Plan::Scan(scan) => has_unique_index(scan, slots),
        Plan::Filter { input, .. } | Plan::Sort { input, .. } => is_unique(input, slots),
        Plan::Project { input, expressions } => {
            let below = slots.iter().filter_map(|slot| column(&expressions[*slot])).map(|(slot, _)| slot);
            is_unique(input, &Vec::from_iter(below))
        }
        Plan::Aggregate { groups, .. } => (0..groups.len()).all(|slot| slots.contains(&slot)),
        _ => false,
    }
}

/// Columns that the filter gives a value count as well.
fn has_unique_index(scan: &Scan, slots: &[usize]) -> bool {
    let mut known: Vec<usize> = slots.iter().filter_map(|slot| scan.columns.get(*slot).copied()).collect();
    known.extend(fixed_columns(scan).into_iter().map(|(slot, _)| slot));
    scan.table().indexes.iter().zip(scan.layouts.iter()).any(|(index, layout)| {
        let is_of_all_rows = index.unique && index.is_whole() && !index.hidden_row_id && !layout.is_computed();
        is_of_all_rows && layout.columns().iter().all(|column| known.contains(&column.slot))
    })
}
