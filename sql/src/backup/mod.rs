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
//! Reading order: `format` (one file), `chain` (all of them), `source` (what belongs into a backup), `reach` (sequences), `write` and
//! `writer`, `read` (the merge); then `continuous` (the job that keeps adding to a chain), `access` (its secrets) and `compact`.
//! RESTORE makes a database of a chain in `ddl::restore`.

mod access;
mod chain;
mod compact;
mod continuous;
mod format;
mod reach;
mod read;
mod source;
mod write;
mod writer;

use std::{ops::RangeInclusive, sync::Arc, time::Duration};

use self::access::Access;
pub use self::chain::{Summary, Verified, verify};
pub(crate) use self::{
    chain::Chain,
    continuous::{Adopter, find, stop},
    read::{Image, Merge},
    write::{back_up, cluster_identity},
};
pub use crate::shared::archive::{Archive, Archives, BackupOptions};
use crate::{
    error::{Result, SqlError, SqlState},
    parse::backup::{Transfer, Verb},
    settings,
    shared::Database,
};

/// Between two increments of a continuous backup: by default, and what may be asked for.
const EVERY: Duration = Duration::from_secs(10);
const EVERY_ALLOWED: RangeInclusive<Duration> = Duration::from_millis(100)..=Duration::from_secs(3600);

/// What a statement asks for.
pub(crate) struct Request {
    location: String,
    access: Access,
    archive: Arc<dyn Archive>,
    is_incremental: bool,
    resumes: bool,
    /// How often a job is to add to the backup afterwards; `None`: it is not continuous.
    every: Option<Duration>,
}

impl Request {
    /// Reads the options. Once this has succeeded, the location is known to hold no secret.
    pub fn of(database: &Database, statement: &Transfer) -> Result<Request> {
        let (mut access, mut every) = (Access::default(), None);
        let (mut is_incremental, mut resumes, mut is_continuous) = (false, false, false);
        for (position, (name, value)) in statement.options.iter().enumerate() {
            if statement.options[..position].iter().any(|(before, _)| before == name) {
                return Err(SqlError::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
            }
            let value = value.as_ref().map(|value| value.0.as_str());
            let lacks = |what| SqlError::new(SqlState::SYNTAX_ERROR, format!("option \"{name}\" requires {what}"));
            let flag = || value.map_or(Some(true), settings::parse_bool).ok_or_else(|| lacks("a Boolean value"));
            let text = || value.filter(|text| !text.is_empty()).map(str::to_owned).ok_or_else(|| lacks("a value"));
            match name.as_str() {
                "incremental" | "resume" | "continuous" | "every" if statement.verb == Verb::Restore => {
                    return Err(SqlError::unsupported(format!("option \"{name}\" of RESTORE")));
                }
                "continuous" => is_continuous = flag()?,
                "every" => every = Some(parse_every(&text()?)?),
                "incremental" => is_incremental = flag()?,
                "resume" => resumes = flag()?,
                "passphrase" => access.passphrase = Some(text()?),
                _ => access.options.push((name.clone(), text()?)),
            }
        }
        if every.is_some() && !is_continuous {
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, "option \"every\" requires option \"continuous\""));
        }
        let (archive, location) = (access.open(database, &statement.location.0)?, canonical(&statement.location.0));
        let every = is_continuous.then(|| every.unwrap_or(EVERY));
        Ok(Request { location, access, archive, is_incremental, resumes, every })
    }

    pub fn is_continuous(&self) -> bool {
        self.every.is_some()
    }

    /// Opens the chain that is there.
    pub async fn chain(&self, database: &Database) -> Result<Chain> {
        let passphrase = self.access.passphrase.as_deref();
        Chain::open(Arc::clone(&self.archive), passphrase, database.security(), self.resumes).await
    }
}

/// Returns the name by which the continuous backup to a location is known: without `.`, `..` and empty steps in its path.
fn canonical(location: &str) -> String {
    let root_bytes = location.find("://").map_or(0, |scheme_bytes| scheme_bytes + "://".len());
    let (scheme, rest) = location.split_at(root_bytes);
    let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
    let mut steps = Vec::new();
    for step in path.split('/') {
        match step {
            "." => {}
            // As in URLs, it also takes back an empty step.
            ".." => _ = steps.pop(),
            _ => steps.push(step),
        }
    }
    steps.retain(|step| !step.is_empty());
    let slash = if host.is_empty() || !steps.is_empty() { "/" } else { "" };
    format!("{}{host}{slash}{}", scheme.to_ascii_lowercase(), steps.join("/"))
}

fn parse_every(text: &str) -> Result<Duration> {
    let every = text.parse::<jiff::SignedDuration>().ok().and_then(|every| Duration::try_from(every).ok());
    every.filter(|every| EVERY_ALLOWED.contains(every)).ok_or_else(|| {
        SqlError::new(SqlState::INVALID_PARAMETER_VALUE, "option \"every\" must be a time from '100ms' to '1h'")
    })
}
