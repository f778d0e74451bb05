//! BACKUP. It reads as any query of the past does: it takes no lock, and nobody waits for it.

use std::{sync::Arc, time::Duration};

use base::Timestamp;
use txn::{LockMode, TxnClient, WaitPolicy};

use super::{
    Chain, Request, Summary,
    chain::no_backup,
    continuous,
    format::{Cipher, Manifest},
    reach::Reach,
    source::{Inventory, Period, Source},
    writer::{DUPLICATE_FILE, Writer, is_behind},
};
use crate::{
    catalog::{databases::no_database, store},
    error::{Result, SqlError, SqlState},
    security::random,
    shared::{
        Database,
        archive::Progress,
        database::retrying,
        holds::Hold,
        moment::{end_of_millisecond, shown},
    },
};

/// Backups of one chain. A restore holds a file of each in memory.
const BACKUPS_MAX: usize = 500;
/// How often the oracle is asked whether a millisecond is over.
const MILLISECOND_LOOKS: u32 = 5;

/// A database at the last moment of a backup.
pub(super) struct Subject {
    pub oid: u32,
    pub name: String,
    pub until: Timestamp,
}

/// Writes a backup of the database with this name, as of now or, resumed, of when it was begun. A continuous one goes on by itself afterwards.
pub(crate) async fn back_up(database: &Arc<Database>, name: &str, request: &Request) -> Result<Summary> {
    let runtime = &*database.client.runtime;
    let progress = database.transfers.begin("backup", name, runtime.wall_micros(), None);
    let mut chain = request.chain(database).await?;
    if request.is_continuous() {
        continuous::check(database, request, &chain).await?;
    }
    must_have_room(&chain, request.is_incremental)?;
    chain.check_presence().await?;
    chain.check_checkpoint().await?;
    if let (None, Some(passphrase)) = (&chain.cipher, &request.access.passphrase) {
        chain.cipher = Some(Cipher::derive(database.security(), passphrase, random(runtime)).await?);
    }
    let until = next_moment(database).await?;
    let catalog = database.catalog.snapshot(&mut database.client.begin_at(until)).await?;
    let oid = catalog.databases.named(name).ok_or_else(|| no_database(name))?.oid;
    let manifest = begin(database, &chain, Subject { oid, name: name.to_owned(), until }).await?;
    let _hold = Hold::take(database, chain.backups.last().unwrap_or(&manifest).until).await?;
    append(database, &mut chain, manifest, progress, false).await?;
    if let Some(every) = request.every {
        continuous::start(database, request, &chain, every).await?;
    }
    Ok(Summary::of(chain.last()?))
}

/// Fills a manifest from the cluster, and adds it to the chain. Fails with 72000 if versions that it needs are gone.
pub(super) async fn append(
    database: &Database,
    chain: &mut Chain,
    manifest: Manifest,
    progress: Arc<Progress>,
    follows: bool,
) -> Result<()> {
    let period = Period { since: chain.backups.last().map(|backup| backup.until), until: manifest.until, follows };
    let (oid, mut writer) = (manifest.database, Writer::new(database, chain, manifest, progress)?);
    let copied = copy(&database.client, oid, period, &mut writer).await;
    let reach =
        copied.map_err(|error| if error.state() == SqlState::SNAPSHOT_TOO_OLD { too_old(period) } else { error })?;
    let (manifest, checksum) = writer.finish(reach).await?;
    chain.push(manifest, checksum);
    Ok(())
}

/// Gives the writer all changes of a database that it does not have yet; returns how far its sequences have come meanwhile.
async fn copy(client: &TxnClient, database: u32, period: Period, writer: &mut Writer<'_>) -> Result<Reach> {
    let inventory = Inventory::take(client, database, period).await?;
    let resumed = writer.last().cloned();
    for (mut span, is_old) in inventory.spans() {
        match &resumed {
            Some((key, _)) if span.contains(key) => span.start = key.clone(),
            Some((key, _)) if span.start < *key => continue,
            _ => {}
        }
        let mut source = Source::new(client, span, period, is_old);
        while let Some(changes) = source.next().await? {
            for change in changes {
                if is_behind(&change, resumed.as_ref()) && inventory.has(&change.key) {
                    writer.push(change).await?;
                }
            }
            // Storage in this process answers at once: others would have no turn.
            client.runtime.yield_now().await;
        }
    }
    inventory.reach(client, period).await
}

pub(super) fn must_have_room(chain: &Chain, is_incremental: bool) -> Result<()> {
    match (chain.backups.len(), is_incremental) {
        (0, true) => Err(no_backup().hint("An incremental backup needs a full one before it.")),
        (1.., false) => Err(SqlError::new(DUPLICATE_FILE, "there is a backup at this location already")
            .hint("Add to it WITH (incremental), or name another location.")),
        (BACKUPS_MAX.., _) => {
            let message = format!("a location holds at most {BACKUPS_MAX} backups");
            Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint("Make a full backup at another one."))
        }
        _ => Ok(()),
    }
}

/// Returns the manifest to be filled: an empty one, or the checkpoint.
pub(super) async fn begin(
    database: &Database,
    chain: &Chain,
    Subject { oid, name, until }: Subject,
) -> Result<Manifest> {
    let cluster = retrying(database, || cluster_identity(database)).await?;
    // The time goes back only where the disks of a cluster were put back: then it has another history.
    let is_other = |before: &&Manifest| (before.cluster, before.database) != (cluster, oid) || before.until > until;
    if let Some(other) = chain.backups.last().into_iter().chain(&chain.checkpoint).find(is_other) {
        let message = "the backup at this location is one of another database";
        return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .detail(format!(
                "That was called \"{}\". A database that was restored or made anew is another one.",
                other.name
            ))
            .hint("Make a full backup at another location."));
    }
    let (previous, files, reach) = (chain.head, Vec::new(), Reach::default());
    let empty = Manifest { previous, cluster, database: oid, name, until, files, last: None, reach, replaces: 0 };
    Ok(chain.checkpoint.clone().unwrap_or(empty))
}

/// Returns the number that tells this cluster from others.
pub(crate) async fn cluster_identity(database: &Database) -> Result<u128> {
    let (key, mut txn) = (store::identity_key(), database.client.begin());
    let locked = txn.lock(std::slice::from_ref(&key), LockMode::Update, WaitPolicy::Wait).await?;
    if let Some(value) = locked.into_iter().next().and_then(|row| row.value) {
        txn.rollback().await;
        return store::decode(&value);
    }
    let identity = database.client.runtime.random_u128();
    txn.put(key, store::encode(&identity)?)?;
    txn.commit().await?;
    Ok(identity)
}

/// Returns a moment behind all commits so far: the end of this millisecond, which `AS OF SYSTEM TIME` can name, once that has come. But
/// the oracle's milliseconds stand still until its clock has caught up with them: for seconds after a failover, and for as long as a
/// clock was set back. Then it is the present.
pub(super) async fn next_moment(database: &Database) -> Result<Timestamp> {
    let stamp = async || database.client.begin().stamp().await.map(|stamp| stamp.timestamp);
    let mut now = stamp().await?;
    let end = end_of_millisecond(now.millis());
    for _ in 0..MILLISECOND_LOOKS {
        if now > end {
            break;
        }
        database.client.runtime.sleep(Duration::from_millis(1)).await;
        now = stamp().await?;
    }
    Ok(now.min(end))
}

fn too_old(period: Period) -> SqlError {
    let needed = shown(period.since.unwrap_or(period.until));
    SqlError::new(SqlState::SNAPSHOT_TOO_OLD, "versions that the backup needs are no longer kept")
        .detail(format!("It needs all since {needed}."))
        .hint("Make a new full backup. A backup must begin within --retention-seconds of the one before it, and end within --retention-max-seconds.")
}
