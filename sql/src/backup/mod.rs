//! Backups: the keys of one database, in files of an [`Archive`].
//!
//! A location holds one *chain*: a full backup, and the incremental ones behind it.
//!
//! ```text
//!  manifests/000000   full: every key as of t0               ─┐ each names its data files, and the
//!  manifests/000001   every version within (t0, t1]           │ manifest before it, by checksum; it is
//!  manifests/000002   every version within (t1, t2]          ─┘ written last, and makes the backup whole
//!  data/<checksum>    versions in key order, the catalog's first
//!  checkpoint         the manifest of a backup that is under way, as far as it has come
//! ```
//!
//! The database at any *t* from t0 to t2 is, of each key, the newest version at or below *t*: a merge of sorted files.
//!
//! Reading order: `format` (one file), `chain` (all of them), `source` (what belongs into a backup), `reach` (sequences), `write`, `read` (the merge).
//! RESTORE makes a database of that in `ddl::restore`.

mod chain;
mod format;
mod reach;
mod read;
mod source;
mod write;

use std::{io, sync::Arc};

pub use self::chain::{Summary, Verified, verify};
pub(crate) use self::{
    chain::Chain,
    read::{Image, Merge},
    write::back_up,
};
pub use crate::shared::archive::{Archive, Archives, BackupOptions};
use crate::{
    error::{Result, SqlError, SqlState},
    parse::backup::Transfer,
    settings,
    shared::Database,
};

/// What a statement asks for.
pub(crate) struct Request {
    archive: Arc<dyn Archive>,
    passphrase: Option<String>,
    is_incremental: bool,
    resumes: bool,
}

impl Request {
    /// Reads the options. Once this has succeeded, the location is known to hold no secret.
    pub fn of(database: &Database, statement: &Transfer) -> Result<Request> {
        let (mut passphrase, mut is_incremental, mut resumes, mut others) = (None, false, false, Vec::new());
        for (position, (name, value)) in statement.options.iter().enumerate() {
            if statement.options[..position].iter().any(|(before, _)| before == name) {
                return Err(SqlError::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
            }
            let value = value.as_ref().map(|value| value.0.as_str());
            let lacks = |what| SqlError::new(SqlState::SYNTAX_ERROR, format!("option \"{name}\" requires {what}"));
            let flag = || value.map_or(Some(true), settings::parse_bool).ok_or_else(|| lacks("a Boolean value"));
            let text = || value.filter(|text| !text.is_empty()).map(str::to_owned).ok_or_else(|| lacks("a value"));
            match name.as_str() {
                "incremental" | "resume" | "continuous" if statement.restores => {
                    return Err(SqlError::unsupported(format!("option \"{name}\" of RESTORE")));
                }
                "continuous" => {
                    return Err(SqlError::unsupported("a continuous backup")
                        .hint("Repeat an incremental one: it holds every moment since the backup before it."));
                }
                "incremental" => is_incremental = flag()?,
                "resume" => resumes = flag()?,
                "passphrase" => passphrase = Some(text()?),
                _ => others.push((name.clone(), text()?)),
            }
        }
        let archives = database.options.backup.archives.as_ref();
        let archives = archives.ok_or_else(|| SqlError::unsupported("a backup at this gateway"))?;
        let archive = archives.open(&statement.location.0, &others).map_err(|error| {
            let state = match error.kind() {
                io::ErrorKind::Unsupported => SqlState::FEATURE_NOT_SUPPORTED,
                io::ErrorKind::InvalidInput => SqlState::INVALID_PARAMETER_VALUE,
                _ => SqlState::IO_ERROR,
            };
            SqlError::new(state, error.to_string())
        })?;
        Ok(Request { archive, passphrase, is_incremental, resumes })
    }

    /// Opens the chain that is there.
    pub async fn chain(&self, database: &Database) -> Result<Chain> {
        Chain::open(Arc::clone(&self.archive), self.passphrase.as_deref(), database.security(), self.resumes).await
    }
}
