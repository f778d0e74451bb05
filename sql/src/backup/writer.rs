//! The files of one backup, on their way to the location.

use std::{cmp::Reverse, collections::VecDeque, io, sync::Arc};

use base::{Monotonic, Timestamp};
use bytes::Bytes;
use futures::channel::oneshot;
use txn::Change;

use super::{
    Chain,
    chain::{CHECKPOINT, failed, manifest_name},
    format::{self, Checksum, DataFile, Kind, Manifest},
    reach::Reach,
};
use crate::{
    catalog::store,
    error::{Result, SqlError, SqlState},
    exec::Reservation,
    interrupt,
    security::random,
    shared::{Database, archive::Progress},
};

/// The files of an incremental backup are so many times smaller: a restore holds one of each backup in memory.
const INCREMENTAL_PART: usize = 8;
/// Files under way at the same time.
const FLIGHTS_MAX: usize = 4;

pub(super) const DUPLICATE_FILE: SqlState = SqlState("58P02");

/// Cuts changes into files, and sends these.
pub(super) struct Writer<'a> {
    database: &'a Database,
    chain: &'a Chain,
    progress: Arc<Progress>,
    file_bytes: usize,
    _memory: Reservation,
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

impl<'a> Writer<'a> {
    /// Goes on behind the files that `manifest` has. It will be the next one of `chain`.
    pub fn new(
        database: &'a Database,
        chain: &'a Chain,
        manifest: Manifest,
        progress: Arc<Progress>,
    ) -> Result<Writer<'a>> {
        manifest.files.iter().for_each(|file| progress.add(file.entries, file.size_bytes));
        let options = &database.options.backup;
        let file_bytes = options.file_bytes / if manifest.previous.is_some() { INCREMENTAL_PART } else { 1 };
        Ok(Writer {
            database,
            chain,
            progress,
            file_bytes,
            // Beside those under way, one is being filled, and copied as it is sealed.
            _memory: database.reserve((FLIGHTS_MAX + 3) * file_bytes)?,
            last: manifest.last.clone(),
            manifest,
            content: Vec::new(),
            entries: 0,
            flights: VecDeque::new(),
            checkpoint_at: database.client.runtime.now() + options.checkpoint_every,
        })
    }

    /// Returns the key and the timestamp of the last change that was taken.
    pub fn last(&self) -> Option<&(Bytes, Timestamp)> {
        self.last.as_ref()
    }

    pub async fn push(&mut self, change: Change) -> Result<()> {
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
            // A compaction is not resumed.
            if runtime.now() >= self.checkpoint_at && self.manifest.replaces == 0 {
                let (packed, _) = self.pack(Kind::Checkpoint, &store::encode(&self.manifest)?)?;
                let written = self.chain.archive.put(CHECKPOINT, packed, true).await;
                written.map_err(|error| failed("write", CHECKPOINT, &error))?;
                self.checkpoint_at = runtime.now() + self.database.options.backup.checkpoint_every;
            }
        }
        Ok(())
    }

    /// Writes the manifest, once all that it names is durable.
    pub async fn finish(mut self, reach: Reach) -> Result<(Manifest, Checksum)> {
        self.manifest.reach = reach;
        if self.entries > 0 {
            self.send().await?;
        }
        self.land(0).await?;
        let (archive, name) = (&self.chain.archive, manifest_name(self.chain.next_number()));
        let (packed, checksum) = self.pack(Kind::Manifest, &store::encode(&self.manifest)?)?;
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
        Ok((self.manifest, checksum))
    }

    fn pack(&self, kind: Kind, content: &[u8]) -> Result<(Bytes, Checksum)> {
        let nonce = random(&*self.database.client.runtime);
        interrupt::call(true, || Ok(format::pack(kind, content, self.chain.cipher.as_ref(), nonce)))
    }
}

pub(super) fn is_behind(change: &Change, position: Option<&(Bytes, Timestamp)>) -> bool {
    position.is_none_or(|(key, ts)| change.position() > (&key[..], Reverse(*ts)))
}
