//! The members of a cluster. The system range decides on the list; nodes pass it on to each other and keep it in their logs.
//!
//! ```text
//! join ──► Active ◄──► Draining           leads nothing, takes no new replicas
//!            ▲            │
//!            └──────► Decommissioning ──► Decommissioned      holds nothing; for ever
//! ```

use std::{collections::BTreeMap, fmt};

use base::NodeId;
use serde::{Deserialize, Serialize};

use crate::version::{ClusterVersion, or_default};

/// Copies of a range, where there are so many nodes.
pub const COPIES: usize = 3;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Members {
    /// Grows with every change. Version 0 is the list with which the founders were started.
    pub version: u64,
    /// The nodes with which the cluster began, in order.
    pub founders: Vec<NodeId>,
    /// Decommissioned nodes stay here, so that their ids are never used again.
    pub nodes: BTreeMap<NodeId, Member>,
    /// Kept here, so that its changes are ordered with joins, and reach every node's disk and every gateway.
    #[serde(deserialize_with = "or_default")]
    pub cluster_version: ClusterVersion,
    /// Drawn by the first leader of the system range; `None` until then.
    #[serde(deserialize_with = "or_default")]
    pub cluster_id: Option<ClusterId>,
}

/// What tells clusters of the same name and the same founders apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterId(pub u64);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Where other nodes and gateways reach it; empty if they cannot.
    pub address: String,
    pub state: MemberState,
    /// Drawn by the process that joined, which recognises its own entry by it.
    pub nonce: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberState {
    Active,
    Draining,
    Decommissioning,
    Decommissioned,
}

/// What a joining node or an operator asks for. All are idempotent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberChange {
    Join {
        node: NodeId,
        address: String,
        nonce: u64,
    },
    Drain(NodeId),
    Decommission(NodeId),
    /// Ends draining or decommissioning.
    Recommission(NodeId),
    /// Keeps the version of the cluster as it is (`true`), or lets it be raised again.
    HoldVersion(bool),
}

impl Members {
    pub fn founding(nodes: &[NodeId], addresses: &BTreeMap<NodeId, String>) -> Members {
        let member = |node| Member {
            address: addresses.get(node).cloned().unwrap_or_default(),
            state: MemberState::Active,
            nonce: None,
        };
        let nodes: BTreeMap<NodeId, Member> = nodes.iter().map(|node| (*node, member(node))).collect();
        Members { founders: nodes.keys().copied().collect(), nodes, ..Members::default() }
    }

    pub fn state(&self, node: NodeId) -> Option<MemberState> {
        self.nodes.get(&node).map(|member| member.state)
    }

    pub fn is_active(&self, node: NodeId) -> bool {
        self.state(node) == Some(MemberState::Active)
    }

    /// Returns true for a member that is not decommissioned.
    pub fn contains(&self, node: NodeId) -> bool {
        self.state(node).is_some_and(|state| state != MemberState::Decommissioned)
    }

    /// The members that are not decommissioned.
    pub fn current(&self) -> impl Iterator<Item = (NodeId, &Member)> {
        let all = self.nodes.iter().map(|(node, member)| (*node, member));
        all.filter(|(_, member)| member.state != MemberState::Decommissioned)
    }

    /// The number of members that keep their replicas.
    pub fn staying(&self) -> usize {
        self.nodes.values().filter(|member| member.state.stays()).count()
    }

    /// The current members except `me`.
    pub fn others(&self, me: NodeId) -> impl Iterator<Item = NodeId> {
        self.current().map(|(node, _)| node).filter(move |node| *node != me)
    }

    /// Returns true if a list from an unknown node may be a later version of this one. Not if this is a sole founder's: that cannot
    /// have missed the second member, unless it has lost its disk and founded another cluster.
    pub fn may_lead_to(&self, later: &Members) -> bool {
        self.nodes.len() > 1 && self.founders == later.founders
    }

    /// Returns true if the two lists are known to be of different clusters.
    pub fn is_foreign_to(&self, other: &Members) -> bool {
        ClusterId::differ(self.cluster_id, other.cluster_id)
    }

    /// The list after a change, which is this one if it says so already; or the reason against it, for people.
    pub fn changed(&self, change: &MemberChange) -> Result<Members, String> {
        let (node, state) = match change {
            MemberChange::Join { node, address, nonce } => return self.joined(*node, address, *nonce),
            MemberChange::HoldVersion(is_held) => return self.held(*is_held),
            MemberChange::Drain(node) => (*node, MemberState::Draining),
            MemberChange::Decommission(node) => (*node, MemberState::Decommissioning),
            MemberChange::Recommission(node) => (*node, MemberState::Active),
        };
        let staying = self.staying();
        match (self.state(node).ok_or_else(|| format!("{node} is not a member of the cluster"))?, state) {
            (current, wanted) if current == wanted => Ok(self.clone()),
            (MemberState::Decommissioned, MemberState::Decommissioning) => Ok(self.clone()),
            (MemberState::Decommissioned, _) => Err(decommissioned(node)),
            (MemberState::Decommissioning, MemberState::Draining) => Err(format!("{node} is being decommissioned")),
            (_, MemberState::Decommissioning) if staying == COPIES || staying == 1 => {
                Err(format!("without {node} too few nodes would be left for all copies: let another one join first"))
            }
            _ => Ok(self.with_state(node, state)),
        }
    }

    pub(crate) fn with_state(&self, node: NodeId, state: MemberState) -> Members {
        let mut next = Members { version: self.version + 1, ..self.clone() };
        next.nodes.entry(node).and_modify(|member| member.state = state);
        next
    }

    pub(crate) fn with_cluster_version(&self, cluster_version: ClusterVersion) -> Members {
        Members { version: self.version + 1, cluster_version, ..self.clone() }
    }

    pub(crate) fn with_cluster_id(&self, id: ClusterId) -> Members {
        Members { version: self.version + 1, cluster_id: Some(id), ..self.clone() }
    }

    fn held(&self, is_held: bool) -> Result<Members, String> {
        match self.cluster_version {
            current if current.is_held == is_held => Ok(self.clone()),
            current if current.is_being_raised() => {
                Err(format!("it is too late: the cluster is being raised to version {}", current.required))
            }
            current => Ok(self.with_cluster_version(ClusterVersion { is_held, ..current })),
        }
    }

    fn joined(&self, node: NodeId, address: &str, nonce: u64) -> Result<Members, String> {
        if let Some((closed, _)) = self.current().find(|(_, member)| member.address.is_empty()) {
            return Err(format!("{closed} has no address for other nodes: start it by `locus node`, with --advertise"));
        }
        let neighbour = self.current().find(|(_, member)| member.address == address);
        match (self.nodes.get(&node), neighbour) {
            _ if node == NodeId(0) || address.is_empty() => Err("a node needs an id from 1 on, and an address".into()),
            (Some(member), _) if member.state == MemberState::Decommissioned => Err(decommissioned(node)),
            (Some(member), _) if member.address == address => Ok(self.clone()),
            (Some(member), _) => Err(format!("the id {} is taken by the node at {}", node.0, member.address)),
            (None, Some((other, _))) => Err(format!("{address} is the address of {other}: decommission that first")),
            (None, None) => {
                let mut next = Members { version: self.version + 1, ..self.clone() };
                let member = Member { address: address.to_owned(), state: MemberState::Active, nonce: Some(nonce) };
                next.nodes.insert(node, member);
                Ok(next)
            }
        }
    }
}

impl ClusterId {
    /// Returns true if both are known, and are not the same.
    pub fn differ(ours: Option<ClusterId>, theirs: Option<ClusterId>) -> bool {
        ours.zip(theirs).is_some_and(|(ours, theirs)| ours != theirs)
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl MemberState {
    /// Returns true if the node keeps its replicas.
    pub fn stays(self) -> bool {
        matches!(self, MemberState::Active | MemberState::Draining)
    }

    pub fn name(self) -> &'static str {
        match self {
            MemberState::Active => "active",
            MemberState::Draining => "draining",
            MemberState::Decommissioning => "decommissioning",
            MemberState::Decommissioned => "decommissioned",
        }
    }
}

/// What a decommissioned node is told, wherever it turns up.
pub fn decommissioned(node: NodeId) -> String {
    format!(
        "{node} was decommissioned: its id and its data are never used again. Join with a new id and an empty directory"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_from_before_versions_reads_as_it_is() {
        let members = Members::founding(&[NodeId(1)], &BTreeMap::new()).with_state(NodeId(1), MemberState::Draining);
        let old = postcard::to_stdvec(&(members.version, &members.founders, &members.nodes)).unwrap();
        assert_eq!(postcard::from_bytes::<Members>(&old).unwrap(), members);
    }
}
