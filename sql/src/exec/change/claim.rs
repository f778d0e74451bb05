//! The unique keys that a statement needs. Uniqueness is about what is there now, whatever the transaction sees, and a key
//! that is taken is left alone: nobody waits for those who hold its row, and nobody for us.
//!
//! | the key | |
//! |---|---|
//! | is free | it is locked, as its row will be written |
//! | is taken, by a row that somebody is about to remove or to give another key | waits, then looks again |
//! | is taken otherwise | 23505, or what ON CONFLICT says |
//! | is given up by this statement | it is locked when another row of the statement wants it |
//!
//! An entry of another index than the primary one is guarded by the lock of its row: so a row's end costs no lock for each
//! of its entries, and only who finds an entry taken has to look at the row behind it.

use std::collections::BTreeMap;

use base::Timestamp;
use bytes::Bytes;
use txn::{Isolation, LockMode, LockedRow, Txn, WaitPolicy};

use super::write::entry_key;
use crate::{
    error::{Result, SqlError},
    exec::{Run, rows},
    plan::Target,
};

pub(super) type Key = Bytes;

/// A key of an index, by the index's position.
pub(super) type UniqueKey = (usize, Key);

/// What a taken key means to the statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IfTaken {
    /// 23505.
    Fail,
    /// DO NOTHING.
    Skip,
    /// DO UPDATE: the row behind a taken key of this index is locked.
    Update { arbiter: usize },
}

#[derive(Default)]
pub(super) struct Claimed {
    keys: BTreeMap<Key, Claim>,
    /// Rows that were locked to be updated: their newest values, by primary key.
    rows: BTreeMap<Key, Bytes>,
}

struct Claim {
    /// What the statement would find under the key.
    value: Option<Bytes>,
    version: Timestamp,
    lock: Held,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Held {
    /// It was taken when it was looked at.
    No,
    /// Since this claim, and nothing rests on it yet.
    Fresh,
    Yes,
}

impl Claimed {
    /// Learns what is under the keys that are not known yet, and locks those that are free.
    pub async fn claim(
        &mut self,
        wanted: impl IntoIterator<Item = UniqueKey>,
        if_taken: IfTaken,
        target: &Target,
        run: &mut Run<'_>,
    ) -> Result<()> {
        let mut wanted: BTreeMap<Key, usize> =
            wanted.into_iter().filter(|(_, key)| !self.is_settled(key)).map(|(index, key)| (key, index)).collect();
        while !wanted.is_empty() {
            run.step().await?;
            let keys: Vec<Key> = wanted.keys().cloned().collect();
            let held: Vec<bool> = keys.iter().map(|key| run.txn.holds(key)).collect();
            let found = match if_taken {
                // One request finds the row and locks it.
                IfTaken::Update { arbiter: 0 } if wanted.values().all(|index| *index == 0) => {
                    run.txn.claim_or_lock(&keys, LockMode::NoKeyUpdate).await?
                }
                _ => run.txn.claim(&keys).await?,
            };
            for ((key, held), found) in keys.into_iter().zip(held).zip(found) {
                if if_taken != IfTaken::Fail && found.value.is_some() {
                    must_be_visible(&key, &found, run)?;
                }
                let lock = match found.granted {
                    false => Held::No,
                    true if held => Held::Yes,
                    true => Held::Fresh,
                };
                self.keys.insert(key, Claim { value: found.value, version: found.version, lock });
            }
            let given_up = self.given_up(&wanted, if_taken, target, run).await?;
            wanted.retain(|key, _| given_up.contains(key));
        }
        Ok(())
    }

    /// Whether all is known that must be before a row is written under the key, or is not.
    fn is_settled(&self, key: &Key) -> bool {
        self.keys.get(key).is_some_and(|claim| claim.value.is_some() || claim.lock != Held::No)
    }

    /// Looks at the rows behind taken entries of other indexes, after waiting for whoever is about to remove them. Answers the
    /// entries that their rows have given up: they must be claimed again.
    async fn given_up(
        &mut self,
        wanted: &BTreeMap<Key, usize>,
        if_taken: IfTaken,
        target: &Target,
        run: &mut Run<'_>,
    ) -> Result<Vec<Key>> {
        let (mut looked_at, mut locked) = (Vec::new(), Vec::new());
        for (entry, &index) in wanted.iter().filter(|(_, index)| **index > 0) {
            let Some(Claim { value: Some(value), lock, .. }) = self.keys.get(entry) else { continue };
            let row = rows::primary_key(&target.layouts, index, entry, value)?;
            match if_taken {
                IfTaken::Update { arbiter } if arbiter == index => locked.push((row, entry, index)),
                // A row that this transaction holds stays as it is.
                _ if *lock != Held::No || run.txn.holds(&row) => {}
                _ => looked_at.push((row, entry, index)),
            }
        }
        let mut given_up = Vec::new();
        if !looked_at.is_empty() {
            let keys: Vec<Key> = looked_at.iter().map(|(row, ..)| row.clone()).collect();
            for ((row, entry, index), found) in looked_at.into_iter().zip(run.txn.look(&keys).await?) {
                if !has_entry(target, (&row, &found), (index, entry), run).await? {
                    given_up.push(entry.clone());
                } else if if_taken != IfTaken::Fail {
                    must_be_visible(&row, &found, run)?;
                }
            }
        }
        if !locked.is_empty() {
            let keys: Vec<Key> = locked.iter().map(|(row, ..)| row.clone()).collect();
            let found = run.txn.lock(&keys, LockMode::NoKeyUpdate, WaitPolicy::Wait).await?;
            for ((row, entry, index), found) in locked.into_iter().zip(found) {
                if !has_entry(target, (&row, &found), (index, entry), run).await? {
                    given_up.push(entry.clone());
                } else if let Some(value) = found.value {
                    self.rows.insert(row, value);
                }
            }
        }
        Ok(given_up)
    }

    pub fn value(&self, key: &Key) -> Option<&Bytes> {
        self.keys.get(key)?.value.as_ref()
    }

    /// The first of a row's unique keys that is taken.
    pub fn taken<'k>(&self, keys: &'k [UniqueKey]) -> Option<&'k UniqueKey> {
        keys.iter().find(|(_, key)| self.value(key).is_some())
    }

    /// A row that was locked to be updated.
    pub fn row(&self, key: &Key) -> Option<&Bytes> {
        self.rows.get(key)
    }

    /// A row of the statement stands under the key now.
    pub fn set(&mut self, key: Key, value: Bytes) {
        let claim = self.keys.entry(key).or_insert(Claim { value: None, version: Timestamp::ZERO, lock: Held::Yes });
        claim.value = Some(value);
    }

    /// A key that is given up; it may be claimed by another row of the statement.
    pub fn release(&mut self, key: &Key) {
        if let Some(claim) = self.keys.get_mut(key) {
            claim.value = None;
            if claim.lock == Held::Fresh {
                claim.lock = Held::Yes;
            }
        }
    }

    /// The client is about to learn that the key is taken.
    pub fn tell_taken(&self, key: &Key, txn: &mut Txn) {
        if let Some(claim) = self.keys.get(key).filter(|claim| claim.lock == Held::No) {
            txn.rely_on_presence(key, claim.version);
        }
    }

    /// Releases the free keys of rows that are not inserted after all.
    pub fn let_go(&self, run: &mut Run<'_>) {
        let unused = self.keys.iter().filter(|(_, claim)| claim.value.is_none() && claim.lock == Held::Fresh);
        let unused: Vec<Key> = unused.map(|(key, _)| key.clone()).collect();
        if !unused.is_empty() {
            run.txn.let_go(unused);
        }
    }
}

/// ON CONFLICT acts on what is there; at REPEATABLE READ the transaction must see it, too.
fn must_be_visible(key: &Key, found: &LockedRow, run: &Run<'_>) -> Result<()> {
    if is_unseen(found, run.txn) {
        return Err(SqlError::concurrent_change(key.clone()));
    }
    Ok(())
}

/// Returns true for a row that is newer than the snapshot of a transaction at REPEATABLE READ.
pub(super) fn is_unseen(found: &LockedRow, txn: &Txn) -> bool {
    found.newer && txn.isolation() == Isolation::RepeatableRead
}

/// Whether a row has this entry in an index.
async fn has_entry(
    target: &Target,
    (key, found): (&Key, &LockedRow),
    (index, entry): (usize, &Key),
    run: &mut Run<'_>,
) -> Result<bool> {
    let Some(value) = &found.value else { return Ok(false) };
    let mut row = rows::storage_row(&target.layouts, key, value)?;
    run.complete(target, &mut row).await?;
    Ok(entry_key(&target.layouts[index], &row)?.as_ref() == Some(entry))
}
