//! The backups at one location.

use std::{collections::BTreeSet, io, sync::Arc};

use base::{Runtime, Timestamp};
use bytes::Bytes;

use super::{
    Archive, Image, Merge,
    format::{Checksum, Cipher, DataFile, Envelope, Kind, Manifest, damaged, misplaced},
    read::Changes,
};
use crate::{
    error::{Result, SqlError, SqlState},
    interrupt,
    security::Security,
    shared::moment::shown,
};

const MANIFESTS: &str = "manifests";
pub(super) const CHECKPOINT: &str = "checkpoint";
/// Five million files.
const MANIFEST_BYTES_MAX: u64 = 256 << 20;

pub(super) const UNDEFINED_FILE: SqlState = SqlState("58P01");

/// All whole backups of a location, each known to follow the one before.
pub(crate) struct Chain {
    pub(super) archive: Arc<dyn Archive>,
    /// `None` too where there is no file yet.
    pub(super) cipher: Option<Cipher>,
    /// The full one first.
    pub(super) backups: Vec<Manifest>,
    /// The checksum of the last of them.
    pub(super) head: Option<Checksum>,
    /// The next backup, as far as it had come.
    pub(super) checkpoint: Option<Manifest>,
}

impl Chain {
    pub(super) async fn open(
        archive: Arc<dyn Archive>,
        passphrase: Option<&str>,
        security: &Security,
        with_checkpoint: bool,
    ) -> Result<Chain> {
        let mut chain = Chain { archive, cipher: None, backups: Vec::new(), head: None, checkpoint: None };
        // Backwards from the highest: so a gap is noticed, and what was compacted is passed over.
        let mut next = chain.manifest_numbers().await?.into_iter().max();
        while let Some(number) = next {
            let name = manifest_name(number);
            let envelope = chain.fetch(&name, Kind::Manifest, MANIFEST_BYTES_MAX).await?;
            let manifest = chain.unlock(&envelope, passphrase, security).await?;
            next = number.checked_sub(manifest.numbers());
            let is_named = chain.backups.last().is_none_or(|later| later.previous == Some(envelope.checksum));
            if !is_named || manifest.previous.is_some() != next.is_some() || manifest.replaces > number {
                return Err(misplaced(&name));
            }
            chain.head.get_or_insert(envelope.checksum);
            chain.backups.push(manifest);
        }
        chain.backups.reverse();
        if with_checkpoint {
            match chain.fetch(CHECKPOINT, Kind::Checkpoint, MANIFEST_BYTES_MAX).await {
                Err(error) if error.state() == UNDEFINED_FILE => {}
                envelope => {
                    let checkpoint = chain.unlock(&envelope?, passphrase, security).await?;
                    // Any other is left over from a backup that has become whole.
                    chain.checkpoint = Some(checkpoint).filter(|checkpoint| checkpoint.previous == chain.head);
                }
            }
        }
        Ok(chain)
    }

    /// Reads a manifest. The first one that is read tells whether the chain is encrypted, and with which salt.
    async fn unlock(&mut self, envelope: &Envelope, passphrase: Option<&str>, security: &Security) -> Result<Manifest> {
        let refused = |message| Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
        match (envelope.salt, passphrase) {
            _ if !self.backups.is_empty() => {}
            (Some(salt), Some(passphrase)) => self.cipher = Some(Cipher::derive(security, passphrase, salt).await?),
            (Some(_), None) => return refused("the backup is encrypted, and no passphrase was given"),
            (None, Some(_)) => return refused("a passphrase was given, but the backup is not encrypted"),
            (None, None) => {}
        }
        envelope.manifest(self.cipher.as_ref())
    }

    async fn fetch(&self, name: &str, kind: Kind, bytes_max: u64) -> Result<Envelope> {
        let file = self.archive.get(name, bytes_max).await.map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => missing(name),
            io::ErrorKind::FileTooLarge => damaged(name, "It is longer than it was written."),
            _ => failed("read", name, &error),
        })?;
        interrupt::call(true, || Envelope::check(name, &file, kind))
    }

    async fn manifest_numbers(&self) -> Result<Vec<u32>> {
        let names = self.archive.list(MANIFESTS).await.map_err(|error| failed("list", MANIFESTS, &error))?;
        Ok(names.iter().filter_map(|name| name.parse().ok()).collect())
    }

    /// Returns the number of the next manifest.
    pub(super) fn next_number(&self) -> u32 {
        self.backups.iter().map(Manifest::numbers).fold(0, u32::saturating_add)
    }

    pub(super) fn last(&self) -> Result<&Manifest> {
        self.backups.last().ok_or_else(no_backup)
    }

    /// Takes in a manifest that was written, in the place of those that it replaces.
    pub(super) fn push(&mut self, manifest: Manifest, checksum: Checksum) {
        if let Some(first) = self.backups.iter().position(|backup| backup.previous == manifest.previous) {
            self.backups.truncate(first);
        }
        self.backups.push(manifest);
        (self.head, self.checkpoint) = (Some(checksum), None);
    }

    /// Fails unless the last manifest is still there: nothing must be added to a location that was emptied meanwhile.
    pub(super) async fn check_head(&self) -> Result<()> {
        let name = manifest_name(self.next_number().saturating_sub(1));
        let found = self.fetch(&name, Kind::Manifest, MANIFEST_BYTES_MAX).await?.checksum;
        if self.head == Some(found) { Ok(()) } else { Err(misplaced(&name)) }
    }

    /// Fails with 58P01 unless all files that a restore needs are there. It lists the whole location, and reads nothing.
    pub(super) async fn check_presence(&self) -> Result<()> {
        if self.backups.is_empty() {
            return Ok(());
        }
        let manifests: BTreeSet<u32> = self.manifest_numbers().await?.into_iter().collect();
        let (present, mut next) = (self.data_files().await?, 0_u32);
        for backup in &self.backups {
            next = next.saturating_add(backup.numbers());
            if !manifests.contains(&(next - 1)) {
                return Err(missing(&manifest_name(next - 1)));
            }
            if let Some(name) = backup.files.iter().map(DataFile::name).find(|name| !present.contains(name)) {
                return Err(missing(&name));
            }
        }
        Ok(())
    }

    /// Fails with 58P01 unless the first manifest and its first file are there: what expires by its age begins with these.
    pub(super) async fn check_oldest(&self) -> Result<()> {
        let file = self.backups.first().and_then(|full| full.files.first()).map(DataFile::name);
        for name in [Some(manifest_name(0)), file].into_iter().flatten() {
            // No byte of it is wanted.
            match self.archive.get(&name, 0).await {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(missing(&name)),
                Err(error) if error.kind() != io::ErrorKind::FileTooLarge => return Err(failed("read", &name, &error)),
                _ => {}
            }
        }
        Ok(())
    }

    /// Fails unless all files that the checkpoint names are there.
    pub(super) async fn check_checkpoint(&self) -> Result<()> {
        let Some(checkpoint) = &self.checkpoint else { return Ok(()) };
        let present = self.data_files().await?;
        match checkpoint.files.iter().map(DataFile::name).find(|name| !present.contains(name)) {
            Some(name) => Err(missing(&name).hint("Leave out the option \"resume\" to begin anew.")),
            None => Ok(()),
        }
    }

    /// Fails with 0A000 where a file is replaced though it is asked not to be, as by servers that pass over `If-None-Match`.
    pub(super) async fn check_exclusive_writes(&self, random: u64) -> Result<()> {
        let (name, content) = (format!("probe-{random:016x}"), Bytes::from_static(b"probe"));
        self.archive.put(&name, content.clone(), true).await.map_err(|error| failed("write", &name, &error))?;
        let again = self.archive.put(&name, content, false).await;
        if let Err(error) = self.archive.delete(&name).await {
            tracing::debug!(%error, "a probe stays, and means nothing");
        }
        match again {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
            Err(error) => Err(failed("write", &name, &error)),
            Ok(()) => Err(SqlError::unsupported("a continuous backup to a server without conditional writes")
                .detail("A gateway that has stood still could overwrite what its successor has written.")),
        }
    }

    /// Returns the content of a data file.
    pub(super) async fn content(&self, file: &DataFile) -> Result<Bytes> {
        let name = file.name();
        let envelope = self.fetch(&name, Kind::Data, file.size_bytes).await?;
        if envelope.checksum != file.checksum {
            return Err(misplaced(&name));
        }
        interrupt::call(true, || envelope.open(self.cipher.as_ref()))
    }

    /// Returns the names of the data files that are there.
    pub(super) async fn data_files(&self) -> Result<BTreeSet<String>> {
        let folder = DataFile::FOLDER;
        let names = self.archive.list(folder).await.map_err(|error| failed("list", folder, &error))?;
        Ok(names.into_iter().map(|name| format!("{folder}/{name}")).collect())
    }

    /// Returns the moment that is meant, by default the last, after checking that the chain covers it.
    pub fn moment(&self, wanted: Option<Timestamp>) -> Result<Timestamp> {
        let (Some(first), Some(last)) = (self.backups.first(), self.backups.last()) else { return Err(no_backup()) };
        let at = wanted.unwrap_or(last.until);
        if at < first.until || at > last.until {
            let message = format!("the backup does not cover {}", shown(at));
            let error = SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message);
            let error = error.detail(format!("It covers {} to {}.", shown(first.until), shown(last.until)));
            let hint = "It ends within that millisecond: leave out AS OF SYSTEM TIME.";
            return Err(if at.millis() == last.until.millis() { error.hint(hint) } else { error });
        }
        Ok(at)
    }

    /// Returns the backups that are needed for a moment.
    pub(super) fn up_to(&self, at: Timestamp) -> &[Manifest] {
        let last = self.backups.iter().position(|backup| backup.until >= at);
        &self.backups[..last.map_or(self.backups.len(), |last| last + 1)]
    }

    /// Returns the bytes of all files that are needed for a moment, and the most that a [`Merge`] holds of them at once.
    pub fn bytes_for(&self, at: Timestamp) -> (u64, usize) {
        let backups = self.up_to(at);
        let sizes = backups.iter().flat_map(|backup| &backup.files).map(|file| file.size_bytes);
        (sizes.fold(0, u64::saturating_add), Changes::bytes_held(backups))
    }
}

/// One backup, for people.
#[derive(Clone, Debug)]
pub struct Summary {
    /// `full`, `incremental`, or `compacted` for one in the place of several incremental ones.
    pub kind: &'static str,
    pub database: String,
    /// Its last moment, as `AS OF SYSTEM TIME` takes it.
    pub as_of: String,
    pub files: usize,
    /// Versions of rows, of index entries and of the catalog's records.
    pub entries: u64,
    pub size_bytes: u64,
}

impl Summary {
    pub(super) fn of(manifest: &Manifest) -> Summary {
        Summary {
            kind: match (manifest.previous, manifest.replaces) {
                (None, _) => "full",
                (Some(_), 0) => "incremental",
                (Some(_), 1..) => "compacted",
            },
            database: manifest.name.clone(),
            as_of: shown(manifest.until),
            files: manifest.files.len(),
            entries: manifest.files.iter().map(|file| file.entries).sum(),
            size_bytes: manifest.files.iter().map(|file| file.size_bytes).sum(),
        }
    }
}

/// A chain that can be restored.
#[derive(Clone, Debug)]
pub struct Verified {
    pub backups: Vec<Summary>,
    pub is_encrypted: bool,
    /// Names of data files that belong to no whole backup: of one that was interrupted, or is under way.
    pub strays: BTreeSet<String>,
}

/// Reads a whole chain as a restore of its last moment would, without a cluster. Fails as that would, at the first fault.
pub async fn verify(archive: Arc<dyn Archive>, passphrase: Option<&str>, runtime: &dyn Runtime) -> Result<Verified> {
    let chain = Chain::open(archive, passphrase, &Security::default(), false).await?;
    let mut merge = Merge::open(&chain, chain.moment(None)?, runtime, Arc::default()).await?;
    Image::read(&mut merge).await?;
    while merge.next().await?.is_some() {}
    let mut strays = chain.data_files().await?;
    // Also those that were compacted, or written meanwhile.
    for name in chain.manifest_numbers().await?.into_iter().map(manifest_name) {
        let envelope = chain.fetch(&name, Kind::Manifest, MANIFEST_BYTES_MAX).await?;
        for file in envelope.manifest(chain.cipher.as_ref())?.files {
            strays.remove(&file.name());
        }
    }
    let backups = chain.backups.iter().map(Summary::of).collect();
    Ok(Verified { backups, is_encrypted: chain.cipher.is_some(), strays })
}

pub(super) fn manifest_name(number: u32) -> String {
    format!("{MANIFESTS}/{number:06}")
}

pub(super) fn no_backup() -> SqlError {
    SqlError::new(UNDEFINED_FILE, "there is no whole backup at this location")
}

pub(super) fn missing(name: &str) -> SqlError {
    SqlError::new(UNDEFINED_FILE, format!("file \"{name}\" of the backup is missing"))
}

pub(super) fn failed(verb: &str, name: &str, error: &io::Error) -> SqlError {
    let state = if error.kind() == io::ErrorKind::StorageFull { SqlState::DISK_FULL } else { SqlState::IO_ERROR };
    SqlError::new(state, format!("could not {verb} \"{name}\" of the backup: {error}"))
}
