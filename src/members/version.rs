//! `locus node hold-version|raise-version`, and what `locus node ls` says of the version of the cluster.

use std::fmt;

use anyhow::{Result, bail};
use serde::Serialize;
use storage::{Cluster, MemberChange, Members, NodeVersions, Version};

use super::{LOOK_AGAIN, PATIENCE, Session};

/// The version of the cluster, and what keeps it from being raised.
#[derive(PartialEq, Serialize)]
pub(super) struct Standing {
    cluster_version: Version,
    is_held: bool,
    /// The newest version that any node speaks.
    newest_version: Version,
    /// For people.
    waits_for: Vec<String>,
}

pub(super) async fn hold(session: &Session) -> Result<()> {
    let members = session.members(Some(MemberChange::HoldVersion(true))).await?;
    Standing::of(&members, session).await?.print(session)
}

/// Prints the standing whenever it looks different, until there is nothing left to raise.
pub(super) async fn raise(session: &Session) -> Result<()> {
    let mut members = session.members(Some(MemberChange::HoldVersion(false))).await?;
    let mut last = None;
    loop {
        // Connections to the other nodes are only being made at first.
        session.runtime.sleep(LOOK_AGAIN).await;
        let standing = Standing::of(&members, session).await?;
        if last.as_ref() != Some(&standing) {
            standing.print(session)?;
        }
        if standing.newest_version <= standing.cluster_version && standing.waits_for.is_empty() {
            return Ok(());
        }
        if standing.is_held {
            bail!("somebody else has held the version again");
        }
        last = Some(standing);
        members = session.members(None).await?;
    }
}

impl Standing {
    pub(super) async fn of(members: &Members, session: &Session) -> Result<Standing> {
        let nodes = session.router.nodes(session.runtime.now() + PATIENCE).await?;
        let cluster = members.cluster_version;
        let spoken = nodes.iter().filter_map(|node| Some(node.versions?.binary.newest));
        let newest = spoken.fold(cluster.required, Version::max);
        let laggard = |id: u64| match nodes.iter().find(|node| node.id.0 == id).and_then(|node| node.versions) {
            None => Some(format!("node {id} does not answer")),
            Some(NodeVersions { binary, .. }) if binary.newest < newest => Some(format!("node {id} speaks {binary}")),
            Some(NodeVersions { ready_for, .. }) if ready_for < newest => {
                Some(format!("a gateway or tool at node {id} speaks no more than {ready_for}"))
            }
            Some(_) => None,
        };
        let waits_for = members.current().filter_map(|(node, _)| laggard(node.0)).collect();
        Ok(Standing { cluster_version: cluster.active, is_held: cluster.is_held, newest_version: newest, waits_for })
    }

    fn print(&self, session: &Session) -> Result<()> {
        println!("{}", if session.json { serde_json::to_string(self)? } else { self.to_string() });
        Ok(())
    }
}

impl fmt::Display for Standing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "The cluster is at version {}", self.cluster_version)?;
        match (self.is_held, self.newest_version > self.cluster_version) {
            (true, _) => write!(f, ", and held there until `locus node raise-version`")?,
            (false, true) => write!(f, ", on its way to {}", self.newest_version)?,
            (false, false) => {}
        }
        self.waits_for.iter().try_for_each(|laggard| write!(f, "; {laggard}"))?;
        write!(f, ".")
    }
}
