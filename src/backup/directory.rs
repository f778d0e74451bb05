//! An archive in a directory of this machine. Only the user who runs Locus may read it.

use std::{
    fs::{self, DirBuilder, File, OpenOptions},
    io::{self, Read, Write},
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use base::BoxFuture;
use bytes::Bytes;
use sql::backup::Archive;

pub struct Directory {
    root: PathBuf,
}

impl Directory {
    pub fn new(root: PathBuf) -> Directory {
        Directory { root }
    }

    /// Works on a path within it, on a thread that may wait for the disk.
    fn at<T: Send + 'static>(
        &self,
        name: &str,
        work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> BoxFuture<'static, io::Result<T>> {
        let path = self.root.join(name);
        Box::pin(async move { tokio::task::spawn_blocking(move || work(&path)).await? })
    }
}

impl Archive for Directory {
    fn put<'a>(&'a self, name: &'a str, content: Bytes, replaces: bool) -> BoxFuture<'a, io::Result<()>> {
        self.at(name, move |path| {
            let folder = path.parent().ok_or(io::ErrorKind::InvalidFilename)?;
            make_folder(folder)?;
            let draft = folder.join(format!(".draft-{:016x}", storage::shell::random_u64()));
            let written = write(&draft, &content)
                .and_then(|()| if replaces { fs::rename(&draft, path) } else { fs::hard_link(&draft, path) });
            // Nobody reads a draft, should it stay.
            let _ = fs::remove_file(&draft);
            written.and_then(|()| File::open(folder)?.sync_all())
        })
    }

    fn get<'a>(&'a self, name: &'a str, bytes_max: u64) -> BoxFuture<'a, io::Result<Bytes>> {
        self.at(name, move |path| {
            let file = File::open(path)?;
            let size_bytes = file.metadata()?.len();
            if size_bytes > bytes_max {
                return Err(io::ErrorKind::FileTooLarge.into());
            }
            let mut content = Vec::with_capacity(size_bytes as usize);
            file.take(size_bytes).read_to_end(&mut content)?;
            Ok(content.into())
        })
    }

    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, io::Result<Vec<String>>> {
        self.at(folder, |path| match fs::read_dir(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            entries => entries?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect(),
        })
    }

    fn delete<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<()>> {
        self.at(name, |path| match fs::remove_file(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        })
    }
}

fn write(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(content)?;
    file.sync_all()
}

/// Makes a folder and those above it, so that they outlive a crash.
fn make_folder(folder: &Path) -> io::Result<()> {
    let Some(parent) = folder.parent().filter(|_| !folder.is_dir()) else { return Ok(()) };
    make_folder(parent)?;
    // Another file that is under way may have made it meanwhile.
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(folder)
        .map_err(|error| io::Error::other(error.to_string()))?;
    File::open(parent)?.sync_all()
}
