//! A sorted run as files that can be ingested. Its range may be waiting for them, so a large one is written by two threads.

use std::{fs, path::PathBuf};

use rocksdb::SstFileWriter;

use super::{INGEST_BYTES_MIN, RocksEngine, failed};
use crate::{
    engine::{PutRun, both},
    error::Result,
};

/// A file in the directory for staging. Dropping it removes it from there.
#[derive(Debug)]
pub(in crate::engine) struct RunFile {
    pub(super) path: PathBuf,
    pub(super) size_bytes: u64,
}

impl Drop for RunFile {
    fn drop(&mut self) {
        // The next start removes what is left.
        let _ingested_or_never_made = fs::remove_file(&self.path);
    }
}

/// Writes a run as files whose keys do not overlap.
pub(super) fn write(engine: &RocksEngine, put: &PutRun) -> Result<Vec<RunFile>> {
    let (half_bytes, mut rest) = (put.run.size_bytes() / 2, put.run.clone());
    let front = (half_bytes >= INGEST_BYTES_MIN).then(|| rest.take_front(&[], half_bytes));
    // One entry may be most of the run.
    let Some(front) = front.filter(|_| !rest.is_empty()) else { return Ok(vec![write_file(engine, put)?]) };
    let [first, second] = [front, rest].map(|run| PutRun { run, ..put.clone() });
    let (first, second) = both(|| write_file(engine, &first), || write_file(engine, &second));
    Ok(vec![first?, second?])
}

fn write_file(engine: &RocksEngine, put: &PutRun) -> Result<RunFile> {
    let mut file = RunFile { path: engine.staging_path(), size_bytes: 0 };
    let mut writer = SstFileWriter::create(&engine.families[put.cf as usize]);
    writer.open(&file.path).map_err(failed)?;
    put.try_for_each(|key, value| writer.put(key, value)).map_err(failed)?;
    writer.finish().map_err(failed)?;
    file.size_bytes = writer.file_size();
    Ok(file)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use tempfile::TempDir;

    use super::*;
    use crate::{
        RunBuilder,
        engine::{ColumnFamily, Engine, Reader, WriteBatch, WriteOp, rocks::RocksOptions},
    };

    const DATA: ColumnFamily = ColumnFamily::Data;

    fn open(directory: &TempDir) -> RocksEngine {
        RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap()
    }

    fn keys(letter: char) -> impl Iterator<Item = String> {
        (0..2000).map(move |n| format!("{letter}{n:04}"))
    }

    /// Returns a run that is large enough for two files.
    fn large_run(letter: char, filler: u8) -> WriteBatch {
        let mut run = RunBuilder::default();
        keys(letter).for_each(|key| run.push(key.as_bytes(), &[filler; 300]));
        let put = PutRun { cf: DATA, run: run.finish().unwrap(), key_suffix: "".into(), value_prefix: "".into() };
        WriteBatch { ops: vec![WriteOp::PutRun(put)] }
    }

    fn has_run(engine: &RocksEngine, letter: char, filler: u8) -> bool {
        keys(letter)
            .all(|key| engine.get(DATA, key.as_bytes()).unwrap().is_some_and(|value| value == [filler; 300][..]))
    }

    fn put_old(engine: &RocksEngine, key: &'static str) {
        let mut batch = WriteBatch::default();
        batch.put(DATA, key, "old");
        engine.write(&batch).unwrap();
    }

    /// Returns the number of files that were written for staging, and of those that are still there.
    fn staged(engine: &RocksEngine) -> (u64, usize) {
        (engine.staged.load(Ordering::Relaxed), fs::read_dir(&engine.staging).unwrap().count())
    }

    #[test]
    fn a_large_run_is_all_there_whether_or_not_its_two_files_are_taken() {
        let directory = tempfile::tempdir().unwrap();
        let engine = open(&directory);
        put_old(&engine, "a1500");
        for (letter, files) in [('a', 2), ('b', 4)] {
            engine.write(&large_run(letter, 1)).unwrap();
            assert!(has_run(&engine, letter, 1));
            assert_eq!(staged(&engine), (files, 0));
        }
    }

    #[test]
    fn a_prepared_run_comes_after_what_was_written_meanwhile() {
        let meanwhile: [fn(&RocksEngine); 4] = [
            |engine| put_old(engine, "a1500"),
            |engine| engine.write(&large_run('a', 1)).unwrap(),
            |engine| engine.write(&large_run('a', 1)).and_then(|()| engine.flush()).unwrap(),
            |engine| {
                let mut deletion = WriteBatch::default();
                deletion.delete_range(DATA, "a", "b");
                engine.write(&deletion).and_then(|()| engine.flush()).unwrap();
            },
        ];
        for write in meanwhile {
            let directory = tempfile::tempdir().unwrap();
            let engine = open(&directory);
            let prepared = engine.prepare(large_run('a', 2)).unwrap();
            assert_eq!((staged(&engine), engine.get(DATA, b"a0000").unwrap()), ((2, 2), None));
            write(&engine);
            let (files, _) = staged(&engine);
            engine.write_prepared(prepared).unwrap();
            assert!(has_run(&engine, 'a', 2));
            assert_eq!(staged(&engine), (files, 0), "no file is written again, and none is left");
        }
    }

    #[test]
    fn a_prepared_run_leaves_nothing_if_it_is_dropped_or_the_node_crashes() {
        let directory = tempfile::tempdir().unwrap();
        let engine = open(&directory);
        drop(engine.prepare(large_run('a', 1)).unwrap());
        assert_eq!(staged(&engine), (2, 0));
        std::mem::forget(engine.prepare(large_run('a', 1)).unwrap());
        drop(engine);
        let engine = open(&directory);
        assert_eq!((staged(&engine), engine.get(DATA, b"a0000").unwrap()), ((0, 0), None));
    }
}
