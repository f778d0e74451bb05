//! Deferrable unique constraints and `EXCLUDE`. Their index takes a key twice; what was written is looked up when the statement ends, or the
//! transaction.

use std::collections::{BTreeMap, BTreeSet};

use base::TableId;

use super::{deferred::Doubt, exclusion::Exclusion, row::duplicate, write::values_at};
use crate::{
    error::Result,
    exec::{Run, memory::Reservation, scan::PrefixScan},
    plan::{Target, Targets, table_of},
    types::{Row, row_bytes},
};

/// Values that a statement has written, by table and constraint.
pub(super) struct Written {
    values: BTreeMap<(TableId, u32), BTreeSet<Row>>,
    memory: Reservation,
}

impl Written {
    pub fn new(run: &Run<'_>) -> Written {
        Written { values: BTreeMap::new(), memory: run.reservation() }
    }

    /// A row was inserted (`old` is `None`) or changed.
    pub fn add(&mut self, target: &Target, old: Option<&Row>, new: &Row) -> Result<()> {
        let table = table_of(&target.relation);
        if table.details.deferrable.is_empty() && table.details.exclusions.is_empty() {
            return Ok(());
        }
        for (index, layout) in table.indexes.iter().zip(&*target.layouts).filter(|(index, _)| index.is_deferrable_key())
        {
            let slots: Vec<usize> = layout.columns().iter().map(|column| column.slot).collect();
            // NULLs are equal to nothing.
            let key_of =
                |row: &Row| layout.has_entry(row).map(|has_entry| values_at(row, &slots).filter(|_| has_entry));
            let Some(values) = key_of(new)? else { continue };
            if old.map(key_of).transpose()?.flatten().as_ref() != Some(&values) {
                self.memory.add_bytes(row_bytes(&values))?;
                self.values.entry((target.relation.id, index.oid)).or_default().insert(values);
            }
        }
        Ok(())
    }

    pub async fn check(&mut self, targets: &Targets, run: &mut Run<'_>) -> Result<()> {
        for ((table, constraint), values) in std::mem::take(&mut self.values) {
            let target = super::foreign::find(targets, table)?;
            if run.deferral.defers(&target.relation, constraint) {
                run.deferral.note((constraint, table), table, Doubt::Duplicate, values)?;
            } else {
                check(target, constraint, &values, run).await?;
            }
        }
        self.memory.clear();
        Ok(())
    }
}

/// Fails where a key is there twice. What is found must still be true at the commit: so the later of two transactions that write
/// the same key learns of the other.
pub(super) async fn check(target: &Target, constraint: u32, values: &BTreeSet<Row>, run: &mut Run<'_>) -> Result<()> {
    let Some(index) = table_of(&target.relation).indexes.iter().position(|index| index.oid == constraint) else {
        return Ok(());
    };
    if let Some(exclusion) = Exclusion::of(target, index)? {
        return exclusion.check(values, run).await;
    }
    for values in values {
        let mut scan = PrefixScan::new(&target.layouts, index, values, None, true, run)?;
        let mut count = 0;
        while let Some(found) = scan.next(&target.layouts, run).await? {
            for (row, _) in found {
                count += 1;
                if count > 1 {
                    return Err(duplicate(target, index, &row, run.eval));
                }
            }
        }
    }
    Ok(())
}
