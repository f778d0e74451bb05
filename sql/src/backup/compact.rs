//! Compaction: one incremental backup in the place of several. A restore holds a file of each backup of a chain, and a continuous
//! backup adds thousands a day.
//!
//! ```text
//!  0 full ◄── 1 ◄── 2 ◄── 3              with a fan-in of three
//!     ▲
//!     └────────────────────── 4 ◄── 5    4 has all versions of 1 to 3, and follows 0
//! ```
//!
//! It reads the location, and not the cluster. Nothing is deleted: a restore that has begun before may be reading it, from anywhere.

use std::sync::Arc;

use super::{
    Chain,
    format::Manifest,
    read::Changes,
    writer::{Writer, is_behind},
};
use crate::{error::Result, shared::Database};

/// Compacts the last backups, as long as there are enough of one generation.
pub(super) async fn compact(database: &Database, chain: &mut Chain) -> Result<()> {
    let runtime = &*database.client.runtime;
    while let Some(parts @ [first, .., last]) = due(&chain.backups, database.options.backup.compaction_fan_in) {
        let progress = database.transfers.begin("backup compaction", &last.name, runtime.wall_micros(), None);
        let _memory = database.reserve(Changes::bytes_held(parts))?;
        let replaces = parts.iter().map(Manifest::numbers).sum();
        let manifest = Manifest { previous: first.previous, replaces, files: Vec::new(), last: None, ..last.clone() };
        let mut writer = Writer::new(database, chain, manifest, progress)?;
        let mut changes = Changes::open(chain, parts, runtime, Arc::default()).await?;
        while let Some(change) = changes.next().await? {
            let is_forgotten = database.options.faults.compact_away_deletions && change.value.is_none();
            // A key space that enters a chain brings older versions along, which an earlier part may have too.
            if is_behind(&change, writer.last()) && !is_forgotten {
                writer.push(change).await?;
            }
        }
        let (manifest, checksum) = writer.finish(last.reach.clone()).await?;
        chain.push(manifest, checksum);
    }
    Ok(())
}

/// Returns the last `fan_in` incremental backups if they are of one generation. The third is left as it is: no increment is
/// written during a compaction, so it must not take long.
fn due(backups: &[Manifest], fan_in: usize) -> Option<&[Manifest]> {
    let increments = backups.get(1..)?;
    let parts = &increments[increments.len().checked_sub(fan_in)?..];
    let replaces = parts.first()?.replaces;
    (replaces as usize <= fan_in && parts.iter().all(|part| part.replaces == replaces)).then_some(parts)
}
