//! Who keeps old versions from being collected: replication slots, continuous backups, and backups and restores that are under way.
//!
//! ```text
//!   now − retention_max                  now − retention                now
//!  ───── given up ─────┼──── kept if somebody needs it ────┼──── kept ────┤
//! ```
//!
//! A hold only spares its owner a failure. That nobody reads a history with a gap is seen to by the ranges, which refuse whoever asks
//! from below their horizon: so a hold that comes too late, or runs out, costs an error and never a wrong answer.

use std::{sync::Arc, time::Duration};

use base::Timestamp;
use bytes::Bytes;
use futures::{
    channel::oneshot,
    future::{Either, select},
};
use serde::{Deserialize, Serialize};

use super::{Database, continuous, records, slots};
use crate::{catalog::store, error::Result};

/// The least retention, in operations that take as long as they may. Who has lost the answer to a commit looks for its traces during two
/// of them, and their timestamp may be older than the commit by a third.
const OPERATIONS_MIN: u32 = 4;
/// How often a hold is renewed within one retention.
const RENEWALS: u32 = 4;

/// How far back versions are kept at some moment.
#[derive(Clone, Copy, Debug)]
pub struct Retention {
    /// For everybody.
    pub kept: Timestamp,
    /// For those who hold them. Never above `kept`.
    pub held: Timestamp,
}

impl Retention {
    pub fn at(database: &Database, now: Timestamp) -> Retention {
        let back = |time: Duration| {
            Timestamp::from_millis(now.millis().saturating_sub(time.as_millis().try_into().unwrap_or(u64::MAX)))
        };
        let kept = back(retention(database));
        Retention { kept, held: back(database.options.retention_max).min(kept) }
    }
}

fn retention(database: &Database) -> Duration {
    database.options.retention.max(database.client.options.operation_timeout * OPERATIONS_MIN)
}

/// Returns the timestamp below which garbage may be collected, and removes the holds of dead gateways.
pub async fn collectable_below(database: &Database, now: Timestamp) -> Result<Timestamp> {
    let Retention { kept, held } = Retention::at(database, now);
    if database.options.faults.ignore_holds {
        return Ok(kept);
    }
    let mut txn = database.client.begin_at(now);
    let slots = slots::list(&mut txn).await?.into_iter().filter(|(_, slot)| !slot.is_gone(now));
    let mut needed: Vec<Timestamp> = slots.map(|(_, slot)| slot.confirmed.before()).collect();
    let backups = continuous::list(&mut txn).await?.into_iter().filter(|(_, backup)| !backup.is_over());
    needed.extend(backups.map(|(_, backup)| backup.coverage.until));
    for (key, value) in store::scan(&mut txn, store::holds_span()).await? {
        let record: Record = store::decode(&value)?;
        if record.renewed >= kept {
            needed.push(record.since);
        } else {
            let remove = |found: &mut Option<Record>, _| Ok(found.take_if(|found| *found == record));
            records::update(database, key, remove).await?;
        }
    }
    // Who is beyond the bound cannot be served any more: nothing is kept for him.
    Ok(needed.into_iter().filter(|since| *since >= held).fold(kept, Timestamp::min))
}

/// Keeps all versions since a timestamp until it is dropped; if its gateway dies, for at most one retention more.
pub struct Hold {
    _until_dropped: oneshot::Sender<()>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Record {
    since: Timestamp,
    renewed: Timestamp,
}

impl Hold {
    pub async fn take(database: &Arc<Database>, since: Timestamp) -> Result<Hold> {
        let (key, (sender, dropped)) = (store::hold_key(database.client.runtime.random_u64()), oneshot::channel());
        put(database, &key, Some(since)).await?;
        database.client.runtime.spawn(Box::pin(keep_up(Arc::clone(database), key, since, dropped)));
        Ok(Hold { _until_dropped: sender })
    }
}

async fn keep_up(database: Arc<Database>, key: Bytes, since: Timestamp, mut dropped: oneshot::Receiver<()>) {
    let pause = retention(&database) / RENEWALS;
    while let Either::Right(_) = select(&mut dropped, database.client.runtime.sleep(pause)).await {
        if let Err(error) = put(&database, &key, Some(since)).await {
            tracing::debug!(%error, "renewing a hold: trying again later");
        }
    }
    if let Err(error) = put(&database, &key, None).await {
        tracing::debug!(%error, "a hold stays until it runs out");
    }
}

/// `None` removes the record.
async fn put(database: &Database, key: &Bytes, since: Option<Timestamp>) -> Result<()> {
    let edit = |record: &mut Option<Record>, renewed| {
        *record = since.map(|since| Record { since, renewed });
        Ok(())
    };
    records::update(database, key.clone(), edit).await
}
