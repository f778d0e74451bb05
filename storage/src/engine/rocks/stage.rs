//! A [`Stage`] as one sorted file for each column family.
//!
//! RocksDB cannot take files and a batch in one step, so an installation is made atomic by redoing it:
//!
//! | the stage's directory | means | at the next start |
//! |---|---|---|
//! | `N` | files are being written | it is removed |
//! | `N.decided`, with the file `batch` | all is on the disk | the batch is written and flushed, then as below |
//! | `N.decided` | the batch is flushed | the files that are left are ingested |
//!
//! Doing a step twice changes nothing, as nobody writes these keys before the directory is gone.

use std::{
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
    sync::Arc,
};

use base::Span;
use rocksdb::{IngestExternalFileOptions, Options, SstFileWriter};
use self_cell::self_cell;

use super::{RocksEngine, STAGING, failed, family};
use crate::{
    engine::{ColumnFamily, Engine, Entry, Stage, WriteBatch},
    error::{Error, Result},
    wal::sync_dir,
};

const DECIDED: &str = "decided";
const BATCH: &str = "batch";

self_cell! {
    /// A file's writer together with the options that it borrows.
    struct Writer {
        owner: Options,
        #[covariant]
        dependent: SstFileWriter,
    }
}

pub(super) struct Files {
    engine: Arc<RocksEngine>,
    directory: PathBuf,
    /// In the order of [`ColumnFamily::ALL`]. RocksDB refuses an empty file, so each begins with its first entry.
    writers: [Option<Writer>; 3],
    /// From the first key of the data family to the last.
    data: Option<Span>,
}

impl Files {
    pub(super) fn new(engine: Arc<RocksEngine>) -> Files {
        Files { directory: engine.staging_path(), engine, writers: Default::default(), data: None }
    }

    fn writer(&mut self, cf: ColumnFamily) -> Result<&mut Writer> {
        let writer = match self.writers[cf as usize].take() {
            Some(writer) => writer,
            None => {
                fs::create_dir_all(&self.directory).map_err(of_disk)?;
                let options = self.engine.families[cf as usize].clone();
                let writer = Writer::new(options, |options| SstFileWriter::create(options));
                writer.borrow_dependent().open(self.directory.join(cf.name())).map_err(failed)?;
                writer
            }
        };
        Ok(self.writers[cf as usize].insert(writer))
    }

    /// Puts everything on the disk. Returns the directory, which from now on is installed whatever happens.
    fn decide(&mut self, batch: &WriteBatch) -> Result<PathBuf> {
        for mut writer in self.writers.iter_mut().filter_map(Option::take) {
            writer.with_dependent_mut(|_, writer| writer.finish()).map_err(failed)?;
        }
        // The batch may rest on earlier ones, such as the split of a neighbour.
        self.engine.flush()?;
        let encoded = postcard::to_stdvec(batch).map_err(|error| Error::Refused(format!("batch: {error}")))?;
        let decided = self.directory.with_extension(DECIDED);
        let record = || {
            fs::create_dir_all(&self.directory)?;
            let mut file = File::create(self.directory.join(BATCH))?;
            file.write_all(&crc32fast::hash(&encoded).to_le_bytes())?;
            file.write_all(&encoded)?;
            file.sync_all()?;
            sync_dir(&self.directory)?;
            fs::rename(&self.directory, &decided)?;
            sync_dir(&self.engine.staging)
        };
        record().map_err(of_disk)?;
        Ok(decided)
    }
}

impl Stage for Files {
    fn append(&mut self, entries: &[Entry]) -> Result<()> {
        for (cf, key, value) in entries {
            self.writer(*cf)?.with_dependent_mut(|_, writer| writer.put(key, value)).map_err(failed)?;
        }
        let mut keys = entries.iter().filter(|(cf, ..)| *cf == ColumnFamily::Data).map(|(_, key, _)| key);
        if let Some(first) = keys.next() {
            let start = self.data.take().map_or_else(|| first.clone(), |data| data.start);
            self.data = Some(Span::inclusive(&start, keys.next_back().unwrap_or(first)));
        }
        Ok(())
    }

    fn install(&mut self, batch: &WriteBatch) -> Result<()> {
        let decided = self.decide(batch)?;
        let writing = self.data.as_ref().map(|span| self.engine.changes.begin_span(span));
        let installed = carry_out(&self.engine, &decided);
        drop(writing);
        // Once more: a view that was taken since the last file still counts the span as being written.
        self.engine.present.pass();
        installed
    }
}

impl Drop for Files {
    fn drop(&mut self) {
        // The next start removes what is left.
        let _decided_or_never_made = fs::remove_dir_all(&self.directory);
    }
}

/// Completes the installations that a crash has interrupted, and leaves an empty directory for staging.
pub(super) fn recover(engine: &RocksEngine) -> Result<()> {
    if engine.staging.exists() {
        for entry in fs::read_dir(&engine.staging).and_then(Iterator::collect::<io::Result<Vec<_>>>).map_err(of_disk)? {
            if entry.path().extension().is_some_and(|extension| extension == DECIDED) {
                carry_out(engine, &entry.path())?;
            }
        }
        fs::remove_dir_all(&engine.staging).map_err(of_disk)?;
    }
    fs::create_dir(&engine.staging).and_then(|()| sync_dir(engine.db.path())).map_err(of_disk)
}

fn carry_out(engine: &RocksEngine, decided: &Path) -> Result<()> {
    write_batch(engine, decided)?;
    ColumnFamily::ALL.into_iter().try_for_each(|cf| ingest(engine, decided, cf))?;
    fs::remove_dir(decided).and_then(|()| sync_dir(&engine.staging)).map_err(of_disk)
}

fn write_batch(engine: &RocksEngine, decided: &Path) -> Result<()> {
    let path = decided.join(BATCH);
    if !path.try_exists().map_err(of_disk)? {
        return Ok(());
    }
    let stored = fs::read(&path).map_err(of_disk)?;
    let intact = stored.split_first_chunk().filter(|(crc, encoded)| **crc == crc32fast::hash(encoded).to_le_bytes());
    let batch = intact.and_then(|(_, encoded)| postcard::from_bytes(encoded).ok());
    engine.write(&batch.ok_or_else(|| Error::Corrupt(format!("{} is not as it was written", path.display())))?)?;
    engine.flush()?;
    fs::remove_file(&path).and_then(|()| sync_dir(decided)).map_err(of_disk)
}

fn ingest(engine: &RocksEngine, decided: &Path, cf: ColumnFamily) -> Result<()> {
    let path = decided.join(cf.name());
    if !path.try_exists().map_err(of_disk)? {
        return Ok(());
    }
    let mut options = IngestExternalFileOptions::default();
    options.set_move_files(true);
    let ingested = engine.db.ingest_external_file_cf_opts(family(&engine.db, cf)?, &options, vec![&path]);
    engine.present.pass();
    if cf == ColumnFamily::Intent {
        engine.intent_keys.forget();
    }
    ingested.map_err(failed)
}

fn of_disk(error: io::Error) -> Error {
    Error::of_disk(STAGING, error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::{Reader, rocks::RocksOptions};

    #[test]
    fn an_installation_that_is_interrupted_anywhere_happens_wholly_or_not_at_all() {
        let families = [ColumnFamily::Data, ColumnFamily::Intent];
        for steps in 0..=5 {
            let directory = tempfile::tempdir().unwrap();
            let open = || Arc::new(RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap());
            let (engine, mut before, mut clearing) = (open(), WriteBatch::default(), WriteBatch::default());
            let mut stage = Files::new(engine.clone());
            for cf in families {
                before.put(cf, "old", "1");
                clearing.delete_range(cf, "a", "z");
                stage.append(&[(cf, "new".into(), "2".into())]).unwrap();
            }
            engine.write(&before).unwrap();
            engine.flush().unwrap();

            let decided = stage.directory.with_extension(DECIDED);
            for step in 0..steps {
                match step {
                    0 => assert_eq!(stage.decide(&clearing).unwrap(), decided),
                    1 => write_batch(&engine, &decided).unwrap(),
                    2 | 3 => ingest(&engine, &decided, families[step - 2]).unwrap(),
                    _ => carry_out(&engine, &decided).unwrap(),
                }
            }
            // A crash clears nothing away.
            stage.directory = directory.path().join("elsewhere");
            drop((stage, engine));

            let engine = open();
            for cf in families {
                let has = |key: &[u8]| engine.get(cf, key).unwrap().is_some();
                assert_eq!((has(b"old"), has(b"new")), (steps == 0, steps > 0), "after {steps} steps");
            }
            assert_eq!(fs::read_dir(&engine.staging).unwrap().count(), 0);
        }
    }
}
