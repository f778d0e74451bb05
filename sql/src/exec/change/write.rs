//! The keys of rows, and the puts and deletes that store, change or remove a row.
//!
//! Keys that must be free are claimed before (see `claim`). Entries of non-unique indexes end in the primary key, so they
//! depend on nothing but the row, which is locked: they are written blindly. So are the deletions of a row's own entries of
//! unique indexes: the row lock covers them.

use serde::{Deserialize, Serialize};
use txn::Txn;

use super::{
    claim::{Claimed, Key, UniqueKey},
    row::duplicate,
};
use crate::{
    encode::IndexLayout,
    error::Result,
    exec::{Run, spill::Item},
    expr::EvalContext,
    plan::Target,
    types::{Row, Value, row_bytes},
};

/// The keys of a row that must be free.
pub(super) fn unique_keys(target: &Target, row: &Row) -> Result<Vec<UniqueKey>> {
    let mut keys = Vec::new();
    for (position, layout) in target.layouts.iter().enumerate() {
        if must_be_free(target, position, row)? {
            keys.push((position, layout.encode_key(row)?));
        }
    }
    Ok(keys)
}

/// A hidden row id is fresh and needs no check.
fn must_be_free(target: &Target, position: usize, row: &Row) -> Result<bool> {
    let layout = &target.layouts[position];
    let is_row_id = position == 0 && layout.hidden_slot().is_some();
    Ok(layout.has_entry(row)? && layout.must_be_unique(row) && !is_row_id)
}

/// Stores a row whose unique keys are claimed and free.
pub(super) fn store(target: &Target, row: &Row, claimed: &mut Claimed, txn: &mut Txn) -> Result<()> {
    for (position, layout) in target.layouts.iter().enumerate() {
        for key in layout.entry_keys(row)? {
            put_entry(target, (position, key), row, claimed, txn)?;
        }
    }
    Ok(())
}

fn put_entry(
    target: &Target,
    (position, key): (usize, Key),
    row: &Row,
    claimed: &mut Claimed,
    txn: &mut Txn,
) -> Result<()> {
    let value = target.layouts[position].encode_value(row)?;
    if must_be_free(target, position, row)? {
        claimed.set(key.clone(), value.clone());
        txn.put(key, value)?;
    } else {
        txn.put_blind(key, value)?;
    }
    Ok(())
}

/// Removes a row that is locked, with its entries.
pub(super) async fn remove(target: &Target, mut row: Row, key: &Key, run: &mut Run<'_>) -> Result<()> {
    run.complete(target, &mut row).await?;
    erase(target, &row, key, run.txn)
}

/// As [`remove`], for a row that is complete.
pub(super) fn erase(target: &Target, row: &Row, key: &Key, txn: &mut Txn) -> Result<()> {
    for layout in target.layouts.iter().skip(1) {
        for entry in layout.entry_keys(row)? {
            txn.delete(entry, true)?;
        }
    }
    txn.delete(key.clone(), false)?;
    Ok(())
}

/// The key of a row's entry in an ordered index, if it has one.
pub(super) fn entry_key(layout: &IndexLayout, row: &Row) -> Result<Option<Key>> {
    if layout.has_entry(row)? { layout.encode_key(row).map(Some) } else { Ok(None) }
}

/// A row that changes, locked under its old key. Storage rows, complete.
#[derive(Serialize, Deserialize)]
pub(super) struct ChangedRow {
    pub old: Row,
    pub old_key: Key,
    pub new: Row,
    pub new_key: Key,
}

impl Item for ChangedRow {
    fn size_bytes(&self) -> usize {
        row_bytes(&self.old) + row_bytes(&self.new) + self.old_key.len() + self.new_key.len()
    }
}

impl ChangedRow {
    pub async fn new(
        target: &Target,
        mut old: Row,
        old_key: Key,
        mut new: Row,
        run: &mut Run<'_>,
    ) -> Result<ChangedRow> {
        run.complete(target, &mut old).await?;
        run.complete(target, &mut new).await?;
        let primary = &target.layouts[0];
        let moved = primary.columns().iter().any(|column| old[column.slot] != new[column.slot]);
        let new_key = if moved { primary.encode_key(&new)? } else { old_key.clone() };
        Ok(ChangedRow { old, old_key, new, new_key })
    }

    pub fn moved(&self) -> bool {
        self.old_key != self.new_key
    }

    /// Whether the old row has a unique key that the new one has not.
    pub fn gives_up_key(&self, target: &Target) -> bool {
        let unique = target.layouts.iter().skip(1).filter(|layout| layout.must_be_unique(&self.old));
        let mut slots =
            unique.flat_map(|layout| layout.columns().iter().map(|column| column.slot).chain(layout.predicate_slot()));
        self.moved() || slots.any(|slot| self.old[slot] != self.new[slot])
    }

    /// The unique keys that the new row needs and the old one did not have.
    pub fn wanted(&self, target: &Target) -> Result<Vec<UniqueKey>> {
        let mut wanted = Vec::new();
        if self.moved() {
            wanted.push((0, self.new_key.clone()));
        }
        for (position, layout) in target.layouts.iter().enumerate().skip(1) {
            if layout.must_be_unique(&self.new)
                && let Some(key) = entry_key(layout, &self.new)?
                && entry_key(layout, &self.old)?.as_ref() != Some(&key)
            {
                wanted.push((position, key));
            }
        }
        Ok(wanted)
    }

    /// Takes the old row's keys away where the new one has others.
    pub fn vacate(&self, target: &Target, claimed: &mut Claimed, txn: &mut Txn) -> Result<()> {
        for layout in target.layouts.iter().skip(1) {
            let new = layout.entry_keys(&self.new)?;
            for old in layout.entry_keys(&self.old)?.into_iter().filter(|old| new.binary_search(old).is_err()) {
                claimed.release(&old);
                txn.delete(old, true)?;
            }
        }
        if self.moved() {
            claimed.release(&self.old_key);
            txn.delete(self.old_key.clone(), false)?;
        }
        Ok(())
    }

    /// Writes the new row and those of its entries that differ. Its wanted keys are claimed; all rows have vacated.
    pub fn settle(&self, target: &Target, claimed: &mut Claimed, txn: &mut Txn, eval: &EvalContext) -> Result<()> {
        if (target.layouts.len() > 1 || self.moved())
            && let Some((index, key)) = claimed.taken(&self.wanted(target)?)
        {
            claimed.tell_taken(key, txn);
            return Err(duplicate(target, *index, &self.new, eval));
        }
        let value = target.layouts[0].encode_value(&self.new)?;
        if self.moved() {
            claimed.set(self.new_key.clone(), value.clone());
        }
        txn.put(self.new_key.clone(), value)?;
        for (position, layout) in target.layouts.iter().enumerate().skip(1) {
            let old = layout.entry_keys(&self.old)?;
            for key in layout.entry_keys(&self.new)? {
                if old.binary_search(&key).is_err() {
                    put_entry(target, (position, key), &self.new, claimed, txn)?;
                    continue;
                }
                // The entry stays under its key, perhaps with other INCLUDEd columns: it was never claimed.
                let value = layout.encode_value(&self.new)?;
                if value != layout.encode_value(&self.old)? {
                    txn.put_blind(key, value)?;
                }
            }
        }
        Ok(())
    }
}

/// The values at these positions; `None` when one is NULL.
pub(super) fn values_at(row: &Row, slots: &[usize]) -> Option<Vec<Value>> {
    slots.iter().map(|&slot| if row[slot].is_null() { None } else { Some(row[slot].clone()) }).collect()
}
