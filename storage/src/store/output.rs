//! What replicas want done, gathered over one step.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use base::{Monotonic, NodeId, RangeId, Span};
use bytes::Bytes;

use crate::{
    cluster::Stamp,
    engine::{Engine, Reader},
    error::Result,
    evaluate::Work,
    job::{Done, Finished, Job, Priority},
    log::LogRecord,
    message::{ClientId, Level, Reply, Response, ResponseBody},
    peer::{Envelope, PeerMessage},
    range::{Change, Descriptor, apply::ReplicaState, digest::Capture, panics, propose::refusal},
    store::{Options, lingering::Lingering, thrift::Ranking},
};

/// Who waits for the end of a piece of work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    Nobody,
    Client {
        client: ClientId,
        id: u64,
    },
    /// A client that is told, with the answer, the stamp that its command was given here.
    Stamped {
        client: ClientId,
        id: u64,
        stamp: Stamp,
    },
    /// Another node asked the oracle.
    Peer {
        node: NodeId,
        id: u64,
    },
    /// This node asked itself.
    Myself {
        id: u64,
    },
}

impl Target {
    /// Returns the client and the id of its request.
    pub fn request(self) -> Option<(ClientId, u64)> {
        match self {
            Target::Client { client, id } | Target::Stamped { client, id, .. } => Some((client, id)),
            Target::Nobody | Target::Peer { .. } | Target::Myself { .. } => None,
        }
    }

    /// Addresses an answer; only clients get one.
    fn reply(self, body: ResponseBody, valid_until: Option<Monotonic>) -> Option<Reply> {
        let body = match (self, body) {
            (Target::Stamped { stamp, .. }, ResponseBody::Evaluated { reply, .. }) => {
                ResponseBody::EvaluatedAt { stamp, reply }
            }
            (_, body) => body,
        };
        self.request().map(|(client, id)| Reply { client, response: Response { id, body }, valid_until })
    }
}

/// What a replica tells its store.
pub enum Upcall {
    /// Leadership begins: fetch a timestamp for it (`Replica::set_low_water`).
    NeedLowWater(RangeId),
    /// It serves requests from now on.
    Serving(RangeId),
    Unled(RangeId),
    /// A split was applied.
    Split(Box<SplitApplied>),
    /// A change of the border at which the range begins was applied by its proposer.
    BorderChanged(RangeId),
    /// A merge was applied.
    Absorbed {
        range: RangeId,
        right: Descriptor,
    },
    /// A command of the system range was applied by its proposer.
    SystemApplied {
        target: Target,
        range_id: Option<RangeId>,
    },
    /// A change of the replicas was applied by the leader, and has begun `epoch`.
    Changed {
        range: RangeId,
        change: Change,
        epoch: u64,
    },
    /// A list of members was applied by its proposer; unless `is_next`, without effect.
    MembersApplied {
        target: Target,
        is_next: bool,
    },
    /// A follower needs entries that are gone.
    SnapshotWanted {
        range: RangeId,
        to: NodeId,
    },
    /// The entry of a check was applied.
    Captured(Capture),
    /// The copies of this range are to be compared now.
    CheckWanted(RangeId),
}

pub struct SplitApplied {
    pub child: ReplicaState,
    /// What the parent's evaluator knew of the child's part.
    pub heritage: Bytes,
    /// The parent's leader is here: the child should campaign at once.
    pub campaign: bool,
    pub target: Target,
}

/// The Raft messages of one step to one node.
#[derive(Default)]
pub struct Parcel {
    pub envelopes: Vec<Envelope>,
    /// False: all are entries for a spare follower, and may wait (`store::thrift`).
    pub is_urgent: bool,
}

#[derive(Default)]
pub struct Output {
    pub log: Vec<LogRecord>,
    /// The sequence number that `log` will have.
    pub sequence: u64,
    pub parcels: BTreeMap<NodeId, Parcel>,
    /// This and the next outlast the step, as the counters do.
    pub ranking: Ranking,
    pub lingering: Lingering,
    pub messages: Vec<(NodeId, PeerMessage)>,
    pub replies: Vec<Reply>,
    pub jobs: Vec<Job>,
    /// To be answered `RangeChanged` with what the node knows about the span.
    pub range_changed: Vec<(ClientId, u64, Span)>,
    pub upcalls: VecDeque<Upcall>,
    pub flush_wanted: bool,
    pub may_stop: bool,
    pub members_changed: bool,
    pub said: Vec<(Level, String)>,
    pub damage: Option<String>,
    pub counters: BTreeMap<&'static str, u64>,
}

impl Output {
    pub fn reply(&mut self, target: Target, body: ResponseBody, valid_until: Option<Monotonic>) {
        self.replies.extend(target.reply(body, valid_until));
    }

    /// Leaves a read to a job, which answers it.
    pub fn read(&mut self, target: Target, reader: Box<dyn Reader>, work: Work<Bytes>, is_brief: bool) {
        let Some(request) = target.request() else { return };
        let mut job = Job::new(if is_brief { Priority::High } else { Priority::Low }, move || {
            let body = match panics::refusing(|| work(&*reader)) {
                Ok(reply) => ResponseBody::Evaluated { reply, replicated: false },
                Err(error) => refusal(error)?,
            };
            Ok(Done::Reply(target.reply(body, None).expect("the target is a client")))
        });
        job.brief = is_brief.then_some(request);
        self.jobs.push(job);
    }

    /// Starts a job that reports to the core.
    pub fn job(&mut self, priority: Priority, work: impl FnOnce() -> Result<Finished> + Send + 'static) {
        self.count("jobs");
        self.jobs.push(Job::new(priority, || work().map(Done::Finished)));
    }

    /// Starts a job of low priority that nobody waits for.
    pub fn silent_job(&mut self, work: impl FnOnce() + Send + 'static) {
        self.count("jobs");
        self.jobs.push(Job::new(Priority::Low, || {
            work();
            Ok(Done::Silently)
        }));
    }

    pub fn range_changed(&mut self, target: Target, span: Span) {
        if let Some((client, id)) = target.request() {
            self.range_changed.push((client, id, span));
        }
    }

    /// Tells the operators.
    pub fn say(&mut self, level: Level, what: String) {
        self.said.push((level, what));
    }

    pub fn count(&mut self, name: &'static str) {
        *self.counters.entry(name).or_default() += 1;
    }
}

/// What a replica needs from its node for one call.
pub struct Context<'a> {
    pub now: Monotonic,
    pub options: &'a Options,
    pub engine: &'a Arc<dyn Engine>,
    pub out: &'a mut Output,
}
