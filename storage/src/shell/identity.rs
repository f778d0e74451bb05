//! A data directory belongs to one node of one cluster: started with another's, a node would break its promises. It also has a
//! version, which is looked at before anything else in it is opened. Both stand in one file of text, whose form cannot change:
//!
//! ```text
//! cluster "locus"
//! node 1
//! version 6
//! ```

use std::{
    fs::{self, File},
    io::{self, Write},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

use base::NodeId;
use tokio::sync::watch;

use crate::{
    error::{Error, Result},
    log::{Loaded, LogRecord, LogStore},
    members::Members,
    version::{Version, Versions},
};

const NAME: &str = "IDENTITY";
/// The beginning of the last line. Directories from before [`Version::FIRST`] do not have it.
const VERSION: &str = "\nversion ";

/// What a data directory says of itself.
pub struct Identity {
    dir: PathBuf,
    /// The first two lines.
    owner: String,
    /// Nothing in the directory has a newer format.
    version: Version,
}

impl Identity {
    /// Checks that the directory belongs to this node and that a binary of `versions` can read it. An empty or new one is marked
    /// as this node's.
    pub fn open(dir: &Path, cluster: &str, node: NodeId, versions: Versions) -> Result<Identity> {
        let owner = format!("cluster {cluster:?}\nnode {}", node.0);
        let mut identity = Identity { dir: dir.to_owned(), owner, version: versions.oldest };
        let found = match create_private(dir).and_then(|()| fs::read_to_string(dir.join(NAME))) {
            Ok(found) => found,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return identity.write().map(|()| identity),
            Err(error) => return Err(Error::of_disk(dir.display(), error)),
        };
        let (owner, version) = match found.trim_end().split_once(VERSION) {
            Some((owner, version)) => (owner, Some(version)),
            None => (found.trim_end(), None),
        };
        if !owner.starts_with("cluster ") {
            let path = dir.join(NAME);
            let advice = "If this is the directory of this node, delete that file: it is made anew";
            return Err(Error::Environment(format!("{} is damaged: it says {found:?}. {advice}", path.display())));
        }
        if owner != identity.owner {
            let (dir, own) = (dir.display(), &identity.owner);
            return Err(Error::Refused(format!("{dir} belongs to another node: it says {owner:?}, not {own:?}")));
        }
        let damaged = |_| Error::Corrupt(format!("{}: {found:?}", dir.join(NAME).display()));
        identity.version = version.map_or(Ok(Version::FIRST), |text| text.parse().map(Version)).map_err(damaged)?;
        if let Some(objection) = versions.objection(format_args!("the data in {}", dir.display()), identity.version) {
            return Err(Error::Environment(objection));
        }
        if version.is_none() {
            identity.write()?;
        }
        Ok(identity)
    }

    /// Returns `log`, which from now on raises the version of the directory to the one that `members` require before it takes a
    /// record. So a node that has logged a version has a directory that older binaries refuse.
    pub fn follow(self, members: watch::Receiver<Members>, log: Box<dyn LogStore>) -> Box<dyn LogStore> {
        Box::new(VersionedLog { identity: self, members, log })
    }

    fn write(&self) -> Result<()> {
        let unfinished = self.dir.join(format!("{NAME}.tmp"));
        let write = || {
            let mut file = File::create(&unfinished)?;
            file.write_all(format!("{}{VERSION}{}\n", self.owner, self.version).as_bytes())?;
            file.sync_all()?;
            fs::rename(&unfinished, self.dir.join(NAME))?;
            File::open(&self.dir)?.sync_all()
        };
        write().map_err(|error| Error::of_disk(self.dir.display(), error))
    }
}

struct VersionedLog {
    identity: Identity,
    members: watch::Receiver<Members>,
    log: Box<dyn LogStore>,
}

impl LogStore for VersionedLog {
    fn load(&mut self) -> Result<Loaded> {
        self.log.load()
    }

    fn append(&mut self, records: &[LogRecord]) -> Result<()> {
        let required = self.members.borrow().cluster_version.required;
        if required > self.identity.version {
            self.identity.version = required;
            self.identity.write()?;
        }
        self.log.append(records)
    }

    fn sync(&mut self) -> Result<()> {
        self.log.sync()
    }

    fn size_bytes(&self) -> u64 {
        self.log.size_bytes()
    }
}

/// A directory that only its owner may look into, with those above it that are missing. One that is there stays as it is.
pub fn create_private(dir: &Path) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(dir)
}
