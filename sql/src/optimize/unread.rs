//! DELETE takes whole rows from its scan, but most often looks only at the columns of its other indexes and of the keys that others
//! refer to. The rest need not be sent or decoded.

use super::change_of;
use crate::{
    error::Result,
    plan::{Change, Delete, Plan},
};

/// A DELETE behind WITH is left alone: the rest of its statement may still read the rows (`exec::earlier`).
pub(super) fn apply(mut plan: Plan) -> Result<Plan> {
    if let Some(Change::Delete(Delete { target, source: Plan::Scan(scan), returning: None, .. })) = change_of(&mut plan)
        && target.triggers.is_empty()
        && !target.layouts.iter().any(|layout| layout.is_computed())
    {
        let is_read = |slot: &usize| {
            target.layouts[1..].iter().any(|layout| layout.provides(*slot))
                || target.incoming.iter().any(|key| key.referenced_slots.contains(slot))
        };
        scan.unread = scan.columns.iter().copied().filter(|slot| !is_read(slot)).collect();
    }
    Ok(plan)
}
