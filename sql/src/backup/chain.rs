//! The backups at one location.

use std::{collections::BTreeSet, io, sync::Arc};

use base::{Runtime, Timestamp};
use bytes::Bytes;

use super::{
    Archive, Image, Merge,
    format::{Checksum, Cipher, DataFile, Envelope, Kind, Manifest, damaged, misplaced},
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

const UNDEFINED_FILE: SqlState = SqlState("58P01");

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
        let names = archive.list(MANIFESTS).await.map_err(|error| failed("list", MANIFESTS, &error))?;
        // Up to the highest, so that a gap is noticed.
        let last = names.iter().filter_map(|name| name.parse::<u32>().ok()).max();
        let mut chain = Chain { archive, cipher: None, backups: Vec::new(), head: None, checkpoint: None };
        for number in last.into_iter().flat_map(|last| 0..=last) {
            let name = manifest_name(number as usize);
            let envelope = chain.fetch(&name, Kind::Manifest, MANIFEST_BYTES_MAX).await?;
            let manifest = chain.unlock(&envelope, passphrase, security).await?;
            if manifest.previous != chain.head {
                return Err(misplaced(&name));
            }
            chain.backups.push(manifest);
            chain.head = Some(envelope.checksum);
        }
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

    /// Reads a manifest. The first one tells whether the chain is encrypted, and with which salt.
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
            return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message).detail(format!(
                "It covers {} to {}.",
                shown(first.until),
                shown(last.until)
            )));
        }
        Ok(at)
    }

    /// Returns the backups that are needed for a moment.
    pub(super) fn up_to(&self, at: Timestamp) -> &[Manifest] {
        let last = self.backups.iter().position(|backup| backup.until >= at);
        &self.backups[..last.map_or(self.backups.len(), |last| last + 1)]
    }

    /// Returns the bytes of all files that are needed for a moment, and the most that a [`Merge`] holds of them at once.
    pub fn bytes_for(&self, at: Timestamp) -> (u64, u64) {
        self.up_to(at).iter().fold((0, 0), |(all, held), backup| {
            let sizes = backup.files.iter().map(|file| file.size_bytes);
            (sizes.clone().fold(all, u64::saturating_add), held.saturating_add(sizes.max().unwrap_or(0)))
        })
    }
}

/// One backup, for people.
#[derive(Clone, Debug)]
pub struct Summary {
    /// `full` or `incremental`.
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
            kind: if manifest.previous.is_none() { "full" } else { "incremental" },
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
    for file in chain.backups.iter().flat_map(|backup| &backup.files) {
        strays.remove(&file.name());
    }
    let backups = chain.backups.iter().map(Summary::of).collect();
    Ok(Verified { backups, is_encrypted: chain.cipher.is_some(), strays })
}

pub(super) fn manifest_name(number: usize) -> String {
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
