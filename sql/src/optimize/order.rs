//! The order in which the rows of a plan come. Whoever relies on it must leave the nodes below as they are.

use super::access::column;
use crate::{
    expr::Expr,
    plan::{Access, Join, JoinKind, Plan, Scan, SortKey, Tree},
};

/// One key of an order.
pub(super) struct Ordered {
    /// Output columns that are equal in each row.
    pub slots: Vec<usize>,
    pub descending: bool,
    /// `None`: there are no NULLs.
    nulls_first: Option<bool>,
}

/// Returns the keys by which the rows are sorted, as far as they are among the output columns.
pub(super) fn of(plan: &Plan) -> Vec<Ordered> {
    match plan {
        Plan::Scan(scan) => of_index(scan, scan.index),
        Plan::Filter { input, predicate } if !predicate.is_volatile() => of(input),
        Plan::Window { input, .. } | Plan::Distinct { input, is_sorted: true, .. } => of(input),
        Plan::LookupJoin(join) => of(&join.input),
        Plan::Join(join) if join.is_merge() => of_merge(join),
        Plan::Project { input, expressions } => {
            let projected = |key: Ordered| {
                let is_copy = |at: &usize| slot_of(&expressions[*at]).is_some_and(|slot| key.slots.contains(&slot));
                let slots: Vec<usize> = (0..expressions.len()).filter(is_copy).collect();
                (!slots.is_empty()).then_some(Ordered { slots, ..key })
            };
            of(input).into_iter().map_while(projected).collect()
        }
        Plan::Sort { keys, .. } => {
            let ordered = |key: &SortKey| {
                let slots = vec![slot_of(&key.expr)?];
                Some(Ordered { slots, descending: key.descending, nulls_first: Some(key.nulls_first) })
            };
            keys.iter().map_while(ordered).collect()
        }
        // With calls of functions it will get a projection below it (`calls`), and then hashes.
        Plan::Aggregate { groups, .. } if plan.is_sorted_aggregate() && !plan.calls_routine() => {
            let ordered = |slot| Ordered { slots: vec![slot], descending: false, nulls_first: Some(false) };
            (0..groups.len()).map(ordered).collect()
        }
        _ => Vec::new(),
    }
}

/// As [`of`], as the keys of a sort that would give this order.
pub(super) fn keys(plan: &Plan) -> Vec<SortKey> {
    let columns = plan.columns();
    let key = |Ordered { slots, descending, nulls_first }| {
        Some(SortKey {
            expr: columns.get(*slots.first()?)?.clone(),
            descending,
            nulls_first: nulls_first.unwrap_or(descending),
        })
    };
    of(plan).into_iter().map_while(key).collect()
}

/// As [`of`], for a scan through an index that need not be its own yet.
pub(super) fn of_index(scan: &Scan, index: usize) -> Vec<Ordered> {
    let Access::Range { prefix, .. } = &scan.access else { return Vec::new() };
    let parts = scan.layouts[index].columns().iter().skip(prefix.len());
    let ordered = parts.map_while(|part| {
        let slots = vec![scan.columns.iter().position(|slot| *slot == part.slot)?];
        let nulls_first = (!scan.relation.columns()[part.slot].not_null).then_some(part.nulls_first != scan.reverse);
        Some(Ordered { slots, descending: part.descending != scan.reverse, nulls_first })
    });
    ordered.collect()
}

/// The order of the left side. In an inner join the keys of the right side have it too.
fn of_merge(join: &Join) -> Vec<Ordered> {
    let (mut order, width) = (of(&join.left), join.left.width());
    for (left, right) in join.keys.iter().filter(|_| join.kind == JoinKind::Inner) {
        let Some((left, right)) = slot_of(left).zip(slot_of(right)) else { continue };
        for key in order.iter_mut().filter(|key| key.slots.contains(&left)) {
            key.slots.push(width + right);
            key.nulls_first = None;
        }
    }
    order
}

/// Whether the rows come as these keys would sort them.
pub(super) fn is_sorted_by(plan: &Plan, keys: &[SortKey]) -> bool {
    let fits = |(key, ordered): (&SortKey, &Ordered)| {
        slot_of(&key.expr).is_some_and(|slot| ordered.slots.contains(&slot))
            && key.descending == ordered.descending
            && ordered.nulls_first.is_none_or(|first| first == key.nulls_first)
    };
    let order = of(plan);
    keys.len() <= order.len() && keys.iter().zip(&order).all(fits)
}

fn slot_of(expr: &Expr) -> Option<usize> {
    column(expr).map(|(slot, _)| slot)
}
