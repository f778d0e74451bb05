//! What a data directory holds for the sake of repairs.
//!
//! | name | means |
//! |---|---|
//! | `MEMBERS` | the cluster as last heard of, for when the log cannot be read |
//! | `DAMAGED` | the store is to be replaced; the text says why |
//! | `damaged.new/` | that is decided, and the store is on its way there: the next start goes on |
//! | `damaged/` | the last store that was put aside, with its `DAMAGED` |

use std::{
    fs::{self, File, TryLockError},
    io::{self, Write},
    path::{Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

use crate::{
    error::{Error, Result},
    members::Members,
    shell::wall_micros,
    wal::sync_dir,
};

const MEMBERS: &str = "MEMBERS";
const MARK: &str = "DAMAGED";
const MOVING: &str = "damaged.new";
const ASIDE: &str = "damaged";

#[derive(Debug)]
pub(super) struct Quarantine {
    dir: PathBuf,
    /// The engine's own lock is not held while its files are moved.
    _lock: File,
}

impl Quarantine {
    /// Locks the directory, and completes a move that a crash has interrupted.
    pub(super) fn open(dir: &Path) -> Result<Quarantine> {
        let failed = |error| Error::of_disk(dir.display(), error);
        let lock = File::open(dir).map_err(failed)?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => Error::directory_in_use(dir.display()),
            TryLockError::Error(error) => failed(error),
        })?;
        let quarantine = Quarantine { dir: dir.to_owned(), _lock: lock };
        if dir.join(MOVING).try_exists().map_err(failed)? {
            quarantine.carry_out().map_err(failed)?;
        }
        Ok(quarantine)
    }

    pub(super) fn is_marked(&self) -> bool {
        self.dir.join(MARK).exists()
    }

    /// Keeps the first reason.
    pub(super) fn mark(&self, reason: &str) -> io::Result<()> {
        if self.is_marked() {
            return Ok(());
        }
        fs::write(self.dir.join(MARK), format!("{reason}\n"))?;
        sync_dir(&self.dir)
    }

    /// Where a store is put aside.
    pub(super) fn place(&self) -> PathBuf {
        self.dir.join(ASIDE)
    }

    /// Returns how long ago a store was put aside, if one lies there.
    pub(super) fn age(&self) -> Option<Duration> {
        let changed = fs::metadata(self.place()).ok()?.modified().ok()?.duration_since(UNIX_EPOCH).unwrap_or_default();
        Some(Duration::from_micros(wall_micros() as u64).saturating_sub(changed))
    }

    /// Returns `None` if the file is missing or damaged itself.
    pub(super) fn members(&self) -> Option<Members> {
        let bytes = fs::read(self.dir.join(MEMBERS)).ok()?;
        let (crc, encoded) = bytes.split_first_chunk()?;
        postcard::from_bytes(encoded).ok().filter(|_| u32::from_le_bytes(*crc) == crc32fast::hash(encoded))
    }

    pub(super) fn keep_members(&self, members: &Members) -> io::Result<()> {
        if self.members().as_ref() == Some(members) {
            return Ok(());
        }
        let encoded = postcard::to_stdvec(members).map_err(io::Error::other)?;
        let unfinished = self.dir.join(MEMBERS).with_extension("tmp");
        let mut file = File::create(&unfinished)?;
        file.write_all(&[&crc32fast::hash(&encoded).to_le_bytes()[..], &encoded].concat())?;
        file.sync_all()?;
        fs::rename(unfinished, self.dir.join(MEMBERS))?;
        sync_dir(&self.dir)
    }

    /// Moves engine and log out of the way, both or neither. They take the place of the store that was put aside before.
    pub(super) fn put_aside(&self, members: &Members) -> Result<()> {
        let moved = || {
            self.keep_members(members)?;
            fs::create_dir(self.dir.join(MOVING))?;
            sync_dir(&self.dir)?;
            self.carry_out()
        };
        moved().map_err(|error| Error::of_disk(self.dir.display(), error))
    }

    fn carry_out(&self) -> io::Result<()> {
        let moving = self.dir.join(MOVING);
        let unless_done = |done: io::Result<()>| match done {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            other => other,
        };
        for name in ["engine", "log", MARK] {
            unless_done(fs::rename(self.dir.join(name), moving.join(name)))?;
        }
        sync_dir(&moving)?;
        sync_dir(&self.dir)?;
        unless_done(fs::remove_dir_all(self.place()))?;
        fs::rename(moving, self.place())?;
        sync_dir(&self.dir)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_move_that_was_begun_is_completed() {
        let directory = tempfile::tempdir().unwrap();
        let dir = directory.path();
        for name in ["log/new", "damaged.new/engine/new", "damaged/engine/old", "damaged/log/old"] {
            fs::create_dir_all(dir.join(name)).unwrap();
        }
        fs::write(dir.join(MARK), "why").unwrap();
        let quarantine = Quarantine::open(dir).unwrap();
        assert!(!quarantine.is_marked() && quarantine.age().is_some());
        for (name, exists) in
            [("damaged/engine/new", true), ("damaged/log/new", true), ("damaged/log/old", false), ("log", false)]
        {
            assert_eq!(dir.join(name).exists(), exists, "{name}");
        }
        assert!(matches!(Quarantine::open(dir), Err(Error::Environment(_))), "it is locked");
    }
}
