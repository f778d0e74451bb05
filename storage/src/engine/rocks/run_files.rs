//! A sorted run as files that can be ingested. Its range applies nothing else meanwhile, so a large one is written by two threads.

use std::{panic, path::PathBuf, thread};

use rocksdb::SstFileWriter;

use super::{INGEST_BYTES_MIN, RocksEngine, failed};
use crate::{engine::PutRun, error::Result};

/// Writes a run into the directory for staging. Returns the path and the size of each file; their keys do not overlap.
pub(super) fn write(engine: &RocksEngine, put: &PutRun) -> Result<Vec<(PathBuf, u64)>> {
    let (half_bytes, mut rest) = (put.run.size_bytes() / 2, put.run.clone());
    let front = (half_bytes >= INGEST_BYTES_MIN).then(|| rest.take_front(&[], half_bytes));
    // One entry may be most of the run.
    let Some(front) = front.filter(|_| !rest.is_empty()) else { return Ok(vec![write_file(engine, put)?]) };
    let [first, second] = [front, rest].map(|run| PutRun { run, ..put.clone() });
    thread::scope(|scope| {
        let helper = thread::Builder::new().name("run-file".into()).spawn_scoped(scope, || write_file(engine, &second));
        let first = write_file(engine, &first);
        let second = match helper {
            Ok(helper) => helper.join().unwrap_or_else(|panic| panic::resume_unwind(panic)),
            Err(_no_thread) => write_file(engine, &second),
        };
        Ok(vec![first?, second?])
    })
}

fn write_file(engine: &RocksEngine, put: &PutRun) -> Result<(PathBuf, u64)> {
    let path = engine.staging_path();
    let mut writer = SstFileWriter::create(&engine.families[put.cf as usize]);
    writer.open(&path).map_err(failed)?;
    put.try_for_each(|key, value| writer.put(key, value)).map_err(failed)?;
    writer.finish().map_err(failed)?;
    Ok((path, writer.file_size()))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::{
        RunBuilder,
        engine::{ColumnFamily, Engine, Reader, WriteBatch, WriteOp, rocks::RocksOptions},
    };

    #[test]
    fn a_large_run_is_all_there_whether_or_not_its_two_files_are_taken() {
        let directory = tempfile::tempdir().unwrap();
        let engine = RocksEngine::open(directory.path(), &RocksOptions::default()).unwrap();
        let (cf, mut small) = (ColumnFamily::Data, WriteBatch::default());
        small.put(cf, "a1500", "old");
        engine.write(&small).unwrap();
        for (letter, files) in [('a', 2), ('b', 4)] {
            let (keys, mut run) = (Vec::from_iter((0..2000).map(|n| format!("{letter}{n:04}"))), RunBuilder::default());
            keys.iter().for_each(|key| run.push(key.as_bytes(), &[b'v'; 300]));
            let put = PutRun { cf, run: run.finish().unwrap(), key_suffix: "".into(), value_prefix: "".into() };
            engine.write(&WriteBatch { ops: vec![WriteOp::PutRun(put)] }).unwrap();
            assert!(keys.iter().all(|key| engine.get(cf, key.as_bytes()).unwrap().unwrap() == [b'v'; 300][..]));
            assert_eq!(engine.staged.load(std::sync::atomic::Ordering::Relaxed), files);
            assert_eq!(fs::read_dir(&engine.staging).unwrap().count(), 0);
        }
    }
}
