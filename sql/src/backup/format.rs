//! The files of a backup.
//!
//! ```text
//!  ┌──────────┬─────────┬──────┬───────────┬──────┬─────────┬───────────────────────┐
//!  │ LOCUSBAK │ version │ kind │ encrypted │ salt │ content │ SHA-256 of all before │
//!  │ 8        │ 2       │ 1    │ 1         │ 16   │         │ 32                    │
//!  └──────────┴─────────┴──────┴───────────┴──────┴─────────┴───────────────────────┘
//! ```
//!
//! The content is a [`Manifest`], or changes one after the other, in `postcard`. Encrypted, it is sealed (`auth::seal`) for its kind
//! and version, by the key that Argon2id makes of the passphrase and the salt. The checksum is that of the stored bytes, so that
//! damage is told from a wrong passphrase.

use auth::{
    password::{SALT_BYTES, derive_key},
    seal::{ClusterKey, NONCE_BYTES},
};
use base::Timestamp;
use bytes::Bytes;
use ring::digest;
use serde::{Deserialize, Serialize};
use txn::Change;

use super::reach::Reach;
use crate::{
    error::{Result, SqlError, SqlState},
    security::Security,
    types::text::hex_digits,
};

const MAGIC: &[u8; 8] = b"LOCUSBAK";
/// Raised with every change that an earlier binary would misread: of these files, and of how rows and descriptors are stored.
const VERSION: u16 = 1;
const HEADER_BYTES: usize = MAGIC.len() + 4 + SALT_BYTES;

const DATA_CORRUPTED: SqlState = SqlState("XX001");

pub(super) type Checksum = [u8; 32];
pub(super) type Salt = [u8; SALT_BYTES];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Manifest = 1,
    Checkpoint = 2,
    Data = 3,
}

/// What one backup consists of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Manifest {
    /// The checksum of the manifest before it; `None`: it is a full backup.
    pub previous: Option<Checksum>,
    /// Drawn once for each cluster: timestamps and OIDs mean nothing in another one.
    pub cluster: u128,
    /// The OID of the database, and its name at `until`.
    pub database: u32,
    pub name: String,
    pub until: Timestamp,
    /// In key order.
    pub files: Vec<DataFile>,
    /// The key and the timestamp of the last change in them.
    pub last: Option<(Bytes, Timestamp)>,
    /// From `until` to the end of the backup.
    pub reach: Reach,
    /// So many manifests right before this one are passed over by `previous`: it has all their versions (`compact`).
    #[serde(deserialize_with = "crate::types::user::or_default")]
    pub replaces: u32,
}

impl Manifest {
    /// Returns how many numbers of a location's manifests it stands for.
    pub fn numbers(&self) -> u32 {
        self.replaces.saturating_add(1)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DataFile {
    pub checksum: Checksum,
    pub size_bytes: u64,
    pub entries: u64,
}

impl DataFile {
    pub const FOLDER: &str = "data";

    pub fn name(&self) -> String {
        format!("{}/{}", DataFile::FOLDER, hex_digits(&self.checksum[..16]))
    }
}

/// The key of a chain.
pub(super) struct Cipher {
    salt: Salt,
    key: ClusterKey,
}

impl Cipher {
    pub async fn derive(security: &Security, passphrase: &str, salt: Salt) -> Result<Cipher> {
        let passphrase = passphrase.to_owned();
        let key = security.compute(None, move || derive_key(&passphrase, &salt)).await?;
        let key = key.ok_or_else(|| SqlError::new(SqlState::INVALID_PARAMETER_VALUE, "the passphrase is too long"))?;
        Ok(Cipher { salt, key: ClusterKey::new(key) })
    }
}

/// Returns a file with this content, and its checksum. `nonce` must be random.
pub(super) fn pack(kind: Kind, content: &[u8], cipher: Option<&Cipher>, nonce: [u8; NONCE_BYTES]) -> (Bytes, Checksum) {
    let sealed = cipher.map(|cipher| cipher.key.seal(purpose(kind), u32::from(VERSION), nonce, content));
    let content = sealed.as_deref().unwrap_or(content);
    let mut file = Vec::with_capacity(HEADER_BYTES + content.len() + size_of::<Checksum>());
    file.extend_from_slice(MAGIC);
    file.extend_from_slice(&VERSION.to_be_bytes());
    file.extend_from_slice(&[kind as u8, u8::from(cipher.is_some())]);
    file.extend_from_slice(&cipher.map_or(Salt::default(), |cipher| cipher.salt));
    file.extend_from_slice(content);
    let checksum = checksum_of(&file);
    file.extend_from_slice(&checksum);
    (file.into(), checksum)
}

/// A file that is as it was written.
pub(super) struct Envelope {
    name: String,
    kind: Kind,
    pub checksum: Checksum,
    /// `None`: it is not encrypted.
    pub salt: Option<Salt>,
    content: Bytes,
}

impl Envelope {
    pub fn check(name: &str, file: &Bytes, kind: Kind) -> Result<Envelope> {
        let rest = file.strip_prefix(MAGIC).ok_or_else(|| damaged(name, "It is not a file of a Locus backup."))?;
        let parts = rest.split_first_chunk::<4>().and_then(|(head, rest)| {
            let (salt, rest) = rest.split_first_chunk::<SALT_BYTES>()?;
            Some((*head, *salt, rest.split_last_chunk::<32>()?))
        });
        let Some(([high, low, found, is_encrypted], salt, (content, checksum))) = parts else {
            return Err(damaged(name, "It is cut short."));
        };
        // Every version begins and ends in this way.
        if checksum_of(&file[..file.len() - checksum.len()]) != *checksum {
            return Err(damaged(name, "Its checksum does not match."));
        }
        let version = u16::from_be_bytes([high, low]);
        if version != VERSION {
            return Err(SqlError::unsupported(format!("version {version} of the format of backups"))
                .detail(format!("File \"{name}\" has it; this binary reads version {VERSION}.")));
        }
        if found != kind as u8 {
            return Err(misplaced(name));
        }
        let (salt, content) = ((is_encrypted != 0).then_some(salt), file.slice_ref(content));
        Ok(Envelope { name: name.to_owned(), kind, checksum: *checksum, salt, content })
    }

    /// Returns the content. A file that is not encrypted is never taken where one that is was expected: anybody could have made it.
    pub fn open(&self, cipher: Option<&Cipher>) -> Result<Bytes> {
        if self.salt != cipher.map(|cipher| cipher.salt) {
            return Err(misplaced(&self.name));
        }
        let Some(cipher) = cipher else { return Ok(self.content.clone()) };
        let opened = cipher.key.open(purpose(self.kind), u32::from(VERSION), &self.content);
        opened.map(Bytes::from).ok_or_else(|| {
            SqlError::new(SqlState::INVALID_PARAMETER_VALUE, "wrong passphrase for this backup")
                .detail(format!("File \"{}\" was encrypted with another one, or is forged.", self.name))
        })
    }

    pub fn manifest(&self, cipher: Option<&Cipher>) -> Result<Manifest> {
        postcard::from_bytes(&self.open(cipher)?).map_err(|_| malformed(&self.name))
    }
}

/// Appends a change to the content of a data file.
pub(super) fn put_change(content: &mut Vec<u8>, change: &Change) -> Result<()> {
    let written = postcard::to_io(&(&change.key, change.ts, &change.value), content);
    written.map(drop).map_err(|error| SqlError::internal(format!("a change cannot be encoded: {error}")))
}

/// Takes the first change from the content of a data file; `None` if it is malformed.
pub(super) fn take_change(content: &mut Bytes) -> Option<Change> {
    let ((key, ts, value), rest) = postcard::take_from_bytes::<(&[u8], Timestamp, Option<&[u8]>)>(content).ok()?;
    let change = Change { key: content.slice_ref(key), ts, value: value.map(|value| content.slice_ref(value)) };
    *content = content.slice_ref(rest);
    Some(change).filter(|change| change.value.as_ref().is_none_or(|value| !value.is_empty()))
}

pub(super) fn damaged(name: &str, how: &str) -> SqlError {
    SqlError::new(DATA_CORRUPTED, format!("file \"{name}\" of the backup is damaged")).detail(how)
}

pub(super) fn misplaced(name: &str) -> SqlError {
    damaged(name, "It belongs to another backup, or to another place in this one.")
}

pub(super) fn malformed(name: &str) -> SqlError {
    damaged(name, "Its content is malformed.")
}

fn purpose(kind: Kind) -> &'static str {
    match kind {
        Kind::Manifest => "backup manifest",
        Kind::Checkpoint => "backup checkpoint",
        Kind::Data => "backup data",
    }
}

fn checksum_of(bytes: &[u8]) -> Checksum {
    let mut checksum = Checksum::default();
    checksum.copy_from_slice(digest::digest(&digest::SHA256, bytes).as_ref());
    checksum
}

#[cfg(test)]
#[path = "format_test.rs"]
mod tests;
