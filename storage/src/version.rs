//! Versions of what processes send to each other and write to disk. A binary speaks a span of them, and the cluster has one.
//!
//! ```text
//!               every process speaks 7                 every node has it on its disk
//! required 6  ─────────────────────────►  required 7  ───────────────────────────────►  required 7
//! active   6   (unless it is held)        active   6                                    active   7
//!
//! the previous release may come back      it is refused                                 new formats are in use
//! ```
//!
//! **To change a message or a format**, raise the newest of [`Versions::BINARY`] (once per release), give that [`Version`] a name,
//! go on reading the old form, and write the new one only where the cluster's version is at least the new one:
//! `host.members.cluster_version.active` in a node, [`Cluster::version`](crate::Cluster::version) in a gateway. Either may lag,
//! and neither is ever ahead. `cargo xtask tidy` fails when a format changes unnoticed.
//!
//! `docs/decisions/2026-12-26-upgrades.md` has the argument; `store::upgrades` takes the two steps.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Deserializer, Serialize};

/// How a process is told that it will never be let in again. Binaries of all releases recognise it: it cannot change.
pub(crate) const OUTDATED: &str = "this binary is too old";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Version(pub u16);

/// The versions that a binary speaks, both ends included. Written `6` or `6-7`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Versions {
    pub oldest: Version,
    pub newest: Version,
}

/// The version of a cluster. It is part of the list of members, and only ever grows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterVersion {
    /// The formats of this version may be sent and written.
    pub active: Version,
    /// No process takes part that does not speak this one. Above `active` while the version is being raised.
    pub required: Version,
    /// An operator keeps the way back open: the version is not raised.
    pub is_held: bool,
}

/// What a node reports of versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeVersions {
    pub binary: Versions,
    /// The newest version that the node and all gateways and tools that are connected to it speak.
    pub ready_for: Version,
    /// As far as the node knows.
    pub cluster: ClusterVersion,
}

impl Version {
    /// The first version that can be mixed with another. Data from before it is read as data of this version.
    pub const FIRST: Version = Version(6);
    /// A replacement swaps two voters at once: [`Swap`](crate::range::Swap) in orders, entries and descriptors.
    pub const JOINT_CONSENSUS: Version = Version(7);
    /// A leader names the keys at which a long scan is divided: the command `Cuts` of `txn`.
    pub const DIVIDED_SCANS: Version = Version(8);
    /// A read gets its timestamp on arrival: [`RequestBody::EvaluateNow`](crate::message::RequestBody).
    pub const STAMPED_READS: Version = Version(8);
    /// The program of a scan may have joins, and answer in columns: `Output::Pipeline` of `sql`.
    pub const PIPELINES: Version = Version(9);
}

impl Versions {
    /// What this binary speaks.
    pub const BINARY: Versions = Versions { oldest: Version::FIRST, newest: Version::PIPELINES };

    /// Returns, in one line for people, why a binary of these versions cannot work with `what`, which is at `version`.
    pub fn objection(self, what: impl fmt::Display, version: Version) -> Option<String> {
        let (problem, advice) = match version {
            _ if version > self.newest => (OUTDATED, "Start a newer release"),
            _ if version < self.oldest => ("this binary is too new", "Upgrade by way of the releases in between"),
            _ => return None,
        };
        Some(format!("{problem}: it speaks version {self}, and {what} is at version {version}. {advice}"))
    }
}

impl ClusterVersion {
    pub fn at(version: Version) -> ClusterVersion {
        ClusterVersion { active: version, required: version, is_held: false }
    }

    pub fn is_being_raised(self) -> bool {
        self.required > self.active
    }

    /// Returns why a binary cannot take part in this cluster; see [`Versions::objection`].
    pub fn objection_to(self, binary: Versions) -> Option<String> {
        binary.objection("the cluster", self.required)
    }
}

/// Returns true for the objection to a binary that is too old.
pub fn is_outdated(objection: &str) -> bool {
    objection.starts_with(OUTDATED)
}

/// Reads a last field that records and messages from before [`Version::FIRST`] do not have.
pub(crate) fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(input: D) -> Result<T, D::Error> {
    Ok(T::deserialize(input).unwrap_or_default())
}

impl Default for Version {
    fn default() -> Version {
        Version::FIRST
    }
}

impl Default for Versions {
    fn default() -> Versions {
        Versions::BINARY
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Versions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.oldest == self.newest {
            true => write!(f, "{}", self.newest),
            false => write!(f, "{}-{}", self.oldest, self.newest),
        }
    }
}

impl FromStr for Versions {
    type Err = String;

    fn from_str(text: &str) -> Result<Versions, String> {
        let (oldest, newest) = text.split_once('-').unwrap_or((text, text));
        match (oldest.parse().map(Version), newest.parse().map(Version)) {
            (Ok(oldest), Ok(newest)) if (Version::FIRST..=newest).contains(&oldest) => Ok(Versions { oldest, newest }),
            _ => Err(format!("expected a version from {} on, or OLDEST-NEWEST", Version::FIRST)),
        }
    }
}
