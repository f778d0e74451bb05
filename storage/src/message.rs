//! What enters and leaves the sans-I/O core of a node (`store::Store`), and the requests of gateways.
//!
//! Everything here is encoded with `postcard`; variants are only ever appended.

use base::{Monotonic, NodeId, RangeId, Span};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{
    check::CheckReport,
    cluster::{FenceOp, NodeStatus, RangeStatus, Stamp},
    job::{Finished, Job},
    locality::Locality,
    log::LogRecord,
    members::{MemberChange, Members},
    placement::Move,
    policy::Policies,
    range::Descriptor,
    version::Version,
};

/// A request of a gateway (or of another node) to a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// Unique per connection; names the answer.
    pub id: u64,
    /// How long the asker still waits. After that the node drops the request where it parks.
    pub timeout_ms: u32,
    pub body: RequestBody,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RequestBody {
    /// Evaluate a command on the leader of a range.
    Evaluate {
        range: RangeId,
        epoch: u64,
        command: Bytes,
    },
    /// `count` consecutive timestamps from the oracle; the answer's stamp is the first.
    Stamp {
        count: u32,
    },
    Fence {
        op: FenceOp,
    },
    /// Descriptors of ranges from the one that holds `key` on, at most `limit`. From the cluster's map: a hint.
    Lookup {
        key: Bytes,
        limit: u32,
    },
    Split {
        range: RangeId,
        key: Bytes,
    },
    TransferLeader {
        range: RangeId,
        to: NodeId,
    },
    /// The ranges of which this node is the leader.
    LocalRanges,
    NodeStatus,
    /// As `Evaluate`, of a command that reads the past: any replica that can tell answers it; the others answer `NotLeader`.
    ReadClosed {
        range: RangeId,
        epoch: u64,
        command: Bytes,
    },
    /// The members of the cluster as the leader of the system range has them, after a change if one is given.
    Members {
        change: Option<MemberChange>,
    },
    /// Begins a move, as placement would. `Done` says that it has begun.
    Move(Move),
    /// Lets the range be merged away, if it begins in `span`.
    Unsplit {
        range: RangeId,
        epoch: u64,
        span: Span,
    },
    /// The policies as the leader of the system range has them.
    Policies,
    /// Replaces them, unless they are of a later time. Answered with a timestamp once that is applied.
    SetPolicies(Policies),
    /// The requests of this connection come from there. Leaders go where their work comes from.
    Origin(Locality),
    /// Has the leader of a range begin to compare its copies. The answer is the report of the running check.
    Check {
        range: RangeId,
    },
    /// The reports of the checks that this node has led or leads, of one range or of all.
    Checks {
        range: Option<RangeId>,
    },
    /// As `Evaluate`, of a read that gets a fresh timestamp on arrival. Answered `EvaluatedAt`, or `NoStamp`. Needs
    /// [`Version::STAMPED_READS`].
    EvaluateNow {
        range: RangeId,
        epoch: u64,
        command: Bytes,
    },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Response {
    pub id: u64,
    pub body: ResponseBody,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ResponseBody {
    Evaluated {
        reply: Bytes,
        replicated: bool,
    },
    Stamp(Stamp),
    /// Each with its presumed leader.
    Descriptors(Vec<(Descriptor, Option<NodeId>)>),
    Ranges(Vec<RangeStatus>),
    Node(NodeStatus),
    Done,
    /// Not the leader (or its lease has run out). Nothing was executed unless `maybe_applied`.
    NotLeader {
        hint: Option<NodeId>,
        maybe_applied: bool,
    },
    /// The epoch was wrong; these are the current descriptors of what this node knows around the span.
    RangeChanged(Vec<Descriptor>),
    Overloaded(String),
    /// The deadline passed while the request was parked.
    Timeout {
        maybe_applied: bool,
    },
    Refused(String),
    /// The request or its answer does not fit where it must go.
    TooLarge(String),
    Members(Members),
    Policies(Policies),
    Checks(Vec<CheckReport>),
    EvaluatedAt {
        stamp: Stamp,
        reply: Bytes,
    },
    /// This node cannot hand out a timestamp at once. Nothing was executed.
    NoStamp,
}

/// Where an answer goes: a connection (or an in-process caller) of the shell.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClientId(pub u64);

/// Everything that can happen to a node. A new input is a new variant.
#[derive(Clone, Debug)]
pub enum Event {
    /// Time has passed; sent every [`crate::store::Options::tick`].
    Tick,
    /// The moment of [`Effects::alarm`] has come.
    Alarm,
    Request {
        client: ClientId,
        request: Request,
    },
    /// A client has connected that does not speak the newest version of this node. It holds up the cluster's until it is gone.
    OldClient {
        client: ClientId,
        newest: Version,
    },
    /// The connection is gone: drop its parked requests.
    ClientGone {
        client: ClientId,
    },
    /// A message of another node (`PeerMessage`, encoded).
    Peer {
        from: NodeId,
        message: Bytes,
    },
    /// All log records of effects up to this sequence number are durable.
    Persisted {
        sequence: u64,
    },
    /// The flush asked for by `Effects::flush` with this sequence number has ended.
    Flushed {
        sequence: u64,
    },
    /// The size of the file system that holds the data, and the room in it; sent every few seconds.
    DiskSpace {
        total_bytes: u64,
        available_bytes: u64,
    },
    /// One of `Effects::jobs` has ended.
    Finished(Box<Finished>),
    /// The node is about to stop. It hands over its leaderships from the next tick on, until [`Effects::may_stop`].
    Stopping,
}

/// What a node wants done, in any order, except: `log` is appended and synced, then reported by [`Event::Persisted`].
/// Messages that must not leave before the sync are held back by the core itself.
#[derive(Debug, Default)]
pub struct Effects {
    /// Records to append and sync; the sequence number grows by one with every non-empty `log`.
    pub log: Vec<LogRecord>,
    pub log_sequence: u64,
    /// Messages to other nodes, encoded. Order per destination matters where the transport can keep it.
    pub messages: Vec<(NodeId, Bytes)>,
    /// Further messages or entries are due then: send [`Event::Alarm`]. Without it they leave with the next tick.
    pub alarm: Option<Monotonic>,
    pub replies: Vec<Reply>,
    /// Work for other threads than the core's, in any order.
    pub jobs: Vec<Job>,
    /// Flush the engine in the background, then report [`Event::Flushed`] with this number.
    pub flush: Option<u64>,
    /// The members of the cluster, when they have changed.
    pub members: Option<Members>,
    /// After [`Event::Stopping`]: the node leads nothing that another could take.
    pub may_stop: bool,
    /// For the operators' log.
    pub said: Vec<(Level, String)>,
    /// Stored state is damaged: the shell logs it and stops the process.
    pub fatal: Option<String>,
    /// The engine has found this node's disk damaged. Without `fatal` only a check has met the damage, and the node can go on.
    pub damage: Option<String>,
}

/// How loud a line of the log is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    Info,
    Warn,
    Error,
}

#[derive(Debug)]
pub struct Reply {
    pub client: ClientId,
    pub response: Response,
    /// The answer may leave only before this moment on the clock as read just before it is sent (the leader's lease). Too
    /// late: the shell sends `NotLeader { hint: None, maybe_applied: false }` instead.
    pub valid_until: Option<Monotonic>,
}

impl RequestBody {
    /// The range that the request names, if any.
    pub(crate) fn range(&self) -> Option<RangeId> {
        match self {
            RequestBody::Evaluate { range, .. }
            | RequestBody::EvaluateNow { range, .. }
            | RequestBody::ReadClosed { range, .. }
            | RequestBody::Split { range, .. }
            | RequestBody::Unsplit { range, .. }
            | RequestBody::TransferLeader { range, .. } => Some(*range),
            RequestBody::Move(order) => Some(order.range),
            _ => None,
        }
    }
}
