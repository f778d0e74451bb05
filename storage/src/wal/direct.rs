//! Appends that bypass the page cache (`O_DIRECT`). The log is synced after nearly every write and seldom read, so the cache only adds
//! a copy and the work of writing it back. Durability still comes from the sync.
//!
//! Whole blocks are written, as the cache does too: the last one again with what was in it, and with zeros behind the end.

use std::{
    fs::File,
    io,
    os::unix::fs::{FileExt, OpenOptionsExt},
    path::Path,
};

#[cfg(target_os = "linux")]
const DIRECT: i32 = rustix::fs::OFlags::DIRECT.bits() as i32;
#[cfg(not(target_os = "linux"))]
const DIRECT: i32 = 0;

/// Offsets, lengths and addresses are multiples of this, which disks with smaller sectors accept too.
const BLOCK_BYTES: usize = 4096;
/// Of one system call.
const WRITE_BYTES_MAX: usize = 1 << 20;

pub(super) struct DirectWriter {
    file: File,
    /// Has an aligned part of [`WRITE_BYTES_MAX`] bytes, which begins with the file's last block.
    memory: Vec<u8>,
    /// Where the next byte goes.
    end: u64,
}

impl DirectWriter {
    /// Opens a file to append at `end`. Fails where its file system cannot do that, and unless it consists of whole blocks.
    pub(super) fn open(path: &Path, end: u64) -> io::Result<DirectWriter> {
        let file = File::options().read(true).write(true).custom_flags(DIRECT).open(path)?;
        if !file.metadata()?.len().is_multiple_of(BLOCK_BYTES as u64) {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        let mut memory = vec![0; BLOCK_BYTES + WRITE_BYTES_MAX];
        // Also shows that the disk takes such blocks.
        file.read_exact_at(&mut aligned(&mut memory)[..BLOCK_BYTES], end - in_block(end) as u64)?;
        Ok(DirectWriter { file, memory, end })
    }

    /// After an error nothing more may be appended.
    pub(super) fn append(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        let buffer = aligned(&mut self.memory);
        while !bytes.is_empty() {
            let kept = in_block(self.end);
            let (now, later) = bytes.split_at(bytes.len().min(WRITE_BYTES_MAX - kept));
            let used = kept + now.len();
            let padded = used.next_multiple_of(BLOCK_BYTES);
            buffer[kept..used].copy_from_slice(now);
            buffer[used..padded].fill(0);
            self.file.write_all_at(&buffer[..padded], self.end - kept as u64)?;
            (self.end, bytes) = (self.end + now.len() as u64, later);
            buffer.copy_within(used - in_block(self.end)..used, 0);
        }
        Ok(())
    }
}

fn in_block(offset: u64) -> usize {
    (offset % BLOCK_BYTES as u64) as usize
}

fn aligned(memory: &mut [u8]) -> &mut [u8] {
    let start = memory.as_ptr().align_offset(BLOCK_BYTES);
    &mut memory[start..][..WRITE_BYTES_MAX]
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn appends_of_any_size_keep_what_is_before_them() {
        let (directory, mut rng) = (tempfile::tempdir().unwrap(), base::Rng::new(1));
        let (path, capacity) = (directory.path().join("log"), 4 * WRITE_BYTES_MAX);
        let mut expected = vec![7; 100];
        fs::write(&path, vec![7; capacity]).unwrap();
        for sizes in [&[0, 8, 3988, 4096][..], &[1, 5000, 2 * WRITE_BYTES_MAX + 5, 8], &[WRITE_BYTES_MAX, 3]] {
            let mut writer = DirectWriter::open(&path, expected.len() as u64).unwrap();
            for size in sizes {
                let bytes: Vec<u8> = (0..*size).map(|_| rng.next_u64() as u8).collect();
                writer.append(&bytes).unwrap();
                expected.extend(bytes);
                let stored = fs::read(&path).unwrap();
                assert!(stored.starts_with(&expected) && stored.len() == capacity, "after {size} bytes");
            }
        }
        fs::write(&path, [7; BLOCK_BYTES + 8]).unwrap();
        assert!(DirectWriter::open(&path, 0).is_err(), "its last block would make the file longer");
    }
}
