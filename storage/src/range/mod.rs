//! One range: a span of keys, its replicas, and the state machine that keeps them equal.

pub mod admin;
pub mod amnesia;
pub mod apply;
pub mod border;
pub mod closed;
mod configuration;
mod descriptor;
pub mod digest;
mod followers;
pub mod heat;
pub mod heritage;
pub mod inbound;
mod large_write;
pub mod latch;
mod leading;
pub mod lease;
pub mod load;
pub mod log;
mod machine;
pub mod membership;
pub mod merge;
mod outbound;
pub(crate) mod panics;
pub mod propose;
mod raft_node;
pub mod replica;
mod rounds;
pub mod shed;
pub mod snapshot;
pub mod staging;
mod succession;
pub mod tombstone;

use base::RangeId;

pub use descriptor::{Change, Descriptor, Learner, Swap};

/// The system range: the cluster's map, the oracle, the fences. It owns the keys below [`SYSTEM_END`].
pub const SYSTEM_RANGE: RangeId = RangeId(1);

/// The first range of user keys; it is split as data comes.
pub const FIRST_USER_RANGE: RangeId = RangeId(2);

/// Keys below this belong to the system range. User keys (tables) begin here.
pub const SYSTEM_END: &[u8] = &[0x02];
