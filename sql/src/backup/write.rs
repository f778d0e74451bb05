//! BACKUP. It reads as any query of the past does: it takes no lock, and nobody waits for it.

use std::{cmp::Reverse, collections::VecDeque, io, sync::Arc, time::Duration};

use base::{Monotonic, Timestamp};
use bytes::Bytes;
use futures::channel::oneshot;
use txn::{Change, LockMode, WaitPolicy};

use super::{
    Chain, Request, Summary,
    chain::{CHECKPOINT, failed, manifest_name, missing, no_backup},
    format::{self, Checksum, Cipher, DataFile, Kind, Manifest},
    reach::Reach,
    source::{Inventory, Period, Source},
};
use crate::{
    catalog::{databases::no_database, store},
    error::{Result, SqlError, SqlState},
    interrupt,
    security::random,
    shared::{
        Database,
        archive::Progress,
        database::retrying,
        moment::{end_of_millisecond, shown},
    },
};

/// Backups of one chain. A restore holds a file of each in memory.
const BACKUPS_MAX: usize = 500;
/// The files of an incremental backup are so many times smaller, for the same reason.
const INCREMENTAL_PART: usize = 8;
/// Files under way at the same time.
const FLIGHTS_MAX: usize = 4;

const DUPLICATE_FILE: SqlState = SqlState("58P02");

/// Writes a backup of the database with this name, as of now or, resumed, of when it was begun.
pub(crate) async fn back_up(database: &Database, name: &str, request: &Request) -> Result<Summary> {
    let runtime = &*database.client.runtime;
    let progress = database.transfers.begin("backup", name, runtime.wall_micros(), None);
    let mut chain = request.chain(database).await?;
    must_have_room(&chain, request.is_incremental)?;
    if let (None, Some(passphrase)) = (&chain.cipher, &request.passphrase) {
        chain.cipher = Some(Cipher::derive(database.security(), passphrase, random(runtime)).await?);
    }
    let manifest = begin(database, name, &chain).await?;
    manifest.files.iter().for_each(|file| progress.add(file.entries, file.size_bytes));
    let period = Period { since: chain.backups.last().map(|backup| backup.until), until: manifest.until };
    let options = &database.options.backup;
    let file_bytes = options.file_bytes / if request.is_incremental { INCREMENTAL_PART } else { 1 };
    // Beside those under way, one is being filled, and copied as it is sealed.
    let _memory = database.reserve((FLIGHTS_MAX + 3) * file_bytes)?;
    let mut writer = Writer {
        database,
        chain: &chain,
        progress,
        file_bytes,
        last: manifest.last.clone(),
        manifest,
        content: Vec::new(),
        entries: 0,
        flights: VecDeque::new(),
        checkpoint_at: runtime.now() + options.checkpoint_every,
    };
    writer
        .copy(period)
        .await
        .map_err(|error| if error.state() == SqlState::SNAPSHOT_TOO_OLD { too_old(period) } else { error })?;
    writer.finish().await
}

fn must_have_room(chain: &Chain, is_incremental: bool) -> Result<()> {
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
async fn begin(database: &Database, name: &str, chain: &Chain) -> Result<Manifest> {
    let cluster = retrying(database, || cluster_identity(database)).await?;
    let until = next_moment(database).await?;
    let catalog = database.catalog.snapshot(&mut database.client.begin_at(until)).await?;
    let oid = catalog.databases.named(name).ok_or_else(|| no_database(name))?.oid;
    // The time goes back only where the disks of a cluster were put back: then it has another history.
    let is_other = |before: &&Manifest| (before.cluster, before.database) != (cluster, oid) || before.until >= until;
    if let Some(other) = chain.backups.last().into_iter().chain(&chain.checkpoint).find(is_other) {
        let message = "the backup at this location is one of another database";
        return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .detail(format!(
                "That was called \"{}\". A database that was restored or made anew is another one.",
                other.name
            ))
            .hint("Make a full backup at another location."));
    }
    let Some(checkpoint) = &chain.checkpoint else {
        let (previous, name, reach) = (chain.head, name.to_owned(), Reach::default());
        return Ok(Manifest { previous, cluster, database: oid, name, until, files: Vec::new(), last: None, reach });
    };
    let present = chain.data_files().await?;
    match checkpoint.files.iter().map(DataFile::name).find(|name| !present.contains(name)) {
        Some(name) => Err(missing(&name).hint("Leave out the option \"resume\" to begin anew.")),
        None => Ok(checkpoint.clone()),
    }
}

async fn cluster_identity(database: &Database) -> Result<u128> {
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

/// Waits for the end of this millisecond, and returns it: a moment behind all commits so far that `AS OF SYSTEM TIME` can name.
async fn next_moment(database: &Database) -> Result<Timestamp> {
    let now = async || database.client.begin().stamp().await.map(|stamp| stamp.timestamp);
    let moment = end_of_millisecond(now().await?.millis());
    while now().await? <= moment {
        database.client.runtime.sleep(Duration::from_millis(1)).await;
    }
    Ok(moment)
}

fn too_old(period: Period) -> SqlError {
    let needed = shown(period.since.unwrap_or(period.until));
    SqlError::new(SqlState::SNAPSHOT_TOO_OLD, "versions that the backup needs are no longer kept")
        .detail(format!("It needs all since {needed}."))
        .hint("Make a new full backup. A backup must end within --retention-seconds of the one before it, and of its own begin.")
}

/// Cuts changes into files, and sends these.
struct Writer<'a> {
    database: &'a Database,
    chain: &'a Chain,
    progress: Arc<Progress>,
    file_bytes: usize,
    /// With the files that have landed.
    manifest: Manifest,
    /// Of the file that is being filled.
    content: Vec<u8>,
    entries: u64,
    /// Of the last change that was taken.
    last: Option<(Bytes, Timestamp)>,
    /// Oldest first.
    flights: VecDeque<Flight>,
    checkpoint_at: Monotonic,
}

struct Flight {
    file: DataFile,
    last: Option<(Bytes, Timestamp)>,
    landed: oneshot::Receiver<io::Result<()>>,
}

impl Writer<'_> {
    async fn copy(&mut self, period: Period) -> Result<()> {
        let client = &self.database.client;
        let inventory = Inventory::take(client, self.manifest.database, period).await?;
        let resumed = self.last.clone();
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
                        self.push(change).await?;
                    }
                }
                // Storage in this process answers at once: others would have no turn.
                client.runtime.yield_now().await;
            }
        }
        self.manifest.reach = inventory.reach(client, period.until).await?;
        Ok(())
    }

    async fn push(&mut self, change: Change) -> Result<()> {
        // Better now than when it is to be restored.
        if !is_behind(&change, self.last.as_ref()) {
            return Err(SqlError::internal("the changes of a backup are out of order"));
        }
        format::put_change(&mut self.content, &change)?;
        self.entries += 1;
        self.last = Some((change.key, change.ts));
        if self.content.len() >= self.file_bytes {
            self.send().await?;
        }
        Ok(())
    }

    /// Sends the file that is being filled, in the background.
    async fn send(&mut self) -> Result<()> {
        self.land(FLIGHTS_MAX - 1).await?;
        let (packed, checksum) = self.pack(Kind::Data, &self.content)?;
        let file = DataFile { checksum, size_bytes: packed.len() as u64, entries: std::mem::take(&mut self.entries) };
        self.content.clear();
        let (archive, (sender, landed)) = (Arc::clone(&self.chain.archive), oneshot::channel());
        self.database.client.runtime.spawn(Box::pin(async move {
            // A file of this name has this content.
            let _statement_is_over = sender.send(archive.put(&file.name(), packed, true).await);
        }));
        self.flights.push_back(Flight { file, last: self.last.clone(), landed });
        Ok(())
    }

    /// Waits until no more than `left` files are under way.
    async fn land(&mut self, left: usize) -> Result<()> {
        while self.flights.len() > left
            && let Some(Flight { file, last, landed }) = self.flights.pop_front()
        {
            let landed = landed.await.unwrap_or_else(|_| Err(io::ErrorKind::Interrupted.into()));
            landed.map_err(|error| failed("write", &file.name(), &error))?;
            self.progress.add(file.entries, file.size_bytes);
            self.manifest.files.push(file);
            self.manifest.last = last;
            let runtime = &self.database.client.runtime;
            if runtime.now() >= self.checkpoint_at {
                let (packed, _) = self.pack(Kind::Checkpoint, &store::encode(&self.manifest)?)?;
                let written = self.chain.archive.put(CHECKPOINT, packed, true).await;
                written.map_err(|error| failed("write", CHECKPOINT, &error))?;
                self.checkpoint_at = runtime.now() + self.database.options.backup.checkpoint_every;
            }
        }
        Ok(())
    }

    /// Writes the manifest, once all that it names is durable.
    async fn finish(mut self) -> Result<Summary> {
        if self.entries > 0 {
            self.send().await?;
        }
        self.land(0).await?;
        let (archive, name) = (&self.chain.archive, manifest_name(self.chain.backups.len()));
        let (packed, _) = self.pack(Kind::Manifest, &store::encode(&self.manifest)?)?;
        match archive.put(&name, packed.clone(), false).await {
            // It may be this one, from a request whose answer was lost.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                if !archive.get(&name, packed.len() as u64).await.is_ok_and(|found| found == packed) {
                    return Err(SqlError::new(DUPLICATE_FILE, "another backup was written to this location meanwhile"));
                }
            }
            written => written.map_err(|error| failed("write", &name, &error))?,
        }
        if let Err(error) = archive.delete(CHECKPOINT).await {
            tracing::debug!(%error, "the checkpoint of a whole backup stays, and means nothing");
        }
        Ok(Summary::of(&self.manifest))
    }

    fn pack(&self, kind: Kind, content: &[u8]) -> Result<(Bytes, Checksum)> {
        let nonce = random(&*self.database.client.runtime);
        interrupt::call(true, || Ok(format::pack(kind, content, self.chain.cipher.as_ref(), nonce)))
    }
}

fn is_behind(change: &Change, position: Option<&(Bytes, Timestamp)>) -> bool {
    position.is_none_or(|(key, ts)| change.position() > (&key[..], Reverse(*ts)))
}
