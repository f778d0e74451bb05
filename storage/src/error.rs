//! Errors by what the caller can do about them.

use std::fmt::Display;

use crate::range::Descriptor;

#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// The span of the request does not lie in one current range: look the route up again and split anew. The router has
    /// healed its cache with the descriptors already.
    #[error("the range has changed")]
    RangeChanged(Vec<Descriptor>),
    /// Nobody who could serve the request was reached before the deadline. When `maybe_applied`, a copy of the request may
    /// have been executed or may still be.
    #[error("no answer within the deadline: {reason}")]
    Unavailable { reason: String, maybe_applied: bool },
    /// A queue is full. Nothing was done; try again later.
    #[error("overloaded: {0}")]
    Overloaded(String),
    /// The request does not fit where it must go, however often it is tried.
    #[error("too large: {0}")]
    TooLarge(String),
    /// The command was refused by its evaluator; the text is for operators.
    #[error("command refused: {0}")]
    Refused(String),
    /// The process cannot begin or go on where it is; the text says what to do. Nothing is wrong with what is stored.
    #[error("{0}")]
    Environment(String),
    /// Stored bytes are not what was written. The node must stop.
    #[error("damaged data: {0}")]
    Corrupt(String),
    /// As `Corrupt`, and it is the engine that says so, by a checksum or a failed call: other nodes' copies are not in doubt.
    #[error("damaged data: {0}")]
    Damaged(String),
}

pub type Result<T> = std::result::Result<T, Error>;

const DIRECTORY_IN_USE: &str =
    "another process is using this directory. Two nodes cannot share one; is this node running already?";

impl Error {
    pub(crate) fn directory_in_use(dir: impl Display) -> Error {
        Error::Environment(format!("{DIRECTORY_IN_USE} ({dir})"))
    }

    /// A file could not be read or written: tells what the matter is, where the error does.
    pub fn of_disk(what: impl Display, error: impl Display) -> Error {
        let error = error.to_string();
        let has = |words: &[&str]| words.iter().any(|word| error.contains(word));
        let advice = if has(&["No space left", "Disk quota exceeded", "os error 28"]) {
            "the disk is full. What is stored is intact: make room and start the node again"
        } else if has(&["Permission denied", "Read-only file system"]) {
            "this process may not write its files. What is stored is intact: look at their owner, their mode and the mount, and \
             start the node again"
        } else if error.contains("LOCK") && has(&["Resource temporarily unavailable", "lock hold by current process"]) {
            DIRECTORY_IN_USE
        } else if has(&["Too many open files"]) {
            "this process may not open more files. What is stored is intact: raise its limit (ulimit -n) and start it again"
        } else {
            return Error::Corrupt(format!("{what}: {error}"));
        };
        Error::Environment(format!("{advice} ({what}: {error})"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_is_no_damage() {
        let of_disk = |error: &str| Error::of_disk("log", error);
        for intact in [
            "No space left on device (os error 28)",
            "Permission denied (os error 13)",
            "IO error: While lock file: /data/engine/LOCK: Resource temporarily unavailable",
        ] {
            assert!(matches!(of_disk(intact), Error::Environment(_)), "{intact}");
        }
        assert!(matches!(of_disk("Corruption: block checksum mismatch"), Error::Corrupt(_)));
    }
}
