//! The one upcall: how a command turns into an answer and the bytes to replicate. `txn` implements it; tests of this crate
//! have a small one of their own.
//!
//! An evaluator exists per replica. Its state (locks, timestamp cache, wait queues) is volatile and means something only on
//! the leader: it is reset by [`Evaluate::lead`] and may be lost at any time.

use base::{Monotonic, Span, Timestamp};
use bytes::Bytes;

use crate::{
    engine::{ColumnFamily, Entry, Reader, WriteBatch},
    error::{Error, Result},
    range::Descriptor,
};

/// Names one request inside one replica's leadership, for parking and waking.
pub type Token = u64;

/// A span that a command touches, for latching. Latches are held from evaluation until the proposal is applied (or, for a
/// command that proposes nothing, until it is evaluated). Exclusive conflicts with everything that overlaps, shared with
/// exclusive only. The union of the spans must lie in the range; else the request is answered `RangeChanged`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Access {
    pub span: Span,
    pub exclusive: bool,
}

/// What the replica knows at the moment of evaluation.
#[derive(Clone, Copy, Debug)]
pub struct EvaluateContext<'a> {
    pub now: Monotonic,
    pub descriptor: &'a Descriptor,
}

/// What came of an evaluation.
pub enum Outcome {
    /// Answer now; nothing to replicate. The answer leaves only while the lease holds.
    Reply(Bytes),
    /// Replicate the batch, then answer. An empty batch still goes through consensus.
    Propose { batch: WriteBatch, reply: Bytes },
    /// Park until the evaluator wakes the token; then the command is evaluated again from the start. The evaluator keeps
    /// the place in its queue.
    Blocked,
    /// Answer what this work returns: it sees the state of this moment, and is done outside the core, when the latches are gone.
    /// Only for reads at a timestamp below which nothing is written any more ([`crate::job`]).
    Read(Work<Bytes>),
    /// The same for a few look-ups, which are not worth waking a thread: whoever has stepped the core does them after leaving it.
    BriefRead(Work<Bytes>),
    /// Do this work outside the core, on the state of this moment, and keep the latches meanwhile. [`Evaluate::computed`] says
    /// what follows.
    Compute(Work<Computed>),
}

/// Work on a view of the engine. An error or a panic refuses the command.
pub type Work<T> = Box<dyn FnOnce(&dyn Reader) -> Result<T> + Send>;

/// The result of [`Outcome::Compute`].
#[derive(Clone, Debug)]
pub struct Computed {
    pub batch: WriteBatch,
    pub reply: Bytes,
}

impl From<Computed> for Outcome {
    fn from(Computed { batch, reply }: Computed) -> Outcome {
        if batch.is_empty() { Outcome::Reply(reply) } else { Outcome::Propose { batch, reply } }
    }
}

/// The meaning of commands. Every method must be deterministic. A panic in [`Evaluate::evaluate`] refuses the command and costs the
/// volatile state; elsewhere it stops the node, but for methods that change nothing.
pub trait Evaluate: Send {
    /// Spans for latching. An error refuses the command (it came from outside and may be malformed).
    fn access(&self, command: &Bytes) -> Result<Vec<Access>>;

    /// Makes a read one at `timestamp`, for [`Cluster::evaluate_now`](crate::Cluster::evaluate_now). Refuses any other command.
    fn read_at(&self, _command: &Bytes, _timestamp: Timestamp) -> Result<Bytes> {
        Err(Error::Refused("the command takes no timestamp".into()))
    }

    /// Evaluates under latches, against the applied state of the range.
    fn evaluate(
        &mut self,
        token: Token,
        command: &Bytes,
        context: EvaluateContext<'_>,
        reader: &dyn Reader,
    ) -> Result<Outcome>;

    /// Concludes an evaluation that has answered [`Outcome::Compute`]. The latched keys are as they were; anything else, the
    /// evaluator's own state included, may have changed since.
    fn computed(&mut self, _token: Token, computed: Computed) -> Result<Outcome> {
        Ok(computed.into())
    }

    /// Whether nobody is in a hurry for the proposal that this request has just made. Such an entry may wait some milliseconds for
    /// the node's next round of replication, unless another request of the range has to wait meanwhile.
    fn may_linger(&self, _token: Token) -> bool {
        false
    }

    /// The proposal of an evaluation is over: `applied` tells whether its batch is in the engine now. (False only at the
    /// loss of leadership, when the batch may still be applied later under another leader.)
    fn finished(&mut self, token: Token, applied: bool);

    /// The request of this token is gone (answered by deadline, or its client vanished): leave all queues.
    fn cancel(&mut self, token: Token);

    /// Tokens that must be evaluated again, in order; drains. Asked after every other call.
    fn take_woken(&mut self) -> Vec<Token>;

    /// Time passes: expire what has not been heard of.
    fn tick(&mut self, now: Monotonic);

    /// This replica has become the leader; nothing was read through it above `low_water`, a timestamp fetched from the
    /// oracle after the election. Starts with empty state.
    fn lead(&mut self, low_water: Timestamp, now: Monotonic);

    /// Leadership is over; drop the state. (Parked requests are answered by the replica.)
    fn unlead(&mut self);

    /// What a successor should know, when leadership is handed over in order: asked of the old leader, which serves nothing any
    /// more. Advisory, of bounded size; empty when there is nothing.
    fn export(&self) -> Bytes {
        Bytes::new()
    }

    /// Right after [`Evaluate::lead`]: what the predecessor knew. It may be wrong or late, and may be ignored.
    fn adopt(&mut self, _exported: &[u8]) {}

    /// From now on nothing is written at or below `timestamp`, which is less than one that the oracle has handed out, by any
    /// evaluation; what was proposed before may still be applied. False: this evaluator makes no such promise.
    fn close(&mut self, _timestamp: Timestamp) -> bool {
        false
    }

    /// On a follower: the answer to a command that reads the past, if the applied state alone can tell. All that is ever
    /// written at or below `closed` has been applied here. `None`: the leader must be asked.
    fn read_closed(
        &self,
        _command: &Bytes,
        _closed: Timestamp,
        _descriptor: &Descriptor,
        _reader: &dyn Reader,
    ) -> Result<Option<Bytes>> {
        Ok(None)
    }

    /// The range is about to be split at `at`: what must be written for the new range to know of itself what this one does.
    fn before_split(&self, _at: &[u8], _descriptor: &Descriptor, _reader: &dyn Reader) -> Result<WriteBatch> {
        Ok(WriteBatch::default())
    }

    /// The range was split at `at`: hands over the part of the state at and above it. Requests parked there are woken (they
    /// will be answered `RangeChanged`).
    fn split(&mut self, at: &[u8]) -> Box<dyn Evaluate>;

    /// The range `left` is about to absorb its right neighbour, which has `meta` in the meta family: what must be written after the
    /// neighbour's keys, for the whole to know what both did.
    fn before_merge(&self, _left: &Descriptor, _meta: &[Entry], _reader: &dyn Reader) -> Result<WriteBatch> {
        Ok(WriteBatch::default())
    }

    /// As [`Evaluate::export`], for the range that `left` and `right` have become. This is the evaluator of `left`; `exported` is from
    /// the one of `right`, and empty if its state is lost.
    fn export_merged(&self, _left: &Span, _right: &Span, _exported: &[u8]) -> Bytes {
        Bytes::new()
    }

    /// The greatest key not after `engine_key` (a raw key of this family, with this value) at which a range may be cut without
    /// tearing apart what belongs together, such as the versions of one row. Storage asks it before every split by size.
    fn split_key(&self, _cf: ColumnFamily, engine_key: &[u8], _value: &[u8]) -> Bytes {
        Bytes::copy_from_slice(engine_key)
    }
}

/// Makes the evaluator of a new replica.
pub type EvaluateFactory = std::sync::Arc<dyn Fn() -> Box<dyn Evaluate> + Send + Sync>;
