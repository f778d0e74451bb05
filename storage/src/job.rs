//! Jobs: work that the core has decided on and leaves to other threads. A job ends in an answer to a client, or in an event for the
//! core. The simulator runs the same jobs, at moments drawn from its seed.
//!
//! | job | made by | ends in |
//! |---|---|---|
//! | a long read | [`Outcome::Read`](crate::Outcome) | its answer |
//! | a brief read | [`Outcome::BriefRead`](crate::Outcome) | its answer |
//! | computing a large batch | [`Outcome::Compute`](crate::Outcome) | [`Finished::Computed`] |
//! | applying a large entry | `range::large_write` | [`Finished::Applied`] |
//! | preparing the entry after it | `range::large_write` | [`Done::Silently`] |
//! | reading a chunk of a snapshot | `range::snapshot` | [`Finished::ChunkRead`] |
//! | staging a part of a snapshot | `range::staging` | [`Finished::Staged`] |
//! | putting a snapshot into the engine | `range::snapshot` | [`Finished::Restored`] |
//! | hashing a slice of a copy | `store::digests` | [`Finished::Hashed`] |
//!
//! The answer of a read may leave at any time, also when the lease is over. It asks for the state at a timestamp that was handed out
//! before the request was evaluated, and no later leader writes at or below that: its low-water mark is fetched after its election,
//! which comes after the lease.

use std::fmt;

use base::{NodeId, RangeId};

use crate::{
    check::CheckId,
    error::Result,
    evaluate::{Computed, Token},
    message::{ClientId, Reply, ResponseBody},
    peer::SnapshotChunk,
    range::{digest::Hashed, merge::Offer, snapshot::Position},
};

pub struct Job {
    pub priority: Priority,
    /// Of a brief read: the client and the id of the request that it answers. It needs no thread of its own.
    pub brief: Option<(ClientId, u64)>,
    work: Box<dyn FnOnce() -> Result<Done> + Send>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Priority {
    /// Other requests may wait for it: it holds latches, or a place in the log.
    High,
    Low,
}

/// The end of a job.
#[derive(Debug)]
pub enum Done {
    /// To be sent to the client.
    Reply(Reply),
    /// To be given to the core, as [`Event::Finished`](crate::message::Event).
    Finished(Finished),
    /// Nobody is to be told.
    Silently,
}

/// The report of a job to the core.
#[derive(Clone, Debug)]
pub enum Finished {
    /// An error is the answer to the request.
    Computed {
        range: RangeId,
        term: u64,
        token: Token,
        result: std::result::Result<Computed, ResponseBody>,
    },
    Applied {
        range: RangeId,
    },
    ChunkRead {
        chunk: SnapshotChunk,
        next: Option<Position>,
    },
    Staged {
        range: RangeId,
        arrival: u64,
    },
    Restored {
        range: RangeId,
    },
    /// Whether a range that is about to be frozen fits into an entry.
    Measured {
        range: RangeId,
        term: u64,
        token: Token,
        fits: bool,
    },
    /// A frozen range has been read, for the node `to`.
    Offered {
        to: NodeId,
        offer: Box<Offer>,
    },
    Hashed {
        id: CheckId,
        hashed: Hashed,
    },
}

impl Job {
    pub(crate) fn new(priority: Priority, work: impl FnOnce() -> Result<Done> + Send + 'static) -> Job {
        Job { priority, brief: None, work: Box::new(work) }
    }

    /// Does the work. An error means that the node must stop.
    pub fn run(self) -> Result<Done> {
        (self.work)()
    }
}

impl fmt::Debug for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Job({:?})", self.priority)
    }
}
