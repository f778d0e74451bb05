//! What all connections of a process know together: which cluster it belongs to, and which process answers as each node. Names of
//! clusters and ids of nodes are chosen by people, who choose the same ones twice.

use std::{collections::BTreeMap, sync::OnceLock};

use base::NodeId;
use parking_lot::Mutex;

use super::{
    frame::{Hello, Role},
    random_u64,
};
use crate::members::ClusterId;

/// Words by which [`super::dial::advice`] recognises an objection.
pub const ANOTHER_CLUSTER: &str = "belongs to another cluster of the same name";
pub const ANOTHER_PROCESS: &str = "another process runs as";

pub struct Acquaintance {
    /// Drawn at the start of this process; never 0.
    pub process: u64,
    cluster: OnceLock<ClusterId>,
    /// The process at the address of each node that this one is connected to.
    answering: Mutex<BTreeMap<NodeId, u64>>,
}

impl Default for Acquaintance {
    fn default() -> Acquaintance {
        Acquaintance { process: random_u64().max(1), cluster: OnceLock::new(), answering: Mutex::default() }
    }
}

impl Acquaintance {
    pub fn cluster(&self) -> Option<ClusterId> {
        self.cluster.get().copied()
    }

    /// Binds this process to a cluster for good, unless it is bound already. A node takes that of its list of members.
    pub fn belong_to(&self, cluster: Option<ClusterId>) {
        if let Some(cluster) = cluster {
            self.cluster.get_or_init(|| cluster);
        }
    }

    /// Returns true if this process is bound to another cluster.
    pub fn is_foreign(&self, cluster: Option<ClusterId>) -> bool {
        self.cluster().zip(cluster).is_some_and(|(ours, theirs)| ours != theirs)
    }

    /// Notes the process that answers at the address of `node`; `None` when the connection has ended.
    pub fn note_answering(&self, node: NodeId, process: Option<u64>) {
        match process {
            Some(process) => self.answering.lock().insert(node, process),
            None => self.answering.lock().remove(&node),
        };
    }

    /// Returns why the sender of `hello`, called `who`, is of another cluster.
    pub fn objection_to_cluster(&self, who: &str, hello: &Hello) -> Option<String> {
        let (ours, theirs) = self.cluster().zip(hello.cluster_id).filter(|_| self.is_foreign(hello.cluster_id))?;
        Some(format!("{who} {ANOTHER_CLUSTER}: {theirs}, not {ours}"))
    }

    /// Returns why the sender of `hello` is not the node that it claims to be. The one at the node's address is.
    pub fn objection_to_twin(&self, hello: &Hello) -> Option<String> {
        let Role::Node(node) = hello.role else { return None };
        let is_twin = self.answering.lock().get(&node).is_some_and(|process| *process != hello.process);
        is_twin.then(|| format!("{ANOTHER_PROCESS} {node}, at the address that the cluster knows for it"))
    }
}
