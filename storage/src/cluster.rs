//! The cluster as the layer above sees it: timestamps, routes, and commands sent to the leader of a range. Implemented by
//! [`crate::router`] over any transport (function calls in one process, TCP, the simulated network).

use std::{sync::Arc, time::Duration};

use base::{BoxFuture, Monotonic, NodeId, RangeId, Span, Timestamp};
use bytes::Bytes;

use crate::{
    check::CheckReport,
    error::{Error, Result},
    members::{MemberChange, Members},
    policy::Policies,
    range::{Descriptor, load::Hot},
    version::{NodeVersions, Version},
};
pub use crate::{
    range::heat::{BUCKET_MS, Heat},
    store::events::{EventKind, NodeEvent},
};

/// A timestamp, and the state of the fences at the moment it was allocated.
///
/// A *fence* is a replicated marker next to the oracle, ordered with the timestamps. The SQL layer uses it to know whether
/// a cached catalog is still true: `fence` changes whenever a fence is opened or closed and never returns to an earlier
/// value; while `fence_open`, somebody is changing what others may have cached, so caching is off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Stamp {
    pub timestamp: Timestamp,
    pub fence: u64,
    pub fence_open: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum FenceOp {
    /// Opens the fence with this id (random, chosen by the caller). Idempotent.
    Open(u128),
    /// Closes it. Idempotent.
    Close(u128),
    /// Closes every fence that was opened before this timestamp: their owners are gone.
    CloseOlderThan(Timestamp),
}

/// A cached belief about a range. Wrong beliefs cost a retry, never a wrong answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    pub descriptor: Arc<Descriptor>,
    pub leader: Option<NodeId>,
}

/// What came back from a leader.
#[derive(Clone, Debug)]
pub struct Evaluated {
    pub reply: Bytes,
    /// Whether the command went through consensus (one Raft round) before it was answered.
    pub replicated: bool,
}

/// One range as its leader reports it, for system views and tests.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct RangeStatus {
    pub descriptor: Descriptor,
    pub leader: Option<NodeId>,
    pub term: u64,
    pub size_bytes: u64,
    pub applied_index: u64,
    /// What each other replica is known to have of the log.
    pub followers: Vec<Follower>,
    /// How busy the leader was, the oldest bucket first; only buckets in which there was something.
    pub heat: Vec<Heat>,
    /// Whether somebody has asked for the border at which it begins, so that it is not merged away.
    pub is_pinned: bool,
    /// Set while it has more requests than `Options::split_load`.
    pub hot: Option<Hot>,
}

/// Another replica, as the leader sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Follower {
    pub node: NodeId,
    pub matched_index: u64,
}

#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct NodeStatus {
    pub id: NodeId,
    pub address: String,
    pub locality: crate::Locality,
    pub live: bool,
    /// `None` for a node that does not answer.
    pub versions: Option<NodeVersions>,
    pub ranges: u64,
    pub leaders: u64,
    /// What has happened since the start, by name.
    pub counters: Vec<(String, u64)>,
    /// What was measured lately, by name: sizes, memory, processor, disk, network.
    pub gauges: Vec<(String, u64)>,
    pub replicas: Vec<ReplicaView>,
    pub peers: Vec<PeerView>,
    /// The latest events, the oldest first.
    pub events: Vec<NodeEvent>,
}

impl NodeStatus {
    /// Of a node that does not answer.
    pub fn silent(id: NodeId, address: String) -> NodeStatus {
        NodeStatus {
            id,
            address,
            locality: crate::Locality::default(),
            live: false,
            versions: None,
            ranges: 0,
            leaders: 0,
            counters: Vec::new(),
            gauges: Vec::new(),
            replicas: Vec::new(),
            peers: Vec::new(),
            events: Vec::new(),
        }
    }

    /// Returns the counters and gauges under their public names.
    pub fn metrics(&self) -> Vec<Metric> {
        /// The core reports these among its counters, though they go up and down.
        const STATES: [&str; 4] = ["voting", "replicas_not_voting", "nodes_that_know_this_one", "ranges_asleep"];
        let metric = |name: &str, is_counter, value| Metric { name: format!("locus_node_{name}"), is_counter, value };
        let counters = self.counters.iter().map(|(name, value)| metric(name, !STATES.contains(&&**name), *value));
        let gauges = self.gauges.iter().map(|(name, value)| (&**name, *value));
        let gauges = gauges.chain([("ranges", self.ranges), ("leaders", self.leaders)]);
        counters.chain(gauges.map(|(name, value)| metric(name, false, value))).collect()
    }

    /// What was measured under this name.
    pub fn gauge(&self, name: &str) -> Option<u64> {
        self.gauges.iter().find(|(known, _)| known == name).map(|(_, value)| *value)
    }
}

/// A number that a process tells about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Metric {
    pub name: String,
    /// It only grows, from the start of the process on.
    pub is_counter: bool,
    pub value: u64,
}

impl Metric {
    /// Returns Prometheus's word for it.
    pub fn kind(&self) -> &'static str {
        if self.is_counter { "counter" } else { "gauge" }
    }
}

/// One replica on a node. At most [`REPLICA_VIEWS_MAX`] of them are reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct ReplicaView {
    pub range: RangeId,
    pub leads: bool,
    pub term: u64,
    pub committed_index: u64,
    pub applied_index: u64,
    /// Entries and bytes of the log that are kept for this replica.
    pub log_entries: u64,
    pub log_bytes: u64,
}

pub const REPLICA_VIEWS_MAX: usize = 20_000;

/// Another node, as one node sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct PeerView {
    pub node: NodeId,
    /// Heard of lately.
    pub live: bool,
    /// How long a message takes there and back, smoothed.
    pub round_trip_micros: Option<u64>,
}

pub trait Cluster: Send + Sync + 'static {
    /// A fresh timestamp from the oracle, greater than every one handed out before this call. Concurrent calls share one
    /// request.
    fn stamp(&self, deadline: Monotonic) -> BoxFuture<'_, Result<Stamp>>;

    /// Takes the least timestamp `above` another among those that the oracle has handed out to this gateway and that nobody has used. It
    /// is as unique as any, but not fresh. `None` if there is no such one; asks nobody.
    fn spare_stamp(&self, _above: Timestamp) -> Option<Stamp> {
        None
    }

    /// Changes a fence, durably, and returns a stamp allocated after the change.
    fn fence(&self, op: FenceOp, deadline: Monotonic) -> BoxFuture<'_, Result<Stamp>>;

    /// The range that holds `key`; from the cache where possible.
    fn locate(&self, key: &[u8], deadline: Monotonic) -> BoxFuture<'_, Result<Route>>;

    /// Has the leader of the range evaluate `command`. Finds the leader, retries lost messages and leader changes until the
    /// deadline; so a command may be executed more than once and must be idempotent. `RangeChanged`, `Refused` and
    /// `Overloaded` are the answer to the last copy that was sent and say nothing about earlier ones.
    fn evaluate(&self, route: &Route, command: Bytes, deadline: Monotonic) -> BoxFuture<'_, Result<Evaluated>>;

    /// [`Cluster::stamp`] and [`Cluster::evaluate`] of a read at that stamp, in one request; the timestamp in `command` does not count.
    /// `None`: no one node leads the range and the oracle, and nothing was read.
    fn evaluate_now(
        &self,
        _route: &Route,
        _command: Bytes,
        _deadline: Monotonic,
    ) -> BoxFuture<'_, Result<Option<(Stamp, Bytes)>>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// As [`Cluster::evaluate`], of a command that reads the past: any replica that has closed its timestamp may answer, the
    /// nearest is asked first, and the leader when that one cannot tell.
    fn evaluate_past(&self, route: &Route, command: Bytes, deadline: Monotonic) -> BoxFuture<'_, Result<Evaluated>> {
        self.evaluate(route, command, deadline)
    }

    /// Splits the range that holds `key` so that `key` begins a new one, unless one begins there already. Either way the border
    /// stays until it is unsplit.
    fn split(&self, key: &[u8], deadline: Monotonic) -> BoxFuture<'_, Result<()>>;

    /// Lets the borders in `span` be merged away, one range per call. Returns what is left of the span behind that range.
    fn unsplit(&self, _span: Span, _deadline: Monotonic) -> BoxFuture<'_, Result<Option<Span>>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// Asks the leader of a range to hand over to another node.
    fn transfer_leader(&self, range: RangeId, to: NodeId, deadline: Monotonic) -> BoxFuture<'_, Result<()>>;

    /// What is wished for spans of keys. A cluster that has no nodes to choose from keeps no wishes.
    fn policies(&self, _deadline: Monotonic) -> BoxFuture<'_, Result<Policies>> {
        Box::pin(async { Ok(Policies::default()) })
    }

    /// Replaces the wishes, durably, unless the cluster has those of a later time. Placement follows them from then on.
    fn set_policies(&self, _policies: Policies, _deadline: Monotonic) -> BoxFuture<'_, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// The version whose messages and formats may be used: the gate of [`crate::version`]. It may lag, and is never ahead.
    fn version(&self) -> Version {
        Version::FIRST
    }

    /// The members of the cluster, after a change if one is given. `Refused` says why that is not made.
    fn members(&self, _change: Option<MemberChange>, _deadline: Monotonic) -> BoxFuture<'_, Result<Members>> {
        Box::pin(async { Err(Error::Refused("this cluster has no list of members".into())) })
    }

    /// All ranges in key order.
    fn ranges(&self, deadline: Monotonic) -> BoxFuture<'_, Result<Vec<RangeStatus>>>;

    fn nodes(&self, deadline: Monotonic) -> BoxFuture<'_, Result<Vec<NodeStatus>>>;

    /// Compares the copies of a range. That takes as long as they need to be read; `patience` is for finding the leader. `Refused`:
    /// there is no such range.
    fn check(&self, _range: RangeId, _patience: Duration) -> BoxFuture<'_, Result<CheckReport>> {
        Box::pin(async { Err(Error::Refused("this cluster has no copies to compare".into())) })
    }

    /// The last check of each range that a node remembers, by range id.
    fn checks(&self, _deadline: Monotonic) -> BoxFuture<'_, Result<Vec<CheckReport>>> {
        Box::pin(async { Ok(Vec::new()) })
    }
}
