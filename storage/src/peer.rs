//! What nodes say to each other. Encoded with `postcard`; variants are only ever appended. Peers are authenticated by the
//! transport, yet nothing here is trusted to be well formed.

use std::collections::BTreeSet;

use base::{NodeId, RangeId, Timestamp};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{
    check::{CheckId, CheckMessage},
    cluster::Stamp,
    engine::Entry,
    incarnation::{Introduction, Mark, Recognition},
    locality::Locality,
    members::Members,
    placement::{Move, Sample},
    range::{Descriptor, border::Borders},
    store::MergeMessage,
    version::Version,
};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeerMessage {
    /// All Raft messages of one step to this node. For these incarnations only: see [`crate::incarnation`].
    Raft {
        sender: u64,
        receiver: u64,
        envelopes: Vec<Envelope>,
    },
    /// The sender is alive (see `liveness`).
    Heartbeat(Heartbeat),
    /// A question to the leader of the system range; not answered by anybody else.
    Ask {
        id: u64,
        body: Ask,
    },
    Answer {
        id: u64,
        body: Answer,
    },
    /// A leader tells the system range about its range, for the cluster's map.
    MapReport {
        descriptor: Descriptor,
        leader: NodeId,
    },
    SnapshotChunk(SnapshotChunk),
    SnapshotAck(SnapshotAck),
    /// The leader of `term` has told the receiver to take over: `Evaluate::export`.
    HandOver {
        range: RangeId,
        term: u64,
        state: Bytes,
    },
    /// Asks for an [`Introduction`]; `incarnation` is the asker's.
    WhoAreYou {
        nonce: u64,
        incarnation: u64,
    },
    Introduction {
        nonce: u64,
        introduction: Introduction,
    },
    /// The answer to an introduction of this incarnation.
    Recognition {
        incarnation: u64,
        recognition: Recognition,
    },
    /// The leader of `term` sends no more heartbeats; its log ends at `index`. See `store::quiescence`.
    Sleep {
        range: RangeId,
        term: u64,
        index: u64,
    },
    /// A follower is awake and expects heartbeats.
    Wake {
        range: RangeId,
    },
    /// The answer to a `MapReport` that is no news, for nodes without a replica of the system range.
    MapKnows {
        range: RangeId,
        epoch: u64,
    },
    /// For a node whose heartbeat shows an older list.
    Members(Members),
    /// For the leader of the system range: see `store::upgrades`.
    Readiness(Readiness),
    /// This and the next three: see `store::mover`.
    Move(Move),
    WhatDoYouHold,
    Holding(BTreeSet<RangeId>),
    /// A committed descriptor of this epoch gives the receiver no replica.
    Removed {
        range: RangeId,
        epoch: u64,
    },
    Merge(MergeMessage),
    /// The sender cannot take the entries that it is sent: see `store::replicas::overlap`.
    SnapshotWanted {
        range: RangeId,
    },
    /// This and the next: orders of placement besides [`PeerMessage::Move`].
    Split {
        range: RangeId,
        key: Bytes,
    },
    Lead {
        range: RangeId,
        heir: NodeId,
    },
    /// For placement: see `store::demand`.
    Samples(Vec<Sample>),
    /// The leader of `term` has stepped down: its lease is over. See `store::failover`.
    Resigned {
        range: RangeId,
        term: u64,
        /// It is a candidate in the election. Not if it would not hear the votes.
        stands_again: bool,
    },
    /// The sender's process lives, though its core is late with heartbeats.
    Busy,
    Check(CheckId, CheckMessage),
}

/// How far a node could follow if the version of the cluster were raised.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readiness {
    /// The newest version that the node and all of its clients speak.
    pub ready_for: Version,
    /// The node's disk refuses binaries that do not speak this one.
    pub required: Version,
}

/// One Raft message with what leases need.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope {
    pub range: RangeId,
    /// A leader's own monotonic clock when it made the message. Means something to the sender only.
    pub stamp: Option<u64>,
    /// In a response: the newest stamp of a message of the same term that this replica has stepped.
    pub echo: Option<u64>,
    /// `raft::eraftpb::Message`.
    pub message: Bytes,
    /// With a leader's heartbeat.
    pub closed: Option<Closed>,
    /// With a leader's message, once an entry of its own term is committed: up to where its log is. Everything that was
    /// committed before lies below.
    pub committed: Option<u64>,
    /// The ranges that entries of the message absorb, with their indexes.
    pub absorbs: Vec<(u64, Descriptor)>,
}

/// A leader's promise: all that is ever written at or below `timestamp` in this range lies in the log at or before `index`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Closed {
    pub timestamp: Timestamp,
    pub index: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Heartbeat {
    pub ranges: u64,
    pub leaders: u64,
    /// The sender's clock, in nanoseconds. Means something to the sender only.
    pub stamp: u64,
    /// The newest mark of the sender's storage, and whether it votes.
    pub mark: Mark,
    pub votes: bool,
    /// The newest stamp of the receiver that the sender has got, and for how many nanoseconds it had it: what has passed at the
    /// receiver since then, less that, is a round trip.
    pub echo: Option<(u64, u64)>,
    /// The version of the sender's list of members.
    pub members_version: u64,
    /// The term in which the sender serves the system range, if it does.
    pub oracle_term: Option<u64>,
    pub locality: Locality,
    /// The sender is about to stop, and wants no leaderships.
    pub is_stopping: bool,
    /// This and the next: see `store::health`.
    pub is_sick: bool,
    pub disk_lag: u64,
    /// The receiver has been silent for long, as the sender hears it.
    pub misses_receiver: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ask {
    /// A fresh timestamp: the low-water mark of a new leader.
    Stamp,
    /// An id for the new half of a range.
    RangeId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    Stamp(Stamp),
    RangeId(RangeId),
}

impl Answer {
    /// The timestamp, when it is one.
    pub fn timestamp(&self) -> Option<Timestamp> {
        match self {
            Answer::Stamp(stamp) => Some(stamp.timestamp),
            Answer::RangeId(_) => None,
        }
    }
}

/// What a snapshot is of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotHeader {
    pub descriptor: Descriptor,
    /// The term of the sending leader.
    pub leader_term: u64,
    /// What the snapshot covers: all entries up to this one, which is of `term`.
    pub index: u64,
    pub term: u64,
    pub borders: Borders,
}

/// A piece of a snapshot. Pieces of one snapshot are numbered from 0 and put together in order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotChunk {
    pub id: u64,
    pub header: SnapshotHeader,
    pub number: u64,
    pub items: Vec<Entry>,
    pub last: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotAck {
    pub range: RangeId,
    pub id: u64,
    /// The number of the chunk that is wanted next; all before it have arrived.
    pub next: u64,
    /// Not now: the receiver is busy, or its replica of a neighbour still covers these keys.
    pub refused: bool,
}

/// `None` when the bytes are not a message: the caller drops them.
pub fn decode(bytes: &[u8]) -> Option<PeerMessage> {
    postcard::from_bytes(bytes).ok()
}

pub fn encode(message: &PeerMessage) -> Bytes {
    // Plain data without maps or floats: serialisation into memory cannot fail.
    crate::encoding::encode(message).map(Bytes::from).unwrap_or_default()
}
