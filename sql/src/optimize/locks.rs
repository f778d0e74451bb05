//! Rows that are found by key and then locked are locked and read in one go: one round trip for an UPDATE by primary key.

use txn::{LockMode, WaitPolicy};

use super::change_of;
use crate::{
    error::Result,
    plan::{Access, Change, Plan, Tree},
};

pub(super) fn apply(plan: Plan) -> Result<Plan> {
    plan.bottom_up(&mut |mut plan| {
        if let Some(change) = change_of(&mut plan) {
            match change {
                _ if change.target().is_view() => {}
                Change::Update(update) => {
                    update.locked = lock_scan(&mut update.source, LockMode::NoKeyUpdate, WaitPolicy::Wait);
                }
                Change::Delete(delete) => {
                    delete.locked = lock_scan(&mut delete.source, LockMode::Removal, WaitPolicy::Wait);
                }
                Change::Insert(_) | Change::Merge(_) => {}
            }
            return Ok(plan);
        }
        match plan {
            // A limit cuts nothing off one row, and under `LIMIT 0` nobody asks for it.
            Plan::Lock { mut input, rows, limit } if limit.is_none() || is_one_row(&input) => {
                // With the weakest lock the transaction does not depend on the value that comes with it, but the reader does.
                if let [row] = &rows[..]
                    && row.mode > LockMode::KeyShare
                    && lock_scan(&mut input, row.mode, row.wait)
                {
                    return Ok(*input);
                }
                Ok(Plan::Lock { input, rows, limit })
            }
            other => Ok(other),
        }
    })
}

/// Whether a scan reads by one key. [`lock_scan`] sees to it that there is no other.
fn is_one_row(plan: &Plan) -> bool {
    plan.any(
        &|node| matches!(node, Plan::Scan(scan) if matches!(&scan.access, Access::Points(keys) if keys.len() == 1)),
    )
}

/// Makes the one scan below lock what it reads, where it reads by key and nothing between drops rows.
fn lock_scan(plan: &mut Plan, mode: LockMode, wait: WaitPolicy) -> bool {
    match plan {
        Plan::Scan(scan) if scan.is_point() && scan.lock.is_none() => {
            scan.lock = Some((mode, wait));
            true
        }
        Plan::Project { input, .. } | Plan::Sort { input, limit: None, .. } => lock_scan(input, mode, wait),
        _ => false,
    }
}
