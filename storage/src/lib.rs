//! Replicated ranges of ordered bytes: Raft, its log, RocksDB, leases, splitting, the timestamp oracle, routing.
//!
//! Life of a request below SQL:
//!
//! 1. The gateway's [`router::Router`] (behind [`cluster::Cluster`]) finds the range and its leader in its cache and sends
//!    one [`message::Request`].
//! 2. The node's shell ([`shell`]) receives it and hands it to `Store::step` as an [`message::Event`].
//! 3. `Store` finds the `Replica`; the replica checks leadership, lease and epoch, takes latches and calls
//!    [`evaluate::Evaluate::evaluate`], which `txn` implements.
//! 4. A read answers at once, or leaves the core with a view of the engine when it is long ([`task`]). A write becomes one Raft
//!    proposal; the shell appends it to the log with one fsync shared by all replicas ([`log::LogStore`]), while followers do the
//!    same.
//! 5. When a quorum has it, the replica applies the batch to the [`engine::Engine`], releases the latches and the reply leaves.
//!
//! **Invariant**: bytes below, meaning above. Nothing here knows what a transaction, a version or a row is. Everything but
//! `shell` and `engine::rocks` is sans-I/O: no clock, socket, thread or randomness of its own.

pub mod check;
pub mod cluster;
pub mod encoding;
pub mod engine;
pub mod error;
pub mod evaluate;
mod gather;
mod incarnation;
pub mod job;
mod keys;
mod liveness;
mod locality;
pub mod log;
pub mod map;
pub mod members;
mod merging;
pub mod message;
mod oracle;
pub mod peer;
pub mod placement;
pub mod policy;
pub mod range;
pub mod router;
pub mod shell;
mod slog_adapter;
pub mod store;
pub mod version;
pub mod wal;

pub use cluster::{
    BUCKET_MS, Cluster, Evaluated, EventKind, FenceOp, Follower, Heat, Metric, NodeEvent, NodeStatus, PeerView,
    RangeStatus, ReplicaView, Route, Stamp,
};
pub use engine::{
    ColumnFamily, Cursor, Engine, LastWrite, PutRun, Reader, WriteBatch, WriteOp,
    run::{Duplicate, RunBuilder, SortedRun},
};
pub use error::{Error, Result};
pub use evaluate::{Access, Computed, Evaluate, EvaluateContext, EvaluateFactory, Outcome, Token, Work};
pub use gather::together;
pub use locality::Locality;
pub use members::{Member, MemberChange, MemberState, Members};
pub use policy::{Fulfilment, Policies, Policy};
pub use range::{Descriptor, load::Hot};
pub use store::{Faults, Options, Store};
pub use version::{ClusterVersion, NodeVersions, Version, Versions};
