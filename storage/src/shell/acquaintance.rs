//! What all connections of a process know together: which cluster it belongs to, and which process answers as each node. Names of
//! clusters and ids of nodes are chosen by people, who choose the same ones twice.
//!
//! A disk may be older than the id of its cluster. It is then known by the [incarnations](crate::incarnation) that it remembers: they
//! are random, so two disks that share one are of the same cluster. Whoever has the id talks to such a node only if they share one.
//! One member that does is enough: it passes the id on, which all others accept.

use std::{collections::BTreeMap, sync::OnceLock};

use base::NodeId;
use parking_lot::Mutex;

use super::{
    frame::{Hello, Role},
    random_u64,
};
use crate::{
    incarnation::{Memory, Standing},
    members::ClusterId,
};

/// Incarnations in a hello, which must stay short.
const PAST_MAX: usize = 128;

pub struct Acquaintance {
    /// Drawn at the start of this process; never 0.
    pub process: u64,
    cluster: OnceLock<ClusterId>,
    /// The incarnations that this node's disk remembered at the start, those of other nodes first.
    remembered: Vec<u64>,
    /// Whether the disk had been part of some cluster before this start.
    has_past: bool,
    /// The process at the address of each node that this one is connected to.
    answering: Mutex<BTreeMap<NodeId, u64>>,
}

impl Default for Acquaintance {
    fn default() -> Acquaintance {
        Acquaintance {
            process: random_u64().max(1),
            cluster: OnceLock::new(),
            remembered: Vec::new(),
            has_past: false,
            answering: Mutex::default(),
        }
    }
}

impl Acquaintance {
    /// That of a node which has just opened its disk.
    pub fn of_node(memory: &Memory) -> Acquaintance {
        let (others, own) = (memory.known.values(), memory.marks.iter().rev());
        let others = others.map(|mark| mark.incarnation).chain(memory.founders.iter().copied());
        let remembered = others.chain(own.map(|mark| mark.incarnation)).collect();
        // A sole founder has met nobody, and has had a cluster all the same.
        let is_alone = memory.members.as_ref().is_none_or(|members| members.nodes.len() == 1);
        let was_alone = is_alone && memory.standing == Standing::Member && memory.marks.len() > 1;
        Acquaintance {
            cluster: memory
                .members
                .as_ref()
                .and_then(|members| members.cluster_id)
                .map(OnceLock::from)
                .unwrap_or_default(),
            remembered,
            has_past: was_alone || !memory.known.is_empty(),
            ..Acquaintance::default()
        }
    }

    /// Completes a hello of this process.
    pub fn introduce(&self, hello: &mut Hello) {
        (hello.cluster_id, hello.process) = (self.cluster(), self.process);
        if hello.cluster_id.is_none() && self.has_past {
            hello.past = self.remembered.iter().copied().take(PAST_MAX).collect();
        }
    }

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
        ClusterId::differ(self.cluster(), cluster)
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
        Some(format!(
            "{who} belongs to another cluster of the same name: {theirs}, not {ours}. One of the two has the directory or the \
             addresses of another cluster. If the cluster was founded anew, restart its gateways"
        ))
    }

    /// Returns why the sender of `hello`, called `who`, is not believed to be of this cluster, whose id it does not know.
    pub fn objection_to_past(&self, who: &str, hello: &Hello) -> Option<String> {
        let is_shared = hello.past.iter().any(|incarnation| self.remembered.contains(incarnation));
        (self.cluster().is_some() && !hello.past.is_empty() && !is_shared).then(|| {
            format!(
                "{who} has a disk from before its cluster had an id, and is not recognised by it. Unless a member that has met it \
                 lets it in, it belongs to another cluster: put the right disk back, or start it empty with --join"
            )
        })
    }

    /// Returns why the sender of `hello` is not the node that it claims to be. The one at the node's address is.
    pub fn objection_to_twin(&self, hello: &Hello) -> Option<String> {
        let Role::Node(node) = hello.role else { return None };
        let is_twin = self.answering.lock().get(&node).is_some_and(|process| *process != hello.process);
        is_twin.then(|| format!("another process runs as {node}, at the address that the cluster knows for it. Two processes have this --id: stop this one"))
    }
}
